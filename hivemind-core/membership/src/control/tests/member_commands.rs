//! Tests of the replicated state: the effect of each command, and the snapshot format.

use std::time::Duration;

use hivemind_raft::{StateMachine, VotingChange, encode_snapshot};
use hivemind_types::bounded_map::BoundedMap;
use hivemind_types::error::SnapshotError;
use hivemind_types::ids::{
    BootNonce, ClusterId, Epoch, Index, NodeId, NodeName, ProposalId, PublicKey,
};
use hivemind_types::time::Timestamp;
use hivemind_types::wire::access::AdmissionPolicy;
use hivemind_types::wire::command::{MAX_RESTART_GRACE, Outcome, Proposal, Refusal};
use hivemind_types::wire::control_operation::ControlOperation;
use hivemind_types::wire::event::{Event, LeaveReason, VotingStatus};
use hivemind_types::wire::member_info::{JoinRequest, MAX_ADDRESSES};

use super::network::{V1, V2, first_member, key_of, request, signed};
use super::tokens_and_credentials;
use crate::control::state::stored_events::MAX_TAIL_BYTES;
use crate::control::state::voters::JointChange;
use crate::control::state::{ReplicatedState, snapshot_format};
use crate::fixture::FakeKeys;

pub(super) struct StateHarness {
    pub(super) replicated: ReplicatedState,
    counter: u64,
    pub(super) time: u64,
}

impl StateHarness {
    fn new() -> StateHarness {
        StateHarness::with(AdmissionPolicy::Open)
    }

    pub(super) fn with(policy: AdmissionPolicy) -> StateHarness {
        let epoch = Epoch {
            generation: 1,
            number: 1,
            tag: 9,
        };
        let replicated = ReplicatedState::bootstrap(
            ClusterId(7),
            epoch,
            Default::default(),
            policy,
            first_member(),
        );
        StateHarness {
            replicated,
            counter: 0,
            time: 1000,
        }
    }

    fn proposal(&mut self, operation: ControlOperation) -> Proposal<ControlOperation> {
        self.counter += 1;
        self.time += 1;
        Proposal {
            id: ProposalId {
                node: V1,
                boot: BootNonce(1),
                counter: self.counter,
            },
            time: Timestamp(self.time),
            command: operation,
        }
    }

    fn take(&mut self, proposal: &Proposal<ControlOperation>) -> (Option<Event>, Outcome) {
        let (events, outcome) = self
            .replicated
            .apply(proposal, &FakeKeys(PublicKey([1; 32])));
        (
            events.first().map(|logged| logged.event().unwrap()),
            outcome,
        )
    }

    fn apply(&mut self, operation: ControlOperation) -> (Option<Event>, Outcome) {
        let proposal = self.proposal(operation);
        self.take(&proposal)
    }

    /// Applies a command that must succeed, and returns its event.
    pub(super) fn event(&mut self, operation: ControlOperation) -> Option<Event> {
        let (event, outcome) = self.apply(operation);
        assert!(matches!(outcome, Outcome::Committed { .. }), "{outcome:?}");
        event
    }

    pub(super) fn refusal(&mut self, operation: ControlOperation) -> Refusal {
        let before = self.replicated.cluster_state.clone();
        let (event, outcome) = self.apply(operation);
        assert_eq!(
            (event, &before),
            (None, &self.replicated.cluster_state),
            "a refused command changes nothing"
        );
        match outcome {
            Outcome::Refused(refusal) => refusal,
            other => panic!("not refused: {other:?}"),
        }
    }

    pub(super) fn change(&mut self, node: NodeId, status: VotingStatus) -> bool {
        let changes = [VotingChange { node, status }];
        let Some(events) = self
            .replicated
            .voters
            .apply_changes(&changes, &self.replicated.cluster_state)
        else {
            return false;
        };
        events
            .iter()
            .for_each(|event| drop(self.replicated.append_event(event)));
        true
    }
}

/// A state in which no part is empty.
pub(super) fn complex_state() -> ReplicatedState {
    let mut state = StateHarness::new();
    for number in 0..60 {
        state.event(signed(request(&format!("a{number}"), number)));
    }
    for number in 10..20 {
        state.event(ControlOperation::AnnounceRestart {
            node: NodeId::new(1, number),
            grace: Duration::from_secs(number),
        });
        state.event(leave(NodeId::new(1, number + 20), LeaveReason::Evicted));
    }
    state.refusal(leave(NodeId::new(1, 999), LeaveReason::Requested));
    tokens_and_credentials::add_access_data(&mut state);
    assert!(state.change(V2, VotingStatus::Learner));
    let entered = state
        .replicated
        .voters
        .apply_changes(&exchange(V2, V1), &state.replicated.cluster_state)
        .unwrap();
    entered
        .iter()
        .for_each(|event| drop(state.replicated.append_event(event)));
    state.replicated
}

