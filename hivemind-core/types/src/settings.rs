//! The settings of a machine. The documentation of each one states its unit, its default, and the
//! effect of a change.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::cluster_state::NeighborhoodLimits;
use crate::ids::PublicKey;
use crate::injected_bug::InjectedBug;
use crate::wire::access::AdmissionPolicy;
use crate::wire::feature::{self, FeatureName};
use crate::wire::site::Location;
use crate::wire::timing::Timing;

/// The typical time until a neighbor has probed a silent host, and the leader has the reports. The
/// rest of `down_after` is for direct pings.
const FIRST_PROBE: Duration = Duration::from_millis(1_300);
/// With fewer pings, single lost packets would look like failures.
const MIN_PINGS: u32 = 3;
const DEFAULT_RELEASE_AFTER: Duration = Duration::from_secs(15);

/// The settings of a machine. The default suits a LAN.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// How failed members are detected.
    pub membership: MembershipSettings,
    /// Every Raft group of the node.
    pub raft: RaftSettings,
    /// The control plane.
    pub control: ControlSettings,
    /// The event log.
    pub events: EventSettings,
    /// Hosts' configs.
    pub configs: ConfigSettings,
    /// The data of regions.
    pub regions: RegionSettings,
    /// The shortest time between two updates of the roles. A lone change of the view takes effect
    /// at once, and those within this time after it share an update. Default 10 ms. Higher: less
    /// work during many changes. Lower: these take effect sooner.
    pub role_update_delay: Duration,
    /// A join, resume or resync request without a response is retried after this time, with jitter.
    /// Default 500 ms. Higher: less load on a busy control plane. Lower: faster joins if packets
    /// are lost.
    pub admission_retry: Duration,
    /// If a frame of an earlier start of a node arrives this long after the first frame of a later
    /// start, two processes share the id. Default 3 s. Higher: tolerates slower networks. Lower:
    /// detects copied data directories sooner.
    pub duplicate_after: Duration,
    /// The optional features that this node supports. Default: all that this build knows. A node
    /// that lacks an enabled feature stops.
    pub features: BTreeSet<FeatureName>,
    /// A deliberate bug, to test the checkers of the simulator. Default: none.
    #[cfg(feature = "injected-bugs")]
    pub injected_bug: Option<InjectedBug>,
}

/// Failure detection by SWIM (Das, Gupta, Motivala, 2002), confirmed by direct probes and by the
/// quorum.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MembershipSettings {
    /// Each node probes one neighbor per period. Default 850 ms. Higher: less traffic. Lower:
    /// failures are found sooner. A failed node is probed after 1 period in the median, and after
    /// 4.6 periods at the 99th percentile.
    pub probe_period: Duration,
    /// If a neighbor does not respond to a probe within this time, other neighbors are asked to
    /// probe it. Default 200 ms; limited to half of `probe_period`. Higher: tolerates slow links.
    pub probe_timeout: Duration,
    /// The number of neighbors that are asked to probe it. Default 3. Higher: tolerates packet
    /// loss, at the cost of more packets.
    pub indirect_probes: usize,
    /// A suspected member that does not refute the suspicion within this time is down for SWIM.
    /// Default 600 ms. That only costs packets, because direct probes decide. Higher: fewer false
    /// alarms. Lower: fewer probes of failed members.
    pub suspicion_timeout: Duration,
    /// The interval at which a node gossips pending updates. Default 200 ms.
    pub gossip_period: Duration,
    /// The number of neighbors that get them each time. Default 3.
    pub gossip_fanout: usize,
    /// The number of times that a node sends the same update. Default 6.
    pub max_transmissions: u8,
    /// A node reports an unreachable member as failed after this many unanswered direct pings.
    /// Default 6. With `confirm_interval` and `probe_period`, a live node may pause for 2 s.
    pub confirm_pings: u32,
    /// The time between these pings. Default 200 ms.
    pub confirm_interval: Duration,
    /// A failure report is repeated at this interval while the failure lasts. Default 500 ms.
    pub failure_report_interval: Duration,
    /// After a change of neighborhoods, a node responds to probes of the former one for this time.
    /// Default 10 s. Higher: fewer false alarms by members that learn of the change late.
    pub overlap_period: Duration,
    /// The number of members of other neighborhoods that a node stays in contact with. Default 3.
    /// Higher: events spread faster if many nodes fail at once. Lower: less traffic. Below 2, the
    /// cluster may fall apart into groups without contact.
    pub sampled_peers: usize,
    /// The interval at which a node asks each remote peer for a sample of members. Default 60 s.
    /// Higher: less traffic, up to the idle timeout of connections. Lower: failed peers are
    /// replaced sooner.
    pub sample_period: Duration,
    /// A remote peer that does not respond within this time is asked once more, and replaced after
    /// a second timeout. Default 2 s. Higher: tolerates slow links.
    pub sample_timeout: Duration,
    /// The interval at which delegates of each neighborhood report to a voter. If a neighborhood is
    /// silent for three intervals, voters probe its members. The same applies to each member behind
    /// NAT. Default 5 s. Higher: less traffic, up to the lifetime of NAT mappings. Lower: these
    /// failures are found sooner.
    pub keepalive_interval: Duration,
}

