//! The settings, counters and limits that the deliverer shares with its workers.

use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::sync::{Notify, Semaphore};

use super::request::NotificationSender;

/// Settings for deliveries.
#[derive(Clone, Debug)]
pub struct DelivererSettings {
    /// A hook is parked if its receiver has not accepted a change for this long. `None`: never.
    pub park_after: Option<Duration>,
    /// The TCP ports of the node.
    pub own_ports: Vec<u16>,
    /// The addresses of its HTTP API, with their schemes. The first is the main one.
    pub own_api: Vec<(&'static str, SocketAddr)>,
}

impl DelivererSettings {
    /// The URL of this node that replaces the one of a failed node, if possible with the same
    /// scheme. Others reach this node at `own_ip`.
    pub(super) fn url_instead_of(&self, failed: &str, own_ip: Option<IpAddr>) -> Option<String> {
        let same_scheme = self
            .own_api
            .iter()
            .filter(|(scheme, _)| failed.starts_with(&format!("{scheme}:")));
        let (scheme, address) = same_scheme
            .min_by_key(|(_, address)| address.ip().is_loopback())
            .or(self.own_api.first())?;
        let ip = if address.ip().is_unspecified() {
            own_ip?
        } else {
            address.ip()
        };
        Some(format!(
            "{scheme}://{}",
            SocketAddr::new(ip, address.port())
        ))
    }
}

/// Counts attempts since the start.
#[derive(Debug, Default)]
pub(crate) struct DeliveryCounters {
    pub(super) delivered: AtomicU64,
    pub(super) failed: AtomicU64,
}

impl DeliveryCounters {
    pub(super) fn count(&self, is_delivered: bool) {
        if is_delivered {
            &self.delivered
        } else {
            &self.failed
        }
        .fetch_add(1, Ordering::Relaxed);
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
