//! Settings of the DNS server: its zones and the TTLs of its records.

use hivemind_sections::{Datacenters, PublisherRuleError, PublisherRules};
use hivemind_types::ids::NodeName;
use thiserror::Error;

use super::reverse_names::private_zones;
use crate::dns_name::{DnsName, NameKey, ParseNameError, labels};

/// The default zone of a cluster.
pub const DEFAULT_ZONE: &str = "hive.";

/// Maximum size of the cluster's zone name, in bytes. It leaves room for the names of services and
/// nodes below it.
const MAX_CLUSTER_ZONE: usize = 100;

/// Why the settings are invalid.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum SettingsError {
    /// The list of zones is empty.
    #[error(
        "no zone is configured; give at least the zone of the cluster, for example {DEFAULT_ZONE}"
    )]
    NoZone,
    /// A zone is not a valid name.
    #[error("invalid zone {zone:?}: {error}")]
    InvalidName {
        /// The zone, as configured.
        zone: String,
        /// What is wrong with it.
        error: ParseNameError,
    },
    /// A zone is the root, so that the server would answer for all names.
    #[error(
        "the root zone cannot be served; give the zone of this cluster, for example {DEFAULT_ZONE}"
    )]
    Root,
    /// The name of the cluster's zone is too long for the names below it.
    #[error(
        "the cluster's zone {zone} is too long; it can have at most {MAX_CLUSTER_ZONE} bytes, since service names are below it"
    )]
    ClusterZoneTooLong {
        /// The name of the zone.
        zone: DnsName,
    },
    /// An entry of [`ZoneSettings::with_publishers`] is not a DNS name followed by host names.
    #[error(transparent)]
    InvalidPublishers(#[from] PublisherRuleError),
}

/// The zones of a DNS server, and how long resolvers can cache answers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ZoneSettings {
    /// The TTL of host and service records, in seconds. Default: 5. A higher value means fewer
    /// queries, a lower one means that resolvers notice changes sooner.
    pub ttl: u32,
    /// How long resolvers cache negative answers, in seconds (the SOA minimum, RFC 2308).
    /// Default: 5. A higher value means fewer queries, a lower one means that new names are visible
    /// sooner.
    pub negative_ttl: u32,
    cluster: DnsName,
    /// Longest names first, so that the first match is the closest zone.
    zones: Vec<(DnsName, NameKey)>,
    /// Which hosts may publish where. The first rules that cover a name decide.
    pub(crate) publishers: Vec<PublisherRules>,
    /// The datacenters for which the zones of Consul answer.
    pub(crate) datacenters: Datacenters,
}

impl ZoneSettings {
    /// Creates settings with default TTLs. The first zone is the cluster's own; hosts can publish
    /// records in all zones. The private reverse zones of RFC 6303 are always added.
    ///
    /// # Errors
    /// The list is empty, or contains an invalid zone.
    pub fn new<S: AsRef<str>>(zones: &[S]) -> Result<Self, SettingsError> {
        let mut names = Vec::with_capacity(zones.len());
        for zone in zones {
            let zone = zone.as_ref();
            names.push(
                DnsName::parse(zone).map_err(|error| SettingsError::InvalidName {
                    zone: zone.to_owned(),
                    error,
                })?,
            );
        }
        let cluster = names.first().cloned().ok_or(SettingsError::NoZone)?;
        if names.iter().any(|name| name.wire() == [0]) {
            return Err(SettingsError::Root);
        }
        if cluster.wire().len() > MAX_CLUSTER_ZONE {
            return Err(SettingsError::ClusterZoneTooLong { zone: cluster });
        }
        names.extend(private_zones());
        let zones = longest_first(names);
        Ok(ZoneSettings {
            ttl: 5,
            negative_ttl: 5,
            cluster,
            zones,
            publishers: Vec::new(),
            datacenters: Datacenters::default(),
        })
    }

    /// Adds a zone for each datacenter: `oslo.consul.` beside `consul.`.
    pub(crate) fn with_datacenters(mut self, datacenters: Datacenters) -> Self {
        self.datacenters = datacenters;
        let mut names: Vec<DnsName> = self.zones().cloned().collect();
        for (domain, _) in self
            .consul_zones()
            .filter(|(_, apex)| self.datacenter_of(apex).is_none())
        {
            names.extend(
                self.datacenters
                    .sites()
                    .filter_map(|(_, datacenter)| domain.child(&datacenter.name).ok()),
            );
        }
        self.zones = longest_first(names);
        self
    }