/// Every Raft group of the node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RaftSettings {
    /// The unit of time in Raft. Default 50 ms.
    pub tick: Duration,
    /// The shortest election timeout, in ticks. The longest is twice as long. Default 10. Higher:
    /// tolerates slow voters. Lower: a failed leader is replaced sooner.
    pub election_ticks: usize,
    /// The interval of Raft's heartbeats, in ticks. Default 4: 200 ms. Must be well below
    /// `election_ticks`. Higher: less traffic, which in a small cluster is mostly these heartbeats.
    pub heartbeat_ticks: usize,
    /// A voter takes a snapshot and compacts its log after this many applied entries, plus up to
    /// half as many more, which differ by node. Default 1,024. Higher: fewer snapshots, longer log.
    pub snapshot_entries: u64,
    /// The maximum number of pending proposals. Default 1,024. Further ones are refused as busy.
    pub max_proposals: usize,
    /// A proposal or read without a response is given up after this time. Default 5 s.
    pub proposal_timeout: Duration,
}

/// The control plane.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ControlSettings {
    /// The maximum number of members that follow the Raft log. An odd number of them vote; a
    /// remaining one is a learner. By default, up to five follow it, and three voters are enough.
    pub voters: Option<usize>,
    /// The leader replaces a voter or learner that has not responded for this time, if another
    /// member is eligible. If an even number of voters remains for this time, one becomes a
    /// learner. Default 30 s. Higher: tolerates longer pauses. Lower: restores fault tolerance
    /// sooner. The [times of the cluster](Timing) override it.
    pub replace_after: Duration,
    /// The maximum encoded size of the replicated state. The leader refuses commands that would
    /// exceed it. Default 48 MiB. Voters cannot read a state above 64 MiB.
    pub max_state_bytes: usize,
    /// The leader increases the leader heartbeat at this interval. Every frame carries it, so every
    /// node sees that the control plane works. Default 500 ms.
    pub leader_heartbeat_interval: Duration,
    /// A voter considers the control plane degraded after this time without a leader. Default 3 s.
    pub voter_degraded_after: Duration,
    /// Other nodes consider the control plane degraded after this time without a new leader
    /// heartbeat. Default 15 s, which includes a margin for packet loss.
    pub degraded_after: Duration,
    /// The number of members that must report a failure before the failed member is removed, or all
    /// if fewer are alive. Default 3.
    pub failure_reporters: usize,
    /// A failure report is valid for this time. Default 2 s. Must exceed `failure_report_interval`.
    pub failure_report_window: Duration,
    /// The maximum number of failed members that are removed within `leave_window`. Default 8. It
    /// keeps a mass false alarm from emptying DNS at once.
    pub max_leaves: usize,
    /// The time to which `max_leaves` applies. Default 10 s.
    pub leave_window: Duration,
    /// The leader compacts the event log when it holds this many events. Default 65,536.
    pub compact_after_events: u64,
    /// The sizes at which neighborhoods are split and merged. Default: at most 48 members, merged
    /// below 12. Takes effect only when a cluster is bootstrapped, because all voters must use the
    /// same limits.
    pub neighborhoods: NeighborhoodLimits,
    /// Which nodes may join: every node with a certificate of the cluster (default), or only those
    /// with an enrolled key. Takes effect only when a cluster is bootstrapped.
    pub admission: AdmissionPolicy,
    /// The public recovery key, with which an operator can recover the cluster if it loses the
    /// majority of its voters. Takes effect only when a cluster is bootstrapped.
    pub recovery_key: Option<PublicKey>,
}

