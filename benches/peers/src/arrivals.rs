//! The row `arrivals`: the systems take turns under [independent callers](crate::callers) on all
//! three nodes.

use anyhow::Result;

use crate::callers::{Load, Request};
use crate::options::Options;
use crate::voters::{self, Voters};
use crate::{Meter, PAUSE, Peers, Reading, Server, etcd, median, percentiles};

struct System<'a> {
    name: &'a str,
    servers: &'a [Server],
    load: Load<'a>,
}

/// Returns the number of failed requests.
pub(crate) async fn compare(options: &Options, peers: &mut Peers) -> Result<usize> {
    let mut clusters = vec![(
        "hivemind",
        Voters::start(&options.programs, voters::PORT).await?,
    )];
    if let Some(folder) = &options.released {
        clusters.push((
            "released",
            Voters::start(folder, voters::RELEASED_PORT).await?,
        ));
    }
    let titles = [
        "failed",
        "p50, ms",
        "p99, ms",
        "p50 ratio",
        "p99 ratio",
        "server µs",
        "client µs",
    ];
    println!(
        "{:<15} {:<18}{}",
        "row, per second",
        "system",
        titles.map(|title| format!("{title:>11}")).concat()
    );
    let mut filled = Vec::new();
    let mut failed = 0;
    for &operation in &options.operations {
        let write = if operation == "get" { "put" } else { operation };
        if !filled.contains(&write) {
            filled.push(write);
            for system in systems(write, &clusters, peers) {
                system.load.fill(options.warm_up).await?;
            }
            tokio::time::sleep(PAUSE).await;
        }
        for &per_second in &options.per_second {
            failed += take_turns(
                options,
                operation,
                per_second,
                &systems(operation, &clusters, peers),
            )
            .await?;
        }
    }
    if let Some(etcd) = &mut peers.etcd
        && filled.contains(&"put")
    {
        etcd.shorten_warm_up();
    }
    for jetstream in &mut peers.jetstreams {
        if filled.contains(&"append") {
            jetstream.cold_writes = 0;
        }
    }
    Ok(failed)
}

/// The systems that have an operation. Today's hivemind is the first.
fn systems<'a>(
    operation: &str,
    clusters: &'a [(&str, Voters)],
    peers: &'a Peers,
) -> Vec<System<'a>> {
    let (own, request) = match operation {
        "put" => (Request::Put, Request::EtcdPut),
        "get" => (Request::Get, Request::EtcdGet),
        _ => (Request::Append, Request::JetStreamAppend),
    };
    let mut systems = Vec::new();
    for (name, voters) in clusters {
        systems.push(System {
            name,
            servers: &voters.servers,
            load: Load {
                request: own,
                ports: &voters.ports,
            },
        });
    }
    if request == Request::JetStreamAppend {
        for peer in &peers.jetstreams {
            systems.push(System {
                name: peer.name(),
                servers: &peer.servers,
                load: Load {
                    request,
                    ports: &peer.ports,
                },
            });
        }
    } else if let Some(peer) = &peers.etcd {
        systems.push(System {
            name: "etcd",
            servers: &peer.servers,
            load: Load {
                request,
                ports: &etcd::PORTS,
            },
        });
    }
    systems
}

/// Prints the medians of the rounds. A ratio divides hivemind's median by that of the system in its
/// line.
async fn take_turns(
    options: &Options,
    operation: &str,
    per_second: u64,
    systems: &[System<'_>],
) -> Result<usize> {
    let mut readings = vec![Vec::new(); systems.len()];
    let mut failed = vec![0; systems.len()];
    for round in 0..options.rounds {
        for (position, system) in systems.iter().enumerate() {
            let meter = Meter::start(system.servers)?;
            let mut outcome = system.load.run(per_second, options.duration, round)?;
            let reading = meter.read(outcome.times.len() as f64)?;
            let [p50_ms, p99_ms] = percentiles(&mut outcome.times);
            readings[position].push(Reading {
                p50_ms,
                p99_ms,
                ..reading
            });
            failed[position] += outcome.failures.len();
            if let Some(error) = outcome.failures.last() {
                eprintln!(
                    "{}: {} requests have failed, the first with: {error:#}",
                    system.name,
                    outcome.failures.len()
                );
            }
            tokio::time::sleep(PAUSE).await;
        }
    }
    for (position, system) in systems.iter().enumerate() {
        let of = |field: fn(&Reading) -> f64| median(readings[position].iter().map(field));
        let ratio = |field: fn(&Reading) -> f64| median(readings[0].iter().map(field)) / of(field);
        println!(
            "{:<15} {:<18}{:>11}{:>11.2}{:>11.2}{:>11.2}{:>11.2}{:>11.0}{:>11.0}",
            format!("{operation}, {per_second}"),
            system.name,
            failed[position],
            of(|reading| reading.p50_ms),
            of(|reading| reading.p99_ms),
            ratio(|reading| reading.p50_ms),
            ratio(|reading| reading.p99_ms),
            of(|reading| reading.server_us),
            of(|reading| reading.client_us),
        );
    }
    Ok(failed.iter().sum())
}
