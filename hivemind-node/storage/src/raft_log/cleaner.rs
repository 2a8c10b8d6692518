//! Deletes the files of a Raft log in a thread of its own, so that writes do not wait for it.
//!
//! raft-engine has two queues of files: new records go to the *append queue*, and old ones that are
//! still needed move to the *rewrite queue*. Its own policy never touches the newest file of a
//! queue, so a removed entry could stay for ever. This module calls the single steps:
//!
//! | task | after | effect |
//! |---|---|---|
//! | trim | each compaction | deletes the files that no group needs. Moves entries only if they keep much garbage |
//! | erase | [`LogCleaner::announce_erasure`] | moves all entries that are still needed, and deletes all former files |
//!
//! These steps lack raft-engine's guards against concurrent writes. The locks in [`Shared`] replace
//! them.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::thread::{self, JoinHandle};
use std::time::Duration;
use std::{fs, io};

use hivemind_base::atomic_file;
use hivemind_base::atomic_file::open_patiently;
use parking_lot::{Condvar, Mutex};
use raft_engine::Engine;
use raft_engine::env::FileSystem;
use raft_engine::internals::LogQueue;

use super::fail_stop_file_system::{FailStopFileSystem, FirstFailure, OpenedEngine, catch_panic};
use super::files::Queue;
use super::receipt::OpenReceipt;
use super::repair::NewestFile;
use crate::data_folder::has_space;

/// This empty file exists until an erasure has finished, so that the next start can continue it.
const ERASURE_MARK: &str = "erasing";
/// An erasure waits this long, so that it serves the requests of several groups. It also looks for
/// space at this interval.
const ERASURE_DELAY: Duration = Duration::from_millis(200);
/// The time until the next attempt, if entries could not be read.
const RETRY_DELAY: Duration = Duration::from_secs(10);
/// Trimming moves no entries out of this many newest files. The next compaction of a busy group
/// removes them anyway.
const RECENT_FILES: u64 = 2;

/// Ends raft-engine's `must_rewrite_append_queue` when it has begun a new file.
const UNTIL_ROTATED: Option<u64> = Some(1);
/// Ends it before it deletes files.
const UNTIL_MOVED: Option<u64> = Some(2);

/// What a write means for the cleaner.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct WriteKind {
    /// It removes the oldest entries of a group.
    pub(crate) compacts: bool,
    /// It replaces entries, or removes a group.
    pub(crate) replaces: bool,
}

pub(crate) struct LogCleaner<F: FileSystem> {
    shared: Arc<Shared<F>>,
    thread: Option<JoinHandle<()>>,
}

struct Shared<F: FileSystem> {
    dir: PathBuf,
    engine: Arc<Engine<FailStopFileSystem<F>>>,
    failure: FirstFailure,
    receipt: Arc<OpenReceipt>,
    /// The size at which raft-engine begins a new file.
    file_bytes: u64,
    /// Held during a task, and during a write that [replaces](WriteKind::replaces). raft-engine
    /// could bring back what that write removes.
    cleaning: Mutex<()>,
    /// Held during a write, and while the cleaner begins a new file. Otherwise, it could delete a
    /// record that raft-engine has not indexed yet.
    writing: Mutex<()>,
    tasks: Mutex<Tasks>,
    finishing: Condvar,
}

#[derive(Clone, Copy, Default)]
struct Tasks {
    has_thread: bool,
    /// The thread does what it can at once, and ends.
    is_finishing: bool,
    must_trim: bool,
    /// The number of erasures that were announced.
    announced: u64,
    /// The number of those whose write is durable.
    due: u64,
    /// The number of those that are done.
    erased: u64,
    /// The size of the entries that are still needed.
    live_bytes: u64,
}

