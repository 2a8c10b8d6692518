//! Watches real directories while files change in the ways of editors and deployment tools.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::time::Duration;

use hivemind_host::file::FileProblem;
use hivemind_host::watch::WatchError;
use hivemind_host::{FolderUpdate, FolderWatch, HostFileRules, MergedHost};
use tempfile::TempDir;
use tokio::time::timeout;

/// Upper limit for any change; only reached if the test fails.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Less than the interval of the periodic scan.
const EVENT_TIMEOUT: Duration = Duration::from_secs(4);

struct Watched {
    _root: TempDir,
    folder: PathBuf,
    watch: FolderWatch,
}

impl Watched {
    /// Watches a new directory that holds `web1.toml` with the address 10.0.0.1.
    async fn start() -> Watched {
        let root = tempfile::tempdir().expect("create a temporary folder");
        let folder = root.path().join("hosts.d");
        fs::create_dir(&folder).expect("create a folder");
        fs::write(folder.join("web1.toml"), host(1)).expect("write a file");
        let (watch, first) = FolderWatch::start_updates(&folder, rules())
            .await
            .expect("start the watch");
        assert_eq!(addresses(&first), ["web1 10.0.0.1"]);
        Watched {
            _root: root,
            folder,
            watch,
        }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.join(name)
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.path(name), text).expect("write a file");
    }

    async fn next(&mut self) -> FolderUpdate {
        timeout(TIMEOUT, self.watch.next_update())
            .await
            .expect("a change in time")
            .expect("the watch continues")
    }

    /// Waits until the host `web1` has `address`. A slow machine may report intermediate states.
    async fn wait_for_web1(&mut self, address: &str) {
        let wanted = format!("web1 {address}");
        while !addresses(&self.next().await).contains(&wanted) {}
    }
}

fn rules() -> HostFileRules {
    HostFileRules::new("hive.").expect("a zone")
}

fn host(number: u8) -> String {
    format!("addresses = [\"10.0.0.{number}\"]")
}

fn addresses(change: &FolderUpdate) -> Vec<String> {
    let listed = |host: &hivemind_host::HostDefinition| {
        host.host
            .addresses
            .iter()
            .map(ToString::to_string)
            .collect::<Vec<_>>()
            .join(" ")
    };
    change
        .changed
        .iter()
        .map(|host| format!("{} {}", host.name, listed(host)))
        .collect()
}

#[tokio::test]
async fn a_file_that_is_edited_in_place_is_reported() {
    let mut watched = Watched::start().await;
    watched.write("web1.toml", &host(2));
    watched.wait_for_web1("10.0.0.2").await;
}

#[tokio::test]
async fn adding_or_removing_a_file_adds_or_removes_its_host() {
    let mut watched = Watched::start().await;
    fs::rename(new_file(&watched, &host(9)), watched.path("db1.toml")).expect("rename");
    assert_eq!(addresses(&watched.next().await), ["db1 10.0.0.9"]);
    fs::remove_file(watched.path("db1.toml")).expect("remove");
    assert_eq!(watched.next().await.removed.len(), 1);
}

fn new_file(watched: &Watched, text: &str) -> PathBuf {
    let path = watched.path(".new");
    fs::write(&path, text).expect("write a file");
    path
}

#[tokio::test]
async fn replacing_a_file_by_renaming_never_removes_its_host() {
    let mut watched = Watched::start().await;
    fs::rename(new_file(&watched, &host(3)), watched.path("web1.toml")).expect("rename");
    let change = watched.next().await;
    assert_eq!(
        (addresses(&change), change.removed.len()),
        (vec!["web1 10.0.0.3".to_owned()], 0)
    );
}

#[tokio::test]
async fn saving_with_the_backup_procedure_of_vim_gives_the_new_content() {
    let mut watched = Watched::start().await;
    watched.write("4913", "");
    fs::remove_file(watched.path("4913")).expect("remove");
    fs::rename(watched.path("web1.toml"), watched.path("web1.toml~")).expect("rename");
    watched.write("web1.toml", &host(4));
    fs::remove_file(watched.path("web1.toml~")).expect("remove");
    watched.wait_for_web1("10.0.0.4").await;
}

