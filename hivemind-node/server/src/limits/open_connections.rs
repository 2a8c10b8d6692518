//! Tracks which connections make no progress, so that the server can close them when other clients
//! need what they hold.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;

/// A connection is stalled if its client has not read, or has not sent its next request, for this
/// time.
pub(crate) const STALL_TIME: Duration = Duration::from_secs(2);
/// How often a client that waits looks for a stalled connection.
pub(crate) const STALL_POLL: Duration = Duration::from_millis(100);
/// An untrusted connection is *large* once it has received this many bytes, because its buffers
/// have then grown.
const LARGE_BYTES: usize = 32 << 10;
/// The maximum number of such connections.
const MAX_LARGE: usize = 256;
/// The maximum number of connections whose buffers are full. There may be thousands of streams, and
/// the budget does not count these buffers.
const MAX_BLOCKED: usize = 1_024;

/// What the server does for a connection.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Phase {
    /// It waits for the first request, handles a request, or sends an event stream.
    Handling,
    /// It has the whole response, and then waits for the next request.
    Answered,
}

#[derive(Debug)]
struct Activity {
    phase: Phase,
    /// The bytes that the client has sent. `None` once the connection is trusted.
    untrusted_bytes: Option<usize>,
    /// Whether a write waits until the client reads.
    is_blocked: bool,
    /// The time of the last progress.
    since: Instant,
}

/// An accepted connection, and its progress.
#[derive(Debug)]
pub(crate) struct OpenConnection {
    opened: Instant,
    /// Its part of the [budget](super::response_budget), in bytes.
    pub(crate) reserved: AtomicUsize,
    activity: Mutex<Activity>,
    is_closing: watch::Sender<bool>,
    all: Weak<OpenConnections>,
}

impl OpenConnection {
    /// Notes that the client has shown a valid credential, or needs none. Until then, the
    /// connection is the first to be closed for other clients.
    pub(crate) fn trust(&self) {
        if self.activity.lock().untrusted_bytes.take().is_some()
            && let Some(all) = self.all.upgrade()
        {
            all.untrusted.fetch_sub(1, Ordering::Relaxed);
        }
    }

    pub(crate) fn is_trusted(&self) -> bool {
        self.activity.lock().untrusted_bytes.is_none()
    }

    /// Notes that the client has sent bytes.
    pub(crate) fn note_read(self: &Arc<Self>, bytes: usize) {
        let mut activity = self.activity.lock();
        let Some(before) = activity.untrusted_bytes else {
            return;
        };
        let after = before.saturating_add(bytes);
        activity.untrusted_bytes = Some(after);
        drop(activity);
        if (before..after).contains(&LARGE_BYTES)
            && let Some(all) = self.all.upgrade()
        {
            all.add_large(self);
        }
    }

    pub(crate) fn set_phase(&self, phase: Phase) {
        let mut activity = self.activity.lock();
        activity.phase = phase;
        if !activity.is_blocked {
            activity.since = Instant::now();
        }
    }

    /// Notes that the client has accepted bytes, or that a write has begun to wait for it.
    pub(crate) fn note_write(&self, is_blocked: bool) {
        let mut activity = self.activity.lock();
        let was_blocked = std::mem::replace(&mut activity.is_blocked, is_blocked);
        activity.since = Instant::now();
        drop(activity);
        if is_blocked
            && !was_blocked
            && let Some(all) = self.all.upgrade()
        {
            all.limit_blocked();
        }
    }

    /// Since when the server waits for the client. `None` if it is the server's turn.
    fn waits_since(&self) -> Option<Instant> {
        let activity = self.activity.lock();
        (activity.is_blocked || matches!(activity.phase, Phase::Answered)).then_some(activity.since)
    }

    pub(crate) fn is_blocked(&self) -> bool {
        self.activity.lock().is_blocked
    }

    pub(crate) fn is_closing(&self) -> bool {
        *self.is_closing.borrow()
    }

    /// Waits until the connection must be closed.
    pub(crate) async fn closing(&self) {
        // The sender lives as long as `self`.
        let _ = self
            .is_closing
            .subscribe()
            .wait_for(|is_closing| *is_closing)
            .await;
    }
}

impl Drop for OpenConnection {
    fn drop(&mut self) {
        let Some(all) = self.all.upgrade() else {
            return;
        };
        all.count.fetch_sub(1, Ordering::Relaxed);
        if !self.is_trusted() {
            all.untrusted.fetch_sub(1, Ordering::Relaxed);
        }
    }
}

/// The connections of all listeners of a server.
#[derive(Debug, Default)]
pub(crate) struct OpenConnections {
    /// In the order in which they were opened.
    all: Mutex<Vec<Weak<OpenConnection>>>,
    /// See [`LARGE_BYTES`]. The oldest is the first.
    large: Mutex<VecDeque<Weak<OpenConnection>>>,
    count: AtomicUsize,
    untrusted: AtomicUsize,
    closed: AtomicU64,
    /// How often a write was blocked.
    blocked_writes: AtomicUsize,
}

