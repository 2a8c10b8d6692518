//! Runs one connection: exchanges hello messages, then sends and receives frames until it ends.
//!
//! One task runs all parts of a connection, so that the end of any part closes the connection.

use std::collections::BTreeSet;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use hivemind_base::supervisor::catch_panic;
use hivemind_core::frame::Channel;
use hivemind_core::ids::PublicKey;
use hivemind_core::wire::feature::FeatureName;
use parking_lot::Mutex;
use quinn::{Connection, ConnectionError, RecvStream, SendStream, VarInt};

use super::acknowledgements::{extended_timeout, round_trip};
use super::answer_check::AnswerCheck;
use super::bulk::send_bulk;
use super::connection_table::{LastActivity, PeerConnection};
use super::frame_header::FrameHeaders;
use super::framing::{FrameError, read_bulk, read_ordered, write_ordered};
use super::gap_check::GapCheck;
use super::hello::{Hello, HelloError, WireVersions};
use super::link_meter::LinkMeter;
use super::own_waker::with_own_waker;
use super::send_queue::{FrameReceiver, queue};
use super::stats::{ConnectionRefusal, DiscardReason};
use super::tls::peer_public_key;
use super::{Shared, TransportEvent};

/// Maximum number of frames that are written to the ordered stream at once.
const WRITE_BATCH: usize = 64;
/// A superseded connection is closed after this time and some round trips without progress, so that
/// data in flight arrives.
const SUPERSEDED_CLOSE_DELAY: Duration = Duration::from_secs(1);

/// QUIC error code that tells the peer why its connection was closed.
#[derive(Clone, Copy, Debug)]
pub(super) enum CloseCode {
    Stopping = 0,
    /// Another connection to the same peer is used instead.
    Replaced = 1,
    /// The peer does not have the expected key, or has no certificate.
    UnexpectedPeer = 2,
    Malformed = 3,
    Stalled = 4,
    /// This node has no enrollment server, or it is busy.
    EnrollmentUnavailable = 5,
    /// The nodes have no wire version in common. The close reason contains the oldest and the
    /// newest version of the sender.
    OtherVersion = 6,
    /// This node has too many connections. The peer may connect again soon.
    Busy = 7,
}

impl CloseCode {
    pub(super) fn close(self, connection: &Connection) {
        self.close_with(connection, b"");
    }

    fn close_with(self, connection: &Connection, reason: &[u8]) {
        connection.close(VarInt::from_u32(self as u32), reason);
    }
}

#[derive(Clone, Copy, Debug)]
enum ConnectionEnd {
    Lost,
    Close(CloseCode),
}

impl From<FrameError> for ConnectionEnd {
    fn from(error: FrameError) -> Self {
        match error {
            FrameError::Malformed => ConnectionEnd::Close(CloseCode::Malformed),
            FrameError::Lost => ConnectionEnd::Lost,
        }
    }
}

/// A connection to a verified peer, with the two ordered streams.
pub(super) struct EstablishedConnection {
    pub(super) connection: Connection,
    pub(super) peer: PublicKey,
    pub(super) instance: u64,
    features: BTreeSet<FeatureName>,
    send: SendStream,
    receive: RecvStream,
}

impl EstablishedConnection {
    /// Closes a connection without frames, as soon as both sides have read the other's hello.
    pub(super) async fn close_after_hellos(mut self) {
        // Both fail if the other side has closed the connection.
        let _ = self.send.finish();
        let _ = self.receive.read(&mut [0]).await;
        CloseCode::UnexpectedPeer.close(&self.connection);
    }
}

