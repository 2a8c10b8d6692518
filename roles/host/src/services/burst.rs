//! Batches registrations that arrive in quick succession, with a write-ahead journal.
//!
//! # Problem
//!
//! A registration normally rewrites the stored instances and publishes all of them. Its cost grows
//! with their number, so a client that registers many, one by one, would take quadratic time.
//!
//! # States
//!
//! 1. Normally, each request is stored and published before the client gets its response.
//! 2. After [`MIN_REGISTRATIONS`] in a row, a *burst* begins. A request that only adds instances is
//!    now *deferred*: it is validated on its own, appended to the journal, and acknowledged.
//! 3. The host *settles* the deferred requests after a pause, after [`MAX_DELAY`], or before it
//!    does anything else. It starts their checks, writes the regular files, and deletes the
//!    journal.
//!
//! # Why it is safe
//!
//! - A request is durable before it is acknowledged, and a start replays the journal.
//! - The journal is deleted only after the regular files are written. No other change is made while
//!   it exists, so a replay cannot undo one.
//! - This path never refuses a request. One that replaces an instance, may exceed a limit, or is
//!   invalid takes the normal path.

use std::time::Duration;

use hivemind_sections::ServiceRequestError::{self, Unavailable};
use hivemind_sections::ServicesSize;
use hivemind_sections::catalog::{ChangeRequest, ChangeResponse, ServiceEntry};
use tokio::time::Instant;

use super::OwnServices;
use super::draft::{Draft, Effects};
use super::journal::Addition;
use super::registered_file::{Edits, ServiceTables, key_of};
use super::registrations::Registrations;
use super::store::StoredReport;
use crate::file::{MAX_FILE, ServiceDefinitions};
use crate::health_checks::{Report, Reports};
use crate::watch::FolderWatch;

/// A burst begins after this many registrations in a row.
const MIN_REGISTRATIONS: usize = 16;
/// A longer pause ends it.
const MAX_INTERRUPTION: Duration = Duration::from_secs(2);
/// A longer pause interrupts it, and so does any other request.
const MAX_PAUSE: Duration = Duration::from_millis(50);
/// No registration is deferred for longer.
const MAX_DELAY: Duration = Duration::from_millis(500);

/// The timing of the latest registrations.
#[derive(Default)]
pub(crate) struct Burst {
    registrations: usize,
    /// When the first registration arrived that is still deferred.
    deferred_since: Option<Instant>,
}

impl Burst {
    /// The host has waited this long for requests.
    pub(crate) fn on_pause(&mut self, pause: Duration) {
        if pause > MAX_INTERRUPTION {
            self.registrations = 0;
        } else if pause > MAX_PAUSE {
            self.interrupt();
        }
    }

    /// The next registration is published at once. So a caller that reads after each one gets no
    /// journal, and a busy one loses little.
    fn interrupt(&mut self) {
        self.registrations = self.registrations.min(MIN_REGISTRATIONS).saturating_sub(1);
    }

    /// Counts a request, and returns whether it may be deferred.
    pub(crate) fn admit(&mut self, request: &ChangeRequest) -> bool {
        if request.may_defer && !request.dry_run {
            self.registrations += 1;
        } else {
            self.interrupt();
        }
        self.registrations > MIN_REGISTRATIONS
            && self
                .deferred_since
                .is_none_or(|since| since.elapsed() < MAX_DELAY)
    }

    pub(crate) fn on_deferred(&mut self) {
        self.deferred_since.get_or_insert_with(Instant::now);
    }

    pub(crate) fn on_settled(&mut self) {
        self.deferred_since = None;
    }

    /// Until when to wait for another registration. `None` if none is deferred.
    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.deferred_since
            .map(|since| (since + MAX_DELAY).min(Instant::now() + MAX_PAUSE))
    }
}

/// What the other files lack of the journal, besides the instances with an id.
#[derive(Default)]
pub(super) struct Unsettled {
    edits: Edits,
    /// Their size in the file of registered services.
    bytes: usize,
    /// Why the last attempt to settle has failed.
    pub(super) failure: Option<String>,
}

