//! Limits the length of source files, and forbids vague file names, trailing spaces and paths of
//! one developer's machine.

use super::tracked_files::{File, Finding};
use super::{assert_no_findings, assert_rule_detects};

const MAX_LINES: usize = 1100;
/// File names that fit any content.
const VAGUE_NAMES: [&str; 6] = ["util", "utils", "helper", "helpers", "common", "misc"];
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

fn find_vague_names(files: &[File]) -> Vec<Finding> {
    let is_vague = |part: &str| VAGUE_NAMES.contains(&part.split('.').next().unwrap_or(part));
    files
        .iter()
        .filter(|file| file.path.split('/').any(is_vague))
        .map(|file| file.finding(None, "the name does not tell the content"))
        .collect()
}

fn find_whitespace(files: &[File]) -> Vec<Finding> {
    let check = |file: &File| {
        let mut findings = file.lines(&file.text, "a tab, or spaces at the end", |line| {
            line.contains('\t') || line.ends_with([' ', '\r'])
        });
        if !file.text.is_empty() && !file.text.ends_with('\n') {
            findings.push(file.finding(None, "no newline at the end"));
        }
        findings
    };
    files.iter().flat_map(check).collect()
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
fn no_file_has_a_vague_name() {
    assert_rule_detects(
        find_vague_names,
        &[("a/src/util.rs", ""), ("a/src/helpers/x.rs", "")],
        &[("a/src/utility_bill.rs", ""), ("a/src/handler.rs", "")],
    );
    assert_no_findings(find_vague_names);
}

#[test]
fn no_line_has_tabs_or_trailing_spaces() {
    assert_rule_detects(
        find_whitespace,
        &[
            ("a.md", "x \n"),
            ("a.md", "\tx\n"),
            ("a.md", "x\r\n"),
            ("a.md", "x"),
        ],
        &[("a.md", "x  y\n"), ("b.md", "")],
    );
    assert_no_findings(find_whitespace);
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
