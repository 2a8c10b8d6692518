//! A run: one signed command for many hosts, and its result on each of them.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::codec;
pub use super::rollout::Rollout;
use super::rollout::is_release_name;
pub use super::run_file::{RunFile, RunFileError};
use crate::ids::{ClusterId, Digest256, NodeName, PublicKey, SectionKind};
use crate::keys::{Keys, Purpose, Signature};
use crate::time::Timestamp;

/// The method that runs any program.
pub const SHELL_COMMAND: &str = "shellcommand";
/// The domain of a run whose sender names none.
pub const DEFAULT_DOMAIN: &str = "operatingsystem";
/// The maximum number of targets of a run.
pub const MAX_TARGETS: usize = 16_384;
/// The maximum size of the arguments, the environment and the other options of a run, in bytes.
pub const MAX_REQUEST_BYTES: usize = 64 << 10;
/// The maximum time that a run waits for a target, and that a command may take.
pub const MAX_DURATION: Duration = Duration::from_hours(30 * 24);
/// The highest limit for the output of a command, in bytes.
pub const MAX_OUTPUT_BYTES: u64 = 1 << 30;
/// The number of bytes at the end of the output that come with a failure.
pub const MAX_EXCERPT_BYTES: usize = 256;
/// The number of bytes at the end of the output that [`RunSpec::keeps_output`] keeps.
pub const KEPT_OUTPUT_BYTES: u64 = 64 << 10;
/// The maximum length of [`TargetResult::reason`] in bytes.
const MAX_REASON_BYTES: usize = 400;
/// The default expiry of a rollout, in milliseconds.
const ROLLOUT_EXPIRY_MS: u64 = 24 * 3_600_000;

/// The name of a method or domain: 1 to 32 characters of `a-z`, `0-9`, `-` and `_`.
pub type MethodName = SectionKind;

/// The id of a run: the revision of its record. As text, it is `1.4711`. The first number grows
/// with each recovery of the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct RunId(pub u64);

/// A text is not a [`RunId`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("the id of a run looks like 1.4711; `hivemind runs` lists them")]
pub struct RunIdError;

impl fmt::Display for RunId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", (self.0 >> 32) + 1, self.0 & u64::from(u32::MAX))
    }
}

impl FromStr for RunId {
    type Err = RunIdError;

    fn from_str(text: &str) -> Result<Self, RunIdError> {
        let number = |text: &str| {
            // `parse` would accept a sign.
            if text.starts_with('+') {
                return None;
            }
            text.parse::<u32>().ok().map(u64::from)
        };
        let parse = |(high, low)| Some(RunId((number(high)?.checked_sub(1)? << 32) | number(low)?));
        text.split_once('.').and_then(parse).ok_or(RunIdError)
    }
}

