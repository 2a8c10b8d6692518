//! The message about members that await their removal.

use std::time::Duration;

use hivemind_types::ids::NodeId;
use serde::{Deserialize, Serialize};

/// From a voter to a subscriber. It replaces the previous list of that voter.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SuspectList {
    /// The members that are reported as failed.
    pub members: Vec<NodeId>,
    /// The time for which the list counts, unless another one follows.
    pub ttl: Duration,
}