impl<F: FileSystem + 'static> LogCleaner<F> {
    /// An erasure that was interrupted continues with the first [`LogCleaner::write`].
    pub(crate) fn new(dir: &Path, opened: &OpenedEngine<F>, file_bytes: u64) -> io::Result<Self> {
        let announced = u64::from(dir.join(ERASURE_MARK).try_exists()?);
        let shared = Shared {
            dir: dir.to_path_buf(),
            engine: Arc::clone(&opened.engine),
            failure: opened.failure.clone(),
            receipt: Arc::clone(&opened.receipt),
            file_bytes,
            cleaning: Mutex::default(),
            writing: Mutex::default(),
            tasks: Mutex::new(Tasks {
                announced,
                ..Tasks::default()
            }),
            finishing: Condvar::new(),
        };
        Ok(LogCleaner {
            shared: Arc::new(shared),
            thread: None,
        })
    }

    /// All that is removed after the next [`LogCleaner::write`] will leave the files, even if the
    /// process crashes.
    pub(crate) fn announce_erasure(&self) -> io::Result<()> {
        self.shared.tasks.lock().announced += 1;
        open_patiently(|| fs::File::create(self.shared.dir.join(ERASURE_MARK)))?;
        atomic_file::sync_folder(&self.shared.dir)
    }

    /// Runs a write to the log, and starts the tasks that follow from it. `live_bytes` is the size
    /// of all entries after it.
    pub(crate) fn write(
        &mut self,
        kind: WriteKind,
        live_bytes: u64,
        write: impl FnOnce() -> io::Result<()>,
    ) -> io::Result<()> {
        {
            let _cleaning = kind.replaces.then(|| self.shared.cleaning.lock());
            let _writing = self.shared.writing.lock();
            self.shared.failure.guard(write)?;
        }
        let mut tasks = self.shared.tasks.lock();
        tasks.live_bytes = live_bytes;
        tasks.due = tasks.announced;
        tasks.must_trim |= kind.compacts && self.shared.closed_bytes(LogQueue::Append) > 0;
        if !tasks.has_thread && (tasks.must_trim || tasks.due > tasks.erased) {
            // The former thread has nothing left to do, but may still keep the log open.
            drop(self.thread.take().map(JoinHandle::join));
            let shared = Arc::clone(&self.shared);
            // Not supervised: it catches the panics of raft-engine. If it cannot start, the next write tries again.
            self.thread = thread::Builder::new()
                .name("log-cleaner".into())
                .spawn(move || shared.run())
                .ok();
            tasks.has_thread = self.thread.is_some();
        }
        Ok(())
    }
}

impl<F: FileSystem> LogCleaner<F> {
    /// Does the tasks that are due, as far as the disk allows, and waits for that.
    pub(crate) fn finish(&mut self) {
        self.shared.tasks.lock().is_finishing = true;
        self.shared.finishing.notify_one();
        drop(self.thread.take().map(JoinHandle::join));
        self.shared.tasks.lock().is_finishing = false;
    }
}

impl<F: FileSystem> Drop for LogCleaner<F> {
    fn drop(&mut self) {
        self.finish();
    }
}

impl<F: FileSystem> Shared<F> {
    fn run(&self) {
        let mut delay = ERASURE_DELAY;
        loop {
            let taken = self.take_tasks(delay);
            let result = self.clean(taken);
            delay = ERASURE_DELAY;
            if let Err(error) = result {
                tracing::warn!(folder = %self.dir.display(), %error, "cannot delete old entries of a Raft log; trying again later");
                self.receipt.is_suspect.store(true, Ordering::Relaxed);
                delay = RETRY_DELAY;
            }
            let mut tasks = self.tasks.lock();
            let is_done = !tasks.must_trim && tasks.due == tasks.erased;
            if is_done || taken.is_finishing || self.failure.get().is_some() {
                tasks.has_thread = false;
                return;
            }
        }
    }

