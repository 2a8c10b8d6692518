//! Runs many seeds of a simulator scenario, and writes incident counts and all violations as JSON.
//!
//! `cargo run --release -p hivemind-benches --bin soak -- --seeds 1000..2000 --duration 12 --out chaos.json`
//!
//! The default is `--scenario chaos` with `--faults chaos`; `overload` and `gray-failure` are also
//! possible. One world runs per thread. The exit status is not 0 if a seed had a violation; the
//! file is written in any case.

use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use hivemind_sim::fault_profile::FaultLevel;
use hivemind_sim::incidents::IncidentCounts;
use hivemind_sim::parallel_runs::run_all;
use hivemind_sim::scenario::{RunResult, Scenario, SimRunOptions};
use serde_json::{Map, Value, json};

const USAGE: &str = "usage: soak [--scenario chaos|overload|gray-failure|recovery|old-disk] [--seeds A..B] [--duration SECS] [--out FILE]";

/// Duration of the chaos of each seed, if none is given.
const DEFAULT_CHAOS_DURATION: Duration = Duration::from_secs(12);

/// Command-line options.
struct Options {
    scenario: Scenario,
    seeds: Range<u64>,
    /// Virtual duration. `None`: the default of the scenario.
    duration: Option<Duration>,
    out: Option<PathBuf>,
}

impl Options {
    fn run_options(&self, seed: u64) -> SimRunOptions {
        let scenario = self.scenario;
        let (duration, faults) = match scenario {
            Scenario::Chaos => (
                Some(self.duration.unwrap_or(DEFAULT_CHAOS_DURATION)),
                FaultLevel::Chaos,
            ),
            _ => (self.duration, FaultLevel::None),
        };
        SimRunOptions {
            nodes: scenario.nodes(seed),
            seed,
            duration,
            scenario,
            faults,
        }
    }
}

fn main() -> Result<()> {
    let options = arguments()?;
    let begun = Instant::now();
    let results = run_all(options.seeds.clone().map(|seed| options.run_options(seed)));
    let (result, violations) = result(&options, &results, begun.elapsed());
    let text = serde_json::to_string_pretty(&result)?;
    match &options.out {
        Some(path) => write(path, &text)?,
        None => println!("{text}"),
    }
    ensure!(
        violations == 0,
        "{violations} of {} seeds had a violation; the result lists a replay command for each",
        results.len()
    );
    Ok(())
}

fn arguments() -> Result<Options> {
    let mut options = Options {
        scenario: Scenario::Chaos,
        seeds: 0..1_000,
        duration: None,
        out: None,
    };
    let mut given = std::env::args().skip(1);
    while let Some(flag) = given.next() {
        let value = given
            .next()
            .with_context(|| format!("{flag} needs a value\n{USAGE}"))?;
        match flag.as_str() {
            "--scenario" => {
                let known = [
                    Scenario::Chaos,
                    Scenario::Overload,
                    Scenario::GrayFailure,
                    Scenario::Recovery,
                    Scenario::OldDisk,
                ]
                .into_iter()
                .find(|scenario| scenario.name() == value);
                options.scenario = known.with_context(|| {
                    format!("{value} is not a scenario of this program\n{USAGE}")
                })?;
            }
            "--seeds" => options.seeds = range(&value)?,
            "--duration" => {
                let seconds = value
                    .parse()
                    .with_context(|| format!("{value} is not a number of seconds\n{USAGE}"))?;
                options.duration = Some(Duration::from_secs(seconds));
            }
            "--out" => options.out = Some(value.into()),
            other => bail!("{other} is not an option of this program\n{USAGE}"),
        }
    }
    Ok(options)
}

fn range(text: &str) -> Result<Range<u64>> {
    let parts = text
        .split_once("..")
        .and_then(|(from, to)| Some(from.parse().ok()?..to.parse().ok()?));
    parts
        .filter(|seeds: &Range<u64>| !seeds.is_empty())
        .with_context(|| format!("{text} is not a range of seeds such as 0..1000\n{USAGE}"))
}

/// Returns the JSON result and the number of seeds with a violation.
fn result(options: &Options, results: &[RunResult], took: Duration) -> (Value, usize) {
    let mut sum = IncidentCounts::default();
    results
        .iter()
        .for_each(|result| sum.merge(&result.incidents));
    let incidents: Map<String, Value> = sum
        .nonzero()
        .map(|(incident, count)| (incident.key(), count.into()))
        .collect();
    let virtual_time: Duration = results.iter().map(|result| result.virtual_time).sum();
    let violations: Vec<Value> = results
        .iter()
        .filter_map(|result| {
            let (violation, _) = result.violation.as_ref()?;
            Some(json!({ "seed": result.options.seed, "violation": violation.to_string(), "replay": result.options.replay_command() }))
        })
        .collect();
    let count = violations.len();
    let result = json!({
        "seeds": format!("{}..{}", options.seeds.start, options.seeds.end),
        "scenario": options.scenario.name(),
        "seconds_of_load": options.run_options(0).duration.map(|duration| duration.as_secs()),
        "virtual_seconds": virtual_time.as_secs(),
        "real_seconds": took.as_secs(),
        "incidents": incidents,
        "violations": violations,
    });
    (result, count)
}

fn write(path: &Path, text: &str) -> Result<()> {
    if let Some(folder) = path
        .parent()
        .filter(|folder| !folder.as_os_str().is_empty())
    {
        fs::create_dir_all(folder)
            .with_context(|| format!("cannot create {}", folder.display()))?;
    }
    fs::write(path, format!("{text}\n")).with_context(|| format!("cannot write {}", path.display()))
}
