//! The material of a release never changes.

use std::fs;
use std::process::Command;

use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::releases::COMMITS;
use hivemind_test_support::time_limit::TimedCommand as _;

use crate::release::{Release, tests_folder};

/// Each release, with the SHA-256 of its file `SHA256SUMS`.
const RELEASES: &[(&str, &str)] = &[
    (
        "96024b3",
        "eed2a581deae904d0f996304b0ef0e3336148e6a4107334631e6b2bdb9668b49",
    ),
    (
        "f1457315",
        "1aacc1610879668916588baabb68e64e300a1c4b8d5bdeae2c009a0d8bc39174",
    ),
    (
        "f96f4a33",
        "01c1e9f553f0ab68a13a150f090f70fd1cd76b388c893226ee5c5e8711963583",
    ),
    (
        "a46b41d6",
        "7a781ef5464fdc70d8c882fce24161acf7c1dea04e5241bce6a543549d6ccfbe",
    ),
    (
        "5a38b83d",
        "bf098ce4d33c352144c4572dfce46653ace6fbc495692c71f9de6862bc6617aa",
    ),
    (
        "733a5fb4",
        "253339ac1d3e2319f7ab6a594278c3b85a7eb8de95f6e778222185fc46efa4df",
    ),
];

#[test]
fn no_frozen_file_was_changed_added_or_removed() {
    let mut folders: Vec<_> = fs::read_dir(tests_folder().join("released"))
        .unwrap()
        .map(|entry| entry.unwrap().file_name())
        .filter(|name| name != "README.md")
        .collect();
    folders.sort();
    let mut listed: Vec<&str> = RELEASES.iter().map(|(commit, _)| *commit).collect();
    listed.sort_unstable();
    assert_eq!(folders, listed, "each release needs a line in RELEASES");
    for &(commit, checksum) in RELEASES {
        let release = Release(commit);
        let sh = |script| {
            CommandOutput::new(
                &Command::new("sh")
                    .args(["-ec", script])
                    .current_dir(release.path(""))
                    .timed_output()
                    .unwrap(),
            )
        };
        let today =
            sh("find . -type f ! -name SHA256SUMS | LC_ALL=C sort | xargs sha256sum").success();
        let advice = "restore the files with git, and change the product instead";
        let frozen = release.read("SHA256SUMS");
        let changed: Vec<&str> = frozen
            .lines()
            .filter(|line| !today.contains(line))
            .collect();
        assert_eq!(changed, [""; 0], "{commit}: {advice}");
        assert_eq!(today, frozen, "{commit} has new files");
        assert!(
            sh("sha256sum SHA256SUMS")
                .success()
                .starts_with(&format!("{checksum} ")),
            "{commit}/SHA256SUMS: {advice}"
        );
    }
}

/// The later releases lack what they share with the earlier ones, so no release may go untested.
#[test]
fn the_shared_tests_run_for_each_release_after_the_first() {
    let later: Vec<&str> = RELEASES[1..].iter().map(|(commit, _)| *commit).collect();
    assert_eq!(COMMITS, later);
}

/// A comparison with a release passes if the release has no format with that name, so a renamed or
/// deleted test must not go unnoticed.
#[test]
fn a_test_compares_each_released_encoding() {
    let script = "for file in tests/released/*/encodings/*; do name=${file##*/}; \
        grep -rqzE \"Format::(new|with_cluster_state)\\([[:space:]]*.${name%%.*}.,\" hivemind-core hivemind-node roles || echo $file; done";
    let output = Command::new("sh")
        .args(["-ec", script])
        .current_dir(tests_folder().join(".."))
        .timed_output()
        .unwrap();
    assert_eq!(CommandOutput::new(&output).success(), "");
}