    /// Waits for `delay` first if an erasure is due.
    fn take_tasks(&self, delay: Duration) -> Tasks {
        let must_wait = |tasks: &mut Tasks| tasks.due > tasks.erased && !tasks.is_finishing;
        let mut tasks = self.tasks.lock();
        self.finishing.wait_while_for(&mut tasks, must_wait, delay);
        let taken = *tasks;
        tasks.must_trim = false;
        taken
    }

    fn clean(&self, taken: Tasks) -> io::Result<()> {
        let _cleaning = self.cleaning.lock();
        if taken.must_trim {
            self.delete_unused_files()?;
        }
        // A copy that fills the disk would stop all groups.
        if !has_space(&self.dir, taken.live_bytes)? {
            return Ok(());
        }
        if taken.due > taken.erased {
            return self.erase(taken.due);
        }
        let max_bytes = self.file_bytes + taken.live_bytes * 3 / 2;
        if self.closed_bytes(LogQueue::Rewrite) > max_bytes {
            self.renew_rewrite_queue()?;
        }
        if self.closed_bytes(LogQueue::Append) > max_bytes {
            self.empty_files_through(self.newest_file(LogQueue::Append) - RECENT_FILES)?;
        }
        Ok(())
    }

    fn erase(&self, number: u64) -> io::Result<()> {
        // In this order, each entry is copied once.
        self.renew_rewrite_queue()?;
        let last_former = {
            let _writing = self.writing.lock();
            self.failure.guard(|| {
                self.step(|| {
                    self.engine
                        .purge_manager()
                        .must_rewrite_append_queue(None, UNTIL_ROTATED)
                })
            })?;
            self.newest_file(LogQueue::Append) - 1
        };
        self.empty_files_through(last_former)?;
        let mut tasks = self.tasks.lock();
        tasks.erased = number;
        if tasks.announced == number {
            fs::remove_file(self.dir.join(ERASURE_MARK))?;
        }
        Ok(())
    }

    fn renew_rewrite_queue(&self) -> io::Result<()> {
        self.step(|| self.engine.purge_manager().must_rewrite_rewrite_queue())?;
        self.mark_rewrite_queue()
    }

    /// Moves what is needed out of the append queue up to this file, and deletes these files.
    fn empty_files_through(&self, last: u64) -> io::Result<()> {
        assert!(
            last < self.newest_file(LogQueue::Append),
            "a new file needs the lock `writing`"
        );
        self.step(|| {
            self.engine
                .purge_manager()
                .must_rewrite_append_queue(Some(last), UNTIL_MOVED)
        })?;
        self.mark_rewrite_queue()?;
        self.delete_unused_files()
    }

    fn delete_unused_files(&self) -> io::Result<()> {
        self.save_receipt()?;
        // The numbers of files begin at 1, so no entry moves.
        self.step(|| {
            self.engine
                .purge_manager()
                .must_rewrite_append_queue(Some(0), None)
        })
    }

    /// A watermark counts only while the log has the newest file that it names.
    fn save_receipt(&self) -> io::Result<()> {
        let _writing = self.writing.lock();
        self.failure.check()?;
        self.receipt.save();
        Ok(())
    }

    fn mark_rewrite_queue(&self) -> io::Result<()> {
        NewestFile::of(&self.dir, Queue::Rewrite)?
            .mark(&self.dir, self.newest_file(LogQueue::Rewrite))
    }

    /// Runs a step of raft-engine, which reports errors by a panic. A failed read leaves the log
    /// usable.
    fn step(&self, step: impl FnOnce()) -> io::Result<()> {
        self.failure.check()?;
        let result = catch_panic(|| {
            step();
            Ok(())
        });
        self.failure.check().and(result)
    }

    fn newest_file(&self, queue: LogQueue) -> u64 {
        self.engine.file_span(queue).1
    }

    /// About the size of a queue without its newest file.
    fn closed_bytes(&self, queue: LogQueue) -> u64 {
        let (first, last) = self.engine.file_span(queue);
        (last - first) * self.file_bytes
    }
}