/// What the targets of a run do.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct RunSpec {
    /// The method that handles the command.
    pub method: MethodName,
    /// What the command is about. A host handles the commands of one method and domain one after
    /// the other.
    pub domain: MethodName,
    /// The arguments of the method. For [`SHELL_COMMAND`], the first one is the program. No shell
    /// interprets them.
    pub arguments: Vec<String>,
    /// Only for [`SHELL_COMMAND`]: the user that runs the program. `None`: the user that runs
    /// commands on the host.
    pub user: Option<String>,
    /// Only for [`SHELL_COMMAND`]: the absolute path of the directory in which it runs. `None`:
    /// `/`.
    pub folder: Option<String>,
    /// Only for [`SHELL_COMMAND`]: additional environment variables.
    pub environment: Vec<(String, String)>,
    /// The command is stopped if it takes longer, in milliseconds. Default: [`MAX_DURATION`].
    pub timeout_ms: u64,
    /// The size of the output that a target stores, in bytes. Of a longer one, it keeps the
    /// beginning and the end, and the command goes on. Default: 16 MiB.
    pub max_output: u64,
    /// Only for [`SHELL_COMMAND`]: the memory that each process can allocate, in bytes. `None`: no
    /// limit.
    pub max_memory: Option<u64>,
    /// Only for [`SHELL_COMMAND`]: the size of each file that it writes, in bytes. `None`: no
    /// limit.
    pub max_file_size: Option<u64>,
    /// Only for [`SHELL_COMMAND`]: the number of its processes and threads. The system does not
    /// limit those of root. `None`: no limit.
    pub max_processes: Option<u64>,
    /// A target that has not started after this time never does, in milliseconds. Default: ten
    /// minutes.
    pub expires_ms: u64,
    /// The maximum number of targets that run the command at the same time. 0: no limit.
    pub at_once: u32,
    /// No further target starts after this many have failed. 0: no limit.
    pub stop_after: u32,
    /// How often a target starts the command again if a crash has interrupted it. A reboot never
    /// does.
    pub retries: u8,
    /// The service that each target drains for the command. It needs the feature `v0-1-3`.
    pub rollout: Option<Rollout>,
    /// A file that each target fetches before it takes the command. It needs the feature `v0-1-3`.
    pub file: Option<RunFile>,
    /// Whether the voters keep the last 64 KiB of each target's output. It needs the feature
    /// `v0-1-3`.
    pub keeps_output: bool,
}

/// Why a [`RunSpec`] is invalid. The caller is at fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Error)]
pub enum RunSpecError {
    /// The arguments and the environment are too large.
    #[error(
        "the command has {bytes} bytes; the limit is {MAX_REQUEST_BYTES}; send large data with --file"
    )]
    TooLarge {
        /// The size in bytes.
        bytes: u64,
    },
    /// A text contains a NUL character.
    #[error("a program cannot get arguments or variables with a NUL character")]
    Nul,
    /// [`SHELL_COMMAND`] has no arguments.
    #[error("name the program to run after `--`: hivemind run --on web1 -- uptime")]
    NoProgram,
    /// Another method than [`SHELL_COMMAND`] has options that would change how its program works.
    #[error(
        "only the method {SHELL_COMMAND} takes a user, a folder, environment variables, or limits for memory, files and processes"
    )]
    NotAShellCommand,
    /// The directory is not absolute, or the name of a variable is invalid.
    #[error(
        "the folder must be an absolute path, and the name of a variable has letters, digits and '_', and does not start with a digit"
    )]
    Environment,
    /// A time is 0 or too long.
    #[error("the timeout and the expiry must be between 1 ms and 30 days")]
    Duration,
    /// The limit of the output is too high.
    #[error("the limit of the output is at most 1 GiB")]
    Output,
    /// The name of the release is invalid. Only the sender sees this.
    #[error(
        "the name of a release has up to 128 letters, digits and `._-+:/@`, and begins with a letter or digit"
    )]
    #[serde(skip)]
    Release,
}

impl RunSpec {
    /// A command for a method, with the defaults for everything else.
    pub fn new<S: Into<String>>(
        method: MethodName,
        arguments: impl IntoIterator<Item = S>,
    ) -> Self {
        RunSpec {
            method,
            domain: MethodName::new(DEFAULT_DOMAIN).expect("a valid name"),
            arguments: arguments.into_iter().map(Into::into).collect(),
            user: None,
            folder: None,
            environment: Vec::new(),
            timeout_ms: MAX_DURATION.as_secs() * 1_000,
            max_output: 16 << 20,
            max_memory: None,
            max_file_size: None,
            max_processes: None,
            expires_ms: 600_000,
            at_once: 0,
            stop_after: 0,
            retries: 0,
            rollout: None,
            file: None,
            keeps_output: false,
        }
    }

    /// A program with its arguments.
    pub fn program<S: Into<String>>(command: impl IntoIterator<Item = S>) -> Self {
        RunSpec::new(
            MethodName::new(SHELL_COMMAND).expect("a valid name"),
            command,
        )
    }

