//! The task that writes the caches to the disk. It saves their newest states, so no queue grows and
//! no follower waits for a slow disk.

use std::sync::Arc;
use std::time::Duration;

use hivemind_base::supervisor::TaskOwner as _;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout_at};

use super::stored_copies::{CopyStates, StoredCopies};
use super::{TableCopies, database_thread};
use crate::NodeHandle;

/// Each save is followed by a pause that keeps this rate. Of a key that changes faster, the disk
/// gets only some values.
const MAX_BYTES_PER_SECOND: u64 = 4 << 20;

pub(super) struct Saver {
    copies: TableCopies,
    /// Shared with the thread that writes.
    stored: Arc<Mutex<StoredCopies>>,
}

impl Saver {
    pub(super) fn new(copies: TableCopies, stored: StoredCopies) -> Self {
        Saver {
            copies,
            stored: Arc::new(Mutex::new(stored)),
        }
    }

    /// Saves the caches until the node has stopped.
    pub(super) async fn run_supervised(self, node: NodeHandle) {
        let mut supervisor = node.supervisor("saves the copies of tables");
        let run = || async {
            tokio::select! {
                () = self.run() => {}
                _ = node.stopped() => {}
            }
        };
        while supervisor.must_restart(run(), node.stopping()).await {}
        self.on_disk(StoredCopies::close).await;
    }

    async fn run(&self) {
        let save = |stored: &mut StoredCopies, states: &CopyStates, now| {
            (stored.save(states, now), stored.next_rewrite())
        };
        loop {
            let (bytes, next_rewrite) = self.on_disk(save).await;
            sleep(Duration::from_millis(bytes * 1_000 / MAX_BYTES_PER_SECOND)).await;
            let changed = self.copies.unsaved.notified();
            match next_rewrite {
                Some(at) => timeout_at(at, changed).await.unwrap_or_default(),
                None => changed.await,
            }
        }
    }

    /// Calls `work` with the present states and time.
    async fn on_disk<T: Send + 'static>(
        &self,
        work: fn(&mut StoredCopies, &CopyStates, Instant) -> T,
    ) -> T {
        let stored = Arc::clone(&self.stored);
        let states = self.copies.entries.lock().states();
        let now = Instant::now();
        database_thread::run(move || work(&mut stored.lock(), &states, now)).await
    }
}
