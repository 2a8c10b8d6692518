//! S1: a view equals the state after applying all committed events up to its position. Positions
//! only grow, except by a resync.
//!
//! A view that follows a verified one is checked only where something changed: in the view itself,
//! or in the committed state since then. These are the complete comparisons: the first view of a
//! process, a view after a resync, and a regular sample.

use hivemind_core::cluster_state::{ClusterState, Scope};
use hivemind_core::ids::{Index, NeighborhoodId, NodeId};
use hivemind_core::view::{View, ViewChanges};

use super::event_history::ChangedItems;
use super::{CheckContext, EventHistory, Invariant, PerSlot, Violation};
use crate::network::Slot;

/// A view is compared completely once in this many events. Nodes take turns, so that they do not
/// all do it at the same event.
const FULL_CHECK_INTERVAL: u64 = 64;

/// The checker of S1. It keeps the last cluster state of each node, which shares structure with the
/// node's own.
#[derive(Debug, Default)]
pub struct ViewChecker {
    last: PerSlot<Option<LastView>>,
}

#[derive(Debug)]
struct LastView {
    cluster_state: ClusterState,
    /// True if it was compared with the committed state and equal.
    is_verified: bool,
}

impl ViewChecker {
    /// Forgets the last view of a node whose process starts or stops.
    pub fn process_started(&mut self, slot: Slot) {
        *self.last.of(slot) = None;
    }

    /// Returns the lowest position of all views. Earlier events are no longer needed.
    pub fn oldest_index(&self) -> Option<Index> {
        self.last
            .0
            .iter()
            .flatten()
            .map(|last| last.cluster_state.position().index)
            .min()
    }

    /// Checks the changed view of a node.
    ///
    /// # Errors
    /// Returns a violation of S1.
    pub fn view_changed(
        &mut self,
        at: CheckContext<'_>,
        history: &EventHistory,
        view: &View,
        changed: &ViewChanges,
    ) -> Result<(), Violation> {
        let position = view.cluster_state.position();
        let last = self.last.of(at.slot);
        if let Some(LastView {
            cluster_state,
            is_verified,
        }) = last
        {
            // The cluster state is replaced as a whole. If position and memory are the same, there
            // is nothing to check.
            if *is_verified
                && cluster_state.position() == position
                && cluster_state.members().ptr_eq(view.cluster_state.members())
            {
                return Ok(());
            }
            if position.index < cluster_state.position().index && !changed.everything {
                let details = format!(
                    "the view went back from {} to {position} without a resync",
                    cluster_state.position()
                );
                return Err(at.violation(Invariant::S1, details));
            }
        }
        let before = last.replace(LastView {
            cluster_state: view.cluster_state.clone(),
            is_verified: false,
        });
        let Some(committed) = history.at(position.index) else {
            if history
                .last()
                .is_some_and(|last| position.index > last.cluster_state.position().index)
            {
                return Err(at.violation(
                    Invariant::S1,
                    format!("the view is at {position}, but no voter has committed that"),
                ));
            }
            // The position is older than the history.
            return Ok(());
        };
        let is_full_check_due =
            position.index.0 % FULL_CHECK_INTERVAL == u64::from(at.slot.0) % FULL_CHECK_INTERVAL;
        let verified =
            before.filter(|before| before.is_verified && !changed.everything && !is_full_check_due);
        let difference = match verified
            .and_then(|before| changed_items(history, &before.cluster_state, &view.cluster_state))
        {
            Some(changed) => difference_in(&changed, &view.cluster_state, &committed.cluster_state),
            None => difference(&view.cluster_state, &committed.cluster_state),
        };
        match difference {
            Some(difference) => {
                let details = format!(
                    "the view at {position} differs from the committed state: {difference}"
                );
                Err(at.violation_with(Invariant::S1, &committed.first_voter, details))
            }
            None => {
                last.as_mut().expect("it was just inserted").is_verified = true;
                Ok(())
            }
        }
    }
}

/// Returns all items that changed between two views of a node, in the views or in the committed
/// state. `None` if the history does not cover that time, or if the scope has changed.
fn changed_items(
    history: &EventHistory,
    before: &ClusterState,
    after: &ClusterState,
) -> Option<ChangedItems> {
    if before.scope() != after.scope() || own_neighborhood(before) != own_neighborhood(after) {
        return None;
    }
    let mut all = ChangedItems::between(before, after);
    for index in before.position().index.0..after.position().index.0 {
        let committed = history.at(Index(index + 1))?;
        all.members.extend(&committed.changed.members);
        all.neighborhoods.extend(&committed.changed.neighborhoods);
    }
    Some(all)
}

