//! Runs: commands to hosts, and their results.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// Selects hosts. A host must match one entry of each list that is not empty, and must have all labels. Without conditions, all hosts match.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub struct SelectorBody {
    /// Names of hosts. `*` stands for any text, and `?` for one character.
    pub names: Vec<String>,
    /// Names of roles.
    pub roles: Vec<String>,
    /// Names of services.
    pub services: Vec<String>,
    /// Labels from the settings of the hosts. `@site=NAME` selects a site, and several of these select all their sites.
    pub labels: Vec<String>,
}

/// The hosts that match, and what else the sender of a run signs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct SelectedTargets {
    /// The id of the cluster.
    pub cluster: String,
    /// The names of the hosts, sorted.
    pub targets: Vec<String>,
    /// The number of all admitted hosts.
    pub admitted: u32,
}

/// Admitted hosts, sorted by name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct PossibleTargets {
    /// The hosts. To get further ones, pass the last name as `after`, until there are none.
    pub hosts: Vec<PossibleTarget>,
}

/// What a host last said about itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct PossibleTarget {
    /// The name under which it was admitted.
    pub name: String,
    /// Whether it is a member that answers.
    pub reachable: bool,
    /// The names of its roles.
    pub roles: Vec<String>,
    /// The services that it publishes.
    pub services: Vec<String>,
    /// The labels in its settings.
    pub labels: Vec<String>,
    /// The methods that it allows.
    pub methods: Vec<HostMethod>,
    /// Its version of hivemind. Missing until a new host has described itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// If it is a DNS server: the zone with the names of hosts and services, with the final dot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dns_zone: Option<String>,
    /// When it stopped answering, in milliseconds since 1970. Missing while it is reachable, and if the history of this node does not say.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_contact_ms: Option<u64>,
}

/// A method of a host.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct HostMethod {
    /// The name that a run gives as its method.
    pub name: String,
    /// What it does.
    pub summary: String,
    /// The public keys that may use it.
    pub keys: Vec<String>,
}

/// A signed run. The tool `hivemind` and the Rust library create it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct RunBody {
    /// The command, its options and the signature, in Base64.
    pub signed: String,
    /// The names of the hosts for which it was signed.
    pub targets: Vec<String>,
}

/// A run as its sender has signed it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct SignedRequest {
    /// The command, its options and the signature, in Base64.
    pub signed: String,
}

/// How to cancel a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub struct CancelBody {
    /// Whether targets that are not reachable count as interrupted, although their command may go on.
    pub force: bool,
}

/// A run that was sent or cancelled.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RunRef {
    /// Its id, such as `1.4711`.
    pub id: String,
}

/// A run, without its single targets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Run {
    /// Its id, such as `1.4711`.
    pub id: String,
    /// The credential, or the user and host, that sent it.
    pub author: String,
    /// The public half of the key that signed it.
    pub key: String,
    /// When it was sent, in milliseconds since 1970.
    pub time_ms: u64,
    /// When targets that are still waiting expire, in milliseconds since 1970.
    pub expires_ms: u64,
    /// `shellcommand`, or a method that the hosts offer.
    pub method: String,
    /// What the command is about.
    pub domain: String,
    /// The arguments of the method.
    pub arguments: Vec<String>,
    /// The user that runs the command, if it is not the default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// The folder in which it runs, if it is not the default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub folder: Option<String>,
    /// The names of its additional environment variables.
    pub variables: Vec<String>,
    /// The number of targets.
    pub targets: u32,
    /// The maximum of `active`. 0: no limit.
    pub at_once: u32,
    /// The number of targets that have taken the command, and have not ended.
    pub active: u32,
    /// The number of targets that ended with exit status 0.
    pub succeeded: u32,
    /// The number of targets that ended in any other way.
    pub failed: u32,
    /// Why no further target starts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cancelled: Option<String>,
    /// The service that each target drains for the command. Missing unless the run is a rollout.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rollout: Option<String>,
    /// The name that the rollout gives its release. Missing if that is the id of the run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub release: Option<String>,
    /// Whether the rollout replaces the earlier ones of its service.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub replace: bool,
    /// Whether each target drains all its services, and reboots after the command.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub reboot: bool,
    /// The file that the command gets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file: Option<SentFile>,
    /// Whether the voters keep the last 64 KiB of each target's output.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keeps_output: bool,
    /// How many of `failed` were cancelled, or have expired, before their command started. Missing in a response with only some of the
    /// targets, and in a list if it is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub untouched: Option<u32>,
}