pub(super) fn leave(node: NodeId, reason: LeaveReason) -> ControlOperation {
    ControlOperation::Leave { node, reason }
}

pub(super) fn failed(node: NodeId) -> ControlOperation {
    leave(
        node,
        LeaveReason::Failed {
            reporters: vec![V1],
        },
    )
}

#[test]
fn a_repeated_join_request_produces_no_second_event() {
    let mut state = StateHarness::new();
    assert!(
        matches!(state.event(signed(request("a", 5))), Some(Event::Joined { member, .. }) if member.node == V2)
    );
    assert_eq!(state.event(signed(request("a", 5))), None);
    assert_eq!(state.replicated.join_grants.get(key_of("a"), 5), Some(V2));
    assert_eq!(state.replicated.cluster_state.members().len(), 2);
}

#[test]
fn a_nonce_only_counts_for_its_own_key() {
    let mut state = StateHarness::new();
    state.event(signed(request("a", 5)));
    assert!(matches!(
        state.event(signed(request("b", 5))),
        Some(Event::Joined { .. })
    ));
}

#[test]
fn a_duplicate_proposal_has_the_outcome_of_the_first() {
    let mut state = StateHarness::new();
    let proposal = state.proposal(signed(request("a", 5)));
    let first = state.take(&proposal);
    state.event(signed(request("b", 6)));
    let (event, outcome) = state.take(&proposal);
    assert_eq!((event, outcome), (None, first.1));
    let refused = state.proposal(failed(NodeId::new(1, 99)));
    assert_eq!(state.take(&refused).1, state.take(&refused).1);
}

#[test]
fn a_name_belongs_to_its_key() {
    let mut state = StateHarness::new();
    state.event(signed(request("a", 5)));
    let mut thief = request("a", 6);
    thief.key = key_of("thief");
    let name = NodeName::new("a").unwrap();
    assert_eq!(
        state.refusal(signed(thief)),
        Refusal::NameInUse {
            name,
            owner: key_of("a")
        }
    );
}

fn replacing(previous: NodeId, request: JoinRequest) -> JoinRequest {
    JoinRequest {
        previous: Some(previous),
        ..request
    }
}

/// A malicious member could keep a join request that it forwarded, and send it again after its
/// grant was forgotten.
#[test]
fn a_replayed_join_request_does_not_end_a_later_membership() {
    let mut state = StateHarness::new();
    let recorded = [
        signed(request("a", 5)),
        signed(replacing(V2, request("a", 6))),
    ];
    recorded
        .iter()
        .for_each(|join| assert!(state.event(join.clone()).is_some()));
    let present = NodeId::new(1, 4);
    state.event(signed(replacing(NodeId::new(1, 3), request("a", 7))));
    state.replicated.join_grants.granted = BoundedMap::default();
    for join in recorded {
        assert_eq!(state.refusal(join), Refusal::StillMember { node: present });
    }
}

#[test]
fn a_join_replaces_the_membership_of_the_same_key() {
    let mut state = StateHarness::new();
    state.event(signed(request("a", 5)));
    let again = state.event(signed(replacing(V2, request("a", 6))));
    assert!(
        matches!(
            again,
            Some(Event::Joined {
                supersedes: Some(V2),
                ..
            })
        ),
        "{again:?}"
    );
    let mut renamed = replacing(NodeId::new(1, 3), request("b", 7));
    renamed.key = key_of("a");
    let renamed = state.event(signed(renamed));
    assert!(
        matches!(
            renamed,
            Some(Event::Joined {
                supersedes: Some(_),
                ..
            })
        ),
        "{renamed:?}"
    );
    assert_eq!(state.replicated.cluster_state.members().len(), 2);
    assert!(
        state
            .replicated
            .cluster_state
            .member_by_name(&NodeName::new("a").unwrap())
            .is_none()
    );
}

#[test]
fn the_membership_of_a_learner_is_not_replaced() {
    let mut state = StateHarness::new();
    state.event(signed(request("a", 5)));
    assert!(state.change(V2, VotingStatus::Learner));
    assert_eq!(
        state.refusal(signed(replacing(V2, request("a", 6)))),
        Refusal::StillVoter { node: V2 }
    );
    assert!(state.change(V2, VotingStatus::None));
    assert!(
        state
            .event(signed(replacing(V2, request("a", 6))))
            .is_some()
    );
}

