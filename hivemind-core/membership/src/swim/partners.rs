//! Limits the time until a neighbor notices a silent host.
//!
//! SWIM probes in a random order, so about one crash in twenty stays unnoticed for three periods or
//! more. In a site, the members of a neighborhood therefore also form pairs. *Partners* exchange a
//! ping if they have not heard each other for about two periods. If both fail together, SWIM finds
//! them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_types::ids::NodeId;
use hivemind_types::time::Time;

use crate::context::Context;

#[derive(Clone, Copy, Debug)]
enum Contact {
    HeardAt(Time),
    PingedSince(Time),
    /// SWIM and the direct probes have taken over.
    Suspected,
}

/// The one or two partners of this node.
#[derive(Debug, Default)]
pub(super) struct Partners(BTreeMap<NodeId, Contact>);

/// The result of [`Partners::check`].
pub(super) struct PartnerCheck {
    /// The partners that have not responded to any ping for a period of SWIM.
    pub(super) suspects: Vec<NodeId>,
    /// The time until the next check.
    pub(super) wait: Duration,
}

impl Partners {
    pub(super) fn record_frame(&mut self, node: NodeId, now: Time) {
        if let Some(contact) = self.0.get_mut(&node) {
            *contact = Contact::HeardAt(now);
        }
    }

    /// Pings the partners that are silent. `peers` are the other members of the neighborhood.
    pub(super) fn check(
        &mut self,
        peers: &BTreeSet<NodeId>,
        ctx: &mut Context<'_>,
    ) -> PartnerCheck {
        let now = ctx.now.time;
        let period = ctx.settings.membership.probe_period;
        let ping_interval = ctx.settings.membership.confirm_interval;
        let quiet_time = period * 9 / 4;

        let former = std::mem::take(&mut self.0);
        for node in partners_of(ctx.node, peers) {
            self.0.insert(
                node,
                former.get(&node).copied().unwrap_or(Contact::HeardAt(now)),
            );
        }

        let mut check = PartnerCheck {
            suspects: Vec::new(),
            wait: quiet_time,
        };
        for (&node, contact) in &mut self.0 {
            let link = ctx.link(node);
            // A missing response would prove nothing.
            if ctx.is_late() || link.is_busy(now) || link.round_trip * 2 > period {
                *contact = Contact::HeardAt(now);
            }
            // One exchange serves both, so the partner with the higher id waits for the ping of the
            // other one.
            let timeout = if ctx.node > node {
                quiet_time + ping_interval / 2
            } else {
                quiet_time
            };
            let first_ping = match *contact {
                Contact::Suspected => continue,
                Contact::HeardAt(time) if now.since(time) < timeout => {
                    check.wait = check.wait.min(timeout - now.since(time));
                    continue;
                }
                Contact::HeardAt(_) => now,
                Contact::PingedSince(time) => time,
            };
            if now.since(first_ping) >= period {
                *contact = Contact::Suspected;
                check.suspects.push(node);
            } else {
                *contact = Contact::PingedSince(first_ping);
                ctx.ping(node, 0);
                check.wait = check
                    .wait
                    .min(ping_interval)
                    .min(period - now.since(first_ping));
            }
        }
        check
    }
}

/// Pairs the first member with the last one, and so on, because hosts that join together often fail
/// together. If the number is odd, the middle one is a second partner of the first.
fn partners_of(own: NodeId, peers: &BTreeSet<NodeId>) -> impl Iterator<Item = NodeId> {
    let count = peers.len() + 1;
    let own_rank = peers.range(..own).count();
    peers.iter().enumerate().filter_map(move |(index, &peer)| {
        let peer_rank = if peer < own { index } else { index + 1 };
        let are_opposite = own_rank + peer_rank == count - 1;
        let are_first_and_middle =
            count % 2 == 1 && own_rank.min(peer_rank) == 0 && own_rank.max(peer_rank) == count / 2;
        (are_opposite || are_first_and_middle).then_some(peer)
    })
}
