//! The evidence that a disk has lost entries which the node may have acknowledged.
//!
//! | the node knows | votes | the evidence ends |
//! |---|---|---|
//! | where its log ended | only for a log that reaches this end | when a leader has filled its log that far |
//! | only that something is missing | never, and it stores no entries | with its id |
//!
//! In both states, it starts no election. A sole voter has no leader to wait for, so it continues
//! from a new snapshot.
//!
//! # Why it is safe
//!
//! The node votes as it would with its whole log (Alagappan et al., "Protocol-Aware Recovery for
//! Consensus-Based Storage", 2018). It also begins a new term. That deposes the leader, which still
//! counts the lost entries as stored, and would never send them again.
//!
//! The first entry of the next leader has a later term than any lost one. So the evidence ends even
//! if they were never committed.
//!
//! The evidence is a field of the hard state, like the vote. So it is durable with the log. Earlier
//! versions ignore that field.

use bytes::Bytes;
use hivemind_types::wire::codec;
use protobuf::Message as _;
use raft::eraftpb::HardState;
use serde::{Deserialize, Serialize};

use super::raft_log::protobuf_bytes;
use crate::RecoveredRaftLog;

/// The number of the protobuf field. raft-rs uses 1 to 3.
const FIELD: u32 = 100;

/// Names an entry of a Raft log. A log that ends with a greater one is more up to date.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct EntryId {
    /// The term of the leader that created it.
    pub term: u64,
    /// Its Raft index.
    pub index: u64,
}

/// Whether a lost entry changes the voters or learners. Of two losses, the greater value counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum VoterChange {
    /// No lost entry does.
    Absent,
    /// Nothing says what some of the lost entries were.
    Unknown,
    /// A lost entry does.
    Lost,
}

/// What a Raft log has lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogLoss {
    /// The last entry before the loss. `None` if it is unknown, or if a vote may be lost too.
    pub end: Option<EntryId>,
    /// Whether a lost entry changes the voters or learners.
    pub voter_change: VoterChange,
}

impl LogLoss {
    /// The evidence in a log on disk.
    pub fn of_log(log: &RecoveredRaftLog) -> Option<LogLoss> {
        LogLoss::of(&HardState::parse_from_bytes(log.hard_state.as_ref()?).ok()?)
    }

    pub(crate) fn of(hard_state: &HardState) -> Option<LogLoss> {
        let bytes = hard_state
            .get_unknown_fields()
            .get(FIELD)?
            .length_delimited
            .last()?;
        Some(codec::decode::<LogLoss, 64>(bytes).unwrap_or(LogLoss {
            end: None,
            voter_change: VoterChange::Lost,
        }))
    }

    /// The encoded hard state with which a node continues after this loss. The remaining entries up
    /// to `commit` are committed.
    pub fn hard_state_after(mut self, former: &HardState, commit: u64) -> Bytes {
        if let Some(earlier) = LogLoss::of(former) {
            self.end = self.end.zip(earlier.end).map(|(one, other)| one.max(other));
            self.voter_change = self.voter_change.max(earlier.voter_change);
        }
        let mut next = HardState {
            term: former.term + 1,
            commit,
            ..HardState::default()
        };
        self.add_to(&mut next);
        protobuf_bytes(&next)
    }

    pub(crate) fn add_to(self, hard_state: &mut HardState) {
        hard_state
            .mut_unknown_fields()
            .add_length_delimited(FIELD, codec::encode(&self));
    }

    /// Whether a log that ends with `last` has each lost entry that was committed.
    pub(crate) fn is_covered_by(self, last: EntryId) -> bool {
        self.end.is_some_and(|end| last >= end)
    }

    /// Whether the node must not take part in the group under its id, unless it is the sole voter.
    pub fn is_unbounded(self) -> bool {
        self.end.is_none()
    }

    /// Whether a lost entry is known to change the voters or learners. Doubt alone must not stop a
    /// sole voter.
    pub fn has_voter_change(self) -> bool {
        self.voter_change == VoterChange::Lost
    }

    /// The problem of a voter that waits for the entries. `group` is the title of the group, and
    /// `command` recovers it.
    pub fn problem(group: &str, command: &str) -> String {
        format!(
            "the disk of this host has lost the last changes of {group}, so it votes only for a leader that has them. Start the other voters, \
             and check the disk. If no voter has the changes, `{command}` continues without them"
        )
    }
}

/// Whether an encoded entry changes the voters or learners.
pub fn changes_voters(entry: &[u8]) -> bool {
    // The type is the first field, and protobuf leaves it out for a normal entry.
    const TYPE_TAG: u8 = 0x08;
    entry.first() == Some(&TYPE_TAG)
}

/// Lets a simulated disk lose the entries above an index and above the snapshot. It leaves the same
/// evidence as a real one.
pub fn lose_entries_above(log: &mut RecoveredRaftLog, index: u64) {
    let kept = log
        .snapshot
        .as_ref()
        .map_or(index, |snapshot| snapshot.index.max(index));
    let lost = log
        .entries
        .split_off(log.entries.partition_point(|entry| entry.index <= kept));
    let Some(last) = lost.last() else { return };
    let loss = LogLoss {
        end: Some(EntryId {
            term: last.term,
            index: last.index,
        }),
        voter_change: if lost.iter().any(|entry| changes_voters(&entry.bytes)) {
            VoterChange::Lost
        } else {
            VoterChange::Absent
        },
    };
    let former = log
        .hard_state
        .as_ref()
        .and_then(|bytes| HardState::parse_from_bytes(bytes).ok())
        .unwrap_or_default();
    log.hard_state = Some(loss.hard_state_after(&former, former.commit.min(kept)));
}

#[cfg(test)]
mod tests {
    use super::*;

    fn loss_through(index: u64) -> LogLoss {
        LogLoss {
            end: Some(EntryId { term: 2, index }),
            voter_change: VoterChange::Absent,
        }
    }

    #[test]
    fn a_second_loss_never_lowers_the_evidence_of_the_first() {
        let unbounded = LogLoss {
            end: None,
            voter_change: VoterChange::Lost,
        };
        for first in [
            loss_through(9),
            LogLoss {
                voter_change: VoterChange::Unknown,
                ..loss_through(9)
            },
            unbounded,
        ] {
            let mut hard_state = HardState::default();
            for loss in [first, loss_through(5)] {
                hard_state =
                    HardState::parse_from_bytes(&loss.hard_state_after(&hard_state, 3)).unwrap();
            }
            assert_eq!(LogLoss::of(&hard_state), Some(first));
        }
    }

    #[test]
    fn the_encoding_of_lost_entries_is_as_released() {
        hivemind_types::testing::Format::new("log-loss", 1_u8)
            .with::<LogLoss>("Loss")
            .with_bytes(
                "state",
                loss_through(9).hard_state_after(&HardState::default(), 3),
            )
            .assert_unchanged();
    }
}
