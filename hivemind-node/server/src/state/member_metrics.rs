//! What one member knows for the metrics of the cluster. Voters fetch it as JSON, so a later
//! version can add optional fields.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use hivemind_core::time::Timestamp;
use hivemind_runtime::RegionCopy;
use hivemind_runtime::measurements::DiskSpace;
use hivemind_services::catalog::Catalog;
use serde::{Deserialize, Serialize};

/// The route. Only voters may use it.
pub(crate) const PATH: &str = "/members/figures";

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct MemberMetrics {
    pub(crate) disk: Option<DiskSpace>,
    pub(crate) last_backup: Option<Timestamp>,
    /// The regions of which it has a replica, by name.
    pub(crate) regions: BTreeMap<String, RegionMetrics>,
    /// `None` unless it knows the services of all hosts.
    pub(crate) services: Option<Limited<ServiceMetrics>>,
}

/// Something that has time series of its own, and of which users can create any number.
pub(crate) trait Ranked {
    /// The maximum number of items in a scrape.
    const LIMIT: usize;

    /// The items with the highest rank stay.
    fn rank(&self) -> impl Ord + use<Self>;
}

/// The most important items of a list.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Limited<T> {
    pub(crate) items: Vec<T>,
    /// The number of the others.
    pub(crate) omitted: usize,
}

impl<T: Ranked + Clone> Limited<T> {
    pub(crate) fn new(mut items: Vec<T>) -> Self {
        items.sort_by_cached_key(|item| Reverse(item.rank()));
        let omitted = items.len().saturating_sub(T::LIMIT);
        items.truncate(T::LIMIT);
        Limited { items, omitted }
    }

    /// Applies the limit to several lists together.
    pub(crate) fn merge(lists: &[&Self]) -> Self {
        let mut all = Self::new(lists.iter().flat_map(|list| list.items.clone()).collect());
        all.omitted = lists
            .iter()
            .map(|list| list.omitted)
            .fold(all.omitted, usize::saturating_add);
        all
    }
}

#[derive(Serialize, Deserialize)]
pub(crate) struct RegionMetrics {
    pub(crate) bytes: u64,
    pub(crate) max_bytes: u64,
    pub(crate) voters: u64,
    pub(crate) revision: u64,
    pub(crate) open_runs: u64,
    pub(crate) sessions: u64,
    pub(crate) streams: Limited<StreamMetrics>,
    pub(crate) consumers: Limited<ConsumerMetrics>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct StreamMetrics {
    pub(crate) region: String,
    pub(crate) name: String,
    pub(crate) records: u64,
    pub(crate) bytes: u64,
}

impl Ranked for StreamMetrics {
    const LIMIT: usize = 100;

    fn rank(&self) -> impl Ord + use<> {
        self.bytes
    }
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct ConsumerMetrics {
    pub(crate) region: String,
    pub(crate) stream: String,
    pub(crate) name: String,
    pub(crate) revision: u64,
    pub(crate) lag: u64,
    pub(crate) pending: u64,
    pub(crate) failed: u64,
    pub(crate) gaps: u64,
}

impl ConsumerMetrics {
    pub(crate) fn backlog(&self) -> u64 {
        self.lag.saturating_add(self.pending)
    }
}

impl Ranked for ConsumerMetrics {
    const LIMIT: usize = 500;

    fn rank(&self) -> impl Ord + use<> {
        (self.backlog(), self.failed, self.gaps)
    }
}

impl RegionMetrics {
    pub(crate) fn of(copy: &RegionCopy) -> Self {
        let mut streams = Vec::new();
        let mut consumers = Vec::new();
        for stream in copy.data.streams() {
            consumers.extend(
                copy.data
                    .consumers(&stream.name)
                    .into_iter()
                    .map(|consumer| ConsumerMetrics {
                        region: copy.name.clone(),
                        stream: stream.name.to_string(),
                        name: consumer.name.to_string(),
                        revision: consumer.floor.0,
                        lag: consumer.lag,
                        pending: consumer.pending,
                        failed: consumer.failed,
                        gaps: consumer.gaps,
                    }),
            );
            streams.push(StreamMetrics {
                region: copy.name.clone(),
                name: stream.name.to_string(),
                records: stream.records,
                bytes: stream.bytes,
            });
        }
        RegionMetrics {
            bytes: copy.data.bytes(),
            max_bytes: copy.max_bytes,
            voters: copy.voters as u64,
            revision: copy.data.revision().0,
            open_runs: copy.data.runs().open_runs().count() as u64,
            sessions: copy.data.session_count() as u64,
            streams: Limited::new(streams),
            consumers: Limited::new(consumers),
        }
    }

    /// Whether all items name this region. A member must not speak for another one.
    pub(crate) fn is_only_about(&self, region: &str) -> bool {
        self.streams
            .items
            .iter()
            .all(|stream| stream.region == region)
            && self
                .consumers
                .items
                .iter()
                .all(|consumer| consumer.region == region)
    }
}

/// The number of a service's instances in each state.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct ServiceMetrics {
    pub(crate) name: String,
    pub(crate) healthy: u64,
    pub(crate) failing: u64,
    pub(crate) down: u64,
    pub(crate) drained: u64,
    pub(crate) is_lost: bool,
}

impl Ranked for ServiceMetrics {
    const LIMIT: usize = 1_000;

    fn rank(&self) -> impl Ord + use<> {
        (self.is_lost, self.failing, self.down)
    }
}

impl ServiceMetrics {
    pub(crate) fn all(catalog: &Catalog) -> Limited<Self> {
        let services = catalog
            .service_health()
            .iter()
            .map(|(name, health)| ServiceMetrics {
                name: name.clone(),
                healthy: health.healthy,
                failing: health.failing,
                down: health.down,
                drained: health.drained,
                is_lost: health.is_lost(),
            });
        Limited::new(services.collect())
    }
}
