//! One round on the leader: it asks each voter for its digest, until the voter has responded or is
//! given up.

use std::sync::Arc;
use std::time::Duration;

use hivemind_types::SmallMap;
use hivemind_types::ids::NodeId;
use hivemind_types::time::Time;

use super::judgment::Evidence;
use crate::CopyDigest;

const REQUEST_INTERVAL: Duration = Duration::from_secs(1);
/// The round ends without a voter that has not responded for this time.
const MAX_SILENCE: Duration = Duration::from_secs(6);
/// The same for a voter that responds, but gets no further. The indexes of a stream show no
/// progress while they are read.
const MAX_STANDSTILL: Duration = Duration::from_mins(5);

/// A voter whose digest is missing.
struct Awaited {
    heard_at: Time,
    advanced_at: Time,
    done: u64,
    total: u64,
}

pub(super) struct Round {
    pub(super) evidence: Evidence,
    pub(super) began_at: Time,
    awaited: SmallMap<NodeId, Awaited>,
    next_request: Time,
}

impl Round {
    pub(super) fn new(evidence: Evidence, now: Time) -> Self {
        let awaited = evidence
            .voters
            .iter()
            .map(|voter| {
                (
                    *voter,
                    Awaited {
                        heard_at: now,
                        advanced_at: now,
                        done: 0,
                        total: 0,
                    },
                )
            })
            .collect();
        Round {
            evidence,
            began_at: now,
            awaited,
            next_request: now,
        }
    }

    /// Returns the voters to ask now.
    pub(super) fn tick(&mut self, now: Time) -> Vec<NodeId> {
        if now < self.next_request {
            return Vec::new();
        }
        // If this node was paused, the others had no request to respond to.
        let last_request = self.next_request - REQUEST_INTERVAL;
        self.awaited.retain(|_, voter| {
            last_request.since(voter.heard_at) < MAX_SILENCE
                && now.since(voter.advanced_at) < MAX_STANDSTILL
        });
        self.next_request = now + REQUEST_INTERVAL;
        self.awaited.keys().copied().collect()
    }

    pub(super) fn on_progress(&mut self, from: NodeId, done: u64, total: u64, now: Time) {
        let Some(voter) = self.awaited.get_mut(&from) else {
            return;
        };
        let advanced_at = if done == voter.done {
            voter.advanced_at
        } else {
            now
        };
        *voter = Awaited {
            heard_at: now,
            advanced_at,
            done,
            total,
        };
    }

    pub(super) fn on_digest(&mut self, from: NodeId, digest: Option<Arc<CopyDigest>>) {
        if self.awaited.remove(&from).is_some()
            && let Some(digest) = digest
        {
            self.evidence.digests.insert(from, digest);
        }
    }

    pub(super) fn is_complete(&self) -> bool {
        self.awaited.is_empty()
    }

    /// How far the slowest voter is.
    pub(super) fn percent(&self) -> u8 {
        let percents = self
            .awaited
            .values()
            .map(|voter| voter.done.saturating_mul(100) / voter.total.max(1));
        percents.fold(100, u64::min) as u8
    }
}
