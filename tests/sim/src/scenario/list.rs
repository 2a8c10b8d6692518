//! The names and default sizes of all scenarios.

use clap::ValueEnum;

use super::{SimRunOptions, busy_fleet, chaos, dead_rack, overload};
use crate::latency_samples::LatencyMetric;

/// The value of `--scenario`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Scenario {
    /// Nothing happens. Measures the cost of an idle cluster.
    Idle,
    /// Members join, leave and announce restarts. Measures how fast events spread.
    Membership,
    /// Hosts crash. Measures how fast they disappear from DNS. With faults, any process may also
    /// crash and restart in between.
    Crash,
    /// Hosts still send, but receive nothing. Measures how fast they disappear from DNS.
    DeafHost,
    /// Nodes join. Measures how fast they are members, have caught up, and are known to all.
    Join,
    /// Hosts publish new configs. Measures how fast all subscribers have them.
    Publish,
    /// A tenth of the hosts gets little CPU time, and another tenth loses 20 % of its packets,
    /// while other hosts crash.
    Starvation,
    /// The leader crashes. Measures how long a client waits that sends a request at that moment.
    LeaderCrash,
    /// 50, 80 and 90 % of the nodes crash at once. Measures how fast the others learn of the next
    /// event.
    MassCrash,
    /// A tenth of the machines dies at once. Measures how fast the last one leaves DNS.
    DeadRack,
    /// As many daemons fall silent, but their applications work. None may leave DNS before its
    /// removal.
    FalseAlarm,
    /// Half of the subscribers are cut off while hosts publish. Measures how fast they resync, and
    /// with how many bytes.
    Partition,
    /// All faults of the level happen while members join, leave and publish; then they stop. The
    /// seed chooses settings, faults and, without `--nodes`, the size.
    Chaos,
    /// One voter at a time is impaired in a way that probes do not detect. Members must still get
    /// answers.
    GrayFailure,
    /// A cluster starts on two slow cores, loses most of its CPU time for a while, and gets it
    /// back. No running member may be evicted.
    Overload,
    /// The cluster loses the majority of its voters, and an operator continues it with one. The
    /// others may return later.
    Recovery,
    /// A voter is started from an old copy of its disk, and then the leader crashes. No
    /// acknowledged change may be lost.
    OldDisk,
    /// A voter loses the log of one Raft group, and the leader crashes. No acknowledged change may
    /// be lost, and the voter gets a new copy.
    DamagedCopy,
    /// Several voters cannot write the logs of their regions for a while. The region must continue
    /// without a restart.
    FailingLogs,
    /// Nodes pause for 1 to 60 s. A short pause must change no vote, copy or session.
    Pauses,
    /// Ephemeral hosts crash, and return, are replaced or are forgotten. No new host may inherit a
    /// run.
    Ephemeral,
    /// Files of records get wrong bits, vanish and fail, and disks fill, on all voters at once. All
    /// copies must become whole and equal.
    DamagedFiles,
    /// The disks of a minority misplace blocks, lose the end of a log, go back or fill. Keys and
    /// locks must go on, with no wrong answer.
    SickDisks,
    /// A bug changes copies of the region. The voters must find and repair them.
    DifferingCopies,
    /// Large writes and many large reads cross slow links. All must succeed, and no body may be
    /// sent again and again.
    SlowLinks,
    /// The leader of the region crashes again and again. 1,000 watchers must see every change.
    Watchers,
    /// Hosts keep a region of their own while they crash, lose disks, are cut off, leave and
    /// return.
    Region,
    /// The state machine of a program has the faults of `region`. It also gets a second version,
    /// loses its majority, and gives wrong results.
    StateMachine,
    /// Operators send and cancel runs under the faults of `chaos`, while a stolen voter tries to
    /// change, redirect and repeat them.
    Runs,
    /// One command for all nodes. Measures how fast all have taken it, and how many messages the
    /// leader sends.
    LargeRun,
    /// Single events in an idle cluster. Measures how fast 99.9 % and all nodes have each.
    Event,
    /// All nodes lose power, and start at the same moment.
    MassStart,
    /// 1,000 new hosts start each second.
    MassJoin,
    /// All hosts publish within a second, for up to 50 subscribers.
    MassPublish,
    /// The network is cut in halves, for half an hour by default. Measures how fast all nodes are
    /// back.
    Halves,
    /// A third of the hosts is behind NAT. They publish, lose their mappings, and crash.
    Nat,
    /// The links of data centres and ships come and go. Measures how fast a crashed host leaves the
    /// DNS of a site that is cut off.
    Sites,
    /// A ship is away, for an hour by default. Its hosts crash, restart and publish, and the
    /// cluster drops the events that it lacks.
    Voyage,
    /// Services and hosts that a ship does not use change all the time. Measures the bytes on its
    /// link, without and with `remote_services`.
    BusyFleet,
    /// A ship sends large events over a link that comes and goes. Each contact must make progress,
    /// and each event must arrive once.
    Pieces,
}

