//! S16: a subscriber keeps the last config of a host that is down, until the host is gone or its
//! new config arrives. That config routes traffic only to ports that are not known to be closed.

use std::sync::Arc;

use hivemind_core::ids::NodeId;
use hivemind_core::view::{View, ViewChanges};

use super::{CheckContext, Invariant, PerSlot, Violation};
use crate::network::Slot;

/// The checker of S16. It keeps the last view of each subscriber.
#[derive(Debug, Default)]
pub struct DownHostChecker {
    last: PerSlot<Option<Arc<View>>>,
}

impl DownHostChecker {
    /// Forgets the last view of a node, because a crash may lose the end of its cache.
    pub fn process_started(&mut self, slot: Slot) {
        *self.last.of(slot) = None;
    }

    /// Checks the changed view of a subscriber.
    ///
    /// # Errors
    /// A violation of S16, or of S5 if a host loses its config by its return.
    pub fn view_changed(
        &mut self,
        at: CheckContext<'_>,
        view: &Arc<View>,
        changed: &ViewChanges,
    ) -> Result<(), Violation> {
        let Some(before) = self.last.of(at.slot).replace(Arc::clone(view)) else {
            return Ok(());
        };
        let mut nodes: Vec<NodeId> = changed.nodes().collect();
        if changed.everything {
            nodes.extend(
                view.cluster_state
                    .absent_by_id()
                    .keys()
                    .chain(view.last_configs().keys()),
            );
        }
        for node in nodes {
            if has_lost_config_by_return(&before, view, node) {
                return Err(at.violation(
                    Invariant::S5,
                    format!("{node} has returned, and has neither its last config nor a new one"),
                ));
            }
            if let Some(fault) = fault(&before, view, node) {
                return Err(at.violation(Invariant::S16, format!("{node} {fault}")));
            }
        }
        Ok(())
    }
}

fn has_config(view: &View, node: NodeId) -> bool {
    view.configs.contains_key(&node) || view.last_configs().contains_key(&node)
}

fn has_lost_config_by_return(before: &View, view: &View, node: NodeId) -> bool {
    let former = view
        .member(node)
        .and_then(|member| before.cluster_state.absent_by_key(&member.key));
    former
        .is_some_and(|former| former.member.node != node && has_config(before, former.member.node))
        && !has_config(view, node)
}

fn fault(before: &View, view: &View, node: NodeId) -> Option<&'static str> {
    let is_down = view.has_failed(node)
        || (view.cluster_state.absent_by_id().contains_key(&node)
            && !view.cluster_state.may_run_in_its_site(node));
    let is_kept = view.last_configs().contains_key(&node);
    if !is_down {
        let is_of_former_id = view
            .last_configs()
            .get(&node)
            .is_some_and(|signed| signed.config.node != node);
        let awaits_config =
            is_of_former_id && view.member(node).is_some() && !view.configs.contains_key(&node);
        return (is_kept && !awaits_config).then_some("is not down, but has a last config");
    }
    if view.configs.contains_key(&node) {
        return Some("is down, but clients get its config");
    }
    (has_config(before, node) && !is_kept).then_some("is down, and its last config is lost")
}
