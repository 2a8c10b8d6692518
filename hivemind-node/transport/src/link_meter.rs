//! Measures the round trip of a connection and the progress of its frames. A connection without
//! large frames has no timer.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use hivemind_core::ids::PublicKey;
use hivemind_core::machine::MachineInput;
use parking_lot::Mutex;
use quinn::Connection;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep};

use super::acknowledgements::{Acknowledgements, FULL_PACKET_BYTES, extended_timeout, round_trip};

/// The time between two measurements of a connection with incomplete frames.
const INTERVAL: Duration = Duration::from_millis(200);
/// A shorter round trip is reported as zero. Each timeout of the protocol has room for it.
const MIN_ROUND_TRIP: Duration = Duration::from_millis(30);
/// The maximum number of peers whose reports wait, and of peers with stalled transfers.
const MAX_PEERS: usize = 16_384;

/// The measurements of all connections, until the node takes them.
#[derive(Debug, Default)]
pub(super) struct LinkReports {
    waiting: Mutex<BTreeMap<PublicKey, LinkReport>>,
    added: Notify,
    /// When a transfer to or from each peer last stalled, although other packets of that peer
    /// arrived.
    pub(super) stalls: watch::Sender<BTreeMap<PublicKey, Instant>>,
}

#[derive(Debug, Default)]
struct LinkReport {
    round_trip: Duration,
    has_progress: bool,
}

impl LinkReports {
    fn add(&self, peer: PublicKey, round_trip: Duration, has_progress: bool) {
        let mut waiting = self.waiting.lock();
        if waiting.len() >= MAX_PEERS {
            waiting.pop_first();
        }
        let report = waiting.entry(peer).or_default();
        report.round_trip = round_trip;
        report.has_progress |= has_progress;
        self.added.notify_one();
    }

    fn add_stall(&self, peer: PublicKey) {
        self.stalls.send_modify(|stalls| {
            if stalls.len() >= MAX_PEERS {
                stalls.pop_first();
            }
            stalls.insert(peer, Instant::now());
        });
    }

    /// Waits for reports. Cancel safe.
    pub(super) async fn take(&self) -> Vec<MachineInput> {
        self.added.notified().await;
        let waiting = std::mem::take(&mut *self.waiting.lock());
        let input = |(
            peer,
            LinkReport {
                round_trip,
                has_progress,
            },
        )| MachineInput::Link {
            peer,
            round_trip,
            has_progress,
        };
        waiting.into_iter().map(input).collect()
    }
}

/// The incomplete frames of one direction.
#[derive(Debug, Default)]
struct Transfers {
    open: AtomicU64,
    /// Rises with each progress.
    steps: AtomicU64,
}

/// Counts as an incomplete frame until it is dropped.
pub(super) struct Transfer<'a>(&'a Transfers);

impl Transfer<'_> {
    pub(super) fn advance(&self) {
        self.0.steps.fetch_add(1, Ordering::Relaxed);
    }
}

impl Drop for Transfer<'_> {
    fn drop(&mut self) {
        self.advance();
        self.0.open.fetch_sub(1, Ordering::Relaxed);
    }
}

/// What the parts of one connection tell about their frames.
#[derive(Debug, Default)]
pub(super) struct LinkMeter {
    incoming: Transfers,
    outgoing: Transfers,
    /// Complete frames of a stream, on their way into the inbox.
    deliveries: Transfers,
    /// A transfer has begun.
    begun: Notify,
    /// A frame has arrived, so QUIC may know a new round trip.
    received: Notify,
    /// Only the first frame after this time notifies.
    frames_count_from: Mutex<Option<Instant>>,
}

