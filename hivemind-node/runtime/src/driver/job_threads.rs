//! The threads that encode snapshots, and run the queries and clones of applications.
//!
//! A job may never end. So it gets no thread of tokio, whose runtime would wait for it, and it
//! never waits behind another job.

use std::sync::mpsc::{SendError, SyncSender, TrySendError, sync_channel};
use std::time::Duration;

/// A thread without a job for this time ends.
const IDLE_TIME: Duration = Duration::from_secs(60);

type Job = Box<dyn FnOnce() + Send>;

/// A replica has at most two jobs at a time, which limits the number of threads.
#[derive(Default)]
pub(super) struct JobThreads {
    /// The channels have no buffer, so only an idle thread takes a job.
    threads: Vec<SyncSender<Job>>,
}

impl JobThreads {
    /// # Errors
    /// The job, if no thread can be started.
    pub(super) fn start(&mut self, mut job: Job) -> Result<(), SendError<Job>> {
        for index in (0..self.threads.len()).rev() {
            job = match self.threads[index].try_send(job) {
                Ok(()) => return Ok(()),
                Err(TrySendError::Full(job)) => job,
                Err(TrySendError::Disconnected(job)) => {
                    self.threads.remove(index);
                    job
                }
            };
        }
        let (sender, jobs) = sync_channel::<Job>(0);
        let builder = std::thread::Builder::new().name("group-job".to_owned());
        // Not supervised: a job catches its panics. If the thread does not start, the channel is closed.
        let _detached = builder.spawn(move || {
            while let Ok(job) = jobs.recv_timeout(IDLE_TIME) {
                job();
            }
        });
        sender.send(job)?;
        self.threads.push(sender);
        Ok(())
    }
}
