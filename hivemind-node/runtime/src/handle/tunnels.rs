//! Byte streams between two members, over which one passes HTTP requests on to the other.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use hivemind_core::ids::PublicKey;
use quinn::{Connection, RecvStream, SendStream};
use tokio::sync::mpsc;

/// The number of new tunnels that may wait for the server.
const QUEUE: usize = 64;

/// An encrypted byte stream to another member.
pub struct Tunnel {
    /// The address of the other member.
    pub peer: SocketAddr,
    /// Reads and writes the bytes.
    pub stream: tokio::io::Join<RecvStream, SendStream>,
}

/// Both ends of the tunnels of a node. Clones are the same.
#[derive(Clone, Debug, Default)]
pub(crate) struct Tunnels(Arc<Mutex<TunnelEnds>>);

#[derive(Debug, Default)]
pub(crate) struct TunnelEnds {
    /// Gets the tunnels that other members open.
    pub(crate) server: Option<mpsc::Sender<Tunnel>>,
    /// The last connections that this node has opened, each with the key of its member. Further
    /// tunnels need no handshake.
    pub(crate) connections: Vec<(PublicKey, Connection)>,
    /// The members that have a connection to this node, by the [`Tunnel::peer`] of its tunnels.
    pub(crate) clients: BTreeMap<SocketAddr, PublicKey>,
}

impl Tunnels {
    pub(crate) fn lock(&self) -> MutexGuard<'_, TunnelEnds> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[doc(hidden)]
impl super::NodeHandle {
    /// Returns the tunnels that members open from now on, instead of the former receiver. Without a
    /// receiver, they are refused.
    pub fn accept_tunnels(&self) -> mpsc::Receiver<Tunnel> {
        let (sender, tunnels) = mpsc::channel(QUEUE);
        self.tunnels.lock().server = Some(sender);
        tunnels
    }

    /// The key of the member that has opened the tunnels with this [`Tunnel::peer`].
    pub fn tunnel_client(&self, peer: SocketAddr) -> Option<PublicKey> {
        self.tunnels.lock().clients.get(&peer).copied()
    }
}
