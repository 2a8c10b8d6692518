//! Keeps the occurrences, and responds to the readers.

use std::sync::Arc;

use hivemind_api::model::{FormerHost, LoggedEvent};
use hivemind_core::ids::Index;
use hivemind_core::time::Timestamp;
use parking_lot::Mutex;
use tokio::sync::watch;

use super::cursor::Cursor;
use super::event_log::{EventLog, EventsAfter};
use super::member_index::{MemberEntries, MemberIndex};
use super::occurrence::{AdminRequest, Fact, Occurrence};
use super::timeline::{Journal, describe};

/// What a node has recorded.
///
/// The events, each member and the journal have their own limits. So a check that fails every
/// second cannot push out the event after which a client resumes its stream.
#[derive(Debug)]
pub struct History {
    started: Timestamp,
    indexes: Mutex<Indexes>,
    journal: Arc<Journal>,
    events_changed: watch::Sender<()>,
}

/// An occurrence that is in both indexes is in memory once.
#[derive(Debug)]
struct Indexes {
    events: EventLog,
    members: MemberIndex,
    /// The name of this node, since it writes its journal. Other non-voters save that memory.
    witness: Option<String>,
}

impl History {
    /// A history that keeps at most `max_events` events, and continues a journal.
    pub fn new(max_events: usize, started: Timestamp, journal: Arc<Journal>) -> Self {
        let indexes = Indexes {
            events: EventLog::new(max_events),
            members: MemberIndex::default(),
            witness: None,
        };
        History {
            started,
            indexes: Mutex::new(indexes),
            journal,
            events_changed: watch::Sender::new(()),
        }
    }

    pub(super) fn add(&self, time: Timestamp, fact: Fact) {
        let is_event = matches!(fact, Fact::Committed { .. });
        self.insert(&mut self.indexes.lock(), Occurrence { time, fact });
        if is_event {
            self.events_changed.send_replace(());
        }
    }

    /// Records a request that this node has carried out.
    pub fn add_request(&self, time: Timestamp, request: AdminRequest) {
        self.add(time, Fact::Requested(request));
    }

    /// Begins with the events after `start` that the node already had. A reader sees all of them or
    /// none.
    pub(super) fn begin(&self, start: Cursor, events: Vec<Occurrence>) {
        let mut indexes = self.indexes.lock();
        indexes.events.restart_at(start);
        for event in events {
            self.insert(&mut indexes, event);
        }
        drop(indexes);
        self.events_changed.send_replace(());
    }

    fn insert(&self, indexes: &mut Indexes, occurrence: Occurrence) {
        // No other node knows of a request, so any non-voter keeps it too.
        if indexes.witness.is_some() || matches!(occurrence.fact, Fact::Requested(_)) {
            self.write_to_journal(&occurrence, indexes.witness.as_deref());
        }
        let occurrence = Arc::new(occurrence);
        indexes.events.add(&occurrence);
        indexes.members.add(&occurrence);
    }

    /// Writes the known events to the journal, and from now on all occurrences.
    pub(super) fn start_journal(&self, own_name: String) {
        let mut indexes = self.indexes.lock();
        for event in indexes.events.iter() {
            self.write_to_journal(event, Some(&own_name));
        }
        indexes.witness = Some(own_name);
    }

    fn write_to_journal(&self, occurrence: &Occurrence, witness: Option<&str>) {
        if let Some(entry) = describe(occurrence, witness) {
            self.journal.add(entry);
        }
    }

    /// Notes the position of a new view.
    pub(super) fn advance_to(&self, position: Cursor) {
        let has_skipped = self.indexes.lock().events.advance_to(position);
        if has_skipped {
            self.events_changed.send_replace(());
        }
    }

    /// When the recording started.
    pub fn started(&self) -> Timestamp {
        self.started
    }

    /// The entries for the timeline.
    pub fn journal(&self) -> &Arc<Journal> {
        &self.journal
    }

    /// Notifies of each new event or gap.
    pub fn subscribe_to_events(&self) -> watch::Receiver<()> {
        self.events_changed.subscribe()
    }

