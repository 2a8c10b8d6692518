//! Rates connections by the role of their peer, so that the transport closes the least important
//! ones first, and spares the links of ships.

use std::sync::Arc;

use hivemind_core::ids::PublicKey;
use hivemind_core::view::View;
use hivemind_transport::PeerPriority;
use tokio::sync::watch;

/// Returns a function that rates peers by the latest view.
pub(super) fn by_view(
    view: watch::Receiver<Option<Arc<View>>>,
) -> impl Fn(&PublicKey) -> PeerPriority {
    move |peer| {
        view.borrow()
            .as_ref()
            .map(|view| priority(view, peer))
            .unwrap_or_default()
    }
}

/// Returns a function that names the ship whose link lies between this node and a peer. Aboard, an
/// unknown peer counts as ashore.
pub(super) fn ship_links(
    view: watch::Receiver<Option<Arc<View>>>,
) -> impl Fn(Option<&PublicKey>) -> Option<String> {
    move |peer| {
        let view = view.borrow().clone()?;
        let own = view.cluster_state.member(view.node)?;
        let peer = peer.and_then(|key| view.cluster_state.member_by_key(key));
        if peer.is_some_and(|peer| peer.site() == own.site()) {
            return None;
        }
        [own]
            .into_iter()
            .chain(peer)
            .find(|member| member.is_aboard())?
            .site()
            .map(str::to_owned)
    }
}

fn priority(view: &View, peer: &PublicKey) -> PeerPriority {
    let Some(member) = view.cluster_state.member_by_key(peer) else {
        return PeerPriority::Unknown;
    };
    if !view.cluster_state.can_connect(view.node, member.node) {
        return PeerPriority::BehindNat;
    }
    let home = view.cluster_state.neighborhood_of(view.node);
    let is_neighbor =
        home.is_some_and(|(_, neighborhood)| neighborhood.members.contains(&member.node));
    if is_neighbor || view.cluster_state.is_voter(member.node) {
        PeerPriority::Essential
    } else {
        PeerPriority::Member
    }
}