impl LinkMeter {
    pub(super) fn begin_incoming(&self) -> Transfer<'_> {
        self.begin(&self.incoming)
    }

    pub(super) fn begin_outgoing(&self) -> Transfer<'_> {
        self.begin(&self.outgoing)
    }

    pub(super) fn begin_delivery(&self) -> Transfer<'_> {
        self.deliveries.open.fetch_add(1, Ordering::Relaxed);
        Transfer(&self.deliveries)
    }

    /// A number that rises with each read from a stream. `None` while a reader waits for the inbox.
    pub(super) fn stream_reads(&self) -> Option<u64> {
        if self.deliveries.open.load(Ordering::Relaxed) > 0 {
            return None;
        }
        let complete = self.deliveries.steps.load(Ordering::Relaxed);
        Some(complete + self.incoming.steps.load(Ordering::Relaxed))
    }

    fn begin<'a>(&self, transfers: &'a Transfers) -> Transfer<'a> {
        transfers.open.fetch_add(1, Ordering::Relaxed);
        self.begun.notify_one();
        Transfer(transfers)
    }

    /// Bytes go to the ordered stream. Only the acknowledgements of packets show their progress.
    pub(super) fn on_ordered_write(&self, bytes: usize) {
        if bytes as u64 >= FULL_PACKET_BYTES {
            self.begun.notify_one();
        }
    }

    pub(super) fn on_frame(&self) {
        let mut from = self.frames_count_from.lock();
        if from.take_if(|from| *from <= Instant::now()).is_some() {
            self.received.notify_one();
        }
    }

    /// Reports on a connection. Returns when an incoming frame has made no progress for
    /// `frame_timeout` and some round trips.
    pub(super) async fn run(
        &self,
        quic: &Connection,
        peer: PublicKey,
        reports: &LinkReports,
        frame_timeout: Duration,
        on_progress: impl Fn(),
    ) {
        let mut incoming = ProgressCheck::default();
        let mut outgoing = ProgressCheck::default();
        let mut packets = ProgressCheck::default();
        let mut reported = None;
        loop {
            let acknowledgements = Acknowledgements::of(quic);
            let is_sending = self.outgoing.open.load(Ordering::Relaxed) > 0
                || acknowledgements.awaited.is_some();
            let is_receiving = self.incoming.open.load(Ordering::Relaxed) > 0;
            let has_sent = outgoing.update(
                is_sending,
                self.outgoing.steps.load(Ordering::Relaxed) + acknowledgements.full_packets,
            );
            let has_received =
                incoming.update(is_receiving, self.incoming.steps.load(Ordering::Relaxed));
            packets.update(is_sending || is_receiving, quic.stats().udp_rx.datagrams);

            let has_progress = has_sent || has_received;
            if has_progress {
                on_progress();
            }
            let round_trip = Some(round_trip(quic))
                .filter(|measured| *measured >= MIN_ROUND_TRIP)
                .unwrap_or_default();
            let is_news = has_progress
                || reported.is_none_or(|former: Duration| former.abs_diff(round_trip) > former / 4);
            if is_news {
                reports.add(peer, round_trip, has_progress);
                reported = Some(round_trip);
            }

            let timeout = extended_timeout(frame_timeout, round_trip);
            if incoming.stalled_for.max(outgoing.stalled_for) >= timeout {
                // A silent peer is a matter for failure detection.
                if packets.stalled_for < timeout / 2 {
                    reports.add_stall(peer);
                }
                if incoming.stalled_for >= timeout {
                    return;
                }
                // The peer may only be busy, and a new connection would send everything again.
                outgoing.stalled_for = Duration::ZERO;
            }

            if is_sending || is_receiving || is_news {
                sleep(INTERVAL).await;
            } else {
                self.wait_for_traffic().await;
            }
        }
    }

    /// Returns when an idle connection needs its next measurement.
    async fn wait_for_traffic(&self) {
        // Probes, heartbeats and small requests cost no timer.
        *self.frames_count_from.lock() = Some(Instant::now() + INTERVAL);
        tokio::select! {
            () = self.begun.notified() => sleep(INTERVAL).await,
            () = self.received.notified() => {}
        }
    }
}

/// Compares a counter with its value at the last measurement.
#[derive(Default)]
struct ProgressCheck {
    steps: u64,
    was_open: bool,
    /// Counted in measurements, so that a pause of this process adds nothing.
    stalled_for: Duration,
}

impl ProgressCheck {
    /// Returns whether transfers were incomplete at both measurements, and have advanced.
    fn update(&mut self, is_open: bool, steps: u64) -> bool {
        let has_advanced = steps != self.steps;
        let is_lasting = self.was_open && is_open;
        let is_stalled = is_lasting && !has_advanced;
        self.stalled_for = if is_stalled {
            self.stalled_for + INTERVAL
        } else {
            Duration::ZERO
        };
        self.steps = steps;
        self.was_open = is_open;
        is_lasting && has_advanced
    }
}
