//! The logs of regions: removed entries leave the disk, and a failure passes.

use std::fs;
use std::path::Path;
use std::time::Duration;

use hivemind_core::LogLoss;
use hivemind_core::ids::GroupId;
use hivemind_core::storage::{RaftEntry, RaftSnapshot, RaftWrite, Write};

use super::{create_voter, entries, hard_state, reopen, snapshot};
use crate::Storage;
use crate::raft_log::scramble::scramble;

const FIRST: GroupId = GroupId(1);
const SECOND: GroupId = GroupId(2);
const SECRET: &[u8] = b"a deleted secret";

fn write(storage: &mut Storage, group: GroupId, writes: impl IntoIterator<Item = RaftWrite>) {
    let writes: Vec<Write> = writes
        .into_iter()
        .map(|write| Write::Raft { group, write })
        .collect();
    assert_eq!(storage.write(&writes).unwrap().groups_error, None);
}

fn append(entries: Vec<RaftEntry>) -> RaftWrite {
    RaftWrite::Append {
        hard_state: Some(hard_state(1, 1)),
        entries,
    }
}

fn compact_all(index: u64) -> Vec<RaftWrite> {
    vec![
        RaftWrite::Snapshot(snapshot(index, 1)),
        RaftWrite::Compact { below: index + 1 },
    ]
}

/// The first group has the secret in its snapshot, in the parity of that, and in entry 2.
fn voter_with_secret(dir: &Path) -> Storage {
    let mut storage = create_voter(dir);
    let secret_snapshot = RaftWrite::Snapshot(RaftSnapshot {
        bytes: SECRET.into(),
        ..snapshot(1, 1)
    });
    write(
        &mut storage,
        FIRST,
        [
            secret_snapshot,
            append(vec![RaftEntry {
                index: 2,
                term: 1,
                bytes: SECRET.into(),
            }]),
        ],
    );
    write(
        &mut storage,
        SECOND,
        [
            RaftWrite::Snapshot(snapshot(1, 1)),
            append(entries(2..=50, 1)),
        ],
    );
    storage
}

/// The number of files that contain the secret, as it is or scrambled.
fn files_with_secret(path: &Path) -> usize {
    if let Ok(children) = fs::read_dir(path) {
        return children
            .map(|child| files_with_secret(&child.unwrap().path()))
            .sum();
    }
    let scrambled = scramble(2, SECRET);
    fs::read(path)
        .unwrap()
        .windows(SECRET.len())
        .any(|bytes| bytes == SECRET || bytes == scrambled)
        .into()
}

fn wait_for_erasure(dir: &Path) {
    for _ in 0..6000 {
        if !dir.join("groups/raft/erasing").exists() {
            return;
        }
        std::thread::park_timeout(Duration::from_millis(10));
    }
    panic!("the erasure does not end");
}

fn log_bytes(dir: &Path) -> u64 {
    fs::read_dir(dir.join("groups/raft"))
        .unwrap()
        .map(|file| file.unwrap().metadata().unwrap().len())
        .sum()
}

#[test]
fn removed_entries_and_snapshots_leave_all_files_without_further_writes() {
    let clear = |hard_state| vec![RaftWrite::Clear { hard_state }];
    for removal in [
        compact_all(2),
        compact_all(9),
        clear(None),
        clear(Some(hard_state(1, 0))),
    ] {
        for is_rewritten in [false, true] {
            let dir = tempfile::tempdir().unwrap();
            let mut storage = voter_with_secret(dir.path());
            if is_rewritten {
                write(&mut storage, SECOND, compact_all(1));
                wait_for_erasure(dir.path());
            }
            assert_eq!(files_with_secret(dir.path()), 3);
            write(&mut storage, FIRST, removal.clone());
            wait_for_erasure(dir.path());
            assert_eq!(files_with_secret(dir.path()), 0, "{removal:?}");
            assert!(log_bytes(dir.path()) < 10_000);
            drop(storage);
            assert_eq!(
                reopen(dir.path()).1.raft_logs[&SECOND].entries,
                entries(2..=50, 1)
            );
        }
    }
}

#[test]
fn an_interrupted_erasure_continues_after_a_restart() {
    let dir = tempfile::tempdir().unwrap();
    let mut storage = voter_with_secret(dir.path());
    let former = dir.path().join(format!(
        "groups/snapshots-{FIRST}/{:020}-{:020}.snapshot",
        1, 1
    ));
    let content = fs::read(&former).unwrap();
    write(
        &mut storage,
        FIRST,
        [
            append(entries(3..=3, 1)),
            RaftWrite::Snapshot(snapshot(3, 1)),
            RaftWrite::Compact { below: 3 },
        ],
    );
    drop(storage);
    fs::write(former, content).unwrap();
    fs::write(dir.path().join("groups/raft/erasing"), "").unwrap();
    assert_eq!(files_with_secret(dir.path()), 2);
    let _running = reopen(dir.path());
    wait_for_erasure(dir.path());
    assert_eq!(files_with_secret(dir.path()), 0);
}

#[test]
fn writes_during_erasures_are_kept() {
    let dir = tempfile::tempdir().unwrap();
    let mut storage = voter_with_secret(dir.path());
    let mut last = 50;
    for index in 2..6 {
        write(&mut storage, FIRST, compact_all(index));
        while dir.path().join("groups/raft/erasing").exists() && last < 500_000 {
            last += 1;
            write(&mut storage, SECOND, [append(entries(last..=last, 1))]);
        }
    }
    drop(storage);
    assert!(reopen(dir.path()).1.raft_logs[&SECOND].entries == entries(2..=last, 1));
}

#[test]
fn a_log_without_its_rewritten_entries_is_damaged() {
    let dir = tempfile::tempdir().unwrap();
    let mut storage = voter_with_secret(dir.path());
    write(&mut storage, FIRST, compact_all(2));
    drop(storage);
    fs::remove_file(dir.path().join("groups/raft/0000000000000002.rewrite")).unwrap();
    assert_eq!(
        LogLoss::of_log(&reopen(dir.path()).1.raft_logs[&SECOND])
            .unwrap()
            .end
            .unwrap()
            .index,
        50
    );
    assert!(crate::damaged_files_problem(dir.path()).is_some());
}

#[test]
fn failed_logs_accept_writes_only_after_their_content_is_known() {
    let dir = tempfile::tempdir().unwrap();
    let mut storage = voter_with_secret(dir.path());
    let logs = storage.group_logs().unwrap();
    let fails = |group, write| {
        logs.write(&[Write::Raft { group, write }])
            .unwrap()
            .groups_error
            .is_some()
    };
    let next = append(entries(51..=51, 1));
    fs::write(
        dir.path().join(format!("groups/snapshots-{}", GroupId(3))),
        "in the way",
    )
    .unwrap();
    assert!(fails(GroupId(3), RaftWrite::Snapshot(snapshot(1, 1))));
    logs.reopen().unwrap();
    assert!(fails(SECOND, next.clone()));
    logs.resume();
    assert!(
        fails(SECOND, next.clone()),
        "a write has failed since they were read"
    );
    assert_eq!(logs.reopen().unwrap()[&SECOND].entries, entries(2..=50, 1));
    logs.resume();
    assert!(!fails(SECOND, next));

    assert!(fails(GroupId(3), RaftWrite::Snapshot(snapshot(1, 1))));
    storage
        .write(&[Write::DropRaftLogs {
            keeps_regions: true,
        }])
        .unwrap();
    assert!(
        !logs.reopen().unwrap().contains_key(&FIRST),
        "the log of a former generation must not return"
    );
}
