//! In a directory with one host per file, the right hosts are active whatever happens to the files.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use hivemind_host::file::FileProblem;
use hivemind_host::file_content::{FileContent, is_host_file};
use hivemind_host::{FolderUpdate, HostFileRules, HostSet};
use proptest::prelude::*;

fn new_hosts() -> HostSet {
    HostSet::new(HostFileRules::new("hive.").expect("a valid zone"))
}

fn write(hosts: &mut HostSet, files: &[(&str, &str)]) -> FolderUpdate {
    let read = files
        .iter()
        .map(|(path, text)| {
            (
                PathBuf::from(path),
                FileContent::Bytes(text.as_bytes().to_vec()),
            )
        })
        .collect();
    hosts.update(read, &BTreeSet::new())
}

fn remove(hosts: &mut HostSet, path: &str) -> FolderUpdate {
    hosts.update(BTreeMap::new(), &BTreeSet::from([PathBuf::from(path)]))
}

/// The names of the changed hosts and of the removed ones.
fn names(change: &FolderUpdate) -> (Vec<&str>, Vec<&str>) {
    let changed = change
        .changed
        .iter()
        .map(|host| host.name.as_str())
        .collect();
    (
        changed,
        change.removed.iter().map(|name| name.as_str()).collect(),
    )
}

/// The files whose host name is already used, each with the name and the file that uses it.
fn name_conflicts(change: &FolderUpdate) -> Vec<(&str, &str, &str)> {
    let conflicts = change.errors.iter().map(|error| match &error.problem {
        FileProblem::DuplicateHostName { name, other } => (
            error.file.to_str().expect("UTF-8"),
            name.as_str(),
            other.to_str().expect("UTF-8"),
        ),
        other => panic!("{other}"),
    });
    conflicts.collect()
}

#[test]
fn hidden_files_and_editor_backups_are_not_host_files() {
    for name in ["web1.toml", "hosts.d/Web 1.toml", "WEB1.TOML"] {
        assert!(is_host_file(Path::new(name)), "{name}");
    }
    for name in [
        ".web1.toml",
        "web1.toml~",
        ".web1.toml.swp",
        "#web1.toml#",
        ".#web1.toml",
        "web1.toml.bak",
        "4913",
        "..data",
        ".toml",
        "web1",
    ] {
        assert!(!is_host_file(Path::new(name)), "{name}");
    }
    assert!(
        write(
            &mut new_hosts(),
            &[("web1.toml~", "addresses = []"), (".web1.toml", "x")]
        )
        .is_empty()
    );
}

#[test]
fn a_file_with_the_same_meaning_as_before_changes_nothing() {
    let mut hosts = new_hosts();
    assert_eq!(
        names(&write(
            &mut hosts,
            &[("a.toml", "addresses = [\"10.0.0.1\"]")]
        )),
        (vec!["a"], vec![])
    );
    assert!(
        write(
            &mut hosts,
            &[(
                "a.toml",
                "# written differently\nname='A'\naddresses = ['10.0.0.1']"
            )]
        )
        .is_empty()
    );
}

#[test]
fn an_invalid_file_keeps_its_last_valid_version_active_and_is_reported_once() {
    let mut hosts = new_hosts();
    write(&mut hosts, &[("a.toml", "addresses = [\"10.0.0.1\"]")]);
    let change = write(&mut hosts, &[("a.toml", "adresses = []")]);
    assert_eq!((names(&change), change.errors.len()), ((vec![], vec![]), 1));
    assert_eq!(hosts.hosts().len(), 1);
    assert!(write(&mut hosts, &[("a.toml", "adresses = []")]).is_empty());
    let change = write(&mut hosts, &[("a.toml", "addresses = [\"10.0.0.1\"]")]);
    assert_eq!((names(&change), change.errors.len()), ((vec![], vec![]), 0));
    assert_eq!(change.corrected, [PathBuf::from("a.toml")]);
}

#[test]
fn a_file_that_was_never_valid_has_no_host() {
    let mut hosts = new_hosts();
    assert_eq!(write(&mut hosts, &[("a.toml", "")]).errors.len(), 1);
    assert!(hosts.hosts().is_empty());
}

#[test]
fn removing_a_file_removes_its_host_even_if_the_file_was_invalid() {
    let mut hosts = new_hosts();
    write(&mut hosts, &[("a.toml", "addresses = []")]);
    write(&mut hosts, &[("a.toml", "wrong")]);
    let change = remove(&mut hosts, "a.toml");
    assert_eq!(
        (names(&change), change.errors.len()),
        ((vec![], vec!["a"]), 0)
    );
    assert_eq!(change.corrected, [PathBuf::from("a.toml")]);
}

#[test]
fn renaming_a_host_adds_a_new_one_and_removes_the_old_one() {
    let mut hosts = new_hosts();
    write(&mut hosts, &[("a.toml", "addresses = []")]);
    assert_eq!(
        names(&write(&mut hosts, &[("a.toml", "name = \"b\"")])),
        (vec!["b"], vec!["a"])
    );
}

