//! Decides when a node dials its peers and which incoming handshakes it accepts, with the limits of
//! the real transport.
//!
//! The handshake steps themselves run in `world/handshakes.rs`.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use bytes::Bytes;
use hivemind_core::frame::Channel;
use hivemind_core::rng::Rng;
use hivemind_core::time::Time;

use crate::network::Slot;

/// The limits of a node's transport. The defaults equal those of
/// `hivemind_transport::TransportSettings`;
/// `tests/integration/scenarios/tests/simulated_cluster.rs` compares them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TransportLimits {
    /// Largest number of connections of one node. Above it, an idle one is closed, or the new one
    /// is refused.
    pub max_connections: usize,
    /// Largest number of incoming handshakes at the same time from unknown peers, and again from
    /// known peers. Others are refused.
    pub max_handshakes: usize,
    /// Largest number of outgoing handshakes at the same time. Others wait.
    pub max_dials: usize,
    /// Largest number of peers that are being dialed or wait for it. Frames for other peers are
    /// dropped.
    pub max_pending_peers: usize,
    /// Largest number of frames that wait for one connection. The oldest datagram is dropped first.
    pub backlog_frames: usize,
    /// Pause after the first failed attempt. It doubles with each failure, with jitter.
    pub backoff_initial: Duration,
    /// Longest pause after failed attempts.
    pub backoff_max: Duration,
}

impl Default for TransportLimits {
    fn default() -> Self {
        TransportLimits {
            max_connections: 512,
            max_handshakes: 64,
            max_dials: 128,
            max_pending_peers: 256,
            backlog_frames: 64,
            backoff_initial: Duration::from_millis(100),
            backoff_max: Duration::from_secs(2),
        }
    }
}

/// What happens to a frame if there is no connection to its recipient.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RouteOutcome {
    /// The frame waits for a connection.
    Queued {
        /// True for the first frame to this peer: a new attempt was queued. Call
        /// [`Dialer::start_next`].
        starts_dial: bool,
    },
    /// The frame is dropped because this node is at a limit. That says nothing about the peer.
    DroppedAtLimit,
    /// The frame is dropped because the peer did not respond a moment ago.
    DroppedInBackoff,
}

/// State of an outgoing connection attempt.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum DialState {
    /// Waits, because other attempts are in progress.
    #[default]
    Queued,
    /// The first message was sent; no response yet.
    Dialing,
    /// The peer responded; the handshake continues.
    Answered,
    /// The peer refused because it is at a limit. It is dialed again soon.
    Refused,
}

/// A connection attempt that failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FailedDial {
    /// True if the sender addressed the peer by its key. Then the machine learns that the peer was
    /// not reached.
    pub by_key: bool,
}

#[derive(Debug, Default)]
struct Dial {
    number: u64,
    state: DialState,
    by_key: bool,
    backlog: VecDeque<(Channel, Bytes)>,
}

#[derive(Clone, Copy, Debug)]
struct PeerBackoff {
    failures: u32,
    until: Time,
}

/// The connection attempts of one node, and the incoming handshakes that it is responding to.
#[derive(Debug, Default)]
pub struct Dialer {
    dials: BTreeMap<Slot, Dial>,
    /// Peers that wait to be dialed.
    queued: VecDeque<Slot>,
    active_dials: usize,
    last_number: u64,
    backoffs: BTreeMap<Slot, PeerBackoff>,
    /// Incoming handshakes, with the time at which each is given up, and whether the peer is known.
    incoming: BTreeMap<Slot, (Time, bool)>,
    /// Peers that have proven their keys, or that this node dialed by key. Their handshakes have a
    /// limit of their own.
    known_peers: BTreeSet<Slot>,
}

