//! Notices that the listening sockets of this machine have changed.
//!
//! The kernel has no event for that, so an idle host must poll. A plain thread does it, because a
//! timer of the runtime wakes up twice, and costs more than the list.

use std::io;
use std::sync::Arc;
use std::sync::mpsc::{RecvTimeoutError, SyncSender, sync_channel};
use std::time::Duration;

use hivemind_base::net::{SocketDiag, TcpSocket};
use parking_lot::Mutex;
use tokio::sync::Notify;

/// The time between two lists. It leaves the rest of 0.2 s for publishing a crash.
const INTERVAL: Duration = Duration::from_millis(180);

/// Dropping it ends the thread.
pub(super) struct ChangeAlarm {
    shared: Arc<Shared>,
    _alive: SyncSender<()>,
}

#[derive(Default)]
struct Shared {
    /// The sorted inodes of the listeners that the watch knows.
    known: Mutex<Vec<u64>>,
    differs: Notify,
}

impl ChangeAlarm {
    pub(super) fn start() -> io::Result<Self> {
        let mut kernel = SocketDiag::open()?;
        let shared = Arc::new(Shared::default());
        let (alive, dropped) = sync_channel(0);
        let alarm = ChangeAlarm {
            shared: Arc::clone(&shared),
            _alive: alive,
        };
        let poll = move || {
            while dropped.recv_timeout(INTERVAL) == Err(RecvTimeoutError::Timeout) {
                // After an error, the watch takes its own list, and reports what it gets.
                let found = kernel.listeners().map(|listeners| inodes(&listeners));
                if !found.is_ok_and(|found| found == *shared.known.lock()) {
                    shared.differs.notify_one();
                }
            }
        };
        // Not supervised: the watch also looks on its own, every few seconds.
        std::thread::Builder::new()
            .name("listeners".to_owned())
            .spawn(poll)?;
        Ok(alarm)
    }

    pub(super) fn set_known(&self, listeners: &[TcpSocket]) {
        *self.shared.known.lock() = inodes(listeners);
    }

    /// Waits until the listeners are not the known ones. Cancel safe.
    pub(super) async fn rung(&self) {
        self.shared.differs.notified().await;
    }
}

fn inodes(listeners: &[TcpSocket]) -> Vec<u64> {
    let mut inodes = Vec::from_iter(listeners.iter().map(|socket| socket.inode));
    inodes.sort_unstable();
    inodes
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn it_rings_if_a_known_listener_has_closed() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let alarm = ChangeAlarm::start().unwrap();
        alarm.set_known(&SocketDiag::open().unwrap().listeners().unwrap());
        drop(listener);
        let rung = tokio::time::timeout(Duration::from_secs(30), alarm.rung());
        assert!(rung.await.is_ok());
    }
}
