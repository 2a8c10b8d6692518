//! Saves the cluster state and recent events in the cache, and restores them at the start.

use bytes::Bytes;
use hivemind_membership::admission::own_membership::can_postpone_recovery;
use hivemind_membership::configs::Configs;
use hivemind_membership::context::{Context, Outbox, Report};
use hivemind_membership::events::EventLog;
use hivemind_membership::storage::{
    CHECKPOINT_KEY, CLUSTER_STATE_KEY, Identity, MAX_CACHE_ENTRY, Write, cached_value, event_key,
};

use crate::cluster_state::ClusterState;
use crate::ids::{NodeId, Position};
use crate::wire::codec;
use crate::wire::event::LogEvent;
use crate::wire::host_config::HeldConfig;

/// This many events before the saved cluster state are kept as history.
const KEPT_EVENTS: u64 = 256;
/// The cluster state is saved after this many events, so the cost per event does not grow. Later
/// events are applied to it at the start.
fn save_interval(cluster_state: &ClusterState) -> u64 {
    (cluster_state.members().len() as u64 / 8)
        .next_power_of_two()
        .max(64)
}

/// Restores the event log and the configs. If the cache is damaged or outdated, the node starts
/// without it and resyncs.
pub(super) fn restore(
    cache: &[(Bytes, Bytes)],
    identity: &Identity,
    configs: &mut Configs,
    ctx: &mut Context<'_>,
) -> Option<EventLog> {
    let log = match restore_event_log(cache, identity, ctx) {
        Ok(log) => log?,
        Err(report) => {
            ctx.report(report);
            return None;
        }
    };
    let held = cache.iter().filter(|(key, _)| key.first() == Some(&b'c'));
    for held in
        held.filter_map(|(_, value)| codec::decode::<HeldConfig, MAX_CACHE_ENTRY>(value).ok())
    {
        configs.restore(held, log.cluster_state(), ctx);
    }
    Some(log)
}

fn restore_event_log(
    cache: &[(Bytes, Bytes)],
    identity: &Identity,
    ctx: &Context<'_>,
) -> Result<Option<EventLog>, Report> {
    let Some((_, saved)) = cache.iter().find(|(key, _)| *key == CLUSTER_STATE_KEY) else {
        return Ok(None);
    };
    let mut cluster_state = codec::decode::<ClusterState, MAX_CACHE_ENTRY>(saved)
        .map_err(|_| Report::CacheDamaged("the cluster state does not decode"))?;
    let is_own_history = identity.epoch.tag == cluster_state.epoch().tag
        || can_postpone_recovery(identity, &cluster_state);
    if identity.cluster != cluster_state.cluster() || !is_own_history {
        return Err(Report::CacheDamaged(
            "the cluster state belongs to another cluster",
        ));
    }
    // After a crash, the cache may be older than the identity. A partial state of a former
    // membership cannot be updated.
    if identity.node != NodeId::NONE && !cluster_state.scope().is_valid_for(identity.node) {
        return Err(Report::CacheDamaged(
            "the cluster state belongs to a former membership",
        ));
    }
    let events = apply_events(cache, &mut cluster_state);
    let mut log = EventLog::new(cluster_state, ctx.settings.events.tail_bytes);
    log.restore_history(events);
    if let Some(checkpoint) = cached_value(cache, &CHECKPOINT_KEY) {
        log.add_checkpoint(checkpoint);
    }
    Ok(Some(log))
}

/// Applies the events that follow the saved cluster state. Returns all events in the cache.
pub(super) fn apply_events(
    cache: &[(Bytes, Bytes)],
    cluster_state: &mut ClusterState,
) -> Vec<LogEvent> {
    let events = cache.iter().filter(|(key, _)| key.first() == Some(&b'e'));
    let events: Vec<LogEvent> = events
        .filter_map(|(_, value)| codec::decode::<LogEvent, MAX_CACHE_ENTRY>(value).ok())
        .collect();
    for logged in &events {
        if logged.index > cluster_state.position().index && cluster_state.apply(logged).is_err() {
            break;
        }
    }
    events
}

pub(super) fn save_cluster_state(cluster_state: &ClusterState, out: &mut Outbox) {
    out.writes
        .push(Write::cached(CLUSTER_STATE_KEY, cluster_state));
}

/// Saves the signature of the last event, with which this node can prove a fork after a restart.
pub(super) fn save_checkpoint(log: &EventLog, out: &mut Outbox) {
    if let Some(checkpoint) = log.known_checkpoint() {
        out.writes.push(Write::cached(CHECKPOINT_KEY, checkpoint));
    }
}

/// Removes all events up to a state, because the next ones do not follow them.
pub(super) fn remove_events(cluster_state: &ClusterState, out: &mut Outbox) {
    let last = cluster_state.position().index;
    let interval = save_interval(cluster_state);
    let first = last.0.saturating_sub(KEPT_EVENTS + 2 * interval);
    out.writes.push(Write::Cache(
        (first..=last.0)
            .map(|index| (event_key(index), None))
            .collect(),
    ));
}

/// Saves an event, and the cluster state if it is due. `position` is that after the event.
pub(super) fn save_event(
    position: Position,
    logged: &LogEvent,
    cluster_state: &ClusterState,
    out: &mut Outbox,
) {
    out.writes
        .push(Write::cached(event_key(logged.index.0), logged));
    let interval = save_interval(cluster_state);
    if position.index.0.is_multiple_of(interval) {
        // The state includes all events that arrived together, so it is saved only once for them.
        if cluster_state.position().index.0 < position.index.0 + interval {
            save_cluster_state(cluster_state, out);
        }
        let first_kept = position.index.0.saturating_sub(KEPT_EVENTS);
        out.writes.push(Write::Cache(
            (first_kept.saturating_sub(2 * interval)..first_kept)
                .map(|index| (event_key(index), None))
                .collect(),
        ));
    }
}
