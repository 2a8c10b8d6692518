//! Turns the symptoms of a planned reboot into notices, for a limited time.
//!
//! | the drained host | symptoms | decided by |
//! |---|---|---|
//! | shuts down or boots | its applications do not run | that host: [`OwnDrain`] |
//! | has stopped, or catches up | other members miss it | each voter: [`PlannedStops`] |
//!
//! A stop is *planned* if the host was drained before it announced a restart. The voters read that
//! from the replicated events, so they agree, even after their own restarts. If those events are
//! compacted, the host is down like any other.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_membership::control::{ABSENT_AFTER_MS, ControlPlane};
use hivemind_types::{
    ExpectedDuring, Outage, ProblemList, ProblemSeverity, ProblemSubject, Symptom, SymptomReport,
};

use super::outages::roles_lost_with;
use crate::cluster_state::ClusterState;
use crate::ids::{NodeId, NodeName};
use crate::problem::ProblemKind;
use crate::time::{Now, Time, Timestamp};
use crate::wire::access::AdmissionChange;
use crate::wire::event::Event;

/// How long a planned reboot may take.
const REBOOT_TIME: Duration = Duration::from_mins(15);
/// How long the daemon may outlive other services in a shutdown. It learns of the shutdown only
/// when its own turn comes, and systemd waits up to 90 s for an application that stops earlier.
const SHUTDOWN_TIME: Duration = Duration::from_secs(90);

/// The drain of this host.
#[derive(Debug, Default)]
pub(super) struct OwnDrain {
    is_drained: bool,
    /// Whether no other running host has one of its serving roles.
    is_last_of_role: bool,
    /// When this process first checked its problems.
    started_at: Option<Time>,
    /// When this process last saw the host undrained.
    undrained_at: Option<Time>,
}

impl OwnDrain {
    pub(super) fn update(&mut self, own: NodeId, state: Option<&ClusterState>, now: Time) {
        self.started_at.get_or_insert(now);
        // While the node joins again, the last known drain still applies.
        let Some(state) = state else { return };
        let Some(member) = state.member(own) else {
            return;
        };
        self.is_drained = member.is_drained;
        if member.is_drained {
            self.is_last_of_role = !roles_lost_with(state, member).is_empty();
        } else {
            self.undrained_at = Some(now);
        }
    }

    /// Whether a symptom that began at `found_at` is only a notice.
    pub(super) fn excuses(&self, symptom: &Symptom, found_at: Time, now: Time) -> bool {
        let predates_drain = self.undrained_at.is_some_and(|time| found_at <= time);
        if !self.is_drained || predates_drain {
            return false;
        }
        match symptom.expected_during {
            None => false,
            Some(ExpectedDuring::Drain) => now.since(found_at) < REBOOT_TIME,
            Some(ExpectedDuring::Reboot) => {
                let is_booting = self.undrained_at.is_none()
                    && self
                        .started_at
                        .is_some_and(|start| now.since(start) < REBOOT_TIME);
                let may_shut_down = now.since(found_at) < SHUTDOWN_TIME;
                !self.is_last_of_role && (is_booting || may_shut_down)
            }
        }
    }
}

struct PlannedStop {
    since: Timestamp,
    age: Duration,
    has_returned: bool,
}

/// The planned stops of the last [`REBOOT_TIME`] whose hosts are still drained.
#[derive(Default)]
pub(super) struct PlannedStops(BTreeMap<NodeName, PlannedStop>);

impl PlannedStops {
    /// Finds the stops that cost no service, role or region. `reports` is only called after a stop.
    pub(super) fn find(
        state: &ClusterState,
        control: &ControlPlane,
        reports: impl FnOnce() -> Vec<SymptomReport>,
        now: Now,
    ) -> Self {
        if !state.hosts().any(|host| host.is_drained) {
            return PlannedStops::default();
        }
        let mut stops = announced_stops(state, control, now);
        if !stops.is_empty() {
            let losses = reports()
                .into_iter()
                .filter(|report| is_loss(&report.symptom));
            let needed: BTreeSet<ProblemSubject> = losses
                .flat_map(|report| report.symptom.explanations)
                .collect();
            stops.retain(|name, _| !needed.contains(&subject_of(name)));
        }
        PlannedStops(stops)
    }

    /// Whether a host is away as planned.
    pub(super) fn is_away(&self, host: &NodeName) -> bool {
        self.0.get(host).is_some_and(|stop| !stop.has_returned)
    }

