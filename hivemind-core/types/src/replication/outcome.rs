//! What becomes of a proposal.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::ids::Index;

/// The outcome of a proposal to a group other than the control plane's.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum GroupOutcome {
    /// The command was committed and applied.
    Applied {
        /// The number of commands that the group has applied, including this one.
        position: Index,
        /// The result, in the encoding of the group's state machine.
        result: Bytes,
    },
    /// The group has no leader now. The command was not applied.
    NoLeader,
    /// The group has too many pending proposals. The command was not applied.
    Busy,
    /// The command is too large. It was not applied.
    TooLarge {
        /// The size of the command in bytes.
        bytes: u64,
        /// The maximum size in bytes.
        limit: u64,
    },
    /// The data of the group has reached its maximum size. The command was not applied.
    Full {
        /// The size of the data in bytes.
        bytes: u64,
        /// The maximum size in bytes.
        limit: u64,
    },
    /// There was no response in time, or the outcome is forgotten. The command may have been
    /// applied, or may be applied later.
    Unknown,
    /// The leader does not know the command. It was not applied.
    Invalid,
    /// The disk of the leader is almost full, and the command would add data. It was not applied.
    NoDiskSpace,
    /// The sender may not do this. The command was not applied.
    Denied {
        /// The reason, in the encoding of a result of the group's state machine.
        result: Bytes,
    },
}
