//! Forbids marks of unfinished work, ignored tests, and routes that bypass
//! `hivemind_client::internal::routes`.

use super::tracked_files::{File, Finding};
use super::{assert_no_findings, assert_rule_detects, rust_source};

const UNFINISHED: [&str; 3] = [
    concat!("TO", "DO"),
    concat!("FIX", "ME"),
    concat!("XX", "X"),
];

fn unfinished(files: &[File]) -> Vec<Finding> {
    let is_mark = |line: &str| {
        UNFINISHED
            .iter()
            .any(|mark| rust_source::has_word(line, mark))
    };
    files
        .iter()
        .flat_map(|file| file.lines(&file.text, "unfinished", is_mark))
        .collect()
}

#[test]
fn no_work_is_marked_as_unfinished() {
    let note = format!("// {}: later\n", UNFINISHED[0]);
    assert_rule_detects(
        unfinished,
        &[("a/src/b.rs", &note), ("a.toml", &note)],
        &[("a/src/b.rs", "// Nothing to do.\n")],
    );
    assert_no_findings(unfinished);
}

fn ignored_tests(files: &[File]) -> Vec<Finding> {
    let check = |file: &File| {
        file.lines(
            rust_source::without_comments(file),
            "an ignored test",
            |line| line.contains("#[ignore"),
        )
    };
    files
        .iter()
        .filter(|file| file.is_rust())
        .flat_map(check)
        .collect()
}

#[test]
fn no_test_is_ignored() {
    assert_rule_detects(
        ignored_tests,
        &[("a/tests/b.rs", "#[ignore]\nfn t() {}\n")],
        &[("a/tests/b.rs", "fn t() {} // #[ignore]\n")],
    );
    assert_no_findings(ignored_tests);
}

fn spelled_routes(files: &[File]) -> Vec<Finding> {
    let folders = ["hivemind-node/cli/src/data/", "hivemind-node/client/src/"];
    let is_checked = |file: &&File| {
        folders.iter().any(|folder| file.path.starts_with(folder))
            && !file.path.ends_with("/routes.rs")
    };
    let spells = |line: &str| {
        ["\"/api/", "\"/app", "\"/srv"]
            .iter()
            .any(|start| line.contains(start))
    };
    files
        .iter()
        .filter(is_checked)
        .flat_map(|file| {
            file.lines(
                &file.text,
                "use `hivemind_client::internal::routes`",
                spells,
            )
        })
        .collect()
}

#[test]
fn the_client_and_the_commands_for_data_spell_no_route() {
    assert_rule_detects(
        spelled_routes,
        &[("hivemind-node/cli/src/data/a.rs", "get(\"/api/v1/kv\");\n")],
        &[(
            "hivemind-node/client/src/routes.rs",
            "Route::new(\"/srv\")\n",
        )],
    );
    assert_no_findings(spelled_routes);
}
