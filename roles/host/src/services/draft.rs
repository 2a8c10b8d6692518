//! What the changes of one request would do. Each verb is here once, for the instances of all
//! sources.

use std::collections::BTreeSet;
use std::net::IpAddr;

use hivemind_sections::ServiceRequestError::{self, Conflict, Forbidden, Invalid, NotFound};
use hivemind_sections::catalog::{
    Change, ChangeRequest, CheckKey, CheckSpec, InstalledRelease, Probe, RolloutStage,
    ServiceEntry, ServiceKey, ServiceReleases, Target,
};
use hivemind_sections::limits::short_line;
use hivemind_sections::{DEFAULT_WEIGHT, Health, HealthStatus, ServiceSelector, ServicesSize};
use hivemind_types::ids::NodeName;
use hivemind_types::wire::access::Label;
use hivemind_types::wire::grants::Grants;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};
use toml::Table;

use super::registered_file::{Edits, RegisteredFile, ServiceTables, has_path_as_check, key_of};
use super::registrations::{Registrations, validate_check};
use crate::file::{HostFileError, HostFileRules, ServiceDefinitions, parse_checks, parse_host};

/// The services that an error lists.
const LISTED_SERVICES: usize = 20;

/// What decides whether a registration is valid on this host.
pub(crate) struct Policy {
    pub(crate) host: NodeName,
    pub(crate) rules: HostFileRules,
    /// Whether clients other than root and the daemon's user may add checks that run programs.
    pub(crate) allow_programs: bool,
}

/// Where an instance is defined.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Source {
    /// In [`Registrations`].
    WithId,
    /// In a host file, or in the [`RegisteredFile`].
    Files,
    Registry,
}

/// What a request changes.
#[derive(Default)]
pub(super) struct Effects {
    pub(super) registrations: Registrations,
    /// The instances with an id and the checks that it puts there, whether they are new or not.
    pub(super) put: ServiceDefinitions,
    /// The services are at most this large afterwards. Only known for an
    /// [addition](Self::addition_to).
    pub(super) size_bound: Option<ServicesSize>,
    pub(super) edits: Edits,
    /// The last service without an id that it defines.
    pub(super) defined: ServiceDefinitions,
    /// The new report of each check. `None`: it starts without one.
    pub(super) reports: Vec<(CheckKey, CheckSpec, Option<Health>)>,
    /// The instances whose checks start again. A resume has the same effect.
    pub(super) rechecked: Vec<ServiceKey>,
    /// Whether the resumed instances have been checked already.
    pub(super) keeps_results: bool,
    /// The request fails if a file of the operator defines one of these instances.
    pub(super) not_in_files: Vec<ServiceKey>,
    /// Whether it adds or replaces something, so that the limits apply.
    pub(super) grows: bool,
    pub(super) concerned: Vec<ServiceSelector>,
    pub(super) warnings: Vec<String>,
}

impl Effects {
    /// The new instances with their checks, if nothing else changes. The host then measures,
    /// encodes and starts only these.
    pub(super) fn addition_to(&self, before: &Registrations) -> Option<&ServiceDefinitions> {
        let Registrations {
            with_id,
            drains,
            registry_drains,
            rollout_drains,
            releases,
        } = &self.registrations;
        // Any replacement or removal would leave fewer.
        let are_all_new = with_id.entries.len()
            == before.with_id.entries.len() + self.put.entries.len()
            && with_id.checks.len() == before.with_id.checks.len() + self.put.checks.len();
        let keys: BTreeSet<_> = self
            .put
            .entries
            .iter()
            .map(|entry| Some(entry.key()))
            .collect();
        let has_only_own_checks = self
            .put
            .checks
            .iter()
            .all(|(check, _)| keys.contains(&check.service));
        let has_same_drains = *drains == before.drains
            && *registry_drains == before.registry_drains
            && *rollout_drains == before.rollout_drains
            && *releases == before.releases;
        let spares_files = self.edits.is_empty() && self.not_in_files.is_empty();
        (are_all_new && has_only_own_checks && has_same_drains && spares_files).then_some(&self.put)
    }
}

