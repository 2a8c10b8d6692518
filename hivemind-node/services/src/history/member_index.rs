//! Finds what happened to each member, with a limit. The history of a former member stays available
//! for a while.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use hivemind_api::model::{Event, FormerHost, HistoryEntry, MemberRef};

use super::cursor::Cursor;
use super::occurrence::{Fact, Occurrence};

/// Entries per member. Older ones are discarded.
const MAX_ENTRIES: usize = 64;
/// Members with a history. If there are more, the one without changes for the longest time is
/// discarded.
const MAX_MEMBERS: usize = 1024;
/// Hosts that left whose services are remembered.
const MAX_FORMER: usize = 256;

/// The occurrences of all members, by name, or by id if the name is unknown.
#[derive(Debug, Default)]
pub(super) struct MemberIndex {
    members: BTreeMap<String, MemberOccurrences>,
    /// The number of occurrences ever added.
    count: u64,
    /// The last committed event. Events up to it may arrive again and are ignored.
    last: Option<Cursor>,
    /// The services of hosts that left.
    former: BTreeMap<String, FormerHost>,
}

#[derive(Debug, Default)]
struct MemberOccurrences {
    latest: VecDeque<Arc<Occurrence>>,
    discarded: u64,
    /// The value of `count` at the last occurrence.
    last_change: u64,
}

/// The history of one member.
#[derive(Debug, Default)]
pub struct MemberEntries {
    /// The latest entries, oldest first.
    pub entries: Vec<HistoryEntry>,
    /// The number of earlier entries that the node has discarded.
    pub discarded: u64,
}

impl MemberIndex {
    /// Adds an occurrence, if it concerns a member.
    pub(super) fn add(&mut self, occurrence: &Arc<Occurrence>) {
        if let Some(position) = occurrence.position() {
            if self.last.is_some_and(|last| {
                last.generation == position.generation && position.index <= last.index
            }) {
                return;
            }
            self.last = Some(position);
        }
        if let Fact::ServicesLeft(host) = &occurrence.fact {
            self.add_former(host.clone());
        }
        if let Some(member) = occurrence.member() {
            self.add_to(member, Arc::clone(occurrence));
        }
    }

    fn add_to(&mut self, member: &MemberRef, occurrence: Arc<Occurrence>) {
        self.count += 1;
        let own = self
            .members
            .entry(member.name.as_ref().unwrap_or(&member.id).clone())
            .or_default();
        own.last_change = self.count;
        if own.latest.len() == MAX_ENTRIES {
            own.latest.pop_front();
            own.discarded += 1;
        }
        own.latest.push_back(occurrence);
        if self.members.len() > MAX_MEMBERS {
            remove_oldest(&mut self.members, |member| member.last_change);
        }
    }

    fn add_former(&mut self, host: FormerHost) {
        if self.former.len() >= MAX_FORMER && !self.former.contains_key(&host.host) {
            remove_oldest(&mut self.former, |former| former.left_ms);
        }
        self.former.insert(host.host.clone(), host);
    }

    pub(super) fn remove_former(&mut self, name: &str) {
        self.former.remove(name);
    }

    pub(super) fn former_hosts(&self) -> Vec<FormerHost> {
        self.former.values().cloned().collect()
    }

    pub(super) fn lost_at(&self, name: &str) -> Option<u64> {
        // Only neighbors notice the silence itself. Other nodes learn of it from the first event
        // about it.
        let mut first_failure_ms = None;
        for occurrence in self.members.get(name)?.latest.iter().rev() {
            match &occurrence.fact {
                Fact::Reachable(_) => break,
                Fact::Unreachable(_) => return occurrence.time_ms(),
                Fact::Committed { event, .. } => match event {
                    Event::Joined { .. } | Event::Restarted { .. } => break,
                    Event::Restarting { .. } => return occurrence.time_ms(),
                    Event::Left { .. } | Event::RestartOverdue { .. } => {
                        first_failure_ms = occurrence.time_ms();
                    }
                    _ => {}
                },
                _ => {}
            }
        }
        first_failure_ms
    }

    pub(super) fn find(&self, name_or_id: &str) -> Option<MemberEntries> {
        let by_name = self.members.get(name_or_id);
        let member = by_name.or_else(|| {
            self.members
                .values()
                .find(|member| member.had_id(name_or_id))
        })?;
        let entries = member
            .latest
            .iter()
            .filter_map(|occurrence| occurrence.to_member_entry())
            .collect();
        Some(MemberEntries {
            entries,
            discarded: member.discarded,
        })
    }
}

impl MemberOccurrences {
    fn had_id(&self, id: &str) -> bool {
        self.latest
            .iter()
            .filter_map(|occurrence| occurrence.member())
            .any(|member| member.id == id)
    }
}

fn remove_oldest<T>(by_name: &mut BTreeMap<String, T>, time_of: fn(&T) -> u64) {
    let oldest = by_name
        .iter()
        .min_by_key(|(_, value)| time_of(value))
        .map(|(name, _)| name.clone());
    if let Some(name) = oldest {
        by_name.remove(&name);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(time: u64, fact: Fact) -> Arc<Occurrence> {
        Arc::new(Occurrence {
            time: hivemind_core::time::Timestamp(time),
            fact,
        })
    }

    fn restarted(index: u64, member: MemberRef) -> Fact {
        Fact::Committed {
            position: Cursor {
                generation: 1,
                number: 1,
                index,
            },
            whereabouts: Default::default(),
            event: Event::Restarted { member },
        }
    }

    fn member(id: &str, name: Option<&str>) -> MemberRef {
        MemberRef {
            id: id.to_owned(),
            name: name.map(str::to_owned),
        }
    }

    #[test]
    fn old_entries_and_members_are_discarded_and_entries_are_counted() {
        let mut store = MemberIndex::default();
        let web = member("1.2", Some("web1"));
        store.add(&at(0, restarted(1, web.clone())));
        for time in 0..MAX_ENTRIES as u64 {
            store.add(&at(time, Fact::Unreachable(web.clone())));
        }
        let entries = store.find("web1").unwrap();
        assert_eq!((entries.entries.len(), entries.discarded), (MAX_ENTRIES, 1));
        for number in 0..MAX_MEMBERS {
            store.add(&at(
                9,
                Fact::Reachable(member("2.1", Some(&format!("n{number}")))),
            ));
        }
        assert!(store.find("web1").is_none() && store.find("n0").is_some());
    }

    #[test]
    fn members_are_found_by_id_with_and_without_a_name() {
        let mut store = MemberIndex::default();
        for (index, node, name) in [(1, "1.2", None), (2, "1.3", Some("web1")), (2, "1.4", None)] {
            store.add(&at(7, restarted(index, member(node, name))));
        }
        assert_eq!(store.find("1.2").unwrap().entries[0].at_ms, Some(7));
        assert!(store.find("1.3").is_some() && store.find("1.4").is_none());
    }
}
