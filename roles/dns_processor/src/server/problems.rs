//! Reports the lasting problems of a DNS server.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use hivemind_core::role::ProblemReporter;
use tokio::time::{MissedTickBehavior, interval};

use super::Shared;
use super::bind::is_missing;
use crate::zone::RejectedData;

/// How often to check whether the machine has the addresses of the server.
const ADDRESS_INTERVAL: Duration = Duration::from_secs(2);

/// Reports the data that the current zone ignores, and those `addresses` that the machine does not have. Ends when the server stops.
pub(super) async fn report(shared: Arc<Shared>, addresses: Vec<SocketAddr>, reporter: ProblemReporter) {
    let (mut zones, mut checks) = (shared.zone.subscribe(), interval(ADDRESS_INTERVAL));
    checks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut missing = Vec::new();
    loop {
        tokio::select! {
            _ = checks.tick() => missing = addresses.iter().filter(|address| is_missing(**address)).map(missing_address).collect(),
            _ = zones.changed() => {}
            () = shared.stopped() => return,
        }
        reporter.set(missing.iter().cloned().chain(shared.zone().rejected().iter().map(ignored_data)).collect());
    }
}

/// Describes an address that the machine does not have.
pub(crate) fn missing_address(address: &SocketAddr) -> String {
    format!(
        "{} is not an address of this machine, so DNS is not answered there; bring its interface up, or correct roles.dns_processor.listen",
        address.ip()
    )
}

fn ignored_data(RejectedData { name, kind, reason, .. }: &RejectedData) -> String {
    format!(
        "ignores the section {kind} of {name}, or a part of it: {reason}. Other records in that section may keep their last valid version"
    )
}
