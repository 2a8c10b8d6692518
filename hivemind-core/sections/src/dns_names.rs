//! Validation of the DNS names that sections contain.

use std::net::{IpAddr, Ipv4Addr};

use hivemind_types::error::NameError;
use hivemind_types::ids::NodeName;
use thiserror::Error;

/// Maximum length of a label, in bytes (RFC 1035 section 2.3.4).
pub const MAX_LABEL: usize = 63;
/// Maximum length of a name in wire format, in bytes: each label with its length byte, and the root
/// (RFC 1035 section 2.3.4).
pub const MAX_NAME: usize = 255;
/// Maximum length of a service name or tag, in bytes. SRV names put a `_` before it, and the result
/// must still be a label.
pub(crate) const MAX_SERVICE_LABEL: usize = MAX_LABEL - 1;

/// Why a text is not a valid DNS name or label.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[expect(
    missing_docs,
    reason = "the fields of each variant are what its message quotes"
)]
pub enum DnsNameError {
    /// The label is empty, as between two dots.
    #[error("the label is empty; give 1 to 63 of a-z, 0-9 and '-'")]
    EmptyLabel,
    /// The label is longer than `max` bytes.
    #[error("the label `{label}` has {length} characters; the maximum here is {max}")]
    LabelTooLong {
        label: String,
        length: usize,
        max: usize,
    },
    /// The text must be a single label, and contains a character that is not allowed in one.
    #[error("`{label}` contains {found:?}; it must be one DNS label of a-z, 0-9 and '-'")]
    InvalidLabelCharacter { label: String, found: char },
    /// The label starts or ends with a hyphen.
    #[error("the label `{label}` starts or ends with '-'; remove that hyphen")]
    HyphenAtEdge { label: String },
    /// The name is empty, or only the root.
    #[error("the name is empty; give an absolute name such as \"blog.example.org.\"")]
    EmptyName,
    /// The name is longer than [`MAX_NAME`].
    #[error("the name has {length} bytes in DNS format; the maximum is 255")]
    NameTooLong { length: usize },
    /// The name contains a character that is not allowed.
    #[error("the name contains {found:?}; only a-z, 0-9, '-', '_' and dots are allowed")]
    InvalidNameCharacter { found: char },
    /// The name is valid, but not in the form that [`parse_absolute`] and [`parse_label`] return.
    #[error(
        "the name `{name}` is not canonical; write it in lower case, and absolute names with the final dot"
    )]
    NotCanonical { name: String },
}

/// Checks an absolute name and returns its canonical form: lower case, with the final dot.
/// A name without the final dot is absolute too.
///
/// Labels contain `a-z`, `0-9`, `-` and `_`, and have no hyphen at either end. DNS allows other
/// bytes (RFC 2181 section 11), but in names that people write they are mistakes, so there are no
/// escapes.
///
/// # Errors
/// [`DnsNameError`] says which rule the name breaks.
pub fn parse_absolute(text: &str) -> Result<String, DnsNameError> {
    let lower_case = text.to_ascii_lowercase();
    let without_dot = lower_case.strip_suffix('.').unwrap_or(&lower_case);
    if without_dot.is_empty() {
        return Err(DnsNameError::EmptyName);
    }
    for label in without_dot.split('.') {
        check_label(label)?;
    }
    let length = without_dot.len() + 2;
    if length > MAX_NAME {
        return Err(DnsNameError::NameTooLong { length });
    }
    Ok(format!("{without_dot}."))
}

fn check_label(label: &str) -> Result<(), DnsNameError> {
    if label.is_empty() {
        return Err(DnsNameError::EmptyLabel);
    }
    if label.len() > MAX_LABEL {
        return Err(DnsNameError::LabelTooLong {
            label: label.to_owned(),
            length: label.len(),
            max: MAX_LABEL,
        });
    }
    if let Some(found) = label
        .chars()
        .find(|c| !matches!(c, 'a'..='z' | '0'..='9' | '-' | '_'))
    {
        return Err(DnsNameError::InvalidNameCharacter { found });
    }
    if label.starts_with('-') || label.ends_with('-') {
        return Err(DnsNameError::HyphenAtEdge {
            label: label.to_owned(),
        });
    }
    Ok(())
}

