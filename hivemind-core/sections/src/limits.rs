//! Limits and rules for the contents of sections.
//!
//! The parser of host files checks them, and so does every subscriber
//! ([`Section::decode`](crate::Section::decode)): a faulty member can sign any bytes as its config.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::net::IpAddr;

use thiserror::Error;

use crate::dns_names::{self, DnsNameError, MAX_NAME, MAX_SERVICE_LABEL};
use crate::{
    DnsRecord, DnsSection, HostSection, HttpRoute, HttpSection, RecordData, Service, ServiceSection,
};

/// Maximum number of addresses per host.
pub const MAX_ADDRESSES: usize = 64;
/// Maximum number of instances that a host publishes. If one caller uses them up, others have a
/// small reserve.
pub const MAX_INSTANCES: usize = 1024;
/// Maximum number of checks per host.
pub const MAX_CHECKS: usize = 2048;
/// Maximum number of checks that count for all instances of a host.
pub(crate) const MAX_HOST_CHECKS: usize = 512;
/// Maximum number of tags per host that are in DNS. Each creates names with all addresses of the
/// host, in each DNS server.
pub const MAX_DNS_TAGS: usize = 8192;
/// Maximum size of all services of a host as JSON, in bytes. Compressed, they must also fit into a
/// section.
pub(crate) const MAX_SERVICES_TEXT: usize = 2 << 20;
/// Maximum number of services in a [`ServiceSection`].
pub const MAX_SERVICES: usize = 256;
/// Maximum number of tags per service.
pub const MAX_TAGS_PER_SERVICE: usize = 32;
/// Maximum number of tags in a [`ServiceSection`].
pub const MAX_TAGS_PER_HOST: usize = 1024;
/// Maximum size of the output of a health check, in bytes.
pub const MAX_CHECK_OUTPUT: usize = 200;
/// Maximum weight of a service instance.
pub const MAX_WEIGHT: u16 = 256;
/// Maximum number of HTTP routes per host.
pub const MAX_ROUTES: usize = 256;
/// Maximum number of server names per HTTP route.
pub const MAX_SERVER_NAMES: usize = 32;
/// Maximum number of server names per host, over all its HTTP routes. A proxy needs a server for
/// each.
pub const MAX_SERVER_NAMES_PER_HOST: usize = 256;
/// Maximum number of response headers per host, over all its HTTP routes and their server names.
pub const MAX_HEADERS_PER_HOST: usize = 1024;
/// Maximum size of the path of an HTTP route, in bytes. nginx 1.22 confuses longer ones.
pub(crate) const MAX_PATH: usize = 255;
/// Response headers that decide how a response is read. A wrong one could mix up the responses of
/// several server names.
const FRAMING_HEADERS: [&str; 7] = [
    "connection",
    "content-length",
    "keep-alive",
    "te",
    "trailer",
    "transfer-encoding",
    "upgrade",
];
/// Maximum number of response headers per HTTP route.
pub const MAX_HEADERS: usize = 32;
/// Maximum size of the value of a header in an HTTP route, in bytes.
pub(crate) const MAX_HTTP_TEXT: usize = 1024;
/// Maximum number of DNS records per host.
pub const MAX_RECORDS: usize = 1024;
/// Maximum time to live of a record, in seconds (RFC 2181 section 8).
pub const MAX_TTL: u32 = (1 << 31) - 1;
/// Maximum size of the data of a TXT record, in bytes. It keeps answers far below the maximum size
/// of a DNS message.
pub const MAX_TXT_DATA: usize = 4096;
/// Maximum size of one string in a TXT record, in bytes (RFC 1035 section 3.3).
pub const MAX_TXT_STRING: usize = 255;

