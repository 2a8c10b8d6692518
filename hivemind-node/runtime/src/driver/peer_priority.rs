//! Rates connections by the role of their peer, so that the transport closes the least important ones first.

use std::sync::Arc;

use hivemind_core::ids::PublicKey;
use hivemind_core::view::View;
use hivemind_transport::PeerPriority;
use tokio::sync::watch;

/// Returns a function that rates peers by the latest view.
pub(super) fn by_view(view: watch::Receiver<Option<Arc<View>>>) -> impl Fn(&PublicKey) -> PeerPriority {
    move |peer| view.borrow().as_ref().map(|view| priority(view, peer)).unwrap_or_default()
}

fn priority(view: &View, peer: &PublicKey) -> PeerPriority {
    let Some(member) = view.cluster_state.member_by_key(peer) else { return PeerPriority::Unknown };
    if !view.cluster_state.can_connect(view.node, member.node) {
        return PeerPriority::BehindNat;
    }
    let home = view.cluster_state.neighborhood_of(view.node);
    let is_neighbor = home.is_some_and(|(_, neighborhood)| neighborhood.members.contains(&member.node));
    if is_neighbor || view.cluster_state.is_voter(member.node) { PeerPriority::Essential } else { PeerPriority::Member }
}
