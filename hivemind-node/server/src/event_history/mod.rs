//! Keeps the latest events of the cluster, so that clients can read pages and resume streams. A client learns of missing events as a gap.

mod event_json;
mod follower;

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, PoisonError};

use hivemind_api::model::{Gap, LoggedEvent};
use hivemind_core::ids::Index;
use hivemind_core::time::Timestamp;
use tokio::sync::watch;

use super::cursor::Cursor;
use super::member_history::MemberHistoryStore;

/// The latest events, with a limit.
#[derive(Debug)]
pub(super) struct EventHistory {
    inner: Mutex<Inner>,
    changed: watch::Sender<()>,
    max_events: usize,
    /// The events and observations by member.
    pub(super) member_history: MemberHistoryStore,
}

#[derive(Debug, Default)]
struct Inner {
    /// The position just before the first event. `None` until the node has a view.
    start: Option<Cursor>,
    events: VecDeque<(Cursor, LoggedEvent)>,
}

/// The events after a position.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct EventsAfter {
    pub(super) gap: Option<Gap>,
    /// The last missing position, if there is a gap.
    pub(super) gap_until: Option<Cursor>,
    pub(super) events: Vec<LoggedEvent>,
    /// The position from which to continue.
    pub(super) next: Option<Cursor>,
    pub(super) more: bool,
}

impl Inner {
    fn end(&self) -> Option<Cursor> {
        self.events.back().map(|(at, _)| *at).or(self.start)
    }
}

