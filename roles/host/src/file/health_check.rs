//! Reads the keys `check…` of a `[[service]]`.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

use hivemind_sections::ShownUrl;
use hivemind_sections::catalog::{CheckKey, CheckSpec, Probe, ServiceEntry, UrlProbe};
use hivemind_sections::limits::MAX_CHECKS;
use toml::de::DeValue;

use super::check_request;
use super::check_url::{CheckUrl, Scheme};
use super::error::FileProblem;
use super::error_list::ErrorList;
use super::table_reader::{Field, TableReader};

/// The keys of a service that belong to its health check.
pub(crate) const KEYS: [&str; 13] = [
    // string or array: An HTTP path such as `"/health"`; a URL with `http`, `https`, `tcp`, `grpc`
    // or `grpcs`; or an array with the absolute path of an executable and its arguments.
    "check",
    // array: Several values of `check` or `check_ttl`, such as `["tcp://127.0.0.1:80", "30 s"]`.
    // The instance fails if one does. The other keys apply to each check that supports them.
    "checks",
    // duration: Instead of `check`: the service reports its own health at least this often, 1 s to
    // 24 h.
    "check_ttl",
    // duration: The time between checks, 1 s to 1 h. Default: 5 s.
    "check_interval",
    // duration: 1 s to 1 min. Default: 2 s.
    "check_timeout",
    // integer: Consecutive failures until the instance is unhealthy, 1 to 100. Default: 2.
    "check_failures",
    // integer: Consecutive successes until it is healthy again, 1 to 100. Default: 1.
    "check_successes",
    // string: Text that must be in the first 64 KiB of the HTTP response; at most 1 KiB.
    "check_body",
    // boolean: Whether to verify the TLS certificate. Default: `true`.
    "check_verify",
    // string: The HTTP method. Default: `GET`.
    "check_method",
    // table of strings: HTTP request headers or gRPC metadata; at most 32. They are not published.
    "check_headers",
    // string: The HTTP request body; at most 16 KiB.
    "check_request_body",
    // boolean: Whether to follow up to 9 HTTP redirects. Default: `false`.
    "check_follow_redirects",
];
/// Those that no gRPC check has.
const HTTP_KEYS: [&str; 4] = [
    "check_body",
    "check_method",
    "check_request_body",
    "check_follow_redirects",
];
const EXAMPLE: &str = "`check = \"/health\"`";
const COMMAND_EXAMPLE: &str = "`check = [\"/usr/local/bin/check-web\", \"8080\"]`";
const LIST_EXAMPLE: &str = "`checks = [\"tcp://127.0.0.1:8080\", \"30 s\"]`";
const TTL_EXAMPLE: &str = "`check_ttl = \"30 s\"`";
/// The time between two probes, unless the service has another.
pub(super) const DEFAULT_INTERVAL: Duration = Duration::from_secs(5);
/// Maximum size of an argument of a program, in bytes.
const MAX_TEXT: usize = 1024;
/// Maximum number of arguments of a program, with its path.
const MAX_ARGUMENTS: usize = 32;

