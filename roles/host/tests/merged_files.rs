//! All files of a directory describe one host together. An error in one of them never withdraws
//! what is published.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use hivemind_host::file::{FileProblem, MAX_ERRORS};
use hivemind_host::file_content::FileContent;
use hivemind_host::{FolderUpdate, HostDefinition, HostFileError, HostFileRules, MergedHost};
use hivemind_sections::limits::{
    MAX_ADDRESSES, MAX_DNS_TAGS, MAX_INSTANCES, MAX_RECORDS, MAX_TAGS_PER_SERVICE,
};
use proptest::prelude::*;

fn new_host() -> MergedHost {
    MergedHost::new(
        "web1".to_owned().try_into().expect("a valid name"),
        HostFileRules::new("hive.").expect("a valid zone"),
    )
}

fn write(host: &mut MergedHost, files: &[(&str, &str)]) -> FolderUpdate {
    let read = files
        .iter()
        .map(|(path, text)| {
            (
                PathBuf::from(path),
                FileContent::Bytes(text.as_bytes().to_vec()),
            )
        })
        .collect();
    host.update(read, &BTreeSet::new())
}

fn remove(host: &mut MergedHost, path: &str) -> FolderUpdate {
    host.update(BTreeMap::new(), &BTreeSet::from([PathBuf::from(path)]))
}

/// The errors of files that are valid one by one, but not together. The host does not change.
fn merge_errors(files: &[(&str, &str)]) -> Vec<HostFileError> {
    for file in files {
        assert_eq!(write(&mut new_host(), &[*file]).errors, []);
    }
    let mut host = new_host();
    let change = write(&mut host, files);
    assert!(
        change.changed.is_empty() && change.removed.is_empty() && host.host().is_none(),
        "{change:?}"
    );
    change.errors
}

/// File, line, key and problem of an error.
fn parts(error: &HostFileError) -> (&Path, usize, &str, &FileProblem) {
    (&error.file, error.line, &error.key, &error.problem)
}

#[track_caller]
fn assert_only_error(
    errors: &[HostFileError],
    file: &str,
    line: usize,
    key: &str,
    problem: &FileProblem,
) {
    assert_eq!(
        errors.iter().map(parts).collect::<Vec<_>>(),
        [(Path::new(file), line, key, problem)]
    );
}

fn addresses(host: &HostDefinition) -> Vec<String> {
    host.host
        .addresses
        .iter()
        .map(ToString::to_string)
        .collect()
}

const WEB: &str = "[[service]]\nname = \"web\"\nport = 80\n";
const BLOG: &str = "[[dns]]\nname = \"blog.hive\"\ntype = \"TXT\"\ndata = \"a\"\n";

#[test]
fn two_files_cannot_have_the_same_http_route() {
    let route = |path: &str| {
        format!("[[http]]\nnames = [\"a.org\"]\npath = \"{path}\"\nservice = \"web\"\n")
    };
    let mut host = new_host();
    write(
        &mut host,
        &[("a.toml", &route("/")), ("b.toml", &route("/b"))],
    );
    assert_eq!(
        host.host().expect("valid files").http.section.routes.len(),
        2
    );
    let errors = merge_errors(&[("a.toml", &route("/")), ("b.toml", &route("/"))]);
    let problem = FileProblem::DuplicateRouteInOtherFile {
        route: "a.org/".to_owned(),
        location: "a.toml:1".to_owned(),
    };
    assert_only_error(&errors, "b.toml", 1, "http[0]", &problem);
}

