//! Each error in a host file is reported with its line, its key and the problem.

use std::path::Path;

use hivemind_host::file::{FileProblem, MAX_ERRORS, MAX_FILE, parse};
use hivemind_host::{HostDefinition, HostFileError, HostFileRules};
use hivemind_sections::dns_names::DnsNameError;
use hivemind_sections::limits::{
    MAX_ADDRESSES, MAX_DNS_TAGS, MAX_INSTANCES, MAX_RECORDS, MAX_TAGS_PER_SERVICE,
};

fn rules() -> HostFileRules {
    let rules = HostFileRules::new("hive.").and_then(|rules| rules.with_zone("example.org."));
    rules
        .expect("valid zones")
        .reserving("voter")
        .reserving("dns")
}

fn read(text: impl AsRef<[u8]>) -> Result<HostDefinition, Vec<HostFileError>> {
    parse(Path::new("hosts.d/web1.toml"), text.as_ref(), &rules())
}

fn errors(text: impl AsRef<[u8]>) -> Vec<HostFileError> {
    read(text).expect_err("the file is invalid")
}

/// Asserts that the file has exactly these errors, each with its line, key and problem.
macro_rules! assert_errors {
    ($text:expr, $(($line:expr, $key:expr, $problem:pat)),+ $(,)?) => {
        let mut errors = errors($text).into_iter();
        $(
            let error = errors.next().expect("there is one more error");
            assert_eq!((error.line, error.key.as_str()), ($line, $key), "{error}");
            assert!(matches!(error.problem, $problem), "{:?}", error.problem);
        )+
        assert_eq!(errors.next(), None);
    };
}

/// One `[[dns]]` entry at `blog.example.org.`, in one line.
fn record(record_type: &str, data: &str) -> String {
    format!("dns = [{{ name = \"blog.example.org.\", type = \"{record_type}\", data = {data} }}]")
}

#[test]
fn an_error_shows_file_line_key_and_problem() {
    let text = errors("\nadresses = []")[0].to_string();
    assert_eq!(
        text,
        "hosts.d/web1.toml:2: adresses: unknown key `adresses`; did you mean `addresses`?"
    );
}

#[test]
fn control_characters_are_escaped_so_that_an_error_is_one_line() {
    let name = Path::new("hosts.d/we\u{1b}[31mb\n1.toml");
    for text in [
        "name = \"a\\u001b\\nb\"",
        "\"k\\u001b\\ny\" = 1",
        "addresses = [\"\\u009b1\\u202e\\r\\n\"]",
        "name = \"a\\nb\" = 1",
    ] {
        for error in parse(name, text.as_bytes(), &rules()).expect_err("the file is invalid") {
            let shown = error.to_string();
            assert!(
                !shown.contains(|c: char| c.is_control() || c == '\u{202e}'),
                "{shown:?}"
            );
            assert!(
                shown.starts_with("hosts.d/we\\u{1b}[31mb\\n1.toml:1: "),
                "{shown}"
            );
        }
    }
}

#[test]
fn files_that_cannot_be_parsed_are_rejected() {
    assert_errors!("", (1, "", FileProblem::Empty));
    assert_errors!("\n \n", (1, "", FileProblem::Empty));
    assert_errors!(
        vec![b'#'; MAX_FILE + 1],
        (1, "", FileProblem::TooLarge { max: MAX_FILE, .. })
    );
    assert_errors!(
        b"name = \"web1\"\n# caf\xe9\n",
        (2, "", FileProblem::NotUtf8 { offset: 19 })
    );
    assert_errors!(
        "name = \"web1\"\naddresses = [\"10.0.0.1\"",
        (2, "", FileProblem::Syntax { .. })
    );
    assert_errors!(
        "name = \"a\"\nname = \"b\"",
        (2, "", FileProblem::Syntax { .. })
    );
}

#[test]
fn values_of_the_wrong_type_are_rejected() {
    assert_errors!(
        "name = 1",
        (
            1,
            "name",
            FileProblem::WrongType {
                expected: "a string",
                found: "an integer",
                ..
            }
        )
    );
    assert_errors!(
        "addresses = \"10.0.0.1\"",
        (
            1,
            "addresses",
            FileProblem::WrongType {
                expected: "an array",
                ..
            }
        )
    );
    assert_errors!(
        "addresses = [true]",
        (
            1,
            "addresses[0]",
            FileProblem::WrongType {
                found: "a boolean",
                ..
            }
        )
    );
    assert_errors!(
        "[service]\nname = \"web\"\nport = 80",
        (
            1,
            "service",
            FileProblem::WrongType {
                found: "a table",
                ..
            }
        )
    );
    let text = "[[service]]\nname = \"web\"\nport = \"80\"";
    assert_errors!(
        text,
        (
            3,
            "service[0].port",
            FileProblem::WrongType {
                expected: "an integer",
                found: "a string",
                ..
            }
        )
    );
}