/// Reads the checks of a service. Invalid ones are errors, and are left out.
pub(super) fn read(
    table: &TableReader<'_>,
    service: &ServiceEntry,
    errors: &mut ErrorList,
) -> Vec<(CheckKey, CheckSpec)> {
    if KEYS.iter().all(|key| table.optional(key).is_none()) {
        return Vec::new();
    }
    let common = read_common(table, service, errors);
    if let Some(field) = table.optional("check_ttl") {
        let others = KEYS.into_iter().filter(|key| *key != "check_ttl");
        refuse(
            table,
            others,
            "a check that the daemon runs, not with `check_ttl`",
            errors,
        );
        return Vec::from_iter(
            read_ttl(&field, 86_400, &common, errors)
                .map(|check| (CheckKey::only(service.key()), check)),
        );
    }
    let checks: Vec<Option<(CheckKey, CheckSpec)>> = match table.optional("checks") {
        Some(list) => {
            refuse(
                table,
                ["check"],
                "a service that has no list `checks`",
                errors,
            );
            let fields = list.entries(MAX_CHECKS, LIST_EXAMPLE, errors);
            let numbered = |(number, field)| {
                Some((
                    CheckKey::numbered(service.key(), number),
                    read_listed(&field, service, &common, errors)?,
                ))
            };
            (1..).zip(fields).map(numbered).collect()
        }
        None => {
            let check = table
                .required("check", EXAMPLE, errors)
                .and_then(|field| read_probe(&field, service, &common, errors));
            vec![check.map(|check| (CheckKey::only(service.key()), check))]
        }
    };
    // The options of an invalid check would cause further errors.
    let Some(mut checks) = checks.into_iter().collect::<Option<Vec<_>>>() else {
        return Vec::new();
    };
    add_http_options(table, &mut checks, errors);
    checks
}

/// What all checks of a service share. An invalid value counts as its default.
fn read_common(
    table: &TableReader<'_>,
    service: &ServiceEntry,
    errors: &mut ErrorList,
) -> CheckSpec {
    let mut check = CheckSpec {
        name: CheckSpec::default_name(&service.name),
        ..Default::default()
    };
    let mut time = |key, example, max| {
        table
            .optional(key)?
            .duration(1..=max, example, out_of_range(max), errors)
    };
    check.interval =
        time("check_interval", "`check_interval = \"5 s\"`", 3600).unwrap_or(DEFAULT_INTERVAL);
    check.timeout =
        time("check_timeout", "`check_timeout = \"2 s\"`", 60).unwrap_or(Duration::from_secs(2));
    let mut count = |key, example| {
        table
            .optional(key)?
            .integer(1..=100, example, out_of_range(100), errors)
    };
    check.failures = count("check_failures", "`check_failures = 2`").unwrap_or(2);
    check.successes = count("check_successes", "`check_successes = 1`").unwrap_or(1);
    check
}

fn out_of_range(max: u32) -> impl FnOnce(String) -> FileProblem {
    move |number| FileProblem::OutOfRange {
        number,
        min: 1,
        max,
    }
}

/// Adds an error for each of these keys that the table has.
pub(super) fn refuse(
    table: &TableReader<'_>,
    keys: impl IntoIterator<Item = &'static str>,
    expected: &'static str,
    errors: &mut ErrorList,
) {
    for field in keys.into_iter().filter_map(|key| table.optional(key)) {
        field.error(FileProblem::WrongKindOfCheck { expected }, errors);
    }
}

/// An entry of `checks` is a value of `check`, or of `check_ttl`.
fn read_listed(
    field: &Field<'_>,
    service: &ServiceEntry,
    common: &CheckSpec,
    errors: &mut ErrorList,
) -> Option<CheckSpec> {
    let is_time = match field.value {
        DeValue::String(text) => {
            text.starts_with(|char: char| char.is_ascii_digit()) && !text.contains(':')
        }
        value => value.is_integer(),
    };
    if is_time {
        read_ttl(field, 99_999, common, errors)
    } else {
        read_probe(field, service, common, errors)
    }
}

fn read_ttl(
    field: &Field<'_>,
    max_seconds: u32,
    common: &CheckSpec,
    errors: &mut ErrorList,
) -> Option<CheckSpec> {
    let mut check = common.clone();
    check.probe = Probe::Report;
    check.interval = field.duration(
        1..=max_seconds,
        TTL_EXAMPLE,
        out_of_range(max_seconds),
        errors,
    )?;
    Some(check)
}

fn read_probe(
    field: &Field<'_>,
    service: &ServiceEntry,
    common: &CheckSpec,
    errors: &mut ErrorList,
) -> Option<CheckSpec> {
    let mut check = common.clone();
    check.probe = match field.value {
        DeValue::Array(_) => Probe::Program(read_command(field, errors)?),
        _ => Probe::Url(read_url(field, service, errors)?),
    };
    Some(check)
}

