//! Keeps the services of a host in the view while it changes its id.
//!
//! A host that was down joins with a new id. Its new config arrives after that event, and the
//! driver moves its entries of the registry after it too. Clients may have used its instances all
//! the time, and must not lose them in between.

use std::collections::BTreeMap;
use std::sync::Arc;

use imbl::ordmap::DiffItem;

use crate::ids::NodeId;
use crate::view::{View, ViewChanges};
use crate::wire::host_config::SignedConfig;

/// Both maps have at most one entry for each host, by its new id.
#[derive(Default)]
pub(super) struct ReturningHosts {
    last_configs: BTreeMap<NodeId, Arc<SignedConfig>>,
    /// The ids under which the driver still has the entries of the registry.
    former_ids: BTreeMap<NodeId, NodeId>,
}

impl ReturningHosts {
    /// Finds the members that had another id in the view `before`.
    pub(super) fn find(&mut self, before: &View, view: &View) {
        // This node may be between two ids itself.
        let own = view.cluster_state.host(view.node);
        if own.is_some_and(|own| !own.is_subscriber()) {
            return;
        }
        let known = &before.cluster_state;
        for change in known.members().diff(view.cluster_state.members()) {
            let DiffItem::Add(&node, member) = change else {
                continue;
            };
            let Some(former) = known
                .host_by_name(&member.name)
                .filter(|former| former.key == member.key && former.node != node)
            else {
                continue;
            };
            self.former_ids.insert(node, former.node);
            if own.is_none_or(|own| own.subscribes_to(member))
                && let Some(config) = before
                    .configs
                    .get(&former.node)
                    .or_else(|| before.last_configs().get(&former.node))
            {
                self.last_configs.insert(node, Arc::clone(config));
            }
        }
    }

    /// Adds to a view what it still lacks about these members.
    pub(super) fn complete(&mut self, view: &mut View, changed: &mut ViewChanges) {
        let mut last_configs = view.last_configs().clone();
        self.last_configs.retain(|node, _| {
            view.cluster_state.host(*node).is_some()
                && !view.configs.contains_key(node)
                && !last_configs.contains_key(node)
        });
        last_configs.extend(self.last_configs.clone());
        view.set_last_configs(last_configs);

        self.former_ids.retain(|&node, former| {
            changed.configs.insert(node);
            let Some(registered) = view.registered.get(former).cloned() else {
                return false;
            };
            view.registered.entry(node).or_insert(registered);
            view.cluster_state.is_member(node)
        });
    }
}