#[test]
fn an_invalid_http_route_is_reported_at_its_key() {
    let route = |keys: &str| format!("[[http]]\n{keys}");
    let valid = "names = [\"a.org\"]\nservice = \"web\"\n";
    assert!(read(route(valid)).is_ok());
    assert_errors!(
        route(""),
        (1, "http[0].names", FileProblem::MissingKey { .. }),
        (1, "http[0].service", FileProblem::MissingKey { .. }),
    );
    assert_errors!(
        route("names = []\nservice = \"web\""),
        (2, "http[0].names", FileProblem::MissingKey { .. })
    );
    for (names, service) in [
        ("b\u{fc}cher.example", "web"),
        ("a;b", "web"),
        ("a.*.org", "web"),
        ("a\\n.org", "web"),
    ] {
        let text = route(&format!("service = \"{service}\"\nnames = [\"{names}\"]"));
        assert_errors!(text, (3, "http[0].names", FileProblem::InvalidRoute(_)));
    }
    for (key, value) in [
        ("path", "\"/a/../b\""),
        ("path", "\"/ {\""),
        ("path", "\"/a%zz\""),
        ("certificate", "\"../key\""),
        ("headers", "{ X-A = \"a\\nb\" }"),
        ("headers", "{ X-A = 1 }"),
        ("include", "\"../nginx\""),
        ("redirect", "\"www.a.org\""),
        ("redirect", "\"https://b.org/$host\""),
        ("redirect", "\"http://a.org/\""),
        ("redirect", "\"https://a.org\"\ncertificate = \"a\""),
        ("redirect", "\"https://b.org\"\ninclude = \"office\""),
    ] {
        assert_errors!(
            route(&format!("{valid}{key} = {value}")),
            (
                4,
                format!("http[0].{key}").as_str(),
                FileProblem::InvalidRoute(_)
            )
        );
    }
    for key in [
        "near",
        "keepalive",
        "sticky",
        "grpc",
        "buffering",
        "https_redirect",
    ] {
        assert_errors!(
            route(&format!("{valid}{key} = \"oslo\"")),
            (
                4,
                format!("http[0].{key}").as_str(),
                FileProblem::WrongType { .. }
            )
        );
    }
    assert_errors!(
        route(&format!("{valid}grpc = true")),
        (1, "http[0].certificate", FileProblem::MissingKey { .. })
    );
    assert_errors!(
        format!("{}\n{}", route(valid), route(valid)),
        (6, "http[1].names", FileProblem::DuplicateRoute { .. })
    );
}

#[test]
fn one_mistake_is_one_error_and_hides_no_other() {
    let text = "[[http]]\nnames = \"www.example.org\"\nservice = \"web\"";
    assert_errors!(
        text,
        (
            2,
            "http[0].names",
            FileProblem::WrongType {
                expected: "an array",
                ..
            }
        )
    );
    let text = "[[http]]\nnams = [\"a;b\"]\nservice = \"web\"\npath = \"shop\"";
    assert_errors!(
        text,
        (
            2,
            "http[0].nams",
            FileProblem::MisspelledKey {
                suggestion: "names",
                ..
            }
        ),
        (2, "http[0].names", FileProblem::InvalidRoute(_)),
        (4, "http[0].path", FileProblem::InvalidRoute(_)),
    );
    let text = "adresses = [\"10.0.0.300\"]";
    assert_errors!(
        text,
        (1, "adresses", FileProblem::MisspelledKey { .. }),
        (1, "adresses[0]", FileProblem::MalformedAddress { .. })
    );
}

#[test]
fn an_unknown_key_gets_the_closest_known_key_as_suggestion() {
    assert_errors!(
        "adresses = []",
        (
            1,
            "adresses",
            FileProblem::MisspelledKey {
                suggestion: "addresses",
                ..
            }
        )
    );
    let text = "[[service]]\nname = \"web\"\nport = 80\nTags = []";
    assert_errors!(
        text,
        (
            4,
            "service[0].Tags",
            FileProblem::MisspelledKey {
                suggestion: "tags",
                ..
            }
        )
    );
    assert_errors!("colour = 1", (1, "colour", FileProblem::UnknownKey { .. }));
}

