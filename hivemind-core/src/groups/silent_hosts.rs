//! Lets the leader of a region find the failed hosts of its site, so that their sessions also end
//! while the site is partitioned.
//!
//! Each leader starts at zero, because it may itself have been partitioned as a follower. It does
//! not count its own pauses.

use std::collections::BTreeMap;
use std::time::Duration;

use imbl::OrdSet;

use crate::ids::NodeId;
use crate::settings::Settings;
use crate::time::{Now, Time};
use crate::view::View;
use crate::wire::timing::Timing;

/// The shortest time between two updates.
const MIN_STEP: Duration = Duration::from_millis(250);
/// A longer time between two updates is a pause of the leader.
const MAX_STEP: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(super) struct SilentHosts {
    /// For how long each host has been down, by its last id.
    downtimes: BTreeMap<NodeId, Duration>,
    updated_at: Time,
    overdue: OrdSet<NodeId>,
}

impl SilentHosts {
    /// Adds the time since the last update.
    pub(super) fn update(&mut self, view: &View, settings: &Settings, now: Now) {
        let step = now.time.since(self.updated_at).min(MAX_STEP);
        if step < MIN_STEP {
            return;
        }
        self.updated_at = now.time;
        let state = &view.cluster_state;
        // The link may have failed between the removal of a host and the end of its sessions.
        let removed = state
            .down_hosts()
            .keys()
            .filter(|node| !state.is_member(**node));
        let failed = state.failed().filter(|node| view.has_failed(*node));
        let counts = |node: &NodeId| {
            state.site_of(*node) == view.site()
                && state
                    .restarting_until(*node)
                    .is_none_or(|until| until < now.wall)
        };
        let down = view
            .unreachable
            .iter()
            .chain(removed)
            .copied()
            .chain(failed)
            .filter(counts);
        self.downtimes = down
            .map(|node| {
                (
                    node,
                    self.downtimes
                        .get(&node)
                        .map_or(Duration::ZERO, |known| *known + step),
                )
            })
            .collect();
        let timing = state.timing().unwrap_or_else(|| Timing::of(settings));
        let limit = timing.time_down(timing.release_after);
        self.overdue = self
            .downtimes
            .iter()
            .filter(|(_, downtime)| **downtime >= limit)
            .map(|(node, _)| *node)
            .collect();
    }

    /// The hosts whose sessions must end.
    pub(super) fn overdue(&self) -> OrdSet<NodeId> {
        self.overdue.clone()
    }
}