pub(super) async fn exchange_hellos(
    connection: Connection,
    own_hello: &Hello,
) -> Result<EstablishedConnection, ConnectionRefusal> {
    let Some(peer) = peer_public_key(&connection) else {
        CloseCode::UnexpectedPeer.close(&connection);
        return Err(ConnectionRefusal::NoCertificate);
    };
    let send = async {
        let mut stream = connection
            .open_uni()
            .await
            .map_err(|_| interrupted_handshake(&connection, own_hello.wire))?;
        stream
            .write_all(&own_hello.encode())
            .await
            .map_err(|_| interrupted_handshake(&connection, own_hello.wire))?;
        Ok(stream)
    };
    let receive = async {
        let mut stream = connection
            .accept_uni()
            .await
            .map_err(|_| interrupted_handshake(&connection, own_hello.wire))?;
        let hello = Hello::read(&mut stream)
            .await
            .map_err(|error| match error {
                HelloError::Malformed => {
                    CloseCode::Malformed.close(&connection);
                    ConnectionRefusal::Malformed
                }
                HelloError::Lost => interrupted_handshake(&connection, own_hello.wire),
            })?;
        if hello.is_outdated() {
            return Err(refuse_outdated(&connection));
        }
        Ok((stream, hello))
    };
    // An outdated peer logs the reason of a refusal only while it waits for the hello.
    let (send, (receive, hello)) = if connection.side().is_server() {
        let received = receive.await?;
        (send.await?, received)
    } else {
        tokio::try_join!(send, receive)?
    };
    let Hello {
        instance,
        wire,
        features,
    } = hello;
    let Some(version) = own_hello.wire.common(wire) else {
        log_version_mismatch(&connection, own_hello.wire, wire);
        CloseCode::OtherVersion
            .close_with(&connection, &[own_hello.wire.oldest, own_hello.wire.newest]);
        return Err(ConnectionRefusal::OtherVersion);
    };
    tracing::debug!(peer = %connection.remote_address(), wire = version, ?features, "connected");
    Ok(EstablishedConnection {
        connection,
        peer,
        instance,
        features,
        send,
        receive,
    })
}

/// With a higher wire version as the reason, each release logs that it needs an upgrade.
fn refuse_outdated(connection: &Connection) -> ConnectionRefusal {
    let address = connection.remote_address();
    tracing::warn!(%address, "the peer is older than version 0.1.5, and cannot connect; stop it, install this version on it, and start it again");
    CloseCode::OtherVersion.close_with(connection, &[WireVersions::OWN.newest + 1; 2]);
    ConnectionRefusal::OtherVersion
}

fn log_version_mismatch(connection: &Connection, own: WireVersions, peer: WireVersions) {
    let address = connection.remote_address();
    let outdated_node = own.outdated_node(peer);
    tracing::warn!(%address, "no common wire version: this node supports {own}, the peer {peer}; upgrade {outdated_node}");
}

/// Returns why a connection ended during the hello exchange. The peer may have read our hello
/// first, and closed the connection because of the version.
fn interrupted_handshake(connection: &Connection, own: WireVersions) -> ConnectionRefusal {
    let Some(error) = connection.close_reason() else {
        return ConnectionRefusal::Handshake;
    };
    if let ConnectionError::ApplicationClosed(close) = &error
        && close.error_code == VarInt::from_u32(CloseCode::OtherVersion as u32)
        && let [oldest, newest] = close.reason[..]
    {
        log_version_mismatch(connection, own, WireVersions { oldest, newest });
        return ConnectionRefusal::OtherVersion;
    }
    refusal_reason(&error)
}

/// Returns why a handshake failed. TLS alerts are the low byte of QUIC crypto errors (RFC 9001
/// section 4.8), with the numbers of RFC 8446 section 6.
pub(super) fn refusal_reason(error: &ConnectionError) -> ConnectionRefusal {
    let code = match error {
        ConnectionError::ApplicationClosed(close)
            if close.error_code == VarInt::from_u32(CloseCode::Busy as u32) =>
        {
            return ConnectionRefusal::TooMany;
        }
        ConnectionError::TransportError(error) => u64::from(error.code),
        ConnectionError::ConnectionClosed(close) => u64::from(close.error_code),
        ConnectionError::VersionMismatch
        | ConnectionError::ApplicationClosed(_)
        | ConnectionError::Reset
        | ConnectionError::TimedOut
        | ConnectionError::LocallyClosed
        | ConnectionError::CidsExhausted => return ConnectionRefusal::Handshake,
    };
    match code {
        // CONNECTION_REFUSED and, in the middle of a handshake, APPLICATION_ERROR (RFC 9000 section
        // 20.1).
        0x2 | 0xc => ConnectionRefusal::TooMany,
        0x174 => ConnectionRefusal::NoCertificate,
        0x12a..=0x130 => ConnectionRefusal::OtherCa,
        _ => ConnectionRefusal::Handshake,
    }
}