    /// The same command as a rollout: on one host after the other, until the first failure, and
    /// with an expiry of one day.
    #[must_use]
    pub fn with_rollout(self, rollout: Rollout) -> Self {
        RunSpec {
            rollout: Some(rollout),
            at_once: 1,
            stop_after: 1,
            expires_ms: ROLLOUT_EXPIRY_MS,
            ..self
        }
    }

    /// The subject of the command for one target.
    pub fn subject(&self, host: &NodeName) -> String {
        format!("{host}.command.{}.{}", self.method, self.domain)
    }

    /// The size in memory, in bytes. Approximate, but the same on all nodes.
    pub fn size(&self) -> usize {
        codec::encode(self).len() + 32 * (self.arguments.len() + 2 * self.environment.len())
    }

    /// Checks all limits.
    ///
    /// # Errors
    /// The first rule that it breaks.
    pub fn check(&self) -> Result<(), RunSpecError> {
        let variables = self
            .environment
            .iter()
            .flat_map(|(name, value)| [name, value]);
        let mut texts = self
            .arguments
            .iter()
            .chain(&self.user)
            .chain(&self.folder)
            .chain(variables);
        let is_shell_command = self.method.as_str() == SHELL_COMMAND;
        let only_reboots = self.arguments.is_empty()
            && self.rollout.as_ref().is_some_and(|rollout| rollout.reboots);
        let is_duration = |ms: u64| ms > 0 && Duration::from_millis(ms) <= MAX_DURATION;
        let has_invalid_times = |rollout: &Rollout| {
            !is_duration(rollout.healthy_timeout_ms)
                || !is_duration(rollout.total_ms())
                || Duration::from_millis(rollout.watch_ms) > MAX_DURATION
        };
        let has_limits = self
            .max_memory
            .or(self.max_file_size)
            .or(self.max_processes)
            .is_some();
        let is_variable = |name: &str| {
            name.starts_with(|c: char| !c.is_ascii_digit())
                && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
        };
        let rollout = self.rollout.as_ref();
        let release = rollout.and_then(|rollout| rollout.release.as_ref());
        let bytes = self.size();
        if bytes > MAX_REQUEST_BYTES {
            Err(RunSpecError::TooLarge {
                bytes: bytes as u64,
            })
        } else if texts.any(|text| text.contains('\0')) {
            Err(RunSpecError::Nul)
        } else if is_shell_command
            && self.arguments.first().is_none_or(String::is_empty)
            && !only_reboots
        {
            Err(RunSpecError::NoProgram)
        } else if !is_shell_command
            && (self.user.is_some()
                || self.folder.is_some()
                || !self.environment.is_empty()
                || has_limits)
        {
            Err(RunSpecError::NotAShellCommand)
        } else if self
            .folder
            .as_ref()
            .is_some_and(|folder| !folder.starts_with('/'))
            || self.environment.iter().any(|(name, _)| !is_variable(name))
        {
            Err(RunSpecError::Environment)
        } else if !is_duration(self.timeout_ms)
            || !is_duration(self.expires_ms)
            || self.rollout.as_ref().is_some_and(has_invalid_times)
        {
            Err(RunSpecError::Duration)
        } else if self.max_output > MAX_OUTPUT_BYTES {
            Err(RunSpecError::Output)
        } else if release.is_some_and(|name| !is_release_name(name)) {
            Err(RunSpecError::Release)
        } else {
            Ok(())
        }
    }
}

/// Everything that the sender of a run signs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunRequest {
    /// The cluster of the targets.
    pub cluster: ClusterId,
    /// A random number. A target recognizes a retried run by it.
    pub nonce: u128,
    /// When it was signed, by the clock of the sender.
    pub created: Timestamp,
    /// The root of the [`TargetTree`](super::target_tree::TargetTree).
    pub targets: Digest256,
    /// The command and its options.
    pub spec: RunSpec,
}

