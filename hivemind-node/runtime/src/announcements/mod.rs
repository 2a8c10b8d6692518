//! Lets applications register instances on their own host while its site is partitioned.
//!
//! Such an *announcement* is data of the host: it goes into a [section] of its config, which needs
//! no quorum, and which only this host can sign. When the link returns, the [committer] writes it
//! to the registry. The host also remembers what the quorum has taken through it, because no cache
//! of the registry sees a renewal. So only this host can tell its site that such an entry has
//! expired.

mod committer;
mod cut_off;
mod maintenance;
mod own_entries;
pub(crate) mod section;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use hivemind_api::model::ApiErrorKind;
use hivemind_api::registry::Entry;
use hivemind_base::supervisor::TaskTracker;
use hivemind_client::internal::{BoxFuture, NodeSide as _, check_instance_owner, rejection};
use hivemind_client::{ClientError, Refusal, RegionClient};
use hivemind_core::keys::hash;
use hivemind_core::regions::{NewRecord, Record, Revision, Subject, SubjectFilter};
use hivemind_core::view::View;
use hivemind_core::wire::grants::Right;
use hivemind_core::wire::region::RegionName;
use hivemind_records::access::AccessRules;
use hivemind_records::check_registry_key;
use tokio::sync::{RwLock, watch};
use tokio::time::timeout;

use self::cut_off::{can_be_cut_off, is_cut_off, until_cut_off};
use self::maintenance::Maintenance;
use self::own_entries::{CapacityExceeded, OwnEntries, OwnEntry};
use self::section::Notice;
use crate::NodeHandle;
use crate::event_queue::EventQueue;

/// An announcement has a *tag* in place of a revision. No region reaches these numbers.
const TAGS: std::ops::Range<u64> = (1 << 62)..(1 << 62) + (1 << 48);
/// A request that has found no quorum waits this long for the result of a probe.
const PROBE_TIME: Duration = Duration::from_secs(3);

/// What all handles of a node share.
#[derive(Debug, Default)]
pub(crate) struct SharedAnnouncements {
    entries: watch::Sender<OwnEntries>,
    saved: watch::Sender<Saved>,
    /// Wakes the readers that wait for a change.
    published: watch::Sender<()>,
    /// Requests share it, and a commit has it alone. Otherwise an announcement could overwrite a
    /// later request.
    turns: RwLock<()>,
}

/// The last attempt to save and publish the entries.
#[derive(Clone, Copy, Debug, Default)]
struct Saved {
    version: u64,
    has_failed: bool,
}

impl SharedAnnouncements {
    fn change<T>(&self, change: impl FnOnce(&mut OwnEntries) -> T) -> T {
        let mut result = None;
        self.entries.send_if_modified(|own| {
            let before = own.version();
            result = Some(change(own));
            own.version() != before
        });
        result.expect("the channel calls the function")
    }
}

/// The announcements of a node.
#[derive(Clone, Copy, Debug)]
pub struct Announcements<'a> {
    node: &'a NodeHandle,
}

impl<'a> Announcements<'a> {
    /// Those of this node.
    pub fn of(node: &'a NodeHandle) -> Self {
        Announcements { node }
    }

    /// Whether this is the tag of an announcement, and not a revision of the registry.
    pub fn is_tag(revision: Revision) -> bool {
        TAGS.contains(&revision.0)
    }

    /// Continues with the announcements in this data directory.
    pub(crate) fn start(self, folder: Option<&Path>, tasks: &TaskTracker) {
        let state = (self.node.clone(), Maintenance::load(self.node, folder));
        tasks.supervise(
            self.node,
            "keeps announced instances",
            state,
            |(node, maintenance)| {
                Box::pin(async move {
                    tokio::select! {
                        () = maintenance.run() => {}
                        () = committer::commit_announcements(node) => {}
                        _ = node.stopped() => {}
                    }
                })
            },
        );
    }

    /// Whether the host has a site .
    pub fn are_possible(self) -> bool {
        self.node.view().is_some_and(|view| view.site().is_some())
    }

    /// Whether a read of the registry can find nothing but the entries of this host.
    pub fn are_all_that_is_known(self) -> bool {
        self.are_possible() && is_cut_off(self.node) && self.node.table_copies.registry().is_none()
    }

