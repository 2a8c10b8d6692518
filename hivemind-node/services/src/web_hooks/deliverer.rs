//! Decides which webhooks this node delivers, and runs a worker for each.
//!
//! The node where a hook was registered delivers it, so that `localhost` means what the client
//! meant. If that node does not respond, is not a member any more, or may not write to the
//! registry, one of the voters does. A voter therefore follows all hooks. Other nodes follow them
//! only while any was registered there. If two nodes deliver the same hook for a moment, the
//! consumer still keeps the order, but the receiver may get a change twice.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use hivemind_api::model::MemberProblem;
use hivemind_base::supervisor::TaskTracker;
use hivemind_client::internal::{NodeSide as _, Query, Requests as _, requests};
use hivemind_client::{ClientError, Consistency, RegionClient};
use hivemind_core::problem::ProblemKind;
use hivemind_core::regions::{Record, Revision, StreamName, Subject};
use hivemind_core::view::View;
use hivemind_core::wire::access::Right;
use hivemind_core::wire::region::RegionName;
use hivemind_core::{ProblemSubject, Symptom};
use hivemind_runtime::NodeHandle;
use tokio::sync::{Notify, Semaphore, watch};
use tokio::time::{Instant, MissedTickBehavior, interval, interval_at, sleep};

use super::assignment::{candidates, has_grant, is_delivered_here};
use super::hook::WebHook;
use super::problems::{Reporter, test_notification};
use super::proxy::HttpProxy;
use super::request::NotificationSender;
use super::sender::HookSender;
use super::shared::{DelivererSettings, DeliveryCounters, Shared};
use super::worker::Worker;
use super::{maintenance, table};

/// The maximum number of open connections to receivers that respond at once, and to all others.
const CONNECTIONS: usize = 128;
const SLOW_CONNECTIONS: usize = 128;
/// The interval at which nodes that are not voters look for hooks that they should deliver.
const PAUSE: Duration = Duration::from_mins(10);
/// The pause after a request to the region failed.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// The interval at which the deliverer looks whether other members are reachable now.
const ASSIGN_INTERVAL: Duration = Duration::from_secs(1);
/// A consumer without a hook is deleted after one to two of these intervals.
const CLEANUP_INTERVAL: Duration = Duration::from_mins(5);
/// The name of the problem about failing hooks.
const FAILING: &str = "failing-web-hooks";
/// The maximum number of ids in its message, which has a size limit.
const MAX_FAILING_IDS: usize = 10;

/// The deliveries of a node. Clones share them.
#[derive(Clone)]
pub struct WebHookDeliveries(Arc<Shared>);

impl WebHookDeliveries {
    /// A node's deliveries, before any has begun.
    pub fn new(settings: DelivererSettings) -> Self {
        Self::with_proxy(settings, None)
    }

    pub(super) fn with_proxy(settings: DelivererSettings, proxy: Option<HttpProxy>) -> Self {
        WebHookDeliveries(Arc::new(Shared {
            settings,
            sender: NotificationSender::new(proxy),
            counters: DeliveryCounters::default(),
            fast: Semaphore::new(CONNECTIONS),
            slow: Semaphore::new(SLOW_CONNECTIONS),
            registered: Notify::new(),
            workers: AtomicU64::new(0),
        }))
    }

    /// The settings for all deliveries of this node.
    pub fn settings(&self) -> &DelivererSettings {
        &self.0.settings
    }

    /// A hook was registered through this node.
    pub fn on_registration(&self) {
        self.0.registered.notify_one();
    }

    /// The number of hooks that this node delivers.
    pub fn hooks(&self) -> u64 {
        self.0.workers.load(Ordering::Relaxed)
    }

    /// The number of attempts that the receiver accepted, and of all others.
    pub fn attempts(&self) -> (u64, u64) {
        let DeliveryCounters { delivered, failed } = &self.0.counters;
        (
            delivered.load(Ordering::Relaxed),
            failed.load(Ordering::Relaxed),
        )
    }