/// Why subscribers reject a section. The host has to publish a corrected one.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[expect(
    missing_docs,
    reason = "the fields of each variant are what its message quotes"
)]
#[non_exhaustive]
pub enum SectionError {
    /// The bytes are not a section of this kind.
    #[error("cannot decode the section: {0}")]
    Decode(String),
    /// The host exceeds one of the limits above.
    #[error("{count} {what}; the maximum is {max}")]
    TooMany {
        what: &'static str,
        count: usize,
        max: usize,
    },
    /// The services of the host need too many bytes.
    #[error("{what} is too large: it has {size} bytes, and the maximum is {max}")]
    TooLarge {
        what: &'static str,
        size: usize,
        max: usize,
    },
    /// A name breaks a rule of [`dns_names`].
    #[error(transparent)]
    Name(#[from] DnsNameError),
    /// The address cannot belong to a single host.
    #[error("`{address}` is {what}; give an address that only this host has")]
    InvalidAddress { address: IpAddr, what: &'static str },
    /// An entry appears twice.
    #[error("{what} appears twice; remove one of the two")]
    DuplicateEntry { what: String },
    /// A service or SRV record has port 0.
    #[error("the port of `{name}` is 0; give 1 to 65535")]
    ZeroPort { name: String },
    /// The weight of a service is 0, or above [`MAX_WEIGHT`].
    #[error("the weight of `{name}` is {weight}; give 1 to 256")]
    InvalidWeight { name: String, weight: u16 },
    /// A server name of an HTTP route contains a character that is not ASCII.
    #[error(
        "the server name `{name}` has characters that are not ASCII; write it as browsers send it (IDNA): `xn--...`"
    )]
    NotAsciiServerName { name: String },
    /// A server name of an HTTP route is not a DNS name in lower case.
    #[error("the server name `{name}` is not valid: {reason}")]
    InvalidServerName { name: String, reason: String },
    /// The path of an HTTP route contains characters that have a meaning in the configuration of
    /// proxies.
    #[error(
        "the path `{path}` is not valid; it must start with `/`, have no `..` and no `//`, and may contain letters, digits and -._~%!&'()*+,=:@/"
    )]
    InvalidPath { path: String },
    /// The path of an HTTP route has an escape that no proxy can decode, or that stands for a
    /// character with a meaning in configurations.
    #[error(
        "the path `{path}` has an invalid escape; write `%` and two hexadecimal digits, but no control character, `..`, \", \\ or $ in this way"
    )]
    InvalidEscape { path: String },
    /// The name of a certificate could name a file outside its directory.
    #[error(
        "the certificate `{name}` is not valid; write the name of a file without its ending: letters, digits and -._"
    )]
    InvalidCertificateName { name: String },
    /// The name of an include could name a file outside its directory.
    #[error(
        "the include `{name}` is not valid; write the name of a file without `.conf`: letters, digits and -._"
    )]
    InvalidIncludeName { name: String },
    /// An HTTP route cannot redirect to this URL.
    #[error("the redirect to `{url}` is not valid: {reason}")]
    InvalidRedirect { url: String, reason: &'static str },
    /// A response header of an HTTP route has an invalid name or value.
    #[error("the header `{name}` is not valid: {reason}")]
    InvalidHeader { name: String, reason: &'static str },
    /// The output of a health check is longer than [`MAX_CHECK_OUTPUT`], or is not one line of
    /// text.
    #[error("the output of the health check of `{name}` must be one line of at most 200 bytes")]
    InvalidCheckOutput { name: String },
    /// A TXT record has no string, or exceeds [`MAX_TXT_STRING`] or [`MAX_TXT_DATA`].
    #[error(
        "the TXT record of `{name}` must have one or more strings of at most 255 bytes, and 4,096 bytes in total"
    )]
    InvalidTxt { name: String },
    /// A time to live exceeds [`MAX_TTL`].
    #[error("ttl {ttl} is out of range; give 0 to 2147483647 seconds")]
    TtlTooLong { ttl: u32 },
}

impl SectionError {
    /// The error may quote the section, so its text is truncated.
    pub(crate) fn from_json(error: &serde_json::Error) -> Self {
        SectionError::Decode(error.to_string().chars().take(120).collect())
    }
}

