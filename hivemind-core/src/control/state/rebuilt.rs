//! Rebuilds the state of the control plane from a cluster state, if no voter can read its log any
//! more.

use super::ReplicatedState;
use super::admission::AdmissionState;
use super::join::JoinGrants;
use crate::cluster_state::ClusterState;
use crate::time::Timestamp;
use crate::wire::access::{AdmissionPolicy, EnrollmentInfo, NodePermissions, RolePermissions};

impl ReplicatedState {
    /// The revoked keys are unknown, so it admits only the members, each with the permissions that
    /// it uses. `None` for a slice.
    pub(crate) fn rebuilt(cluster_state: ClusterState, log_time: Timestamp) -> Option<Self> {
        if !cluster_state.is_full() {
            return None;
        }
        let newest = cluster_state
            .members()
            .values()
            .max_by_key(|member| member.node.counter())?;
        let mut admission = AdmissionState::new(AdmissionPolicy::Enrolled, newest);
        for member in cluster_state.members().values() {
            let roles = member.roles.iter().map(RolePermissions::from).collect();
            let permissions = NodePermissions {
                roles,
                voter: member.voter_eligible,
                grants: member.grants.clone(),
            };
            let first_joined = Some(member.first_joined);
            let enrollment = EnrollmentInfo {
                name: member.name.clone(),
                permissions,
                token: None,
                first_joined,
                last_seen: log_time,
            };
            admission.enrolled_keys.insert(member.key, enrollment);
            if member.is_drained {
                admission
                    .drained_keys
                    .insert(member.key, member.drain_reason.clone());
            }
        }
        Some(ReplicatedState {
            join_grants: JoinGrants::new(newest.node),
            admission,
            log_time,
            recent_outcomes: Default::default(),
            voters: Default::default(),
            ca_changed_at: log_time,
            tail: Default::default(),
            cluster_state,
        })
    }
}
