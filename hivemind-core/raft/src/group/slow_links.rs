//! Adapts the timeouts of a Raft group to what the transport has measured.

use std::time::Duration;

use crate::{Environment as _, RaftGroup, StateMachine};

/// An election timeout lasts at least this many round trips. A new leader must hear its majority
/// within one.
const ROUND_TRIPS_PER_ELECTION: u32 = 2;
/// A follower waits this many round trips for a heartbeat, because the transport may have to repair
/// lost packets.
const ROUND_TRIPS_PER_HEARTBEAT: u32 = 3;
/// A longer round trip to the leader counts as this one.
const MAX_LEADER_ROUND_TRIP: Duration = Duration::from_secs(1);
/// Raft's clock runs at most this many times slower.
const MAX_SLOWDOWN: u32 = 16;

impl<S: StateMachine> RaftGroup<S> {
    /// How many times slower Raft's clock runs on this node, because its nearest majority or its
    /// leader is far away.
    pub(super) fn slowdown(&self, ctx: &S::Context<'_>) -> u32 {
        if !ctx.has_slow_links() {
            return 1;
        }
        let Some(state) = &self.core.state else {
            return 1;
        };
        let mut round_trips: Vec<Duration> = state
            .configuration()
            .incoming
            .iter()
            .map(|voter| ctx.link(*voter).round_trip)
            .collect();
        round_trips.sort_unstable();
        let needed = round_trips
            .get(round_trips.len() / 2)
            .copied()
            .unwrap_or_default()
            * ROUND_TRIPS_PER_ELECTION;
        let to_leader = self
            .core
            .raft
            .leader()
            .map_or(Duration::ZERO, |leader| ctx.link(leader).round_trip);
        let needed = needed.max(to_leader.min(MAX_LEADER_ROUND_TRIP) * ROUND_TRIPS_PER_HEARTBEAT);
        let timeout = ctx.settings().raft.tick
            * u32::try_from(ctx.settings().raft.election_ticks).unwrap_or(u32::MAX);
        (1..MAX_SLOWDOWN)
            .find(|factor| timeout * *factor >= needed)
            .unwrap_or(MAX_SLOWDOWN)
    }

    /// Call this at each timer.
    pub(super) fn advance_clock(&mut self, ctx: &S::Context<'_>) {
        self.skipped_ticks += 1;
        if self.skipped_ticks >= self.slowdown(ctx) {
            self.skipped_ticks = 0;
            self.core.raft.tick();
        } else if self.skipped_ticks == 1 {
            // Only the timeouts may grow: a follower's clock can be faster.
            self.core.raft.send_heartbeats();
        }
    }

    /// On the leader: how long the replication of its proposals has made no progress.
    pub fn idle_time(&self, ctx: &S::Context<'_>) -> Duration {
        let transfers = self
            .core
            .contacts
            .nodes()
            .filter_map(|follower| ctx.link(follower).progress_at);
        // A slow disk is not idle. A write may have to wait for the one before it.
        let disk_time =
            (self.core.raft.write_latency() * 2).min(ctx.settings().raft.proposal_timeout);
        ctx.now()
            .time
            .since(transfers.fold(self.progress_at + disk_time, Ord::max))
    }

    /// No part of a snapshot is overdue while its link carries a large frame.
    pub(super) fn await_large_frames(&mut self, ctx: &S::Context<'_>) {
        let now = ctx.now().time;
        for peer in self
            .core
            .contacts
            .nodes()
            .filter(|peer| ctx.link(*peer).is_busy(now))
        {
            self.core.raft.postpone_transfers(peer, now);
            if self.core.raft.leader() == Some(peer) {
                self.transfer.postpone(now);
            }
        }
    }
}
