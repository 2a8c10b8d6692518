//! Tests with damaged or missing files.

use std::fs;
use std::path::{Path, PathBuf};

use hivemind_core::LogLoss;
use hivemind_core::ids::GroupId;
use hivemind_core::storage::{RaftSnapshot, RaftWrite, Write};

use super::{
    append, compact, create_voter, entries, identity, log, open, open_error, reopen, snapshot,
    store,
};
use crate::raft_log::scramble::scramble;
use crate::snapshot_files::parity::{BLOCK, Parity};
use crate::snapshot_files::parity_path;
use crate::stopped_folder::StoppedFolder;
use crate::{OpenError, WriteError, damaged_files_problem};

fn snapshot_file(dir: &Path, index: u64) -> PathBuf {
    dir.join(format!("snapshots/{index:020}-{:020}.snapshot", 1))
}

fn flip(file: &Path, offset: usize) {
    let mut content = fs::read(file).unwrap();
    content[offset] ^= 0x10;
    fs::write(file, content).unwrap();
}

fn damage_with_parity(snapshot: &Path) {
    flip(snapshot, 60);
    flip(&parity_path(snapshot), 60);
}

/// Creates a voter and damages a record that is not the last one, so that the damage cannot be a
/// torn write.
fn voter_with_damaged_log(dir: &Path) {
    let mut storage = create_voter(dir);
    let file = dir.join("raft/0000000000000001.raftlog");
    storage.write(&[append(11..=12, 1)]).unwrap();
    drop(storage);
    flip(&file, fs::metadata(&file).unwrap().len() as usize / 2);
}

fn assert_damaged(dir: &Path, part: &str) {
    match open_error(dir) {
        OpenError::Damaged { file, repair, .. } => {
            assert!(
                file.to_string_lossy().contains(part),
                "the error names {}",
                file.display()
            );
            assert!(
                repair.starts_with("mv ") || repair.contains(" -exec mv "),
                "{repair}"
            );
        }
        other => panic!("{other}"),
    }
}

/// Opens a directory twice, expects that the control plane has no log, and returns the only
/// directory with damaged files.
fn assert_set_aside(dir: &Path, names: &[&str]) -> PathBuf {
    for _ in 0..2 {
        let recovered = reopen(dir).1;
        assert!(
            recovered.identity.unwrap().was_voter()
                && !recovered.raft_logs.contains_key(&GroupId::CONTROL)
        );
    }
    let [folder] = &damaged_folders(dir)[..] else {
        panic!("{:?}", damaged_folders(dir))
    };
    assert!(
        names
            .iter()
            .all(|name| folder.join(name).is_dir() && !dir.join(name).exists()),
        "{names:?}"
    );
    assert!(
        damaged_files_problem(dir)
            .unwrap()
            .contains(folder.to_str().unwrap())
    );
    folder.clone()
}

/// The groups that have evidence of lost entries.
fn groups_with_loss(dir: &Path) -> Vec<u32> {
    reopen(dir)
        .1
        .raft_logs
        .iter()
        .filter(|(_, log)| LogLoss::of_log(log).is_some())
        .map(|(group, _)| group.0)
        .collect()
}

fn damaged_folders(dir: &Path) -> Vec<PathBuf> {
    fs::read_dir(dir.join("damaged"))
        .into_iter()
        .flatten()
        .map(|entry| entry.unwrap().path())
        .collect()
}

/// Creates a voter that also has the groups 1 and 2, each with a snapshot and the entries after it.
fn create_voter_of_groups(dir: &Path) {
    let mut storage = create_voter(dir);
    for group in [GroupId(1), GroupId(2)] {
        let append = RaftWrite::Append {
            hard_state: Some(super::hard_state(1, 5)),
            entries: entries(2..=5, 1),
        };
        storage
            .write(
                &[RaftWrite::Snapshot(snapshot(1, 1)), append]
                    .map(|write| Write::Raft { group, write }),
            )
            .unwrap();
    }
}

