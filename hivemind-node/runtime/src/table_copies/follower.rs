//! Starts a task for each cache, which keeps it up to date.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use hivemind_base::supervisor::{Backoff, TaskOwner as _};
use hivemind_client::internal::{NodeSide as _, Query, TableWatcher};
use hivemind_client::{ClientError, Records, RegionClient};
use hivemind_core::groups::AccessError;
use hivemind_core::ids::{ClusterId, GroupId};
use hivemind_core::machine::Phase;
use hivemind_core::problem::ProblemKind;
use hivemind_core::regions::{Record, Revision, SubjectFilter, TableCopy};
use hivemind_core::view::View;
use hivemind_core::wire::grants::{Grants, Right};
use hivemind_records::InstanceFilter;
use tokio::time::{Instant, sleep, timeout};

use super::fork_check::ForkCheck;
use super::registry_parts::may_read_instances;
use super::saver::Saver;
use super::stored_copies::StoredCopies;
use super::{
    Contact, CopyPrefixes, CopySettings, Entry, FollowerState, MAX_BYTES, TableCopies, TableId,
    database_thread, filter_for_voters, has_replica,
};
use crate::NodeHandle;
use crate::temporary_errors::is_temporary;

/// The time between attempts while no voter responds.
const RETRY_DELAY: Duration = Duration::from_secs(1);
/// The first attempts come sooner, because the roles of a node that starts wait for the cache.
const RETRIES: Backoff = Backoff::new(Duration::from_millis(50), RETRY_DELAY);
/// The time between attempts while the voters refuse a cache that the node needs.
const REFUSED_DELAY: Duration = Duration::from_secs(5);
/// A table that could not be copied, for example because it is too large, is tried again with the
/// first read after this time.
const RETRY_AFTER: Duration = Duration::from_secs(60);

impl TableCopies {
    /// Keeps the caches in this data directory, if there is one, and continues its caches. Call it
    /// before any client reads a table, and after [`TableCopies::keep_instances`].
    pub(crate) async fn load(
        &self,
        folder: Option<PathBuf>,
        cluster: ClusterId,
        settings: CopySettings,
        node: &NodeHandle,
    ) {
        self.settings.get_or_init(|| settings);
        if let Some(folder) = folder {
            let now = Instant::now();
            let budget = node.disk_budget.clone();
            let (stored, states) =
                database_thread::run(move || StoredCopies::open(&folder, budget, cluster, now))
                    .await;
            let mut entries = self.entries.lock();
            for (id, state) in states {
                let entry = entries.tables.entry(id.clone()).or_default();
                entry.copy = Some(state.copy);
                entry.group = Some(state.group);
                entry.read_parts = state.prefixes.registry_parts().unwrap_or_default();
                entry.prefixes = state.prefixes;
                entry.updated = state.updated;
                entry.notify();
            }
            self.tasks
                .spawn(Saver::new(self.clone(), stored).run_supervised(node.clone()));
        }
        let ids: Vec<TableId> = self.entries.lock().tables.keys().cloned().collect();
        for id in ids {
            self.doubt(node, &id.region);
            self.start_follower(id, node);
        }
    }

    /// Notes that a client reads a table, and starts to follow it.
    pub(crate) fn note_read(
        &self,
        node: &NodeHandle,
        view: &View,
        region: &Arc<str>,
        query: &Query,
    ) {
        let (Query::Newest { stream, .. } | Query::Records { stream, .. }) = query else {
            return;
        };
        if has_replica(view, region) {
            return;
        }
        let id = TableId::new(region, stream);
        let mut entries = self.entries.lock();
        entries.counter += 1;
        let counter = entries.counter;
        let is_new = !entries.tables.contains_key(&id);
        let entry = entries.tables.entry(id.clone()).or_default();
        entry.last_read = counter;
        let wants_more = entry.wants_parts(&id, view) && entry.read_parts.add(query);
        let is_due =
            matches!(entry.follower, FollowerState::Ended(at) if at.elapsed() >= RETRY_AFTER);
        drop(entries);
        if is_new || wants_more || is_due {
            self.start_follower(id, node);
        }
    }

