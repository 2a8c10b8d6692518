//! Holds two reports of the executor back, until the data that belongs to them has crossed the
//! link.
//!
//! | report | waits until | so |
//! |---|---|---|
//! | taken | the file of the run is here | a host fetches only for runs that it allows, and a restart meanwhile interrupts nothing |
//! | ended | the voters have the end of the output | the output of an ended command can be read without the link |
//!
//! The step that starts a command also waits, for a last check of the file. That may have been on
//! the disk for days.
//!
//! Voters retry each step, and the executor then repeats its report. So a held report may be lost
//! at any time.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use hivemind_client::ClientError;
use hivemind_client::internal::{Requests as _, requests, transfer_chunk};
use hivemind_core::wire::codec;
use hivemind_core::wire::region::RegionName;
use hivemind_core::wire::run::{End, Progress, RunId, RunReport, TargetResult, TargetState};
use hivemind_core::wire::run_order::{Order, OutputChunk, Step};
use hivemind_records::{ChunkSize, Piece};
use hivemind_types::bounded_map::BoundedMap;
use tokio::task::{JoinError, JoinSet};
use tokio::time::sleep;

use super::download::{self, DownloadError, has_link, is_retryable};
use super::local_files::LocalFile;
use crate::NodeHandle;
use crate::driver::ToExecutor;

/// The directory for the files, in the data directory.
const FOLDER: &str = "run-files";
/// The number of runs that are remembered. A region has fewer open ones.
const MAX_RUNS: usize = 1_024;
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// A message that may go on.
#[allow(clippy::large_enum_variant, reason = "it is passed on at once")]
pub(super) enum Released {
    ToVoters(RunReport),
    ToExecutor(ToExecutor),
}

/// The end of something that went on in the background.
enum Job {
    Fetched(Arc<LocalFile>),
    CheckDue(Arc<LocalFile>),
    Removed(Arc<LocalFile>, Option<DownloadError>),
    OutputSent(RunReport),
}

/// All runs are identified by their nonces.
pub(super) struct Transfers {
    node: NodeHandle,
    /// `None`: the node keeps nothing on disk, and its executor refuses to start a command.
    folder: Option<PathBuf>,
    /// The last step of each run that has a file, or keeps its output.
    orders: BoundedMap<u128, Order, MAX_RUNS>,
    /// The results for which the executor was asked for the output.
    results: BoundedMap<u128, RunReport, MAX_RUNS>,
    whole_files: BTreeSet<u128>,
    /// The runs whose files have passed the last check.
    started: BTreeSet<u128>,
    /// The runs whose output is on its way.
    sending: BTreeSet<u128>,
    jobs: JoinSet<Job>,
}

impl Transfers {
    /// Continues with the files in the data directory.
    pub(super) fn new(node: &NodeHandle, data_folder: Option<&Path>) -> Self {
        // The root service has another working directory.
        let folder = data_folder.and_then(|folder| std::path::absolute(folder.join(FOLDER)).ok());
        let files = folder
            .as_deref()
            .map(LocalFile::load_all)
            .unwrap_or_default();
        let mut transfers = Transfers {
            node: node.clone(),
            folder,
            orders: BoundedMap::default(),
            results: BoundedMap::default(),
            whole_files: BTreeSet::new(),
            started: BTreeSet::new(),
            sending: BTreeSet::new(),
            jobs: JoinSet::new(),
        };
        node.run_files.lock().clear();
        for file in files {
            transfers.fetch(Arc::new(file));
        }
        transfers
    }

    /// Notes a request of the machine, and returns what the executor gets now.
    pub(super) fn handle_request(&mut self, request: ToExecutor) -> Option<ToExecutor> {
        let ToExecutor::Order(order) = request else {
            return Some(request);
        };
        let signed = &order.run.request;
        if signed.spec.file.is_some() || signed.spec.keeps_output {
            self.orders.insert(signed.nonce, order.clone());
        }
        match (order.step, self.node.run_files.get(signed.nonce)) {
            // A step for a running command has the token 0.
            (Step::Start { token: 1.. }, Some(file)) if !self.started.contains(&file.nonce()) => {
                if self.whole_files.remove(&file.nonce()) {
                    file.starting.notify_one();
                }
                None
            }
            (Step::Start { .. }, Some(file)) => Some(ToExecutor::OrderWithFile(order, file.path())),
            _ => Some(ToExecutor::Order(order)),
        }
    }

    pub(super) fn handle_report(&mut self, report: RunReport) -> Option<Released> {
        let nonce = report.nonce;
        let Some(order) = self.orders.get(&nonce) else {
            return Some(Released::ToVoters(report));
        };
        let known_file = self.node.run_files.get(nonce);
        match &report.progress {
            Progress::Reached(TargetState::Taken { .. }) if !self.whole_files.contains(&nonce) => {
                if let Some(file) = self
                    .folder
                    .as_ref()
                    .and_then(|folder| LocalFile::new(folder, order.clone()))
                {
                    if known_file.is_none() {
                        self.fetch(Arc::new(file));
                    }
                    return None;
                }
            }
            Progress::Reached(TargetState::Ended(result)) => {
                if let Some(file) = known_file {
                    file.ended.notify_one();
                }
                let has_started = result.output.is_some() || result.end == End::Interrupted;
                if order.run.request.spec.keeps_output && has_started {
                    self.results.insert(nonce, report);
                    return Some(Released::ToExecutor(ToExecutor::ReadOutputEnd(nonce)));
                }
            }
            _ => {}
        }
        Some(Released::ToVoters(report))
    }

