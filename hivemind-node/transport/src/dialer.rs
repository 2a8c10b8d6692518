//! Opens connections to peers.

use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use hivemind_base::supervisor::{Backoff, catch_panic};
use hivemind_core::ids::PublicKey;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout, timeout_at};

use super::acknowledgements::extended_timeout;
use super::connection::{
    CloseCode, EstablishedConnection, exchange_hellos, refusal_reason, start_connection,
};
use super::connection_table::DialTarget;
use super::path_probe::wait_for_path;
use super::stats::{ConnectionRefusal, DiscardReason};
use super::uplink_pace::{PeerKind, UplinkDial};
use super::{HandshakeLimit, PeerPriority, Shared, TransportEvent};

/// Server name in the TLS handshake. It is ignored, because nodes are identified by their keys.
const SERVER_NAME: &str = "hivemind";
/// The delays before a busy peer is dialed again. Each refusal costs it CPU time, so hundreds of
/// quick dialers would leave it none for the handshakes that it has begun.
const BUSY_DELAYS: Backoff =
    Backoff::new(Duration::from_millis(50), Duration::from_secs(3)).with_jitter(50, 150);
/// Time limit for a response from another process with this node's key. It takes a few round trips.
const INSTANCE_SEARCH_TIMEOUT: Duration = Duration::from_secs(1);

enum DialRound {
    Connected,
    /// No connection, but these addresses responded that they are busy.
    Busy(Vec<SocketAddr>),
    /// No address responded with the right key.
    Unanswered,
}

/// Dials the addresses until one connects. Busy peers are dialed again, for as long as a
/// handshake may take.
pub(super) async fn dial(shared: Arc<Shared>, target: DialTarget, mut addresses: Vec<SocketAddr>) {
    let deadline = Instant::now() + shared.settings.max_handshake_time();
    let mut delays = BUSY_DELAYS;
    let is_unanswered = loop {
        let delay = delays.next_delay();
        // After a panic too, the table must learn that the dial has ended.
        match catch_panic(try_addresses(&shared, &target, &addresses))
            .await
            .unwrap_or(DialRound::Unanswered)
        {
            DialRound::Connected => break false,
            DialRound::Unanswered => break true,
            DialRound::Busy(_) if Instant::now() + delay > deadline => break false,
            DialRound::Busy(busy_addresses) => addresses = busy_addresses,
        }
        tokio::time::sleep(delay).await;
    };
    let discarded = shared.connection_table.lock().finish_dial(&target);
    shared
        .counters
        .discarded(DiscardReason::Unreachable, discarded.len());
    let is_lost = shared.connection_table.lock().is_lost(&target);
    if let (true, DialTarget::Key(peer)) = (is_lost, target) {
        // Sending fails only if the inbox is closed, and then the events are not needed.
        let _ = shared
            .inbox
            .put(TransportEvent::Disconnected { peer })
            .await;
        if is_unanswered {
            let _ = shared
                .inbox
                .put(TransportEvent::DialUnanswered { peer })
                .await;
        }
    }
}

/// Dials the addresses one after another until one responds with the expected key.
async fn try_addresses(
    shared: &Arc<Shared>,
    target: &DialTarget,
    addresses: &[SocketAddr],
) -> DialRound {
    let _slot = shared
        .dials
        .acquire()
        .await
        .expect("the semaphore is never closed");
    let mut busy = Vec::new();
    for &address in addresses {
        // The limit does not apply to dials by address, so that a joining node does not wait for
        // others' probes.
        let permit = match &shared.settings.shared_handshake_limit {
            Some(limit) if matches!(target, DialTarget::Key(_)) => Some(limit.acquire().await),
            _ => None,
        };
        // The peer may have connected in the meantime.
        if !shared.connection_table.lock().is_lost(target) {
            return DialRound::Connected;
        }
        let started = Instant::now();
        let mut connecting = pin!(connect(shared, target, address));
        let connected = match permit {
            None => connecting.await,
            Some(permit) => tokio::select! {
                connected = &mut connecting => connected,
                () = HandshakeLimit::wait_until_uncounted() => {
                    drop(permit);
                    connecting.await
                }
            },
        };
        match connected {
            Ok(established) => {
                start_connection(shared, established, true);
                return DialRound::Connected;
            }
            Err(ConnectionRefusal::TooMany) => {
                shared.counters.busy_peers.fetch_add(1, Ordering::Relaxed);
                busy.push(address);
            }
            Err(reason) => {
                let elapsed = started.elapsed();
                tracing::debug!(%address, ?reason, ?elapsed, "cannot connect to a peer");
                shared
                    .counters
                    .dial_failures
                    .fetch_add(1, Ordering::Relaxed);
                if !matches!(reason, ConnectionRefusal::Handshake) {
                    shared.counters.refused(reason);
                }
                // A ship limits its probes itself, and a pause would only delay the return of its
                // link.
                let is_paced = shared.ship_links.ship_towards(target.key()).is_some()
                    && started.elapsed() >= shared.settings.handshake_timeout;
                if !is_paced || addresses.len() > 1 {
                    shared
                        .connection_table
                        .lock()
                        .start_backoff(address, &shared.settings);
                }
            }
        }
    }
    if busy.is_empty() {
        DialRound::Unanswered
    } else {
        DialRound::Busy(busy)
    }
}

