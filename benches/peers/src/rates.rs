//! Lets the systems take turns in each row, and prints their rates.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::Result;

use crate::Reading;
use crate::etcd::Etcd;
use crate::jetstream::JetStream;
use crate::regions::Regions;

pub(crate) const ROWS: [&str; 9] = ["put", "http-put", "hosts", "append", "batch", "consume", "mixed", "keyed-put", "get"];
/// A system has this time after its turn to finish its work in the background.
const PAUSE: Duration = Duration::from_millis(500);

pub(crate) struct Plan {
    pub(crate) rows: Vec<&'static str>,
    pub(crate) in_flight: Vec<usize>,
    pub(crate) rounds: u64,
    pub(crate) duration: Duration,
}

impl Plan {
    fn levels(&self, row: &str) -> &[usize] {
        match row {
            "consume" | "mixed" => &[1],
            "batch" => &[4],
            "hosts" | "http-put" | "keyed-put" => &[64],
            _ => &self.in_flight,
        }
    }
}

enum System<'a> {
    Regions(Regions),
    Etcd(Etcd<'a>),
    JetStream(Box<JetStream>),
}

impl System<'_> {
    async fn measure(&mut self, row: &str, in_flight: usize, duration: Duration) -> Result<Option<Reading>> {
        match self {
            System::Regions(regions) => regions.measure(row, in_flight).map(Some),
            System::Etcd(etcd) => etcd.measure(row, in_flight, duration).await,
            System::JetStream(jetstream) => jetstream.measure(row, in_flight, duration).await,
        }
    }
}

/// `regions` is that program, and `released` the folder with the programs of an earlier version.
pub(crate) async fn compare(plan: &Plan, regions: &Path, released: Option<&str>, etcd: Etcd<'_>) -> Result<()> {
    let mut systems = vec![
        ("hivemind", System::Regions(Regions::start(&mut Command::new(regions), plan.duration)?)),
        ("etcd", System::Etcd(etcd)),
        ("JetStream, synced", System::JetStream(JetStream::start(true).await?.into())),
        ("JetStream", System::JetStream(JetStream::start(false).await?.into())),
    ];
    if let Some(folder) = released {
        systems.push(("released", System::Regions(Regions::start(Command::new(regions).env("HIVEMIND_PROGRAMS", folder), plan.duration)?)));
    }
    let titles = ["per second", "ratio", "p50, ms", "p99, ms", "server µs", "client µs", "memory, MB"];
    println!("{:<15} {:<18}{}", "row, in flight", "system", titles.map(|title| format!("{title:>11}")).concat());
    for row in &plan.rows {
        for &in_flight in plan.levels(row) {
            let mut readings = vec![Vec::new(); systems.len()];
            for _ in 0..plan.rounds {
                for ((_, system), readings) in systems.iter_mut().zip(&mut readings) {
                    if let Some(reading) = system.measure(row, in_flight, plan.duration).await? {
                        readings.push(reading);
                        tokio::time::sleep(PAUSE).await;
                    }
                }
            }
            for ((name, _), of_system) in systems.iter().zip(&readings).filter(|(_, readings)| !readings.is_empty()) {
                println!("{:<15} {name:<18}{}", format!("{row}, {in_flight}"), columns(of_system, &readings[0]));
            }
        }
    }
    Ok(())
}

fn median(values: impl Iterator<Item = f64>) -> f64 {
    let mut values: Vec<f64> = values.collect();
    values.sort_by(f64::total_cmp);
    values[(values.len() - 1) / 2].midpoint(values[values.len() / 2])
}

/// The medians of the rounds. A ratio divides hivemind's rate by this system's rate in the same round.
fn columns(readings: &[Reading], own: &[Reading]) -> String {
    let of = |field: fn(&Reading) -> f64| median(readings.iter().map(field));
    format!(
        "{:>11.0}{:>11.2}{:>11.2}{:>11.2}{:>11.1}{:>11.1}{:>11.0}",
        of(|reading| reading.per_second),
        median(own.iter().zip(readings).map(|(own, other)| own.per_second / other.per_second)),
        of(|reading| reading.p50_ms),
        of(|reading| reading.p99_ms),
        of(|reading| reading.server_us),
        of(|reading| reading.client_us),
        of(|reading| reading.memory_mb),
    )
}
