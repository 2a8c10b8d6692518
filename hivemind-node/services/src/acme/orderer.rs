//! Does what is due, on one proxy at a time.
//!
//! A proxy holds the lock only for a *round*, which ends when nothing is due. So if it cannot
//! reach the CA, the others can try.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use hivemind_client::{ClientError, Lost, Revision};
use hivemind_runtime::NodeHandle;
use hivemind_sections::why_not_ordered;
use hivemind_types::ids::NodeName;
use hivemind_types::view::View;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use crate::acme::account;
use crate::acme::lasting_error::LastingError;
use crate::acme::order::Session;
use crate::acme::proxies::{is_proxy, is_running_proxy};
use crate::acme::records::{AccountRecord, NameRecord};
use crate::acme::schedule::Job;
use crate::acme::store::{LOCK_TTL, Store};
use crate::acme::system::{now, random};
use crate::acme::table::{Table, name_key, proxy_key};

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

/// What is due. A directory stands for its CA.
#[derive(Default)]
struct Plan {
    /// The directories at which a former account is to be deactivated.
    deactivations: Vec<String>,
    /// The directories at which the account is to be registered or updated.
    registrations: BTreeSet<String>,
    /// The directory of each server name that has a job.
    names: BTreeMap<String, String>,
    /// The keys that nothing needs any more.
    obsolete: Vec<(String, Option<Revision>)>,
}