/// Runs, the newest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Runs {
    /// The runs of this page.
    pub runs: Vec<Run>,
    /// The value of `after` for older runs. Absent if this page is empty.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<u64>,
}

impl RunTarget {
    /// Whether it counts in [`Run::untouched`].
    pub fn is_untouched(&self) -> bool {
        matches!(
            self.state,
            RunTargetState::Cancelled | RunTargetState::Expired
        ) && self.output.is_none()
    }
}

/// A run with its targets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RunDetail {
    /// The command and the counts of its targets.
    pub run: Run,
    /// The targets that have changed since `after`, at most 2,000.
    pub targets: Vec<RunTarget>,
    /// The names of all targets that are not reachable now. Absent if no voter could tell in time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unreachable: Option<Vec<String>>,
    /// The value of `after` for the next changes.
    pub next: u64,
    /// Whether further targets have changed already.
    pub more: bool,
    /// By the names of open targets: the bytes of the file that they last reported. It does not depend on `after`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub received: BTreeMap<String, u64>,
    /// The turns of earlier rollouts that this one has replaced, at most 2,000. Only without `after`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub replaced: Vec<ReplacedTurn>,
}

/// The turn of a host in a rollout that a later one has replaced.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ReplacedTurn {
    /// The id of the earlier rollout.
    pub run: String,
    /// The name of the host.
    pub host: String,
    /// Whether the host has begun the turn. It is cancelled only if its command has not started.
    pub active: bool,
}

impl From<Run> for RunDetail {
    fn from(run: Run) -> Self {
        RunDetail {
            run,
            targets: Vec::new(),
            unreachable: None,
            next: 0,
            more: false,
            received: BTreeMap::new(),
            replaced: Vec::new(),
        }
    }
}

/// The state of a target.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum RunTargetState {
    /// The command has not started, and cannot start before the host has taken it.
    Waiting,
    /// The host has accepted the command, and may start it at any time.
    Taken,
    /// The command runs.
    Running,
    /// The command ended with an exit status.
    Done,
    /// The host did not start the command.
    Refused,
    /// The run was cancelled. If there is output, the command had started, and was stopped.
    Cancelled,
    /// The host did not take the command in time.
    Expired,
    /// The command may have run in whole or in part. Its result is lost.
    Interrupted,
}

/// One target of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RunTarget {
    /// The name of the host.
    pub host: String,
    /// The subject of its command: `HOST.command.METHOD.DOMAIN`.
    pub subject: String,
    /// How far the command has got on this host.
    pub state: RunTargetState,
    /// Since when it has this state, in milliseconds since 1970.
    pub since_ms: u64,
    /// The earlier run with the same subject that it must end first, or a rollout or reboot that must not overlap it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waits_for: Option<String>,
    /// The exit status, in the state `done`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub exit_status: Option<i32>,
    /// Why it ended, unless the program ended by itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// What the command printed, when it has ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub output: Option<RunOutputSummary>,
}

/// Describes the output of a command, which stays on its host.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RunOutputSummary {
    /// The length of the output.
    pub bytes: u64,
    /// Its SHA-256 hash.
    pub sha256: String,
    /// Its last 256 bytes if the command failed, otherwise empty.
    pub excerpt: String,
}

/// A part of the output of a command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RunOutput {
    /// At most 256 KiB, in Base64.
    pub base64: String,
    /// The length of the whole output until now, in bytes.
    pub total: u64,
}

/// The file of a run, as it was signed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct SentFile {
    /// Its name, without a folder.
    pub name: String,
    /// The size of its content.
    pub bytes: u64,
    /// The SHA-256 hash of its content.
    pub sha256: String,
}

/// A part of the file of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct SentFilePart {
    /// At most 256 KiB, in Base64. Empty at the end of the file.
    pub base64: String,
}

/// A piece of the file for a run. It counts only if it continues what the voters have, so a repetition has no effect.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct UploadPiece {
    /// The size of the whole file in bytes, at most 256 MiB.
    pub size: u64,
    /// The number of bytes before this piece.
    pub offset: u64,
    /// 1 to 512 KiB, in Base64. The last piece can be smaller, and an empty one only asks for the progress.
    pub base64: String,
}

/// How far an upload has got.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct UploadProgress {
    /// The offset for the next piece. 0 after a request to discard the upload.
    pub received: u64,
}
