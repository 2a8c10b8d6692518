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
        "2953a822aa7060ffcd365056fbe65063f90901a7e37a6495940988a9d5fb32b5",
    ),
    (
        "f1457315",
        "59125d1e40ce5da4520b9b1e36acba3b1915fd37e76502f3e0ff3cea8fe005d4",
    ),
    (
        "f96f4a33",
        "96c71c59bdfaf4a74446d080c74104b4acc755e67a38e0dcea072d6f3dcf2c85",
    ),
    (
        "a46b41d6",
        "ee28d16489ae59d9a6f2a28a023359249f86b89285ba2ae9f3cd9687f5674f71",
    ),
    (
        "5a38b83d",
        "2f0a9aef7a44c324f5a40ae8351f5ff61865adac998ab33f59e9da971785ec25",
    ),
    (
        "733a5fb4",
        "ba015fe71b87e9ec50949094c4e79fa2d36074de25a6ad3da541ed33b7caaa1e",
    ),
    (
        "9a2cf4eb",
        "8289a49094937e36ffebf859e764f476fad3f18fed95ebf39ff61de4631e3e72",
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
