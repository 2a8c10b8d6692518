//! No background task of a node, a role or `hivemind-lite` can end unnoticed.

use super::tracked_files::{File, Finding};
use super::{assert_no_findings, assert_rule_detects, rust_source};

const CHECKED_FOLDERS: [&str; 3] = ["hivemind-node/", "hivemind-lite/src/", "roles/"];
/// The CLI and the helpers for tests have no tasks that outlive their caller.
const UNCHECKED_FOLDERS: [&str; 2] = ["hivemind-node/cli/", "hivemind-node/runtime/src/testing/"];

/// Finds tasks and threads that are started without a word about their supervisor in the line
/// before, or in the next four.
fn unsupervised_tasks(files: &[File]) -> Vec<Finding> {
    const WHY: &str = "run this task with a `hivemind_base::supervisor::Supervisor`, or write `// Not supervised: REASON` before it";
    let check = |file: &File| {
        let (code, lines): (_, Vec<&str>) = (
            rust_source::production_code(file),
            file.text.lines().collect(),
        );
        // `spawn()` starts a process.
        let spawns = |line: &str| {
            [".spawn(", "::spawn("]
                .iter()
                .any(|call| line.contains(call))
                && !line.contains("spawn()")
        };
        let is_explained = |at: usize| {
            lines
                .iter()
                .take(at + 5)
                .skip(at.saturating_sub(1))
                .any(|line| line.contains("supervis"))
        };
        let found = code
            .lines()
            .enumerate()
            .filter(|(at, line)| spawns(line) && !is_explained(*at));
        found
            .map(|(at, _)| file.finding(Some(at + 1), WHY))
            .collect::<Vec<_>>()
    };
    let is_in =
        |file: &File, folders: &[&str]| folders.iter().any(|folder| file.path.starts_with(folder));
    let is_checked = |file: &&File| {
        file.is_rust() && is_in(file, &CHECKED_FOLDERS) && !is_in(file, &UNCHECKED_FOLDERS)
    };
    files.iter().filter(is_checked).flat_map(check).collect()
}

#[test]
fn each_task_has_a_supervisor_or_a_reason() {
    assert_rule_detects(
        unsupervised_tasks,
        &[
            ("roles/a/src/b.rs", "tokio::spawn(run());\n"),
            ("hivemind-node/src/b.rs", "tasks.spawn(async move {});\n"),
        ],
        &[
            (
                "roles/a/src/b.rs",
                "tokio::spawn(async move {\n    while supervisor.must_restart(run(), stop()).await {}\n});\n",
            ),
            (
                "roles/a/src/c.rs",
                "// Not supervised: one request.\ntokio::spawn(run());\n",
            ),
            ("roles/a/src/d.rs", "command.spawn()?;\n"),
        ],
    );
    assert_no_findings(unsupervised_tasks);
}
