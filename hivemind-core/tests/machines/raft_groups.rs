//! Raft groups other than the control plane's.

use std::sync::Arc;
use std::time::Duration;

use hivemind_core::groups::{Access, InstalledGroup, ReplicatedData, SnapshotError};
use hivemind_core::ids::{ClusterId, GroupId, NodeName, RequestId};
use hivemind_core::machine::{
    ClusterBootstrap, Effect, Machine, MachineInput, Phase, Reply, Startup,
};
use hivemind_core::message::GroupOutcome;
use hivemind_core::settings::Settings;
use hivemind_core::storage::{RecoveredState, Write};
use hivemind_core::time::{Now, Time, Timestamp};

use crate::network::keys_of;

const GROUP: GroupId = GroupId(3);

/// Counts the commands.
#[derive(Clone, Debug, Default, PartialEq)]
struct Counter(u64);

impl ReplicatedData for Counter {
    type Query = ();
    type Topic = ();
    type EncodeProgress = ();

    fn apply(&mut self, _command: &[u8], _time: Timestamp) -> Vec<u8> {
        self.0 += 1;
        self.0.to_be_bytes().to_vec()
    }

    fn answer(&self, _query: &mut (), _may_wait: bool, _access: &Access<'_>) -> Option<Vec<u8>> {
        Some(self.0.to_be_bytes().to_vec())
    }

    fn encode_part(&self, _progress: &mut (), _budget: usize, bytes: &mut Vec<u8>) -> bool {
        bytes.extend_from_slice(&self.0.to_be_bytes());
        true
    }

    fn decode(bytes: &[u8]) -> Result<Self, SnapshotError> {
        let number = bytes
            .try_into()
            .map_err(|_| SnapshotError::Inconsistent("not a number"))?;
        Ok(Counter(u64::from_be_bytes(number)))
    }
}

/// The only node of a cluster, with a group.
struct SingleNode {
    machine: Machine,
    now: Now,
    fails_group_writes: bool,
    replies: Vec<Reply>,
}

impl SingleNode {
    fn start(fails_group_writes: bool) -> Self {
        let now = Now {
            time: Time::from_origin(Duration::from_secs(1)),
            wall: Timestamp(1_000),
        };
        let startup = Startup {
            name: NodeName::new("voter1").expect("a valid name"),
            addresses: vec![([10, 0, 0, 1], 6550).into()],
            roles: Vec::new(),
            groups: vec![InstalledGroup::new(GROUP, Counter::default())],
            voter_eligible: true,
            seeds: Vec::new(),
            awaits_seeds: false,
            first_voters: Vec::new(),
            bootstrap: Some(ClusterBootstrap {
                cluster: ClusterId(1),
                tag: 1,
                admissions: None,
            }),
            recovered: RecoveredState::default(),
            settings: Settings::default(),
            keys: Arc::new(keys_of("voter1")),
            seed: 1,
        };
        let machine = Machine::new(startup, now).expect("a machine starts");
        let mut node = SingleNode {
            machine,
            now,
            fails_group_writes,
            replies: Vec::new(),
        };
        node.run();
        node
    }

    fn handle(&mut self, input: MachineInput) {
        self.machine.handle_input(input, self.now);
        self.run();
    }

    /// Carries out all effects, and lets two seconds pass.
    fn run(&mut self) {
        for _ in 0..200 {
            while let Some(effect) = self.machine.poll_effect() {
                match effect {
                    Effect::Store { write_id, writes } => {
                        let is_of_group = writes
                            .iter()
                            .any(|write| matches!(write, Write::Raft { group: GROUP, .. }));
                        let failed = MachineInput::GroupStoreFailed {
                            write_id,
                            error: "injected".into(),
                        };
                        let input = if is_of_group && self.fails_group_writes {
                            failed
                        } else {
                            MachineInput::Stored { write_id }
                        };
                        self.machine.handle_input(input, self.now);
                    }
                    Effect::Reply { reply, .. } => self.replies.push(reply),
                    Effect::Halt(reason) => panic!("the node stopped: {reason}"),
                    _ => {}
                }
            }
            self.now.time = self.now.time + Duration::from_millis(10);
            self.machine.handle_input(MachineInput::Timeout, self.now);
        }
    }
}

#[test]
fn a_group_applies_commands_in_order_and_answers_reads() {
    let mut node = SingleNode::start(false);
    for number in 1..=2 {
        node.handle(MachineInput::ProposeToGroup {
            request: RequestId(number),
            group: GROUP,
            command: b"next".as_slice().into(),
        });
    }
    node.handle(MachineInput::ReadGroup {
        request: RequestId(3),
        group: GROUP,
    });
    let results: Vec<Option<u64>> = node.replies.iter().map(result).collect();
    assert_eq!(results, [Some(1), Some(2), None]);
    assert_eq!(
        node.replies.last(),
        Some(&Reply::GroupRead { is_confirmed: true })
    );
    assert_eq!(node.machine.group_data(GROUP), Some(&Counter(2)));
}

/// The result of a proposal.
fn result(reply: &Reply) -> Option<u64> {
    let Reply::GroupOutcome(GroupOutcome::Applied { result, .. }) = reply else {
        return None;
    };
    Some(u64::from_be_bytes(
        result.as_ref().try_into().expect("a number"),
    ))
}

#[test]
fn if_the_log_of_a_group_fails_only_the_group_stops() {
    let mut node = SingleNode::start(true);
    assert_eq!(node.machine.status().phase, Phase::Member);
    let error = node.machine.groups().next().and_then(|status| status.error);
    assert_eq!(error.as_deref(), Some("injected"));
    node.handle(MachineInput::ReadGroup {
        request: RequestId(1),
        group: GROUP,
    });
    node.handle(MachineInput::Read {
        request: RequestId(2),
    });
    assert!(
        matches!(
            node.replies[..],
            [
                Reply::GroupRead {
                    is_confirmed: false
                },
                Reply::Readable { .. }
            ]
        ),
        "{:?}",
        node.replies
    );
}
