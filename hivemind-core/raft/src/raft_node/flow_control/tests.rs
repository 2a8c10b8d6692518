//! A leader and two followers, of which one is slow. The tests decide when each of its messages
//! arrives.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_types::ids::{BootNonce, Digest256, GroupId, NodeId, ProposalId};
use hivemind_types::settings::Settings;
use hivemind_types::testing::fixture::id;
use hivemind_types::time::Time;
use protobuf::Message as _;
use raft::eraftpb::{HardState, Message, MessageType};

use crate::log::raft_log;
use crate::log::raft_log::RaftLog;
use crate::raft_node::{RaftMessage, RaftMessageBody, RaftNode};
use crate::{Configuration, EncodedSnapshot};

const LEADER: NodeId = NodeId::new(1, 1);
const SLOW: NodeId = NodeId::new(1, 3);
const MIB: usize = 1 << 20;
/// More than the headers of the messages in a test.
const HEADER_BYTES: usize = 16 << 10;

struct Group {
    nodes: BTreeMap<NodeId, RaftNode>,
    /// Messages to and from the slow follower that have not arrived.
    held: Vec<Message>,
    /// The size of the largest message so far.
    largest: usize,
    sent_snapshots: usize,
    last_number: u64,
}

fn snapshot(index: u64) -> EncodedSnapshot {
    let configuration = Configuration::of_voters(BTreeSet::from([LEADER, id(2), SLOW]));
    EncodedSnapshot {
        index,
        configuration,
        data: vec![0],
        digest: Digest256([0; 32]),
        stored: None,
    }
}

impl Group {
    /// All nodes have the first entry of the leader.
    fn new() -> Group {
        let start = |node| {
            let hard_state = HardState {
                term: 1,
                commit: 1,
                ..HardState::default()
            };
            let log = RaftLog::new(
                hard_state,
                raft_log::snapshot_of(snapshot(1), 1),
                (1, 1),
                Vec::new(),
            );
            (
                node,
                RaftNode::new(GroupId::CONTROL, node, log, 1, false, &Settings::default()),
            )
        };
        let mut group = Group {
            nodes: [LEADER, id(2), SLOW].map(start).into(),
            held: Vec::new(),
            largest: 0,
            sent_snapshots: 0,
            last_number: 0,
        };
        group.leader().campaign("the test starts");
        group.release_all();
        assert!(group.has_caught_up());
        group
    }

    fn leader(&mut self) -> &mut RaftNode {
        self.nodes.get_mut(&LEADER).unwrap()
    }

    fn has_caught_up(&self) -> bool {
        self.nodes[&LEADER].matched(SLOW) == self.nodes[&LEADER].last_index()
    }

    fn next_id(&mut self) -> ProposalId {
        self.last_number += 1;
        ProposalId {
            node: LEADER,
            boot: BootNonce::new(1, 0),
            counter: self.last_number,
        }
    }

    /// Completes the writes of all nodes, and delivers the messages that do not concern the slow
    /// follower.
    fn run(&mut self) {
        loop {
            let mut sent: Vec<RaftMessage> = Vec::new();
            for node in self.nodes.values_mut() {
                while let Some(ready) = node.poll(Time::ZERO) {
                    sent.extend(ready.messages);
                    ready
                        .committed
                        .last()
                        .into_iter()
                        .for_each(|(index, _)| node.set_applied_index(*index));
                    sent.extend(node.on_persisted(u64::MAX, Time::ZERO).messages);
                }
            }
            if sent.is_empty() {
                return;
            }
            for RaftMessage { to, content } in sent {
                let RaftMessageBody::Raft(bytes) = content else {
                    self.sent_snapshots += 1;
                    continue;
                };
                self.largest = self.largest.max(bytes.len());
                let message = Message::parse_from_bytes(&bytes).unwrap();
                if to == SLOW || message.from == SLOW.as_u64() {
                    self.held.push(message)
                } else {
                    self.deliver(&message)
                }
            }
        }
    }

    fn deliver(&mut self, message: &Message) {
        let node = self.nodes.get_mut(&NodeId::from_u64(message.to)).unwrap();
        node.step(
            NodeId::from_u64(message.from),
            &raft_log::protobuf_bytes(message),
        )
        .expect("a valid message");
    }

    /// Delivers held messages until none of them matches.
    fn release(&mut self, matches: impl Fn(&Message) -> bool) {
        self.run();
        while let Some(position) = self.held.iter().position(&matches) {
            let message = self.held.remove(position);
            self.deliver(&message);
            self.run();
        }
    }

    fn release_all(&mut self) {
        self.release(|_| true);
    }

    fn propose(&mut self, count: usize, bytes: usize) {
        for _ in 0..count {
            let id = self.next_id();
            assert!(self.leader().propose([(id, vec![7; bytes])].into_iter()));
            self.run();
        }
    }

