//! Collects what has changed, and builds the next view from it.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use hivemind_membership::configs::{ClusterContext, Configs};
use hivemind_types::PortProbes;
use imbl::{OrdMap, OrdSet};

use super::returning_hosts::ReturningHosts;
use crate::ids::NodeId;
use crate::injected_bug::InjectedBug;
use crate::map_changes::changed_keys;
use crate::settings::Settings;
use crate::view::{Condition, View, ViewChanges};
use crate::wire::host_config::SignedConfig;
use crate::wire::site::SiteName;

type ConfigMap = OrdMap<NodeId, Arc<SignedConfig>>;

#[derive(Default)]
pub(super) struct ViewBuilder {
    /// What has changed since the current view.
    pub(super) changed: ViewChanges,
    /// What applications have registered for other hosts.
    registered: OrdMap<NodeId, Bytes>,
    nearest_sites: Arc<[Option<SiteName>]>,
    /// Whether `nearest_sites` has all sites that respond.
    pub(super) has_site_order: bool,
    home_voters: OrdMap<NodeId, NodeId>,
    overdue_restarts: OrdSet<NodeId>,
    revived: OrdSet<NodeId>,
    suspects: OrdSet<NodeId>,
    port_probes: Option<Arc<PortProbes>>,
    returning_hosts: ReturningHosts,
    /// On a limited ship: the used part of each config from another site.
    used_parts: BTreeMap<NodeId, Option<Arc<SignedConfig>>>,
    current: Option<Arc<View>>,
}

impl ViewBuilder {
    /// `None` before the node has a cluster state.
    pub(super) fn current(&self) -> Option<&Arc<View>> {
        self.current.as_ref()
    }

    pub(super) fn has_registered(&self) -> bool {
        !self.registered.is_empty()
    }

    /// Replaces what is registered for these hosts.
    pub(super) fn set_registered(&mut self, hosts: Vec<(NodeId, Option<Bytes>)>) {
        for (node, registered) in hosts {
            match registered {
                Some(registered) => self.registered.insert(node, registered),
                None => self.registered.remove(&node),
            };
            self.changed.configs.insert(node);
        }
    }

    pub(super) fn set_port_probes(&mut self, probes: Arc<PortProbes>, settings: &Settings) {
        if let Some(view) = &self.current
            && !settings.has_bug(InjectedBug::PortResultsIgnored)
        {
            self.changed
                .reachability
                .extend(probes.changed_hosts(self.port_probes.as_deref(), view));
        }
        self.port_probes = Some(probes);
    }

    pub(super) fn set_suspects(&mut self, members: OrdSet<NodeId>) {
        if self.suspects != members {
            let former = std::mem::replace(&mut self.suspects, members.clone());
            self.changed
                .reachability
                .extend(former.symmetric_difference(members));
        }
    }

    pub(super) fn set_nearest_sites(&mut self, sites: Arc<[Option<SiteName>]>) {
        self.changed.everything |= self.nearest_sites != sites;
        self.nearest_sites = sites;
    }

    pub(super) fn set_home_voters(&mut self, voters: OrdMap<NodeId, NodeId>) {
        for &host in changed_keys(&self.home_voters, &voters) {
            self.changed.reachability.insert(host);
        }
        self.home_voters = voters;
    }

    pub(super) fn set_overdue_restarts(&mut self, members: OrdSet<NodeId>) {
        if self.overdue_restarts != members {
            let former = std::mem::replace(&mut self.overdue_restarts, members.clone());
            self.changed
                .reachability
                .extend(former.symmetric_difference(members));
        }
    }

    /// The unused parts of configs are not kept up to date, so no reader may see them.
    fn without_unused(&mut self, held: &ConfigMap, view: &View, configs: &Configs) -> ConfigMap {
        let mut used = ConfigMap::new();
        for (&node, signed) in held {
            let part = match view.cluster_state.host(node) {
                Some(host) if host.site() != view.site() => self
                    .used_parts
                    .entry(node)
                    .or_insert_with(|| configs.used_part(host, signed))
                    .clone(),
                Some(_) | None => Some(Arc::clone(signed)),
            };
            if let Some(part) = part {
                used.insert(node, part);
            }
        }
        used
    }

