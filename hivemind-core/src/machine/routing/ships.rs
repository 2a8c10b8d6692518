//! Tells configs, events and the uplink what a host of a ship uses of other sites.

use std::collections::BTreeSet;
use std::sync::Arc;

use hivemind_membership::configs::Configs;
use hivemind_membership::context::{Context, DropReason};
use hivemind_membership::events::{EventLog, EventPace};
use hivemind_membership::protocol::message::ClusterSnapshot;
use hivemind_membership::sites::Sites;
use hivemind_membership::swim::Membership;
use hivemind_types::UsedPart;

use crate::cluster_state::ClusterState;
use crate::ids::NodeId;
use crate::machine::{Machine, Phase, cluster_context};
use crate::node_message::ship::ShipMessage;
use crate::view::View;

/// Gives a machine the rule for the parts of configs that ships use. Without one, they use all. On
/// a ship, `services` limits the node to the services of other sites with these labels. Call this
/// before the first input.
pub fn set_used_parts(machine: &mut Machine, rule: UsedPart, services: Option<BTreeSet<String>>) {
    machine.views.changed.everything |= services.is_some();
    machine.configs.set_used_parts(rule, services);
}

impl Machine {
    pub(crate) fn ship_router(&mut self) -> ShipRouter<'_> {
        ShipRouter {
            ctx: context!(self),
            phase: self.phase,
            is_stale: self.condition_monitor.condition().stale,
            view: self.views.current().map(Arc::as_ref),
            membership: &self.membership,
            log: self.event_log.as_mut(),
            configs: &mut self.configs,
            sites: &mut self.sites,
        }
    }

    /// Installs a snapshot that only [replaces deferred events](ShipRouter::can_skip_to). Unlike
    /// after a resync, the node keeps what it knows about failures aboard, and goes on responding.
    pub(crate) fn skip_to(&mut self, snapshot: ClusterSnapshot) {
        let known = self
            .event_log
            .iter()
            .flat_map(|log| log.cluster_state().members().keys());
        let gone: Vec<NodeId> = known
            .copied()
            .filter(|node| !snapshot.cluster_state.is_member(*node))
            .collect();
        for node in gone {
            self.failure_detection().on_member_left(node);
        }
        self.admission.finish_request();
        self.replace_cluster_state(snapshot.cluster_state);
        self.failure_detection().update_neighborhood();
        let Some(log) = &mut self.event_log else {
            return;
        };
        log.add_checkpoint(snapshot.checkpoint);
        self.configs
            .handle_skipped_events(&cluster_context(log, &self.membership), &mut context!(self));
    }
}

/// The subsystems whose traffic depends on what a ship uses.
pub(crate) struct ShipRouter<'a> {
    ctx: Context<'a>,
    phase: Phase,
    is_stale: bool,
    view: Option<&'a View>,
    membership: &'a Membership,
    log: Option<&'a mut EventLog>,
    configs: &'a mut Configs,
    sites: &'a mut Sites,
}

impl ShipRouter<'_> {
    pub(super) fn handle_message(
        &mut self,
        from: NodeId,
        message: ShipMessage,
    ) -> Result<(), DropReason> {
        let Some(log) = self.log.as_deref() else {
            return Ok(());
        };
        let cluster = cluster_context(log, self.membership);
        match message {
            ShipMessage::Uses { index, members } => self.sites.handle_uses(from, index, members),
            ShipMessage::Follow(follow) => {
                self.configs
                    .handle_follow(from, follow, cluster.state, &mut self.ctx)?
            }
            ShipMessage::Differences(answer) => {
                self.configs
                    .handle_differences(from, answer, &cluster, &mut self.ctx)
            }
            ShipMessage::Following(interest) => {
                self.configs
                    .handle_following(from, &interest, cluster.state, &self.ctx)
            }
        }
        Ok(())
    }

    pub(super) fn update_use(&mut self) {
        let own = self.ctx.node;
        let Some((log, view)) = self.log.as_deref_mut().zip(self.view) else {
            return;
        };
        let state = log.cluster_state();
        // Only a ship saves traffic by getting its events later.
        if !state.is_aboard(own) {
            return log.set_pace(EventPace::AtOnce);
        }
        let mut pace = EventPace::InTurn;
        let mut members = None;
        if self.configs.is_limited(own, state) {
            self.configs.set_wanted_hosts(wanted_hosts(view));
            members = Some(
                used_members(view, self.configs.ship_source())
                    .into_iter()
                    .collect(),
            );
        }
        if members.is_some() {
            pace = EventPace::Deferred;
        }
        self.sites.report_use(members, state, &mut self.ctx);
        log.set_pace(pace);
        // After a restart, readers wait until this node has caught up.
        if self.configs.take_need_for_events() || self.is_stale {
            log.catch_up(&mut self.ctx);
        }
    }

    /// Whether a snapshot only replaces deferred events, and changes nothing about this node.
    pub(crate) fn can_skip_to(&self, new: &ClusterState) -> bool {
        let Some(log) = self.log.as_deref().filter(|log| log.skips_events()) else {
            return false;
        };
        let has_features = new.lacking(&self.ctx.settings.features).next().is_none();
        self.phase == Phase::Member
            && has_features
            && new.member(self.ctx.node) == log.cluster_state().member(self.ctx.node)
    }
}

/// The hosts of other sites whose configs the view needs, whatever these contain. Such a host has
/// entries in the registry, or has joined again and is still shown with a config of its former id.
fn wanted_hosts(view: &View) -> BTreeSet<NodeId> {
    let shown = view.configs.iter().chain(view.last_configs());
    let rejoined = shown
        .filter(|(node, signed)| signed.config.node != **node)
        .map(|(node, _)| node);
    let is_remote = |node: &NodeId| {
        view.cluster_state
            .host(*node)
            .is_some_and(|host| host.site() != view.site())
    };
    view.registered
        .keys()
        .chain(rejoined)
        .copied()
        .filter(is_remote)
        .collect()
}

/// The members that are in rotation on a limited ship, or to which it sends.
fn used_members(view: &View, source: Option<NodeId>) -> BTreeSet<NodeId> {
    let state = &view.cluster_state;
    let mut used = wanted_hosts(view);
    used.extend(view.configs.keys().chain(view.last_configs().keys()));
    used.extend(state.voters().chain(source));
    used.extend(
        state
            .regions()
            .values()
            .flat_map(|region| &region.voters)
            .filter(|voter| !state.is_aboard(**voter)),
    );
    used.extend(
        state
            .hosts()
            .filter(|host| host.site() == view.site())
            .map(|host| host.node),
    );
    used
}
