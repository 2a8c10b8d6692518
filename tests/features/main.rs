//! Cargo enables only the features that the selected packages need. So each `cargo test -p NAME`
//! would compile its own variant of most dependencies. `./test` always selects this package too,
//! which needs all features, and so all selections share one build.

use std::collections::BTreeSet;
use std::process::Command;

/// Each crate that cargo would build for the tests of a selection, with its features.
fn crates(selection: &str) -> BTreeSet<String> {
    let arguments = [
        "tree",
        selection,
        "--features=system-tests",
        "--frozen",
        "--prefix",
        "none",
        "--format",
        "{p} {f}",
    ];
    let output = Command::new(env!("CARGO"))
        .args(arguments)
        .output()
        .expect("cargo runs");
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
    String::from_utf8_lossy(&output.stdout)
        .lines()
        .map(|line| line.trim_end_matches(" (*)").to_owned())
        .collect()
}

#[test]
fn this_package_enables_the_same_features_as_the_whole_workspace() {
    let own = crates("--package=hivemind-test-features");
    let all = crates("--workspace");
    assert!(own.iter().any(|line| line.starts_with("tokio ")), "{own:?}");
    let lacking: Vec<_> = own.difference(&all).collect();
    assert!(
        lacking.is_empty(),
        "other tests enable more features of these; add them to tests/features/Cargo.toml: {lacking:#?}"
    );
}
