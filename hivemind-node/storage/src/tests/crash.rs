//! Randomized tests of the Raft log with crashes, torn writes and flipped bits.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fmt, fs};

use bytes::Bytes;
use hivemind_core::ids::{ClusterId, GroupId, NodeId};
use hivemind_core::rng::Rng;
use hivemind_core::storage::RaftEntry;
use raft_engine::env::DefaultFileSystem;

use super::crash_file_system::{CrashFileSystem, Loss, restore};
use super::{entries, hard_state};
use crate::error::{LogError, WriteError};
use crate::raft_log::{LogContent, RaftLog};
use crate::snapshot_files::{LogOwner, SnapshotId};

const GROUP: GroupId = GroupId(4);
const OWNER: LogOwner = LogOwner {
    cluster: ClusterId(7),
    node: NodeId::from_u64(3),
};
/// Small files, so that the tests rotate and delete some.
const SMALL: u64 = 16 << 10;

/// Creates a directory in memory. [`CrashFileSystem`] simulates the disk failures.
fn temporary_folder() -> tempfile::TempDir {
    tempfile::tempdir_in("/dev/shm").unwrap()
}

/// The expected content of one group.
#[derive(Clone, Default, PartialEq)]
struct Model(LogContent);

/// The expected content of a log with several groups.
type Models = BTreeMap<GroupId, Model>;

impl fmt::Debug for Model {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let LogContent {
            hard_state,
            snapshot_id,
            entries,
        } = &self.0;
        write!(f, "{hard_state:?} {snapshot_id:?}")?;
        entries.iter().try_for_each(|entry| {
            write!(f, " {}.{}:{}", entry.term, entry.index, entry.bytes.len())
        })
    }
}

impl Model {
    fn last_index(&self) -> u64 {
        let covered = self
            .0
            .snapshot_id
            .map_or(0, |snapshot_id| snapshot_id.index);
        self.0.entries.last().map_or(covered, |last| last.index)
    }

    fn append(&mut self, hard_state: Option<&Bytes>, entries: &[RaftEntry]) {
        if let Some(hard_state) = hard_state {
            self.0.hard_state = Some(hard_state.clone());
        }
        if let Some(first) = entries.first() {
            self.0.entries.retain(|entry| entry.index < first.index);
            self.0.entries.extend_from_slice(entries);
        }
    }
}

fn some_entries(rng: &mut Rng, from: u64) -> Vec<RaftEntry> {
    let term = 1 + rng.below(3);
    (from..from + 1 + rng.below(4))
        .map(|index| {
            let length = [0, 3, 300, 2000, 9000][rng.below(5) as usize];
            // Without scrambling, entries of zeros would look like unwritten data.
            let bytes = if rng.below(2) == 0 {
                vec![0; length]
            } else {
                (0..length).map(|_| rng.next() as u8).collect()
            };
            RaftEntry {
                index,
                term,
                bytes: bytes.into(),
            }
        })
        .collect()
}

/// Commits one random change of one of three groups. Returns the expected content after it.
fn step(log: &mut RaftLog<CrashFileSystem>, all_before: &Models, rng: &mut Rng) -> Models {
    let group = GroupId(rng.below(3) as u32);
    let before = all_before.get(&group).cloned().unwrap_or_default();
    let mut after = before.clone();
    match rng.below(8) {
        0 => {
            let newest = before
                .0
                .snapshot_id
                .map_or(0, |snapshot_id| snapshot_id.index);
            if let Some(entry) = before
                .0
                .entries
                .iter()
                .find(|entry| entry.index > newest + 4)
            {
                let snapshot_id = SnapshotId {
                    index: entry.index,
                    term: entry.term,
                };
                after.0.snapshot_id = Some(snapshot_id);
                log.set_snapshot(group, snapshot_id)
                    .expect("the change is valid");
            }
        }
        1 => {
            let mut below = before
                .0
                .snapshot_id
                .map_or(0, |snapshot_id| snapshot_id.index);
            if rng.below(2) == 0 {
                below += 1;
                log.erase_removed_entries().expect("the disk does not fail");
            }
            after.0.entries.retain(|entry| entry.index >= below);
            log.compact(group, below).expect("the change is valid");
        }
        2 if rng.below(4) == 0 => {
            let remaining = (rng.below(2) == 0).then(|| hard_state(before.last_index(), 0));
            after = Model(LogContent {
                hard_state: remaining.clone(),
                ..LogContent::default()
            });
            log.clear(group, remaining.as_ref())
                .expect("the change is valid");
        }
        _ => {
            let floor = before
                .0
                .snapshot_id
                .map_or(0, |snapshot_id| snapshot_id.index);
            let from = before.last_index() + 1 - rng.below(3).min(before.last_index() - floor);
            let state = hard_state(from, 0);
            let entries = some_entries(rng, from);
            let state = (rng.below(2) == 0).then_some(state);
            after.append(state.as_ref(), &entries);
            log.append(group, state.as_ref(), &entries)
                .expect("the change is valid");
        }
    }
    log.commit().expect("the disk does not fail");
    log.finish_cleaning();
    let mut all_after = all_before.clone();
    all_after.insert(group, after);
    without_empty(all_after)
}

