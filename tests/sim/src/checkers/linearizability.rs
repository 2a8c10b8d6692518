//! S7: acknowledged proposals and reads are linearizable.
//!
//! A register is the version of one member's addresses. A proposal raises it or is refused as
//! outdated; a read finds it in the view of the node that responded. The history of a register is
//! checked in windows (compare Herlihy and Wing, "Linearizability", 1990).

mod order;
mod window;

use std::collections::BTreeMap;

use hivemind_core::ids::{NodeId, RequestId};
use hivemind_core::machine::Reply;
use hivemind_core::view::View;
use hivemind_core::wire::command::{Outcome, Refusal};
use hivemind_core::wire::event::Event;

pub use self::window::RegisterOperation;
use self::window::{HistoryWindow, RegisterResponse};
use super::{CheckContext, Invariant, Violation};
use crate::network::Slot;

/// An operation that waits for its reply.
#[derive(Clone, Copy, Debug)]
struct Pending {
    slot: Slot,
    /// The member whose addresses it reads or changes.
    member: NodeId,
    operation: RegisterOperation,
    /// Number of the operation in its window.
    number: u64,
}

/// The checker of S7. It keeps a history for each register that clients use.
#[derive(Debug, Default)]
pub struct LinearizabilityChecker {
    windows: BTreeMap<NodeId, HistoryWindow>,
    pending: BTreeMap<RequestId, Pending>,
    /// Number of operations with a known outcome.
    completed: u64,
}

impl LinearizabilityChecker {
    /// Records a client's request to a node about a register. A client waits for the reply before
    /// its next request. A client without a reply is not used again.
    pub fn request_sent(
        &mut self,
        request: RequestId,
        slot: Slot,
        client: u64,
        member: NodeId,
        operation: RegisterOperation,
    ) {
        let number = self
            .windows
            .entry(member)
            .or_default()
            .start(client, operation);
        self.pending.insert(
            request,
            Pending {
                slot,
                member,
                operation,
                number,
            },
        );
    }

    /// Checks a reply. `view` is that of the node at that time.
    ///
    /// # Errors
    /// Returns a violation of S7.
    pub fn reply_received(
        &mut self,
        at: CheckContext<'_>,
        request: RequestId,
        reply: &Reply,
        view: Option<&View>,
    ) -> Result<(), Violation> {
        let Some(pending) = self.pending.remove(&request) else {
            return Ok(());
        };
        let response = response_of(pending, reply, view);
        self.completed += u64::from(response != RegisterResponse::Unknown);
        self.finish(at, pending, response)
    }

    /// Marks the requests of a stopped process as unknown: they may have taken effect or not.
    pub fn process_gone(&mut self, slot: Slot) {
        let lost: Vec<RequestId> = self
            .pending
            .iter()
            .filter(|(_, pending)| pending.slot == slot)
            .map(|(&request, _)| request)
            .collect();
        for pending in lost
            .into_iter()
            .filter_map(|request| self.pending.remove(&request))
        {
            if let Some(window) = self.windows.get_mut(&pending.member) {
                window.mark_unknown(pending.number);
            }
        }
    }

    fn finish(
        &mut self,
        at: CheckContext<'_>,
        pending: Pending,
        response: RegisterResponse,
    ) -> Result<(), Violation> {
        let Some(window) = self.windows.get_mut(&pending.member) else {
            return Ok(());
        };
        window.finish(pending.number, response).map_err(|history| {
            let details = format!(
                "no order of these operations on the addresses of {} explains the replies: {history}",
                pending.member
            );
            at.violation(Invariant::S7, details)
        })
    }

    /// Records a committed event. A member may raise its own version, and its register ends with
    /// its membership.
    pub fn event_committed(&mut self, event: &Event) {
        if let Some(node) = event.ended() {
            self.windows.remove(&node);
        }
        if let Event::AddressesChanged {
            node,
            seq,
            addresses: _,
        } = event
            && let Some(window) = self.windows.get_mut(node)
        {
            window.raised_by_another(*seq);
        }
    }

    /// Returns whether the clients should pause, so that a single read can end the window.
    pub fn wants_pause(&self, member: NodeId) -> bool {
        self.windows
            .get(&member)
            .is_some_and(HistoryWindow::wants_pause)
    }

    /// Returns whether no request for a register is pending.
    pub fn is_idle(&self, member: NodeId) -> bool {
        self.pending
            .values()
            .all(|pending| pending.member != member)
    }

    /// Returns the number of operations with a known outcome.
    pub fn completed(&self) -> u64 {
        self.completed
    }
}

