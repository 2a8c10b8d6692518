//! `hivemind backup --data-dir` reads the data directories of all releases.

use std::time::Duration;

use serde_json::Value;

use crate::release::{Release, tests_folder};

#[test]
fn a_read_only_folder_of_each_release_gives_a_whole_backup() {
    for release in std::fs::read_dir(tests_folder().join("released")).unwrap() {
        let commit = release.unwrap().file_name().into_string().unwrap().leak();
        if commit == "README.md" {
            continue;
        }
        let machine = Release(commit).unpack(Duration::ZERO);
        machine
            .run("mount --bind -o ro eu1/data eu1/data")
            .success();
        let saved: Value = machine
            .run("hivemind backup saved --data-dir eu1/data --json")
            .json();
        assert_eq!(saved["warnings"], Value::Null);
        machine.run("hivemind backup verify saved").success();
    }
}
