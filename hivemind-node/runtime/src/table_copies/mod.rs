//! Caches of tables on nodes that are not voters of their region. If no voter responds, the node
//! serves local reads with them.
//!
//! The first read of a table starts a [follower], which lists all keys and then receives each
//! change. The caches are also on disk, so that they survive a restart. Their number and size are
//! limited: the table that was not read for the longest time goes first. Caches that the node
//! itself needs do not count: only the size of their region limits them.

mod database;
mod database_thread;
mod follower;
mod fork_check;
mod prefixes;
mod registry_parts;
mod saver;
mod silence;
mod stored_copies;

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use hivemind_base::supervisor::TaskTracker;
use hivemind_client::internal::{Page, Query, Reply, answer_from_copy};
use hivemind_client::{ClientError, Refusal};
use hivemind_core::ids::GroupId;
use hivemind_core::regions::{ReadStart, Revision, StreamName, SubjectFilter, TableCopy};
use hivemind_core::time::Timestamp;
use hivemind_core::view::View;
use hivemind_core::wire::access::PresentedSecret;
use hivemind_core::wire::region::RegionName;
use hivemind_sections::RemoteServices;
use hivemind_types::SmallMap;
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, timeout_at};

pub use self::prefixes::{CopyPrefixes, CopyPrefixesError};
use self::registry_parts::RegistryParts;
use self::silence::Silence;
use self::stored_copies::{CopyState, CopyStates};
use crate::NodeHandle;

/// The maximum number of tables that clients read.
const MAX_TABLES: usize = 32;
/// The maximum size of their caches together, in bytes. The lists of keys that are not complete yet
/// have the same limit.
const MAX_BYTES: u64 = 64 << 20;
/// A cache that got no response from a voter for this time is stale. Voters respond every two
/// seconds if nothing changes.
const STALE_AFTER: Duration = Duration::from_secs(8);
/// A query waits this long for a change of a cache, as it would on a voter.
const MAX_WAIT: Duration = Duration::from_secs(2);
/// A read without a response for this time makes the node check whether the voters are
/// [silent](silence).
const DOUBT_AFTER: Duration = Duration::from_millis(100);

/// Identifies a table.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct TableId {
    region: Arc<str>,
    table: StreamName,
}

impl TableId {
    fn new(region: &Arc<str>, table: &StreamName) -> Self {
        TableId {
            region: Arc::clone(region),
            table: table.clone(),
        }
    }

    fn registry() -> Self {
        TableId {
            region: RegionName::GLOBAL.into(),
            table: StreamName::new(hivemind_api::registry::TABLE).expect("a valid name"),
        }
    }

    fn is_registry(&self) -> bool {
        *self.region == *RegionName::GLOBAL && self.table.as_str() == hivemind_api::registry::TABLE
    }
}

/// The settings that limit the caches of a node.
#[derive(Debug)]
pub(crate) struct CopySettings {
    pub(crate) prefixes: CopyPrefixes,
    pub(crate) remote_services: RemoteServices,
}

/// All caches of a node. Clones share them.
#[derive(Clone, Debug, Default)]
pub(crate) struct TableCopies {
    entries: Arc<Mutex<Entries>>,
    /// Wakes the [saver], if the node has a data directory.
    unsaved: Arc<Notify>,
    settings: Arc<OnceLock<CopySettings>>,
    pub(crate) silence: Silence,
    tasks: TaskTracker,
}

#[derive(Debug, Default)]
struct Entries {
    tables: SmallMap<TableId, Entry>,
    /// Counts the reads, followers and lists, to order them.
    counter: u64,
}

#[derive(Debug, Default)]
struct Entry {
    /// `None` until all keys were listed, or if the table cannot be copied.
    copy: Option<TableCopy>,
    /// The Raft group from which the cache is. A region that was created again has another one.
    group: Option<GroupId>,
    /// The keys that the cache has. After a change of the setting, they differ from it until all
    /// keys are listed again.
    prefixes: CopyPrefixes,
    /// What clients have read, if the table is the registry.
    read_parts: RegistryParts,
    /// See [`CopyState::list`].
    list: u64,
    /// See [`CopyState::deletions`].
    deletions: u64,
    /// The size of the next cache in bytes, until it has all keys.
    listed_bytes: u64,
    contact: Contact,
    /// The last time at which a voter responded, by the clock of this node.
    updated: Timestamp,
    last_read: u64,
    follower: FollowerState,
    /// Gets each new state of a table that the node itself needs. Such a cache stays as long as the
    /// node runs, also on voters.
    subscriber: Option<watch::Sender<KeptTable>>,
    /// Wakes the queries that wait for a change of the cache.
    changed: watch::Sender<()>,
}