impl EventHistory {
    /// An empty history that keeps at most `max_events` events.
    pub(super) fn new(max_events: usize, started: Timestamp) -> Self {
        EventHistory {
            inner: Mutex::default(),
            changed: watch::Sender::new(()),
            max_events: max_events.max(1),
            member_history: MemberHistoryStore::new(started),
        }
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notifies of each change.
    pub(super) fn subscribe(&self) -> watch::Receiver<()> {
        self.changed.subscribe()
    }

    /// The latest known position.
    pub(super) fn end(&self) -> Option<Cursor> {
        self.lock().end()
    }

    /// The latest events, oldest first.
    pub(super) fn last(&self, count: usize) -> Vec<LoggedEvent> {
        let inner = self.lock();
        inner.events.iter().skip(inner.events.len().saturating_sub(count)).map(|(_, event)| event.clone()).collect()
    }

    /// Adds an event. `before` is the position just before it.
    fn add(&self, at: Cursor, before: Cursor, event: LoggedEvent) {
        let mut inner = self.lock();
        if inner.end().is_none_or(|end| (end.generation, end.index.checked_add(1)) != (at.generation, Some(at.index))) {
            inner.events.clear();
            inner.start = Some(before);
        }
        inner.events.push_back((at, event));
        if inner.events.len() > self.max_events {
            inner.start = inner.events.pop_front().map(|(at, _)| at);
        }
        drop(inner);
        self.changed.send_replace(());
    }

    /// Notes the position of a new view. If it is beyond the last event, the node has skipped events.
    fn advance_to(&self, position: Cursor) {
        let mut inner = self.lock();
        let is_known = inner.end().is_some_and(|end| end.generation == position.generation && end.index >= position.index);
        if is_known {
            return;
        }
        inner.events.clear();
        inner.start = Some(position);
        drop(inner);
        self.changed.send_replace(());
    }

    /// Waits until the history has reached `index`.
    pub(super) async fn wait_for_index(&self, index: Index) {
        let mut changes = self.subscribe();
        // `self` holds the sender.
        let _ = changes.wait_for(|()| self.end().is_some_and(|end| end.index >= index.0)).await;
    }

    /// Whether a position is beyond the latest known one, in the same generation.
    pub(super) fn is_behind(&self, position: Cursor) -> bool {
        self.end().is_none_or(|end| end.generation == position.generation && end.index < position.index)
    }

    /// At most `limit` events after a position, or from the first one. A position [beyond the end](Self::is_behind) is reported as a gap.
    pub(super) fn after(&self, requested: Option<Cursor>, limit: usize) -> EventsAfter {
        let inner = self.lock();
        let Some(start) = inner.start else { return EventsAfter { next: requested, ..EventsAfter::default() } };
        let end = inner.end().unwrap_or(start);
        let gap = match requested {
            None if start.generation > 1 => {
                Some("the earlier events are no longer stored on this node; each recovery of the cluster begins a new event log")
            }
            None if start.index > 0 => Some("the earlier events are no longer stored on this node"),
            Some(requested) if requested.generation != start.generation => Some("the position belongs to another history of the cluster"),
            Some(requested) if requested.index < start.index => Some("this node does not have these events"),
            Some(requested) if requested.index > end.index => {
                Some("the cluster has never reached this position; it may belong to another cluster, or to a state that a restore has lost")
            }
            None | Some(_) => None,
        };
        let after = match (requested, gap) {
            (Some(requested), None) => requested,
            (None, _) | (Some(_), Some(_)) => start,
        };
        let skipped = usize::try_from(after.index.saturating_sub(start.index)).unwrap_or(usize::MAX).min(inner.events.len());
        let page: Vec<&(Cursor, LoggedEvent)> = inner.events.range(skipped..).take(limit).collect();
        EventsAfter {
            gap: gap.map(|reason| Gap {
                after: requested.map(|requested| requested.to_string()),
                until: start.to_string(),
                reason: reason.to_owned(),
            }),
            gap_until: gap.map(|_| start),
            next: Some(page.last().map_or(after, |(at, _)| *at)),
            more: skipped + page.len() < inner.events.len(),
            events: page.into_iter().map(|(_, event)| event.clone()).collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hivemind_api::model::Event;

    fn cursor(index: u64) -> Cursor {
        Cursor { generation: 1, number: 0, index }
    }

    fn add(history: &EventHistory, index: u64) {
        let event = Event::EpochAdvanced { number: 1, floor: index };
        history.add(cursor(index), cursor(index - 1), LoggedEvent { position: cursor(index).to_string(), time_ms: None, event });
    }

    type Page = (Option<(Option<String>, String)>, Vec<String>, Option<String>, bool);

    /// The bounds of the gap, the positions of the events, the next position, and whether there are more events.
    fn read_page(history: &EventHistory, after: Option<Cursor>, limit: usize) -> Page {
        let found = history.after(after, limit);
        let events = found.events.into_iter().map(|event| event.position).collect();
        (found.gap.map(|gap| (gap.after, gap.until)), events, found.next.map(|next| next.to_string()), found.more)
    }

    fn texts(indices: &[u64]) -> Vec<String> {
        indices.iter().map(|index| cursor(*index).to_string()).collect()
    }

    #[test]
    fn consecutive_pages_have_no_gap() {
        let history = EventHistory::new(10, Timestamp(0));
        assert_eq!(read_page(&history, None, 5), (None, vec![], None, false));
        history.advance_to(cursor(0));
        (1..=3).for_each(|index| add(&history, index));
        history.advance_to(cursor(3));
        assert_eq!(read_page(&history, None, 2), (None, texts(&[1, 2]), Some("1.0-2".to_owned()), true));
        assert_eq!(read_page(&history, Some(cursor(2)), 2), (None, texts(&[3]), Some("1.0-3".to_owned()), false));
        assert_eq!(read_page(&history, Some(cursor(3)), 2), (None, vec![], Some("1.0-3".to_owned()), false));
        assert!(history.is_behind(cursor(4)) && !history.is_behind(cursor(3)));
        let never = Some((Some("1.0-4".to_owned()), "1.0-0".to_owned()));
        assert_eq!(read_page(&history, Some(cursor(4)), 2), (never, texts(&[1, 2]), Some("1.0-2".to_owned()), true), "beyond the end");
    }

    #[test]
    fn discarded_and_skipped_events_are_a_gap() {
        let history = EventHistory::new(2, Timestamp(0));
        history.advance_to(cursor(0));
        (1..=4).for_each(|index| add(&history, index));
        let gap = |after: Option<&str>, until: &str| Some((after.map(str::to_owned), until.to_owned()));
        assert_eq!(read_page(&history, Some(cursor(1)), 9), (gap(Some("1.0-1"), "1.0-2"), texts(&[3, 4]), Some("1.0-4".to_owned()), false));
        add(&history, 8);
        assert_eq!(read_page(&history, Some(cursor(4)), 9), (gap(Some("1.0-4"), "1.0-7"), texts(&[8]), Some("1.0-8".to_owned()), false));
        history.advance_to(cursor(20));
        assert_eq!(read_page(&history, Some(cursor(8)), 9), (gap(Some("1.0-8"), "1.0-20"), vec![], Some("1.0-20".to_owned()), false));
        assert_eq!(read_page(&history, None, 9), (gap(None, "1.0-20"), vec![], Some("1.0-20".to_owned()), false));
        let other = Cursor { generation: 2, number: 0, index: 30 };
        assert_eq!(read_page(&history, Some(other), 9), (gap(Some("2.0-30"), "1.0-20"), vec![], Some("1.0-20".to_owned()), false));
    }
}
