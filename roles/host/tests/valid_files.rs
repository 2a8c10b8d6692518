//! Valid host files are parsed correctly, including all examples in the documentation.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use hivemind_host::file::{FileProblem, ServiceDefinitions, parse};
use hivemind_host::{HostDefinition, HostFileRules, check};
use hivemind_sections::catalog::{HostServices, Probe, ServiceEntry, ServiceKey, UrlProbe};
use hivemind_sections::limits::{MAX_ADDRESSES, MAX_RECORDS, MAX_SERVICES, MAX_TAGS_PER_HOST};
use hivemind_sections::{
    DnsRecord, DnsSection, HostSection, HttpRoute, HttpRoutes, RecordData, Section, Service,
    WhenAllFail,
};
use hivemind_types::wire::codec::SECTION_LIMIT;
use proptest::prelude::*;

fn rules() -> HostFileRules {
    let rules = HostFileRules::new("hive.").and_then(|rules| rules.with_zone("example.org."));
    rules
        .expect("valid zones")
        .reserving("voter")
        .reserving("dns")
}

fn read(text: &str) -> HostDefinition {
    parse(Path::new("web1.toml"), text.as_bytes(), &rules())
        .unwrap_or_else(|errors| panic!("{errors:?} in\n{text}"))
}

fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

#[test]
fn the_example_host_is_parsed_correctly() {
    let host = parse(
        Path::new("web1.toml"),
        &fs::read(repository().join("examples/hosts.d/web1.toml")).expect("the example exists"),
        &rules(),
    );
    let expected = HostDefinition {
        name: "web1".to_owned().try_into().expect("a name"),
        host: HostSection {
            addresses: vec![
                "10.0.0.11".parse().expect("v4"),
                "fd00::11".parse().expect("v6"),
            ],
        },
        services: ServiceDefinitions {
            entries: vec![Service::new("web", 8080).tag("v2").into()],
            checks: Vec::new(),
        },
        http: HttpRoutes::default(),
        dns: DnsSection {
            records: vec![DnsRecord {
                name: "blog.example.org.".into(),
                ttl: 60,
                data: RecordData::Cname("web1.node.hive.".into()),
            }],
        },
    };
    assert_eq!(host, Ok(expected));
}

#[test]
fn a_health_check_is_a_url_with_optional_numbers() {
    let check = |keys: &str| {
        let mut host = read(&format!("[[service]]\nname = \"web\"\nport = 8080\n{keys}"));
        let (key, check) = host.services.checks.remove(0);
        assert_eq!(key.service, Some(ServiceKey::Port("web".to_owned(), 8080)));
        check
    };
    let numbers = |keys: &str| {
        let check = check(keys);
        let seconds = [check.interval, check.timeout].map(|time| time.as_secs());
        (seconds, check.failures, check.successes)
    };
    let probe = |keys: &str| -> UrlProbe {
        match check(keys).probe {
            Probe::Url(probe) => probe,
            other => panic!("{other:?}"),
        }
    };
    let plain = "check = \"http://127.0.0.1:8080/health?full=1\"";
    assert_eq!(probe(plain).url, "http://127.0.0.1:8080/health?full=1");
    assert_eq!(numbers(plain), ([5, 2], 2, 1));
    let tcp = "check = \"tcp://[::1]:8080\"\ncheck_interval = 60\ncheck_timeout = 10\ncheck_failures = 3\ncheck_successes = 4";
    assert_eq!(probe(tcp).url, "tcp://[::1]:8080");
    assert_eq!(numbers(tcp), ([60, 10], 3, 4));
    let command = vec!["/usr/local/bin/check-web".to_owned(), "8080".to_owned()];
    assert_eq!(
        check("check = [\"/usr/local/bin/check-web\", \"8080\"]").probe,
        Probe::Program(command)
    );
    let report = check("check_ttl = 30");
    assert_eq!(
        (report.probe, report.interval),
        (Probe::Report, Duration::from_secs(30))
    );
    let verified = probe("check = \"https://web/\"\ncheck_body = \"ready\"");
    assert_eq!(verified.body.as_deref(), Some("ready"));
    assert!(!verified.accepts_any_certificate);
    assert!(probe("check = \"https://web:8443\"\ncheck_verify = false").accepts_any_certificate);
}