fn recovered_groups(dir: &Path) -> Vec<u32> {
    reopen(dir)
        .1
        .raft_logs
        .keys()
        .map(|group| group.0)
        .collect()
}

fn snapshot_of_group(dir: &Path, group: u32) -> PathBuf {
    dir.join(format!(
        "groups/snapshots-{}/{:020}-{:020}.snapshot",
        GroupId(group),
        1,
        1
    ))
}

#[test]
fn every_damaged_byte_of_the_identity_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    drop(create_voter(dir.path()));
    let file = dir.path().join("identity");
    for offset in 0..fs::metadata(&file).unwrap().len() as usize {
        flip(&file, offset);
        assert_damaged(dir.path(), "identity");
        flip(&file, offset);
    }
    reopen(dir.path());
}

#[test]
fn a_truncated_or_missing_identity_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    drop(create_voter(dir.path()));
    let file = dir.path().join("identity");
    let content = fs::read(&file).unwrap();
    for length in [0, 10, content.len() - 1] {
        fs::write(&file, &content[..length]).unwrap();
        assert_damaged(dir.path(), "identity");
    }
    fs::remove_file(&file).unwrap();
    assert_damaged(dir.path(), "identity");
}

#[test]
fn a_bad_block_in_the_only_snapshot_costs_nothing() {
    let faults: [fn(&mut Vec<u8>); 5] = [
        |content| content[8] ^= 2,
        |content| content[..BLOCK].fill(0),
        |content| content.copy_within(..BLOCK, 17 * BLOCK),
        |content| content.truncate(19 * BLOCK),
        |content| content.resize(21 * BLOCK, 0),
    ];
    let dir = tempfile::tempdir().unwrap();
    let state = RaftSnapshot {
        bytes: scramble(1, &vec![0; 20 * BLOCK]).into(),
        ..snapshot(8, 1)
    };
    create_voter(dir.path())
        .write(&[store(state.clone()), compact(9)])
        .unwrap();
    let file = snapshot_file(dir.path(), 8);
    let intact = fs::read(&file).unwrap();
    for fault in faults {
        let mut damaged = intact.clone();
        fault(&mut damaged);
        fs::write(&file, &damaged).unwrap();

        let mut folder = StoppedFolder::lock(dir.path()).unwrap();
        folder.read().unwrap();
        assert!(folder.logs[0].log.snapshot.as_ref() == Some(&state));
        assert!(
            fs::read(&file).unwrap() == damaged,
            "a backup changes nothing"
        );
        drop(folder);

        assert!(
            reopen(dir.path()).1.raft_logs[&GroupId::CONTROL]
                .snapshot
                .as_ref()
                == Some(&state)
        );
        assert!(fs::read(&file).unwrap() == intact);
        assert_eq!(damaged_files_problem(dir.path()), None);
    }
}

#[test]
fn a_check_finds_a_damaged_parity_and_a_start_replaces_a_damaged_or_missing_one() {
    let dir = tempfile::tempdir().unwrap();
    let storage = create_voter(dir.path());
    let parity = parity_path(&snapshot_file(dir.path(), 1));
    let intact = fs::read(&parity).unwrap();
    fs::write(&parity, Parity::of(b"another", b"file").encode()).unwrap();
    assert_eq!(
        storage.log_checks()[0].damaged_groups(),
        [GroupId::CONTROL].into()
    );
    drop(storage);
    reopen(dir.path());
    assert_eq!(fs::read(&parity).unwrap(), intact);

    let without_snapshot = parity_path(&snapshot_file(dir.path(), 5));
    fs::rename(&parity, &without_snapshot).unwrap();
    reopen(dir.path());
    assert_eq!(fs::read(&parity).unwrap(), intact);
    assert!(!without_snapshot.exists());
}

