//! Lasting problems that an operator should solve.
//!
//! A node checks itself all the time. It shows its own problems, and tells them to the voters, so
//! that every node can list the problems of the whole cluster.

use serde::{Deserialize, Serialize};

use crate::ids::NodeName;
use crate::time::Timestamp;
use crate::wire::codec;

/// The maximum number of problems in the status of a node, and in its reports. If it has more, the
/// last one counts the others, and only the node itself lists all.
pub const MAX_PROBLEMS: usize = 16;

/// What a problem is about. Operators set alerts on it.
// A test generates `docs/reference/problems.md` from the comments of the variants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum ProblemKind {
    /// The node cannot reach a majority of the voters, so no host can join or leave.
    ///
    /// Remedy: Start the missing voters, or recover the cluster if they are lost for good. If only
    /// one node reports it, check that node's network.
    NoQuorum,
    /// The node has not joined, or has lost contact with all other members.
    ///
    /// Remedy: Run `hivemind doctor` on the host, and read its log.
    NotAMember,
    /// A voter does not respond, or is too slow.
    ///
    /// Remedy: Check its daemon, disk and network. `hivemind voters` shows which one is behind.
    VoterNotFollowing,
    /// There are fewer than three voters, so the next failure can cost the quorum.
    ///
    /// Remedy: Join another host with `--voter`, or allow a member to vote.
    FewVoters,
    /// The number of voters is even, which tolerates no more failures than one voter fewer.
    ///
    /// Remedy: Add or remove a voter.
    EvenVoters,
    /// A voter's disk does not complete a write.
    ///
    /// Remedy: Check the disk with the data directory, and its load.
    DiskHangs,
    /// The node cannot reach a member, or a transfer makes no progress.
    ///
    /// Remedy: Check the firewall and the member's address. `hivemind doctor` tests the ports and
    /// the MTU.
    Unreachable,
    /// An admitted host is down or partitioned. The severity rises to critical if the host has run
    /// before, and its absence is not planned.
    ///
    /// Remedy: Start its daemon, or repair its link. If it is gone for good, run `hivemind member
    /// delete NAME`.
    AbsentHost,
    /// The host's settings have a role or a vote that its join token did not permit, or the cluster
    /// rejects a host.
    ///
    /// Remedy: Grant the permission with `hivemind member set`, or change the settings. For a
    /// rejected host, the message has the reason.
    NotAdmitted,
    /// A role requires another role that no member has, as `hosts_file` requires `host`.
    ///
    /// Remedy: Enable the missing role on a host.
    MissingRole,
    /// A role or background task does not work. This includes invalid host files, entries that
    /// cannot be served, health checks with a failure or a warning, stuck templates, and full
    /// listeners of the HTTP API. It is critical if a service has no healthy instance, if a route
    /// that has worked gets only errors, or if nginx fails.
    ///
    /// Remedy: `hivemind check` finds errors in host files, and `hivemind services` shows why an
    /// instance fails. Otherwise, read the host's log.
    Role,
    /// The settings file is invalid, so the daemon would not start again, or it has changes that
    /// need a restart. Or a new feature waits for older hosts or for the operator.
    ///
    /// Remedy: Correct the file and run `hivemind reload`, or restart the daemon. For a feature,
    /// see `hivemind features`.
    Settings,
    /// A certificate, credential or join token expires soon, or a host does not trust the
    /// certificate authority.
    ///
    /// Remedy: Replace what expires. A node's certificate is renewed automatically once the node
    /// reaches a voter. A host that does not trust the authority must join again.
    Certificate,
    /// Another process runs with a copy of the data directory, for example on a cloned machine.
    ///
    /// Remedy: On the clone, stop the daemon, remove the copied data, and join under another name.
    CopiedIdentity,
    /// Another node claims that the cluster was recovered, without the recovery key's signature.
    ///
    /// Remedy: If you recovered the cluster, run the command that the recovery printed. Otherwise,
    /// investigate that node.
    UnconfirmedRecovery,
    /// A region or state machine lacks voters, has stopped on a host, or rejects writes. This
    /// includes lost records, records that a consumer could not process, and replicas that were set
    /// aside. It is critical without a quorum.
    ///
    /// Remedy: Start the missing voters, which `hivemind region show NAME` lists. If the region is
    /// full, delete records or lower the limits of large streams.
    Region,
    /// The disk with the data directory is almost full. A region that depends on it accepts only
    /// deletions.
    ///
    /// Remedy: Free disk space. Writes resume automatically.
    DiskFull,
    /// The cluster was recovered or restored during the last day, so recent changes may be lost.
    ///
    /// Remedy: Repeat the lost changes, then run `hivemind recover --acknowledge`.
    Recovered,
    /// The node's clock differs from those of most other members by more than a minute (clock
    /// skew), or a region has seen the date jump by more than a day.
    ///
    /// Remedy: Set the clock. If the new date is right, run `hivemind region confirm-date`.
    Clock,
    /// A webhook's receiver has failed five times in a row or asks for a long pause, the webhook is
    /// parked, or no node can deliver it.
    ///
    /// Remedy: Check the receiver. `hivemind hook list` shows the state of each webhook.
    WebHook,
    /// The node cannot write its cache or the Raft log of its regions, or has corrupt or missing
    /// files. Or replicas or their results differ, or the last scheduled backup failed. Or a disk is
    /// slow, or the history has forked, because the voters were reverted to snapshots.
    ///
    /// Remedy: Check the disk, and run the repair command if the message names one. For a backup,
    /// read the log of `hivemind-backup.service`.
    Storage,
}