#[test]
fn a_service_has_a_weight_and_a_rule_for_failing_checks() {
    let service = |keys: &str| {
        let mut host = read(&format!("[[service]]\nname = \"web\"\nport = 8080\n{keys}"));
        host.services.entries.remove(0)
    };
    let mut expected = ServiceEntry::new("web", 8080);
    assert_eq!(service("when_all_fail = \"all\""), expected);
    expected.weight = 256;
    expected.when_all_fail = WhenAllFail::Empty;
    assert_eq!(service("weight = 256\nwhen_all_fail = \"empty\""), expected);
}

#[test]
fn an_http_route_has_names_and_a_service() {
    let text = "[[http]]\nnames = [\"WWW.example.org.\", \"*.example.org\"]\nservice = \"web\"\n";
    let mut expected = HttpRoute {
        names: vec!["www.example.org".to_owned(), "*.example.org".to_owned()],
        path: "/".to_owned(),
        service: "web".to_owned(),
        certificate: None,
        headers: [].into(),
    };
    assert_eq!(read(text).http.section.routes, [expected.clone()]);
    expected.path = "/shop/".to_owned();
    expected.certificate = Some("example.org".to_owned());
    expected.headers = [("X-Frame-Options".to_owned(), "DENY".to_owned())].into();
    let keys = "path = \"/shop/\"\ncertificate = \"example.org\"\nheaders = { X-Frame-Options = \"DENY\" }";
    assert_eq!(
        read(&format!("{text}{keys}")).http.section.routes,
        [expected]
    );
}

#[test]
fn a_reader_that_lacks_include_and_redirect_finds_no_service_for_such_a_route() {
    for keys in [
        "service = \"web\"\ninclude = \"office.conf\"",
        "include = \"files\"",
        "redirect = \"https://www.a.org/\"",
        "service = \"web\"\nredirect = \"https://www.a.org\"",
    ] {
        let host = read(&format!("[[http]]\nnames = [\"a.org\"]\n{keys}"));
        assert_eq!(
            host.http.section.routes[0].service, "needs-newer-proxy",
            "{keys}"
        );
    }
}

#[test]
fn a_file_with_only_comments_adds_nothing() {
    let host = read("# [[service]]\n# name = \"web\"\n");
    assert_eq!(host, read("addresses = []"));
}

#[test]
fn every_example_in_the_documentation_is_valid() {
    let pages = ["docs/guides/services.md", "docs/reference/host-files.md"];
    let text = pages
        .map(|page| fs::read_to_string(repository().join(page)).expect("the documentation exists"))
        .concat();
    let examples: Vec<&str> = text
        .split("```toml\n")
        .skip(1)
        .filter_map(|rest| rest.split("```").next())
        .collect();
    assert!(examples.len() >= 5, "found only {}", examples.len());
    for example in examples {
        read(example);
    }
}

#[test]
fn the_host_files_of_other_manuals_and_examples_are_valid() {
    let text = fs::read_to_string(repository().join("docs/guides/nginx.md"))
        .expect("the documentation exists");
    let blocks = text
        .split("```toml\n")
        .skip(1)
        .filter_map(|rest| rest.split("```").next());
    let host_files: Vec<HostDefinition> = blocks
        .filter(|block| block.contains("[["))
        .map(read)
        .collect();
    assert!(
        host_files.len() >= 2
            && host_files
                .iter()
                .all(|host| !host.http.section.routes.is_empty()),
        "{host_files:?}"
    );
    assert!(check(&[repository().join("examples/web.d")], &rules()).is_clean());
}

