//! Compares the disks of the voters of a group, so that one which is short of room costs no more
//! than one which is off.
//!
//! | a voter | reports its room each second | effect |
//! |---|---|---|
//! | follows, and uses files or is short of room | to the leader | the group may grow by the room that a majority has |
//! | leads, and is short of room | to the other voters | one with clearly more room [asks for leadership](super::leader_moves) |
//!
//! Leadership only moves to more room, so it comes to rest. Reports never change how a command is
//! applied, so losing one is safe.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_raft::{Configuration, LocalStorage as _, RaftGroup, StateMachine};
use hivemind_records::store::{DISK_RESERVE, Files};

use super::AccessRules;
use super::ReplicatedData;
use super::replicated_state::ReplicatedState;
use crate::context::Context;
use crate::ids::{GroupId, NodeId};
use crate::injected_bug::InjectedBug;
use crate::node_message::PeerMessage;
use crate::time::Time;
use crate::wire::feature::{RECORDS_3, SITES};

const REPORT_INTERVAL: Duration = Duration::from_secs(1);
/// A report counts for this long.
const REPORT_LIFETIME: Duration = Duration::from_secs(10);
/// The time that a change of the leader may take.
const HANDOVER_TIME: Duration = Duration::from_secs(2);
/// The limits of the difference from which a disk has clearly more room than another, in bytes.
const MIN_MARGIN: u64 = 1 << 20;
const MAX_MARGIN: u64 = 32 << 20;

/// The [`Files::room`] of a voter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Room(i64);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Level {
    #[default]
    Ample,
    /// Large streams must stop.
    Short,
    /// Only deletions are possible.
    Full,
}

impl Room {
    const UNLIMITED: Room = Room(i64::MAX);
    const FULL: Room = Room(-(DISK_RESERVE as i64));
    const NO_DISK: Room = Room(i64::MIN);

    /// The bytes that are left until the disk counts as full.
    fn left(self) -> u64 {
        if self == Room::NO_DISK {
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
    fn is_clearly_above(self, other: Room) -> bool {
        self.left().saturating_sub(other.left()) > other.left().clamp(MIN_MARGIN, MAX_MARGIN)
    }

    fn should_replace(self, leader: Room) -> bool {
        leader.level() != Level::Ample && self.is_clearly_above(leader)
    }
}

/// What the last report of this node was about. A change is reported at once.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct Situation {
    leader: Option<NodeId>,
    level: Level,
}

pub(super) struct DiskRoom {
    own: Room,
    situation: Situation,
    changed_at: Time,
    reported_at: Time,
    /// The last report of each other voter or learner.
    reports: BTreeMap<NodeId, (Room, Time)>,
}

/// Whether all voters understand the reports of a shortage, and the request for leadership that
/// follows.
fn may_report_shortage(rules: &AccessRules, ctx: &Context<'_>) -> bool {
    rules.has_feature(RECORDS_3)
        && rules.has_feature(SITES)
        && !ctx.settings.has_bug(InjectedBug::ShortVoterStopsWrites)
}

fn other_voters<D: ReplicatedData>(group: &RaftGroup<ReplicatedState<D>>) -> BTreeSet<NodeId> {
    let mut voters = group
        .state()
        .map(|state| state.configuration().incoming)
        .unwrap_or_default();
    voters.remove(&group.node());
    voters
}

impl DiskRoom {
    pub(super) fn new() -> Self {
        DiskRoom {
            own: Room::UNLIMITED,
            situation: Situation::default(),
            changed_at: Time::ZERO,
            reported_at: Time::ZERO,
            reports: BTreeMap::new(),
        }
    }

