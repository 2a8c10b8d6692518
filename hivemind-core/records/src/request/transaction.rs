//! Transactions: reads, checks and writes of keys in one table. Each step sees the earlier ones. If
//! one fails, nothing is written.

use bytes::Bytes;
use hivemind_types::wire::grants::Right;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::model::{Entry, Revision, SessionId, StreamName, Subject};

/// The maximum number of steps in a transaction.
pub const MAX_STEPS: usize = 128;

/// Steps on the keys of one table.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Transaction {
    /// The table that has the keys.
    pub table: StreamName,
    /// Each step with its key, or with the text by which its keys start.
    pub steps: Vec<(String, Step)>,
    /// Whether the outcome has the keys of the steps. A plain write is faster without them.
    pub returns_keys: bool,
}

/// A lock that a transaction requires. Its key can be in another table.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fence {
    /// The table that has the lease.
    pub table: StreamName,
    /// The key of the lease.
    pub key: Subject,
    /// The revision that this key must have. A renewal keeps it, and each later holder has a higher
    /// one.
    pub token: Revision,
}

/// One step of a transaction. All but deletions return their keys; only the two reads return
/// values.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Step {
    /// Reads a key, which must exist.
    Get,
    /// Reads all keys with a prefix.
    List,
    /// Only checks a condition.
    Check(Condition),
    /// Writes a key, if the condition holds. If nothing would change, the key keeps its revision.
    Set(Value, Option<Condition>),
    /// Writes a key, and lets a session hold it. No other one may hold it.
    Acquire(Value, SessionId),
    /// Writes a key that this session holds, and releases it.
    Release(Value, SessionId),
    /// Deletes a key, if the condition holds. Succeeds if the key does not exist.
    Delete(Option<Condition>),
    /// Deletes all keys with a prefix.
    DeleteAll,
}

/// The new content of a key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Value {
    /// The body of its record.
    pub body: Bytes,
    /// See [`Attributes::flags`](crate::model::Attributes::flags).
    pub flags: u64,
}

/// What must be true of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Condition {
    /// It has this revision. 0: it does not exist.
    Revision(Revision),
    /// It exists, and has this holder.
    Holder(Option<SessionId>),
}

/// Why a step has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Error)]
#[expect(missing_docs, reason = "the messages say it")]
pub enum Failure {
    #[error("the key does not exist")]
    Missing,
    #[error("the key has the revision {0}")]
    Revision(Revision),
    #[error("the key is held by {}", .0.map_or_else(|| "no session".to_owned(), |holder| format!("the session {holder}")))]
    Holder(Option<SessionId>),
    #[error("the lock delay of the last holder is not over")]
    Delayed,
    #[error("the session does not exist, or has ended")]
    NoSession,
}

/// The result of a transaction. Steps have their numbers, from 0.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outcome {
    /// If there are any, nothing was written.
    pub failures: Vec<(u8, Failure)>,
    /// The keys that the steps have returned.
    pub returned: Vec<Returned>,
}

/// A key that a step has returned.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Returned {
    /// The number of the step.
    pub step: u8,
    /// The revision of the key after the step.
    pub revision: Revision,
    /// Whether the step reads values.
    pub has_value: bool,
    /// The voter that sends the outcome adds this. `None` if the value was lost just then, or
    /// dropped before a late retry.
    pub entry: Option<Entry>,
}

impl Step {
    /// The permission that the step needs on its keys.
    pub(crate) fn right(&self) -> Right {
        if matches!(self, Step::Get | Step::List | Step::Check(_)) {
            Right::Read
        } else {
            Right::Write
        }
    }
}

impl Transaction {
    /// Whether no step writes.
    pub fn only_reads(&self) -> bool {
        self.steps
            .iter()
            .all(|(_, step)| step.right() == Right::Read)
    }

    /// A release must also work in a full region.
    pub(crate) fn adds_data(&self) -> bool {
        self.steps
            .iter()
            .any(|(_, step)| matches!(step, Step::Set(..) | Step::Acquire(..)))
    }

    pub(crate) fn acquiring_sessions(&self) -> impl Iterator<Item = SessionId> {
        self.steps.iter().filter_map(|(_, step)| {
            if let Step::Acquire(_, session) = step {
                Some(*session)
            } else {
                None
            }
        })
    }

    pub(crate) fn revisions_mut(&mut self) -> impl Iterator<Item = &mut Revision> {
        self.steps.iter_mut().filter_map(|(_, step)| match step {
            Step::Check(Condition::Revision(revision))
            | Step::Set(_, Some(Condition::Revision(revision)))
            | Step::Delete(Some(Condition::Revision(revision))) => Some(revision),
            _ => None,
        })
    }
}
