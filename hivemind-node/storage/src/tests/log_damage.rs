//! A damaged log keeps what is left, and has evidence of what is lost.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use hivemind_core::ids::GroupId;
use hivemind_core::rng::Rng;
use hivemind_core::storage::{RaftEntry, RaftWrite, RecoveredRaftLog, Write};
use hivemind_core::{EntryId, LogLoss, VoterChange};
use protobuf::Message as _;
use raft::eraftpb::HardState;
use raft_engine::env::DefaultFileSystem;
use tempfile::TempDir;

use super::{create_voter, hard_state, identity, reopen, snapshot};
use crate::raft_log::files::list_files;
use crate::raft_log::receipt::Receipt;
use crate::raft_log::repair::written_length;
use crate::raft_log::{FILE_BYTES, RaftLog};
use crate::snapshot_files::parity::BLOCK;
use crate::snapshot_files::{SnapshotId, parity_path};
use crate::{Storage, damaged_files_problem};

const REGION: GroupId = GroupId(1);
const GROUPS: [GroupId; 3] = [GroupId::CONTROL, REGION, GroupId(2)];
const CONTROL_LOG: &str = "raft/0000000000000001.raftlog";
const GROUP_LOG: &str = "groups/raft/0000000000000001.raftlog";
const SNAPSHOT: u64 = 30;
const LAST: u64 = 60;

fn entry(node: u64, group: GroupId, index: u64) -> RaftEntry {
    RaftEntry {
        index,
        term: 1 + index / 7,
        bytes: format!("{node} {group} {index:300}").into(),
    }
}

fn write(storage: &mut Storage, group: GroupId, write: RaftWrite) {
    assert_eq!(
        storage
            .write(&[Write::Raft { group, write }])
            .unwrap()
            .groups_error,
        None
    );
}

fn append(storage: &mut Storage, group: GroupId, entry: RaftEntry) {
    write(
        storage,
        group,
        RaftWrite::Append {
            hard_state: Some(hard_state(entry.term, entry.index - 1)),
            entries: vec![entry],
        },
    );
}

fn compact_all(storage: &mut Storage, group: GroupId) {
    write(
        storage,
        group,
        RaftWrite::Snapshot(snapshot(LAST, entry(3, group, LAST).term)),
    );
    write(storage, group, RaftWrite::Compact { below: LAST + 1 });
}

/// A running voter with one record for each entry of each group.
fn voter(node: u64) -> (TempDir, Storage) {
    let dir = tempfile::tempdir_in("/dev/shm").unwrap();
    let mut storage = reopen(dir.path()).0;
    storage.write(&[Write::Identity(identity(node))]).unwrap();
    for index in 1..=LAST {
        for group in GROUPS {
            append(&mut storage, group, entry(node, group, index));
            if index == SNAPSHOT {
                write(
                    &mut storage,
                    group,
                    RaftWrite::Snapshot(snapshot(index, entry(node, group, index).term)),
                );
            }
        }
    }
    (dir, storage)
}

fn stopped_voter(node: u64) -> TempDir {
    voter(node).0
}

/// A copy of a running voter is what a kill leaves.
fn copy_of(dir: &TempDir) -> TempDir {
    fn copy(from: &Path, to: &Path) {
        fs::create_dir_all(to).unwrap();
        for name in crate::content_names(from).unwrap() {
            match fs::read(from.join(&name)) {
                // Most of the preallocated zeros only cost time.
                Ok(content) => {
                    fs::write(to.join(name), &content[..content.len().min(16 * BLOCK)]).unwrap()
                }
                Err(_) => copy(&from.join(&name), &to.join(&name)),
            }
        }
    }
    let target = tempfile::tempdir_in("/dev/shm").unwrap();
    copy(dir.path(), target.path());
    target
}

fn read(dir: &TempDir, file: &str) -> Vec<u8> {
    fs::read(dir.path().join(file)).unwrap()
}

fn change(dir: &TempDir, file: &str, change: impl FnOnce(&mut Vec<u8>)) {
    let mut content = read(dir, file);
    change(&mut content);
    fs::write(dir.path().join(file), content).unwrap();
}

fn zero_end(dir: &TempDir, file: &str, bytes: usize) {
    change(dir, file, |content| {
        let end = written_length(content);
        content[end - bytes..].fill(0);
    });
}

