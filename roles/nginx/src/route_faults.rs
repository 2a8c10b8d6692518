//! Why routes get no requests: as problems of the proxy, and for `hivemind explain`.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_sections::{CertificateDemand, RouteUse};
use hivemind_types::ids::NodeName;
use hivemind_types::problem::ProblemKind;
use hivemind_types::{ProblemSubject, Symptom};
use serde::{Deserialize, Serialize};

use crate::claim::Claim;
use crate::protections::Protections;

/// The reasons, by server name and path: `example.org/api/`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct RouteFaults {
    /// The routes of each host that have not got their name or path.
    pub(crate) left_out: BTreeMap<NodeName, BTreeMap<String, String>>,
    /// The routes that have got both, but cannot be served.
    pub(crate) unavailable: BTreeMap<String, String>,
    /// The routes that hosts publish, but whose clients get an error or another route, although no
    /// operator has drained their service. Each has the text of its problem.
    #[serde(default)]
    pub(crate) failing: BTreeMap<String, String>,
    /// The records that hosts should add to their history.
    #[serde(default)]
    pub(crate) missing_records: BTreeMap<NodeName, Vec<RouteUse>>,
    /// When each certificate expires, by its name, in seconds since 1970.
    #[serde(default)]
    pub(crate) certificate_expiries: BTreeMap<String, u64>,
    /// The problem of each server name whose automatic certificate has one.
    #[serde(default)]
    pub(crate) certificate_faults: BTreeMap<String, String>,
    #[serde(default)]
    pub(crate) demand: CertificateDemand,
    /// The problems with an id of their own, by their texts. The result of an installation has room
    /// only for texts.
    #[serde(default)]
    named: BTreeMap<String, Symptom>,
}

/// The proxies have the same routes, so what is wrong with these is one problem.
pub(crate) fn of_all_proxies(name: &str, message: String) -> Symptom {
    Symptom::new(ProblemKind::Role, name, message).about(ProblemSubject::Role("nginx".to_owned()))
}

impl RouteFaults {
    /// The symptom for a problem of the same installation.
    pub(crate) fn symptom(&self, message: String) -> Symptom {
        self.named
            .get(&message)
            .cloned()
            .unwrap_or_else(|| of_all_proxies("configuration", message))
    }
}

/// All that is wrong with a configuration, and what it needs.
#[derive(Default)]
pub(crate) struct Findings {
    /// Each text says what to do.
    pub(crate) problems: Vec<String>,
    pub(crate) faults: RouteFaults,
    /// The server names for which a host that owns a path asks for an automatic certificate.
    pub(crate) automatic_names: BTreeSet<String>,
    /// What the next configuration must know about this one.
    pub(crate) protections: Protections,
}

impl Findings {
    pub(crate) fn add(&mut self, symptom: Symptom) {
        self.problems.push(symptom.message.clone());
        self.faults.named.insert(symptom.message.clone(), symptom);
    }

    /// Notes that the service of a route has no instance. The voters report a lost service with the
    /// same id.
    pub(crate) fn add_missing_service(
        &mut self,
        claim: &Claim<'_>,
        service: &str,
        message: String,
    ) {
        let symptom = Symptom::new(ProblemKind::Role, "unhealthy", message)
            .about(ProblemSubject::Service(service.to_owned()));
        self.add(symptom.explained_by([ProblemSubject::Host(claim.host.host.to_string())]));
    }

    /// Notes a problem that only this proxy has. Readers see its name in place of "this host".
    pub(crate) fn add_own_problem(&mut self, name: &str, message: String) {
        self.add(Symptom::new(ProblemKind::Role, name, message));
    }

    /// Notes that a route has not got its name or path, which `hivemind problems` reports.
    pub(crate) fn leave_out(&mut self, claim: &Claim<'_>, reason: String) {
        let route = claim.key();
        let message = format!(
            "the route `{route}` of host {} is left out: {reason}",
            claim.host.host
        );
        self.add(of_all_proxies(&format!("route/{route}"), message.clone()));
        self.faults.failing.entry(route.clone()).or_insert(message);
        self.faults
            .left_out
            .entry(claim.host.host.clone())
            .or_default()
            .insert(route, reason);
    }

    /// Notes that a route has got its name and path, whichever others were left out there.
    pub(crate) fn set_winner(&mut self, claim: &Claim<'_>) {
        if !self.faults.failing.is_empty() {
            self.faults.failing.remove(&claim.key());
        }
    }

    /// Notes that a route cannot be served. The caller adds the `problem`, since many routes can
    /// share one. `None` if the operator wants it so.
    pub(crate) fn set_unavailable(&mut self, route: String, reason: String, problem: Option<&str>) {
        if let Some(problem) = problem {
            self.faults
                .failing
                .insert(route.clone(), problem.to_owned());
        }
        self.faults.unavailable.insert(route, reason);
    }

    pub(crate) fn add_missing_record(&mut self, claim: &Claim<'_>, record: RouteUse) {
        let records = &mut self.faults.missing_records;
        let of_host = records.entry(claim.host.host.clone()).or_default();
        of_host.push(record);
    }
}
