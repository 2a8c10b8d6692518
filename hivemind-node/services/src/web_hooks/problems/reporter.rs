//! Follows the problems for one webhook, and reports them while this node is its sender.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_base::supervisor::{Backoff, TaskOwner as _};
use hivemind_client::internal::NodeSide as _;
use hivemind_client::{Consistency, RegionClient};
use hivemind_core::view::View;
use hivemind_core::wire::region::RegionName;
use hivemind_core::{Diagnosis, ProblemList};
use hivemind_runtime::NodeHandle;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use super::expiry::{expiry_message, final_notice};
use super::ledger::{Ledger, confirmation, news};
use super::message::notification;
use super::store::{LedgerStore, call_region};
use super::timers::{Knowledge, Timers};
use crate::web_hooks::assignment::{candidates, is_delivered_here};
use crate::web_hooks::hook::WebHook;
use crate::web_hooks::problem_filter::ProblemFilter;
use crate::web_hooks::sender::HookSender;

/// The pause between two looks at the problems.
const INTERVAL: Duration = Duration::from_secs(2);
/// A longer time between two looks counts only as this. The process may have been paused, and has
/// seen nothing meanwhile.
const MAX_STEP: Duration = Duration::from_secs(10);
/// The first news wait this long for further ones.
const BATCH_DELAY: Duration = Duration::from_secs(4);
/// The pauses after failed attempts. They stay short, because a late alarm is of little use.
const PAUSES: Backoff = Backoff::new(INTERVAL, Duration::from_secs(30));
/// For the same reason, `Retry-After` counts only up to this time.
const MAX_RETRY_AFTER: Duration = Duration::from_mins(1);
/// The time in which a preferred sender must respond while the quorum is lost.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);

pub(in crate::web_hooks) struct Reporter {
    hook: WebHook,
    node: NodeHandle,
    region: RegionClient,
    sender: HookSender,
    timers: Timers,
    /// The listed problems by their ids, and reported ones whose hosts have fallen silent.
    current: BTreeMap<String, Diagnosis>,
    /// When the current batch is sent. `None` while this node has nothing to report.
    batch_deadline: Option<Instant>,
    /// The end of the pause after a failed attempt.
    retry_at: Instant,
}

impl Reporter {
    pub(in crate::web_hooks) fn new(
        hook: WebHook,
        filter: ProblemFilter,
        node: NodeHandle,
        sender: HookSender,
    ) -> Self {
        let region = node.region(RegionName::GLOBAL).without_copies();
        Reporter {
            hook,
            node,
            region,
            sender,
            timers: Timers::new(filter),
            current: BTreeMap::new(),
            batch_deadline: None,
            retry_at: Instant::now(),
        }
    }

    /// Reports until the sender of `stop` is dropped.
    pub(in crate::web_hooks) async fn run_supervised(mut self, mut stop: watch::Receiver<()>) {
        let mut supervisor = self.node.supervisor(&format!(
            "reports problems to the web-hook {}",
            self.hook.short_name()
        ));
        let node = self.node.clone();
        tokio::select! {
            () = async { while supervisor.must_restart(self.run(), node.stopping()).await {} } => {}
            _ = stop.changed() => {}
        }
    }

    async fn run(&mut self) {
        let folder = self.node.data_folder();
        let mut store = LedgerStore::open(&self.hook, self.region.clone(), folder.as_deref()).await;
        let mut last_look = Instant::now();
        loop {
            // They must be known before the voters are lost. If they stay unknown, the attempts
            // fail, which `hivemind problems` reports.
            let consistency = if self.has_quorum() {
                Consistency::Latest
            } else {
                Consistency::Stale
            };
            call_region(
                "read the secrets",
                self.sender.load_secrets(&self.region, consistency),
            )
            .await;
            store.refresh(Consistency::Stale).await;
            if self.has_quorum() {
                store.share().await;
            }
            if self.hook.is_parked() {
                self.send_final_notice(&mut store).await;
            } else if let Some(list) = self.node.problem_list().await {
                self.observe(list, store.ledger(), last_look.elapsed().min(MAX_STEP));
                last_look = Instant::now();
                self.report(&mut store).await;
                self.save_missing(&mut store).await;
            }
            sleep(INTERVAL).await;
        }
    }

    fn observe(&mut self, list: ProblemList, ledger: &Ledger, elapsed: Duration) {
        let causes = list.causes();
        let mut before = std::mem::take(&mut self.current);
        for cause in &causes {
            // If only a host that has just failed still reports it, the other reporters have seen
            // its end.
            let widest = before
                .remove(&cause.id)
                .filter(|former| former.reported_by.len() > cause.reported_by.len());
            self.current
                .insert(cause.id.clone(), widest.unwrap_or_else(|| cause.clone()));
        }
        // A problem is not solved by the failure of the host that has reported it.
        self.current.extend(
            before.into_iter().filter(|(id, problem)| {
                ledger.contains_key(id) && list.has_lost_reporters(problem)
            }),
        );
        let knowledge = if !self.has_quorum() {
            Knowledge::NoQuorum
        } else if list.is_complete {
            Knowledge::Complete
        } else {
            Knowledge::Partial
        };
        // The timers decide what a partial list proves.
        let list = ProblemList {
            is_complete: true,
            ..list
        };
        let over = ledger.iter().filter(|(id, entry)| {
            !self.current.contains_key(*id) && list.is_over(id, &entry.subject)
        });
        let over = over.map(|(id, _)| id.clone()).collect();
        self.timers.observe(causes, over, knowledge, elapsed);
    }

