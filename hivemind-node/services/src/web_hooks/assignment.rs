//! Which member sends the requests of a webhook.

use std::cmp::Reverse;

use hivemind_api::registry::TABLE;
use hivemind_core::ids::NodeId;
use hivemind_core::view::View;
use hivemind_core::wire::access::Right;
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_core::wire::region::RegionName;
use ring::digest::{SHA256, digest};

use super::hook::WebHook;

/// Whether a member has a permission on the registry.
pub(super) fn has_grant(member: &MemberInfo, right: Right, view: &View) -> bool {
    view.cluster_state
        .allows(&member.grants, right, RegionName::GLOBAL, TABLE)
}

/// The members that can deliver a hook, the preferred one first: the member where it was
/// registered, and then the voters.
pub(super) fn candidates<'a>(
    hook: &'a WebHook,
    view: &'a View,
) -> impl Iterator<Item = NodeId> + 'a {
    let origin = hook
        .origin()
        .member
        .as_ref()
        .and_then(|name| view.member_by_name(name));
    let origin = origin
        .filter(|member| has_grant(member, WebHook::needed_right(hook.resource()), view))
        .map(|member| member.node);
    // Most callers stop at the origin, and a cluster can have thousands of hooks.
    let voters = std::iter::once_with(move || {
        // Another machine cannot reach its loopback addresses.
        if hook.url().is_ok_and(|url| url.is_local()) {
            return Vec::new();
        }
        // The hooks of one node are spread over the voters.
        let mut voters: Vec<NodeId> = view
            .cluster_state
            .voters()
            .filter(|voter| Some(*voter) != origin)
            .collect();
        voters.sort_by_cached_key(|node| {
            Reverse(
                digest(&SHA256, format!("{node} {}", hook.id()).as_bytes())
                    .as_ref()
                    .to_vec(),
            )
        });
        voters
    });
    origin.into_iter().chain(voters.flatten())
}

/// Whether this node is the first candidate that runs.
pub(super) fn is_delivered_here(hook: &WebHook, view: &View) -> bool {
    // Changes wait in their consumer until a restart is over. An alarm cannot wait.
    let is_restarting = |node: NodeId| hook.is_for_problems() && view.is_restarting(node);
    let runs = |node: NodeId| {
        view.is_reachable(node) && !view.cluster_state.has_failed(node) && !is_restarting(node)
    };
    candidates(hook, view).find(|node| *node == view.node || runs(*node)) == Some(view.node)
}
