//! Real daemons on a link with delay, a limited rate, a queue and loss. `benches/slow-links` has
//! the link, and the longer runs.

use std::path::Path;
use std::process::Command;

use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::time_limit::TimedCommand as _;

#[test]
fn output_crosses_a_slow_link_once_and_doctor_names_a_small_mtu() {
    let programs = Path::new(env!("CARGO_BIN_EXE_hivemind")).parent().unwrap();
    let mut command = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../tests/harness/run"));
    command
        .args(["--bench", "slow-links", "--only", "short"])
        .env("HIVEMIND_PROGRAMS", programs);
    let output = CommandOutput::new(&command.timed_output().unwrap());
    assert_eq!(output.status, 0, "{output:?}");
}
