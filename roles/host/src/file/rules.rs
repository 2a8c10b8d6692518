//! The zones and host names that a cluster allows in host files.

use hivemind_sections::dns_names;
use hivemind_types::ids::NodeName;
use thiserror::Error;

/// The rules of a cluster for its host files: allowed zones and reserved host names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HostFileRules {
    cluster_zone: String,
    other_zones: Vec<String>,
    /// Names that consist of one of these prefixes and a number are reserved.
    reserved_prefixes: Vec<String>,
}

/// A configured zone is not a valid DNS name.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("the zone `{zone}` is not a DNS name: {reason}")]
pub struct ZoneError {
    /// The zone, as configured.
    pub zone: String,
    /// What is wrong with the name, and what to do.
    pub reason: String,
}

impl HostFileRules {
    /// Allows records in `cluster_zone` (such as `hive.`). PTR records are also allowed in
    /// [`PRIVATE_REVERSE_ZONES`](hivemind_sections::PRIVATE_REVERSE_ZONES).
    ///
    /// # Errors
    /// The zone is not a valid DNS name.
    pub fn new(cluster_zone: &str) -> Result<Self, ZoneError> {
        Ok(HostFileRules {
            cluster_zone: parse_zone(cluster_zone)?,
            other_zones: Vec::new(),
            reserved_prefixes: Vec::new(),
        })
    }

    /// Allows records in another zone.
    ///
    /// # Errors
    /// The zone is not a valid DNS name.
    pub fn with_zone(mut self, name: &str) -> Result<Self, ZoneError> {
        self.other_zones.push(parse_zone(name)?);
        Ok(self)
    }

    /// Reserves all names that consist of `prefix` and a number. With `voter`, no host can be named
    /// `voter1`.
    #[must_use]
    pub fn reserving(mut self, prefix: &str) -> Self {
        self.reserved_prefixes.push(prefix.to_owned());
        self
    }

    /// The cluster's own zone, in lower case and with the final dot.
    pub fn cluster_zone(&self) -> &str {
        &self.cluster_zone
    }

    /// All zones that records are allowed in. The cluster's zone is the first.
    pub fn zones(&self) -> impl Iterator<Item = &str> {
        std::iter::once(&self.cluster_zone)
            .chain(&self.other_zones)
            .map(String::as_str)
    }

    /// The reserved pattern that `name` matches, such as `voterN`.
    pub(crate) fn reserved_pattern(&self, name: &NodeName) -> Option<String> {
        let is_reserved = |prefix: &str| {
            let number = name.as_str().strip_prefix(prefix);
            number.is_some_and(|number| {
                !number.is_empty() && number.bytes().all(|byte| byte.is_ascii_digit())
            })
        };
        self.reserved_prefixes
            .iter()
            .find(|prefix| is_reserved(prefix))
            .map(|prefix| format!("{prefix}N"))
    }
}

fn parse_zone(name: &str) -> Result<String, ZoneError> {
    dns_names::parse_absolute(name).map_err(|error| ZoneError {
        zone: name.to_owned(),
        reason: error.to_string(),
    })
}
