//! The files of backups: their check, their encryption, and series of them.

use std::collections::BTreeSet;
use std::fs;
use std::io::Write as _;

use age::secrecy::ExposeSecret as _;
use age::x25519::Identity;
use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::host::Host;
use hivemind_test_support::time_limit::TimedCommand as _;
use serde_json::Value;

use crate::saved_files::saved_on_windows;

const SECRET: &str = "only-for-the-holder-of-the-key";

/// Runs the CLI in the directory of a host.
pub(crate) fn tool(host: &Host, line: &str) -> CommandOutput {
    CommandOutput::new(
        &host
            .hivemind_command()
            .current_dir(host.path(""))
            .args(line.split_whitespace())
            .timed_output()
            .unwrap(),
    )
}

/// Writes a secret key to a file of the host, as `age-keygen` does. Returns the public key.
pub(crate) fn create_key(host: &Host, name: &str) -> String {
    let identity = Identity::generate();
    fs::write(
        host.path(name),
        format!(
            "# public key: {}\n{}\n",
            identity.to_public(),
            identity.to_string().expose_secret()
        ),
    )
    .unwrap();
    identity.to_public().to_string()
}

fn names_in(host: &Host, folder: &str) -> BTreeSet<String> {
    fs::read_dir(host.path(folder))
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .collect()
}

/// Passes bad copies of a backup of the host to a reader, with the file `key`. An encrypted one
/// also comes with a wrong key and with none.
pub(crate) fn assert_bad_input_is_refused(
    host: &Host,
    name: &str,
    read: impl Fn(&[&str]) -> CommandOutput,
) {
    let path = |name| host.path(name).display().to_string();
    let assert_refused = |content: &[u8], key, reason: &str| {
        fs::write(host.path("bad"), content).unwrap();
        let output = read(&[&path("bad"), "--identity-file", &path(key)]);
        assert!(
            output.status == 1 && output.stdout.is_empty() && output.stderr.contains(reason),
            "{name}, {reason}: {output:?}"
        );
    };
    let whole = fs::read(host.path(name)).unwrap();
    for offset in [40, 1_000, whole.len() - 1] {
        assert_refused(&whole[..offset], "key", "incomplete");
        let mut flipped = whole.clone();
        flipped[offset] ^= 1;
        assert_refused(&flipped, "key", "damaged");
    }
    assert_refused(&[&whole[..], b"\n"].concat(), "key", "copy it again");
    if whole.starts_with(b"age") {
        create_key(host, "wrong-key");
        assert_refused(&whole, "wrong-key", "not encrypted for this key");
        assert_eq!(read(&[&path(name)]).status, 2);
    }
}

