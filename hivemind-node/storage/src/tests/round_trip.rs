//! Tests that written data is read back after a restart.

use std::fs;

use bytes::Bytes;
use hivemind_core::ids::{ClusterId, GroupId};
use hivemind_core::storage::{RaftWrite, RecoveredRaftLog, RecoveredState, Write};

use super::{
    append, cached, compact, config, create_voter, entries, hard_state, identity, log, open,
    record, reopen, snapshot, store,
};
use crate::Storage;

#[test]
fn a_new_folder_is_created_with_a_key_that_never_changes() {
    let dir = tempfile::tempdir().unwrap();
    let data_folder = dir.path().join("deep/down");
    let (storage, recovered, key) = open(&data_folder).unwrap();
    assert_eq!(
        (recovered, storage.cluster(), key.as_pkcs8()),
        (RecoveredState::default(), None, &b"a private key"[..])
    );
    drop(storage);
    let other = || b"another key".to_vec();
    let (_, _, again) = Storage::open(&data_folder, &other).unwrap();
    assert_eq!(again, key);
}

#[test]
fn the_identity_and_the_nodes_own_config_survive_a_restart() {
    let dir = tempfile::tempdir().unwrap();
    let (mut storage, _) = reopen(dir.path());
    storage
        .write(&[
            Write::Identity(identity(3)),
            Write::OwnConfig(Some(config(1))),
            Write::OwnConfig(Some(config(2))),
        ])
        .unwrap();
    assert_eq!(storage.cluster(), Some(ClusterId(7)));
    drop(storage);
    let (mut storage, recovered) = reopen(dir.path());
    assert_eq!(
        (recovered.identity, recovered.own_config),
        (Some(identity(3)), Some(config(2)))
    );
    storage.write(&[Write::OwnConfig(None)]).unwrap();
    drop(storage);
    assert_eq!(reopen(dir.path()).1.own_config, None);
}

#[test]
fn the_raft_log_survives_a_restart_without_its_overwritten_entries() {
    let dir = tempfile::tempdir().unwrap();
    let mut storage = create_voter(dir.path());
    storage
        .write(&[
            append(8..=9, 2),
            log(RaftWrite::Append {
                hard_state: None,
                entries: vec![],
            }),
        ])
        .unwrap();
    drop(storage);
    let log = reopen(dir.path())
        .1
        .raft_logs
        .remove(&GroupId::CONTROL)
        .unwrap();
    assert_eq!(log.hard_state, Some(hard_state(2, 8)));
    assert_eq!(log.entries, [entries(2..=7, 1), entries(8..=9, 2)].concat());
    assert_eq!(log.snapshot, Some(snapshot(1, 1)));
}

#[test]
fn a_compacted_log_keeps_its_remaining_entries_and_its_hard_state() {
    let dir = tempfile::tempdir().unwrap();
    let mut storage = create_voter(dir.path());
    storage.write(&[store(snapshot(8, 1)), compact(6)]).unwrap();
    drop(storage);
    let (mut storage, recovered) = reopen(dir.path());
    let log = recovered.raft_logs.get(&GroupId::CONTROL).cloned().unwrap();
    assert_eq!(
        (log.snapshot, log.hard_state),
        (Some(snapshot(8, 1)), Some(hard_state(1, 9)))
    );
    assert_eq!(log.entries, entries(6..=10, 1));
    assert_eq!(
        fs::read_dir(dir.path().join("snapshots")).unwrap().count(),
        2,
        "one snapshot and its parity"
    );
    storage.write(&[append(11..=12, 1)]).unwrap();
    drop(storage);
    assert_eq!(
        reopen(dir.path())
            .1
            .raft_logs
            .remove(&GroupId::CONTROL)
            .unwrap()
            .entries,
        entries(6..=12, 1)
    );
}

#[test]
fn a_snapshot_from_another_voter_replaces_the_log() {
    for (index, term) in [(40, 2), (10, 2)] {
        let dir = tempfile::tempdir().unwrap();
        let mut storage = create_voter(dir.path());
        storage
            .write(&[
                store(snapshot(index, term)),
                append(index + 1..=index + 2, 3),
            ])
            .unwrap();
        drop(storage);
        let log = reopen(dir.path())
            .1
            .raft_logs
            .remove(&GroupId::CONTROL)
            .unwrap();
        assert_eq!(
            (log.snapshot, log.entries),
            (
                Some(snapshot(index, term)),
                entries(index + 1..=index + 2, 3)
            )
        );
    }
}

