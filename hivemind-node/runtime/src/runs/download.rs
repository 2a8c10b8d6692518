//! Fetches the file of a run, and finds out how long this host must keep it.
//!
//! On a ship, one target at a time has the *turn* to fetch from the voters. The others copy each
//! chunk from it, so any of them can continue. A host first claims the turn, and then asks the
//! others once more. Of two that claim it together, at least one sees the other and gives way. A
//! failed request ends the turn, so a host with a broken link holds up no other.

use std::future::pending;
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use hivemind_base::supervisor::Backoff;
use hivemind_client::internal::{Requests as _, requests};
use hivemind_client::{ClientError, Consistency};
use hivemind_core::ids::NodeName;
use hivemind_core::view::View;
use hivemind_core::wire::region::RegionName;
use hivemind_records::ChunkSize;
use thiserror::Error;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use super::file_sharing::{FilePeers, Share};
use super::local_files::LocalFile;
use crate::NodeHandle;
use crate::pipeline::{Pipeline, max_chunk_size};

/// The pause while another host fetches, or the link is down. It is random, so that two hosts do
/// not give way to each other for ever.
const PAUSES: Backoff =
    Backoff::new(Duration::from_millis(500), Duration::from_millis(500)).with_jitter(50, 150);
/// After this time, a host with the turn asks the others again. One with more of the file may have
/// returned.
const TURN_TIME: Duration = Duration::from_secs(30);
/// The pauses between the reports of progress. A long download has a slow link, on which their
/// bytes count.
const REPORTS: Backoff = Backoff::new(Duration::from_secs(3), Duration::from_secs(20));
/// The pauses between the checks whether the file is still needed. A target that is down can
/// keep a run open for weeks.
const CHECKS: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(300));
/// A disk that damages a file more often would only use up the link.
const MAX_ATTEMPTS: usize = 3;

/// Why a host refuses a run with a file.
#[derive(Debug, Error)]
pub(super) enum DownloadError {
    #[error(
        "this host lacks disk space for the file, which needs twice its size; free space on the \
         disk of its data directory"
    )]
    DiskFull,
    #[error("this host cannot store the file: {0}")]
    Disk(io::Error),
    #[error(
        "the file was damaged on this host each time that it was fetched; check the disk of its \
         data directory"
    )]
    Damaged,
    #[error("this host cannot fetch the file: {0}")]
    Refused(ClientError),
}

impl From<io::Error> for DownloadError {
    fn from(error: io::Error) -> Self {
        if error.kind() == io::ErrorKind::StorageFull {
            DownloadError::DiskFull
        } else {
            DownloadError::Disk(error)
        }
    }
}

/// Whether a request can reach the voters. Others would only add to what a ship offers to its dead
/// link.
pub(super) fn has_link(view: &View) -> bool {
    !view.cluster_state.is_aboard(view.node) || view.home_voter_of(view.node).is_some()
}

/// Whether a request is worth retrying. A ship can get an offer before it learns of the feature.
pub(super) fn is_retryable(error: &ClientError) -> bool {
    error.is_temporary() || *error == ClientError::Unsupported
}

/// Returns when the file has its signed length, and is as it has arrived. The executor checks the
/// signed hash.
pub(super) async fn fetch(node: &NodeHandle, file: &Arc<LocalFile>) -> Result<(), DownloadError> {
    let (length, lengths) = watch::channel(file.check(node.disk_budget.clone()).await?);
    let mut download = Download {
        node,
        file,
        length,
        size: ChunkSize::default(),
    };
    tokio::select! {
        result = download.run() => result,
        () = report_progress(node, file, lengths) => unreachable!("the download has the sender"),
    }
}

struct Download<'a> {
    node: &'a NodeHandle,
    file: &'a Arc<LocalFile>,
    length: watch::Sender<u64>,
    size: ChunkSize,
}