/// Returns whether a handshake failed because the certificates are from different CAs, according to
/// either side.
pub fn is_other_ca_error(error: &ConnectionError) -> bool {
    refusal_reason(error) == ConnectionRefusal::OtherCa
}

/// Adds a connection to the table, sends the queued frames, and runs the connection in a new task.
pub(super) fn start_connection(
    shared: &Arc<Shared>,
    established: EstablishedConnection,
    is_outgoing: bool,
) {
    let EstablishedConnection {
        connection,
        peer,
        instance,
        features,
        send,
        receive,
    } = established;
    shared.new_peers.lock().insert(peer, features);
    let (ordered, ordered_out) = queue(shared.settings.queue_bytes);
    let (bulk, bulk_out) = queue(shared.settings.queue_bytes);
    let connection = Arc::new(PeerConnection {
        peer,
        instance,
        is_outgoing,
        quic: connection,
        ordered,
        bulk,
        superseded: Default::default(),
        last_activity: LastActivity::now(),
        last_received: LastActivity::now(),
        compact_datagrams: Mutex::default(),
        meter: LinkMeter::default(),
        answers: Mutex::new(AnswerCheck::new()),
        gaps: Mutex::new(GapCheck::new()),
    });
    let Some(added) = shared.connection_table.lock().add(
        &connection,
        &shared.peer_priorities,
        shared.settings.max_connections,
    ) else {
        return CloseCode::Stopping.close(&connection.quic);
    };
    let counter = if is_outgoing {
        &shared.counters.dialed
    } else {
        &shared.counters.accepted
    };
    counter.fetch_add(1, Ordering::Relaxed);
    for old in added.obsolete {
        CloseCode::Replaced.close(&old.quic);
    }
    for not_preferred in added.superseded {
        not_preferred.superseded.notify_one();
    }
    for displaced in added.displaced {
        CloseCode::Busy.close(&displaced.quic);
    }
    for (channel, bytes) in added.pending_frames {
        shared.transmit(&connection, channel, bytes);
    }
    // Not supervised: a panic closes the connection, and the next frame opens a new one.
    shared.tasks.spawn(run_connection(
        shared.clone(),
        connection,
        send,
        receive,
        ordered_out,
        bulk_out,
    ));
}

async fn run_connection(
    shared: Arc<Shared>,
    connection: Arc<PeerConnection>,
    mut send: SendStream,
    mut receive: RecvStream,
    mut ordered: FrameReceiver,
    mut bulk: FrameReceiver,
) {
    shared.ship_links.opened(connection.peer, &connection.quic);
    let exchange = async {
        let sending = pin!(send_ordered(&connection, &mut send, &mut ordered));
        let receiving = pin!(receive_ordered(&shared, &connection, &mut receive));
        let rare_parts = pin!(async {
            tokio::select! {
                end = receive_datagrams(&shared, &connection) => end,
                end = receive_bulk(&shared, &connection) => end,
                _ = send_bulk(&connection.quic, &mut bulk, &connection.meter) => ConnectionEnd::Lost,
                end = measure(&shared, &connection) => end,
                end = close_if_superseded(&connection) => end,
                // All other parts may be waiting for space in the inbox.
                _ = connection.quic.closed() => ConnectionEnd::Lost,
            }
        });
        // Almost all frames take the ordered streams, and most parts would lock the connection just
        // to find nothing.
        tokio::select! {
            end = with_own_waker(sending) => end,
            end = with_own_waker(receiving) => end,
            end = with_own_waker(rare_parts) => end,
        }
    };
    match catch_panic(exchange)
        .await
        .unwrap_or(ConnectionEnd::Close(CloseCode::Stalled))
    {
        ConnectionEnd::Lost => {}
        ConnectionEnd::Close(code) => {
            if matches!(code, CloseCode::Malformed | CloseCode::Stalled) {
                shared.counters.refused(ConnectionRefusal::Malformed);
            }
            code.close(&connection.quic);
        }
    }
    shared
        .counters
        .discarded(DiscardReason::Closed, ordered.len() + bulk.len());
    shared.ship_links.closed(&connection.quic);
    let was_last = shared.connection_table.lock().remove(&connection);
    if was_last {
        // Sending fails only if the inbox is closed, and then the event is not needed.
        let _ = shared
            .inbox
            .put(TransportEvent::Disconnected {
                peer: connection.peer,
            })
            .await;
    }
}

