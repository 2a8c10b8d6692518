//! S8: acknowledged proposals survive any crash of all voters, and the loss of a minority of disks.
//!
//! The checker tests two things. When a proposal takes effect, enough voters must have it on disk
//! that one replica remains after the loss of any minority. This finds a risk without a crash at
//! the worst moment. Later, each node must find an acknowledged event at its index.

use std::collections::BTreeMap;

use hivemind_core::ids::{Digest256, Index, NodeName, Position};
use hivemind_core::storage::RecoveredRaftLog;
use memchr::memmem;

use super::{CheckContext, EventHistory, Invariant, Violation};

/// Number of recent acknowledgements to remember.
const MAX_ACKNOWLEDGED: usize = 4096;

/// How many voters have a proposal on disk that took effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Replicas {
    /// Number of voters that have it on disk.
    pub on_disk: usize,
    /// Number of voters that lost their logs. They may have had it, so the others need not make up
    /// for them.
    pub lost: usize,
    /// Number of voters.
    pub voters: usize,
}

impl Replicas {
    /// Counts the voters that have the encoded command `wanted` on disk, as an entry or in a
    /// snapshot. `logs` has one item per voter; `None` is a lost log. The command may have been
    /// proposed several times, so copies can differ between logs. A log with a later entry also has
    /// all earlier ones, so the most frequent copy is the one that took effect.
    pub fn of(logs: &[Option<&RecoveredRaftLog>], wanted: &[u8]) -> Self {
        let wanted = memmem::Finder::new(wanted);
        let copies = logs.iter().flatten().flat_map(|log| {
            log.entries
                .iter()
                .rev()
                .filter(|entry| wanted.find(&entry.bytes).is_some())
        });
        let contains_copy = |log: &RecoveredRaftLog, (index, term): (u64, u64)| {
            let in_snapshot = log
                .snapshot
                .as_ref()
                .is_some_and(|snapshot| snapshot.index >= index);
            let position = log
                .entries
                .binary_search_by_key(&index, |entry| entry.index);
            in_snapshot || position.is_ok_and(|position| log.entries[position].term == term)
        };
        let mut replicas = Replicas {
            on_disk: 0,
            lost: logs.iter().filter(|log| log.is_none()).count(),
            voters: logs.len(),
        };
        for entry in copies {
            let on_disk = logs
                .iter()
                .flatten()
                .filter(|log| contains_copy(log, (entry.index, entry.term)))
                .count();
            replicas.on_disk = replicas.on_disk.max(on_disk);
            // Other copies cannot make it unsafe, and the search through all entries is slow.
            if replicas.is_safe() {
                break;
            }
        }
        replicas
    }

    /// Returns whether a replica remains after the loss of any minority of disks.
    pub fn is_safe(self) -> bool {
        self.on_disk > 0 && self.on_disk + self.lost > self.voters.saturating_sub(1) / 2
    }
}

/// The checker of S8.
#[derive(Debug, Default)]
pub struct DurabilityChecker {
    /// Events that took effect with too few replicas on disk.
    unsafe_events: BTreeMap<Index, Replicas>,
    acknowledged: BTreeMap<Index, (Digest256, NodeName)>,
}

impl DurabilityChecker {
    /// Records the replicas of a proposal that took effect with the event at `index`.
    pub fn committed(&mut self, index: Index, replicas: Replicas) {
        if !replicas.is_safe() {
            self.unsafe_events.insert(index, replicas);
        }
    }

    /// Checks a proposal that a node acknowledged.
    ///
    /// # Errors
    /// S8, if the proposal could still be lost, or was never committed.
    pub fn acknowledged(
        &mut self,
        at: CheckContext<'_>,
        history: &EventHistory,
        position: Position,
    ) -> Result<(), Violation> {
        if let Some(replicas) = self.unsafe_events.get(&position.index) {
            let details = format!(
                "event {} is acknowledged, but only {} of {} voters had it on disk when it took effect",
                position.index, replicas.on_disk, replicas.voters
            );
            return Err(at.violation(Invariant::S8, details));
        }
        let last = history
            .last()
            .map_or(Index(0), |last| last.cluster_state.position().index);
        let committed = history.at(position.index);
        if position.index > last
            || committed
                .is_some_and(|committed| committed.cluster_state.position().chain != position.chain)
        {
            return Err(at.violation(
                Invariant::S8,
                format!("{position:?} is acknowledged, but no voter has committed it"),
            ));
        }
        self.acknowledged
            .insert(position.index, (position.chain, at.name.clone()));
        while self.acknowledged.len() > MAX_ACKNOWLEDGED {
            self.acknowledged.pop_first();
        }
        Ok(())
    }

