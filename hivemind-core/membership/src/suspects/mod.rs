//! Tells the subscribers which members await their removal, so that routing need not wait for it.
//!
//! The leader removes failed members slowly, because a removal is lasting. A subscriber probes only
//! its own neighbors, so it would route to a dead rack for minutes. Each voter therefore sends it
//! the *suspects*: the members that others report as failed. The subscriber probes the ports of
//! their instances, and skips each instance whose port is closed.
//!
//! A list alone takes no instance out of rotation. So it needs no quorum, and a false alarm costs
//! only probes. The voters work independently, and a subscriber uses the union of their lists, which
//! survives the failure of a voter.
//!
//! | module | runs on | job |
//! |---|---|---|
//! | `reports` | voters | finds the suspects in the failure reports |
//! | `sender` | voters | sends the list at a bounded rate |

mod reports;
mod sender;

use std::collections::BTreeSet;

use hivemind_types::SmallMap;
use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::NodeId;
use hivemind_types::time::Time;
use imbl::OrdSet;

use self::reports::Reports;
use self::sender::Sender;
use crate::context::Context;
use crate::protocol::message::FailureReport;
use crate::protocol::node_message::SuspectList;

/// What this node knows about members that are reported as failed, but not removed yet.
#[derive(Debug, Default)]
pub struct Suspects {
    reports: Reports,
    sender: Sender,
    /// The last list of each voter.
    received: SmallMap<NodeId, ReceivedList>,
}

#[derive(Debug)]
struct ReceivedList {
    members: Vec<NodeId>,
    expires_at: Time,
}

impl Suspects {
    /// Handles a failure report, which may be this node's own.
    pub fn handle_report(
        &mut self,
        reporter: NodeId,
        report: &FailureReport,
        state: &ClusterState,
        ctx: &Context<'_>,
    ) {
        if state.is_voter(ctx.node) {
            self.reports.add(reporter, report, state, ctx);
        }
    }

    /// Handles a frame of any kind, which shows that its sender runs.
    pub fn record_frame(&mut self, sender: NodeId, now: Time) {
        self.reports.record_frame(sender, now);
    }

    /// Handles the list of a voter. Any other sender is ignored: it may be at another event.
    pub fn handle_list(
        &mut self,
        sender: NodeId,
        list: SuspectList,
        state: &ClusterState,
        now: Time,
    ) {
        if state.is_voter(sender) {
            let received = ReceivedList {
                members: list.members,
                expires_at: now + list.ttl,
            };
            self.received.insert(sender, received);
        }
    }

    /// Does what is due. Call this once per `leader_heartbeat_interval` on a member.
    ///
    /// `unreported` are the members of silent neighborhoods, where no neighbor is left to report.
    pub fn tick(&mut self, unreported: Vec<NodeId>, state: &ClusterState, ctx: &mut Context<'_>) {
        self.received
            .retain(|voter, list| state.is_voter(*voter) && list.expires_at > ctx.now.time);
        if !state.is_voter(ctx.node) {
            self.reports = Reports::default();
            self.sender = Sender::default();
            return;
        }
        self.reports.expire(state, ctx);

        let mut suspects = BTreeSet::from_iter(unreported);
        suspects.retain(|node| can_be_suspect(*node, state));
        suspects.extend(self.reports.credible(state));
        self.sender.tick(suspects, state, ctx);
    }

    /// On a subscriber: the members whose ports it should probe.
    pub fn to_probe(&self, own: NodeId, state: &ClusterState) -> OrdSet<NodeId> {
        let listed = self.received.values().flat_map(|list| &list.members);
        listed
            .copied()
            .filter(|node| *node != own && can_be_suspect(*node, state))
            .collect()
    }

    /// On a voter: the members that neither the leader nor most voters reach, each with the time of
    /// the first report. They are down for an operator, even if the leader does not dare to remove
    /// them.
    pub fn lost_by_quorum<'a>(
        &'a self,
        leader: NodeId,
        state: &'a ClusterState,
    ) -> impl Iterator<Item = (NodeId, Time)> {
        self.reports.lost_by_quorum(leader, state)
    }
}

/// Readers already know of a failure or a restart that an event has announced. Probes of a ship
/// would cross its link.
fn can_be_suspect(node: NodeId, state: &ClusterState) -> bool {
    state.is_member(node)
        && !state.has_failed(node)
        && state.restarting_until(node).is_none()
        && !state.is_aboard(node)
}

/// Whether two members probe each other with SWIM.
fn are_neighbors(one: NodeId, other: NodeId, state: &ClusterState) -> bool {
    let has_both = state
        .neighborhood_of(one)
        .is_some_and(|(_, home)| home.members.contains(&other));
    has_both && !state.is_behind_nat(one) && !state.is_behind_nat(other)
}