    /// The datacenter that the first label of a zone names.
    fn datacenter_of(&self, apex: &NameKey) -> Option<&str> {
        let label = labels(apex.as_slice()).skip(1).last()?;
        Some(
            &self
                .datacenters
                .find(str::from_utf8(&label[1..]).ok()?)?
                .name,
        )
    }

    /// Whether a zone of Consul has the hosts of this datacenter.
    pub(crate) fn has_datacenter(&self, apex: &NameKey, of_host: Option<&str>) -> bool {
        self.datacenters.includes(self.datacenter_of(apex), of_host)
    }

    /// Limits which hosts can publish records in their `dns` sections. Each entry has a DNS name
    /// and the hosts that may publish there and below: `example.org web* mail1`. For a name within
    /// several entries, the closest one applies. Without entries, all hosts can publish in all
    /// zones.
    ///
    /// # Errors
    /// An entry is not a DNS name followed by host names.
    pub fn with_publishers<S: AsRef<str>>(mut self, entries: &[S]) -> Result<Self, SettingsError> {
        let rules = PublisherRules::parse(entries)?;
        if !rules.is_empty() {
            self.publishers.push(rules);
        }
        Ok(self)
    }

    /// Whether a host may publish records at this absolute name.
    pub(crate) fn can_publish(&self, host: &NodeName, name: &str) -> bool {
        self.publishers
            .iter()
            .find(|rules| rules.covers(name))
            .is_none_or(|rules| rules.allows(host, name))
    }

    /// The zone of the cluster, which contains the names of nodes and services.
    pub fn cluster(&self) -> &DnsName {
        &self.cluster
    }

    /// The further zones that have the names of nodes and services: `consul.`, and those below it,
    /// such as `dc1.consul.`.
    pub(crate) fn mirrors(&self) -> impl Iterator<Item = &(DnsName, NameKey)> {
        self.consul_zones()
            .filter(|(zone, _)| *zone != self.cluster)
    }

    /// The [mirrors](Self::mirrors), and the cluster's zone if that has such a name.
    pub(crate) fn consul_zones(&self) -> impl Iterator<Item = &(DnsName, NameKey)> {
        self.zones.iter().filter(|(zone, key)| {
            key.as_slice().starts_with(b"\x06consul") && zone.wire().len() <= MAX_CLUSTER_ZONE
        })
    }

    /// Splits the key of a name into that of its zone and the rest. `None` if that is not a zone of
    /// Consul.
    pub(crate) fn split_in_consul_zone<'k>(&self, key: &'k [u8]) -> Option<(&'k [u8], &'k [u8])> {
        let (_, apex) = self
            .consul_zones()
            .find(|(_, apex)| key.starts_with(apex.as_slice()))?;
        Some(key.split_at(apex.as_slice().len()))
    }

    /// For a name at or below `near`, the key of the same name below `service`. A zone that is
    /// itself called `near` has no such names.
    pub(crate) fn service_key_of_near(&self, key: &[u8]) -> Option<Vec<u8>> {
        let (zone, _) = self.zone_of(key)?;
        // A key has no root label.
        let (apex, relative) = key.split_at(zone.wire().len() - 1);
        let service = relative.strip_prefix(b"\x04near")?;
        let has_services =
            *zone == self.cluster || self.mirrors().any(|(mirror, _)| mirror == zone);
        has_services.then(|| [apex, b"\x07service", service].concat())
    }

    /// All zones of this server, including reverse zones.
    pub fn zones(&self) -> impl Iterator<Item = &DnsName> {
        self.zones.iter().map(|(name, _)| name)
    }

    /// The closest zone that contains the name `key`, and whether the name is its apex.
    pub(crate) fn zone_of(&self, key: &[u8]) -> Option<(&DnsName, bool)> {
        let (name, apex) = self
            .zones
            .iter()
            .find(|(_, zone)| key.starts_with(zone.as_slice()))?;
        Some((name, apex.as_slice().len() == key.len()))
    }
}

fn longest_first(mut names: Vec<DnsName>) -> Vec<(DnsName, NameKey)> {
    names.sort_by(|a, b| b.wire().len().cmp(&a.wire().len()).then_with(|| a.cmp(b)));
    names.dedup();
    names
        .into_iter()
        .map(|name| (name.clone(), name.key()))
        .collect()
}
