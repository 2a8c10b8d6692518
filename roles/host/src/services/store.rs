//! Keeps what clients have said about the services of this host in its data directory.

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use std::{fs, io};

use hivemind_base::atomic_file;
use hivemind_sections::catalog::{CheckKey, ServiceKey, ServiceReleases};
use hivemind_sections::{Health, ServiceRequestError, ServicesSize};
use hivemind_types::ids::Digest256;
use hivemind_types::keys::hash;
use serde::{Deserialize, Serialize};
use tokio::task::spawn_blocking;
use tokio::time::Instant;

use super::instances_file::{EncodedInstances, InstancesFile};
use super::last_valid_file::LastValidFile;
use super::registrations::{Registrations, validate_check};
use super::rollout_drains::RolloutDrains;
use crate::file::{HostDefinition, ServiceDefinitions};
use crate::health_checks::{Report, Reports};

/// The instances that were registered with an id, with their checks and drains.
const INSTANCES_FILE: &str = "host-instances.json";
/// The reports of their checks.
const REPORTS_FILE: &str = "host-reports.toml";
/// The drains and reports of all other instances, and the releases of all.
const STATE_FILE: &str = "host-state.toml";
/// The content of the host files when they were last valid.
const LAST_VALID_FILE: &str = "host-last-valid.json";

/// The content of [`STATE_FILE`], and of [`REPORTS_FILE`].
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct StateFile {
    drained: BTreeSet<String>,
    drain_reasons: BTreeMap<String, String>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    drained_in_registry: BTreeMap<String, String>,
    #[serde(skip_serializing_if = "RolloutDrains::is_empty")]
    drained_by_rollouts: RolloutDrains,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    releases: BTreeMap<String, ServiceReleases>,
    reports: BTreeMap<String, StoredReport>,
}

#[derive(Serialize, Deserialize)]
pub(super) struct StoredReport {
    health: Health,
    /// When it arrived, in seconds since 1970.
    #[serde(default)]
    saved_at: u64,
}

#[expect(
    clippy::disallowed_methods,
    reason = "the file outlives the process, whose other clock begins with it"
)]
pub(super) fn unix_time() -> Duration {
    SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap_or_default()
}

impl StoredReport {
    pub(super) fn new(report: &Report) -> Self {
        let time = unix_time().saturating_sub(report.at.elapsed());
        // Rounded, so that the time of a loaded report stays the same.
        StoredReport {
            health: report.health.clone(),
            saved_at: (time + Duration::from_millis(500)).as_secs(),
        }
    }

    pub(super) fn into_report(self) -> Report {
        // Without a time, or if the clock was set back, the report counts as new.
        let age = if self.saved_at == 0 {
            Duration::ZERO
        } else {
            unix_time().saturating_sub(Duration::from_secs(self.saved_at))
        };
        Report {
            health: self.health,
            at: Instant::now().checked_sub(age).unwrap_or_else(Instant::now),
        }
    }
}

/// `NAME:PORT`, also with the port 0 of a worker, or `id=ID`.
fn service_text(key: &ServiceKey) -> String {
    match key {
        ServiceKey::Id(id) => format!("id={id}"),
        ServiceKey::Port(label, port) => format!("{label}:{port}"),
    }
}

fn service_key(text: &str) -> Option<ServiceKey> {
    if let Some(id) = text.strip_prefix("id=") {
        return Some(ServiceKey::Id(id.to_owned()));
    }
    let (name, port) = text.split_once(':')?;
    Some(ServiceKey::Port(name.to_owned(), port.parse().ok()?))
}

/// The only check of a service has the text of that service.
fn check_text(key: &CheckKey) -> String {
    match &key.service {
        Some(service) if *key == CheckKey::only(service.clone()) => service_text(service),
        _ => serde_json::to_string(key).expect("a key consists of strings and numbers"),
    }
}

fn check_key(text: &str) -> Option<CheckKey> {
    serde_json::from_str(text)
        .ok()
        .or_else(|| service_key(text).map(CheckKey::only))
}

/// The key of a report in [`REPORTS_FILE`].
fn registered_check_text(key: &CheckKey) -> String {
    format!("{}:0", key.id)
}

/// The content of the host files when they were last valid. `None` if that is not known.
pub(crate) fn read_last_valid(folder: &Path) -> Option<HostDefinition> {
    let path = folder.join(LAST_VALID_FILE);
    let stored: Option<LastValidFile> = read(&path, |text| serde_json::from_str(text))
        .unwrap_or_else(|error| {
            log_unreadable(&path, &*error);
            None
        });
    stored.map(HostDefinition::from)
}

