//! Each test runs in a part of `./test`, and `cargo test --workspace` runs the same ones as its
//! basic part. `./test` selects Rust tests by their directory, and cargo by a feature.

use crate::tracked_files::{File, Finding};
use crate::{assert_no_findings, assert_rule_detects};

const FEATURE: &str = "\"system-tests\"";

/// A test binary needs the feature if, and only if, the basic part leaves out its directory.
fn test_binaries_with_the_wrong_feature(files: &[File]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for file in files
        .iter()
        .filter(|file| file.path.ends_with("Cargo.toml"))
    {
        let has_simulations =
            ["hivemind-core/Cargo.toml", "tests/sim/Cargo.toml"].contains(&file.path.as_str());
        for rest in file.text.split("[[test]]\n").skip(1) {
            let target = rest.split("\n[").next().unwrap_or_default();
            let is_left_out = has_simulations || target.contains("/tests/system/");
            if is_left_out != target.contains(FEATURE) {
                let name = target.lines().next().unwrap_or_default();
                let why = "only system tests and simulations require the feature, and all of them";
                findings.push(file.finding(None, format!("{why}: {name}")));
            }
        }
    }
    findings
}

/// No part of `./test` runs a test in `benches`, and only manifests may name the feature.
fn tests_that_a_source_file_hides(files: &[File]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for file in files.iter().filter(|file| file.is_rust()) {
        let has_test = file.text.contains("#[test]") || file.text.contains("#[tokio::test");
        if file.path.starts_with("benches/") && has_test {
            findings.push(file.finding(None, "nothing runs a test here; move it to `tests`"));
        }
        if file.text.contains(&format!("feature = {FEATURE}")) {
            findings.push(file.finding(None, "require the feature in the manifest instead"));
        }
    }
    findings
}

/// pytest runs a file if `./test` names it, or if it is called `test_*.py` and `./test` names its
/// directory.
fn python_tests_that_nothing_runs(files: &[File]) -> Vec<Finding> {
    let script = files.iter().find(|file| file.path == "test");
    let script = script.map_or("", |file| &file.text);
    let is_named = |path: &str| {
        let mut commands = script.lines().filter(|line| line.contains("step "));
        commands.any(|line| line.split_whitespace().any(|word| word == path))
    };
    let is_run = |path: &str| {
        let (directory, name) = path.rsplit_once('/').unwrap_or(("", path));
        let runs_directory = is_named(directory) || is_named(&format!("{directory}/run"));
        is_named(path) || (name.starts_with("test_") && runs_directory)
    };
    files
        .iter()
        .filter(|file| file.path.ends_with(".py") && file.text.contains("def test_"))
        .filter(|file| !is_run(&file.path))
        .map(|file| file.finding(None, "no step of ./test runs these tests"))
        .collect()
}

#[test]
fn no_test_binary_vanishes_behind_a_feature() {
    let plain = "[[test]]\nname = \"a\"\npath = \"tests/main.rs\"\n";
    let system = "[[test]]\nname = \"b\"\npath = \"../tests/system/b.rs\"\n";
    let required = format!("required-features = [{FEATURE}]\n");
    assert_rule_detects(
        test_binaries_with_the_wrong_feature,
        &[
            ("a/Cargo.toml", &format!("{plain}{required}")),
            ("a/Cargo.toml", system),
            ("tests/sim/Cargo.toml", plain),
        ],
        &[("a/Cargo.toml", &format!("{plain}\n{system}{required}"))],
    );
    assert_no_findings(test_binaries_with_the_wrong_feature);
}

#[test]
fn no_test_vanishes_in_the_benchmarks_or_behind_a_feature() {
    let gated = format!("#[cfg(feature = {FEATURE})]\n#[test]\nfn a() {{}}");
    assert_rule_detects(
        tests_that_a_source_file_hides,
        &[("a/src/lib.rs", &gated), ("benches/src/a.rs", "#[test]")],
        &[("benches/src/a.rs", ""), ("a/src/lib.rs", "#[test]")],
    );
    assert_no_findings(tests_that_a_source_file_hides);
}

#[test]
fn each_python_test_runs_in_a_step() {
    let test = "def test_a(): ...";
    assert_rule_detects(
        python_tests_that_nothing_runs,
        &[("a/test_a.py", test), ("a/slow.py", test)],
        &[
            ("test", "step one pytest a\nstep two pytest a/slow.py"),
            ("a/test_a.py", test),
            ("a/slow.py", test),
        ],
    );
    assert_no_findings(python_tests_that_nothing_runs);
}