/// What a node has of a table that it [keeps](TableCopies::keep_instances).
#[derive(Clone, Debug)]
pub(crate) enum KeptTable {
    /// It has no cache yet. Each page of the first list sends this again.
    Awaited,
    /// All keys, from the disk or from a voter.
    Copied(Box<TableCopy>),
    /// The table does not exist, or this node must not read it.
    Absent,
}

/// The connection of a cache to the voters.
#[derive(Clone, Copy, Debug, Default)]
enum Contact {
    /// No voter has responded since the start.
    #[default]
    None,
    /// The last response.
    Answered(Instant),
    /// The last request had no response.
    Lost,
}

#[derive(Clone, Copy, Debug)]
enum FollowerState {
    /// The number of the follower.
    Runs(u64),
    /// The table could not be copied at this time.
    Ended(Instant),
}

impl Default for FollowerState {
    fn default() -> Self {
        FollowerState::Runs(0)
    }
}

/// A response from a cache.
pub(crate) struct CopiedAnswer {
    pub(crate) answer: Result<Reply, Refusal>,
    /// The response is as old as this. `None`: the cache is up to date, apart from changes that are
    /// on their way.
    pub(crate) stale_since: Option<Timestamp>,
}

/// The state of a node's cache of a table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CopyStatus {
    /// The region that has the original.
    pub region: Arc<str>,
    /// The name of the table in that region.
    pub table: StreamName,
    /// The cache includes all changes up to this revision.
    pub revision: Revision,
    /// The number of keys.
    pub keys: usize,
    /// The size of the records in bytes.
    pub bytes: u64,
    /// The last time at which a voter responded, if that was too long ago. `None`: the cache is up
    /// to date.
    pub stale_since: Option<Timestamp>,
}

impl Entry {
    fn stale_since(&self) -> Option<Timestamp> {
        let is_current =
            matches!(self.contact, Contact::Answered(at) if at.elapsed() < STALE_AFTER);
        (!is_current).then_some(self.updated)
    }

    /// Tells the subscriber and the waiting queries that the cache has changed.
    fn notify(&self) {
        self.changed.send_replace(());
        if let Some(subscriber) = &self.subscriber {
            subscriber.send_replace(
                self.copy
                    .clone()
                    .map(Box::new)
                    .map_or(KeptTable::Absent, KeptTable::Copied),
            );
        }
    }

    /// Tells a subscriber that waits for its first cache that the list advances.
    fn notify_progress(&self) {
        if let Some(subscriber) = &self.subscriber {
            subscriber.send_if_modified(|table| matches!(table, KeptTable::Awaited));
        }
    }

    /// Whether the node wants only [some parts](registry_parts) of this table.
    fn wants_parts(&self, id: &TableId, view: &View) -> bool {
        id.is_registry() && (self.subscriber.is_some() || view.cluster_state.is_aboard(view.node))
    }

    /// Whether this process has listed the keys. Otherwise, a cache is from the disk.
    fn is_listed(&self) -> bool {
        self.list > 0
    }

    /// Whether the limits apply to this cache.
    fn is_limited(&self) -> bool {
        self.subscriber.is_none()
    }

    fn bytes(&self) -> u64 {
        self.copy.as_ref().map_or(0, TableCopy::bytes)
    }
}

impl TableCopies {
    /// A node without caches. `tasks` counts the tasks that follow tables.
    pub(crate) fn new(tasks: &TaskTracker) -> Self {
        TableCopies {
            tasks: tasks.clone(),
            ..TableCopies::default()
        }
    }

    /// Caches the instances in the registry as long as the node runs, beginning with
    /// [`TableCopies::load`]. Returns each new state.
    pub(crate) fn keep_instances(&self) -> watch::Receiver<KeptTable> {
        let id = TableId::registry();
        let mut entries = self.entries.lock();
        let entry = entries.tables.entry(id).or_default();
        let subscriber = entry
            .subscriber
            .get_or_insert_with(|| watch::Sender::new(KeptTable::Awaited));
        subscriber.subscribe()
    }

    /// The keys of a table that the setting allows. It does not apply to the registry.
    fn prefixes_for(&self, table: &StreamName) -> CopyPrefixes {
        match self.settings.get() {
            Some(settings) if table.as_str() != hivemind_api::registry::TABLE => {
                settings.prefixes.clone()
            }
            _ => CopyPrefixes::default(),
        }
    }

