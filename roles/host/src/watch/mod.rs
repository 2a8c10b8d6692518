//! Watches a directory of host files and reports each change within a fraction of a second.
//!
//! inotify reports that a file changed, but not its final state. So after each burst of events the
//! directory is listed, and files that may have changed are read. This treats renames, editor
//! backups and replaced symbolic links alike. The directories that symbolic links lead through are
//! watched too. A periodic scan finds what inotify cannot report. If inotify is not available,
//! because a limit of the system is reached, the scan runs more often and finds everything.

mod pending_changes;
pub(crate) mod scan;
mod supplied;
mod symlinks;

use std::collections::VecDeque;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use notify::{ErrorKind, RecommendedWatcher, RecursiveMode, Watcher};
use thiserror::Error;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::{JoinHandle, spawn_blocking};
use tokio::time::{Instant, sleep_until, timeout_at};

use self::pending_changes::{PendingChanges, Saved, SharedPendingChanges};
use self::scan::{FilesToRead, Scan, Scanner};
use self::symlinks::Symlinks;
use crate::file::{FileProblem, HostFileError, HostFileRules};
use crate::folder_change::FolderUpdate;
use crate::host_set::HostSet;
use crate::merged_files::MergedHost;

/// A burst of events ends when there is no event for this long …
const QUIET_TIME: Duration = Duration::from_millis(20);
/// … or for this long after a single file was saved, …
const QUIET_TIME_AFTER_SAVING: Duration = Duration::from_millis(4);
/// … or after this time.
const MAX_BURST: Duration = Duration::from_millis(100);
/// How often the directory is scanned without an event.
const SCAN_INTERVAL: Duration = Duration::from_secs(5);
/// How often the directory is scanned while inotify is not available.
const SCAN_INTERVAL_WITHOUT_INOTIFY: Duration = Duration::from_secs(1);
/// Capacity of the channel for changes. If it is full, the directory is not scanned until the
/// receiver catches up.
const CHANGES_CAPACITY: usize = 16;

/// Why a directory cannot be watched.
#[derive(Debug, Error)]
pub enum WatchError {
    /// The directory cannot be listed.
    #[error("cannot read the directory {}; create it, or make it readable", folder.display())]
    Folder {
        /// The path of the directory.
        folder: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
    /// inotify is not available. The directory is scanned instead, so changes are noticed later.
    #[error(
        "scanning the directory {} every second, because inotify is not available: {reason}; \
         raise the system's limits fs.inotify.max_user_instances and fs.inotify.max_user_watches",
        folder.display()
    )]
    NoInotify {
        /// The path of the directory.
        folder: PathBuf,
        /// The error of the watcher.
        reason: String,
    },
}

/// A watched directory. Watching ends when this is dropped or [stopped](Self::stop).
#[derive(Debug)]
pub struct FolderWatch {
    changes: mpsc::Receiver<FolderUpdate>,
    inotify_error: watch::Receiver<Option<String>>,
    /// Changes that arrived during a [`call`](Self::call).
    received: VecDeque<FolderUpdate>,
    calls: mpsc::Sender<HostCall>,
    task: JoinHandle<()>,
}

/// A request to the task that merges the files.
struct HostCall {
    function: Box<dyn FnOnce(&mut MergedHost) -> FolderUpdate + Send>,
    /// Dropped when the change is sent.
    _done: oneshot::Sender<()>,
}

impl FolderWatch {
    /// Watches a directory in which each file describes one host. Also returns the hosts that are
    /// there now. Must be called in a tokio runtime with time enabled.
    ///
    /// An invalid file is not an error here: it is reported in [`FolderUpdate::errors`].
    ///
    /// # Errors
    /// The directory cannot be read. Nothing was started.
    pub async fn start_updates(
        folder: &Path,
        rules: HostFileRules,
    ) -> Result<(FolderWatch, FolderUpdate), WatchError> {
        Self::start_with(folder, Hosts::Separate(HostSet::new(rules))).await
    }

