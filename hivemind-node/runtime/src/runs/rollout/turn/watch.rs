//! Watches the instances that a turn has changed, for as long as its rollout goes on.
//!
//! A release can pass its checks, and still crash or fail under its clients. So beside its other
//! effects, a turn asks for an [`Observation`] each second.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_sections::RequestCount;
use serde::{Deserialize, Serialize};

use super::traffic;
use crate::rollout_messages::{Fault, Observation, WatchRequest};

const INTERVAL: Duration = Duration::from_secs(1);
/// The same while the rollout only waits for a host that is down. That can take a day.
const QUIET_INTERVAL: Duration = Duration::from_secs(5);
/// For this time after a resume, the checks run often. Their own interval may be an hour.
const CHECKS_TIME: Duration = Duration::from_secs(10);
/// For this time, each observation counts the requests. It lets clients give up on a release that
/// hangs.
const REQUESTS_TIME: Duration = Duration::from_secs(30);
/// After that, the proxies are asked this often. A thousand hosts may watch one rollout.
const LATER_REQUESTS_INTERVAL: Duration = Duration::from_secs(30);
/// The time between two requests whether the rollout is still open.
const REGION_INTERVAL: Duration = Duration::from_mins(1);
/// Ends a watch if the region cannot tell.
const MAX_WATCH: Duration = Duration::from_hours(24);

/// What a turn needs of its watch at the moment.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Attention {
    /// It drains or verifies other instances.
    Working,
    /// It does nothing else than watch.
    Close,
    /// It has its verdict.
    Distant,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Watch {
    /// The changed instances in rotation, each with the time of its resume.
    resumed: BTreeMap<String, Duration>,
    /// The ids of the instances that were unchanged at the last resume.
    unchanged: BTreeSet<String>,
    /// The requests of the service at the start of the turn.
    before: Option<RequestCount>,
    /// The first one.
    pub(super) fault: Option<Fault>,
    #[serde(skip)]
    pub(super) due: Duration,
    #[serde(skip)]
    requests_due: Duration,
    #[serde(skip)]
    region_due: Duration,
    #[serde(skip)]
    is_quiet: bool,
}

impl Watch {
    pub(super) fn add(
        &mut self,
        ids: &BTreeSet<String>,
        unchanged: &BTreeSet<String>,
        now: Duration,
    ) {
        for id in ids {
            self.resumed.entry(id.clone()).or_insert(now);
        }
        self.unchanged.clone_from(unchanged);
        self.due = now;
        self.region_due = now + REGION_INTERVAL;
    }

    pub(super) fn is_empty(&self) -> bool {
        self.resumed.is_empty()
    }

    fn is_within(&self, time: Duration, now: Duration) -> bool {
        self.resumed.values().any(|since| now < *since + time)
    }

    /// Whether requests may be on their way that show a fault.
    pub(super) fn is_fresh(&self, now: Duration) -> bool {
        self.is_within(REQUESTS_TIME, now)
    }

    pub(super) fn has_expired(&self, now: Duration) -> bool {
        !self.is_within(MAX_WATCH, now)
    }

    pub(super) fn request(&self, attention: Attention, now: Duration) -> WatchRequest {
        let is_distant = attention == Attention::Distant;
        WatchRequest {
            unchanged: (!self.is_empty()).then(|| self.unchanged.clone()),
            hurries_checks: attention == Attention::Close || self.is_within(CHECKS_TIME, now),
            counts_requests: !is_distant || self.is_fresh(now) || now >= self.requests_due,
            asks_region: is_distant && (self.fault.is_some() || now >= self.region_due),
        }
    }

    /// Returns whether this first observation shows that requests cannot judge the release.
    pub(super) fn observe(&mut self, observation: &mut Observation, now: Duration) -> bool {
        if let Some(progress) = observation.progress {
            self.region_due = now + REGION_INTERVAL;
            self.is_quiet = !progress.is_under_way && !self.is_fresh(now);
        }
        self.due = now
            + if self.is_quiet {
                QUIET_INTERVAL
            } else {
                INTERVAL
            };
        let is_first = self.before.is_none();
        let traffic = observation.traffic.as_deref().unwrap_or_default();
        let before = self.before.get_or_insert_default();
        // The proxies may have been too slow for the first observation.
        if before.requests == 0 && self.resumed.is_empty() {
            *before = traffic::total(traffic);
        }
        let before = *before;
        if observation.traffic.is_some() {
            self.requests_due = now + LATER_REQUESTS_INTERVAL;
        }
        if self.fault.is_none() {
            self.fault = observation.fault.take();
            if self.fault.is_none() {
                self.fault = traffic::find_fault(traffic, &self.resumed, before, now);
            }
            if self.fault.is_some() {
                self.due = now;
            }
        }
        is_first && before.requests == 0
    }

    /// The instances that a drain spares after the fault. If clients need some of the changed ones,
    /// the second set also spares those that work.
    pub(super) fn spared_sets(&self) -> Vec<BTreeSet<String>> {
        let Some(fault) = &self.fault else {
            return Vec::new();
        };
        vec![self.unchanged.clone(), &self.unchanged | &fault.unaffected]
    }
}
