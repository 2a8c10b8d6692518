//! The idempotency records of a region, and how long they stay.
//!
//! A client whose write times out cannot know whether it was committed, so it retries. The region
//! keeps the result of each [step](RequestStep) as a [`Receipt`]. A retry gets that result instead
//! of a second effect.
//!
//! Idempotency records are replicated state and expire by the log clock, so a new leader knows the
//! same ones. None is evicted within its first minute: if there are too many, the leader refuses
//! new steps.

use std::sync::Arc;

use bytes::Bytes;
use hivemind_types::time::Timestamp;
use serde::{Deserialize, Serialize, Serializer};

use super::recent::Recent;
use crate::model::{hash_of, hash_of_all};
use crate::request::retry::{RequestKey, RequestStep, digest};

/// Nothing stays longer than this: ten minutes.
const MAX_AGE_MS: u64 = 600_000;
/// The maximum number of entries that one command removes.
const MAX_REMOVED: usize = 4_096;
/// The leader lets old entries gather for this time, so that each does not need a command.
const SWEEP_DELAY_MS: u64 = 10_000;
/// Above this size of all idempotency records, the leader refuses new steps. Forgetting an
/// idempotency record early would apply its command twice.
const MAX_RECEIPT_BYTES: u64 = 256 << 20;
/// Above this size of all idempotency records, no further response stays with them. All versions
/// must agree on it.
const ANSWER_CAPACITY_BYTES: u64 = 128 << 20;
/// A result of up to this size needs no allocation. The result of a write is shorter.
const SHORT_RESULT_BYTES: usize = 22;
/// The maximum size of a response that stays with the idempotency records.
const MAX_LASTING_ANSWER_BYTES: usize = 4 << 10;

const RECEIPTS: Retention = Retention {
    min_age_ms: 60_000,
    usual_bytes: 4 << 20,
    max_bytes: u64::MAX,
};
/// The minimum lets a voter send the results of all commands that it has applied together.
const CONTENTS: Retention = Retention {
    min_age_ms: 2_000,
    usual_bytes: 16 << 20,
    max_bytes: 128 << 20,
};

struct Retention {
    /// The age at which an entry goes if all exceed `usual_bytes`.
    min_age_ms: u64,
    usual_bytes: u64,
    /// Above this size, the oldest entries go at any age.
    max_bytes: u64,
}

impl Retention {
    /// When the oldest entry goes.
    fn next_end<V: Clone + AsRef<[u8]>>(&self, entries: &Recent<V>) -> Option<u64> {
        let age = match entries.bytes() {
            bytes if bytes > self.max_bytes => 0,
            bytes if bytes > self.usual_bytes => self.min_age_ms,
            _ => MAX_AGE_MS,
        };
        Some(entries.oldest_time()?.saturating_add(age))
    }

    fn sweep<V: Clone + AsRef<[u8]>>(&self, entries: &mut Recent<V>, time: u64) {
        for _ in 0..MAX_REMOVED {
            if self.next_end(entries).is_none_or(|end| end > time) {
                return;
            }
            entries.remove_oldest();
        }
    }
}

/// An encoded result. A million small allocations that last a minute would fragment the heap, and
/// slow down each snapshot.
#[derive(Clone, Debug, Deserialize)]
#[serde(from = "Vec<u8>")]
enum ResultBytes {
    Short {
        length: u8,
        bytes: [u8; SHORT_RESULT_BYTES],
    },
    Long(Arc<[u8]>),
}

impl ResultBytes {
    fn new(result: &[u8]) -> Self {
        if result.len() > SHORT_RESULT_BYTES {
            return ResultBytes::Long(result.into());
        }
        let mut bytes = [0; SHORT_RESULT_BYTES];
        bytes[..result.len()].copy_from_slice(result);
        ResultBytes::Short {
            length: result.len() as u8,
            bytes,
        }
    }

    fn as_slice(&self) -> &[u8] {
        match self {
            ResultBytes::Short { length, bytes } => &bytes[..usize::from(*length)],
            ResultBytes::Long(bytes) => bytes,
        }
    }
}

impl From<Vec<u8>> for ResultBytes {
    fn from(result: Vec<u8>) -> Self {
        ResultBytes::new(&result)
    }
}

