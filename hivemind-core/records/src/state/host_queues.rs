//! The events that hosts have queued, and what they report about their queues.
//!
//! A host gives each event an id. The ids of one process are consecutive, and begin at a random
//! number. The region remembers the ranges of ids that it has written, by the name of the host.
//! They depend neither on time nor on the records, so a host can retry a batch at any time.

use std::ops::Range;

use hivemind_types::ids::NodeName;
use hivemind_types::time::Timestamp;
use hivemind_types::wire::access::CredentialId;
use hivemind_types::wire::imbl_serde;
use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use crate::request::queue::{CredentialsByHost, QueueLength, QueueReport};

/// The maximum number of hosts. Beyond it, the host that was silent for the longest time is
/// forgotten.
const MAX_HOSTS: usize = 20_000;
/// The maximum number of ranges of one host. Each start of the host and each refused event can
/// begin one. Only a host that starts from an old copy of its disk needs more than the newest.
const MAX_RANGES: usize = 64;
/// The maximum number of credentials of one host. Beyond it, the one with the oldest report is
/// forgotten.
const MAX_CREDENTIALS: usize = 256;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct HostQueue {
    /// The ids that were written. No two ranges touch, and the range that has grown last is at the
    /// end.
    written: Vec<Range<u128>>,
    length: QueueLength,
    heard: Timestamp,
    /// They stay after the delivery, because the host queues further events while it cannot report.
    /// A snapshot has them in a later part.
    #[serde(skip)]
    credentials: Vec<CredentialId>,
}

/// What a region knows about the queues of all hosts.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct HostQueues(#[serde(with = "imbl_serde::map")] OrdMap<NodeName, HostQueue>);

impl HostQueues {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The number of consecutive ids from `id` on that were written.
    pub(crate) fn written_from(&self, host: &NodeName, id: u128) -> u128 {
        let range = self
            .0
            .get(host)
            .and_then(|queue| queue.written.iter().rfind(|range| range.contains(&id)));
        range.map_or(0, |range| range.end - id)
    }

    /// The first consecutive ones of these ids that were written.
    pub(crate) fn first_written(&self, host: &NodeName, ids: &Range<u128>) -> Option<Range<u128>> {
        let written = self.0.get(host)?.written.iter();
        written
            .map(|range| range.start.max(ids.start)..range.end.min(ids.end))
            .filter(|common| !common.is_empty())
            .min_by_key(|common| common.start)
    }

    pub(crate) fn add_written(&mut self, host: &NodeName, mut ids: Range<u128>, now: Timestamp) {
        let written = &mut self.hear(host, now).written;
        while let Some(at) = written
            .iter()
            .position(|range| range.start <= ids.end && ids.start <= range.end)
        {
            let touching = written.remove(at);
            ids = ids.start.min(touching.start)..ids.end.max(touching.end);
        }
        if written.len() >= MAX_RANGES {
            written.remove(0);
        }
        written.push(ids);
    }

    pub(crate) fn set_length(&mut self, host: &NodeName, length: QueueLength, now: Timestamp) {
        self.hear(host, now).length = length;
    }

    pub(crate) fn add_credential(
        &mut self,
        host: &NodeName,
        credential: CredentialId,
        now: Timestamp,
    ) {
        let credentials = &mut self.hear(host, now).credentials;
        credentials.retain(|known| *known != credential);
        if credentials.len() >= MAX_CREDENTIALS {
            credentials.remove(0);
        }
        credentials.push(credential);
    }

    pub(crate) fn credentials(&self) -> CredentialsByHost {
        let with_credentials = self
            .0
            .iter()
            .filter(|(_, queue)| !queue.credentials.is_empty());
        with_credentials
            .map(|(host, queue)| (host.clone(), queue.credentials.clone()))
            .collect()
    }

    pub(super) fn restore_credentials(&mut self, credentials: CredentialsByHost) {
        for (host, credentials) in credentials {
            self.0.entry(host).or_default().credentials = credentials;
        }
    }

    pub(crate) fn reports(&self) -> Vec<QueueReport> {
        self.0
            .iter()
            .map(|(host, queue)| QueueReport {
                host: host.clone(),
                length: queue.length,
                time: queue.heard,
            })
            .collect()
    }

    fn hear(&mut self, host: &NodeName, now: Timestamp) -> &mut HostQueue {
        if self.0.len() >= MAX_HOSTS
            && !self.0.contains_key(host)
            && let Some(oldest) = self
                .0
                .iter()
                .min_by_key(|(_, queue)| queue.heard)
                .map(|(name, _)| name.clone())
        {
            self.0.remove(&oldest);
        }
        let queue = self.0.entry(host.clone()).or_default();
        queue.heard = now;
        queue
    }
}
