//! The command line of `hivemind-sim`: arguments, progress output and exit status.

use std::io::{self, Write};
use std::process::ExitCode;
use std::str::FromStr;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use clap::Args;
use hivemind_core::ids::NodeName;

use crate::fault_profile::FaultLevel;
use crate::parallel_runs::run_all_with;
use crate::scenario::{self, RunResult, Scenario, SimRunOptions};
use crate::summary::{self, RunCost};
use crate::world::World;

/// Interval of progress messages.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(1);

/// Simulates a cluster in virtual time, and checks its invariants after every step.
#[derive(Clone, Debug, Args)]
pub struct SimArgs {
    /// Number of nodes: 3 voters, about 4 % (2 to 10) DNS servers, the rest hosts [default: 48;
    /// chaos and overload: drawn from the seed]. Clusters of more than 200 nodes start from
    /// prepared disks instead of joining one by one.
    #[arg(long, value_parser = clap::value_parser!(u32).range(i64::from(SimRunOptions::MIN_NODES)..=200_000))]
    pub nodes: Option<u32>,
    /// Seed of all random choices; the same seed repeats the same run.
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// Run several seeds in parallel and print totals: a range without its end, or a count that
    /// starts at --seed.
    #[arg(long, value_name = "A..B|COUNT")]
    pub seeds: Option<SeedRange>,
    /// Virtual seconds under load [default: until there are 200 samples; idle: 60; chaos: 20].
    #[arg(long, value_name = "SECS", value_parser = clap::value_parser!(u64).range(1..=31_536_000))]
    pub duration: Option<u64>,
    /// What happens to the cluster.
    #[arg(long, value_enum, default_value_t = Scenario::Idle)]
    pub scenario: Scenario,
    /// How unreliable links, disks, clocks and processes are.
    #[arg(long, value_enum, default_value_t = FaultLevel::None)]
    pub faults: FaultLevel,
    /// Print one JSON object per seed. `trace` is a hash over everything that happened.
    #[arg(long)]
    pub json: bool,
    /// Print everything that these nodes do before the summary, for example voter1,host7. The run
    /// stays the same.
    #[arg(long, value_name = "NODES", value_delimiter = ',', value_parser = |name: &str| NodeName::new(name), conflicts_with_all = ["seeds", "json"])]
    pub trace: Vec<NodeName>,
}

/// The seeds that one command runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SeedRange {
    /// A range of seeds without its end.
    Range(u64, u64),
    /// A number of seeds, starting at `--seed`.
    Count(u64),
}

impl FromStr for SeedRange {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let number = |text: &str| {
            text.parse::<u64>()
                .map_err(|error| format!("{text:?} is not a seed number: {error}"))
        };
        let range = match text.split_once("..") {
            Some((from, to)) => SeedRange::Range(number(from)?, number(to)?),
            None => SeedRange::Count(number(text)?),
        };
        match range {
            SeedRange::Range(from, to) if from >= to => {
                Err("the range is empty; give the lower seed first".to_owned())
            }
            SeedRange::Count(0) => Err("give at least 1".to_owned()),
            SeedRange::Range(..) | SeedRange::Count(_) => Ok(range),
        }
    }
}

impl SimArgs {
    /// Returns the seeds to run, in order.
    pub fn seeds_to_run(&self) -> impl Iterator<Item = u64> + use<> {
        let (first, count) = match self.seeds {
            Some(SeedRange::Range(from, to)) => (from, to - from),
            Some(SeedRange::Count(count)) => (self.seed, count),
            None => (self.seed, 1),
        };
        (0..count).map(move |number| first.wrapping_add(number))
    }

    /// Returns the options for one seed.
    pub fn run_options(&self, seed: u64) -> SimRunOptions {
        let duration = self.duration.map(Duration::from_secs);
        SimRunOptions {
            nodes: self.nodes.unwrap_or_else(|| self.scenario.nodes(seed)),
            seed,
            duration,
            scenario: self.scenario,
            faults: self.faults,
        }
    }
}

/// Runs the binary. Summaries go to `stdout`; progress and violations, with the command that
/// replays them, go to `stderr`. Exit status: 0 without a violation, 1 with one, 2 if `stdout`
/// cannot be written.
pub fn run(args: &SimArgs, stdout: &mut dyn Write, stderr: &mut (dyn Write + Send)) -> ExitCode {
    match run_all(args, stdout, stderr) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            // `stderr` may be closed as well; then the exit status is all that is left.
            let _ = writeln!(stderr, "error: cannot write the summary: {error}");
            ExitCode::from(2)
        }
    }
}