    /// The keys of a table that the node wants now.
    fn wanted_keys(&self, id: &TableId, view: &View) -> CopyPrefixes {
        let entries = self.entries.lock();
        let Some(entry) = entries
            .tables
            .get(id)
            .filter(|entry| entry.wants_parts(id, view))
        else {
            return self.prefixes_for(&id.table);
        };
        let mut parts = entry.read_parts.clone();
        if entry.subscriber.is_some() {
            parts.add_instances();
        }
        let remote = self
            .settings
            .get()
            .map(|settings| settings.remote_services.clone())
            .unwrap_or_default();
        CopyPrefixes::of_registry(parts.filters(&remote, view))
    }

    /// Selects the changes that the cache of the registry gets.
    pub(crate) fn registry_filter(&self, view: &View) -> SubjectFilter {
        filter_for_voters(&self.wanted_keys(&TableId::registry(), view))
    }

    /// The cache of the registry, with the keys that it has.
    pub(crate) fn registry(&self) -> Option<TableCopy> {
        self.entries
            .lock()
            .tables
            .get(&TableId::registry())?
            .copy
            .clone()
    }

    /// Checks whether the voters of the registry are silent, also without a cache.
    pub(crate) fn doubt_registry(&self, node: &NodeHandle) {
        self.silence
            .doubt(node, &TableId::registry().region, &self.tasks);
    }

    pub(crate) fn has_copy(&self, region: &Arc<str>, table: &StreamName) -> bool {
        self.entries
            .lock()
            .tables
            .get(&TableId::new(region, table))
            .is_some_and(|entry| entry.copy.is_some())
    }

    /// The error for a query that no voter responds to, if the cache of its table leaves out some
    /// of its keys.
    pub(crate) fn refusal(&self, region: &Arc<str>, query: &Query) -> Option<ClientError> {
        let (Query::Newest { stream, .. } | Query::Records { stream, .. }) = query else {
            return None;
        };
        let id = TableId::new(region, stream);
        let copied = self
            .entries
            .lock()
            .tables
            .get(&id)
            .filter(|entry| entry.copy.is_some())?
            .prefixes
            .clone();
        let prefixes = [self.prefixes_for(stream), copied]
            .into_iter()
            .find(|prefixes| !prefixes.covers(query, true))?;
        if id.is_registry() {
            return Some(ClientError::Unavailable);
        }
        Some(ClientError::NotCopied {
            prefixes: prefixes.to_string(),
        })
    }

    /// Ends when no voter of the region responds. A read waits for it beside its response. Without
    /// a cache of a table, it never ends.
    pub(crate) async fn until_silent(&self, node: &NodeHandle, region: &Arc<str>) {
        if !self.silence.is_silent(region) {
            sleep(DOUBT_AFTER).await;
            self.doubt(node, region);
            self.silence.until_silent(region).await;
        }
    }

    /// Checks whether the voters are silent, if caches could serve in their place.
    fn doubt(&self, node: &NodeHandle, region: &Arc<str>) {
        let has_copies = self
            .entries
            .lock()
            .tables
            .iter()
            .any(|(id, entry)| id.region == *region && entry.copy.is_some());
        if has_copies && !node.view().is_some_and(|view| has_replica(&view, region)) {
            self.silence.doubt(node, region, &self.tasks);
        }
    }

    fn stale_since(&self, id: &TableId, entry: &Entry) -> Option<Timestamp> {
        if self.silence.is_silent(&id.region) {
            Some(entry.updated)
        } else {
            entry.stale_since()
        }
    }

    /// Serves a query from a cache. `is_last_resort`: no voter has responded to it. Otherwise the
    /// result is `None` if it is not known yet whether the cache is up to date.
    pub(crate) fn answer(
        &self,
        query: &Query,
        region: &Arc<str>,
        view: &View,
        credential: Option<&PresentedSecret>,
        is_last_resort: bool,
    ) -> Option<CopiedAnswer> {
        let (Query::Newest { stream, .. } | Query::Records { stream, .. }) = query else {
            return None;
        };
        let id = TableId::new(region, stream);
        let (copy, stale_since) = {
            let entries = self.entries.lock();
            let entry = entries.tables.get(&id)?;
            let stale_since = self.stale_since(&id, entry);
            let is_offline = is_last_resort || stale_since.is_some();
            if !entry.prefixes.covers(query, is_offline)
                || !self.prefixes_for(stream).covers(query, is_offline)
            {
                return None;
            }
            let is_usable = stale_since.is_none() || matches!(entry.contact, Contact::Lost);
            if !is_last_resort && (!is_usable || has_replica(view, region)) {
                return None;
            }
            (entry.copy.clone()?, stale_since)
        };
        let answer = answer_from_copy(&copy, query, (region, view), credential, is_last_resort)?;
        // This node may not know yet what was allowed just now.
        let is_refused = answer.is_err();
        (is_last_resort || !is_refused).then_some(CopiedAnswer {
            answer,
            stale_since,
        })
    }

