//! What hosts say about themselves, and how the sender of a run selects its targets by that.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::codec;
use crate::ids::{NodeName, PublicKey};

/// The maximum size of an encoded [`HostDescription`] in bytes.
pub const MAX_DESCRIPTION_BYTES: usize = 32 << 10;
/// The maximum number of conditions in a [`HostSelector`]. Names without wildcards do not count.
const MAX_CONDITIONS: usize = 64;

/// The start of the labels that a node sets automatically. A label in a settings file cannot have
/// this character.
pub const BUILT_IN_LABEL: char = '@';
/// The start of the label with the version of a node. As a label, it also passes older voters, and
/// ends if the host downgrades to their version.
pub const VERSION_LABEL: &str = "@version=";
/// The start of the label with the zone in which a DNS server has the names of the cluster.
pub const DNS_ZONE_LABEL: &str = "@dns-zone=";
/// The start of the label that selects a site. The voters set it. If a selector has several, a host
/// needs only one of them.
pub const SITE_LABEL: &str = "@site=";

/// What a host last said about itself. The cluster keeps it while the host is off.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostDescription {
    /// The names of its roles.
    pub roles: BTreeSet<String>,
    /// The services that it publishes.
    pub services: BTreeSet<String>,
    /// The labels in its settings, and the [built-in ones](BUILT_IN_LABEL).
    pub labels: BTreeSet<String>,
    /// The methods that it allows, by name.
    pub methods: BTreeMap<String, MethodDescription>,
}

/// A method of a host.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MethodDescription {
    /// What it does, in one line.
    pub summary: String,
    /// The signing keys that may use it.
    pub keys: Vec<PublicKey>,
}

impl HostDescription {
    /// The rest of the first label with this start, such as [`VERSION_LABEL`].
    pub fn label_value(&self, start: &str) -> Option<&str> {
        self.labels
            .iter()
            .find_map(|label| label.strip_prefix(start))
    }

    /// Whether it is at most [`MAX_DESCRIPTION_BYTES`] long.
    pub fn is_within_limits(&self) -> bool {
        codec::encode(self).len() <= MAX_DESCRIPTION_BYTES
    }
}

/// Selects hosts. A host must match one entry of each list that is not empty, and must have all
/// labels. Without conditions, all hosts match.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostSelector {
    /// Names of hosts. `*` stands for any text, and `?` for one character.
    pub names: Vec<String>,
    /// Names of roles.
    pub roles: Vec<String>,
    /// Names of services.
    pub services: Vec<String>,
    /// Labels from the settings of the hosts.
    pub labels: Vec<String>,
}

/// Why no hosts were selected. The caller is at fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Error)]
pub enum SelectorError {
    /// A name has upper-case letters.
    #[error("names of hosts are lower case: write `{}` instead of `{name}`", name.to_lowercase())]
    UpperCase {
        /// The name or pattern.
        name: String,
    },
    /// One condition matches no host. It may have a typing error.
    #[error("no admitted host has the {kind} `{value}`; `hivemind runs hosts` lists the hosts")]
    Unknown {
        /// `name`, `role`, `service`, `site` or `label`.
        kind: String,
        /// What no host has.
        value: String,
    },
    /// Each condition matches a host, but no host matches all.
    #[error("no host matches all conditions together; `hivemind runs hosts` lists the hosts")]
    NoMatch,
    /// There are too many conditions, or one is too long.
    #[error(
        "select hosts with at most {MAX_CONDITIONS} patterns, roles, services and labels, of at most 128 characters each"
    )]
    TooLarge,
}

impl HostSelector {
    /// Selects hosts by names or patterns.
    pub fn named<S: Into<String>>(names: impl IntoIterator<Item = S>) -> Self {
        HostSelector {
            names: names.into_iter().map(Into::into).collect(),
            ..HostSelector::default()
        }
    }

    /// Whether [`HostSelector::names`] allows this name.
    pub fn allows_name(&self, name: &str) -> bool {
        self.names.is_empty() || self.names.iter().any(|pattern| matches(pattern, name))
    }

    /// The sorted names of the hosts that match.
    ///
    /// # Errors
    /// [`SelectorError`]. The result is never empty.
    pub fn select(
        &self,
        hosts: &BTreeMap<NodeName, &HostDescription>,
    ) -> Result<Vec<NodeName>, SelectorError> {
        let (patterns, exact): (BTreeSet<&str>, BTreeSet<&str>) = self
            .names
            .iter()
            .map(String::as_str)
            .partition(|name| name.contains(['*', '?']));
        let mut all = self
            .names
            .iter()
            .chain(&self.roles)
            .chain(&self.services)
            .chain(&self.labels);
        if all.any(|text| text.len() > 128)
            || patterns.len() + self.roles.len() + self.services.len() + self.labels.len()
                > MAX_CONDITIONS
        {
            return Err(SelectorError::TooLarge);
        }
        if let Some(name) = self
            .names
            .iter()
            .find(|name| name.contains(char::is_uppercase))
        {
            return Err(SelectorError::UpperCase { name: name.clone() });
        }
        self.check_known(&exact, &patterns, hosts)?;

        let (sites, labels): (Vec<String>, Vec<String>) = self
            .labels
            .iter()
            .cloned()
            .partition(|label| label.starts_with(SITE_LABEL));
        let has_one = |wanted: &[String], found: &BTreeSet<String>| {
            wanted.is_empty() || wanted.iter().any(|one| found.contains(one))
        };
        let is_selected = |name: &str, host: &HostDescription| {
            (self.names.is_empty()
                || exact.contains(name)
                || patterns.iter().any(|pattern| matches(pattern, name)))
                && has_one(&self.roles, &host.roles)
                && has_one(&self.services, &host.services)
                && has_one(&sites, &host.labels)
                && labels.iter().all(|label| host.labels.contains(label))
        };
        let selected: Vec<NodeName> = hosts
            .iter()
            .filter(|(name, host)| is_selected(name.as_str(), host))
            .map(|(name, _)| name.clone())
            .collect();
        if selected.is_empty() {
            Err(SelectorError::NoMatch)
        } else {
            Ok(selected)
        }
    }

