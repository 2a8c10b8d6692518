//! The services of this host, from host files and from clients, with their drains and their health.

mod burst;
mod draft;
mod instances_file;
mod journal;
mod last_stop;
mod last_valid_file;
mod registered_file;
mod registrations;
mod reserve;
mod rollout_drains;
mod store;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use hivemind_base::supervisor::ProblemSources;
use hivemind_sections::ServiceRequestError::{self, Conflict, Unavailable};
use hivemind_sections::catalog::{
    Change, ChangeRequest, ChangeResponse, CheckKey, HostServices, Probe, ServiceEntry, ServiceKey,
    Target,
};
use hivemind_sections::{SectionError, ServicesSize};
use hivemind_types::Symptom;
use hivemind_types::problem::ProblemKind;
use tokio::time::{Instant, timeout};

pub(crate) use self::burst::Burst;
use self::burst::Unsettled;
pub(crate) use self::draft::Policy;
use self::draft::{Draft, Effects};
use self::journal::Journal;
use self::last_stop::{Handover, LastStop, LastStopFile};
use self::registered_file::ServiceTables;
pub(crate) use self::registered_file::{RegisteredFile, stopped};
use self::registrations::Registrations;
use self::store::Store;
pub(crate) use self::store::read_last_valid;
use crate::file::{HostDefinition, ServiceDefinitions};
use crate::health_checks::{HealthChecks, Report, Reports, SavedChecks};
use crate::watch::FolderWatch;

/// A start without saved results waits this long for the first ones, so that an upgrade takes no
/// healthy instance out of service.
const FIRST_RESULTS: Duration = Duration::from_secs(2);
/// The shortest time between two rounds of [`OwnServices::maintain`].
const MAINTENANCE_INTERVAL: Duration = Duration::from_secs(1);

/// All services that this host publishes.
pub(crate) struct OwnServices {
    policy: Policy,
    store: Store,
    journal: Journal,
    unsettled: Unsettled,
    last_stop: LastStopFile,
    /// The labels that the node has sent last.
    pub(crate) labels: Vec<String>,
    pub(crate) is_ephemeral: bool,
    pub(crate) is_shutting_down: bool,
    /// See [`ChangeRequest::keeps_reports`].
    host_resume_keeps_reports: bool,
    pub(crate) registered_file: RegisteredFile,
    /// The services of the host files. `None` while these have never been valid.
    in_files: Option<Arc<ServiceDefinitions>>,
    keys_in_files: BTreeSet<ServiceKey>,
    registrations: Registrations,
    /// All services are at most this large. `None` after a change other than an addition.
    size_bound: Option<ServicesSize>,
    reports: Reports,
    /// The checks that have not reported since a drain began. Such a report may be from a former
    /// process, so a resume discards it.
    reported_before_drain: BTreeSet<CheckKey>,
    /// The time of each report in the store.
    saved_reports: BTreeMap<CheckKey, Instant>,
    /// Whether a report in the store would expire too early after a restart.
    must_save_reports: bool,
    next_maintenance: Instant,
    pub(crate) checks: HealthChecks,
    /// Whether instances or drains have changed since the publisher has cleared this.
    pub(crate) has_changed: bool,
}

impl OwnServices {
    /// Without a data directory, no requests may arrive.
    pub(crate) fn start(policy: Policy, data_dir: Option<&Path>, problems: ProblemSources) -> Self {
        let (mut store, registrations, reports) = data_dir.map(Store::open).unwrap_or_default();
        let (journal, additions) = match data_dir.map(Journal::open).transpose() {
            Ok(opened) => opened.unwrap_or_default(),
            Err(damage) => {
                store.damage.get_or_insert(damage);
                Default::default()
            }
        };
        let mut services = OwnServices {
            policy,
            store,
            journal,
            unsettled: Unsettled::default(),
            last_stop: LastStopFile::new(data_dir),
            labels: Vec::new(),
            is_ephemeral: false,
            is_shutting_down: false,
            host_resume_keeps_reports: false,
            registered_file: data_dir.map(RegisteredFile::new).unwrap_or_default(),
            in_files: None,
            keys_in_files: BTreeSet::new(),
            size_bound: None,
            registrations,
            reports,
            reported_before_drain: BTreeSet::new(),
            saved_reports: BTreeMap::new(),
            must_save_reports: false,
            next_maintenance: Instant::now(),
            checks: HealthChecks::new(problems),
            has_changed: true,
        };
        for addition in additions {
            services.add(addition);
        }
        services.checks.set(&services.all(), &services.reports);
        services
    }

