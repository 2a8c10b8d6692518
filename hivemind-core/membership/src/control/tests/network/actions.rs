//! Actions and queries for the nodes of a test network.

use std::time::Duration;

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{NodeId, ProposalId};
use hivemind_types::wire::command::{Outcome, Proposal};
use hivemind_types::wire::control_operation::ControlOperation;
use hivemind_types::wire::member_info::JoinRequest;
use protobuf::Message as _;
use raft::eraftpb;

use super::disk::Disk;
use super::join_requests::{key_of, request, signed};
use super::{Network, Node, V1};
use crate::context::Report;
use crate::control::ControlPlane;
use crate::protocol::message;
use crate::protocol::node_message::ControlGroupMessage;

impl Network {
    pub(in crate::control::tests) fn control(&self, node: NodeId) -> &ControlPlane {
        self.node(node).control.as_ref().expect("a control plane")
    }

    pub(in crate::control::tests) fn cluster_state(&self, node: NodeId) -> &ClusterState {
        self.control(node).cluster_state().expect("a cluster state")
    }

    pub(in crate::control::tests) fn voters(&self, node: NodeId) -> Vec<NodeId> {
        let cluster_state = self.cluster_state(node);
        cluster_state
            .raft_members()
            .keys()
            .copied()
            .filter(|voter| cluster_state.is_voter(*voter))
            .collect()
    }

    /// The running leader with the highest term.
    pub(in crate::control::tests) fn leader(&self) -> Option<NodeId> {
        let controls = self
            .nodes()
            .filter_map(|(id, node)| Some((id, node.control.as_ref()?)));
        controls
            .filter(|(_, control)| control.is_leader())
            .max_by_key(|(_, control)| control.term())
            .map(|(id, _)| id)
    }

    pub(in crate::control::tests) fn id(&mut self, node: NodeId) -> ProposalId {
        self.with(node, |host, ctx| {
            host.counter += 1;
            ProposalId {
                node,
                boot: ctx.boot,
                counter: host.counter,
            }
        })
    }

    pub(in crate::control::tests) fn propose_as(
        &mut self,
        id: ProposalId,
        operation: ControlOperation,
    ) {
        self.with(id.node, |host, ctx| {
            host.control.as_mut().unwrap().propose_operation(
                Proposal {
                    id,
                    time: ctx.now.wall,
                    command: operation,
                },
                ctx,
            );
        });
    }

    pub(in crate::control::tests) fn propose(
        &mut self,
        node: NodeId,
        operation: ControlOperation,
    ) -> ProposalId {
        let id = self.id(node);
        self.propose_as(id, operation);
        id
    }

    pub(in crate::control::tests) fn outcome(&self, id: ProposalId) -> Option<&Outcome> {
        self.node(id.node).outcomes.get(&id)
    }

    /// Proposes a command and waits for its outcome.
    pub(in crate::control::tests) fn propose_and_wait(
        &mut self,
        node: NodeId,
        operation: ControlOperation,
    ) -> Outcome {
        let id = self.propose(node, operation);
        self.until(Duration::from_secs(8), "an outcome", |net| {
            net.outcome(id).is_some()
        });
        self.outcome(id).unwrap().clone()
    }

    pub(in crate::control::tests) fn nonce(&mut self) -> u64 {
        self.node_mut(V1).nonces += 1;
        self.node(V1).nonces
    }

    /// Adds a member through the leader. If the name already belongs to a member, the new
    /// membership replaces it.
    pub(in crate::control::tests) fn join(&mut self, name: &str) -> NodeId {
        let nonce = self.nonce();
        let through = self.leader().unwrap_or(V1);
        let previous = self
            .control(through)
            .cluster_state()
            .and_then(|cluster_state| cluster_state.member_by_key(&key_of(name)))
            .map(|member| member.node);
        self.join_with(JoinRequest {
            previous,
            ..request(name, nonce)
        })
    }

    pub(in crate::control::tests) fn join_with(&mut self, join_request: JoinRequest) -> NodeId {
        let through = self.leader().unwrap_or(V1);
        let key = join_request.key;
        let nonce = join_request.nonce;
        let outcome = self.propose_and_wait(through, signed(join_request));
        assert!(matches!(outcome, Outcome::Committed { .. }), "{outcome:?}");
        let node = self
            .control(through)
            .granted_node(key, nonce)
            .expect("a grant");
        if self.nodes().all(|(id, _)| id != node) {
            self.add_node(node);
        }
        node
    }

    pub(in crate::control::tests) fn read(&mut self, node: NodeId) -> ProposalId {
        let id = self.id(node);
        self.with(node, |host, ctx| {
            host.control.as_mut().unwrap().read_index(id, ctx)
        });
        id
    }

    /// Reports a member as failed to a voter. The message repeats the reporter's recent reports.
    pub(in crate::control::tests) fn report_failed(
        &mut self,
        voter: NodeId,
        reporter: NodeId,
        suspect: NodeId,
    ) {
        self.report_member(voter, reporter, suspect, true);
    }