fn receipt(dir: &TempDir, log: &str) -> PathBuf {
    list_files(&dir.path().join(log), ".receipt")
        .unwrap()
        .remove(0)
        .1
}

fn logs(dir: &TempDir) -> BTreeMap<GroupId, RecoveredRaftLog> {
    reopen(dir.path()).1.raft_logs
}

/// Opens the directory of the voter 3. Asserts that each group has only right entries, and either
/// all of them or evidence. Returns that.
fn losses(dir: &TempDir) -> BTreeMap<GroupId, LogLoss> {
    let logs = logs(dir);
    assert!(logs.keys().eq(&GROUPS), "{:?}", logs.keys());
    let mut losses = BTreeMap::new();
    for (group, log) in logs {
        assert!(
            log.entries
                .iter()
                .all(|found| *found == entry(3, group, found.index))
        );
        let end = EntryId {
            term: entry(3, group, LAST).term,
            index: LAST,
        };
        if let Some(loss) = LogLoss::of_log(&log) {
            assert!(loss.end.is_none_or(|named| named == end), "{loss:?}");
            losses.insert(group, loss);
        } else {
            assert_eq!(
                log.entries
                    .last()
                    .map_or(log.snapshot.unwrap().index, |last| last.index),
                LAST
            );
            assert_eq!(log.hard_state, Some(hard_state(end.term, LAST - 1)));
        }
    }
    assert_eq!(
        damaged_files_problem(dir.path()).is_some(),
        !losses.is_empty()
    );
    losses
}

#[test]
fn damage_to_what_a_snapshot_covers_costs_nothing() {
    let intact = stopped_voter(3);
    for has_receipt in [true, false] {
        for start in [0, BLOCK] {
            let dir = copy_of(&intact);
            for (log, file) in [("raft", CONTROL_LOG), ("groups/raft", GROUP_LOG)] {
                change(&dir, file, |content| content[start..start + BLOCK].fill(0));
                if !has_receipt {
                    fs::remove_file(receipt(&dir, log)).unwrap();
                }
            }
            assert_eq!(losses(&dir), [].into());
        }
    }
}

#[test]
fn a_lost_end_is_evidence_after_a_stop_or_a_kill_and_at_each_later_start() {
    let (running, _storage) = voter(3);
    for dir in [stopped_voter(3), copy_of(&running)] {
        zero_end(&dir, CONTROL_LOG, 10);
        zero_end(&dir, GROUP_LOG, BLOCK);
        let damaged = read(&dir, GROUP_LOG);
        let found = losses(&dir);
        assert!(GROUPS.iter().all(|group| found[group].end.is_some()));
        assert_eq!(losses(&dir), found);
        assert_eq!(
            logs(&dir)[&GroupId::CONTROL].entries.len() as u64,
            LAST - SNAPSHOT - 1
        );
        let newest = crate::content_names(&dir.path().join("damaged"))
            .unwrap()
            .pop()
            .unwrap();
        assert_eq!(
            read(&dir, &format!("damaged/{newest}/{GROUP_LOG}")),
            damaged
        );
    }
}

#[test]
fn no_zeroed_misplaced_or_outdated_block_gives_a_wrong_entry_or_a_silent_loss() {
    let (running, _storage) = voter(3);
    let intact = [stopped_voter(3), copy_of(&running)];
    let other = stopped_voter(4);
    for seed in hivemind_types::testing::seeds::seeds(180) {
        let mut rng = Rng::new(seed);
        let mut below = |limit: usize| rng.below(limit as u64) as usize;
        let dir = copy_of(&intact[below(2)]);
        let file = [CONTROL_LOG, GROUP_LOG][below(2)];
        let mut content = read(&dir, file);
        let start = below(written_length(&content).div_ceil(BLOCK)) * BLOCK;
        let mut block = match below(4) {
            0 => Vec::new(),
            1 => content[start..]
                .iter()
                .copied()
                .take(below(BLOCK))
                .collect(),
            2 => read(&other, file).split_off(start),
            _ => read(&dir, [CONTROL_LOG, GROUP_LOG][below(2)]).split_off(below(5) * BLOCK),
        };
        block.resize(BLOCK, 0);
        for (byte, new) in content[start..].iter_mut().zip(block) {
            *byte = new;
        }
        fs::write(dir.path().join(file), content).unwrap();
        assert!(
            losses(&dir).values().all(|loss| loss.end.is_some()),
            "seed {seed}"
        );
    }
}

