//! Time limits for recovery after faults (L1, L2) and for service during a fault (L3, L4), derived
//! from the settings.
//!
//! `docs/internals/simulator-time-limits.md` explains each formula and lists its value at the
//! default settings. A test compares the two.

use std::time::Duration;

use hivemind_core::settings::Settings;

use crate::checkers::voter_limit;

/// After this time a connection to a dead process is given up. It equals
/// `FaultProfile::idle_timeout`, the longest in the simulator.
pub const CONNECTION_TIMEOUT: Duration = Duration::from_secs(30);
/// At most one election in two fails, because of split votes or a candidate with an old log. Eight
/// failures in a row happen once in 256.
const MAX_ELECTIONS: u32 = 8;
/// Number of attempts until a request reaches a node that can respond to it.
const REQUEST_ATTEMPTS: u32 = 4;

/// Time limits for a cluster of a given size.
#[derive(Clone, Copy, Debug)]
pub struct TimeBounds<'a> {
    settings: &'a Settings,
    nodes: u32,
}

impl<'a> TimeBounds<'a> {
    /// Creates the limits for a cluster of `nodes` nodes, dead ones included.
    pub fn new(settings: &'a Settings, nodes: usize) -> Self {
        TimeBounds {
            settings,
            nodes: u32::try_from(nodes).expect("a cluster has fewer than 2^32 nodes"),
        }
    }

    /// Time until all voters follow one leader.
    pub fn leader(&self) -> Duration {
        CONNECTION_TIMEOUT + self.election() * MAX_ELECTIONS
    }

    /// Longest duration of one election.
    fn election(&self) -> Duration {
        let raft = &self.settings.raft;
        raft.tick
            * u32::try_from(2 * raft.election_ticks)
                .expect("an election takes fewer than 2^31 ticks")
    }

    /// Time until a process that is not a member is admitted.
    pub fn admission(&self) -> Duration {
        self.settings.admission_retry * REQUEST_ATTEMPTS + self.settings.raft.proposal_timeout * 2
    }

    /// Time until a node that learns of a new event has applied it.
    pub fn catch_up(&self) -> Duration {
        let events = &self.settings.events;
        (events.pull_jitter + events.pull_timeout) * REQUEST_ATTEMPTS
            + self.settings.control.degraded_after
    }

    /// L1: time until every running node is a member, has applied the last event, and trusts its
    /// view.
    pub fn position(&self) -> Duration {
        self.leader() + self.admission() + self.catch_up()
    }

    /// L1: time until every subscriber answers with the latest config of every host.
    pub fn configs(&self) -> Duration {
        let configs = &self.settings.configs;
        self.position()
            + configs.offer_retry * REQUEST_ATTEMPTS
            + configs.compare_interval * REQUEST_ATTEMPTS
            + self.settings.role_update_delay
    }

    /// Time until enough members have reported a crashed node.
    pub fn detection(&self) -> Duration {
        let membership = &self.settings.membership;
        let probes = membership.probe_period * self.neighborhood();
        let confirmed = membership.confirm_interval * (membership.confirm_pings + 1);
        probes
            + membership.suspicion_timeout
            + confirmed
            + membership.failure_report_interval
            + self.settings.control.failure_report_window
    }

    /// L2: time until crashed members are removed and all others reach each other.
    pub fn removal(&self) -> Duration {
        let control = &self.settings.control;
        let windows =
            1 + self.nodes / u32::try_from(control.max_leaves.max(1)).expect("a small number");
        self.position() + self.detection() * 2 + control.leave_window * windows
    }

    /// L1: time until the wanted number of members vote, if enough members can.
    pub fn voters(&self) -> Duration {
        let wanted = u32::try_from(voter_limit(&self.settings.control)).expect("a small number");
        self.removal() + self.settings.raft.proposal_timeout * 2 * wanted
    }

    /// The longest of these limits. A run treats anything slower as lost.
    pub fn longest(&self) -> Duration {
        self.voters().max(self.configs())
    }

    /// L3: time until another voter leads, if the leader is impaired and a majority of the others
    /// is healthy.
    pub fn takeover(&self) -> Duration {
        self.election() * (2 + MAX_ELECTIONS)
    }

    /// L3: time until a healthy leader responds to a read or proposal.
    pub fn response(&self) -> Duration {
        self.settings.raft.proposal_timeout
    }

    /// L3: time until all members know a new leader.
    pub fn leader_announcement(&self) -> Duration {
        self.election() * 2
    }

    /// L4: time until a voter that does not respond to the leader is reported.
    pub fn report(&self) -> Duration {
        self.takeover() + self.settings.control.voter_degraded_after * 2
    }

    /// L4: time until such a voter is replaced, if another member can take its place.
    pub fn replacement(&self) -> Duration {
        self.takeover()
            + self.settings.control.replace_after
            + self.settings.raft.proposal_timeout * 2
    }

    /// The largest number of nodes that probe each other.
    fn neighborhood(&self) -> u32 {
        let max_members = u32::from(self.settings.control.neighborhoods.max_members);
        self.nodes.min(max_members)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each row of the table in `docs/internals/simulator-time-limits.md` shows the computed value.
    #[test]
    fn the_documented_values_match_the_code() {
        let settings = Settings::default();
        let text = include_str!("../../../docs/internals/simulator-time-limits.md");
        for nodes in [12, 48, 1_000] {
            let bounds = TimeBounds::new(&settings, nodes);
            let all = [
                ("leader", bounds.leader()),
                ("admission", bounds.admission()),
                ("catch-up", bounds.catch_up()),
                ("position", bounds.position()),
                ("configs", bounds.configs()),
                ("detection", bounds.detection()),
                ("removal", bounds.removal()),
                ("voters", bounds.voters()),
                ("takeover", bounds.takeover()),
                ("response", bounds.response()),
                ("report", bounds.report()),
                ("replacement", bounds.replacement()),
            ];
            for (name, bound) in all {
                let row = text
                    .lines()
                    .find(|line| line.starts_with(&format!("| {name} |")))
                    .unwrap_or_else(|| {
                        panic!("docs/internals/simulator-time-limits.md has no row {name}")
                    });
                let figure = format!("{nodes}: {} s", bound.as_millis() as f64 / 1_000.0);
                assert!(
                    row.contains(&figure),
                    "{name} should be {figure} in docs/internals/simulator-time-limits.md, found: {row}"
                );
            }
        }
    }

    #[test]
    fn slower_settings_and_larger_clusters_have_longer_bounds() {
        let settings = Settings::default();
        let mut slower = Settings::default();
        slower.raft.proposal_timeout *= 2;
        slower.membership.probe_period *= 2;
        let bounds = TimeBounds::new(&settings, 48);
        let longer = TimeBounds::new(&slower, 48);
        assert!(
            longer.position() > bounds.position()
                && longer.removal() > bounds.removal()
                && longer.longest() > bounds.longest()
        );
        assert!(
            TimeBounds::new(&settings, 200).removal() > bounds.removal(),
            "leaves are rate limited"
        );
    }
}
