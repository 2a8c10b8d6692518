//! The operator's rules for which hosts may publish a name. All roles that resolve conflicts between hosts share them.

use std::collections::BTreeSet;

use hivemind_types::ids::NodeName;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::dns_names;

/// Which hosts may publish at certain names and below. All hosts may publish other names.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PublisherRules(Vec<(String, BTreeSet<NodeName>)>);

/// A rule is not a DNS name followed by host names.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("invalid entry {entry:?}; write a DNS name and the hosts that may publish there: \"example.org web1 mail1\"")]
pub struct PublisherRuleError {
    /// The rule, as configured.
    pub entry: String,
}

impl PublisherRules {
    /// Parses rules of the form `example.org web1 mail1`. For a name within several rules, the closest one applies.
    ///
    /// # Errors
    /// The first invalid rule.
    pub fn parse<S: AsRef<str>>(entries: &[S]) -> Result<Self, PublisherRuleError> {
        let mut rules = entries.iter().map(|entry| parse_rule(entry.as_ref())).collect::<Result<Vec<_>, _>>()?;
        rules.sort_by_key(|(name, _)| std::cmp::Reverse(name.len()));
        Ok(PublisherRules(rules))
    }

    /// Whether there is no rule, so that all hosts may publish all names.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The rules: absolute names, and the hosts that may publish there and below. The longest names are first.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &BTreeSet<NodeName>)> {
        self.0.iter().map(|(name, hosts)| (name.as_str(), hosts))
    }

    /// Whether a rule is about this absolute name.
    pub fn covers(&self, name: &str) -> bool {
        self.iter().any(|(zone, _)| dns_names::is_in_zone(name, zone))
    }

    /// Whether a host may publish at this absolute name and everywhere below it.
    pub fn allows_below(&self, host: &NodeName, name: &str) -> bool {
        self.allows(host, name) && self.iter().all(|(zone, hosts)| !dns_names::is_in_zone(zone, name) || hosts.contains(host))
    }

    /// Whether a host may publish at this absolute name.
    pub fn allows(&self, host: &NodeName, name: &str) -> bool {
        self.iter().find(|(zone, _)| dns_names::is_in_zone(name, zone)).is_none_or(|(_, hosts)| hosts.contains(host))
    }
}

fn parse_rule(entry: &str) -> Result<(String, BTreeSet<NodeName>), PublisherRuleError> {
    let invalid = || PublisherRuleError { entry: entry.to_owned() };
    let mut words = entry.split_ascii_whitespace();
    let name = words.next().and_then(|name| dns_names::parse_absolute(name).ok()).ok_or_else(invalid)?;
    let hosts: BTreeSet<NodeName> = words.map(|host| NodeName::new(host).map_err(|_| invalid())).collect::<Result<_, _>>()?;
    if hosts.is_empty() { Err(invalid()) } else { Ok((name, hosts)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_closest_rule_decides() {
        let rules = PublisherRules::parse(&["example.org web1 web2", "shop.example.org web2"]).unwrap();
        let allows = |host: &str, name: &str| rules.allows(&NodeName::new(host).unwrap(), name);
        assert!(allows("web1", "example.org.") && allows("web1", "www.example.org.") && allows("db1", "example.com."));
        let below = |host: &str, name: &str| rules.allows_below(&NodeName::new(host).unwrap(), name);
        assert!(!below("web1", "example.org.") && below("web2", "example.org.") && !below("db1", "org."));
        assert!(rules.covers("a.example.org.") && !rules.covers("org."));
        assert!(!allows("db1", "www.example.org.") && !allows("web1", "shop.example.org.") && allows("web2", "a.shop.example.org."));
    }

    #[test]
    fn a_rule_without_hosts_or_with_an_invalid_name_is_refused() {
        for entry in ["", "example.org", "a..b web1", "example.org we/b"] {
            assert_eq!(PublisherRules::parse(&[entry]), Err(PublisherRuleError { entry: entry.to_owned() }));
        }
    }
}
