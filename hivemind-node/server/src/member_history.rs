//! Records what happened to each member, with a limit. The history of a former member stays available for a while.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Mutex, MutexGuard, PoisonError};

use hivemind_api::model::{Event, FailedHost, FormerHost, HistoryEntry, HistoryEntryKind, LeaveReason, MemberRef};
use hivemind_core::time::Timestamp;

use super::cursor::Cursor;

/// Entries per member. Older ones are discarded.
const MAX_ENTRIES: usize = 64;
/// Members with a history. If there are more, the one without changes for the longest time is discarded.
const MAX_MEMBERS: usize = 1024;
/// Hosts that left whose services are remembered.
const MAX_FORMER: usize = 256;

/// The histories of all members, by name, or by id if the name is unknown.
#[derive(Debug)]
pub(super) struct MemberHistoryStore {
    started: Timestamp,
    inner: Mutex<Inner>,
}

#[derive(Debug, Default)]
struct Inner {
    members: BTreeMap<String, MemberEntries>,
    /// The number of entries ever added.
    count: u64,
    /// The index of the last committed event. Events up to it may arrive again and are ignored.
    last: u64,
    /// The services of hosts that left.
    former: BTreeMap<String, FormerHost>,
}

/// The entries of one member.
#[derive(Clone, Debug, Default)]
pub(super) struct MemberEntries {
    pub(super) entries: VecDeque<HistoryEntry>,
    pub(super) discarded: u64,
    /// The value of `count` at the last entry.
    last_change: u64,
}