/// Returns what a reply means for an operation.
fn response_of(pending: Pending, reply: &Reply, view: Option<&View>) -> RegisterResponse {
    match (pending.operation, reply) {
        (RegisterOperation::Raise(_), Reply::Proposed(Outcome::Committed { .. })) => {
            RegisterResponse::Raised
        }
        (RegisterOperation::Raise(_), Reply::Proposed(Outcome::Refused(Refusal::Outdated))) => {
            RegisterResponse::Outdated
        }
        (RegisterOperation::Raise(_), Reply::Proposed(Outcome::Refused(_)))
        | (RegisterOperation::Read, Reply::NotReadable) => RegisterResponse::NoEffect,
        (RegisterOperation::Read, Reply::Readable { .. }) => {
            // A node that does not know the member cannot respond.
            let member = view.and_then(|view| view.cluster_state.member(pending.member));
            member.map_or(RegisterResponse::NoEffect, |member| {
                RegisterResponse::Read(member.address_seq)
            })
        }
        (
            RegisterOperation::Raise(_),
            Reply::Proposed(Outcome::OutcomeUnknown) | Reply::Readable { .. } | Reply::NotReadable,
        )
        | (RegisterOperation::Read, Reply::Proposed(_))
        | (_, Reply::GroupOutcome(_) | Reply::GroupRead { .. } | Reply::GroupAnswer(_))
        | (
            _,
            Reply::Published { .. }
            | Reply::NotPublished(_)
            | Reply::Recovered(_)
            | Reply::Problems(_)
            | Reply::Runs(_)
            | Reply::ConfirmedAtVoters { .. },
        ) => RegisterResponse::Unknown,
    }
}

#[cfg(test)]
mod tests {
    use hivemind_core::ids::Index;
    use hivemind_core::wire::event::LogEvent;

    use super::*;
    use crate::checkers::test_history::{at, bootstrap, name, view};

    const NODE: NodeId = NodeId::new(1, 1);

    fn committed() -> Reply {
        Reply::Proposed(Outcome::Committed {
            position: bootstrap().position(),
        })
    }

    fn readable() -> Reply {
        Reply::Readable {
            position: bootstrap().position(),
        }
    }

    fn view_with(seq: u64) -> View {
        let mut cluster_state = bootstrap();
        if seq > 0 {
            let event = Event::AddressesChanged {
                node: NODE,
                seq,
                addresses: Vec::new(),
            };
            cluster_state
                .apply(&LogEvent::new(Index(1), Default::default(), &event))
                .expect("a good event");
        }
        view(cluster_state)
    }

    #[test]
    fn a_read_that_misses_an_acknowledged_proposal_is_found() {
        let node = name("voter1");
        let mut checker = LinearizabilityChecker::default();
        checker.request_sent(RequestId(1), Slot(0), 1, NODE, RegisterOperation::Raise(4));
        checker
            .reply_received(at(&node), RequestId(1), &committed(), None)
            .expect("no contradiction");
        checker.request_sent(RequestId(2), Slot(1), 2, NODE, RegisterOperation::Read);
        let violation = checker
            .reply_received(at(&node), RequestId(2), &readable(), Some(&view_with(0)))
            .expect_err("stale");
        assert_eq!(violation.invariant, Invariant::S7);
    }

    #[test]
    fn a_request_to_a_stopped_process_may_have_taken_effect_or_not() {
        for seen in [0, 4] {
            let node = name("voter1");
            let mut checker = LinearizabilityChecker::default();
            checker.request_sent(RequestId(1), Slot(0), 1, NODE, RegisterOperation::Raise(4));
            checker.process_gone(Slot(0));
            checker.request_sent(RequestId(2), Slot(1), 2, NODE, RegisterOperation::Read);
            checker
                .reply_received(at(&node), RequestId(2), &readable(), Some(&view_with(seen)))
                .expect("either is possible");
        }
    }

    #[test]
    fn a_register_ends_with_the_membership() {
        let node = name("voter1");
        let mut checker = LinearizabilityChecker::default();
        checker.request_sent(RequestId(1), Slot(0), 1, NODE, RegisterOperation::Raise(4));
        let left = Event::Left {
            node: NODE,
            reason: hivemind_core::wire::event::LeaveReason::Requested,
            listed: Vec::new(),
        };
        checker.event_committed(&left);
        checker
            .reply_received(at(&node), RequestId(1), &committed(), None)
            .expect("the register no longer exists");
        assert!(!checker.wants_pause(NODE) && checker.is_idle(NODE));
    }
}