/// Returns the neighborhood of a slice, and the event that created it in its present form.
fn own_neighborhood(cluster_state: &ClusterState) -> Option<(NeighborhoodId, Index)> {
    if cluster_state.is_full() {
        return None;
    }
    let (number, neighborhood) = cluster_state.neighborhoods().iter().next()?;
    Some((*number, neighborhood.created))
}

/// Returns the first difference between a view and the committed state within its scope, among the
/// changed items.
fn difference_in(
    changed_items: &ChangedItems,
    found: &ClusterState,
    expected: &ClusterState,
) -> Option<String> {
    let summary = |cluster_state: &ClusterState| {
        let sizes = [
            cluster_state.member_ids().len(),
            cluster_state.raft_members().len(),
            cluster_state.restarting().len(),
            cluster_state.member_lists().len(),
        ];
        (
            cluster_state.cluster(),
            cluster_state.limits(),
            cluster_state.position(),
            cluster_state.floor(),
            cluster_state.neighborhood_count(),
            sizes,
        )
    };
    if summary(found) != summary(expected) {
        return Some(format!("{:?}, not {:?}", summary(found), summary(expected)));
    }
    if found.is_full() && found.members().len() != expected.members().len() {
        return Some(format!(
            "{} members, not {}",
            found.members().len(),
            expected.members().len()
        ));
    }
    let members = changed_items
        .members
        .iter()
        .find_map(|node| difference_of_member(*node, found, expected));
    members.or_else(|| {
        changed_items
            .neighborhoods
            .iter()
            .find_map(|id| difference_of_neighborhood(*id, found, expected))
    })
}

fn difference_of_member(
    node: NodeId,
    found: &ClusterState,
    expected: &ClusterState,
) -> Option<String> {
    let of = |cluster_state: &ClusterState| {
        (
            cluster_state.is_member(node),
            cluster_state.raft_members().get(&node).copied(),
            cluster_state.restarting_until(node),
            cluster_state.is_cut_off(node),
            is_listed(node, cluster_state),
        )
    };
    if of(found) != of(expected) {
        return Some(format!(
            "the status of {node} is {:?}, not {:?}",
            of(found),
            of(expected)
        ));
    }
    let is_in_scope = found.is_full()
        || expected.raft_members().contains_key(&node)
        || is_listed(node, expected)
        || is_local_subscriber(node, found.scope(), expected)
        || own_neighborhood(found)
            .and_then(|(number, _)| expected.neighborhoods().get(&number))
            .is_some_and(|neighborhood| neighborhood.members.contains(&node));
    // The committed state does not have the site of a former member.
    if matches!(found.scope(), Scope::Slice(owner) if !expected.is_member(owner))
        && found.site_of(node).is_some()
    {
        return None;
    }
    let should = if is_in_scope {
        expected.member(node)
    } else {
        None
    };
    if found.member(node) != should {
        return Some(format!(
            "member {node} is {:?}, not {should:?}",
            found.member(node)
        ));
    }
    let member = should?;
    let found_by = [
        found.member_by_name(&member.name),
        found.member_by_key(&member.key),
    ]
    .map(|owner| owner.map(|owner| owner.node));
    (found_by != [Some(node); 2]).then(|| {
        format!(
            "a search for {node} by its name {} and by its key finds {found_by:?}",
            member.name
        )
    })
}

fn is_local_subscriber(node: NodeId, scope: Scope, state: &ClusterState) -> bool {
    let Scope::Slice(owner) = scope else {
        return false;
    };
    state.member(node).is_some_and(|member| {
        member.is_subscriber() && member.site().is_some() && member.site() == state.site_of(owner)
    })
}

fn is_listed(node: NodeId, cluster_state: &ClusterState) -> bool {
    cluster_state
        .member_lists()
        .values()
        .any(|listed| listed.contains(&node))
}

fn difference_of_neighborhood(
    number: NeighborhoodId,
    found: &ClusterState,
    expected: &ClusterState,
) -> Option<String> {
    if !found.is_full() && own_neighborhood(found).is_none_or(|(own, _)| own != number) {
        return None;
    }
    let is = found.neighborhoods().get(&number);
    let should = expected.neighborhoods().get(&number);
    (is != should).then(|| format!("{number:?} is {is:?}, not {should:?}"))
}