    pub(super) fn set_revived(&mut self, members: OrdSet<NodeId>) {
        if self.revived != members {
            let former = std::mem::replace(&mut self.revived, members.clone());
            for node in former.symmetric_difference(members) {
                self.changed.members.insert(node);
                self.changed.configs.insert(node);
            }
        }
    }

    /// Replaces the current view. Returns the new one, and what has changed.
    pub(super) fn build(
        &mut self,
        node: NodeId,
        cluster: &ClusterContext<'_>,
        configs: &Configs,
        condition: Condition,
        settings: &Settings,
    ) -> (Arc<View>, ViewChanges) {
        let mut changed = std::mem::take(&mut self.changed);
        let mut view = View {
            node,
            cluster_state: cluster.state.clone(),
            configs: configs.by_member().clone(),
            registered: self.registered.clone(),
            unreachable: cluster.unreachable.clone(),
            condition,
        };
        view.cluster_state.set_revived(self.revived.clone());
        let mut last_configs = configs.of_absent_hosts().clone();
        self.used_parts.retain(|host, _| {
            !changed.everything
                && !changed.configs.contains(host)
                && !changed.members.contains(host)
        });
        if configs.is_limited(node, cluster.state) {
            view.configs = self.without_unused(&view.configs, &view, configs);
            last_configs = self.without_unused(&last_configs, &view, configs);
        }
        // Clients must not get the addresses of a failed voter, although it stays a member.
        let hides_own_site = settings.has_bug(InjectedBug::CutOffSiteHidesItself);
        for failed in cluster
            .state
            .failed()
            .filter(|member| hides_own_site || view.cluster_state.has_failed_for(*member, node))
        {
            last_configs.extend(view.configs.remove_with_key(&failed));
        }
        view.set_last_configs(last_configs);
        if let Some(before) = &self.current
            && !settings.has_bug(InjectedBug::ReturningHostForgotten)
        {
            self.returning_hosts.find(before, &view);
        }
        self.returning_hosts.complete(&mut view, &mut changed);
        PortProbes::set(&mut view, self.port_probes.clone());
        PortProbes::set_suspects(&mut view, self.suspects.clone());
        view.set_nearest_sites(Arc::clone(&self.nearest_sites));
        view.set_home_voters(self.home_voters.clone());
        view.set_overdue_restarts(self.overdue_restarts.clone());
        corrupt_view(settings, &mut view, &mut changed);
        let view = Arc::new(view);
        self.current = Some(Arc::clone(&view));
        (view, changed)
    }
}

/// Applies the injected bugs that affect the view.
#[cfg(feature = "injected-bugs")]
fn corrupt_view(settings: &Settings, view: &mut View, changed: &mut ViewChanges) {
    if settings.has_bug(InjectedBug::ViewMissesRestarts) {
        view.cluster_state.forget_restarts();
    }
    if settings.has_bug(InjectedBug::SuspectsHidden) {
        let suspects = PortProbes::suspects(view).clone();
        view.unreachable.extend(suspects);
    }
    if settings.has_bug(InjectedBug::LastConfigsDropped) {
        view.set_last_configs(OrdMap::new());
    }
    if settings.has_bug(InjectedBug::UnreachableHostRemoved) {
        let removed: Vec<_> = view
            .unreachable
            .iter()
            .copied()
            .filter(|node| view.configs.contains_key(node))
            .collect();
        for node in removed {
            view.configs.remove(&node);
            changed.configs.insert(node);
        }
    }
}

#[cfg(not(feature = "injected-bugs"))]
#[inline(always)]
const fn corrupt_view(_: &Settings, _: &mut View, _: &mut ViewChanges) {}