impl Scenario {
    /// Returns the name on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Scenario::Idle => "idle",
            Scenario::Membership => "membership",
            Scenario::Crash => "crash",
            Scenario::DeafHost => "deaf-host",
            Scenario::Join => "join",
            Scenario::Publish => "publish",
            Scenario::Starvation => "starvation",
            Scenario::LeaderCrash => "leader-crash",
            Scenario::MassCrash => "mass-crash",
            Scenario::DeadRack => "dead-rack",
            Scenario::FalseAlarm => "false-alarm",
            Scenario::Partition => "partition",
            Scenario::Chaos => "chaos",
            Scenario::GrayFailure => "gray-failure",
            Scenario::Overload => "overload",
            Scenario::Recovery => "recovery",
            Scenario::OldDisk => "old-disk",
            Scenario::DamagedCopy => "damaged-copy",
            Scenario::FailingLogs => "failing-logs",
            Scenario::Pauses => "pauses",
            Scenario::Ephemeral => "ephemeral",
            Scenario::DamagedFiles => "damaged-files",
            Scenario::SickDisks => "sick-disks",
            Scenario::DifferingCopies => "differing-copies",
            Scenario::SlowLinks => "slow-links",
            Scenario::Watchers => "watchers",
            Scenario::Region => "region",
            Scenario::StateMachine => "state-machine",
            Scenario::Runs => "runs",
            Scenario::LargeRun => "large-run",
            Scenario::Event => "event",
            Scenario::MassStart => "mass-start",
            Scenario::MassJoin => "mass-join",
            Scenario::MassPublish => "mass-publish",
            Scenario::Halves => "halves",
            Scenario::Nat => "nat",
            Scenario::Sites => "sites",
            Scenario::Voyage => "voyage",
            Scenario::BusyFleet => "busy-fleet",
            Scenario::Pieces => "pieces",
        }
    }

    /// Returns the metric whose samples end the load, if no duration is given.
    pub(super) fn measured_metric(self) -> Option<LatencyMetric> {
        match self {
            Scenario::Membership => Some(LatencyMetric::EventApplied),
            Scenario::Crash | Scenario::DeafHost => Some(LatencyMetric::RemovedFromDns),
            Scenario::Join => Some(LatencyMetric::VisibleToAll),
            Scenario::LeaderCrash => Some(LatencyMetric::VoterAnsweredAfterLeaderCrash),
            Scenario::Publish => Some(LatencyMetric::ConfigPropagated),
            _ => None,
        }
    }

    /// Returns the number of nodes if none is given.
    pub fn nodes(self, seed: u64) -> u32 {
        match self {
            Scenario::Chaos => chaos::nodes(seed),
            Scenario::DamagedFiles
            | Scenario::SlowLinks
            | Scenario::Ephemeral
            | Scenario::Voyage => SimRunOptions::MIN_NODES,
            Scenario::SickDisks
            | Scenario::DifferingCopies
            | Scenario::StateMachine
            | Scenario::Pieces => SimRunOptions::MIN_NODES,
            Scenario::DeadRack | Scenario::FalseAlarm => dead_rack::NODES,
            Scenario::Runs => 24,
            Scenario::BusyFleet => busy_fleet::NODES,
            Scenario::Pauses => 10,
            Scenario::DamagedCopy | Scenario::FailingLogs => 14,
            Scenario::GrayFailure
            | Scenario::Recovery
            | Scenario::OldDisk
            | Scenario::Watchers
            | Scenario::Region => 14,
            Scenario::Overload => overload::nodes(seed),
            _ => 48,
        }
    }
}
