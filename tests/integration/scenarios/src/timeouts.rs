//! Timeouts for tests, derived from the settings. They are for an idle machine and a LAN with 1 %
//! packet loss.

use std::time::Duration;

use hivemind_core::settings::Settings;

/// Time until a leader is elected: two elections with the longest timeout.
pub fn election(settings: &Settings) -> Duration {
    let raft = &settings.raft;
    raft.tick * u32::try_from(raft.election_ticks * 4).unwrap_or(u32::MAX)
}

/// Time until all nodes of a neighborhood know a committed event, a leader heartbeat or a config.
/// It is pushed and gossiped; a node that missed it compares or pulls, twice if the first attempt
/// is lost.
pub fn spread(settings: &Settings) -> Duration {
    let events = settings.events.pull_jitter + settings.events.pull_timeout * 2;
    let configs = settings.configs.offer_retry * 2 + settings.configs.compare_interval * 3;
    settings.membership.gossip_period * 10 + events.max(configs)
}

/// Time until a joining node is a member and known to all: three attempts with jitter, and one lost
/// proposal.
pub fn join(settings: &Settings) -> Duration {
    settings.admission_retry * 5
        + election(settings)
        + settings.raft.proposal_timeout
        + spread(settings)
}

/// Time until all `members` know that a crashed node was removed. Each member is probed within as
/// many periods as there are members, plus one for a lost probe. Then come suspicion, confirmation
/// pings and failure reports.
pub fn leave(settings: &Settings, members: u32) -> Duration {
    let swim = &settings.membership;
    let found = swim.probe_period * (members + 2) + swim.suspicion_timeout;
    let confirmed =
        swim.confirm_interval * swim.confirm_pings * 2 + swim.failure_report_interval * 4;
    found + confirmed + election(settings) + spread(settings)
}

/// Time until every node reports that there is no quorum. The last leader heartbeat may still be in
/// transit, voters wait for the leader to notice, and all check once per heartbeat.
pub fn degraded(settings: &Settings) -> Duration {
    let control = &settings.control;
    let voters = election(settings) + control.voter_degraded_after;
    let others = settings.membership.gossip_period * 10 + control.degraded_after;
    voters.max(others) + control.leader_heartbeat_interval * 2
}
