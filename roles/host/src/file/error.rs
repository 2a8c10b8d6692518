//! The errors in host files.

use std::fmt;
use std::path::{Path, PathBuf};

use hivemind_sections::SectionError;
use hivemind_sections::dns_names::DnsNameError;
use hivemind_types::printable::Printable;
use thiserror::Error;

/// An error in a host file. Its text is `file:line: key: problem; what to do`.
///
/// The text is always one line: control characters from the file or its name are escaped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HostFileError {
    /// The path of the file, as the caller gave it.
    pub file: PathBuf,
    /// The line, from 1. Errors that concern the whole file have line 1.
    pub line: usize,
    /// The column in characters, from 1.
    pub column: usize,
    /// The path of the key, such as `service[0].port`; entries are counted from 0. Empty if the
    /// error concerns no key.
    pub key: String,
    /// What is wrong.
    pub problem: FileProblem,
}

impl HostFileError {
    /// An error that concerns the whole file.
    pub(crate) fn of_file(file: &Path, problem: FileProblem) -> Self {
        HostFileError {
            file: file.to_owned(),
            line: 1,
            column: 1,
            key: String::new(),
            problem,
        }
    }
}

impl fmt::Display for HostFileError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let file = self.file.display();
        let separator = if self.key.is_empty() { "" } else { ": " };
        match self.problem {
            // Directories have no lines.
            FileProblem::UnreadableFolder { .. } | FileProblem::NoHostFiles => {
                Printable(format_args!("{file}: {}", self.problem)).fmt(f)
            }
            _ => Printable(format_args!(
                "{file}:{}: {}{separator}{}",
                self.line, self.key, self.problem
            ))
            .fmt(f),
        }
    }
}

impl std::error::Error for HostFileError {}

