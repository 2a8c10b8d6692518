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
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum ProblemKind {
    /// The voters have no quorum: no host can join or leave.
    NoQuorum,
    /// The node is not a member, or has no contact to any other member.
    NotAMember,
    /// A voter does not answer, or is too slow.
    VoterNotFollowing,
    /// There are fewer voters than wanted, so the cluster tolerates fewer failures.
    FewVoters,
    /// The number of voters is even, which tolerates no more failures than one voter fewer.
    EvenVoters,
    /// The disk does not complete a write.
    DiskHangs,
    /// The node cannot reach another member, although that one is not removed.
    Unreachable,
    /// An admitted host is not running, or has no contact to the cluster.
    AbsentHost,
    /// The settings of the node have a role or a vote for which the host was not admitted.
    NotAdmitted,
    /// A role of the node requires another role that no member performs.
    MissingRole,
    /// A role of the node does not work, or ignores invalid data.
    Role,
    /// The settings file is invalid, so the node would not start again. Or it has changes that the
    /// node does not use before a restart.
    Settings,
    /// The certificate of the node was not renewed in time.
    Certificate,
    /// Another process runs with a copy of the data folder.
    CopiedIdentity,
    /// Another node says that the cluster was recovered, without a signature of the recovery key.
    UnconfirmedRecovery,
    /// A region does not accept writes, or records of a consumer failed.
    Region,
    /// The disk with the data folder is almost full. Regions accept only deletions from this node
    /// if it is their leader.
    DiskFull,
    /// The cluster was recovered, and this node began the new generation, or discarded changes when
    /// it followed.
    Recovered,
    /// The wall clock of the node differs from those of most other members.
    Clock,
    /// The receiver of a web-hook accepts no changes, or the hook is parked.
    WebHook,
    /// The node cannot write its cache, or files with its Raft data are damaged or missing.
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
