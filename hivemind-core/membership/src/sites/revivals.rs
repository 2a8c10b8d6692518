//! Finds the members of this node's site that are marked as failed, but run again. While the site
//! is partitioned, they cannot lift their marks.
//!
//! Such a member is *revived* while it responds to pings. That changes only the view of this node.
//! An evicted host is not a member, so it is never revived. The pings begin when the leader falls
//! silent. For a revived member they go on until its mark is lifted, so the return of the link
//! leaves no gap.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::NodeId;
use hivemind_types::injected_bug::InjectedBug;
use hivemind_types::time::Time;
use hivemind_types::wire::timing::Timing;
use imbl::OrdSet;

use crate::context::Context;

/// The time between two rounds of pings.
const INTERVAL: Duration = Duration::from_millis(500);
/// A round has at most this many silent members, because each occupies a dial of the transport.
const MAX_SILENT: usize = 2;

#[derive(Debug, Default)]
pub(super) struct Revivals {
    /// When each revived member last responded.
    answered_at: BTreeMap<NodeId, Time>,
    misses_leader: bool,
    next_at: Time,
    /// The index of the next one among the silent members, which take turns.
    turn: usize,
}

impl Revivals {
    pub(super) fn members(&self) -> OrdSet<NodeId> {
        self.answered_at.keys().copied().collect()
    }

    pub(super) fn tick(
        &mut self,
        misses_leader: bool,
        state: &ClusterState,
        ctx: &mut Context<'_>,
    ) {
        let own = ctx.node;
        let now = ctx.now.time;
        self.misses_leader = misses_leader;
        self.handle_pong(own, state, ctx);
        let timeout = Timing::of(ctx.settings).down_after + INTERVAL;
        self.answered_at.retain(|node, at| {
            is_marked(*node, own, state) && (now.since(*at) < timeout || ctx.is_late())
        });
        if now < self.next_at {
            return;
        }
        self.next_at = now + INTERVAL;

        let mut targets: Vec<NodeId> = self.answered_at.keys().copied().collect();
        if misses_leader {
            let silent: Vec<NodeId> = state
                .failed()
                .filter(|node| is_marked(*node, own, state) && !targets.contains(node))
                .collect();
            targets.extend(
                silent
                    .iter()
                    .cycle()
                    .skip(self.turn)
                    .take(MAX_SILENT.min(silent.len())),
            );
            self.turn = (self.turn + MAX_SILENT) % silent.len().max(1);
        }
        for node in targets.into_iter().filter(|node| *node != own) {
            ctx.ping(node, 0);
        }
    }

    pub(super) fn handle_pong(&mut self, sender: NodeId, state: &ClusterState, ctx: &Context<'_>) {
        // While there is a leader, the member lifts its mark itself.
        let counts = self.misses_leader || self.answered_at.contains_key(&sender);
        if counts
            && is_marked(sender, ctx.node, state)
            && !ctx.settings.has_bug(InjectedBug::RevivedHostIgnored)
        {
            self.answered_at.insert(sender, ctx.now.time);
        }
    }
}

/// Whether a member is in the site of `own`, and has a mark that counts there.
fn is_marked(node: NodeId, own: NodeId, state: &ClusterState) -> bool {
    state.has_failed_for(node, own)
        && state
            .site_of(node)
            .is_some_and(|site| state.site_of(own) == Some(site))
}
