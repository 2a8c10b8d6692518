//! Creates the replicated state of a cluster with many members at once, for simulations and
//! benchmarks.

use hivemind_types::cluster_state::NeighborhoodLimits;
use hivemind_types::ids::{ClusterId, Epoch, Index, NeighborhoodId, NodeId};
use hivemind_types::wire::access::AdmissionPolicy;
use hivemind_types::wire::event::{Event, VotingStatus};
use hivemind_types::wire::member_info::MemberInfo;

use super::state::ReplicatedState;

impl ReplicatedState {
    /// Creates a state as if `first` had bootstrapped the cluster and `others` had joined. The
    /// first `voters` members are voters. Members get their ids in this order, from 1.1. Full
    /// neighborhoods are split.
    pub fn prebuilt(
        cluster: ClusterId,
        epoch: Epoch,
        limits: NeighborhoodLimits,
        first: MemberInfo,
        others: impl IntoIterator<Item = MemberInfo>,
        voters: u64,
    ) -> Self {
        let id = |counter| NodeId::new(epoch.generation, counter);
        let mut state = ReplicatedState::bootstrap(
            cluster,
            epoch,
            limits,
            AdmissionPolicy::Open,
            MemberInfo {
                node: id(1),
                joined: Index(0),
                ..first
            },
        );
        for member in others {
            let member = MemberInfo {
                node: state.join_grants.next_id(epoch.generation),
                ..member
            };
            state.commit(Event::Joined {
                member,
                neighborhood: NeighborhoodId(0),
                supersedes: None,
                listed: Vec::new(),
            });
        }
        for node in (2..=voters).map(id) {
            for status in [VotingStatus::Learner, VotingStatus::Voter] {
                if let Some(member) = state.cluster_state.member(node).cloned() {
                    state.append_event(&Event::VotingStatusChanged {
                        member: MemberInfo::clone(&member),
                        status,
                    });
                }
            }
        }
        state
    }
}