#[tokio::test]
async fn a_file_with_the_same_meaning_is_ignored() {
    let mut watched = Watched::start().await;
    fs::rename(
        new_file(&watched, &format!("# the same\n{}", host(1))),
        watched.path("web1.toml"),
    )
    .expect("rename");
    fs::rename(new_file(&watched, &host(9)), watched.path("db1.toml")).expect("rename");
    let change = watched.next().await;
    assert_eq!(
        (addresses(&change), change.errors.len()),
        (vec!["db1 10.0.0.9".to_owned()], 0)
    );
}

#[tokio::test]
async fn an_invalid_file_is_reported_and_its_host_stays() {
    let mut watched = Watched::start().await;
    fs::rename(
        new_file(&watched, "addresses = [\"none\"]"),
        watched.path("web1.toml"),
    )
    .expect("rename");
    let change = watched.next().await;
    assert_eq!(
        (
            change.errors.len(),
            change.errors[0].line,
            change.removed.len()
        ),
        (1, 1, 0)
    );
    assert_eq!(change.errors[0].file, watched.path("web1.toml"));
}

#[tokio::test]
async fn replacing_a_linked_folder_gives_the_new_content() {
    let root = tempfile::tempdir().expect("create a temporary folder");
    let at = |name: &str| root.path().join(name);
    for (version, number) in [("..v1", 1), ("..v2", 2)] {
        fs::create_dir(at(version)).expect("create a folder");
        fs::write(at(version).join("web1.toml"), host(number)).expect("write a file");
    }
    symlink("..v1", at("..data")).expect("create a link");
    symlink("..data/web1.toml", at("web1.toml")).expect("create a link");
    let (mut watch, first) = FolderWatch::start_updates(root.path(), rules())
        .await
        .expect("start the watch");
    assert_eq!(addresses(&first), ["web1 10.0.0.1"]);
    symlink("..v2", at("..data_tmp")).expect("create a link");
    fs::rename(at("..data_tmp"), at("..data")).expect("rename");
    let change = timeout(TIMEOUT, watch.next_update())
        .await
        .expect("a change in time")
        .expect("the watch continues");
    assert_eq!(
        (addresses(&change), change.removed.len()),
        (vec!["web1 10.0.0.2".to_owned()], 0)
    );
}

#[tokio::test]
async fn a_removed_folder_keeps_its_hosts_until_a_new_one_replaces_it() {
    let mut watched = Watched::start().await;
    fs::rename(&watched.folder, watched.folder.with_extension("old")).expect("move the folder");
    fs::create_dir(&watched.folder).expect("create a folder");
    watched.write("web1.toml", &host(5));
    watched.wait_for_web1("10.0.0.5").await;
    watched.write("web1.toml", &host(6));
    watched.wait_for_web1("10.0.0.6").await;
}

/// Creates a file outside the watched directory with the address 10.0.0.7, and a link to it in the
/// directory.
async fn link_file(watched: &mut Watched) -> (TempDir, PathBuf) {
    let elsewhere = tempfile::tempdir().expect("create a temporary folder");
    let target = elsewhere.path().join("db1");
    fs::write(&target, host(7)).expect("write a file");
    symlink(&target, watched.path("db1.toml")).expect("create a link");
    assert_eq!(addresses(&watched.next().await), ["db1 10.0.0.7"]);
    (elsewhere, target)
}

/// Waits until the host `db1` has `address`, for less time than the periodic scan needs to find the
/// change.
async fn wait_for_db1_event(watched: &mut Watched, address: &str) {
    let change = async { while addresses(&watched.next().await) != [format!("db1 {address}")] {} };
    timeout(EVENT_TIMEOUT, change)
        .await
        .expect("the change is noticed without the periodic scan");
}

#[tokio::test]
async fn editing_the_target_of_a_link_is_noticed() {
    let mut watched = Watched::start().await;
    let (_elsewhere, target) = link_file(&mut watched).await;
    fs::write(&target, host(77)).expect("write a file");
    wait_for_db1_event(&mut watched, "10.0.0.77").await;
}

