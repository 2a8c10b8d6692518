//! Tests of data directories that are in use, not writable, or not a node's.

use std::fs;
use std::io::{self, Read as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::{Command, Stdio};

use super::{create_voter, open, open_error, reopen};
use crate::OpenError;

#[test]
fn only_the_owner_can_read_the_folder_and_its_files() {
    let dir = tempfile::tempdir().unwrap();
    drop(create_voter(dir.path()));
    for (name, expected) in [
        ("", 0o700),
        ("identity", 0o600),
        ("lock", 0o600),
        ("snapshots", 0o700),
        ("raft", 0o700),
    ] {
        let mode = fs::metadata(dir.path().join(name))
            .unwrap()
            .permissions()
            .mode()
            & 0o777;
        assert_eq!(mode, expected, "{name:?}");
    }
}

#[test]
fn a_path_to_a_file_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("data");
    fs::write(&file, b"mine").unwrap();
    assert!(matches!(open_error(&file), OpenError::NotADirectory { .. }));
    assert!(matches!(
        open_error(&file.join("below")),
        OpenError::NotADirectory { .. }
    ));
    assert_eq!(fs::read(&file).unwrap(), b"mine");
}

#[test]
fn a_folder_that_cannot_be_created_is_reported_as_not_writable() {
    // Not even root can create directories in sysfs.
    let error = open_error(Path::new("/sys/hivemind-data"));
    assert!(matches!(error, OpenError::NotWritable { .. }), "{error}");
    let read_only = OpenError::io(
        Path::new("/data"),
        io::Error::from(io::ErrorKind::ReadOnlyFilesystem),
    );
    assert!(matches!(read_only, OpenError::NotWritable { .. }));
}

#[test]
fn a_folder_with_other_files_is_refused_and_not_changed() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("thesis.tex"), b"years of work").unwrap();
    let error = open_error(dir.path());
    assert!(
        matches!(&error, OpenError::NotADataFolder { found, .. } if found == "thesis.tex"),
        "{error}"
    );
    assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);
}

#[test]
fn a_newer_format_and_an_invalid_format_file_are_distinct_errors() {
    let dir = tempfile::tempdir().unwrap();
    drop(create_voter(dir.path()));
    let format = dir.path().join("format");
    fs::write(&format, "hivemind data folder, format 8\n").unwrap();
    assert!(matches!(
        open_error(dir.path()),
        OpenError::NewerFormat {
            found: 8,
            supported: 7
        }
    ));
    for content in ["", "hivemind data folder, format 0\n", "nonsense"] {
        fs::write(&format, content).unwrap();
        assert!(
            matches!(open_error(dir.path()), OpenError::Damaged { .. }),
            "{content:?}"
        );
    }
    fs::remove_file(&format).unwrap();
    assert!(matches!(open_error(dir.path()), OpenError::Damaged { .. }));
}

#[test]
fn the_format_rises_with_the_features_and_never_falls() {
    let dir = tempfile::tempdir().unwrap();
    for (needed, expected) in [(1, 1), (2, 2), (3, 3), (2, 3)] {
        let (mut storage, _) = reopen(dir.path());
        storage
            .needed_format()
            .store(needed, std::sync::atomic::Ordering::Release);
        storage
            .write(&[hivemind_core::storage::Write::ClearCache])
            .unwrap();
        assert_eq!(
            fs::read_to_string(dir.path().join("format")).unwrap(),
            format!("hivemind data folder, format {expected}\n")
        );
    }
}

#[test]
fn a_folder_in_use_is_refused_with_the_process_id() {
    let dir = tempfile::tempdir().unwrap();
    let (storage, _) = reopen(dir.path());
    let error = open_error(dir.path());
    assert!(
        matches!(error, OpenError::InUse { by: Some(pid), .. } if pid == std::process::id()),
        "{error}"
    );
    drop(storage);
    reopen(dir.path());
}

#[test]
fn a_folder_opens_again_while_other_threads_start_programs() {
    let dir = tempfile::tempdir().unwrap();
    drop(create_voter(dir.path()));
    let starter =
        std::thread::spawn(|| (0..200).all(|_| Command::new("true").status().unwrap().success()));
    while !starter.is_finished() {
        reopen(dir.path());
    }
    assert!(starter.join().unwrap());
}

#[test]
fn a_folder_in_use_by_another_process_is_refused_until_it_ends() {
    let dir = tempfile::tempdir().unwrap();
    drop(create_voter(dir.path()));
    let mut other = Command::new("flock")
        .arg("--nonblock")
        .arg(dir.path().join("lock"))
        .args(["sh", "-c", "echo held; read line"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("flock is part of every Debian");
    let mut output = [0; 5];
    other
        .stdout
        .as_mut()
        .unwrap()
        .read_exact(&mut output)
        .expect("flock has the lock");
    assert!(matches!(open_error(dir.path()), OpenError::InUse { .. }));
    drop(other.stdin.take());
    other.wait().unwrap();
    assert!(open(dir.path()).is_ok());
}
