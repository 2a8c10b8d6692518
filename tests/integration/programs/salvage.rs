//! Records that no voter can read are an error for their readers, until an operator restores them
//! or gives them up.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use hivemind_api::model::{
    ApiErrorBody, Fetched, Losses, RecordPage, RegionDetail, Salvaged, VoterCopyState,
};
use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::host::{Host, free_port, send, try_send};
use hivemind_test_support::process::Process;
use hivemind_test_support::wait::{TIMEOUT, until};

use crate::backup_files::{assert_bad_input_is_refused, create_key, tool};
use crate::damaged_copies::{three_voters, wait_for_three_voters};
use crate::large_regions::put_keys;

const MARK: &str = "the-damage-hits-here";
const SALVAGE: [&str; 3] = ["region", "salvage", "global"];

/// The files at or below a path that have a text, and its first offset in each.
pub(crate) fn places_of(path: &Path, text: impl AsRef<[u8]> + Copy) -> Vec<(PathBuf, u64)> {
    if let Ok(folder) = fs::read_dir(path) {
        return folder
            .flat_map(|entry| places_of(&entry.unwrap().path(), text))
            .collect();
    }
    // The daemon may have deleted the file.
    let content = fs::read(path).unwrap_or_default();
    Vec::from_iter(
        memchr::memmem::find(&content, text.as_ref())
            .map(|offset| (path.to_owned(), offset as u64)),
    )
}

pub(crate) fn flip_bit(path: &Path, offset: u64) {
    let file = fs::File::options()
        .read(true)
        .write(true)
        .open(path)
        .unwrap();
    let mut byte = [0];
    file.read_exact_at(&mut byte, offset).unwrap();
    file.write_all_at(&[byte[0] ^ 1], offset).unwrap();
}

/// A temporary file and the parity have the same bytes earlier, but a restart ignores them.
fn is_in_stored_snapshot(host: &Host, bytes: &[u8]) -> bool {
    places_of(&host.path("data/groups"), bytes)
        .iter()
        .any(|(file, _)| {
            file.extension()
                .is_some_and(|extension| extension == "snapshot")
        })
}

/// Waits until a text is in a file of records that a snapshot names. Before, a restart would take
/// it from the Raft log.
fn place_in_files(host: &Host, text: &str) -> (PathBuf, u64) {
    let is_named = |file: &Path| {
        let name = file.file_name().unwrap().to_string_lossy();
        let hash = name
            .split_once('-')
            .and_then(|(hash, _size)| data_encoding::HEXLOWER.decode(hash.as_bytes()).ok());
        file.extension().is_none() && hash.is_some_and(|hash| is_in_stored_snapshot(host, &hash))
    };
    let find = || {
        places_of(&host.path("data/records"), text)
            .into_iter()
            .find(|(file, _)| is_named(file))
    };
    until(|| format!("no file of records has {text}"), find)
}

/// Fills a table until the record with this text has left the memory.
pub(crate) fn move_to_files(host: &Host, table: &str, text: &str) {
    put_keys(host, 20, &format!("?table={table}"));
    place_in_files(host, text);
}

fn try_backup(host: &Host, name: &str) -> CommandOutput {
    host.hivemind(&[
        "backup",
        "--force",
        "--json",
        host.path(name).to_str().unwrap(),
    ])
}

/// Retries a backup until no repair prevents it.
pub(crate) fn back_up(host: &Host, name: &str) -> CommandOutput {
    until(
        || format!("{:?}", try_backup(host, name)),
        || Some(try_backup(host, name)).filter(|output| output.status == 0),
    )
}

/// Damages the record with [`MARK`] on all these hosts, and then lets them find that.
fn damage(hosts: &[&Host]) {
    let places: Vec<_> = hosts
        .iter()
        .map(|host| place_in_files(host, MARK))
        .collect();
    places
        .iter()
        .for_each(|(file, offset)| flip_bit(file, *offset));
    for host in hosts {
        let backup = try_backup(host, "scan");
        // The regular check may have been faster.
        assert!(
            backup.status == 3 || backup.stderr.contains("warning"),
            "{backup:?}"
        );
    }
}

/// So large that no other record shares its checksum.
fn marked_value() -> String {
    MARK.repeat(2_000)
}

