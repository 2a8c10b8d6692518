//! Does what is due, on one proxy at a time.
//!
//! A proxy holds the lock only for a *round*, which ends when nothing is due. So if it cannot
//! reach the CA, the others can try.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::time::Duration;

use hivemind_client::internal::Refused as _;
use hivemind_client::{ClientError, Revision};
use hivemind_runtime::NodeHandle;
use hivemind_sections::internal::why_not_ordered;
use hivemind_types::ids::NodeName;
use hivemind_types::view::View;
use hivemind_types::wire::member_info::MemberInfo;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use crate::account;
use crate::fault::{AttemptError, FaultKind};
use crate::lasting_error::LastingError;
use crate::order::Session;
use crate::records::{Failure, NameRecord};
use crate::schedule::Job;
use crate::store::{LOCK_TTL, Store};
use crate::system::{now, random};
use crate::table::{LOCK_KEY, Table, account_key, name_key, proxy_key};

/// How often the times in the table are compared with the clock, which can jump.
const TICK: Duration = Duration::from_secs(1);
/// The most jobs at a time.
const CONCURRENT_JOBS: usize = 16;
/// The pause between the starts of two jobs. Let's Encrypt gives an address 20 nonces a second.
const JOB_SPACING: Duration = Duration::from_millis(100);
/// A challenge can reach any proxy, so an order waits until all respond to it, but only this long.
const PROXY_WAIT: Duration = Duration::from_secs(5);
/// After a reload, the old workers of nginx accept requests for a moment.
const RELOAD_WAIT: Duration = Duration::from_secs(1);
/// The proxy that has failed to reach the CA leaves the next attempt to others for this many seconds.
const HEAD_START: u64 = 2;

/// What is due.
#[derive(Default)]
struct Plan {
    has_registration: bool,
    /// The server names with a job at the CA.
    names: Vec<String>,
    /// The keys that nothing needs any more.
    obsolete: Vec<(String, Option<Revision>)>,
}

impl Plan {
    fn needs_ca(&self) -> bool {
        self.has_registration || !self.names.is_empty()
    }
}

pub(crate) struct Orderer {
    node: NodeHandle,
    store: Store,
    /// The name of this proxy.
    proxy: String,
    tables: watch::Receiver<Table>,
    /// For each due order, how many proxies respond to its challenge, and since when.
    waiting: BTreeMap<String, (usize, Instant)>,
}

impl Orderer {
    pub(crate) fn new(node: NodeHandle, proxy: String, tables: watch::Receiver<Table>) -> Self {
        Orderer {
            store: Store::new(&node),
            node,
            proxy,
            tables,
            waiting: BTreeMap::new(),
        }
    }

    pub(crate) async fn run(mut self) -> Infallible {
        let mut errors = LastingError::new(&self.node, "acme-orders");
        loop {
            let table = self.tables.borrow_and_update().clone();
            let plan = self.plan(&table);
            if table.lock.is_none() && (plan.needs_ca() || !plan.obsolete.is_empty()) {
                // All proxies see the work at once, and each should get its turn.
                sleep(Duration::from_millis(random() % 200)).await;
                let result = self.work_under_lock().await;
                errors.pause_after(result).await;
            } else if table.settings.revision == Revision(0) {
                self.table_change().await;
            } else {
                let _tick = timeout(TICK, self.table_change()).await;
            }
        }
    }

    async fn table_change(&mut self) {
        let changed = self.tables.changed().await;
        changed.expect("the follower runs as long as the orderer");
    }

    fn plan(&mut self, table: &Table) -> Plan {
        let Some(view) = self.node.view() else {
            return Plan::default();
        };
        let now = now();
        let settings = table.settings();
        let account = table.account().value;
        let mut plan = Plan {
            obsolete: obsolete_keys(table, &view, now),
            ..Plan::default()
        };
        let is_paused = account.failure.as_ref().is_some_and(|failure| {
            let delay = if failure.proxy == self.proxy {
                HEAD_START
            } else {
                0
            };
            now < failure.next_attempt + delay
        });
        if settings.domains.is_empty() || is_paused {
            return plan;
        }
        plan.has_registration = account.needs_registration(settings);

        let is_up = |proxy: &str| {
            let member = NodeName::new(proxy)
                .ok()
                .and_then(|name| view.member_by_name(&name));
            member.is_some_and(|member| is_running_proxy(member, &view))
        };
        let new_name = NameRecord::default();
        let mut orders = Vec::new();
        for name in table.demanded_names(is_up) {
            let record = table.names.get(name).map_or(&new_name, |one| &one.value);
            match record.due_job(&settings.directory, now) {
                None => {}
                Some(_) if why_not_ordered(name, &settings.domains).is_some() => {}
                Some(Job::CheckRenewal) => plan.names.push(name.clone()),
                Some(Job::Order) => orders.push(name),
            }
        }
        let mut former = std::mem::take(&mut self.waiting);
        if orders.is_empty() || account.thumbprint.is_none() {
            return plan;
        }
        let proxies = view
            .members()
            .filter(|member| is_running_proxy(member, &view));
        let demands: Vec<_> = proxies
            .map(|one| table.demands.get(one.name.as_str()))
            .collect();
        for name in orders {
            let responding = demands.iter().flatten().filter(|demand| {
                demand.thumbprint == account.thumbprint && demand.names.contains(name)
            });
            let responding = responding.count();
            if responding == 0 {
                continue;
            }
            let since = match former.remove(name) {
                Some((count, since)) if count >= responding => since,
                _ => Instant::now(),
            };
            self.waiting.insert(name.clone(), (responding, since));
            let wait = if responding == demands.len() {
                RELOAD_WAIT
            } else {
                PROXY_WAIT
            };
            if since.elapsed() >= wait {
                plan.names.push(name.clone());
            }
        }
        plan
    }