impl ProblemKind {
    /// All kinds.
    pub const ALL: [ProblemKind; 21] = [
        ProblemKind::NoQuorum,
        ProblemKind::NotAMember,
        ProblemKind::VoterNotFollowing,
        ProblemKind::FewVoters,
        ProblemKind::EvenVoters,
        ProblemKind::DiskHangs,
        ProblemKind::Unreachable,
        ProblemKind::AbsentHost,
        ProblemKind::NotAdmitted,
        ProblemKind::MissingRole,
        ProblemKind::Role,
        ProblemKind::Settings,
        ProblemKind::Certificate,
        ProblemKind::CopiedIdentity,
        ProblemKind::UnconfirmedRecovery,
        ProblemKind::Region,
        ProblemKind::DiskFull,
        ProblemKind::Recovered,
        ProblemKind::Clock,
        ProblemKind::WebHook,
        ProblemKind::Storage,
    ];

    /// The name in the API and in metrics.
    pub fn name(self) -> &'static str {
        match self {
            ProblemKind::NoQuorum => "no_quorum",
            ProblemKind::NotAMember => "not_a_member",
            ProblemKind::VoterNotFollowing => "voter_not_following",
            ProblemKind::FewVoters => "few_voters",
            ProblemKind::EvenVoters => "even_voters",
            ProblemKind::DiskHangs => "disk_hangs",
            ProblemKind::Unreachable => "unreachable",
            ProblemKind::AbsentHost => "absent_host",
            ProblemKind::NotAdmitted => "not_admitted",
            ProblemKind::MissingRole => "missing_role",
            ProblemKind::Role => "role",
            ProblemKind::Settings => "settings",
            ProblemKind::Certificate => "certificate",
            ProblemKind::CopiedIdentity => "copied_identity",
            ProblemKind::UnconfirmedRecovery => "unconfirmed_recovery",
            ProblemKind::Region => "region",
            ProblemKind::DiskFull => "disk_full",
            ProblemKind::Recovered => "recovered",
            ProblemKind::Clock => "clock",
            ProblemKind::WebHook => "web_hook",
            ProblemKind::Storage => "storage",
        }
    }
}

/// Something that is wrong now.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Finding {
    /// What it is about.
    pub kind: ProblemKind,
    /// What is wrong, and what to do. The text must not change while the problem lasts, since it
    /// identifies the problem. Decoding replaces all characters except printable ASCII, and
    /// truncates it to [`codec::MAX_MESSAGE`] characters.
    #[serde(deserialize_with = "codec::printable_message")]
    pub message: String,
}

/// A lasting problem of a node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Problem {
    /// When the node noticed it, by its own clock.
    pub since: Timestamp,
    /// What is wrong.
    pub finding: Finding,
}

/// A problem of a member.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct MemberProblem {
    /// The member that reports it.
    pub member: NodeName,
    /// The problem itself.
    pub problem: Problem,
}
