//! Commands that the control plane's Raft group replicates, and the reasons for which it refuses
//! them.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::access::NodePermissions;
pub use super::control_operation::AllowedProposers;
use super::control_operation::ControlOperation;
use super::member_info::MAX_ROLES;
pub use super::refusal::{Outcome, Refusal};
use crate::ids::ProposalId;
use crate::time::Timestamp;

/// An operator's decision about a member's vote, which overrides the automatic choice of voters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum VoterOverride {
    /// It is always a voter, after [`ControlOperation::AddVoter`].
    Always,
    /// It is never a voter, after [`ControlOperation::RemoveVoter`].
    Never,
}

/// The longest TTL of a join token: 366 days.
pub const MAX_TOKEN_TTL: Duration = Duration::from_secs(366 * 24 * 3600);
/// The time during which a former CA stays trusted after its replacement, by the log clock. No
/// certificate is valid for longer, so afterwards all running nodes have one of the new CA.
pub const CA_OVERLAP: Duration = Duration::from_secs(24 * 3600);
/// The longest grace period of [`ControlOperation::AnnounceRestart`]: one hour.
pub const MAX_RESTART_GRACE: Duration = Duration::from_secs(3600);

/// A command with its id and time, as the log stores it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Proposal<C = ControlOperation> {
    /// Identifies the proposal, and the node that waits for the outcome.
    pub id: ProposalId,
    /// The time at which the command is applied. The leader replaces the proposer's wall clock with
    /// the log clock.
    pub time: Timestamp,
    /// The proposed command.
    pub command: C,
}

/// Checks the parameters of a new join token, without regard to existing tokens.
///
/// # Errors
/// [`Refusal::Invalid`]: the caller is at fault.
pub fn check_token(permissions: &NodePermissions, ttl: Duration, uses: u32) -> Result<(), Refusal> {
    let invalid = |reason| Err(Refusal::Invalid { reason });
    if uses == 0 {
        return invalid("a join token needs at least 1 use".into());
    }
    if ttl.is_zero() || ttl > MAX_TOKEN_TTL {
        return invalid(format!(
            "a join token cannot live for {} s; choose 1 s to {} s",
            ttl.as_secs(),
            MAX_TOKEN_TTL.as_secs()
        ));
    }
    if !permissions.is_within_limits() {
        return invalid(format!(
            "a join token permits at most {MAX_ROLES} regions and {MAX_ROLES} roles, with {MAX_ROLES} section kinds each"
        ));
    }
    Ok(())
}