    /// Saves which problems are missing, if this node is the sender.
    async fn save_missing(&mut self, store: &mut LedgerStore) {
        let changes = self
            .timers
            .missing_or_back(store.ledger(), self.node.wall_time());
        if !changes.is_empty()
            && self
                .node
                .view()
                .is_some_and(|view| is_delivered_here(&self.hook, &view))
        {
            store.try_change(&changes).await;
        }
    }

    fn has_quorum(&self) -> bool {
        self.node
            .view()
            .is_some_and(|view| !view.condition.degraded && !view.condition.stale)
    }

    /// Sends the news, if it is time for that and this node is the sender.
    async fn report(&mut self, store: &mut LedgerStore) {
        let has_news = news(store.ledger()).next().is_some()
            || !self
                .timers
                .due(store.ledger(), self.node.wall_time())
                .is_empty();
        if !has_news {
            return self.rest();
        }
        if Instant::now()
            < *self
                .batch_deadline
                .get_or_insert_with(|| Instant::now() + BATCH_DELAY)
        {
            return;
        }
        let Some(view) = self.node.view() else { return };
        let has_quorum = self.has_quorum();
        let is_sender = if has_quorum {
            is_delivered_here(&self.hook, &view)
        } else {
            is_first_to_answer(&self.node, &self.hook, &view).await
        };
        if !is_sender {
            return self.rest();
        }
        if has_quorum {
            store.refresh(Consistency::Latest).await;
        }
        let due = self.timers.due(store.ledger(), self.node.wall_time());
        store.change(due, has_quorum).await;
        if Instant::now() >= self.retry_at && news(store.ledger()).next().is_some() {
            let ledger = store.ledger().clone();
            self.send(&ledger, store, &view).await;
        }
    }

    /// Tells the receiver once that its hook is parked. After a resume, that ends like a problem.
    async fn send_final_notice(&mut self, store: &mut LedgerStore) {
        let Some(view) = self.node.view() else { return };
        let is_sender = self.has_quorum() && is_delivered_here(&self.hook, &view);
        if !is_sender || final_notice(&self.hook, store.ledger(), &view).is_none() {
            return self.rest();
        }
        if Instant::now() < self.retry_at {
            return;
        }
        // Another sender may have delivered it.
        store.refresh(Consistency::Latest).await;
        if let Some(notice) = final_notice(&self.hook, store.ledger(), &view) {
            self.send(&notice, store, &view).await;
        }
    }

    /// Sends the news in `ledger`, and records in `store` that the receiver has accepted them.
    async fn send(&mut self, ledger: &Ledger, store: &mut LedgerStore, view: &View) {
        // The region can lack a leader while the control plane has one.
        call_region(
            "read the secrets",
            self.sender.load_secrets(&self.region, Consistency::Stale),
        )
        .await;
        let notification = notification(
            &self.hook,
            ledger,
            store.revision().max(self.hook.revision),
            |id, entry| expiry_message(id, entry, view, self.node.wall_time()),
        );
        match self.sender.attempt(&notification).await {
            Ok(()) => {
                let confirmed = confirmation(ledger);
                store.change(confirmed, self.has_quorum()).await;
                self.rest();
            }
            Err(error) => {
                tracing::debug!(hook = %self.hook.key(), failures = self.sender.failures, "a webhook failed: {error}");
                self.retry_at = Instant::now()
                    + PAUSES
                        .delay_after(self.sender.failures)
                        .max(error.retry_after().min(MAX_RETRY_AFTER));
            }
        }
    }

    /// This node has nothing to send.
    fn rest(&mut self) {
        self.batch_deadline = None;
        self.sender.forget_failures();
    }
}

/// Whether no preferred sender responds to this node. Without a quorum, the view shows only the
/// failures of neighbors.
async fn is_first_to_answer(node: &NodeHandle, hook: &WebHook, view: &View) -> bool {
    let preferred: Vec<_> = candidates(hook, view)
        .take_while(|other| *other != view.node)
        .filter_map(|other| view.member(other))
        .collect();
    for member in preferred {
        if let Ok(Some(_)) = timeout(
            ANSWER_TIMEOUT,
            node.open_tunnel(&[member], member.addresses.len()),
        )
        .await
        {
            return false;
        }
    }
    true
}