    /// Waits until the events have reached `index`.
    pub async fn wait_for_index(&self, index: Index) {
        let mut changes = self.subscribe_to_events();
        // `self` holds the sender.
        let _ = changes
            .wait_for(|()| {
                self.indexes
                    .lock()
                    .events
                    .end()
                    .is_some_and(|end| end.index >= index.0)
            })
            .await;
    }

    /// Whether a position is beyond the latest known one, in the same generation.
    pub fn is_behind(&self, position: Cursor) -> bool {
        self.indexes.lock().events.is_behind(position)
    }

    /// At most `limit` events after a position, or from the first one. A position
    /// [beyond the end](Self::is_behind) is reported as a gap.
    pub fn events_after(&self, position: Option<Cursor>, limit: usize) -> EventsAfter {
        self.indexes.lock().events.after(position, limit)
    }

    /// The latest events, oldest first.
    pub fn last_events(&self, count: usize) -> Vec<LoggedEvent> {
        self.indexes.lock().events.last(count)
    }

    /// What has happened to a member or former member.
    pub fn of_member(&self, name_or_id: &str) -> Option<MemberEntries> {
        self.indexes.lock().members.find(name_or_id)
    }

    /// The hosts that left with their services, by name. Some may be members again.
    pub fn former_hosts(&self) -> Vec<FormerHost> {
        self.indexes.lock().members.former_hosts()
    }

    /// Takes a host out of [`History::former_hosts`].
    pub(super) fn remove_former_host(&self, name: &str) {
        self.indexes.lock().members.remove_former(name);
    }

    /// When this node lost contact with a member, or the member announced a restart, in
    /// milliseconds since 1970.
    pub fn lost_at(&self, name: &str) -> Option<u64> {
        self.indexes.lock().members.lost_at(name)
    }
}

#[cfg(test)]
mod tests {
    use hivemind_api::model::{Event, MemberRef};

    use super::super::timeline::Selection;
    use super::*;

    fn web() -> MemberRef {
        MemberRef {
            id: "1.2".to_owned(),
            name: Some("web1".to_owned()),
        }
    }

    fn restarted(index: u64) -> Fact {
        Fact::Committed {
            position: Cursor {
                generation: 1,
                number: 0,
                index,
            },
            whereabouts: Default::default(),
            event: Event::Restarted { member: web() },
        }
    }

    /// The times in the events, in the history of the member, and in the timeline.
    fn times(history: &History) -> [Vec<u64>; 3] {
        let timeline = history.journal().page(
            &Selection {
                limit: 9,
                ..Selection::default()
            },
            Timestamp(9),
        );
        [
            history
                .last_events(9)
                .iter()
                .filter_map(|event| event.time_ms)
                .collect(),
            history
                .of_member("web1")
                .unwrap()
                .entries
                .iter()
                .filter_map(|entry| entry.at_ms)
                .collect(),
            timeline
                .entries
                .iter()
                .rev()
                .map(|entry| entry.time_ms)
                .collect(),
        ]
    }

    #[test]
    fn each_reader_gets_its_part_of_the_same_occurrences() {
        let history = History::new(9, Timestamp(0), Arc::default());
        history.add(Timestamp(1), restarted(1));
        history.add_request(Timestamp(2), AdminRequest::default());
        assert_eq!(times(&history), [vec![1], vec![1], vec![2]], "a plain host");
        history.start_journal("voter1".to_owned());
        history.add(Timestamp(3), Fact::Unreachable(web()));
        history.add(Timestamp(4), Fact::QuorumLost);
        history.add(Timestamp(5), restarted(2));
        assert_eq!(
            times(&history),
            [vec![1, 5], vec![1, 3, 5], vec![1, 2, 3, 4, 5]]
        );
    }

    #[test]
    fn a_recorder_that_starts_again_repeats_no_event() {
        let history = History::new(9, Timestamp(0), Arc::default());
        for last in [1, 2] {
            let events = (1..=last).map(|index| Occurrence {
                time: Timestamp(index),
                fact: restarted(index),
            });
            history.begin(
                Cursor {
                    generation: 1,
                    number: 0,
                    index: 0,
                },
                events.collect(),
            );
            history.start_journal("voter1".to_owned());
        }
        assert_eq!(times(&history), [[1, 2]; 3]);
    }
}
