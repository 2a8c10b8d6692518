//! S12: no recovery, restore or change of voters deletes a replica of a region that has
//! acknowledged records which no running group holds.
//!
//! Scenarios write records with unique bodies. The checker searches the bytes on disk for them, so
//! it does not depend on how a node sets a replica aside.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use hivemind_core::storage::RecoveredRaftLog;
use hivemind_core::time::Time;

use super::{CheckContext, Invariant, Violation};

/// The confirmation of a running group may take this long to reach a node.
const CONFIRMATION_AGE: Duration = Duration::from_secs(6);

/// The checker of S12.
#[derive(Debug, Default)]
pub struct KeptCopiesChecker {
    /// The bodies of the acknowledged records, and when a running group of each generation last
    /// held them. The voters of `global` that a recovery has given up may still run, but do not
    /// count for a node that follows it.
    held_at: BTreeMap<Bytes, BTreeMap<u16, Time>>,
}

impl KeptCopiesChecker {
    /// A region has acknowledged a record with this unique body.
    pub fn record_acknowledged(&mut self, body: Bytes, now: Time) {
        self.held_at.insert(body, BTreeMap::from([(u16::MAX, now)]));
    }

    /// Whether any record was acknowledged.
    pub fn is_active(&self) -> bool {
        !self.held_at.is_empty()
    }

    /// This is the log of a voter of a group of which a majority runs. The group exists up to this
    /// generation of the cluster.
    pub fn observe_running(&mut self, log: &RecoveredRaftLog, generation: u16, now: Time) {
        for (_, held_at) in self
            .held_at
            .iter_mut()
            .filter(|(body, _)| has_record(log, body))
        {
            held_at.insert(generation, now);
        }
    }

    /// Checks a write that removes the logs `removed` from a disk, where the logs and slots in
    /// `kept` remain. The node follows `generation`.
    ///
    /// # Errors
    /// A violation of S12.
    pub fn check_removal(
        &self,
        at: CheckContext<'_>,
        generation: u16,
        removed: &[RecoveredRaftLog],
        kept: &[&RecoveredRaftLog],
    ) -> Result<(), Violation> {
        let is_deleted = |body: &Bytes| {
            removed.iter().any(|log| has_record(log, body))
                && !kept.iter().any(|log| has_record(log, body))
        };
        let is_held = |held_at: &BTreeMap<u16, Time>| {
            held_at
                .range(generation..)
                .any(|(_, time)| at.time.since(*time) <= CONFIRMATION_AGE)
        };
        match self
            .held_at
            .iter()
            .find(|(body, held_at)| !is_held(held_at) && is_deleted(body))
        {
            Some((body, _)) => Err(at.violation(
                Invariant::S12,
                format!("it deletes a copy with the record {body:?}, which no running group holds"),
            )),
            None => Ok(()),
        }
    }
}

/// Whether the snapshot or an entry has these bytes.
pub(crate) fn has_record(log: &RecoveredRaftLog, body: &[u8]) -> bool {
    let mut parts = log
        .snapshot
        .iter()
        .map(|snapshot| &snapshot.bytes)
        .chain(log.entries.iter().map(|entry| &entry.bytes));
    parts.any(|bytes| memchr::memmem::find(bytes, body).is_some())
}

#[cfg(test)]
mod tests {
    use hivemind_core::storage::RaftEntry;

    use super::*;
    use crate::checkers::test_history::{at, name};

    #[test]
    fn only_a_copy_whose_records_are_elsewhere_may_be_deleted() {
        let node = name("eu1");
        let later = Time::ZERO + CONFIRMATION_AGE * 2;
        let at = CheckContext {
            time: later,
            ..at(&node)
        };
        let log = RecoveredRaftLog {
            entries: vec![RaftEntry {
                index: 2,
                term: 1,
                bytes: "a precious b".into(),
            }],
            ..Default::default()
        };
        let removed = [log.clone()];
        let mut checker = KeptCopiesChecker::default();
        checker.record_acknowledged("precious".into(), Time::ZERO);
        assert_eq!(
            checker
                .check_removal(at, 1, &removed, &[])
                .map_err(|violation| violation.invariant),
            Err(Invariant::S12)
        );
        assert_eq!(
            checker.check_removal(at, 1, &removed, &[&log]),
            Ok(()),
            "it is set aside"
        );
        checker.observe_running(&log, 1, later);
        assert_eq!(
            checker.check_removal(at, 1, &removed, &[]),
            Ok(()),
            "a running group holds it"
        );
        assert!(
            checker.check_removal(at, 2, &removed, &[]).is_err(),
            "that group belongs to a former generation"
        );
    }
}