fn first_answer_limit(shared: &Shared, address: SocketAddr) -> Duration {
    shared
        .settings
        .handshake_timeout
        .saturating_add(shared.connection_table.lock().round_trip_at(address) * 2)
}

/// Waits for the first response from an address.
///
/// A dead address must fail soon, and looks like a slow one until then. So a late response still
/// counts: it prolongs the next dial.
async fn first_answer<T: Send + 'static>(
    shared: &Arc<Shared>,
    address: SocketAddr,
    answer: impl Future<Output = Result<T, ConnectionRefusal>> + Send + 'static,
) -> Result<T, ConnectionRefusal> {
    let started = Instant::now();
    let mut answer = Box::pin(answer);
    // The late response to the last dial may arrive during this one.
    while let Some(rest) = first_answer_limit(shared, address)
        .checked_sub(started.elapsed())
        .filter(|rest| !rest.is_zero())
    {
        if let Ok(result) = timeout(rest, &mut answer).await {
            return result;
        }
    }
    // With the default timeout, this ends before QUIC retransmits its packets again, after 7 s.
    let deadline = Instant::now() + shared.settings.handshake_timeout * 5 / 4;
    let waiting = shared.clone();
    // Not supervised: the next dial measures again.
    shared.tasks.spawn(async move {
        if let Ok(Ok(_)) = timeout_at(deadline, answer).await {
            let mut table = waiting.connection_table.lock();
            // A connection has a better measurement: the peer may only have paused.
            if !table.is_connected(&DialTarget::Address(address)) {
                table.note_answer(address, started.elapsed());
            }
        }
    });
    Err(ConnectionRefusal::Handshake)
}

async fn connect(
    shared: &Arc<Shared>,
    target: &DialTarget,
    address: SocketAddr,
) -> Result<EstablishedConnection, ConnectionRefusal> {
    let key = target.key();
    if shared.ship_links.ship_towards(key).is_some() {
        let kind = match key {
            None => PeerKind::Seed,
            Some(key) if shared.peer_priorities.of(key) == PeerPriority::Member => PeerKind::Minor,
            Some(_) => PeerKind::Voter,
        };
        return connect_from_ship(
            shared,
            UplinkDial {
                target: *target,
                address,
                kind,
            },
        )
        .await;
    }
    if shared.connection_table.lock().needs_path_probe(address) {
        probe_path(shared, address, None).await?;
    }
    shake_hands(shared, target, address).await
}

async fn connect_from_ship(
    shared: &Arc<Shared>,
    dial: UplinkDial,
) -> Result<EstablishedConnection, ConnectionRefusal> {
    if !shared.uplink_pace.lock().take_dial(dial) {
        return Err(ConnectionRefusal::Handshake);
    }
    let started = Instant::now();
    let is_blind = shared
        .uplink_pace
        .lock()
        .take_blind_handshake(dial, shared.started_at.elapsed());
    if !is_blind {
        probe_path(shared, dial.address, Some(dial))
            .await
            .inspect_err(|_| shared.uplink_pace.lock().on_silence(dial))?;
    }
    let follows_silence = shared.uplink_pace.lock().has_met_silence(PeerKind::Voter);
    // Only a voter ends the outage, so it goes first.
    if follows_silence
        && dial.kind == PeerKind::Minor
        && shared.uplink_pace.lock().has_met_silence(PeerKind::Minor)
    {
        tokio::time::sleep(shared.settings.handshake_timeout).await;
    }
    // All dials of an outage get their responses together, but one connection is enough. The frames
    // of the others were only attempts to reach any voter, and their handshakes would fill the
    // first seconds of the contact.
    let _turn = if follows_silence {
        Some(shared.first_handshake.lock().await)
    } else {
        None
    };
    if shared.uplink_pace.lock().is_superfluous(dial, started) {
        return Err(ConnectionRefusal::Handshake);
    }
    let result = shake_hands(shared, &dial.target, dial.address).await;
    match &result {
        Ok(_) => shared.uplink_pace.lock().on_connected(dial, is_blind),
        Err(reason) => shared.uplink_pace.lock().on_failed_handshake(dial, *reason),
    }
    result
}

async fn probe_path(
    shared: &Arc<Shared>,
    address: SocketAddr,
    uplink_dial: Option<UplinkDial>,
) -> Result<(), ConnectionRefusal> {
    let probing = Arc::clone(shared);
    // A dial that has failed still listens for a late response, but must leave the few probes of a
    // ship to the next one.
    let ends_at = Instant::now() + first_answer_limit(shared, address);
    let probe = async move {
        let may_probe = || {
            uplink_dial.is_none_or(|dial| {
                Instant::now() < ends_at && probing.uplink_pace.lock().take_probe(dial)
            })
        };
        wait_for_path(&probing.socket, address, may_probe).await;
        Ok(())
    };
    first_answer(shared, address, probe).await
}