#[test]
fn the_previous_snapshot_replaces_a_damaged_one_if_the_log_has_the_entries_between() {
    let dir = tempfile::tempdir().unwrap();
    let mut storage = create_voter(dir.path());
    storage.write(&[store(snapshot(8, 1))]).unwrap();
    drop(storage);
    damage_with_parity(&snapshot_file(dir.path(), 8));
    let (mut storage, recovered) = reopen(dir.path());
    let log = recovered.raft_logs.get(&GroupId::CONTROL).cloned().unwrap();
    assert_eq!(
        (log.snapshot, log.entries),
        (Some(snapshot(1, 1)), entries(2..=10, 1))
    );
    storage.write(&[store(snapshot(9, 1)), compact(9)]).unwrap();
    drop(storage);
    assert_eq!(
        reopen(dir.path())
            .1
            .raft_logs
            .remove(&GroupId::CONTROL)
            .unwrap()
            .snapshot,
        Some(snapshot(9, 1))
    );
}

#[test]
fn a_damaged_snapshot_is_set_aside_with_the_log_if_the_entries_before_it_were_compacted() {
    let dir = tempfile::tempdir().unwrap();
    let mut storage = create_voter(dir.path());
    storage.write(&[store(snapshot(8, 1)), compact(9)]).unwrap();
    drop(storage);
    damage_with_parity(&snapshot_file(dir.path(), 8));
    assert_set_aside(dir.path(), &["raft", "snapshots"]);
}

#[test]
fn a_log_without_its_snapshot_is_set_aside() {
    let dir = tempfile::tempdir().unwrap();
    drop(create_voter(dir.path()));
    fs::remove_file(snapshot_file(dir.path(), 1)).unwrap();
    assert_set_aside(dir.path(), &["raft", "snapshots"]);
}

#[test]
fn a_log_with_a_damaged_record_is_set_aside_unchanged() {
    let dir = tempfile::tempdir().unwrap();
    voter_with_damaged_log(dir.path());
    let content = |folder: &Path| fs::read(folder.join("raft/0000000000000001.raftlog")).unwrap();
    let before = content(dir.path());
    assert_eq!(groups_with_loss(dir.path()), [0]);
    assert_eq!(content(&damaged_folders(dir.path())[0]), before);
    voter_with_damaged_log(dir.path());
    reopen(dir.path());
    assert_eq!(
        damaged_folders(dir.path()).len(),
        2,
        "later damage does not replace it"
    );
}

#[test]
fn a_damaged_log_of_other_groups_is_set_aside_without_that_of_the_control_plane() {
    let dir = tempfile::tempdir().unwrap();
    create_voter_of_groups(dir.path());
    let file = dir.path().join("groups/raft/0000000000000001.raftlog");
    flip(&file, fs::metadata(&file).unwrap().len() as usize - 50);
    assert_eq!(
        (recovered_groups(dir.path()), groups_with_loss(dir.path())),
        (vec![0, 1, 2], vec![2])
    );
    let mut storage = reopen(dir.path()).0;
    assert_eq!(storage.groups_error(), None);
    storage
        .write(&[Write::DropRaftLogs {
            keeps_regions: false,
        }])
        .unwrap();
    assert!(
        snapshot_of_group(&damaged_folders(dir.path())[0], 1).exists(),
        "a new id does not delete it"
    );
}

#[test]
fn a_damaged_snapshot_of_a_region_costs_only_that_region() {
    let dir = tempfile::tempdir().unwrap();
    create_voter_of_groups(dir.path());
    damage_with_parity(&snapshot_of_group(dir.path(), 1));
    for _ in 0..2 {
        assert_eq!(
            (
                recovered_groups(dir.path()),
                damaged_folders(dir.path()).len()
            ),
            (vec![0, 2], 1)
        );
    }
}