/// Describes why an address cannot belong to a single host; `None` if it can.
pub fn invalid_address_reason(address: IpAddr) -> Option<&'static str> {
    match address {
        _ if address.is_unspecified() => Some("the unspecified address"),
        _ if address.is_multicast() => Some("a multicast address"),
        IpAddr::V4(v4) if v4.is_broadcast() => Some("the broadcast address"),
        IpAddr::V6(v6) if v6.to_ipv4_mapped().is_some() => Some("an IPv4-mapped IPv6 address"),
        IpAddr::V4(_) | IpAddr::V6(_) => None,
    }
}

/// Shortens the output of a check to one line that can be published.
pub fn short_line(output: &str) -> String {
    let mut line: String = output
        .chars()
        .map(|char| if char.is_control() { ' ' } else { char })
        .collect();
    line.truncate(line.floor_char_boundary(MAX_CHECK_OUTPUT));
    line
}

pub(crate) fn check_count(
    what: &'static str,
    count: usize,
    max: usize,
) -> Result<(), SectionError> {
    if count > max {
        Err(SectionError::TooMany { what, count, max })
    } else {
        Ok(())
    }
}

pub(crate) fn check_bytes(what: &'static str, size: usize, max: usize) -> Result<(), SectionError> {
    if size > max {
        Err(SectionError::TooLarge { what, size, max })
    } else {
        Ok(())
    }
}

fn check_canonical(name: &str, form: &str) -> Result<(), SectionError> {
    if name == form {
        Ok(())
    } else {
        Err(DnsNameError::NotCanonical {
            name: name.to_owned(),
        }
        .into())
    }
}

fn check_name(name: &str) -> Result<(), SectionError> {
    check_canonical(name, &dns_names::parse_absolute(name)?)
}

pub(crate) fn check_service_label(label: &str) -> Result<(), SectionError> {
    check_canonical(
        label,
        dns_names::parse_label(label, MAX_SERVICE_LABEL)?.as_str(),
    )
}

impl HostSection {
    pub(crate) fn check_limits(&self) -> Result<(), SectionError> {
        check_count("addresses", self.addresses.len(), MAX_ADDRESSES)?;
        let mut seen = BTreeSet::new();
        for address in &self.addresses {
            if let Some(what) = invalid_address_reason(*address) {
                return Err(SectionError::InvalidAddress {
                    address: *address,
                    what,
                });
            }
            if !seen.insert(address) {
                return Err(SectionError::DuplicateEntry {
                    what: format!("the address `{address}`"),
                });
            }
        }
        Ok(())
    }
}

impl ServiceSection {
    pub(crate) fn check_limits(&self) -> Result<(), SectionError> {
        check_count("services", self.services.len(), MAX_SERVICES)?;
        check_count(
            "tags of all services",
            self.services.iter().map(|service| service.tags.len()).sum(),
            MAX_TAGS_PER_HOST,
        )?;
        let mut seen = BTreeSet::new();
        for service in &self.services {
            service.check_limits()?;
            if !seen.insert((&service.name, service.port)) {
                return Err(SectionError::DuplicateEntry {
                    what: format!("the service `{}` on port {}", service.name, service.port),
                });
            }
        }
        Ok(())
    }
}

impl Service {
    fn check_limits(&self) -> Result<(), SectionError> {
        check_count("tags of one service", self.tags.len(), MAX_TAGS_PER_SERVICE)?;
        check_service_label(&self.name)?;
        if self.port == 0 {
            return Err(SectionError::ZeroPort {
                name: self.name.clone(),
            });
        }
        if !(1..=MAX_WEIGHT).contains(&self.weight) {
            return Err(SectionError::InvalidWeight {
                name: self.name.clone(),
                weight: self.weight,
            });
        }
        let output = self.health.as_ref().map_or("", |health| &health.output);
        if output.len() > MAX_CHECK_OUTPUT || output.contains(char::is_control) {
            return Err(SectionError::InvalidCheckOutput {
                name: self.name.clone(),
            });
        }
        for (number, tag) in self.tags.iter().enumerate() {
            check_service_label(tag)?;
            if self.tags[..number].contains(tag) {
                return Err(SectionError::DuplicateEntry {
                    what: format!("the tag `{tag}` of `{}`", self.name),
                });
            }
        }
        Ok(())
    }
}

