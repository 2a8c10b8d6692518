//! Reads what is left of a damaged Raft log, and tells what each group has lost. It changes
//! nothing.
//!
//! 1. The [watermark](super::receipt) and the records after it say what a group *should* have: its
//!    hard state and its last entry.
//! 2. The [links](super::stored_entry) join the entries that it still *has*, from its snapshot up
//!    to the first missing one.
//!
//! If both end with the same entry, the damage costs the group nothing. Otherwise, its hard state
//! gets the evidence ([`LogLoss`]).
//!
//! # Why it is safe
//!
//! Within one [history](HistoryId), an index and a term identify an entry and all entries before it
//! (section 5.3 of the Raft paper). So the joined entries are the beginning of some leader's log,
//! wherever the disk has put them. A hole after the watermark can hide anything. So the end of a
//! group is unknown then, unless a hard state and entries of that group follow the hole.

use std::collections::BTreeMap;
use std::path::Path;

use hivemind_core::ids::GroupId;
use hivemind_core::storage::RaftEntry;
use hivemind_core::wire::codec;
use hivemind_core::{EntryId, LogLoss, VoterChange, changes_voters};
use protobuf::Message as _;
use raft::eraftpb::{Entry, HardState};

use super::files::{Item, Queue, decode_items};
use super::receipt::{GroupSummary, Receipt};
use super::scan::{Span, scan};
use super::stored_entry::{HistoryId, Link, LogTag, decode_entry};
use super::{
    ABOVE_ALL_ENTRIES, FLOOR_KEY, HARD_STATE_KEY, LogContent, NO_SNAPSHOT, OWNER_KEY, SNAPSHOT_KEY,
    group_of,
};
use crate::error::LogError;
use crate::snapshot_files::{LogOwner, SnapshotId};

/// What is left of one group.
pub(crate) struct SalvagedGroup {
    /// It has only the entries after the snapshot.
    pub(crate) content: LogContent,
    /// Describes the lost entries for operators.
    pub(crate) lost: Option<String>,
}

/// Reads the groups of `owner` in the log in `dir`. `newest_snapshot` finds a snapshot that the log
/// may not name any more.
pub(crate) fn salvage(
    dir: &Path,
    newest_snapshot: &dyn Fn(LogOwner, GroupId) -> Option<SnapshotId>,
    owner: LogOwner,
) -> Result<BTreeMap<GroupId, SalvagedGroup>, LogError> {
    let mut log = Salvage::read(dir, owner)?;
    let mut groups = BTreeMap::new();
    for (group, mut expected) in log.expected {
        expected.summary.snapshot_id = expected
            .summary
            .snapshot_id
            .max(newest_snapshot(owner, group));
        // Otherwise, the group has neither data nor a vote to keep.
        if expected.is_certain() || expected.summary.snapshot_id.is_some() {
            groups.insert(
                group,
                log.remains
                    .remove(&group)
                    .unwrap_or_default()
                    .into_group(expected, log.knows_all_writes),
            );
        }
    }
    Ok(groups)
}

/// Reads what continues one snapshot of a group, which need not be its newest. `None` if the log
/// does not know the group.
pub(crate) fn salvage_after(
    dir: &Path,
    owner: LogOwner,
    group: GroupId,
    snapshot: SnapshotId,
) -> Result<Option<SalvagedGroup>, LogError> {
    let mut log = Salvage::read(dir, owner)?;
    let Some(mut expected) = log.expected.remove(&group) else {
        return Ok(None);
    };
    // The log should reach at least as far as the snapshot that it names.
    let named = expected
        .summary
        .snapshot_id
        .replace(snapshot)
        .map(SnapshotId::last_entry);
    expected.summary.last_entry = expected.summary.last_entry.max(named);
    Ok(Some(
        log.remains
            .remove(&group)
            .unwrap_or_default()
            .into_group(expected, log.knows_all_writes),
    ))
}