pub(super) struct Draft<'a> {
    pub(super) policy: &'a Policy,
    pub(super) request: &'a ChangeRequest,
    pub(super) registered_file: &'a RegisteredFile,
    pub(super) in_files: &'a ServiceDefinitions,
    pub(super) before: &'a Registrations,
    pub(super) effects: Effects,
}

impl Draft<'_> {
    pub(super) fn apply(&mut self, change: Change) -> Result<(), ServiceRequestError> {
        match change {
            Change::Define(keys) if keys.contains_key("id") => self.define_with_id(keys),
            Change::Define(keys) => self.define_without_id(keys),
            Change::Put(entry) => self.put(*entry),
            Change::Remove(target) => self.remove(&target),
            Change::Drain(target, reason) => self.drain(&target, reason.as_deref()),
            Change::Rollout(service, stage, spared) => self.roll_out(service, stage, spared),
            Change::Release(service, release, spared) => self.set_release(service, release, spared),
            Change::Report(target, health) => self.report(&target, health),
            Change::PutCheck(key, check) => self.put_check(key, *check),
            Change::RemoveCheck(id) => self.remove_check(&id),
            Change::ClearChecks(id) => self.clear_checks(&ServiceKey::Id(id)),
            Change::ReportCheck(id, health) => self.report_check(&id, &health),
            Change::Recheck(target) => self.recheck(&target),
            Change::ResumeChecked(target) => {
                self.effects.keeps_results = true;
                self.apply(Change::Drain(target, None))
            }
        }
    }

    /// The instances of a target, each once, if the client may change all of them.
    fn select(&self, target: &Target) -> Result<Vec<(Source, ServiceEntry)>, ServiceRequestError> {
        let registrations = &self.effects.registrations;
        // An operator can resume these, also while their entries are missing.
        let drained = registrations
            .registry_drains
            .keys()
            .filter_map(|key| key.parse().ok());
        let drained: Vec<_> = drained
            .filter_map(|ServiceSelector { name, port }| Some(ServiceEntry::new(&name, port?)))
            .collect();
        let sources = [
            (Source::Files, &self.in_files.entries),
            (Source::WithId, &registrations.with_id.entries),
            (Source::Registry, &self.request.in_registry),
            (Source::Registry, &drained),
        ];
        let all = || {
            sources
                .into_iter()
                .flat_map(|(source, entries)| entries.iter().map(move |entry| (source, entry)))
        };
        let selected: Vec<_> = match target {
            Target::Named(name) => {
                let mut seen = BTreeSet::new();
                all()
                    .filter(|(source, entry)| {
                        name.selects(&entry.name, entry.port)
                            && seen.insert((entry.key(), *source == Source::Registry))
                    })
                    .collect()
            }
            Target::Id(id) => {
                let has_shown_id = |entry: &ServiceEntry| {
                    entry.id.is_none() && entry.key().to_string() == id.trim_end_matches('+')
                };
                let found = all()
                    .find(|(_, entry)| entry.id.as_ref() == Some(id))
                    .or_else(|| all().find(|(_, entry)| has_shown_id(entry)));
                vec![found.ok_or_else(|| unknown_id(id))?]
            }
        };
        if let (Target::Named(name), []) = (target, &selected[..]) {
            return Err(unknown_name(name, all().map(|(_, entry)| entry)));
        }
        selected
            .into_iter()
            .map(|(source, entry)| {
                self.authorize(source, entry)
                    .map(|()| (source, entry.clone()))
            })
            .collect()
    }

    fn authorize(&self, source: Source, entry: &ServiceEntry) -> Result<(), ServiceRequestError> {
        // An operator gives a service in a host file an id so that its application can name it.
        let is_for_programs = source != Source::Registry && entry.id.is_some();
        if !is_for_programs && self.request.requester.is_limited {
            return Err(Forbidden(format!(
                "`{}` was not defined on this host with an id, so only `hivemind service` with \
                 the admin permission can change it",
                ServiceSelector::from(entry)
            )));
        }
        let label = entry.label();
        self.require_grant(&label, |grants| grants.allow_service(&entry.name, &label))
    }

    /// `advised` is the service in the grant that a refusal names.
    fn require_grant(
        &self,
        advised: &str,
        are_enough: impl Fn(&Grants) -> bool,
    ) -> Result<(), ServiceRequestError> {
        match &self.request.requester.grants {
            Some(grants) if !are_enough(grants) => Err(Forbidden(format!(
                "this needs a credential with the grant `register {advised}`, or with the admin \
                 permission"
            ))),
            _ => Ok(()),
        }
    }

    /// Authorizes a change of the checks of an instance that was registered with an id, or of the
    /// checks of the whole host.
    fn authorize_checks(&self, service: Option<&ServiceKey>) -> Result<(), ServiceRequestError> {
        let Some(service) = service else {
            return self.require_grant("*", |grants| grants.allow_registration("*"));
        };
        self.authorize(
            Source::WithId,
            self.effects
                .registrations
                .entry(service)
                .ok_or_else(|| unknown_id(&service.to_string()))?,
        )
    }

    fn authorize_probe(&self, check: &CheckSpec) -> Result<(), ServiceRequestError> {
        let requester = &self.request.requester;
        // Root and the daemon's user can run any program with the daemon's privileges anyway.
        let is_trusted = |user: u32| user == 0 || user == rustix::process::geteuid().as_raw();
        let is_admin = !requester.is_limited && requester.grants.is_none();
        if !matches!(check.probe, Probe::Program(_))
            || (is_admin && (self.policy.allow_programs || requester.user.is_some_and(is_trusted)))
        {
            return Ok(());
        }
        Err(Forbidden(
            "a check that runs a program has the privileges of the daemon; add it as root, \
             write it to a host file, or set roles.host.allow_exec = true in node.toml and use \
             the admin permission"
                .to_owned(),
        ))
    }

    fn define_without_id(&mut self, keys: Map<String, Value>) -> Result<(), ServiceRequestError> {
        let mut table: Table = from_keys(keys)?;
        let alone = ServiceTables {
            service: vec![table.clone()],
        }
        .to_text()?;
        let parsed = parse_host(
            &self.registered_file.0,
            alone.as_bytes(),
            Some(&self.policy.host),
            &self.policy.rules,
        );
        // Each of these keys is valid by itself, so the missing port is a conflict, as with an id.
        let lacks_port = !table.contains_key("port")
            && (has_path_as_check(&table) || table.contains_key("address"));
        let services = match parsed {
            Ok(parsed) => parsed.host.services,
            Err(errors) if lacks_port => return Err(Conflict(invalid_keys(&errors).to_string())),
            Err(errors) => return Err(invalid_keys(&errors)),
        };
        let entry = services
            .entries
            .first()
            .ok_or_else(|| Invalid("the service is missing".to_owned()))?;
        self.authorize(Source::Files, entry)?;
        services
            .checks
            .iter()
            .try_for_each(|(_, check)| self.authorize_probe(check))?;
        table.insert("name".to_owned(), entry.name.clone().into());
        if !entry.tags.is_empty() {
            table.insert("tags".to_owned(), entry.tags.clone().into());
        }
        self.effects.edits.insert(entry.key(), Some(table));
        self.effects.not_in_files.push(entry.key());
        self.effects.grows = true;
        self.effects.concerned.push(entry.into());
        self.effects.defined = services;
        Ok(())
    }

    /// Applications register with an id, and their names and tags can be any texts. So only the
    /// checks go through the parser of host files.
    fn define_with_id(&mut self, keys: Map<String, Value>) -> Result<(), ServiceRequestError> {
        let (of_checks, mut own): (Map<_, _>, Map<_, _>) = keys
            .into_iter()
            .partition(|(key, _)| key.starts_with("check"));
        own.entry("weight").or_insert(DEFAULT_WEIGHT.into());
        let mut entry: ServiceEntry = from_keys(own)?;
        entry.credential = self.request.requester.credential;
        let of_checks: Table = from_keys(of_checks)?;
        let has_address = entry.address.is_empty()
            || entry.address.parse::<IpAddr>().is_ok()
            || entry.host_name().is_some();
        if has_path_as_check(&of_checks) && (entry.port == 0 || !has_address) {
            return Err(Conflict(
                "a path as a check needs the port of the instance, and a valid address; set them, or write a URL".to_owned(),
            ));
        }
        let text = toml::to_string(&of_checks).map_err(|error| Invalid(error.to_string()))?;
        let checks = parse_checks(entry.clone(), &text)
            .map_err(|errors| invalid_keys(&errors))?
            .checks;
        if entry.is_worker && checks.is_empty() {
            return Err(Conflict(
                "a worker needs a health check; add one, or register a service with a port"
                    .to_owned(),
            ));
        }
        // If `put` refuses the client, the whole draft is dropped.
        self.effects.registrations.clear_checks(&entry.key());
        self.put(entry)?;
        checks
            .into_iter()
            .try_for_each(|(key, check)| self.put_check(key, check))
    }

    fn put(&mut self, mut entry: ServiceEntry) -> Result<(), ServiceRequestError> {
        if entry.id.as_ref().is_none_or(String::is_empty) || entry.name.is_empty() {
            return Err(Invalid("a service needs an id and a name".to_owned()));
        }
        if entry.is_worker && (entry.port != 0 || !entry.address.is_empty()) {
            return Err(Conflict(
                "a worker has no port and no address; remove them, or register a service with a port".to_owned(),
            ));
        }
        self.authorize(Source::WithId, &entry)?;
        if let Some(former) = self.effects.registrations.entry(&entry.key()) {
            self.authorize(Source::WithId, former)?;
            // A program gets the name and the port in its environment.
            let runs_program = |(key, check): &(CheckKey, CheckSpec)| {
                matches!(check.probe, Probe::Program(_)) && key.service == Some(entry.key())
            };
            if ServiceSelector::from(former) != ServiceSelector::from(&entry)
                && self
                    .effects
                    .registrations
                    .with_id
                    .checks
                    .iter()
                    .any(runs_program)
            {
                return Err(Forbidden(
                    "a program checks this instance; to give it another name or port, remove it first".to_owned(),
                ));
            }
        }
        if self
            .in_files
            .entries
            .iter()
            .any(|other| other.id == entry.id)
        {
            self.effects.not_in_files.push(entry.key());
        }
        // These are not a part of the definition.
        entry.drain = None;
        entry.checks.clear();
        entry.awaits_check = false;
        entry.is_flapping = false;
        entry.lost_listener = false;
        entry.registration = None;
        self.effects.grows = true;
        self.effects.concerned.push((&entry).into());
        self.effects.put.entries.push(entry.clone());
        self.effects.registrations.put(entry);
        Ok(())
    }

    /// Removes the registered instances of a target. The others are an error only if there is none.
    fn remove(&mut self, target: &Target) -> Result<(), ServiceRequestError> {
        let selected = self.select(target);
        let mut removed: Vec<ServiceEntry> = Vec::new();
        for (_, entry) in selected
            .iter()
            .flatten()
            .filter(|(source, _)| *source == Source::WithId)
        {
            self.effects.registrations.remove(entry);
            removed.push(entry.clone());
        }
        // The file is read, because its services are not published while they conflict with another
        // file.
        let name = match target {
            Target::Named(name) => Some(name.clone()),
            Target::Id(_) => selected
                .iter()
                .flatten()
                .find(|(_, entry)| entry.id.is_none())
                // Without the port 0, a worker would stand for all instances of its service.
                .map(|(_, entry)| ServiceSelector {
                    name: entry.label(),
                    port: Some(entry.port),
                }),
        };
        if let Some(name) = name
            && !matches!(selected, Err(Forbidden(_)))
        {
            for key in self
                .registered_file
                .tables()?
                .service
                .iter()
                .filter_map(key_of)
            {
                let ServiceKey::Port(label, port) = &key else {
                    continue;
                };
                if name.selects(label, *port) {
                    let mut entry = ServiceEntry::new(label, *port);
                    entry.is_worker = *port == 0;
                    self.authorize(Source::Files, &entry)?;
                    self.effects.edits.insert(key, None);
                    removed.push(entry);
                }
            }
        }
        let removed_keys: BTreeSet<ServiceKey> = removed.iter().map(ServiceEntry::key).collect();
        let mut remaining = selected.iter().flatten().filter(|(source, entry)| {
            *source == Source::Registry || !removed_keys.contains(&entry.key())
        });
        match remaining.next() {
            Some((source, entry)) if removed.is_empty() => {
                self.effects.not_in_files.push(entry.key());
                return Err(Conflict(why_it_stays(*source, entry)));
            }
            Some((source, entry)) => self.effects.warnings.push(why_it_stays(*source, entry)),
            None if removed.is_empty() => return selected.map(drop),
            None => {}
        }
        for entry in &removed {
            self.effects.registrations.drains.remove(&entry.key());
            self.effects.concerned.push(entry.into());
        }
        Ok(())
    }

    fn set_release(
        &mut self,
        service: String,
        release: InstalledRelease,
        spared: BTreeSet<String>,
    ) -> Result<(), ServiceRequestError> {
        /// Beyond this number, the services without an instance are forgotten.
        const MANY_SERVICES: usize = 64;

        self.authorize(Source::Files, &ServiceEntry::new(&service, 0))?;
        self.effects.keeps_results = true;
        let Registrations {
            with_id, releases, ..
        } = &mut self.effects.registrations;
        if releases.len() > MANY_SERVICES {
            let all = self.in_files.entries.iter().chain(&with_id.entries);
            let labels: BTreeSet<String> = all.map(ServiceEntry::label).collect();
            releases.retain(|label, _| labels.contains(label));
        }
        let new = ServiceReleases::new(release, spared, releases.get(&service));
        releases.insert(service, new);
        Ok(())
    }

    fn roll_out(
        &mut self,
        service: String,
        stage: RolloutStage,
        spared: BTreeSet<String>,
    ) -> Result<(), ServiceRequestError> {
        self.authorize(Source::Files, &ServiceEntry::new(&service, 0))?;
        self.effects.keeps_results = true;
        let Registrations {
            with_id,
            rollout_drains,
            ..
        } = &mut self.effects.registrations;
        let all = self.in_files.entries.iter().chain(&with_id.entries);
        rollout_drains.set(service, stage, spared, all);
        Ok(())
    }

    fn drain(&mut self, target: &Target, reason: Option<&str>) -> Result<(), ServiceRequestError> {
        let selected = self.select(target);
        // A broken release may have removed the instances that its rollout has drained.
        let is_published = selected
            .iter()
            .flatten()
            .any(|(source, _)| *source != Source::Registry);
        if let (Target::Named(service), None) = (target, reason)
            && !is_published
            && self
                .effects
                .registrations
                .rollout_drains
                .resume_missing(service)
        {
            self.authorize(Source::Files, &ServiceEntry::new(&service.name, 0))?;
            if matches!(selected, Err(NotFound(_))) {
                self.effects.concerned.push(service.clone());
                return Ok(());
            }
        }
        for (source, entry) in selected? {
            let Registrations {
                with_id,
                drains,
                registry_drains,
                rollout_drains,
                ..
            } = &mut self.effects.registrations;
            let key = entry.key();
            if source != Source::Registry || !self.effects.concerned.contains(&(&entry).into()) {
                self.effects.concerned.push((&entry).into());
            }
            let Some(reason) = reason else {
                drains.remove(&key);
                if source != Source::Registry {
                    rollout_drains
                        .resume(&entry, self.in_files.entries.iter().chain(&with_id.entries));
                }
                if entry.id.is_none() {
                    registry_drains.remove(&key.to_string());
                }
                continue;
            };
            // The files of other instances have room for a label.
            let label: String = reason
                .replace(char::is_control, " ")
                .chars()
                .take(Label::MAX_LEN)
                .collect();
            self.effects.grows |= label != reason;
            match source {
                Source::WithId => drains.insert(key, reason.to_owned()),
                Source::Files => drains.insert(
                    key,
                    if Label::new(&label).is_ok() {
                        label
                    } else {
                        String::new()
                    },
                ),
                Source::Registry => registry_drains.insert(key.to_string(), label),
            };
        }
        Ok(())
    }

    fn recheck(&mut self, target: &Target) -> Result<(), ServiceRequestError> {
        for (_, entry) in self.select(target)? {
            if !self.effects.rechecked.contains(&entry.key()) {
                self.effects.rechecked.push(entry.key());
                self.effects.concerned.push((&entry).into());
            }
        }
        Ok(())
    }

    /// The checks that wait for reports.
    fn waiting_checks(&self) -> impl Iterator<Item = &(CheckKey, CheckSpec)> {
        self.effects
            .registrations
            .with_id
            .checks
            .iter()
            .chain(&self.in_files.checks)
            .filter(|(_, check)| check.probe == Probe::Report)
    }

    fn report(&mut self, target: &Target, health: Health) -> Result<(), ServiceRequestError> {
        let reports_before = self.effects.reports.len();
        for (_, entry) in self.select(target)? {
            let service = Some(entry.key());
            let checks: Vec<_> = self
                .waiting_checks()
                .filter(|(key, _)| key.service == service)
                .cloned()
                .collect();
            if !checks.is_empty() {
                self.effects.concerned.push((&entry).into());
            }
            for (key, check) in checks {
                self.add_report(key, check, &health);
            }
        }
        match target {
            _ if self.effects.reports.len() > reports_before => Ok(()),
            Target::Named(name) => Err(Conflict(format!(
                "`{name}` does not report itself; define it with `check_ttl`, for example `check_ttl = 30`"
            ))),
            _ => Err(NotFound(
                "this host has no service with this id that reports itself".to_owned(),
            )),
        }
    }

    fn report_check(&mut self, id: &str, health: &Health) -> Result<(), ServiceRequestError> {
        let (key, check) = self
            .waiting_checks()
            .find(|(key, _)| key.id == id)
            .cloned()
            .ok_or_else(|| unknown_check(id))?;
        let in_files = self.in_files;
        let entry_of = |key: &CheckKey| {
            in_files
                .entries
                .iter()
                .find(|entry| Some(entry.key()) == key.service)
        };
        if entry_of(&key).is_none() {
            self.authorize_checks(key.service.as_ref())?;
            self.add_report(key, check, health);
            return Ok(());
        }
        // Several services in host files can wait for the same report.
        for (key, check) in in_files
            .checks
            .iter()
            .filter(|(key, check)| key.id == id && check.probe == Probe::Report)
        {
            let Some(entry) = entry_of(key) else { continue };
            self.authorize(Source::Files, entry)?;
            self.add_report(key.clone(), check.clone(), health);
        }
        Ok(())
    }

    fn add_report(&mut self, key: CheckKey, check: CheckSpec, Health { status, output }: &Health) {
        // The plain section has no output for a service without an id while it passes.
        let is_silent =
            *status == HealthStatus::Passing && matches!(key.service, Some(ServiceKey::Port(..)));
        let output = if is_silent {
            String::new()
        } else {
            short_line(output)
        };
        self.effects.reports.push((
            key,
            check,
            Some(Health {
                status: *status,
                output,
            }),
        ));
    }

    fn put_check(
        &mut self,
        key: CheckKey,
        mut check: CheckSpec,
    ) -> Result<(), ServiceRequestError> {
        for concerned in self
            .effects
            .registrations
            .check(&key.id)
            .map(|(key, _)| key)
            .into_iter()
            .chain([&key])
        {
            self.authorize_checks(concerned.service.as_ref())?;
        }
        self.authorize_probe(&check)?;
        validate_check(&key, &check)?;
        // The client waits until its instance is published, so that cannot wait for a result.
        let status = *check.first_status.get_or_insert(HealthStatus::Failing);
        let keeps_report = self
            .before
            .check(&key.id)
            .is_some_and(|(old_key, old)| *old_key == key && old.probe == Probe::Report);
        if check.probe == Probe::Report && !keeps_report {
            let first = (status != HealthStatus::Failing).then(|| Health {
                status,
                output: String::new(),
            });
            self.effects
                .reports
                .push((key.clone(), check.clone(), first));
        }
        self.effects.grows = true;
        self.effects.put.checks.push((key.clone(), check.clone()));
        self.effects.registrations.put_check(key, check);
        Ok(())
    }

    fn remove_check(&mut self, id: &str) -> Result<(), ServiceRequestError> {
        let (key, _) = self
            .effects
            .registrations
            .check(id)
            .ok_or_else(|| unknown_check(id))?;
        self.authorize_checks(key.service.as_ref())?;
        self.effects.registrations.remove_check(id);
        Ok(())
    }

    fn clear_checks(&mut self, service: &ServiceKey) -> Result<(), ServiceRequestError> {
        self.authorize_checks(Some(service))?;
        self.effects.registrations.clear_checks(service);
        Ok(())
    }
}

