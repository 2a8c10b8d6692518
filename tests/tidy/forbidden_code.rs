//! Forbids `unwrap` outside tests, marks of unfinished work, ignored tests and sleeping threads.

use super::tracked_files::{File, Finding};
use super::{assert_no_findings, assert_rule_detects, rust_source};

const UNFINISHED: [&str; 3] = [concat!("TO", "DO"), concat!("FIX", "ME"), concat!("XX", "X")];

fn unwraps(files: &[File]) -> Vec<Finding> {
    let check = |file: &File| file.lines(&rust_source::production_code(file), "an unwrap outside tests", |line| line.contains(".unwrap()"));
    files.iter().filter(|file| file.is_rust()).flat_map(check).collect()
}

fn unfinished(files: &[File]) -> Vec<Finding> {
    let is_mark = |line: &str| UNFINISHED.iter().any(|mark| rust_source::has_word(line, mark));
    let marked = files.iter().flat_map(|file| file.lines(&file.text, "unfinished", is_mark));
    let is_stub = |line: &str| line.contains("todo!") || line.contains("unimplemented!");
    let rust = files.iter().filter(|file| file.is_rust());
    marked.chain(rust.flat_map(|file| file.lines(rust_source::without_comments(file), "unfinished", is_stub))).collect()
}

/// Benchmarks may sleep: they poll other processes.
fn sleeping(files: &[File]) -> Vec<Finding> {
    let is_bad = |line: &str| line.contains("#[ignore") || line.contains("thread::sleep");
    let checked = files.iter().filter(|file| file.is_rust() && !file.path.starts_with("benches/"));
    checked.flat_map(|file| file.lines(rust_source::without_comments(file), "an ignored test, or a sleep", is_bad)).collect()
}

#[test]
fn unwrap_is_only_used_in_tests() {
    assert_rule_detects(
        unwraps,
        &[("a/src/b.rs", "let x = y.unwrap();\n")],
        &[
            ("a/src/b.rs", "x.unwrap_or(1); // y.unwrap()\n#[cfg(test)]\nmod tests { fn t() { x.unwrap(); } }\n"),
            ("a/tests/b.rs", "x.unwrap();\n"),
        ],
    );
    assert_no_findings(unwraps);
}

#[test]
fn no_work_is_marked_as_unfinished() {
    let note = format!("// {}: later\n", UNFINISHED[0]);
    assert_rule_detects(
        unfinished,
        &[("a/src/b.rs", &note), ("a.toml", &note), ("a/src/b.rs", "todo!()\n"), ("a/src/b.rs", "unimplemented!()\n")],
        &[("a/src/b.rs", "let s = \"todo!\";\n")],
    );
    assert_no_findings(unfinished);
}

#[test]
fn no_test_sleeps_or_is_ignored() {
    assert_rule_detects(
        sleeping,
        &[("a/tests/b.rs", "std::thread::sleep(x);\n"), ("a/tests/b.rs", "#[ignore]\nfn t() {}\n")],
        &[("a/tests/b.rs", "sleep(x).await; // thread::sleep\n")],
    );
    assert_no_findings(sleeping);
}

fn spelled_routes(files: &[File]) -> Vec<Finding> {
    let folders = ["hivemind-node/cli/src/data/", "hivemind-node/client/src/"];
    let is_checked = |file: &&File| folders.iter().any(|folder| file.path.starts_with(folder)) && !file.path.ends_with("/routes.rs");
    let spells = |line: &str| ["\"/api/", "\"/app", "\"/srv"].iter().any(|start| line.contains(start));
    files.iter().filter(is_checked).flat_map(|file| file.lines(&file.text, "use `hivemind_client::routes`", spells)).collect()
}

#[test]
fn the_client_and_the_commands_for_data_spell_no_route() {
    assert_rule_detects(
        spelled_routes,
        &[("hivemind-node/cli/src/data/a.rs", "get(\"/api/v1/kv\");\n")],
        &[("hivemind-node/client/src/routes.rs", "Route::new(\"/srv\")\n")],
    );
    assert_no_findings(spelled_routes);
}