/// The member that the log in `dir` names.
pub(crate) fn owner_of(dir: &Path) -> Result<Option<LogOwner>, LogError> {
    let failed = LogError::at(dir);
    let receipt = Receipt::read(dir).map_err(failed)?;
    let mut owner = receipt.owner;
    if owner.is_none() {
        let named_by = |span: Span<'_>| {
            decode_items(span.record?)?
                .iter()
                .find_map(|(_, item)| owner_in(item))
        };
        scan(dir, &receipt, |span| {
            owner = owner.or_else(|| named_by(span))
        })
        .map_err(failed)?;
    }
    Ok(owner)
}

fn owner_in(item: &Item) -> Option<LogOwner> {
    match item {
        Item::Put { key, value } if key == OWNER_KEY => codec::decode::<LogOwner, 256>(value).ok(),
        _ => None,
    }
}

fn decode_hard_state(bytes: Option<&[u8]>) -> HardState {
    bytes
        .and_then(|bytes| HardState::parse_from_bytes(bytes).ok())
        .unwrap_or_default()
}

struct Salvage {
    owner: LogOwner,
    expected: BTreeMap<GroupId, Expected>,
    remains: BTreeMap<GroupId, Remains>,
    /// The number of holes so far.
    holes: usize,
    has_hole_after_receipt: bool,
    /// Whether each write is in the watermark or in a valid record. Without a watermark, the oldest
    /// files can vanish without a hole.
    knows_all_writes: bool,
}

impl Salvage {
    fn read(dir: &Path, owner: LogOwner) -> Result<Self, LogError> {
        let failed = LogError::at(dir);
        let receipt = Receipt::read(dir).map_err(failed)?;
        let expected = receipt
            .groups
            .iter()
            .map(|(&group, summary)| (group, Expected::certain(summary.clone())))
            .collect();
        let knows_all_writes = !receipt.files.is_empty();
        let mut log = Salvage {
            owner,
            expected,
            remains: BTreeMap::new(),
            holes: 0,
            has_hole_after_receipt: false,
            knows_all_writes,
        };
        scan(dir, &receipt, |span| log.add(&span)).map_err(failed)?;
        Ok(log)
    }

    fn add(&mut self, span: &Span<'_>) {
        let Some(items) = span.record.and_then(|record| self.own_items(record)) else {
            return self.add_hole(span);
        };
        for (group, item) in items {
            if !span.is_in_receipt {
                self.expect(group, &item, span.queue);
            }
            self.remains.entry(group).or_default().add(item, self.holes);
        }
    }

    /// `None` for a record of another log.
    fn own_items(&self, record: &[u8]) -> Option<Vec<(GroupId, Item)>> {
        let mut items = Vec::new();
        for (region, item) in decode_items(record)? {
            let is_foreign = match &item {
                Item::Entries(entries) => {
                    LogTag::of(self.owner, group_of(region)?).rejects(entries.first()?)
                }
                // raft-engine has values of its own, whose region is not a group.
                Item::Put { key, .. }
                    if ![OWNER_KEY, HARD_STATE_KEY, SNAPSHOT_KEY, FLOOR_KEY]
                        .contains(&&key[..]) =>
                {
                    continue;
                }
                _ => owner_in(&item).is_some_and(|owner| owner != self.owner),
            };
            if is_foreign {
                return None;
            }
            items.push((group_of(region)?, item));
        }
        Some(items)
    }

    fn add_hole(&mut self, span: &Span<'_>) {
        self.holes += 1;
        if span.is_in_receipt {
            return;
        }
        self.has_hole_after_receipt = true;
        self.knows_all_writes = false;
        for expected in self.expected.values_mut() {
            expected.knows_vote = false;
            expected.knows_end = false;
        }
    }

    fn expect(&mut self, group: GroupId, item: &Item, queue: Queue) {
        let first = if self.has_hole_after_receipt {
            Expected::default()
        } else {
            Expected::certain(GroupSummary::default())
        };
        let expected = self.expected.entry(group).or_insert(first);
        match item {
            Item::Entries(entries) => expected.add_entries(entries, queue),
            Item::Put { key, value } => expected.set_value(key, value),
            Item::Clean => _ = self.expected.remove(&group),
            Item::Compact => {}
        }
    }
}

