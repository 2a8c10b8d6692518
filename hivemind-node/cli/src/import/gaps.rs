//! The instances of Consul that are not served here after the import. The forecast of DNS answers
//! and `--verify` need them.

use std::collections::BTreeMap;

use super::cluster::Cluster;
use super::consul::catalog::{Instance, Node};
use super::consul::site::Site;

pub(super) struct Gap {
    pub(super) reason: String,
    /// Whether nothing can close it before the switch.
    pub(super) is_expected: bool,
}

/// The gaps by the node and the id of their instances.
#[derive(Default)]
pub(super) struct Gaps(BTreeMap<(String, String), Gap>);

pub(super) const UNTIL_REPORT: &str = "it fails until its program reports here";
pub(super) const UNTIL_REGISTRATION: &str = "it is missing until its program registers it here";

impl Gaps {
    /// The gaps that the import on this host cannot close: the servers, and the instances of other
    /// agents.
    pub(super) fn of_other_hosts(site: &Site, cluster: &Cluster) -> Self {
        let here = cluster.instances_by_origin();
        let mut gaps = Gaps::default();
        for (node, instance) in site.instances().filter(|(node, _)| node.has_agent()) {
            let name = &node.name;
            let id = &instance.id;
            if instance.is_server() {
                gaps.add_expected(name, id, "the voters take the place of Consul's servers");
                continue;
            }
            let Some(host) = cluster.hosts.get(name) else {
                gaps.add(name, id, "no member has the name of its node");
                continue;
            };
            if *name == site.agent.node_name {
                if !site.own_instances.contains_key(id) {
                    let reason = "only the catalog has it, and its agent is about to remove it";
                    gaps.add_expected(name, id, reason);
                }
            } else if instance.is_of_nomad() {
                gaps.add_expected(name, id, UNTIL_REGISTRATION);
            } else if node.has_ttl_check(instance)
                && here.contains_key(&(host.name.clone(), id.clone()))
            {
                gaps.add_expected(name, id, UNTIL_REPORT);
            } else {
                let reason =
                    "it moves with the import on that host, or the plan there says why not";
                gaps.add(name, id, reason);
            }
        }
        gaps
    }

    pub(super) fn add(&mut self, node: &str, id: &str, reason: &str) {
        self.insert(node, id, reason, false);
    }

    pub(super) fn add_expected(&mut self, node: &str, id: &str, reason: &str) {
        self.insert(node, id, reason, true);
    }

    fn insert(&mut self, node: &str, id: &str, reason: &str, is_expected: bool) {
        let gap = Gap {
            reason: reason.to_owned(),
            is_expected,
        };
        self.0.insert((node.to_owned(), id.to_owned()), gap);
    }

    /// A node without an agent exists here as long as one of its entries does. Without any
    /// instance, it has one with the empty id.
    pub(super) fn of_outside_node(&self, node: &Node) -> Option<&Gap> {
        let Some(first) = node.instances.first() else {
            return self.0.get(&(node.name.clone(), String::new()));
        };
        let has_gap = |instance| self.get(node, instance).is_some();
        if node.instances.iter().all(has_gap) {
            self.get(node, first)
        } else {
            None
        }
    }

    /// `None` if the import makes the instance as it is in Consul.
    pub(super) fn get(&self, node: &Node, instance: &Instance) -> Option<&Gap> {
        self.0.get(&(node.name.clone(), instance.id.clone()))
    }
}
