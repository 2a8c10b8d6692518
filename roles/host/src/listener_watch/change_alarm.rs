//! Notices that a listening socket has closed.
//!
//! The kernel has no event for that, so an idle host must poll. A plain thread does it, because a
//! timer of the runtime wakes up twice, and costs more than the lookups.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::mpsc::{RecvTimeoutError, SyncSender, sync_channel};
use std::time::Duration;

use hivemind_base::net::{SocketDiag, TcpSocket};
use parking_lot::Mutex;
use tokio::sync::Notify;

/// The time between two rounds of lookups. It leaves the rest of 0.2 s for publishing a crash.
const INTERVAL: Duration = Duration::from_millis(180);

/// Dropping it ends the thread.
pub(super) struct ChangeAlarm {
    shared: Arc<Shared>,
    _alive: SyncSender<()>,
}

#[derive(Default)]
struct Shared {
    /// The listeners of the watched instances, by their inodes.
    known: Mutex<BTreeMap<u64, SocketAddr>>,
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
                let known = shared.known.lock();
                // After any error, the watch lists the sockets, and reports what it gets.
                let is_served = |address: &SocketAddr| {
                    let found = kernel.listener_at(*address);
                    found.is_ok_and(|found| known.contains_key(&found.inode))
                };
                if !known.values().all(is_served) {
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

    pub(super) fn set_known(&self, listeners: impl Iterator<Item = TcpSocket>) {
        *self.shared.known.lock() = listeners.map(|one| (one.inode, one.local)).collect();
    }

    /// Waits until no known listener serves the address of a known one. Cancel safe.
    pub(super) async fn rung(&self) {
        self.shared.differs.notified().await;
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn it_rings_if_a_known_listener_has_closed() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let alarm = ChangeAlarm::start().unwrap();
        let mut kernel = SocketDiag::open().unwrap();
        let socket = kernel.listener_at(listener.local_addr().unwrap()).unwrap();
        alarm.set_known([socket].into_iter());
        drop(listener);
        let rung = tokio::time::timeout(Duration::from_secs(30), alarm.rung());
        assert!(rung.await.is_ok());
    }
}
