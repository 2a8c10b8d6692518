//! Tracks which connections make no progress, so that the server can close them when other clients need what they hold.

use std::net::IpAddr;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use super::client_addr::ClientAddr;

/// A connection is stalled if its client has not read, or has not sent its next request, for this time.
pub(super) const STALL_TIME: Duration = Duration::from_secs(2);
/// How often a client that waits looks for a stalled connection.
pub(super) const STALL_POLL: Duration = Duration::from_millis(100);
/// The pause between two attempts to take what a closed connection has held, and the number of these attempts.
const RELEASE_POLL: (Duration, u32) = (Duration::from_millis(2), 500);

/// What the server does for a connection.
#[derive(Clone, Copy, Debug)]
pub(super) enum Phase {
    /// It waits for the first request, or handles a request.
    Handling,
    /// It has the whole response, and then waits for the next request.
    Answered,
    /// It sends an event stream to this client.
    Streaming(ClientAddr),
}

#[derive(Debug)]
struct Activity {
    phase: Phase,
    /// Whether a write waits until the client reads.
    is_blocked: bool,
    /// The time of the last progress.
    since: Instant,
}

/// An accepted connection, and its progress.
#[derive(Debug)]
pub(super) struct OpenConnection {
    /// The number of the listener that has accepted it.
    pub(super) listener: usize,
    /// The network of the client. `None` for the Unix socket.
    pub(super) network: Option<IpAddr>,
    /// Its part of the [budget](super::response_budget), in bytes.
    pub(super) reserved: AtomicUsize,
    activity: Mutex<Activity>,
    is_closing: watch::Sender<bool>,
}

impl OpenConnection {
    fn activity(&self) -> MutexGuard<'_, Activity> {
        self.activity.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn phase(&self) -> Phase {
        self.activity().phase
    }

    pub(super) fn set_phase(&self, phase: Phase) {
        let mut activity = self.activity();
        activity.phase = phase;
        if !activity.is_blocked {
            activity.since = Instant::now();
        }
    }

    /// Notes that the client has accepted bytes, or that a write has begun to wait for it.
    pub(super) fn note_write(&self, is_blocked: bool) {
        let mut activity = self.activity();
        (activity.is_blocked, activity.since) = (is_blocked, Instant::now());
    }

    /// Since when the server waits for the client. `None` if it is the server's turn.
    fn waits_since(&self) -> Option<Instant> {
        let activity = self.activity();
        (activity.is_blocked || matches!(activity.phase, Phase::Answered)).then_some(activity.since)
    }

    pub(super) fn is_blocked(&self) -> bool {
        self.activity().is_blocked
    }

    pub(super) fn is_closing(&self) -> bool {
        *self.is_closing.borrow()
    }

    /// Waits until the connection must be closed.
    pub(super) async fn closing(&self) {
        // The sender lives as long as `self`.
        let _ = self.is_closing.subscribe().wait_for(|is_closing| *is_closing).await;
    }
}

/// The connections of all listeners of a server.
#[derive(Debug, Default)]
pub(super) struct OpenConnections {
    all: Mutex<Vec<Weak<OpenConnection>>>,
    listeners: AtomicUsize,
    closed: AtomicU64,
}

impl OpenConnections {
    /// The number for a new listener.
    pub(super) fn add_listener(&self) -> usize {
        self.listeners.fetch_add(1, Ordering::Relaxed)
    }

    /// Tracks a new connection until it is dropped.
    pub(super) fn add(&self, listener: usize, network: Option<IpAddr>) -> Arc<OpenConnection> {
        let activity = Mutex::new(Activity { phase: Phase::Handling, is_blocked: false, since: Instant::now() });
        let (reserved, is_closing) = (AtomicUsize::new(0), watch::Sender::new(false));
        let connection = Arc::new(OpenConnection { listener, network, reserved, activity, is_closing });
        let mut all = self.all.lock().unwrap_or_else(PoisonError::into_inner);
        all.retain(|other| other.strong_count() > 0);
        all.push(Arc::downgrade(&connection));
        connection
    }

    /// The connections that have waited for their clients for at least this time, with the longest wait first.
    pub(super) fn waiting_for(&self, time: Duration) -> Vec<Arc<OpenConnection>> {
        let all = self.all.lock().unwrap_or_else(PoisonError::into_inner);
        let waiting = all.iter().filter_map(Weak::upgrade).filter_map(|connection| Some((connection.waits_since()?, connection)));
        let mut waiting: Vec<_> = waiting.filter(|(since, _)| since.elapsed() >= time).collect();
        waiting.sort_by_key(|(since, _)| *since);
        waiting.into_iter().map(|(_, connection)| connection).collect()
    }

    pub(super) fn close(&self, connection: &OpenConnection) {
        if !connection.is_closing.send_replace(true) {
            self.closed.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// The number of connections that were closed for other clients.
    pub(super) fn closed(&self) -> u64 {
        self.closed.load(Ordering::Relaxed)
    }

    /// Takes a slot with `take`. If none is free, closes the stalled connection that `has_slot` and has waited longest.
    pub(super) async fn take_slot<T>(&self, take: impl Fn() -> Option<T>, has_slot: impl Fn(&OpenConnection) -> bool) -> Option<T> {
        if let Some(slot) = take() {
            return Some(slot);
        }
        let stalled = self.waiting_for(STALL_TIME).into_iter().find(|connection| has_slot(connection) && !connection.is_closing())?;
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
