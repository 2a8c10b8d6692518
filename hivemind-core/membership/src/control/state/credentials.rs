//! Decides commands about credentials for the HTTP API.

use std::time::Duration;

use hivemind_types::cluster_state::{ClusterState, KnownCredential};
use hivemind_types::feature_hold::held_feature;
use hivemind_types::ids::Digest256;
use hivemind_types::time::Timestamp;
use hivemind_types::wire::access::{
    Credential, CredentialChange, CredentialId, Label, MAX_CREDENTIALS, Right,
};
use hivemind_types::wire::command::Refusal;
use hivemind_types::wire::credential_terms::{
    CredentialTerms, FormerSecret, MAX_FORMER_SECRETS, MAX_KEPT_SECRETS, MAX_LIFETIME, Period,
};
use hivemind_types::wire::event::{Event, EventDetail};
use hivemind_types::wire::grants::Grants;

use super::{DecidedEvent, Decision, DetailedDecision, invalid};

const ONLY_MONITORING: &str =
    "a credential for monitoring cannot have a right or grants; create another one for these";

pub(super) fn create(
    cluster_state: &ClusterState,
    id: CredentialId,
    credential: &Credential,
) -> Decision {
    match cluster_state.credential_table().get(id) {
        Some(known) if known.credential == credential => return Ok(None),
        Some(_) => {
            return invalid(format!(
                "a different credential {id} exists; create a new one"
            ));
        }
        None => {}
    }
    require_new_secret(cluster_state, &credential.hash)?;
    require_capacity(cluster_state)?;
    Ok(Some(Event::CredentialsChanged(CredentialChange::Created {
        id,
        credential: credential.clone(),
    })))
}

/// Creates a credential with terms.
pub(super) fn issue(
    cluster_state: &ClusterState,
    id: CredentialId,
    credential: &Credential,
    ttl: Option<Duration>,
    is_for_monitoring: bool,
    now: Timestamp,
) -> DetailedDecision {
    if is_for_monitoring && (credential.right.is_some() || credential.grants != Grants::default()) {
        return invalid(ONLY_MONITORING);
    }
    let terms = CredentialTerms {
        lifetime: ttl.map(|ttl| period(now, ttl)).transpose()?,
        is_for_monitoring,
        ..Default::default()
    };
    let detail = Some(EventDetail::CredentialTerms {
        hash: credential.hash,
        terms,
    });
    Ok(create(cluster_state, id, credential)?.map(|event| DecidedEvent { event, detail }))
}

/// Replaces what a credential permits.
pub(super) fn change(
    cluster_state: &ClusterState,
    id: CredentialId,
    right: Option<Right>,
    grants: &Grants,
) -> Decision {
    let known = cluster_state
        .credential_table()
        .get(id)
        .ok_or(Refusal::NoSuchCredential { id })?;
    if known.credential.right == right && known.credential.grants == *grants {
        return Ok(None);
    }
    if known.terms.is_for_monitoring {
        return invalid(ONLY_MONITORING);
    }
    if !known.is_active {
        return invalid("the credential has expired; first rotate it, or give it a new lifetime");
    }
    Ok(Some(Event::CredentialsChanged(CredentialChange::Changed {
        id,
        right,
        grants: grants.clone(),
    })))
}

pub(super) fn revoke(cluster_state: &ClusterState, id: CredentialId) -> Decision {
    if cluster_state.credential_table().get(id).is_none() {
        return Err(Refusal::NoSuchCredential { id });
    }
    Ok(Some(Event::CredentialsChanged(CredentialChange::Revoked {
        id,
    })))
}

/// Replaces the TTL of a credential.
pub(super) fn renew(
    cluster_state: &ClusterState,
    id: CredentialId,
    ttl: Option<Duration>,
    now: Timestamp,
) -> DetailedDecision {
    let known = find(cluster_state, id)?;
    let mut terms = known.terms.clone();
    terms.lifetime = ttl.map(|ttl| period(now, ttl)).transpose()?;
    replace_terms(cluster_state, known, known.credential.hash, terms, now)
}

