//! Tests with damaged or missing files.

use std::fs;
use std::path::{Path, PathBuf};

use hivemind_core::ids::GroupId;
use hivemind_core::storage::{RaftWrite, Write};

use super::{append, compact, create_voter, entries, identity, log, open, open_error, reopen, snapshot, store};
use crate::storage::{OpenError, WriteError};

fn snapshot_file(dir: &Path, index: u64) -> PathBuf {
    dir.join(format!("snapshots/{index:020}-{:020}.snapshot", 1))
}

fn flip(file: &Path, offset: usize) {
    let mut content = fs::read(file).unwrap();
    content[offset] ^= 0x10;
    fs::write(file, content).unwrap();
}

/// Creates a voter and damages a record that is not the last one, so that the damage cannot be a torn write.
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
            assert!(file.to_string_lossy().contains(part), "the error names {}", file.display());
            assert!(repair.starts_with("rm -r"), "{repair}");
        }
        other => panic!("{other}"),
    }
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
fn the_previous_snapshot_replaces_a_damaged_one_if_the_log_has_the_entries_between() {
    let dir = tempfile::tempdir().unwrap();
    let mut storage = create_voter(dir.path());
    storage.write(&[store(snapshot(8, 1))]).unwrap();
    drop(storage);
    flip(&snapshot_file(dir.path(), 8), 60);
    let (mut storage, recovered) = reopen(dir.path());
    let log = recovered.raft_logs.get(&GroupId::CONTROL).cloned().unwrap();
    assert_eq!((log.snapshot, log.entries), (Some(snapshot(1, 1)), entries(2..=10, 1)));
    storage.write(&[store(snapshot(9, 1)), compact(9)]).unwrap();
    drop(storage);
    assert_eq!(reopen(dir.path()).1.raft_logs.remove(&GroupId::CONTROL).unwrap().snapshot, Some(snapshot(9, 1)));
}

#[test]
fn a_damaged_snapshot_is_an_error_if_the_entries_before_it_were_compacted() {
    let dir = tempfile::tempdir().unwrap();
    let mut storage = create_voter(dir.path());
    storage.write(&[store(snapshot(8, 1)), compact(9)]).unwrap();
    drop(storage);
    flip(&snapshot_file(dir.path(), 8), 60);
    assert_damaged(dir.path(), "snapshots");
}

#[test]
fn a_missing_snapshot_is_an_error() {
    let dir = tempfile::tempdir().unwrap();
    drop(create_voter(dir.path()));
    fs::remove_file(snapshot_file(dir.path(), 1)).unwrap();
    assert_damaged(dir.path(), "snapshots");
}

#[test]
fn a_damaged_record_before_valid_ones_is_an_error() {
    let dir = tempfile::tempdir().unwrap();
    voter_with_damaged_log(dir.path());
    assert_damaged(dir.path(), "raft");
}

#[test]
fn a_damaged_log_of_other_groups_stops_only_these_groups() {
    let dir = tempfile::tempdir().unwrap();
    let mut storage = create_voter(dir.path());
    let in_group = |range| {
        let write = RaftWrite::Append { hard_state: Some(super::hard_state(1, 1)), entries: entries(range, 1) };
        Write::Raft { group: GroupId(1), write }
    };
    storage.write(&[in_group(1..=5)]).unwrap();
    storage.write(&[in_group(6..=9)]).unwrap();
    drop(storage);
    let file = dir.path().join("groups/raft/0000000000000001.raftlog");
    flip(&file, fs::metadata(&file).unwrap().len() as usize / 2);

    let (mut storage, recovered) = reopen(dir.path());
    assert_eq!(recovered.raft_logs.keys().collect::<Vec<_>>(), [&GroupId::CONTROL]);
    assert!(storage.write(&[in_group(10..=10), append(11..=11, 1)]).unwrap().groups_error.is_some());
    storage.write(&[Write::DropRaftLogs { keeps_regions: false }]).unwrap();
    assert_eq!(storage.write(&[in_group(1..=1)]).unwrap().groups_error, None, "after it joined again, the node starts new logs");
    drop(storage);
    assert_eq!(reopen(dir.path()).1.raft_logs[&GroupId(1)].entries, entries(1..=1, 1));
}

#[test]
fn the_suggested_repair_command_removes_only_the_raft_data() {
    let dir = tempfile::tempdir().unwrap();
    voter_with_damaged_log(dir.path());
    let OpenError::Damaged { repair, .. } = open_error(dir.path()) else { panic!("it is damaged") };
    let paths: Vec<&str> = repair.split('\'').skip(1).step_by(2).take(2).collect();
    assert_eq!(paths, [dir.path().join("raft").to_string_lossy(), dir.path().join("snapshots").to_string_lossy()]);
    paths.iter().for_each(|path| fs::remove_dir_all(path).unwrap());
    let (_, recovered) = reopen(dir.path());
    assert!(recovered.identity.unwrap().was_voter());
    assert!(recovered.raft_logs.is_empty());
}

