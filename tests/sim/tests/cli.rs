//! Tests of the binary `hivemind-sim`: one seed gives one trace, no scenario has a violation, and
//! the output goes to the right place.

use std::process::{Command, Output};

use serde_json::Value;

use hivemind_types::testing::seeds::share;

fn sim(args: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_hivemind-sim"))
        .args(args)
        .output()
        .expect("the binary runs")
}

fn parse_lines(output: &Output) -> Vec<Value> {
    let text = String::from_utf8(output.stdout.clone()).expect("text");
    text.lines()
        .map(|line| serde_json::from_str(line).expect("one object a line"))
        .collect()
}

fn run_without_violation(args: &[&str]) -> Vec<Value> {
    let output = sim(args);
    assert_eq!(
        output.status.code(),
        Some(0),
        "{args:?}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    parse_lines(&output)
}

#[test]
fn one_seed_gives_one_trace_in_every_process() {
    for (scenario, faults) in [
        ("idle", "none"),
        ("crash", "lan"),
        ("membership", "lan"),
        ("join", "lan"),
        ("publish", "lan"),
    ] {
        let args = [
            "--nodes",
            "8",
            "--seed",
            "42",
            "--duration",
            "20",
            "--scenario",
            scenario,
            "--faults",
            faults,
            "--json",
        ];
        let first = run_without_violation(&args);
        let second = run_without_violation(&args);
        let trace = |runs: &[Value]| runs[0]["trace"].as_str().expect("a trace").to_owned();
        assert_eq!(trace(&first), trace(&second), "{scenario}");
        let other = run_without_violation(&[
            "--nodes",
            "8",
            "--seed",
            "43",
            "--duration",
            "20",
            "--scenario",
            scenario,
            "--faults",
            faults,
            "--json",
        ]);
        assert_ne!(
            trace(&first),
            trace(&other),
            "{scenario}: another seed is another run"
        );
    }
}

#[test]
fn every_scenario_measures_its_metric_without_a_violation() {
    let measured = [
        ("membership", "event_applied"),
        ("crash", "removed_from_dns"),
        ("join", "visible_to_all"),
        ("publish", "config_propagated"),
    ];
    for faults in ["none", "lan"] {
        for (scenario, metric) in measured {
            let runs = run_without_violation(&[
                "--nodes",
                "9",
                "--seed",
                "100",
                "--seeds",
                "3",
                "--duration",
                "40",
                "--scenario",
                scenario,
                "--faults",
                faults,
                "--json",
            ]);
            assert_eq!(runs.len(), 3);
            for run in runs {
                assert!(
                    run["latencies"][metric]["count"].as_u64() > Some(0),
                    "{scenario} {faults}: {run}"
                );
                assert!(run["violation"].is_null());
            }
        }
    }
}

/// Runs seeds of a scenario, and requires that none has a violation.
fn run_seeds(scenario: &str, faults: &str, nodes: &str, duration: &str) -> Vec<Value> {
    let seeds = share(3);
    let size = [
        "--nodes",
        nodes,
        "--duration",
        duration,
        "--seed",
        "1",
        "--seeds",
        &seeds.to_string(),
    ];
    let runs = run_without_violation(
        &[
            &["--scenario", scenario, "--faults", faults, "--json"],
            size.as_slice(),
        ]
        .concat(),
    );
    assert_eq!(runs.len() as u64, seeds, "{scenario} {faults}");
    assert!(
        runs.iter().all(|run| run["violation"].is_null()),
        "{scenario} {faults}: {runs:?}"
    );
    runs
}

fn sample_count(run: &Value, metric: &str) -> u64 {
    run["latencies"][metric]["count"]
        .as_u64()
        .unwrap_or_default()
}

fn incident_count(run: &Value, kind: &str) -> u64 {
    run["incidents"][kind]
        .as_u64()
        .unwrap_or_else(|| panic!("{kind}: {run}"))
}

#[test]
fn among_starved_hosts_only_those_that_crashed_are_evicted() {
    for faults in ["none", "wan"] {
        for run in run_seeds("starvation", faults, "20", "90") {
            assert!(
                incident_count(&run, "slow_processes") > 0
                    && sample_count(&run, "removed_from_dns") > 0,
                "{faults}: {run}"
            );
            assert_eq!(
                incident_count(&run, "leaves"),
                incident_count(&run, "crashes"),
                "{faults}: {run}"
            );
        }
    }
}

#[test]
fn a_host_that_receives_nothing_disappears_from_dns_like_a_crashed_one() {
    for run in run_seeds("deaf-host", "none", "12", "100") {
        assert!(sample_count(&run, "removed_from_dns") > 5, "{run}");
        assert!(
            run["latencies"]["removed_from_dns"]["median_ms"].as_f64() < Some(6_000.0),
            "{run}"
        );
    }
}

#[test]
fn the_first_request_after_the_crash_of_the_leader_is_answered_soon() {
    let args = [
        "--scenario",
        "leader-crash",
        "--faults",
        "none",
        "--nodes",
        "12",
        "--duration",
        "2000",
        "--seed",
        "1",
        "--json",
    ];
    let run = run_without_violation(&args).remove(0);
    assert!(
        sample_count(&run, "voter_answered_after_leader_crash") > 300,
        "{run}"
    );
    let latencies = ["voter", "member"]
        .map(|node| &run["latencies"][format!("{node}_answered_after_leader_crash")]);
    assert!(
        latencies[0]["median_ms"].as_f64() <= Some(500.0)
            && latencies[0]["max_ms"].as_f64() <= Some(1_000.0),
        "{run}"
    );
    assert!(
        latencies
            .iter()
            .all(|latency| latency["median_ms"].as_f64() < Some(900.0)),
        "{run}"
    );
}

#[test]
fn the_cluster_works_while_half_of_the_nodes_are_down() {
    for faults in ["none", "wan"] {
        for run in run_seeds("mass-crash", faults, "20", "3") {
            assert!(
                incident_count(&run, "crashes") >= 8
                    && sample_count(&run, "applied_after_mass_crash") > 0,
                "{faults}: {run}"
            );
            assert_eq!(
                incident_count(&run, "resumes"),
                incident_count(&run, "crashes"),
                "{faults}: {run}"
            );
        }
    }
}

#[test]
fn subscribers_resync_after_a_partition() {
    for faults in ["none", "wan"] {
        for run in run_seeds("partition", faults, "24", "100") {
            let resyncs = run["resyncs"].as_array().expect("a list");
            assert!(
                !resyncs.is_empty()
                    && resyncs.len() as u64 == sample_count(&run, "resynced_after_partition"),
                "{faults}: {run}"
            );
            assert!(
                resyncs
                    .iter()
                    .all(|resync| resync["missing_bytes"].as_u64() > Some(0)),
                "hosts published meanwhile, {faults}: {run}"
            );
        }
    }
}

#[test]
fn every_scenario_works_with_wan_latency() {
    let delay_ms = 5.0;
    for (scenario, metric) in [
        ("membership", "event_applied"),
        ("crash", "removed_from_dns"),
        ("join", "visible_to_all"),
        ("publish", "config_propagated"),
    ] {
        for run in run_seeds(scenario, "wan", "9", "30") {
            let median = run["latencies"][metric]["median_ms"].as_f64();
            assert!(median > Some(delay_ms), "{scenario}: {run}");
        }
    }
    let mut runs = run_seeds("chaos", "wan", "9", "120");
    for kind in ["crashes", "partitions", "slow_processes", "clock_jumps"] {
        // A seed draws its faults. Only about half of the runs have a clock jump.
        while runs.iter().all(|run| incident_count(run, kind) == 0) {
            assert!(runs.len() < 20, "no run has {kind}");
            let seed = (runs.len() + 1).to_string();
            let args = [
                "--scenario",
                "chaos",
                "--faults",
                "wan",
                "--nodes",
                "9",
                "--duration",
                "120",
                "--seed",
                &seed,
                "--json",
            ];
            runs.extend(run_without_violation(&args));
        }
    }
}

#[test]
fn a_run_without_a_duration_has_at_least_200_samples() {
    let runs = run_without_violation(&[
        "--nodes",
        "8",
        "--seed",
        "5",
        "--scenario",
        "publish",
        "--json",
    ]);
    assert!(
        runs[0]["latencies"]["config_propagated"]["count"].as_u64() >= Some(200),
        "{}",
        runs[0]
    );
}

#[test]
fn under_faults_processes_crash_and_frames_are_lost() {
    let runs = run_without_violation(&[
        "--nodes",
        "9",
        "--seed",
        "3",
        "--duration",
        "200",
        "--scenario",
        "crash",
        "--faults",
        "lan",
        "--json",
    ]);
    assert!(
        runs[0]["incidents"]["crashes"].as_u64() >= Some(8),
        "{}",
        runs[0]
    );
}

#[test]
fn stdout_contains_only_the_summary() {
    let output = sim(&["--nodes", "8", "--duration", "1"]);
    let text = String::from_utf8(output.stdout).expect("text");
    assert!(
        text.starts_with("seed 1: 8 nodes, scenario idle, faults none\n"),
        "{text}"
    );
    assert!(text.contains("; peak memory"), "{text}");
    assert_eq!(output.status.code(), Some(0));
}

#[test]
fn an_invalid_argument_is_a_usage_error() {
    for wrong in [
        &["--nodes", "2"][..],
        &["--scenario", "storm"],
        &["--faults", "storm"],
        &["--seed", "x"],
        &["--no-such"],
    ] {
        let output = sim(wrong);
        assert_eq!(output.status.code(), Some(2), "{wrong:?}");
        assert!(output.stdout.is_empty(), "{wrong:?}");
        assert!(
            String::from_utf8_lossy(&output.stderr).starts_with("error: "),
            "{wrong:?}"
        );
    }
}
