//! Reads the keys `check…` of a `[[service]]`.

use std::time::Duration;

use hivemind_sections::ShownUrl;
use toml::de::DeValue;

use super::check_request;
use super::error::FileProblem;
use super::error_list::ErrorList;
use super::table_reader::{Field, TableReader};

/// The keys of a service that belong to its health check.
pub(crate) const KEYS: [&str; 10] = [
    "check",
    "check_ttl",
    "check_interval",
    "check_timeout",
    "check_failures",
    "check_successes",
    "check_body",
    "check_verify",
    "check_method",
    "check_headers",
];
const EXAMPLE: &str = "`check = \"http://127.0.0.1:8080/health\"`";
const COMMAND_EXAMPLE: &str = "`check = [\"/usr/local/bin/check-web\", \"8080\"]`";
/// Maximum size of `check_body` and of an argument of a program, in bytes.
const MAX_TEXT: usize = 1024;
/// Maximum number of arguments of a program, with its path.
const MAX_ARGUMENTS: usize = 32;

/// A health check of a service.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "io", derive(serde::Serialize, serde::Deserialize))]
pub struct HealthCheck {
    /// The name of the service.
    pub service: String,
    /// The port of the service.
    pub port: u16,
    /// What is checked.
    pub target: CheckTarget,
    /// The time between two checks.
    pub interval: Duration,
    /// A check without an answer fails after this time.
    pub timeout: Duration,
    /// The service is failing after this number of failures in a row.
    pub failures: u32,
    /// The service is no longer failing after this number of successes in a row.
    pub successes: u32,
}

/// What a health check does.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "io", derive(serde::Serialize, serde::Deserialize))]
pub enum CheckTarget {
    /// The answer to a request has a status from 200 to 399, and contains the expected text. Status 429 is a warning.
    Http(HttpTarget),
    /// The connection is accepted.
    Tcp {
        /// `host:port`.
        address: String,
    },
    /// The program exits with status 0, or 1 for a warning.
    Program {
        /// The absolute path of the program, and its arguments.
        command: Vec<String>,
    },
    /// The service reports itself. It is failing if it does not for this time.
    Report {
        /// The longest time between two reports.
        ttl: Duration,
    },
}

/// The URL that a health check requests, and the answer that it expects.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "io", derive(serde::Serialize, serde::Deserialize))]
pub struct HttpTarget {
    /// How the server proves its identity. `None` for `http://`.
    pub tls: Option<Verification>,
    /// `host:port`.
    pub address: String,
    /// The path and query. With `check_method` or `check_headers`, further lines follow: the method, and one for each header.
    pub path: String,
    /// A text that the body of the answer must contain.
    pub body: Option<String>,
}

/// How a health check verifies the certificate of an `https://` server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "io", derive(serde::Serialize, serde::Deserialize))]
pub enum Verification {
    /// The certificate must be valid for the host in the URL, and signed by a certificate authority that the system trusts.
    SystemRoots,
    /// Any certificate is accepted.
    Off,
}

impl CheckTarget {
    pub(crate) fn parse(url: &str) -> Option<Self> {
        if !url.chars().all(|char| char.is_ascii_graphic()) {
            return None;
        }
        let url = hivemind_sections::Url::parse(url)?;
        let is_ipv6 = url.host().parse::<std::net::Ipv6Addr>().is_ok();
        let is_name = url.written_host().chars().all(|char| char.is_ascii_alphanumeric() || matches!(char, '-' | '.' | '_'));
        if !(is_ipv6 || is_name) || url.credentials().is_some() {
            return None;
        }
        let Ok(Some(port @ 1..)) = url.port() else { return None };
        let address = format!("{}:{port}", url.written_host());
        let tls = match url.scheme()? {
            "tcp" if url.rest().is_empty() => return Some(CheckTarget::Tcp { address }),
            "http" => None,
            "https" => Some(Verification::SystemRoots),
            _ => return None,
        };
        Some(CheckTarget::Http(HttpTarget { tls, address, path: url.request_target(), body: None }))
    }
}