#[test]
fn the_ten_example_hosts_are_valid_together() {
    let result = check(&[repository().join("examples/hosts.d")], &rules());
    assert_eq!((result.files, result.to_string().as_str()), (10, ""));
}

#[test]
fn the_default_host_name_is_the_file_name_in_lower_case() {
    let host =
        parse(Path::new("hosts.d/Mail1.toml"), b"addresses = []", &rules()).expect("a valid file");
    assert_eq!(host.name.as_str(), "mail1");
    assert_eq!(read("name = \"DB1\"").name.as_str(), "db1");
}

#[test]
fn records_of_every_type_are_parsed() {
    let entry = |kind: &str, data: &str| {
        format!("{{ name = \"X.hive\", type = \"{kind}\", data = {data} }}")
    };
    let data = |text: String| read(&format!("dns = [{text}]")).dns.records.remove(0).data;
    assert_eq!(
        data(entry("a", "\"10.0.0.1\"")),
        RecordData::A("10.0.0.1".parse().expect("v4"))
    );
    assert_eq!(
        data(entry("AAAA", "\"fd00::1\"")),
        RecordData::Aaaa("fd00::1".parse().expect("v6"))
    );
    assert_eq!(
        data(entry("CNAME", "\"Other.example.com\"")),
        RecordData::Cname("other.example.com.".into())
    );
    assert_eq!(
        data(entry("TXT", "\"Ä b\"")),
        RecordData::Txt(vec!["Ä b".into()])
    );
    assert_eq!(
        data(entry("TXT", "[\"a\", \"b\"]")),
        RecordData::Txt(vec!["a".into(), "b".into()])
    );
    assert_eq!(
        data(entry("TXT", "\"\"")),
        RecordData::Txt(vec![Vec::new()])
    );
    let long = "x".repeat(300);
    assert_eq!(
        data(entry("TXT", &format!("\"{long}\""))),
        RecordData::Txt(vec![vec![b'x'; 255], vec![b'x'; 45]])
    );
    let srv = RecordData::Srv {
        priority: 10,
        weight: 5,
        port: 80,
        target: "a.hive.".into(),
    };
    assert_eq!(data(entry("SRV", "\"10 5 80 A.hive\"")), srv);
    let no_service = RecordData::Srv {
        priority: 0,
        weight: 0,
        port: 0,
        target: ".".into(),
    };
    assert_eq!(data(entry("SRV", "\"0 0 0 .\"")), no_service);
    assert_eq!(
        data(entry("MX", "\"10 Mail1.node.hive\"")),
        RecordData::Mx {
            preference: 10,
            exchange: "mail1.node.hive.".into()
        }
    );
    assert_eq!(
        data(entry("MX", "\"0 .\"")),
        RecordData::Mx {
            preference: 0,
            exchange: ".".into()
        }
    );
    let pointer =
        "{ name = \"11.0.0.10.in-addr.arpa\", type = \"PTR\", data = \"web1.node.hive.\" }";
    assert_eq!(
        data(pointer.to_owned()),
        RecordData::Ptr("web1.node.hive.".into())
    );
}

#[test]
fn the_sections_of_the_largest_file_are_within_the_size_limit() {
    let mut records = String::new();
    for number in 0..600 {
        records += &format!(
            "{{name=\"{number}.hive\",type=\"TXT\",data=\"{}\"}},\n",
            "x".repeat(60)
        );
    }
    for section in read(&format!("dns = [{records}]")).sections(&HostServices::default()) {
        assert!(section.body.len() <= SECTION_LIMIT);
    }
}

#[test]
fn subscribers_decode_what_was_published() {
    let host = read("addresses = [\"10.0.0.1\"]\n[[service]]\nname = \"web\"\nport = 80");
    let kinds: BTreeSet<String> = host
        .sections(&HostServices::default())
        .iter()
        .map(|section| section.kind.to_string())
        .collect();
    assert_eq!(
        kinds,
        ["dns", "host", "http", "service"].map(String::from).into()
    );
    assert_subscribers_accept(&host);
}