    /// Sends a test to the receiver of a hook for problems, from this node.
    ///
    /// # Errors
    /// Why the receiver has not accepted it.
    pub async fn send_test(&self, node: &NodeHandle, hook: &WebHook) -> Result<(), String> {
        // A test that arrives must mean that reports arrive too.
        if hook.is_parked() || node.view().is_some_and(|view| hook.is_revoked(&view)) {
            return Err(format!(
                "it is parked; to continue, run `hivemind hook resume {} {}`",
                hook.resource(),
                hook.id()
            ));
        }
        let mut sender = HookSender::new(hook.clone(), node.clone(), Arc::clone(&self.0))
            .ok_or("it has no valid endpoint")?;
        let region = node.region(RegionName::GLOBAL).without_copies();
        sender
            .load_secrets(&region, Consistency::Stale)
            .await
            .map_err(|error| error.to_string())?;
        sender
            .attempt(&test_notification(hook, node.wall_time()))
            .await
            .map_err(|error| error.to_string())
    }

    /// Delivers until the future is dropped. Then the workers finish soon.
    pub async fn run(self, node: NodeHandle, tasks: TaskTracker) {
        // Reading hooks must not create a cache of the table on each host.
        let region = node.region(RegionName::GLOBAL).without_copies();
        let mut deliverer = Deliverer {
            node,
            region,
            shared: self.0,
            tasks,
            hooks: BTreeMap::new(),
            workers: BTreeMap::new(),
            view: None,
            former_orphans: BTreeSet::new(),
            due: BTreeSet::new(),
        };
        loop {
            deliverer.start_reporters().await;
            let result = deliverer.follow().await;
            let is_table_missing = matches!(&result, Err(error) if error.is_missing_stream());
            if is_table_missing {
                deliverer.hooks.clear();
                deliverer.assign_all();
            }
            let region = &deliverer.region;
            let is_voter = deliverer.is_voter();
            let is_denied = matches!(&result, Err(error) if error.is_denial());
            if let Err(error) = &result
                && !is_table_missing
                && !is_denied
            {
                tracing::debug!(%error, "cannot follow the webhooks; retrying");
            }
            let pause = match result {
                _ if is_denied => RETRY_PAUSE,
                Ok(()) if deliverer.is_involved() => Duration::ZERO,
                Ok(()) | Err(ClientError::Refused(_)) if !deliverer.is_involved() => PAUSE,
                Ok(()) | Err(_) => RETRY_PAUSE,
            };
            let node = &deliverer.node;
            let next_attempt = async {
                // Without the grant, the node cannot tell whether it has hooks.
                if is_denied && !is_voter {
                    node.wait_for_view(|view| {
                        view.member(view.node)
                            .is_some_and(|own| has_grant(own, Right::Write, view))
                    })
                    .await;
                }
                // Voters deliver the hooks of nodes that fail, so they must know all from the first
                // one.
                if !is_table_missing || !is_voter || region.wait_for_stream(&table()).await.is_err()
                {
                    sleep(pause).await;
                }
            };
            let becomes_voter = async {
                if is_voter
                    || node
                        .wait_for_view(|view| view.cluster_state.is_voter(view.node))
                        .await
                        .is_none()
                {
                    std::future::pending::<()>().await;
                }
            };
            tokio::select! {
                () = deliverer.shared.registered.notified() => {}
                () = becomes_voter => {}
                () = next_attempt => {}
            }
        }
    }
}

/// Stops the task of a hook when it is dropped.
struct WorkerHandle {
    _stop: watch::Sender<()>,
    lasting_error: watch::Receiver<Option<String>>,
}

struct Deliverer {
    node: NodeHandle,
    region: RegionClient,
    shared: Arc<Shared>,
    tasks: TaskTracker,
    /// All hooks, by their keys.
    hooks: BTreeMap<Subject, WebHook>,
    /// The hooks that this node delivers, with the revisions of their records.
    workers: BTreeMap<Subject, (Revision, WorkerHandle)>,
    /// The view for which all hooks were assigned. `None` if hooks have changed since.
    view: Option<Arc<View>>,
    /// Consumers that had no hook at the last look.
    former_orphans: BTreeSet<StreamName>,
    /// The hooks that the leader must rewrite.
    due: BTreeSet<Subject>,
}

