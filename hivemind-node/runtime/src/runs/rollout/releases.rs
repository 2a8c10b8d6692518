//! Watches the instances that a rollout has changed, for as long as it goes on.
//!
//! A release can pass its checks, and still crash under its clients. Only its host sees that, even
//! if the process is back a moment later. While the turn is active, its executor gets the fault with
//! each reply. Afterwards, the host tells the region, which counts it as failed. The next host asks
//! the region before its command.
//!
//! A rollout can stay open for a day, for a host that is down. A fault that has passed while no turn
//! was under way stops nothing: it was probably an ordinary restart.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use hivemind_core::wire::run::{End, RunId};
use hivemind_records::TurnChange;
use hivemind_sections::catalog::{Change, ChangeRequest, HostServices, Target};
use hivemind_types::Standing;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep};

use super::instances::{Selection, change_services, is_host_drained};
use super::left_drains::LeftDrains;
use super::other_turns::{change_turn, progress};
use crate::NodeHandle;
use crate::host_description::instance_states::instance_state;
use crate::rollout_messages::{CheckResult, advice};

/// For this time after a resume, the checks run often. Their own interval may be an hour.
const CLOSE_WATCH: Duration = Duration::from_secs(10);
/// The time between two of these runs, and between two requests about a fault.
const INTERVAL: Duration = Duration::from_secs(1);
/// A worker has no listener, so only its check can see a crash. By default, systemd starts it again
/// after 100 ms.
const WORKER_INTERVAL: Duration = Duration::from_millis(40);
/// The time between two requests whether the rollout is still open.
const QUIET_INTERVAL: Duration = Duration::from_mins(1);
/// Ends a watch if the region cannot tell.
const MAX_WATCH: Duration = Duration::from_hours(24);

#[derive(Clone)]
struct Fault {
    /// For people.
    reason: String,
    /// The ids of the watched instances that have not failed.
    unaffected: BTreeSet<String>,
}

#[derive(Clone)]
struct Release {
    run: RunId,
    /// The ids of the instances that the turn has not changed yet.
    pending: BTreeSet<String>,
    resumed_at: Instant,
    close_until: Instant,
    next_probe: Instant,
    next_request: Instant,
    /// The first one.
    fault: Option<Fault>,
}

pub(super) struct Releases {
    node: NodeHandle,
    drains: Arc<LeftDrains>,
    by_service: Mutex<BTreeMap<String, Release>>,
    has_begun: Notify,
    has_failed: Notify,
}

impl Releases {
    pub(super) fn new(node: NodeHandle, drains: Arc<LeftDrains>) -> Self {
        Releases {
            node,
            drains,
            by_service: Mutex::default(),
            has_begun: Notify::new(),
            has_failed: Notify::new(),
        }
    }

    /// Changes the release of this run, unless another one has replaced it meanwhile.
    fn update<T>(
        &self,
        service: &str,
        run: RunId,
        change: impl FnOnce(&mut Release) -> T,
    ) -> Option<T> {
        let mut all = self.by_service.lock();
        let release = all.get_mut(service).filter(|release| release.run == run)?;
        Some(change(release))
    }

    /// Begins to watch the instances of a service, except for the `pending` ones.
    pub(super) fn begin(&self, service: &str, run: RunId, pending: BTreeSet<String>) {
        let now = Instant::now();
        let fault = self.update(service, run, |former| former.fault.take());
        let release = Release {
            run,
            pending,
            resumed_at: now,
            close_until: now + CLOSE_WATCH,
            next_probe: now,
            next_request: now + QUIET_INTERVAL,
            fault: fault.flatten(),
        };
        self.by_service.lock().insert(service.to_owned(), release);
        self.has_begun.notify_one();
    }

    /// Ends the watch of any other rollout, because `run` is about to restart the instances.
    pub(super) fn end_others(&self, service: &str, run: RunId) {
        self.by_service
            .lock()
            .retain(|watched, release| watched != service || release.run == run);
    }

    /// Keeps the checks running often for another moment.
    pub(super) fn keep_close(&self, service: &str, run: RunId) {
        let until = Instant::now() + 2 * INTERVAL;
        self.update(service, run, |release| {
            release.close_until = release.close_until.max(until);
        });
    }

    /// What has failed since the resume, for people.
    pub(super) fn fault(&self, service: &str, run: RunId) -> Option<String> {
        let fault = self.update(service, run, |release| release.fault.clone())??;
        Some(fault.reason)
    }