/// The data of regions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegionSettings {
    /// The maximum size of the records of a region in bytes. Above it, large streams accept only
    /// deletions. Default `u64::MAX`: the disk is the limit, or 256 MiB for a region that is only
    /// in memory.
    pub max_bytes: u64,
    /// If the disk with the data directory has less free space than this and than a twentieth of
    /// its size, the node accepts only deletions as the leader of a region. The control plane goes
    /// on. Default 1 GiB.
    pub min_free_bytes: u64,
}

/// The event log of each node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EventSettings {
    /// A node keeps this many bytes of recent events. Default 64 KiB.
    pub tail_bytes: usize,
    /// A voter keeps this many bytes of recent events. Default 16 MiB.
    pub voter_tail_bytes: usize,
    /// The leader sends a new event to this many other neighborhoods. Default 4, for clusters of
    /// any size. Higher: tolerates more failed members, at the cost of traffic of the leader.
    pub push_fanout: usize,
    /// A node forwards a new event to this many neighbors, and gets it from as many. Default 3.
    /// Higher: tolerates more packet loss and failures, at the cost of duplicates.
    pub push_neighbors: usize,
    /// Above this many events per second, events are announced and pulled instead of pushed.
    /// Default 10. Higher: bursts spread faster. Lower: fewer duplicates.
    pub push_rate: usize,
    /// The minimum time between two announcements of a node. Default 50 ms. Higher: fewer packets
    /// during many events. Lower: these events spread sooner.
    pub announce_interval: Duration,
    /// An announcement goes to this many neighbors that may lack the event. Default 2. Higher:
    /// tolerates more packet loss, at the cost of small packets.
    pub announce_neighbors: usize,
    /// An announcement also goes to this many remote peers. Default 3.
    pub announce_remote_peers: usize,
    /// A node that lacks events waits up to this time, at random, before it pulls them. Default 50
    /// ms.
    pub pull_jitter: Duration,
    /// A node that gets no response to a pull within this time asks another peer. Default 500 ms.
    pub pull_timeout: Duration,
    /// The maximum size of the events in one response. Default 256 KiB.
    pub range_bytes: usize,
    /// The maximum rate at which a node responds to pulls, in bytes per second. Default 16 MiB.
    /// Higher: many outdated nodes catch up sooner. Lower: less load on the network link.
    pub pull_bytes_per_second: usize,
    /// The share of this rate that one peer may use. Default 2 MiB. Higher: a node that is far
    /// behind catches up sooner. Lower: limits a member that floods this node with pulls.
    pub pull_bytes_per_second_per_peer: usize,
    /// If a member claims to have newer events but does not deliver them, its claims are ignored
    /// for this time. Each retry doubles the time, up to 16 times the setting. Default 1 s. Higher:
    /// malicious members cause less work. Lower: forgives an honest mistake sooner.
    pub distrust_period: Duration,
}

