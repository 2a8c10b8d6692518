//! The part of the recorder that runs on every node: events, reachability, reports of failures, and
//! the quorum.

use std::collections::BTreeSet;
use std::sync::Arc;

use hivemind_api::model::FormerHost;
use hivemind_core::context::Report;
use hivemind_core::ids::{Index, NodeId, Position};
use hivemind_core::time::Timestamp;
use hivemind_core::view::View;
use hivemind_core::wire::event::{Event, EventDetail, LogEvent};
use hivemind_runtime::{AppliedEvent, Feed, FeedItem, NodeHandle};
use hivemind_sections::catalog::{CatalogHost, ServiceEntry};

use super::cursor::Cursor;
use super::event_json::{MemberNames, event_json};
use super::occurrence::{Fact, Occurrence, Whereabouts};
use super::store::History;

/// Records until the node stops.
pub(super) async fn follow(node: &NodeHandle, history: &History) {
    // The feeds begin before the first view is read, so that no event falls between them.
    let mut events = node.events();
    let mut reports = node.reports();
    let mut views = node.clone();
    // The driver sends an event before its view, so the feed can begin between the two. It responds
    // to a request only after both.
    node.history().await;
    let Some(first) = node.wait_for_view(|_| true).await else {
        return;
    };
    let known = first.cluster_state.position();
    let mut follower = Follower {
        history,
        names: MemberNames::new(first),
    };
    follower.load_past_events(&node.history().await, &known);
    if !follower.record_pending(&mut events, known.index).await {
        return;
    }
    loop {
        tokio::select! {
            biased;
            item = events.next() => match item {
                Some(FeedItem::New(applied)) => follower.record_event(&applied),
                // The next event does not follow the last one, so a gap is recorded then.
                Some(_missed) => {}
                None => return,
            },
            view = views.changed() => {
                let Some(view) = view else { return };
                // The events up to this view were sent before it.
                if !follower.record_pending(&mut events, Index(0)).await {
                    return;
                }
                follower.record_view(view, node.wall_time());
            }
            Some(item) = reports.next() => match item {
                FeedItem::New(report) => follower.record_report(&report, node.wall_time()),
                // Missing reports are acceptable; the history is not complete in this case.
                _missed => {}
            },
        }
    }
}

struct Follower<'a> {
    history: &'a History,
    names: MemberNames,
}

