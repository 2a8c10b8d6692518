//! What the log has fixed about the state machine of an application: its version, and a hash of all
//! its results.
//!
//! Equal states of an application need not have equal snapshots, so the voters compare this hash
//! instead. It is in each snapshot. So two replicas that have once applied a command differently
//! stay different, until one replaces the other.

use std::collections::BTreeSet;

use bytes::Bytes;
use hivemind_records::EffectHash;
use serde::{Deserialize, Serialize};

use crate::ids::{Index, NodeId};

/// The version of a state machine until its log says otherwise.
pub(crate) const FIRST_VERSION: u32 = 1;

/// A command that needs a later version begins with this, and with that version. No JSON begins
/// like it.
const REQUIREMENT: &[u8] = b"\xffversion";

/// Marks a command, so that the leader refuses it until the state machine has this version. The
/// leader need not know the command.
pub fn with_required_version(version: u32, command: Vec<u8>) -> Vec<u8> {
    if version <= FIRST_VERSION {
        command
    } else {
        [REQUIREMENT, &version.to_be_bytes(), &command].concat()
    }
}

/// The reverse of [`with_required_version`].
pub(crate) fn split_required_version(command: &Bytes) -> (u32, Bytes) {
    match command
        .strip_prefix(REQUIREMENT)
        .and_then(<[u8]>::split_first_chunk::<4>)
    {
        Some((version, rest)) => (u32::from_be_bytes(*version), command.slice_ref(rest)),
        None => (FIRST_VERSION, command.clone()),
    }
}

/// The hash of the results up to a position.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ResultSum {
    position: Index,
    sum: u64,
}

/// An entry of the leader itself. It counts only in a proposal with an internal id, which the
/// leader takes from no other node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum HistoryEntry {
    /// The following commands have at least this version. The first such entry begins the history.
    Version(u32),
    /// The results of the leader. Commands may come between `latest` and this entry, but each copy
    /// remembers its own sum at the last one.
    Results {
        latest: ResultSum,
        at_last_entry: ResultSum,
    },
    /// An operator has chosen a copy, whatever results were given before.
    Accepted,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct History {
    pub(crate) version: u32,
    results: ResultSum,
    /// The sum of this copy at the last [`HistoryEntry::Results`].
    at_last_entry: ResultSum,
    /// The latest position in that entry.
    logged: Index,
    /// The leaders that have logged other results than this copy has. A node that finds itself here
    /// has replayed its log with other rules.
    contradicted: BTreeSet<NodeId>,
}

impl History {
    pub(crate) fn starting_at(position: Index) -> Self {
        let results = ResultSum { position, sum: 0 };
        History {
            version: FIRST_VERSION,
            results,
            at_last_entry: results,
            logged: position,
            contradicted: BTreeSet::new(),
        }
    }

    pub(crate) fn add_result(&mut self, position: Index, hash: u64) {
        debug_assert!(position > self.results.position, "positions rise");
        self.results.position = position;
        EffectHash::new(position.0)
            .number(hash)
            .add_to(&mut self.results.sum);
    }

    pub(crate) fn sum(&self) -> u64 {
        self.results.sum
    }

    /// `None` if the log has the sum of all results.
    pub(crate) fn unlogged_results(&self) -> Option<HistoryEntry> {
        (self.results.position > self.logged).then_some(HistoryEntry::Results {
            latest: self.results,
            at_last_entry: self.at_last_entry,
        })
    }

    /// Applies a [`HistoryEntry::Results`].
    pub(crate) fn check_results(
        &mut self,
        leader: NodeId,
        latest: ResultSum,
        at_last_entry: ResultSum,
    ) {
        for (own, logged) in [(self.results, latest), (self.at_last_entry, at_last_entry)] {
            if own.position == logged.position && own.sum != logged.sum {
                self.contradicted.insert(leader);
            }
        }
        self.at_last_entry = self.results;
        self.logged = latest.position;
    }

    /// Applies a [`HistoryEntry::Accepted`].
    pub(crate) fn accept(&mut self) {
        self.contradicted.clear();
    }

    /// A recovery continues this copy on one voter. It vouches for the former leaders, which cannot
    /// report anything any more.
    pub(crate) fn continue_on(&mut self, voter: NodeId) {
        if !self.contradicted.is_empty() {
            self.contradicted = BTreeSet::from([voter]);
        }
    }

    pub(crate) fn contradicts(&self, node: NodeId) -> bool {
        self.contradicted.contains(&node)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LEADER: NodeId = NodeId::new(1, 1);

    #[test]
    fn the_encoding_of_the_history_of_a_state_machine_is_as_released() {
        hivemind_types::testing::Format::new("state-machine-history", 1_u8)
            .with::<History>("History")
            .with::<HistoryEntry>("HistoryEntry")
            .with_bytes("requirement", with_required_version(2, b"{}".to_vec()))
            .assert_unchanged();
    }

    #[test]
    fn a_command_of_the_first_version_is_sent_as_it_is() {
        assert_eq!(with_required_version(1, b"7".to_vec()), b"7");
        for version in [1, 2, u32::MAX] {
            assert_eq!(
                split_required_version(&with_required_version(version, b"7".to_vec()).into()),
                (version, Bytes::from("7"))
            );
        }
    }

    #[test]
    fn another_result_is_found_although_commands_overtake_each_entry_of_the_leader() {
        let mut copies = [7, 8].map(|hash| {
            let mut history = History::starting_at(Index(0));
            history.add_result(Index(1), hash);
            history
        });
        for position in [Index(2), Index(3)] {
            let Some(HistoryEntry::Results {
                latest,
                at_last_entry,
            }) = copies[0].unlogged_results()
            else {
                panic!("no entry is due")
            };
            for copy in &mut copies {
                copy.add_result(position, 0);
                copy.check_results(LEADER, latest, at_last_entry);
            }
        }
        assert_eq!(
            copies.each_ref().map(|copy| copy.contradicts(LEADER)),
            [false, true]
        );

        let survivor = NodeId::new(1, 2);
        for copy in &mut copies {
            copy.continue_on(survivor);
        }
        assert_eq!(copies.map(|copy| copy.contradicts(survivor)), [false, true]);
    }
}