impl Dialer {
    /// Decides what happens to a frame for a peer without a connection.
    pub fn route(
        &mut self,
        now: Time,
        to: Slot,
        by_key: bool,
        (channel, bytes): (Channel, &Bytes),
        limits: &TransportLimits,
    ) -> RouteOutcome {
        let starts_dial = !self.dials.contains_key(&to);
        if starts_dial {
            if self
                .backoffs
                .get(&to)
                .is_some_and(|backoff| now < backoff.until)
            {
                return RouteOutcome::DroppedInBackoff;
            }
            if self.dials.len() >= limits.max_pending_peers {
                return RouteOutcome::DroppedAtLimit;
            }
            self.queued.push_back(to);
        }
        if by_key {
            self.known_peers.insert(to);
        }
        let dial = self.dials.entry(to).or_default();
        dial.by_key |= by_key;
        dial.backlog.push_back((channel, bytes.clone()));
        if dial.backlog.len() > limits.backlog_frames {
            let oldest = dial
                .backlog
                .iter()
                .position(|(channel, _)| *channel == Channel::Datagram);
            dial.backlog
                .remove(oldest.unwrap_or(dial.backlog.len() - 1));
        }
        RouteOutcome::Queued { starts_dial }
    }

    /// Returns whether any attempt waits to start.
    pub fn has_queued(&self) -> bool {
        !self.queued.is_empty()
    }

    /// Starts the next attempt if the limit allows it. Returns the peer and the attempt's number.
    pub fn start_next(&mut self, limits: &TransportLimits) -> Option<(Slot, u64)> {
        if self.active_dials >= limits.max_dials {
            return None;
        }
        let to = self.queued.pop_front()?;
        self.active_dials += 1;
        self.last_number += 1;
        let dial = self
            .dials
            .get_mut(&to)
            .expect("a queued peer has an attempt");
        dial.number = self.last_number;
        dial.state = DialState::Dialing;
        Some((to, self.last_number))
    }

    fn state(&self, to: Slot, number: u64) -> Option<DialState> {
        self.dials
            .get(&to)
            .filter(|dial| dial.number == number)
            .map(|dial| dial.state)
    }

    /// Returns whether an attempt is in progress.
    pub fn is_active(&self, to: Slot, number: u64) -> bool {
        self.state(to, number)
            .is_some_and(|state| state != DialState::Queued)
    }

    /// Returns whether an attempt is in progress and the peer has not responded yet.
    pub fn is_unanswered(&self, to: Slot, number: u64) -> bool {
        self.state(to, number) == Some(DialState::Dialing)
    }

    /// Returns whether the peer of an attempt was addressed by its key.
    pub fn is_by_key(&self, to: Slot) -> bool {
        self.dials.get(&to).is_some_and(|dial| dial.by_key)
    }

    /// Records that the peer responded to the first handshake message.
    pub fn mark_answered(&mut self, to: Slot) {
        if let Some(dial) = self.dials.get_mut(&to) {
            self.active_dials += usize::from(dial.state == DialState::Refused);
            dial.state = DialState::Answered;
        }
    }

    /// Records that the peer refused. Another attempt may run until the peer is dialed again.
    pub fn mark_refused(&mut self, to: Slot) {
        if let Some(dial) = self
            .dials
            .get_mut(&to)
            .filter(|dial| dial.state != DialState::Refused)
        {
            dial.state = DialState::Refused;
            self.active_dials -= 1;
        }
    }

    /// Retries a peer that refused. Returns false if the attempt has ended.
    pub fn retry_refused(&mut self, to: Slot, number: u64) -> bool {
        let is_refused = self.state(to, number) == Some(DialState::Refused);
        if is_refused {
            self.mark_answered(to);
        }
        is_refused
    }

    /// Returns whether a handshake with the peer is in progress.
    pub fn is_dialing(&self, to: Slot) -> bool {
        self.dials
            .get(&to)
            .is_some_and(|dial| dial.state != DialState::Queued)
    }

    /// Returns the frames that waited for a connection to the peer, in order. Call it when there is
    /// one, whichever side opened it.
    pub fn take_backlog(&mut self, to: Slot) -> VecDeque<(Channel, Bytes)> {
        self.backoffs.remove(&to);
        self.known_peers.insert(to);
        self.dials
            .get_mut(&to)
            .map(|dial| std::mem::take(&mut dial.backlog))
            .unwrap_or_default()
    }

