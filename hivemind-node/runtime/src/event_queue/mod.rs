//! The events that applications have queued on this host. Each region has an
//! [outbox](crate::outbox) for them, and a [sender].

mod credential_reports;
pub(crate) mod entry;
mod ids;
mod length_reports;
mod listing;
mod region_queue;
mod sender;
mod shares;
mod stalls;
mod store;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use std::{fs, io};

use hivemind_api::model::SetAsideEvent;
use hivemind_base::supervisor::TaskTracker;
use hivemind_client::internal::{NodeSide as _, QueueLength, QueuedBatch, QueuedEvent};
use hivemind_client::{ClientError, Refusal, RegionClient};
use hivemind_core::groups::AccessError;
use hivemind_core::keys::hash;
use hivemind_core::problem::ProblemKind;
use hivemind_core::regions::{NewRecord, StreamName};
use hivemind_core::wire::access::CredentialId;
use hivemind_core::wire::codec;
use hivemind_core::wire::region::RegionName;
use hivemind_records::access::AccessRules;
use hivemind_types::SmallMap;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::timeout;

use self::entry::{Caller, Entry, SealedCredential, SetAside};
use self::length_reports::{Reports, report_lengths};
pub use self::listing::Selection;
use self::region_queue::{Lengths, RegionQueue, total};
use self::sender::Sender;
use self::store::{Fate, NewEvents, Shortage, Store};
use crate::NodeHandle;
use crate::group_calls::group_of;
use crate::outbox::{FOLDER, QUEUE_FOLDER};

/// The default of the maximum size of the events for one region, in bytes.
pub(crate) const DEFAULT_MAX_BYTES: u64 = 256 << 20;
/// A host that leaves waits this long for the delivery of its events, and then for the report of
/// the rest.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(3);
const REPORT_TIMEOUT: Duration = Duration::from_secs(1);

/// What all handles of a node share.
#[derive(Debug, Default)]
pub(crate) struct Queues {
    /// Not set for a node without a data directory.
    storage: OnceLock<Storage>,
    regions: Mutex<SmallMap<Arc<str>, Arc<RegionQueue>>>,
    lengths: watch::Sender<Lengths>,
    /// The credentials whose secrets the queues have held since the start.
    credentials: watch::Sender<BTreeSet<CredentialId>>,
    reports: Reports,
    /// Whether new events are refused, because the host shuts down and may never return.
    is_closed: Arc<AtomicBool>,
    tasks: TaskTracker,
}

#[derive(Debug)]
struct Storage {
    folder: PathBuf,
    max_bytes: u64,
}

impl Queues {
    pub(crate) fn new(tasks: &TaskTracker) -> Self {
        Queues {
            tasks: tasks.clone(),
            ..Queues::default()
        }
    }
}

/// What to do with events that are set aside.
#[derive(Clone, Copy, Debug)]
pub enum Disposal<'a> {
    /// Queue them again, with the permissions of their callers.
    Retry,
    /// Queue them again, with the name and the permissions of this client.
    Adopt(&'a RegionClient),
    /// Delete them from the disk.
    Drop,
}

/// The queue of a node. [`RegionClient::queue`] adds events to it.
#[derive(Clone, Copy, Debug)]
pub struct EventQueue<'a> {
    node: &'a NodeHandle,
}

impl<'a> EventQueue<'a> {
    /// The queue of this node.
    pub fn of(node: &'a NodeHandle) -> Self {
        EventQueue { node }
    }