#[test]
fn a_service_without_a_port_must_be_a_valid_worker() {
    let service = |keys: &str| format!("[[service]]\nname = 'mailer'\n{keys}\n");
    for keys in ["checks = []", "check_ttl = 5\naddress = '192.0.2.1'"] {
        assert_errors!(
            service(keys),
            (1, "service[0].port", FileProblem::MissingKey { .. })
        );
    }
    assert_errors!(
        service("check = '/health'"),
        (3, "service[0].check", FileProblem::UnknownValue { .. })
    );
    assert_errors!(
        service("check_ttl = 5").repeat(2),
        (4, "service[1]", FileProblem::UnknownValue { .. })
    );
}

#[test]
fn a_missing_required_key_is_an_error() {
    assert_errors!(
        "[[service]]\nname = \"web\"",
        (1, "service[0].port", FileProblem::MissingKey { .. })
    );
}

#[test]
fn a_host_name_is_one_label_and_not_reserved() {
    let dot = FileProblem::InvalidName(DnsNameError::InvalidLabelCharacter {
        label: "web1.hive".to_owned(),
        found: '.',
    });
    assert_eq!(errors("name = \"web1.hive\"")[0].problem, dot);
    assert_errors!(
        "name = \"\"",
        (
            1,
            "name",
            FileProblem::InvalidName(DnsNameError::EmptyLabel)
        )
    );
    assert_errors!(
        "name = \"Voter12\"",
        (1, "name", FileProblem::ReservedName { .. })
    );
    assert!(read("name = \"voter\"").is_ok());
    let errors = parse(Path::new("my host.toml"), b"addresses = []", &rules())
        .expect_err("the file name is not a label");
    assert!(
        matches!(errors[0].problem, FileProblem::InvalidFileName { .. }),
        "{errors:?}"
    );
}

#[test]
fn addresses_that_cannot_belong_to_one_host_are_rejected() {
    assert_errors!(
        "addresses = [\"10.0.0.300\"]",
        (1, "addresses[0]", FileProblem::MalformedAddress { .. })
    );
    for address in ["0.0.0.0", "::", "224.0.0.1", "ff02::1", "255.255.255.255"] {
        assert_errors!(
            format!("addresses = [\"{address}\"]"),
            (1, "addresses[0]", FileProblem::InvalidAddress { .. })
        );
    }
    assert_errors!(
        "addresses = [\"fd00::1\",\n\"fd00:0::1\"]",
        (2, "addresses[1]", FileProblem::DuplicateAddress { .. })
    );
}

#[test]
fn an_ipv4_mapped_address_gets_the_ipv4_address_as_advice() {
    let problem = FileProblem::MappedAddress {
        address: "::ffff:10.0.0.1".to_owned(),
        ipv4: "10.0.0.1".to_owned(),
    };
    assert_eq!(
        errors("addresses = [\"::ffff:10.0.0.1\"]")[0].problem,
        problem
    );
    assert!(read("addresses = [\"10.0.0.1\"]").is_ok());
}

#[test]
fn a_port_is_from_1_to_65535() {
    for port in ["0", "65536", "-1", "99999999999999999999"] {
        let errors = errors(format!("[[service]]\nname = \"web\"\nport = {port}"));
        assert_eq!(
            (errors[0].line, &errors[0].problem),
            (
                3,
                &FileProblem::InvalidPort {
                    port: port.to_owned()
                }
            )
        );
    }
}

#[test]
fn a_service_name_has_at_most_62_characters_and_a_tag_one_line() {
    let long = "a".repeat(63);
    assert_errors!(
        format!("[[service]]\nname = \"{long}\"\nport = 80\ntags = [\"v\\n2\", \"b\", \"b\"]"),
        (
            2,
            "service[0].name",
            FileProblem::InvalidName(DnsNameError::LabelTooLong {
                length: 63,
                max: 62,
                ..
            })
        ),
        (4, "service[0].tags[0]", FileProblem::UnknownValue { .. }),
        (4, "service[0].tags[2]", FileProblem::DuplicateTag { .. }),
    );
    let text = "[[service]]\nname = \"web\"\nport = 80\n[[service]]\nname = \"WEB\"\nport = 80";
    assert_errors!(
        text,
        (
            4,
            "service[1]",
            FileProblem::DuplicateService { port: 80, .. }
        )
    );
}

