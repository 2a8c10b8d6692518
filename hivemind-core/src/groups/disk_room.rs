//! The voters of a region that uses files tell its leader how much room their disks have, so that no write fills the smallest one.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_records::store::Files;

use crate::context::Context;
use crate::ids::{GroupId, NodeId};
use crate::node_message::PeerMessage;
use crate::time::Time;

const REPORT_INTERVAL: Duration = Duration::from_secs(1);
/// A report counts for this long.
const REPORT_LIFETIME: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(super) struct DiskRoom {
    reported_at: Time,
    /// The last report of each other voter or learner.
    reports: BTreeMap<NodeId, (i64, Time)>,
}

impl DiskRoom {
    /// As a follower, sends a report if one is due. `uses_files` says whether the data has any.
    pub(super) fn report(
        &mut self,
        (group, leader): (GroupId, NodeId),
        files: &dyn Files,
        uses_files: impl Fn() -> bool,
        ctx: &mut Context<'_>,
    ) {
        if leader == ctx.node || ctx.now.time.since(self.reported_at) < REPORT_INTERVAL {
            return;
        }
        self.reported_at = ctx.now.time;
        // An earlier version would take the report for an invalid query.
        if uses_files() {
            PeerMessage::Room(files.room()).send(group, leader, ctx);
        }
    }

    pub(super) fn on_report(&mut self, from: NodeId, bytes: i64, now: Time) {
        self.reports.insert(from, (bytes, now));
    }

    /// The least room that a voter has reported lately.
    pub(super) fn least(&mut self, now: Time) -> i64 {
        self.reports.retain(|_, (_, at)| now.since(*at) < REPORT_LIFETIME);
        self.reports.values().map(|(bytes, _)| *bytes).min().unwrap_or(i64::MAX)
    }
}