    /// Decides which results of the former process still count. Call it when the host files have
    /// been read.
    pub(crate) async fn take_over(&mut self) {
        match self.last_stop.take().await {
            LastStop::Unknown => return,
            LastStop::Crash => {
                self.checks.restore(SavedChecks::default());
                self.checks.discard_reports(&mut self.reports, |_| true);
                self.save_reports().await;
            }
            LastStop::Orderly(Handover {
                checks,
                mut reports,
                reported_before_drain,
                labels,
            }) => {
                // An older version may have run in between, and have stored other reports.
                reports.retain(|key, report| {
                    self.reports
                        .get(key)
                        .is_some_and(|stored| stored.at < report.at)
                });
                self.reports.extend(reports);
                self.reported_before_drain = reported_before_drain;
                self.labels = labels;
                self.checks.restore(checks);
            }
        }
        self.checks.set(&self.all(), &self.reports);
        self.checks.quick_results().await;
    }

    /// Lets the next process publish the same.
    pub(crate) async fn hand_over(self) {
        let handover = Handover {
            checks: self.checks.save(),
            reports: self.reports,
            reported_before_drain: self.reported_before_drain,
            labels: self.labels,
        };
        self.last_stop.save(handover).await;
    }

    /// See [`HealthChecks::set_host_drained`].
    pub(crate) async fn set_host_drained(&mut self, is_drained: bool) {
        self.has_changed = true;
        if is_drained && !self.checks.is_host_drained() {
            self.reported_before_drain
                .extend(self.reports.keys().cloned());
        }
        let is_resumed = self.checks.set_host_drained(is_drained);
        if is_resumed && !std::mem::take(&mut self.host_resume_keeps_reports) {
            let outdated = std::mem::take(&mut self.reported_before_drain);
            self.discard_reports(|check| outdated.contains(check)).await;
        }
    }

    async fn discard_reports(&mut self, is_selected: impl Fn(&CheckKey) -> bool) {
        let reports_before = self.reports.len();
        self.checks.discard_reports(&mut self.reports, is_selected);
        if self.reports.len() < reports_before {
            self.save_reports().await;
        }
    }

    pub(crate) async fn wait_for_first_results(&mut self) {
        // A check that takes longer has its first status meanwhile.
        let _ = timeout(
            FIRST_RESULTS,
            self.checks.first_results(&self.registrations.with_id),
        )
        .await;
    }

    /// Most hosts have only one source of services, which then needs no copy.
    fn all(&self) -> Arc<ServiceDefinitions> {
        let with_id = &self.registrations.with_id;
        match &self.in_files {
            Some(in_files) if with_id.is_empty() => Arc::clone(in_files),
            Some(in_files) if !in_files.is_empty() => Arc::new(in_files.and(with_id)),
            _ => Arc::clone(with_id),
        }
    }

    /// See [`HealthChecks::to_publish`] and [`HealthChecks::hold_back`].
    pub(crate) fn next_to_publish(
        &mut self,
        published: Option<&HostServices>,
    ) -> Option<HostServices> {
        let mut services = self
            .registrations
            .with_drains(self.checks.to_publish(&self.all(), published)?);
        services.labels.clone_from(&self.labels);
        services.is_ephemeral = self.is_ephemeral;
        services.is_shutting_down = self.is_shutting_down;
        self.checks.hold_back(&mut services);
        Some(services)
    }