/// Puts a received frame into the inbox. Waits if the inbox is full, which slows the peer down.
async fn deliver_frame(
    shared: &Shared,
    connection: &PeerConnection,
    channel: Channel,
    bytes: Bytes,
) -> Result<(), ConnectionEnd> {
    let _delivery = (channel != Channel::Datagram).then(|| connection.meter.begin_delivery());
    let source = connection.remote_address();
    if !shared.filter.passes(Some(&connection.peer)) {
        shared.counters.discarded(DiscardReason::Blocked, 1);
        return Ok(());
    }
    shared.counters.received(channel, bytes.len());
    connection.last_activity.touch();
    connection.last_received.touch();
    connection.meter.on_frame();
    let frame = TransportEvent::Frame {
        peer: connection.peer,
        source,
        channel,
        bytes,
    };
    shared
        .inbox
        .put(frame)
        .await
        .map_err(|_| ConnectionEnd::Close(CloseCode::Stopping))
}

async fn receive_datagrams(shared: &Shared, connection: &PeerConnection) -> ConnectionEnd {
    loop {
        let Ok(datagram) = connection.quic.read_datagram().await else {
            return ConnectionEnd::Lost;
        };
        let Some(bytes) = connection.decode_datagram(datagram) else {
            continue;
        };
        if let Err(end) = deliver_frame(shared, connection, Channel::Datagram, bytes).await {
            return end;
        }
    }
}

async fn receive_ordered(
    shared: &Shared,
    connection: &PeerConnection,
    stream: &mut RecvStream,
) -> ConnectionEnd {
    let mut headers = FrameHeaders::new();
    loop {
        let read = read_ordered(stream, &mut headers, &connection.meter)
            .await
            .map_err(ConnectionEnd::from);
        let delivered = match read {
            Ok(bytes) => deliver_frame(shared, connection, Channel::Ordered, bytes).await,
            Err(end) => Err(end),
        };
        if let Err(end) = delivered {
            return end;
        }
    }
}

/// QUIC yields streams in the order in which the peer has opened them. Later ones wait in its
/// flow-control window.
async fn receive_bulk(shared: &Shared, connection: &PeerConnection) -> ConnectionEnd {
    loop {
        let Ok(stream) = connection.quic.accept_uni().await else {
            return ConnectionEnd::Lost;
        };
        let delivered = match read_bulk(stream, &connection.meter).await {
            Ok(bytes) => deliver_frame(shared, connection, Channel::Bulk, bytes).await,
            Err(error) => Err(error.into()),
        };
        if let Err(end) = delivered {
            return end;
        }
    }
}

async fn send_ordered(
    connection: &PeerConnection,
    stream: &mut SendStream,
    frames_to_send: &mut FrameReceiver,
) -> ConnectionEnd {
    let mut headers = FrameHeaders::new();
    while let Some(frames) = frames_to_send.receive_batch(WRITE_BATCH).await {
        let bytes = frames.iter().map(Bytes::len).sum();
        connection.meter.on_ordered_write(bytes);
        if write_ordered(stream, &mut headers, frames).await.is_err() {
            break;
        }
    }
    ConnectionEnd::Lost
}

async fn measure(shared: &Shared, connection: &PeerConnection) -> ConnectionEnd {
    let on_progress = || connection.last_activity.touch();
    connection
        .meter
        .run(
            &connection.quic,
            connection.peer,
            &shared.links,
            shared.settings.frame_timeout,
            on_progress,
        )
        .await;
    ConnectionEnd::Close(CloseCode::Stalled)
}

async fn close_if_superseded(connection: &PeerConnection) -> ConnectionEnd {
    connection.superseded.notified().await;
    connection.last_activity.touch();
    loop {
        let delay = extended_timeout(SUPERSEDED_CLOSE_DELAY, round_trip(&connection.quic));
        let Some(rest) = delay.checked_sub(connection.last_activity.idle_time()) else {
            return ConnectionEnd::Close(CloseCode::Replaced);
        };
        tokio::time::sleep(rest).await;
    }
}
