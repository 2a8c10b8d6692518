//! The one thread of the process that calls sled. The allocator keeps about 17 MB for each thread
//! that has written a large cache, so a pool of threads would multiply that.

use std::sync::LazyLock;

use hivemind_types::caught_panic::catch_panic;
use tokio::sync::{mpsc, oneshot};

type Job = Box<dyn FnOnce() + Send>;

static JOBS: LazyLock<mpsc::Sender<Job>> = LazyLock::new(|| {
    let (sender, mut jobs) = mpsc::channel::<Job>(1);
    let work = move || {
        while let Some(job) = jobs.blocking_recv() {
            job();
        }
    };
    // Not supervised: each job passes its panic to its caller, so the thread never ends.
    std::thread::Builder::new()
        .name("table-copies".to_owned())
        .spawn(work)
        .expect("the system can start a thread");
    sender
});

/// Runs `work` after all earlier jobs. Panics if it does.
pub(super) async fn run<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    let (sender, result) = oneshot::channel();
    // The log lines of a job name its node.
    let span = tracing::Span::current();
    let job = move || drop(sender.send(span.in_scope(|| catch_panic(work))));
    JOBS.send(Box::new(job))
        .await
        .expect("the thread never ends");
    result
        .await
        .expect("the thread runs each job")
        .unwrap_or_else(|message| panic!("{message}"))
}
