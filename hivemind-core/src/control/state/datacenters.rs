//! Decides the declaration of a host's datacenter.

use super::{DecidedEvent, DetailedDecision};
use crate::cluster_state::ClusterState;
use crate::ids::NodeId;
use crate::wire::event::{Event, EventDetail};
use crate::wire::feature::V0_1_3;
use crate::wire::site::HostDatacenter;

pub(super) fn declare(
    cluster_state: &ClusterState,
    node: NodeId,
    datacenter: &HostDatacenter,
) -> DetailedDecision {
    cluster_state.require_feature(Some(V0_1_3))?;
    let member = cluster_state.require_member(node)?.clone();
    if cluster_state.declared_datacenter(&member.key) == Some(datacenter) {
        return Ok(None);
    }
    let event = Event::MemberUpdated {
        member,
        listed: Vec::new(),
    };
    Ok(Some(DecidedEvent {
        event,
        detail: Some(EventDetail::DatacenterDeclared(datacenter.clone())),
    }))
}
