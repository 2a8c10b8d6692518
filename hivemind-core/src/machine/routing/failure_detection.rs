//! Tells the subsystems that detect failures who is alive, who is suspected, and who is a neighbor.
//!
//! SWIM probes the neighbors, `sites` watches the links between sites, `suspects` names the hosts
//! whose ports the readers probe, and the control plane decides on removals.

use std::collections::BTreeSet;

use hivemind_membership::admission::RefusedShips;
use hivemind_membership::context::Context;
use hivemind_membership::control::ControlPlane;
use hivemind_membership::events::EventLog;
use hivemind_membership::protocol::message::FailureReport;
use hivemind_membership::sites::Sites;
use hivemind_membership::suspects::Suspects;
use hivemind_membership::swim::Membership;

use crate::cluster_state::ClusterState;
use crate::ids::{NeighborhoodId, NodeId};
use crate::machine::frames::peer_table::PeerTable;
use crate::machine::health::problems::monitor::ProblemMonitor;
use crate::machine::view_builder::ViewBuilder;
use crate::machine::{Machine, Phase};
use crate::node_message::SuspectList;

impl Machine {
    pub(crate) fn failure_detection(&mut self) -> FailureDetection<'_> {
        FailureDetection {
            ctx: context!(self),
            phase: self.phase,
            state: self.event_log.as_ref().map(EventLog::cluster_state),
            control: self.control.as_deref_mut(),
            membership: &mut self.membership,
            sites: &mut self.sites,
            suspects: &mut self.suspects,
            refused_ships: &mut self.refused_ships,
            peers: &mut self.peers,
            problems: &mut self.problems,
            views: &mut self.views,
        }
    }
}

/// All that keeps track of whether other members are alive.
pub(crate) struct FailureDetection<'a> {
    ctx: Context<'a>,
    phase: Phase,
    state: Option<&'a ClusterState>,
    control: Option<&'a mut ControlPlane>,
    membership: &'a mut Membership,
    sites: &'a mut Sites,
    suspects: &'a mut Suspects,
    refused_ships: &'a mut RefusedShips,
    peers: &'a mut PeerTable,
    problems: &'a mut ProblemMonitor,
    views: &'a mut ViewBuilder,
}

impl FailureDetection<'_> {
    /// A member sent a valid frame. Only a response to a ping shows that it also receives frames.
    pub(crate) fn record_frame(&mut self, node: NodeId, is_ping_response: bool) {
        self.problems.on_frame(node);
        self.suspects.record_frame(node, self.ctx.now.time);
        self.record_site_contact(node);
        self.membership
            .record_frame(node, is_ping_response, &mut self.ctx);
        if let Some(control) = &mut self.control {
            control.record_frame(node, is_ping_response, &self.ctx);
        }
    }

    /// A member has sent a frame, or an event shows that it is alive.
    pub(crate) fn record_site_contact(&mut self, node: NodeId) {
        if let Some(state) = self.state {
            self.refused_ships.on_contact(node, state);
            self.sites.record_contact(node, state, &self.ctx);
        }
    }

    /// A report leads to probes of ports, and on the leader to a removal.
    pub(super) fn handle_failure_report(&mut self, reporter: NodeId, report: &FailureReport) {
        if let Some(state) = self.state {
            self.suspects
                .handle_report(reporter, report, state, &self.ctx);
        }
        if let Some(control) = &mut self.control {
            control.handle_failure_report(reporter, report, &mut self.ctx);
        }
    }

    pub(super) fn handle_suspect_list(&mut self, from: NodeId, list: SuspectList) {
        let Some(state) = self.state else { return };
        self.suspects
            .handle_list(from, list, state, self.ctx.now.time);
        self.views
            .set_suspects(self.suspects.to_probe(self.ctx.node, state));
    }

    pub(crate) fn check_suspects(&mut self) {
        let Some(state) = self.state else { return };
        let unreported = self.membership.silent_members(state, &self.ctx);
        self.suspects.tick(unreported, state, &mut self.ctx);
        self.views
            .set_suspects(self.suspects.to_probe(self.ctx.node, state));
    }

    /// Passes the node's current neighborhood to the failure detector.
    pub(crate) fn update_neighborhood(&mut self) {
        let Some(state) = self.state else { return };
        let Some((id, neighborhood)) = state.neighborhood_of(self.ctx.node) else {
            return;
        };
        let own = self.ctx.node;
        let behind_nat: BTreeSet<NodeId> = neighborhood
            .members
            .iter()
            .copied()
            .filter(|&node| !state.can_connect(own, node))
            .collect();
        let is_swim_peer = |peer: &NodeId| {
            *peer != own && !behind_nat.contains(peer) && !behind_nat.contains(&own)
        };
        let peers: Vec<NodeId> = neighborhood
            .members
            .iter()
            .copied()
            .filter(is_swim_peer)
            .collect();
        let created = neighborhood.created;
        self.membership.set_voters(state.voters().collect());
        self.membership.set_behind_nat(behind_nat);
        self.membership
            .enter_neighborhood(id, created, &peers, &mut self.ctx);
        self.membership
            .connect_from_behind_nat(state, &mut self.ctx);
    }

    /// Neighborhoods were split or merged. If this node is in one of them, it has new neighbors and
    /// knows other members. `moved` are the members that the event names.
    pub(super) fn on_neighborhoods_changed(
        &mut self,
        changed: [NeighborhoodId; 2],
        moved: impl Iterator<Item = NodeId>,
    ) {
        let Some(state) = self.state else {
            return;
        };
        let own = state.neighborhood_of(self.ctx.node);
        if let Some((_, neighborhood)) = own.filter(|(id, _)| changed.contains(id)) {
            self.views
                .changed
                .members
                .extend(neighborhood.members.iter().copied().chain(moved));
            self.update_neighborhood();
        }
    }

    /// A member may have moved behind NAT, or back, or has told its addresses on a ship.
    pub(super) fn on_reach_changed(&mut self, node: NodeId) {
        // `become_member` updates the neighborhood anyway.
        if self.phase != Phase::Member {
            return;
        }
        let Some(state) = self.state else { return };
        if self.membership.behind_nat().contains(&node) == state.can_connect(self.ctx.node, node) {
            self.update_neighborhood();
        }
    }

    pub(super) fn on_member_left(&mut self, node: NodeId) {
        self.views.changed.members.insert(node);
        self.views.changed.reachability.insert(node);
        self.peers.remove(node);
        if node != self.ctx.node {
            self.membership.member_left(node, &mut self.ctx);
        }
    }
}