/// Replaces the secret of a credential.
pub(super) fn rotate(
    cluster_state: &ClusterState,
    id: CredentialId,
    hash: Digest256,
    overlap: Duration,
    now: Timestamp,
) -> DetailedDecision {
    let known = find(cluster_state, id)?;
    if known.credential.hash == hash {
        return Ok(None);
    }
    require_new_secret(cluster_state, &hash)?;
    let mut terms = known.terms.clone();
    let mut overlap = period(now, overlap)?;
    if let Some(lifetime) = &mut terms.lifetime {
        overlap.end = overlap.end.min(lifetime.end);
        *lifetime = Period::new(now, lifetime.length());
    }
    // Earlier secrets keep their overlaps. An operator who has lost the response rotates again, and
    // the clients still have the first secret.
    terms
        .former_secrets
        .push(FormerSecret::new(known.credential.hash, overlap));
    for former in &mut terms.former_secrets {
        former.overlap.end = former.overlap.end.min(overlap.end);
    }
    if terms
        .former_secrets
        .iter()
        .filter(|former| former.is_valid(now))
        .count()
        > MAX_FORMER_SECRETS
    {
        return invalid(format!(
            "{MAX_FORMER_SECRETS} former secrets still work; wait for their end, or rotate without an overlap"
        ));
    }
    // After a rotation without an overlap, no former secret delivers queued events any more.
    let serves_queues = cluster_state.has_rules_of_0_1_3() && !overlap.length().is_zero();
    let kept = if serves_queues {
        MAX_KEPT_SECRETS
    } else {
        MAX_FORMER_SECRETS
    };
    while terms.former_secrets.len() > kept {
        let ended = terms
            .former_secrets
            .iter()
            .position(|former| !former.is_valid(now))
            .expect("not all of them work");
        terms.former_secrets.remove(ended);
    }
    replace_terms(cluster_state, known, hash, terms, now)
}

/// Ends the TTL or the overlaps that are over.
pub(super) fn expire(
    cluster_state: &ClusterState,
    id: CredentialId,
    now: Timestamp,
) -> DetailedDecision {
    let due = cluster_state
        .credential_table()
        .get(id)
        .filter(|known| known.is_active && known.terms.has_due_end(now));
    let Some(known) = due else { return Ok(None) };
    if known.has_expired(now) {
        let event = Event::CredentialsChanged(CredentialChange::Revoked { id });
        return Ok(Some(DecidedEvent::new(
            event,
            EventDetail::CredentialExpired,
        )));
    }
    replace_terms(
        cluster_state,
        known,
        known.credential.hash,
        known.terms.clone(),
        now,
    )
}

/// The event that gives a credential this secret and these terms. An expired one becomes active
/// again.
fn replace_terms(
    cluster_state: &ClusterState,
    known: KnownCredential<'_>,
    hash: Digest256,
    mut terms: CredentialTerms,
    now: Timestamp,
) -> DetailedDecision {
    for former in &mut terms.former_secrets {
        former.has_ended = known.has_expired(now) || !former.is_valid(now);
    }
    let KnownCredential { id, credential, .. } = known;
    let change = if known.is_active {
        CredentialChange::Changed {
            id,
            right: credential.right,
            grants: credential.grants.clone(),
        }
    } else {
        require_capacity(cluster_state)?;
        CredentialChange::Created {
            id,
            credential: Credential {
                hash,
                ..credential.clone()
            },
        }
    };
    Ok(Some(DecidedEvent::new(
        Event::CredentialsChanged(change),
        EventDetail::CredentialTerms { hash, terms },
    )))
}

/// A credential that can have terms. The hold on a feature cannot.
fn find(cluster_state: &ClusterState, id: CredentialId) -> Result<KnownCredential<'_>, Refusal> {
    let known = cluster_state.credential_table().get(id);
    known
        .filter(|known| held_feature(id, known.credential).is_none())
        .ok_or(Refusal::NoSuchCredential { id })
}

fn period(start: Timestamp, length: Duration) -> Result<Period, Refusal> {
    if length > MAX_LIFETIME {
        return invalid("a lifetime or overlap is at most 3660 days; choose a shorter one");
    }
    Ok(Period::new(start, length))
}

fn require_new_secret(cluster_state: &ClusterState, hash: &Digest256) -> Result<(), Refusal> {
    if *hash == Digest256::default()
        || cluster_state
            .credential_table()
            .find(hash, Timestamp::default())
            .is_some()
    {
        return invalid(
            "a credential with this secret exists, or the secret is empty; create a new one",
        );
    }
    Ok(())
}

/// An expired credential keeps its label, because a new TTL lets it work again.
pub(super) fn require_free_label(
    cluster_state: &ClusterState,
    id: CredentialId,
    label: &Label,
) -> Result<(), Refusal> {
    if cluster_state
        .credential_table()
        .iter()
        .any(|known| known.id != id && known.credential.label == *label)
    {
        return invalid(
            "a credential with this label exists; change that one, or choose another label",
        );
    }
    Ok(())
}

fn require_capacity(cluster_state: &ClusterState) -> Result<(), Refusal> {
    if cluster_state.credentials().len() >= MAX_CREDENTIALS {
        return invalid(format!(
            "there are already {MAX_CREDENTIALS} credentials; revoke some first"
        ));
    }
    Ok(())
}
