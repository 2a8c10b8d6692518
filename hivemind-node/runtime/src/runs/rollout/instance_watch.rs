//! Notices each fault of the instances that a turn has changed, even if the process is back a moment
//! later.
//!
//! The turn fetches the faults, and says with each request what to watch. So nothing here needs to
//! survive a restart.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_core::wire::run::RunId;
use hivemind_sections::catalog::{Change, ChangeRequest, HostServices, Target};
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep};

use super::instances::{Selection, change_services, is_host_drained};
use crate::NodeHandle;
use crate::host_description::instance_states::instance_state;
use crate::rollout_messages::{CheckResult, Fault, WatchRequest};

/// The time between two looks, and between two runs of hurried checks.
const INTERVAL: Duration = Duration::from_secs(1);
/// A worker has no listener, so only its check can see a crash. By default, systemd starts it again
/// after 100 ms.
const WORKER_INTERVAL: Duration = Duration::from_millis(40);
/// A request hurries the checks for this time.
const HURRY_TIME: Duration = Duration::from_secs(2);
/// A watch ends after this time without a request. The next command of its turn may take that long.
const IDLE_TIME: Duration = Duration::from_mins(2);

#[derive(Clone)]
struct Watched {
    run: RunId,
    /// The ids of the instances that are left out.
    unchanged: BTreeSet<String>,
    asked_at: Instant,
    is_hurried: bool,
    next_probe: Instant,
    /// The first one since the last request.
    fault: Option<Fault>,
}

pub(super) struct InstanceWatch {
    node: NodeHandle,
    by_service: Mutex<BTreeMap<String, Watched>>,
    has_begun: Notify,
}

impl InstanceWatch {
    pub(super) fn new(node: NodeHandle) -> Self {
        InstanceWatch {
            node,
            by_service: Mutex::default(),
            has_begun: Notify::new(),
        }
    }

    /// Begins or continues a watch, and returns what has failed since the last call.
    pub(super) fn take_fault(
        &self,
        service: &str,
        run: RunId,
        request: &WatchRequest,
    ) -> Option<Fault> {
        let mut all = self.by_service.lock();
        let former = all.remove(service).filter(|former| former.run == run);
        let now = Instant::now();
        let watched = Watched {
            run,
            unchanged: request.unchanged.clone()?,
            asked_at: now,
            is_hurried: request.hurries_checks,
            next_probe: former.as_ref().map_or(now, |former| former.next_probe),
            fault: None,
        };
        all.insert(service.to_owned(), watched);
        self.has_begun.notify_one();
        former?.fault
    }

    /// Changes the watch of this run, unless another one has replaced it meanwhile.
    fn update(&self, service: &str, run: RunId, change: impl FnOnce(&mut Watched)) {
        let mut all = self.by_service.lock();
        if let Some(watched) = all.get_mut(service).filter(|watched| watched.run == run) {
            change(watched);
        }
    }

    /// Looks at each new version of the config, so that it misses no lost listener. Never returns.
    pub(super) async fn run(&self) {
        loop {
            let seq = self.node.status().machine.own_seq;
            let all = {
                let mut all = self.by_service.lock();
                all.retain(|_, watched| watched.asked_at.elapsed() < IDLE_TIME);
                all.clone()
            };
            let mut pause = INTERVAL;
            for (service, watched) in &all {
                match Box::pin(self.look(service, watched)).await {
                    Ok(next) => pause = pause.min(next),
                    Err(error) => tracing::debug!(%error, "cannot watch a release"),
                }
            }
            let has_published = self
                .node
                .wait_for_status(|status| status.machine.own_seq != seq);
            tokio::select! {
                () = self.has_begun.notified() => {}
                Some(_) = has_published, if !all.is_empty() => {}
                () = sleep(pause), if !all.is_empty() => {}
            }
        }
    }

    /// Returns the time until the next look.
    async fn look(&self, service: &str, watched: &Watched) -> Result<Duration, String> {
        let now = Instant::now();
        let is_hurried =
            watched.is_hurried && now < watched.asked_at + HURRY_TIME && watched.fault.is_none();
        let mut read = ChangeRequest::default();
        if is_hurried && now >= watched.next_probe {
            read.hurried_service = Some(service.to_owned());
            self.update(service, watched.run, |own| own.next_probe = now + INTERVAL);
        }
        let changed = Selection {
            node: &self.node,
            service,
            others: &watched.unchanged,
        };
        let services = changed.read_with(read).await?;
        if !is_host_drained(&self.node)
            && let Some(fault) = find_fault(service, &services)
        {
            self.update(service, watched.run, |own| {
                own.fault.get_or_insert(fault);
            });
            return Ok(INTERVAL);
        }
        let state = changed.state(&services);
        if !is_hurried || !state.details.is_worker {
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
        is_compared: false,
    })
}