impl HttpSection {
    pub(crate) fn check_limits(&self) -> Result<(), SectionError> {
        check_count("HTTP routes", self.routes.len(), MAX_ROUTES)?;
        check_count(
            "server names of all routes",
            self.routes.iter().map(|route| route.names.len()).sum(),
            MAX_SERVER_NAMES_PER_HOST,
        )?;
        let headers = self
            .routes
            .iter()
            .map(|route| route.names.len() * route.headers.len())
            .sum();
        check_count(
            "headers of all routes, for each of their server names,",
            headers,
            MAX_HEADERS_PER_HOST,
        )?;
        let mut seen = BTreeSet::new();
        for route in &self.routes {
            route.check_limits()?;
            for name in &route.names {
                if !seen.insert((name, &route.path)) {
                    return Err(SectionError::DuplicateEntry {
                        what: format!("the route `{name}{}`", route.path),
                    });
                }
            }
        }
        Ok(())
    }
}

impl HttpRoute {
    /// Checks the route. Its texts become part of the configuration of proxies, so only harmless
    /// characters are valid.
    ///
    /// # Errors
    /// The first limit or rule that the route breaks.
    pub fn check_limits(&self) -> Result<(), SectionError> {
        check_count(
            "server names of one route",
            self.names.len(),
            MAX_SERVER_NAMES,
        )?;
        self.names
            .iter()
            .try_for_each(|name| check_server_name(name))?;
        let is_normal = self.path.starts_with('/') && is_normal_path(&self.path);
        if self.path.len() > MAX_PATH || !is_normal || !self.path.chars().all(is_path_character) {
            return Err(SectionError::InvalidPath {
                path: short(&self.path),
            });
        }
        if self.decoded_path().is_none() {
            return Err(SectionError::InvalidEscape {
                path: short(&self.path),
            });
        }
        check_service_label(&self.service)?;
        if let Some(name) = &self.certificate
            && !is_file_name(name)
        {
            return Err(SectionError::InvalidCertificateName { name: short(name) });
        }
        check_count("headers of one route", self.headers.len(), MAX_HEADERS)?;
        for (name, value) in &self.headers {
            let is_name = !name.is_empty()
                && name.len() <= MAX_NAME
                && name
                    .chars()
                    .all(|char| char.is_ascii_alphanumeric() || char == '-');
            let is_value_character =
                |char: char| (char == ' ' || char.is_ascii_graphic()) && !"\\$".contains(char);
            let reason = if !is_name {
                "its name may only have letters, digits and `-`"
            } else if FRAMING_HEADERS
                .iter()
                .any(|framing| name.eq_ignore_ascii_case(framing))
            {
                "it says how to read the response, so only the proxy can set it"
            } else if value.len() > MAX_HTTP_TEXT {
                "its value is longer than 1,024 characters"
            } else if !value.chars().all(is_value_character) {
                "its value must be one line of ASCII, without \\ and $"
            } else {
                continue;
            };
            return Err(SectionError::InvalidHeader {
                name: short(name),
                reason,
            });
        }
        Ok(())
    }

    /// The path without escapes such as `%7E`, as proxies compare it. `None` if it is not valid.
    pub fn decoded_path(&self) -> Option<Cow<'_, str>> {
        decoded_path(&self.path)
    }
}