impl RunRequest {
    /// When the signature ends, by the clock of the sender.
    pub fn expires(&self) -> Timestamp {
        Timestamp(self.created.0.saturating_add(self.spec.expires_ms))
    }

    /// Signs the request with the sender's signing key.
    pub fn sign(self, key: &dyn Keys) -> SignedRun {
        SignedRun {
            signature: key.sign(&self.digest()),
            signer: key.public(),
            request: self,
        }
    }

    /// The hash that an operator signs.
    pub fn digest(&self) -> Digest256 {
        Purpose::Run.digest(&codec::encode(self))
    }
}

/// A signed request. No node of the cluster can create or change one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedRun {
    /// What was signed.
    pub request: RunRequest,
    /// The public key of the signer.
    pub signer: PublicKey,
    /// The signature of the request, by the key of the sender.
    pub signature: Signature,
}

impl SignedRun {
    /// Whether [`SignedRun::signer`] has signed exactly this request.
    pub fn has_valid_signature(&self, keys: &dyn Keys) -> bool {
        keys.verify(&self.signer, &self.request.digest(), &self.signature)
    }
}

/// The state of one target. It only moves down this list, and may skip states.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TargetState {
    /// The command has not started, and cannot start before the target has taken it.
    Waiting,
    /// The target has accepted the command, and may start it at any time.
    Taken {
        /// A random number of the target's process. Only that process starts the command.
        token: u64,
    },
    /// The command runs.
    Running,
    /// The command has ended. While a rollout goes on, a success can still become a failure: if the
    /// release fails under its clients.
    Ended(Box<TargetResult>),
}

impl TargetState {
    /// The position in the list of states.
    pub fn rank(&self) -> u8 {
        match self {
            TargetState::Waiting => 0,
            TargetState::Taken { .. } => 1,
            TargetState::Running => 2,
            TargetState::Ended(_) => 3,
        }
    }

    /// The result, if there is one.
    pub fn result(&self) -> Option<&TargetResult> {
        match self {
            TargetState::Ended(result) => Some(result),
            TargetState::Waiting | TargetState::Taken { .. } | TargetState::Running => None,
        }
    }

    /// The name for people.
    pub fn name(&self) -> &'static str {
        match self {
            TargetState::Waiting => "waiting",
            TargetState::Taken { .. } => "taken",
            TargetState::Running => "running",
            TargetState::Ended(result) => result.end.name(),
        }
    }
}

/// How a run ended on one target.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum End {
    /// The command ended with this exit status. After a signal, that is 128 plus its number. After
    /// the timeout, it is 124.
    Done(i32),
    /// The target did not start the command.
    Refused,
    /// The run was cancelled. If there is output, the command had started, and was stopped.
    Cancelled,
    /// The target did not take the command in time.
    Expired,
    /// The command may have run in whole or in part. Its result is lost.
    Interrupted,
}

impl End {
    /// The name for people.
    pub fn name(self) -> &'static str {
        match self {
            End::Done(_) => "done",
            End::Refused => "refused",
            End::Cancelled => "cancelled",
            End::Expired => "expired",
            End::Interrupted => "interrupted",
        }
    }

    /// The exit status, if there is one.
    pub fn exit_status(self) -> Option<i32> {
        if let End::Done(status) = self {
            Some(status)
        } else {
            None
        }
    }
}

/// What became of a command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TargetResult {
    /// How it ended.
    pub end: End,
    /// Why, for people. Empty if the program ended on its own.
    pub reason: String,
    /// What it printed. `None` if it did not start, or was interrupted.
    pub output: Option<OutputSummary>,
}

impl TargetResult {
    /// A result without output. A long reason is cut.
    pub fn new(end: End, reason: impl Into<String>) -> Self {
        let mut reason = reason.into();
        reason.truncate(reason.floor_char_boundary(MAX_REASON_BYTES));
        TargetResult {
            end,
            reason,
            output: None,
        }
    }
}

