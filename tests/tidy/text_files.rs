//! Limits the length of source files, and forbids paths of one developer's machine.

use super::tracked_files::{File, Finding};
use super::{assert_no_findings, assert_rule_detects};

const MAX_LINES: usize = 1100;
/// Prefixes of paths that exist only on the machine of one developer.
const LOCAL_PREFIXES: [&str; 4] = [
    concat!("/ho", "me/"),
    concat!("/ro", "ot/"),
    concat!("/wo", "rk/"),
    concat!("/Us", "ers/"),
];

fn find_long_files(files: &[File]) -> Vec<Finding> {
    let check = |file: &File| {
        let lines = file.text.lines().count();
        (lines > MAX_LINES).then(|| {
            file.finding(
                None,
                format!("{lines} lines, but the limit is {MAX_LINES}; split it by subject"),
            )
        })
    };
    files
        .iter()
        .filter(|file| file.is_rust())
        .filter_map(check)
        .collect()
}

fn find_local_paths(files: &[File]) -> Vec<Finding> {
    let is_bad = |line: &str| LOCAL_PREFIXES.iter().any(|folder| line.contains(folder));
    files
        .iter()
        .flat_map(|file| file.lines(&file.text, "a path of one developer's machine", is_bad))
        .collect()
}

#[test]
fn no_source_file_is_too_long() {
    let long = |lines: usize| "x\n".repeat(lines);
    assert_rule_detects(
        find_long_files,
        &[("a/src/b.rs", &long(MAX_LINES + 1))],
        &[
            ("a/src/b.rs", &long(MAX_LINES)),
            ("a/testdata/b.txt", &long(2_000)),
        ],
    );
    assert_no_findings(find_long_files);
}

#[test]
fn no_file_contains_a_path_of_one_machine() {
    let bad = format!("see {}alice/notes\n", LOCAL_PREFIXES[0]);
    assert_rule_detects(
        find_local_paths,
        &[("a.md", &bad)],
        &[("a.md", "see docs/notes, or /etc/hosts\n")],
    );
    assert_no_findings(find_local_paths);
}
