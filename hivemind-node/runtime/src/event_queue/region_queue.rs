//! Shares the [`Store`] of a region between requests and its sender, and shows its state.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use hivemind_client::ClientError;
use hivemind_client::internal::QueueLength;
use hivemind_core::problem::ProblemKind;
use hivemind_storage::DiskBudget;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::task::spawn_blocking;

use super::store::{Shortage, Store};
use crate::problem_board::ProblemBoard;

/// The length of the queue for each region.
pub(super) type Lengths = BTreeMap<Arc<str>, QueueLength>;

pub(super) fn total(lengths: &Lengths) -> QueueLength {
    QueueLength::new(
        lengths.values().map(|length| length.waiting).sum(),
        lengths.values().map(|length| length.set_aside).sum(),
    )
}

#[derive(Debug)]
pub(super) struct RegionQueue {
    pub(super) region: Arc<str>,
    folder: PathBuf,
    budget: DiskBudget,
    state: Mutex<State>,
    lengths: watch::Sender<Lengths>,
    problems: ProblemBoard,
}

#[derive(Debug, Default)]
struct State {
    /// `None` before the first use, and after a panic.
    store: Option<Store>,
    is_closed: bool,
}

impl RegionQueue {
    pub(super) fn new(
        region: Arc<str>,
        folder: PathBuf,
        budget: DiskBudget,
        lengths: watch::Sender<Lengths>,
        problems: ProblemBoard,
    ) -> Self {
        RegionQueue {
            region,
            folder,
            budget,
            state: Mutex::default(),
            lengths,
            problems,
        }
    }

    /// Uses the store on another thread.
    pub(super) async fn run<T: Send + 'static>(
        self: &Arc<Self>,
        action: impl FnOnce(&mut Store) -> io::Result<T> + Send + 'static,
    ) -> Result<T, ClientError> {
        let queue = Arc::clone(self);
        let result = spawn_blocking(move || queue.with_store(action))
            .await
            .map_err(|_| ClientError::OutcomeUnknown)?;
        result.map_err(|error| ClientError::QueueUnusable {
            reason: format!("{}: {error}", self.folder.display()),
        })
    }

    fn with_store<T>(&self, action: impl FnOnce(&mut Store) -> io::Result<T>) -> io::Result<T> {
        let mut state = self.state.lock();
        if state.is_closed {
            return Err(io::Error::other("the node has stopped"));
        }
        let mut store = state
            .store
            .take()
            .map_or_else(|| Store::open(&self.folder, &self.budget), Ok)?;
        let result = action(&mut store);
        self.show(&store);
        state.store = Some(store);
        result
    }

    /// Waits for the present use, and refuses later ones. Then another node can open the directory.
    pub(super) async fn close(self: Arc<Self>) {
        let close = move || {
            *self.state.lock() = State {
                store: None,
                is_closed: true,
            }
        };
        // An error means that the runtime shuts down.
        let _ = spawn_blocking(close).await;
    }

    pub(super) async fn until_events_wait(&self) {
        let has_events = |lengths: &Lengths| {
            lengths
                .get(&self.region)
                .is_some_and(|length| length.waiting > 0)
        };
        self.lengths
            .subscribe()
            .wait_for(has_events)
            .await
            .expect("this queue has a sender of the channel");
    }

    fn show(&self, store: &Store) {
        let region = &self.region;
        let length = store.length();
        self.lengths
            .send_if_modified(|lengths| lengths.insert(Arc::clone(region), length) != Some(length));
        let mut problems = Vec::new();
        if length.set_aside > 0 {
            problems.push(format!(
                "queued events for the region {region} are set aside, because they were refused, are damaged or may be duplicates. On this host, \
                 `hivemind queue show` says why; remove the cause and run `hivemind queue retry`, or run `hivemind queue drop`"
            ));
        }
        if let Some(shortage) = store.shortage {
            let advice = match shortage {
                Shortage::Limit => "raise `max_queue_size` and restart the daemon".to_owned(),
                Shortage::Disk => {
                    format!("free some space on the disk with {}", self.folder.display())
                }
            };
            problems.push(format!(
                "the queue for the region {region} is full, and refuses events; restore the link to the region, or {advice}"
            ));
        }
        self.problems
            .set(ProblemKind::Region, &format!("queue {region}"), problems);
    }
}
