//! Syncs a file soon after it was written, in a thread of its own. No write waits for that, and
//! many share one sync.

use std::convert::Infallible;
use std::io;
use std::sync::mpsc::{RecvTimeoutError, SyncSender, sync_channel};
use std::thread::{self, JoinHandle};
use std::time::Duration;

/// The time from a request to its sync, and the least time between two syncs.
const DELAY: Duration = Duration::from_millis(200);

/// Dropping it gives up a sync that has not begun. The fields are dropped in their order, so the
/// thread ends before it is joined.
#[derive(Debug)]
pub(crate) struct BackgroundSync {
    requests: SyncSender<()>,
    _running: SyncSender<Infallible>,
    _thread: JoinOnDrop,
}

impl BackgroundSync {
    pub(crate) fn start(sync: impl Fn() + Send + 'static) -> io::Result<Self> {
        let (requests, requested) = sync_channel::<()>(1);
        let (running, stopped) = sync_channel::<Infallible>(0);
        let run = move || {
            while requested.recv().is_ok()
                && stopped.recv_timeout(DELAY) == Err(RecvTimeoutError::Timeout)
            {
                let _covered_by_this_sync = requested.try_recv();
                sync();
            }
        };
        // Not supervised: it only waits and syncs. Without it, the system stores the file later.
        let thread = thread::Builder::new()
            .name("receipt-sync".into())
            .spawn(run)?;
        Ok(BackgroundSync {
            requests,
            _running: running,
            _thread: JoinOnDrop(Some(thread)),
        })
    }

    /// Call this after a write.
    pub(crate) fn request(&self) {
        let _already_requested = self.requests.try_send(());
    }
}

/// A thread that outlived its owner would keep the file open.
#[derive(Debug)]
struct JoinOnDrop(Option<JoinHandle<()>>);

impl Drop for JoinOnDrop {
    fn drop(&mut self) {
        drop(self.0.take().map(JoinHandle::join));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_during_a_sync_do_not_wait_and_share_the_next_one() {
        let limit = Duration::from_secs(50);
        let (begin, begun) = sync_channel(100);
        let (finish, finished) = sync_channel(100);
        let sync = move || {
            begin.send(()).unwrap();
            finished.recv_timeout(limit).unwrap()
        };
        let background = BackgroundSync::start(sync).unwrap();
        background.request();
        begun.recv_timeout(limit).unwrap();
        for _ in 0..50 {
            background.request();
        }
        finish.send(()).unwrap();
        begun.recv_timeout(limit).unwrap();
        finish.send(()).unwrap();
        drop(background);
        assert_eq!(begun.iter().count(), 0);
    }
}