impl Serialize for ResultBytes {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(self.as_slice())
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Receipt {
    /// It has revisions, but no values.
    result: ResultBytes,
    /// Set if the command was refused.
    refused_attempt: Option<u32>,
}

impl Receipt {
    pub(crate) fn new(result: &[u8], refused_attempt: Option<u32>) -> Self {
        Receipt {
            result: ResultBytes::new(result),
            refused_attempt,
        }
    }
}

impl AsRef<[u8]> for Receipt {
    fn as_ref(&self) -> &[u8] {
        self.result.as_slice()
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Receipts {
    steps: Recent<Receipt>,
    /// The responses and results that can contain values. Without them, a retry still has no
    /// effect.
    contents: Recent<Bytes>,
    /// The time without a leader, in which no client could retry a request. It does not count.
    paused_ms: u64,
}

impl Receipts {
    fn time(&self, now: Timestamp) -> u64 {
        now.0.saturating_sub(self.paused_ms)
    }

    /// The result of a step that must not be applied again.
    pub(crate) fn result_of(&self, step: &RequestStep) -> Option<&[u8]> {
        self.result_of_attempt(step.digest(), step.attempt)
    }

    /// Like [`Receipts::result_of`], for a caller that has the digest of the step.
    pub(crate) fn result_of_attempt(&self, digest: u128, attempt: u32) -> Option<&[u8]> {
        let receipt = self.steps.get(digest)?;
        receipt
            .refused_attempt
            .is_none_or(|refused| attempt <= refused)
            .then_some(receipt.result.as_slice())
    }

    pub(crate) fn add(&mut self, digest: u128, receipt: Receipt, now: Timestamp) {
        self.steps.insert(digest, self.time(now), receipt);
        self.sweep(now);
    }

    /// Changes with each idempotency record that is added or forgotten.
    pub(crate) fn effects(&self) -> u64 {
        self.steps.hash_of_end()
    }

    /// Leaves out the texts of refusals, because each release may word them in its own way.
    pub(super) fn content_hash(&self) -> u64 {
        let steps = self.steps.iter().map(
            |(
                key,
                time,
                Receipt {
                    result,
                    refused_attempt,
                },
            )| {
                (
                    key,
                    time,
                    refused_attempt,
                    refused_attempt.is_none().then_some(result),
                )
            },
        );
        hash_of(&(
            hash_of_all(steps),
            hash_of_all(self.contents.iter()),
            self.paused_ms,
        ))
    }

    pub(crate) fn is_full(&self) -> bool {
        self.steps.bytes() >= MAX_RECEIPT_BYTES
    }

    pub(crate) fn answer_to(&self, request: &RequestKey) -> Option<Bytes> {
        let lasting = self
            .steps
            .get(request.digest())
            .map(|receipt| Bytes::copy_from_slice(receipt.result.as_slice()));
        lasting.or_else(|| self.contents.get(request.digest()).cloned())
    }

    /// Returns false if the request has a response already. A response without values lasts as long
    /// as an idempotency record: a refusal may have no other.
    pub(crate) fn save_answer(
        &mut self,
        request: &RequestKey,
        answer: Bytes,
        has_values: bool,
        now: Timestamp,
    ) -> bool {
        if self.answer_to(request).is_some() {
            return false;
        }
        if has_values
            || answer.len() > MAX_LASTING_ANSWER_BYTES
            || self.steps.bytes() >= ANSWER_CAPACITY_BYTES
        {
            self.contents
                .insert(request.digest(), self.time(now), answer);
        } else {
            self.steps.insert(
                request.digest(),
                self.time(now),
                Receipt::new(&answer, None),
            );
        }
        self.sweep(now);
        true
    }

    /// The result of a transaction with its values.
    pub(crate) fn whole_result(&self, result: &[u8]) -> Option<&Bytes> {
        self.contents.get(digest(&[b"result", result]))
    }

    /// The table may remove the values before the result is sent.
    pub(crate) fn keep_whole_result(&mut self, result: &[u8], whole: Vec<u8>, now: Timestamp) {
        self.sweep(now);
        self.contents
            .insert(digest(&[b"result", result]), self.time(now), whole.into());
    }

    /// Forgets all that can contain the value of a record.
    pub(crate) fn erase_contents(&mut self) {
        self.contents = Recent::default();
    }

    pub(crate) fn sweep(&mut self, now: Timestamp) {
        let time = self.time(now);
        RECEIPTS.sweep(&mut self.steps, time);
        CONTENTS.sweep(&mut self.contents, time);
    }

    pub(crate) fn wants_sweep(&self, now: Timestamp) -> bool {
        let delay = if self.is_full() { 0 } else { SWEEP_DELAY_MS };
        let ends = [
            RECEIPTS.next_end(&self.steps),
            CONTENTS.next_end(&self.contents),
        ];
        ends.into_iter()
            .flatten()
            .any(|end| end.saturating_add(delay) <= self.time(now))
    }

    pub(crate) fn postpone(&mut self, pause_ms: u64) {
        self.paused_ms = self.paused_ms.saturating_add(pause_ms);
    }
}
