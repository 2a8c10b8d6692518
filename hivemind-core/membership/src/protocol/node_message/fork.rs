//! Messages with which voters prove that their history has forked.

use hivemind_types::wire::event::Checkpoint;
use serde::{Deserialize, Serialize};

/// Between a voter and a host that seems to have other events. Neither needs to accept the other's
/// membership.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ForkMessage {
    /// A voter asks for the checkpoint of the host's last event.
    CheckpointWanted,
    /// The response.
    Checkpoint(Box<Checkpoint>),
    /// The voter has found that the voters have lost the event of that checkpoint.
    Proven,
}