    /// Writes or deletes an instance: by `with_quorum`, or else as an announcement. Returns its
    /// revision or [tag](Self::is_tag).
    ///
    /// # Errors
    /// The error of `with_quorum`, or why the host refuses the announcement.
    pub async fn change(
        self,
        client: &RegionClient,
        record: &NewRecord,
        with_quorum: BoxFuture<'_, Result<Revision, ClientError>>,
    ) -> Result<Revision, ClientError> {
        if !self.are_possible() {
            return with_quorum.await;
        }
        let shared = &self.node.announcements;
        let view = self.node.view().ok_or(ClientError::Unavailable)?;
        let entry = Entry::from_body(&record.body);
        let public = record
            .lifetime_ms
            .and(entry.as_ref())
            .and_then(|entry| section::public_form(&record.subject, entry, &view));
        let known = shared
            .entries
            .borrow()
            .all()
            .get(&record.subject)
            .filter(|known| !known.is_refused())
            .cloned();
        let is_announceable = match (&known, record.expected) {
            // The voters know neither a tag nor an entry that waits.
            (Some(known), Some(expected))
                if record.is_deletion && expected == tag_of(&known.body) =>
            {
                return self.announce(client, record, None).await;
            }
            (Some(known), None) if record.is_deletion && known.is_waiting() => {
                return self.announce(client, record, None).await;
            }
            (_, Some(_)) => false,
            (_, None) if record.is_deletion => known.is_some(),
            (_, None) => {
                public.is_some() && entry.is_some_and(|entry| entry.master() != Some(true))
            }
        };

        let committed = async {
            let _turn = shared.turns.read().await;
            let revision = with_quorum.await?;
            self.note_commit(client, record, public.clone(), revision);
            Ok::<Revision, ClientError>(revision)
        };
        if !is_announceable || !can_be_cut_off(self.node) {
            return committed.await;
        }
        let result = tokio::select! {
            biased;
            () = until_cut_off(self.node) => None,
            result = committed => Some(result),
        };
        match result {
            None => {}
            Some(Err(error @ (ClientError::Unavailable | ClientError::OutcomeUnknown))) => {
                cut_off::doubt(self.node);
                timeout(PROBE_TIME, until_cut_off(self.node))
                    .await
                    .map_err(|_| error)?;
            }
            Some(result) => return result,
        }
        self.announce(client, record, public).await
    }

    fn new_entry(
        self,
        client: &RegionClient,
        record: &NewRecord,
        public: String,
        revision: Option<Revision>,
    ) -> OwnEntry {
        let lifetime_ms = record
            .lifetime_ms
            .expect("only an entry with a TTL has a public form");
        OwnEntry {
            body: record.body.clone(),
            notice: Notice {
                entry: Some(public),
                author: client.author().to_string(),
                revision,
            },
            time: self.node.wall_time(),
            lifetime_ms,
            end_ms: uptime_ms(self.node).saturating_add(lifetime_ms),
            caller: None,
            is_published: revision.is_none(),
            is_registered: revision.is_some(),
            failure: None,
        }
    }

    fn note_commit(
        self,
        client: &RegionClient,
        record: &NewRecord,
        public: Option<String>,
        revision: Revision,
    ) {
        let key = &record.subject;
        let entry = public.map(|public| self.new_entry(client, record, public, Some(revision)));
        self.node.announcements.change(|own| {
            if record.is_deletion {
                own.delete(key, None, uptime_ms(self.node));
            } else if entry.is_none_or(|entry| own.put(key, entry).is_err()) {
                own.forget(key);
            }
        });
    }