impl OpenConnections {
    /// Tracks a new connection until it is dropped.
    pub(crate) fn add(self: &Arc<Self>) -> Arc<OpenConnection> {
        let opened = Instant::now();
        let connection = Arc::new(OpenConnection {
            opened,
            reserved: AtomicUsize::new(0),
            activity: Mutex::new(Activity {
                phase: Phase::Handling,
                untrusted_bytes: Some(0),
                is_blocked: false,
                since: opened,
            }),
            is_closing: watch::Sender::new(false),
            all: Arc::downgrade(self),
        });
        self.count.fetch_add(1, Ordering::Relaxed);
        self.untrusted.fetch_add(1, Ordering::Relaxed);
        let mut all = self.all.lock();
        if all.len() == all.capacity() {
            all.retain(|other| other.strong_count() > 0);
            let open = all.len();
            all.reserve(open);
        }
        all.push(Arc::downgrade(&connection));
        connection
    }

    pub(crate) fn count(&self) -> usize {
        self.count.load(Ordering::Relaxed)
    }

    /// The number of connections that are not [trusted](OpenConnection::trust).
    pub(crate) fn untrusted(&self) -> usize {
        self.untrusted.load(Ordering::Relaxed)
    }

    /// The untrusted connections that have been open for at least this time, with the oldest first.
    pub(crate) fn untrusted_for(&self, time: Duration) -> Vec<Arc<OpenConnection>> {
        let all = self.all.lock();
        all.iter()
            .filter_map(Weak::upgrade)
            .filter(|connection| !connection.is_trusted() && connection.opened.elapsed() >= time)
            .collect()
    }

    /// The connections that have waited for their clients for at least this time, with the longest
    /// wait first.
    pub(crate) fn waiting_for(&self, time: Duration) -> Vec<Arc<OpenConnection>> {
        let all = self.all.lock();
        let waiting = all
            .iter()
            .filter_map(Weak::upgrade)
            .filter_map(|connection| Some((connection.waits_since()?, connection)));
        let mut waiting: Vec<_> = waiting
            .filter(|(since, _)| since.elapsed() >= time)
            .collect();
        waiting.sort_by_cached_key(|(since, _)| *since);
        waiting
            .into_iter()
            .map(|(_, connection)| connection)
            .collect()
    }

    /// Notes that an untrusted connection has become large, and closes the oldest one above
    /// [`MAX_LARGE`].
    fn add_large(&self, connection: &Arc<OpenConnection>) {
        let mut large = self.large.lock();
        large.retain(|other| other.upgrade().is_some_and(|other| !other.is_trusted()));
        large.push_back(Arc::downgrade(connection));
        if large.len() > MAX_LARGE
            && let Some(oldest) = large.pop_front().as_ref().and_then(Weak::upgrade)
        {
            self.close(&oldest);
        }
    }

    /// Closes the connections above [`MAX_BLOCKED`] that have been blocked for longest. It looks
    /// only now and then.
    fn limit_blocked(&self) {
        if self
            .blocked_writes
            .fetch_add(1, Ordering::Relaxed)
            .is_multiple_of(MAX_BLOCKED / 2)
        {
            let blocked = self
                .waiting_for(Duration::ZERO)
                .into_iter()
                .filter(|other| other.is_blocked() && !other.is_closing());
            blocked
                .rev()
                .skip(MAX_BLOCKED)
                .for_each(|connection| self.close(&connection));
        }
    }

    pub(crate) fn close(&self, connection: &OpenConnection) {
        if !connection.is_closing.send_replace(true) {
            self.closed.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// The number of connections that were closed for other clients.
    pub(crate) fn closed(&self) -> u64 {
        self.closed.load(Ordering::Relaxed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_number_of_untrusted_clients_with_large_requests_is_limited() {
        let all = Arc::new(OpenConnections::default());
        let connections: Vec<_> = (0..MAX_LARGE + 3).map(|_| all.add()).collect();
        connections[0].note_read(LARGE_BYTES);
        for connection in &connections[1..] {
            connection.note_read(LARGE_BYTES + 1);
            connections[1].trust();
        }
        assert!(connections[2].is_closing() && all.closed() == 1);
        drop(connections);
        assert_eq!((all.count(), all.untrusted()), (0, 0));
    }

    #[tokio::test(start_paused = true)]
    async fn the_number_of_clients_that_do_not_read_is_limited() {
        let all = Arc::new(OpenConnections::default());
        let connections: Vec<_> = (0..4 * MAX_BLOCKED).map(|_| all.add()).collect();
        for connection in &connections[1..] {
            connection.note_write(true);
            tokio::time::advance(Duration::from_millis(1)).await;
        }
        let open = connections
            .iter()
            .filter(|connection| !connection.is_closing())
            .count();
        assert!(
            (MAX_BLOCKED..=MAX_BLOCKED * 3 / 2).contains(&open),
            "{open}"
        );
        assert!(
            !connections[0].is_closing()
                && connections[1].is_closing()
                && !connections[4 * MAX_BLOCKED - 1].is_closing()
        );
    }
}
