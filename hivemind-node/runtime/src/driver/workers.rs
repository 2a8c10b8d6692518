//! A thread for each Raft group of which this node has a replica, except the control plane's.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::time::Duration;

use hivemind_core::ids::GroupId;
use hivemind_core::machine::{Task, Workers};
use hivemind_core::storage::RaftSnapshot;
use hivemind_storage::{GroupLogs, SnapshotWriter};
use hivemind_types::SmallMap;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Instant;

use super::job_threads::JobThreads;

/// A replica that runs has a task for each tick. A thread without one for this time may end.
const IDLE_TIME: Duration = Duration::from_secs(60);

#[derive(Default)]
pub(super) struct WorkerThreads {
    threads: Mutex<SmallMap<GroupId, WorkerThread>>,
    job_threads: Mutex<JobThreads>,
    /// `None` on a node without a disk.
    snapshot_writer: Option<SnapshotWriter>,
    any_finished: Arc<Notify>,
}

/// The thread ends after this is dropped.
struct WorkerThread {
    tasks: SyncSender<Box<Task>>,
    /// The task that waits for [`WorkerThreads::dispatch`].
    next: Option<Box<Task>>,
    results: Receiver<Box<Task>>,
    outlet: Arc<Outlet>,
    /// When the machine took the last task back. `None` while the thread has one.
    idle_since: Option<Instant>,
}

impl WorkerThread {
    fn dispatch(&mut self) {
        if let Some(task) = self.next.take()
            && let Err(unsent) = self.tasks.send(task)
        {
            self.outlet.run(unsent.0);
        }
    }
}

/// Where a task goes after it has run.
struct Outlet {
    results: SyncSender<Box<Task>>,
    has_finished: AtomicBool,
    any_finished: Arc<Notify>,
}

impl Outlet {
    fn run(&self, mut task: Box<Task>) {
        task.run();
        // The flag comes first, because the machine may start the next task as soon as it has this
        // one.
        self.has_finished.store(true, Ordering::Release);
        // An error means that the node has stopped.
        let _ = self.results.send(task);
        self.any_finished.notify_one();
    }
}

impl WorkerThreads {
    pub(super) fn new(logs: Option<&GroupLogs>) -> Self {
        WorkerThreads {
            snapshot_writer: logs.map(SnapshotWriter::new),
            ..WorkerThreads::default()
        }
    }

    fn start_thread(&self, group: GroupId) -> WorkerThread {
        let (tasks, queue) = sync_channel(1);
        let (sender, results) = sync_channel(1);
        let any_finished = Arc::clone(&self.any_finished);
        let outlet = Arc::new(Outlet {
            results: sender,
            has_finished: AtomicBool::new(false),
            any_finished,
        });
        let own = Arc::clone(&outlet);
        let builder = std::thread::Builder::new().name(format!("group-{group}"));
        // Not supervised: a task catches the panics of its replica.
        if let Err(error) = builder.spawn(move || queue.into_iter().for_each(|task| own.run(task)))
        {
            tracing::warn!(%group, %error, "cannot start a thread for a region; its work delays the detection of failures");
        }
        WorkerThread {
            tasks,
            next: None,
            results,
            outlet,
            idle_since: None,
        }
    }

    /// Passes the started tasks to their threads.
    pub(super) fn dispatch(&self) {
        self.threads
            .lock()
            .values_mut()
            .for_each(WorkerThread::dispatch);
    }

    /// Waits until a task or a job has run since the last call. Cancel safe.
    pub(super) async fn finished(&self) {
        self.any_finished.notified().await;
    }
}

impl Workers for WorkerThreads {
    fn start(&self, task: Box<Task>) {
        let mut threads = self.threads.lock();
        let group = task.group();
        if !threads.contains_key(&group) {
            threads.retain(|_, thread| {
                thread
                    .idle_since
                    .is_none_or(|since| since.elapsed() < IDLE_TIME)
            });
        }
        let thread = threads
            .entry(group)
            .or_insert_with(|| self.start_thread(group));
        thread.idle_since = None;
        thread.outlet.has_finished.store(false, Ordering::Release);
        thread.next = Some(task);
    }

    fn has_finished(&self, group: GroupId) -> bool {
        self.threads
            .lock()
            .get(&group)
            .is_none_or(|thread| thread.outlet.has_finished.load(Ordering::Acquire))
    }

    fn take(&self, group: GroupId) -> Box<Task> {
        let mut threads = self.threads.lock();
        let thread = threads
            .get_mut(&group)
            .expect("the machine has started a task");
        thread.dispatch();
        let task = thread.results.recv().expect("the outlet has a sender");
        thread.idle_since = Some(Instant::now());
        task
    }

    fn start_job(&self, _group: GroupId, job: Box<dyn FnOnce() + Send>) {
        let any_finished = Arc::clone(&self.any_finished);
        let job = Box::new(move || {
            job();
            any_finished.notify_one();
        });
        let started = self.job_threads.lock().start(job);
        // Like a task without a thread.
        if let Err(unsent) = started {
            (unsent.0)();
        }
    }

    fn write_ahead(&self, group: GroupId, snapshot: &RaftSnapshot) {
        if let Some(writer) = &self.snapshot_writer {
            writer.write_ahead(group, snapshot);
        }
    }
}
