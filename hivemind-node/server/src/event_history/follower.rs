//! Fills the event history with the events, views and reports of a node.

use std::collections::BTreeSet;
use std::sync::Arc;

use hivemind_api::model::{self, FormerHost, HistoryEntryKind, LoggedEvent, MemberRef};
use hivemind_core::context::Report;
use hivemind_core::ids::{Index, Position};
use hivemind_core::time::Timestamp;
use hivemind_core::view::View;
use hivemind_core::wire::event::{Event, LogEvent};
use hivemind_runtime::{AppliedEvent, Feed, FeedItem, NodeHandle};
use hivemind_sections::ServiceHost;
use hivemind_services::timeline::{self, Journal};

use super::EventHistory;
use super::event_json::{MemberNames, event_json};
use crate::cursor::Cursor;

impl EventHistory {
    /// Records the node's events until it stops.
    pub(crate) async fn follow(self: Arc<Self>, handle: NodeHandle) {
        let mut events = handle.events();
        let mut reports = handle.reports();
        let mut names = MemberNames::default();
        let mut views = handle.clone();
        let first = match handle.view() {
            Some(view) => view,
            None => match views.changed().await {
                Some(view) => view,
                None => return,
            },
        };
        let known = first.cluster_state.position();
        names.view = Some(first);
        self.load_past_events(&handle.history().await, &known, &mut names);
        if !self.record_pending(&mut events, known.index, &mut names).await {
            return;
        }
        loop {
            tokio::select! {
                biased;
                item = events.next() => match item {
                    Some(FeedItem::New(applied)) => self.record(&applied, &mut names),
                    // The next event does not follow the last one, so a gap is recorded then.
                    Some(_missed) => {}
                    None => return,
                },
                view = views.changed() => {
                    let Some(view) = view else { return };
                    // The events up to this view were sent before it.
                    if !self.record_pending(&mut events, Index(0), &mut names).await {
                        return;
                    }
                    self.advance_to(Cursor::of(&view.cluster_state.position()));
                    self.record_reachability(names.view.as_deref(), &view, handle.wall_time());
                    names.new_members.clear();
                    names.view = Some(view);
                }
                Some(item) = reports.next() => match item {
                    FeedItem::New(report) => self.record_report(&report, &names, handle.wall_time()),
                    // Missing reports are acceptable; the history is not complete in this case.
                    _missed => {}
                },
            }
        }
    }

    /// Adds all events to a journal, also the future ones.
    pub(crate) async fn copy_to(&self, journal: &Journal) {
        let (mut changes, mut after) = (self.subscribe(), None);
        changes.mark_changed();
        while changes.changed().await.is_ok() {
            let page = self.after(after, usize::MAX);
            page.events.iter().filter_map(timeline::of_event).for_each(|entry| journal.add(entry));
            after = page.next;
        }
    }

    /// Records the events that have already arrived, except those up to `known`. Returns false if the node has stopped.
    async fn record_pending(&self, events: &mut Feed<AppliedEvent>, known: Index, names: &mut MemberNames) -> bool {
        loop {
            tokio::select! {
                biased;
                item = events.next() => match item {
                    Some(FeedItem::New(applied)) if applied.position.index <= known => {}
                    Some(FeedItem::New(applied)) => self.record(&applied, names),
                    Some(_missed) => {}
                    None => return false,
                },
                () = std::future::ready(()) => return true,
            }
        }
    }

    /// Loads the events that the node already had, possibly from disk: the consecutive events up to `known`.
    fn load_past_events(&self, history: &[LogEvent], known: &Position, names: &mut MemberNames) {
        let mut cursor = Cursor::of(known);
        let mut newest_first = Vec::new();
        for logged in history.iter().rev().skip_while(|logged| logged.index > known.index) {
            let Ok(event) = logged.event() else { break };
            if logged.index.0 != cursor.index {
                break;
            }
            let at = cursor;
            cursor.index = cursor.index.saturating_sub(1);
            if let Event::EpochAdvanced { .. } = event {
                cursor.number = cursor.number.saturating_sub(1);
            }
            newest_first.push((at, logged.time(), event));
        }
        let converted: Vec<(Cursor, LoggedEvent)> =
            newest_first.into_iter().rev().map(|(at, time, event)| (at, logged_event(at, time, event_json(&event, names)))).collect();
        for (at, event) in &converted {
            self.member_history.add_committed(*at, &event.event, event.time_ms);
        }
        let mut inner = self.lock();
        let dropped = converted.len().saturating_sub(self.max_events);
        inner.start = Some(dropped.checked_sub(1).and_then(|last| converted.get(last)).map_or(cursor, |(at, _)| *at));
        inner.events = converted.into_iter().skip(dropped).collect();
        drop(inner);
        self.changed.send_replace(());
    }

    /// Records which members became unreachable or reachable between two views.
    fn record_reachability(&self, old: Option<&View>, new: &View, at: Timestamp) {
        let Some(old) = old.filter(|old| old.unreachable != new.unreachable) else { return };
        let record_difference = |from: &View, to: &View, kind: &HistoryEntryKind| {
            let added = to.unreachable.iter().filter(|node| !from.unreachable.contains(*node));
            for member in added.filter_map(|node| new.cluster_state.member(*node)) {
                let member = MemberRef { id: member.node.to_string(), name: Some(member.name.to_string()) };
                self.member_history.add_observation(&member, kind.clone(), at);
            }
        };
        record_difference(old, new, &HistoryEntryKind::Unreachable);
        record_difference(new, old, &HistoryEntryKind::Reachable);
    }

    fn record_report(&self, report: &Report, names: &MemberNames, at: Timestamp) {
        if let Report::FailureReported { suspect, reporter } = report {
            let kind = HistoryEntryKind::FailureReported { reporter: names.member_ref(*reporter) };
            self.member_history.add_observation(&names.member_ref(*suspect), kind, at);
        }
    }

    fn record(&self, applied: &AppliedEvent, names: &mut MemberNames) {
        let at = Cursor::of(&applied.position);
        if let Some((view, node)) = names.view.as_deref().zip(applied.event.ended())
            && let Some(host) = ServiceHost::of(view, node).filter(|host| !host.services.is_empty())
        {
            let services: BTreeSet<String> = host.services.into_iter().map(|(service, _)| service.name).collect();
            let (host, services) = (host.name.to_string(), services.into_iter().collect());
            self.member_history.add_former(FormerHost { host, services, left_ms: applied.logged.time().0 });
        }
        let event = logged_event(at, applied.logged.time(), event_json(&applied.event, names));
        self.member_history.add_committed(at, &event.event, event.time_ms);
        self.add(at, Cursor::before(&applied.position, applied.position.index), event);
    }
}

/// An event with its position and time. The first events of a cluster have no time.
fn logged_event(at: Cursor, time: Timestamp, event: model::Event) -> LoggedEvent {
    LoggedEvent { position: at.to_string(), time_ms: Some(time.0).filter(|time| *time > 0), event }
}
