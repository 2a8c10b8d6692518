//! The messages about sites.

use hivemind_types::ids::NodeId;
use serde::{Deserialize, Serialize};

use crate::protocol::message::FailureReport;

/// A message about the reachability of sites and their members.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SiteMessage {
    /// From a host of a ship to its home voter.
    Keepalive {
        /// Its neighbors that do not respond to it.
        failed: Vec<NodeId>,
    },
    /// The response. Its header has the leader heartbeat and the position of the event log.
    KeepaliveAck {
        /// Whether the voter lacks a leader. The ship cannot tell that itself, because heartbeats
        /// also reach it from subscribers ashore.
        is_degraded: bool,
    },
    /// From a voter to the others: what it has received since its last such message.
    Heard {
        /// The members with a site that sent any frame.
        members: Vec<NodeId>,
        /// The hosts of ships that sent a keepalive.
        homed: Vec<NodeId>,
    },
    /// From a subscriber to any member.
    VerdictRequest,
    /// The response: the neighbors that do not respond to the sender.
    Verdicts(FailureReport),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_of_site_messages_is_as_released() {
        hivemind_types::testing::Format::new("site-messages", 1_u8)
            .with::<SiteMessage>("SiteMessage")
            .assert_unchanged();
    }
}
