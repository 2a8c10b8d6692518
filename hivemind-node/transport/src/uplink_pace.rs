//! Limits what a host of a ship spends on dials that fail. All its dials ashore share one link, so
//! they share the limits.
//!
//! | the shore | the host sends |
//! |---|---|
//! | is silent | about one path probe a second, and seldom a handshake |
//! | responds to probes, but refuses handshakes | a few handshakes, and then about one in [`REFUSED_INTERVAL`] |
//!
//! Each new connection lifts all limits.

use std::collections::{HashMap, HashSet};
use std::net::SocketAddr;
use std::time::Duration;

use tokio::time::Instant;

use super::connection_table::DialTarget;
use super::stats::ConnectionRefusal;

/// The time between two probes of voters and seeds. It decides how soon a link is used after its
/// return.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);
/// The same for other members. They have their own limit, because a firewall may hide them for
/// good.
const MINOR_PROBE_INTERVAL: Duration = Duration::from_secs(8);
/// The number of probes that need not wait.
const PROBE_BURST: u32 = 8;
/// The time between two handshakes without a response to a probe. A firewall may drop only the
/// probes.
const BLIND_INTERVAL: Duration = Duration::from_mins(10);
/// For this time after its start, a host expects a working link, and saves the round trip of a
/// probe.
const START_TIME: Duration = Duration::from_secs(5);
/// After the first handshake, the protocol needs this time to notice that the link has returned.
const RETURN_TIME: Duration = Duration::from_secs(2);
const REFUSED_INTERVAL: Duration = Duration::from_mins(3);
/// This many handshakes that fail without a reason count as a refusal. The path may be too narrow
/// for their packets.
const MAX_FAILURES: u32 = 4;
/// If this many voters refuse the certificate or the version, the others will do so too.
const AGREEING_VOTERS: usize = 2;

/// Each kind has turns of its own, because the keepalives to voters would take all.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum PeerKind {
    Voter,
    Seed,
    /// A member without a vote. There can be thousands.
    Minor,
}

/// A dial across the link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct UplinkDial {
    pub(super) target: DialTarget,
    pub(super) address: SocketAddr,
    pub(super) kind: PeerKind,
}

#[derive(Debug, Default)]
pub(super) struct UplinkPace {
    /// When the whole [`PROBE_BURST`] is available again.
    probes_restored_at: Option<Instant>,
    minor_probes_restored_at: Option<Instant>,
    /// The time of the last blind handshake, or else of the first dial since the last connection.
    blind_at: Option<Instant>,
    /// Whether a handshake has passed although probes did not.
    are_probes_dropped: bool,
    /// When the first handshake with a voter or seed after the last silence has succeeded.
    returned_at: Option<Instant>,
    /// The kinds of peers of which one has not responded to its probes.
    silent: HashSet<PeerKind>,
    /// The failed handshakes with each target, at each of its addresses.
    failures: HashMap<UplinkDial, u32>,
    /// The voters that refuse the certificate or the version.
    refusing_voters: HashSet<DialTarget>,
    /// The time of the last refusal, or of the last attempt since.
    refused_at: HashMap<PeerKind, Instant>,
}

impl UplinkPace {
    /// Whether a dial may start. If so, it counts.
    pub(super) fn take_dial(&mut self, dial: UplinkDial) -> bool {
        let has_refused = self
            .failures
            .get(&dial)
            .is_some_and(|failures| *failures >= MAX_FAILURES);
        let expects_refusal = has_refused
            || dial.kind == PeerKind::Minor
            || self.refusing_voters.len() >= AGREEING_VOTERS;
        let interval = if dial.kind == PeerKind::Voter {
            REFUSED_INTERVAL
        } else {
            REFUSED_INTERVAL * 3
        };
        !expects_refusal
            || self
                .refused_at
                .get_mut(&dial.kind)
                .is_none_or(|last| take_turn(last, interval))
    }

    /// Whether a handshake may start without a probe. If so, it counts.
    pub(super) fn take_blind_handshake(&mut self, dial: UplinkDial, uptime: Duration) -> bool {
        if dial.kind == PeerKind::Minor && !self.are_probes_dropped {
            return false;
        }
        let is_first = self.blind_at.is_none();
        let is_due = take_turn(
            self.blind_at.get_or_insert_with(Instant::now),
            BLIND_INTERVAL,
        );
        is_due || (is_first && (self.are_probes_dropped || uptime < START_TIME))
    }

    /// Whether a probe may be sent. If so, it counts.
    pub(super) fn take_probe(&mut self, dial: UplinkDial) -> bool {
        if dial.kind == PeerKind::Minor {
            take_from_burst(&mut self.minor_probes_restored_at, MINOR_PROBE_INTERVAL)
        } else {
            take_from_burst(&mut self.probes_restored_at, PROBE_INTERVAL)
        }
    }

    /// The link may have failed during the earlier handshakes with this target, so these say
    /// nothing about it.
    pub(super) fn on_silence(&mut self, dial: UplinkDial) {
        self.failures.remove(&dial);
        self.silent.insert(dial.kind);
    }

    /// Whether such a peer has not responded to its probes since the last handshake.
    pub(super) fn has_met_silence(&self, kind: PeerKind) -> bool {
        self.silent.contains(&kind)
    }

