//! Keeps the latest events of the cluster, so that clients can read pages and resume streams. A
//! client learns of missing events as a gap.

use std::collections::VecDeque;
use std::sync::Arc;

use hivemind_api::model::{Gap, LoggedEvent};

use super::cursor::Cursor;
use super::occurrence::Occurrence;

/// The latest committed events, with consecutive positions.
#[derive(Debug)]
pub(super) struct EventLog {
    /// The position just before the first event. `None` until the node has a view.
    start: Option<Cursor>,
    events: VecDeque<Arc<Occurrence>>,
    max_events: usize,
}

/// The events after a position.
#[derive(Debug, Default)]
pub struct EventsAfter {
    /// The events that are missing before the first one.
    pub gap: Option<Gap>,
    /// The events, oldest first.
    pub events: Vec<LoggedEvent>,
    /// The position from which to continue.
    pub next: Option<Cursor>,
    /// Whether the node has further events.
    pub more: bool,
}

impl EventLog {
    pub(super) fn new(max_events: usize) -> Self {
        EventLog {
            start: None,
            events: VecDeque::new(),
            max_events: max_events.max(1),
        }
    }

    /// The latest known position.
    pub(super) fn end(&self) -> Option<Cursor> {
        self.events
            .back()
            .map_or(self.start, |last| last.position())
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Occurrence> {
        self.events.iter().map(Arc::as_ref)
    }

    pub(super) fn last(&self, count: usize) -> Vec<LoggedEvent> {
        self.iter()
            .skip(self.events.len().saturating_sub(count))
            .filter_map(Occurrence::to_event)
            .collect()
    }

    /// Adds an occurrence, if it is a committed event.
    pub(super) fn add(&mut self, occurrence: &Arc<Occurrence>) {
        let Some(position) = occurrence.position() else {
            return;
        };
        let is_next = |end: Cursor| {
            end.generation == position.generation
                && end.index.checked_add(1) == Some(position.index)
        };
        if !self.end().is_some_and(is_next) {
            self.restart_at(position.previous());
        }
        if self.events.len() == self.max_events {
            self.start = self.events.pop_front().and_then(|oldest| oldest.position());
        }
        self.events.push_back(Arc::clone(occurrence));
    }

    /// Forgets all events. The next one follows `start`.
    pub(super) fn restart_at(&mut self, start: Cursor) {
        self.events.clear();
        self.start = Some(start);
    }

    /// Notes the position of a new view. Returns whether the node has skipped events to get there.
    pub(super) fn advance_to(&mut self, position: Cursor) -> bool {
        if self
            .end()
            .is_some_and(|end| end.generation == position.generation && end.index >= position.index)
        {
            return false;
        }
        self.restart_at(position);
        true
    }

    pub(super) fn is_behind(&self, position: Cursor) -> bool {
        self.end()
            .is_none_or(|end| end.generation == position.generation && end.index < position.index)
    }

    pub(super) fn after(&self, requested: Option<Cursor>, limit: usize) -> EventsAfter {
        let Some(start) = self.start else {
            return EventsAfter {
                next: requested,
                ..EventsAfter::default()
            };
        };
        let end = self.end().unwrap_or(start);
        let gap = match requested {
            None if start.generation > 1 => Some(
                "the earlier events are no longer stored on this node; each recovery of the cluster begins a new event log",
            ),
            None if start.index > 0 => Some("the earlier events are no longer stored on this node"),
            Some(requested) if requested.generation != start.generation => {
                Some("the position belongs to another history of the cluster")
            }
            Some(requested) if requested.index < start.index => {
                Some("this node does not have these events")
            }
            Some(requested) if requested.index > end.index => Some(
                "the cluster has never reached this position; it may belong to another cluster, or to a state that a restore has lost",
            ),
            None | Some(_) => None,
        };
        let after = match (requested, gap) {
            (Some(requested), None) => requested,
            (None, _) | (Some(_), Some(_)) => start,
        };
        let skipped = usize::try_from(after.index.saturating_sub(start.index))
            .unwrap_or(usize::MAX)
            .min(self.events.len());
        let page: Vec<_> = self.events.range(skipped..).take(limit).collect();
        EventsAfter {
            gap: gap.map(|reason| Gap {
                after: requested.map(|requested| requested.to_string()),
                until: start.to_string(),
                reason: reason.to_owned(),
            }),
            next: page.last().map_or(Some(after), |last| last.position()),
            more: skipped + page.len() < self.events.len(),
            events: page
                .into_iter()
                .filter_map(|event| event.to_event())
                .collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use hivemind_api::model::Event;
    use hivemind_core::time::Timestamp;

    use super::super::occurrence::Fact;
    use super::*;

    fn cursor(index: u64) -> Cursor {
        Cursor {
            generation: 1,
            number: 0,
            index,
        }
    }

    fn add(history: &mut EventLog, index: u64) {
        let event = Event::EpochAdvanced {
            number: 1,
            floor: index,
        };
        history.add(&Arc::new(Occurrence {
            time: Timestamp(0),
            fact: Fact::Committed {
                position: cursor(index),
                event,
                whereabouts: Default::default(),
            },
        }));
    }

    type Page = (
        Option<(Option<String>, String)>,
        Vec<String>,
        Option<String>,
        bool,
    );

    /// The bounds of the gap, the positions of the events, the next position, and whether there are
    /// more events.
    fn read_page(history: &EventLog, after: Option<Cursor>, limit: usize) -> Page {
        let found = history.after(after, limit);
        let events = found
            .events
            .into_iter()
            .map(|event| event.position)
            .collect();
        (
            found.gap.map(|gap| (gap.after, gap.until)),
            events,
            found.next.map(|next| next.to_string()),
            found.more,
        )
    }

    fn texts(indices: &[u64]) -> Vec<String> {
        indices
            .iter()
            .map(|index| cursor(*index).to_string())
            .collect()
    }

    #[test]
    fn consecutive_pages_have_no_gap() {
        let mut history = EventLog::new(10);
        assert_eq!(read_page(&history, None, 5), (None, vec![], None, false));
        history.advance_to(cursor(0));
        (1..=3).for_each(|index| add(&mut history, index));
        history.advance_to(cursor(3));
        assert_eq!(
            read_page(&history, None, 2),
            (None, texts(&[1, 2]), Some("1.0-2".to_owned()), true)
        );
        assert_eq!(
            read_page(&history, Some(cursor(2)), 2),
            (None, texts(&[3]), Some("1.0-3".to_owned()), false)
        );
        assert_eq!(
            read_page(&history, Some(cursor(3)), 2),
            (None, vec![], Some("1.0-3".to_owned()), false)
        );
        assert!(history.is_behind(cursor(4)) && !history.is_behind(cursor(3)));
        let never = Some((Some("1.0-4".to_owned()), "1.0-0".to_owned()));
        assert_eq!(
            read_page(&history, Some(cursor(4)), 2),
            (never, texts(&[1, 2]), Some("1.0-2".to_owned()), true),
            "beyond the end"
        );
    }

    #[test]
    fn discarded_and_skipped_events_are_a_gap() {
        let mut history = EventLog::new(2);
        history.advance_to(cursor(0));
        (1..=4).for_each(|index| add(&mut history, index));
        let gap =
            |after: Option<&str>, until: &str| Some((after.map(str::to_owned), until.to_owned()));
        assert_eq!(
            read_page(&history, Some(cursor(1)), 9),
            (
                gap(Some("1.0-1"), "1.0-2"),
                texts(&[3, 4]),
                Some("1.0-4".to_owned()),
                false
            )
        );
        add(&mut history, 8);
        assert_eq!(
            read_page(&history, Some(cursor(4)), 9),
            (
                gap(Some("1.0-4"), "1.0-7"),
                texts(&[8]),
                Some("1.0-8".to_owned()),
                false
            )
        );
        history.advance_to(cursor(20));
        assert_eq!(
            read_page(&history, Some(cursor(8)), 9),
            (
                gap(Some("1.0-8"), "1.0-20"),
                vec![],
                Some("1.0-20".to_owned()),
                false
            )
        );
        assert_eq!(
            read_page(&history, None, 9),
            (
                gap(None, "1.0-20"),
                vec![],
                Some("1.0-20".to_owned()),
                false
            )
        );
        let other = Cursor {
            generation: 2,
            number: 0,
            index: 30,
        };
        assert_eq!(
            read_page(&history, Some(other), 9),
            (
                gap(Some("2.0-30"), "1.0-20"),
                vec![],
                Some("1.0-20".to_owned()),
                false
            )
        );
    }
}
