//! Requests of clients, and what the checkers of linearizability (S7), durability (S8) and
//! availability (L3) learn from them. Those of regions are in `region_requests`.

use std::time::Duration;

use hivemind_core::cluster_state::ClusterState;
use hivemind_core::ids::{GroupId, Index, NodeId, Position, RequestId};
use hivemind_core::machine::Reply;
use hivemind_core::problem::ProblemKind;
use hivemind_core::wire::codec;
use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::{Event, VotingStatus};

use super::{PendingRequest, World};
use crate::checkers::{
    CheckContext, LinearizabilityChecker, RegisterOperation, Replicas, STABLE_PERIOD, Violation,
};
use crate::network::Slot;
use crate::time_bounds::TimeBounds;

impl World {
    /// Sends a client's request for the register of a member to a node: the version of its
    /// addresses. `None` if no process runs there, if it is paused, or if it does not know the
    /// member.
    ///
    /// # Errors
    /// A violation that a checker found.
    pub fn send_register_request(
        &mut self,
        slot: Slot,
        client: u64,
        member: NodeId,
        action: RegisterOperation,
    ) -> Result<Option<RequestId>, Violation> {
        if self.nodes[slot.index()]
            .delay
            .stalled_until(self.now)
            .is_some()
        {
            return Ok(None);
        }
        let request = RequestId(self.next_request);
        // The addresses themselves do not change.
        let Some(member) = self.nodes[slot.index()]
            .view()
            .and_then(|view| view.cluster_state.member(member))
            .cloned()
        else {
            return Ok(None);
        };
        self.checkers
            .linearizability
            .request_sent(request, slot, client, member.node, action);
        match action {
            RegisterOperation::Raise(seq) => self.propose(
                slot,
                ControlOperation::UpdateAddresses {
                    node: member.node,
                    seq,
                    addresses: member.addresses.clone(),
                },
            ),
            RegisterOperation::Read => self.read(slot),
        }
    }

    /// Makes a member propose the next version of its own addresses, without changing them. `None`
    /// as for [`World::send_register_request`].
    ///
    /// # Errors
    /// A violation that a checker found.
    pub fn renew_own_addresses(&mut self, slot: Slot) -> Result<Option<RequestId>, Violation> {
        let own = self.nodes[slot.index()]
            .view()
            .and_then(|view| view.cluster_state.member(view.node))
            .cloned();
        let Some(own) = own else { return Ok(None) };
        self.propose(
            slot,
            ControlOperation::UpdateAddresses {
                node: own.node,
                seq: own.address_seq + 1,
                addresses: own.addresses.clone(),
            },
        )
    }

    /// Returns whether a request still waits for its reply.
    pub fn is_pending(&self, request: RequestId) -> bool {
        self.pending_requests.contains_key(&request)
    }

    /// Returns the cluster state after all committed events, once there is one.
    pub fn cluster_state(&self) -> Option<&ClusterState> {
        self.checkers.history.last().map(|last| &last.cluster_state)
    }

    /// Returns the cluster state before the last `events` events, if it is still in the history.
    pub fn cluster_state_before(&self, events: u64) -> Option<&ClusterState> {
        let last = self.cluster_state()?.position().index;
        self.checkers
            .history
            .at(Index(last.0.checked_sub(events)?))
            .map(|committed| &committed.cluster_state)
    }

    /// Checks that no request waits longer than its time limit.
    ///
    /// # Errors
    /// [`Invariant::L3`](crate::checkers::Invariant::L3): a request took too long.
    pub fn check_availability(&self) -> Result<(), Violation> {
        let mut requests = self
            .pending_requests
            .values()
            .filter_map(PendingRequest::client_request);
        requests.try_for_each(|request| {
            self.checkers
                .availability
                .check_waiting(self.context(request.slot), &request)
        })
    }

    /// Starts to check availability: at most one voter is impaired, and everything else is healthy.
    /// See [`AvailabilityChecker::start`](crate::checkers::AvailabilityChecker::start).
    pub fn expect_availability(&mut self, impaired: Option<Slot>, extra_time: Duration) {
        self.checkers
            .availability
            .start(self.now, impaired, extra_time, &self.shared.settings);
    }

