//! The rows about a quiet cluster: `idle`, `lone`, `delay` and `failover`. Today's binaries take
//! turns with the released ones.

use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use futures_util::future::try_join_all;
use tokio::time::{sleep, timeout};

use crate::activity::{Activity, Counters};
use crate::callers::{Load, Request, random};
use crate::http::{Connection, HttpClient};
use crate::options::Options;
use crate::voters::{self, Voters};
use crate::{BODY, PAUSE, median, percentiles};

pub(crate) const ROWS: [&str; 4] = ["idle", "lone", "delay", "failover"];
/// At this rate, few requests overlap.
const LONE_PER_SECOND: u64 = 100;
const TIMEOUT: Duration = Duration::from_secs(30);

/// The results of one turn, with their names.
type Figures = Vec<(String, f64)>;

pub(crate) async fn compare(options: &Options) -> Result<()> {
    let mut clusters = vec![Voters::start(&options.programs, voters::PORT).await?];
    print!("{:<44}{:>11}", "", "hivemind");
    if let Some(folder) = &options.released {
        clusters.push(Voters::start(folder, voters::RELEASED_PORT).await?);
        print!("{:>11}{:>11}", "released", "ratio");
    }
    println!();
    for voters in &clusters {
        Load {
            request: Request::Put,
            ports: &voters.ports,
        }
        .fill(0)
        .await?;
    }
    for row in ROWS.into_iter().filter(|row| options.has_row(row)) {
        let mut turns = vec![Vec::new(); clusters.len()];
        for round in 0..options.rounds {
            for (voters, turns) in clusters.iter_mut().zip(&mut turns) {
                sleep(PAUSE).await;
                turns.push(match row {
                    "idle" => idle(voters, options.duration).await?,
                    "lone" => lone(voters, options.duration, round).await?,
                    "delay" => delay(voters, options.duration).await?,
                    _ => failover(voters, round).await?,
                });
            }
        }
        print_medians(&turns);
    }
    Ok(())
}

fn print_medians(turns_by_cluster: &[Vec<Figures>]) {
    for (position, (name, _)) in turns_by_cluster[0][0].iter().enumerate() {
        let mut cells = Vec::from_iter(
            turns_by_cluster
                .iter()
                .map(|turns| median(turns.iter().map(|figures| figures[position].1))),
        );
        if let [own, released] = cells[..] {
            cells.push(own / released);
        }
        println!(
            "{name:<44}{}",
            cells
                .iter()
                .map(|cell| format!("{cell:>11.2}"))
                .collect::<String>()
        );
    }
}

async fn idle_activity(voters: &Voters, duration: Duration) -> Result<Activity> {
    let counters = Counters::read(&voters.servers)?;
    sleep(duration).await;
    counters.until_now()
}

async fn idle(voters: &Voters, duration: Duration) -> Result<Figures> {
    let idle = idle_activity(voters, duration).await?;
    let voter_seconds = idle.seconds * voters.servers.len() as f64;
    Ok(vec![
        (
            "idle voter: CPU, ms per second".to_owned(),
            idle.cpu_us / 1e3 / voter_seconds,
        ),
        (
            "idle voter: wake-ups per second".to_owned(),
            idle.wake_ups / voter_seconds,
        ),
    ])
}

/// The costs of a request on all three voters, less what they do anyway in that time.
async fn lone(voters: &Voters, duration: Duration, round: u64) -> Result<Figures> {
    let idle = idle_activity(voters, duration).await?;
    let [leader, follower, _] = voters.leader_first().await?;
    let mut figures = Figures::new();
    for (operation, request) in [("put", Request::Put), ("get", Request::Get)] {
        for (place, node) in [("the leader", leader), ("a follower", follower)] {
            let counters = Counters::read(&voters.servers)?;
            let mut outcome = Load {
                request,
                ports: &[voters.ports[node]],
            }
            .run(LONE_PER_SECOND, duration, round)?;
            let busy = counters.until_now()?;
            if let Some(error) = outcome.failures.pop() {
                return Err(error);
            }
            let mut add = |what: &str, field: fn(&Activity) -> f64| {
                let added = field(&busy) - field(&idle) / idle.seconds * busy.seconds;
                figures.push((
                    format!("lone {operation} at {place}: {what}"),
                    added / outcome.times.len() as f64,
                ));
            };
            add("packets", |activity| activity.packets);
            add("wake-ups", |activity| activity.wake_ups);
            add("CPU, µs", |activity| activity.cpu_us);
        }
    }
    Ok(figures)
}

/// The time from the start of a put at the leader to its event. No later write helps the event
/// along.
async fn delay(voters: &Voters, duration: Duration) -> Result<Figures> {
    let ports = voters.leader_first().await?.map(|node| voters.ports[node]);
    let writer = HttpClient::new(ports[0]);
    let mut figures = Figures::new();
    for (place, ports) in [("the leader", &ports[..1]), ("both followers", &ports[1..])] {
        // A stream begins with the present value, which must differ from all that follow.
        writer.put("watched", b"none").await?;
        let mut watchers =
            try_join_all(ports.iter().map(|port| Connection::watch(*port, "watched"))).await?;
        let mut times = Vec::new();
        let end = Instant::now() + duration;
        while Instant::now() < end {
            sleep(Duration::from_millis(10).mul_f64(0.5 + random(times.len()))).await;
            let value = format!("value-{:08}", times.len());
            let start = Instant::now();
            let seen = async {
                for watcher in &mut watchers {
                    while !timeout(TIMEOUT, watcher.line()).await??.contains(&value) {
                        anyhow::ensure!(start.elapsed() < TIMEOUT, "a watcher has missed a put");
                    }
                }
                Ok(start.elapsed())
            };
            let ((), time) = tokio::try_join!(writer.put("watched", value.as_bytes()), seen)?;
            times.push(time);
        }
        let [p50, p99] = percentiles(&mut times);
        figures.push((format!("put to a watcher on {place}: p50, ms"), p50));
        figures.push((format!("put to a watcher on {place}: p99, ms"), p99));
    }
    Ok(figures)
}

/// The time from the kill of the region's leader to the next acknowledged put.
async fn failover(voters: &mut Voters, round: u64) -> Result<Figures> {
    let [leader, follower, _] = voters.leader_first().await?;
    let client = HttpClient::new(voters.ports[follower]);
    client.put("failover", &BODY).await?;
    // The kill can fall anywhere between two heartbeats.
    sleep(PAUSE.mul_f64(random(round))).await;
    let start = Instant::now();
    voters.servers.remove(leader);
    let retries = async {
        while client.put("failover", &BODY).await.is_err() {
            sleep(Duration::from_millis(5)).await;
        }
    };
    timeout(TIMEOUT, retries)
        .await
        .context("no put has succeeded after the kill of the leader")?;
    let time = start.elapsed();
    voters.start_daemon(leader).await?;
    Ok(vec![(
        "kill of the leader to the next put, ms".to_owned(),
        time.as_secs_f64() * 1e3,
    )])
}