/// What is wrong with a host file. The text also says what to do.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[expect(missing_docs, reason = "the message shows the meaning of each field")]
pub enum FileProblem {
    /// The file has only white space.
    #[error("the file is empty; write at least `addresses = [\"10.0.0.11\"]`, or remove the file")]
    Empty,
    /// The file exceeds [`MAX_FILE`](super::MAX_FILE).
    #[error("the file has {size} bytes; the maximum is {max}; remove entries that are not needed")]
    TooLarge { size: u64, max: usize },
    /// The file is binary, or text in another encoding.
    #[error("the file is not valid UTF-8 at byte {offset}; save it as UTF-8")]
    NotUtf8 { offset: usize },
    /// The file could not be read.
    #[error(
        "cannot read the file: {reason}; replace it with a regular file that this user can read, or remove it"
    )]
    Unreadable { reason: String },
    /// The directory of host files could not be read. What was published stays.
    #[error(
        "cannot read the directory of host files: {reason}; create it again, or make it \
             readable"
    )]
    UnreadableFolder { reason: String },
    /// The directory to check has no host files.
    #[error(
        "no host files in this directory; their names end in `.toml` and do not start with `.` \
         or `#`"
    )]
    NoHostFiles,
    /// The file has no `name`, and its own name is not a valid host name.
    #[error(
        "the file name is not a valid host name: {reason}; rename the file, or set `name` in it"
    )]
    InvalidFileName { reason: String },
    /// Another file describes a host of the same name.
    #[error(
        "{other} already uses the host name `{name}`; choose another name, or remove one of the two files"
    )]
    DuplicateHostName { name: String, other: PathBuf },
    /// The file names another host than the one that all files of its directory describe.
    #[error(
        "this file is for the host `{name}`, but this directory is for `{expected}`; move the \
         file to that host, or remove its `name`"
    )]
    WrongHostName { name: String, expected: String },
    /// The host exceeds a limit that applies to all its files together.
    #[error("too many {what}: a host can have at most {max} in total; remove some")]
    TooManyInHost { what: &'static str, max: usize },
    /// The entries of one kind, from all files of the host, do not fit into a section.
    #[error("the {what} of this host need {size} bytes; the maximum is {max}; remove some")]
    SectionTooLarge {
        what: &'static str,
        size: usize,
        max: usize,
    },
    /// Another file of the host has the same service on the same port.
    #[error(
        "the service `{name}` on port {port} is already defined at {location}; remove one of the two"
    )]
    DuplicateServiceInOtherFile {
        name: String,
        port: u16,
        location: String,
    },
    /// The same service is registered with `hivemind service`.
    #[error(
        "`{service}` is also registered; remove it here, or run `hivemind service delete {service}`"
    )]
    AlsoRegistered { service: String },
    /// Another file of the host has the same record.
    #[error("the same record is already defined at {location}; remove one of the two")]
    DuplicateRecordInOtherFile { location: String },
    /// A name has a CNAME and other data (RFC 1034 section 3.6.2), one of them in another file of
    /// the host.
    #[error(
        "a name with a CNAME cannot have other records, but `{name}` also has {other} at {location}; remove one of the two"
    )]
    CnameConflictInOtherFile {
        name: String,
        other: String,
        location: String,
    },
    /// The file is not valid TOML.
    #[error("invalid TOML: {message}")]
    Syntax { message: String },
    /// The key is unknown, but similar to a known one.
    #[error("unknown key `{key}`; did you mean `{suggestion}`?")]
    MisspelledKey {
        key: String,
        suggestion: &'static str,
    },
    /// The key is unknown.
    #[error("unknown key `{key}`; the known keys here are {known}")]
    UnknownKey { key: String, known: String },
    /// The value has another type than the key requires.
    #[error("expected {expected}, found {found}; write {example}")]
    WrongType {
        expected: &'static str,
        found: &'static str,
        example: &'static str,
    },
    /// A required key is missing.
    #[error("the key is missing; add {example}")]
    MissingKey { example: &'static str },
    /// An array has too many entries.
    #[error("{count} entries; the maximum is {max}; remove some")]
    TooManyEntries { count: usize, max: usize },
    /// A host, service, tag or record has an invalid name.
    #[error(transparent)]
    InvalidName(#[from] DnsNameError),
    /// The host name is reserved for nodes of the cluster itself.
    #[error("`{name}` is reserved for the cluster's own nodes (`{pattern}`); choose another name")]
    ReservedName { name: String, pattern: String },
    /// The text is not an IP address.
    #[error(
        "`{text}` is not an IPv4 or IPv6 address; write it like \"10.0.0.11\" or \"fd00::11\", without port or prefix length"
    )]
    MalformedAddress { text: String },
    /// The address is an IPv4 address that is written as an IPv6 address.
    #[error("`{address}` is an IPv4-mapped IPv6 address; write {ipv4}")]
    MappedAddress { address: String, ipv4: String },
    /// The address cannot belong to a single host.
    #[error("`{address}` is {what}; give an address that only this host has")]
    InvalidAddress { address: String, what: &'static str },
    /// An address appears twice.
    #[error("`{address}` appears twice; remove one of the two")]
    DuplicateAddress { address: String },
    /// The port is 0 or above 65535.
    #[error("port {port} is out of range; choose a port from 1 to 65535")]
    InvalidPort { port: String },
    /// The same service appears twice on the same port.
    #[error("the service `{name}` on port {port} appears twice; remove one of the two")]
    DuplicateService { name: String, port: u16 },
    /// The health check of a service is not a supported URL.
    #[error(
        "`{url}` is not a health check; write it like \"/health\", \"http://127.0.0.1:8080/health\", \"grpc://127.0.0.1:9000/SERVICE\" or \"tcp://127.0.0.1:5432\". In a host file, a command is an array: `check = [\"/usr/bin/pg_isready\", \"-p\", \"5432\"]`"
    )]
    InvalidCheck { url: String },
    /// The health check is not a command.
    #[error(
        "a command begins with the absolute path of a program; write `check = [\"/usr/local/bin/check-web\", \"8080\"]`"
    )]
    InvalidCommand,
    /// The key has no effect for this kind of health check.
    #[error("this key only works with {expected}; remove it, or change the check")]
    WrongKindOfCheck { expected: &'static str },
    /// A number of a service or its health check is out of range.
    #[error("{number} is out of range; choose {min} to {max}")]
    OutOfRange { number: String, min: u32, max: u32 },
    /// A text of a health check or of a TXT record is too long.
    #[error("the text has {size} bytes; the maximum is {max}; shorten it")]
    TextTooLong { size: usize, max: usize },
    /// The value is not one of the known ones.
    #[error("`{found}` is not valid; choose {known}")]
    UnknownValue { found: String, known: &'static str },
    /// A tag appears twice in one service.
    #[error("the tag `{tag}` appears twice; remove one of the two")]
    DuplicateTag { tag: String },
    /// An HTTP route breaks a rule.
    #[error(transparent)]
    InvalidRoute(#[from] SectionError),
    /// Two HTTP routes have the same server name and path.
    #[error("the route `{route}` appears twice; remove one of the two")]
    DuplicateRoute { route: String },
    /// Another file of the host has an HTTP route with the same server name and path.
    #[error("the route `{route}` is already defined at {location}; remove one of the two")]
    DuplicateRouteInOtherFile { route: String, location: String },
    /// A DNS name that hivemind derives from names in the file and the zone exceeds 255 bytes.
    #[error(
        "the DNS name `{name}` would have {length} bytes; the maximum is 255; choose a shorter name"
    )]
    DerivedNameTooLong { name: String, length: usize },
    /// The record is outside the allowed zones.
    #[error(
        "`{name}` is not in an allowed zone ({zones}); change the name, or allow its zone with `roles.host.zones` (in hivemind-lite: --zone)"
    )]
    OutsideZones { name: String, zones: String },
    /// hivemind creates the name for another host, a service or a DNS server.
    #[error(
        "`{name}` belongs to another host or a service; choose another name, for example below `{own_name}`"
    )]
    NameOfOthers { name: String, own_name: String },
    /// Host files do not support the record type.
    #[error("unknown record type `{found}`; use A, AAAA, CNAME, TXT, SRV, MX or PTR")]
    UnknownRecordType { found: String },
    /// The data does not fit the record type.
    #[error("`{data}` is not valid data for a record of type {record_type}; write {example}")]
    InvalidRecordData {
        record_type: &'static str,
        data: String,
        example: &'static str,
    },
    /// The time to live exceeds 31 bits (RFC 2181 section 8), or is negative.
    #[error("ttl {ttl} is out of range; choose 0 to 2147483647 seconds")]
    InvalidTtl { ttl: String },
    /// A name has a CNAME and other data (RFC 1034 section 3.6.2).
    #[error(
        "a name with a CNAME cannot have other records, but `{name}` also has {other}; remove one of the two"
    )]
    CnameConflict { name: String, other: String },
    /// The target of a CNAME is its own name.
    #[error("the CNAME `{name}` points to itself; set `data` to another name")]
    CnameLoop { name: String },
    /// A name has the MX record `0 .` and another one.
    #[error(
        "the mail server `.` says that `{name}` accepts no mail, but the name has another MX record; remove one of the two"
    )]
    NullMxBesideOthers { name: String },
    /// A record appears twice.
    #[error("the same record is already defined in line {line}; remove one of the two")]
    DuplicateRecord { line: usize },
    /// Replaces all errors beyond [`MAX_ERRORS`](super::MAX_ERRORS).
    #[error("{count} more errors in this file; correct these first")]
    MoreErrors { count: usize },
}