    /// Like [`start_updates`](Self::start_updates), but all files together describe one host.
    ///
    /// # Errors
    /// The path of the directory is not valid.
    pub async fn start_host(
        folder: &Path,
        host: MergedHost,
    ) -> Result<(FolderWatch, FolderUpdate), WatchError> {
        Self::start_with(folder, Hosts::Merged(host)).await
    }

    async fn start_with(
        folder: &Path,
        hosts: Hosts,
    ) -> Result<(FolderWatch, FolderUpdate), WatchError> {
        let folder_error = |source| WatchError::Folder {
            folder: folder.to_owned(),
            source,
        };
        let folder = std::path::absolute(folder).map_err(folder_error)?;
        // One host keeps its last content until the directory exists again.
        let must_exist = matches!(hosts, Hosts::Separate(_));
        if must_exist {
            std::fs::read_dir(&folder).map_err(folder_error)?;
        }
        let pending = SharedPendingChanges::default();
        let (errors, inotify_error) = watch::channel(None);
        let mut watched = WatchedFolder {
            path: folder.clone(),
            pending,
            watcher: None,
            inotify_error: errors,
            is_unreadable: false,
        };
        let mut reader = HostReader {
            scanner: Scanner::new(folder.clone()),
            hosts,
        };
        // The watch starts before the first scan, so that no change is missed between the two.
        watched.renew_watch();
        watched.watch_symlink_targets(false).await;
        let first;
        (reader, first) = reader.read(FilesToRead::All).await;
        let first = match first {
            Err(error) if must_exist => return Err(folder_error(error)),
            first => watched.change_to_send(first).unwrap_or_default(),
        };
        let (sender, changes) = mpsc::channel(CHANGES_CAPACITY);
        let (calls_in, calls) = mpsc::channel(CHANGES_CAPACITY);
        // Not supervised here: if it fails, `next_update` says so, and the role starts a new watch.
        let task = tokio::spawn(run(watched, reader, sender, calls));
        Ok((
            FolderWatch {
                changes,
                inotify_error,
                received: VecDeque::new(),
                calls: calls_in,
                task,
            },
            first,
        ))
    }

    /// Waits for the next change, which is never empty. Returns `None` only if the watching task
    /// failed. Cancel safe.
    pub async fn next_update(&mut self) -> Option<FolderUpdate> {
        match self.received.pop_front() {
            Some(update) => Some(update),
            None => self.changes.recv().await,
        }
    }

    /// The next change, if there is one now.
    pub(crate) fn ready_update(&mut self) -> Option<FolderUpdate> {
        self.received
            .pop_front()
            .or_else(|| self.changes.try_recv().ok())
    }

    /// Calls a function with the merged host. Its change is [ready](Self::ready_update) when this
    /// returns. `None` if the task has ended.
    pub(crate) async fn call<T: Send + 'static>(
        &mut self,
        function: impl FnOnce(&mut MergedHost) -> (T, FolderUpdate) + Send + 'static,
    ) -> Option<T> {
        let (response, result) = oneshot::channel();
        let (done, mut is_done) = oneshot::channel();
        let function = Box::new(move |host: &mut MergedHost| {
            let (result, change) = function(host);
            // Fails if the caller no longer waits.
            let _ = response.send(result);
            change
        });
        self.calls
            .send(HostCall {
                function,
                _done: done,
            })
            .await
            .ok()?;
        loop {
            tokio::select! {
                _ = &mut is_done => return result.await.ok(),
                // The task takes no call while its queue of changes is full.
                update = self.changes.recv() => self.received.push_back(update?),
            }
        }
    }

    /// Why inotify is not available. `None` while it is.
    pub(crate) fn inotify_error(&self) -> watch::Receiver<Option<String>> {
        self.inotify_error.clone()
    }

    /// Stops watching, and waits for the end of the task.
    pub async fn stop(self) {
        drop(self.changes);
        if let Err(error) = self.task.await {
            tracing::error!(%error, "the task that watched the host files failed");
        }
    }
}

