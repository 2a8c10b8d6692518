//! Notices that an outage of the voters has ended, so that the leader does not act on the failure
//! reports from that time.
//!
//! Connections return one after the other. Until then, a report says only that its member could not
//! be reached during the outage. Each voter keeps this state, because any of them may lead
//! afterwards.

use std::time::Duration;

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::NodeId;
use hivemind_types::time::Time;

use crate::context::Context;
use crate::protocol::message::FailureReport;

/// A voter with a working connection hears other members more often than this.
const SILENCE: Duration = Duration::from_secs(2);
/// The time for a dial that began during the outage, the longest back-off of the transport, and
/// another dial.
const RECONNECT_TIME: Duration = Duration::from_secs(8);

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Outages {
    last_frame: Option<Time>,
    /// The last frame from a member outside the Raft group.
    last_host_frame: Time,
    /// Probes of this voter have failed while it heard no such member.
    has_lost_hosts: bool,
    hosts_returned_at: Option<Time>,
    /// The last time at which this voter lacked a quorum, or heard a first member after a start or
    /// a pause.
    voters_returned_at: Option<Time>,
}

impl Outages {
    /// Handles a frame from any member.
    pub(crate) fn record_frame(
        &mut self,
        lacks_quorum: bool,
        state: Option<&ClusterState>,
        now: Time,
    ) {
        let ends_silence = self
            .last_frame
            .replace(now)
            .is_none_or(|last| now.since(last) > SILENCE);
        // A sole voter gets no heartbeats, so silence is normal there.
        if lacks_quorum || (ends_silence && state.is_some_and(|state| state.voters().count() > 1)) {
            self.voters_returned_at = Some(now);
        }
    }

    /// Handles a frame from a member outside the Raft group.
    pub(crate) fn record_host_frame(
        &mut self,
        host: NodeId,
        state: Option<&ClusterState>,
        ctx: &Context<'_>,
    ) {
        self.last_host_frame = ctx.now.time;
        // Other hosts seldom send. Each of their frames would look like the end of an outage.
        let is_near = |state: &ClusterState| {
            state.site_of(host) == state.site_of(ctx.node) && !state.is_behind_nat(host)
        };
        if self.has_lost_hosts && state.is_some_and(is_near) {
            self.has_lost_hosts = false;
            self.hosts_returned_at = Some(ctx.now.time);
        }
    }

    /// Handles a failure report of this voter itself.
    pub(crate) fn record_own_report(&mut self, report: &FailureReport, now: Time) {
        self.has_lost_hosts = !report.failed.is_empty() && !self.hears_hosts(now);
    }

    /// Whether a member outside the Raft group has sent a frame recently.
    pub(super) fn hears_hosts(&self, now: Time) -> bool {
        now.since(self.last_host_frame) <= SILENCE
    }

    /// Whether a recent outage can be the only reason for the reports about a member.
    pub(super) fn may_explain(
        &self,
        suspect: NodeId,
        reporters: &[NodeId],
        state: &ClusterState,
        now: Time,
    ) -> bool {
        let is_recent = |end: Option<Time>| end.is_some_and(|end| now.since(end) < RECONNECT_TIME);
        // What hosts say about each other does not depend on the voters.
        let depends_on_voters =
            state.is_voter(suspect) || reporters.iter().all(|node| state.is_voter(*node));
        is_recent(self.hosts_returned_at)
            || (depends_on_voters && is_recent(self.voters_returned_at))
    }
}