#[test]
fn a_health_check_is_an_http_or_tcp_url_with_numbers_in_range() {
    let service = |keys: &str| format!("[[service]]\nname = \"web\"\nport = 80\n{keys}");
    for url in [
        "",
        "health",
        "/a b",
        "ftp://a/",
        "tcp://a",
        "tcp://a:0",
        "tcp://:1",
        "tcp://a:1/x",
        "grpc://a/x",
        "grpc://a:1/x?y",
        "http://a b/",
        "http://a:x/",
        "http://::1/",
        "http://a/\u{e4}",
    ] {
        assert_errors!(
            service(&format!("check = \"{url}\"")),
            (4, "service[0].check", FileProblem::InvalidCheck { .. })
        );
    }
    assert_errors!(
        service("check_interval = 1"),
        (1, "service[0].check", FileProblem::MissingKey { .. })
    );
    let text = service("check = \"tcp://a:1\"\ncheck_interval = 0\ncheck_timeout = 61");
    assert_errors!(
        text,
        (
            5,
            "service[0].check_interval",
            FileProblem::OutOfRange {
                min: 1,
                max: 3600,
                ..
            }
        ),
        (
            6,
            "service[0].check_timeout",
            FileProblem::OutOfRange {
                min: 1,
                max: 60,
                ..
            }
        ),
    );
    let text = service("check = \"tcp://a:1\"\ncheck_body = \"x\"\ncheck_verify = false");
    assert_errors!(
        text,
        (
            5,
            "service[0].check_body",
            FileProblem::WrongKindOfCheck { .. }
        ),
        (
            6,
            "service[0].check_verify",
            FileProblem::WrongKindOfCheck { .. }
        ),
    );
    assert_errors!(
        service("check = \"grpc://a:1\"\ncheck_follow_redirects = true\ncheck_verify = false"),
        (
            5,
            "service[0].check_follow_redirects",
            FileProblem::WrongKindOfCheck { .. }
        ),
        (
            6,
            "service[0].check_verify",
            FileProblem::WrongKindOfCheck { .. }
        ),
    );
    let text = service("check = \"http://a\"\ncheck_body = 1\ncheck_verify = 0");
    assert_errors!(
        text,
        (5, "service[0].check_body", FileProblem::WrongType { .. }),
        (6, "service[0].check_verify", FileProblem::WrongType { .. }),
    );
    assert_errors!(
        service("check = \"tcp://a:1\"\ncheck_ttl = 0"),
        (4, "service[0].check", FileProblem::WrongKindOfCheck { .. }),
        (
            5,
            "service[0].check_ttl",
            FileProblem::OutOfRange { min: 1, .. }
        ),
    );
    for command in ["[]", "[\"true\"]", "[\"/bin/true\", \"\\u0000\"]"] {
        assert_errors!(
            service(&format!("check = {command}")),
            (4, "service[0].check", FileProblem::InvalidCommand)
        );
    }
    assert_errors!(
        service("check = [\"/bin/true\", 1]"),
        (4, "service[0].check[1]", FileProblem::WrongType { .. })
    );
}

#[test]
fn a_weight_and_a_rule_for_failing_checks_have_known_values() {
    let service = |keys: &str| format!("[[service]]\nname = \"web\"\nport = 80\n{keys}");
    assert_errors!(
        service("weight = 257\nwhen_all_fail = \"none\""),
        (
            4,
            "service[0].weight",
            FileProblem::OutOfRange {
                min: 1,
                max: 256,
                ..
            }
        ),
        (
            5,
            "service[0].when_all_fail",
            FileProblem::UnknownValue { .. }
        ),
    );
}

#[test]
fn a_record_name_is_a_valid_name_in_an_allowed_zone() {
    let named =
        |name: &str| format!("[[dns]]\nname = \"{name}\"\ntype = \"A\"\ndata = \"10.0.0.1\"");
    let long = format!("{}.hive", "a".repeat(64));
    assert_errors!(
        named(&long),
        (
            2,
            "dns[0].name",
            FileProblem::InvalidName(DnsNameError::LabelTooLong {
                length: 64,
                max: 63,
                ..
            })
        )
    );
    let long = format!("{0}.{0}.{0}.{0}.hive", "a".repeat(62));
    assert_errors!(
        named(&long),
        (
            2,
            "dns[0].name",
            FileProblem::InvalidName(DnsNameError::NameTooLong { length: 258 })
        )
    );
    for outside in ["blog.example.com", "1.0.0.10.in-addr.arpa"] {
        assert_errors!(
            named(outside),
            (2, "dns[0].name", FileProblem::OutsideZones { .. })
        );
    }
    assert_errors!(
        named("*.hive"),
        (
            2,
            "dns[0].name",
            FileProblem::InvalidName(DnsNameError::InvalidNameCharacter { found: '*' })
        )
    );
}