/// Returns the first difference between a view and the committed state within its scope.
fn difference(found: &ClusterState, committed: &ClusterState) -> Option<String> {
    let slice = match found.scope() {
        Scope::All => None,
        Scope::Slice(of) if committed.is_member(of) => committed.slice_for(of),
        // The slice of a former member has no neighborhood to compare.
        Scope::Slice(_) if found.member_ids() == committed.member_ids() => return None,
        Scope::Slice(of) => {
            return Some(format!(
                "it is the slice of {of}, which is not a member, and the list of members differs"
            ));
        }
    };
    let expected = slice.as_ref().unwrap_or(committed);
    if found == expected {
        return None;
    }
    if found.position() != expected.position() {
        return Some(format!(
            "position {:?}, not {:?}",
            found.position(),
            expected.position()
        ));
    }
    for (node, member) in expected.members() {
        match found.member(*node) {
            Some(other) if other == member => {}
            Some(other) => return Some(format!("member {node} is {other:?}, not {member:?}")),
            None => return Some(format!("member {node} ({}) is missing", member.name)),
        }
    }
    Some(
        match found
            .members()
            .keys()
            .find(|node| !expected.members().contains_key(*node))
        {
            Some(node) => format!("{node} is not a member, or out of scope"),
            None if found.raft_members() != expected.raft_members() => {
                format!(
                    "voters {:?}, not {:?}",
                    found.raft_members(),
                    expected.raft_members()
                )
            }
            None => "the member ids, neighborhoods, subscriber lists, restarts or the floor differ"
                .to_owned(),
        },
    )
}

#[cfg(test)]
mod tests {
    use hivemind_core::wire::event::{Event, LeaveReason, LogEvent};

    use super::*;
    use crate::checkers::test_history::{at, bootstrap, history, join, member, name, view};

    fn cluster_state(last: u64) -> ClusterState {
        let mut cluster_state = bootstrap();
        (2..=last)
            .for_each(|counter| drop(cluster_state.apply(&join(counter)).expect("a good event")));
        cluster_state
    }

    #[test]
    fn a_view_that_equals_the_committed_state_passes() {
        let history = history(4);
        let node = name("web1");
        let mut views = ViewChecker::default();
        for last in 2..=4 {
            views
                .view_changed(
                    at(&node),
                    &history,
                    &view(cluster_state(last)),
                    &ViewChanges::default(),
                )
                .expect("equal to the committed state");
        }
    }

    #[test]
    fn a_wrong_event_after_a_verified_view_is_found_among_the_changed_items() {
        let history = history(4);
        let node = name("web1");
        let mut views = ViewChecker::default();
        views
            .view_changed(
                at(&node),
                &history,
                &view(cluster_state(3)),
                &ViewChanges::default(),
            )
            .expect("equal to the committed state");
        let mut other = cluster_state(3);
        other
            .apply(&LogEvent {
                index: Index(3),
                ..join(9)
            })
            .expect("the event fits");
        let violation = views
            .view_changed(at(&node), &history, &view(other), &ViewChanges::default())
            .expect_err("different from the committed state");
        assert_eq!(violation.invariant, Invariant::S1);
        let left = Event::Left {
            node: NodeId::new(1, 2),
            reason: LeaveReason::Requested,
            listed: Vec::new(),
        };
        let mut without = ViewChecker::default();
        without
            .view_changed(
                at(&node),
                &history,
                &view(cluster_state(4)),
                &ViewChanges::default(),
            )
            .expect("equal to the committed state");
        let mut missing = cluster_state(4);
        missing
            .apply(&LogEvent::new(Index(4), Default::default(), &left))
            .expect("the event fits");
        without
            .view_changed(at(&node), &history, &view(missing), &ViewChanges::default())
            .expect_err("that event was not committed");
    }