#[test]
fn node_ids_are_never_reused() {
    let mut state = StateHarness::new();
    state.event(signed(request("a", 5)));
    state.event(leave(V2, LeaveReason::Requested));
    let again = state.event(signed(request("a", 6)));
    assert!(
        matches!(again, Some(Event::Joined { member, .. }) if member.node == NodeId::new(1, 3))
    );
}

#[test]
fn an_altered_join_request_is_refused() {
    let mut state = StateHarness::new();
    let ControlOperation::Join(mut join) = signed(request("a", 5)) else {
        unreachable!()
    };
    join.request.voter_eligible = false;
    assert!(matches!(
        state.refusal(ControlOperation::Join(join)),
        Refusal::Invalid { .. }
    ));
}

#[test]
fn a_join_request_with_too_many_addresses_is_refused() {
    let mut state = StateHarness::new();
    let mut join_request = request("a", 5);
    join_request.addresses = vec!["127.0.0.1:1".parse().unwrap(); MAX_ADDRESSES + 1];
    assert!(matches!(
        state.refusal(signed(join_request)),
        Refusal::Invalid { .. }
    ));
}

#[test]
fn an_evicted_key_can_never_join_again() {
    let mut state = StateHarness::new();
    state.event(signed(request("a", 5)));
    state.event(signed(request("b", 6)));
    state.event(leave(V2, LeaveReason::Evicted));
    state.event(leave(NodeId::new(1, 3), LeaveReason::Requested));
    assert_eq!(
        state.refusal(signed(request("a", 5))),
        Refusal::Revoked,
        "an old grant does not help"
    );
    assert_eq!(state.refusal(signed(request("a", 7))), Refusal::Revoked);
    assert!(state.event(signed(request("b", 8))).is_some());
}

#[test]
fn commands_about_unknown_members_are_refused() {
    let mut state = StateHarness::new();
    let nobody = NodeId::new(1, 99);
    let refusal = Refusal::NotAMember { node: nobody };
    assert_eq!(
        state.refusal(leave(nobody, LeaveReason::Requested)),
        refusal
    );
    assert_eq!(
        state.refusal(ControlOperation::AnnounceRestart {
            node: nobody,
            grace: Duration::ZERO
        }),
        refusal
    );
    assert_eq!(
        state.refusal(ControlOperation::FinishRestart { node: nobody }),
        refusal
    );
    assert_eq!(
        state.refusal(ControlOperation::UpdateAddresses {
            node: nobody,
            seq: 1,
            addresses: Vec::new()
        }),
        refusal
    );
}

#[test]
fn a_restarting_member_does_not_count_as_failed() {
    let mut state = StateHarness::new();
    state.event(signed(request("a", 5)));
    state.event(ControlOperation::AnnounceRestart {
        node: V2,
        grace: Duration::from_secs(10),
    });
    assert_eq!(state.refusal(failed(V2)), Refusal::Restarting { node: V2 });
    state.time += 10_000;
    assert!(state.event(failed(V2)).is_some());
}

#[test]
fn a_member_can_fail_again_after_its_restart() {
    let mut state = StateHarness::new();
    state.event(signed(request("a", 5)));
    state.event(ControlOperation::AnnounceRestart {
        node: V2,
        grace: Duration::from_secs(10),
    });
    assert_eq!(
        state.event(ControlOperation::FinishRestart { node: V2 }),
        Some(Event::Restarted { node: V2 })
    );
    assert_eq!(
        state.event(ControlOperation::FinishRestart { node: V2 }),
        None
    );
    assert!(state.event(failed(V2)).is_some());
}

#[test]
fn the_grace_period_of_a_restart_has_a_limit() {
    let mut state = StateHarness::new();
    let grace = MAX_RESTART_GRACE + Duration::from_millis(1);
    assert!(matches!(
        state.refusal(ControlOperation::AnnounceRestart { node: V1, grace }),
        Refusal::Invalid { .. }
    ));
}

#[test]
fn the_log_clock_never_goes_back() {
    let mut state = StateHarness::new();
    state.event(signed(request("a", 5)));
    state.event(ControlOperation::AnnounceRestart {
        node: V2,
        grace: Duration::from_secs(10),
    });
    state.time = 1;
    assert_eq!(state.refusal(failed(V2)), Refusal::Restarting { node: V2 });
    assert!(state.replicated.log_time > Timestamp(1000));
}