#[test]
fn the_data_of_a_record_must_fit_its_type() {
    assert_errors!(
        record("CAA", "\"0 issue x\""),
        (1, "dns[0].type", FileProblem::UnknownRecordType { .. })
    );
    for (record_type, data) in [
        ("A", "\"fd00::1\""),
        ("AAAA", "\"10.0.0.1\""),
        ("SRV", "\"10 5 8080\""),
        ("MX", "\"mail1.node.hive.\""),
        ("MX", "\"65536 mail1.node.hive.\""),
    ] {
        assert_errors!(
            record(record_type, data),
            (1, "dns[0].data", FileProblem::InvalidRecordData { .. })
        );
    }
    assert_errors!(
        record("CNAME", "\"a..b\""),
        (
            1,
            "dns[0].data",
            FileProblem::InvalidName(DnsNameError::EmptyLabel)
        )
    );
    assert_errors!(
        record("SRV", "\"10 5 0 a.hive.\""),
        (1, "dns[0].data", FileProblem::InvalidPort { .. })
    );
    let long = format!("[\"{}\"]", "x".repeat(256));
    assert_errors!(
        record("TXT", &long),
        (
            1,
            "dns[0].data[0]",
            FileProblem::TextTooLong {
                size: 256,
                max: 255
            }
        )
    );
    assert_errors!(
        record("TXT", "7"),
        (1, "dns[0].data", FileProblem::WrongType { .. })
    );
}

#[test]
fn a_ttl_has_at_most_31_bits() {
    for ttl in ["-1", "2147483648"] {
        let text =
            format!("[[dns]]\nname = \"a.hive\"\ntype = \"A\"\ndata = \"10.0.0.1\"\nttl = {ttl}");
        assert_errors!(text, (5, "dns[0].ttl", FileProblem::InvalidTtl { .. }));
    }
}

#[test]
fn a_name_that_accepts_no_mail_has_no_mail_server() {
    let mx = |data: &str| format!("[[dns]]\nname = \"a.hive\"\ntype = \"MX\"\ndata = \"{data}\"\n");
    assert_errors!(
        mx("0 .") + &mx("10 b.hive."),
        (5, "dns[1]", FileProblem::NullMxBesideOthers { .. })
    );
    assert_errors!(
        mx("10 b.hive.") + &mx("0 ."),
        (5, "dns[1]", FileProblem::NullMxBesideOthers { .. })
    );
}

#[test]
fn a_name_with_a_cname_has_no_other_records() {
    let cname =
        |name: &str| format!("[[dns]]\nname = \"{name}\"\ntype = \"CNAME\"\ndata = \"a.hive.\"\n");
    let text = "[[dns]]\nname = \"blog.hive\"\ntype = \"TXT\"\ndata = \"hello\"\n";
    assert_errors!(
        format!("{}{text}", cname("blog.hive")),
        (5, "dns[1]", FileProblem::CnameConflict { .. })
    );
    assert_errors!(
        format!("{text}{}", cname("blog.hive")),
        (5, "dns[1]", FileProblem::CnameConflict { .. })
    );
    let with_address = format!("addresses = [\"10.0.0.1\"]\n{}", cname("web1.node.hive"));
    assert_errors!(
        with_address,
        (2, "dns[0]", FileProblem::CnameConflict { .. })
    );
    assert_errors!(
        cname("hive"),
        (1, "dns[0]", FileProblem::CnameConflict { .. })
    );
    assert_errors!(
        cname("a.hive"),
        (1, "dns[0]", FileProblem::CnameLoop { .. })
    );
}

#[test]
fn a_host_can_add_records_to_its_own_name_but_not_to_those_of_others() {
    let named = |name: &str| format!("[[dns]]\nname = \"{name}\"\ntype = \"TXT\"\ndata = \"x\"");
    for own in [
        "web1.node.hive",
        "_http.web1.node.hive",
        "web2.hive",
        "web2.node.example.org",
    ] {
        assert!(read(named(own)).is_ok(), "{own}");
    }
    for other in [
        "web2.node.hive",
        "web.service.hive",
        "_web._tcp.service.hive",
        "web1.ns.hive",
    ] {
        assert_errors!(
            named(other),
            (1, "dns[0]", FileProblem::NameOfOthers { .. })
        );
    }
}

