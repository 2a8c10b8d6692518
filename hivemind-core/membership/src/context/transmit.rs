//! The messages that subsystems want to send, until the machine adds their headers.

use std::net::SocketAddr;

use hivemind_types::ids::{NodeId, PublicKey};

use crate::protocol::frame::Channel;
use crate::protocol::node_message::NodeMessage;

/// The recipient of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Recipient {
    /// A member, by id.
    Node(NodeId),
    /// The connected peer with this key. It need not be a member.
    Key(PublicKey),
    /// Any node of the cluster that listens there: a seed.
    Address(SocketAddr),
    /// The peer with this key at this address. It need not be a member.
    Peer {
        /// The key that the peer must prove.
        key: PublicKey,
        /// The address at which it listens.
        address: SocketAddr,
    },
}

/// A message to send.
#[derive(Debug)]
pub struct Transmit {
    /// The node that gets it.
    pub to: Recipient,
    /// Datagram or stream.
    pub channel: Channel,
    /// The message without its header.
    pub message: NodeMessage,
}