/// The directory and its inotify watches.
struct WatchedFolder {
    path: PathBuf,
    pending: SharedPendingChanges,
    /// `None` while inotify is not available.
    watcher: Option<RecommendedWatcher>,
    /// Why inotify is not available.
    inotify_error: watch::Sender<Option<String>>,
    /// Whether the last scan failed. The failure is logged once.
    is_unreadable: bool,
}

/// Scans the directory and updates the hosts. Each scan moves it to a blocking thread and back.
struct HostReader {
    scanner: Scanner,
    hosts: Hosts,
}

/// How the files of the directory relate to hosts.
enum Hosts {
    /// Each file describes one host.
    Separate(HostSet),
    /// All files describe the same host.
    Merged(MergedHost),
}

impl Hosts {
    fn update(&mut self, scan: Scan) -> FolderUpdate {
        match self {
            Hosts::Separate(hosts) => hosts.update(scan.read, &scan.removed),
            Hosts::Merged(host) => host.update(scan.read, &scan.removed),
        }
    }
}

impl HostReader {
    async fn read(mut self, files: FilesToRead) -> (HostReader, io::Result<FolderUpdate>) {
        let task = spawn_blocking(move || {
            let scan = self.scanner.scan(&files);
            let change = scan.map(|scan| self.hosts.update(scan));
            (self, change)
        });
        task.await
            .expect("a scan does not panic and is never cancelled")
    }
}

async fn run(
    mut watched: WatchedFolder,
    mut reader: HostReader,
    changes: mpsc::Sender<FolderUpdate>,
    mut calls: mpsc::Receiver<HostCall>,
) {
    let mut last_scan = Instant::now();
    let mut last_burst = Instant::now();
    loop {
        let is_periodic = tokio::select! {
            () = changes.closed() => return,
            Some(call) = calls.recv() => {
                let Hosts::Merged(host) = &mut reader.hosts else { continue };
                let change = (call.function)(host);
                if !change.is_empty() && changes.send(change).await.is_err() {
                    return;
                }
                continue;
            }
            () = watched.pending.wait() => false,
            () = sleep_until(last_scan + watched.scan_interval()) => true,
        };
        if is_periodic {
            last_scan = Instant::now();
        } else {
            let is_lone = last_burst.elapsed() >= QUIET_TIME;
            wait_for_end_of_burst(&watched.pending, is_lone).await;
            last_burst = Instant::now();
        }
        let PendingChanges {
            files,
            is_folder_replaced,
        } = watched.pending.take();
        // The periodic scan renews the watch too. That costs one system call, and finds a directory
        // that was replaced without an event from its parent.
        if is_folder_replaced || is_periodic {
            watched.renew_watch();
        }
        watched.watch_symlink_targets(is_periodic).await;
        let result;
        (reader, result) = reader.read(files).await;
        let Some(change) = watched.change_to_send(result) else {
            continue;
        };
        if changes.send(change).await.is_err() {
            return;
        }
    }
}

/// Waits until the events end, for at most [`MAX_BURST`]. `is_lone` says whether a pause came before
/// the first event.
async fn wait_for_end_of_burst(pending: &SharedPendingChanges, is_lone: bool) {
    let end = Instant::now() + MAX_BURST;
    loop {
        let quiet_time = match pending.one_saved_file() {
            // This file cannot be half written. If more follow, they are read together.
            Some(Saved::ByRename) if is_lone => return,
            Some(_) => QUIET_TIME_AFTER_SAVING,
            None => QUIET_TIME,
        };
        let deadline = end.min(Instant::now() + quiet_time);
        if timeout_at(deadline, pending.wait()).await.is_err() || Instant::now() >= end {
            return;
        }
    }
}

impl WatchedFolder {
    fn scan_interval(&self) -> Duration {
        if self.inotify_error.borrow().is_some() {
            SCAN_INTERVAL_WITHOUT_INOTIFY
        } else {
            SCAN_INTERVAL
        }
    }