    /// Keeps the events in this data directory, and sends the stored ones. A predecessor is a
    /// former host with the same name.
    pub(crate) fn start(self, data_folder: &Path, max_bytes: u64, may_have_predecessor: bool) {
        let queues = &self.node.queues;
        let storage = queues.storage.get_or_init(|| Storage {
            folder: data_folder.join(FOLDER).join(QUEUE_FOLDER),
            max_bytes,
        });
        match fs::read_dir(&storage.folder) {
            Ok(entries) => {
                for region in entries
                    .flatten()
                    .filter_map(|entry| RegionName::new(entry.file_name().to_str()?).ok())
                {
                    self.queue_for(&region.as_str().into(), storage);
                }
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => {
                let problem = format!(
                    "cannot read the queued events in {}: {error}; repair that, and restart the daemon",
                    storage.folder.display()
                );
                self.node
                    .set_problems_of("queue", ProblemKind::Storage, Some(problem));
            }
        }
        // A host that has a queue replaces the report anyway.
        let may_inherit = may_have_predecessor && queues.regions.lock().is_empty();
        let state = (self.node.clone(), queues.lengths.subscribe(), may_inherit);
        queues.tasks.supervise(
            self.node,
            "reports the length of the queue",
            state,
            |(node, lengths, may_inherit)| Box::pin(report_lengths(node, lengths, *may_inherit)),
        );
    }

    fn queue_for(self, region: &Arc<str>, storage: &Storage) -> Arc<RegionQueue> {
        let NodeHandle {
            queues,
            problems,
            disk_budget,
            ..
        } = self.node;
        let mut regions = queues.regions.lock();
        Arc::clone(regions.entry(Arc::clone(region)).or_insert_with(|| {
            let folder = storage.folder.join(&**region);
            let queue = Arc::new(RegionQueue::new(
                Arc::clone(region),
                folder,
                disk_budget.clone(),
                queues.lengths.clone(),
                problems.clone(),
            ));
            let job = format!("writes the queued events of the region {region}");
            queues.tasks.supervise(
                self.node,
                &job,
                Sender::new(self.node, Arc::clone(&queue)),
                |sender| Box::pin(sender.run()),
            );
            queue
        }))
    }

    fn all_queues(self) -> Vec<Arc<RegionQueue>> {
        self.node.queues.regions.lock().values().cloned().collect()
    }

    /// See [`RegionClient::queue`].
    pub(crate) async fn add(
        self,
        client: &RegionClient,
        stream: &StreamName,
        records: &[NewRecord],
        key: Option<&str>,
    ) -> Result<(), ClientError> {
        let unusable = |reason: &str| ClientError::QueueUnusable {
            reason: reason.to_owned(),
        };
        let storage = self
            .node
            .queues
            .storage
            .get()
            .ok_or_else(|| unusable("the node has no data directory"))?;
        if !self.node.is_running() {
            return Err(unusable("the node has stopped"));
        }
        let events = self.checked_events(client, stream, records)?;
        let caller = self.caller_of(client)?;
        let digest = key.map(|key| {
            let credential = caller.credential.as_ref().map(|sealed| sealed.id);
            let request = codec::encode(&(key, credential, &caller.author, stream, records));
            u128::from_be_bytes(
                *hash(&[&request])
                    .0
                    .first_chunk()
                    .expect("a hash has 32 bytes"),
            )
        });
        let new = NewEvents {
            stream: stream.clone(),
            caller,
            digest,
            events,
        };
        let limit = storage.max_bytes;
        let is_closed = Arc::clone(&self.node.queues.is_closed);
        let add = move |store: &mut Store| {
            // The store is locked here, so no event follows the count of a closed queue.
            if is_closed.load(Ordering::SeqCst) {
                return Err(io::Error::other("the host is shutting down"));
            }
            store.add(new, limit)
        };
        let added = self.queue_for(client.region(), storage).run(add).await?;
        added.map_err(|shortage| match shortage {
            Shortage::Limit => ClientError::QueueFull { limit },
            Shortage::Disk => unusable(
                "its disk is almost full; free some space, or restore the link to the region",
            ),
        })
    }

    /// Refuses what the region would refuse, as far as this node knows.
    fn checked_events(
        self,
        client: &RegionClient,
        stream: &StreamName,
        records: &[NewRecord],
    ) -> Result<Vec<QueuedEvent>, ClientError> {
        let not_a_member = || ClientError::QueueUnusable {
            reason: "the node is not a member yet".to_owned(),
        };
        let view = self.node.view().ok_or_else(not_a_member)?;
        if let Err(
            error @ (ClientError::NoSuchRegion { .. }
            | ClientError::NoRecords { .. }
            | ClientError::OnOtherShip { .. }),
        ) = group_of(self.node, client.region())
        {
            return Err(error);
        }
        let now = self.node.wall_time();
        let mut rules = AccessRules::of(&view.cluster_state).for_region(client.region());
        rules.set_time(now);
        let mut batch = QueuedBatch::new(
            self.node.status().machine.name,
            stream.clone(),
            Arc::clone(client.author()),
            0,
        );
        for record in records {
            if record.expected.is_some() || record.lifetime_ms.is_some() || record.is_deletion {
                let reason =
                    "a queued event cannot have a condition or a TTL, or be a deletion".to_owned();
                return Err(Refusal::InvalidSubject {
                    text: record.subject.to_string(),
                    reason,
                }
                .into());
            }
            batch.events.push(QueuedEvent::new(
                record.subject.clone(),
                record.body.clone(),
                now,
            ));
        }
        batch.check(
            &rules
                .access(view.node, client.credential())
                .ok_or_else(not_a_member)?,
        )?;
        Ok(batch.events)
    }

    pub(crate) fn caller_of(self, client: &RegionClient) -> Result<Caller, ClientError> {
        let author = Arc::clone(client.author());
        let Some(secret) = client.credential() else {
            return Ok(Caller {
                author,
                credential: None,
            });
        };
        let id = self.node.view().and_then(|view| {
            Some(
                view.cluster_state
                    .credential_table()
                    .find_valid(&secret.hash(), self.node.wall_time())?
                    .id,
            )
        });
        let id = id.ok_or(Refusal::Denied(AccessError::UnknownCredential))?;
        self.node
            .queues
            .credentials
            .send_if_modified(|credentials| credentials.insert(id));
        Ok(Caller {
            author,
            credential: Some(SealedCredential::seal(
                id,
                secret,
                self.node.identity().keys(),
            )),
        })
    }

    /// The events for all regions. Just after the start, it lacks those whose files are still being
    /// checked.
    pub fn length(self) -> QueueLength {
        total(&self.node.queues.lengths.borrow())
    }

    /// Waits until the [length](Self::length) includes all stored events.
    async fn until_counted(self) {
        for queue in self.all_queues() {
            // Its length is known once it is open. Its sender reports an error.
            let _ = queue.run(|_| Ok(())).await;
        }
    }

    /// Refuses new events from now on. Returns how many wait.
    pub(crate) async fn close(self) -> u64 {
        self.node.queues.is_closed.store(true, Ordering::SeqCst);
        self.until_counted().await;
        self.length().waiting
    }

    /// Ends when each event is delivered or set aside.
    pub(crate) async fn until_none_waits(self) {
        let mut lengths = self.node.queues.lengths.subscribe();
        lengths
            .wait_for(|lengths| total(lengths).waiting == 0)
            .await
            .expect("the node has a sender of the channel");
    }

    /// Waits some seconds for the delivery of the events, because the host is about to leave.
    /// Returns how many remain.
    pub async fn flush(self) -> u64 {
        if self.all_queues().is_empty() {
            return 0;
        }
        self.until_counted().await;
        let _ = timeout(DELIVERY_TIMEOUT, self.until_none_waits()).await;
        let _ = timeout(
            REPORT_TIMEOUT,
            self.node.queues.reports.flush(self.length()),
        )
        .await;
        let length = self.length();
        length.waiting + length.set_aside
    }

    /// A page of the selected events that are set aside, without the first `skipped` ones. The page
    /// after the last one is empty.
    ///
    /// # Errors
    /// [`ClientError::QueueUnusable`].
    pub async fn set_aside(
        self,
        selection: &Selection,
        mut skipped: u64,
    ) -> Result<Vec<SetAsideEvent>, ClientError> {
        for queue in self.all_queues() {
            let region = Arc::clone(&queue.region);
            let selection = selection.clone();
            let page = queue
                .run(move |store| store.page(&region, selection, skipped))
                .await?;
            if !page.events.is_empty() {
                return Ok(page.events);
            }
            skipped = page.left_to_skip;
        }
        Ok(Vec::new())
    }

    /// Retries or drops the selected events, and returns their number. A damaged one can only be
    /// dropped.
    ///
    /// # Errors
    /// [`ClientError::QueueUnusable`].
    pub async fn dispose(
        self,
        selection: &Selection,
        disposal: Disposal<'_>,
    ) -> Result<u64, ClientError> {
        let drops = matches!(disposal, Disposal::Drop);
        let mut count = 0;
        for queue in self.all_queues() {
            let selection = selection.clone();
            let adopter = if let Disposal::Adopt(client) = disposal {
                Some(self.caller_of(client)?)
            } else {
                None
            };
            let decide = move |item: SetAside| match item {
                item if !selection.includes(&item) => Fate::Stays(item),
                _ if drops => Fate::Dropped,
                SetAside {
                    entry: Some(entry), ..
                } => Fate::Waits(Entry {
                    caller: adopter.clone().unwrap_or(entry.caller),
                    ..entry
                }),
                damaged => Fate::Stays(damaged),
            };
            count += queue.run(move |store| store.review(decide)).await?;
        }
        Ok(count)
    }
}