async fn shake_hands(
    shared: &Arc<Shared>,
    target: &DialTarget,
    address: SocketAddr,
) -> Result<EstablishedConnection, ConnectionRefusal> {
    let started = Instant::now();
    let dialed = match shared.ship_links.ship_towards(target.key()) {
        Some(_) => {
            shared
                .endpoint
                .connect_with(shared.ship_configs.client.clone(), address, SERVER_NAME)
        }
        None => shared.endpoint.connect(address, SERVER_NAME),
    };
    let connecting = dialed
        .inspect_err(|error| tracing::debug!(%address, %error, "cannot dial an address"))
        .map_err(|_| ConnectionRefusal::Handshake)?;
    let (answered, answer) = oneshot::channel();
    let (finished, result) = oneshot::channel();
    // Not supervised: one handshake, which the next dial retries.
    shared.tasks.spawn(run_handshake(
        shared.clone(),
        *target,
        connecting,
        answered,
        finished,
    ));
    first_answer(shared, address, received(answer)).await?;
    let limit = extended_timeout(shared.settings.handshake_timeout, started.elapsed());
    timeout(limit, received(result))
        .await
        .unwrap_or(Err(ConnectionRefusal::Handshake))
}

async fn received<T>(
    step: oneshot::Receiver<Result<T, ConnectionRefusal>>,
) -> Result<T, ConnectionRefusal> {
    step.await.unwrap_or(Err(ConnectionRefusal::Handshake))
}

/// Runs a handshake, and reports the first response and the result to its dial.
///
/// A dial fails soon, because failure detection waits for it. But an overloaded peer has paid for
/// the handshake by then, and a new one would be just as late. So a handshake that got a response
/// continues without its dial.
async fn run_handshake(
    shared: Arc<Shared>,
    target: DialTarget,
    mut connecting: quinn::Connecting,
    mut answered: oneshot::Sender<Result<(), ConnectionRefusal>>,
    mut finished: oneshot::Sender<Result<EstablishedConnection, ConnectionRefusal>>,
) {
    let address = connecting.remote_address();
    let answer = tokio::select! {
        answer = connecting.handshake_data() => answer.map(drop),
        () = answered.closed() => return,
    };
    let has_failed = answer.is_err();
    let _ = answered.send(answer.map_err(|error| handshake_refusal(address, &error)));
    if has_failed {
        return;
    }
    let given_up = async {
        finished.closed().await;
        // A ship decides itself which handshakes its link carries.
        if shared.ship_links.ship_towards(target.key()).is_none() {
            tokio::time::sleep(shared.settings.max_handshake_time()).await;
        }
    };
    let result = tokio::select! {
        result = finish_handshake(&shared, &target, connecting) => result,
        () = given_up => return,
    };
    if let Err(Ok(established)) = finished.send(result) {
        start_connection(&shared, established, true);
    }
}

fn handshake_refusal(address: SocketAddr, error: &quinn::ConnectionError) -> ConnectionRefusal {
    tracing::debug!(%address, %error, "a handshake failed");
    refusal_reason(error)
}

async fn finish_handshake(
    shared: &Shared,
    target: &DialTarget,
    connecting: quinn::Connecting,
) -> Result<EstablishedConnection, ConnectionRefusal> {
    let address = connecting.remote_address();
    let connection = connecting
        .await
        .map_err(|error| handshake_refusal(address, &error))?;
    let established = exchange_hellos(connection, &shared.hello).await?;
    let is_expected = match target {
        DialTarget::Key(key) => established.peer == *key,
        DialTarget::Address(_) => true,
    };
    match check_peer(shared, established.peer, is_expected) {
        Ok(()) => Ok(established),
        Err(reason) => {
            CloseCode::UnexpectedPeer.close(&established.connection);
            Err(reason)
        }
    }
}

/// Returns the first of `addresses` at which another process with this node's key listens.
pub(super) async fn find_other_instance(
    shared: &Shared,
    addresses: &[SocketAddr],
) -> Option<SocketAddr> {
    for &address in addresses {
        let is_other_instance = async {
            let connection = shared
                .endpoint
                .connect(address, SERVER_NAME)
                .ok()?
                .await
                .ok()?;
            let established = exchange_hellos(connection, &shared.hello).await.ok()?;
            if established.peer != shared.own_key {
                CloseCode::UnexpectedPeer.close(&established.connection);
                return None;
            }
            let is_other_instance = established.instance != shared.hello.instance;
            established.close_after_hellos().await;
            Some(is_other_instance)
        };
        if timeout(INSTANCE_SEARCH_TIMEOUT, is_other_instance).await == Ok(Some(true)) {
            return Some(address);
        }
    }
    None
}

/// Rejects connections to this node itself, and to an unexpected peer.
fn check_peer(
    shared: &Shared,
    peer: PublicKey,
    is_expected: bool,
) -> Result<(), ConnectionRefusal> {
    if peer == shared.own_key {
        return Err(ConnectionRefusal::SelfConnection);
    }
    if is_expected {
        Ok(())
    } else {
        Err(ConnectionRefusal::OtherKey)
    }
}
