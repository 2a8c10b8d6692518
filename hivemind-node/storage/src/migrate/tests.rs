//! Converts the frozen data directories of the old version. The test binary `released` runs nodes
//! on them.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{fs, io};

use hivemind_core::control::replay::convert_log;
use hivemind_core::ids::GroupId;
use hivemind_core::keys::Keys as _;
use hivemind_core::storage::{RecoveredRaftLog, RecoveredState};
use hivemind_pki::CertificateAuthority;
use hivemind_pki::node_keys::Ed25519Keys;
use hivemind_sections::{DnsSection, HostSection, Section as _, Service, ServiceSection};
use protobuf::Message as _;
use raft::eraftpb::HardState;
use tempfile::TempDir;

use super::convert_lite_folder;
use super::data_folder::MARKER;
use super::data_folder::convert_in_steps;
use crate::{NodeKey, OpenError, Storage};

fn unpack(archive: &str, members: &[&str]) -> TempDir {
    let folder = TempDir::new().unwrap();
    let archive = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../../tests/released/96024b3")
        .join(archive);
    assert!(
        Command::new("tar")
            .arg("-xf")
            .arg(archive)
            .args(members)
            .current_dir(&folder)
            .status()
            .unwrap()
            .success()
    );
    folder
}

fn old_folder(host: &str) -> (TempDir, PathBuf) {
    let root = unpack("cluster.tar.xz", &[host]);
    let data = root.path().join(host).join("data");
    (root, data)
}

fn try_open(folder: &Path) -> Result<(RecoveredState, NodeKey), OpenError> {
    Storage::open(folder, &|| panic!("the folder has a key")).map(|(_, state, key)| (state, key))
}

fn open(folder: &Path) -> (RecoveredState, NodeKey) {
    try_open(folder).unwrap()
}

/// The content of all files that the old version reads.
fn files(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut found = BTreeMap::new();
    for entry in fs::read_dir(folder)
        .unwrap()
        .map(Result::unwrap)
        .filter(|entry| entry.file_name() != "lock")
    {
        if entry.path().is_dir() {
            found.extend(
                files(&entry.path())
                    .into_iter()
                    .map(|(path, content)| (Path::new(&entry.file_name()).join(path), content)),
            );
        } else {
            found.insert(entry.file_name().into(), fs::read(entry.path()).unwrap());
        }
    }
    found
}

/// The log of a voter as the old version wrote it.
fn old_log(host: &str) -> RecoveredRaftLog {
    let (_root, data) = old_folder(host);
    open(&data);
    for name in ["raft", "snapshots"] {
        fs::remove_dir_all(data.join(name)).unwrap();
        fs::rename(data.join("before-upgrade").join(name), data.join(name)).unwrap();
    }
    open(&data).0.raft_logs.remove(&GroupId::CONTROL).unwrap()
}

fn hard_state(log: &RecoveredRaftLog) -> HardState {
    HardState::parse_from_bytes(log.hard_state.as_ref().unwrap()).unwrap()
}

fn convert_at(log: &RecoveredRaftLog, commit: u64) -> RecoveredRaftLog {
    let hard_state = Some(
        HardState {
            commit,
            ..hard_state(log)
        }
        .write_to_bytes()
        .unwrap()
        .into(),
    );
    convert_log(
        &RecoveredRaftLog {
            hard_state,
            ..log.clone()
        },
        &Ed25519Keys::generate().unwrap(),
    )
    .unwrap()
}

#[test]
fn replaying_the_old_log_gives_the_state_in_the_snapshot_of_another_voter() {
    let mut logs = ["eu1", "eu2"].map(old_log);
    logs.sort_by_key(|log| log.snapshot.as_ref().unwrap().index);
    let [replayed, with_snapshot] = &logs;
    let [early, late] = logs
        .each_ref()
        .map(|log| log.snapshot.as_ref().unwrap().index);
    assert!(
        early < 20 && late > 1000,
        "one voter has all entries, and the other one a snapshot: {early}, {late}"
    );
    for commit in [
        late,
        hard_state(replayed)
            .commit
            .min(hard_state(with_snapshot).commit),
    ] {
        assert!(
            convert_at(replayed, commit).snapshot == convert_at(with_snapshot, commit).snapshot,
            "the states differ at {commit}"
        );
    }
}

#[test]
fn a_converted_log_keeps_its_vote_and_the_positions_of_its_entries() {
    let mut ends = Vec::new();
    for host in ["eu1", "eu2", "eu3"] {
        let old = old_log(host);
        let (_root, data) = old_folder(host);
        let new = open(&data).0.raft_logs.remove(&GroupId::CONTROL).unwrap();
        assert_eq!(hard_state(&new), hard_state(&old));
        let commit = hard_state(&old).commit;
        let snapshot = new.snapshot.as_ref().unwrap();
        let old_positions = old
            .entries
            .iter()
            .filter(|entry| entry.index >= commit)
            .map(|entry| (entry.index, entry.term));
        let positions = [(snapshot.index, snapshot.term)]
            .into_iter()
            .chain(new.entries.iter().map(|entry| (entry.index, entry.term)));
        assert_eq!(
            positions.collect::<Vec<_>>(),
            old_positions.collect::<Vec<_>>()
        );
        ends.push(old.entries.last().unwrap().index);
    }
    ends.dedup();
    assert_eq!(ends.len(), 3, "the logs differ in length");
}