    /// The damaged files, and the drains of failed rollouts.
    pub(crate) fn problems(&self) -> impl Iterator<Item = Symptom> {
        let of_files = self
            .store
            .damage
            .iter()
            .chain(&self.store.lost_drains)
            .chain(&self.unsettled.failure);
        of_files
            .map(|message| Symptom::new(ProblemKind::Role, "saved-services", message.clone()))
            .chain(self.registrations.rollout_drains.problems())
    }

    /// Continues with a new content of the host files. The host then publishes `address` as its
    /// first address.
    ///
    /// # Errors
    /// It does not fit together with the registered services. Nothing was changed.
    pub(crate) async fn set_files(
        &mut self,
        host: &HostDefinition,
        address: Option<IpAddr>,
    ) -> Result<(), SectionError> {
        let all = host.services.and(&self.registrations.with_id);
        all.without_results()
            .check_size(ServicesSize::FOR_HOST_FILES)?;
        self.store.save_last_valid(host).await;
        self.checks.address = address;
        self.checks.routes.send_replace(host.http.clone());
        self.size_bound = None;
        let before = self
            .in_files
            .replace(Arc::new(host.services.clone()))
            .unwrap_or_default();
        self.keys_in_files = host
            .services
            .entries
            .iter()
            .map(ServiceEntry::key)
            .collect();
        let has_forgotten = self.update_checks();
        // A new instance is left out until its first result. If it replaces another, its service
        // could have none meanwhile.
        let replacements = replacements(&before.entries, &host.services.entries);
        self.checks
            .recheck(|check| belongs_to(check, &replacements));
        if has_forgotten {
            self.save_reports().await;
        }
        Ok(())
    }

    /// Follows a change of the instances. If a removed one returns, it is not drained. Returns
    /// whether anything was forgotten.
    fn update_checks(&mut self) -> bool {
        let all = self.all();
        let known_before = self.registrations.drains.len() + self.reports.len();
        // Otherwise the services of the files are unknown, and not removed.
        if self.in_files.is_some() {
            let services: BTreeSet<_> = all.entries.iter().map(ServiceEntry::key).collect();
            let waiting: BTreeSet<_> = all
                .checks
                .iter()
                .filter(|(_, check)| check.probe == Probe::Report)
                .map(|(key, _)| key)
                .collect();
            self.registrations
                .drains
                .retain(|key, _| services.contains(key));
            self.reports.retain(|key, _| waiting.contains(key));
            self.reported_before_drain
                .retain(|key| waiting.contains(key));
        }
        self.checks.set(&all, &self.reports);
        self.has_changed = true;
        self.registrations.drains.len() + self.reports.len() < known_before
    }

    /// Carries out a request. The caller publishes the result before it sends the response.
    pub(crate) async fn handle(
        &mut self,
        request: &ChangeRequest,
        watch: &mut FolderWatch,
    ) -> Result<ChangeResponse, ServiceRequestError> {
        // Saving now would overwrite a file that the operator can still repair, and an unknown id
        // may be in it.
        if let Some(damage) = &self.store.damage
            && !matches!(&request.changes[..], [change] if is_by_name(change))
        {
            return Err(Unavailable(damage.clone()));
        }
        // After a restart, the journal would undo such a change.
        if let Some(failure) = &self.unsettled.failure
            && !request
                .changes
                .iter()
                .all(|change| matches!(change, Change::Report(..) | Change::ReportCheck(..)))
        {
            return Err(Unavailable(failure.clone()));
        }
        let mut response = ChangeResponse::default();
        if request.changes.is_empty() {
            self.host_resume_keeps_reports |= request.keeps_reports;
            response.services = self
                .registrations
                .with_drains(self.checks.current(&self.all()));
            response.lasting_drains = self.registrations.rollout_drains.lasting();
            if let Some(service) = &request.hurried_service {
                self.checks.probe_now(&response.services, service);
            }
            return Ok(response);
        }
        let mut effects = self.draft(request, watch).await?;
        let tables = self.check_effects(request, &mut effects, watch).await?;
        response.concerned = std::mem::take(&mut effects.concerned);
        // Workers have no port that would tell them apart in this list.
        let mut workers = BTreeSet::new();
        response
            .concerned
            .retain(|one| one.port.is_some() || workers.insert(one.name.clone()));
        response.warnings = std::mem::take(&mut effects.warnings);
        response.warnings.extend(self.store.damage.clone());
        if request.dry_run {
            response.services = self.results_of(&effects.rechecked);
            return Ok(response);
        }
        if let Some(tables) = tables {
            self.registered_file.store(&tables, watch).await?;
        }
        let ends_problem = self.store.lost_drains.is_some()
            && matches!(request.changes[..], [Change::Drain(Target::Named(_), _)]);
        self.recheck(request, &effects).await;
        response.services = self.results_of(&effects.rechecked);
        self.commit(effects).await?;
        if ends_problem {
            self.store
                .replace_lost_drains(&self.registrations, &self.reports)
                .await?;
            self.has_changed = true;
        }
        if !request.changes.iter().all(is_by_name)
            || matches!(request.changes[..], [Change::ResumeChecked(_)])
        {
            self.checks.hurry();
        }
        Ok(response)
    }

