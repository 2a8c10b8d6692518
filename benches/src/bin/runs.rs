//! Runs commands on real daemons. Measures the time from `hivemind run -- true` to its summary, and
//! then checks the states of runs during which the node that took the request, the leader and a
//! target are killed.
//!
//! `cargo build --release -p hivemind-node -p hivemind-benches && target/release/runs [HOSTS [TIMED_RUNS [RUNS_WITH_KILLS]]]`

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use hivemind_benches::daemon_host::{Host, Programs};
use serde_json::Value;

const USAGE: &str = "usage: runs [HOSTS [TIMED_RUNS [RUNS_WITH_KILLS]]], with at least 5 hosts";
const VOTERS: usize = 3;
/// A voter admits only a few more from one address.
const JOINS_PER_MINUTE: usize = 55;
/// Hosts start in groups of this size.
const GROUP: usize = 10;
/// The number of runs that go on during each round of kills.
const RUNS_AT_ONCE: usize = 5;
const LIMIT: Duration = Duration::from_secs(120);

fn main() -> Result<()> {
    let arguments: Vec<usize> = std::env::args()
        .skip(1)
        .map(|text| text.parse().context(USAGE))
        .collect::<Result<_>>()?;
    let argument = |index: usize, default| arguments.get(index).copied().unwrap_or(default);
    let count = argument(0, 200);
    let timed = argument(1, 10);
    let with_kills = argument(2, 0);
    ensure!(count >= 5 && arguments.len() <= 3, USAGE);
    let (mut hosts, key) = start_cluster(count)?;
    let mut times = Vec::new();
    for _ in 0..timed {
        let start = Instant::now();
        hosts[0].run_cli(&["run", "--signing-key-file", &key, "--all", "--", "true"])?;
        times.push(start.elapsed());
        std::thread::sleep(Duration::from_millis(500));
    }
    if let Some(first) = times.first().copied() {
        times.sort();
        println!(
            "{count} daemons, `run -- true` to summary: first {first:.2?}, median {:.2?}, worst {:.2?}",
            times[timed / 2],
            times[timed - 1]
        );
    }
    if with_kills > 0 {
        run_with_kills(&mut hosts, &key, with_kills)
    } else {
        Ok(())
    }
}

/// Returns the hosts, and the file of the key that they obey.
fn start_cluster(count: usize) -> Result<(Vec<Host>, String)> {
    let programs = Programs::find()?;
    let mut hosts = vec![Host::first(&programs, "h0")?];
    let key = hosts[0].path("key").display().to_string();
    let allow = format!(
        "\n[commands]\nallow = [\"shellcommand={}\"]\n",
        hosts[0].run_cli(&["signing-key", "--signing-key-file", &key])?
    );
    hosts[0].edit_settings("\n[commands]\n", &allow);
    hosts[0].start();
    hosts[0].wait_until_ready();
    let token = |option: &[&str]| {
        hosts[0].run_cli(&[&["token", "create", "--uses", &count.to_string()], option].concat())
    };
    let tokens = [
        token(&["--grant", "write global/runs"])?,
        token(&["--voter"])?,
    ];
    for number in 1..count {
        let host = Host::join(
            &programs,
            &format!("h{number}"),
            &tokens[usize::from(number < VOTERS)],
            number < VOTERS,
        )?;
        host.edit_settings("\n[commands]\n", &allow);
        hosts.push(host);
        if number % JOINS_PER_MINUTE == 0 {
            std::thread::sleep(Duration::from_secs(60));
        }
    }
    for group in hosts[1..].chunks_mut(GROUP) {
        group.iter_mut().for_each(Host::start);
        group.iter().for_each(Host::wait_until_ready);
    }
    std::thread::sleep(Duration::from_secs(10));
    Ok((hosts, key))
}

