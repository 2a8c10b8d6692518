//! S17: a subscriber never stops serving a healthy host of its own site, whatever happens to the
//! link of the site.

use hivemind_core::ids::{NodeId, NodeName};
use hivemind_core::view::{Availability, View, ViewChanges};

use super::{CheckContext, Invariant, Violation};

/// Compares two consecutive views of a subscriber. `is_healthy`: whether a host has run undisturbed
/// for some time.
///
/// # Errors
/// A violation of S17.
pub fn check_local_hosts(
    at: CheckContext<'_>,
    before: &View,
    view: &View,
    changed: &ViewChanges,
    is_healthy: impl Fn(&NodeName) -> bool,
) -> Result<(), Violation> {
    let Some(site) = view.site() else {
        return Ok(());
    };
    let nodes: Vec<NodeId> = if changed.everything {
        before.configs.keys().copied().collect()
    } else {
        changed.nodes().collect()
    };
    let serves = |view: &View, node: NodeId| {
        view.configs.contains_key(&node) && view.availability(node) == Availability::Up
    };
    for host in nodes
        .into_iter()
        .filter_map(|node| before.member(node))
        .filter(|host| host.site() == Some(site))
    {
        if serves(before, host.node) && !serves(view, host.node) && is_healthy(&host.name) {
            return Err(at.violation_with(
                Invariant::S17,
                &host.name,
                format!("it no longer serves a healthy host of its site {site}"),
            ));
        }
    }
    Ok(())
}