    fn start_follower(&self, id: TableId, node: &NodeHandle) {
        let mut entries = self.entries.lock();
        entries.counter += 1;
        let number = entries.counter;
        let entry = entries.tables.entry(id.clone()).or_insert_with(|| Entry {
            last_read: number,
            ..Entry::default()
        });
        entry.follower = FollowerState::Runs(number);
        entries.evict(&id);
        drop(entries);
        // The cache has the permissions of the node. Readers with other permissions are checked one
        // by one.
        let client = node.region(&id.region).without_copies();
        let follower = Follower {
            copies: self.clone(),
            id,
            number,
            node: node.clone(),
            client,
            next_copy: None,
        };
        self.tasks.spawn(follower.run_supervised());
    }
}

/// The task that follows one table.
struct Follower {
    copies: TableCopies,
    id: TableId,
    /// Identifies the follower. It ends when the table has another one, or none.
    number: u64,
    node: NodeHandle,
    client: RegionClient,
    /// The next cache, until it has all keys.
    next_copy: Option<TableCopy>,
}

/// What a watcher asks for. If any of this changes, another one takes over.
#[derive(PartialEq, Eq)]
struct Subscription {
    group: GroupId,
    keys: CopyPrefixes,
    filter: SubjectFilter,
}

/// Why a follower ends.
enum End {
    /// The table has no cache any more, or the node stops.
    NotNeeded,
    /// The table does not exist.
    Missing,
    /// This node must not read the table, or has all its records already, or the table is larger
    /// than all caches may be.
    Impossible,
}

impl Follower {
    /// Follows the table until the cache is not needed any more.
    async fn run_supervised(mut self) {
        let node = self.node.clone();
        let copies = self.copies.clone();
        let id = self.id.clone();
        let number = self.number;
        let mut supervisor = node.supervisor(&format!(
            "copies the table {} of the region {}",
            id.table, id.region
        ));
        let not_needed = || async {
            let is_followed = copies.entries.lock().followed(&id, number).is_some();
            if is_followed {
                node.stopping().await;
            }
        };
        while supervisor.must_restart(self.run(&node), not_needed()).await {}
    }

    async fn run(&mut self, node: &NodeHandle) {
        loop {
            let end = tokio::select! {
                end = self.follow() => end,
                _ = node.stopped() => return,
            };
            let is_needed = !matches!(end, End::NotNeeded) && self.give_up();
            self.copies.unsaved.notify_one();
            if !is_needed {
                return;
            }
            let next_attempt = async {
                match end {
                    End::Missing => self.wait_for_table().await,
                    End::Impossible | End::NotNeeded => sleep(REFUSED_DELAY).await,
                }
            };
            tokio::select! {
                () = next_attempt => {}
                _ = node.stopped() => return,
            }
        }
    }

    /// Waits until the table exists. A table that this node may not read also seems to be missing
    /// at first.
    async fn wait_for_table(&self) {
        while self.is_kept() {
            let exists = self.client.wait_for_stream(&self.id.table).await;
            self.report(exists.as_ref().err());
            match exists {
                Ok(true) => return,
                Ok(false) => {}
                Err(error) if is_temporary(&error) => sleep(RETRY_DELAY).await,
                Err(_) => sleep(REFUSED_DELAY).await,
            }
        }
    }

    /// Removes the cache. Returns whether the node still needs one.
    fn give_up(&mut self) -> bool {
        self.next_copy = None;
        let mut entries = self.copies.entries.lock();
        let Some(entry) = entries.followed(&self.id, self.number) else {
            return false;
        };
        let is_needed = entry.subscriber.is_some();
        if !is_needed {
            entry.follower = FollowerState::Ended(Instant::now());
        }
        entry.listed_bytes = 0;
        if entry.copy.take().is_some() || is_needed {
            entry.notify();
        }
        is_needed
    }

