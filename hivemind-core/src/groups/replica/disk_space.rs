//! Compares the disks of the voters of a group, so that one which is low on disk space costs no
//! more than one which is off.
//!
//! | a voter | reports its free space each second | effect |
//! |---|---|---|
//! | follows, and uses files or is low on disk space | to the leader | the group may grow by the free space that a majority has |
//! | leads, and is low on disk space | to the other voters | one with clearly more free space [asks for leadership](super::leader_moves) |
//!
//! Leadership only moves to more free space, so it comes to rest. Reports never change how a
//! command is applied, so losing one is safe.

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_membership::context::Context;
use hivemind_raft::{Configuration, LocalStorage as _, RaftGroup, StateMachine};
use hivemind_records::store::{DISK_RESERVE, Files};
use hivemind_types::SmallMap;

use crate::groups::ReplicatedData;
use crate::groups::state::replicated_state::ReplicatedState;
use crate::ids::{GroupId, NodeId};
use crate::injected_bug::InjectedBug;
use crate::node_message::PeerMessage;
use crate::time::Time;

const REPORT_INTERVAL: Duration = Duration::from_secs(1);
/// A report counts for this long.
const REPORT_LIFETIME: Duration = Duration::from_secs(10);
/// The time that a change of the leader may take.
const HANDOVER_TIME: Duration = Duration::from_secs(2);
/// The limits of the difference from which a disk has clearly more free space than another, in
/// bytes.
const MIN_MARGIN: u64 = 1 << 20;
const MAX_MARGIN: u64 = 32 << 20;

/// The [`Files::room`] of a voter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct FreeSpace(i64);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Level {
    #[default]
    Ample,
    /// Large streams must stop.
    Short,
    /// Only deletions are possible.
    Full,
}

impl FreeSpace {
    const UNLIMITED: FreeSpace = FreeSpace(i64::MAX);
    const FULL: FreeSpace = FreeSpace(-(DISK_RESERVE as i64));
    const NO_DISK: FreeSpace = FreeSpace(i64::MIN);

    /// The bytes that are left until the disk counts as full.
    fn left(self) -> u64 {
        if self == FreeSpace::NO_DISK {
            DISK_RESERVE
        } else {
            DISK_RESERVE.saturating_add_signed(self.0)
        }
    }

    fn level(self) -> Level {
        match self.left() {
            0 => Level::Full,
            1..DISK_RESERVE => Level::Short,
            DISK_RESERVE.. => Level::Ample,
        }
    }

    /// Voters measure at different times, so equal disks differ a little.
    fn is_clearly_above(self, other: FreeSpace) -> bool {
        self.left().saturating_sub(other.left()) > other.left().clamp(MIN_MARGIN, MAX_MARGIN)
    }

    fn should_replace(self, leader: FreeSpace) -> bool {
        leader.level() != Level::Ample && self.is_clearly_above(leader)
    }
}

/// What the last report of this node was about. A change is reported at once.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct Situation {
    leader: Option<NodeId>,
    level: Level,
}

pub(super) struct DiskSpace {
    own: FreeSpace,
    situation: Situation,
    changed_at: Time,
    reported_at: Time,
    /// The last report of each other voter or learner.
    reports: SmallMap<NodeId, (FreeSpace, Time)>,
}

fn other_voters<D: ReplicatedData>(group: &RaftGroup<ReplicatedState<D>>) -> BTreeSet<NodeId> {
    let mut voters = group
        .state()
        .map(|state| state.configuration().incoming)
        .unwrap_or_default();
    voters.remove(&group.node());
    voters
}

impl DiskSpace {
    pub(super) fn new() -> Self {
        DiskSpace {
            own: FreeSpace::UNLIMITED,
            situation: Situation::default(),
            changed_at: Time::ZERO,
            reported_at: Time::ZERO,
            reports: SmallMap::new(),
        }
    }