impl Deliverer {
    fn is_voter(&self) -> bool {
        let node = self.node.status().machine.node;
        self.node
            .view()
            .is_some_and(|view| view.cluster_state.is_voter(node))
    }

    /// Whether this node must follow the hooks. Its parked hooks may be resumed through another
    /// node.
    fn is_involved(&self) -> bool {
        let has_own_hook = || {
            let name = self.node.status().machine.name;
            self.hooks
                .values()
                .any(|hook| hook.origin().member.as_ref() == Some(&name))
        };
        !self.workers.is_empty() || self.is_voter() || has_own_hook()
    }

    /// Takes the hooks for problems from a voter's own replica. If it starts without a quorum, it
    /// must still report that.
    async fn start_reporters(&mut self) {
        if !self.is_voter() {
            return;
        }
        let filter = WebHook::all(Some(WebHook::PROBLEMS));
        let query = Query::Newest {
            stream: table(),
            filter,
            prefix: String::new(),
            after: None,
            limit: u32::MAX,
        };
        if let Ok(page) = self.region.page(&query, Consistency::Stale).await {
            page.records.iter().for_each(|record| self.update(record));
        }
    }

    /// Follows all hooks while the node is involved.
    async fn follow(&mut self) -> Result<(), ClientError> {
        // A node that does not follow the hooks reads them when one is registered there. The quorum
        // ensures that it finds this one.
        let (records, mut watcher) = self
            .region
            .clone()
            // A host with grants on some paths delivers the hooks in these.
            .allow_partial()
            .list_and_watch(table(), WebHook::all(None))
            .await?;
        self.hooks = records
            .into_iter()
            .filter_map(|record| Some((record.subject.clone(), WebHook::of(&record)?)))
            .collect();
        self.assign_all();
        let mut assign = interval(ASSIGN_INTERVAL);
        let mut cleanup = interval_at(Instant::now() + CLEANUP_INTERVAL, CLEANUP_INTERVAL);
        assign.set_missed_tick_behavior(MissedTickBehavior::Delay);
        cleanup.set_missed_tick_behavior(MissedTickBehavior::Delay);
        while self.is_involved() {
            tokio::select! {
                batch = watcher.next() => {
                    let batch = batch?;
                    if batch.has_gap {
                        return Ok(());
                    }
                    batch.records.iter().for_each(|record| self.update(record));
                    // The reports go over all hooks, so they wait for the next assignment.
                    self.view = None;
                }
                _ = assign.tick() => {
                    let is_same = |known: &Arc<View>| self.node.view().is_some_and(|view| Arc::ptr_eq(known, &view));
                    if !self.view.as_ref().is_some_and(is_same) {
                        self.assign_all();
                    }
                    self.report_failing();
                    self.rewrite_due().await;
                }
                _ = cleanup.tick() => self.delete_orphans().await,
            }
        }
        Ok(())
    }

    /// Handles a new record.
    fn update(&mut self, record: &Record) {
        let key = &record.subject;
        match WebHook::of(record) {
            Some(hook) if !record.is_deletion => drop(self.hooks.insert(key.clone(), hook)),
            _ => drop(self.hooks.remove(key)),
        }
        if let Some(view) = self.node.view() {
            self.assign(key, &view);
        }
        self.shared
            .workers
            .store(self.workers.len() as u64, Ordering::Relaxed);
    }

    fn assign_all(&mut self) {
        let Some(view) = self.node.view() else { return };
        let keys: BTreeSet<Subject> = self
            .hooks
            .keys()
            .chain(self.workers.keys())
            .cloned()
            .collect();
        self.due.clear();
        keys.iter().for_each(|key| self.assign(key, &view));
        self.view = Some(view);
        self.shared
            .workers
            .store(self.workers.len() as u64, Ordering::Relaxed);
        self.report_stopped();
        self.report_failing();
    }

