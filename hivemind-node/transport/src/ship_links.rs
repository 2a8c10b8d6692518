//! Knows which connections cross the link of a ship, and counts their bytes.

use std::collections::{BTreeMap, HashMap};
use std::fmt;
use std::sync::OnceLock;

use hivemind_core::ids::PublicKey;
use parking_lot::Mutex;
use quinn::Connection;

/// The size of the IP and UDP headers of a packet. The provider of a link counts them too.
const IPV4_HEADERS: u64 = 28;
const IPV6_HEADERS: u64 = 48;

/// What this node has exchanged over the link of one ship, in bytes of IP packets.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LinkBytes {
    /// From this node.
    pub sent: u64,
    /// To this node.
    pub received: u64,
}

type ShipFinder = Box<dyn Fn(Option<&PublicKey>) -> Option<String> + Send + Sync>;

struct OpenConnection {
    peer: PublicKey,
    quic: Connection,
    /// The part of its bytes that is in the totals.
    counted: LinkBytes,
}

#[derive(Default)]
struct Counts {
    open: HashMap<usize, OpenConnection>,
    totals: BTreeMap<String, LinkBytes>,
}

#[derive(Default)]
pub(super) struct ShipLinks {
    pub(super) finder: OnceLock<ShipFinder>,
    counts: Mutex<Counts>,
}

impl ShipLinks {
    /// The ship whose link lies between this node and a peer. A seed has no known key.
    pub(super) fn ship_towards(&self, peer: Option<&PublicKey>) -> Option<String> {
        self.finder.get()?(peer)
    }

    /// Starts to count. The ship is looked up later, because a host connects before it is a member.
    pub(super) fn opened(&self, peer: PublicKey, quic: &Connection) {
        self.counts.lock().open.insert(
            quic.stable_id(),
            OpenConnection {
                peer,
                quic: quic.clone(),
                counted: LinkBytes::default(),
            },
        );
    }

    pub(super) fn closed(&self, quic: &Connection) {
        let mut counts = self.counts.lock();
        if let Some(mut connection) = counts.open.remove(&quic.stable_id()) {
            self.add_new_bytes(&mut connection, &mut counts.totals);
        }
    }

    pub(super) fn totals(&self) -> BTreeMap<String, LinkBytes> {
        let mut counts = self.counts.lock();
        let Counts { open, totals } = &mut *counts;
        for connection in open.values_mut() {
            self.add_new_bytes(connection, totals);
        }
        totals.clone()
    }

    fn add_new_bytes(
        &self,
        connection: &mut OpenConnection,
        totals: &mut BTreeMap<String, LinkBytes>,
    ) {
        let Some(ship) = self.ship_towards(Some(&connection.peer)) else {
            return;
        };
        let headers = if connection
            .quic
            .remote_address()
            .ip()
            .to_canonical()
            .is_ipv4()
        {
            IPV4_HEADERS
        } else {
            IPV6_HEADERS
        };
        let stats = connection.quic.stats();
        let sent = stats.udp_tx.bytes + stats.udp_tx.datagrams * headers;
        let received = stats.udp_rx.bytes + stats.udp_rx.datagrams * headers;
        let total = totals.entry(ship).or_default();
        // The peer may have moved to an address with shorter headers.
        total.sent += sent.saturating_sub(connection.counted.sent);
        total.received += received.saturating_sub(connection.counted.received);
        connection.counted = LinkBytes { sent, received };
    }
}

impl fmt::Debug for ShipLinks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ShipLinks").finish_non_exhaustive()
    }
}