fn wait_for_loss(host: &Host, stream: &str) {
    let losses = host.poll(&SALVAGE, |losses: &Losses| !losses.streams.is_empty());
    assert_eq!(
        losses
            .streams
            .iter()
            .map(|loss| (&*loss.stream, loss.records))
            .collect::<Vec<_>>(),
        [(stream, 1)]
    );
}

fn salvage(host: &Host, options: &[&str]) -> CommandOutput {
    host.hivemind(&[&SALVAGE, options].concat())
}

fn request(host: &Host, method: &str, path: &str) -> (u16, String) {
    try_send(
        &host.path("data/hivemind.sock"),
        method,
        &format!("/api/v1/{path}"),
        "",
    )
    .unwrap()
}

fn assert_lost(host: &Host, method: &str, path: &str) {
    let (status, body) = request(host, method, path);
    assert!(
        status == 503
            && serde_json::from_str::<ApiErrorBody>(&body)
                .unwrap()
                .is_about_lost_records(),
        "{path}: {status} {body:.300}"
    );
}

fn get_from_consul(address: &str, path: &str) -> String {
    let mut stream = TcpStream::connect(address).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    write!(
        stream,
        "GET {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"
    )
    .unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).unwrap();
    response
}

#[test]
fn a_lost_key_is_an_error_until_it_comes_from_a_backup() {
    let host = Host::new();
    let consul = format!("127.0.0.1:{}", free_port());
    host.init_with(&[
        "--roles",
        "host,consul_api",
        "--set",
        &format!("consul_api.listen={consul}"),
    ])
    .success();
    let _daemon = host.start_daemon();
    host.hivemind(&["kv", "put", "a/b", "older"]).success();
    back_up(&host, "early");
    let recipient = create_key(&host, "key");
    let in_series = format!("backup series --json --keep 1 --recipient {recipient}");
    let older: serde_json::Value = tool(&host, &in_series).json();
    host.hivemind(&["kv", "put", "a/b", &marked_value()])
        .success();
    move_to_files(&host, "kv", MARK);
    tool(&host, &format!("backup nightly --recipient {recipient}")).success();
    damage(&[&host]);
    wait_for_loss(&host, "kv");

    for path in [
        "kv/a/b",
        "kv/a/b?consistency=local",
        "kv",
        "entries?prefix=a/",
    ] {
        assert_lost(&host, "GET", path);
    }
    for path in ["/v1/kv/a/b", "/v1/kv/a?recurse"] {
        let response = get_from_consul(&consul, path);
        assert!(
            response.starts_with("HTTP/1.1 500") && response.contains("salvage"),
            "{response}"
        );
    }
    for command in [
        &["kv", "get", "a/b"][..],
        &["kv", "list"],
        &["kv", "export"],
        &["kv", "history", "a/b"],
        &["watch", "kv/a/", "--once"],
    ] {
        let failed = host.hivemind(command);
        assert!(
            failed.status == 3 && failed.stderr.contains("salvage"),
            "{command:?}: {failed:?}"
        );
    }
    let watched = host.path("watched");
    let output = fs::File::create(&watched).unwrap();
    let _watcher = Process::spawn(
        host.hivemind_command()
            .args(["kv", "watch", "a/"])
            .stdout(output.try_clone().unwrap())
            .stderr(output),
    );
    let wait_for_output = |text: &str| {
        until(
            || fs::read_to_string(&watched).unwrap(),
            || places_of(&watched, text).pop(),
        )
    };
    wait_for_output("salvage");
    host.hivemind(&["kv", "get", "k0"]).success();
    host.hivemind(&["kv", "put", "k0", "newer"]).success();
    assert!(back_up(&host, "nightly").stderr.contains("warning"));
    // The older file stays in spite of the limit.
    tool(&host, "backup series --keep 1").success();
    assert_bad_input_is_refused(&host, older["file"].as_str().unwrap(), |arguments| {
        salvage(&host, &[&["--from"], arguments].concat())
    });

    let (other, _other_daemon) = Host::first_voter();
    back_up(&other, "backup");
    let restore = |file: PathBuf| {
        salvage(
            &host,
            &[
                "--json",
                "--from",
                file.to_str().unwrap(),
                "--identity-file",
                host.path("key").to_str().unwrap(),
            ],
        )
    };
    for (file, reason) in [
        (other.path("backup"), "another cluster"),
        (host.path("early"), "lacks"),
        (host.path("nightly"), "lacks"),
    ] {
        let refused = restore(file);
        assert!(
            refused.status == 1 && refused.stderr.contains(reason),
            "{refused:?}"
        );
    }
    assert_eq!(
        restore(host.path("nightly.before-loss"))
            .json::<Salvaged>()
            .count,
        1
    );
    assert!(host.hivemind(&["kv", "get", "a/b"]).success() == marked_value());
    assert_eq!(host.hivemind(&["kv", "get", "k0"]).success(), "newer");
    wait_for_output(MARK);
    assert!(!back_up(&host, "nightly").stderr.contains("warning"));
}

