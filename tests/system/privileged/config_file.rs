//! Configuration files and links of other users. Only root can create them.
#![allow(clippy::unwrap_used, reason = "a test's helpers fail as tests do")]

use std::io::Read as _;
use std::os::unix::fs::{MetadataExt as _, chown, lchown, symlink};
use std::process::{Command, Stdio};
use std::{fs, io};

use hivemind_base::config_file::{ConfigFile, InstallError};
use hivemind_test_support::time_limit::{TimedChild as _, TimedReader};

const NEEDS_ROOT: &str = "run this test as root";

#[tokio::test]
async fn a_link_of_another_user_is_not_followed() {
    let folder = tempfile::tempdir().unwrap();
    let secret = folder.path().join("secret");
    let link = folder.path().join("app.conf");
    fs::write(&secret, "1").unwrap();
    symlink("secret", &link).unwrap();
    lchown(&link, Some(1), None).expect(NEEDS_ROOT);
    let error = ConfigFile::new(link).install("2").await.unwrap_err();
    assert!(
        matches!(&error, InstallError::File { source, .. } if source.kind() == io::ErrorKind::PermissionDenied),
        "{error}"
    );
    assert_eq!(fs::read_to_string(secret).unwrap(), "1");
}

#[tokio::test]
async fn a_replaced_file_keeps_its_owner() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("app.conf");
    fs::write(&file, "old").unwrap();
    chown(&file, Some(1), Some(2)).expect(NEEDS_ROOT);
    ConfigFile::new(&file).install("new").await.unwrap();
    let metadata = fs::metadata(&file).unwrap();
    assert_eq!(
        (
            metadata.uid(),
            metadata.gid(),
            fs::read_to_string(file).unwrap().as_str()
        ),
        (1, 2, "new")
    );
}

#[tokio::test]
async fn a_file_that_must_be_overwritten_stays_whole_if_its_disk_is_full() {
    let folder = tempfile::tempdir().unwrap();
    let script = "mkdir disk; mount -t tmpfs -o size=8k none disk; echo old > disk/a; touch app.conf; mount --bind disk/a app.conf; echo; exec cat";
    let mut holder = Command::new("unshare");
    holder
        .args(["--mount", "sh", "-ec", script])
        .current_dir(folder.path());
    let mut holder = holder
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    TimedReader(holder.stdout.as_mut().unwrap())
        .read_exact(&mut [0])
        .expect(NEEDS_ROOT);
    let file = format!("/proc/{}/cwd/app.conf", holder.id());
    // Another namespace does not see a mount point as one, but the file stays in place because of
    // its second name.
    fs::hard_link(
        format!("/proc/{}/cwd/disk/a", holder.id()),
        format!("/proc/{}/cwd/disk/b", holder.id()),
    )
    .unwrap();
    let error = ConfigFile::new(&file)
        .install(vec![b'x'; 20_000])
        .await
        .unwrap_err();
    assert!(error.to_string().contains("free some space"), "{error}");
    assert_eq!(fs::read_to_string(file).unwrap(), "old\n");
    drop(holder.stdin.take());
    holder.timed_wait();
}