    /// Fails for a condition that no host meets, because that is probably a typing error.
    fn check_known(
        &self,
        exact: &BTreeSet<&str>,
        patterns: &BTreeSet<&str>,
        hosts: &BTreeMap<NodeName, &HostDescription>,
    ) -> Result<(), SelectorError> {
        let require = |kind: &str, value: &str, is_found: bool| match is_found {
            true => Ok(()),
            false => Err(SelectorError::Unknown {
                kind: kind.into(),
                value: value.into(),
            }),
        };
        for name in exact {
            require(
                "name",
                name,
                NodeName::new(name).is_ok_and(|name| hosts.contains_key(&name)),
            )?;
        }
        for pattern in patterns {
            require(
                "name",
                pattern,
                hosts.keys().any(|name| matches(pattern, name.as_str())),
            )?;
        }
        for role in &self.roles {
            require(
                "role",
                role,
                hosts.values().any(|host| host.roles.contains(role)),
            )?;
        }
        for name in &self.services {
            require(
                "service",
                name,
                hosts.values().any(|host| host.services.contains(name)),
            )?;
        }
        for label in &self.labels {
            let (kind, value) = label
                .strip_prefix(SITE_LABEL)
                .map_or(("label", label.as_str()), |site| ("site", site));
            require(
                kind,
                value,
                hosts.values().any(|host| host.labels.contains(label)),
            )?;
        }
        Ok(())
    }
}

/// Whether a pattern with `*` and `?` matches the whole name.
fn matches(pattern: &str, name: &str) -> bool {
    let pattern = pattern.as_bytes();
    let name = name.as_bytes();
    let mut in_pattern = 0;
    let mut in_name = 0;
    // The positions after the last `*` and after the text that it stands for.
    let mut star = None;
    while in_name < name.len() {
        match (pattern.get(in_pattern), star) {
            (Some(b'*'), _) => {
                in_pattern += 1;
                star = Some((in_pattern, in_name));
            }
            (Some(&next), _) if next == b'?' || next == name[in_name] => {
                in_pattern += 1;
                in_name += 1;
            }
            (_, Some((after, end))) => {
                // Backtrack: the last `*` matches one more character.
                in_pattern = after;
                in_name = end + 1;
                star = Some((after, in_name));
            }
            (_, None) => return false,
        }
    }
    pattern[in_pattern..].iter().all(|rest| *rest == b'*')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_matches_whole_names() {
        for (pattern, name, expected) in [
            ("web*", "web", true),
            ("*b1", "webb1", true),
            ("w?b*1", "web-11", true),
            ("web?", "web", false),
            ("eb*", "web", false),
        ] {
            assert_eq!(matches(pattern, name), expected, "{pattern} {name}");
        }
    }

    #[test]
    fn conditions_narrow_the_selection_and_each_must_match_a_host() {
        let set = |text: &str| text.split_whitespace().map(str::to_owned).collect();
        let host = |roles, labels| HostDescription {
            roles: set(roles),
            labels: set(labels),
            ..HostDescription::default()
        };
        let described = [
            ("db1", host("host", "eu")),
            ("web1", host("host nginx", "eu new @site=a")),
            ("web2", host("nginx", "us @site=b")),
        ];
        let hosts = described
            .iter()
            .map(|(name, host)| (NodeName::new(name).unwrap(), host))
            .collect();
        let select = |names: &str, roles: &str, labels: &str| {
            let list = |text: &str| text.split_whitespace().map(str::to_owned).collect();
            let selector = HostSelector {
                names: list(names),
                roles: list(roles),
                services: Vec::new(),
                labels: list(labels),
            };
            selector.select(&hosts).map(|names| {
                names
                    .iter()
                    .map(NodeName::as_str)
                    .collect::<Vec<_>>()
                    .join(" ")
            })
        };
        assert_eq!(select("", "", "").unwrap(), "db1 web1 web2");
        assert_eq!(select("db1 *2", "", "").unwrap(), "db1 web2");
        assert_eq!(select("", "nginx", "eu").unwrap(), "web1");
        assert_eq!(select("", "", "@site=a @site=b").unwrap(), "web1 web2");
        assert_eq!(select("", "", "@site=a @site=b us").unwrap(), "web2");
        assert_eq!(
            select("", "", "@site=a @site=c"),
            Err(SelectorError::Unknown {
                kind: "site".into(),
                value: "c".into()
            })
        );
        assert_eq!(select("", "", "eu us"), Err(SelectorError::NoMatch));
        assert_eq!(
            select("web1 wbe2", "", ""),
            Err(SelectorError::Unknown {
                kind: "name".into(),
                value: "wbe2".into()
            })
        );
        assert_eq!(
            select("Web1", "", ""),
            Err(SelectorError::UpperCase {
                name: "Web1".into()
            })
        );
    }
}