#[test]
fn files_are_merged_in_the_order_of_their_names() {
    let change = write(
        &mut new_host(),
        &[
            (
                "20-web.toml",
                &format!("addresses = [\"10.0.0.2\", \"10.0.0.1\"]\n{WEB}"),
            ),
            (
                "10 base.toml",
                "name = \"Web1\"\naddresses = [\"10.0.0.1\", \"fd00::1\"]\n",
            ),
            (
                "30-dns.toml",
                &format!("{BLOG}[[service]]\nname = \"web\"\nport = 8080\n"),
            ),
            ("readme.txt", "not a host file"),
        ],
    );
    assert_eq!(change.errors, []);
    let [host] = change.changed.as_slice() else {
        panic!("{change:?}")
    };
    assert_eq!(host.name.as_str(), "web1");
    assert_eq!(
        addresses(host),
        ["10.0.0.1", "fd00::1", "10.0.0.2"],
        "a duplicate address counts once"
    );
    assert_eq!(
        host.services
            .entries
            .iter()
            .map(|service| service.port)
            .collect::<Vec<_>>(),
        [80, 8080]
    );
    assert_eq!(host.dns.records.len(), 1);
}

#[test]
fn adding_changing_or_removing_a_file_changes_the_host() {
    let mut host = new_host();
    write(&mut host, &[("a.toml", "addresses = [\"10.0.0.1\"]")]);
    assert_eq!(
        addresses(&write(&mut host, &[("b.toml", "addresses = [\"10.0.0.2\"]")]).changed[0]),
        ["10.0.0.1", "10.0.0.2"]
    );
    assert_eq!(
        addresses(&write(&mut host, &[("a.toml", "addresses = [\"10.0.0.3\"]")]).changed[0]),
        ["10.0.0.3", "10.0.0.2"]
    );
    assert!(
        write(
            &mut host,
            &[("a.toml", "# same content\naddresses = ['10.0.0.3']")]
        )
        .is_empty()
    );
    assert_eq!(
        addresses(&remove(&mut host, "a.toml").changed[0]),
        ["10.0.0.2"]
    );
    let change = remove(&mut host, "b.toml");
    assert_eq!(
        (change.changed.len(), change.removed.len()),
        (0, 1),
        "without files, the host is removed"
    );
    assert!(remove(&mut host, "b.toml").is_empty());
}

#[test]
fn an_invalid_file_keeps_the_host_unchanged_until_it_is_corrected_or_removed() {
    let mut host = new_host();
    write(
        &mut host,
        &[("a.toml", "addresses = [\"10.0.0.1\"]"), ("b.toml", WEB)],
    );
    let change = write(
        &mut host,
        &[
            ("a.toml", "addresses = [\"10.0.0.9\"]"),
            ("b.toml", "\nadresses = []"),
        ],
    );
    assert_eq!((change.errors.len(), change.errors[0].line), (1, 2));
    assert!(
        change.changed.is_empty()
            && host
                .host()
                .is_some_and(|host| addresses(host) == ["10.0.0.1"])
    );
    assert!(
        write(&mut host, &[("b.toml", "\nadresses = []")]).is_empty(),
        "the error is reported once"
    );
    assert!(
        remove(&mut host, "a.toml").is_empty(),
        "nothing is removed while a file is invalid"
    );
    let change = write(&mut host, &[("b.toml", WEB)]);
    assert_eq!(
        (change.changed.len(), change.corrected.as_slice()),
        (1, [PathBuf::from("b.toml")].as_slice())
    );
    assert!(
        addresses(&change.changed[0]).is_empty() && change.changed[0].services.entries.len() == 1
    );
    write(&mut host, &[("b.toml", "wrong")]);
    assert_eq!(remove(&mut host, "b.toml").removed.len(), 1);
}

#[test]
fn a_start_withdraws_the_host_only_if_there_are_no_files() {
    let mut host = new_host();
    let change = write(&mut host, &[("a.toml", "wrong"), ("b.toml", WEB)]);
    assert!(
        change.changed.is_empty() && change.removed.is_empty() && change.errors.len() == 1,
        "{change:?}"
    );
    let change = host.update(
        BTreeMap::new(),
        &BTreeSet::from([PathBuf::from("a.toml"), PathBuf::from("b.toml")]),
    );
    assert_eq!(
        change.removed.len(),
        1,
        "what an earlier process published is withdrawn"
    );
    let mut host = new_host();
    assert_eq!(write(&mut host, &[]).removed.len(), 1);
    assert!(write(&mut host, &[]).is_empty());
}