    /// Notes the free space of this node. A leader that cannot write its files has none, whatever
    /// the cause.
    pub(super) fn measure<D: ReplicatedData>(
        &mut self,
        group: &RaftGroup<ReplicatedState<D>>,
        files: Option<&dyn Files>,
        is_disk_full: bool,
    ) {
        let has_failed = group.is_leader()
            && group
                .state()
                .and_then(ReplicatedState::file_backed)
                .is_some_and(|data| data.failure().is_some());
        self.own = if is_disk_full || has_failed {
            FreeSpace::FULL
        } else {
            files.map_or(FreeSpace::UNLIMITED, |files| FreeSpace(files.room()))
        };
    }

    /// Sends the reports that are due, and forgets old ones. Call this at each tick.
    pub(super) fn report<D: ReplicatedData>(
        &mut self,
        id: GroupId,
        group: &RaftGroup<ReplicatedState<D>>,
        ctx: &mut Context<'_>,
    ) {
        let now = ctx.now.time;
        self.reports
            .retain(|_, (_, at)| now.since(*at) < REPORT_LIFETIME);
        let before = std::mem::replace(
            &mut self.situation,
            Situation {
                leader: group.leader(),
                level: self.own.level(),
            },
        );
        if before != self.situation {
            self.changed_at = now;
        }
        let Some(leader) = group.leader() else { return };

        // The end of a shortage is reported too.
        let was_or_is_short = before.level != Level::Ample || self.situation.level != Level::Ample;
        let is_about_shortage =
            was_or_is_short && !ctx.settings.has_bug(InjectedBug::ShortVoterStopsWrites);
        let is_due = now.since(self.reported_at) >= REPORT_INTERVAL
            || (is_about_shortage && before != self.situation);
        if !is_due || (group.is_leader() && !is_about_shortage) {
            return;
        }
        self.reported_at = now;
        let report = PeerMessage::Room(self.own.0);
        if group.is_leader() {
            for voter in other_voters(group) {
                report.send(id, voter, ctx);
            }
        } else if is_about_shortage
            || group
                .state()
                .is_some_and(|state| !state.file_ids().is_empty())
        {
            report.send(id, leader, ctx);
        }
    }

    pub(super) fn on_report(&mut self, from: NodeId, bytes: i64, now: Time) {
        self.reports.insert(from, (FreeSpace(bytes), now));
    }

    fn free_space_of(&self, other: NodeId) -> FreeSpace {
        self.reports
            .get(&other)
            .map_or(FreeSpace::UNLIMITED, |(free_space, _)| *free_space)
    }

    /// `Greater` if this node should replace the leader because of its free space, and `Less` if it
    /// would be replaced again.
    pub(super) fn compare_with(&self, leader: NodeId) -> Ordering {
        let of_leader = self.free_space_of(leader);
        if self.own.should_replace(of_leader) {
            Ordering::Greater
        } else if of_leader.should_replace(self.own) {
            Ordering::Less
        } else {
            Ordering::Equal
        }
    }

    /// Whether this leader has just run low on disk space, and another voter may take over in a
    /// moment.
    pub(super) fn awaits_successor<D: ReplicatedData>(
        &self,
        group: &RaftGroup<ReplicatedState<D>>,
        ctx: &Context<'_>,
    ) -> bool {
        if self.own.level() == Level::Ample
            || !self.has_just_changed(group, ctx)
            || ctx.settings.has_bug(InjectedBug::ShortVoterStopsWrites)
        {
            return false;
        }
        other_voters(group)
            .intersection(&group.reachable_nodes(ctx))
            .any(|voter| self.free_space_of(*voter).should_replace(self.own))
    }

    fn has_just_changed<D: ReplicatedData>(
        &self,
        group: &RaftGroup<ReplicatedState<D>>,
        ctx: &Context<'_>,
    ) -> bool {
        let present = Situation {
            leader: group.leader(),
            level: self.own.level(),
        };
        present != self.situation || ctx.now.time.since(self.changed_at) < HANDOVER_TIME
    }