/// A group without any content counts as no group.
fn without_empty(mut models: Models) -> Models {
    models.retain(|_, model| *model != Model::default());
    models
}

/// A log after a crash, with the contents that are valid for it.
struct Crashed {
    dir: tempfile::TempDir,
    loss: Loss,
    valid_states: Vec<Models>,
}

impl Crashed {
    fn log(&self) -> PathBuf {
        self.dir.path().join("raft")
    }
}

fn crash(seed: u64) -> Crashed {
    let dir = temporary_folder();
    let mut rng = Rng::new(seed);
    let files = CrashFileSystem::new(seed);
    files.crash_after(1 + rng.below(300));
    let mut log = RaftLog::create(&dir.path().join("raft"), OWNER, files.clone(), SMALL)
        .expect("the log is created");
    let mut model = Models::new();
    let mut valid_states = vec![model.clone()];
    for _ in 0..120 {
        if files.has_crashed() {
            break;
        }
        let after = step(&mut log, &model, &mut rng);
        valid_states = match files.has_crashed() {
            // The crash interrupted the change: it is applied completely or not at all.
            true => vec![model.clone(), after.clone()],
            false => vec![after.clone()],
        };
        model = after;
    }
    let (loss, image) = files.crash();
    drop(log);
    restore(&dir.path().join("raft"), &image);
    Crashed {
        dir,
        loss,
        valid_states,
    }
}

fn open(dir: &Path) -> Result<Models, LogError> {
    let Some((log, contents)) = RaftLog::open(dir, DefaultFileSystem, SMALL)? else {
        return Ok(Models::new());
    };
    assert_eq!(log.owner(), OWNER);
    Ok(without_empty(
        contents
            .into_iter()
            .map(|(group, content)| (group, Model(content)))
            .collect(),
    ))
}

fn flip_bits(dir: &Path, count: u64, rng: &mut Rng) {
    let mut files: Vec<PathBuf> = fs::read_dir(dir)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .collect();
    files.retain(|path| {
        path.extension()
            .is_some_and(|suffix| suffix == "raftlog" || suffix == "rewrite")
    });
    files.sort();
    for _ in 0..count {
        let file = &files[rng.below(files.len() as u64) as usize];
        let mut content = fs::read(file).unwrap();
        if content.is_empty() {
            continue;
        }
        // Prefer the last record, since only that one could be taken for a torn one.
        let range = if rng.below(2) == 0 {
            content.len()
        } else {
            content.len().min(3000)
        };
        let offset = content.len() - 1 - rng.below(range as u64) as usize;
        content[offset] ^= 1 << rng.below(8);
        fs::write(file, content).unwrap();
    }
}

#[test]
fn acknowledged_entries_survive_any_crash() {
    let mut seen: BTreeMap<Loss, u32> = BTreeMap::new();
    for seed in 0..300 {
        let crashed = crash(seed);
        match open(&crashed.log()) {
            Ok(found) => {
                assert!(
                    crashed.valid_states.contains(&found),
                    "seed {seed}, {:?}: {found:?} is not in {:?}",
                    crashed.loss,
                    crashed.valid_states
                )
            }
            Err(other) => panic!("seed {seed}: {other}"),
        }
        *seen.entry(crashed.loss).or_default() += 1;
    }
    assert!(
        seen.len() == 4 && seen.values().all(|count| *count > 30),
        "{seen:?}"
    );
}

