//! Decides commands that rotate the certificate authority (CA).

use std::time::Duration;

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{Digest256, NodeId};
use hivemind_types::time::Timestamp;
use hivemind_types::wire::certificate_authority::{CaChange, CertificateBytes, NextCa};
use hivemind_types::wire::command::{CA_OVERLAP, Refusal};
use hivemind_types::wire::event::Event;

use super::{Decision, invalid};

/// Announces the next CA. The proposing voter has verified the certificates; the replicated state
/// does not interpret them.
pub(super) fn announce(
    cluster_state: &ClusterState,
    present: &CertificateBytes,
    next: &NextCa,
) -> Decision {
    let trust = cluster_state.trusted_cas();
    if trust.next() == Some(next) {
        return Ok(None);
    }
    if trust.former().is_some() {
        return Err(Refusal::FormerCaTrusted);
    }
    if trust.current().is_some_and(|current| current != present) {
        return Err(Refusal::Outdated);
    }
    if next.certificate == *present {
        return invalid("the next certificate authority equals the current one; create a new one");
    }
    Ok(Some(Event::CaChanged(CaChange::Announced {
        present: present.clone(),
        next: next.clone(),
    })))
}

pub(super) fn report_key(
    cluster_state: &ClusterState,
    node: NodeId,
    authority: Digest256,
) -> Decision {
    let trust = cluster_state.trusted_cas();
    if !cluster_state.raft_members().contains_key(&node) {
        return Err(Refusal::NotVoting { node });
    }
    if trust.ca_key_held_by(node) == Some(authority) {
        return Ok(None);
    }
    let next = trust.next().map(|next| &next.certificate);
    let is_known = trust
        .present()
        .is_none_or(|present| present.digest() == authority);
    if !is_known && next.is_none_or(|next| next.digest() != authority) {
        return Err(Refusal::Outdated);
    }
    Ok(Some(Event::CaChanged(CaChange::KeyHeld {
        node,
        authority,
    })))
}

/// Stops trusting the former CA, which was replaced at `changed_at`.
pub(super) fn retire(
    cluster_state: &ClusterState,
    early: bool,
    changed_at: Timestamp,
    now: Timestamp,
) -> Decision {
    if cluster_state.trusted_cas().former().is_none() {
        return Err(Refusal::NoFormerCa);
    }
    let passed = Duration::from_millis(now.0.saturating_sub(changed_at.0));
    match CA_OVERLAP.checked_sub(passed) {
        Some(left) if !early && !left.is_zero() => Err(Refusal::CaOverlap { left }),
        Some(_) | None => Ok(Some(Event::CaChanged(CaChange::Retired))),
    }
}