    /// Returns the time limits of this cluster.
    pub fn bounds(&self) -> TimeBounds<'_> {
        TimeBounds::new(&self.shared.settings, self.nodes.len())
    }

    /// Returns whether a node reports that the voter `id` does not respond to the leader.
    pub fn is_reported(&self, id: NodeId) -> bool {
        let processes = self.nodes.iter().filter_map(|node| node.process.as_ref());
        let is_about = |problem: &hivemind_core::problem::Problem| {
            let name = self
                .nodes
                .iter()
                .filter_map(|node| node.process.as_ref())
                .find_map(|process| {
                    process
                        .view
                        .as_ref()?
                        .cluster_state
                        .member(id)
                        .map(|member| member.name.to_string())
                });
            problem.finding.kind == ProblemKind::VoterNotFollowing
                && name.is_some_and(|name| {
                    problem
                        .finding
                        .message
                        .contains(&format!("the voter {name} "))
                })
        };
        processes
            .flat_map(|process| process.machine.status().problems)
            .any(|problem| is_about(&problem))
    }

    /// Stops checking availability.
    pub fn stop_expecting_availability(&mut self) {
        self.checkers.availability.stop();
    }

    /// Returns the number of replies that the availability checker checked.
    pub fn checked_requests(&self) -> u64 {
        self.checkers.availability.checked_requests()
    }

    /// Sets whether every eviction of a running process is a violation, however recently it
    /// started. Use it while no process has died.
    pub fn set_strict_evictions(&mut self, is_strict: bool) {
        self.checkers.eviction.is_strict = is_strict;
    }

    /// Returns the number of frames that a node had to reject because the sender has another
    /// history.
    pub fn fenced_frames(&self) -> u64 {
        self.checkers.epoch_fence.checked_frames()
    }

    /// Returns the linearizability checker.
    pub fn linearizability(&self) -> &LinearizabilityChecker {
        &self.checkers.linearizability
    }

    /// Passes a reply to the checkers.
    pub(super) fn check_reply(
        &mut self,
        slot: Slot,
        request: RequestId,
        reply: &Reply,
    ) -> Result<(), Violation> {
        let node = &self.nodes[slot.index()];
        let at = CheckContext {
            slot,
            name: &node.name,
            time: self.now,
        };
        let view = node
            .process
            .as_ref()
            .and_then(|process| process.view.as_deref());
        self.checkers
            .linearizability
            .reply_received(at, request, reply, view)?;
        if let Some(client_request) = self
            .pending_requests
            .get(&request)
            .and_then(PendingRequest::client_request)
        {
            self.checkers
                .availability
                .reply_received(at, &client_request, reply)?;
        }
        match reply {
            Reply::Published { seq } => self.checkers.config_seqs.acknowledged(at, *seq),
            Reply::Proposed(Outcome::Committed { position }) => self
                .checkers
                .durability
                .acknowledged(at, &self.checkers.history, *position),
            Reply::GroupOutcome(_) | Reply::GroupAnswer(_) => {
                self.check_region_reply(slot, request, reply)
            }
            _ => Ok(()),
        }
    }

    /// Passes a committed event to the checkers of client requests.
    pub(super) fn check_register_event(&mut self, position: Position, event: &Event) {
        self.checkers.linearizability.event_committed(event);
        if let Event::AddressesChanged {
            node,
            seq,
            addresses,
        } = event
        {
            let command = ControlOperation::UpdateAddresses {
                node: *node,
                seq: *seq,
                addresses: addresses.clone(),
            };
            let replicas = self.replicas_of(position, &command);
            self.checkers.durability.committed(position.index, replicas);
        }
    }

    /// Returns how many reporters the eviction rule requires for the node `suspect`, which the last
    /// event removed. The voter in `slot` counts the voters and neighbors of the node that it
    /// believed to be alive.
    pub(super) fn required_reporters(&self, slot: Slot, suspect: Slot) -> usize {
        let cluster_state = self.cluster_state_before(1);
        let neighborhood = cluster_state
            .zip(self.nodes[suspect.index()].id())
            .and_then(|(state, id)| state.neighborhood_of(id));
        let may_report = |state: &ClusterState, id: NodeId| {
            let is_neighbor =
                neighborhood.is_some_and(|(_, neighborhood)| neighborhood.members.contains(&id));
            (is_neighbor || state.is_voter(id)) && state.restarting_until(id).is_none()
        };
        let living = self.nodes.iter().filter(|node| {
            let may_report = node
                .id()
                .is_some_and(|id| cluster_state.is_some_and(|state| may_report(state, id)));
            let is_stable = self.now.since(node.stable_since) >= STABLE_PERIOD;
            let was_connected = self
                .network
                .last_disconnected(slot, node.slot, self.now)
                .is_none_or(|disconnected| self.now.since(disconnected) >= STABLE_PERIOD);
            may_report && is_stable && node.slot != suspect && (node.slot == slot || was_connected)
        });
        living
            .count()
            .min(self.shared.settings.control.failure_reporters)
    }

    /// Returns how many voters have the command on disk that led to the event at a position.
    fn replicas_of(&self, position: Position, command: &ControlOperation) -> Replicas {
        let cluster_state = &self
            .checkers
            .history
            .at(position.index)
            .expect("it was committed just now")
            .cluster_state;
        let voters = cluster_state
            .raft_members()
            .iter()
            .filter(|(_, status)| **status == VotingStatus::Voter);
        let log_of = |voter: NodeId| {
            let slot = self.slots_by_key.get(&cluster_state.member(voter)?.key)?;
            self.nodes[slot.index()].acknowledged_log(voter, GroupId::CONTROL)
        };
        let logs: Vec<_> = voters.map(|(voter, _)| log_of(*voter)).collect();
        Replicas::of(&logs, &codec::encode(command))
    }
}