    async fn draft(
        &self,
        request: &ChangeRequest,
        watch: &mut FolderWatch,
    ) -> Result<Effects, ServiceRequestError> {
        let no_files = ServiceDefinitions::default();
        let mut draft = Draft {
            policy: &self.policy,
            request,
            registered_file: &self.registered_file,
            in_files: self.in_files.as_deref().unwrap_or(&no_files),
            before: &self.registrations,
            effects: Effects {
                registrations: self.registrations.clone(),
                ..Effects::default()
            },
        };
        let applied = request
            .changes
            .iter()
            .try_for_each(|change| draft.apply(change.clone()));
        // The location of a definition helps more than another error.
        for key in &draft.effects.not_in_files {
            if let Some(location) = self
                .registered_file
                .other_location(key.clone(), watch)
                .await?
            {
                return Err(Conflict(format!(
                    "`{key}` is defined at {location}; change or remove it there"
                )));
            }
        }
        // That is their order in the registrations.
        draft
            .effects
            .put
            .entries
            .sort_by(|one, other| one.id.cmp(&other.id));
        draft
            .effects
            .put
            .checks
            .sort_by(|(one, _), (other, _)| one.id.cmp(&other.id));
        applied.map(|()| draft.effects)
    }

    /// Checks that the host can publish the result. Returns the new content of the
    /// [`RegisteredFile`], if it changes.
    async fn check_effects(
        &self,
        request: &ChangeRequest,
        effects: &mut Effects,
        watch: &mut FolderWatch,
    ) -> Result<Option<ServiceTables>, ServiceRequestError> {
        let mut tables = None;
        let mut merged = None;
        if !effects.edits.is_empty() {
            let edited = tables.insert(self.registered_file.tables()?);
            edited.edit(&effects.edits);
            merged = self
                .registered_file
                .try_out(edited, watch)
                .await?
                .map(|host| Arc::new(host.services));
        }
        let next = &effects.registrations;
        // Applications often repeat their registrations.
        if !effects.grows || (tables.is_none() && *next == self.registrations) {
            return Ok(tables);
        }
        let added = effects
            .addition_to(&self.registrations)
            .map(|added| next.with_drains(added.without_results()).size());
        if let (Some(present), Some(added)) = (self.size_bound, added)
            && present.bound_with(added).check(ServicesSize::LIMIT).is_ok()
        {
            effects.size_bound = Some(present.bound_with(added));
            return Ok(tables);
        }
        let in_files = merged.or_else(|| self.in_files.clone()).unwrap_or_default();
        let services = next.with_drains(in_files.and(&next.with_id).without_results());
        self.check_size(&services, request, effects)
            .map_err(registered_file::exceeds_limit)?;
        if added.is_some() {
            effects.size_bound = Some(services.size());
        }
        Ok(tables)
    }

    fn check_size(
        &self,
        next: &HostServices,
        request: &ChangeRequest,
        effects: &Effects,
    ) -> Result<(), SectionError> {
        if next.check_size(ServicesSize::LIMIT).is_ok() {
            return Ok(());
        }
        // While others use the reserve, a caller can still replace its instances.
        let current = self.registrations.with_drains(self.all().without_results());
        next.check_size(reserve::limit_for(request, effects).at_least(current.size()))
    }

