//! How simulated links, disks and clocks behave at each fault level.
//!
//! `docs/internals/simulator.md` lists the same numbers in a table; a test compares them.

use std::time::Duration;

use clap::ValueEnum;
use hivemind_core::rng::Rng;

use crate::fault_rates::FaultRates;

/// The value of `--faults`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum FaultLevel {
    /// LAN latency without loss.
    None,
    /// LAN latency with 1 % loss, jitter, rare duplicates, and processes that crash and restart.
    Lan,
    /// WAN latency with 1 % loss, much jitter, partitions, slow processes, and clocks that drift.
    Wan,
    /// All kinds of faults, often.
    Chaos,
}

impl FaultLevel {
    /// All levels, from harmless to worst.
    pub const ALL: [FaultLevel; 4] = [
        FaultLevel::None,
        FaultLevel::Lan,
        FaultLevel::Wan,
        FaultLevel::Chaos,
    ];

    /// Returns the name on the command line.
    pub fn name(self) -> &'static str {
        match self {
            FaultLevel::None => "none",
            FaultLevel::Lan => "lan",
            FaultLevel::Wan => "wan",
            FaultLevel::Chaos => "chaos",
        }
    }

    /// Returns the profile of this level.
    pub fn profile(self) -> FaultProfile {
        match self {
            FaultLevel::None => FaultProfile::default(),
            FaultLevel::Lan => FaultProfile {
                loss_ppm: 10_000,
                duplicate_ppm: 1_000,
                late_ppm: 5_000,
                max_late: Duration::from_millis(20),
                rates: FaultRates::LAN,
                ..FaultProfile::default()
            },
            FaultLevel::Wan => FaultProfile {
                min_latency: Duration::from_millis(5),
                max_latency: Duration::from_millis(40),
                byte_nanos: 80,
                loss_ppm: 10_000,
                duplicate_ppm: 1_000,
                late_ppm: 20_000,
                max_late: Duration::from_millis(100),
                retransmit: Duration::from_millis(120),
                drift_ppm: 50,
                rates: FaultRates::WAN,
                ..FaultProfile::default()
            },
            FaultLevel::Chaos => FaultProfile {
                max_latency: Duration::from_millis(10),
                loss_ppm: 30_000,
                duplicate_ppm: 10_000,
                late_ppm: 50_000,
                max_late: Duration::from_millis(150),
                max_write_time: Duration::from_millis(40),
                drift_ppm: 500,
                rates: FaultRates::CHAOS,
                ..FaultProfile::default()
            },
        }
    }
}

/// The behaviour of links, disks and clocks, and the rates of faults. The default is a LAN without
/// faults.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FaultProfile {
    /// Smallest one-way latency.
    pub min_latency: Duration,
    /// Limit of the one-way latency. Each packet has its own random latency, so datagrams can
    /// overtake each other.
    pub max_latency: Duration,
    /// Nanoseconds that each byte adds to the latency. 8 is 1 Gbit/s.
    pub byte_nanos: u64,
    /// Packet loss, in parts per million. A lost datagram is gone; a stream is delayed by
    /// `retransmit` for each loss.
    pub loss_ppm: u32,
    /// Datagrams that arrive twice, in parts per million.
    pub duplicate_ppm: u32,
    /// Packets that arrive up to `max_late` later, in parts per million. Many others overtake them.
    pub late_ppm: u32,
    /// Largest extra delay of a late packet.
    pub max_late: Duration,
    /// Time until a lost packet of a stream is sent again: QUIC's probe timeout on a LAN plus 25
    /// ms, the longest delay of an acknowledgement (RFC 9002 section 6.2).
    pub retransmit: Duration,
    /// Time until an attempt to connect to an unreachable node is given up.
    pub connect_timeout: Duration,
    /// Time until a connection breaks, if the other side does not respond to a frame.
    pub idle_timeout: Duration,
    /// Shortest time until a write is durable.
    pub min_write_time: Duration,
    /// Limit of the time until a write is durable.
    pub max_write_time: Duration,
    /// Largest clock drift of a node, in parts per million, fast or slow.
    pub drift_ppm: u32,
    /// The rates of faults.
    pub rates: FaultRates,
}

impl Default for FaultProfile {
    fn default() -> Self {
        FaultProfile {
            min_latency: Duration::from_micros(200),
            max_latency: Duration::from_millis(2),
            byte_nanos: 8,
            loss_ppm: 0,
            duplicate_ppm: 0,
            late_ppm: 0,
            max_late: Duration::ZERO,
            retransmit: Duration::from_millis(30),
            connect_timeout: Duration::from_secs(3),
            idle_timeout: Duration::from_secs(30),
            min_write_time: Duration::from_micros(100),
            max_write_time: Duration::from_millis(1),
            drift_ppm: 0,
            rates: FaultRates::NONE,
        }
    }
}