    /// Sends the end of the output that the executor has read.
    pub(super) fn handle_output(&mut self, nonce: u128, end: Option<OutputChunk>) {
        let Some(mut report) = self.results.get(&nonce).cloned() else {
            return;
        };
        if !self.sending.insert(nonce) {
            return;
        }
        let node = self.node.clone();
        // Not supervised: `next` passes a panic on to the supervisor.
        self.jobs.spawn(async move {
            if let Some(end) = end
                && let Err(error) = send_output(&node, report.id, &end).await
                && let Progress::Reached(TargetState::Ended(result)) = &mut report.progress
            {
                let separator = if result.reason.is_empty() { "" } else { "; " };
                let reason = format!(
                    "{}{separator}the voters have not kept the output: {error}",
                    result.reason
                );
                result.reason = TargetResult::new(result.end, reason).reason;
            }
            Job::OutputSent(report)
        });
    }

    fn fetch(&mut self, file: Arc<LocalFile>) {
        let node = self.node.clone();
        node.run_files
            .lock()
            .insert(file.nonce(), Arc::clone(&file));
        // Not supervised: `next` passes a panic on to the supervisor.
        self.jobs.spawn(async move {
            let failure = tokio::select! {
                fetched = download::fetch(&node, &file) => match fetched {
                    Ok(()) => return Job::Fetched(Arc::clone(&file)),
                    Err(error) => Some(error),
                },
                () = download::until_unneeded(&node, &file) => None,
            };
            file.remove().await;
            Job::Removed(file, failure)
        });
    }

    /// Waits for the next message that a transfer releases. `None` if there are no transfers.
    /// Cancel safe.
    pub(super) async fn next(&mut self) -> Option<Released> {
        loop {
            let released = match self
                .jobs
                .join_next()
                .await?
                .map_err(JoinError::try_into_panic)
            {
                Ok(job) => self.finish(job),
                Err(Ok(panic)) => std::panic::resume_unwind(panic),
                // The runtime shuts down.
                Err(Err(_cancelled)) => None,
            };
            if released.is_some() {
                return released;
            }
        }
    }

    fn finish(&mut self, job: Job) -> Option<Released> {
        match job {
            Job::Fetched(file) => {
                let nonce = file.nonce();
                let node = self.node.clone();
                let path = file.path();
                self.whole_files.insert(nonce);
                // Not supervised: `next` passes a panic on to the supervisor.
                self.jobs.spawn(async move {
                    tokio::select! {
                        () = download::keep(&node, &file) => {}
                        () = file.starting.notified() => return Job::CheckDue(Arc::clone(&file)),
                    }
                    file.remove().await;
                    Job::Removed(file, None)
                });
                let order = self.orders.get(&nonce)?.clone();
                match order.step {
                    // The executor decides again, because it may have restarted, or have other
                    // settings by now.
                    Step::Offer => Some(Released::ToExecutor(ToExecutor::Order(order))),
                    Step::Start { .. } => {
                        self.started.insert(nonce);
                        Some(Released::ToExecutor(ToExecutor::OrderWithFile(order, path)))
                    }
                    Step::Stop { .. } => None,
                }
            }
            Job::CheckDue(file) => {
                self.fetch(file);
                None
            }
            Job::Removed(file, failure) => {
                let nonce = file.nonce();
                self.whole_files.remove(&nonce);
                self.started.remove(&nonce);
                self.node.run_files.lock().remove(&nonce);
                Some(Released::ToVoters(RunReport {
                    id: file.offer.id,
                    nonce,
                    progress: Progress::declined(failure?.to_string()),
                }))
            }
            Job::OutputSent(report) => {
                self.sending.remove(&report.nonce);
                Some(Released::ToVoters(report))
            }
        }
    }
}

/// Goes on through outages of the link.
async fn send_output(node: &NodeHandle, id: RunId, end: &OutputChunk) -> Result<(), ClientError> {
    let region = node.region(RegionName::GLOBAL);
    let host = node.status().machine.name;
    let whole = Bytes::from(codec::encode(end));
    let mut size = ChunkSize::default();
    let mut confirmed = 0;
    while confirmed < whole.len() as u64 {
        node.wait_for_view(has_link).await;
        let chunk = Piece::of(&whole, confirmed, size.bytes());
        let bytes = chunk.bytes.len() as u64;
        match transfer_chunk(
            &mut size,
            bytes,
            region.propose(requests::KeepOutput {
                id,
                host: host.clone(),
                piece: chunk,
            }),
        )
        .await
        {
            Ok(length) => confirmed = length,
            Err(error) if is_retryable(&error) => {
                tracing::debug!(%error, "cannot send the output of a run; retrying");
                sleep(RETRY_DELAY).await;
            }
            Err(error) => return Err(error),
        }
    }
    Ok(())
}
