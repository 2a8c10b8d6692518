//! What voters tell the targets of a run, and what nodes ask voters about runs.

use std::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::host_selector::{HostDescription, HostSelector, SelectorError};
use super::run::{RunId, RunReport, SignedRun};
use super::target_tree::TargetProof;
use crate::ids::{NodeId, NodeName};
use crate::keys::Signature;

/// The maximum size of an [`OutputChunk`] in bytes.
pub const MAX_CHUNK_BYTES: usize = 256 << 10;

/// What a target must do next. It responds to each step with its progress, so a voter can retry a
/// step at any time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Step {
    /// Take the command or decline it, but do not start it.
    Offer,
    /// Start the command, unless it has started before.
    Start {
        /// The token with which the target took it.
        token: u64,
    },
    /// Do not start the command any more.
    Stop {
        /// The token with which the target took it.
        token: u64,
        /// Whether to end the command if it runs.
        kills: bool,
    },
}

/// A step of a run for one host.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Order {
    /// The id of the run.
    pub id: RunId,
    /// What the sender has signed.
    pub run: Arc<SignedRun>,
    /// Proves that the host is one of the signed targets.
    pub proof: TargetProof,
    /// What the host must do.
    pub step: Step,
}

/// The part of an [`Order`] that differs between the targets. The voter signs it, because another
/// member may pass it on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedStep {
    /// The member that must do it.
    pub target: NodeId,
    /// See [`Order::step`].
    pub step: Step,
    /// See [`Order::proof`].
    pub proof: TargetProof,
    /// A random number, so that each attempt has another signature.
    pub salt: u32,
    /// The signature of the voter.
    pub signature: Signature,
}

/// A report that its target has signed, because another member may pass it on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedReport {
    /// The member that reports.
    pub target: NodeId,
    /// What the target says about the run.
    pub report: RunReport,
    /// The signature of the member.
    pub signature: Signature,
}

/// A request to which only a voter can respond, because it knows and reaches all hosts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[doc(alias = "request")]
pub enum RunQuestion {
    /// The admitted hosts that match. The response is [`RunResponse::Targets`].
    Targets(HostSelector),
    /// The admitted hosts after a name. The response is [`RunResponse::Hosts`].
    Hosts {
        /// The last name of the previous response.
        after: Option<NodeName>,
    },
    /// The targets of a run that are not reachable. The response is [`RunResponse::Unreachable`].
    Unreachable(RunId),
    /// A part of the output of a command. The response is [`RunResponse::Output`].
    Output {
        /// The run that has printed the output.
        id: RunId,
        /// The target that keeps the output.
        host: NodeName,
        /// The number of bytes to skip.
        offset: u64,
    },
}

/// The response to a [`RunQuestion`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RunResponse {
    /// The selected hosts.
    Targets {
        /// Their names, sorted.
        names: Vec<NodeName>,
        /// The number of all admitted hosts.
        admitted: u32,
    },
    /// Admitted hosts, sorted. Empty after the last one.
    Hosts(Vec<KnownHost>),
    /// The targets that are not reachable, sorted by name.
    Unreachable(Vec<NodeName>),
    /// A part of the output.
    Output(OutputChunk),
    /// There is no response.
    Failed(QuestionError),
}

/// An admitted host.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownHost {
    /// The name under which it was admitted.
    pub name: NodeName,
    /// Whether it is a member that responds.
    pub is_reachable: bool,
    /// What it last said about itself.
    pub description: HostDescription,
}

/// A part of the output of a command.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutputChunk {
    /// At most [`MAX_CHUNK_BYTES`] from the requested offset.
    pub bytes: Bytes,
    /// The length of the whole output until now.
    pub total: u64,
}

/// Why a [`RunQuestion`] has no response.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Error)]
pub enum QuestionError {
    /// No voter, or not the target, responded in time.
    #[error(
        "no answer in time; `hivemind status` shows whether the voters answer, and `hivemind members` whether the host does"
    )]
    NoAnswer,
    /// The sender lacks a grant. The text says which.
    #[error("{0}")]
    Denied(String),
    /// No hosts were selected.
    #[error(transparent)]
    Selector(SelectorError),
    /// The run does not exist, or does not have this target.
    #[error(
        "the run does not exist, or the host is not one of its targets; `hivemind runs` lists the runs"
    )]
    NoSuchTarget,
    /// The target is not a member now.
    #[error(
        "the output is on {0}, which is not running or not reachable; try again when it is back"
    )]
    Absent(NodeName),
    /// The target does not have the output.
    #[error(
        "the host has no output of this run: the command has not started there, or newer output has replaced it"
    )]
    NoOutput,
}
