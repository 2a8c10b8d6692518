//! The DNS server of a node, and a report of the zone that it uses, so that the start can wait for
//! complete answers.

use std::sync::Arc;

use hivemind_core::role::{Apply, RoleContext};
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::watch;

use crate::roles::{DnsServer, Zone, ZoneApplier};

/// The DNS server of a node, shared by the supervisor and its handles. Empty while the node does
/// not answer queries.
#[derive(Clone, Debug)]
pub(super) struct SharedDnsServer(pub(super) Arc<Mutex<Option<DnsServer>>>);

impl SharedDnsServer {
    pub(super) fn lock(&self) -> MutexGuard<'_, Option<DnsServer>> {
        self.0.lock()
    }

    /// Stops the server and releases its address.
    pub(super) async fn stop(&self) {
        let server = self.lock().take();
        if let Some(server) = server {
            server.stop().await;
        }
    }
}

/// A summary of the zone that a DNS server uses.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct ServedZone {
    /// Whether the zone contains all hosts that were known when it was computed.
    pub(super) is_complete: bool,
    /// The number of hosts in the zone.
    pub(super) hosts: usize,
}

/// Gives new zones to the DNS server, and reports each one afterwards.
pub(super) struct ReportingApplier {
    pub(super) server: SharedDnsServer,
    pub(super) applier: ZoneApplier,
    pub(super) served_zone: watch::Sender<ServedZone>,
    /// Notified after each zone.
    pub(super) changed: watch::Sender<()>,
}

impl Apply<Zone> for ReportingApplier {
    type Error = <ZoneApplier as Apply<Zone>>::Error;

    async fn start(&mut self, node: RoleContext) -> Result<(), Self::Error> {
        if let Some(server) = self.server.lock().as_mut() {
            server.report_problems(node.problems);
        }
        Ok(())
    }

    async fn apply(&mut self, zone: Arc<Zone>) -> Result<(), Self::Error> {
        let served_zone = ServedZone {
            is_complete: zone.is_complete(),
            hosts: zone.hosts(),
        };
        self.applier.apply(zone).await?;
        self.served_zone.send_replace(served_zone);
        self.changed.send_replace(());
        Ok(())
    }
}