fn run_all(
    args: &SimArgs,
    stdout: &mut dyn Write,
    stderr: &mut (dyn Write + Send),
) -> io::Result<bool> {
    let begin = real_now();
    let stderr = Mutex::new(stderr);
    let mut results = Vec::new();
    let run_seed = |run_options| {
        let started = real_now();
        let (result, actions) = run_with_progress(run_options, &args.trace, &stderr);
        (result, actions, RunCost::after(started.elapsed()))
    };
    run_all_with(
        args.seeds_to_run().map(|seed| args.run_options(seed)),
        run_seed,
        |(result, actions, cost)| {
            actions
                .iter()
                .try_for_each(|action| writeln!(stdout, "{action}"))?;
            for name in args.trace.iter().filter(|name| {
                !actions
                    .iter()
                    .any(|action| action.split(' ').nth(1) == Some(name.as_str()))
            }) {
                with_stderr(&stderr, |stderr| {
                    writeln!(
                        stderr,
                        "warning: --trace: this run has no node {name}; the names are like voter1, dns1 and host7"
                    )
                })?;
            }
            let output = match (args.json, args.seeds) {
                (true, _) => summary::json(&result, cost),
                (false, None) => summary::text(&result, cost),
                (false, Some(_)) => summary::line(&result, cost),
            };
            stdout.write_all(output.as_bytes())?;
            stdout.flush()?;
            with_stderr(&stderr, |stderr| print_violation(&result, stderr))?;
            results.push(result);
            Ok::<(), io::Error>(())
        },
    )?;
    if args.seeds.is_some() && !args.json {
        stdout.write_all(summary::sum(&results, RunCost::after(begin.elapsed())).as_bytes())?;
    }
    Ok(results.iter().all(|result| result.violation.is_none()))
}

/// Writes to `stderr` under a lock, so that messages of parallel runs do not mix.
fn with_stderr<T>(
    stderr: &Mutex<&mut (dyn Write + Send)>,
    write: impl FnOnce(&mut dyn Write) -> T,
) -> T {
    write(*stderr.lock().unwrap_or_else(PoisonError::into_inner))
}

fn run_with_progress(
    run_options: SimRunOptions,
    traced: &[NodeName],
    stderr: &Mutex<&mut (dyn Write + Send)>,
) -> (RunResult, Vec<String>) {
    let mut last_progress = real_now();
    scenario::run_traced(run_options, |_| {}, traced, &mut |world: &World| {
        if last_progress.elapsed() >= PROGRESS_INTERVAL {
            last_progress = real_now();
            let now = world.now().since_origin().as_secs();
            let events = world.last_committed();
            let samples = sample_count(world);
            // A failed progress message must not end the run.
            let _ = with_stderr(stderr, |stderr| {
                writeln!(
                    stderr,
                    "seed {}: {now} s virtual, {} members, {events} events, {samples} samples",
                    run_options.seed,
                    world.member_count()
                )
            });
        }
    })
}

/// Reads the real clock, for progress messages and cost figures only. Nothing in a simulation
/// depends on it.
#[expect(
    clippy::disallowed_methods,
    reason = "the cost of a simulation is in real time"
)]
fn real_now() -> Instant {
    Instant::now()
}

fn sample_count(world: &World) -> usize {
    world
        .samples()
        .distributions()
        .map(|(_, distribution)| distribution.count)
        .max()
        .unwrap_or(0)
}