#[test]
fn a_backup_is_verified_and_restored_elsewhere_only_if_it_is_whole_and_the_key_fits() {
    let (host, daemon) = Host::first_voter();
    tool(&host, &format!("kv set a {SECRET}")).success();
    tool(&host, "stream create orders").success();
    host.hivemind_with_input(&["stream", "append", "orders", "created"], "1\n2\n")
        .success();
    let listed: Value = tool(&host, "stream list --json").json();
    tool(&host, "backup plain").success();
    fs::write(
        host.path("recipients"),
        &saved_on_windows(&format!("# Anna\n{}\n", create_key(&host, "key")))[1],
    )
    .unwrap();
    fs::copy(host.path("plain"), host.path("encrypted.partial")).unwrap();
    tool(
        &host,
        &format!(
            "backup encrypted --recipients-file recipients --recipient {}",
            create_key(&host, "second-key")
        ),
    )
    .success();
    assert!(!String::from_utf8_lossy(&fs::read(host.path("encrypted")).unwrap()).contains(SECRET));
    assert!(!host.path("encrypted.partial").exists());
    daemon.stop();

    let other = Host::new();
    let before = names_in(&other, "");
    let verify =
        |arguments: &[&str]| other.hivemind(&[&["backup", "--json", "verify"], arguments].concat());
    let restore = |arguments: &[&str]| {
        other.set_up(&[&["restore", "--without-key", "--yes"], arguments].concat())
    };
    let path = |name| host.path(name).display().to_string();
    for name in ["plain", "encrypted"] {
        let summary: Value = verify(&[&path(name), "--identity-file", &path("second-key")]).json();
        assert_eq!(summary["encrypted"], name == "encrypted");
        for field in [
            "name",
            "table",
            "records",
            "subjects",
            "bytes",
            "revision",
            "consumers",
        ] {
            let column = |list: &Value| {
                list["streams"]
                    .as_array()
                    .unwrap()
                    .iter()
                    .map(|stream| stream[field].clone())
                    .collect::<Vec<_>>()
            };
            assert_eq!(column(&summary), column(&listed), "{field}");
        }
        assert_bad_input_is_refused(&host, name, verify);
        assert_bad_input_is_refused(&host, name, restore);
    }
    assert_eq!(names_in(&other, ""), before);
    for saved in saved_on_windows(&fs::read_to_string(host.path("key")).unwrap()) {
        fs::write(host.path("key"), saved).unwrap();
        verify(&[&path("encrypted"), "--identity-file", &path("key")]).success();
    }
    restore(&[
        &path("encrypted"),
        "--identity-file",
        &path("key"),
        "--http-listen",
        "127.0.0.1:0",
    ])
    .success();
    let _daemon = other.start_daemon();
    assert_eq!(tool(&other, "kv show a").success(), SECRET);
}

#[test]
fn a_backup_opens_only_with_its_passphrase() {
    let (host, _daemon) = Host::first_voter();
    tool(&host, "backup plain").success();
    // The work factor of the CLI would cost seconds.
    let mut recipient = age::scrypt::Recipient::new("a long passphrase".into());
    recipient.set_work_factor(2);
    fs::write(
        host.path("encrypted"),
        age::encrypt(&recipient, &fs::read(host.path("plain")).unwrap()).unwrap(),
    )
    .unwrap();
    assert_eq!(tool(&host, "backup verify encrypted").status, 2);
    for (passphrase, status) in [("another passphrase\n", 1), ("a long passphrase\r\n", 0)] {
        fs::write(host.path("passphrase"), passphrase).unwrap();
        assert_eq!(
            tool(
                &host,
                "backup verify encrypted --age-passphrase-file passphrase"
            )
            .status,
            status
        );
    }
}

#[test]
fn a_mistake_in_the_keys_creates_no_backup_and_shows_no_secret() {
    let (host, _daemon) = Host::first_voter();
    create_key(&host, "key");
    fs::write(host.path("empty"), "# none\n").unwrap();
    let before = names_in(&host, "");
    for option in [
        "--recipient=",
        "--recipient age1x",
        "--recipients-file key",
        "--recipients-file empty",
        "--age-passphrase-file empty",
    ] {
        let output = tool(&host, &format!("backup new {option}"));
        assert!(
            output.status == 2 && !output.stderr.contains("AGE-SECRET"),
            "{option}: {output:?}"
        );
    }
    assert_eq!(names_in(&host, ""), before);
}

#[test]
fn a_damaged_length_does_not_load_the_backup_into_memory() {
    let host = Host::new();
    let mut file = fs::File::create(host.path("large")).unwrap();
    file.write_all(&[b"hm:backp\x03\0\0\0", &(100_u64 << 20).to_le_bytes()[..]].concat())
        .unwrap();
    file.set_len(128 << 20).unwrap();
    let mut limited = std::process::Command::new("sh");
    limited
        .args([
            "-c",
            r#"ulimit -d 65536; exec "$0" backup verify "$1""#,
            env!("CARGO_BIN_EXE_hivemind"),
        ])
        .arg(host.path("large"));
    let output = CommandOutput::new(&limited.env_remove("RUST_MIN_STACK").timed_output().unwrap());
    assert!(
        output.status == 1 && output.stderr.contains("damaged"),
        "{output:?}"
    );
}