fn read_url(field: &Field<'_>, service: &ServiceEntry, errors: &mut ErrorList) -> Option<UrlProbe> {
    let url = field.string(EXAMPLE, errors)?;
    if url.starts_with('/') && service.is_worker {
        let problem = FileProblem::UnknownValue {
            found: ShownUrl::new(url).to_string().chars().take(100).collect(),
            known: "a full URL, a command or `check_ttl`, or add the `port` that a path needs",
        };
        field.error(problem, errors);
        return None;
    }
    let probe = if url.starts_with('/') {
        probe_of_path(url, service)
    } else {
        UrlProbe::new(url.to_owned())
    };
    if CheckUrl::parse(&probe.url).is_none() {
        field.error(
            FileProblem::InvalidCheck {
                url: ShownUrl::new(url).to_string().chars().take(100).collect(),
            },
            errors,
        );
        return None;
    }
    Some(probe)
}

/// A path asks the instance where its clients do. Only the running host knows its own address, so
/// loopback stands for that.
fn probe_of_path(path: &str, service: &ServiceEntry) -> UrlProbe {
    let server = match service.address.parse::<IpAddr>() {
        Ok(ip) => SocketAddr::new(ip, service.port).to_string(),
        Err(_) if service.address.is_empty() => format!("{}:{}", Ipv4Addr::LOCALHOST, service.port),
        Err(_) => format!("{}:{}", service.address, service.port),
    };
    let mut probe = UrlProbe::new(format!("http://{server}{path}"));
    probe.asks_published_address = service.address.is_empty();
    probe
}

fn read_command(field: &Field<'_>, errors: &mut ErrorList) -> Option<Vec<String>> {
    let errors_before = errors.len();
    let entries = field.entries(MAX_ARGUMENTS, COMMAND_EXAMPLE, errors);
    let command: Vec<String> = entries
        .iter()
        .filter_map(|entry| entry.text(MAX_TEXT, COMMAND_EXAMPLE, errors))
        .collect();
    let is_path = command
        .first()
        .is_some_and(|program| program.starts_with('/'));
    if errors.len() == errors_before && (!is_path || command.iter().any(|text| text.contains('\0')))
    {
        field.error(FileProblem::InvalidCommand, errors);
    }
    (errors.len() == errors_before).then_some(command)
}

/// Gives the options of HTTP and gRPC to the checks that can have them. An option that no check can
/// have is an error.
fn add_http_options(
    table: &TableReader<'_>,
    checks: &mut [(CheckKey, CheckSpec)],
    errors: &mut ErrorList,
) {
    let mut probes = Vec::new();
    for (_, check) in checks {
        if let Probe::Url(probe) = &mut check.probe
            && let Some(url) = CheckUrl::parse(&probe.url).filter(|url| url.scheme != Scheme::Tcp)
        {
            probes.push((url.scheme, probe));
        }
    }
    let verify = table
        .optional("check_verify")
        .and_then(|field| field.boolean("`check_verify = false`", errors));
    if verify.is_some() && probes.iter().all(|(scheme, _)| !scheme.is_tls()) {
        refuse(
            table,
            ["check_verify"],
            "`https://` and `grpcs://` checks",
            errors,
        );
    }
    if probes.iter().all(|(scheme, _)| !scheme.is_http()) {
        refuse(table, HTTP_KEYS, "`http://` and `https://` checks", errors);
    }
    if probes.is_empty() {
        refuse(table, ["check_headers"], "HTTP and gRPC checks", errors);
        return;
    }
    let mut options = check_request::read(table, errors);
    options.accepts_any_certificate = verify == Some(false);
    for (_, probe) in probes {
        options.url.clone_from(&probe.url);
        options.asks_published_address = probe.asks_published_address;
        probe.clone_from(&options);
    }
}