    async fn follow(&mut self) -> End {
        let mut current: Option<(Subscription, TableWatcher)> = None;
        let mut retries = RETRIES;
        let mut forks = ForkCheck::new(&self.node, &self.id);
        if self.is_kept() {
            // An earlier query could only wait for its timeout.
            drop(
                timeout(
                    RETRY_DELAY,
                    self.node
                        .wait_for_status(|status| status.machine.phase == Phase::Member),
                )
                .await,
            );
        }
        loop {
            let Some(view) = self.node.wait_for_view(|_| true).await else {
                return End::NotNeeded;
            };
            if has_replica(&view, &self.id.region) && !self.is_kept() {
                return End::Impossible;
            }
            if self.is_kept() && !may_read_instances(&view) {
                let needed = "read global/registry/srv".parse().expect("a valid grant");
                self.show_refusal(Some(
                    AccessError::Host {
                        name: self.node.status().machine.name,
                        needed,
                    }
                    .to_string(),
                ));
                return End::Impossible;
            }
            let keys = self.copies.wanted_keys(&self.id, &view);
            if keys.registry_parts().is_none() && self.reads_only_paths(&view) {
                return End::Impossible;
            }
            let result = match crate::group_calls::group_of(&self.node, &self.id.region) {
                Ok(group) => {
                    let wanted = Subscription {
                        group,
                        filter: filter_for_voters(&keys),
                        keys,
                    };
                    let known = current.take().filter(|(known, _)| *known == wanted);
                    let watcher = known.map_or_else(
                        || self.start_watcher(&wanted, &view),
                        |(_, watcher)| watcher,
                    );
                    let (subscription, watcher) = current.insert((wanted, watcher));
                    let subscription = &*subscription;
                    watcher
                        .poll()
                        .await
                        .map(|records| (records, watcher.position(), subscription))
                }
                Err(error) => Err(error),
            };
            self.report(result.as_ref().err());
            let received = match result {
                Ok((records, position, subscription)) => {
                    match (&records, position) {
                        (Some(records), _) if records.has_gap => forks.reset(),
                        (None, Some(position)) => {
                            forks
                                .on_idle(&self.client, &subscription.filter, position)
                                .await
                        }
                        _ => {}
                    }
                    self.receive(records, position, subscription)
                }
                // The cache stays until the salvage. Without it, the roles would take the table for
                // empty.
                Err(error) if is_temporary(&error) || error.is_about_lost_records() => {
                    tracing::debug!(table = %self.id.table, %error, "cannot update a table cache; retrying");
                    forks.on_outage();
                    let contact = self
                        .copies
                        .entries
                        .lock()
                        .followed(&self.id, self.number)
                        .map(|entry| entry.contact = Contact::Lost);
                    self.copies.doubt(&self.node, &self.id.region);
                    sleep(retries.next_delay()).await;
                    contact.ok_or(End::NotNeeded)
                }
                Err(error) if error.is_missing_stream() => Err(End::Missing),
                Err(error) => {
                    tracing::debug!(table = %self.id.table, %error, "cannot cache a table");
                    Err(End::Impossible)
                }
            };
            if let Err(end) = received {
                return end;
            }
            self.copies.unsaved.notify_one();
        }
    }

    /// Shows a problem while the voters refuse a cache that the node needs.
    fn report(&self, error: Option<&ClientError>) {
        if !error.is_some_and(is_temporary) {
            self.show_refusal(
                error
                    .filter(|error| !error.is_missing_stream())
                    .map(ClientError::to_string),
            );
        }
    }

    fn show_refusal(&self, reason: Option<String>) {
        if !self.is_kept() {
            return;
        }
        let table = &self.id.table;
        let problem = reason
            .map(|reason| format!("the roles of this host get no registered services, because it cannot read the table {table}: {reason}"));
        self.node
            .set_problems_of(&format!("copy of {table}"), ProblemKind::Role, problem);
    }

    /// Whether the voters would send only some keys. Such a cache would give wrong responses to
    /// readers with more permissions.
    fn reads_only_paths(&self, view: &View) -> bool {
        let region = &*self.id.region;
        let table = self.id.table.as_str();
        let has_paths = |grants: &Grants| grants.paths(Right::Read, region, table).next().is_some();
        view.member(view.node).is_some_and(|own| {
            has_paths(&own.grants)
                && !view
                    .cluster_state
                    .allows(&own.grants, Right::Read, region, table)
        })
    }

