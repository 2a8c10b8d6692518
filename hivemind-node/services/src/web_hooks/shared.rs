//! The settings, counters and limits that the deliverer shares with its workers.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::sync::{Notify, Semaphore};

use super::request::NotificationSender;

/// Settings for deliveries.
#[derive(Clone, Debug)]
pub struct DelivererSettings {
    /// A hook is parked if its receiver has not accepted a change for this long.
    pub park_after: Duration,
    /// The TCP ports of the node.
    pub own_ports: Vec<u16>,
}

/// Counts attempts since the start.
#[derive(Debug, Default)]
pub(crate) struct DeliveryCounters {
    pub(super) delivered: AtomicU64,
    pub(super) failed: AtomicU64,
}

impl DeliveryCounters {
    pub(super) fn count(&self, is_delivered: bool) {
        if is_delivered { &self.delivered } else { &self.failed }.fetch_add(1, Ordering::Relaxed);
    }
}

/// What the deliverer and its workers share.
pub(super) struct Shared {
    pub(super) settings: DelivererSettings,
    pub(super) sender: NotificationSender,
    pub(super) counters: DeliveryCounters,
    pub(super) fast: Semaphore,
    pub(super) slow: Semaphore,
    pub(super) registered: Notify,
    pub(super) workers: AtomicU64,
}

impl Shared {
    /// Limits the open connections.
    pub(super) fn slots(&self, is_slow: bool) -> &Semaphore {
        if is_slow { &self.slow } else { &self.fast }
    }
}
