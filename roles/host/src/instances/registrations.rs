//! The instances and checks that programs have registered, as their file has them.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_sections::ServiceRequestError::{Conflict, Forbidden, Invalid, NotFound};
use hivemind_sections::limits::MAX_CHECK_OUTPUT;
use hivemind_sections::{
    CheckDefinition, CheckState, Health, HealthStatus, Instance, InstanceChange, InstanceList, Section as _, ServiceRequestError,
};
use hivemind_types::wire::grants::Grants;
use serde::{Deserialize, Serialize};

use crate::file::check_request::CheckRequest;
use crate::file::{CheckTarget, HealthCheck, Verification};

/// The maximum size of the published list, with the longest outputs. A section has 128 KiB, and the rest is for the host files.
const MAX_BYTES: usize = 112 << 10;

const MAX_TIME: Duration = Duration::from_hours(365 * 24);

/// Instances and checks, by their ids.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Registrations {
    pub(super) instances: BTreeMap<String, Instance>,
    pub(super) checks: BTreeMap<String, CheckDefinition>,
}

/// What the daemon runs for a check. The id takes the place of the service, with port 0. `None` if a program reports the result.
pub(super) fn probe(id: &str, check: &CheckDefinition) -> Result<Option<HealthCheck>, ServiceRequestError> {
    let invalid = |what| Invalid(format!("the check {id:?} needs {what}"));
    if [Some(check.interval), check.timeout, check.remove_after].into_iter().flatten().any(|time| time.is_zero() || time > MAX_TIME) {
        return Err(invalid("times above zero, and of at most a year"));
    }
    if check.url.is_empty() {
        return Ok(None);
    }
    let mut target = CheckTarget::parse(&check.url)
        .ok_or_else(|| invalid("a URL without a password, such as http://127.0.0.1:8080/health, or a TCP address with a port"))?;
    if let CheckTarget::Http(http) = &mut target {
        let headers = check.headers.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
        let request = CheckRequest { path: &http.path, method: check.method.as_deref().unwrap_or("GET"), headers };
        http.path =
            request.is_valid().then(|| request.to_string()).ok_or_else(|| invalid("a usual method, and at most 32 headers of one line"))?;
        http.tls = http.tls.map(|verification| if check.accepts_any_certificate { Verification::Off } else { verification });
    }
    let (interval, timeout) = (check.interval.max(Duration::from_secs(1)), check.timeout.unwrap_or(Duration::from_secs(10)));
    Ok(Some(HealthCheck {
        service: id.to_owned(),
        port: 0,
        target,
        interval,
        timeout,
        failures: check.failures,
        successes: check.successes,
    }))
}

impl Registrations {
    fn instance(&self, id: &str) -> Result<&Instance, ServiceRequestError> {
        self.instances.get(id).ok_or_else(|| NotFound(format!("this host has no service with the id {id:?}")))
    }

    /// The service for which a check counts. `*`: all.
    fn service_of(&self, check: &CheckDefinition) -> Result<String, ServiceRequestError> {
        if check.instance.is_empty() { Ok("*".to_owned()) } else { self.instance(&check.instance).map(Instance::label) }
    }

    /// The services that a change concerns, also by replacing something.
    fn concerned(&self, change: &InstanceChange) -> Result<Vec<String>, ServiceRequestError> {
        match change {
            InstanceChange::Put(id, new) if id.is_empty() || new.name.is_empty() => {
                Err(Invalid("a service needs an id and a name".to_owned()))
            }
            InstanceChange::Put(id, new) => Ok(self.instances.get(id).into_iter().chain([new]).map(Instance::label).collect()),
            InstanceChange::Remove(id) | InstanceChange::Drain(id, _) | InstanceChange::ClearChecks(id) => {
                Ok(vec![self.instance(id)?.label()])
            }
            InstanceChange::PutCheck(id, new) => self.checks.get(id).into_iter().chain([new]).map(|check| self.service_of(check)).collect(),
            InstanceChange::RemoveCheck(id) | InstanceChange::Report(id, _) => {
                let found = self.checks.get(id).filter(|check| check.url.is_empty() || !matches!(change, InstanceChange::Report(..)));
                Ok(vec![self.service_of(found.ok_or_else(|| NotFound(format!("this host has no such check with the id {id:?}")))?)?])
            }
        }
    }

    /// A report is only checked.
    pub(super) fn apply(&mut self, change: &InstanceChange, grants: Option<&Grants>) -> Result<(), ServiceRequestError> {
        if let Some(name) = self.concerned(change)?.iter().find(|name| grants.is_some_and(|grants| !grants.allow_registration(name))) {
            return Err(Forbidden(format!("this needs a credential with the grant `register {name}`, or with the right admin")));
        }
        match change.clone() {
            InstanceChange::Put(id, instance) => {
                let drain = self.instances.remove(&id).and_then(|former| former.drain);
                self.instances.insert(id, Instance { drain, ..instance });
            }
            InstanceChange::Remove(id) => {
                self.instances.remove(&id);
                self.checks.retain(|_, check| check.instance != id);
            }
            InstanceChange::Drain(id, reason) => drop(self.instances.entry(id).and_modify(|instance| instance.drain = reason)),
            InstanceChange::PutCheck(id, check) => probe(&id, &check).map(|_| drop(self.checks.insert(id, check)))?,
            InstanceChange::RemoveCheck(id) => drop(self.checks.remove(&id)),
            InstanceChange::ClearChecks(id) => self.checks.retain(|_, check| check.instance != id),
            InstanceChange::Report(..) => {}
        }
        Ok(())
    }

    /// What the host publishes. The URLs and headers of checks are not part of it: they may contain passwords.
    pub(super) fn list(&self, health: impl Fn(&str, &CheckDefinition) -> Health) -> InstanceList {
        let state = |(id, check): (&String, &CheckDefinition)| {
            let kind = ["http", "tcp"].into_iter().find(|kind| check.url.starts_with(kind)).unwrap_or("ttl").to_owned();
            let CheckDefinition { name, notes, instance, .. } = check.clone();
            (id.clone(), CheckState { name, notes, instance, kind, health: health(id, check) })
        };
        let mut list = InstanceList::default();
        (list.instances, list.checks) = (self.instances.clone(), self.checks.iter().map(state).collect());
        list
    }

    pub(super) fn check_limits(&self) -> Result<(), ServiceRequestError> {
        self.checks.iter().try_for_each(|(id, check)| probe(id, check).map(drop))?;
        let list = self.list(|_, _| Health { status: HealthStatus::Failing, output: " ".repeat(MAX_CHECK_OUTPUT) });
        list.check().map_err(|error| Conflict(format!("this host would have {error}")))?;
        let too_large = || Conflict(format!("the services of this host would be too large: the limit is {} KiB", MAX_BYTES >> 10));
        (list.encode().len() <= MAX_BYTES).then_some(()).ok_or_else(too_large)
    }
}