/// Repeats a command until it succeeds, and its JSON output gives a value.
fn poll<T>(host: &Host, arguments: &[&str], read: impl Fn(Value) -> Option<T>) -> Result<T> {
    let start = Instant::now();
    loop {
        let output = host.run_cli(arguments);
        if let Some(found) = output
            .as_ref()
            .ok()
            .and_then(|text| serde_json::from_str(text).ok())
            .and_then(&read)
        {
            return Ok(found);
        }
        ensure!(start.elapsed() < LIMIT, "{arguments:?}: {output:?}");
        std::thread::sleep(Duration::from_millis(100));
    }
}

fn run_with_kills(hosts: &mut [Host], key: &str, runs: usize) -> Result<()> {
    let log = hosts[0].path("commands.log");
    let line = |word: &str| {
        format!(
            "echo $HIVEMIND_RUN ${{HIVEMIND_SUBJECT%%.*}} {word} >> {}",
            log.display()
        )
    };
    let script = format!("{}; sleep 0.2; {}", line("began"), line("ended"));
    let others = hosts.len() - VOTERS;
    let mut ids = Vec::new();
    for round in 0..runs.div_ceil(RUNS_AT_ONCE) {
        let coordinator = VOTERS + round % others;
        let target = VOTERS + (round + 1) % others;
        let leader_of = |voters: Value| {
            voters["leader"]["name"]
                .as_str()?
                .strip_prefix('h')?
                .parse::<usize>()
                .ok()
        };
        // The region may have another leader than the cluster, so every second round kills the next
        // voter.
        let leader = (poll(&hosts[0], &["voters", "--json"], leader_of)? + round % 2) % VOTERS;
        for number in 0..RUNS_AT_ONCE.min(runs - ids.len()) {
            let domain = format!("domain{}", number % 3);
            let run = [
                "run",
                "--signing-key-file",
                key,
                "--all",
                "--detach",
                "--json",
                "--domain",
                &domain,
                "--",
                "sh",
                "-c",
                &script,
            ];
            ids.push(poll(&hosts[coordinator], &run, |run| {
                Some(run["id"].as_str()?.to_owned())
            })?);
        }
        std::thread::sleep(Duration::from_millis(round as u64 * 37 % 300));
        let killed = [coordinator, leader, target];
        killed.iter().try_for_each(|host| hosts[*host].kill())?;
        std::thread::sleep(Duration::from_millis(500));
        killed.iter().for_each(|host| hosts[*host].start());
        killed
            .iter()
            .for_each(|host| hosts[*host].wait_until_ready());
    }
    let has_ended = |shown: &Value| {
        shown["targets"].as_array().is_some_and(|all| {
            all.iter()
                .all(|one| one["state"] == "done" || one["state"] == "interrupted")
        })
    };
    let shown = ids.iter().map(|id| {
        poll(&hosts[0], &["runs", "show", id, "--json"], |shown| {
            has_ended(&shown).then_some(shown)
        })
    });
    let shown: Vec<Value> = shown.collect::<Result<_>>()?;
    let log = std::fs::read_to_string(log)?;
    let mut states = BTreeMap::new();
    for (id, target) in ids.iter().zip(&shown).flat_map(|(id, shown)| {
        shown["targets"]
            .as_array()
            .into_iter()
            .flatten()
            .map(move |one| (id, one))
    }) {
        let host = target["host"].as_str().context("no host")?;
        let state = target["state"].as_str().context("no state")?;
        let count = |word: &str| {
            log.lines()
                .filter(|line| *line == format!("{id} {host} {word}"))
                .count()
        };
        match (state, count("began"), count("ended")) {
            ("done", 1, 1) if target["exit_status"] == 0 => {}
            ("interrupted", 0 | 1, _) => {}
            (_, began, ended) => {
                bail!("run {id} began {began} times and ended {ended} times on {target}")
            }
        }
        *states.entry(state).or_insert(0) += 1;
    }
    println!(
        "{} runs, {} times three kills: {states:?}; each state is true, and no command ran twice",
        ids.len(),
        runs.div_ceil(RUNS_AT_ONCE)
    );
    Ok(())
}