    /// Removes an attempt that has ended.
    fn remove(&mut self, to: Slot) -> Dial {
        let dial = self.dials.remove(&to).unwrap_or_default();
        self.active_dials -= usize::from(matches!(
            dial.state,
            DialState::Dialing | DialState::Answered
        ));
        dial
    }

    /// Records that an attempt succeeded.
    pub fn mark_connected(&mut self, to: Slot) {
        self.remove(to);
    }

    /// Gives up an attempt. A peer that did not respond is not dialed for a while; a peer that
    /// refused can be dialed at once.
    pub fn give_up(
        &mut self,
        now: Time,
        to: Slot,
        limits: &TransportLimits,
        rng: &mut Rng,
    ) -> FailedDial {
        let dial = self.remove(to);
        if dial.state != DialState::Refused {
            let failures = self
                .backoffs
                .get(&to)
                .map_or(0, |backoff| backoff.failures)
                .saturating_add(1);
            let pause = limits
                .backoff_initial
                .saturating_mul(1 << failures.min(16).saturating_sub(1))
                .min(limits.backoff_max);
            let until = now + pause / 2 + rng.duration_below(pause / 2);
            self.backoffs.insert(to, PeerBackoff { failures, until });
        }
        FailedDial {
            by_key: dial.by_key,
        }
    }

    /// Accepts an incoming handshake. Returns false if it is refused.
    pub fn accept_handshake(
        &mut self,
        now: Time,
        from: Slot,
        deadline: Time,
        limits: &TransportLimits,
    ) -> bool {
        let is_known = self.known_peers.contains(&from);
        if self.incoming.len() >= limits.max_handshakes {
            self.incoming.retain(|_, (until, _)| now < *until);
        }
        let same_kind = self
            .incoming
            .iter()
            .filter(|(other, (_, known))| **other != from && *known == is_known);
        if self.incoming.len() >= limits.max_handshakes
            && same_kind.count() >= limits.max_handshakes
        {
            return false;
        }
        self.incoming.insert(from, (deadline, is_known));
        true
    }

    /// Returns whether the node is so busy that a peer must first prove its address, which takes
    /// another round trip (RFC 9000 section 8.1.2).
    pub fn is_busy(&self, limits: &TransportLimits) -> bool {
        self.incoming.len() > limits.max_handshakes / 2
    }