/// See [`HttpRoute::decoded_path`].
pub(crate) fn decoded_path(path: &str) -> Option<Cow<'_, str>> {
    if !path.contains('%') {
        return Some(Cow::Borrowed(path));
    }
    let mut parts = path.split('%');
    let mut bytes = parts.next()?.as_bytes().to_vec();
    for part in parts {
        let (digits, rest) = part.split_at_checked(2)?;
        // `from_str_radix` would also accept a sign.
        if !digits.bytes().all(|digit| digit.is_ascii_hexdigit()) {
            return None;
        }
        bytes.push(u8::from_str_radix(digits, 16).ok()?);
        bytes.extend_from_slice(rest.as_bytes());
    }
    let decoded = String::from_utf8(bytes).ok()?;
    (is_normal_path(&decoded)
        && !decoded.contains(|char: char| char.is_control() || "\"\\$".contains(char)))
    .then_some(Cow::Owned(decoded))
}

/// Whether a character of a URL's path has no meaning in a quoted text of a configuration.
pub(crate) fn is_path_character(char: char) -> bool {
    char.is_ascii_alphanumeric() || "-._~%!&'()*+,=:@/".contains(char)
}

/// Whether a name can only mean a visible file in one directory.
pub(crate) fn is_file_name(name: &str) -> bool {
    let is_valid = |char: char| char.is_ascii_alphanumeric() || "-._".contains(char);
    (1..=MAX_NAME).contains(&name.len()) && !name.starts_with('.') && name.chars().all(is_valid)
}

/// Whether proxies compare a path as it is written. They remove `.`, `..` and repeated slashes.
fn is_normal_path(path: &str) -> bool {
    !path.contains("//")
        && path
            .split('/')
            .all(|segment| !matches!(segment, "." | ".."))
}

/// The beginning of a text, for an error.
pub(crate) fn short(text: &str) -> String {
    text.chars().take(100).collect()
}

/// Checks the server name of an HTTP route: a DNS name without the final dot, with `*.` before it
/// for all names below.
fn check_server_name(name: &str) -> Result<(), SectionError> {
    if !name.is_ascii() {
        return Err(SectionError::NotAsciiServerName { name: short(name) });
    }
    let below = name.strip_prefix("*.").unwrap_or(name);
    let reason = match dns_names::parse_absolute(below) {
        Err(error) => error.to_string(),
        Ok(canonical) if canonical.strip_suffix('.') != Some(below) => {
            "write it in lower case, without the final dot".to_owned()
        }
        // `.invalid` never exists (RFC 6761), and the role `nginx` uses a name there itself.
        Ok(canonical) if canonical.ends_with(".invalid.") || canonical == "invalid." => {
            "names that end in `invalid` are reserved (RFC 6761)".to_owned()
        }
        Ok(_) => return Ok(()),
    };
    Err(SectionError::InvalidServerName {
        name: short(name),
        reason,
    })
}

impl DnsSection {
    pub(crate) fn check_limits(&self) -> Result<(), SectionError> {
        check_count("records", self.records.len(), MAX_RECORDS)?;
        self.records.iter().try_for_each(DnsRecord::check_limits)
    }
}

