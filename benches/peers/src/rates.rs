//! Lets the systems take turns in each row, and prints their rates.

use std::time::Duration;

use anyhow::Result;

use crate::etcd::Etcd;
use crate::jetstream::JetStream;
use crate::options::{Options, RATE_ROWS};
use crate::regions::Regions;
use crate::{PAUSE, Peers, Reading, median};

fn levels<'a>(options: &'a Options, row: &str) -> &'a [usize] {
    match row {
        "consume" | "mixed" => &[1],
        "batch" => &[4],
        "hosts" | "http-put" | "keyed-put" => &[64],
        _ => &options.in_flight,
    }
}

enum System<'a> {
    Regions(Regions),
    Etcd(&'a mut Etcd),
    JetStream(&'a mut JetStream),
}

impl System<'_> {
    async fn measure(
        &mut self,
        row: &str,
        in_flight: usize,
        duration: Duration,
    ) -> Result<Option<Reading>> {
        match self {
            System::Regions(regions) => regions.measure(row, in_flight).map(Some),
            System::Etcd(etcd) => etcd.measure(row, in_flight, duration).await,
            System::JetStream(jetstream) => jetstream.measure(row, in_flight, duration).await,
        }
    }
}

pub(crate) async fn compare(options: &Options, peers: &mut Peers) -> Result<()> {
    let mut systems = vec![(
        "hivemind",
        System::Regions(Regions::start(options, &options.programs)?),
    )];
    systems.extend(peers.etcd.as_mut().map(|etcd| ("etcd", System::Etcd(etcd))));
    systems.extend(
        peers
            .jetstreams
            .iter_mut()
            .map(|jetstream| (jetstream.name(), System::JetStream(jetstream))),
    );
    if let Some(folder) = &options.released {
        systems.push((
            "released",
            System::Regions(Regions::start(options, folder)?),
        ));
    }
    let titles = [
        "per second",
        "ratio",
        "p50, ms",
        "p99, ms",
        "server µs",
        "client µs",
        "memory, MB",
    ];
    println!(
        "{:<15} {:<18}{}",
        "row, in flight",
        "system",
        titles.map(|title| format!("{title:>11}")).concat()
    );
    for row in RATE_ROWS.into_iter().filter(|row| options.has_row(row)) {
        for &in_flight in levels(options, row) {
            let mut readings = vec![Vec::new(); systems.len()];
            for _ in 0..options.rounds {
                for ((_, system), readings) in systems.iter_mut().zip(&mut readings) {
                    if let Some(reading) = system.measure(row, in_flight, options.duration).await? {
                        readings.push(reading);
                        tokio::time::sleep(PAUSE).await;
                    }
                }
            }
            for ((name, _), of_system) in systems
                .iter()
                .zip(&readings)
                .filter(|(_, readings)| !readings.is_empty())
            {
                println!(
                    "{:<15} {name:<18}{}",
                    format!("{row}, {in_flight}"),
                    columns(of_system, &readings[0])
                );
            }
        }
    }
    Ok(())
}

/// The medians of the rounds. A ratio divides hivemind's rate by this system's rate in the same
/// round.
fn columns(readings: &[Reading], own: &[Reading]) -> String {
    let of = |field: fn(&Reading) -> f64| median(readings.iter().map(field));
    format!(
        "{:>11.0}{:>11.2}{:>11.2}{:>11.2}{:>11.1}{:>11.1}{:>11.0}",
        of(|reading| reading.per_second),
        median(
            own.iter()
                .zip(readings)
                .map(|(own, other)| own.per_second / other.per_second)
        ),
        of(|reading| reading.p50_ms),
        of(|reading| reading.p99_ms),
        of(|reading| reading.server_us),
        of(|reading| reading.client_us),
        of(|reading| reading.memory_mb),
    )
}