    /// Discards the results of the instances that may have new processes. That comes first, so no
    /// file has a resume with an old report.
    async fn recheck(&mut self, request: &ChangeRequest, effects: &Effects) {
        let rechecked: BTreeSet<_> = effects.rechecked.iter().cloned().collect();
        let mut resumed = BTreeSet::new();
        if !effects.keeps_results && effects.registrations != self.registrations {
            resumed = &self.drained(&self.registrations) - &self.drained(&effects.registrations);
        }
        if rechecked.is_empty() && resumed.is_empty() {
            return;
        }
        self.checks
            .recheck(|check| belongs_to(check, &rechecked) || belongs_to(check, &resumed));
        self.has_changed = true;
        if !request.keeps_reports {
            // A deploy script drains, restarts, reports and resumes. Its report must count, because
            // no other may follow for a whole TTL.
            let outdated: BTreeSet<_> = self
                .reported_before_drain
                .iter()
                .filter(|check| belongs_to(check, &resumed))
                .cloned()
                .collect();
            self.discard_reports(|check| belongs_to(check, &rechecked) || outdated.contains(check))
                .await;
        }
    }

    /// Marks the current reports of the instances whose drain begins with the `next` registrations.
    fn mark_reports_before_drain(&mut self, next: &Registrations) {
        let newly_drained = &self.drained(next) - &self.drained(&self.registrations);
        let checks = self
            .reports
            .keys()
            .filter(|check| belongs_to(check, &newly_drained));
        self.reported_before_drain.extend(checks.cloned());
    }

    /// These instances with their latest results.
    fn results_of(&self, instances: &[ServiceKey]) -> HostServices {
        if instances.is_empty() {
            return HostServices::default();
        }
        let mut services = self
            .registrations
            .with_drains(self.checks.current(&self.all()));
        services
            .entries
            .retain(|entry| instances.contains(&entry.key()));
        services
    }

    /// The current instances that these registrations drain.
    fn drained(&self, registrations: &Registrations) -> BTreeSet<ServiceKey> {
        if registrations.drains.is_empty() && registrations.rollout_drains.is_empty() {
            return BTreeSet::new();
        }
        let services = registrations.with_drains(HostServices::new(self.all().entries.clone()));
        services
            .entries
            .iter()
            .filter(|entry| entry.drain.is_some())
            .map(ServiceEntry::key)
            .collect()
    }

    /// Stores the effects, and then makes them visible.
    async fn commit(&mut self, effects: Effects) -> Result<(), ServiceRequestError> {
        let addition = effects.addition_to(&self.registrations).cloned();
        let Effects {
            registrations,
            reports,
            size_bound,
            ..
        } = effects;
        let now = Instant::now();
        let add_reports = |all: &mut Reports| {
            for (key, _, health) in &reports {
                match health.clone() {
                    Some(health) => all.insert(key.clone(), Report { health, at: now }),
                    None => all.remove(key),
                };
            }
        };
        let has_new_instances = registrations != self.registrations;
        let status_of = |key| self.reports.get(key).map(|report| report.health.status);
        let has_new_status = reports
            .iter()
            .any(|(key, _, health)| status_of(key) != health.as_ref().map(|health| health.status));
        if has_new_instances || has_new_status {
            let mut next = self.reports.clone();
            add_reports(&mut next);
            match has_new_instances {
                true => {
                    self.store
                        .save(&registrations, addition.as_ref(), &next)
                        .await?
                }
                false => self.store.save_reports(&registrations, &next).await?,
            }
            self.reports = next;
            self.note_saved_reports();
        } else {
            // Most reports repeat their status. Those of a whole second are saved together.
            add_reports(&mut self.reports);
            self.must_save_reports |= reports.iter().any(|(key, check, _)| {
                self.saved_reports
                    .get(key)
                    .is_none_or(|at| now - *at >= check.interval / 2)
            });
        }
        if has_new_instances {
            self.mark_reports_before_drain(&registrations);
        }
        for (key, check, _) in &reports {
            self.reported_before_drain.remove(key);
            self.checks.set_report(key, check, self.reports.get(key));
        }
        if has_new_instances {
            self.registrations = registrations;
            self.size_bound = size_bound;
            self.has_changed = true;
            match addition {
                Some(added) => self.checks.add(&added, &self.reports),
                None => self.must_save_reports |= self.update_checks(),
            }
        }
        Ok(())
    }