    /// Starts or stops the worker of a hook.
    fn assign(&mut self, key: &Subject, view: &View) {
        if self
            .hooks
            .get(key)
            .is_some_and(|hook| maintenance::is_due(hook, view))
        {
            self.due.insert(key.clone());
        } else {
            self.due.remove(key);
        }
        // Each possible sender follows the problems, so that it can take over at once.
        let runs_here = |hook: &WebHook| match hook.is_for_problems() {
            true => candidates(hook, view).any(|node| node == view.node),
            false => is_delivered_here(hook, view),
        };
        let has_work = |hook: &WebHook| {
            if hook.is_parked() {
                // Its reporter only sends the final notice.
                return hook.is_for_problems() && hook.credential_expiry(view).is_some();
            }
            !hook.is_revoked(view)
        };
        let hook = self
            .hooks
            .get(key)
            .filter(|hook| has_work(hook) && runs_here(hook));
        let running = self.workers.get(key).map(|(revision, _)| *revision);
        if running == hook.map(|hook| hook.revision) {
            return;
        }
        self.workers.remove(key);
        let Some(hook) = hook else { return };
        let Some(sender) =
            HookSender::new(hook.clone(), self.node.clone(), Arc::clone(&self.shared))
        else {
            return;
        };
        let (stop_sender, stop) = watch::channel(());
        let handle = WorkerHandle {
            _stop: stop_sender,
            lasting_error: sender.lasting_error.subscribe(),
        };
        self.workers.insert(key.clone(), (hook.revision, handle));
        if let Some(filter) = hook.problem_filter() {
            self.tasks.spawn(
                Reporter::new(hook.clone(), filter, self.node.clone(), sender).run_supervised(stop),
            );
        } else {
            let worker = Worker::new(
                hook.clone(),
                self.node.clone(),
                view,
                Arc::clone(&self.shared),
                sender,
                stop,
            );
            self.tasks.spawn(worker.run_supervised());
        }
    }

    /// Rewrites hooks for a short time, if this node leads. A hook stays due until its new record
    /// arrives.
    async fn rewrite_due(&self) {
        if self.due.is_empty() {
            return;
        }
        let status = self.node.status().machine;
        if status.leader != Some(status.node) {
            return;
        }
        let until = Instant::now() + ASSIGN_INTERVAL / 2;
        for key in &self.due {
            if let Err(error) = maintenance::rewrite(&self.node, &self.region, key).await {
                tracing::debug!(hook = %key, %error, "cannot rewrite a webhook");
            }
            if Instant::now() >= until {
                return;
            }
        }
    }

    /// Reports the parked hooks of this node. A voter also reports the hooks that no node can
    /// deliver.
    fn report_stopped(&self) {
        let Some(view) = self.node.view() else { return };
        let hooks = self
            .hooks
            .values()
            .filter(|hook| hook.is_parked() && is_delivered_here(hook, &view));
        let problem = summary(hooks, "parked", |hook| {
            let name = hook.short_name();
            let resource = hook.resource();
            let id = hook.id();
            let reason = hook.parked_reason().unwrap_or_default();
            format!(
                "the webhook {name} of /{resource} is parked: {reason:.150}; to continue, run \
                 `hivemind hook resume {resource} {id}`"
            )
        });
        self.set_problem("parked web-hooks", problem);
        // Only voters know all members.
        if !view.cluster_state.is_voter(view.node) {
            self.set_problem("waiting web-hooks", None);
            return;
        }
        let hooks = self.hooks.values();
        let problem = summary(
            hooks.filter_map(|hook| Some((hook, obstacle(hook, &view)?))),
            "waiting",
            |(hook, obstacle)| {
                let name = hook.short_name();
                let resource = hook.resource();
                let id = hook.id();
                format!(
                    "the webhook {name} of /{resource} {obstacle}, run `hivemind hook delete \
                     {resource} {id}`"
                )
            },
        );
        self.set_problem("waiting web-hooks", problem);
    }