/// The distribution of hosts' configs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigSettings {
    /// A host sends a new config to this many subscribers. Default 2.
    pub offer_subscribers: usize,
    /// A host also sends it to this many neighbors, which keep it in case the host fails.
    /// Default 2.
    pub offer_neighbors: usize,
    /// A node that did not respond gets the config again after this time. A subscriber that does
    /// not respond within this time counts as unresponsive. Default 500 ms. Higher: tolerates slow
    /// links. Lower: works around a lost node sooner.
    pub offer_retry: Duration,
    /// A subscriber forwards a config to this many others. Default 8. Higher: fewer hops to the
    /// last one. Lower: spreads the work over more nodes.
    pub forward_fanout: usize,
    /// The interval, with jitter, at which a subscriber compares its configs with another one.
    /// Default 2 s.
    pub compare_interval: Duration,
    /// The number of seqs that a host reserves on disk at once. Default 256.
    pub seq_block: u64,
    /// The maximum number of configs that a node keeps for hosts whose join event it has not yet
    /// received. Default 1,024.
    pub early_configs: usize,
    /// The maximum size of the configs in one message. Default 512 KiB.
    pub batch_bytes: usize,
}

impl Default for Settings {
    fn default() -> Self {
        Settings {
            membership: MembershipSettings::default(),
            raft: RaftSettings::default(),
            control: ControlSettings::default(),
            events: EventSettings::default(),
            configs: ConfigSettings::default(),
            regions: RegionSettings::default(),
            role_update_delay: Duration::from_millis(10),
            admission_retry: Duration::from_millis(500),
            duplicate_after: Duration::from_secs(3),
            features: feature::known(),
            #[cfg(feature = "injected-bugs")]
            injected_bug: None,
        }
    }
}

impl Settings {
    /// Settings for several nodes on one machine, for tests and trials. Requests are retried
    /// sooner, because packets are not lost there. Failure detection keeps its timing, because a
    /// busy machine must not look like a failed one.
    #[must_use]
    pub fn one_machine() -> Self {
        let mut settings = Settings {
            admission_retry: Duration::from_millis(100),
            ..Settings::default()
        };
        // The same election timeout in shorter ticks: if a voter was not connected yet, Raft
        // resends its messages sooner.
        settings.raft.tick = Duration::from_millis(20);
        settings.raft.election_ticks = 25;
        // A host may offer its config before subscribers have joined.
        settings.configs.offer_retry = Duration::from_millis(100);
        settings.configs.compare_interval = Duration::from_millis(250);
        settings
    }

    /// Where this node is. Default: `None`, which means that it has no site.
    pub fn location(&self) -> Option<Location> {
        Location::declared_in(&self.features)
    }

    /// Puts this node in a site. Call this after any change of [`features`](Self::features), which
    /// carry the location.
    pub fn set_location(&mut self, location: Option<&Location>) {
        Location::declare(location, &mut self.features);
    }

    /// Whether this machine has the deliberate bug. Only tests can enable one.
    #[doc(hidden)]
    #[inline(always)]
    pub fn has_bug(&self, bug: InjectedBug) -> bool {
        #[cfg(feature = "injected-bugs")]
        let injected = self.injected_bug;
        #[cfg(not(feature = "injected-bugs"))]
        let injected = None;
        injected == Some(bug)
    }
}

impl Default for Timing {
    fn default() -> Self {
        Timing::of(&Settings::default())
    }
}

impl Timing {
    /// The times of a node with these settings, until an operator sets those of the cluster.
    pub fn of(settings: &Settings) -> Self {
        let replace_after = settings.control.replace_after;
        Timing {
            down_after: FIRST_PROBE
                + settings.membership.confirm_interval * settings.membership.confirm_pings,
            release_after: DEFAULT_RELEASE_AFTER.min(replace_after),
            replace_after,
        }
    }

