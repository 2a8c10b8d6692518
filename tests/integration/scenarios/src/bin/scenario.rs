//! Runs one scenario in virtual time and prints its trace hash. Use it to repeat a failed run.

use std::process::ExitCode;

use clap::Parser;
use hivemind_sim::fault_profile::FaultLevel;
use hivemind_tests::scenarios;
use hivemind_tests::simulated_cluster::{SimulatedCluster, SimulatedClusterOptions};

/// Runs a test scenario in virtual time and prints its trace hash.
#[derive(Parser)]
struct Arguments {
    /// Name of the scenario.
    name: String,
    /// Seed of all random choices.
    seed: u64,
    /// Fault level of the network.
    #[arg(value_enum)]
    faults: FaultLevel,
}

fn main() -> ExitCode {
    let Arguments { name, seed, faults } = Arguments::parse();
    let scenarios_by_name = scenarios::all::<SimulatedCluster>();
    let Some((_, scenario)) = scenarios_by_name
        .iter()
        .find(|(known_name, _)| *known_name == name)
    else {
        let known: Vec<&str> = scenarios_by_name.iter().map(|(name, _)| *name).collect();
        eprintln!(
            "there is no scenario {name}; choose one of:\n{}",
            known.join("\n")
        );
        return ExitCode::from(2);
    };
    println!(
        "{}",
        scenario(SimulatedClusterOptions::new(seed, faults)).trace()
    );
    ExitCode::SUCCESS
}