    /// Whether the node needs the cache also if it is a voter.
    fn is_kept(&self) -> bool {
        self.copies
            .entries
            .lock()
            .followed(&self.id, self.number)
            .is_some_and(|entry| entry.subscriber.is_some())
    }

    /// Continues after the cache if it has these keys from this Raft group. Otherwise, lists all
    /// keys first. The cache serves meanwhile.
    fn start_watcher(&mut self, wanted: &Subscription, view: &View) -> TableWatcher {
        self.next_copy = None;
        let mut entries = self.copies.entries.lock();
        let entry = entries.followed(&self.id, self.number).filter(|entry| {
            // A cache from the disk may have writes that the voters have lost, and its revision
            // proves that only until they reach it again. A ship saves its link all the same.
            let is_trusted = entry.is_listed() || view.cluster_state.is_aboard(view.node);
            is_trusted && entry.group == Some(wanted.group) && entry.prefixes == wanted.keys
        });
        let position = entry.and_then(|entry| entry.copy.as_ref().map(TableCopy::revision));
        TableWatcher::with_filter(
            &self.client,
            self.id.table.clone(),
            wanted.filter.clone(),
            position,
        )
    }

    /// Adds records to the cache.
    fn receive(
        &mut self,
        received: Option<Records>,
        position: Option<Revision>,
        subscription: &Subscription,
    ) -> Result<(), End> {
        let instances = subscription
            .keys
            .filter()
            .and_then(|filter| InstanceFilter::of(&filter));
        let is_wanted = |record: &Record| {
            instances
                .as_ref()
                .is_none_or(|instances| instances.selects(record))
        };
        let now = self.node.wall_time();
        let received = received.unwrap_or_else(Records::none);
        if received.has_gap {
            self.next_copy = Some(TableCopy::new(self.id.table.clone()));
        }
        let mut entries = self.copies.entries.lock();
        entries.counter += 1;
        let counter = entries.counter;
        let entry = entries
            .followed(&self.id, self.number)
            .ok_or(End::NotNeeded)?;
        entry.contact = Contact::Answered(Instant::now());
        // On a ship, a wait also ends without news while the link is down.
        if received.has_gap
            || !received.records.is_empty()
            || !self.copies.silence.is_silent(&self.id.region)
        {
            entry.updated = now;
        }
        let mut has_changed = false;
        if let Some(mut copy) = self.next_copy.take() {
            for record in received.records.iter().filter(|record| is_wanted(record)) {
                copy.add(record);
            }
            if entry.is_limited() && copy.bytes() > MAX_BYTES {
                return Err(End::Impossible);
            }
            if received.has_more {
                entry.listed_bytes = copy.bytes();
                entry.notify_progress();
                self.next_copy = Some(copy);
                let has_capacity = !entry.is_limited() || entries.listed_bytes() <= MAX_BYTES;
                return if has_capacity {
                    Ok(())
                } else {
                    Err(End::Impossible)
                };
            }
            entry.copy = Some(copy);
            entry.group = Some(subscription.group);
            entry.prefixes = subscription.keys.clone();
            entry.list = counter;
            entry.listed_bytes = 0;
            has_changed = true;
        } else if let Some(copy) = &mut entry.copy {
            for record in &received.records {
                if is_wanted(record) {
                    has_changed |= copy.add(record);
                    entry.deletions += u64::from(record.is_deletion);
                    continue;
                }
                // A subscriber that catches up waits for the cache to pass this record.
                has_changed = true;
                if copy.get(&record.subject).is_some() {
                    copy.add(&Arc::new(Record {
                        body: Bytes::new(),
                        expires: None,
                        is_deletion: true,
                        ..Record::clone(record)
                    }));
                    entry.deletions += 1;
                }
            }
        }
        if let (Some(copy), Some(position)) = (&mut entry.copy, position) {
            copy.set_revision(position);
        }
        if has_changed {
            entry.notify();
        }
        let is_too_large = entry.is_limited() && entry.bytes() > MAX_BYTES;
        entries.evict(&self.id);
        if is_too_large {
            Err(End::Impossible)
        } else {
            Ok(())
        }
    }
}
