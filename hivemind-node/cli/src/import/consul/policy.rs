//! What the policies of a token allow.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::fields::Fields;
use super::hcl;

/// What a rule allows. Each includes the previous ones.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Access {
    #[default]
    Deny,
    Read,
    Write,
}

impl Access {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Access::Deny => "deny",
            Access::Read => "read",
            Access::Write => "write",
        }
    }

    fn parse(text: &str) -> Result<Self, String> {
        match text.to_lowercase().as_str() {
            "deny" => Ok(Access::Deny),
            "read" | "list" => Ok(Access::Read),
            "write" => Ok(Access::Write),
            _ => Err(format!("`{text}` is not read, list, write or deny")),
        }
    }

    /// Of two rules for the same name, `deny` counts, or else the higher one.
    fn merged(self, other: Access) -> Access {
        if self.min(other) == Access::Deny {
            Access::Deny
        } else {
            self.max(other)
        }
    }
}

/// The rules for one kind of names, such as keys.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct NameRules {
    pub(crate) exact: BTreeMap<String, Access>,
    pub(crate) prefixes: BTreeMap<String, Access>,
    /// The default policy of the cluster.
    default: Access,
}

/// Stands for the names that start with a text, and have no rule of their own.
pub(crate) fn any_with_prefix(prefix: &str) -> String {
    format!("{prefix}\0")
}

impl NameRules {
    /// An exact rule decides, or else the longest prefix.
    pub(crate) fn access(&self, name: &str) -> Access {
        let by_prefix = || {
            self.prefixes
                .iter()
                .rfind(|(prefix, _)| name.starts_with(*prefix))
                .map(|(_, access)| access)
        };
        self.exact
            .get(name)
            .or_else(by_prefix)
            .copied()
            .unwrap_or(self.default)
    }

    /// The prefixes that have a rule, and the empty one, for which the default holds.
    pub(crate) fn all_prefixes(&self) -> impl Iterator<Item = &str> {
        self.prefixes.keys().map(String::as_str).chain([""])
    }

    /// Names that together meet each rule, and the default.
    pub(crate) fn samples(&self) -> impl Iterator<Item = String> {
        let of_prefixes = self
            .prefixes
            .keys()
            .flat_map(|prefix| [prefix.clone(), any_with_prefix(prefix)]);
        self.exact
            .keys()
            .cloned()
            .chain(of_prefixes)
            .chain([any_with_prefix("")])
    }

    /// What it allows for every name.
    pub(crate) fn lowest(&self) -> Access {
        self.samples()
            .map(|name| self.access(&name))
            .min()
            .unwrap_or(self.default)
    }

    /// What it allows for some name.
    pub(crate) fn highest(&self) -> Access {
        self.samples()
            .map(|name| self.access(&name))
            .max()
            .unwrap_or(self.default)
    }

    /// Whether it allows at least as much as `other`, for every name.
    fn includes(&self, other: &NameRules) -> bool {
        self.samples()
            .chain(other.samples())
            .all(|name| self.access(&name) >= other.access(&name))
    }

    pub(crate) fn add(&mut self, name: &str, is_prefix: bool, access: Access) {
        let rules = if is_prefix {
            &mut self.prefixes
        } else {
            &mut self.exact
        };
        rules
            .entry(name.to_owned())
            .and_modify(|known| *known = known.merged(access))
            .or_insert(access);
    }
}

/// The rules of all policies of a token.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Rules {
    pub(crate) keys: NameRules,
    pub(crate) services: NameRules,
    pub(crate) nodes: NameRules,
    pub(crate) sessions: NameRules,
    pub(crate) queries: NameRules,
    pub(crate) agents: NameRules,
    /// The access to tokens. The default policy never gives any.
    pub(crate) acl: Option<Access>,
    /// The other kinds of rules that allow anything, such as `event`.
    pub(crate) others: BTreeSet<String>,
}

impl Rules {
    /// The rules of a token without policies.
    pub(crate) fn with_default(default: Access) -> Self {
        let names = || NameRules {
            default,
            ..NameRules::default()
        };
        Rules {
            keys: names(),
            services: names(),
            nodes: names(),
            sessions: names(),
            queries: names(),
            agents: names(),
            ..Rules::default()
        }
    }

    /// Whether the token can manage tokens, and nothing is closed to it.
    pub(crate) fn is_management(&self) -> bool {
        self.acl == Some(Access::Write)
            && [&self.keys, &self.services, &self.nodes]
                .iter()
                .all(|names| names.lowest() == Access::Write)
    }

    /// Whether these allow at least as much as `other`, for all keys, services and nodes.
    pub(crate) fn includes(&self, other: &Rules) -> bool {
        self.keys.includes(&other.keys)
            && self.services.includes(&other.services)
            && self.nodes.includes(&other.nodes)
    }

    /// Adds a policy. In the legacy syntax, each name is a prefix.
    pub(crate) fn add_policy(&mut self, text: &str, is_legacy: bool) -> Result<(), String> {
        for (written_kind, value) in hcl::parse(text)? {
            let kind = written_kind.to_lowercase();
            let (kind, is_prefix) = kind
                .strip_suffix("_prefix")
                .map_or((kind.as_str(), is_legacy), |kind| (kind, true));
            if matches!(kind, "namespace" | "partition") {
                return Err(format!("it has rules for a {kind}"));
            }
            if let Value::String(access) = &value {
                self.add_rule(kind, "", false, Access::parse(access)?);
                continue;
            }
            let invalid = || format!("`{written_kind}` must be a block with a name and a policy");
            for (name, rules) in Fields::all_in(value)
                .ok_or_else(invalid)?
                .into_iter()
                .flat_map(Fields::into_entries)
            {
                for mut rule in Fields::all_in(rules).ok_or_else(invalid)? {
                    self.add_rule(
                        kind,
                        &name,
                        is_prefix,
                        Access::parse(&rule.text("policy")?.ok_or_else(invalid)?)?,
                    );
                    if rule.has("sentinel") {
                        return Err("it has a Sentinel policy".to_owned());
                    }
                    self.others.extend(rule.rest());
                }
            }
        }
        Ok(())
    }

    fn add_rule(&mut self, kind: &str, name: &str, is_prefix: bool, access: Access) {
        match kind {
            "key" => self.keys.add(name, is_prefix, access),
            "service" => self.services.add(name, is_prefix, access),
            "node" => self.nodes.add(name, is_prefix, access),
            "session" => self.sessions.add(name, is_prefix, access),
            "agent" => self.agents.add(name, is_prefix, access),
            "query" => self.queries.add(name, is_prefix, access),
            "acl" => self.acl = Some(self.acl.map_or(access, |known| known.merged(access))),
            _ => {}
        }
        // Clients read from their agent only its name and datacenter, which need no grant here.
        let has_equivalent = matches!(kind, "key" | "service" | "node" | "session")
            || (kind == "agent" && access == Access::Read);
        if !has_equivalent && access > Access::Deny {
            self.others.insert(kind.to_owned());
        }
    }
}
