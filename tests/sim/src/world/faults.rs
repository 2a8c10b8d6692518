//! Causes faults at nodes and links. The caller decides when; only details are drawn here.

mod copies;

use std::time::Duration;

use bytes::Bytes;
use hivemind_core::frame::{Channel, Header};
use hivemind_core::ids::{GroupId, NodeId, Position};
use hivemind_core::machine::Status;
use hivemind_core::message::{ConfigsMessage, EventsMessage, MembershipMessage};
use hivemind_core::time::Time;
use hivemind_core::{NodeFrame, NodeMessage};

use super::{SimEvent, World};
use crate::byzantine_member::ByzantineMember;
use crate::checkers::{Invariant, Liveness, STABLE_PERIOD, Violation};
use crate::clock::SimClock;
use crate::incidents::Incident;
use crate::link_faults::NodeSet;
use crate::network::{Recipient, Slot};
use crate::node::{NodeKind, SimNode};
use crate::traffic::read_frame_kind;

/// Extra silence that other nodes may observe, because their probes and the responses take time.
const PROBE_LATENCY: Duration = Duration::from_millis(500);
/// Interval between the frames of a flood.
const FLOOD_INTERVAL: Duration = Duration::from_micros(500);

/// In which directions the links between two groups of nodes are cut.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CutDirection {
    /// In both directions.
    TwoWay,
    /// Only from the first group to the second.
    OneWay,
}

impl World {
    /// Isolates a node from all others.
    pub fn isolate(&mut self, slot: Slot) {
        self.network.isolate(slot);
        self.trace.add_word(u64::from(slot.0) << 8 | 3);
    }

    /// Cuts all links between two groups of nodes, but none within a group.
    pub fn cut_links(&mut self, one: &[Slot], other: &[Slot], how: CutDirection) {
        self.network.cut(NodeSet::of(one), NodeSet::of(other));
        match how {
            CutDirection::TwoWay => self.network.cut(NodeSet::of(other), NodeSet::of(one)),
            CutDirection::OneWay => {}
        }
        self.trace
            .add_word((one.len() as u64) << 32 | (other.len() as u64) << 8 | 6);
    }

    /// Loses `loss_ppm` parts per million of the packets that these nodes send, in addition to the
    /// general loss.
    pub fn add_loss(&mut self, from: &[Slot], loss_ppm: u32) {
        self.network
            .add_loss(NodeSet::of(from), NodeSet::All, loss_ppm);
        self.trace.add_word((from.len() as u64) << 8 | 7);
    }

    /// Holds the packets from one node to another for `length`. None is lost.
    pub fn hold_link(&mut self, from: Slot, to: Slot, length: Duration) {
        self.incidents.count(Incident::HeldLink);
        self.network.hold(from, to, self.now + length);
        self.trace
            .add_word(u64::from(from.0) << 32 | u64::from(to.0) << 8 | 15);
    }

    /// Counts a partition, which may consist of several cuts.
    pub fn count_partition(&mut self) {
        self.incidents.count(Incident::Partition);
    }

    /// Ends all link faults.
    pub fn heal(&mut self) {
        self.network.heal(self.now);
        self.report_healed_links();
        self.trace.add_word(4);
    }

    /// Stops general loss, duplicates and late packets. Clocks, disks and process delays stay as
    /// they are.
    pub fn stop_link_faults(&mut self) {
        self.profile = self.profile.without_faults();
        self.network.set_profile(self.profile.clone());
    }

    /// Makes a process handle each input `by` later, for `length`.
    pub fn slow_process(&mut self, slot: Slot, by: Duration, length: Duration) {
        let until = self.now + length;
        self.nodes[slot.index()].delay.slow_down(by, until);
        self.record_slowdown(slot, by, until);
    }

    /// Makes a process run in bursts of `burst` with pauses of `pause_length`, for `length`.
    pub fn starve_process(
        &mut self,
        slot: Slot,
        burst: Duration,
        pause_length: Duration,
        length: Duration,
    ) {
        let until = self.now + length;
        self.nodes[slot.index()]
            .delay
            .starve(self.now, until, burst, pause_length);
        self.record_slowdown(slot, pause_length, until);
    }

    /// Pauses a process.
    pub fn pause_process(&mut self, slot: Slot, length: Duration) {
        let until = self.now + length;
        self.nodes[slot.index()].delay.pause(until);
        self.record_slowdown(slot, length, until);
    }

    /// Ends all delays of a process. Inputs that were deferred keep their time.
    pub fn end_process_delays(&mut self, slot: Slot) {
        self.nodes[slot.index()].delay.recover();
    }