#[tokio::test]
async fn replacing_the_target_of_a_link_is_noticed_each_time() {
    let mut watched = Watched::start().await;
    let (elsewhere, target) = link_file(&mut watched).await;
    for number in [8, 9] {
        fs::write(elsewhere.path().join("new"), host(number)).expect("write a file");
        fs::rename(elsewhere.path().join("new"), &target).expect("rename");
        wait_for_db1_event(&mut watched, &format!("10.0.0.{number}")).await;
    }
}

#[tokio::test]
async fn replacing_a_folder_that_links_lead_through_is_noticed_each_time() {
    let mut watched = Watched::start().await;
    let volume = tempfile::tempdir().expect("create a temporary folder");
    let at = |name: &str| volume.path().join(name);
    for (version, number) in [("..v1", 7), ("..v2", 8), ("..v3", 9)] {
        fs::create_dir(at(version)).expect("create a folder");
        fs::write(at(version).join("db1.toml"), host(number)).expect("write a file");
    }
    symlink("..v1", at("..data")).expect("create a link");
    symlink(at("..data/db1.toml"), watched.path("db1.toml")).expect("create a link");
    wait_for_db1_event(&mut watched, "10.0.0.7").await;
    for (version, address) in [("..v2", "10.0.0.8"), ("..v3", "10.0.0.9")] {
        symlink(version, at("..tmp")).expect("create a link");
        fs::rename(at("..tmp"), at("..data")).expect("rename");
        wait_for_db1_event(&mut watched, address).await;
    }
}

#[tokio::test]
async fn several_files_of_one_host_are_merged_after_each_change() {
    let root = tempfile::tempdir().expect("create a temporary folder");
    let write = |name: &str, number: u8| {
        fs::write(root.path().join(".new"), host(number)).expect("write a file");
        fs::rename(root.path().join(".new"), root.path().join(name)).expect("rename");
    };
    let name = "web1".to_owned().try_into().expect("a name");
    let (mut watch, first) = FolderWatch::start_host(root.path(), MergedHost::new(name, rules()))
        .await
        .expect("start the watch");
    assert_eq!(
        (first.changed.len(), first.removed.len()),
        (0, 1),
        "there are no files"
    );
    let mut next = async || {
        timeout(TIMEOUT, watch.next_update())
            .await
            .expect("a change in time")
            .expect("the watch continues")
    };
    write("b.toml", 1);
    assert_eq!(addresses(&next().await), ["web1 10.0.0.1"]);
    write("a.toml", 2);
    assert_eq!(addresses(&next().await), ["web1 10.0.0.2 10.0.0.1"]);
    write("b.toml", 3);
    assert_eq!(addresses(&next().await), ["web1 10.0.0.2 10.0.0.3"]);
    fs::remove_file(root.path().join("a.toml")).expect("remove");
    assert_eq!(addresses(&next().await), ["web1 10.0.0.3"]);
    fs::remove_file(root.path().join("b.toml")).expect("remove");
    assert_eq!(next().await.removed.len(), 1);
}

#[tokio::test]
async fn a_device_in_the_folder_is_never_read() {
    let mut watched = Watched::start().await;
    symlink("/dev/zero", watched.path("zero.toml")).expect("create a link");
    let change = watched.next().await;
    assert_eq!(change.errors[0].file, watched.path("zero.toml"));
    assert!(
        matches!(change.errors[0].problem, FileProblem::Unreadable { .. }),
        "{}",
        change.errors[0]
    );
}

#[tokio::test]
async fn a_missing_folder_cannot_be_watched() {
    let missing = Path::new("/nowhere/hosts.d");
    let error = FolderWatch::start_updates(missing, rules())
        .await
        .expect_err("the folder is missing");
    assert!(matches!(error, WatchError::Folder { .. }), "{error}");
}

#[tokio::test]
async fn a_watch_can_be_stopped() {
    let watched = Watched::start().await;
    timeout(TIMEOUT, watched.watch.stop())
        .await
        .expect("the watch ends in time");
}
