//! Continues the cluster with a single voter: one that is left after the majority was lost, or a
//! new one with the state of a backup.

use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{GroupId, NeighborhoodId, NodeId};
use hivemind_types::time::Timestamp;
use hivemind_types::wire::access::{
    AdmissionPolicy, EnrollmentInfo, NodePermissions, RolePermissions,
};
use hivemind_types::wire::certificate_authority::{CaChange, CertificateBytes, NextCa};
use hivemind_types::wire::command::Refusal;
use hivemind_types::wire::event::{Event, VotingStatus};
use hivemind_types::wire::member_info::MemberInfo;
use hivemind_types::wire::recovery::SignedRecovery;

use super::admission::AdmissionState;
use super::join::JoinGrants;
use super::stored_events::StoredEvents;
use super::{ReplicatedState, features};

/// The other members may take this long to follow a new generation before they count as failed.
const FOLLOW_TIME: Duration = Duration::from_secs(120);

impl ReplicatedState {
    /// The state of a backup with which `voter` begins a new generation at `now` as the only voter,
    /// and its node id. It is a new node with a new key. If a member or an admitted host has its
    /// name, it replaces that one, whose key is revoked. `new_ca` is the lost CA and the one that
    /// replaces it. `copied` are the regions of which the node has the data in the backup.
    ///
    /// # Errors
    /// [`Refusal::MissingFeatures`]: the binary of the new voter is too old.
    /// [`Refusal::StillMember`]: its key is not new. [`Refusal::Invalid`]: the list
    /// of revoked keys is full.
    pub fn restore(
        mut self,
        voter: MemberInfo,
        now: Timestamp,
        recovery: SignedRecovery,
        (new_ca, copied): (Option<(CertificateBytes, NextCa)>, &[GroupId]),
    ) -> Result<(NodeId, ReplicatedState), Refusal> {
        features::require_enabled(&self.cluster_state, &voter.features)?;
        if let Some(member) = self.cluster_state.member_by_key(&voter.key) {
            return Err(Refusal::StillMember { node: member.node });
        }
        let former = self
            .cluster_state
            .member_by_name(&voter.name)
            .map(|member| (member.node, member.key));
        if let Some(key) = self
            .admission
            .enrolled_keys
            .owner(&voter.name)
            .or(former.map(|(_, key)| key))
        {
            self.admission.revoke_key(key, &self.cluster_state)?;
            self.voters.forget(&key);
        }
        let name = voter.name.clone();
        let enrollment = EnrollmentInfo {
            name,
            permissions: NodePermissions::default(),
            token: None,
            first_joined: None,
            last_seen: now.max(self.log_time),
        };
        self.admission.enrolled_keys.insert(voter.key, enrollment);
        let supersedes = former.map(|(node, _)| node);
        let listed = supersedes
            .map(|old| self.cluster_state.replacements_in_lists(old, None))
            .unwrap_or_default();
        // Members that joined after the backup have ids of the former generation.
        let node = self.join_grants.next_id(recovery.recovery.epoch.generation);
        let member = MemberInfo {
            node,
            address_seq: 0,
            ..voter
        };
        self.commit(Event::Joined {
            member,
            neighborhood: NeighborhoodId(0),
            supersedes,
            listed,
        });
        copied
            .iter()
            .for_each(|region| self.append_copy_of_region(*region, node));
        let seen = self.log_time;
        let now = now.max(self.log_time);
        let mut state = self.continue_alone(node, &BTreeSet::new(), now, recovery, (seen, seen));
        if let Some((former, next)) = new_ca {
            state.replace_ca(node, former, next);
        }
        Ok((node, state))
    }

    /// Replaces the CA, as a rotation does in several steps. The only voter, `node`, has the key of
    /// the next one.
    fn replace_ca(&mut self, node: NodeId, former: CertificateBytes, next: NextCa) {
        let cas = self.cluster_state.trusted_cas();
        let is_rotating = cas.former().is_some();
        let present = cas.current().cloned().unwrap_or(former);
        let authority = next.certificate.digest();
        let retired = is_rotating.then_some(CaChange::Retired);
        for change in retired.into_iter().chain([
            CaChange::Announced { present, next },
            CaChange::KeyHeld { node, authority },
        ]) {
            self.append_event(&Event::CaChanged(change));
        }
    }

    /// The state with which `node`, a member, begins a new generation at `now` as the only voter.
    /// The members in `absent` count as failed soon. The others have some time to follow. `seen` is
    /// when the lost voters and the other members were last seen.
    pub(in crate::control) fn continue_alone(
        mut self,
        node: NodeId,
        absent: &BTreeSet<NodeId>,
        now: Timestamp,
        recovery: SignedRecovery,
        seen: (Timestamp, Timestamp),
    ) -> ReplicatedState {
        self.voters.joint_change = None;
        let follow_ms = u64::try_from(FOLLOW_TIME.as_millis()).unwrap_or(u64::MAX);
        let until = Timestamp(now.0.saturating_add(follow_ms));
        let info = |state: &ReplicatedState, node| {
            state
                .cluster_state
                .member(node)
                .map(|member| MemberInfo::clone(member))
        };
        if let Some(member) = info(&self, node) {
            self.voters.forget(&member.key);
            if !self.cluster_state.is_voter(node) {
                self.append_event(&Event::VotingStatusChanged {
                    member,
                    status: VotingStatus::Voter,
                });
            }
        }
        let lost: Vec<NodeId> = self
            .cluster_state
            .raft_members()
            .keys()
            .copied()
            .filter(|other| *other != node)
            .collect();
        for other in &lost {
            if let Some(member) = info(&self, *other) {
                self.append_event(&Event::VotingStatusChanged {
                    member,
                    status: VotingStatus::None,
                });
            }
        }
        for member in self
            .cluster_state
            .members()
            .values()
            .filter(|member| member.node != node)
        {
            let seen = if lost.contains(&member.node) {
                seen.0
            } else {
                seen.1
            };
            self.admission
                .enrolled_keys
                .set_last_seen(&member.key, seen);
        }
        // The lost voters count as failed soon. If they return, they join again.
        let is_other = |other: &NodeId| {
            *other != node
                && !lost.contains(other)
                && !absent.contains(other)
                && !self.cluster_state.is_dormant(*other)
        };
        let others: Vec<NodeId> = self
            .cluster_state
            .members()
            .keys()
            .copied()
            .filter(is_other)
            .collect();
        for node in others {
            self.append_event(&Event::Restarting { node, until });
        }
        self.cluster_state.begin_generation(recovery, until);
        // The former events lead to a position that no member of the new generation can have.
        self.tail = StoredEvents::default();
        self.continue_state_machines(node, &lost);
        self
    }
}

impl ReplicatedState {
    /// Rebuilds the state from a cluster state, if no voter can read its log any more.
    ///
    /// The revoked keys are unknown, so it admits only the members, each with the permissions that
    /// it uses. `None` for a slice.
    pub fn rebuilt(cluster_state: ClusterState, log_time: Timestamp) -> Option<Self> {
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
