//! Tracks which connections make no progress, so that the server can close them when other clients
//! need what they hold.

use std::net::IpAddr;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use crate::client_addr::ClientAddr;

/// A connection is stalled if its client has not read, or has not sent its next request, for this
/// time.
pub(crate) const STALL_TIME: Duration = Duration::from_secs(2);
/// How often a client that waits looks for a stalled connection.
pub(crate) const STALL_POLL: Duration = Duration::from_millis(100);
/// The pause between two attempts to take what a closed connection has held, and the number of
/// these attempts.
const RELEASE_POLL: (Duration, u32) = (Duration::from_millis(2), 500);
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
    /// The client, if the connection has the slot of a stream.
    stream_client: Option<ClientAddr>,
    /// Whether a write waits until the client reads.
    is_blocked: bool,
    /// The time of the last progress.
    since: Instant,
}

/// An accepted connection, and its progress.
#[derive(Debug)]
pub(crate) struct OpenConnection {
    /// The number of the listener that has accepted it.
    pub(crate) listener: usize,
    /// The network of the client. `None` for the Unix socket.
    pub(crate) network: Option<IpAddr>,
    /// Its part of the [budget](super::response_budget), in bytes.
    pub(crate) reserved: AtomicUsize,
    activity: Mutex<Activity>,
    is_closing: watch::Sender<bool>,
    all: Weak<OpenConnections>,
}

impl OpenConnection {
    fn activity(&self) -> MutexGuard<'_, Activity> {
        self.activity.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn stream_client(&self) -> Option<ClientAddr> {
        self.activity().stream_client
    }

    pub(crate) fn set_stream_client(&self, client: Option<ClientAddr>) {
        self.activity().stream_client = client;
    }

    pub(crate) fn set_phase(&self, phase: Phase) {
        let mut activity = self.activity();
        activity.phase = phase;
        if !activity.is_blocked {
            activity.since = Instant::now();
        }
    }

    /// Notes that the client has accepted bytes, or that a write has begun to wait for it.
    pub(crate) fn note_write(&self, is_blocked: bool) {
        let mut activity = self.activity();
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
        let activity = self.activity();
        (activity.is_blocked || matches!(activity.phase, Phase::Answered)).then_some(activity.since)
    }

    pub(crate) fn is_blocked(&self) -> bool {
        self.activity().is_blocked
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

/// The connections of all listeners of a server.
#[derive(Debug, Default)]
pub(crate) struct OpenConnections {
    all: Mutex<Vec<Weak<OpenConnection>>>,
    listeners: AtomicUsize,
    closed: AtomicU64,
    /// How often a write was blocked.
    blocked_writes: AtomicUsize,
}

impl OpenConnections {
    /// The number for a new listener.
    pub(crate) fn add_listener(&self) -> usize {
        self.listeners.fetch_add(1, Ordering::Relaxed)
    }

    /// Tracks a new connection until it is dropped.
    pub(crate) fn add(
        self: &Arc<Self>,
        listener: usize,
        network: Option<IpAddr>,
    ) -> Arc<OpenConnection> {
        let activity = Mutex::new(Activity {
            phase: Phase::Handling,
            stream_client: None,
            is_blocked: false,
            since: Instant::now(),
        });
        let reserved = AtomicUsize::new(0);
        let is_closing = watch::Sender::new(false);
        let connection = Arc::new(OpenConnection {
            listener,
            network,
            reserved,
            activity,
            is_closing,
            all: Arc::downgrade(self),
        });
        let mut all = self.all.lock().unwrap_or_else(PoisonError::into_inner);
        if all.len() == all.capacity() {
            all.retain(|other| other.strong_count() > 0);
            let open = all.len();
            all.reserve(open);
        }
        all.push(Arc::downgrade(&connection));
        connection
    }

    /// The connections that have waited for their clients for at least this time, with the longest
    /// wait first.
    pub(crate) fn waiting_for(&self, time: Duration) -> Vec<Arc<OpenConnection>> {
        let all = self.all.lock().unwrap_or_else(PoisonError::into_inner);
        let waiting = all
            .iter()
            .filter_map(Weak::upgrade)
            .filter_map(|connection| Some((connection.waits_since()?, connection)));
        let mut waiting: Vec<_> = waiting
            .filter(|(since, _)| since.elapsed() >= time)
            .collect();
        waiting.sort_by_key(|(since, _)| *since);
        waiting
            .into_iter()
            .map(|(_, connection)| connection)
            .collect()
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

    /// Takes a slot with `take`. If none is free, closes the stalled connection that `has_slot` and
    /// has waited longest.
    pub(crate) async fn take_slot<T>(
        &self,
        take: impl Fn() -> Option<T>,
        has_slot: impl Fn(&OpenConnection) -> bool,
    ) -> Option<T> {
        if let Some(slot) = take() {
            return Some(slot);
        }
        let stalled = self
            .waiting_for(STALL_TIME)
            .into_iter()
            .find(|connection| has_slot(connection) && !connection.is_closing())?;
        self.close(&stalled);
        let (pause, attempts) = RELEASE_POLL;
        for _ in 0..attempts {
            sleep(pause).await;
            if let Some(slot) = take() {
                return Some(slot);
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_number_of_clients_that_do_not_read_is_limited() {
        let all = Arc::new(OpenConnections::default());
        let connections: Vec<_> = (0..4 * MAX_BLOCKED).map(|_| all.add(0, None)).collect();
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