    /// Whether a dial that began at this time was only an attempt to reach the shore, and another
    /// one has got the response.
    pub(super) fn is_superfluous(&self, dial: UplinkDial, started: Instant) -> bool {
        let is_refused = !self.refusing_voters.is_empty()
            && self
                .refused_at
                .get(&dial.kind)
                .is_some_and(|at| *at > started);
        is_refused
            || self
                .returned_at
                .is_some_and(|at| started < at + RETURN_TIME)
    }

    pub(super) fn on_connected(&mut self, dial: UplinkDial, was_blind: bool) {
        let follows_silence = self.has_met_silence(PeerKind::Voter);
        *self = UplinkPace {
            returned_at: self.returned_at,
            are_probes_dropped: was_blind && (follows_silence || self.are_probes_dropped),
            ..UplinkPace::default()
        };
        if follows_silence && dial.kind == PeerKind::Minor {
            // The ship still needs a voter, so the first of those dials must go on.
            self.silent.insert(PeerKind::Voter);
        } else if follows_silence {
            self.returned_at = Some(Instant::now());
        }
    }

    pub(super) fn on_failed_handshake(&mut self, dial: UplinkDial, reason: ConnectionRefusal) {
        let now = Instant::now();
        if dial.kind == PeerKind::Voter
            && matches!(
                reason,
                ConnectionRefusal::OtherCa | ConnectionRefusal::OtherVersion
            )
        {
            self.refusing_voters.insert(dial.target);
            // Most seeds are voters.
            self.failures.insert(
                UplinkDial {
                    target: DialTarget::Address(dial.address),
                    kind: PeerKind::Seed,
                    ..dial
                },
                MAX_FAILURES,
            );
            for kind in [PeerKind::Seed, PeerKind::Minor] {
                self.refused_at.entry(kind).or_insert(now);
            }
        }
        let failures = self.failures.entry(dial).or_default();
        *failures = match reason {
            // A busy peer says so early, and has capacity again soon.
            ConnectionRefusal::TooMany => return,
            ConnectionRefusal::Handshake => failures.saturating_add(1),
            _ => MAX_FAILURES,
        };
        if *failures >= MAX_FAILURES {
            self.refused_at.insert(dial.kind, now);
        }
    }
}

fn take_turn(last: &mut Instant, interval: Duration) -> bool {
    let is_due = last.elapsed() >= interval;
    if is_due {
        *last = Instant::now();
    }
    is_due
}

fn take_from_burst(restored_at: &mut Option<Instant>, interval: Duration) -> bool {
    let now = Instant::now();
    let next = restored_at.map_or(now, |at| at.max(now)) + interval;
    let has_capacity = next <= now + interval * PROBE_BURST;
    if has_capacity {
        *restored_at = Some(next);
    }
    has_capacity
}

#[cfg(test)]
mod tests {
    use hivemind_core::ids::PublicKey;

    use super::*;

    /// The share of one host in 40 MB a day for three.
    const BYTES_PER_HOUR: u32 = 40_000_000 / 3 / 24;
    const PROBE_BYTES: u32 = 80;
    const HANDSHAKE_BYTES: u32 = 10_000;

    /// Three voters, and other members.
    fn dial(number: u8) -> UplinkDial {
        UplinkDial {
            target: DialTarget::Key(PublicKey([number; 32])),
            address: ([192, 0, 2, number], 6550).into(),
            kind: if number < 3 {
                PeerKind::Voter
            } else {
                PeerKind::Minor
            },
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_dead_link_costs_little_and_is_probed_each_second() {
        let mut pace = UplinkPace::default();
        let mut bytes = 0;
        for _ in 0..3_600 {
            let probed: Vec<u8> = (0..20)
                .rev()
                .filter(|number| pace.take_probe(dial(*number)))
                .collect();
            assert!(
                probed
                    .iter()
                    .any(|number| dial(*number).kind == PeerKind::Voter)
            );
            bytes += PROBE_BYTES * probed.len() as u32;
            if pace.take_blind_handshake(dial(0), Duration::ZERO) {
                bytes += HANDSHAKE_BYTES;
            }
            tokio::time::advance(Duration::from_secs(1)).await;
        }
        assert!(bytes < BYTES_PER_HOUR, "{bytes}");
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_connection_to_a_voter_ends_the_other_dials_of_an_outage() {
        let mut pace = UplinkPace::default();
        let started = Instant::now();
        pace.on_silence(dial(0));
        pace.on_connected(dial(3), false);
        assert!(!pace.is_superfluous(dial(0), started));
        pace.on_connected(dial(0), false);
        assert!(pace.is_superfluous(dial(1), started));
    }

    #[tokio::test(start_paused = true)]
    async fn refusals_cost_little_and_do_not_delay_another_voter() {
        for reason in [ConnectionRefusal::OtherCa, ConnectionRefusal::Handshake] {
            let mut pace = UplinkPace::default();
            let mut bytes = 0;
            for number in [2, 3, 4].into_iter().cycle().take(3_600) {
                if pace.take_dial(dial(number)) {
                    pace.on_failed_handshake(dial(number), reason);
                    bytes += HANDSHAKE_BYTES;
                }
                tokio::time::advance(Duration::from_secs(1)).await;
            }
            assert!(
                (BYTES_PER_HOUR / 4..BYTES_PER_HOUR).contains(&bytes),
                "{bytes}"
            );
            assert!(pace.take_dial(dial(0)));
        }
    }
}