/// What a group had before the damage. A change that goes backwards may be a misplaced record, so
/// it only causes doubt.
#[derive(Default)]
struct Expected {
    summary: GroupSummary,
    knows_vote: bool,
    knows_end: bool,
}

impl Expected {
    fn certain(summary: GroupSummary) -> Self {
        Expected {
            summary,
            knows_vote: true,
            knows_end: true,
        }
    }

    fn is_certain(&self) -> bool {
        self.knows_vote && self.knows_end
    }

    fn add_entries(&mut self, entries: &[Entry], queue: Queue) {
        let last = entries.last().map(|entry| EntryId {
            term: entry.term,
            index: entry.index,
        });
        let history = entries.last().and_then(HistoryId::of);
        if history.is_some() && history < self.summary.history {
            self.knows_end = false;
            return;
        }
        self.summary.history = history;
        // An interrupted rewrite repeats only the first entries.
        if queue == Queue::Append {
            self.knows_end = last >= self.summary.last_entry;
        }
        self.summary.last_entry = self.summary.last_entry.max(last);
        let change = entries
            .iter()
            .cloned()
            .map(decode_entry)
            .rfind(|entry| changes_voters(&entry.bytes));
        self.summary.last_voter_change = self
            .summary
            .last_voter_change
            .max(change.map(|entry| entry.index));
    }

    fn set_value(&mut self, key: &[u8], value: &[u8]) {
        let progress = |state: HardState| (state.term, state.vote != raft::INVALID_ID);
        match key {
            HARD_STATE_KEY => {
                self.knows_vote = progress(decode_hard_state(Some(value)))
                    >= progress(decode_hard_state(self.summary.hard_state.as_deref()));
                if self.knows_vote {
                    self.summary.hard_state = Some(value.to_vec().into());
                }
            }
            SNAPSHOT_KEY => {
                self.summary.snapshot_id = codec::decode::<SnapshotId, 256>(value)
                    .ok()
                    .filter(|id| *id != NO_SNAPSHOT)
            }
            FLOOR_KEY if value == codec::encode(&ABOVE_ALL_ENTRIES) => {
                self.summary.last_entry = None;
                self.summary.history = None;
                self.summary.last_voter_change = None;
                self.knows_end = true;
            }
            _ => {}
        }
    }
}

/// All that the valid records have of a group, including what was replaced later.
#[derive(Default)]
struct Remains {
    /// The entries of each index, in the order of the files.
    entries: BTreeMap<u64, Vec<FoundEntry>>,
    /// The highest commit index of each term.
    commits: BTreeMap<u64, u64>,
    latest_history: Option<HistoryId>,
}

struct FoundEntry {
    stored: Entry,
    previous_term: Option<u64>,
    /// The number of holes before it.
    holes: usize,
}

impl Remains {
    fn add(&mut self, item: Item, holes: usize) {
        match item {
            Item::Entries(entries) => {
                let history = entries.first().and_then(HistoryId::of);
                // What a former history has committed says nothing about these entries.
                if history > self.latest_history && !self.entries.is_empty() {
                    self.commits.clear();
                }
                self.latest_history = self.latest_history.max(history);
                for stored in entries {
                    let previous_term = Link::of(&stored)
                        .map(|link| link.previous_term)
                        .or_else(|| self.term_before(stored.index, holes));
                    self.entries
                        .entry(stored.index)
                        .or_default()
                        .push(FoundEntry {
                            stored,
                            previous_term,
                            holes,
                        });
                }
            }
            Item::Put { key, value } if key == HARD_STATE_KEY => {
                let HardState { term, commit, .. } = decode_hard_state(Some(&value));
                let highest = self.commits.entry(term).or_default();
                *highest = commit.max(*highest);
            }
            // The group was cleared, except for its vote. Only this separates the histories of
            // version 0.1.2.
            Item::Put { key, value }
                if key == SNAPSHOT_KEY && value == codec::encode(&NO_SNAPSHOT) =>
            {
                *self = Remains::default()
            }
            Item::Clean => *self = Remains::default(),
            Item::Put { .. } | Item::Compact => {}
        }
    }