impl OwnServices {
    /// Confirms a request without publishing it. The host files must have no errors. `None`: it
    /// needs [`handle`](Self::handle), which also finds all reasons to refuse it.
    pub(crate) async fn defer(&mut self, request: &ChangeRequest) -> Option<ChangeResponse> {
        if self.store.damage.is_some() || self.has_failed_to_settle() {
            return None;
        }
        let effects = self.draft_alone(request)?;
        let added = effects.defined.and(&effects.put);
        let replaces_check = effects
            .put
            .checks
            .iter()
            .any(|(key, _)| self.registrations.check(&key.id).is_some());
        if replaces_check || added.entries.iter().any(|entry| self.has_instance(entry)) {
            return None;
        }
        let present = self.size_bound.unwrap_or_else(|| {
            self.registrations
                .with_drains(self.all().without_results())
                .size()
        });
        let size_bound = present.bound_with(
            self.registrations
                .with_drains(added.without_results())
                .size(),
        );
        size_bound.check(ServicesSize::LIMIT).ok()?;
        let tables = ServiceTables {
            service: effects.edits.into_values().flatten().collect(),
        };
        if !tables.service.is_empty() {
            self.unsettled.bytes += tables.to_text().ok()?.len();
            if self.registered_file.bytes() + self.unsettled.bytes > MAX_FILE {
                return None;
            }
        }
        let at = Instant::now();
        let reports: Reports = effects
            .reports
            .into_iter()
            .filter_map(|(key, _, health)| {
                Some((
                    key,
                    Report {
                        health: health?,
                        at,
                    },
                ))
            })
            .collect();
        let stored = reports
            .iter()
            .map(|(key, report)| (key.clone(), StoredReport::new(report)))
            .collect();
        let addition = Addition {
            with_id: effects.put,
            reports: stored,
            without_id: tables.service,
        };
        if let Err(error) = self.journal.append(&addition).await {
            tracing::debug!(%error, "cannot append to the journal; not deferring the registration");
            return None;
        }
        // The journal has only rounded times.
        self.reports.extend(reports);
        self.add(addition);
        self.size_bound = Some(size_bound);
        let response = ChangeResponse {
            concerned: effects.concerned,
            is_deferred: true,
            ..Default::default()
        };
        Some(response)
    }

    /// The effects of a request on a host without instances, if it does nothing but add some.
    fn draft_alone(&self, request: &ChangeRequest) -> Option<Effects> {
        let mut draft = Draft {
            policy: &self.policy,
            request,
            registered_file: &self.registered_file,
            in_files: &ServiceDefinitions::default(),
            before: &Registrations::default(),
            effects: Effects::default(),
        };
        request
            .changes
            .iter()
            .try_for_each(|change| draft.apply(change.clone()))
            .ok()?;
        let is_one_without_id = request.changes.len() == 1 && !draft.effects.defined.is_empty();
        // A registration may also resume its instance, which concerns the drain of a rollout.
        let has_only_new_ids = draft.effects.addition_to(draft.before).is_some()
            && self.registrations.rollout_drains.is_empty();
        (is_one_without_id || has_only_new_ids).then_some(draft.effects)
    }

    fn has_instance(&self, entry: &ServiceEntry) -> bool {
        let key = entry.key();
        self.registrations.entry(&key).is_some()
            || self.keys_in_files.contains(&key)
            || self.unsettled.edits.contains_key(&key)
    }

    /// Takes a line of the journal into memory.
    pub(super) fn add(&mut self, addition: Addition) {
        for entry in addition.with_id.entries {
            self.registrations.put(entry);
        }
        for (key, check) in addition.with_id.checks {
            self.registrations.put_check(key, check);
        }
        for (key, report) in addition.reports {
            self.reports
                .entry(key)
                .or_insert_with(|| report.into_report());
        }
        self.unsettled.edits.extend(
            addition
                .without_id
                .into_iter()
                .filter_map(|table| Some((key_of(&table)?, Some(table)))),
        );
    }

    /// Whether [`settle`](Self::settle) has failed, and must be called again.
    pub(crate) fn has_failed_to_settle(&self) -> bool {
        self.unsettled.failure.is_some()
    }

    /// Starts the checks of the deferred registrations, and moves these from the journal to the
    /// other files.
    pub(crate) async fn settle(&mut self, watch: &mut FolderWatch) {
        if !self.journal.may_exist() {
            self.unsettled = Unsettled::default();
            return;
        }
        self.update_checks();
        match self.empty_journal(watch).await {
            Ok(()) => self.unsettled = Unsettled::default(),
            Err(error) => {
                self.unsettled.failure = Some(format!(
                    "no service of this host can change, because it {error}"
                ))
            }
        }
    }

    async fn empty_journal(&mut self, watch: &mut FolderWatch) -> Result<(), ServiceRequestError> {
        // Saving now would overwrite a file that the operator can still repair.
        if let Some(damage) = &self.store.damage {
            return Err(Unavailable(damage.clone()));
        }
        self.store
            .save(&self.registrations, None, &self.reports)
            .await?;
        self.note_saved_reports();
        if !self.unsettled.edits.is_empty() {
            let mut tables = self.registered_file.tables()?;
            tables.edit(&self.unsettled.edits);
            self.registered_file.store(&tables, watch).await?;
        }
        self.journal.remove().await
    }
}
