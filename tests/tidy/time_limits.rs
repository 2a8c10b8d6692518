//! Tests do not wait for processes, pipes or connections without a limit. Such a test hangs, or
//! passes when the process exits for another reason.

use super::tracked_files::{File, Finding};
use super::{assert_no_findings, assert_rule_detects, rust_source};

const CHECKED_FOLDERS: [&str; 3] = ["tests/integration/", "tests/system/", "tests/support/"];
const REPLACEMENTS: &str = "tests/support/src/time_limit.rs";
const BLOCKING_CALLS: [&str; 9] = [
    ".output()",
    ".wait_with_output()",
    ".wait().unwrap()",
    ".recv().unwrap()",
    ".accept().unwrap()",
    ".stdout.take().",
    ".stderr.take().",
    ".stdout.as_mut()",
    ".stderr.as_mut()",
];

fn waits_without_limit(files: &[File]) -> Vec<Finding> {
    let mut findings = Vec::new();
    let is_checked = |file: &&File| {
        file.is_rust()
            && CHECKED_FOLDERS
                .iter()
                .any(|folder| file.path.starts_with(folder))
    };
    for file in files
        .iter()
        .filter(is_checked)
        .filter(|file| file.path != REPLACEMENTS)
    {
        let lines: Vec<&str> = rust_source::without_comments(file).lines().collect();
        for (at, line) in lines.iter().enumerate() {
            let is_near = |words: &[&str]| {
                lines[at..]
                    .iter()
                    .take(3)
                    .any(|line| words.iter().any(|word| line.contains(word)))
            };
            // Asynchronous code does not block, and has `within`.
            if is_near(&[".await"]) {
                continue;
            }
            if BLOCKING_CALLS.iter().any(|call| line.contains(call))
                && !line.contains("when_readable(")
                && !line.contains("TimedReader(")
            {
                findings.push(file.finding(
                    Some(at + 1),
                    format!("this call has no time limit; use {REPLACEMENTS}"),
                ));
            }
            // With `err()`, the test keeps no connection.
            let connects = line.contains("Stream::connect(") && !line.contains(".err()");
            if connects && !is_near(&["set_read_timeout"]) {
                findings
                    .push(file.finding(Some(at + 1), "call `set_read_timeout` on this connection"));
            }
        }
    }
    findings
}

#[test]
fn each_blocking_call_of_a_test_has_a_time_limit() {
    assert_rule_detects(
        waits_without_limit,
        &[
            ("tests/system/a.rs", "command.output().unwrap();\n"),
            (
                "tests/system/a.rs",
                "BufReader::new(child.stdout.take().unwrap());\n",
            ),
            (
                "tests/system/a.rs",
                "let stream = TcpStream::connect(address)?;\n",
            ),
        ],
        &[
            (
                "tests/system/a.rs",
                "command.timed_output().unwrap();\nwhen_readable(&server).accept().unwrap();\n",
            ),
            (
                "tests/system/b.rs",
                "let stream = TcpStream::connect(address)?;\nstream.set_read_timeout(Some(TIMEOUT))?;\n",
            ),
        ],
    );
    assert_no_findings(waits_without_limit);
}