    /// Finishes an incoming handshake. Returns false if it was given up before.
    pub fn finish_handshake(&mut self, now: Time, from: Slot) -> bool {
        self.incoming
            .remove(&from)
            .is_some_and(|(until, _)| now < until)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMITS: TransportLimits = TransportLimits {
        max_connections: 4,
        max_handshakes: 2,
        max_dials: 2,
        max_pending_peers: 3,
        backlog_frames: 2,
        backoff_initial: Duration::from_millis(100),
        backoff_max: Duration::from_millis(400),
    };

    fn at(millis: u64) -> Time {
        Time::from_origin(Duration::from_millis(millis))
    }

    fn send(
        dialer: &mut Dialer,
        now: Time,
        to: u32,
        channel: Channel,
        text: &'static str,
    ) -> RouteOutcome {
        dialer.route(
            now,
            Slot(to),
            true,
            (channel, &Bytes::from_static(text.as_bytes())),
            &LIMITS,
        )
    }

    #[test]
    fn concurrent_attempts_are_limited_and_the_others_wait() {
        let mut dialer = Dialer::default();
        for to in 1..=3 {
            assert_eq!(
                send(&mut dialer, at(0), to, Channel::Ordered, "x"),
                RouteOutcome::Queued { starts_dial: true }
            );
        }
        assert_eq!(
            send(&mut dialer, at(0), 4, Channel::Ordered, "x"),
            RouteOutcome::DroppedAtLimit,
            "the limit is this node's, not the peer's"
        );
        let begun: Vec<_> = std::iter::from_fn(|| dialer.start_next(&LIMITS)).collect();
        assert_eq!(begun, [(Slot(1), 1), (Slot(2), 2)]);
        dialer.mark_connected(Slot(1));
        assert_eq!(dialer.start_next(&LIMITS), Some((Slot(3), 3)));
        assert!(dialer.is_active(Slot(3), 3) && !dialer.is_active(Slot(1), 1));
    }

    #[test]
    fn the_backoff_grows_with_each_failed_attempt() {
        let mut dialer = Dialer::default();
        let mut rng = Rng::new(1);
        let mut now = at(0);
        for pause_ms in [50, 100, 200] {
            send(&mut dialer, now, 1, Channel::Ordered, "x");
            dialer.start_next(&LIMITS).expect("an attempt may start");
            assert_eq!(
                dialer.give_up(now, Slot(1), &LIMITS, &mut rng),
                FailedDial { by_key: true }
            );
            let early = now + Duration::from_millis(pause_ms - 1);
            assert_eq!(
                send(&mut dialer, early, 1, Channel::Ordered, "x"),
                RouteOutcome::DroppedInBackoff
            );
            now = now + Duration::from_millis(2 * pause_ms);
        }
        assert_eq!(
            send(&mut dialer, now, 1, Channel::Ordered, "x"),
            RouteOutcome::Queued { starts_dial: true }
        );
    }

    #[test]
    fn another_attempt_runs_until_a_peer_that_refused_is_dialed_again() {
        let mut dialer = Dialer::default();
        let mut rng = Rng::new(1);
        for to in 1..=3 {
            send(&mut dialer, at(0), to, Channel::Ordered, "x");
        }
        assert_eq!(
            (dialer.start_next(&LIMITS), dialer.start_next(&LIMITS)),
            (Some((Slot(1), 1)), Some((Slot(2), 2)))
        );
        dialer.mark_refused(Slot(1));
        assert_eq!(dialer.start_next(&LIMITS), Some((Slot(3), 3)));
        assert!(
            dialer.retry_refused(Slot(1), 1)
                && !dialer.retry_refused(Slot(1), 1)
                && !dialer.is_unanswered(Slot(1), 1)
        );
        dialer.mark_refused(Slot(1));
        dialer.give_up(at(5), Slot(1), &LIMITS, &mut rng);
        assert_eq!(
            send(&mut dialer, at(5), 1, Channel::Ordered, "x"),
            RouteOutcome::Queued { starts_dial: true },
            "a refusal causes no backoff"
        );
    }

    #[test]
    fn a_full_backlog_drops_the_oldest_datagram_first() {
        let mut dialer = Dialer::default();
        for (channel, text) in [
            (Channel::Ordered, "a"),
            (Channel::Datagram, "b"),
            (Channel::Datagram, "c"),
        ] {
            send(&mut dialer, at(0), 1, channel, text);
        }
        let waited: Vec<_> = dialer
            .take_backlog(Slot(1))
            .into_iter()
            .map(|(_, bytes)| bytes)
            .collect();
        assert_eq!(waited, [Bytes::from_static(b"a"), Bytes::from_static(b"c")]);
    }

    #[test]
    fn unknown_peers_cannot_use_up_the_handshakes_of_known_peers() {
        let mut dialer = Dialer::default();
        dialer.take_backlog(Slot(7));
        assert!(
            dialer.accept_handshake(at(0), Slot(1), at(10), &LIMITS) && !dialer.is_busy(&LIMITS)
        );
        assert!(
            dialer.accept_handshake(at(0), Slot(2), at(20), &LIMITS) && dialer.is_busy(&LIMITS)
        );
        assert!(
            !dialer.accept_handshake(at(5), Slot(3), at(30), &LIMITS),
            "the limit for unknown peers is reached"
        );
        assert!(
            dialer.accept_handshake(at(5), Slot(7), at(30), &LIMITS),
            "known peers have their own limit"
        );
        assert!(
            dialer.accept_handshake(at(10), Slot(3), at(30), &LIMITS),
            "an expired handshake frees its place"
        );
        assert!(
            !dialer.finish_handshake(at(11), Slot(1)) && dialer.finish_handshake(at(11), Slot(2))
        );
    }
}
