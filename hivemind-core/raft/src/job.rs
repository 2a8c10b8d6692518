//! Work that runs beside a Raft group, because it may take longer than an election timeout.

use std::sync::{Arc, OnceLock};

use hivemind_types::caught_panic::catch_panic;
use hivemind_types::time::Time;

use crate::RaftSnapshot;

/// Gets a snapshot that the group is about to store, so that the driver can write its file in
/// advance.
pub type WriteAhead<'a> = &'a dyn Fn(&RaftSnapshot);

/// The owner of the group must run it, and then process the group. It does not panic.
pub type Job = Box<dyn FnOnce(WriteAhead<'_>) + Send>;

/// The coming result of a [`Job`]. An error is a text for operators.
pub struct JobResult<T> {
    result: Arc<OnceLock<Result<T, String>>>,
    /// When the job was created.
    pub started_at: Time,
}

impl<T: Send + Sync + 'static> JobResult<T> {
    /// Creates a job that does `work`, and the handle for its result.
    pub fn start(
        now: Time,
        work: impl FnOnce(WriteAhead<'_>) -> Result<T, String> + Send + 'static,
    ) -> (Job, Self) {
        let result = Arc::new(OnceLock::new());
        let of_job = Arc::clone(&result);
        let job: Job = Box::new(move |write_ahead: WriteAhead<'_>| {
            of_job.get_or_init(|| {
                catch_panic(|| work(write_ahead))
                    .unwrap_or_else(|message| Err(format!("it panicked: {message}")))
            });
        });
        (
            job,
            JobResult {
                result,
                started_at: now,
            },
        )
    }

    /// Returns the result once, when the job has ended and dropped all that it had.
    pub fn take(&mut self) -> Option<Result<T, String>> {
        Arc::get_mut(&mut self.result)?.take()
    }
}