    fn record_slowdown(&mut self, slot: Slot, pause_length: Duration, until: Time) {
        self.incidents.count(Incident::SlowProcess);
        self.trace.add_word(u64::from(slot.0) << 8 | 8);
        // A longer silence than the confirmation pings allow looks like a crash to other nodes.
        let membership = &self.shared.settings.membership;
        if pause_length + PROBE_LATENCY >= membership.confirm_interval * membership.confirm_pings {
            let node = &mut self.nodes[slot.index()];
            node.stable_since = node.stable_since.max(until);
        }
    }

    /// Moves the wall clock of a node.
    pub fn jump_clock(&mut self, slot: Slot, by_ms: i64) {
        self.incidents.count(Incident::ClockJump);
        self.nodes[slot.index()].clock.jump(by_ms);
        self.trace.add_word(u64::from(slot.0) << 8 | 9);
    }

    /// Creates the clock of the next node, with a random drift within the profile's limit.
    pub(super) fn draw_clock(&mut self) -> SimClock {
        let max_drift_ppm = u64::from(self.profile.drift_ppm);
        if max_drift_ppm == 0 {
            return SimClock::default();
        }
        let drift = self.fault_rng.below(2 * max_drift_ppm + 1) as i64 - max_drift_ppm as i64;
        SimClock::with_drift(i32::try_from(drift).expect("millionths"))
    }

    /// From now on, no power failure undoes what the caches have now.
    pub fn write_back_caches(&mut self) {
        self.nodes
            .iter_mut()
            .for_each(|node| node.disk.write_back_cache());
    }

    /// Like [`World::kill`], but if the crash destroys the cache, its spare file survives.
    pub fn kill_with_intact_spare(&mut self, slot: Slot) {
        let spare = self.nodes[slot.index()].disk.cache.clone();
        self.kill(slot);
        let cache = &mut self.nodes[slot.index()].disk.cache;
        if cache.is_empty() {
            *cache = spare;
        }
    }

    /// Like [`World::kill`], and both files of the cache are lost for certain.
    pub fn kill_and_lose_cache(&mut self, slot: Slot) {
        self.kill(slot);
        self.nodes[slot.index()].disk.erase_cache();
    }

    pub(super) fn crash_disk(&mut self, slot: Slot) {
        let damage = self.nodes[slot.index()].disk.crash(&mut self.crash_rng);
        self.incidents
            .add(Incident::TornWrite, u64::from(damage.torn));
        self.incidents
            .add(Incident::UnsyncedLoss, u64::from(damage.unsynced > 0));
    }

    /// Erases the disk of a stopped node. Does nothing if a process runs.
    pub fn erase_disk(&mut self, slot: Slot) {
        if self.nodes[slot.index()].process.is_none() {
            self.nodes[slot.index()].disk.erase();
            self.checkers.config_seqs.disk_lost(slot);
            self.checkers.runs.disk_lost(&self.nodes[slot.index()].name);
            self.record_disk_loss(slot);
        }
    }

    /// Erases the Raft data of a stopped node, but not its identity. Does nothing if a process runs
    /// or there is no such data.
    pub fn erase_raft_log(&mut self, slot: Slot) {
        if self.nodes[slot.index()].process.is_none()
            && self.nodes[slot.index()].disk.erase_raft_logs()
        {
            self.record_disk_loss(slot);
        }
    }

    /// Erases the log of one Raft group on a stopped node, as its storage does with a damaged one.
    /// Does nothing if a process runs or there is no such log.
    pub fn erase_log_of_group(&mut self, slot: Slot, group: GroupId) {
        let node = &mut self.nodes[slot.index()];
        if node.process.is_none() && node.disk.erase_log_of_group(group) {
            self.record_disk_loss(slot);
        }
    }

    /// Erases the cache of a stopped node. Does nothing if a process runs.
    pub fn erase_cache(&mut self, slot: Slot) {
        if self.nodes[slot.index()].process.is_none() {
            self.nodes[slot.index()].disk.erase_cache();
            self.record_disk_loss(slot);
        }
    }

    fn record_disk_loss(&mut self, slot: Slot) {
        self.incidents.count(Incident::LostDisk);
        self.trace.add_word(u64::from(slot.0) << 8 | 10);
    }

    /// Takes a backup of a node's disk.
    pub fn back_up_disk(&mut self, slot: Slot) {
        let node = &mut self.nodes[slot.index()];
        node.disk_backup = Some(node.disk.backup().into());
    }

    /// Restores the backup from [`World::back_up_disk`]. Returns false if a process runs or if
    /// there is no backup.
    pub fn restore_disk_backup(&mut self, slot: Slot) -> bool {
        let node = &mut self.nodes[slot.index()];
        if node.process.is_some() {
            return false;
        }
        let Some(old) = node.disk_backup.take() else {
            return false;
        };
        node.overwritten_disk = Some(std::mem::replace(&mut node.disk, *old).into());
        self.checkers.config_seqs.disk_lost(slot);
        self.checkers.runs.disk_lost(&self.nodes[slot.index()].name);
        self.incidents.count(Incident::RestoredDisk);
        self.trace.add_word(u64::from(slot.0) << 8 | 11);
        true
    }