impl Download<'_> {
    fn length(&self) -> u64 {
        *self.length.borrow()
    }

    fn missing(&self) -> u64 {
        self.file.signed.bytes().saturating_sub(self.length())
    }

    async fn run(&mut self) -> Result<(), DownloadError> {
        let mut attempts = 0;
        while self.missing() > 0 {
            if attempts == MAX_ATTEMPTS {
                return Err(DownloadError::Damaged);
            }
            attempts += 1;
            self.fetch_rest().await?;
            self.length
                .send_replace(self.file.check(self.node.disk_budget.clone()).await?);
        }
        Ok(())
    }

    async fn fetch_rest(&mut self) -> Result<(), DownloadError> {
        let mut peers = FilePeers::default();
        while self.missing() > 0 {
            let share = peers.ask(self.node, self.file, self.length()).await;
            let wants_turn =
                share == Share::Nothing && self.node.view().is_some_and(|view| has_link(&view));
            let had_claimed = self.file.has_turn.swap(wants_turn, Ordering::SeqCst);
            if let Share::Piece(bytes) = share {
                self.append(bytes).await?;
            } else if !wants_turn {
                // This host gets the turn only after a failure. Its requests may then pile up
                // before a dead link, so they must be small.
                self.size.failed();
                sleep(PAUSES.delay_after(1)).await;
            } else if had_claimed {
                self.take_turn().await?;
            }
        }
        // If this copy is damaged later, the others must not wait for it.
        self.file.has_turn.store(false, Ordering::SeqCst);
        Ok(())
    }

    async fn take_turn(&mut self) -> Result<(), DownloadError> {
        let start = Instant::now();
        let id = self.file.offer.id;
        let region = self.node.region(RegionName::GLOBAL);
        let read = |offset: u64, max: u64| {
            region.read(
                requests::ReadRunFile { id, offset, max },
                Consistency::Stale,
            )
        };
        let mut chunks = Pipeline::new(
            self.length()..self.file.signed.bytes(),
            max_chunk_size(self.node),
        );
        loop {
            if start.elapsed() >= TURN_TIME {
                chunks.drain();
            }
            match chunks.next(&mut self.size, &read).await {
                // After a short chunk, the next one would leave a hole.
                Ok(Some((range, bytes))) if range.start == self.length() => {
                    self.append(bytes).await?
                }
                Ok(_) => break,
                Err(error) if is_retryable(&error) => {
                    tracing::debug!(%error, "cannot fetch the file of a run; retrying");
                    self.file.has_turn.store(false, Ordering::SeqCst);
                    sleep(PAUSES.delay_after(1)).await;
                    break;
                }
                Err(error) => return Err(DownloadError::Refused(error)),
            }
        }
        Ok(())
    }

    async fn append(&self, bytes: Bytes) -> io::Result<()> {
        let end = self.length() + bytes.len() as u64;
        self.file
            .append(self.length(), bytes, self.node.disk_budget.clone())
            .await?;
        self.length.send_replace(end);
        Ok(())
    }
}

async fn report_progress(node: &NodeHandle, file: &LocalFile, mut lengths: watch::Receiver<u64>) {
    let mut pauses = REPORTS;
    while lengths.changed().await.is_ok() {
        sleep(pauses.next_delay()).await;
        let bytes = *lengths.borrow_and_update();
        report(node, file, bytes).await;
    }
}

async fn report(node: &NodeHandle, file: &LocalFile, bytes: u64) {
    node.wait_for_view(has_link).await;
    let report = requests::ReportReceived {
        id: file.offer.id,
        host: node.status().machine.name,
        bytes,
    };
    // It is only for people, and no decision depends on it.
    let _ = node.region(RegionName::GLOBAL).propose(report).await;
}

/// Returns when no host needs this whole file any more.
pub(super) async fn keep(node: &NodeHandle, file: &LocalFile) {
    let report_end = async {
        // Most commands have ended by then, and need no report.
        sleep(REPORTS.delay_after(1)).await;
        report(node, file, file.signed.bytes()).await;
        pending::<()>().await;
    };
    tokio::select! {
        () = report_end => {}
        () = until_unneeded(node, file) => {}
    }
}

/// Returns when the run has ended on this host and its ship, or has expired. After that, no host
/// starts its command.
pub(super) async fn until_unneeded(node: &NodeHandle, file: &LocalFile) {
    let mut pauses = CHECKS;
    loop {
        if timeout(pauses.next_delay(), file.ended.notified())
            .await
            .is_ok()
        {
            pauses.reset();
        } else if !is_needed(node, file).await {
            return;
        }
    }
}

/// Waits for the next contact, because a long pause could miss each short one.
async fn is_needed(node: &NodeHandle, file: &LocalFile) -> bool {
    let region = node.region(RegionName::GLOBAL);
    while node.wall_time() <= file.offer.run.request.expires() {
        if let Some(view) = node.view().filter(|view| has_link(view)) {
            let mut hosts = hosts_aboard(&view);
            hosts.push(node.status().machine.name);
            // A voter that lags would not know the run.
            match region
                .read(
                    requests::IsRunOpen {
                        id: file.offer.id,
                        hosts,
                    },
                    Consistency::Latest,
                )
                .await
            {
                Err(error) if is_retryable(&error) => {}
                answer => return answer != Ok(false),
            }
        }
        sleep(CHECKS.delay_after(1)).await;
    }
    false
}

/// The other hosts of this ship, whether they run or not.
fn hosts_aboard(view: &View) -> Vec<NodeName> {
    if !view.cluster_state.is_aboard(view.node) {
        return Vec::new();
    }
    let absent = view
        .cluster_state
        .absent_hosts()
        .values()
        .map(|host| &*host.member);
    let others = view
        .known_members()
        .chain(absent)
        .filter(|host| host.site() == view.site() && host.node != view.node);
    others.map(|host| host.name.clone()).collect()
}