    #[test]
    fn a_slice_is_compared_with_the_slice_of_the_committed_state() {
        let node = name("web1");
        let mut history = history(4);
        let mut whole = cluster_state(4);
        let mut views = ViewChecker::default();
        let mut slice = whole.slice_for(NodeId::new(1, 2)).expect("a member");
        views
            .view_changed(
                at(&node),
                &history,
                &view(slice.clone()),
                &ViewChanges::default(),
            )
            .expect("equal to the slice");
        let split = Event::Split {
            from: NeighborhoodId(0),
            into: NeighborhoodId(1),
            moved: vec![NodeId::new(1, 3), NodeId::new(1, 4)],
        };
        let elsewhere = Event::Joined {
            member: member(5),
            neighborhood: NeighborhoodId(1),
            supersedes: None,
            listed: Vec::new(),
        };
        let here = Event::Joined {
            member: member(6),
            neighborhood: NeighborhoodId(0),
            supersedes: None,
            listed: Vec::new(),
        };
        for (index, event) in (4..).zip([&split, &elsewhere, &here]) {
            let logged = LogEvent::new(Index(index), Default::default(), event);
            whole.apply(&logged).expect("the event fits");
            slice.apply(&logged).expect("the event fits");
            history
                .commit(at(&node), whole.position(), &logged)
                .expect("a good history");
            views
                .view_changed(
                    at(&node),
                    &history,
                    &view(slice.clone()),
                    &ViewChanges::default(),
                )
                .expect("equal to the slice of the committed state");
        }
        assert!(
            slice.member(NodeId::new(1, 5)).is_none() && slice.member(NodeId::new(1, 6)).is_some()
        );
        let gone = LogEvent::new(
            Index(7),
            Default::default(),
            &Event::Left {
                node: NodeId::new(1, 5),
                reason: LeaveReason::Requested,
                listed: Vec::new(),
            },
        );
        let other = LogEvent::new(
            Index(7),
            Default::default(),
            &Event::Left {
                node: NodeId::new(1, 4),
                reason: LeaveReason::Requested,
                listed: Vec::new(),
            },
        );
        whole.apply(&gone).expect("the event fits");
        slice.apply(&other).expect("the event fits");
        history
            .commit(at(&node), whole.position(), &gone)
            .expect("a good history");
        let violation = views
            .view_changed(at(&node), &history, &view(slice), &ViewChanges::default())
            .expect_err("another one is gone");
        assert_eq!(violation.invariant, Invariant::S1);
    }

    #[test]
    fn a_first_view_older_than_the_history_is_compared_completely_later() {
        let history = history(3);
        let node = name("web1");
        let mut late = EventHistory::default();
        late.begin(
            history.last().expect("begun").cluster_state.clone(),
            at(&node),
        );
        let mut views = ViewChecker::default();
        views
            .view_changed(
                at(&node),
                &late,
                &view(cluster_state(2)),
                &ViewChanges::default(),
            )
            .expect("too old to be checked");
        let mut other = cluster_state(2);
        other
            .apply(&LogEvent {
                index: Index(2),
                ..join(9)
            })
            .expect("the event fits");
        views
            .view_changed(at(&node), &late, &view(other), &ViewChanges::default())
            .expect_err("different from the committed state");
    }

    #[test]
    fn a_view_of_other_events_is_found() {
        let history = history(4);
        let node = name("web1");
        let mut other = cluster_state(2);
        other
            .apply(&LogEvent {
                index: Index(2),
                ..join(9)
            })
            .expect("the event fits");
        let violation = ViewChecker::default()
            .view_changed(at(&node), &history, &view(other), &ViewChanges::default())
            .expect_err("different from the committed state");
        assert_eq!(violation.invariant, Invariant::S1);
        assert_eq!(violation.other_node, Some(name("voter1")));
    }

    #[test]
    fn a_view_ahead_of_all_voters_is_found() {
        let history = history(3);
        let node = name("web1");
        let violation = ViewChecker::default()
            .view_changed(
                at(&node),
                &history,
                &view(cluster_state(4)),
                &ViewChanges::default(),
            )
            .expect_err("ahead");
        assert!(
            violation.to_string().contains("no voter has committed"),
            "{violation}"
        );
    }

    #[test]
    fn a_view_that_goes_back_without_a_resync_is_found() {
        let history = history(4);
        let node = name("web1");
        let mut views = ViewChecker::default();
        views
            .view_changed(
                at(&node),
                &history,
                &view(cluster_state(4)),
                &ViewChanges::default(),
            )
            .expect("equal to the committed state");
        let back = view(cluster_state(3));
        views
            .view_changed(at(&node), &history, &back, &ViewChanges::default())
            .expect_err("it went back");
        views
            .view_changed(at(&node), &history, &back, &ViewChanges::everything())
            .expect("a resync replaces the whole view");
    }
}
