//! The options of an HTTP check.

use std::collections::BTreeMap;

use hivemind_sections::catalog::{Redirects, UrlProbe};
use toml::de::DeValue;

use super::error::FileProblem;
use super::error_list::ErrorList;
use super::table_reader::{Field, TableReader};

const METHODS: [&str; 7] = ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"];
const HEADERS_EXAMPLE: &str = "`check_headers = { Host = \"www.example.org\" }`";
const MAX_HEADERS: usize = 32;
/// Maximum size of a header, in bytes.
const MAX_HEADER_BYTES: usize = 4096;
/// Headers that only the daemon can set, because they say where the request ends.
const FRAMING_HEADERS: [&str; 2] = ["content-length", "transfer-encoding"];

/// Maximum size of `check_body`, in bytes.
const MAX_BODY: usize = 1024;
/// Maximum size of `check_request_body`, in bytes.
const MAX_REQUEST_BODY: usize = 16 << 10;

/// Whether the method is known, and the body and each header would be valid in a host file.
#[cfg(feature = "io")]
pub(crate) fn is_valid(probe: &UrlProbe) -> bool {
    let is_header = |(name, value): (&String, &String)| {
        is_name(name) && !is_framing(name) && is_value(name, value)
    };
    let has_valid_headers =
        probe.headers.len() <= MAX_HEADERS && probe.headers.iter().all(is_header);
    METHODS.contains(&probe.method())
        && has_valid_headers
        && probe.request_body.len() <= MAX_REQUEST_BODY
}

/// Reads the options, as a probe without a URL. Invalid ones are errors, and are left out.
pub(super) fn read(table: &TableReader<'_>, errors: &mut ErrorList) -> UrlProbe {
    let mut probe = UrlProbe {
        method: table
            .optional("check_method")
            .and_then(|field| read_method(&field, errors))
            .map(str::to_owned),
        ..Default::default()
    };
    if let Some(field) = table.optional("check_headers") {
        probe.headers = read_headers(&field, errors);
    }
    probe.body = table
        .optional("check_body")
        .and_then(|field| field.text(MAX_BODY, "`check_body = \"ready\"`", errors));
    if let Some(field) = table.optional("check_request_body") {
        probe.request_body = field
            .text(MAX_REQUEST_BODY, "`check_request_body = \"{}\"`", errors)
            .unwrap_or_default();
    }
    let follows = table
        .optional("check_follow_redirects")
        .and_then(|field| field.boolean("`check_follow_redirects = true`", errors));
    if follows == Some(true) {
        probe.redirects = Redirects::Follow;
    }
    if probe.method() == "HEAD" && probe.body.is_some() {
        table.error(
            "check_body",
            FileProblem::WrongKindOfCheck {
                expected: "methods whose answers have a body",
            },
            errors,
        );
    }
    probe
}

fn is_name(name: &str) -> bool {
    !name.is_empty()
        && name
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_'))
}

fn is_framing(name: &str) -> bool {
    FRAMING_HEADERS
        .iter()
        .any(|framing| framing.eq_ignore_ascii_case(name))
}

fn is_value(name: &str, value: &str) -> bool {
    name.len() + value.len() <= MAX_HEADER_BYTES && !value.contains(char::is_control)
}

fn read_method(field: &Field<'_>, errors: &mut ErrorList) -> Option<&'static str> {
    let text = field.string("`check_method = \"HEAD\"`", errors)?;
    let method = METHODS
        .into_iter()
        .find(|method| method.eq_ignore_ascii_case(text));
    if method.is_none() {
        let found = text.chars().take(32).collect();
        let known = "GET, HEAD, POST, PUT, PATCH, DELETE or OPTIONS";
        field.error(FileProblem::UnknownValue { found, known }, errors);
    }
    method
}

fn read_headers(field: &Field<'_>, errors: &mut ErrorList) -> BTreeMap<String, String> {
    let DeValue::Table(table) = field.value else {
        // Adds the error that the value is not a table.
        field.table(&[], HEADERS_EXAMPLE, errors);
        return BTreeMap::new();
    };
    if table.len() > MAX_HEADERS {
        field.error(
            FileProblem::TooManyEntries {
                count: table.len(),
                max: MAX_HEADERS,
            },
            errors,
        );
    }
    let mut headers = BTreeMap::<String, String>::new();
    for (name, value) in table {
        let name: &str = name.get_ref();
        let value = value.get_ref().as_str();
        let known = match value.filter(|value| is_value(name, value)) {
            _ if !is_name(name) => "a name of letters, digits, `-` and `_`",
            _ if is_framing(name) => "another header: the daemon sets this one",
            _ if headers
                .keys()
                .any(|earlier| earlier.eq_ignore_ascii_case(name)) =>
            {
                "each name only once"
            }
            // The error does not repeat the value, which may be a password.
            None => "a value of one line in quotes, with at most 4,096 bytes",
            Some(value) => {
                headers.insert(name.to_owned(), value.to_owned());
                continue;
            }
        };
        field.error(
            FileProblem::UnknownValue {
                found: name.chars().take(64).collect(),
                known,
            },
            errors,
        );
    }
    headers
}