/// Describes the output of a command, which stays on its host.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutputSummary {
    /// The length of the stored output.
    pub bytes: u64,
    /// Its SHA-256 hash.
    pub hash: Digest256,
    /// Its last 256 bytes, if the command failed.
    pub excerpt: Bytes,
}

/// What a target says about a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Progress {
    /// It has reached this state. [`TargetState::Taken`] is a request, which the region may ignore.
    Reached(TargetState),
    /// It does not take the command. This counts only while the target is waiting.
    Declined(Box<TargetResult>),
}

impl Progress {
    /// The command has this result.
    pub fn ended(result: TargetResult) -> Self {
        Progress::Reached(TargetState::Ended(Box::new(result)))
    }

    /// The target refuses the command for this reason.
    pub fn declined(reason: impl Into<String>) -> Self {
        Progress::Declined(Box::new(TargetResult::new(End::Refused, reason)))
    }

    /// Whether no part is larger than its limit.
    pub fn is_within_limits(&self) -> bool {
        let (Progress::Reached(TargetState::Ended(result)) | Progress::Declined(result)) = self
        else {
            return true;
        };
        result.reason.len() <= MAX_REASON_BYTES
            && result
                .output
                .as_ref()
                .is_none_or(|output| output.excerpt.len() <= MAX_EXCERPT_BYTES)
    }
}

/// The report of a target.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunReport {
    /// The run that the report is about.
    pub id: RunId,
    /// See [`RunRequest::nonce`].
    pub nonce: u128,
    /// What is new.
    pub progress: Progress,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_is_parsed_as_it_is_printed() {
        for (id, text) in [(RunId(4711), "1.4711"), (RunId((1 << 32) + 5), "2.5")] {
            assert_eq!((id.to_string().as_str(), text.parse()), (text, Ok(id)));
        }
        for text in ["", "4711", "0.1", "1.", "1.+2", "1.2.3", "1.4294967296"] {
            assert_eq!(text.parse::<RunId>(), Err(RunIdError), "{text}");
        }
    }

    #[test]
    fn invalid_commands_are_refused() {
        let valid = RunSpec::program(["echo", "a\n'b\""]);
        assert_eq!(valid.check(), Ok(()));
        let method = MethodName::new("backup").unwrap();
        let cases = [
            (RunSpec::program(["echo", "a\0"]), RunSpecError::Nul),
            (RunSpec::program([""; 0]), RunSpecError::NoProgram),
            (
                RunSpec {
                    max_file_size: Some(3),
                    method: method.clone(),
                    ..valid.clone()
                },
                RunSpecError::NotAShellCommand,
            ),
            (
                RunSpec {
                    user: Some("root".into()),
                    method,
                    ..valid.clone()
                },
                RunSpecError::NotAShellCommand,
            ),
            (
                RunSpec {
                    folder: Some("tmp".into()),
                    ..valid.clone()
                },
                RunSpecError::Environment,
            ),
            (
                RunSpec {
                    environment: vec![("A=".into(), String::new())],
                    ..valid.clone()
                },
                RunSpecError::Environment,
            ),
            (
                RunSpec {
                    expires_ms: u64::MAX,
                    ..valid.clone()
                },
                RunSpecError::Duration,
            ),
            (
                valid.clone().with_rollout(Rollout {
                    drain_time_ms: u64::MAX,
                    ..Rollout::new("web")
                }),
                RunSpecError::Duration,
            ),
            (
                RunSpec {
                    max_output: u64::MAX,
                    ..valid
                },
                RunSpecError::Output,
            ),
        ];
        for (spec, error) in cases {
            assert_eq!(spec.check(), Err(error));
        }
        assert!(matches!(
            RunSpec::program(vec!["x"; 30_000]).check(),
            Err(RunSpecError::TooLarge { .. })
        ));
        assert!(matches!(
            RunSpec::program(["x".repeat(1 << 20)]).check(),
            Err(RunSpecError::TooLarge { .. })
        ));
    }
}