    /// Overrides the settings that these times determine.
    pub fn apply_to(&self, settings: &mut Settings) {
        let ping_time = self.down_after.saturating_sub(FIRST_PROBE);
        let pings =
            ping_time.as_millis() / MembershipSettings::default().confirm_interval.as_millis();
        let pings = u32::try_from(pings).unwrap_or(u32::MAX).max(MIN_PINGS);
        settings.membership.confirm_pings = pings;
        settings.membership.confirm_interval = ping_time / pings;
        settings.control.replace_after = self.replace_after;
    }
}

impl Default for MembershipSettings {
    fn default() -> Self {
        MembershipSettings {
            probe_period: Duration::from_millis(850),
            probe_timeout: Duration::from_millis(200),
            indirect_probes: 3,
            suspicion_timeout: Duration::from_millis(600),
            gossip_period: Duration::from_millis(200),
            gossip_fanout: 3,
            max_transmissions: 6,
            confirm_pings: 6,
            confirm_interval: Duration::from_millis(200),
            failure_report_interval: Duration::from_millis(500),
            overlap_period: Duration::from_secs(10),
            sampled_peers: 3,
            sample_period: Duration::from_secs(60),
            sample_timeout: Duration::from_secs(2),
            keepalive_interval: Duration::from_secs(5),
        }
    }
}

/// The largest odd number up to `count`, but at least 1: the number of voters among `count`
/// members. An even number of voters tolerates no more failures than one fewer.
pub fn odd_voters(count: usize) -> usize {
    count.saturating_sub(1) / 2 * 2 + 1
}

impl ControlSettings {
    /// The number of voters that a cluster should have at least. Fewer are a problem.
    pub fn min_voters(&self) -> usize {
        self.voters.unwrap_or(3).max(1)
    }
}

impl Default for RegionSettings {
    fn default() -> Self {
        RegionSettings {
            max_bytes: u64::MAX,
            min_free_bytes: 1 << 30,
        }
    }
}

impl Default for RaftSettings {
    fn default() -> Self {
        RaftSettings {
            tick: Duration::from_millis(50),
            election_ticks: 10,
            heartbeat_ticks: 4,
            snapshot_entries: 1024,
            max_proposals: 1024,
            proposal_timeout: Duration::from_secs(5),
        }
    }
}

impl Default for ControlSettings {
    fn default() -> Self {
        ControlSettings {
            voters: None,
            replace_after: Duration::from_secs(30),
            max_state_bytes: 48 << 20,
            leader_heartbeat_interval: Duration::from_millis(500),
            voter_degraded_after: Duration::from_secs(3),
            degraded_after: Duration::from_secs(15),
            failure_reporters: 3,
            failure_report_window: Duration::from_secs(2),
            max_leaves: 8,
            leave_window: Duration::from_secs(10),
            compact_after_events: 65_536,
            neighborhoods: NeighborhoodLimits::default(),
            admission: AdmissionPolicy::Open,
            recovery_key: None,
        }
    }
}

impl Default for EventSettings {
    fn default() -> Self {
        EventSettings {
            tail_bytes: 64 << 10,
            voter_tail_bytes: 16 << 20,
            push_fanout: 4,
            push_neighbors: 3,
            push_rate: 10,
            announce_interval: Duration::from_millis(50),
            announce_neighbors: 2,
            announce_remote_peers: 3,
            pull_jitter: Duration::from_millis(50),
            pull_timeout: Duration::from_millis(500),
            range_bytes: 256 << 10,
            pull_bytes_per_second: 16 << 20,
            pull_bytes_per_second_per_peer: 2 << 20,
            distrust_period: Duration::from_secs(1),
        }
    }
}

impl Default for ConfigSettings {
    fn default() -> Self {
        ConfigSettings {
            offer_subscribers: 2,
            offer_neighbors: 2,
            offer_retry: Duration::from_millis(500),
            forward_fanout: 8,
            compare_interval: Duration::from_secs(2),
            seq_block: 256,
            early_configs: 1024,
            batch_bytes: 512 << 10,
        }
    }
}