    /// Refuses what the voters would refuse, as far as this node knows. Without a public form, the
    /// record is a deletion.
    async fn announce(
        self,
        client: &RegionClient,
        record: &NewRecord,
        public: Option<String>,
    ) -> Result<Revision, ClientError> {
        let shared = &self.node.announcements;
        let key = &record.subject;
        let view = self.node.view().ok_or(ClientError::Unavailable)?;
        self.check_right(client, Right::Write, key, &view)?;
        let caller = Some(EventQueue::of(self.node).caller_of(client)?);
        if let Some(public) = public {
            let former = self
                .node
                .table_copies
                .registry()
                .and_then(|copy| copy.get(key).cloned());
            check_instance_owner(former.as_deref(), &view)?;
            let entry = OwnEntry {
                caller,
                is_registered: former.is_some(),
                ..self.new_entry(client, record, public, None)
            };
            shared.change(|own| own.put(key, entry)).map_err(|CapacityExceeded| {
                let detail = "the site is partitioned, and this host has no capacity for the announcement; make it smaller, or delete other instances";
                rejection(ApiErrorKind::Conflict, detail.to_owned())
            })?;
        } else {
            shared.change(|own| own.delete(key, caller, uptime_ms(self.node)));
        }

        let version = shared.entries.borrow().version();
        let mut saved = shared.saved.subscribe();
        let is_saved = async {
            saved
                .wait_for(|saved| saved.version >= version)
                .await
                .is_ok_and(|saved| !saved.has_failed)
        };
        let is_saved = tokio::select! {
            is_saved = is_saved => is_saved,
            _ = self.node.stopped() => false,
        };
        // After a failure, the keeper reports the cause, and goes on trying.
        if is_saved {
            Ok(tag_of(&record.body))
        } else {
            Err(ClientError::OutcomeUnknown)
        }
    }

    fn check_right(
        self,
        client: &RegionClient,
        right: Right,
        key: &Subject,
        view: &View,
    ) -> Result<(), ClientError> {
        let mut rules = AccessRules::of(&view.cluster_state).for_region(RegionName::GLOBAL);
        rules.set_time(self.node.wall_time());
        let access = rules
            .access(view.node, client.credential())
            .ok_or(ClientError::Unavailable)?;
        Ok(check_registry_key(&access, right, key.as_str()).map_err(Refusal::Denied)?)
    }

    /// Adds what this host knows better to the sorted records of a list, which is complete up to
    /// `through`. Returns whether it knows any such entry, even if it has ended.
    pub fn amend(
        self,
        client: &RegionClient,
        filter: &SubjectFilter,
        records: &mut Vec<Arc<Record>>,
        through: Revision,
    ) -> bool {
        let Some(view) = self.node.view() else {
            return false;
        };
        let Some(host) = view.member(view.node) else {
            return false;
        };
        let mut is_amended = false;
        for (key, entry) in self.node.announcements.entries.borrow().all() {
            let is_news = !entry.is_refused() && entry.notice.is_newer_than(through);
            let has_ended = entry.has_ended() && entry.is_published;
            if !(is_news || has_ended)
                || !filter.matches(key, '/')
                || self.check_right(client, Right::Read, key, &view).is_err()
            {
                continue;
            }
            is_amended = true;
            if has_ended {
                records.retain(|record| {
                    record.subject != *key || !entry.notice.hides(record, &host.name)
                });
            } else if !entry.has_ended() {
                records.retain(|record| record.subject != *key);
                let index = records.partition_point(|record| record.subject < *key);
                records.insert(index, Arc::new(record_of(key, entry)));
            }
        }
        is_amended
    }

    /// Ends with the next change after this call.
    pub fn changed(self) -> BoxFuture<'static, ()> {
        let mut published = self.node.announcements.published.subscribe();
        Box::pin(async move { published.changed().await.unwrap_or_default() })
    }
}

fn record_of(key: &Subject, entry: &OwnEntry) -> Record {
    Record {
        revision: entry.notice.revision.unwrap_or_else(|| tag_of(&entry.body)),
        subject: key.clone(),
        body: entry.body.clone(),
        author: entry.notice.author.as_str().into(),
        time: entry.time,
        expires: None,
        is_deletion: false,
    }
}

/// Like a revision, it stays the same if an entry is only renewed.
fn tag_of(body: &[u8]) -> Revision {
    Revision(TAGS.start + hash(&[body]).prefix() % (TAGS.end - TAGS.start))
}

/// TTLs count by it, because the clock of a ship is often set when its link returns.
fn uptime_ms(node: &NodeHandle) -> u64 {
    u64::try_from(node.uptime().as_millis()).unwrap_or(u64::MAX)
}
