//! A small form of `benches/sites`: three sites ashore, and two ships behind NAT that have the same
//! private addresses.

use std::path::Path;
use std::process::Command;

use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::time_limit::TimedCommand as _;

#[test]
fn sites_and_ships_work_while_they_are_cut_off() {
    let programs = Path::new(env!("CARGO_BIN_EXE_hivemind")).parent().unwrap();
    let mut command = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../tests/harness/run"));
    command.args([
        "--bench",
        "sites",
        "--short",
        "--hosts",
        "6",
        "--ship-hosts",
        "2",
        "--events",
        "200",
    ]);
    command
        .args(["--only", "addresses", "near", "cut-off", "queue"])
        .env("HIVEMIND_PROGRAMS", programs);
    let output = CommandOutput::new(&command.timed_output().unwrap());
    assert_eq!(output.status, 0, "{output:?}");
}
