//! Checks project rules on all files that git tracks (after tigerbeetle's `tidy.zig`). Each rule is
//! a function from files to findings. Its test applies it to bad and good samples first, then to
//! the workspace.

mod determinism;
mod disk_writers;
mod documentation;
mod floors;
mod forbidden_code;
mod imports;
mod old_formats;

mod region_requests;

mod rust_source;
mod supervised_tasks;
mod text_files;
mod time_limits;
mod tool_requests;
mod tracked_files;
mod unrun_tests;
mod upgrade_page;

use tracked_files::{File, Finding};

/// Returns each place in the files that breaks the rule.
type Rule = fn(&[File]) -> Vec<Finding>;

/// Applies a rule to all tracked files.
fn assert_no_findings(rule: Rule) {
    let files = tracked_files::tracked_files();
    assert!(
        files.len() > 100,
        "git lists only {} files of the workspace",
        files.len()
    );
    let findings = rule(files);
    let lines: Vec<String> = findings.iter().map(ToString::to_string).collect();
    assert!(
        findings.is_empty(),
        "{} findings:\n{}",
        findings.len(),
        lines.join("\n")
    );
}

/// Checks that a rule finds something in each bad sample, and nothing in the good samples together.
fn assert_rule_detects(rule: Rule, bad: &[(&str, &str)], good: &[(&str, &str)]) {
    for (path, text) in bad {
        assert!(
            !rule(&[File::new(path, text)]).is_empty(),
            "the rule finds nothing in {path}: {text}"
        );
    }
    let good: Vec<File> = good
        .iter()
        .map(|(path, text)| File::new(path, text))
        .collect();
    let findings: Vec<String> = rule(&good).iter().map(ToString::to_string).collect();
    assert!(
        findings.is_empty(),
        "the rule reports good samples: {findings:?}"
    );
}
