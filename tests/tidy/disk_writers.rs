//! Each source file of a node or role that writes files has a decision about the budget of the
//! disk.

use super::tracked_files::{File, Finding, tracked_files};
use super::{assert_no_findings, assert_rule_detects, rust_source};

const CHECKED_FOLDERS: [&str; 2] = ["hivemind-node/", "roles/"];
/// The CLI writes where its user says. The callers of `atomic_file` are checked instead of it.
const UNCHECKED_FOLDERS: [&str; 3] = [
    "hivemind-node/cli/",
    "hivemind-node/runtime/src/testing/",
    "hivemind-node/base/src/atomic_file/",
];

/// Code that can create a file, or make one larger.
const WRITES: [&str; 16] = [
    "fs::write",
    "fs::copy",
    "hard_link",
    "File::create",
    ".write(true",
    ".append(true",
    "OFlags::CREATE",
    "atomic_file::replace",
    "atomic_file::rewrite",
    "atomic_file::{",
    "atomic_file::open_in_place",
    "Replacement::",
    "Rewrite::",
    "sled::Config",
    "Engine::open",
    "Outbox::open",
];

enum Decision {
    /// Its files can grow, so it asks the `DiskBudget`.
    Asks,
    /// This other file asks for it.
    AskedBy(&'static str),
    /// Its files are small, and the lowest floor of the budget is for them.
    Small,
    /// It moves or replaces data that the directory has already. A refusal would lose that data, or
    /// keep its disk space in use.
    Moves,
    /// It writes outside the data directory.
    Outside,
}

use Decision::{AskedBy, Asks, Moves, Outside, Small};

const WRITERS: &[(&str, Decision)] = &[
    ("daemon/src/preparation.rs", Outside),
    ("daemon/src/settings_file/effective.rs", Small),
    ("daemon/src/settings_file/found.rs", Small),
    ("pki/src/ca_files.rs", Small),
    ("runtime/src/enroll/bootstrap/record.rs", Small),
    ("runtime/src/enroll/certificate_file.rs", Small),
    ("runtime/src/announcements/maintenance.rs", Small),
    ("runtime/src/event_queue/ids.rs", Small),
    ("runtime/src/event_queue/store.rs", Asks),
    ("runtime/src/runs/local_files.rs", Asks),
    (
        "runtime/src/table_copies/database.rs",
        AskedBy("stored_copies/mod.rs"),
    ),
    ("runtime/src/node/advertised_address.rs", Small),
    ("runtime/src/node/local_sessions.rs", Small),
    ("runtime/src/node/reboot.rs", Small),
    (
        "runtime/src/outbox/checked.rs",
        AskedBy("event_queue/store.rs"),
    ),
    ("runtime/src/outbox/files.rs", Asks),
    ("runtime/src/outbox/repair.rs", Moves),
    ("runtime/src/runs/checked_copy.rs", Asks),
    ("runtime/src/runs/executor_task.rs", Small),
    ("runtime/src/runs/output_store.rs", Asks),
    ("runtime/src/runs/rollout/driver.rs", Small),
    ("runtime/src/runs/rollout/host_drain.rs", Small),
    ("server/src/state/credential_uses.rs", Small),
    ("server/src/state/last_backup.rs", Small),
    ("server/src/listener/standby.rs", Small),
    ("server/src/tls/browser_certificate.rs", Small),
    ("services/src/history/problem_file.rs", Asks),
    ("services/src/history/timeline/journal.rs", Asks),
    ("services/src/syslog/outbox.rs", AskedBy("outbox/files.rs")),
    ("services/src/web_hooks/problems/store.rs", Small),
    ("storage/src/cache.rs", Asks),
    ("storage/src/damaged_files.rs", Moves),
    ("storage/src/data_folder/mod.rs", Small),
    (
        "storage/src/snapshot_files/early.rs",
        AskedBy("raft_log/budget.rs"),
    ),
    ("storage/src/identity_file.rs", Small),
    ("storage/src/migrate/data_folder.rs", Moves),
    ("storage/src/migrate/lite.rs", Moves),
    ("storage/src/raft_log/cleaner.rs", Moves),
    ("storage/src/raft_log/receipt.rs", Small),
    ("storage/src/raft_log/repair.rs", Moves),
    ("storage/src/own_config_file.rs", Small),
    // The control plane does not ask: all other writers give way to it.
    ("storage/src/raft_log/mod.rs", AskedBy("raft_log/budget.rs")),
    ("storage/src/record_files/mod.rs", Asks),
    ("storage/src/data_folder/setup_marker.rs", Small),
    ("storage/src/slot_files.rs", Moves),
    (
        "storage/src/snapshot_files/mod.rs",
        AskedBy("raft_log/budget.rs"),
    ),
    ("storage/src/data_folder/start_reserve.rs", Asks),
    ("storage/src/stopped_folder.rs", Outside),
    ("roles/dns_processor/src/last_valid_store.rs", Small),
    ("roles/host/src/services/journal.rs", Small),
    ("roles/host/src/services/store.rs", Small),
    ("roles/nginx/src/install/candidate.rs", Outside),
    ("roles/nginx/src/install/certificates.rs", Outside),
    ("roles/nginx/src/install/include_files.rs", Outside),
    ("roles/nginx/src/install/mod.rs", Outside),
    ("roles/nginx/src/private_nginx.rs", Outside),
    ("roles/nginx/src/saved_certificates.rs", Small),
    ("roles/nginx/src/saved_guards.rs", Small),
    ("roles/nginx/src/service.rs", Small),
    ("roles/nginx/src/working_routes.rs", Small),
    (
        "hivemind-node/base/src/config_file/installation.rs",
        Outside,
    ),
    ("hivemind-node/base/src/config_file/mod.rs", Outside),
];

fn writes_files(file: &File) -> bool {
    let has_write = |text: &str| WRITES.iter().any(|write| text.contains(write));
    // The first search is much faster, and excludes most files.
    has_write(&file.text) && has_write(&rust_source::production_code(file))
}

fn undecided_writers(files: &[File]) -> Vec<Finding> {
    const WHY: &str = "it writes files: ask the `DiskBudget` if they can grow, and add the decision to tests/tidy/disk_writers.rs";
    let is_in =
        |file: &File, folders: &[&str]| folders.iter().any(|folder| file.path.starts_with(folder));
    let checked = files.iter().filter(|file| {
        file.is_rust() && is_in(file, &CHECKED_FOLDERS) && !is_in(file, &UNCHECKED_FOLDERS)
    });
    let unlisted =
        checked.filter(|file| !WRITERS.iter().any(|(path, _)| file.path.ends_with(path)));
    unlisted
        .filter(|file| writes_files(file))
        .map(|file| file.finding(None, WHY))
        .collect()
}

#[test]
fn each_writer_of_files_has_a_decision_about_the_budget() {
    assert_rule_detects(
        undecided_writers,
        &[
            ("roles/a/src/b.rs", "fs::write(path, text)?;\n"),
            (
                "hivemind-node/a/src/b.rs",
                "File::options().append(true).open(path)?;\n",
            ),
        ],
        &[
            ("roles/a/src/b.rs", "fs::read(path)?;\n"),
            (
                "hivemind-node/storage/src/cache.rs",
                "fs::write(path, text)?;\n",
            ),
        ],
    );
    assert_no_findings(undecided_writers);
}

#[test]
fn each_listed_writer_still_writes_and_each_that_can_grow_asks_the_budget() {
    let file = |path: &str| {
        tracked_files()
            .iter()
            .find(|file| file.path.ends_with(path))
            .unwrap_or_else(|| panic!("{path} is gone"))
    };
    for (path, decision) in WRITERS {
        assert!(
            writes_files(file(path)),
            "{path} writes no files; remove it from the list"
        );
        let asker = match decision {
            Asks => path,
            AskedBy(other) => other,
            Small | Moves | Outside => continue,
        };
        assert!(
            rust_source::production_code(file(asker)).contains("(DiskUse::"),
            "{asker} does not ask the budget for {path}"
        );
    }
}