#[test]
fn a_log_without_its_last_committed_entry_is_an_error() {
    let dir = tempfile::tempdir().unwrap();
    let (mut storage, _) = reopen(dir.path());
    let ahead = log(RaftWrite::Append { hard_state: Some(super::hard_state(1, 50)), entries: entries(2..=10, 1) });
    storage.write(&[Write::Identity(identity(3)), store(snapshot(1, 1)), ahead]).unwrap();
    drop(storage);
    assert_damaged(dir.path(), "raft");
}

#[test]
fn the_log_of_another_member_is_ignored_and_then_replaced() {
    let (dir, other) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    drop(create_voter(dir.path()));
    let (mut storage, _) = reopen(other.path());
    storage.write(&[Write::Identity(identity(4))]).unwrap();
    drop(storage);
    fs::rename(dir.path().join("raft"), other.path().join("raft")).unwrap();
    let (mut storage, recovered) = reopen(other.path());
    assert!(recovered.raft_logs.is_empty());
    assert!(recovered.identity.unwrap().was_voter());
    storage.write(&[store(snapshot(20, 2)), append(21..=22, 2)]).unwrap();
    drop(storage);
    let log = reopen(other.path()).1.raft_logs.remove(&GroupId::CONTROL).unwrap();
    assert_eq!((log.snapshot, log.entries), (Some(snapshot(20, 2)), entries(21..=22, 2)));
}

#[test]
fn a_voter_without_its_log_still_knows_that_it_was_a_voter() {
    let dir = tempfile::tempdir().unwrap();
    drop(create_voter(dir.path()));
    fs::remove_dir_all(dir.path().join("raft")).unwrap();
    let (_, recovered) = reopen(dir.path());
    assert!(recovered.raft_logs.is_empty());
    assert!(recovered.identity.unwrap().was_voter());
}

#[test]
fn temporary_files_of_interrupted_writes_are_ignored() {
    let dir = tempfile::tempdir().unwrap();
    drop(create_voter(dir.path()));
    for name in ["format.tmp", "identity.tmp", "own.tmp", "snapshots/00000000000000000099-00000000000000000001.snapshot.tmp"] {
        fs::write(dir.path().join(name), b"half of").unwrap();
    }
    let (_, recovered) = reopen(dir.path());
    let log = recovered.raft_logs.get(&GroupId::CONTROL).cloned().unwrap();
    assert_eq!((recovered.identity, recovered.own_config), (Some(identity(3)), None));
    assert_eq!((log.snapshot, log.entries), (Some(snapshot(1, 1)), entries(2..=10, 1)));
}

#[test]
fn a_crash_after_a_snapshot_was_written_and_before_the_log_was_updated_loses_nothing() {
    let (dir, later) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    drop(create_voter(dir.path()));
    let (mut storage, _) = reopen(later.path());
    // The snapshot came from another voter, so the log before it is obsolete.
    storage.write(&[Write::Identity(identity(3)), store(snapshot(50, 1))]).unwrap();
    drop(storage);
    fs::copy(snapshot_file(later.path(), 50), snapshot_file(dir.path(), 50)).unwrap();
    for _ in 0..2 {
        let log = reopen(dir.path()).1.raft_logs.remove(&GroupId::CONTROL).unwrap();
        assert_eq!((log.snapshot, log.entries), (Some(snapshot(50, 1)), vec![]));
    }
}

#[test]
fn a_full_disk_has_an_error_of_its_own() {
    // Every write to /dev/full fails because of a full disk.
    let full = std::path::Path::new("/dev/full");
    assert!(matches!(WriteError::io(full, fs::write(full, b"x").unwrap_err()), WriteError::DiskFull { .. }));
}

#[test]
fn after_a_failed_write_the_old_file_stays_and_later_writes_are_refused() {
    let dir = tempfile::tempdir().unwrap();
    let mut storage = create_voter(dir.path());
    fs::create_dir(dir.path().join("identity.tmp")).unwrap();
    let next = || Write::Identity(identity(4));
    assert!(matches!(storage.write(&[next()]), Err(WriteError::Io { .. })));
    fs::remove_dir(dir.path().join("identity.tmp")).unwrap();
    assert!(matches!(storage.write(&[next()]), Err(WriteError::AlreadyFailed)));
    drop(storage);
    assert_eq!(reopen(dir.path()).1.identity, Some(identity(3)));
}

#[test]
fn invalid_writes_are_refused_and_not_applied() {
    let invalid_writes = [append(15..=16, 1), append(0..=3, 1), compact(9), store(snapshot(0, 1))];
    for write in invalid_writes {
        let dir = tempfile::tempdir().unwrap();
        let mut storage = create_voter(dir.path());
        storage.write(&[store(snapshot(3, 1)), compact(3)]).unwrap();
        assert!(matches!(storage.write(std::slice::from_ref(&write)), Err(WriteError::InvalidWrite { .. })), "{write:?}");
        assert!(matches!(storage.write(&[]), Err(WriteError::AlreadyFailed)));
        drop(storage);
        assert_eq!(reopen(dir.path()).1.raft_logs.remove(&GroupId::CONTROL).unwrap().entries, entries(3..=10, 1));
    }
    let dir = tempfile::tempdir().unwrap();
    assert!(matches!(open(dir.path()).unwrap().0.write(&[append(1..=1, 1)]), Err(WriteError::InvalidWrite { .. })));
}
