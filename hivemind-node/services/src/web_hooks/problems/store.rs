//! Keeps the ledger of a hook in the registry, and in a file what the registry has not accepted
//! yet.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use hivemind_client::internal::{Query, Requests as _};
use hivemind_client::{ClientError, Consistency, RegionClient};
use hivemind_core::regions::{NewRecord, Revision, Subject, SubjectFilter};
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use super::ledger::{self, Changes, Ledger};
use crate::cache_file;
use crate::web_hooks::hook::WebHook;
use crate::web_hooks::table;

/// A report waits at most this long for the region or the disk. Either may be the problem.
const STORE_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) struct LedgerStore {
    region: RegionClient,
    key: Subject,
    /// `None` if the node has no data directory.
    file: Option<PathBuf>,
    /// The content of the key, with the unshared changes.
    ledger: Ledger,
    /// The revision of the key. 0 if it does not exist.
    revision: Revision,
    /// The changes of this node that the key lacks.
    unshared: Changes,
}

impl LedgerStore {
    pub(super) async fn open(hook: &WebHook, region: RegionClient, folder: Option<&Path>) -> Self {
        let file = folder.map(|folder| folder.join(format!("reported-{}-1", hook.id())));
        let path = file.clone();
        // Without the file, the problems that still last are reported again.
        let read = spawn_blocking(move || cache_file::read_json::<Changes>(&path?));
        let unshared = read.await.ok().flatten().unwrap_or_default();
        let mut ledger = Ledger::new();
        ledger::apply(&mut ledger, &unshared);
        LedgerStore {
            region,
            key: hook.ledger_key(),
            file,
            ledger,
            revision: Revision(0),
            unshared,
        }
    }

    pub(super) fn ledger(&self) -> &Ledger {
        &self.ledger
    }

    pub(super) fn revision(&self) -> Revision {
        self.revision
    }

    /// Reads what other senders have saved. After a failure, the last known ledger stays.
    pub(super) async fn refresh(&mut self, consistency: Consistency) {
        let filter =
            SubjectFilter::new(self.key.as_str()).expect("the key of a hook is a valid filter");
        let query = Query::Newest {
            stream: table(),
            filter,
            prefix: String::new(),
            after: None,
            limit: 1,
        };
        let Some(mut page) =
            call_region("read the ledger", self.region.page(&query, consistency)).await
        else {
            return;
        };
        let record = page.records.pop();
        let revision = record
            .as_ref()
            .map_or(Revision(0), |record| record.revision);
        // The replica of a follower may lack the last write of this node.
        if revision == self.revision
            || (consistency == Consistency::Stale && page.through < self.revision)
        {
            return;
        }
        self.revision = revision;
        self.ledger = record
            .and_then(|record| serde_json::from_slice(&record.body).ok())
            .unwrap_or_default();
        ledger::apply(&mut self.ledger, &self.unshared);
    }

    /// Changes the ledger, and saves that as far as possible.
    pub(super) async fn change(&mut self, changes: Changes, has_quorum: bool) {
        if changes.is_empty() {
            return;
        }
        ledger::apply(&mut self.ledger, &changes);
        self.unshared.extend(changes);
        if has_quorum {
            self.share().await;
        }
        if !self.unshared.is_empty() {
            self.save_file().await;
        }
    }

    /// Changes the ledger only if the key accepts that now. Later, these changes could undo a
    /// report of another sender.
    pub(super) async fn try_change(&mut self, changes: &Changes) {
        let mut changed = self.ledger.clone();
        ledger::apply(&mut changed, changes);
        self.save_key(changed).await;
    }

    /// Tries to add the changes of this node to the key.
    pub(super) async fn share(&mut self) {
        if !self.unshared.is_empty() {
            self.save_key(self.ledger.clone()).await;
        }
    }

    /// That fails if another sender has changed the key since the last refresh.
    async fn save_key(&mut self, ledger: Ledger) {
        let body = serde_json::to_vec(&ledger).expect("its keys are strings");
        let record = NewRecord {
            expected: Some(self.revision),
            ..NewRecord::new(self.key.clone(), body.into())
        };
        let Some(written) =
            call_region("save the ledger", self.region.write(&table(), vec![record])).await
        else {
            return;
        };
        self.ledger = ledger;
        self.revision = written.first;
        self.unshared.clear();
        self.save_file().await;
    }

    async fn save_file(&self) {
        let Some(path) = self.file.clone() else {
            return;
        };
        let unshared = self.unshared.clone();
        let save = spawn_blocking(move || -> io::Result<()> {
            if unshared.is_empty() {
                return hivemind_base::atomic_file::remove(&path);
            }
            hivemind_base::atomic_file::replace(&path, &serde_json::to_vec(&unshared)?)
        });
        // The changes stay in memory. A disk that fails is reported separately, and must not stop
        // its own report.
        if let Ok(Ok(Err(error))) = timeout(STORE_TIMEOUT, save).await {
            tracing::debug!(%error, "cannot save which problems were reported");
        }
    }
}

/// Waits for a call to the region, at most for [`STORE_TIMEOUT`]. Logs the cause of a failure.
pub(super) async fn call_region<T>(
    action: &str,
    call: impl Future<Output = Result<T, ClientError>>,
) -> Option<T> {
    match timeout(STORE_TIMEOUT, call).await {
        Ok(Ok(output)) => return Some(output),
        Ok(Err(error)) => tracing::debug!(%error, "cannot {action} of a webhook"),
        Err(error) => tracing::debug!(%error, "cannot {action} of a webhook in time"),
    }
    None
}