#[test]
fn older_addresses_never_replace_newer_ones() {
    let mut state = StateHarness::new();
    let to = |seq, port: u16| ControlOperation::UpdateAddresses {
        node: V1,
        seq,
        addresses: vec![([127, 0, 0, 1], port).into()],
    };
    assert!(state.event(to(2, 2)).is_some());
    assert_eq!(state.refusal(to(2, 3)), Refusal::Outdated);
    assert_eq!(state.refusal(to(1, 1)), Refusal::Outdated);
    assert_eq!(
        state.replicated.cluster_state.member(V1).unwrap().addresses,
        vec![([127, 0, 0, 1], 2).into()]
    );
    let many = ControlOperation::UpdateAddresses {
        node: V1,
        seq: 9,
        addresses: vec![([127, 0, 0, 1], 2).into(); MAX_ADDRESSES + 1],
    };
    assert!(matches!(state.refusal(many), Refusal::Invalid { .. }));
}

#[test]
fn events_are_only_compacted_below_a_higher_floor() {
    let mut state = StateHarness::new();
    for nonce in 1..=4 {
        state.event(signed(request(&format!("a{nonce}"), nonce)));
    }
    assert_eq!(
        state.refusal(ControlOperation::AdvanceEpoch { floor: Index(1) }),
        Refusal::Outdated
    );
    assert!(matches!(
        state.refusal(ControlOperation::AdvanceEpoch { floor: Index(6) }),
        Refusal::Invalid { .. }
    ));
    let event = state.event(ControlOperation::AdvanceEpoch { floor: Index(4) });
    assert_eq!(
        event,
        Some(Event::EpochAdvanced {
            number: 2,
            floor: Index(4)
        })
    );
    let kept: Vec<Index> = state
        .replicated
        .tail
        .to_vec()
        .iter()
        .map(|logged| logged.index)
        .collect();
    assert_eq!(kept, [Index(4), Index(5)]);
    assert_eq!(state.replicated.cluster_state.epoch().number, 2);
}

#[test]
fn the_latest_events_have_a_maximum_size() {
    let mut state = StateHarness::new();
    for seq in 1..=2000 {
        state.event(ControlOperation::UpdateAddresses {
            node: V1,
            seq,
            addresses: vec!["[fd00::1]:65000".parse().unwrap(); MAX_ADDRESSES],
        });
    }
    let tail = state.replicated.tail.to_vec();
    let bytes: usize = tail.iter().map(|logged| logged.payload.len()).sum();
    assert!(
        bytes <= MAX_TAIL_BYTES && tail.len() < 2000,
        "{bytes} bytes in {} events",
        tail.len()
    );
    assert_eq!(
        tail.last().unwrap().index,
        state.replicated.cluster_state.position().index
    );
}

#[test]
fn an_invalid_configuration_change_is_ignored() {
    let mut state = StateHarness::new();
    state.event(signed(request("a", 5)));
    assert!(
        !state.change(V1, VotingStatus::None),
        "the last voter cannot be removed"
    );
    assert!(
        !state.change(V2, VotingStatus::Voter),
        "only a learner can become a voter"
    );
    assert!(
        !state.change(NodeId::new(1, 99), VotingStatus::Learner),
        "not a member"
    );
    assert!(state.change(V2, VotingStatus::Learner) && state.change(V2, VotingStatus::Voter));
    assert_eq!(state.refusal(failed(V2)), Refusal::StillVoter { node: V2 });
    assert!(state.change(V1, VotingStatus::None));
    assert!(
        !state.change(V2, VotingStatus::None),
        "v2 is the last voter now"
    );
}

#[test]
fn a_snapshot_restores_the_same_state() {
    let mut state = StateHarness::new();
    state.event(signed(request("a", 5)));
    state.event(signed(request("b", 6)));
    state.event(leave(V2, LeaveReason::Evicted));
    state.event(ControlOperation::AnnounceRestart {
        node: NodeId::new(1, 3),
        grace: Duration::from_secs(10),
    });
    state.refusal(failed(V2));
    let bytes = encode_snapshot(state.replicated.clone(), 1).data;
    assert_eq!(snapshot_format::decode(&bytes).unwrap(), state.replicated);
}

fn exchange(fresh: NodeId, gone: NodeId) -> [VotingChange; 2] {
    [
        VotingChange {
            node: fresh,
            status: VotingStatus::Voter,
        },
        VotingChange {
            node: gone,
            status: VotingStatus::None,
        },
    ]
}