/// Asserts that subscribers, which check the same limits as the parser, accept all sections.
fn assert_subscribers_accept(host: &HostDefinition) {
    let services = host.services.without_results();
    for section in host.sections(&services) {
        assert!(section.body.len() <= SECTION_LIMIT);
        match section.kind.as_str() {
            "host" => assert_eq!(HostSection::decode(&section.body), Ok(host.host.clone())),
            "service" => assert_eq!(HostServices::decode(&section.body), Ok(services.clone())),
            "http" => assert_eq!(HttpRoutes::decode(&section.body), Ok(host.http.clone())),
            _ => assert_eq!(DnsSection::decode(&section.body), Ok(host.dns.clone())),
        }
    }
}

#[test]
fn subscribers_accept_hosts_at_every_limit() {
    let list = |count: usize, one: &dyn Fn(usize) -> String| {
        (0..count).map(one).collect::<Vec<_>>().join(",")
    };
    let addresses = list(MAX_ADDRESSES, &|number| format!("\"fd00::{number:x}\""));
    let tags = list(MAX_TAGS_PER_HOST / MAX_SERVICES, &|number| {
        format!("\"t{number}\"")
    });
    let services = list(MAX_SERVICES, &|number| {
        format!("{{name=\"s{number}\",port=1,tags=[{tags}]}}")
    });
    let records = list(MAX_RECORDS, &|number| {
        format!("{{name=\"{number}.hive\",type=\"A\",data=\"10.0.0.1\"}}")
    });
    assert_subscribers_accept(&read(&format!(
        "addresses=[{addresses}]\nservice=[{services}]"
    )));
    assert_subscribers_accept(&read(&format!("dns=[{records}]")));
}

const VALID_FILE: &str = r#"name = "web1"
addresses = ["10.0.0.11", "fd00::11"]
[[service]]
name = "web"
port = 8080
tags = ["v2"]
[[dns]]
name = "blog.example.org"
type = "SRV"
data = "10 5 8080 web1.node.hive."
ttl = 60
"#;

proptest! {
    #[test]
    fn the_parser_never_panics_on_random_bytes(bytes in proptest::collection::vec(any::<u8>(), 0..400)) {
        let _ = parse(Path::new("web1.toml"), &bytes, &rules());
    }

    #[test]
    fn the_parser_never_panics_on_a_damaged_file(
        edits in proptest::collection::vec((0..VALID_FILE.len(), 0_usize..8, "[ -~\n\u{e9}]{0,6}"), 1..6)
    ) {
        let mut text: Vec<char> = VALID_FILE.chars().collect();
        for (at, length, with) in edits {
            let start = at.min(text.len());
            let end = (start + length).min(text.len());
            text.splice(start..end, with.chars());
        }
        let text: String = text.into_iter().collect();
        match parse(Path::new("web1.toml"), text.as_bytes(), &rules()) {
            Ok(host) => assert_subscribers_accept(&host),
            Err(errors) => {
                let lines = text.matches('\n').count() + 1;
                prop_assert!(!errors.is_empty() && errors.iter().all(|error| (1..=lines).contains(&error.line)));
            }
        }
    }
}

#[test]
fn checking_a_folder_without_host_files_is_an_error() {
    let root = tempfile::tempdir().expect("create a temporary folder");
    fs::write(root.path().join(".hidden.toml"), "").expect("write a file");
    let result = check(
        &[
            root.path().to_owned(),
            repository().join("examples/hosts.d"),
        ],
        &rules(),
    );
    let [error] = result.errors.as_slice() else {
        panic!("{result}")
    };
    assert!(
        result.files > 0 && error.file == root.path() && error.problem == FileProblem::NoHostFiles,
        "{error}"
    );
}
