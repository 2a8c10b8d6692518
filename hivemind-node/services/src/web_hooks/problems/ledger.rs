//! What the receiver of a hook knows about problems, and what it has yet to hear.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_core::time::Timestamp;
use hivemind_core::{ProblemSeverity, ProblemSubject};
use serde::{Deserialize, Serialize};

/// The length of the message in the report of an end, in characters.
const SHORT_MESSAGE: usize = 120;

/// The entries, by the ids of their problems.
pub(super) type Ledger = BTreeMap<String, Entry>;
/// New entries by their ids. `None` removes one.
pub(super) type Changes = BTreeMap<String, Option<Entry>>;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Entry {
    pub(super) state: State,
    pub(super) kind: String,
    pub(super) subject: ProblemSubject,
    pub(super) severity: ProblemSeverity,
    pub(super) message: String,
    pub(super) since: Timestamp,
    /// The subjects of its critical effects, such as `service/web`.
    pub(super) affects: BTreeSet<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum State {
    Began,
    Reported,
    Missing(Timestamp),
    Improved,
    Ended(Timestamp),
}

impl Entry {
    pub(super) fn is_open(&self) -> bool {
        !matches!(self.state, State::Ended(_))
    }
}

pub(super) fn apply(ledger: &mut Ledger, changes: &Changes) {
    for (id, entry) in changes {
        match entry {
            Some(entry) => ledger.insert(id.clone(), entry.clone()),
            None => ledger.remove(id),
        };
    }
}

/// The entries that the receiver has not confirmed.
pub(super) fn news(ledger: &Ledger) -> impl Iterator<Item = (&String, &Entry)> {
    ledger
        .iter()
        .filter(|(_, entry)| !matches!(entry.state, State::Reported | State::Missing(_)))
}

/// The changes after the receiver has accepted all news.
pub(super) fn confirmation(ledger: &Ledger) -> Changes {
    let reported = |entry: &Entry| {
        // The report of the end needs no advice, and the ledger must fit into one record.
        let fault = entry
            .message
            .split("; ")
            .flat_map(|part| part.split(". "))
            .next()
            .unwrap_or_default();
        Entry {
            state: State::Reported,
            message: fault.chars().take(SHORT_MESSAGE).collect(),
            ..entry.clone()
        }
    };
    news(ledger)
        .map(|(id, entry)| (id.clone(), entry.is_open().then(|| reported(entry))))
        .collect()
}
