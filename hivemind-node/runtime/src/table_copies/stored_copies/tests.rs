//! What the disk has after each kind of change. The tests choose the time.

use std::fs;

use super::*;

const CLUSTER: ClusterId = ClusterId(7);
const SECRET: &str = "hunter2";

fn id() -> TableId {
    TableId {
        region: "global".into(),
        table: StreamName::new("kv").unwrap(),
    }
}

/// A data directory, and a cache of one table.
struct Host {
    stored: StoredCopies,
    states: CopyStates,
    now: Instant,
    folder: tempfile::TempDir,
}

impl Host {
    /// The saved cache has the key `db/password`.
    fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let now = Instant::now();
        let (stored, states) =
            StoredCopies::open(folder.path(), DiskBudget::default(), CLUSTER, now);
        let mut host = Host {
            stored,
            states,
            now,
            folder,
        };
        host.save_after(Duration::ZERO);
        assert_eq!(
            fs::read_dir(&host.folder).unwrap().count(),
            0,
            "a host without copies has no database"
        );
        host.begin_list(1);
        host.write("db/password", SECRET);
        host.save_after(Duration::ZERO);
        assert!(host.disk_has(SECRET));
        host
    }

    fn begin_list(&mut self, list: u64) {
        let copy = TableCopy::new(id().table);
        self.states.insert(
            id(),
            CopyState {
                copy,
                group: GroupId(1),
                prefixes: CopyPrefixes::default(),
                updated: Timestamp(9),
                list,
                deletions: 0,
            },
        );
    }

    /// An empty body deletes the key.
    fn write(&mut self, key: &str, body: &str) {
        let state = self.states.get_mut(&id()).unwrap();
        let revision = Revision(state.copy.revision().0 + 1);
        state.copy.add(&Arc::new(Record {
            revision,
            subject: Subject::new(key).unwrap(),
            body: body.to_owned().into(),
            author: "test".into(),
            time: Timestamp(1),
            expires: None,
            is_deletion: body.is_empty(),
        }));
        state.copy.set_revision(revision);
        state.deletions += u64::from(body.is_empty());
    }

    fn save_after(&mut self, time: Duration) -> u64 {
        self.now += time;
        self.stored.save(&self.states, self.now)
    }

    fn crash_and_start(&mut self, cluster: ClusterId) -> CopyStates {
        self.stored.database.close();
        let (stored, found) =
            StoredCopies::open(self.folder.path(), DiskBudget::default(), cluster, self.now);
        self.stored = stored;
        self.stored.save(&found, self.now);
        found
    }

    fn assert_survives_a_crash(&mut self) {
        let found = self.crash_and_start(CLUSTER);
        assert!(found.keys().eq(self.states.keys()));
        for (found, expected) in found.values().zip(self.states.values()) {
            assert_eq!(found.head(CLUSTER, &id()), expected.head(CLUSTER, &id()));
            assert!(found.copy.records().eq(expected.copy.records()));
        }
    }

    fn disk_has(&self, text: &str) -> bool {
        String::from_utf8_lossy(&content_of(self.folder.path())).contains(text)
    }
}

/// The bytes of all files in a directory.
fn content_of(path: &Path) -> Vec<u8> {
    match fs::read_dir(path) {
        Ok(entries) => entries
            .map(|entry| content_of(&entry.unwrap().path()))
            .collect::<Vec<_>>()
            .concat(),
        Err(_) => fs::read(path).unwrap(),
    }
}

/// A change after which the cache lacks the secret, and the time for which the disk may still have
/// it.
type Removal = (fn(&mut Host), Duration);

const REMOVALS: [Removal; 6] = [
    (|host| host.write("db/password", "other"), REPLACED_STAYS),
    (|host| host.write("db/password", ""), REWRITE_PAUSE),
    (|host| host.write(".protected//db", "1"), REWRITE_PAUSE),
    (|host| host.begin_list(2), REWRITE_PAUSE),
    (|host| host.states.clear(), REWRITE_PAUSE),
    (
        |host| {
            host.write("db/password", "");
            host.write("db/password", "other");
        },
        REWRITE_PAUSE,
    ),
];

#[test]
fn the_encoding_of_table_copies_is_as_released() {
    let format = hivemind_types::testing::Format::new("table-copies", 1_u8);
    format
        .with::<StoredKey>("Key")
        .with::<Head>("Head")
        .with::<Record>("Record")
        .assert_unchanged();
    hivemind_types::testing::Format::new("limited-table-copies", 1_u8)
        .with::<LimitedHead>("Head")
        .assert_unchanged();
}