impl Plan {
    fn is_empty(&self) -> bool {
        self.deactivations.is_empty()
            && self.registrations.is_empty()
            && self.names.is_empty()
            && self.obsolete.is_empty()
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
            if table.lock.is_none() && !plan.is_empty() {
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
        let mut plan = Plan {
            obsolete: obsolete_keys(table, &view, now),
            ..Plan::default()
        };
        if settings.domains.is_empty() {
            return plan;
        }
        let key = table.shared_key();
        // A CA needs an account if a domain has it, or if it still renews a certificate.
        let mut is_needed: BTreeMap<&str, bool> = BTreeMap::new();
        for ca in settings.cas() {
            is_needed.insert(&ca.directory, settings.is_in_use(&ca.directory));
        }
        let is_up = |proxy: &str| {
            let member = NodeName::new(proxy)
                .ok()
                .and_then(|name| view.member_by_name(&name));
            member.is_some_and(|member| is_running_proxy(member, &view))
        };
        let new_name = NameRecord::default();
        let mut jobs = Vec::new();
        for name in table.demanded_names(is_up) {
            let record = table.names.get(name).map_or(&new_name, |one| &one.value);
            let directory = settings.directory_for(name, record);
            if let Some(job) = record.due_job(directory, now)
                && why_not_ordered(name, &settings.domains).is_none()
            {
                is_needed.insert(directory, true);
                jobs.push((name, directory, job));
            }
        }
        let mut usable = BTreeSet::new();
        for (directory, is_needed) in is_needed {
            let account = table.account(directory).value;
            if account.needs_deactivation(key, now) {
                plan.deactivations.push(directory.to_owned());
            }
            if !is_needed || self.is_paused(&account, now) {
                continue;
            }
            if account.needs_registration(settings, key) {
                plan.registrations.insert(directory.to_owned());
            } else {
                usable.insert(directory);
            }
        }
        let former = std::mem::take(&mut self.waiting);
        for (name, directory, job) in jobs {
            if usable.contains(directory)
                && (job == Job::CheckRenewal
                    || self.proxies_are_ready(name, former.get(name), table, &view))
            {
                plan.names.insert(name.clone(), directory.to_owned());
            }
        }
        plan
    }

    fn is_paused(&self, account: &AccountRecord, now: u64) -> bool {
        account.failure.as_ref().is_some_and(|failure| {
            let delay = if failure.proxy == self.proxy {
                HEAD_START
            } else {
                0
            };
            now < failure.next_attempt + delay
        })
    }

    /// Whether the order of a name has waited long enough for the proxies to respond to its
    /// challenge. `former` is its last entry in `waiting`.
    fn proxies_are_ready(
        &mut self,
        name: &String,
        former: Option<&(usize, Instant)>,
        table: &Table,
        view: &View,
    ) -> bool {
        let thumbprint = table.thumbprint();
        let mut running = 0;
        let mut responding = 0;
        for member in view
            .known_members()
            .filter(|one| is_running_proxy(one, view))
        {
            running += 1;
            if let Some(proxy) = table.proxies.get(member.name.as_str())
                && proxy.demand.thumbprint.as_ref() == thumbprint
                && proxy.demand.names.contains(name)
            {
                responding += 1;
            }
        }
        if responding == 0 {
            return false;
        }
        let since = match former {
            Some(&(count, since)) if count >= responding => since,
            _ => Instant::now(),
        };
        self.waiting.insert(name.clone(), (responding, since));
        let wait = if responding == running {
            RELOAD_WAIT
        } else {
            PROXY_WAIT
        };
        since.elapsed() >= wait
    }

    async fn work_under_lock(&mut self) -> Result<(), ClientError> {
        let (lock, renewals) = self.store.lock(&self.proxy).await?;
        let result = tokio::select! {
            result = self.round(lock) => result,
            lost = renewals.lost() => return Err(match lost {
                Lost::Refused(error) => error,
                _ => ClientError::Unavailable,
            }),
        };
        // Otherwise, it expires.
        let _ = renewals.end().await;
        result
    }

    async fn round(&mut self, lock: Revision) -> Result<(), ClientError> {
        // A cache with this lock has all that the last holder has written.
        let current = self.tables.wait_for(|table| table.lock == Some(lock));
        let Ok(Ok(mut table)) =
            timeout(LOCK_TTL, async { current.await.map(|one| one.clone()) }).await
        else {
            return Ok(());
        };
        let plan = self.plan(&table);
        for (key, revision) in &plan.obsolete {
            self.store.delete(key, *revision).await?;
        }
        for directory in &plan.deactivations {
            account::deactivate_former(&self.store, &mut table, directory, &self.proxy).await?;
        }
        let settings = Arc::new(table.settings().clone());
        let mut directories = plan.registrations;
        directories.extend(plan.names.into_values());
        let mut sessions = BTreeMap::new();
        for directory in directories {
            let opened = account::open(&self.store, &mut table, &directory, &self.proxy).await?;
            if let Some((account, key)) = opened {
                let session = Session {
                    node: self.node.clone(),
                    store: self.store.clone(),
                    tables: self.tables.clone(),
                    settings: Arc::clone(&settings),
                    account,
                    key,
                    directory: directory.clone(),
                    proxy: self.proxy.clone(),
                };
                sessions.insert(directory, session);
            }
        }
        self.run_jobs(&sessions, table.settings.revision).await
    }

    /// Runs until no job of these sessions is due, or the settings no longer have this revision.
    /// `sessions` are by directory.
    async fn run_jobs(
        &mut self,
        sessions: &BTreeMap<String, Session>,
        settings: Revision,
    ) -> Result<(), ClientError> {
        let mut jobs = JoinSet::new();
        let mut running = BTreeSet::new();
        loop {
            let table = self.tables.borrow().clone();
            if table.settings.revision != settings {
                return Ok(());
            }
            let plan = self.plan(&table);
            // The names without a session wait for the next round.
            let has_current_key = |one: &&Session| Some(&one.key) == table.shared_key();
            let next = plan.names.into_iter().find_map(|(name, directory)| {
                let session = sessions.get(&directory).filter(has_current_key)?;
                (!running.contains(&name)).then_some((name, session))
            });
            match next {
                Some((name, session)) if running.len() < CONCURRENT_JOBS => {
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

fn obsolete_keys(table: &Table, view: &View, now: u64) -> Vec<(String, Option<Revision>)> {
    let mut keys = Vec::new();
    for (name, record) in &table.names {
        let is_demanded = || (table.proxies.values()).any(|one| one.demand.names.contains(name));
        if record.value.is_obsolete(now) && !is_demanded() {
            keys.push((name_key(name), Some(record.revision)));
        }
    }
    // A proxy that has just joined writes its key again.
    if view.cluster_state.is_full() {
        let gone = table.proxies.keys().filter(|proxy| !is_proxy(proxy, view));
        keys.extend(gone.map(|proxy| (proxy_key(proxy), None)));
    }
    keys
}
