//! Why a request to a running node failed.

use hivemind_core::machine::PublishError;
use hivemind_sections::SectionError;
use thiserror::Error;

/// Why a publish was not confirmed.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum NodePublishError {
    /// The content breaks a rule, so other nodes would skip it. Nothing changed.
    #[error("invalid section: {0}")]
    Invalid(#[from] SectionError),
    /// The node refused it. Nothing changed.
    #[error(transparent)]
    Refused(#[from] PublishError),
    /// The node stopped first. If the config was already stored, the next start publishes it.
    #[error(
        "the node stopped before it confirmed the publish; if it was stored, the next start publishes it"
    )]
    Stopped,
}

/// Why a linearizable read failed. Nothing changed, and the view still shows what this node knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum ReadError {
    /// No quorum of voters confirmed the commit position in time.
    #[error("no quorum of voters answered in time; try again, or read the local view")]
    Unavailable,
    /// The node stopped first.
    #[error("the node stopped before the read was confirmed")]
    Stopped,
}

/// Why a node cannot ask the voters of the Raft groups for their state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum SurveyError {
    /// Other surveys have displaced this one.
    #[error("too many clients ask about the voters; try again")]
    Busy,
    /// The node stopped first.
    #[error("the node has stopped")]
    Stopped,
}
