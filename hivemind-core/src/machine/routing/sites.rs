//! Connects the subsystem for sites with failure detection, the control plane and the view.

use hivemind_membership::context::{Context, DropReason};
use hivemind_membership::control::ControlPlane;
use hivemind_membership::sites::{self, LeaderContact};

use crate::ids::NodeId;
use crate::machine::Machine;
use crate::machine::requests::control_plane::ProposalOrigin;
use crate::node_message::SiteMessage;

impl Machine {
    pub(crate) fn check_sites(&mut self) {
        let Some(log) = &self.event_log else { return };
        let is_degraded = self.condition_monitor.condition().degraded;
        let leader = LeaderContact {
            is_leader: self.control.as_deref().is_some_and(ControlPlane::is_leader) && !is_degraded,
            heard_at: self.condition_monitor.last_leader_contact(),
            is_degraded,
        };
        let verdicts = |ctx: &Context<'_>| self.membership.verdicts(ctx);
        let marks = self
            .sites
            .tick(leader, verdicts, log.cluster_state(), &mut context!(self));
        self.views
            .set_nearest_sites(self.sites.nearest_sites(log.cluster_state()));
        self.views.has_site_order = self.sites.has_site_order();
        self.views
            .set_home_voters(self.sites.home_voters(self.node()));
        self.refused_joins
            .forget_old(log.cluster_state(), self.now.time);
        self.refused_ships
            .forget_old(self.node(), log.cluster_state(), self.now.time);
        self.views.set_revived(self.sites.revived());
        self.views.set_overdue_restarts(sites::overdue_restarts(
            log.cluster_state(),
            &context!(self),
        ));
        self.adopt_reach();
        self.ship_router().update_use();
        for mark in marks {
            self.propose(mark, ProposalOrigin::Node);
        }
    }

    pub(super) fn handle_site_message(
        &mut self,
        from: NodeId,
        message: SiteMessage,
    ) -> Result<(), DropReason> {
        let Some(log) = &self.event_log else {
            return Ok(());
        };
        let verdicts = |ctx: &Context<'_>| self.membership.verdicts(ctx);
        self.sites.handle_message(
            from,
            message,
            verdicts,
            log.cluster_state(),
            &mut context!(self),
        )?;
        self.adopt_reach();
        Ok(())
    }

    /// Tells the other subsystems what this node can reach.
    fn adopt_reach(&mut self) {
        let Some(log) = &self.event_log else { return };
        self.membership.set_hidden(self.sites.hidden());
        self.timers.links.home_voter = self.sites.home_voter();
        self.timers.links.is_uplink_down = self.sites.is_uplink_down();
        if self.sites.home_voter().is_some()
            || self.sites.is_uplink_down()
            || !log.cluster_state().is_aboard(self.node())
        {
            self.timers.links.first_voter = None;
        }
        let is_offline = self.sites.is_offline(log.cluster_state());
        if std::mem::replace(&mut self.condition_monitor.is_offline, is_offline) != is_offline {
            self.condition_updater().update();
        }
    }
}
