//! The lengths of the queues of events.

use std::cmp::Reverse;

use hivemind_client::internal::QueueLength;
use hivemind_core::ids::NodeName;
use hivemind_core::regions::{GLOBAL, RegionState};
use hivemind_runtime::{EventQueue, NodeHandle};

use super::sources::read_machine;
use super::text::{MetricsText, labels};
use crate::routes::records::queue::is_of_known_host;

/// The maximum number of other hosts in a scrape. Those with the longest queues stay.
const MAX_HOSTS: usize = 1_000;

/// Each node has its own length. A voter also has the lengths that other hosts have reported.
pub(super) async fn write(text: &mut MetricsText, node: &NodeHandle, own: &NodeName) {
    let reports = read_machine(node, |machine| {
        machine
            .group_data::<RegionState>(GLOBAL)
            .map(RegionState::queue_reports)
    });
    let mut reports = reports.await.flatten().unwrap_or_default();
    let view = node.view();
    reports.retain(|report| {
        report.host != *own
            && view
                .as_ref()
                .is_some_and(|view| is_of_known_host(report, view))
    });
    reports.sort_by_cached_key(|report| Reverse((report.length.set_aside, report.length.waiting)));
    let lengths = reports
        .iter()
        .take(MAX_HOSTS)
        .map(|report| (&report.host, report.length));
    let samples = |(host, length): (&NodeName, QueueLength)| {
        [("waiting", length.waiting), ("set_aside", length.set_aside)]
            .map(|(state, count)| (labels(&[("host", host.as_str()), ("state", state)]), count))
    };
    text.gauges(
        "hivemind_queue_events",
        "Queued events of this host that wait or are set aside. A voter also has the last reports of up to 1,000 other hosts.",
        lengths
            .chain([(own, EventQueue::of(node).length())])
            .flat_map(samples),
    );
}
