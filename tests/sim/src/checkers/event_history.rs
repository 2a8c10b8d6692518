//! The events that voters committed, each as the first voter applied it, and the cluster state
//! after each.

use std::collections::VecDeque;

use hivemind_core::cluster_state::ClusterState;
use hivemind_core::ids::{Index, NeighborhoodId, NodeId, NodeName, Position, PublicKey};
use hivemind_core::time::Time;
use hivemind_core::wire::event::LogEvent;
use imbl::ordmap::DiffItem;

use super::{CheckContext, Invariant, Violation};

/// Largest number of events kept. Older positions are not checked any more.
const MAX_EVENTS: usize = 4096;
/// Number of events that are always kept, because a restarted process may start from an older
/// position.
const MIN_EVENTS: usize = 512;

/// A committed event as the first voter applied it, with the cluster state after it.
#[derive(Clone, Debug)]
pub struct CommittedEvent {
    /// The event; `None` for the first state of the history.
    pub logged: Option<LogEvent>,
    /// The cluster state after the event. It shares structure with its neighbors.
    pub cluster_state: ClusterState,
    /// The first voter that applied it.
    pub first_voter: NodeName,
    /// Time at which it was applied first.
    pub time: Time,
    /// What the event changed.
    pub changed: ChangedItems,
}

/// The items of the cluster state that an event changed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ChangedItems {
    /// Members that were added, removed or changed.
    pub members: Vec<NodeId>,
    /// Neighborhoods that were added, removed or changed.
    pub neighborhoods: Vec<NeighborhoodId>,
}

impl ChangedItems {
    /// Compares two states. The cost is proportional to the difference, because they share
    /// structure.
    pub fn between(before: &ClusterState, after: &ClusterState) -> Self {
        let mut members = keys(before.members().diff(after.members()));
        members.extend(keys(before.raft_members().diff(after.raft_members())));
        members.extend(keys(before.restarting().diff(after.restarting())));
        for kind in keys(before.member_lists().diff(after.member_lists())) {
            let listed = |cluster_state: &ClusterState| {
                cluster_state
                    .member_lists()
                    .get(&kind)
                    .cloned()
                    .unwrap_or_default()
            };
            members.extend(listed(before).symmetric_difference(listed(after)));
        }
        ChangedItems {
            members,
            neighborhoods: keys(before.neighborhoods().diff(after.neighborhoods())),
        }
    }
}

fn keys<'a, K: Clone + 'a, V: 'a>(items: impl Iterator<Item = DiffItem<'a, 'a, K, V>>) -> Vec<K> {
    let key = |item| match item {
        DiffItem::Add(key, _)
        | DiffItem::Remove(key, _)
        | DiffItem::Update { new: (key, _), .. } => key,
    };
    items.map(|item| K::clone(key(item))).collect()
}

/// The committed events of a run.
#[derive(Debug, Default)]
pub struct EventHistory {
    entries: VecDeque<CommittedEvent>,
}

impl EventHistory {
    /// Starts with the first view of the first voter.
    pub fn begin(&mut self, cluster_state: ClusterState, at: CheckContext<'_>) {
        self.entries.push_back(CommittedEvent {
            logged: None,
            cluster_state,
            first_voter: at.name.clone(),
            time: at.time,
            changed: ChangedItems::default(),
        });
    }

    /// Returns whether the history has started.
    pub fn has_begun(&self) -> bool {
        !self.entries.is_empty()
    }

    /// Returns the last committed event.
    pub fn last(&self) -> Option<&CommittedEvent> {
        self.entries.back()
    }

    /// Returns the event at `index`, if it is still kept.
    pub fn at(&self, index: Index) -> Option<&CommittedEvent> {
        let first = self.entries.front()?.cluster_state.position().index;
        self.entries
            .get(usize::try_from(index.0.checked_sub(first.0)?).ok()?)
    }

    /// Returns the key of a node that is a member or was one recently.
    pub fn key_of(&self, node: NodeId) -> Option<PublicKey> {
        self.entries
            .iter()
            .rev()
            .find_map(|entry| entry.cluster_state.member(node))
            .map(|member| member.key)
    }

