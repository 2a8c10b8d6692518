//! A simulated client that waits in a wait queue. It has no timeout, so a lost wake-up leaves its
//! work undone.

use hivemind_core::ids::RequestId;
use hivemind_core::machine::Reply;
use hivemind_records::{Query, Ticket, Turn, Wanted, wire};

use crate::checkers::Violation;
use crate::network::Slot;
use crate::world::World;

#[derive(Debug)]
pub(crate) struct QueueWaiter {
    slot: Slot,
    wanted: Wanted,
    id: u128,
    ticket: Option<Ticket>,
    pending: Option<RequestId>,
}

impl QueueWaiter {
    pub(crate) fn new(slot: Slot, wanted: Wanted, id: u128) -> Self {
        QueueWaiter {
            slot,
            wanted,
            id,
            ticket: None,
            pending: None,
        }
    }

    fn query(&self) -> Query {
        Query::AwaitTurn {
            wanted: self.wanted.clone(),
            waiter: self.id,
            ticket: self.ticket,
            wait: true,
        }
    }

    /// Returns whether the wait goes on. It ends with the turn, or with a failure.
    pub(crate) fn act(&mut self, world: &mut World) -> Result<bool, Violation> {
        if let Some(request) = self.pending {
            let Some(reply) = world.take_reply(request) else {
                return Ok(world.is_pending(request));
            };
            let Reply::GroupAnswer(Some(answer)) = reply else {
                return Ok(false);
            };
            let Ok(reply) = wire::decode_answer(&self.query(), &answer).expect("an answer decodes")
            else {
                return Ok(false);
            };
            let turn: Turn = reply.decode().expect("a waiter gets a turn");
            if turn.has_come {
                return Ok(false);
            }
            self.ticket = Some(turn.ticket);
        }
        self.pending = world.send_unchecked_query(self.slot, &self.query())?;
        Ok(self.pending.is_some())
    }
}
