//! The messages between nodes. `hivemind-membership` defines all except those that carry records.

mod codec;
pub(crate) mod copy_report;
mod peer;

pub(crate) use hivemind_membership::protocol::node_message::{
    ClockMessage, ControlGroupMessage, EncodedPeerMessage, ForkMessage, HandoverMessage, Interest,
    NodeFrame, NodeMessage, SiteMessage, SuspectList, backup, batch, channel, comparison, items,
    ship, symptoms,
};

pub(crate) use self::peer::PeerMessage;
