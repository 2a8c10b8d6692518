//! The request of an HTTP check: its path, `check_method` and `check_headers`.
//!
//! [`HttpTarget`](super::HttpTarget) was released with all its fields, so its `path` holds the whole request as text.

use std::fmt;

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

/// What a check sends.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct CheckRequest<'a> {
    /// The path and query.
    pub(crate) path: &'a str,
    pub(crate) method: &'a str,
    /// Names and values.
    pub(crate) headers: Vec<(&'a str, &'a str)>,
}

impl<'a> CheckRequest<'a> {
    /// Whether the method is known, and each header is one that a host file can have.
    #[cfg(feature = "io")]
    pub(crate) fn is_valid(&self) -> bool {
        let is_header = |(name, value): &(&str, &str)| is_name(name) && !is_framing(name) && is_value(name, value);
        METHODS.contains(&self.method) && self.headers.len() <= MAX_HEADERS && self.headers.iter().all(is_header)
    }

    /// The reverse of `to_string`.
    pub(crate) fn parse(text: &'a str) -> Self {
        let mut lines = text.split('\n');
        let (path, method) = (lines.next().unwrap_or_default(), lines.next().unwrap_or(METHODS[0]));
        CheckRequest { path, method, headers: lines.filter_map(|line| line.split_once(':')).collect() }
    }
}

impl fmt::Display for CheckRequest<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if *self == CheckRequest::parse(self.path) {
            return f.write_str(self.path);
        }
        write!(f, "{}\n{}", self.path, self.method)?;
        self.headers.iter().try_for_each(|(name, value)| write!(f, "\n{name}:{value}"))
    }
}

/// Reads the request for this path. Invalid parts are errors, and are left out.
pub(super) fn read<'a>(table: &TableReader<'a>, path: &'a str, errors: &mut ErrorList) -> CheckRequest<'a> {
    let method = table.optional("check_method").and_then(|field| read_method(&field, errors)).unwrap_or(METHODS[0]);
    let headers = table.optional("check_headers").map(|field| read_headers(&field, errors)).unwrap_or_default();
    CheckRequest { path, method, headers }
}

fn is_name(name: &str) -> bool {
    !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_'))
}

fn is_framing(name: &str) -> bool {
    FRAMING_HEADERS.iter().any(|framing| framing.eq_ignore_ascii_case(name))
}

fn is_value(name: &str, value: &str) -> bool {
    name.len() + value.len() <= MAX_HEADER_BYTES && !value.contains(char::is_control)
}

fn read_method(field: &Field<'_>, errors: &mut ErrorList) -> Option<&'static str> {
    let text = field.string("`check_method = \"HEAD\"`", errors)?;
    let method = METHODS.into_iter().find(|method| method.eq_ignore_ascii_case(text));
    if method.is_none() {
        let (found, known) = (text.chars().take(32).collect(), "GET, HEAD, POST, PUT, PATCH, DELETE or OPTIONS");
        field.error(FileProblem::UnknownValue { found, known }, errors);
    }
    method
}

fn read_headers<'a>(field: &Field<'a>, errors: &mut ErrorList) -> Vec<(&'a str, &'a str)> {
    let DeValue::Table(table) = field.value else {
        // Adds the error that the value is not a table.
        field.table(&[], HEADERS_EXAMPLE, errors);
        return Vec::new();
    };
    if table.len() > MAX_HEADERS {
        field.error(FileProblem::TooManyEntries { count: table.len(), max: MAX_HEADERS }, errors);
    }
    let mut headers = Vec::new();
    for (name, value) in table {
        let (name, value): (&str, _) = (name.get_ref(), value.get_ref().as_str());
        let known = match value.filter(|value| is_value(name, value)) {
            _ if !is_name(name) => "a name of letters, digits, `-` and `_`",
            _ if is_framing(name) => "another header: the daemon sets this one",
            _ if headers.iter().any(|(earlier, _): &(&str, _)| earlier.eq_ignore_ascii_case(name)) => "each name only once",
            // The error does not repeat the value, which may be a password.
            None => "a value of one line in quotes, with at most 4,096 bytes",
            Some(value) => {
                headers.push((name, value));
                continue;
            }
        };
        field.error(FileProblem::UnknownValue { found: name.chars().take(64).collect(), known }, errors);
    }
    headers
}