#[test]
fn a_key_is_given_up_only_after_every_voter_has_answered() {
    let mut voters = three_voters();
    let (third, daemon) = voters.pop().unwrap();
    let first = &voters[0].0;
    first.hivemind(&["kv", "put", "a", "older"]).success();
    first
        .hivemind(&["kv", "put", "a", &marked_value()])
        .success();
    move_to_files(&third, "kv", MARK);
    let (file, offset) = place_in_files(&third, MARK);
    daemon.stop();
    flip_bit(&file, offset);
    damage(&[first, &voters[1].0]);
    let show = ["region", "show", "global"];
    let shown = first.poll(&show, |shown: &RegionDetail| {
        shown
            .progress
            .iter()
            .filter(|copy| copy.missing_records == 1)
            .count()
            == 2
    });
    assert!(
        shown.region.hosts.iter().all(|host| host.voter),
        "{shown:?}"
    );
    assert!(
        shown
            .region
            .group
            .unwrap()
            .copies
            .iter()
            .all(|copy| copy.state != VoterCopyState::Current)
    );
    assert_eq!(first.hivemind(&["voters", "--can-stop", "eu3"]).status, 1);
    assert_ne!(salvage(first, &["--give-up", "--yes"]).status, 0);

    let _daemon = third.start_daemon();
    wait_for_loss(first, "kv");
    // No replica is better than another one now.
    wait_for_three_voters(first);
    first.poll(&show, |shown: &RegionDetail| {
        shown
            .progress
            .iter()
            .filter(|copy| copy.needs_salvage)
            .count()
            == 3
    });
    assert_eq!(
        salvage(first, &["--give-up"]).status,
        2,
        "it needs a confirmation"
    );
    assert_eq!(
        salvage(first, &["--give-up", "--yes", "--stream", "other"]).status,
        1
    );
    assert_eq!(
        salvage(&third, &["--give-up", "--yes", "--json"])
            .json::<Salvaged>()
            .count,
        1
    );
    for verb in ["get", "rollback"] {
        assert_eq!(third.hivemind(&["kv", verb, "a"]).status, 1);
    }
    first.poll(&show, |shown: &RegionDetail| shown.progress.is_empty());
}

#[test]
fn readers_of_a_log_wait_at_a_lost_record_and_get_a_gap_when_it_is_given_up() {
    let (host, _daemon) = Host::first_voter();
    // A reader continues after this revision below.
    host.hivemind(&["kv", "put", "a", "0"]).success();
    host.hivemind(&["stream", "create", "orders"]).success();
    host.hivemind(&["consumer", "create", "orders", "billing"])
        .success();
    let append = |body: &str| {
        send(
            &host,
            "POST",
            "/api/v1/streams/orders/records/created",
            body,
        )
    };
    append(&marked_value());
    for _ in 0..20 {
        append(&"x".repeat(500_000));
    }
    damage(&[&host]);
    wait_for_loss(&host, "orders");
    let read = "streams/orders/records?from=1&limit=1";
    let fetch = "streams/orders/consumers/billing/fetch";
    assert_lost(&host, "GET", "streams/orders/records?from=start");
    assert_lost(&host, "POST", fetch);
    host.hivemind(&["kv", "put", "a", "1"]).success();
    salvage(&host, &["--give-up", "--yes", "--stream", "orders"]).success();
    let page: RecordPage = serde_json::from_str(&request(&host, "GET", read).1).unwrap();
    assert!(page.gap.is_some() && page.records.len() == 1);
    let fetched: Fetched = serde_json::from_str(&request(&host, "POST", fetch).1).unwrap();
    assert!(fetched.gap && !fetched.records.is_empty());
}
