//! Data of a newer version is refused by name, and stays as it is.

use std::fs;
use std::path::Path;

use hivemind_core::keys::hash;

use crate::release::{Machine, Release};
use crate::since_f1457315::MINUTE;

/// The tests change bytes at the positions that the files of this release have.
const RELEASE: Release = Release("f1457315");
/// A version that no binary will have soon.
const NEWER: u8 = 99;
/// Positions in a file with a checksum.
const VERSION: usize = 8;
const CHECKSUM: usize = 20;
const BODY: usize = 52;

/// Changes a file that has a checksum, and corrects the checksum.
fn edit(file: &Path, change: impl FnOnce(&mut Vec<u8>)) {
    let mut bytes = fs::read(file).unwrap();
    change(&mut bytes);
    let checksum = hash(&[&bytes[..CHECKSUM], &bytes[BODY..]]);
    bytes[CHECKSUM..BODY].copy_from_slice(&checksum.0);
    fs::write(file, bytes).unwrap();
}

/// The names, permissions, times and contents of all files in a directory.
fn listing(machine: &Machine, folder: &str) -> String {
    machine
        .run(&format!(
            "find {folder} -printf '%p %m %C@\\n' | sort; find {folder} -type f | sort | xargs sha256sum"
        ))
        .success()
}

fn assert_refused(machine: &Machine, script: &str, folder: &str, file: &str) {
    let before = listing(machine, folder);
    // A daemon that accepts the directory would not end.
    let output = machine.run(&format!("timeout 60 {script}"));
    let text = format!("{}{}", output.stdout, output.stderr);
    assert!(
        output.status == 1 && text.contains("newer version") && text.contains(file),
        "{script}, {file}: {output:?}"
    );
    assert!(
        ["damaged", "rm -", "delete"]
            .iter()
            .all(|word| !text.contains(word)),
        "{script}, {file}: {text}"
    );
    assert_eq!(listing(machine, folder), before, "{script}, {file}");
}

fn assert_all_programs_refuse(machine: &Machine, file: &str) {
    // An interrupted setup is deleted otherwise, and an accepted directory gets a lock file and
    // other permissions.
    machine
        .run("touch eu1/data/unfinished; rm -f eu1/data/lock; chmod 750 eu1/data")
        .success();
    let restore = "on eu1 restore cluster.backup --name eu1 --key-file recovery-key --passphrase-file passphrase --yes";
    for script in [
        "daemon eu1",
        "on eu1 doctor",
        "on eu1 init --name eu1",
        "on eu1 join --token-file log.token",
        restore,
    ] {
        assert_refused(machine, script, "eu1/data", file);
    }
}

fn snapshot(machine: &Machine, folder: &str) -> String {
    machine
        .run(&format!("ls eu1/data/{folder}/*.snapshot | tail -n 1"))
        .success()
        .trim()
        .to_owned()
}

#[test]
fn no_program_touches_a_folder_with_a_newer_format() {
    let machine = RELEASE.unpack(MINUTE);
    for text in [
        "hivemind data folder, format 99\n",
        "hivemind data folder, format 99\nwith another line\n",
    ] {
        fs::write(machine.path("eu1/data/format"), text).unwrap();
        assert_all_programs_refuse(&machine, "format 99");
    }
}

#[test]
fn no_program_touches_a_folder_with_a_newer_file() {
    let machine = RELEASE.unpack(MINUTE);
    let snapshots = ["snapshots", "groups/snapshots-1", "groups/snapshots-1?*"]
        .map(|folder| snapshot(&machine, folder));
    for file in ["eu1/data/identity", "eu1/data/own"]
        .into_iter()
        .chain(snapshots.iter().map(String::as_str))
    {
        let original = fs::read(machine.path(file)).unwrap();
        edit(&machine.path(file), |bytes| bytes[VERSION] = NEWER);
        assert_all_programs_refuse(&machine, file);
        fs::write(machine.path(file), original).unwrap();
    }
    // The release has no set-aside replicas.
    let copy = "eu1/data/set-aside/1";
    machine
        .run(&format!("install -D eu1/data/own {copy}"))
        .success();
    edit(&machine.path(copy), |bytes| {
        bytes[..=VERSION].copy_from_slice(&[&b"hm:aside"[..], &[NEWER]].concat())
    });
    assert_all_programs_refuse(&machine, copy);
}

#[test]
fn no_program_touches_a_folder_with_a_newer_state_in_a_snapshot() {
    let machine = RELEASE.unpack(MINUTE);
    for file in ["snapshots", "groups/snapshots-1", "groups/snapshots-1?*"]
        .map(|folder| snapshot(&machine, folder))
    {
        let original = fs::read(machine.path(&file)).unwrap();
        edit(&machine.path(&file), |bytes| {
            // The cluster, the member, the index and the term precede the state, and so do three
            // bytes of protobuf.
            let (_, header) =
                hivemind_core::wire::codec::decode_prefix::<(u64, u64, u64, u64), 64>(
                    &bytes[BODY..],
                )
                .unwrap();
            bytes[BODY + header + 3] = NEWER;
        });
        assert_all_programs_refuse(&machine, &file);
        fs::write(machine.path(&file), original).unwrap();
    }
}

#[test]
fn a_newer_backup_is_refused_before_anything_is_created() {
    let machine = RELEASE.unpack(MINUTE);
    let path = machine.path("cluster.backup");
    let restore =
        "on eu2 restore cluster.backup --name eu2 --data-dir eu2/data --without-key --yes";
    let original = fs::read(&path).unwrap();
    // The states in the backup are at its end. That of the control plane is the first, and each
    // begins with its version.
    type Header = (
        u64,
        String,
        Vec<Vec<u8>>,
        Option<([u8; 32], u32, Vec<u8>)>,
        Vec<(u32, u64)>,
    );
    let (header, length) =
        hivemind_core::wire::codec::decode_prefix::<Header, 65536>(&original[BODY..]).unwrap();
    let starts = header.4.iter().scan(BODY + length, |next, (_, size)| {
        Some(std::mem::replace(next, *next + *size as usize))
    });
    for position in std::iter::once(VERSION).chain(starts) {
        fs::write(&path, &original).unwrap();
        edit(&path, |bytes| bytes[position] = NEWER);
        assert_refused(&machine, restore, ".", "cluster.backup");
    }
}

#[test]
fn a_node_runs_without_newer_caches_and_journals_and_leaves_them_as_they_are() {
    let mut machine = RELEASE.unpack(MINUTE);
    let files = [
        ("web1/data/cache", 7, b'9'),
        ("web1/data/copies", 7, b'9'),
        ("web1/data/commands/journal", 0, NEWER),
    ];
    let newer = files.map(|(file, position, version)| {
        let mut bytes = fs::read(machine.path(file)).unwrap();
        bytes[position] = version;
        fs::write(machine.path(file), &bytes).unwrap();
        bytes
    });
    machine.start("eu1");
    machine.start("web1");
    machine.poll("on web1 kv get log/once", &"once".into());
    let problems =
        "api web1 /api/v1/problems | jq '[.problems[].message | select(test(\"newer version\"))]";
    machine.poll(
        &format!(
            "{problems} | [any(test(\"cache\")), any(test(\"journal\")), any(test(\"delete\"))]'"
        ),
        &[true, true, false].into(),
    );
    assert_eq!(
        files.map(|(file, ..)| fs::read(machine.path(file)).unwrap()),
        newer
    );
}