#[test]
fn at_the_start_the_first_of_two_files_gets_the_host_name() {
    let change = write(
        &mut new_hosts(),
        &[
            ("b.toml", "name = \"x\"\naddresses = [\"10.0.0.2\"]"),
            ("a.toml", "name = \"x\""),
        ],
    );
    assert_eq!(
        (names(&change), name_conflicts(&change)),
        ((vec!["x"], vec![]), vec![("b.toml", "x", "a.toml")])
    );
    assert!(change.changed[0].host.addresses.is_empty());
}

#[test]
fn a_duplicate_host_name_is_reported_at_the_line_of_its_key() {
    let change = write(
        &mut new_hosts(),
        &[
            ("a.toml", "name = \"x\""),
            ("b.toml", "# a comment\nname = \"x\""),
        ],
    );
    let error = &change.errors[0];
    assert_eq!(
        (
            error.file.as_path(),
            error.line,
            error.column,
            error.key.as_str()
        ),
        (Path::new("b.toml"), 2, 8, "name")
    );
}

#[test]
fn a_file_keeps_its_host_name_until_it_is_removed() {
    let mut hosts = new_hosts();
    write(&mut hosts, &[("b.toml", "name = \"x\"")]);
    let change = write(
        &mut hosts,
        &[("a.toml", "name = \"x\"\naddresses = [\"10.0.0.2\"]")],
    );
    assert_eq!(name_conflicts(&change), [("a.toml", "x", "b.toml")]);
    let change = remove(&mut hosts, "b.toml");
    assert_eq!(
        (names(&change), change.errors.len()),
        ((vec!["x"], vec![]), 0)
    );
    assert_eq!(change.corrected, [PathBuf::from("a.toml")]);
}

#[test]
fn a_file_that_cannot_get_its_new_host_name_keeps_the_old_one() {
    let mut hosts = new_hosts();
    write(
        &mut hosts,
        &[("a.toml", "name = \"a\""), ("b.toml", "name = \"b\"")],
    );
    let change = write(
        &mut hosts,
        &[
            ("a.toml", "name = \"b\""),
            ("0.toml", "name = \"a\"\naddresses = [\"10.0.0.1\"]"),
        ],
    );
    assert_eq!(names(&change), (vec![], vec![]));
    assert_eq!(
        name_conflicts(&change),
        [("0.toml", "a", "a.toml"), ("a.toml", "b", "b.toml")]
    );
}

#[test]
fn two_files_can_exchange_their_host_names_at_once() {
    let mut hosts = new_hosts();
    write(
        &mut hosts,
        &[
            ("a.toml", "name = \"x\"\naddresses = [\"10.0.0.1\"]"),
            ("b.toml", "name = \"y\""),
        ],
    );
    let change = write(
        &mut hosts,
        &[
            ("a.toml", "name = \"y\"\naddresses = [\"10.0.0.1\"]"),
            ("b.toml", "name = \"x\""),
        ],
    );
    assert_eq!(
        (names(&change), change.errors.len()),
        ((vec!["x", "y"], vec![]), 0)
    );
}

#[test]
fn a_file_that_cannot_be_read_is_an_error() {
    let unreadable = FileContent::Unreadable {
        reason: "Permission denied".to_owned(),
    };
    let files = BTreeMap::from([
        (PathBuf::from("a.toml"), unreadable),
        (
            PathBuf::from("b.toml"),
            FileContent::TooLarge { size: 1 << 30 },
        ),
    ]);
    let errors = new_hosts().update(files, &BTreeSet::new()).errors;
    assert!(
        matches!(errors[0].problem, FileProblem::Unreadable { .. }),
        "{errors:?}"
    );
    assert!(
        matches!(
            errors[1].problem,
            FileProblem::TooLarge {
                size: 0x4000_0000,
                ..
            }
        ),
        "{errors:?}"
    );
}

/// Removes a file, makes it invalid, or gives it one of four host names.
fn apply(hosts: &mut HostSet, file: u8, edit: Option<Option<u8>>) -> FolderUpdate {
    let path = format!("{file}.toml");
    match edit {
        None => remove(hosts, &path),
        Some(None) => write(hosts, &[(&path, "wrong")]),
        Some(Some(name)) => write(
            hosts,
            &[(
                &path,
                &format!("name = \"h{name}\"\naddresses = [\"10.0.0.{file}\"]"),
            )],
        ),
    }
}

proptest! {
    #[test]
    fn applying_all_changes_gives_the_active_hosts(
        edits in proptest::collection::vec((0_u8..4, proptest::option::of(proptest::option::of(0_u8..4))), 1..40)
    ) {
        let mut hosts = new_hosts();
        let mut published = BTreeMap::new();
        for (file, edit) in edits {
            let change = apply(&mut hosts, file, edit);
            for name in change.removed {
                prop_assert!(published.remove(&name).is_some());
            }
            for host in change.changed {
                prop_assert_ne!(published.insert(host.name.clone(), host.clone()), Some(host));
            }
            let active: BTreeMap<_, _> = hosts.hosts().into_iter().map(|(name, host)| (name.clone(), host.clone())).collect();
            prop_assert_eq!(&active, &published);
        }
    }
}