    /// Adds an event that a voter applied. Returns false if another voter applied it before.
    ///
    /// # Errors
    /// S3, if events before it are missing; S1, if it contradicts the cluster state; S2, if the
    /// voter's position differs from the computed one.
    pub fn commit(
        &mut self,
        at: CheckContext<'_>,
        position: Position,
        logged: &LogEvent,
    ) -> Result<bool, Violation> {
        let last = self
            .last()
            .expect("a history begins with the first voter's first view");
        let next = last.cluster_state.position().index.next();
        if logged.index < next {
            return Ok(false);
        }
        if logged.index > next {
            return Err(at.violation(
                Invariant::S3,
                format!(
                    "a voter applied event {}, but no voter applied event {next}",
                    logged.index
                ),
            ));
        }
        let mut cluster_state = last.cluster_state.clone();
        cluster_state.apply(logged).map_err(|error| {
            at.violation(
                Invariant::S1,
                format!("a committed event contradicts the cluster state: {error}"),
            )
        })?;
        if cluster_state.position() != position {
            let details = format!(
                "after event {} the position is {position:?}, expected {:?}",
                logged.index,
                cluster_state.position()
            );
            return Err(at.violation(Invariant::S2, details));
        }
        let changed = ChangedItems::between(&last.cluster_state, &cluster_state);
        if self.entries.len() == MAX_EVENTS {
            self.entries.pop_front();
        }
        self.entries.push_back(CommittedEvent {
            logged: Some(logged.clone()),
            cluster_state,
            first_voter: at.name.clone(),
            time: at.time,
            changed,
        });
        Ok(true)
    }

    /// Drops events before `index`, except for the last `MIN_EVENTS`.
    pub fn drop_before(&mut self, index: Index) {
        while self.entries.len() > MIN_EVENTS
            && self
                .entries
                .front()
                .is_some_and(|first| first.cluster_state.position().index < index)
        {
            self.entries.pop_front();
        }
    }
}

#[cfg(test)]
mod tests {
    use hivemind_core::wire::event::{Event, LeaveReason};

    use super::*;
    use crate::checkers::test_history::{at, history, join, name};

    #[test]
    fn a_voter_that_skips_an_event_is_found() {
        let mut history = history(3);
        let position = history.last().expect("begun").cluster_state.position();
        let violation = history
            .commit(at(&name("voter2")), position, &join(5))
            .expect_err("event 3 is missing");
        assert_eq!(violation.invariant, Invariant::S3);
    }

    #[test]
    fn an_event_that_contradicts_the_cluster_state_is_found() {
        let mut history = history(3);
        let position = history.last().expect("begun").cluster_state.position();
        let twice = LogEvent {
            index: Index(3),
            ..join(3)
        };
        let violation = history
            .commit(at(&name("voter2")), position, &twice)
            .expect_err("member 3 has joined already");
        assert_eq!(violation.invariant, Invariant::S1);
    }

    #[test]
    fn old_events_are_dropped_except_for_the_most_recent_ones() {
        let mut long = history(MIN_EVENTS as u64 + 100);
        long.drop_before(Index(20));
        assert!(long.at(Index(19)).is_none() && long.at(Index(20)).is_some());
        long.drop_before(Index(MIN_EVENTS as u64 + 99));
        assert_eq!(long.entries.len(), MIN_EVENTS);
    }

    #[test]
    fn an_event_lists_the_members_and_neighborhoods_that_it_changed() {
        let history = history(3);
        let changed = &history.last().expect("begun").changed;
        assert_eq!(
            *changed,
            ChangedItems {
                members: vec![NodeId::new(1, 3)],
                neighborhoods: vec![NeighborhoodId(0)]
            }
        );
    }

    #[test]
    fn events_are_found_by_index() {
        let history = history(4);
        assert_eq!(
            history
                .at(Index(2))
                .expect("in the window")
                .cluster_state
                .members()
                .len(),
            3
        );
        assert!(history.at(Index(9)).is_none());
    }

    #[test]
    fn the_key_of_a_former_member_is_known() {
        let mut history = history(3);
        let key = history.key_of(NodeId::new(1, 3));
        let last = &history.last().expect("begun").cluster_state;
        let event = Event::Left {
            node: NodeId::new(1, 3),
            reason: LeaveReason::Requested,
            listed: vec![],
        };
        let gone = LogEvent::new(last.position().index.next(), Default::default(), &event);
        let mut after = last.clone();
        after.apply(&gone).expect("it fits");
        history
            .commit(at(&name("voter1")), after.position(), &gone)
            .expect("it follows");
        assert!(
            key.is_some()
                && history
                    .last()
                    .expect("begun")
                    .cluster_state
                    .member(NodeId::new(1, 3))
                    .is_none()
        );
        assert_eq!(history.key_of(NodeId::new(1, 3)), key);
    }
}