    /// After a fault, drains all changed instances, or else the failed ones, if clients then get a
    /// healthy one. Returns whether it has drained any.
    pub(super) async fn drain_faulty(&self, service: &str, run: RunId) -> Result<bool, String> {
        let release = self.update(service, run, |release| release.clone());
        let Some(Release {
            pending,
            fault: Some(fault),
            ..
        }) = release
        else {
            return Ok(false);
        };
        for others in [&pending, &(&pending | &fault.unaffected)] {
            let node = &self.node;
            let faulty = Selection {
                node,
                service,
                others,
            };
            if self
                .drains
                .try_leave(faulty, run, Standing::Serving)
                .await?
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Never returns.
    pub(super) async fn run(&self) {
        tokio::join!(self.keep_looking(), self.keep_reporting());
    }

    /// Looks at each new version of the config, so that it misses no lost listener.
    async fn keep_looking(&self) {
        loop {
            let seq = self.node.status().machine.own_seq;
            let releases = self.by_service.lock().clone();
            let mut pause = QUIET_INTERVAL;
            for (service, release) in &releases {
                match Box::pin(self.look(service, release)).await {
                    Ok(next) => pause = pause.min(next),
                    Err(error) => tracing::debug!(%error, "cannot watch a release"),
                }
            }
            let has_published = self
                .node
                .wait_for_status(|status| status.machine.own_seq != seq);
            tokio::select! {
                () = self.has_begun.notified() => {}
                Some(_) = has_published, if !releases.is_empty() => {}
                () = sleep(pause), if !releases.is_empty() => {}
            }
        }
    }

    /// Returns the time until the next look.
    async fn look(&self, service: &str, release: &Release) -> Result<Duration, String> {
        let now = Instant::now();
        let is_close = now < release.close_until && release.fault.is_none();
        let mut read = ChangeRequest::default();
        if is_close && now >= release.next_probe {
            read.hurried_service = Some(service.to_owned());
            self.update(service, release.run, |own| own.next_probe = now + INTERVAL);
        }
        let changed = Selection {
            node: &self.node,
            service,
            others: &release.pending,
        };
        let services = changed.read_with(read).await?;
        if !is_host_drained(&self.node)
            && let Some(fault) = find_fault(service, &services)
        {
            self.update(service, release.run, |own| {
                own.fault.get_or_insert(fault);
            });
            self.has_failed.notify_one();
            return Ok(INTERVAL);
        }
        if !is_close {
            return Ok(QUIET_INTERVAL);
        }
        let state = changed.state(&services);
        if !state.details.is_worker {
            return Ok(INTERVAL);
        }
        // The first result of a check counts at once, while later failures must come in a row.
        for instance in state.instances {
            if !instance.is_drained && instance.check != CheckResult::Pending {
                change_services(&self.node, Change::Recheck(Target::Id(instance.id))).await?;
            }
        }
        Ok(WORKER_INTERVAL)
    }

    async fn keep_reporting(&self) {
        loop {
            let releases = self.by_service.lock().clone();
            for (service, release) in &releases {
                let is_due = release.fault.is_some() || Instant::now() >= release.next_request;
                if is_due && !Box::pin(self.report(service, release)).await {
                    self.by_service
                        .lock()
                        .retain(|watched, own| watched != service || own.run != release.run);
                }
            }
            let has_fault = releases.values().any(|release| release.fault.is_some());
            tokio::select! {
                () = self.has_failed.notified(), if !has_fault => {}
                () = sleep(if has_fault { INTERVAL } else { QUIET_INTERVAL }) => {}
            }
        }
    }

    /// Tells the region of a fault, if that matters now. Returns whether the watch goes on.
    async fn report(&self, service: &str, release: &Release) -> bool {
        let run = release.run;
        let next_request = Instant::now() + QUIET_INTERVAL;
        self.update(service, run, |own| own.next_request = next_request);
        let Some(progress) = progress(&self.node, run).await else {
            return release.resumed_at.elapsed() < MAX_WATCH;
        };
        let fault = match (progress.own_end, &release.fault) {
            _ if !progress.is_open => return false,
            (Some(End::Done(0)), Some(fault)) => fault,
            (None | Some(End::Done(0)), _) => return true,
            (Some(_), _) => return false,
        };
        if !progress.is_under_way {
            // The next look finds it again if it lasts.
            self.update(service, run, |own| own.fault = None);
            return true;
        }
        let reason = format!("{}; {}", fault.reason, advice(service, false));
        let Some(is_first) = change_turn(&self.node, run, TurnChange::Fail { reason }).await else {
            return true;
        };
        // If many hosts fail together, the cause may be elsewhere, and all must return with it.
        if is_first && let Err(error) = self.drain_faulty(service, run).await {
            tracing::debug!(%error, "cannot drain a failed release");
        }
        false
    }
}

/// `services` has only the watched instances. An operator who has drained one may restart it.
fn find_fault(service: &str, services: &HostServices) -> Option<Fault> {
    if services.is_shutting_down {
        return None;
    }
    let mut reason = None;
    let mut unaffected = BTreeSet::new();
    for entry in &services.entries {
        let instance = instance_state(services, entry, false);
        let id = &instance.id;
        if !instance.is_drained && entry.lost_listener {
            reason.get_or_insert(format!("{id} has stopped listening"));
        } else if !instance.is_drained && instance.check == CheckResult::Failing {
            reason = reason.or(instance.fault());
        } else {
            unaffected.insert(instance.id);
        }
    }
    if services.entries.is_empty() {
        reason = Some(format!("{service} has no instance any more"));
    }
    Some(Fault {
        reason: format!("the release failed after its resume: {}", reason?),
        unaffected,
    })
}
