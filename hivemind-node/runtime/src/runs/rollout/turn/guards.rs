//! What the replies of the daemon mean for a turn. All texts are for people.

use std::collections::BTreeSet;

use hivemind_types::{Standing, Substitutes, TurnFacts, TurnPlan, plan_turn};

use super::options::Options;
use crate::rollout_messages::{CheckResult, InstanceState, PROXY_INSTANCE, ServiceState};

/// The number of instances that a line of the output names.
const MAX_NAMED: usize = 8;

/// Why a turn cannot tell whether its release works.
pub(super) fn unusable(options: &Options, state: &ServiceState) -> Option<String> {
    // A broken release may have removed its instances.
    let is_repair = state.has_rollout_drain && !options.is_per_instance;
    if state.instances.is_empty() && !is_repair {
        return Some(format!(
            "this host has no service `{}`; `hivemind services` lists the instances",
            options.service
        ));
    }
    let is_unchecked = |instance: &&InstanceState| instance.check == CheckResult::Unchecked;
    let InstanceState { id, .. } = state.instances.iter().find(is_unchecked)?;
    Some(format!(
        "{id} has no health check, so a rollout cannot tell whether it works; give it one"
    ))
}

/// `standing` is that of the instances before their drain.
pub(super) fn plan(
    options: &Options,
    standing: Standing,
    state: &ServiceState,
    may_wait: bool,
) -> TurnPlan {
    let progress = state.details.progress.unwrap_or_default();
    plan_turn(TurnFacts {
        standing,
        first_waiting: None,
        substitutes: if needs_tag(options, standing, state) {
            Substitutes::None
        } else {
            state.details.substitutes
        },
        is_repair_pending: progress.is_repair_pending && may_wait,
        allows_outage: options.allows_outage,
    })
}

/// Whether the service has a substitute, but the clients of a tag would get no instance. If the turn
/// goes on nevertheless, it drains for the sake of the other clients.
fn needs_tag(options: &Options, standing: Standing, state: &ServiceState) -> bool {
    state.details.substitutes == Substitutes::Healthy
        && state.details.last_instance_of.is_some()
        && standing == Standing::Serving
        && !options.allows_outage
}

/// The reason for [`TurnPlan::Refuse`].
pub(super) fn refusal(options: &Options, state: &ServiceState) -> String {
    let advice = if options.reboots || needs_tag(options, state.details.standing, state) {
        "start or promote another one"
    } else if options.is_per_instance {
        "start or repair another one"
    } else if state.instances.len() > 1 {
        "pass --per-instance to change its instances one after the other"
    } else {
        "repair another host first, add a second instance here and pass --per-instance"
    };
    state.details.refusal(advice)
}

/// Why clients may still be sent to drained instances.
pub(super) fn obstacle(options: &Options, state: &ServiceState) -> Option<String> {
    if let Some(reader) = state.readers.iter().find(|reader| reader.serves_host) {
        return Some(format!(
            "the drain has not reached {}; see `hivemind problems`",
            reader.name
        ));
    }
    if options.allows_outage {
        return None;
    }
    let mut readers = state.readers.iter();
    let proxy = readers.find_map(|reader| reader.outdated_proxy.as_ref())?;
    Some(format!(
        "nginx on {proxy} has not loaded the drain, and may still send requests here; check that its daemon runs and that \
         `nginx -t` passes there, or pass --allow-outage"
    ))
}

/// Why the new release is not known to work.
pub(super) fn fault_of_release(state: &ServiceState) -> Option<String> {
    if state.instances.is_empty() {
        return Some("the service has no instance on this host".to_owned());
    }
    state.instances.iter().find_map(InstanceState::fault)
}

/// Why a host is not known to work after its boot. An application that registers itself has no check
/// that could fail until it has started.
pub(super) fn fault_of_host(state: &ServiceState, expected: &BTreeSet<String>) -> Option<String> {
    match expected.difference(&services_of(state)).next() {
        Some(missing) if missing == PROXY_INSTANCE => {
            Some("nginx does not accept connections".to_owned())
        }
        Some(missing) => Some(format!("the service {missing} has not registered again")),
        None => state
            .instances
            .iter()
            .filter(|instance| instance.check != CheckResult::Unchecked)
            .find_map(InstanceState::fault),
    }
}

/// Only for the replies in a reboot.
pub(super) fn services_of(state: &ServiceState) -> BTreeSet<String> {
    let ids = state.instances.iter().map(|instance| instance.id.as_str());
    let services = ids.map(|id| id.split_once(':').map_or(id, |(service, _)| service));
    services.map(str::to_owned).collect()
}

pub(super) fn names<'a>(
    options: &Options,
    instances: impl IntoIterator<Item = &'a InstanceState>,
) -> String {
    let ids = instances.into_iter().map(|instance| instance.id.as_str());
    let ids: Vec<&str> = ids.filter(|id| *id != PROXY_INSTANCE).collect();
    match ids.len() {
        1..=MAX_NAMED => ids.join(", "),
        _ if options.reboots => "the host".to_owned(),
        count => format!("{count} instances of {}", options.service),
    }
}