fn print_violation(result: &RunResult, stderr: &mut dyn Write) -> io::Result<()> {
    let Some((violation, lines)) = &result.violation else {
        return Ok(());
    };
    writeln!(stderr, "error: {violation}")?;
    writeln!(
        stderr,
        "last actions of the nodes involved, and state of the voters:"
    )?;
    lines
        .iter()
        .try_for_each(|line| writeln!(stderr, "  {line}"))?;
    writeln!(
        stderr,
        "replay it with:\n  {}",
        result.options.replay_command()
    )
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;
    use crate::checkers::{Invariant, Violation};
    use crate::incidents::IncidentCounts;
    use crate::latency_samples::LatencySamples;
    use crate::traffic::Traffic;

    #[derive(Parser)]
    struct TestCli {
        #[command(flatten)]
        args: SimArgs,
    }

    #[test]
    fn a_replay_command_gives_the_same_run_options() {
        let arguments = [
            "sim",
            "--nodes",
            "12",
            "--seed",
            "99",
            "--duration",
            "30",
            "--scenario",
            "crash",
            "--faults",
            "lan",
        ];
        let run_options = TestCli::parse_from(arguments).args.run_options(99);
        let again: Vec<_> = run_options
            .replay_command()
            .split(' ')
            .map(str::to_owned)
            .collect();
        assert_eq!(TestCli::parse_from(again).args.run_options(99), run_options);
    }

    #[test]
    fn a_trace_shows_the_named_nodes_and_warns_about_unknown_ones() {
        let args = TestCli::parse_from([
            "sim",
            "--nodes",
            "10",
            "--duration",
            "1",
            "--trace",
            "voter1,nobody",
        ])
        .args;
        let mut stdout = Vec::new();
        let mut stderr = Vec::new();
        assert!(run_all(&args, &mut stdout, &mut stderr).expect("a vector accepts all writes"));
        let stdout = String::from_utf8_lossy(&stdout);
        let stderr = String::from_utf8_lossy(&stderr);
        let is_traced = |name| {
            stdout
                .lines()
                .any(|line| line.split(' ').nth(1) == Some(name))
        };
        assert!(is_traced("voter1") && !is_traced("voter2"), "{stdout}");
        assert!(
            stderr.contains("no node nobody") && !stderr.contains("no node voter1"),
            "{stderr}"
        );
    }

    #[test]
    fn seeds_are_a_range_or_a_count() {
        let seeds = |arguments: &[&str]| {
            TestCli::parse_from(arguments)
                .args
                .seeds_to_run()
                .collect::<Vec<_>>()
        };
        assert_eq!(seeds(&["sim", "--seeds", "7..10"]), [7, 8, 9]);
        assert_eq!(seeds(&["sim", "--seed", "4", "--seeds", "2"]), [4, 5]);
        assert_eq!(seeds(&["sim"]), [1]);
    }

    #[test]
    fn a_replay_command_states_a_size_that_was_drawn_from_the_seed() {
        let run_options = TestCli::parse_from(["sim", "--scenario", "chaos"])
            .args
            .run_options(7);
        let again: Vec<_> = run_options
            .replay_command()
            .split(' ')
            .map(str::to_owned)
            .collect();
        assert!((20..=120).contains(&run_options.nodes));
        assert_eq!(TestCli::parse_from(again).args.run_options(7), run_options);
    }

    #[test]
    fn too_few_nodes_and_unknown_scenarios_are_usage_errors() {
        let seeds = [
            ["sim", "--seeds", "0"],
            ["sim", "--seeds", "5..5"],
            ["sim", "--seeds", "1..x"],
        ];
        let others = [
            ["sim", "--nodes", "7"],
            ["sim", "--scenario", "storm"],
            ["sim", "--duration", "0"],
        ];
        for wrong in seeds.into_iter().chain(others) {
            let error = TestCli::try_parse_from(wrong).err().expect("a usage error");
            assert_eq!(error.exit_code(), 2, "{error}");
        }
    }

    #[test]
    fn a_violation_is_printed_with_recent_actions_and_the_replay_command() {
        let node = hivemind_core::ids::NodeName::new("dns1").expect("a valid name");
        let violation = Violation {
            invariant: Invariant::S5,
            node,
            other_node: None,
            time: Default::default(),
            details: "host3 is gone".to_owned(),
        };
        let result = RunResult {
            run_targets: Default::default(),
            run_messages: 0,
            daily_ship_bytes: Vec::new(),
            options: TestCli::parse_from(["sim", "--seed", "5"])
                .args
                .run_options(5),
            trace: String::new(),
            members: 0,
            events: 0,
            virtual_time: Duration::ZERO,
            load_time: Duration::ZERO,
            leader_sent: None,
            node_costs: Vec::new(),
            samples: LatencySamples::default(),
            traffic: Traffic::default(),
            resync_costs: Vec::new(),
            catch_up_sources: Default::default(),
            steps: 0,
            incidents: IncidentCounts::default(),
            dropped_frames: 0,
            checked_requests: 0,
            checked_region_replies: 0,
            violation: Some((violation, vec!["1.000000s dns1 timeout".to_owned()])),
        };
        let mut output = Vec::new();
        print_violation(&result, &mut output).expect("a vector takes everything");
        let expected = "error: S5 violated at 0.000000s by dns1: host3 is gone\n\
            last actions of the nodes involved, and state of the voters:\n  1.000000s dns1 timeout\n\
            replay it with:\n  hivemind-sim --nodes 48 --seed 5 --scenario idle --faults none\n";
        assert_eq!(String::from_utf8(output).expect("text"), expected);
    }
}
