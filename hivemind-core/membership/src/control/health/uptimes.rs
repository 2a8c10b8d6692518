//! Measures for how long possible voters have been up in their sites.
//!
//! A member is *steady* if it has certainly been up for `replace_after`. Only then does it take the
//! vote of a running voter, so a site whose link comes and goes gets none. Each leader starts at
//! zero.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::NodeId;
use hivemind_types::time::Time;
use hivemind_types::wire::site::Location;

/// A member that was up, but did not follow the log, waits this many times as long.
const LAGGING_FACTOR: u32 = 12;

#[derive(Debug)]
struct Uptime {
    since: Time,
    location: Option<Location>,
}

/// Empty unless a possible voter has a site.
#[derive(Debug, Default)]
pub(crate) struct Uptimes {
    members: BTreeMap<NodeId, Uptime>,
}

impl Uptimes {
    /// `suspects` are the members with credible failure reports.
    pub(crate) fn update(&mut self, state: &ClusterState, suspects: &BTreeSet<NodeId>, now: Time) {
        let in_regions = state
            .hosts_of_regions()
            .into_values()
            .flatten()
            .chain(state.regions().values().flat_map(|region| region.members()));
        let possible_voters: Vec<NodeId> = state.eligible().chain(in_regions).collect();
        let before = std::mem::take(&mut self.members);
        if possible_voters
            .iter()
            .all(|node| state.site_of(*node).is_none())
        {
            return;
        }
        for node in possible_voters
            .into_iter()
            .filter(|node| !state.has_failed(*node) && !suspects.contains(node))
        {
            let location = state
                .member(node)
                .and_then(|member| Location::declared_in(&member.features));
            let since = before
                .get(&node)
                .filter(|known| known.location == location)
                .map_or(now, |known| known.since);
            self.members.insert(node, Uptime { since, location });
        }
    }

    /// Counts the time of a member from the next update on.
    pub(crate) fn restart(&mut self, node: NodeId) {
        self.members.remove(&node);
    }

    /// The members that have been up for `limit`. `demoted_at` says when members lost their votes
    /// because they did not follow the log.
    pub(crate) fn steady(
        &self,
        limit: Duration,
        demoted_at: &BTreeMap<NodeId, Time>,
        now: Time,
    ) -> BTreeSet<NodeId> {
        let is_steady = |node: &NodeId, since: Time| match demoted_at
            .get(node)
            .filter(|demoted| **demoted > since)
        {
            Some(demoted) => now.since(*demoted) >= limit * LAGGING_FACTOR,
            None => now.since(since) >= limit,
        };
        self.members
            .iter()
            .filter(|(node, uptime)| is_steady(node, uptime.since))
            .map(|(node, _)| *node)
            .collect()
    }
}
