//! Metrics of regions, with their streams and consumers.

use std::collections::BTreeMap;

use hivemind_core::machine::Machine;
use hivemind_runtime::CopyStatus;

use super::text::{MetricType, MetricsText, labels};
use crate::state::member_metrics::{ConsumerMetrics, Limited, RegionMetrics, StreamMetrics};

/// The regions of a scrape. The limits of streams and consumers apply to all of them together.
pub(super) struct RegionList<'a> {
    regions: BTreeMap<&'a str, &'a RegionMetrics>,
    pub(super) streams: Limited<StreamMetrics>,
    pub(super) consumers: Limited<ConsumerMetrics>,
}

impl<'a> RegionList<'a> {
    pub(super) fn new(regions: BTreeMap<&'a str, &'a RegionMetrics>) -> Self {
        let streams: Vec<_> = regions.values().map(|region| &region.streams).collect();
        let consumers: Vec<_> = regions.values().map(|region| &region.consumers).collect();
        RegionList {
            streams: Limited::merge(&streams),
            consumers: Limited::merge(&consumers),
            regions,
        }
    }

    pub(super) fn has(&self, region: &str) -> bool {
        self.regions.contains_key(region)
    }

    /// Whether a consumer without series could be stuck.
    pub(super) fn may_omit_backlog(&self) -> bool {
        self.consumers.omitted > 0
            && self
                .consumers
                .items
                .last()
                .is_some_and(|last| last.backlog() > 0)
    }

    pub(super) fn write(&self, text: &mut MetricsText) {
        self.write_regions(text);
        self.write_streams(text);
        self.write_consumers(text);
    }

    fn write_regions(&self, text: &mut MetricsText) {
        let mut gauge = |name, help, value: fn(&RegionMetrics) -> u64| {
            text.gauges(
                name,
                help,
                self.regions
                    .iter()
                    .map(|(name, region)| (labels(&[("region", name)]), value(region))),
            );
        };
        gauge(
            "hivemind_region_bytes",
            "The size of all records of a region.",
            |region| region.bytes,
        );
        gauge(
            "hivemind_region_max_bytes",
            "Above this size, the region refuses new records.",
            |region| region.max_bytes,
        );
        gauge("hivemind_region_voters", "Its voters.", |region| {
            region.voters
        });
        gauge(
            "hivemind_region_revision",
            "The revision of its last record.",
            |region| region.revision,
        );
        gauge(
            "hivemind_region_open_runs",
            "Its runs that have not ended.",
            |region| region.open_runs,
        );
        gauge("hivemind_region_sessions", "Its open sessions.", |region| {
            region.sessions
        });
        gauge(
            "hivemind_region_streams",
            "Its streams and tables.",
            |region| {
                region
                    .streams
                    .omitted
                    .saturating_add(region.streams.items.len()) as u64
            },
        );
    }

    fn write_streams(&self, text: &mut MetricsText) {
        let labels_of = |stream: &StreamMetrics| {
            labels(&[("region", &stream.region), ("stream", &stream.name)])
        };
        let mut gauge = |name, help, value: fn(&StreamMetrics) -> u64| {
            text.gauges(
                name,
                help,
                self.streams
                    .items
                    .iter()
                    .map(|stream| (labels_of(stream), value(stream))),
            );
        };
        gauge(
            "hivemind_stream_records",
            "Records of a stream or table.",
            |stream| stream.records,
        );
        gauge(
            "hivemind_stream_bytes",
            "The size of these records.",
            |stream| stream.bytes,
        );
    }

    fn write_consumers(&self, text: &mut MetricsText) {
        let labels_of = |one: &ConsumerMetrics| {
            labels(&[
                ("region", &one.region),
                ("stream", &one.stream),
                ("consumer", &one.name),
            ])
        };
        let mut metric = |name, kind, help, value: fn(&ConsumerMetrics) -> u64| {
            text.family(
                name,
                kind,
                help,
                self.consumers
                    .items
                    .iter()
                    .map(|one| (labels_of(one), value(one))),
            );
        };
        metric(
            "hivemind_consumer_lag",
            MetricType::Gauge,
            "Records that a consumer has not looked at.",
            |one| one.lag,
        );
        metric(
            "hivemind_consumer_pending",
            MetricType::Gauge,
            "Records that its readers have not settled.",
            |one| one.pending,
        );
        metric(
            "hivemind_consumer_revision",
            MetricType::Gauge,
            "Its readers have settled all records up to this revision.",
            |one| one.revision,
        );
        metric(
            "hivemind_consumer_failed_records",
            MetricType::Gauge,
            "Records that its readers could not process.",
            |one| one.failed,
        );
        metric(
            "hivemind_consumer_gaps_total",
            MetricType::Counter,
            "How often records were removed before they were processed.",
            |one| one.gaps,
        );
    }
}

/// The name and the term of each region of which the node has a replica, and 1 if the node leads
/// it.
pub(super) fn terms(machine: &Machine) -> Vec<(String, [u64; 2])> {
    let own = Some(machine.status().node);
    machine
        .groups()
        .filter_map(|status| {
            Some((
                status.name,
                [
                    machine.group_term(status.group)?,
                    (status.leader == own).into(),
                ],
            ))
        })
        .collect()
}

pub(super) fn write_terms(text: &mut MetricsText, terms: &[(String, [u64; 2])]) {
    let samples = |at: usize| {
        terms
            .iter()
            .map(move |(region, values)| (labels(&[("region", region)]), values[at]))
    };
    text.gauges(
        "hivemind_region_term",
        "The Raft term of a region. It rises with each election.",
        samples(0),
    );
    text.gauges(
        "hivemind_region_leader",
        "1 if this node is the leader of the region.",
        samples(1),
    );
}

/// The caches of tables on a node that is not a voter of their region.
pub(super) fn write_copies(text: &mut MetricsText, copies: &[CopyStatus]) {
    let samples = |value: fn(&CopyStatus) -> u64| {
        copies.iter().map(move |copy| {
            let names = [("region", &*copy.region), ("table", copy.table.as_str())];
            (labels(&names), value(copy))
        })
    };
    text.gauges(
        "hivemind_table_copy_bytes",
        "The size of this node's cache of a table.",
        samples(|copy| copy.bytes),
    );
    text.gauges(
        "hivemind_table_copy_stale",
        "1 if the cache gets no updates, because no voter answers.",
        samples(|copy| copy.stale_since.is_some().into()),
    );
}
