//! The commands and queries about runs.

use std::sync::Arc;

use hivemind_types::ids::NodeName;
use hivemind_types::time::Timestamp;
use hivemind_types::wire::access::CredentialId;
use hivemind_types::wire::grants::Right;
use hivemind_types::wire::host_selector::HostDescription;
use hivemind_types::wire::run::{End, MAX_TARGETS, RunId, RunReport, RunSpecError, SignedRun};
use hivemind_types::wire::target_tree::TargetTree;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::Rules;
use super::access::{Access, AccessError};
use crate::model::{RUNS_STREAM, RunSummary, SubjectFilter, Target};

/// A change of the runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RunCommand {
    /// Adds a run. The result names its id as the first revision. If the run exists, nothing
    /// changes, and the result is the same.
    Send {
        /// What the sender has signed.
        run: Arc<SignedRun>,
        /// The names from which the signed hash was computed.
        targets: Vec<NodeName>,
        /// The credential, or the user and host, that sends it.
        author: Arc<str>,
        /// The id of that credential.
        credential: Option<CredentialId>,
    },
    /// Lets no further target start, and stops the commands that run.
    Cancel {
        /// The run to cancel.
        id: RunId,
        /// The credential, or the user and host, that cancels it.
        author: Arc<str>,
        /// See [`Cancellation::is_forced`](crate::Cancellation::is_forced).
        is_forced: bool,
    },
    /// A voter passes on what it has learned.
    Update {
        /// The reports of targets.
        reports: Vec<(NodeName, RunReport)>,
        /// Runs whose credential may not send runs any more.
        revoked: Vec<RunId>,
    },
    /// A host describes itself.
    Describe {
        /// The host that describes itself.
        host: NodeName,
        /// Replaces its former description.
        description: HostDescription,
    },
}

/// A query about the runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RunQuery {
    /// Runs, the newest first. The response is [`RunAnswer::List`].
    List {
        /// Only runs before this one.
        before: Option<RunId>,
        /// Only runs with a command whose subject matches.
        filter: SubjectFilter,
        /// The maximum number of runs.
        limit: u32,
    },
    /// One run. The response is [`RunAnswer::Run`].
    Run {
        /// The run to read.
        id: RunId,
        /// Only targets with a higher [`Target::version`].
        after: u64,
        /// Whether to wait for such a target, unless the run has ended.
        wait: bool,
    },
}

/// The response to a [`RunQuery`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RunAnswer {
    /// Runs, the newest first. Empty after the oldest one.
    List(Vec<RunSummary>),
    /// The changes of one run.
    Run(Box<RunChanges>),
}

/// A run, and its targets that have changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunChanges {
    /// The command and the counts of its targets.
    pub summary: RunSummary,
    /// The targets, in the order of their versions. With each, the earlier run that it must end
    /// before it takes this one.
    pub targets: Vec<(NodeName, Target, Option<RunId>)>,
    /// The version after which to continue.
    pub through: u64,
    /// Whether further targets have changed.
    pub has_more: bool,
}

/// What later rollouts mean for the turn of a host.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TurnOutlook {
    /// The rollout that has replaced the turn. The command must not start any more.
    pub replaced_by: Option<RunId>,
    /// Whether another turn of the service follows at once, so that the host should stay drained.
    pub has_overdue_turn: bool,
}

/// How far a rollout has got, for one of its hosts. Hosts that are down do not count.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RolloutProgress {
    /// Whether a turn has not ended, also on a host that is down.
    pub is_open: bool,
    /// Whether no further command may start.
    pub is_stopped: bool,
    /// Whether a turn is active, or about to begin.
    pub is_under_way: bool,
    /// Whether another host waits for its turn.
    pub has_waiting_host: bool,
    /// Whether the turn of another host may still bring an instance back.
    pub is_repair_pending: bool,
    /// How the turn of this host has ended.
    pub own_end: Option<End>,
}

/// A change of one turn in a rollout.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TurnChange {
    /// The host has undone its drain, and lets another one have its slot.
    Pause,
    /// Ends the pause, unless another host is in its turn.
    Continue,
    /// The turn had succeeded, but its release has failed since.
    Fail {
        /// What has failed, for people.
        reason: String,
    },
    /// The host has gone during its turn. Only a voter may say that.
    MarkAbsent,
}

