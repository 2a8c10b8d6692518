//! Runs `examples/sharded_cache.rs`.

use std::io::Write as _;
use std::process::{Command, Stdio};

use hivemind_test_support::host::free_port;
use hivemind_test_support::paths::program;
use hivemind_test_support::process::Process;
use hivemind_test_support::time_limit::TimedCommand as _;

#[test]
fn three_copies_of_one_template_share_the_shards_and_take_over_those_of_a_killed_one() {
    let folder = tempfile::tempdir().unwrap();
    let example = || {
        let mut command = Command::new(program("examples/sharded_cache"));
        command.current_dir(folder.path()).stdin(Stdio::piped());
        command
    };
    let token = example().arg("token").timed_output().unwrap().stdout;
    std::fs::write(folder.path().join("token"), token).unwrap();
    let mut seeds = [(); 3].map(|()| format!("127.0.0.1:{}", free_port()));
    // The first one is the founder, and so the leader.
    seeds.sort_unstable();
    let [founder, (mut second, mut output, _errors), _third] = [0, 1, 2].map(|number| {
        Process::with_lines(
            example()
                .args([&format!("n{number}"), &seeds[number]])
                .args(&seeds),
        )
    });
    let mut read_until = |expected: &str| {
        let found = output.by_ref().any(|line| line.unwrap() == expected);
        assert!(found, "{expected}");
    };
    let [a, b, c] = &seeds;
    read_until(&format!("shards: {{{a}: 4, {b}: 4, {c}: 4}}"));
    let mut input = second.stdin.take().unwrap();
    writeln!(input, "colour blue\ncolour").unwrap();
    read_until("blue");

    drop(founder);
    read_until(&format!("shards: {{{b}: 6, {c}: 6}}"));
    writeln!(input, "colour red\ncolour").unwrap();
    read_until("red");
}