#[test]
fn a_log_with_flipped_bits_is_refused_or_has_the_acknowledged_entries() {
    let mut refused = 0;
    let mut accepted = 0;
    for seed in 2200..2500 {
        let crashed = crash(seed);
        if !crashed.log().is_dir() || crashed.valid_states[0].is_empty() {
            continue;
        }
        let mut rng = Rng::new(seed);
        let flips = 1 + rng.below(3);
        flip_bits(&crashed.log(), flips, &mut rng);
        match open(&crashed.log()) {
            Ok(found) => {
                assert!(
                    crashed.valid_states.contains(&found),
                    "seed {seed}, {:?}: {found:?} is not in {:?}",
                    crashed.loss,
                    crashed.valid_states
                );
                accepted += 1;
            }
            Err(LogError::Damaged { .. }) => refused += 1,
            Err(other) => panic!("seed {seed}: {other}"),
        }
    }
    // Flipped bits in padding, or in a record that was never acknowledged, do no harm.
    assert!(
        refused > 50 && accepted > 3,
        "{refused} refused, {accepted} accepted"
    );
}

#[test]
fn any_flipped_bit_in_the_last_record_is_detected() {
    let dir = temporary_folder();
    let path = dir.path().join("raft");
    let mut log =
        RaftLog::create(&path, OWNER, DefaultFileSystem, SMALL).expect("the log is created");
    log.append(GROUP, Some(&hard_state(1, 0)), &entries(1..=1, 1))
        .expect("the change is valid");
    log.commit().unwrap();
    drop(log);
    let file = path.join("0000000000000001.raftlog");
    let content = fs::read(&file).unwrap();
    for padding in [0, 4096] {
        for bit in 0..content.len() * 8 {
            let mut altered = content.clone();
            altered[bit / 8] ^= 1 << (bit % 8);
            altered.resize(content.len() + padding, 0);
            fs::write(&file, altered).unwrap();
            assert!(
                matches!(open(&path), Err(LogError::Damaged { .. })),
                "bit {bit}"
            );
        }
    }
}

#[test]
fn a_flipped_bit_in_a_rewritten_record_is_detected() {
    let dir = temporary_folder();
    let path = dir.path().join("raft");
    let mut rng = Rng::new(7);
    let mut log =
        RaftLog::create(&path, OWNER, CrashFileSystem::new(7), SMALL).expect("the log is created");
    let mut model = Models::new();
    let is_large_rewrite = |file: &PathBuf| {
        file.extension().is_some_and(|suffix| suffix == "rewrite")
            && fs::metadata(file).unwrap().len() >= 4000
    };
    let rewritten_file = loop {
        model = step(&mut log, &model, &mut rng);
        if let Some(file) = fs::read_dir(&path)
            .unwrap()
            .map(|entry| entry.unwrap().path())
            .find(is_large_rewrite)
        {
            break file;
        }
    };
    drop(log);
    assert_eq!(open(&path).unwrap(), model);
    let content = fs::read(&rewritten_file).unwrap();
    let header = 69 * 8;
    for bit in (header..content.len() * 8).filter(|bit| *bit < header + 256 || bit % 331 == 0) {
        let mut altered = content.clone();
        altered[bit / 8] ^= 1 << (bit % 8);
        fs::write(&rewritten_file, altered).unwrap();
        assert!(
            matches!(open(&path), Err(LogError::Damaged { .. })),
            "bit {bit} of {}",
            content.len() * 8
        );
    }
}

#[test]
fn a_missing_log_file_is_detected() {
    let dir = temporary_folder();
    let path = dir.path().join("raft");
    let mut log =
        RaftLog::create(&path, OWNER, DefaultFileSystem, SMALL).expect("the log is created");
    let mut rng = Rng::new(1);
    for index in 1..40 {
        let bytes: Vec<u8> = (0..2000).map(|_| rng.next() as u8).collect();
        log.append(
            GROUP,
            None,
            &[RaftEntry {
                index,
                term: 1,
                bytes: bytes.into(),
            }],
        )
        .expect("the change is valid");
        log.commit().unwrap();
    }
    drop(log);
    fs::remove_file(path.join("0000000000000002.raftlog")).unwrap();
    assert!(matches!(open(&path), Err(LogError::Damaged { .. })));
}

