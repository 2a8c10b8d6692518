//! `hivemind backup --data-dir` saves what the data directory of a stopped node has.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use hivemind_core::regions::GLOBAL;
use hivemind_core::storage::{RaftWrite, Write};
use hivemind_storage::Storage;
use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::host::Host;
use hivemind_test_support::process::Process;
use hivemind_test_support::wait::until;
use serde_json::Value;

use crate::backup_files::tool;
use crate::damaged_copies::three_voters;
use crate::salvage::{flip_bit, move_to_files, places_of};

/// The time of the last change and the size of everything below a path.
fn inventory(path: &Path) -> BTreeMap<PathBuf, (SystemTime, u64)> {
    let found = fs::metadata(path).unwrap();
    let below = fs::read_dir(path)
        .into_iter()
        .flatten()
        .flat_map(|entry| inventory(&entry.unwrap().path()));
    below
        .chain([(path.to_owned(), (found.modified().unwrap(), found.len()))])
        .collect()
}

/// Creates the file `saved`, and checks that the data directory stays as it is.
fn back_up(host: &Host, options: &str) -> CommandOutput {
    let before = inventory(&host.path("data"));
    let output = tool(
        host,
        &format!("backup saved --force --json --data-dir data {options}"),
    );
    assert_eq!(inventory(&host.path("data")), before);
    output
}

fn restore(host: &Host) -> (Host, Process) {
    tool(host, "backup verify saved").success();
    let new = Host::new();
    new.set_up(&[
        "restore",
        host.path("saved").to_str().unwrap(),
        "--without-key",
        "--yes",
        "--http-listen",
        "127.0.0.1:0",
    ])
    .success();
    let daemon = new.start_daemon();
    (new, daemon)
}

/// Makes the write of the key `poison` undecodable, so that applying it panics. The node also
/// forgets that it is committed. Returns its index.
fn poison_entry(host: &Host) -> u64 {
    let (mut storage, mut recovered, _) = Storage::open(&host.path("data"), &Vec::new).unwrap();
    let mut log = recovered.raft_logs.remove(&GLOBAL).unwrap();
    let offset_in = |bytes: &[u8]| memchr::memmem::find(bytes, b"poison");
    let place = log
        .entries
        .iter()
        .position(|entry| offset_in(&entry.bytes).is_some())
        .unwrap();
    let mut entries = log.entries.split_off(place);
    let index = entries[0].index;
    let mut bytes = entries[0].bytes.to_vec();
    bytes[offset_in(&entries[0].bytes).unwrap()] = 0xff;
    entries[0].bytes = bytes.into();
    // In protobuf, the last value of a field counts. This is the field of the commit index, with
    // seven bits in each byte.
    let commit = [0x18, (index - 1) as u8 | 0x80, ((index - 1) >> 7) as u8];
    let hard_state = [&log.hard_state.unwrap()[..], &commit].concat();
    storage
        .write(&[Write::Raft {
            group: GLOBAL,
            write: RaftWrite::Append {
                hard_state: Some(hard_state.into()),
                entries,
            },
        }])
        .unwrap();
    index
}