    /// Notes the room of this node. A leader that cannot write its files has none, whatever the
    /// cause.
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
            Room::FULL
        } else {
            files.map_or(Room::UNLIMITED, |files| Room(files.room()))
        };
    }

    /// Sends the reports that are due, and forgets old ones. Call this at each tick.
    pub(super) fn report<D: ReplicatedData>(
        &mut self,
        id: GroupId,
        group: &RaftGroup<ReplicatedState<D>>,
        rules: &AccessRules,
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
        let is_about_shortage = was_or_is_short && may_report_shortage(rules, ctx);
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
        self.reports.insert(from, (Room(bytes), now));
    }

    fn room_of(&self, other: NodeId) -> Room {
        self.reports
            .get(&other)
            .map_or(Room::UNLIMITED, |(room, _)| *room)
    }

    /// `Greater` if this node should replace the leader because of its room, and `Less` if it would
    /// be replaced again.
    pub(super) fn compare_with(&self, leader: NodeId) -> Ordering {
        let of_leader = self.room_of(leader);
        if self.own.should_replace(of_leader) {
            Ordering::Greater
        } else if of_leader.should_replace(self.own) {
            Ordering::Less
        } else {
            Ordering::Equal
        }
    }

    /// Whether this leader has just run short of room, and another voter may take over in a moment.
    pub(super) fn awaits_successor<D: ReplicatedData>(
        &self,
        group: &RaftGroup<ReplicatedState<D>>,
        rules: &AccessRules,
        ctx: &Context<'_>,
    ) -> bool {
        if self.own.level() == Level::Ample
            || !self.has_just_changed(group, ctx)
            || !may_report_shortage(rules, ctx)
        {
            return false;
        }
        other_voters(group)
            .intersection(&group.reachable_nodes(ctx))
            .any(|voter| self.room_of(*voter).should_replace(self.own))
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

    /// The room of the other voters that this leader needs for a majority, in bytes.
    pub(super) fn room_of_others<D: ReplicatedData>(
        &self,
        group: &RaftGroup<ReplicatedState<D>>,
        ctx: &Context<'_>,
    ) -> i64 {
        let least = self
            .reports
            .values()
            .map(|(room, _)| *room)
            .min()
            .unwrap_or(Room::UNLIMITED);
        if least == Room::UNLIMITED || !group.is_leader() {
            return Room::UNLIMITED.0;
        }
        // A voter without a disk keeps all records in memory, and cannot stop when that is full.
        if least == Room::NO_DISK || ctx.settings.has_bug(InjectedBug::ShortVoterStopsWrites) {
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
        self.room_of_majority(&configuration, &running).0
    }

    /// The most room that each voter of a running majority has. Without a majority, it is not the
    /// room that stops writes.
    fn room_of_majority(&self, configuration: &Configuration, running: &BTreeSet<NodeId>) -> Room {
        let nodes_with = |room: Room| {
            running
                .iter()
                .copied()
                .filter(|node| self.room_of(*node) >= room)
                .collect()
        };
        let rooms = running.iter().map(|node| self.room_of(*node));
        rooms
            .filter(|room| configuration.has_quorum(&nodes_with(*room)))
            .max()
            .unwrap_or(Room::UNLIMITED)
    }

    /// The nodes whose disks limit the group. It lists all that are about as full, so that the list
    /// rarely changes.
    pub(super) fn limiting_nodes(&self, own: NodeId, room_of_others: i64) -> Vec<NodeId> {
        let limit = self.own.min(Room(room_of_others));
        if limit == Room::UNLIMITED {
            return Vec::new();
        }
        let rooms = self
            .reports
            .iter()
            .map(|(node, (room, _))| (*node, *room))
            .chain([(own, self.own)]);
        rooms
            .filter(|(_, room)| !room.is_clearly_above(limit))
            .map(|(node, _)| node)
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::id;

    #[test]
    fn a_voter_with_any_room_limits_a_group_no_more_than_one_that_is_off() {
        let mut configuration = Configuration::of_voters((1..=5).map(id).collect());
        configuration.learners.insert(id(6));
        let mut disks = DiskRoom::new();
        for (node, bytes) in [(2, 20), (3, 30), (4, 40), (6, 60)] {
            disks.on_report(id(node), bytes, Time::ZERO);
        }
        assert_eq!(
            disks.room_of_majority(&configuration, &[1, 2, 3, 4, 6].map(id).into()),
            Room(30)
        );
        for (of_fifth, expected) in [(Room::FULL.0, 30), (35, 35), (50, 40)] {
            disks.on_report(id(5), of_fifth, Time::ZERO);
            assert_eq!(
                disks.room_of_majority(&configuration, &(1..=6).map(id).collect()),
                Room(expected)
            );
        }
    }

    #[test]
    fn only_clearly_more_room_replaces_a_leader_and_only_one_that_is_short() {
        let with_mib = |left: i64| Room(Room::FULL.0 + (left << 20));
        for (leader, too_little, enough) in [(-5, 1, 2), (10, 20, 21), (255, 287, 288)] {
            assert!(!with_mib(too_little).should_replace(with_mib(leader)));
            assert!(with_mib(enough).should_replace(with_mib(leader)));
        }
        assert!(!Room::UNLIMITED.should_replace(with_mib(256)));
        assert!(!Room::UNLIMITED.should_replace(Room::NO_DISK));
    }
}