fn why_it_stays(source: Source, entry: &ServiceEntry) -> String {
    let key = entry.key();
    match &entry.registration {
        Some(registration) => format!(
            "`{key}` is defined in the registry, as /{}; remove it there",
            registration.entry
        ),
        None if source == Source::Registry => {
            format!("`{key}` was drained as an instance of the registry; resume it to end that")
        }
        None => format!("`{key}` is defined in a host file; remove it there"),
    }
}

fn from_keys<T: DeserializeOwned>(keys: Map<String, Value>) -> Result<T, ServiceRequestError> {
    serde_json::from_value(Value::Object(keys)).map_err(|error| Invalid(error.to_string()))
}

fn unknown_id(id: &str) -> ServiceRequestError {
    NotFound(format!("this host has no service with the id {id:?}"))
}

fn unknown_check(id: &str) -> ServiceRequestError {
    NotFound(format!("this host has no such check with the id {id:?}"))
}

fn unknown_name<'a>(
    name: &ServiceSelector,
    all: impl Iterator<Item = &'a ServiceEntry>,
) -> ServiceRequestError {
    let all: BTreeSet<ServiceSelector> = all.map(ServiceSelector::from).collect();
    let listed = all
        .iter()
        .take(LISTED_SERVICES)
        .map(ToString::to_string)
        .collect::<Vec<_>>()
        .join(", ");
    let known = match all.len() {
        0 => "it has none".to_owned(),
        1..=LISTED_SERVICES => format!("its services are {listed}"),
        count => format!(
            "its services are {listed}, and {} more",
            count - LISTED_SERVICES
        ),
    };
    NotFound(format!("this host has no service `{name}`; {known}"))
}

/// The errors of a single service, with the names of its keys.
fn invalid_keys(errors: &[HostFileError]) -> ServiceRequestError {
    let describe = |error: &HostFileError| {
        let key = error
            .key
            .trim_start_matches("service[0]")
            .trim_start_matches('.');
        if key.is_empty() {
            error.problem.to_string()
        } else {
            format!("{key}: {}", error.problem)
        }
    };
    Invalid(errors.iter().map(describe).collect::<Vec<_>>().join("; "))
}