#[test]
fn after_a_log_is_dropped_a_new_one_can_start() {
    let dir = tempfile::tempdir().unwrap();
    let mut storage = create_voter(dir.path());
    storage
        .write(&[
            append(11..=11, 1),
            Write::DropRaftLogs {
                keeps_regions: false,
            },
        ])
        .unwrap();
    assert!(!dir.path().join("raft").exists() && !dir.path().join("snapshots").exists());
    drop(storage);
    let (mut storage, recovered) = reopen(dir.path());
    assert!(recovered.raft_logs.is_empty());
    storage
        .write(&[
            Write::Identity(identity(9)),
            store(snapshot(5, 4)),
            append(6..=6, 4),
        ])
        .unwrap();
    drop(storage);
    assert_eq!(
        reopen(dir.path())
            .1
            .raft_logs
            .remove(&GroupId::CONTROL)
            .unwrap()
            .entries,
        entries(6..=6, 4)
    );
}

#[test]
fn a_node_that_is_neither_voter_nor_learner_has_no_raft_log() {
    let dir = tempfile::tempdir().unwrap();
    let (mut storage, _) = reopen(dir.path());
    storage
        .write(&[
            Write::Identity(identity(3)),
            Write::OwnConfig(Some(config(1))),
            cached("view", "1"),
        ])
        .unwrap();
    drop(storage);
    assert!(reopen(dir.path()).1.raft_logs.is_empty());
    assert!(!dir.path().join("raft").exists());
}

#[test]
fn nodes_in_the_same_thread_read_their_own_logs() {
    let dirs: Vec<_> = (0..3).map(|_| tempfile::tempdir().unwrap()).collect();
    for (term, dir) in (1..).zip(&dirs) {
        let (mut storage, _) = reopen(dir.path());
        storage
            .write(&[
                Write::Identity(identity(3)),
                store(snapshot(1, 1)),
                append(2..=9, term),
            ])
            .unwrap();
    }
    for (term, dir) in (1..).zip(&dirs) {
        assert_eq!(
            reopen(dir.path())
                .1
                .raft_logs
                .remove(&GroupId::CONTROL)
                .unwrap()
                .entries,
            entries(2..=9, term)
        );
    }
}

#[test]
fn the_cache_survives_a_restart_sorted_by_key() {
    let dir = tempfile::tempdir().unwrap();
    let (mut storage, _) = reopen(dir.path());
    let large = "x".repeat(256 << 10);
    storage
        .write(&[cached("b", "1"), cached("a", &large), cached("c", "3")])
        .unwrap();
    storage
        .write(&[
            Write::Cache(vec![(Bytes::from("c"), None)]),
            cached("b", "2"),
        ])
        .unwrap();
    drop(storage);
    let (mut storage, recovered) = reopen(dir.path());
    assert_eq!(recovered.cache, vec![record("a", &large), record("b", "2")]);
    storage
        .write(&[cached("d", "4"), Write::ClearCache, cached("e", "5")])
        .unwrap();
    drop(storage);
    assert_eq!(reopen(dir.path()).1.cache, vec![record("e", "5")]);
}

#[test]
fn the_spare_replaces_a_damaged_or_missing_cache() {
    let dir = tempfile::tempdir().unwrap();
    let cache = dir.path().join("cache");
    reopen(dir.path())
        .0
        .write(&[Write::Identity(identity(3)), cached("view", "1")])
        .unwrap();
    fs::write(&cache, "damaged").unwrap();
    assert_eq!(reopen(dir.path()).1.cache, vec![record("view", "1")]);
    fs::remove_file(&cache).unwrap();
    assert_eq!(reopen(dir.path()).1.cache, vec![record("view", "1")]);
}

#[test]
fn if_the_cache_and_its_spare_are_damaged_the_node_starts_without_them() {
    let dir = tempfile::tempdir().unwrap();
    let cache = dir.path().join("cache");
    for round in 1..=2 {
        let (mut storage, recovered) = reopen(dir.path());
        assert_eq!(recovered.cache, vec![], "round {round}");
        storage
            .write(&[Write::Identity(identity(3)), cached("view", "1")])
            .unwrap();
        drop(storage);
        let mut altered = fs::read(&cache).unwrap();
        *altered.last_mut().unwrap() ^= 1;
        fs::write(&cache, &altered).unwrap();
        fs::write(dir.path().join("cache.spare"), &altered).unwrap();
        let (_, recovered) = reopen(dir.path());
        assert_eq!(
            (recovered.cache, recovered.identity),
            (vec![], Some(identity(3)))
        );
        assert_eq!(fs::read(dir.path().join("cache.damaged")).unwrap(), altered);
    }
}

#[test]
fn a_copied_folder_has_the_same_content() {
    let dir = tempfile::tempdir().unwrap();
    let copy = tempfile::tempdir().unwrap();
    let mut storage = create_voter(dir.path());
    storage
        .write(&[Write::OwnConfig(Some(config(1))), cached("view", "1")])
        .unwrap();
    drop(storage);
    copy_all(dir.path(), copy.path());
    let (_first, ours) = reopen(dir.path());
    let (_second, theirs) = reopen(copy.path());
    assert_eq!(ours, theirs);
}