#[test]
fn a_file_that_names_another_host_is_rejected() {
    let change = write(
        &mut new_host(),
        &[("a.toml", WEB), ("b.toml", "# a comment\nname = \"web2\"")],
    );
    let problem = FileProblem::WrongHostName {
        name: "web2".to_owned(),
        expected: "web1".to_owned(),
    };
    assert_only_error(&change.errors, "b.toml", 2, "name", &problem);
    assert_eq!(change.changed, []);
}

#[test]
fn duplicate_services_and_records_are_reported_with_both_locations() {
    let errors = merge_errors(&[
        ("a.toml", &format!("# first\n{WEB}{BLOG}")),
        ("b.toml", &format!("{BLOG}{WEB}")),
    ]);
    let record = FileProblem::DuplicateRecordInOtherFile {
        location: "a.toml:5".to_owned(),
    };
    let service = FileProblem::DuplicateServiceInOtherFile {
        name: "web".to_owned(),
        port: 80,
        location: "a.toml:2".to_owned(),
    };
    let expected = [
        (Path::new("b.toml"), 1, "dns[0]", &record),
        (Path::new("b.toml"), 5, "service[0]", &service),
    ];
    assert_eq!(errors.iter().map(parts).collect::<Vec<_>>(), expected);
}

#[test]
fn a_name_with_a_cname_has_no_other_records_in_any_file() {
    let cname =
        |name: &str| format!("[[dns]]\nname = \"{name}\"\ntype = \"CNAME\"\ndata = \"x.hive\"\n");
    let check = |first: &str, second: &str, reported: &str, name: &str, location: &str| {
        let errors = merge_errors(&[("a.toml", first), ("b.toml", second)]);
        let [error] = errors.as_slice() else {
            panic!("{errors:?}")
        };
        assert_eq!((error.file.as_path(), error.line), (Path::new(reported), 1));
        let FileProblem::CnameConflictInOtherFile {
            name: found,
            location: at,
            ..
        } = &error.problem
        else {
            panic!("{error}")
        };
        assert_eq!((found.as_str(), at.as_str()), (name, location));
    };
    let blog = cname("blog.hive");
    check(BLOG, &blog, "b.toml", "blog.hive.", "a.toml:1");
    check(&blog, BLOG, "b.toml", "blog.hive.", "a.toml:1");
}

#[test]
fn the_limits_of_a_host_apply_to_all_its_files_together() {
    let addresses = |net: usize, count: usize| {
        let all: Vec<String> = (0..count)
            .map(|number| format!("\"10.0.{net}.{number}\""))
            .collect();
        format!("addresses = [{}]", all.join(", "))
    };
    let services = |name: &str, count: usize| -> String {
        (1..=count)
            .map(|port| format!("[[service]]\nname = \"{name}\"\nport = {port}\n"))
            .collect()
    };
    let tagged = |name: &str, count: usize| -> String {
        let tags: Vec<String> = (0..MAX_TAGS_PER_SERVICE)
            .map(|number| format!("\"t{number}\""))
            .collect();
        let one = |port: usize| {
            format!(
                "[[service]]\nname = \"{name}\"\nport = {port}\ntags = [{}]\n",
                tags.join(",")
            )
        };
        (1..=count).map(one).collect()
    };
    let records = |name: &str, count: usize| {
        let all: Vec<String> = (0..count)
            .map(|number| format!("{{name='{name}{number}.hive',type='A',data='10.0.0.1'}}"))
            .collect();
        format!("dns = [{}]", all.join(","))
    };
    for (first, second, line, key, what, max) in [
        (
            addresses(0, MAX_ADDRESSES - 1),
            format!("\n{}", addresses(1, 3)),
            2,
            "addresses[1]",
            "addresses",
            MAX_ADDRESSES,
        ),
        (
            services("a", MAX_INSTANCES),
            services("b", 1),
            1,
            "service[0]",
            "services",
            MAX_INSTANCES,
        ),
        (
            tagged("a", MAX_DNS_TAGS / MAX_TAGS_PER_SERVICE),
            tagged("b", 1),
            1,
            "service[0]",
            "tags",
            MAX_DNS_TAGS,
        ),
        (
            records("a", MAX_RECORDS),
            records("b", 1),
            1,
            "dns[0]",
            "records",
            MAX_RECORDS,
        ),
    ] {
        let errors = merge_errors(&[("a.toml", &first), ("b.toml", &second)]);
        assert_only_error(
            &errors,
            "b.toml",
            line,
            key,
            &FileProblem::TooManyInHost { what, max },
        );
    }
}