#[test]
fn a_duplicate_record_is_reported_with_the_line_of_the_first() {
    let text = "[[dns]]\nname = \"blog.hive\"\ntype = \"TXT\"\ndata = \"hello\"\n";
    assert_errors!(
        format!("{text}{text}"),
        (5, "dns[1]", FileProblem::DuplicateRecord { line: 1 })
    );
}

#[test]
fn the_number_of_entries_is_limited() {
    let addresses: Vec<String> = (0..=MAX_ADDRESSES)
        .map(|n| format!("\"10.0.0.{n}\""))
        .collect();
    let text = format!("addresses = [{}]", addresses.join(","));
    assert_errors!(
        text,
        (
            1,
            "addresses",
            FileProblem::TooManyEntries {
                max: MAX_ADDRESSES,
                ..
            }
        )
    );
    let services = format!("service = [{}]", "{},".repeat(MAX_INSTANCES + 1));
    assert_errors!(
        services,
        (
            1,
            "service",
            FileProblem::TooManyEntries {
                max: MAX_INSTANCES,
                ..
            }
        )
    );
    let tags: Vec<String> = (0..MAX_TAGS_PER_SERVICE)
        .map(|number| format!("\"t{number}\""))
        .collect();
    let service = |port: usize| format!("{{name=\"web\",port={port},tags=[{}]}}", tags.join(","));
    let services: Vec<String> = (1..=MAX_DNS_TAGS / MAX_TAGS_PER_SERVICE + 1)
        .map(service)
        .collect();
    let text = format!("service = [{}]", services.join(",\n"));
    assert_errors!(
        text,
        (
            257,
            "service[256]",
            FileProblem::TooManyInHost {
                what: "tags",
                max: MAX_DNS_TAGS
            }
        )
    );
    let records = format!("dns = [{}]", "{},".repeat(MAX_RECORDS + 1));
    assert_errors!(
        records,
        (
            1,
            "dns",
            FileProblem::TooManyEntries {
                max: MAX_RECORDS,
                ..
            }
        )
    );
}

#[test]
fn all_errors_of_a_file_are_reported_together_by_line() {
    let text = "nmae = \"web1\"\naddresses = [\"none\"]\n[[service]]\nname = \"web\"\nport = 0\n";
    let lines: Vec<usize> = errors(text).iter().map(|error| error.line).collect();
    assert_eq!(lines, [1, 2, 5]);
}

#[test]
fn errors_beyond_the_limit_are_only_counted() {
    let text: String = (0..MAX_ERRORS + 5)
        .map(|n| format!("wrong{n} = 1\n"))
        .collect();
    let errors = errors(text);
    assert_eq!(errors.len(), MAX_ERRORS);
    assert_eq!(
        (errors[MAX_ERRORS - 1].line, &errors[MAX_ERRORS - 1].problem),
        (20, &FileProblem::MoreErrors { count: 6 })
    );
}

#[test]
fn an_id_an_address_metadata_and_a_list_of_checks_are_checked() {
    let service = |keys: &str| format!("[[service]]\nname = \"web\"\nport = 80\n{keys}\n");
    for address in ["10.0.0.256", "db1:5432", "a b", ""] {
        assert_errors!(
            service(&format!("address = \"{address}\"")),
            (4, "service[0].address", FileProblem::UnknownValue { .. })
        );
    }
    assert_errors!(
        service("address = \"0.0.0.0\""),
        (4, "service[0].address", FileProblem::InvalidAddress { .. })
    );
    assert_errors!(
        service("meta = { version = 2 }"),
        (4, "service[0].meta.version", FileProblem::WrongType { .. })
    );
    assert_errors!(
        service("id = \"a\"").repeat(2),
        (5, "service[1]", FileProblem::UnknownValue { .. })
    );
    assert_errors!(
        service("checks = [\"30s\", \"127.0.0.1:80\"]"),
        (4, "service[0].checks[1]", FileProblem::InvalidCheck { .. })
    );
    assert_errors!(
        service("checks = [30]\ncheck_body = \"ok\""),
        (
            5,
            "service[0].check_body",
            FileProblem::WrongKindOfCheck { .. }
        )
    );
}