fn copy_all(from: &std::path::Path, to: &std::path::Path) {
    for entry in fs::read_dir(from).unwrap() {
        let path = entry.unwrap().path();
        let target = to.join(path.file_name().unwrap());
        match path.is_dir() {
            true => {
                fs::create_dir(&target).unwrap();
                copy_all(&path, &target);
            }
            false => drop(fs::copy(&path, &target).unwrap()),
        }
    }
}

#[test]
fn storage_in_memory_accepts_all_writes_and_keeps_only_the_cluster_id() {
    let (mut storage, recovered, key) = Storage::in_memory(&super::new_key);
    assert_eq!(
        (recovered, key.as_pkcs8()),
        (RecoveredState::default(), &b"a private key"[..])
    );
    storage
        .write(&[
            Write::Identity(identity(3)),
            append(2..=3, 1),
            Write::DropRaftLogs {
                keeps_regions: false,
            },
            cached("view", "1"),
        ])
        .unwrap();
    assert_eq!(storage.cluster(), Some(ClusterId(7)));
}

/// The log of a former leader can be longer than the snapshot that replaces it.
#[test]
fn entries_after_a_snapshot_that_replaced_a_longer_log_are_kept() {
    for commit in [6, 7] {
        let dir = tempfile::tempdir().unwrap();
        let mut storage = create_voter(dir.path());
        let hard_state_only = log(RaftWrite::Append {
            hard_state: Some(hard_state(3, 6)),
            entries: vec![],
        });
        storage
            .write(&[store(snapshot(6, 2)), compact(7), hard_state_only])
            .unwrap();
        storage
            .write(&[log(RaftWrite::Append {
                hard_state: Some(hard_state(3, commit)),
                entries: entries(7..=8, 3),
            })])
            .unwrap();
        drop(storage);
        let log = open(dir.path())
            .unwrap()
            .1
            .raft_logs
            .remove(&GroupId::CONTROL)
            .unwrap();
        assert_eq!(
            (log.snapshot.unwrap().index, log.entries),
            (6, entries(7..=8, 3))
        );
    }
}

/// A write to the log of another group than the control plane's.
fn in_group(group: u32, write: RaftWrite) -> Write {
    Write::Raft {
        group: GroupId(group),
        write,
    }
}

#[test]
fn other_groups_share_a_log_and_keep_their_own_entries_and_snapshots() {
    let dir = tempfile::tempdir().unwrap();
    let mut storage = create_voter(dir.path());
    let append = |range, term| RaftWrite::Append {
        hard_state: Some(hard_state(term, 1)),
        entries: entries(range, term),
    };
    storage
        .write(&[
            in_group(1, append(1..=4, 1)),
            in_group(2, append(1..=2, 7)),
            in_group(1, RaftWrite::Snapshot(snapshot(3, 1))),
        ])
        .unwrap();
    storage
        .write(&[in_group(1, RaftWrite::Compact { below: 4 })])
        .unwrap();
    drop(storage);
    let (mut storage, recovered) = reopen(dir.path());
    let [control, first, second] = [0, 1, 2].map(|group| &recovered.raft_logs[&GroupId(group)]);
    assert_eq!(control.entries, entries(2..=10, 1));
    assert_eq!(
        (&first.snapshot, &first.entries),
        (&Some(snapshot(3, 1)), &entries(4..=4, 1))
    );
    assert_eq!(
        (&second.snapshot, &second.entries),
        (&None, &entries(1..=2, 7))
    );
    storage
        .write(&[Write::DropRaftLogs {
            keeps_regions: false,
        }])
        .unwrap();
    drop(storage);
    assert!(reopen(dir.path()).1.raft_logs.is_empty());
}