/// Checks a single label of at most `max` bytes, without `_`, and returns it in lower case.
///
/// # Errors
/// [`DnsNameError`] says which rule the label breaks.
pub fn parse_label(text: &str, max: usize) -> Result<NodeName, DnsNameError> {
    let lower_case = text.to_ascii_lowercase();
    if lower_case.len() > max {
        return Err(DnsNameError::LabelTooLong {
            length: lower_case.len(),
            label: lower_case,
            max,
        });
    }
    NodeName::new(&lower_case).map_err(|error| match error {
        NameError::Empty => DnsNameError::EmptyLabel,
        NameError::TooLong { length } => DnsNameError::LabelTooLong {
            length,
            label: lower_case.clone(),
            max,
        },
        NameError::Character { found } => DnsNameError::InvalidLabelCharacter {
            label: lower_case.clone(),
            found,
        },
        NameError::Hyphen => DnsNameError::HyphenAtEdge {
            label: lower_case.clone(),
        },
    })
}

/// Whether `name` is `zone` itself or a name below it. Both must be canonical.
pub fn is_in_zone(name: &str, zone: &str) -> bool {
    name.strip_suffix(zone)
        .is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
}

/// Whether hivemind creates `name` for another host, a service or a DNS server, so that `host`
/// cannot publish records there. Both names must be canonical.
///
/// In the cluster's zone, these are all names at and below `node`, `service` and `ns`, except
/// `<host>.node` and the names below it.
pub fn belongs_to_others(name: &str, cluster_zone: &str, host: &NodeName) -> bool {
    if !is_in_zone(name, cluster_zone) {
        return false;
    }
    let mut labels = name[..name.len() - cluster_zone.len()]
        .trim_end_matches('.')
        .rsplit('.');
    match labels.next() {
        Some("node") => labels.next() != Some(host.as_str()),
        Some("service" | "ns" | "addr") => true,
        Some(_) | None => false,
    }
}

/// The address with this canonical reverse name (RFC 1035, section 3.5, and RFC 3596, section 2.5).
pub fn reversed_address(name: &str) -> Option<IpAddr> {
    if let Some(labels) = name.strip_suffix(".in-addr.arpa.") {
        let bytes: Vec<&str> = labels.split('.').rev().collect();
        return bytes.join(".").parse::<Ipv4Addr>().ok().map(IpAddr::V4);
    }
    let digits: String = name.strip_suffix(".ip6.arpa.")?.split('.').rev().collect();
    // A shorter name stands for a network, not for an address.
    if digits.len() != 32 {
        return None;
    }
    let number = u128::from_str_radix(&digits, 16).ok()?;
    Some(IpAddr::V6(number.into()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_converted_to_lower_case_and_made_absolute() {
        assert_eq!(
            parse_absolute("Blog.Example.ORG"),
            Ok("blog.example.org.".to_owned())
        );
        assert_eq!(
            parse_absolute("_sip._tcp.example.org."),
            Ok("_sip._tcp.example.org.".to_owned())
        );
    }

    #[test]
    fn a_name_has_at_most_255_bytes() {
        let longest = format!("{0}.{0}.{0}.{1}", "a".repeat(63), "b".repeat(61));
        assert_eq!(parse_absolute(&longest), Ok(format!("{longest}.")));
        assert_eq!(
            parse_absolute(&format!("{longest}b")),
            Err(DnsNameError::NameTooLong { length: 256 })
        );
    }

    #[test]
    fn empty_names_and_labels_are_rejected() {
        assert_eq!(parse_absolute(""), Err(DnsNameError::EmptyName));
        assert_eq!(parse_absolute("."), Err(DnsNameError::EmptyName));
        assert_eq!(parse_absolute("a..b"), Err(DnsNameError::EmptyLabel));
        assert_eq!(parse_absolute(".a"), Err(DnsNameError::EmptyLabel));
    }

    #[test]
    fn a_host_owns_only_its_own_name_among_those_that_hivemind_creates() {
        let web1 = NodeName::new("web1").unwrap();
        for own in [
            "web1.node.hive.",
            "_ssh._tcp.web1.node.hive.",
            "hive.",
            "web2.hive.",
            "node.example.org.",
            "web2.node.x.hive.",
        ] {
            assert!(!belongs_to_others(own, "hive.", &web1), "{own}");
        }
        for other in [
            "web2.node.hive.",
            "a.web2.node.hive.",
            "node.hive.",
            "web.service.hive.",
            "service.hive.",
            "web1.ns.hive.",
            "0a000001.addr.hive.",
        ] {
            assert!(belongs_to_others(other, "hive.", &web1), "{other}");
        }
        assert!(belongs_to_others("web2.node.dev.hive.", "dev.hive.", &web1));
    }

    #[test]
    fn a_zone_contains_its_apex_and_the_names_below_it() {
        assert!(is_in_zone("example.org.", "example.org."));
        assert!(is_in_zone("blog.example.org.", "example.org."));
        assert!(!is_in_zone("badexample.org.", "example.org."));
        assert!(!is_in_zone("org.", "example.org."));
    }
}
