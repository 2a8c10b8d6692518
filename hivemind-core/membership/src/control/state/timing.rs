//! Decides the commands of the feature `timing`: the times of the cluster, and the end of what is
//! tied to a host.

use std::time::Duration;

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{Index, NodeId};
use hivemind_types::wire::command::Refusal;
use hivemind_types::wire::event::{Event, EventDetail};
use hivemind_types::wire::site::SiteName;
use hivemind_types::wire::timing::{Reboot, Timing};

use super::{DecidedEvent, DetailedDecision, replay};

pub(super) fn set(cluster_state: &ClusterState, timing: Timing) -> DetailedDecision {
    timing.check().map_err(|error| Refusal::Invalid {
        reason: error.to_string(),
    })?;
    if cluster_state.timing() == Some(timing) {
        return Ok(None);
    }
    Ok(Some(DecidedEvent::new(
        replay::event_of_timing(),
        EventDetail::TimingChanged(timing),
    )))
}

pub(super) fn set_time_away(
    cluster_state: &ClusterState,
    site: &SiteName,
    time: Duration,
) -> DetailedDecision {
    cluster_state
        .check_time_away(site, time)
        .map_err(|reason| Refusal::Invalid { reason })?;
    if cluster_state.time_away(site.as_str()).unwrap_or_default() == time {
        return Ok(None);
    }
    let detail = EventDetail::TimeAwayChanged {
        site: site.clone(),
        time,
    };
    Ok(Some(DecidedEvent::new(replay::event_of_site(), detail)))
}

/// Has no effect if the host has returned since the event `down_since`.
pub(super) fn release_ties(
    cluster_state: &ClusterState,
    node: NodeId,
    down_since: Index,
) -> Option<DecidedEvent> {
    let is_still_down = cluster_state.down_hosts().get(&node) == Some(&down_since);
    is_still_down.then_some(DecidedEvent::new(
        Event::RestartOverdue { node },
        EventDetail::TiesReleased,
    ))
}

pub(super) fn report_reboot(
    cluster_state: &ClusterState,
    node: NodeId,
    reboot: Reboot,
) -> DetailedDecision {
    let name = &cluster_state.require_member(node)?.name;
    // A retried report must not end the sessions of the new boot.
    if cluster_state
        .last_reboot(name)
        .is_some_and(|last| last.current == reboot.current)
    {
        return Ok(None);
    }
    Ok(Some(DecidedEvent::new(
        Event::Restarted { node },
        EventDetail::Rebooted(reboot),
    )))
}