#[test]
fn files_that_cannot_be_read_are_not_damaged() {
    let dir = tempfile::tempdir().unwrap();
    create_voter_of_groups(dir.path());
    let log = dir.path().join("groups/raft");
    for path in [
        snapshot_of_group(dir.path(), 1),
        log.join("0000000000000001.raftlog"),
        log,
        snapshot_file(dir.path(), 1),
    ] {
        // Every access to a link to itself fails, also for root.
        let kept = dir.path().join("kept");
        fs::rename(&path, &kept).unwrap();
        std::os::unix::fs::symlink(&path, &path).unwrap();
        match open(dir.path()) {
            Ok((storage, ..)) => assert!(storage.groups_error().is_some(), "{}", path.display()),
            Err(error) => assert!(
                matches!(error, OpenError::Io { .. }) && path == snapshot_file(dir.path(), 1),
                "{error}"
            ),
        }
        fs::remove_file(&path).unwrap();
        fs::rename(&kept, &path).unwrap();
        assert_eq!(
            (
                recovered_groups(dir.path()),
                damaged_files_problem(dir.path())
            ),
            (vec![0, 1, 2], None)
        );
    }
}

#[test]
fn a_log_without_its_newest_file_is_set_aside() {
    let dir = tempfile::tempdir().unwrap();
    let mut storage = create_voter(dir.path());
    let second = dir.path().join("raft/0000000000000002.raftlog");
    let mut next = 11;
    while !second.exists() {
        let mut large = entries(next..=next, 1);
        large[0].bytes = vec![7; 1 << 20].into();
        storage
            .write(&[log(RaftWrite::Append {
                hard_state: None,
                entries: large,
            })])
            .unwrap();
        next += 1;
    }
    storage.write(&[append(next..=next, 1)]).unwrap();
    drop(storage);
    assert!(
        reopen(dir.path())
            .1
            .raft_logs
            .contains_key(&GroupId::CONTROL)
    );
    fs::remove_file(second).unwrap();
    assert_eq!(
        (
            groups_with_loss(dir.path()),
            damaged_folders(dir.path()).len()
        ),
        (vec![0], 1)
    );
    let loss = LogLoss::of_log(&reopen(dir.path()).1.raft_logs[&GroupId::CONTROL]).unwrap();
    assert_eq!(
        loss.end, None,
        "the file may have had more than the receipt says"
    );
}

#[test]
fn a_log_without_its_last_committed_entry_is_set_aside() {
    let dir = tempfile::tempdir().unwrap();
    let (mut storage, _) = reopen(dir.path());
    let ahead = log(RaftWrite::Append {
        hard_state: Some(super::hard_state(1, 50)),
        entries: entries(2..=10, 1),
    });
    storage
        .write(&[Write::Identity(identity(3)), store(snapshot(1, 1)), ahead])
        .unwrap();
    drop(storage);
    assert_set_aside(dir.path(), &["raft", "snapshots"]);
}

#[test]
fn the_log_of_another_member_is_ignored_and_then_replaced() {
    let dir = tempfile::tempdir().unwrap();
    let other = tempfile::tempdir().unwrap();
    drop(create_voter(dir.path()));
    let (mut storage, _) = reopen(other.path());
    storage.write(&[Write::Identity(identity(4))]).unwrap();
    drop(storage);
    fs::rename(dir.path().join("raft"), other.path().join("raft")).unwrap();
    let (mut storage, recovered) = reopen(other.path());
    assert!(recovered.raft_logs.is_empty());
    assert!(recovered.identity.unwrap().was_voter());
    storage
        .write(&[store(snapshot(20, 2)), append(21..=22, 2)])
        .unwrap();
    drop(storage);
    let log = reopen(other.path())
        .1
        .raft_logs
        .remove(&GroupId::CONTROL)
        .unwrap();
    assert_eq!(
        (log.snapshot, log.entries),
        (Some(snapshot(20, 2)), entries(21..=22, 2))
    );
}

#[test]
fn a_voter_without_its_log_still_knows_that_it_was_a_voter() {
    let dir = tempfile::tempdir().unwrap();
    drop(create_voter(dir.path()));
    fs::remove_dir_all(dir.path().join("raft")).unwrap();
    assert_set_aside(dir.path(), &["snapshots"]);
}