#[test]
fn a_joint_change_is_applied_completely_or_not_at_all() {
    let mut state = StateHarness::new();
    state.event(signed(request("a", 5)));
    let before = state.replicated.clone();
    assert_eq!(
        state
            .replicated
            .voters
            .apply_changes(&exchange(V2, V1), &state.replicated.cluster_state),
        None,
        "v2 is not a learner"
    );
    assert_eq!(
        state.replicated.voters.apply_changes(
            &[VotingChange {
                node: V2,
                status: VotingStatus::Learner
            }; 2],
            &state.replicated.cluster_state
        ),
        None,
        "the same node twice"
    );
    assert_eq!(state.replicated, before);
    assert!(state.change(V2, VotingStatus::Learner));
    assert_eq!(
        state.replicated.voters.apply_changes(
            &exchange(V2, NodeId::new(1, 9)),
            &state.replicated.cluster_state
        ),
        None,
        "the voter to remove does not exist"
    );
}

#[test]
fn a_removed_voter_stays_until_the_joint_configuration_ends() {
    let mut state = StateHarness::new();
    state.event(signed(request("a", 5)));
    assert!(state.change(V2, VotingStatus::Learner));
    assert_eq!(
        state
            .replicated
            .voters
            .leave_joint(&state.replicated.cluster_state),
        None,
        "there is no joint configuration"
    );
    let entered = state
        .replicated
        .voters
        .apply_changes(&exchange(V2, V1), &state.replicated.cluster_state)
        .unwrap();
    assert_eq!(parts(&entered), [(V2, VotingStatus::Voter)]);
    entered
        .iter()
        .for_each(|event| drop(state.replicated.append_event(event)));
    assert!(
        state
            .replicated
            .voters
            .is_valid(&state.replicated.cluster_state)
    );
    assert_eq!(
        state.refusal(leave(V1, LeaveReason::Requested)),
        Refusal::StillVoter { node: V1 }
    );
    assert!(
        !state.change(V1, VotingStatus::None),
        "only one joint change at a time"
    );
    let configuration = state.replicated.configuration();
    assert!(
        !configuration.has_quorum(&[V2].into())
            && !configuration.has_quorum(&[V1].into())
            && configuration.has_quorum(&[V1, V2].into())
    );
    assert_eq!(
        snapshot_format::decode(&encode_snapshot(state.replicated.clone(), 1).data).unwrap(),
        state.replicated
    );
    let left = state
        .replicated
        .voters
        .leave_joint(&state.replicated.cluster_state)
        .unwrap();
    assert_eq!(parts(&left), [(V1, VotingStatus::None)]);
    left.iter()
        .for_each(|event| drop(state.replicated.append_event(event)));
    assert!(state.replicated.configuration().has_quorum(&[V2].into()));
    state.event(leave(V1, LeaveReason::Requested));
}

#[test]
fn a_snapshot_with_an_invalid_joint_change_is_rejected() {
    let mut state = StateHarness::new();
    state.event(signed(request("a", 5)));
    let with = |entered: &[NodeId], leaving: &[NodeId]| {
        let mut replicated = state.replicated.clone();
        replicated.voters.joint_change = Some(JointChange {
            entered: entered.to_vec(),
            leaving: leaving.to_vec(),
        });
        snapshot_format::decode(&encode_snapshot(replicated.clone(), 1).data).unwrap_err()
    };
    for (entered, leaving) in [
        (&[V2][..], &[][..]),
        (&[V1], &[]),
        (&[], &[V1]),
        (&[V1], &[V1]),
        (&[], &[]),
    ] {
        assert!(matches!(
            with(entered, leaving),
            SnapshotError::Inconsistent(_)
        ));
    }
}

#[test]
fn an_invalid_snapshot_is_rejected() {
    let bytes = encode_snapshot(StateHarness::new().replicated, 1).data;
    assert_eq!(
        snapshot_format::decode(&[]).unwrap_err(),
        SnapshotError::Version {
            found: None,
            expected: snapshot_format::NEWEST_VERSION
        }
    );
    let mut other = bytes.clone();
    other[0] = 1;
    assert_eq!(
        snapshot_format::decode(&other).unwrap_err(),
        SnapshotError::Version {
            found: Some(1),
            expected: snapshot_format::NEWEST_VERSION
        }
    );
    for length in 1..bytes.len() {
        assert!(
            snapshot_format::decode(&bytes[..length]).is_err(),
            "truncated at {length}"
        );
    }
    let mut longer = bytes;
    longer.push(0);
    assert!(matches!(
        snapshot_format::decode(&longer).unwrap_err(),
        SnapshotError::Malformed(_)
    ));
}

fn parts(events: &[Event]) -> Vec<(NodeId, VotingStatus)> {
    let status = |event: &Event| {
        if let Event::VotingStatusChanged { member, status } = event {
            Some((member.node, *status))
        } else {
            None
        }
    };
    events.iter().filter_map(status).collect()
}
