//! Metrics of regions. Only nodes that have a copy of a region report them. Prometheus adds a time series for each stream and consumer, so their number is
//! limited.

use std::cmp::Reverse;

use hivemind_core::machine::Machine;
use hivemind_core::regions::{ConsumerStatus, StreamName, StreamStatus};
use hivemind_runtime::{CopyStatus, RegionCopy};

use super::text::MetricsText;

/// The maximum number of streams with metrics of their own: the largest ones.
const MAX_STREAMS: usize = 100;
/// The maximum number of consumers with metrics of their own: those with the most records left.
const MAX_CONSUMERS: usize = 100;

type CopyMetric = fn(&CopyStatus) -> u64;
type RegionMetric = fn(&RegionCopy) -> u64;
type StreamMetric = fn(&StreamStatus) -> u64;
type ConsumerMetric = fn(&ConsumerStatus) -> u64;

pub(super) fn write(text: &mut MetricsText, copies: &[RegionCopy]) {
    if copies.is_empty() {
        return;
    }
    let region_metrics: [(&str, &str, RegionMetric); 6] = [
        ("hivemind_region_bytes", "The size of all records of a region.", |copy| copy.data.bytes()),
        ("hivemind_region_max_bytes", "Above this size, the region refuses new records.", |copy| copy.max_bytes),
        ("hivemind_region_voters", "Its voters.", |copy| copy.voters as u64),
        ("hivemind_region_revision", "The revision of its last record.", |copy| copy.data.revision().0),
        ("hivemind_region_open_runs", "Its runs that have not ended.", |copy| copy.data.runs().open_runs().count() as u64),
        ("hivemind_region_streams", "Its streams and tables.", |copy| copy.data.streams().count() as u64),
    ];
    for (name, help, value) in region_metrics {
        text.head(name, "gauge", help);
        for copy in copies {
            text.sample(name, &format!("{{region=\"{}\"}}", copy.name), value(copy));
        }
    }
    let streams = copies.iter().flat_map(|copy| copy.data.streams().map(move |stream| (copy, stream)));
    let mut streams: Vec<(&RegionCopy, StreamStatus)> = streams.collect();
    streams.sort_by_key(|(_, stream)| Reverse(stream.bytes));
    let of_stream = |(copy, stream): &(&RegionCopy, StreamStatus)| {
        copy.data.consumers(&stream.name).into_iter().map(|consumer| (copy.name.clone(), stream.name.clone(), consumer)).collect::<Vec<_>>()
    };
    let mut consumers: Vec<(String, StreamName, ConsumerStatus)> =
        streams.iter().filter(|(_, stream)| stream.consumers > 0).flat_map(of_stream).collect();
    consumers.sort_by_key(|(_, _, consumer)| Reverse(consumer.lag + consumer.pending));
    consumers.truncate(MAX_CONSUMERS);

    let stream_metrics: [(&str, &str, StreamMetric); 2] = [
        ("hivemind_stream_records", "Records of a stream or table.", |stream| stream.records),
        ("hivemind_stream_bytes", "The size of these records.", |stream| stream.bytes),
    ];
    for (name, help, value) in stream_metrics {
        text.head(name, "gauge", help);
        for (copy, stream) in streams.iter().take(MAX_STREAMS) {
            text.sample(name, &format!("{{region=\"{}\",stream=\"{}\"}}", copy.name, stream.name), value(stream));
        }
    }
    if consumers.is_empty() {
        return;
    }
    let consumer_metrics: [(&str, &str, &str, ConsumerMetric); 4] = [
        ("hivemind_consumer_lag", "gauge", "Records that a consumer has not looked at.", |consumer| consumer.lag),
        ("hivemind_consumer_pending", "gauge", "Records that its readers have not settled.", |consumer| consumer.pending),
        ("hivemind_consumer_failed_records", "gauge", "Records that its readers could not process.", |consumer| consumer.failed),
        ("hivemind_consumer_gaps_total", "counter", "How often records were removed before they were processed.", |consumer| consumer.gaps),
    ];
    for (name, kind, help, value) in consumer_metrics {
        text.head(name, kind, help);
        for (region, stream, consumer) in &consumers {
            text.sample(name, &format!("{{region=\"{region}\",stream=\"{stream}\",consumer=\"{}\"}}", consumer.name), value(consumer));
        }
    }
}

/// The name and the term of each region of which the node has a copy, and 1 if the node leads it.
pub(super) fn terms(machine: &Machine) -> Vec<(String, [u64; 2])> {
    let own = Some(machine.status().node);
    machine.groups().filter_map(|status| Some((status.name, [machine.group_term(status.group)?, (status.leader == own).into()]))).collect()
}

pub(super) fn write_terms(text: &mut MetricsText, terms: &[(String, [u64; 2])]) {
    let gauges = [
        ("hivemind_region_term", "The Raft term of a region. It rises with each election."),
        ("hivemind_region_leader", "1 if this node is the leader of the region."),
    ];
    for (at, (name, help)) in gauges.into_iter().enumerate().filter(|_| !terms.is_empty()) {
        text.head(name, "gauge", help);
        terms.iter().for_each(|(region, values)| text.sample(name, &format!("{{region=\"{region}\"}}"), values[at]));
    }
}

/// The copies of tables on a node that is not a voter of their region.
pub(super) fn write_copies(text: &mut MetricsText, copies: &[CopyStatus]) {
    let metrics: [(&str, &str, CopyMetric); 2] = [
        ("hivemind_table_copy_bytes", "The size of this node's copy of a table.", |copy| copy.bytes),
        ("hivemind_table_copy_stale", "1 if the copy gets no updates, because no voter answers.", |copy| copy.stale_since.is_some().into()),
    ];
    for (name, help, value) in metrics.into_iter().filter(|_| !copies.is_empty()) {
        text.head(name, "gauge", help);
        for copy in copies {
            text.sample(name, &format!("{{region=\"{}\",table=\"{}\"}}", copy.region, copy.table), value(copy));
        }
    }
}