    /// Shows the hooks whose receivers fail again and again as a problem.
    fn report_failing(&self) {
        let failing = self.workers.iter().filter_map(|(key, (_, worker))| {
            Some((self.hooks.get(key)?, worker.lasting_error.borrow().clone()?))
        });
        let mut failing = Vec::from_iter(failing);
        failing.sort_by_cached_key(|(hook, _)| !hook.is_for_problems());
        let ids = failing
            .iter()
            .take(MAX_FAILING_IDS)
            .map(|(hook, _)| hook.id());
        let ids = Vec::from_iter(ids).join(", ");
        let problem = summary(failing.into_iter(), "failing", |(hook, error)| {
            let name = hook.short_name();
            let resource = hook.resource();
            format!(
                "the webhook {name} of /{resource} is failing: {error:.150}; check its receiver. \
                 No change is lost"
            )
        });
        self.set_problem(FAILING, problem.map(|text| format!("{text} (ids: {ids})")));
    }

    /// The subject is the cluster, so that it stays the same problem if another node delivers.
    fn set_problem(&self, name: &str, message: Option<String>) {
        let symptom = message.map(|message| {
            Symptom::new(ProblemKind::WebHook, name, message).about(ProblemSubject::Cluster)
        });
        self.node.report_symptoms(name, Vec::from_iter(symptom));
    }

    /// Deletes consumers whose hooks do not exist. They are left over if a node fails while it
    /// registers or deletes a hook.
    async fn delete_orphans(&mut self) {
        if !self.is_voter() {
            return;
        }
        let answer = self
            .region
            .read(requests::Consumers { stream: table() }, Consistency::Stale)
            .await;
        let Ok(consumers) = answer else { return };
        let owned: BTreeSet<StreamName> = self.hooks.values().map(WebHook::consumer).collect();
        let orphans = consumers
            .into_iter()
            .map(|status| status.name)
            .filter(|name| WebHook::owns_consumer(name) && !owned.contains(name));
        let orphans: BTreeSet<StreamName> = orphans.collect();
        for consumer in orphans.intersection(&self.former_orphans) {
            // If this fails, the next look retries it.
            let _ = self
                .region
                .propose(requests::DeleteConsumer {
                    stream: table(),
                    consumer: consumer.clone(),
                })
                .await;
        }
        self.former_orphans = orphans;
    }
}

/// Whether a member reports the hook with this id as failing. Each member lists up to ten ids.
pub fn is_reported_as_failing(hook_id: &str, problems: &[MemberProblem]) -> bool {
    let id = format!("{}/{FAILING}", ProblemSubject::Cluster);
    problems
        .iter()
        .any(|problem| problem.id == id && problem.problem.message.contains(hook_id))
}

/// Describes the first hook, and counts the others, which are in the same `state`.
fn summary<T>(
    mut hooks: impl Iterator<Item = T>,
    state: &str,
    describe: impl FnOnce(T) -> String,
) -> Option<String> {
    let first = describe(hooks.next()?);
    Some(match hooks.count() {
        0 => first,
        others => format!("{first}; other {state} hooks: {others}"),
    })
}

/// Why no node can deliver a hook, and when to delete it. `None` if one can.
fn obstacle(hook: &WebHook, view: &View) -> Option<String> {
    match (hook.url(), &hook.origin().member) {
        (Err(error), _) => Some(format!(
            "has no valid endpoint: {error}. Register it again. If it is not needed"
        )),
        (Ok(url), _) if !url.is_local() => None,
        (Ok(_), None) => Some(
            "has a loopback address, but no host. Register it again. If it is not needed"
                .to_owned(),
        ),
        (Ok(_), Some(host)) => {
            let right = WebHook::needed_right(hook.resource());
            let (reason, advice) = match view.member_by_name(host) {
                None => ("is not a member".to_owned(), "If it is gone for good"),
                Some(member) if has_grant(member, right, view) => return None,
                Some(_) => (
                    format!("lacks the grant `{right} global/registry`"),
                    "Give it the grant. If the hook is not needed",
                ),
            };
            Some(format!(
                "waits for {host}, which {reason}; only that host reaches its receiver. {advice}"
            ))
        }
    }
}