    fn note_saved_reports(&mut self) {
        self.saved_reports = self
            .reports
            .iter()
            .map(|(key, report)| (key.clone(), report.at))
            .collect();
        self.must_save_reports = false;
    }

    async fn save_reports(&mut self) {
        if let Err(error) = self
            .store
            .save_reports(&self.registrations, &self.reports)
            .await
        {
            tracing::warn!(%error, "cannot save which services are drained");
        }
        self.note_saved_reports();
    }

    /// The instances that are going to be removed because a check fails, by their ids, with the
    /// time.
    fn removals(&self) -> impl Iterator<Item = (String, Instant)> {
        self.registrations
            .with_id
            .checks
            .iter()
            .filter_map(|(key, check)| {
                let grace_period = check.remove_after?;
                let due = self.checks.failing_since(key)? + grace_period;
                Some((key.service.as_ref()?.to_string(), due))
            })
    }

    /// When [`maintain`](Self::maintain) has something to do.
    pub(crate) fn maintenance_due(&self) -> Option<Instant> {
        let due = self
            .removals()
            .map(|(_, due)| due)
            .chain(self.must_save_reports.then_some(self.next_maintenance))
            .min();
        due.map(|due| due.max(self.next_maintenance))
    }

    /// Removes the instances that have failed for too long, and saves repeated reports.
    pub(crate) async fn maintain(&mut self, watch: &mut FolderWatch) {
        let overdue: BTreeSet<String> = self
            .removals()
            .filter(|(_, due)| *due <= Instant::now())
            .map(|(id, _)| id)
            .collect();
        let request = ChangeRequest::new(
            overdue
                .iter()
                .map(|id| Change::Remove(Target::Id(id.clone())))
                .collect(),
        );
        // After an error, they are due again.
        if !overdue.is_empty() && self.handle(&request, watch).await.is_ok() {
            for id in overdue {
                tracing::info!(
                    ?id,
                    "removed a service, because its check has failed for too long"
                );
            }
        }
        if self.must_save_reports {
            self.save_reports().await;
        }
        self.next_maintenance = Instant::now() + MAINTENANCE_INTERVAL;
    }
}

fn belongs_to(check: &CheckKey, instances: &BTreeSet<ServiceKey>) -> bool {
    check
        .service
        .as_ref()
        .is_some_and(|service| instances.contains(service))
}

/// The new instances that have the name or the port of a removed one.
fn replacements(before: &[ServiceEntry], now: &[ServiceEntry]) -> BTreeSet<ServiceKey> {
    let keys_before: BTreeSet<ServiceKey> = before.iter().map(ServiceEntry::key).collect();
    let keys_now: BTreeSet<ServiceKey> = now.iter().map(ServiceEntry::key).collect();
    let removed: Vec<&ServiceEntry> = before
        .iter()
        .filter(|entry| !keys_now.contains(&entry.key()))
        .collect();
    let added = now
        .iter()
        .filter(|entry| !keys_before.contains(&entry.key()));
    added
        .filter(|new| {
            removed
                .iter()
                .any(|old| old.name == new.name || (old.port == new.port && !new.is_worker))
        })
        .map(ServiceEntry::key)
        .collect()
}

fn is_by_name(change: &Change) -> bool {
    match change {
        Change::Define(keys) => !keys.contains_key("id"),
        Change::Remove(target)
        | Change::Drain(target, _)
        | Change::Report(target, _)
        | Change::Recheck(target)
        | Change::ResumeChecked(target) => matches!(target, Target::Named(_)),
        _ => false,
    }
}