    /// Fills the disk of a node, so that its next write fails, or frees space.
    pub fn set_disk_full(&mut self, slot: Slot, full: bool) {
        self.nodes[slot.index()].disk.set_full(full);
        self.trace.add_word(u64::from(slot.0) << 8 | 12);
    }

    /// Makes a node's disk hang for `length`: no write becomes durable.
    pub fn hang_disk(&mut self, slot: Slot, length: Duration) {
        self.incidents.count(Incident::ImpairedDisk);
        let until = self.now + length;
        self.nodes[slot.index()].disk_hung_until = until;
        self.schedule(until, SimEvent::DiskResumes { slot });
        self.trace.add_word(u64::from(slot.0) << 8 | 16);
    }

    /// Makes each write of a node's disk take `by` longer, for `length`.
    pub fn slow_disk(&mut self, slot: Slot, by: Duration, length: Duration) {
        self.incidents.count(Incident::ImpairedDisk);
        self.nodes[slot.index()].slow_disk = Some((by, self.now + length));
        self.trace.add_word(u64::from(slot.0) << 8 | 17);
    }

    /// Ends all faults of a node's disk.
    pub fn recover_disk(&mut self, slot: Slot) {
        let node = &mut self.nodes[slot.index()];
        node.slow_disk = None;
        node.disk_hung_until = self.now;
        self.resume_hung_writes(slot);
    }

    /// Completes the writes that waited for a hung disk.
    pub(super) fn resume_hung_writes(&mut self, slot: Slot) {
        let node = &mut self.nodes[slot.index()];
        if !node.is_disk_hung(self.now) {
            let hung = std::mem::take(&mut node.hung_writes);
            let boot_count = node.boot_count;
            (0..hung).for_each(|_| {
                self.schedule(self.now, SimEvent::WriteCompletes { slot, boot_count })
            });
        }
    }

    /// Returns the extra time of the next write of a slow disk. Random, because a write that
    /// arrives during another one waits for the next flush.
    pub(super) fn extra_disk_delay(&mut self, slot: Slot) -> Duration {
        match self.nodes[slot.index()].slow_disk {
            Some((by, until)) if self.now < until => by + self.disks_rng.duration_below(by),
            Some(_) | None => Duration::ZERO,
        }
    }

    /// Makes a member Byzantine, or ends that.
    pub fn set_byzantine(&mut self, slot: Slot, is_byzantine: bool) {
        let rng = self.fault_rng.fork();
        self.nodes[slot.index()].byzantine = is_byzantine.then(|| ByzantineMember::new(rng));
        self.trace.add_word(u64::from(slot.0) << 8 | 13);
    }

    /// Returns what a node sends instead of a frame. Without a Byzantine fault, this is the frame
    /// itself.
    pub(super) fn tamper_frames(
        &mut self,
        slot: Slot,
        channel: Channel,
        bytes: Bytes,
    ) -> Vec<Bytes> {
        let node = &mut self.nodes[slot.index()];
        let Some(byzantine) = &mut node.byzantine else {
            return vec![bytes];
        };
        let tampered = byzantine.tamper(&node.keys, channel, bytes);
        self.incidents
            .add(Incident::ForgedFrame, tampered.forged_count);
        tampered.frames
    }

    /// Makes a member send `count` unsolicited frames to another one.
    pub fn flood(&mut self, slot: Slot, to: Slot, count: u32) {
        if slot != to && self.nodes[slot.index()].process.is_some() {
            self.incidents.count(Incident::Flood);
            let boot_count = self.nodes[slot.index()].boot_count;
            self.schedule(
                self.now,
                SimEvent::FloodFrame {
                    slot,
                    boot_count,
                    to,
                    left: count,
                },
            );
        }
    }

    pub(super) fn send_flood_frame(
        &mut self,
        slot: Slot,
        to: Slot,
        left: u32,
    ) -> Result<(), Violation> {
        let node = &self.nodes[slot.index()];
        let (Some(header), Some(position)) = (
            node.last_header,
            node.view().map(|view| view.cluster_state.position()),
        ) else {
            return Ok(());
        };
        let (channel, message) = flood_message(header, position, left);
        let bytes = NodeFrame { header, message }.encode();
        let Some((_, kind)) = read_frame_kind(&bytes) else {
            return Err(self
                .context(slot)
                .violation(Invariant::Sound, "the flood contains an invalid frame"));
        };
        self.traffic.count(kind, channel, bytes.len());
        self.trace.add_word(u64::from(slot.0) << 8 | 14);
        self.transmit(
            slot,
            Recipient {
                slot: to,
                by_key: true,
            },
            channel,
            bytes,
        );
        if left > 1 {
            let boot_count = self.nodes[slot.index()].boot_count;
            self.schedule(
                self.now + FLOOD_INTERVAL,
                SimEvent::FloodFrame {
                    slot,
                    boot_count,
                    to,
                    left: left - 1,
                },
            );
        }
        Ok(())
    }

