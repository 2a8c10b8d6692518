//! What operators and services said about the services of this host. It survives restarts.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use std::{fs, io};

use hivemind_atomic_file as atomic_file;
use hivemind_sections::{Health, ServiceSection, ServiceSelector};
use hivemind_types::wire::access::Label;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

/// Which services are drained, and what the services reported about themselves. The keys are `name:port`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct ServiceState {
    drained: BTreeSet<String>,
    /// Why they are drained, if an operator said so.
    drain_reasons: BTreeMap<String, Label>,
    reports: BTreeMap<String, Report>,
    /// The problem if the file was damaged at the start, until an operator drains or resumes a service.
    #[serde(skip)]
    pub(crate) problem: Option<String>,
}

/// The last report of a service.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Report {
    pub(crate) health: Health,
    /// When it arrived, in seconds since 1970. In the file, it can be older than the last report by half of the time after which that expires.
    #[serde(default)]
    saved_at: u64,
    #[serde(skip, default = "Instant::now")]
    pub(crate) at: Instant,
}

#[expect(clippy::disallowed_methods, reason = "the file outlives the process, whose other clock begins with it")]
fn unix_seconds() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map(|time| time.as_secs()).unwrap_or_default()
}

impl ServiceState {
    /// Reads the file. If it does not exist, nothing is drained or reported.
    pub(crate) fn load(path: &Path) -> io::Result<Self> {
        match fs::read_to_string(path) {
            Ok(text) => {
                let mut state: ServiceState = toml::from_str(&text).map_err(io::Error::other)?;
                let (now, now_seconds) = (Instant::now(), unix_seconds());
                for report in state.reports.values_mut().filter(|report| report.saved_at > 0) {
                    // If the clock was set back, the report counts as new.
                    let age = Duration::from_secs(now_seconds.saturating_sub(report.saved_at));
                    report.at = now.checked_sub(age).unwrap_or(now);
                }
                Ok(state)
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(ServiceState::default()),
            Err(error) => Err(error),
        }
    }

    pub(crate) fn save(&self, path: &Path) -> io::Result<()> {
        atomic_file::replace(path, toml::to_string(self).map_err(io::Error::other)?.as_bytes())
    }

    /// Drains or resumes services.
    pub(crate) fn set_drained(&mut self, services: &[ServiceSelector], is_drained: bool, reason: Option<&Label>) {
        for key in services.iter().map(ToString::to_string) {
            self.drain_reasons.remove(&key);
            if let Some(reason) = reason {
                self.drain_reasons.insert(key.clone(), reason.clone());
            }
            if is_drained {
                self.drained.insert(key)
            } else {
                self.drained.remove(&key)
            };
        }
    }

    /// Forgets services that no longer exist.
    pub(crate) fn remove(&mut self, services: &[ServiceSelector]) {
        self.set_drained(services, false, None);
        services.iter().for_each(|service| drop(self.reports.remove(&service.to_string())));
    }

    /// Forgets all services that are not in the section. Returns whether there were any.
    pub(crate) fn keep_only(&mut self, section: &ServiceSection) -> bool {
        let keys: BTreeSet<String> = section.services.iter().map(|service| ServiceSelector::from(service).to_string()).collect();
        let before = self.drained.len() + self.reports.len();
        self.drained.retain(|key| keys.contains(key));
        self.reports.retain(|key, _| keys.contains(key));
        self.drained.len() + self.reports.len() < before
    }

    /// Stores a report, which expires after `ttl`. Returns whether the state must be saved: if the status is new, and often enough that a report
    /// does not expire too early after a restart.
    pub(crate) fn report(&mut self, service: &ServiceSelector, health: Health, ttl: Duration) -> bool {
        let (at, now) = (Instant::now(), unix_seconds());
        let before = self.reports.get(&service.to_string());
        let saved_at =
            before.filter(|before| before.health.status == health.status && before.saved_at <= now).map(|before| before.saved_at);
        let saved_at = saved_at.filter(|saved_at| Duration::from_secs(now - saved_at) < ttl / 2);
        self.reports.insert(service.to_string(), Report { health, saved_at: saved_at.unwrap_or(now), at });
        saved_at.is_none()
    }

    /// The last report of a service.
    pub(crate) fn last_report(&self, name: &str, port: u16) -> Option<&Report> {
        self.reports.get(&format!("{name}:{port}"))
    }

    /// Whether a service is drained.
    pub(crate) fn is_drained(&self, name: &str, port: u16) -> bool {
        self.drained.contains(&format!("{name}:{port}"))
    }

    /// Marks the drained services of a section.
    pub(crate) fn mark_drained(&self, section: &mut ServiceSection) {
        for service in &mut section.services {
            service.drained = self.is_drained(&service.name, service.port);
            service.drain_reason = self.drain_reasons.get(&ServiceSelector::from(&*service).to_string()).cloned();
        }
    }
}
