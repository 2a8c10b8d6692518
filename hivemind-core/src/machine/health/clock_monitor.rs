//! Compares the wall clock of this node with those of other members. Every frame has the time of
//! its sender.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::ids::NodeId;
use crate::machine::Machine;
use crate::time::{Now, Time, Timestamp};

/// Clocks agree if they differ by at most this much, in milliseconds.
pub(crate) const TOLERANCE_MS: u64 = 60_000;
/// The error of a reading, in milliseconds. A frame has whole seconds, and takes time to arrive.
const READING_ERROR_MS: u64 = 1500;
/// The maximum number of members whose clocks count.
const MAX_PEERS: usize = 16;
/// The time in a frame counts for this long.
const LIFETIME: Duration = Duration::from_secs(30);
/// A clock that shows a time before this one, in 1971, was never set.
const UNSET_BEFORE: Timestamp = Timestamp(365 * 24 * 3600 * 1000);

/// What the clock of another member showed, and when.
#[derive(Clone, Copy, Debug)]
struct Reading {
    wall: Timestamp,
    at: Time,
}

impl Reading {
    /// What that clock shows now.
    fn advanced_to(self, now: Time) -> Timestamp {
        Timestamp(
            self.wall
                .0
                .saturating_add(u64::try_from(now.since(self.at).as_millis()).unwrap_or(u64::MAX)),
        )
    }
}

/// The clocks of the members that recently sent a frame.
#[derive(Debug, Default)]
pub(crate) struct ClockMonitor {
    readings: BTreeMap<NodeId, Reading>,
    /// The median of these clocks. Of two in the middle, the later one.
    median: Option<Reading>,
}

/// The time of most members, even if the clock of this node is wrong. `None` while the node hears
/// too few of them.
pub fn common_time(machine: &Machine, now: Now) -> Option<Timestamp> {
    let members = machine.view()?.cluster_state.member_ids().len();
    let agrees = |clock: Timestamp| clock.0.abs_diff(now.wall.0) <= READING_ERROR_MS;
    let mut clocks: Vec<Timestamp> = machine.clocks.clocks(now.time).collect();
    match clocks[..] {
        [] if members > 1 => return None,
        // Only a third clock shows which of two is wrong.
        [other] if members > 2 && !agrees(other) => return None,
        _ => {}
    }
    clocks.push(now.wall);
    clocks.sort_unstable();
    let median = clocks[clocks.len() / 2];
    Some(if agrees(median) { now.wall } else { median })
}

impl ClockMonitor {
    /// A member sent a frame with this time, in seconds.
    pub(crate) fn on_frame(&mut self, node: NodeId, clock: u32, now: Time) {
        let reading = Reading {
            wall: Timestamp(u64::from(clock) * 1000),
            at: now,
        };
        if let Some(known) = self.readings.get_mut(&node) {
            *known = reading;
        } else if self.readings.len() < MAX_PEERS {
            self.readings.insert(node, reading);
            self.update(now);
        }
    }

    /// Forgets old readings, and determines the median.
    pub(crate) fn update(&mut self, now: Time) {
        self.readings
            .retain(|_, reading| now.since(reading.at) < LIFETIME);
        let mut clocks: Vec<Timestamp> = self.clocks(now).collect();
        clocks.sort_unstable();
        self.median = clocks
            .get(clocks.len() / 2)
            .map(|&wall| Reading { wall, at: now });
    }

    fn clocks(&self, now: Time) -> impl Iterator<Item = Timestamp> {
        self.readings
            .values()
            .map(move |reading| reading.advanced_to(now))
    }

    /// The time for the logs of Raft groups: this node's time, unless most other members are far
    /// behind it. A log clock follows a wall clock that is ahead, so one wrong leader would
    /// otherwise end join tokens, and put its time into all later events and records.
    pub(crate) fn limit(&self, now: Now) -> Now {
        let others = self.median.map(|median| median.advanced_to(now.time));
        Now {
            wall: others
                .filter(|others| now.wall.0.saturating_sub(others.0) > TOLERANCE_MS)
                .unwrap_or(now.wall),
            ..now
        }
    }

    /// The other members whose clocks agree with this node's clock.
    pub(crate) fn agreeing(&self, now: Now) -> impl Iterator<Item = NodeId> {
        let agrees = move |reading: &Reading| {
            reading.advanced_to(now.time).0.abs_diff(now.wall.0) <= TOLERANCE_MS
        };
        self.readings
            .iter()
            .filter(move |(_, reading)| agrees(reading))
            .map(|(node, _)| *node)
    }

    /// The number of other members whose clocks do not agree with this node's clock.
    fn disagreeing(&self, now: Now) -> usize {
        self.readings.len() - self.agreeing(now).count()
    }

    /// Whether the clock of this node is set, and is part of a majority that agrees. `is_alone`:
    /// the cluster has no other member.
    pub(crate) fn is_confirmed(&self, now: Now, is_alone: bool) -> bool {
        let peers = self.readings.len();
        now.wall >= UNSET_BEFORE && (is_alone || (peers > 0 && self.disagreeing(now) * 2 <= peers))
    }

    /// Describes the problem if most other members have another time.
    pub(crate) fn problem(&self, now: Now) -> Option<String> {
        let median = self.median?;
        if self.disagreeing(now) * 2 <= self.readings.len() {
            return None;
        }
        let others = median.advanced_to(now.time);
        let direction = if now.wall > others {
            "ahead of"
        } else {
            "behind"
        };
        Some(format!(
            "the clock of this host is more than a minute {direction} those of most other members; set the clock that is wrong, and check its NTP service"
        ))
    }
}
