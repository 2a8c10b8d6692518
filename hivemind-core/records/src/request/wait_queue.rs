//! What a waiter and a voter tell each other about a position in a wait queue.

use hivemind_types::time::Timestamp;
use serde::{Deserialize, Serialize};

use crate::model::{StreamName, Subject};

/// What the waiters of one wait queue compete for.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[allow(missing_docs, reason = "the comment of a variant explains its fields")]
pub enum Wanted {
    /// The records of a consumer.
    Records {
        stream: StreamName,
        consumer: StreamName,
    },
    /// A key that only one of them can create, such as a lock. The table need not exist.
    Key { table: StreamName, key: Subject },
    /// A key that only one session can hold.
    Unheld { table: StreamName, key: Subject },
}

/// A position in a wait queue. A voter issues it, and the waiter presents it again, so the order
/// outlasts a change of the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Ticket(pub u64);

impl Ticket {
    /// The ticket after `last`. It follows the voter's clock in microseconds, so that the tickets
    /// of different voters can be compared.
    pub(crate) fn after(last: Option<Ticket>, now: Timestamp) -> Ticket {
        let next = last.map_or(0, |last| last.0.saturating_add(1));
        Ticket(next.max(now.0.saturating_mul(1_000)))
    }
}

/// The response to a waiter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Turn {
    /// Whether the waiter should try now. That reserves nothing. Otherwise it asks again.
    pub has_come: bool,
    /// The position of the waiter, for its next query.
    pub ticket: Ticket,
}