#[test]
fn a_section_that_is_too_large_is_reported_for_the_last_file_that_adds_to_it() {
    let texts = |name: &str| {
        let text = |number: usize| {
            format!(
                "[[dns]]\nname = \"{name}{number}.hive\"\ntype = \"TXT\"\ndata = \"{}\"\n",
                "x".repeat(4000)
            )
        };
        (0..15).map(text).collect::<String>()
    };
    let errors = merge_errors(&[
        ("a.toml", &texts("a")),
        ("b.toml", &texts("b")),
        ("c.toml", &texts("c")),
        ("d.toml", WEB),
    ]);
    let [error] = errors.as_slice() else {
        panic!("{errors:?}")
    };
    assert_eq!((error.file.as_path(), error.line), (Path::new("c.toml"), 1));
    assert!(
        matches!(
            error.problem,
            FileProblem::SectionTooLarge {
                what: "records",
                ..
            }
        ),
        "{error}"
    );
}

#[test]
fn errors_beyond_the_limit_are_only_counted() {
    let services: String = (1..=100)
        .map(|port| format!("[[service]]\nname = \"web\"\nport = {port}\n"))
        .collect();
    let errors = merge_errors(&[("a.toml", &services), ("b.toml", &services)]);
    assert_eq!(errors.len(), MAX_ERRORS);
    assert_eq!(
        parts(&errors[MAX_ERRORS - 1]),
        (
            Path::new("b.toml"),
            58,
            "",
            &FileProblem::MoreErrors { count: 81 }
        )
    );
}

proptest! {
    #[test]
    fn incremental_updates_lead_to_the_same_host_as_a_new_start(
        edits in proptest::collection::vec((0_u8..3, proptest::option::of(proptest::option::of(1_u8..4))), 1..30)
    ) {
        let mut host = new_host();
        let mut files = BTreeMap::new();
        let mut published: Option<HostDefinition> = None;
        // Each edit removes one of three files, makes it invalid, or gives it a service on one of a
        // few ports.
        for (file, edit) in edits {
            let path = format!("{file}.toml");
            let change = match edit {
                None => {
                    files.remove(&path);
                    remove(&mut host, &path)
                }
                Some(port) => {
                    let text = port.map_or("wrong".to_owned(), |port| format!("[[service]]\nname = \"web\"\nport = {port}\n"));
                    files.insert(path.clone(), text.clone());
                    write(&mut host, &[(&path, &text)])
                }
            };
            if !change.removed.is_empty() {
                published = None;
            }
            published = change.changed.into_iter().next().or(published);
            prop_assert_eq!(host.host(), published.as_ref());
            let all: Vec<(&str, &str)> = files.iter().map(|(path, text)| (path.as_str(), text.as_str())).collect();
            let mut restarted = new_host();
            if write(&mut restarted, &all).errors.is_empty() {
                prop_assert_eq!(restarted.host(), host.host());
            }
        }
    }
}
