//! Observes the acknowledgements of a connection. quinn shows them only to its congestion
//! controller, so this wraps the default one. The wrapper also hides random loss from it.

use std::any::Any;
use std::sync::Arc;
use std::time::{Duration, Instant};

use quinn::Connection;
use quinn::congestion::{Controller, ControllerFactory, ControllerMetrics, CubicConfig};
use quinn_proto::RttEstimator;

use super::random_loss::RandomLoss;

/// A packet of at least this size counts as part of a transfer. Probes and heartbeats are smaller.
pub(super) const FULL_PACKET_BYTES: u64 = 1_000;
/// A peer can delay its acknowledgements at will, but must not prolong deadlines without limit.
const MAX_ROUND_TRIP: Duration = Duration::from_secs(10);

/// What the peer has acknowledged. It starts again if the address of the peer changes.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Acknowledgements {
    pub(super) full_packets: u64,
    /// When the last full packet was sent, until it or a later packet is acknowledged.
    pub(super) awaited: Option<Instant>,
    last_round_trip: Option<Duration>,
}

impl Acknowledgements {
    /// Empty for a connection with another congestion controller.
    pub(super) fn of(connection: &Connection) -> Self {
        let observer = connection
            .congestion_state()
            .into_any()
            .downcast::<Observer>();
        observer.map(|observer| observer.seen).unwrap_or_default()
    }
}

/// The round trip of a connection, at most 10 s.
///
/// A pause of the peer inflates QUIC's smoothed value for dozens of packets. This value falls with
/// the first fast response.
pub fn round_trip(connection: &Connection) -> Duration {
    let last = Acknowledgements::of(connection)
        .last_round_trip
        .unwrap_or(MAX_ROUND_TRIP);
    connection.rtt().min(last).min(MAX_ROUND_TRIP)
}

/// Extends a timeout that suits a fast network. An exchange takes one round trip, and QUIC
/// retransmits a lost packet within three more.
pub fn extended_timeout(timeout: Duration, round_trip: Duration) -> Duration {
    timeout.saturating_add(round_trip * 4)
}

pub(super) struct ObserverFactory;

impl ControllerFactory for ObserverFactory {
    fn build(self: Arc<Self>, now: Instant, current_mtu: u16) -> Box<dyn Controller> {
        let controller = Arc::new(CubicConfig::default()).build(now, current_mtu);
        Box::new(Observer {
            controller,
            seen: Acknowledgements::default(),
            random_loss: RandomLoss::default(),
        })
    }
}

struct Observer {
    controller: Box<dyn Controller>,
    seen: Acknowledgements,
    random_loss: RandomLoss,
}

impl Controller for Observer {
    fn on_sent(&mut self, now: Instant, bytes: u64, last_packet_number: u64) {
        if bytes >= FULL_PACKET_BYTES {
            self.seen.awaited = Some(now);
        }
        self.controller.on_sent(now, bytes, last_packet_number);
    }

    fn on_ack(
        &mut self,
        now: Instant,
        sent: Instant,
        bytes: u64,
        app_limited: bool,
        rtt: &RttEstimator,
    ) {
        // quinn passes the packets of one acknowledgement in rising order, so the newest one
        // counts.
        self.seen.last_round_trip = Some(now.saturating_duration_since(sent));
        self.seen.awaited.take_if(|awaited| *awaited <= sent);
        if bytes >= FULL_PACKET_BYTES {
            self.seen.full_packets += 1;
        }
        self.random_loss.on_ack(bytes, rtt.get(), rtt.min());
        self.controller.on_ack(now, sent, bytes, app_limited, rtt);
    }

    fn on_end_acks(
        &mut self,
        now: Instant,
        in_flight: u64,
        app_limited: bool,
        largest_packet_num_acked: Option<u64>,
    ) {
        self.controller
            .on_end_acks(now, in_flight, app_limited, largest_packet_num_acked);
    }

    fn on_congestion_event(
        &mut self,
        now: Instant,
        sent: Instant,
        is_persistent_congestion: bool,
        lost_bytes: u64,
    ) {
        if !is_persistent_congestion
            && self
                .random_loss
                .excuse(lost_bytes, self.controller.window())
        {
            return;
        }
        self.controller
            .on_congestion_event(now, sent, is_persistent_congestion, lost_bytes);
    }

    fn on_mtu_update(&mut self, new_mtu: u16) {
        self.controller.on_mtu_update(new_mtu);
    }

    fn window(&self) -> u64 {
        self.controller.window()
    }

    fn metrics(&self) -> ControllerMetrics {
        self.controller.metrics()
    }

    fn clone_box(&self) -> Box<dyn Controller> {
        Box::new(Observer {
            controller: self.controller.clone_box(),
            ..*self
        })
    }

    fn initial_window(&self) -> u64 {
        self.controller.initial_window()
    }

    fn into_any(self: Box<Self>) -> Box<dyn Any> {
        self
    }
}