    /// The slow follower responds to a heartbeat, but not to an append message.
    fn exchange_heartbeats(&mut self) {
        self.leader().send_heartbeats();
        self.release(|message| {
            matches!(
                message.get_msg_type(),
                MessageType::MsgHeartbeat | MessageType::MsgHeartbeatResponse
            )
        });
    }

    fn held_bytes(&self) -> usize {
        self.held
            .iter()
            .map(|message| message.compute_size() as usize)
            .sum()
    }

    /// The leader drops all entries from its log.
    fn compact(&mut self) {
        let index = self.leader().applied_index();
        self.leader()
            .store_snapshot(snapshot(index), 0, 0, Time::ZERO);
    }
}

#[test]
fn a_follower_that_is_far_behind_catches_up_with_messages_of_bounded_size() {
    let mut group = Group::new();
    group.propose(24, 500 << 10);
    group.held.clear();
    group.leader().report_unreachable(SLOW);
    group.exchange_heartbeats();
    while !group.held.is_empty() {
        assert!(
            group.held_bytes() <= 4 * MIB + HEADER_BYTES,
            "{} bytes",
            group.held_bytes()
        );
        std::mem::take(&mut group.held)
            .iter()
            .for_each(|message| group.deliver(message));
        group.run();
    }
    assert!(group.has_caught_up());
    assert!(
        group.largest <= MIB + HEADER_BYTES,
        "{} bytes",
        group.largest
    );
}

#[test]
fn the_unacknowledged_bytes_to_a_follower_are_bounded() {
    for (count, bytes) in [(24, 500 << 10), (12, MIB), (100, 100 << 10)] {
        let mut group = Group::new();
        group.propose(count, bytes);
        assert!(
            (3 * MIB..=4 * MIB + HEADER_BYTES).contains(&group.held_bytes()),
            "{} bytes",
            group.held_bytes()
        );
        group.release_all();
        assert!(group.has_caught_up());
    }
}

#[test]
fn small_entries_do_not_wait_for_the_acknowledgment_of_earlier_ones() {
    let mut group = Group::new();
    group.propose(12, MIB);
    group.release_all();
    group.propose(50, 100);
    assert_eq!(
        group
            .held
            .iter()
            .map(|message| message.entries.len())
            .sum::<usize>(),
        50
    );
}

#[test]
fn heartbeat_responses_do_not_make_the_leader_exceed_the_limit() {
    for is_probing in [false, true] {
        let mut group = Group::new();
        if is_probing {
            group.leader().report_unreachable(SLOW);
        }
        group.propose(24, 500 << 10);
        let before = group.held_bytes();
        (0..10).for_each(|_| group.exchange_heartbeats());
        assert!(
            group.held_bytes() <= before + HEADER_BYTES,
            "{before} bytes, then {}",
            group.held_bytes()
        );
    }
}

#[test]
fn replication_continues_if_all_messages_on_their_way_were_lost() {
    for is_probing in [false, true] {
        let mut group = Group::new();
        if is_probing {
            group.leader().report_unreachable(SLOW);
        }
        group.propose(12, 500 << 10);
        group.held.clear();
        group.exchange_heartbeats();
        group.release_all();
        assert!(group.has_caught_up(), "probing: {is_probing}");
    }
}

#[test]
fn a_follower_at_its_limit_gets_a_snapshot_if_its_entries_were_compacted() {
    let mut group = Group::new();
    group.propose(12, 500 << 10);
    group.held.clear();
    group.compact();
    group.exchange_heartbeats();
    group.release_all();
    assert_eq!(group.sent_snapshots, 1);
}

#[test]
fn a_late_rejection_does_not_take_the_leader_behind_acknowledged_entries() {
    let mut group = Group::new();
    // The follower misses an entry, and rejects the message with the next one.
    group.propose(1, 100);
    group.held.clear();
    group.propose(1, 100);
    group.release(|message| message.to == SLOW.as_u64());
    let late = group
        .held
        .pop()
        .expect("the answer to the last commit index");
    assert!(late.reject);
    group.release_all();
    assert!(group.has_caught_up() && late.index == group.leader().last_index());
    group.compact();
    group.leader().report_unreachable(SLOW);
    group.deliver(&late);
    group.propose(1, 100);
    group.release_all();
    assert_eq!(group.sent_snapshots, 0);
    assert!(group.has_caught_up());
}

#[test]
fn only_consecutive_append_messages_are_joined() {
    let mut group = Group::new();
    group.propose(3, 100);
    let appends = std::mem::take(&mut group.held);
    let joined = super::join_appends(appends.clone());
    assert_eq!(
        (joined.len(), joined[0].entries.len(), joined[0].commit),
        (1, 3, appends.last().unwrap().commit)
    );
    // After a rejection, the leader continues with earlier entries.
    let going_back = vec![appends.last().unwrap().clone(), appends[0].clone()];
    assert_eq!(super::join_appends(going_back.clone()), going_back);
}
