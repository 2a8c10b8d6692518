//! Each scenario gives the same trace for the same seed, in every process.

use std::process::Command;

use hivemind_sim::fault_profile::FaultLevel;
use hivemind_test_support::time_limit::TimedCommand as _;
use hivemind_tests::scenarios;
use hivemind_tests::simulated_cluster::{SimulatedCluster, SimulatedClusterOptions};

/// Returns the trace of a run in a separate process.
fn trace_in_new_process(name: &str, seed: u64) -> String {
    let output = Command::new(env!("CARGO_BIN_EXE_scenario"))
        .args([name, &seed.to_string(), "lan"])
        .timed_output()
        .expect("the program runs");
    assert!(
        output.status.success(),
        "{name}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    String::from_utf8(output.stdout)
        .expect("text")
        .trim()
        .to_owned()
}

#[test]
fn every_scenario_gives_the_same_trace_in_every_process() {
    for (name, scenario) in scenarios::all::<SimulatedCluster>() {
        let trace_here = |seed| {
            scenario(SimulatedClusterOptions::new(seed, FaultLevel::Lan))
                .trace()
                .to_string()
        };
        let first = trace_here(1);
        assert_eq!(first, trace_in_new_process(name, 1), "{name}");
        assert_ne!(first, trace_here(2), "{name}: another seed is another run");
    }
}