    /// Checks an event that a node applied.
    ///
    /// # Errors
    /// S8, if another event was acknowledged at this position.
    pub fn event_applied(&self, at: CheckContext<'_>, position: Position) -> Result<(), Violation> {
        match self.acknowledged.get(&position.index) {
            Some((chain, by)) if *chain != position.chain => {
                let details = format!(
                    "the acknowledged event {} is lost: another event has its index",
                    position.index
                );
                Err(at.violation_with(Invariant::S8, by, details))
            }
            Some(_) | None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use hivemind_core::ids::NodeId;
    use hivemind_core::storage::{RaftEntry, RaftSnapshot};
    use hivemind_core::wire::codec;
    use hivemind_core::wire::control_operation::ControlOperation;

    use super::*;
    use crate::checkers::test_history::{at, history, name};

    fn command() -> ControlOperation {
        ControlOperation::UpdateAddresses {
            node: NodeId::new(1, 1),
            seq: 7,
            addresses: Vec::new(),
        }
    }

    fn log(indexes: std::ops::Range<u64>, with: Option<u64>) -> RecoveredRaftLog {
        let bytes = |index| {
            if Some(index) == with {
                codec::encode(&codec::encode(&command()))
            } else {
                vec![0xEE; 40]
            }
        };
        let entries = indexes
            .map(|index| RaftEntry {
                index,
                term: 1,
                bytes: bytes(index).into(),
            })
            .collect();
        RecoveredRaftLog {
            entries,
            ..RecoveredRaftLog::default()
        }
    }

    #[test]
    fn an_acknowledged_proposal_that_a_minority_could_lose_is_found() {
        let with_command = log(3..8, Some(6));
        let without_command = log(3..6, None);
        let position = history(3)
            .at(Index(2))
            .expect("committed")
            .cluster_state
            .position();
        let acknowledge = |logs: &[Option<&RecoveredRaftLog>]| {
            let mut checker = DurabilityChecker::default();
            checker.committed(
                position.index,
                Replicas::of(logs, &codec::encode(&command())),
            );
            checker.acknowledged(at(&name("voter1")), &history(3), position)
        };
        acknowledge(&[
            Some(&with_command),
            Some(&with_command),
            Some(&without_command),
        ])
        .expect("two of three hold it");
        acknowledge(&[Some(&with_command), Some(&with_command), None])
            .expect("two of three hold it");
        acknowledge(&[Some(&with_command), Some(&without_command), None])
            .expect("the third held it until its disk was lost");
        assert_eq!(
            acknowledge(&[
                Some(&with_command),
                Some(&without_command),
                Some(&without_command)
            ])
            .expect_err("one of three")
            .invariant,
            Invariant::S8
        );
        acknowledge(&[Some(&without_command), Some(&without_command), None])
            .expect_err("no copy is left");
        acknowledge(&[
            Some(&without_command),
            Some(&without_command),
            Some(&without_command),
        ])
        .expect_err("no copy");
    }

    #[test]
    fn an_uncommitted_copy_does_not_count() {
        let with_command = log(3..8, Some(6));
        let mut stale = log(3..5, Some(4));
        // An entry of a leader that lost the next election.
        stale.entries[1].term = 2;
        assert!(
            Replicas::of(
                &[Some(&stale), Some(&with_command), Some(&with_command)],
                &codec::encode(&command())
            )
            .is_safe()
        );
        assert!(
            !Replicas::of(
                &[Some(&stale), Some(&with_command), Some(&log(3..5, None))],
                &codec::encode(&command())
            )
            .is_safe()
        );
    }

    #[test]
    fn a_snapshot_counts_for_the_entries_that_it_includes() {
        let with_command = log(3..8, Some(6));
        let snapshot = |index| RecoveredRaftLog {
            snapshot: Some(RaftSnapshot {
                index,
                term: 1,
                bytes: bytes::Bytes::new(),
            }),
            ..log(9..9, None)
        };
        assert!(
            Replicas::of(
                &[Some(&with_command), Some(&snapshot(6)), None],
                &codec::encode(&command())
            )
            .is_safe()
        );
        assert!(
            !Replicas::of(
                &[Some(&with_command), Some(&snapshot(5)), Some(&snapshot(5))],
                &codec::encode(&command())
            )
            .is_safe()
        );
    }

    #[test]
    fn an_acknowledged_event_that_is_replaced_is_found() {
        let node = name("voter1");
        let history = history(3);
        let position = history
            .at(Index(2))
            .expect("committed")
            .cluster_state
            .position();
        let mut checker = DurabilityChecker::default();
        checker
            .acknowledged(at(&node), &history, position)
            .expect("committed");
        checker
            .event_applied(at(&node), position)
            .expect("it is there");
        let other = Position {
            chain: Digest256([7; 32]),
            ..position
        };
        assert_eq!(
            checker
                .event_applied(at(&node), other)
                .expect_err("it is lost")
                .invariant,
            Invariant::S8
        );
        checker
            .acknowledged(at(&node), &history, other)
            .expect_err("never committed");
        checker
            .acknowledged(
                at(&node),
                &history,
                Position {
                    index: Index(9),
                    ..position
                },
            )
            .expect_err("never committed");
    }
}
