//! Logs the reports of the state machine: each problem, and at most one other report per second and
//! kind. Counts the reports that are left out.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_core::context::Report;
use hivemind_core::ids::NodeName;
use tokio::time::Instant;

const INTERVAL: Duration = Duration::from_secs(1);

/// Writes reports to the log with a rate limit for each kind.
#[derive(Debug)]
pub(super) struct ReportLog {
    node: NodeName,
    kinds: BTreeMap<Box<str>, KindState>,
}

#[derive(Debug)]
struct KindState {
    last_logged: Instant,
    left_out: u64,
}

impl ReportLog {
    pub(super) fn new(node: NodeName) -> Self {
        ReportLog {
            node,
            kinds: BTreeMap::new(),
        }
    }

    /// Logs a report, or counts it as left out.
    pub(super) fn log(&mut self, report: &Report, now: Instant) {
        // A node has few problems at a time, and each one is different.
        let left_out = if matches!(report, Report::Problem { .. }) {
            Some(0)
        } else {
            self.admit(kind(report), now)
        };
        if let Some(left_out) = left_out {
            write(&self.node, report, left_out);
        }
    }

    /// Returns how many reports of this kind were left out since the last logged one, or `None` if
    /// this one is left out too.
    fn admit(&mut self, kind: &str, now: Instant) -> Option<u64> {
        let Some(state) = self.kinds.get_mut(kind) else {
            self.kinds.insert(
                kind.into(),
                KindState {
                    last_logged: now,
                    left_out: 0,
                },
            );
            return Some(0);
        };
        if now.duration_since(state.last_logged) < INTERVAL {
            state.left_out += 1;
            return None;
        }
        state.last_logged = now;
        Some(std::mem::take(&mut state.left_out))
    }
}

fn kind(report: &Report) -> &str {
    match report {
        Report::Dropped { .. } => "dropped",
        // So a quick change to another phase is logged too.
        Report::Phase(phase) => phase,
        Report::ConflictingConfig { .. } => "conflicting config",
        Report::SeqJumped => "seq jumped",
        Report::Fork { .. } => "fork",
        Report::FailureReported { .. } => "failure reported",
        Report::DuplicateNode { .. } => "duplicate node",
        Report::UntrustedClusterState { .. } => "untrusted cluster state",
        Report::NotFollowing { .. } => "not following",
        Report::NewGeneration { .. } => "new generation",
        Report::UnconfirmedRecovery { .. } => "unconfirmed recovery",
        Report::Problem { .. } => "problem",
        Report::Limit(what) => what,
        Report::CacheDamaged(what) => what,
    }
}

fn write(node: &NodeName, report: &Report, left_out: u64) {
    match report {
        Report::Dropped { peer, reason } => {
            tracing::debug!(%node, %peer, ?reason, left_out, "dropped a frame from the network")
        }
        Report::Phase(phase) => tracing::info!(%node, left_out, "{phase}"),
        Report::ConflictingConfig { node: host } => {
            tracing::warn!(%node, %host, left_out, "two different configs have the same version; the one with the larger hash is used");
        }
        Report::SeqJumped => {
            tracing::warn!(%node, left_out, "another node has a newer version of this node's own config; publishing it again with a higher version")
        }
        Report::Fork { with } => {
            tracing::error!(%node, %with, left_out, "two nodes have different events at the same position")
        }
        Report::FailureReported { suspect, reporter } => {
            tracing::info!(%node, %suspect, %reporter, left_out, "a member reports that it cannot reach another")
        }
        Report::DuplicateNode {
            node: duplicate,
            original,
            copy,
        } => {
            tracing::error!(%node, %duplicate, %original, %copy, left_out, "two processes run with the same identity because a data directory was copied; the copy is refused");
        }
        Report::UntrustedClusterState { peer } => {
            tracing::warn!(%node, %peer, left_out, "ignored a cluster state that no voter signed which admitted this node");
        }
        Report::NotFollowing { node: follower } => {
            tracing::warn!(%node, %follower, left_out, "a voter or learner does not answer Raft messages or does not catch up");
        }
        Report::NewGeneration {
            generation,
            discarded,
            new_ca: _,
        } => {
            tracing::warn!(%node, generation, discarded = discarded.len(), "the cluster was recovered; this node follows the new generation");
            // The number of lines is limited.
            for changes in discarded.chunks(20) {
                tracing::warn!(%node, changes = changes.join("; "), "discarded changes that the recovered cluster does not contain");
            }
        }
        Report::UnconfirmedRecovery { peer } => {
            tracing::error!(%node, %peer, left_out, "another node says that the cluster was recovered, but the recovery key did not sign that");
        }
        Report::Problem {
            finding,
            is_over: false,
        } => tracing::warn!(%node, "problem: {}", finding.message),
        Report::Problem {
            finding,
            is_over: true,
        } => tracing::info!(%node, "the problem is over: {}", finding.message),
        Report::Limit(what) => tracing::warn!(%node, left_out, "limit reached: {what}"),
        Report::CacheDamaged(what) => {
            tracing::warn!(%node, left_out, "a cache entry is damaged and will be rebuilt: {what}")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_is_logged_at_most_once_a_second() {
        let mut log = ReportLog::new(NodeName::new("a").unwrap());
        let start = Instant::now();
        assert_eq!(log.admit("dropped", start), Some(0));
        for _ in 0..1000 {
            assert_eq!(log.admit("dropped", start + INTERVAL / 2), None);
        }
        assert_eq!(log.admit("fork", start + INTERVAL / 2), Some(0));
        assert_eq!(log.admit("dropped", start + INTERVAL), Some(1000));
        assert_eq!(log.admit("dropped", start + 3 * INTERVAL), Some(0));
    }
}