impl Follower<'_> {
    /// Loads the events that the node already had, possibly from disk: the consecutive events up to
    /// `known`.
    fn load_past_events(&mut self, log: &[LogEvent], known: &Position) {
        let mut cursor = Cursor::of(known);
        let mut newest_first = Vec::new();
        for logged in log
            .iter()
            .rev()
            .skip_while(|logged| logged.index > known.index)
        {
            let Ok(event) = logged.event() else { break };
            let event = logged.change_of_view().unwrap_or(event);
            if logged.index.0 != cursor.index {
                break;
            }
            let position = cursor;
            cursor = cursor.previous();
            if let Event::EpochAdvanced { .. } = event {
                cursor.number = cursor.number.saturating_sub(1);
            }
            newest_first.push((position, logged, event));
        }
        // An event takes the names of members from earlier ones.
        let oldest_first = newest_first
            .into_iter()
            .rev()
            .map(|(position, logged, event)| Occurrence {
                time: logged.time(),
                fact: self.committed(position, logged, &event),
            })
            .collect();
        self.history.begin(cursor, oldest_first);
    }

    /// Records the events that have already arrived, except those up to `known`. Returns false if
    /// the node has stopped.
    async fn record_pending(&mut self, events: &mut Feed<AppliedEvent>, known: Index) -> bool {
        loop {
            tokio::select! {
                biased;
                item = events.next() => match item {
                    Some(FeedItem::New(applied)) if applied.position.index <= known => {}
                    Some(FeedItem::New(applied)) => self.record_event(&applied),
                    Some(_missed) => {}
                    None => return false,
                },
                () = std::future::ready(()) => return true,
            }
        }
    }

    fn record_event(&mut self, applied: &AppliedEvent) {
        let time = applied.logged.time();
        if applied.logged.is_ephemeral_departure() {
            self.forget_services(&applied.event);
        } else if let Some(node) = applied.event.ended()
            && let Some(host) = former_host(self.names.view(), node, time)
        {
            self.history.add(time, Fact::ServicesLeft(host));
        }
        let fact = self.committed(
            Cursor::of(&applied.position),
            &applied.logged,
            &applied.event,
        );
        self.history.add(time, fact);
    }

    fn committed(&mut self, position: Cursor, logged: &LogEvent, event: &Event) -> Fact {
        let site = match event {
            Event::Joined { member, .. } | Event::MemberUpdated { member, .. } => member.site(),
            Event::RestartOverdue { node } | Event::Restarted { node } => {
                self.names.view().cluster_state.site_of(*node)
            }
            _ => None,
        };
        let mut whereabouts = Whereabouts {
            site: site.map(str::to_owned),
            ..Whereabouts::default()
        };
        let detail = || logged.event_and_detail().ok()?.1;
        match event {
            Event::RegionChanged { group, .. } | Event::RegionDeleted { group, .. } => {
                whereabouts.is_state_machine = group.is_state_machine();
            }
            Event::RestartOverdue { .. } => match detail() {
                Some(EventDetail::CutOff) => whereabouts.is_cut_off = true,
                Some(EventDetail::TiesReleased) => whereabouts.was_down = true,
                _ => {}
            },
            Event::FeatureEnabled { .. } => match detail() {
                Some(EventDetail::LeaderSiteChanged { region, site }) => {
                    whereabouts.site = site.map(String::from);
                    whereabouts.leader_of = Some(region.to_string());
                }
                Some(EventDetail::TimeAwayChanged { site, time }) => {
                    whereabouts.site = Some(site.to_string());
                    whereabouts.time_away = Some(time);
                }
                _ => {}
            },
            _ => {}
        }
        Fact::Committed {
            position,
            event: event_json(event, &mut self.names),
            whereabouts,
        }
    }

    /// An ephemeral host that is gone is in no list. It may have an entry from an earlier failure.
    fn forget_services(&self, departure: &Event) {
        let name = match departure {
            Event::AbsentHostEvicted { name, .. } => Some(name.to_string()),
            _ => departure
                .ended()
                .and_then(|node| self.names.member_ref(node).name),
        };
        if let Some(name) = name {
            self.history.remove_former_host(&name);
        }
    }

    fn record_view(&mut self, new: Arc<View>, now: Timestamp) {
        self.history
            .advance_to(Cursor::of(&new.cluster_state.position()));
        let old = self.names.replace_view(Arc::clone(&new));
        if old.unreachable != new.unreachable {
            self.record_reachability(&old, &new, now);
        }
        if old.condition.degraded != new.condition.degraded {
            self.history.add(
                now,
                if new.condition.degraded {
                    Fact::QuorumLost
                } else {
                    Fact::QuorumRegained
                },
            );
        }
    }

    fn record_reachability(&self, old: &View, new: &View, now: Timestamp) {
        // A member that was removed or marked as partitioned also leaves the set, but it does not
        // respond again.
        let members = new
            .unreachable
            .iter()
            .chain(old.unreachable.iter())
            .filter(|node| new.member(**node).is_some());
        for &node in members {
            if old.is_reachable(node) {
                self.history
                    .add(now, Fact::Unreachable(self.names.member_ref(node)));
            } else if new.is_reachable(node)
                && !(new.cluster_state.is_cut_off(node) && new.has_failed(node))
            {
                self.history
                    .add(now, Fact::Reachable(self.names.member_ref(node)));
            }
        }
    }

    fn record_report(&self, report: &Report, now: Timestamp) {
        if let Report::FailureReported { suspect, reporter } = report {
            let suspect = self.names.member_ref(*suspect);
            let reporter = self.names.member_ref(*reporter);
            self.history
                .add(now, Fact::FailureReported { suspect, reporter });
        }
    }
}

/// A host that leaves, from the last view that has it. `None` if it has no services.
fn former_host(view: &View, node: NodeId, left: Timestamp) -> Option<FormerHost> {
    let host = CatalogHost::of(view, node).filter(|host| !host.services.entries.is_empty())?;
    let services: BTreeSet<String> = host
        .services
        .entries
        .iter()
        .map(ServiceEntry::label)
        .collect();
    Some(FormerHost {
        host: host.name.to_string(),
        services: services.into_iter().collect(),
        left_ms: left.0,
    })
}