/// The files in the data directory. Without a directory, nothing is stored.
#[derive(Default)]
pub(super) struct Store {
    folder: Option<PathBuf>,
    /// The hash of what each file says. A file is written only if that changes.
    written: BTreeMap<&'static str, Digest256>,
    /// The registrations of the last [`save`](Self::save), if that has succeeded.
    encoded: Option<EncodedInstances>,
    /// Why [`INSTANCES_FILE`] cannot be read. The operator can still repair it, so its instances
    /// must not change.
    pub(super) damage: Option<String>,
    /// The problem if [`STATE_FILE`] was damaged at the start, until an operator drains or resumes
    /// a service.
    pub(super) lost_drains: Option<String>,
}

fn read<T: Default, E: Error + 'static>(
    path: &Path,
    parse: impl FnOnce(&str) -> Result<T, E>,
) -> Result<T, Box<dyn Error>> {
    match fs::read_to_string(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(T::default()),
        text => Ok(parse(&text?)?),
    }
}

/// Logs why the role starts without a file that it can do without.
pub(super) fn log_unreadable(path: &Path, error: &(dyn Error + 'static)) {
    // The error of a parser may quote the file, and the headers of a check may be secret.
    let error = match error.downcast_ref::<io::Error>() {
        Some(error) => error.to_string(),
        None => "its content is invalid".to_owned(),
    };
    tracing::debug!(file = %path.display(), %error, "cannot read a file; starting without it");
}

fn read_instances(path: &Path) -> Result<Registrations, Box<dyn Error>> {
    let file: InstancesFile = read(path, |text| serde_json::from_str(text))?;
    let (services, drains) = file.decode()?;
    services
        .checks
        .iter()
        .try_for_each(|(key, check)| validate_check(key, check))?;
    services
        .without_results()
        .check_size(ServicesSize::FOR_HOST_FILES)?;
    Ok(Registrations {
        with_id: Arc::new(services),
        drains,
        ..Registrations::default()
    })
}

impl Store {
    pub(super) fn open(folder: &Path) -> (Store, Registrations, Reports) {
        let mut store = Store {
            folder: Some(folder.to_owned()),
            ..Store::default()
        };
        let path = folder.join(INSTANCES_FILE);
        let mut registrations = read_instances(&path).unwrap_or_else(|error| {
            let advice = "correct it or move it aside, and restart the daemon";
            store.damage = Some(format!(
                "cannot read the services in {}: {error}; {advice}",
                path.display()
            ));
            Registrations::default()
        });
        let mut state = store.read_state(&folder.join(STATE_FILE));
        for text in &state.drained {
            registrations.drains.extend(
                service_key(text)
                    .map(|key| (key, state.drain_reasons.remove(text).unwrap_or_default())),
            );
        }
        registrations.registry_drains = state.drained_in_registry;
        registrations.rollout_drains = state.drained_by_rollouts;
        registrations.releases = state.releases;
        let mut reports: Reports = state
            .reports
            .into_iter()
            .filter_map(|(text, report)| Some((check_key(&text)?, report.into_report())))
            .collect();
        // Without these reports, the checks fail until the next ones.
        let path = folder.join(REPORTS_FILE);
        let mut of_registered = read(&path, |text| toml::from_str(text)).unwrap_or_else(|error| {
            log_unreadable(&path, &*error);
            StateFile::default()
        });
        for (key, _) in &registrations.with_id.checks {
            reports.extend(
                of_registered
                    .reports
                    .remove(&registered_check_text(key))
                    .map(|report| (key.clone(), report.into_report())),
            );
        }
        let files = state_files(&registrations, &reports).into_iter().chain([(
            INSTANCES_FILE,
            EncodedInstances::new(&registrations).to_bytes(),
        )]);
        store.written = files.map(|(name, bytes)| (name, hash(&[&bytes]))).collect();
        (store, registrations, reports)
    }

    fn read_state(&mut self, path: &Path) -> StateFile {
        read(path, |text| toml::from_str(text)).unwrap_or_else(|error| {
            tracing::warn!(file = %path.display(), %error, "cannot read which services are drained; starting without them");
            self.lost_drains = Some(format!(
                "cannot read {}, so no service is drained any more. Drain them again. If none was, move the file aside, and restart the daemon",
                path.display()
            ));
            StateFile::default()
        })
    }

    /// `addition` has the new instances, if nothing else has changed since the last call.
    pub(super) async fn save(
        &mut self,
        registrations: &Registrations,
        addition: Option<&ServiceDefinitions>,
        reports: &Reports,
    ) -> Result<(), ServiceRequestError> {
        let encoded = match (self.encoded.take(), addition) {
            (Some(encoded), Some(added)) => encoded.and(added, &registrations.drains),
            _ => EncodedInstances::new(registrations),
        };
        self.replace((INSTANCES_FILE, encoded.to_bytes())).await?;
        self.save_reports(registrations, reports).await?;
        self.encoded = Some(encoded);
        Ok(())
    }

    /// Like [`save`](Self::save), if the instances with an id have not changed.
    pub(super) async fn save_reports(
        &mut self,
        registrations: &Registrations,
        reports: &Reports,
    ) -> Result<(), ServiceRequestError> {
        for file in state_files(registrations, reports) {
            self.replace(file).await?;
        }
        Ok(())
    }

    /// Overwrites a damaged [`STATE_FILE`], and ends its problem.
    pub(super) async fn replace_lost_drains(
        &mut self,
        registrations: &Registrations,
        reports: &Reports,
    ) -> Result<(), ServiceRequestError> {
        self.written.remove(STATE_FILE);
        self.save_reports(registrations, reports).await?;
        self.lost_drains = None;
        Ok(())
    }

    /// Saves the content of the host files, so that health checks and `drain` also work after a
    /// restart if a file has an error then.
    pub(super) async fn save_last_valid(&mut self, host: &HostDefinition) {
        let file = LastValidFile::from(host.clone());
        let bytes =
            serde_json::to_vec(&file).expect("a host consists of strings, numbers and lists");
        if let Err(error) = self.replace((LAST_VALID_FILE, bytes)).await {
            tracing::warn!(%error, "cannot save the content of the host files");
        }
    }

    async fn replace(
        &mut self,
        (name, bytes): (&'static str, Vec<u8>),
    ) -> Result<(), ServiceRequestError> {
        let digest = hash(&[&bytes]);
        if self.written.get(name) == Some(&digest) {
            return Ok(());
        }
        let Some(folder) = &self.folder else {
            return Ok(());
        };
        // After an error, the file can have either content.
        self.written.remove(name);
        write(folder.join(name), Some(bytes)).await?;
        self.written.insert(name, digest);
        Ok(())
    }
}

fn state_files(registrations: &Registrations, reports: &Reports) -> [(&'static str, Vec<u8>); 2] {
    let mut state = StateFile {
        drained_in_registry: registrations.registry_drains.clone(),
        drained_by_rollouts: registrations.rollout_drains.clone(),
        releases: registrations.releases.clone(),
        ..StateFile::default()
    };
    for (key, reason) in registrations
        .drains
        .iter()
        .filter(|(key, _)| registrations.entry(key).is_none())
    {
        state.drained.insert(service_text(key));
        if !reason.is_empty() {
            state
                .drain_reasons
                .insert(service_text(key), reason.clone());
        }
    }
    let mut of_registered = StateFile::default();
    for (key, report) in reports {
        match registrations
            .check(&key.id)
            .filter(|(registered, _)| registered == key)
        {
            Some(_) => of_registered
                .reports
                .insert(registered_check_text(key), StoredReport::new(report)),
            None => state
                .reports
                .insert(check_text(key), StoredReport::new(report)),
        };
    }
    let encode = |file: &StateFile| {
        toml::to_string(file)
            .expect("the state consists of tables, strings and numbers")
            .into_bytes()
    };
    [
        (STATE_FILE, encode(&state)),
        (REPORTS_FILE, encode(&of_registered)),
    ]
}

/// Replaces a file, or removes it.
pub(super) async fn write(
    path: PathBuf,
    bytes: Option<Vec<u8>>,
) -> Result<(), ServiceRequestError> {
    let shown = path.display().to_string();
    let written = spawn_blocking(move || match bytes {
        Some(bytes) => atomic_file::replace(&path, &bytes),
        None => atomic_file::remove(&path),
    });
    let written = written
        .await
        .unwrap_or_else(|ended| Err(io::Error::other(ended)));
    written
        .map_err(|error| ServiceRequestError::Unavailable(format!("cannot write {shown}: {error}")))
}