impl FaultProfile {
    /// Returns a random latency for a packet of `length` bytes that is not lost.
    pub fn latency(&self, length: usize, rng: &mut Rng) -> Duration {
        let spread = self.max_latency.saturating_sub(self.min_latency);
        let mut latency = self.min_latency
            + rng.duration_below(spread)
            + Duration::from_nanos(self.byte_nanos * length as u64);
        if self.late_ppm > 0 && rng.chance_ppm(self.late_ppm) {
            latency += rng.duration_below(self.max_late);
        }
        latency
    }

    /// Draws whether a packet is lost on a link with `extra_loss_ppm` more loss than others.
    pub fn draw_loss(&self, extra_loss_ppm: u32, rng: &mut Rng) -> bool {
        let ppm = self.loss_ppm.saturating_add(extra_loss_ppm);
        ppm > 0 && rng.chance_ppm(ppm)
    }

    /// Returns a random latency for `length` bytes of a stream. Each loss adds a delay.
    pub fn stream_latency(&self, length: usize, extra_loss_ppm: u32, rng: &mut Rng) -> Duration {
        let mut latency = self.latency(length, rng);
        while self.draw_loss(extra_loss_ppm, rng) {
            latency += self.retransmit;
        }
        latency
    }

    /// Returns a random duration of one disk write.
    pub fn disk_delay(&self, rng: &mut Rng) -> Duration {
        self.min_write_time
            + rng.duration_below(self.max_write_time.saturating_sub(self.min_write_time))
    }

    /// Returns the same profile without loss, duplicates, late packets and further faults.
    pub fn without_faults(&self) -> FaultProfile {
        FaultProfile {
            loss_ppm: 0,
            duplicate_ppm: 0,
            late_ppm: 0,
            rates: FaultRates::NONE,
            ..self.clone()
        }
    }

    /// Returns the rows of the table in `docs/internals/simulator.md`: description and value.
    pub fn rows(&self) -> Vec<(&'static str, String)> {
        let ms = |duration: Duration| format!("{} ms", duration.as_secs_f64() * 1e3);
        let percent = |ppm: u32| format!("{} %", f64::from(ppm) / 1e4);
        let mut rows = vec![
            (
                "latency of a packet, one way",
                format!("{} to {}", ms(self.min_latency), ms(self.max_latency)),
            ),
            (
                "latency that each byte adds",
                format!("{} ns", self.byte_nanos),
            ),
            ("packet loss (delays a stream)", percent(self.loss_ppm)),
            (
                "delay of a stream for each lost packet",
                ms(self.retransmit),
            ),
            ("datagrams that arrive twice", percent(self.duplicate_ppm)),
            ("packets that arrive late", percent(self.late_ppm)),
            ("largest extra delay of a late packet", ms(self.max_late)),
            ("timeout of a connection attempt", ms(self.connect_timeout)),
            (
                "timeout of a connection to a dead node",
                ms(self.idle_timeout),
            ),
            (
                "time until a write is durable",
                format!("{} to {}", ms(self.min_write_time), ms(self.max_write_time)),
            ),
            (
                "largest drift of a monotonic clock",
                format!("{} ppm", self.drift_ppm),
            ),
        ];
        rows.extend(self.rates.rows());
        rows
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table() -> String {
        let profiles = FaultLevel::ALL.map(FaultLevel::profile);
        let columns = profiles.each_ref().map(FaultProfile::rows);
        let mut out = format!(
            "| | {} |\n|---|",
            FaultLevel::ALL
                .map(|faults| format!("`{}`", faults.name()))
                .join(" | ")
        );
        out.push_str(&"---|".repeat(columns.len()));
        out.push('\n');
        for (number, (description, _)) in columns[0].iter().enumerate() {
            let cells = columns.each_ref().map(|rows| rows[number].1.clone());
            out.push_str(&format!("| {description} | {} |\n", cells.join(" | ")));
        }
        out
    }

    #[test]
    fn the_documented_table_matches_the_code() {
        let document = include_str!(concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../../docs/internals/simulator.md"
        ));
        assert!(
            document.contains(&table()),
            "docs/internals/simulator.md should contain this table:\n{}",
            table()
        );
    }

    #[test]
    fn each_profile_is_at_least_as_bad_as_the_one_before_it() {
        let total = |faults: FaultLevel| {
            faults
                .profile()
                .rates
                .all()
                .map(|(_, rate)| rate)
                .sum::<u32>()
        };
        assert!(
            FaultLevel::ALL
                .windows(2)
                .all(|pair| total(pair[0]) < total(pair[1]))
        );
        let calm = FaultLevel::Chaos.profile().without_faults();
        assert_eq!((calm.loss_ppm, calm.rates), (0, FaultRates::NONE));
    }
}