/// A turn that a later rollout has replaced.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplacedTurn {
    /// The earlier rollout.
    pub run: RunId,
    /// The target of both rollouts.
    pub host: NodeName,
    /// Whether the host has begun the turn, and has not reported yet whether the command started.
    pub is_active: bool,
}

/// One rollout of a service, as a release.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Release {
    /// The rollout.
    pub run: RunId,
    /// The name that its sender has given, or else the id of the run.
    pub name: String,
    /// The credential, or the user and host, that sent it.
    pub author: Arc<str>,
    /// When it was sent.
    pub time: Timestamp,
    /// What has become of it.
    pub result: ReleaseResult,
}

/// What has become of a rollout. Hosts that were down do not count.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ReleaseResult {
    /// A turn is active, or about to begin.
    Running,
    /// All turns have succeeded. The newest such release is the current one.
    Succeeded,
    /// A turn has failed.
    Failed,
    /// It was cancelled or replaced, or has reached no host.
    Cancelled,
    /// It had succeeded, but a later rollout has returned to an older release.
    RolledBack,
}

/// Why a request about runs was refused. The caller is at fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Error)]
pub enum RunError {
    /// The run does not exist.
    #[error(
        "there is no run {0}; `hivemind runs` lists them, and `hivemind stream watch runs --from start` also prints older ones"
    )]
    NoSuchRun(RunId),
    /// The command is invalid.
    #[error(transparent)]
    Invalid(#[from] RunSpecError),
    /// There are no targets, or too many.
    #[error("a run has 1 to {MAX_TARGETS} targets")]
    Targets,
    /// Too many runs have not ended.
    #[error(
        "too many runs have not ended; `hivemind runs` lists them, and `hivemind runs cancel --force` ends one"
    )]
    TooMany,
    /// A description or the name of an author is too long.
    #[error("the description of the host or the name of the author is too long")]
    TooLong,
    /// A client tried to write to the stream [`RUNS_STREAM`], or to make it a table.
    #[error(
        "only the cluster writes to the stream {RUNS_STREAM}; start a run with `hivemind run`, or choose another name"
    )]
    ReservedStream,
}

/// Why a request about the file of a run was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Error)]
#[allow(missing_docs, reason = "the messages explain the variants")]
pub enum FileRefusal {
    #[error(
        "the voters have no room for the file; free space on their disks or in the region global, or cancel other runs with files"
    )]
    NoRoom,
    #[error(
        "the voters do not have the whole file, because they delete an upload that stalls for ten minutes; send it again"
    )]
    Incomplete,
    #[error("the voters have no file of this run; they delete a file when its run ends")]
    Gone,
}

impl RunCommand {
    pub(crate) fn rules(&self) -> Rules {
        let RunCommand::Send { run, .. } = self else {
            return Rules::First;
        };
        let spec = &run.request.spec;
        let rollout = spec.rollout.as_ref();
        if rollout.is_some_and(|rollout| rollout.release.is_some()) {
            return Rules::Jobs;
        }
        // Only the snapshots of these rules have files, kept output and changed turns.
        if spec.file.is_some() || spec.keeps_output || spec.rollout.is_some() {
            Rules::Records3
        } else {
            Rules::First
        }
    }

    /// Checks the grants of the sender. Returns whether it is who the command says.
    pub(crate) fn check_access(&self, access: &Access<'_>) -> Result<bool, AccessError> {
        let may_write_as = |author: &str| {
            access
                .check(Right::Write, RUNS_STREAM)
                .map(|()| access.may_act_as(author, RUNS_STREAM))
        };
        match self {
            RunCommand::Send {
                run,
                targets,
                author,
                credential,
            } => {
                // The targets verify the signature too. This keeps the records about runs true.
                let is_signed = || {
                    access.is_signed(run)
                        && TargetTree::new(targets.iter().cloned()).root() == run.request.targets
                };
                Ok(may_write_as(author)? && access.has_credential(*credential) && is_signed())
            }
            RunCommand::Cancel { author, .. } => may_write_as(author),
            RunCommand::Update { .. } => Ok(access.is_member(|member| member.voter_eligible)),
            RunCommand::Describe { host, .. } => {
                Ok(access.is_member(|member| member.name == *host))
            }
        }
    }
}