#[test]
fn an_entry_that_panics_is_named_and_only_the_operator_can_leave_it_out() {
    let (hosts, daemons): (Vec<Host>, Vec<Process>) = three_voters().into_iter().unzip();
    for key in ["before", "poison", "after"] {
        tool(&hosts[0], &format!("kv set {key} 1")).success();
    }
    for host in &hosts {
        tool(host, "kv show after").success();
    }
    // A voter can respond before its own copy of an entry is durable.
    for daemon in daemons {
        daemon.stop();
    }
    let entries: Vec<u64> = hosts.iter().map(poison_entry).collect();
    let way_out = format!("--stop-before global:{}", entries[0]);
    let host = &hosts[1];
    let wait_for_way_out = |line: &str| {
        let names_it = |output: CommandOutput| (output.stdout + &output.stderr).contains(&way_out);
        until(
            || format!("{:?}", tool(host, line)),
            || names_it(tool(host, line)).then_some(()),
        );
    };

    let mut daemons = vec![host.spawn_daemon(&[])];
    for is_committed in [false, true] {
        if is_committed {
            daemons.extend([&hosts[0], &hosts[2]].map(|host| host.spawn_daemon(&[])));
            wait_for_way_out("problems");
        }
        wait_for_way_out("backup online");
        wait_for_way_out("recover --without-key --yes");
        tool(host, "region copies").success();
        assert!(
            daemons
                .iter_mut()
                .all(|daemon| daemon.exit_status().is_none())
        );
    }
    drop(daemons);

    let refused = back_up(host, "");
    assert!(
        refused.status == 1 && refused.stderr.contains(&way_out) && !host.path("saved").exists(),
        "{refused:?}"
    );
    let saved: Value = back_up(
        host,
        &format!("{way_out} --data-dir {}", hosts[2].data_dir()),
    )
    .json();
    assert_eq!(saved["warnings"].as_array().unwrap().len(), 1, "{saved}");
    let (new, _daemon) = restore(host);
    assert_eq!(
        ["before", "poison", "after"].map(|key| tool(&new, &format!("kv show {key}")).status),
        [0, 1, 1]
    );
}

#[test]
fn a_damaged_folder_gives_all_that_can_be_read_and_stays_as_it_is() {
    const MARK: &str = "the-damage-hits-here";
    let (host, daemon) = Host::first_voter();
    tool(&host, &format!("kv set damaged {}", MARK.repeat(2_000))).success();
    tool(&host, "kv set in-file 1").success();
    move_to_files(&host, "kv", MARK);
    tool(&host, "kv set in-log 1").success();
    daemon.kill();
    for (file, offset) in places_of(&host.path("data/records"), MARK) {
        flip_bit(&file, offset);
    }
    // An older snapshot and the log would bring the record back.
    let mut snapshots = inventory(&host.path("data/groups/snapshots-1"));
    snapshots.retain(|path, _| {
        path.extension()
            .is_some_and(|extension| extension == "snapshot")
    });
    for older in snapshots.keys().rev().skip(1) {
        fs::remove_file(older).unwrap();
    }
    flip_bit(&host.path("data/identity"), 60);
    fs::remove_dir_all(host.path("data/snapshots")).unwrap();
    fs::create_dir_all(host.path("data/damaged/1-1")).unwrap();
    fs::rename(
        host.path("data/groups"),
        host.path("data/damaged/1-1/groups"),
    )
    .unwrap();

    let output = back_up(&host, "");
    assert!(
        output.status == 0 && output.stderr.contains("warning"),
        "{output:?}"
    );
    let (new, _daemon) = restore(&host);
    assert_eq!(
        ["in-file", "in-log", "damaged"].map(|key| tool(&new, &format!("kv show {key}")).status),
        [0, 0, 3]
    );
}

#[test]
fn a_running_node_and_wrong_arguments_are_refused_and_a_missing_region_is_an_error() {
    let (host, daemon) = Host::first_voter();
    assert_eq!(tool(&host, "backup saved --data-dir data").status, 1);
    daemon.stop();
    let other_cluster = Host::new();
    other_cluster.init().success();
    let cases = [
        ("--stop-before global", 2),
        ("--stop-before global:3 --stop-before global:4", 2),
        ("--stop-before global:0", 1),
        ("--stop-before eu:3", 1),
        ("--copy 1-99-99", 1),
        ("--data-dir missing", 1),
        (&format!("--data-dir {}", other_cluster.data_dir()), 1),
    ];
    for (options, status) in cases {
        assert_eq!(back_up(&host, options).status, status, "{options}");
    }
    assert_eq!(tool(&host, "backup data/saved --data-dir data").status, 2);

    fs::remove_dir_all(host.path("data/groups")).unwrap();
    assert_eq!(back_up(&host, "").status, 1);
    assert!(host.path("saved.incomplete").exists() && !host.path("saved").exists());
}