/// Erased flash memory reads as ones. After zeros, they look like a record header with the highest
/// offset.
#[test]
fn erased_flash_memory_is_damage_like_any_other() {
    let dir = stopped_voter(3);
    change(&dir, GROUP_LOG, |content| {
        content[BLOCK..2 * BLOCK].fill(0);
        content[2 * BLOCK..3 * BLOCK].fill(0xff);
    });
    assert_eq!(losses(&dir), [].into());
}

#[test]
fn valid_records_of_another_log_are_a_loss() {
    let dir = stopped_voter(3);
    change(&dir, GROUP_LOG, |content| {
        *content = read(&stopped_voter(4), GROUP_LOG)
    });
    assert_eq!(losses(&dir).len(), 2);
}

#[test]
fn a_vote_survives_the_return_of_an_old_file() {
    let dir = stopped_voter(3);
    let old = read(&dir, GROUP_LOG);
    let vote = Some(
        HardState {
            term: 20,
            vote: 5,
            ..HardState::default()
        }
        .write_to_bytes()
        .unwrap()
        .into(),
    );
    write(
        &mut reopen(dir.path()).0,
        REGION,
        RaftWrite::Append {
            hard_state: vote.clone(),
            entries: Vec::new(),
        },
    );
    change(&dir, GROUP_LOG, |content| *content = old);
    assert_eq!(logs(&dir)[&REGION].hard_state, vote);
}

#[test]
fn replaced_entries_do_not_count_as_committed_if_their_replacement_is_lost() {
    let (dir, mut storage) = voter(3);
    let of_next_leader = |index| RaftEntry {
        term: 20,
        ..entry(3, REGION, index)
    };
    append(&mut storage, REGION, of_next_leader(LAST));
    let end = written_length(&read(&dir, GROUP_LOG));
    append(&mut storage, REGION, of_next_leader(LAST + 1));
    drop(storage);
    change(&dir, GROUP_LOG, |content| content[end - 100] ^= 1);
    let log = &logs(&dir)[&REGION];
    assert_eq!(log.entries.last(), Some(&entry(3, REGION, LAST)));
    assert_eq!(
        HardState::parse_from_bytes(log.hard_state.as_ref().unwrap())
            .unwrap()
            .commit,
        LAST - 1
    );
    assert_eq!(
        LogLoss::of_log(log).unwrap().end,
        Some(EntryId {
            term: 20,
            index: LAST + 1
        })
    );
}

#[test]
fn a_torn_end_is_no_evidence() {
    let (dir, mut storage) = voter(3);
    let before = fs::read(receipt(&dir, "groups/raft")).unwrap();
    append(&mut storage, REGION, entry(3, REGION, LAST + 1));
    drop(storage);
    fs::write(receipt(&dir, "groups/raft"), before).unwrap();
    zero_end(&dir, GROUP_LOG, 100);
    assert_eq!(losses(&dir), [].into());
}

/// A power loss leaves an old watermark, and so does version 0.1.2.
#[test]
fn an_old_foreign_or_damaged_receipt_is_no_evidence() {
    let (dir, mut storage) = voter(3);
    let [old, foreign] = ["groups/raft", "raft"].map(|log| fs::read(receipt(&dir, log)).unwrap());
    let unchanged = copy_of(&dir);
    compact_all(&mut storage, REGION);
    drop(storage);
    for (dir, content) in [
        (&dir, old),
        (&unchanged, foreign),
        (&unchanged, vec![1; 100]),
    ] {
        fs::write(receipt(dir, "groups/raft"), content).unwrap();
        assert_eq!(losses(dir), [].into());
    }
}

#[test]
fn without_a_receipt_the_extent_of_damage_at_the_end_is_unknown() {
    let dir = stopped_voter(3);
    fs::remove_file(receipt(&dir, "raft")).unwrap();
    change(&dir, CONTROL_LOG, |content| {
        *content.iter_mut().nth_back(100).unwrap() ^= 1
    });
    assert_eq!(losses(&dir)[&GroupId::CONTROL].end, None);
}