    /// An entry without a link follows the latest one before it, unless a hole may have replaced
    /// that.
    fn term_before(&self, index: u64, holes: usize) -> Option<u64> {
        let previous = self.entries.get(&index.checked_sub(1)?)?.last()?;
        (previous.holes == holes).then_some(previous.stored.term)
    }

    fn keep_only(&mut self, history: HistoryId) {
        for candidates in self.entries.values_mut() {
            candidates.retain(|found| HistoryId::of(&found.stored) == Some(history));
        }
    }

    /// The entries that continue a snapshot without a gap, at most up to the index `last`.
    fn join(&mut self, snapshot: EntryId, last: u64) -> Vec<RaftEntry> {
        let mut joined = Vec::new();
        let mut term = snapshot.term;
        for index in snapshot.index + 1..=last {
            let follows = |found: &FoundEntry| match found.previous_term {
                // Two entries of one leader always belong together.
                _ if found.stored.term == term => true,
                Some(previous_term) => previous_term == term,
                None => joined.is_empty() && found.stored.term > term,
            };
            let Some(found) = self
                .entries
                .remove(&index)
                .and_then(|all| all.into_iter().rfind(follows))
            else {
                break;
            };
            term = found.stored.term;
            joined.push(decode_entry(found.stored));
        }
        joined
    }

    fn into_group(mut self, expected: Expected, knows_all_writes: bool) -> SalvagedGroup {
        let is_certain = expected.is_certain();
        let GroupSummary {
            hard_state,
            snapshot_id,
            last_entry,
            history,
            last_voter_change,
            ..
        } = expected.summary;
        if let Some(history) = history {
            self.keep_only(history);
        }
        let snapshot = snapshot_id.map(SnapshotId::last_entry).unwrap_or_default();
        let end = last_entry
            .filter(|last| last.index > snapshot.index && last.term >= snapshot.term)
            .unwrap_or(snapshot);
        let entries = self.join(snapshot, end.index);
        let reached = entries.last().map_or(snapshot, |last| EntryId {
            term: last.term,
            index: last.index,
        });
        let mut former = decode_hard_state(hard_state.as_deref());
        let is_certain = is_certain && former.commit <= end.index;
        let mut content = LogContent {
            hard_state,
            snapshot_id,
            entries,
        };
        if is_certain && reached == end {
            return SalvagedGroup {
                content,
                lost: None,
            };
        }
        // A later leader may have replaced the remaining entries, so its commit index says nothing
        // about them.
        let commit = self
            .commits
            .range(..=reached.term)
            .map(|(_, commit)| *commit)
            .max()
            .unwrap_or(0);
        former.term = former.term.max(end.term).max(reached.term);
        let voter_change = match last_voter_change {
            Some(index) if index > reached.index => VoterChange::Lost,
            _ if knows_all_writes => VoterChange::Absent,
            _ => VoterChange::Unknown,
        };
        let loss = LogLoss {
            end: is_certain.then_some(end),
            voter_change,
        };
        content.hard_state =
            Some(loss.hard_state_after(&former, commit.min(former.commit).min(reached.index)));
        let lost = match loss.end {
            Some(end) => format!(
                "the entries {} to {}",
                end.index.min(reached.index + 1),
                end.index
            ),
            None => format!("any entries after {}", reached.index),
        };
        SalvagedGroup {
            content,
            lost: Some(lost),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_of_a_cleared_group_fill_no_hole_in_its_next_history() {
        let entries = |indexes: [u64; 2]| {
            Item::Entries(
                indexes
                    .map(|index| Entry {
                        index,
                        term: 1,
                        ..Entry::default()
                    })
                    .to_vec(),
            )
        };
        let mut remains = Remains::default();
        remains.add(entries([4, 5]), 0);
        remains.add(
            Item::Put {
                key: SNAPSHOT_KEY.to_vec(),
                value: codec::encode(&NO_SNAPSHOT),
            },
            0,
        );
        remains.add(entries([2, 3]), 0);
        assert_eq!(remains.join(EntryId { term: 1, index: 1 }, 5).len(), 2);
    }
}