impl MemberHistoryStore {
    pub(super) fn new(started: Timestamp) -> Self {
        MemberHistoryStore { started, inner: Mutex::default() }
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// When the recording started.
    pub(super) fn started(&self) -> Timestamp {
        self.started
    }

    /// Records a committed event, if it concerns a member.
    pub(super) fn add_committed(&self, at: Cursor, event: &Event, at_ms: Option<u64>) {
        {
            let mut inner = self.lock();
            if at.index <= inner.last {
                return;
            }
            inner.last = at.index;
        }
        if let Some(member) = member_of(event) {
            let kind = HistoryEntryKind::Committed { position: at.to_string(), event: event.clone() };
            self.add(member, HistoryEntry { at_ms, kind });
        }
    }

    /// Records the services of a host whose membership ended. If there are too many hosts, forgets the one that left first.
    pub(super) fn add_former(&self, host: FormerHost) {
        let mut inner = self.lock();
        if inner.former.len() >= MAX_FORMER && !inner.former.contains_key(&host.host) {
            let first = inner.former.values().min_by_key(|former| former.left_ms).map(|former| former.host.clone());
            first.iter().for_each(|name| drop(inner.former.remove(name)));
        }
        inner.former.insert(host.host.clone(), host);
    }

    /// The hosts that left, by name. Some may be members again.
    pub(super) fn former(&self) -> Vec<FormerHost> {
        self.lock().former.values().cloned().collect()
    }

    /// The hosts whose last membership has ended by a failure after `since`, by name.
    pub(super) fn failed(&self, since: Timestamp) -> Vec<FailedHost> {
        let failure = |entry: &HistoryEntry| match &entry.kind {
            HistoryEntryKind::Committed { event: Event::Left { member, reason: LeaveReason::Failed, .. }, .. } => {
                Some(member.name.clone().zip(entry.at_ms).map(|(name, failed_ms)| FailedHost { name, failed_ms }))
            }
            HistoryEntryKind::Committed { event: Event::Left { .. } | Event::Joined { .. }, .. } => Some(None),
            _ => None,
        };
        let inner = self.lock();
        let last = inner.members.values().filter_map(|member| member.entries.iter().rev().find_map(failure).flatten());
        last.filter(|host| host.failed_ms > since.0).collect()
    }

    /// When this node lost contact with a member, or the member announced a restart. `None` if neither was recorded.
    pub(super) fn lost_at(&self, name: &str) -> Option<u64> {
        let inner = self.lock();
        let is_loss = |entry: &&HistoryEntry| match &entry.kind {
            HistoryEntryKind::Unreachable => true,
            HistoryEntryKind::Committed { event, .. } => matches!(event, Event::Restarting { .. }),
            HistoryEntryKind::Reachable | HistoryEntryKind::FailureReported { .. } => false,
        };
        inner.members.get(name)?.entries.iter().rev().find(is_loss)?.at_ms
    }

    /// Records an observation of this node, or a report that it received.
    pub(super) fn add_observation(&self, member: &MemberRef, kind: HistoryEntryKind, at: Timestamp) {
        self.add(member, HistoryEntry { at_ms: Some(at.0), kind });
    }

    fn add(&self, member: &MemberRef, entry: HistoryEntry) {
        let mut inner = self.lock();
        inner.count += 1;
        let (count, key) = (inner.count, key(member));
        if inner.members.len() >= MAX_MEMBERS && !inner.members.contains_key(&key) {
            let least_recent = inner.members.iter().min_by_key(|(_, entries)| entries.last_change).map(|(name, _)| name.clone());
            least_recent.iter().for_each(|name| drop(inner.members.remove(name)));
        }
        let entries = inner.members.entry(key).or_default();
        entries.last_change = count;
        entries.entries.push_back(entry);
        if entries.entries.len() > MAX_ENTRIES {
            entries.entries.pop_front();
            entries.discarded += 1;
        }
    }

    /// The entries of a member, by its name or id.
    pub(super) fn find(&self, name_or_id: &str) -> Option<MemberEntries> {
        let inner = self.lock();
        let by_name = inner.members.get(name_or_id);
        let has_id = |entries: &&MemberEntries| entries.entries.iter().any(|entry| concerns_id(&entry.kind, name_or_id));
        by_name.or_else(|| inner.members.values().find(has_id)).cloned()
    }
}

fn key(member: &MemberRef) -> String {
    member.name.clone().unwrap_or_else(|| member.id.clone())
}

fn concerns_id(kind: &HistoryEntryKind, id: &str) -> bool {
    match kind {
        HistoryEntryKind::Committed { event, .. } => member_of(event).is_some_and(|member| member.id == id),
        HistoryEntryKind::Unreachable | HistoryEntryKind::Reachable | HistoryEntryKind::FailureReported { .. } => false,
    }
}

/// The member that an event concerns, if there is one.
fn member_of(event: &Event) -> Option<&MemberRef> {
    match event {
        Event::Joined { member, .. }
        | Event::Left { member, .. }
        | Event::VotingStatusChanged { member, .. }
        | Event::Restarting { member, .. }
        | Event::Restarted { member }
        | Event::RestartOverdue { member }
        | Event::AddressesChanged { member, .. }
        | Event::CaKeyHeld { member }
        | Event::MemberUpdated { member, .. }
        | Event::GrantsChanged { member, .. }
        | Event::PermissionsChanged { member }
        | Event::Drained { member, .. }
        | Event::Resumed { member } => Some(member),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cursor(index: u64) -> Cursor {
        Cursor { generation: 1, number: 1, index }
    }

    fn member(id: &str, name: Option<&str>) -> MemberRef {
        MemberRef { id: id.to_owned(), name: name.map(str::to_owned) }
    }

    #[test]
    fn old_entries_and_members_are_discarded_and_entries_are_counted() {
        let store = MemberHistoryStore::new(Timestamp(5));
        let web = member("1.2", Some("web1"));
        store.add_committed(cursor(1), &Event::Restarted { member: web.clone() }, None);
        for at in 0..MAX_ENTRIES as u64 {
            store.add_observation(&web, HistoryEntryKind::Unreachable, Timestamp(at));
        }
        let entries = store.find("web1").unwrap();
        assert_eq!((entries.entries.len(), entries.discarded), (MAX_ENTRIES, 1));
        for number in 0..MAX_MEMBERS {
            store.add_observation(&member("2.1", Some(&format!("n{number}"))), HistoryEntryKind::Reachable, Timestamp(9));
        }
        assert!(store.find("web1").is_none() && store.find("n0").is_some());
    }

    #[test]
    fn members_are_found_by_id_with_and_without_a_name() {
        let store = MemberHistoryStore::new(Timestamp(5));
        for (index, node, name) in [(1, "1.2", None), (2, "1.3", Some("web1")), (2, "1.4", None)] {
            store.add_committed(cursor(index), &Event::Restarted { member: member(node, name) }, Some(7));
        }
        assert_eq!(store.find("1.2").unwrap().entries[0].at_ms, Some(7));
        assert!(store.find("1.3").is_some() && store.find("1.4").is_none());
    }
}