impl DnsRecord {
    fn check_limits(&self) -> Result<(), SectionError> {
        check_name(&self.name)?;
        if self.ttl > MAX_TTL {
            return Err(SectionError::TtlTooLong { ttl: self.ttl });
        }
        match &self.data {
            RecordData::A(_) | RecordData::Aaaa(_) => Ok(()),
            RecordData::Cname(target) | RecordData::Ptr(target) => check_name(target),
            // The target `.` means that the service does not exist, or that the domain accepts no
            // mail (RFC 2782, RFC 7505).
            RecordData::Srv { target, .. }
            | RecordData::Mx {
                exchange: target, ..
            } if target == "." => Ok(()),
            RecordData::Srv { port: 0, .. } => Err(SectionError::ZeroPort {
                name: self.name.clone(),
            }),
            RecordData::Srv { target, .. }
            | RecordData::Mx {
                exchange: target, ..
            } => check_name(target),
            RecordData::Txt(strings) => {
                let length: usize = strings.iter().map(|string| string.len() + 1).sum();
                let fits = !strings.is_empty()
                    && length <= MAX_TXT_DATA
                    && strings.iter().all(|string| string.len() <= MAX_TXT_STRING);
                if fits {
                    Ok(())
                } else {
                    Err(SectionError::InvalidTxt {
                        name: self.name.clone(),
                    })
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;
    use crate::{Health, HealthStatus, Section};

    fn decode_error<S: Section>(section: &S) -> SectionError {
        S::decode(&section.encode())
            .err()
            .expect("the section breaks a rule")
    }

    fn service(name: &str, port: u16, tags: &[&str]) -> Service {
        Service {
            tags: tags.iter().map(|&tag| tag.to_owned()).collect(),
            ..Service::new(name, port)
        }
    }

    fn addresses(count: usize) -> HostSection {
        HostSection {
            addresses: (1..=count as u32)
                .map(|number| Ipv4Addr::from_bits(0x0a00_0000 + number).into())
                .collect(),
        }
    }

    fn tagged(services: usize, tags: usize) -> ServiceSection {
        let tags: Vec<String> = (0..tags).map(|number| format!("t{number}")).collect();
        ServiceSection {
            services: (1..=services as u16)
                .map(|port| Service {
                    tags: tags.clone(),
                    ..Service::new("web", port)
                })
                .collect(),
        }
    }

    #[test]
    fn a_section_above_a_limit_is_rejected() {
        assert!(HostSection::decode(&addresses(MAX_ADDRESSES).encode()).is_ok());
        assert!(matches!(
            decode_error(&addresses(MAX_ADDRESSES + 1)),
            SectionError::TooMany {
                max: MAX_ADDRESSES,
                ..
            }
        ));
        for (services, tags) in [
            (MAX_SERVICES, MAX_TAGS_PER_HOST / MAX_SERVICES),
            (
                MAX_TAGS_PER_HOST / MAX_TAGS_PER_SERVICE,
                MAX_TAGS_PER_SERVICE,
            ),
        ] {
            assert!(ServiceSection::decode(&tagged(services, tags).encode()).is_ok());
            assert!(matches!(
                decode_error(&tagged(services + 1, tags)),
                SectionError::TooMany { .. }
            ));
        }
        assert!(matches!(
            decode_error(&tagged(1, MAX_TAGS_PER_SERVICE + 1)),
            SectionError::TooMany {
                max: MAX_TAGS_PER_SERVICE,
                ..
            }
        ));
        let record = |number| DnsRecord {
            name: format!("r{number}.hive."),
            ttl: 60,
            data: RecordData::A(Ipv4Addr::LOCALHOST),
        };
        let records = |count| DnsSection {
            records: (0..count).map(record).collect(),
        };
        assert!(DnsSection::decode(&records(MAX_RECORDS).encode()).is_ok());
        assert!(matches!(
            decode_error(&records(MAX_RECORDS + 1)),
            SectionError::TooMany {
                max: MAX_RECORDS,
                ..
            }
        ));
    }

    #[test]
    fn invalid_names_are_rejected() {
        let long = "x".repeat(MAX_SERVICE_LABEL + 1);
        for bad in [
            "",
            "Web",
            "we b",
            "web.x",
            "w\u{e4}b",
            "_web",
            "-web",
            "\u{1b}[2J",
            "web\nERROR",
            &long,
        ] {
            assert!(
                matches!(
                    decode_error(&ServiceSection {
                        services: vec![service(bad, 80, &[])]
                    }),
                    SectionError::Name(_)
                ),
                "{bad:?}"
            );
            assert!(
                matches!(
                    decode_error(&ServiceSection {
                        services: vec![service("web", 80, &[bad])]
                    }),
                    SectionError::Name(_)
                ),
                "{bad:?}"
            );
        }
        let record = |name: &str, data| DnsSection {
            records: vec![DnsRecord {
                name: name.to_owned(),
                ttl: 60,
                data,
            }],
        };
        for bad in [
            "",
            ".",
            "a.hive",
            "A.hive.",
            "*.hive.",
            "a..hive.",
            "a\u{1b}.hive.",
            &format!("{long}x.hive."),
        ] {
            assert!(
                matches!(
                    decode_error(&record(bad, RecordData::A(Ipv4Addr::LOCALHOST))),
                    SectionError::Name(_)
                ),
                "{bad:?}"
            );
            assert!(
                matches!(
                    decode_error(&record("a.hive.", RecordData::Cname(bad.to_owned()))),
                    SectionError::Name(_)
                ),
                "{bad:?}"
            );
        }
    }

    #[test]
    fn an_http_route_cannot_inject_text_into_the_configuration_of_a_proxy() {
        let valid = HttpRoute {
            names: vec![
                "www.example.org".into(),
                "*.example.org".into(),
                "xn--bcher-kva.example".into(),
            ],
            path: "/shop/%7Ea".into(),
            service: "web".into(),
            certificate: Some("example.org".into()),
            headers: [("X-Frame-Options".into(), "DENY; 'a' (b)".into())].into(),
        };
        let section = |route: &HttpRoute| HttpSection {
            routes: vec![route.clone()],
        };
        assert_eq!(
            HttpSection::decode(&section(&valid).encode()),
            Ok(section(&valid))
        );
        let long = "x".repeat(MAX_HTTP_TEXT + 1);
        let bad = [
            "a b", "a;b", "a\nb", "a{", "a\"", "a\\b", "$host", "../a", "", &long, "a#b", "\u{1b}",
        ];
        for bad in bad.map(str::to_owned) {
            let routes = [
                HttpRoute {
                    names: vec![bad.clone()],
                    ..valid.clone()
                },
                HttpRoute {
                    path: format!("/{bad}/").replace("//", "/ "),
                    ..valid.clone()
                },
                HttpRoute {
                    service: bad.clone(),
                    ..valid.clone()
                },
                HttpRoute {
                    certificate: Some(bad.clone()),
                    ..valid.clone()
                },
                HttpRoute {
                    headers: [(bad.clone(), "x".into())].into(),
                    ..valid.clone()
                },
            ];
            for route in &routes {
                assert!(
                    HttpSection::decode(&section(route).encode()).is_err(),
                    "{route:?}"
                );
            }
        }
        for bad in ["a\nb", "$host", "\\", "\u{e4}", &long] {
            let route = HttpRoute {
                headers: [("X-A".into(), bad.into())].into(),
                ..valid.clone()
            };
            assert!(
                matches!(
                    decode_error(&section(&route)),
                    SectionError::InvalidHeader { .. }
                ),
                "{bad:?}"
            );
        }
        let framing = HttpRoute {
            headers: [("Transfer-Encoding".into(), "chunked".into())].into(),
            ..valid.clone()
        };
        assert!(matches!(
            decode_error(&section(&framing)),
            SectionError::InvalidHeader { .. }
        ));
        let quoted = HttpRoute {
            headers: [("Alt-Svc".into(), "h3=\":443\"".into())].into(),
            ..valid.clone()
        };
        assert!(HttpSection::decode(&section(&quoted).encode()).is_ok());
        for path in [
            "/%22", "/%0a", "/%24a", "/%2e%2e/", "/%zz", "/%+f", "/%", "/%ff",
        ] {
            let route = HttpRoute {
                path: path.into(),
                ..valid.clone()
            };
            assert!(
                matches!(
                    decode_error(&section(&route)),
                    SectionError::InvalidEscape { .. }
                ),
                "{path}"
            );
        }
        let names = |from: usize| {
            (from..from + MAX_SERVER_NAMES)
                .map(|number| format!("n{number}.org"))
                .collect()
        };
        let routes = (0..9)
            .map(|at| HttpRoute {
                names: names(at * MAX_SERVER_NAMES),
                ..valid.clone()
            })
            .collect();
        assert!(matches!(
            decode_error(&HttpSection { routes }),
            SectionError::TooMany {
                max: MAX_SERVER_NAMES_PER_HOST,
                ..
            }
        ));
        for name in [
            "a.invalid",
            "B\u{fc}cher.example",
            "WWW.example.org",
            "www.example.org.",
            "*",
            "*.*.a",
            "a.*.b",
        ] {
            let route = HttpRoute {
                names: vec![name.into()],
                ..valid.clone()
            };
            assert!(
                decode_error(&section(&route)).to_string().contains(name),
                "{name}"
            );
        }
        assert!(matches!(
            decode_error(&HttpSection {
                routes: vec![valid.clone(), valid]
            }),
            SectionError::DuplicateEntry { .. }
        ));
    }

    #[test]
    fn invalid_values_are_rejected() {
        let host = |address: &str| HostSection {
            addresses: vec![address.parse().expect("an address")],
        };
        for bad in [
            "0.0.0.0",
            "::",
            "224.0.0.1",
            "255.255.255.255",
            "::ffff:10.0.0.1",
        ] {
            assert!(
                matches!(
                    decode_error(&host(bad)),
                    SectionError::InvalidAddress { .. }
                ),
                "{bad}"
            );
        }
        let twice = HostSection {
            addresses: vec![Ipv4Addr::LOCALHOST.into(); 2],
        };
        assert!(matches!(
            decode_error(&twice),
            SectionError::DuplicateEntry { .. }
        ));
        for bad in [
            vec![service("web", 80, &[]), service("web", 80, &["a"])],
            vec![service("web", 80, &["a", "a"])],
        ] {
            assert!(matches!(
                decode_error(&ServiceSection { services: bad }),
                SectionError::DuplicateEntry { .. }
            ));
        }
        assert!(matches!(
            decode_error(&ServiceSection {
                services: vec![service("web", 0, &[])]
            }),
            SectionError::ZeroPort { .. }
        ));
        for output in [
            "x".repeat(MAX_CHECK_OUTPUT + 1),
            "two\nlines".to_owned(),
            "\u{1b}[2J".to_owned(),
        ] {
            let bad = Service {
                health: Some(Health {
                    status: HealthStatus::Failing,
                    output,
                }),
                ..Service::new("web", 80)
            };
            assert!(matches!(
                decode_error(&ServiceSection {
                    services: vec![bad]
                }),
                SectionError::InvalidCheckOutput { .. }
            ));
        }
        let record = |ttl, data| DnsSection {
            records: vec![DnsRecord {
                name: "a.hive.".to_owned(),
                ttl,
                data,
            }],
        };
        assert!(matches!(
            decode_error(&record(MAX_TTL + 1, RecordData::A(Ipv4Addr::LOCALHOST))),
            SectionError::TtlTooLong { .. }
        ));
        for bad in [
            vec![],
            vec![vec![b'x'; MAX_TXT_STRING + 1]],
            vec![vec![b'x'; MAX_TXT_STRING]; MAX_TXT_DATA / MAX_TXT_STRING + 1],
        ] {
            assert!(matches!(
                decode_error(&record(60, RecordData::Txt(bad))),
                SectionError::InvalidTxt { .. }
            ));
        }
        let srv = |port, target: &str| {
            record(
                60,
                RecordData::Srv {
                    priority: 0,
                    weight: 0,
                    port,
                    target: target.to_owned(),
                },
            )
        };
        assert!(matches!(
            decode_error(&srv(0, "a.hive.")),
            SectionError::ZeroPort { .. }
        ));
        assert!(
            DnsSection::decode(&srv(0, ".").encode()).is_ok(),
            "port 0 is valid if the service does not exist (RFC 2782)"
        );
    }
}