#[test]
fn backup_and_its_subcommand_need_a_file() {
    let (host, _daemon) = Host::first_voter();
    for arguments in ["backup", "backup verify"] {
        assert_eq!(tool(&host, arguments).status, 2, "{arguments}");
    }
    tool(&host, "backup ./verify").success();
    tool(&host, "backup verify verify").success();
}

#[test]
fn a_series_loses_only_its_own_oldest_files_and_only_to_a_complete_backup() {
    let (host, daemon) = Host::first_voter();
    fs::create_dir(host.path("safe")).unwrap();
    let encrypted = format!("--recipient {}", create_key(&host, "key"));
    let back_up = |options: &str| {
        let saved: Value = tool(&host, &format!("backup --json safe/daily {options}")).json();
        saved["file"].as_str().unwrap().replace("safe/", "")
    };
    let path = |name: &str| host.path("safe").join(name);
    let first = back_up(&format!("--keep 2 {encrypted}"));
    let (series, time) = first.rsplit_once('.').unwrap();
    for copy in [
        "daily".to_owned(),
        format!("{first}.kept"),
        format!("{series}.1"),
        format!("daily.0123456789abcdef.{time}"),
    ] {
        fs::copy(path(&first), path(&copy)).unwrap();
    }
    fs::write(
        path(&format!("{series}.20000101T000000000Z")),
        "not a backup",
    )
    .unwrap();
    std::os::unix::fs::symlink("daily", path(&format!("{series}.20000102T000000000Z"))).unwrap();
    let mut foreign = names_in(&host, "safe");
    foreign.remove(&first);
    let assert_series = |names: &[&String]| {
        assert_eq!(
            names_in(&host, "safe"),
            foreign
                .iter()
                .chain(names.iter().copied())
                .cloned()
                .collect()
        )
    };

    // A killed command has left this.
    fs::copy(path(&first), path("daily.partial")).unwrap();
    let second = back_up("--keep 2");
    assert_series(&[&first, &second]);
    let third = back_up("--keep 2");
    assert_series(&[&second, &third]);
    fs::rename(path(&third), path(&format!("{series}.29990101T000000000Z"))).unwrap();
    let after_wrong_clock = back_up("--keep 1");
    assert_series(&[&after_wrong_clock]);
    daemon.stop();
    assert_eq!(
        tool(&host, &format!("backup safe/daily --keep 1 {encrypted}")).status,
        3
    );
    assert_series(&[&after_wrong_clock]);
}

#[test]
fn a_restore_refuses_a_working_cluster_whose_ca_the_backup_does_not_know() {
    let [lost, working, rehearsal] = std::array::from_fn(|_| Host::new());
    let secrets = lost.init().success();
    let [backup, key] = ["backup", "key"].map(|name| lost.path(name).display().to_string());
    fs::write(&key, secrets.lines().last().unwrap()).unwrap();
    let daemon = lost.start_daemon();
    lost.hivemind(&["backup", &backup]).success();
    daemon.stop();
    let restore = [
        "restore",
        &backup,
        "--key-file",
        &key,
        "--yes",
        "--http-listen",
        "127.0.0.1:0",
    ];
    working.set_up(&restore).success();
    let _daemon = working.start_daemon();
    working.poll(&["status"], |status: &Value| {
        !status["leader"].is_null() && status["condition"]["degraded"] == false
    });
    let members: Value = working.hivemind(&["members", "--json"]).json();
    let address = members["members"][0]["addresses"][0].as_str().unwrap();

    let refused = rehearsal.set_up(&[&restore[..], &["--running-host", address]].concat());
    assert!(
        refused.status == 1 && refused.stderr.contains("the cluster works"),
        "{refused:?}"
    );
}