    /// Serves a query that waits for records from a cache that is up to date. So the voters send
    /// each change only once, however many clients of this host watch it. `None`: a voter must
    /// respond.
    pub(crate) async fn wait_for_records(
        &self,
        query: &Query,
        region: &Arc<str>,
        view: impl Fn() -> Option<Arc<View>>,
        credential: Option<&PresentedSecret>,
    ) -> Option<Reply> {
        let Query::Records {
            stream,
            filter,
            from: from @ ReadStart::After(_),
            limit,
            wait: true,
        } = query
        else {
            return None;
        };
        let id = TableId::new(region, stream);
        let mut changed = self.entries.lock().tables.get(&id)?.changed.subscribe();
        let mut from = *from;
        let deadline = Instant::now() + MAX_WAIT;
        loop {
            let query = Query::Records {
                stream: stream.clone(),
                filter: filter.clone(),
                from,
                limit: *limit,
                wait: false,
            };
            let copied = self
                .answer(&query, region, &*view()?, credential, false)
                .filter(|copied| copied.stale_since.is_none())?;
            match copied.answer.ok()? {
                Reply::Page(Page {
                    ref records,
                    through,
                    ..
                }) if records.is_empty() && Instant::now() < deadline => {
                    from = ReadStart::After(through);
                }
                answer => return Some(answer),
            }
            // After the timeout, the permissions and the cache are checked once more.
            timeout_at(deadline, changed.changed())
                .await
                .unwrap_or(Ok(()))
                .ok()?;
        }
    }

    /// The state of all caches.
    pub(crate) fn statuses(&self) -> Vec<CopyStatus> {
        let entries = self.entries.lock();
        let status = |(id, entry): (&TableId, &Entry)| {
            let copy = entry.copy.as_ref()?;
            Some(CopyStatus {
                region: Arc::clone(&id.region),
                table: id.table.clone(),
                revision: copy.revision(),
                keys: copy.len(),
                bytes: copy.bytes(),
                stale_since: self.stale_since(id, entry),
            })
        };
        entries.tables.iter().filter_map(status).collect()
    }
}

impl Entries {
    /// All caches as they are now.
    fn states(&self) -> CopyStates {
        let state = |(id, entry): (&TableId, &Entry)| {
            Some((
                id.clone(),
                CopyState {
                    copy: entry.copy.clone()?,
                    group: entry.group?,
                    prefixes: entry.prefixes.clone(),
                    updated: entry.updated,
                    list: entry.list,
                    deletions: entry.deletions,
                },
            ))
        };
        self.tables.iter().filter_map(state).collect()
    }

    /// The size of the incomplete lists to which the limits apply.
    fn listed_bytes(&self) -> u64 {
        self.tables
            .values()
            .filter(|entry| entry.is_limited())
            .map(|entry| entry.listed_bytes)
            .sum()
    }

    /// Removes caches until the limits are met, but not the one of `current`. Tables without a
    /// cache have a limit of their own, so that reads of missing tables do not displace caches.
    fn evict(&mut self, current: &TableId) {
        loop {
            let limited = || self.tables.values().filter(|entry| entry.is_limited());
            let copies = limited().filter(|entry| entry.copy.is_some()).count();
            let evicts_copy =
                copies > MAX_TABLES || limited().map(Entry::bytes).sum::<u64>() > MAX_BYTES;
            if !evicts_copy && limited().count() - copies <= MAX_TABLES {
                break;
            }
            let others = self
                .tables
                .iter()
                .filter(|(id, entry)| *id != current && entry.is_limited());
            let others = others.filter(|(_, entry)| entry.copy.is_some() == evicts_copy);
            let Some(oldest) = others
                .min_by_key(|(_, entry)| entry.last_read)
                .map(|(id, _)| id.clone())
            else {
                break;
            };
            self.tables.remove(&oldest);
        }
    }

    /// The entry of a table, if this follower still follows it.
    fn followed(&mut self, id: &TableId, follower: u64) -> Option<&mut Entry> {
        self.tables.get_mut(id).filter(
            |entry| matches!(entry.follower, FollowerState::Runs(number) if number == follower),
        )
    }
}

/// The filter with which the voters send these keys.
fn filter_for_voters(keys: &CopyPrefixes) -> SubjectFilter {
    keys.filter().expect("the length was checked")
}

/// Whether the node has all records of a region, because it is a voter or about to become one.
fn has_replica(view: &View, region: &str) -> bool {
    if region == RegionName::GLOBAL {
        return view.cluster_state.raft_members().contains_key(&view.node);
    }
    let found = RegionName::new(region)
        .ok()
        .and_then(|name| view.cluster_state.region(&name));
    found.is_some_and(|(_, region)| region.has_member(view.node))
}
