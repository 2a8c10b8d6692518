//! The operator's rules for which hosts may publish a name. All roles that resolve conflicts
//! between hosts share them.

use std::collections::BTreeSet;

use hivemind_types::ids::NodeName;
use hivemind_types::wire::host_selector::HostSelector;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::dns_names;

/// Which hosts may publish at certain names and below. All hosts may publish other names.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PublisherRules(Vec<Rule>);

/// The name of a rule, and its hosts and patterns, as version 0.1.2 has encoded them.
type EncodedRule = (String, Vec<String>);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "EncodedRule", into = "EncodedRule")]
struct Rule {
    zone: String,
    hosts: BTreeSet<NodeName>,
    patterns: HostSelector,
}

impl Rule {
    fn allows(&self, host: &NodeName) -> bool {
        // A selector without names allows all.
        self.hosts.contains(host)
            || (!self.patterns.names.is_empty() && self.patterns.allows_name(host.as_str()))
    }
}

impl From<EncodedRule> for Rule {
    fn from((zone, words): EncodedRule) -> Self {
        let mut rule = Rule {
            zone,
            hosts: BTreeSet::new(),
            patterns: HostSelector::default(),
        };
        for word in words {
            if let Ok(host) = NodeName::new(&word) {
                rule.hosts.insert(host);
            } else {
                rule.patterns.names.push(word);
            }
        }
        rule
    }
}

impl From<Rule> for EncodedRule {
    fn from(rule: Rule) -> Self {
        (
            rule.zone,
            rule.hosts
                .iter()
                .map(ToString::to_string)
                .chain(rule.patterns.names)
                .collect(),
        )
    }
}

/// A rule is not a DNS name followed by host names.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error(
    "invalid entry {entry:?}; write a DNS name and the hosts that may publish there and below: \"example.org web* mail1\""
)]
pub struct PublisherRuleError {
    /// The rule, as configured.
    pub entry: String,
}

impl PublisherRules {
    /// Parses rules of the form `example.org web* mail1`. In a host, `*` stands for any text, and
    /// `?` for one character. For a name within several rules, the closest one applies.
    ///
    /// # Errors
    /// The first invalid rule.
    pub fn parse<S: AsRef<str>>(entries: &[S]) -> Result<Self, PublisherRuleError> {
        let mut rules = entries
            .iter()
            .map(|entry| parse_rule(entry.as_ref()))
            .collect::<Result<Vec<_>, _>>()?;
        rules.sort_by_cached_key(|rule| std::cmp::Reverse(rule.zone.len()));
        Ok(PublisherRules(rules))
    }

    /// Whether there is no rule, so that all hosts may publish all names.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The rules: absolute names, and the hosts that may publish there and below, without patterns.
    /// The longest names are first.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &BTreeSet<NodeName>)> {
        self.0.iter().map(|rule| (rule.zone.as_str(), &rule.hosts))
    }

    /// Whether a rule is about this absolute name.
    pub fn covers(&self, name: &str) -> bool {
        self.iter()
            .any(|(zone, _)| dns_names::is_in_zone(name, zone))
    }

    /// Whether a host may publish at this absolute name and everywhere below it.
    pub fn allows_below(&self, host: &NodeName, name: &str) -> bool {
        self.allows(host, name)
            && self
                .0
                .iter()
                .all(|rule| !dns_names::is_in_zone(&rule.zone, name) || rule.allows(host))
    }

    /// Whether a host may publish at this absolute name.
    pub fn allows(&self, host: &NodeName, name: &str) -> bool {
        self.0
            .iter()
            .find(|rule| dns_names::is_in_zone(name, &rule.zone))
            .is_none_or(|rule| rule.allows(host))
    }
}

fn parse_rule(entry: &str) -> Result<Rule, PublisherRuleError> {
    let invalid = || PublisherRuleError {
        entry: entry.to_owned(),
    };
    let mut words = entry.split_ascii_whitespace();
    let name = words
        .next()
        .and_then(|name| dns_names::parse_absolute(name).ok())
        .ok_or_else(invalid)?;
    let hosts: Vec<String> = words.map(str::to_owned).collect();
    let is_valid = |host: &String| NodeName::new(&host.replace(['*', '?'], "a")).is_ok();
    if hosts.is_empty() || !hosts.iter().all(is_valid) {
        return Err(invalid());
    }
    Ok(Rule::from((name, hosts)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_closest_rule_decides() {
        let rules =
            PublisherRules::parse(&["example.org web1 web2", "shop.example.org web2"]).unwrap();
        let allows = |host: &str, name: &str| rules.allows(&NodeName::new(host).unwrap(), name);
        assert!(
            allows("web1", "example.org.")
                && allows("web1", "www.example.org.")
                && allows("db1", "example.com.")
        );
        let below =
            |host: &str, name: &str| rules.allows_below(&NodeName::new(host).unwrap(), name);
        assert!(
            !below("web1", "example.org.")
                && below("web2", "example.org.")
                && !below("db1", "org.")
        );
        assert!(rules.covers("a.example.org.") && !rules.covers("org."));
        assert!(
            !allows("db1", "www.example.org.")
                && !allows("web1", "shop.example.org.")
                && allows("web2", "a.shop.example.org.")
        );
    }

    #[test]
    fn a_rule_without_hosts_or_with_an_invalid_name_is_refused() {
        for entry in [
            "",
            "example.org",
            "a..b web1",
            "example.org we/b",
            "example.org web[12]*",
        ] {
            assert_eq!(
                PublisherRules::parse(&[entry]),
                Err(PublisherRuleError {
                    entry: entry.to_owned()
                })
            );
        }
    }
}