#[test]
fn a_crash_during_a_rebuild_loses_nothing() {
    let dir = stopped_voter(3);
    let rebuilt = dir.path().join("raft.rebuilt");
    fs::rename(dir.path().join("raft"), &rebuilt).unwrap();
    assert_eq!(losses(&dir), [].into());
    fs::create_dir(&rebuilt).unwrap();
    assert_eq!(losses(&dir), [].into());
    assert!(!rebuilt.exists());
}

#[test]
fn a_check_finds_damage_while_the_node_runs_and_new_snapshots_remove_it() {
    let (dir, mut storage) = voter(3);
    let checks = storage.log_checks();
    let damaged = || {
        checks
            .iter()
            .flat_map(|check| check.damaged_groups())
            .collect::<BTreeSet<_>>()
    };
    assert_eq!(damaged(), [].into());
    change(
        &dir,
        &format!("groups/snapshots-1/{SNAPSHOT:020}-{:020}.snapshot", 5),
        |content| content[30] ^= 1,
    );
    assert_eq!(damaged(), [REGION].into());
    zero_end(&dir, CONTROL_LOG, BLOCK);
    zero_end(&dir, GROUP_LOG, BLOCK);
    assert_eq!(damaged(), GROUPS.into());
    for group in GROUPS {
        compact_all(&mut storage, group);
    }
    drop(storage);
    assert!(!dir.path().join(CONTROL_LOG).exists() && !dir.path().join(GROUP_LOG).exists());
    assert_eq!(losses(&dir), [].into());
}

#[test]
fn only_an_exact_receipt_shows_that_a_hole_hides_no_change_of_the_voters() {
    let (running, mut storage) = voter(3);
    let current_receipt = || fs::read(receipt(&running, "groups/raft")).unwrap();
    let old = current_receipt();
    let end = written_length(&read(&running, GROUP_LOG));
    append(&mut storage, REGION, entry(3, REGION, LAST + 1));
    append(&mut storage, REGION, entry(3, REGION, LAST + 2));
    for (content, expected) in [
        (current_receipt(), VoterChange::Absent),
        (old, VoterChange::Unknown),
        (Vec::new(), VoterChange::Unknown),
    ] {
        let dir = copy_of(&running);
        fs::write(receipt(&dir, "groups/raft"), content).unwrap();
        change(&dir, GROUP_LOG, |content| content[end + 100] ^= 1);
        let loss = LogLoss::of_log(&logs(&dir)[&REGION]).unwrap();
        assert_eq!(
            (loss.end.unwrap().index, loss.voter_change),
            (LAST + 2, expected)
        );
    }
}

#[test]
fn a_vote_after_damage_across_the_end_of_an_old_receipt_is_not_forgotten() {
    let dir = tempfile::tempdir_in("/dev/shm").unwrap();
    let mut storage = create_voter(dir.path());
    let old = fs::read(receipt(&dir, "raft")).unwrap();
    let end = written_length(&read(&dir, CONTROL_LOG));
    for vote in [0, 5] {
        let state = HardState {
            term: 20,
            vote,
            ..HardState::default()
        }
        .write_to_bytes()
        .unwrap();
        write(
            &mut storage,
            GroupId::CONTROL,
            RaftWrite::Append {
                hard_state: Some(state.into()),
                entries: Vec::new(),
            },
        );
    }
    drop(storage);
    fs::write(receipt(&dir, "raft"), old).unwrap();
    change(&dir, CONTROL_LOG, |content| {
        content[end - 8..end + 8].fill(0xff)
    });
    let log = &logs(&dir)[&GroupId::CONTROL];
    assert_eq!(
        HardState::parse_from_bytes(log.hard_state.as_ref().unwrap())
            .unwrap()
            .term,
        21
    );
    assert_eq!(LogLoss::of_log(log).unwrap().end, None);
}

#[test]
fn a_check_skips_snapshots_that_were_set_aside_but_not_their_successors() {
    let dir = stopped_voter(3);
    let damage = |index: u64| {
        let file = format!(
            "groups/snapshots-1/{index:020}-{:020}.snapshot",
            entry(3, REGION, index).term
        );
        change(&dir, &file, |content| content[30] ^= 1);
        fs::remove_file(parity_path(&dir.path().join(file))).unwrap();
    };
    compact_all(&mut reopen(dir.path()).0, REGION);
    damage(LAST);
    let mut storage = reopen(dir.path()).0;
    let check = storage.log_checks().pop().unwrap();
    assert_eq!(check.damaged_groups(), [].into());
    write(
        &mut storage,
        REGION,
        RaftWrite::Snapshot(snapshot(LAST, entry(3, REGION, LAST).term)),
    );
    damage(LAST);
    assert_eq!(check.damaged_groups(), [REGION].into());
}