/// Reads the check of the service `service` on `port`. `None` if it has none, or an invalid one.
pub(super) fn read(table: &TableReader<'_>, service: &str, port: u16, errors: &mut ErrorList) -> Option<HealthCheck> {
    if KEYS.iter().all(|key| table.optional(key).is_none()) {
        return None;
    }
    let out_of_range = |max| move |number| FileProblem::OutOfRange { number, min: 1, max };
    let mut time = |key: &str, example: &'static str, max: u32, default: u64| match table.optional(key) {
        Some(field) => field.duration(1..=max, example, out_of_range(max), errors),
        None => Some(Duration::from_secs(default)),
    };
    let interval = time("check_interval", "`check_interval = \"5 s\"`", 3600, 5);
    let timeout = time("check_timeout", "`check_timeout = \"2 s\"`", 60, 2);
    let ttl = time("check_ttl", "`check_ttl = \"30 s\"`", 86_400, 0);
    let mut count = |key: &str, example: &'static str, default: u32| match table.optional(key) {
        Some(field) => field.integer(1..=100, example, out_of_range(100), errors),
        None => Some(default),
    };
    let failures = count("check_failures", "`check_failures = 2`", 2);
    let successes = count("check_successes", "`check_successes = 1`", 1);
    let target = match table.optional("check_ttl") {
        Some(_) => {
            for field in KEYS.iter().filter(|key| **key != "check_ttl").filter_map(|key| table.optional(key)) {
                field.error(FileProblem::WrongKindOfCheck { expected: "a check that the daemon runs, not with `check_ttl`" }, errors);
            }
            ttl.map(|ttl| CheckTarget::Report { ttl })
        }
        None => read_target(table, errors),
    };
    let (interval, timeout) = (interval?, timeout?);
    Some(HealthCheck { service: service.to_owned(), port, target: target?, interval, timeout, failures: failures?, successes: successes? })
}

fn read_target(table: &TableReader<'_>, errors: &mut ErrorList) -> Option<CheckTarget> {
    let body = table.optional("check_body").and_then(|field| read_body(&field, errors));
    let verify = table.optional("check_verify").and_then(|field| Some((field.boolean("`check_verify = false`", errors)?, field)));
    let field = table.required("check", EXAMPLE, errors)?;
    let mut target = match field.value {
        DeValue::Array(_) => CheckTarget::Program { command: read_command(&field, errors)? },
        _ => {
            let url = field.string(EXAMPLE, errors)?;
            let invalid =
                || field.error(FileProblem::InvalidCheck { url: ShownUrl::new(url).to_string().chars().take(100).collect() }, errors);
            CheckTarget::parse(url).ok_or_else(invalid).ok()?
        }
    };
    if let CheckTarget::Http(http) = &mut target {
        let request = check_request::read(table, &http.path, errors);
        if request.method == "HEAD" && body.is_some() {
            table.error("check_body", FileProblem::WrongKindOfCheck { expected: "methods whose answers have a body" }, errors);
        }
        (http.path, http.body) = (request.to_string(), body);
    } else {
        for field in ["check_body", "check_method", "check_headers"].into_iter().filter_map(|key| table.optional(key)) {
            field.error(FileProblem::WrongKindOfCheck { expected: "`http://` and `https://` checks" }, errors);
        }
    }
    if let Some((verify, field)) = verify {
        match &mut target {
            CheckTarget::Http(HttpTarget { tls: Some(verification), .. }) if !verify => *verification = Verification::Off,
            CheckTarget::Http(HttpTarget { tls: Some(_), .. }) => {}
            CheckTarget::Http(_) | CheckTarget::Tcp { .. } | CheckTarget::Program { .. } | CheckTarget::Report { .. } => {
                field.error(FileProblem::WrongKindOfCheck { expected: "`https://` checks" }, errors);
            }
        }
    }
    Some(target)
}

fn read_command(field: &Field<'_>, errors: &mut ErrorList) -> Option<Vec<String>> {
    let errors_before = errors.len();
    let entries = field.entries(MAX_ARGUMENTS, COMMAND_EXAMPLE, errors);
    let mut command = Vec::new();
    for entry in &entries {
        let Some(text) = entry.string(COMMAND_EXAMPLE, errors) else { continue };
        if text.len() > MAX_TEXT {
            entry.error(FileProblem::TextTooLong { size: text.len(), max: MAX_TEXT }, errors);
        }
        command.push(text.to_owned());
    }
    let is_path = command.first().is_some_and(|program| program.starts_with('/'));
    if errors.len() == errors_before && (!is_path || command.iter().any(|text| text.contains('\0'))) {
        field.error(FileProblem::InvalidCommand, errors);
    }
    (errors.len() == errors_before).then_some(command)
}

fn read_body(field: &Field<'_>, errors: &mut ErrorList) -> Option<String> {
    let text = field.string("`check_body = \"ready\"`", errors)?;
    if text.len() > MAX_TEXT {
        field.error(FileProblem::TextTooLong { size: text.len(), max: MAX_TEXT }, errors);
        return None;
    }
    Some(text.to_owned())
}
