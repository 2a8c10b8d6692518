//! Runs `examples/custom_role.rs`.

use std::process::Command;

use hivemind_test_support::paths::program;
use hivemind_test_support::time_limit::TimedCommand as _;

#[test]
fn the_example_prints_the_messages_of_all_hosts() {
    let run = Command::new(program("examples/custom_role"))
        .timed_output()
        .expect("the example starts");
    assert_eq!(
        String::from_utf8_lossy(&run.stdout),
        "{\"node1\": \"hello\", \"node2\": \"good morning\"}\n",
        "{}",
        String::from_utf8_lossy(&run.stderr)
    );
    assert!(run.status.success());
}