#[test]
fn temporary_files_of_interrupted_writes_are_ignored() {
    let dir = tempfile::tempdir().unwrap();
    drop(create_voter(dir.path()));
    for name in [
        "format.tmp",
        "identity.tmp",
        "own.tmp",
        "snapshots/00000000000000000099-00000000000000000001.snapshot.tmp",
    ] {
        fs::write(dir.path().join(name), b"half of").unwrap();
    }
    let (_, recovered) = reopen(dir.path());
    let log = recovered.raft_logs.get(&GroupId::CONTROL).cloned().unwrap();
    assert_eq!(
        (recovered.identity, recovered.own_config),
        (Some(identity(3)), None)
    );
    assert_eq!(
        (log.snapshot, log.entries),
        (Some(snapshot(1, 1)), entries(2..=10, 1))
    );
}

#[test]
fn a_crash_after_a_snapshot_was_written_and_before_the_log_was_updated_loses_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let later = tempfile::tempdir().unwrap();
    drop(create_voter(dir.path()));
    let (mut storage, _) = reopen(later.path());
    // The snapshot came from another voter, so the log before it is obsolete.
    storage
        .write(&[Write::Identity(identity(3)), store(snapshot(50, 1))])
        .unwrap();
    drop(storage);
    fs::copy(
        snapshot_file(later.path(), 50),
        snapshot_file(dir.path(), 50),
    )
    .unwrap();
    for _ in 0..2 {
        let log = reopen(dir.path())
            .1
            .raft_logs
            .remove(&GroupId::CONTROL)
            .unwrap();
        assert_eq!((log.snapshot, log.entries), (Some(snapshot(50, 1)), vec![]));
    }
}

#[test]
fn a_full_disk_has_an_error_of_its_own() {
    // Every write to /dev/full fails because of a full disk.
    let full = std::path::Path::new("/dev/full");
    assert!(matches!(
        WriteError::io(full, fs::write(full, b"x").unwrap_err()),
        WriteError::DiskFull { .. }
    ));
}

#[test]
fn after_a_failed_write_the_old_file_stays_and_later_writes_are_refused() {
    let dir = tempfile::tempdir().unwrap();
    let mut storage = create_voter(dir.path());
    fs::create_dir(dir.path().join("identity.tmp")).unwrap();
    let next = || Write::Identity(identity(4));
    assert!(matches!(
        storage.write(&[next()]),
        Err(WriteError::Io { .. })
    ));
    fs::remove_dir(dir.path().join("identity.tmp")).unwrap();
    assert!(matches!(
        storage.write(&[next()]),
        Err(WriteError::AlreadyFailed)
    ));
    drop(storage);
    assert_eq!(reopen(dir.path()).1.identity, Some(identity(3)));
}

#[test]
fn invalid_writes_are_refused_and_not_applied() {
    let invalid_writes = [
        append(15..=16, 1),
        append(0..=3, 1),
        compact(9),
        store(snapshot(0, 1)),
    ];
    for write in invalid_writes {
        let dir = tempfile::tempdir().unwrap();
        let mut storage = create_voter(dir.path());
        storage.write(&[store(snapshot(3, 1)), compact(3)]).unwrap();
        assert!(
            matches!(
                storage.write(std::slice::from_ref(&write)),
                Err(WriteError::InvalidWrite { .. })
            ),
            "{write:?}"
        );
        assert!(matches!(storage.write(&[]), Err(WriteError::AlreadyFailed)));
        drop(storage);
        assert_eq!(
            reopen(dir.path())
                .1
                .raft_logs
                .remove(&GroupId::CONTROL)
                .unwrap()
                .entries,
            entries(3..=10, 1)
        );
    }
    let dir = tempfile::tempdir().unwrap();
    assert!(matches!(
        open(dir.path()).unwrap().0.write(&[append(1..=1, 1)]),
        Err(WriteError::InvalidWrite { .. })
    ));
}