#[test]
fn acknowledged_entries_survive_a_full_or_read_only_disk() {
    const NO_SPACE: i32 = 28;
    const READ_ONLY: i32 = 30;
    for seed in 0..40 {
        let dir = temporary_folder();
        let path = dir.path().join("raft");
        let mut rng = Rng::new(seed);
        let files = CrashFileSystem::new(seed);
        let mut log =
            RaftLog::create(&path, OWNER, files.clone(), SMALL).expect("the log is created");
        let why = if seed % 2 == 0 { NO_SPACE } else { READ_ONLY };
        files.limit_writes(rng.below(60_000) as usize, why);
        let mut model = Model::default();
        let error = loop {
            let entries = some_entries(&mut rng, model.last_index() + 1);
            log.append(GROUP, None, &entries)
                .expect("the change is valid");
            match log.commit() {
                Ok(()) => model.append(None, &entries),
                Err(error) => break error,
            }
        };
        let is_expected_error = if why == NO_SPACE {
            matches!(error, WriteError::DiskFull { .. })
        } else {
            matches!(error, WriteError::ReadOnly { .. })
        };
        assert!(is_expected_error, "seed {seed}: {error}");
        drop(log);
        assert_eq!(
            open(&path).unwrap(),
            without_empty([(GROUP, model)].into()),
            "seed {seed}"
        );
    }
}

#[test]
fn a_failed_fsync_is_an_error_and_never_repeated() {
    let dir = temporary_folder();
    let files = CrashFileSystem::new(1);
    let mut log = RaftLog::create(&dir.path().join("raft"), OWNER, files.clone(), SMALL)
        .expect("the log is created");
    files.fail_syncs();
    let before = files.syncs();
    log.append(GROUP, None, &entries(1..=3, 1))
        .expect("the change is valid");
    assert!(matches!(log.commit(), Err(WriteError::Io { .. })));
    log.append(GROUP, None, &entries(4..=4, 1))
        .expect("the change is valid");
    assert!(log.commit().is_err());
    drop(log);
    assert_eq!(files.syncs(), before + 1);
}

#[test]
fn adjacent_writes_share_one_fsync() {
    let dir = temporary_folder();
    let files = CrashFileSystem::new(1);
    let mut log = RaftLog::create(&dir.path().join("raft"), OWNER, files.clone(), SMALL)
        .expect("the log is created");
    let before = files.syncs();
    log.append(GROUP, Some(&hard_state(1, 0)), &entries(1..=3, 1))
        .expect("the change is valid");
    log.append(GROUP, Some(&hard_state(2, 1)), &entries(2..=5, 2))
        .expect("the change is valid");
    log.commit().unwrap();
    assert_eq!(files.syncs(), before + 1);
}

#[test]
fn replaced_entries_do_not_return_from_a_rewritten_file() {
    let dir = temporary_folder();
    let path = dir.path().join("raft");
    let mut log =
        RaftLog::create(&path, OWNER, DefaultFileSystem, SMALL).expect("the log is created");
    log.append(GROUP, None, &entries(1..=9, 1)).unwrap();
    log.erase_removed_entries().unwrap();
    log.commit().unwrap();
    log.finish_cleaning();
    // This entry fills its file, which the compaction then deletes.
    log.append(
        GROUP,
        None,
        &[RaftEntry {
            index: 5,
            term: 2,
            bytes: vec![7; SMALL as usize].into(),
        }],
    )
    .unwrap();
    log.commit().unwrap();
    log.set_snapshot(GROUP, SnapshotId { index: 5, term: 2 })
        .unwrap();
    log.compact(GROUP, 6).unwrap();
    log.commit().unwrap();
    drop(log);
    assert_eq!(open(&path).unwrap()[&GROUP].0.entries, []);
}