    /// Reports that a member missed some pings.
    pub(in crate::control::tests) fn report_suspected(
        &mut self,
        voter: NodeId,
        reporter: NodeId,
        suspect: NodeId,
    ) {
        self.report_member(voter, reporter, suspect, false);
    }

    fn report_member(&mut self, voter: NodeId, reporter: NodeId, suspect: NodeId, failed: bool) {
        let now = self.now;
        let reported = self.node_mut(voter).reported.entry(reporter).or_default();
        reported.retain(|_, (at, _)| now.since(*at) < Duration::from_millis(250));
        reported.insert(suspect, (now, failed));
        let named = |wanted| {
            reported
                .iter()
                .filter(|(_, (_, failed))| *failed == wanted)
                .map(|(node, _)| *node)
                .collect()
        };
        let report = message::FailureReport {
            failed: named(true),
            suspected: named(false),
        };
        self.send_failure_report(voter, reporter, &report);
    }

    /// Sends a complete failure report to a voter.
    pub(in crate::control::tests) fn send_failure_report(
        &mut self,
        voter: NodeId,
        reporter: NodeId,
        report: &message::FailureReport,
    ) {
        if reporter != voter {
            self.record_contact(voter, reporter);
        }
        self.with(voter, |host, ctx| {
            host.control
                .as_mut()
                .unwrap()
                .handle_failure_report(reporter, report, ctx)
        });
    }

    /// A voter receives a frame from a member, which does not respond to its pings.
    pub(in crate::control::tests) fn record_frame(&mut self, voter: NodeId, member: NodeId) {
        self.with(voter, |host, ctx| {
            host.control
                .as_mut()
                .unwrap()
                .record_frame(member, false, ctx)
        });
    }

    /// A voter receives the response to a ping from a member.
    pub(in crate::control::tests) fn record_contact(&mut self, voter: NodeId, member: NodeId) {
        self.with(voter, |host, ctx| {
            host.control
                .as_mut()
                .unwrap()
                .record_frame(member, true, ctx)
        });
    }

    /// Crashes a node. The first `done` of its pending writes are completed.
    pub(in crate::control::tests) fn crash_after(&mut self, node: NodeId, done: usize) {
        self.stop_node(node);
        let host = self.node_mut(node);
        host.control = None;
        let writing = std::mem::take(&mut host.writing);
        writing
            .iter()
            .flatten()
            .take(done)
            .for_each(|write| host.disk.write(write));
    }

    pub(in crate::control::tests) fn crash(&mut self, node: NodeId) {
        self.crash_after(node, 0);
    }

    pub(in crate::control::tests) fn restart(&mut self, node: NodeId) {
        let former = std::mem::take(self.node_mut(node));
        self.start_node(
            node,
            Node {
                counter: 0,
                events: Vec::new(),
                ..former
            },
        );
        self.with(node, |host, ctx| {
            let mut control = ControlPlane::recover(node, &host.disk.log, host.seed, ctx)
                .expect("the log is valid after a crash");
            host.view
                .iter()
                .for_each(|cluster_state| control.handle_view(cluster_state));
            host.control = Some(control);
        });
    }

    /// Deletes the data of a node.
    pub(in crate::control::tests) fn wipe(&mut self, node: NodeId) {
        self.node_mut(node).disk = Disk::default();
    }

    /// Passes a message to a node at once.
    pub(in crate::control::tests) fn deliver(
        &mut self,
        from: NodeId,
        to: NodeId,
        message: ControlGroupMessage,
    ) {
        self.with(to, |host, ctx| host.receive(from, message, ctx));
    }

    /// How many frames a node has dropped since its start.
    pub(in crate::control::tests) fn dropped_frames(&self, node: NodeId) -> usize {
        self.reports(node)
            .filter(|report| matches!(report, Report::Dropped { .. }))
            .count()
    }
}

/// Extracts the raft-rs message from a control message.
pub(in crate::control::tests) fn raft(message: &ControlGroupMessage) -> Option<eraftpb::Message> {
    match message {
        ControlGroupMessage::Raft(bytes) => eraftpb::Message::parse_from_bytes(bytes).ok(),
        ControlGroupMessage::Forward(_)
        | ControlGroupMessage::Outcome { .. }
        | ControlGroupMessage::ReadIndex { .. }
        | ControlGroupMessage::ReadIndexResponse { .. }
        | ControlGroupMessage::SnapshotChunkRequest(_)
        | ControlGroupMessage::Query { .. }
        | ControlGroupMessage::Answer { .. }
        | ControlGroupMessage::NotInGroup { .. } => None,
        ControlGroupMessage::SnapshotChunk(part) => {
            eraftpb::Message::parse_from_bytes(&part.head).ok()
        }
    }
}