    /// A notice for each host that is away, with the id that it keeps when it is overdue.
    pub(super) fn outages(&self, reporter: &NodeName) -> impl Iterator<Item = Outage> {
        let away = self.0.iter().filter(|(_, stop)| !stop.has_returned);
        away.map(move |(name, stop)| {
            let message = format!(
                "{name} was drained and has stopped; this becomes critical unless it returns within {} minutes",
                REBOOT_TIME.as_secs() / 60
            );
            let symptom = Symptom::new(ProblemKind::AbsentHost, "down", message)
                .about(subject_of(name))
                .with_severity(ProblemSeverity::Notice);
            Outage {
                report: SymptomReport { member: reporter.clone(), since: stop.since, symptom },
                lost: [subject_of(name)].into(),
                part_of: None,
                is_lasting: stop.age >= Duration::from_millis(ABSENT_AFTER_MS),
            }
        })
    }

    /// Turns the effects of these stops into notices. The list must have their outages.
    pub(super) fn excuse(&self, list: &mut ProblemList) {
        excuse_stopped_hosts(list);
        // A voter that has returned must still catch up.
        excuse_effects(list, &self.0.keys().map(subject_of).collect());
    }
}

/// Reads the recent events, the newest first.
fn announced_stops(
    state: &ClusterState,
    control: &ControlPlane,
    now: Now,
) -> BTreeMap<NodeName, PlannedStop> {
    let log_time = control.log_time(now);
    let mut stops = BTreeMap::new();
    let mut returned = BTreeSet::new();
    // The hosts whose earlier stops do not count, because a drain or another stop has followed.
    let mut decided = BTreeSet::new();
    for logged in control.tail().iter().rev() {
        let since = logged.time();
        let age = Duration::from_millis(log_time.0.saturating_sub(since.0));
        if age >= REBOOT_TIME {
            break;
        }
        match logged.event() {
            Ok(Event::Restarted { node }) => {
                returned.insert(node);
            }
            Ok(Event::DrainChanged { node, .. }) => {
                decided.insert(node);
            }
            Ok(Event::AdmissionChanged(AdmissionChange::DrainChanged { name, .. })) => {
                decided.extend(state.host_by_name(&name).map(|host| host.node));
            }
            Ok(Event::Restarting { node, .. }) => {
                let is_latest = decided.insert(node);
                let has_returned = returned.contains(&node);
                let has_crashed_since =
                    has_returned && (state.has_failed(node) || !state.is_member(node));
                if is_latest
                    && !has_crashed_since
                    && let Some(host) = state.host(node)
                    && host.is_drained
                    && !control.is_ephemeral_host(&host.key)
                    && roles_lost_with(state, host).is_empty()
                {
                    stops.insert(
                        host.name.clone(),
                        PlannedStop {
                            since,
                            age,
                            has_returned,
                        },
                    );
                }
            }
            // An unreadable event could be a return.
            Err(_) => break,
            Ok(_) => {}
        }
    }
    stops
}

/// Turns the effects and the last reports of the hosts that a list has as planned outages into
/// notices. A node repeats this after adding its own reports to the list of a voter.
pub(super) fn excuse_stopped_hosts(list: &mut ProblemList) {
    let subject = |report: &SymptomReport| report.symptom.subject(report.member.as_str());
    let stopped: BTreeSet<ProblemSubject> = list
        .outages
        .iter()
        .filter(|outage| outage.report.symptom.is_notice())
        .map(|outage| subject(&outage.report))
        .filter(|subject| matches!(subject, ProblemSubject::Host(_)))
        .collect();
    if stopped.is_empty() {
        return;
    }
    for report in &mut list.reports {
        if report.symptom.kind != ProblemKind::NoQuorum
            && stopped.contains(&subject_of(&report.member))
        {
            report.symptom.severity = ProblemSeverity::Notice;
        }
    }
    excuse_effects(list, &stopped);
}

fn excuse_effects(list: &mut ProblemList, hosts: &BTreeSet<ProblemSubject>) {
    for SymptomReport { symptom, .. } in &mut list.reports {
        let is_effect = !symptom.explanations.is_empty()
            && symptom.explanations.iter().all(|host| hosts.contains(host));
        if is_effect && !is_loss(symptom) {
            symptom.severity = ProblemSeverity::Notice;
        }
    }
}

/// Whether clients are affected, and not only the fault tolerance.
fn is_loss(symptom: &Symptom) -> bool {
    symptom.severity == ProblemSeverity::Critical
        || matches!(symptom.subject(""), ProblemSubject::Service(_))
}

fn subject_of(host: &NodeName) -> ProblemSubject {
    ProblemSubject::Host(host.to_string())
}
