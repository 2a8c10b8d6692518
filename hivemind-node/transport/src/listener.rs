//! Accepts connections from peers and from nodes that enroll.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use hivemind_base::net::{FairSlotPool, PoolSlot, source_network};

use super::Shared;
use super::connection::{
    CloseCode, EstablishedConnection, exchange_hellos, refusal_reason, start_connection,
};
use super::connection_table::canonical;
use super::stats::ConnectionRefusal;
use super::tls::{Protocol, peer_public_key, protocol_of};

/// Limits the handshakes in progress.
///
/// Anyone can start a handshake, and a stalled one takes seconds. So if all slots are in use, the
/// address with the most handshakes loses its oldest one. Known peers have their own slots, which
/// unknown clients cannot use.
struct HandshakeSlots {
    known: FairSlotPool<SocketAddr>,
    others: FairSlotPool<SocketAddr>,
    max: usize,
}

impl HandshakeSlots {
    fn new(max: usize) -> Self {
        HandshakeSlots {
            known: FairSlotPool::new(max, max),
            others: FairSlotPool::new(max, max),
            max,
        }
    }

    /// Returns whether clients must first validate their address (QUIC Retry).
    fn is_busy(&self) -> bool {
        self.known.used() + self.others.used() >= self.max / 2
    }

    fn acquire(&self, address: SocketAddr, is_known: bool) -> Option<PoolSlot<SocketAddr>> {
        if is_known {
            self.known.acquire_or_revoke(address)
        } else {
            self.others
                .acquire_or_revoke(SocketAddr::new(source_network(address.ip()), 0))
        }
    }
}

/// Counts a peer that has shown its certificate, until its hello has arrived.
struct Arrival<'a>(&'a AtomicUsize);

impl<'a> Arrival<'a> {
    /// Also returns the number of the other such peers.
    fn begin(arrivals: &'a AtomicUsize) -> (Self, usize) {
        let others = arrivals.fetch_add(1, Ordering::Relaxed);
        (Arrival(arrivals), others)
    }
}

impl Drop for Arrival<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

pub(super) async fn accept(shared: Arc<Shared>) {
    let handshakes = HandshakeSlots::new(shared.settings.max_handshakes);
    let arrivals = Arc::new(AtomicUsize::new(0));
    while let Some(incoming) = shared.endpoint.accept().await {
        if handshakes.is_busy() && incoming.may_retry() && !incoming.remote_address_validated() {
            incoming.retry().expect("`may_retry` returned true");
            continue;
        }
        let address = canonical(incoming.remote_address());
        let is_known = shared.connection_table.lock().is_known_address(&address);
        match handshakes.acquire(address, is_known) {
            // Not supervised: one handshake, which the peer retries.
            Some(slot) => shared.tasks.spawn(handle_incoming(
                shared.clone(),
                incoming,
                slot,
                arrivals.clone(),
            )),
            None => {
                shared.counters.refused(ConnectionRefusal::TooMany);
                incoming.refuse();
            }
        }
    }
}

async fn handle_incoming(
    shared: Arc<Shared>,
    incoming: quinn::Incoming,
    slot: PoolSlot<SocketAddr>,
    arrivals: Arc<AtomicUsize>,
) {
    // The round trip is unknown until the handshake is almost complete. A stalled handshake loses
    // its slot sooner if another needs it.
    let limit = shared.settings.max_handshake_time();
    let handshake = tokio::time::timeout(limit, complete_handshake(&shared, incoming, &arrivals));
    let result = tokio::select! {
        result = handshake => result.unwrap_or(Err(ConnectionRefusal::Handshake)),
        () = slot.revoked() => Err(ConnectionRefusal::TooMany),
    };
    drop(slot);
    match result {
        Ok(Some(established)) => start_connection(&shared, established, false),
        Ok(None) => {}
        Err(reason) => shared.counters.refused(reason),
    }
}

/// Completes the handshake. Returns `None` if it is an enrollment connection, which is passed to
/// the enrollment server.
async fn complete_handshake(
    shared: &Arc<Shared>,
    incoming: quinn::Incoming,
    arrivals: &AtomicUsize,
) -> Result<Option<EstablishedConnection>, ConnectionRefusal> {
    let accepted = match shared.ship_configs.server_for(&incoming) {
        Some(config) => incoming.accept_with(config),
        None => incoming.accept(),
    };
    let connecting = accepted.map_err(|error| refusal_reason(&error))?;
    let connection = connecting.await.map_err(|error| refusal_reason(&error))?;
    match protocol_of(&connection).ok_or(ConnectionRefusal::Handshake)? {
        Protocol::Enrollment => {
            count_if_from_ship(shared, &connection);
            return shared.forward_enrollment(connection).map(|()| None);
        }
        Protocol::Peers => {}
    }
    // Peers that arrive together must not all count on the same free slot.
    let (_arrival, other_arrivals) = Arrival::begin(arrivals);
    let max_connections = shared
        .settings
        .max_connections
        .saturating_sub(other_arrivals);
    if let Some(peer) = peer_public_key(&connection)
        && !shared.connection_table.lock().has_capacity_for(
            &peer,
            &shared.peer_priorities,
            max_connections,
        )
    {
        CloseCode::Busy.close(&connection);
        return Err(ConnectionRefusal::TooMany);
    }
    let established = exchange_hellos(connection, &shared.hello).await?;
    if established.peer == shared.own_key {
        if established.instance != shared.hello.instance {
            let copy = canonical(established.connection.remote_address());
            tracing::error!(%copy, "a copy of this node's data directory was started on another machine; it is refused");
            shared.copy.send_replace(Some(copy));
        }
        established.close_after_hellos().await;
        return Err(ConnectionRefusal::SelfConnection);
    }
    Ok(Some(established))
}

/// Members also use enrollment connections, for example for tunnels.
fn count_if_from_ship(shared: &Arc<Shared>, connection: &quinn::Connection) {
    let Some(peer) = peer_public_key(connection)
        .filter(|peer| shared.ship_links.ship_towards(Some(peer)).is_some())
    else {
        return;
    };
    shared.ship_links.opened(peer, connection);
    let counting = Arc::clone(shared);
    let connection = connection.clone();
    // Not supervised: it ends with the connection.
    shared.tasks.spawn(async move {
        connection.closed().await;
        counting.ship_links.closed(&connection);
    });
}