    async fn work_under_lock(&mut self) -> Result<(), ClientError> {
        let store = self.store.clone();
        let lock = store.lock(&self.proxy).await?;
        let result = tokio::select! {
            result = self.round(lock) => result,
            error = keep_lock(&store, lock) => return Err(error),
        };
        // Otherwise, it expires.
        let _ = store.delete(LOCK_KEY, Some(lock)).await;
        result
    }

    async fn round(&mut self, lock: Revision) -> Result<(), ClientError> {
        // A cache with this lock has all that the last holder has written.
        let current = self.tables.wait_for(|table| table.lock == Some(lock));
        let Ok(Ok(table)) = timeout(LOCK_TTL, async { current.await.map(|one| one.clone()) }).await
        else {
            return Ok(());
        };
        let plan = self.plan(&table);
        for (key, revision) in &plan.obsolete {
            self.store.delete(key, *revision).await?;
        }
        if plan.needs_ca()
            && let Some(session) = self.open_session(&table).await?
        {
            self.run_jobs(&session, table.settings.revision).await?;
        }
        Ok(())
    }

    /// `None` if the CA has failed. The account's record then says so.
    async fn open_session(&self, table: &Table) -> Result<Option<Session>, ClientError> {
        let settings = table.settings();
        let mut record = table.account();
        let before = record.value.clone();
        let account = match account::open(&self.store, settings, &mut record).await {
            Ok(account) => {
                record.value.failure = None;
                Some(account)
            }
            Err(AttemptError::Store(error)) => return Err(error),
            Err(AttemptError::Ca(fault)) => {
                tracing::warn!(%fault, "cannot use the account at the CA");
                let failure = Failure::after(before.failure.as_ref(), &fault, &self.proxy, now());
                record.value.failure = Some(failure);
                if fault.kind == FaultKind::UnknownAccount {
                    record.value.url = None;
                }
                None
            }
        };
        if record.value != before {
            let key = account_key(&settings.directory);
            self.store.update(&key, &mut record).await?;
        }
        Ok(account.map(|account| Session {
            store: self.store.clone(),
            account,
            directory: settings.directory.clone(),
            proxy: self.proxy.clone(),
        }))
    }

    /// Runs until no job is due, or the settings no longer have this revision.
    async fn run_jobs(&mut self, session: &Session, settings: Revision) -> Result<(), ClientError> {
        let mut jobs = JoinSet::new();
        let mut running = BTreeSet::new();
        loop {
            let table = self.tables.borrow().clone();
            if table.settings.revision != settings {
                return Ok(());
            }
            let plan = self.plan(&table);
            let next = plan.names.into_iter().find(|name| !running.contains(name));
            match next {
                Some(name) if !plan.has_registration && running.len() < CONCURRENT_JOBS => {
                    running.insert(name.clone());
                    let session = session.clone();
                    // Not supervised: this function passes its panic on.
                    jobs.spawn(async move { (session.work_on(&name).await, name) });
                }
                _ if running.is_empty() => return Ok(()),
                _ => {}
            }
            sleep(JOB_SPACING).await;
            while let Some(ended) = jobs.try_join_next() {
                let (result, name) = ended.expect("a job is not cancelled, and does not panic");
                running.remove(&name);
                match result {
                    // `hivemind acme retry` has changed the record. The next job continues.
                    Err(error) if error.is_conflict() => {}
                    result => result?,
                }
            }
        }
    }
}

/// Returns when the lock may be lost.
async fn keep_lock(store: &Store, lock: Revision) -> ClientError {
    loop {
        sleep(LOCK_TTL / 3).await;
        match timeout(LOCK_TTL / 2, store.renew_lock(lock)).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => return error,
            Err(_) => return ClientError::Unavailable,
        }
    }
}

fn is_running_proxy(member: &MemberInfo, view: &View) -> bool {
    member.performs("nginx") && view.is_reachable(member.node) && !view.has_failed(member.node)
}

/// Whether a host is a proxy, even if it is down.
pub(crate) fn is_proxy(name: &str, view: &View) -> bool {
    let name = NodeName::new(name).ok();
    let host = name.and_then(|name| view.cluster_state.host_by_name(&name));
    host.is_some_and(|host| host.performs("nginx"))
}

fn obsolete_keys(table: &Table, view: &View, now: u64) -> Vec<(String, Option<Revision>)> {
    let mut keys = Vec::new();
    for (name, record) in &table.names {
        let is_demanded = || table.demands.values().any(|one| one.names.contains(name));
        if record.value.is_obsolete(now) && !is_demanded() {
            keys.push((name_key(name), Some(record.revision)));
        }
    }
    // A proxy that has just joined writes its key again.
    if view.cluster_state.is_full() {
        let gone = table.demands.keys().filter(|proxy| !is_proxy(proxy, view));
        keys.extend(gone.map(|proxy| (proxy_key(proxy), None)));
    }
    keys
}