    /// Learns of a new leader from a frame header.
    pub(super) fn observe_leader(&mut self, header: &Header) {
        if header.leader_heartbeat.term > self.term && header.epoch.generation == self.generation {
            self.incidents
                .add(Incident::LeaderChange, u64::from(self.term > 0));
            self.term = header.leader_heartbeat.term;
            let leader = self.leader_of(self.term);
            self.checkers.availability.leader_changed(leader, self.now);
            self.leader_history
                .extend(leader.map(|leader| (leader, self.now)));
        }
    }

    fn leader_of(&self, term: u64) -> Option<Slot> {
        let status = |node: &SimNode| {
            node.process
                .as_ref()
                .map(|process| process.machine.status())
        };
        let is_current = |status: &Status| {
            status
                .position
                .is_some_and(|position| position.epoch.generation == self.generation)
        };
        let leads = |status: &Status| status.term == term && status.leader == Some(status.node);
        let leads = |node: &&SimNode| {
            status(node).is_some_and(|status| is_current(&status) && leads(&status))
        };
        self.nodes
            .iter()
            .filter(|node| node.kind == NodeKind::Voter)
            .find(leads)
            .map(|node| node.slot)
    }

    /// Returns since when a member has been reachable. The voter in `slot` evicts it because of the
    /// failure reports of `reporters`.
    pub(super) fn liveness(&self, slot: Slot, node: NodeId, reporters: &[NodeId]) -> Liveness {
        let Some(member) = self.nodes.iter().find(|member| member.id() == Some(node)) else {
            return Liveness::NotAlive;
        };
        // With fewer reporters than the rule requires, the eviction is wrong, whatever they could
        // reach.
        let needed = self.required_reporters(slot, member.slot).max(1);
        if reporters.len() < needed {
            return Liveness::AliveSince(member.stable_since);
        }
        // A reporter may have left since its report, because many leaves follow the end of a
        // partition.
        let slot_of = |reporter: &NodeId| {
            self.slots_by_key
                .get(&self.checkers.history.key_of(*reporter)?)
                .copied()
        };
        // The rule requires that `needed` reporters could not reach the member recently. Among the
        // reporters with the latest disconnections, the earliest one decides.
        let mut disconnections: Vec<Time> = reporters
            .iter()
            .filter_map(|reporter| {
                self.network
                    .last_disconnected(member.slot, slot_of(reporter)?, self.now)
            })
            .collect();
        disconnections.sort_unstable_by(|one, other| other.cmp(one));
        let disconnected = disconnections
            .get(needed - 1)
            .copied()
            .unwrap_or(Time::ZERO);
        // The leader also probes the member directly.
        Liveness::AliveSince(
            member
                .stable_since
                .max(disconnected.min(self.last_disturbance_of_leader(member.slot))),
        )
    }

    /// Returns until when a recent leader could not reach a node, or was disturbed itself.
    fn last_disturbance_of_leader(&self, slot: Slot) -> Time {
        let disconnected = |leader: Slot| {
            self.network
                .last_disconnected(slot, leader, self.now)
                .max(Some(self.nodes[leader.index()].stable_since))
        };
        let ends = self
            .leader_history
            .iter()
            .skip(1)
            .map(|(_, begin)| *begin)
            .chain([self.now]);
        let recent = self
            .leader_history
            .iter()
            .zip(ends)
            .filter(|(_, end)| self.now.since(*end) < STABLE_PERIOD);
        // The latest leader may have been busy when its term was first seen.
        let leaders = recent
            .map(|((leader, _), _)| *leader)
            .chain(self.leader_of(self.term));
        leaders.filter_map(disconnected).max().unwrap_or(self.now)
    }
}

/// Returns a message that costs its receiver a response or a check.
fn flood_message(header: Header, position: Position, number: u32) -> (Channel, NodeMessage) {
    match number % 16 {
        0 => (
            Channel::Bulk,
            NodeMessage::Events(EventsMessage::ResyncRequest),
        ),
        1..=3 => (
            Channel::Ordered,
            NodeMessage::Events(EventsMessage::Pull { after: position }),
        ),
        4..=6 => (
            Channel::Ordered,
            NodeMessage::Configs(ConfigsMessage::SeqRequest),
        ),
        7..=9 => (
            Channel::Ordered,
            NodeMessage::Configs(ConfigsMessage::Fetch {
                nodes: vec![header.from],
            }),
        ),
        _ => (
            Channel::Datagram,
            NodeMessage::Membership(MembershipMessage::Ping {
                token: u64::from(number),
            }),
        ),
    }
}