#[test]
fn a_former_value_leaves_the_disk_with_the_rewrite_that_it_causes() {
    for (case, (remove, time)) in REMOVALS.into_iter().enumerate() {
        let mut host = Host::new();
        remove(&mut host);
        host.save_after(Duration::ZERO);
        assert_eq!(
            host.stored.next_rewrite(),
            Some(host.now + time),
            "case {case}"
        );
        host.save_after(time);
        assert!(!host.disk_has(SECRET), "case {case}");
        assert_eq!(host.stored.next_rewrite(), None, "case {case}");
        host.assert_survives_a_crash();
    }
}

#[test]
fn a_former_value_does_not_outlive_a_crash_before_that_rewrite() {
    for (case, (remove, _)) in REMOVALS.into_iter().enumerate() {
        let mut host = Host::new();
        remove(&mut host);
        host.save_after(Duration::ZERO);
        host.assert_survives_a_crash();
        assert!(!host.disk_has(SECRET), "case {case}");
    }
}

#[test]
fn a_node_that_stops_leaves_no_deleted_value() {
    let mut host = Host::new();
    host.write("db/password", "");
    host.stored.close(&host.states, host.now);
    assert!(!host.disk_has(SECRET));
}

#[test]
fn a_change_of_one_key_writes_only_that_key() {
    let mut host = Host::new();
    for number in 0..2_000 {
        host.write(&format!("key{number}"), "a");
    }
    host.save_after(Duration::ZERO);
    assert_eq!(host.stored.next_rewrite(), None, "new keys replace nothing");
    for body in ["b", ""] {
        host.write("key1000", body);
        assert!((1..200).contains(&host.save_after(Duration::ZERO)));
    }
    assert_eq!(host.save_after(Duration::ZERO), 0);
    host.assert_survives_a_crash();
}

#[test]
fn the_disk_stays_within_its_limit_however_often_a_large_key_is_written() {
    let mut host = Host::new();
    for round in 0..30 {
        host.write("state", &format!("{round:10}").repeat(50_000));
        host.save_after(Duration::ZERO);
        let bytes = content_of(host.folder.path()).len();
        assert!(bytes < 12 << 20, "{bytes} bytes in round {round}");
    }
    host.assert_survives_a_crash();
}

#[test]
fn another_cluster_removes_the_copies() {
    let mut host = Host::new();
    assert!(host.crash_and_start(ClusterId(8)).is_empty());
    assert!(!host.disk_has(SECRET));
}

#[test]
fn a_database_that_cannot_be_written_is_deleted_and_returns_later() {
    let mut host = Host::new();
    fs::write(
        host.folder.path().join(FOLDER).with_extension("new"),
        "an obstacle",
    )
    .unwrap();
    host.write("db/password", "");
    host.write("colour", "blue");
    host.save_after(REWRITE_PAUSE);
    host.save_after(RETRY_DELAY / 2);
    assert!(!host.folder.path().join(FOLDER).exists());
    host.save_after(RETRY_DELAY / 2);
    host.assert_survives_a_crash();
}

#[test]
fn the_file_of_f1457315_replaces_the_database_once() {
    let mut host = Host::new();
    host.begin_list(2);
    host.write("colour", "from the file");
    let batch: Vec<u8> = host.states[&id()]
        .all_changes(CLUSTER, &id())
        .flat_map(|change| codec::encode(&(0_u32, change)))
        .collect();
    let file = [
        &b"hm:cach1"[..],
        &(batch.len() as u64).to_le_bytes(),
        &crc32fast::hash(&batch).to_le_bytes(),
        &batch,
    ]
    .concat();
    fs::write(host.folder.path().join(FORMER_FILE), file).unwrap();
    for _start in 0..2 {
        host.assert_survives_a_crash();
        assert!(!host.folder.path().join(FORMER_FILE).exists());
    }
}

#[test]
fn copies_give_way_on_a_disk_without_room_and_return_with_it() {
    let mut host = Host::new();
    host.stored.budget.simulate(1 << 20, 60_000);
    host.write("large", &"x".repeat(10_000));
    // The next save is a rewrite.
    host.stored.database.close();
    assert_eq!(host.save_after(Duration::ZERO), 0);
    assert!(!host.disk_has(SECRET));
    host.stored.budget.simulate(1 << 30, 1 << 29);
    host.save_after(RETRY_DELAY);
    assert!(host.disk_has(SECRET));
}
