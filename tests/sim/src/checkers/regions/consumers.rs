//! S9 for consumers: no record is passed over, and records of one subject are never at two readers.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_core::regions::{ConsumerStatus, FailedRecord, Revision, StreamName, Subject};
use hivemind_core::time::Time;

use super::RecordHistory;
use crate::checkers::{CheckContext, Invariant, Violation};

/// A record that a reader works on.
#[derive(Clone, Debug, PartialEq, Eq)]
struct HeldRecord {
    subject: Subject,
    /// No other reader may get the subject before this time.
    until: Time,
}

/// The checker of one consumer. Its readers say what they do.
#[derive(Clone, Debug, Default)]
pub struct ConsumerChecker {
    /// The records that each reader works on.
    held: BTreeMap<u64, BTreeMap<Revision, HeldRecord>>,
    /// The records that a reader has processed.
    processed: BTreeSet<Revision>,
    /// The records that were on the consumer's list of failures.
    failed: BTreeSet<Revision>,
    /// All records up to this one are processed or failed.
    settled: Revision,
}

impl ConsumerChecker {
    /// Checks a record that a reader got. The reader asked for it at `asked_at`, and may work on it
    /// for `timeout` since then.
    ///
    /// # Errors
    /// S9, if another reader works on a record of the same subject.
    pub fn record_received(
        &mut self,
        at: CheckContext<'_>,
        reader: u64,
        (revision, subject): (Revision, &Subject),
        asked_at: Time,
        timeout: Duration,
    ) -> Result<(), Violation> {
        for (other, held) in self.held.iter().filter(|(other, _)| **other != reader) {
            let mut same_subject = held
                .iter()
                .filter(|(_, record)| record.subject == *subject && record.until > at.time);
            if let Some((earlier, record)) = same_subject.next() {
                let details = format!(
                    "the region: reader {reader} got record {revision} about {subject} for its request at {asked_at:?}, but reader {other} works on \
                     record {earlier} about it until {:?}",
                    record.until
                );
                return Err(at.violation(Invariant::S9, details));
            }
        }
        let held = HeldRecord {
            subject: subject.clone(),
            until: asked_at + timeout,
        };
        self.held.entry(reader).or_default().insert(revision, held);
        Ok(())
    }

    /// A reader has processed a record.
    pub fn record_processed(&mut self, revision: Revision) {
        self.processed.insert(revision);
    }

    /// A reader no longer works on a record.
    pub fn record_released(&mut self, reader: u64, revision: Revision) {
        self.held.entry(reader).or_default().remove(&revision);
    }

    /// Checks the position of the consumer, which reads all records of a stream, and its list of
    /// failures. `exists` says whether the stream still has a record.
    ///
    /// # Errors
    /// S9, if the consumer has passed a record that is neither processed nor on its list of
    /// failures.
    pub fn check_floor(
        &mut self,
        at: CheckContext<'_>,
        (status, failed): (&ConsumerStatus, &[FailedRecord]),
        (history, stream): (&RecordHistory, &StreamName),
        exists: impl Fn(Revision) -> bool,
    ) -> Result<(), Violation> {
        self.failed
            .extend(failed.iter().map(|record| record.revision));
        let is_settled = |revision: &Revision| {
            self.processed.contains(revision) || self.failed.contains(revision)
        };
        let after = |revision| {
            history
                .records_after(stream, revision)
                .map(|record| record.revision)
        };
        self.settled = after(self.settled)
            .take_while(is_settled)
            .last()
            .unwrap_or(self.settled);
        let mut missed = after(self.settled)
            .take_while(|revision| *revision <= status.floor)
            .filter(|revision| !is_settled(revision));
        match missed.find(|revision| exists(*revision) || status.gaps == 0) {
            Some(revision) => {
                let details = format!(
                    "the region: record {revision} is neither processed nor failed, but the consumer is at {}",
                    status.floor
                );
                Err(at.violation(Invariant::S9, details))
            }
            None => Ok(()),
        }
    }

    /// The checker after a recovery, which may have undone what readers got and settled.
    pub(super) fn next_generation(self) -> ConsumerChecker {
        ConsumerChecker {
            held: BTreeMap::new(),
            settled: Revision(0),
            ..self
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checkers::test_history::{at, name};

    const TIMEOUT: Duration = Duration::from_secs(1);

    #[test]
    fn a_subject_at_two_readers_is_found_until_the_timeout_of_the_first() {
        let node = name("voter1");
        let subject = Subject::new("a").expect("valid");
        let mut checker = ConsumerChecker::default();
        let mut receive = |reader, revision, asked_at, now| {
            let at = CheckContext {
                time: now,
                ..at(&node)
            };
            checker.record_received(
                at,
                reader,
                (Revision(revision), &subject),
                asked_at,
                TIMEOUT,
            )
        };
        receive(1, 1, Time::ZERO, Time::ZERO).expect("nobody works on it");
        receive(1, 2, Time::ZERO, Time::ZERO).expect("the same reader");
        assert_eq!(
            receive(2, 3, Time::ZERO, Time::ZERO)
                .expect_err("reader 1 works on it")
                .invariant,
            Invariant::S9
        );
        receive(2, 3, Time::ZERO + TIMEOUT, Time::ZERO + TIMEOUT)
            .expect("the timeout of reader 1 is over");
    }
}
