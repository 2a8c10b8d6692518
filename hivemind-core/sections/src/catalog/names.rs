//! Translates the names and tags of services. Writers and readers use these functions, so a name is
//! found as it was written.

use std::collections::BTreeSet;

use hivemind_types::ids::NodeName;

use crate::dns_names::{DnsNameError, MAX_SERVICE_LABEL, parse_absolute, parse_label};

/// The name of a service in lists, proxies and grants: lower case, with a hyphen for each character
/// that is not a letter or digit. Names with the same label are one service.
pub fn label(name: &str) -> String {
    let valid = |char: char| {
        if char.is_ascii_alphanumeric() {
            char.to_ascii_lowercase()
        } else {
            '-'
        }
    };
    let mut label = String::with_capacity(name.len().min(MAX_SERVICE_LABEL));
    label.extend(name.chars().map(valid).take(MAX_SERVICE_LABEL));
    match label.trim_matches('-') {
        "" => "unnamed".to_owned(),
        trimmed if trimmed.len() == label.len() => label,
        trimmed => trimmed.to_owned(),
    }
}

/// Checks a name that a person has written, and returns it in lower case. It can have `_` and `.`
/// wherever a label can have a hyphen.
///
/// # Errors
/// The rule that its label breaks.
pub fn parse_name(name: &str) -> Result<String, DnsNameError> {
    parse_label(&name.replace(['_', '.'], "-"), MAX_SERVICE_LABEL)?;
    Ok(name.to_ascii_lowercase())
}

/// Whether a client that asks for `wanted` means an instance with the written name `name`. The
/// label of an unusual text says little about it, so `web*` and names in other scripts find only
/// themselves.
pub fn selects(wanted: &str, name: &str) -> bool {
    wanted.eq_ignore_ascii_case(name)
        || (is_same_service(wanted, name) && parse_name(wanted).is_ok())
}

/// Whether two names have the same label.
pub fn is_same_service(one: &str, other: &str) -> bool {
    label(one) == label(other)
}

/// Whether two texts are the same tag.
pub fn is_same_tag(one: &str, other: &str) -> bool {
    one.eq_ignore_ascii_case(other)
}

/// A text in lower case, if it has only the letters, digits and hyphens of one DNS label.
pub fn plain_label(text: &str) -> Option<String> {
    parse_label(text, MAX_SERVICE_LABEL).ok().map(String::from)
}

/// A text as a part of a DNS name, which can have dots and underscores. `None` if DNS cannot have
/// it.
pub fn dns_part(text: &str) -> Option<String> {
    let is_valid = !text.ends_with('.') && parse_absolute(text).is_ok();
    is_valid.then(|| text.to_ascii_lowercase())
}

/// The name of a host for the name of a node in Consul, with a hyphen for each dot and underscore:
/// `db1-example-org`.
pub fn host_of_node(node: &str) -> Option<NodeName> {
    parse_label(&node.replace(['_', '.'], "-"), NodeName::MAX_LEN).ok()
}

/// The hosts that the name of a node in Consul can mean, the best one first: `db1-example-org` and
/// `db1` for `db1.example.org`.
pub fn hosts_of_node(node: &str) -> impl Iterator<Item = NodeName> + use<> {
    let short = node
        .split_once('.')
        .and_then(|(first, _)| host_of_node(first));
    host_of_node(node).into_iter().chain(short)
}

/// The DNS names of an instance, relative to `service.<zone>`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ServiceNames {
    /// The names with addresses and SRV records: `web`, `v1.2.web`.
    pub with_addresses: BTreeSet<String>,
    /// The names of RFC 2782, which have only SRV records: `_web._tcp`, `_web._v2`.
    pub only_srv: BTreeSet<String>,
}

impl ServiceNames {
    /// The names of an instance with this name and these tags, both as they were written.
    pub fn new(name: &str, tags: &[String]) -> Self {
        // With a dot or a first underscore, the name could collide with a tag of another service.
        let as_written =
            dns_part(name).filter(|name| !name.contains('.') && !name.starts_with('_'));
        let spellings: BTreeSet<String> = as_written.into_iter().chain([label(name)]).collect();
        let mut names = ServiceNames::default();
        for name in spellings {
            for tag in tags.iter().filter_map(|tag| dns_part(tag)) {
                names.with_addresses.insert(format!("{tag}.{name}"));
                if !tag.contains('.') {
                    names.only_srv.insert(format!("_{name}._{tag}"));
                }
            }
            names.only_srv.insert(format!("_{name}._tcp"));
            names.with_addresses.insert(name);
        }
        names
    }

    /// The names of both kinds.
    pub fn iter(&self) -> impl Iterator<Item = &String> {
        self.with_addresses.iter().chain(&self.only_srv)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_service_has_its_written_name_unless_that_could_belong_to_another() {
        let names = |name: &str| {
            Vec::from_iter(
                ServiceNames::new(name, &["V1.2".to_owned(), "a=b".to_owned()])
                    .iter()
                    .cloned(),
            )
            .join(" ")
        };
        assert_eq!(
            names("A_b"),
            "a-b a_b v1.2.a-b v1.2.a_b _a-b._tcp _a_b._tcp"
        );
        assert_eq!(
            names("primary.db"),
            "primary-db v1.2.primary-db _primary-db._tcp"
        );
        assert_eq!(names("_tcp"), "tcp v1.2.tcp _tcp._tcp");
    }
}