#[test]
fn a_voter_that_left_a_region_keeps_only_its_vote() {
    const REGION: u32 = (1 << 16) + 1;
    let dir = tempfile::tempdir().unwrap();
    let mut storage = create_voter(dir.path());
    let append = |range| RaftWrite::Append {
        hard_state: Some(hard_state(1, 4)),
        entries: entries(range, 1),
    };
    for group in [1, REGION, REGION + 1] {
        storage
            .write(&[
                in_group(group, append(1..=4)),
                in_group(group, RaftWrite::Snapshot(snapshot(3, 1))),
            ])
            .unwrap();
    }
    let vote = hard_state(9, 0);
    storage
        .write(&[in_group(
            REGION,
            RaftWrite::Clear {
                hard_state: Some(vote.clone()),
            },
        )])
        .unwrap();
    storage
        .write(&[Write::DropRaftLogs {
            keeps_regions: true,
        }])
        .unwrap();
    drop(storage);
    let (mut storage, mut recovered) = reopen(dir.path());
    assert_eq!(
        recovered.raft_logs.keys().copied().collect::<Vec<_>>(),
        [GroupId(REGION), GroupId(REGION + 1)]
    );
    let left = recovered.raft_logs.remove(&GroupId(REGION)).unwrap();
    assert_eq!(
        left,
        RecoveredRaftLog {
            hard_state: Some(vote),
            ..RecoveredRaftLog::default()
        }
    );

    // It takes part again, and the other region is deleted.
    let returned = RaftWrite::Append {
        hard_state: Some(hard_state(9, 3)),
        entries: entries(3..=3, 9),
    };
    storage
        .write(&[
            in_group(REGION, RaftWrite::Snapshot(snapshot(2, 9))),
            in_group(REGION, returned),
        ])
        .unwrap();
    storage
        .write(&[in_group(REGION + 1, RaftWrite::Clear { hard_state: None })])
        .unwrap();
    drop(storage);
    let recovered = reopen(dir.path()).1.raft_logs;
    assert_eq!(recovered.len(), 1);
    assert_eq!(recovered[&GroupId(REGION)].entries, entries(3..=3, 9));
}

#[test]
fn the_data_of_a_region_is_not_dropped_with_the_id_of_the_node() {
    for is_cleared in [false, true] {
        let dir = tempfile::tempdir().unwrap();
        let region = (1 << 16) + 1;
        let mut storage = create_voter(dir.path());
        storage
            .write(&[in_group(region, RaftWrite::Snapshot(snapshot(3, 1)))])
            .unwrap();
        if is_cleared {
            storage
                .write(&[in_group(region, RaftWrite::Clear { hard_state: None })])
                .unwrap();
        }
        storage
            .write(&[Write::DropRaftLogs {
                keeps_regions: false,
            }])
            .unwrap();
        assert_eq!(dir.path().join("damaged").exists(), !is_cleared);
    }
}

#[test]
fn the_data_of_global_is_not_dropped_with_the_id_of_the_node() {
    for is_set_aside in [false, true] {
        let dir = tempfile::tempdir().unwrap();
        let mut storage = create_voter(dir.path());
        storage
            .write(&[in_group(
                hivemind_core::regions::GLOBAL.0,
                RaftWrite::Snapshot(snapshot(3, 1)),
            )])
            .unwrap();
        if is_set_aside {
            storage
                .write(&[Write::DropRaftLogs {
                    keeps_regions: true,
                }])
                .unwrap();
        }
        storage
            .write(&[Write::DropRaftLogs {
                keeps_regions: false,
            }])
            .unwrap();
        assert_eq!(dir.path().join("damaged").exists(), !is_set_aside);
    }
}

#[test]
fn a_copy_that_is_set_aside_stays_until_it_is_deleted() {
    let dir = tempfile::tempdir().unwrap();
    let mut storage = create_voter(dir.path());
    let kept = GroupId::slot(1);
    let deleted = GroupId::slot(2);
    let copy = snapshot(3, 1);
    let writes = [kept, deleted].map(|group| Write::Raft {
        group,
        write: RaftWrite::Snapshot(copy.clone()),
    });
    storage.write(&writes).unwrap();
    storage
        .write(&[
            in_group(deleted.0, RaftWrite::Clear { hard_state: None }),
            Write::DropRaftLogs {
                keeps_regions: false,
            },
        ])
        .unwrap();
    drop(storage);
    let content = || {
        reopen(dir.path())
            .1
            .raft_logs
            .into_iter()
            .map(|(slot, log)| (slot, log.snapshot.unwrap().bytes))
            .collect::<Vec<_>>()
    };
    assert_eq!(content(), [(kept, copy.bytes)]);
    std::fs::write(dir.path().join("set-aside/1"), "damaged").unwrap();
    assert_eq!(
        content(),
        [(kept, Default::default())],
        "the slot is not free"
    );
}

#[test]
fn an_error_in_the_log_of_other_groups_does_not_affect_other_writes() {
    let dir = tempfile::tempdir().unwrap();
    let mut storage = create_voter(dir.path());
    let invalid = in_group(
        1,
        RaftWrite::Append {
            hard_state: None,
            entries: entries(5..=6, 1),
        },
    );
    assert!(
        storage
            .write(&[invalid, append(11..=11, 1)])
            .unwrap()
            .groups_error
            .is_some()
    );
    assert!(
        storage
            .write(&[append(12..=12, 1)])
            .unwrap()
            .groups_error
            .is_some(),
        "it lasts until the next start"
    );
    drop(storage);
    assert_eq!(
        reopen(dir.path()).1.raft_logs[&GroupId::CONTROL].entries,
        entries(2..=12, 1)
    );
}
