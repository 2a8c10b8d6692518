//! The metrics of sites. A cluster without sites has none.

use std::collections::BTreeMap;

use hivemind_api::model::MemberState;
use hivemind_core::view::View;
use hivemind_transport::LinkBytes;

use super::text::{MetricsText, labels};
use crate::conversions::state;
use crate::state::member_metrics::{Limited, Ranked};

/// The numbers of a site's hosts.
#[derive(Clone, Default)]
pub(super) struct SiteMetrics {
    name: String,
    up: usize,
    cut_off: usize,
    down: usize,
}

impl Ranked for SiteMetrics {
    const LIMIT: usize = 2_000;

    fn rank(&self) -> impl Ord + use<> {
        self.cut_off + self.down
    }
}

pub(super) fn count_hosts(view: &View) -> Limited<SiteMetrics> {
    let mut sites = BTreeMap::new();
    for host in view.cluster_state.hosts() {
        let Some(name) = host.site() else { continue };
        let site = sites.entry(name).or_insert_with(|| SiteMetrics {
            name: name.to_owned(),
            ..SiteMetrics::default()
        });
        if state(view, host.node) != MemberState::Unreachable {
            site.up += 1;
        } else if view.cluster_state.is_cut_off(host.node) {
            site.cut_off += 1;
        } else {
            site.down += 1;
        }
    }
    Limited::new(sites.into_values().collect())
}

pub(super) fn write_hosts(text: &mut MetricsText, sites: &[SiteMetrics]) {
    let hosts = sites.iter().flat_map(|site| {
        let counts = [
            ("up", site.up),
            ("cut_off", site.cut_off),
            ("down", site.down),
        ];
        counts.map(|(state, count)| (labels(&[("site", &site.name), ("state", state)]), count))
    });
    text.gauges(
        "hivemind_site_hosts",
        "Hosts of a site: up, partitioned from the voters, or down.",
        hosts,
    );
}

pub(super) fn write_own(text: &mut MetricsText, view: &View) {
    text.gauges(
        "hivemind_site_info",
        "The site of the node, if it has one.",
        view.site().map(|site| (labels(&[("site", site)]), 1)),
    );
}

pub(super) fn write_bytes(
    text: &mut MetricsText,
    view: &View,
    links: impl Iterator<Item = (String, LinkBytes)>,
) {
    let is_aboard = view.cluster_state.is_aboard(view.node);
    let samples = links.flat_map(|(ship, bytes)| {
        let counts = if is_aboard {
            [("to_ship", bytes.received), ("from_ship", bytes.sent)]
        } else {
            [("to_ship", bytes.sent), ("from_ship", bytes.received)]
        };
        counts
            .map(|(direction, count)| (labels(&[("site", &ship), ("direction", direction)]), count))
    });
    let help = "Bytes of the node's connections over the link of a ship, with IP and UDP headers. The sum over the nodes ashore is the traffic of that ship.";
    text.counters("hivemind_ship_bytes_total", help, samples);
}