    /// The free space of the other voters that this leader needs for a majority, in bytes.
    pub(super) fn free_space_of_others<D: ReplicatedData>(
        &self,
        group: &RaftGroup<ReplicatedState<D>>,
        ctx: &Context<'_>,
    ) -> i64 {
        let least = self
            .reports
            .values()
            .map(|(free_space, _)| *free_space)
            .min()
            .unwrap_or(FreeSpace::UNLIMITED);
        if least == FreeSpace::UNLIMITED || !group.is_leader() {
            return FreeSpace::UNLIMITED.0;
        }
        // A voter without a disk keeps all records in memory, and cannot stop when that is full.
        if least == FreeSpace::NO_DISK || ctx.settings.has_bug(InjectedBug::ShortVoterStopsWrites) {
            return least.0;
        }
        let Some(configuration) = group.state().map(ReplicatedState::configuration) else {
            return least.0;
        };
        let mut running = group.reachable_nodes(ctx);
        // A new leader has not heard all voters yet.
        if self.has_just_changed(group, ctx) {
            running.extend(&configuration.incoming);
        }
        self.free_space_of_majority(&configuration, &running).0
    }

    /// The most free space that each voter of a running majority has. Without a majority, it is not
    /// the free space that stops writes.
    fn free_space_of_majority(
        &self,
        configuration: &Configuration,
        running: &BTreeSet<NodeId>,
    ) -> FreeSpace {
        let nodes_with = |free_space: FreeSpace| {
            running
                .iter()
                .copied()
                .filter(|node| self.free_space_of(*node) >= free_space)
                .collect()
        };
        let free_spaces = running.iter().map(|node| self.free_space_of(*node));
        free_spaces
            .filter(|free_space| configuration.has_quorum(&nodes_with(*free_space)))
            .max()
            .unwrap_or(FreeSpace::UNLIMITED)
    }

    /// The nodes whose disks limit the group. It lists all that are about as full, so that the list
    /// rarely changes.
    pub(super) fn limiting_nodes(&self, own: NodeId, free_space_of_others: i64) -> Vec<NodeId> {
        let limit = self.own.min(FreeSpace(free_space_of_others));
        if limit == FreeSpace::UNLIMITED {
            return Vec::new();
        }
        let free_spaces = self
            .reports
            .iter()
            .map(|(node, (free_space, _))| (*node, *free_space))
            .chain([(own, self.own)]);
        free_spaces
            .filter(|(_, free_space)| !free_space.is_clearly_above(limit))
            .map(|(node, _)| node)
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use hivemind_membership::fixture::id;

    use super::*;

    #[test]
    fn a_voter_with_any_space_limits_a_group_no_more_than_one_that_is_off() {
        let mut configuration = Configuration::of_voters((1..=5).map(id).collect());
        configuration.learners.insert(id(6));
        let mut disks = DiskSpace::new();
        for (node, bytes) in [(2, 20), (3, 30), (4, 40), (6, 60)] {
            disks.on_report(id(node), bytes, Time::ZERO);
        }
        assert_eq!(
            disks.free_space_of_majority(&configuration, &[1, 2, 3, 4, 6].map(id).into()),
            FreeSpace(30)
        );
        for (of_fifth, expected) in [(FreeSpace::FULL.0, 30), (35, 35), (50, 40)] {
            disks.on_report(id(5), of_fifth, Time::ZERO);
            assert_eq!(
                disks.free_space_of_majority(&configuration, &(1..=6).map(id).collect()),
                FreeSpace(expected)
            );
        }
    }

    #[test]
    fn only_clearly_more_space_replaces_a_leader_and_only_one_that_is_short() {
        let with_mib = |left: i64| FreeSpace(FreeSpace::FULL.0 + (left << 20));
        for (leader, too_little, enough) in [(-5, 1, 2), (10, 20, 21), (255, 287, 288)] {
            assert!(!with_mib(too_little).should_replace(with_mib(leader)));
            assert!(with_mib(enough).should_replace(with_mib(leader)));
        }
        assert!(!FreeSpace::UNLIMITED.should_replace(with_mib(256)));
        assert!(!FreeSpace::UNLIMITED.should_replace(FreeSpace::NO_DISK));
    }
}