#[test]
fn a_host_keeps_its_config_and_finds_the_members_that_it_knew() {
    let (_root, data) = old_folder("web1");
    let (state, key) = open(&data);
    let own = state.own_config.unwrap();
    let keys = Ed25519Keys::from_pkcs8(key.as_pkcs8()).unwrap();
    assert!(own.is_signed_by(&keys.public(), &keys));
    assert_eq!(HostSection::of(&own.config).unwrap().addresses.len(), 2);
    assert_eq!(
        ServiceSection::of(&own.config).unwrap().services,
        [Service::new("web", 8080).tag("v2")]
    );
    let types: Vec<_> = DnsSection::of(&own.config)
        .unwrap()
        .records
        .iter()
        .map(|record| record.data.type_name())
        .collect();
    assert_eq!(types, ["TXT", "A", "AAAA", "CNAME", "SRV", "PTR", "A"]);
    assert_eq!(
        fs::read_to_string(data.join("first-voters"))
            .unwrap()
            .lines()
            .next(),
        Some("127.0.0.1:6550")
    );
}

#[test]
fn the_old_ca_issues_certificates_that_it_verifies() {
    let (_root, data) = old_folder("eu1");
    open(&data);
    let ca = CertificateAuthority::load(&data.join("ca"))
        .unwrap()
        .unwrap();
    let issued = ca
        .issue(
            Ed25519Keys::generate().unwrap().into(),
            &hivemind_core::ids::NodeName::new("new").unwrap(),
        )
        .unwrap();
    assert!(issued.validity().is_some());
}

#[test]
fn a_conversion_that_is_interrupted_at_any_step_continues_and_keeps_the_original() {
    let (_root, data) = old_folder("eu3");
    let original = files(&data);
    let expected = open(&data);
    assert!(files(&data.join("before-upgrade")) == original);
    for steps in 0.. {
        let (_root, data) = old_folder("eu3");
        let mut left = 0..steps;
        let result = convert_in_steps(&data, &mut || {
            left.next()
                .map(drop)
                .ok_or(io::ErrorKind::Interrupted.into())
        });
        assert_eq!(
            crate::read_identity(&data).unwrap(),
            Some((expected.0.identity.clone(), expected.1.clone())),
            "step {steps}"
        );
        let mut unchanged = files(&data);
        unchanged.retain(|path, _| !path.starts_with("converting"));
        assert!(
            unchanged == original || unchanged[Path::new("format")].ends_with(b"format 2\n"),
            "the old version may start at step {steps}"
        );

        assert!(open(&data) == expected, "step {steps}");
        assert!(
            files(&data.join("before-upgrade")) == original,
            "step {steps}"
        );
        assert!(
            data.join(MARKER).exists()
                && data.join("ca/ca.key").exists()
                && !data.join("authority").exists()
        );
        if result.is_ok() {
            return assert!(steps > 20);
        }
    }
}

#[test]
fn a_damaged_original_is_reported_and_stays_as_it_is() {
    let (_root, data) = old_folder("eu3");
    for snapshot in fs::read_dir(data.join("snapshots")).unwrap() {
        fs::write(snapshot.unwrap().path(), "damaged").unwrap();
    }
    let before = files(&data);
    let Err(OpenError::Damaged { file, repair, .. }) = try_open(&data) else {
        panic!("the snapshot is damaged")
    };
    assert!(
        file.starts_with(data.join("snapshots")) && !repair.contains("converting"),
        "{}: {repair}",
        file.display()
    );
    assert!(files(&data) == before);
}

#[test]
fn a_new_folder_is_not_converted() {
    let folder = TempDir::new().unwrap();
    let keys = Ed25519Keys::generate().unwrap();
    drop(Storage::open(folder.path(), &|| keys.pkcs8().to_vec()).unwrap());
    open(folder.path());
    assert!(!folder.path().join(MARKER).exists());
}

#[test]
fn the_folder_of_lite_keeps_its_ca_and_addresses() {
    let root = unpack("lite.tar.xz", &["data"]);
    let data = root.path().join("data");
    let mut before = files(&data);
    // The remains of an interrupted conversion.
    fs::create_dir(data.join("ca")).unwrap();
    fs::write(data.join("ca/ca.key"), "").unwrap();
    for _ in 0..2 {
        convert_lite_folder(&data).unwrap();
    }
    let mut after = files(&data);
    let renamed = [
        ("authority/authority.key", "ca/ca.key"),
        ("authority/authority.pem", "ca/ca.pem"),
        ("ports", "addresses"),
        ("born", "bootstrapped"),
    ];
    for (old, new) in renamed {
        assert_eq!(
            before.remove(Path::new(old)).unwrap(),
            after.remove(Path::new(new)).unwrap()
        );
        assert!(!after.contains_key(Path::new(old)));
    }
    assert!(data.join(MARKER).exists());
}