#[test]
fn a_hole_over_the_clearing_of_a_group_does_not_join_its_two_histories() {
    for vote in [None, Some(hard_state(1, 0))] {
        let running = tempfile::tempdir_in("/dev/shm").unwrap();
        let mut storage = create_voter(running.path());
        write(&mut storage, REGION, RaftWrite::Snapshot(snapshot(1, 1)));
        append(&mut storage, REGION, entry(1, REGION, 2));
        append(&mut storage, REGION, entry(1, REGION, 3));
        drop(storage);
        let hole_start = read(&running, GROUP_LOG).len();

        let mut log = RaftLog::open(
            &running.path().join("groups/raft"),
            DefaultFileSystem,
            FILE_BYTES,
        )
        .unwrap()
        .unwrap()
        .0;
        log.skip_next_erasure();
        log.clear(REGION, vote.as_ref()).unwrap();
        log.set_snapshot(REGION, SnapshotId { index: 1, term: 1 })
            .unwrap();
        let ends = [2, 3, 4].map(|index| {
            log.append(REGION, Some(&hard_state(1, 1)), &[entry(2, REGION, index)])
                .unwrap();
            log.commit().unwrap();
            written_length(&read(&running, GROUP_LOG))
        });
        for has_receipt in [true, false] {
            let dir = copy_of(&running);
            change(&dir, GROUP_LOG, |content| {
                content[hole_start..ends[1]].fill(0)
            });
            if !has_receipt {
                fs::remove_file(receipt(&dir, "groups/raft")).unwrap();
            }
            let left = &logs(&dir)[&REGION];
            assert_eq!(left.entries, []);
            assert_eq!(
                LogLoss::of_log(left).unwrap().end,
                Some(EntryId { term: 1, index: 4 })
            );
        }
    }
}

#[test]
fn after_a_power_loss_damage_that_is_no_torn_write_may_hide_writes_after_the_receipt() {
    let running = tempfile::tempdir_in("/dev/shm").unwrap();
    let mut storage = create_voter(running.path());
    let old = fs::read(receipt(&running, "raft")).unwrap();
    let end = written_length(&read(&running, CONTROL_LOG));
    append(
        &mut storage,
        GroupId::CONTROL,
        entry(3, GroupId::CONTROL, 11),
    );
    let loss_after = |fault: &dyn Fn(&mut Vec<u8>)| {
        let dir = copy_of(&running);
        fs::write(receipt(&dir, "raft"), &old).unwrap();
        Receipt::simulate_reboot(&dir.path().join("raft"));
        change(&dir, CONTROL_LOG, |content| {
            content.resize(2 * BLOCK, 0);
            fault(content);
        });
        LogLoss::of_log(&logs(&dir)[&GroupId::CONTROL])
    };
    let unknown = Some(LogLoss {
        end: None,
        voter_change: VoterChange::Unknown,
    });
    assert_eq!(loss_after(&|content| content[end - 20..].fill(0)), unknown);
    assert_eq!(
        loss_after(&|content| content[end - 20..BLOCK].fill(7)),
        unknown
    );
    assert_eq!(loss_after(&|content| content.truncate(end - 20)), unknown);
    let foreign_data_with_zeros = |content: &mut Vec<u8>| {
        content[end..end + 100].fill(7);
        content[BLOCK] = 7;
    };
    assert_eq!(loss_after(&foreign_data_with_zeros), unknown);
    assert_eq!(
        loss_after(&|content| content[end + 100..].fill(0)),
        None,
        "a torn write"
    );
}

#[test]
fn the_receipt_of_a_clean_stop_stays_exact_after_a_reboot_until_the_next_start() {
    let dir = stopped_voter(3);
    let may_be_behind_after_reboot = || {
        Receipt::simulate_reboot(&dir.path().join("raft"));
        Receipt::read(&dir.path().join("raft"))
            .unwrap()
            .may_be_behind()
    };
    assert!(!may_be_behind_after_reboot());
    let _running = reopen(dir.path());
    assert!(may_be_behind_after_reboot());
}