    /// Starts or renews the watch of the directory. Logs when inotify becomes unavailable or
    /// available.
    fn renew_watch(&mut self) {
        match self.watch() {
            Ok(()) => {
                if self.inotify_error.send_replace(None).is_some() {
                    tracing::info!(folder = %self.path.display(), "inotify is available again");
                }
            }
            // The scan reports a directory that is missing.
            Err(error)
                if self.watcher.is_some() && !matches!(error.kind, ErrorKind::MaxFilesWatch) =>
            {
                tracing::debug!(%error, "cannot watch the directory of host files at the moment");
            }
            Err(error) => {
                let reason = error.to_string();
                if self
                    .inotify_error
                    .send_replace(Some(reason.clone()))
                    .is_none()
                {
                    tracing::warn!(
                        "{}",
                        WatchError::NoInotify {
                            folder: self.path.clone(),
                            reason
                        }
                    );
                }
            }
        }
    }

    fn watch(&mut self) -> notify::Result<()> {
        let watcher = match &mut self.watcher {
            Some(watcher) => watcher,
            None => {
                let pending = self.pending.clone();
                let folder = self.path.clone();
                let watcher =
                    notify::recommended_watcher(move |event| pending.add(event, &folder))?;
                self.watcher.insert(watcher)
            }
        };
        watch_folder(watcher, &self.path)
    }

    /// Watches the directories that the symbolic links lead through now, and stops watching the
    /// previous ones. With `renew_all`, it also renews existing watches: a directory that was
    /// created again has lost its watch.
    async fn watch_symlink_targets(&mut self, renew_all: bool) {
        let folder = self.path.clone();
        let symlinks = spawn_blocking(move || Symlinks::of(&folder))
            .await
            .expect("reading links does not panic and is never cancelled");
        // If the directory cannot be listed, its hosts stay, and so do its links.
        let Ok(symlinks) = symlinks else { return };
        let before = self.pending.set_symlinks(symlinks.clone());
        let Some(watcher) = &mut self.watcher else {
            return;
        };
        for folder in before.folders().difference(symlinks.folders()) {
            if let Err(error) = watcher.unwatch(folder) {
                tracing::debug!(folder = %folder.display(), %error, "the target directory of a symbolic link was no longer watched");
            }
        }
        for folder in symlinks
            .folders()
            .iter()
            .filter(|folder| renew_all || !before.folders().contains(*folder))
        {
            if let Err(error) = watcher.watch(folder, RecursiveMode::NonRecursive) {
                tracing::debug!(
                    folder = %folder.display(), %error,
                    "cannot watch the target directory of a symbolic link; the periodic scan \
                     covers it"
                );
            }
        }
    }

    /// The change to send, if any. An unreadable directory is not an empty one: its hosts stay.
    fn change_to_send(&mut self, result: io::Result<FolderUpdate>) -> Option<FolderUpdate> {
        let was_unreadable = std::mem::replace(&mut self.is_unreadable, result.is_err());
        let change = match result {
            Ok(mut change) => {
                change
                    .corrected
                    .extend(was_unreadable.then(|| self.path.clone()));
                change
            }
            Err(_) if was_unreadable => return None,
            Err(error) => {
                let problem = FileProblem::UnreadableFolder {
                    reason: error.to_string(),
                };
                FolderUpdate {
                    errors: vec![HostFileError::of_file(&self.path, problem)],
                    ..FolderUpdate::default()
                }
            }
        };
        (!change.is_empty()).then_some(change)
    }
}

/// Watches the directory, and its parent if permitted. The parent reports when the directory is
/// replaced.
fn watch_folder(watcher: &mut RecommendedWatcher, folder: &Path) -> notify::Result<()> {
    if let Some(parent) = folder.parent()
        && let Err(error) = watcher.watch(parent, RecursiveMode::NonRecursive)
    {
        tracing::debug!(%error, "cannot watch the parent of the directory of host files; the periodic scan covers it");
    }
    watcher.watch(folder, RecursiveMode::NonRecursive)
}
