//! What a ship uses of the hosts in other sites. A change of anything else need not cross its link.

use std::collections::BTreeSet;
use std::net::IpAddr;

use hivemind_types::ShipInterest;
use hivemind_types::wire::host_config::{self, ANNOUNCED_SECTION, HostConfig};
use hivemind_types::wire::member_info::MemberInfo;

use super::host_services::HostServices;
use super::names;
use super::placement::Placement;
use crate::readable_routes::readable_routes;
use crate::{DnsSection, HostSection, HttpSection, RecordData, Section};

/// The setting `remote_services`: the services of other sites that a ship uses. The default is all.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RemoteServices(Option<BTreeSet<String>>);

impl RemoteServices {
    /// The name that stands for all services.
    pub const ALL: &str = "*";

    /// The services with these names.
    pub fn new(services: impl IntoIterator<Item = impl AsRef<str>>) -> Self {
        let mut labels = BTreeSet::new();
        for name in services {
            if name.as_ref() == Self::ALL {
                return RemoteServices(None);
            }
            labels.insert(names::label(name.as_ref()));
        }
        RemoteServices(Some(labels))
    }

    /// Their [labels](names::label). `None`: all services.
    pub fn labels(&self) -> Option<&BTreeSet<String>> {
        self.0.as_ref()
    }

    /// Whether the ship uses the service with this name.
    pub fn includes(&self, name: &str) -> bool {
        includes(self.labels(), name)
    }
}

fn includes(labels: Option<&BTreeSet<String>>, name: &str) -> bool {
    labels.is_none_or(|labels| labels.contains(&names::label(name)))
}

/// See [`UsedPart`](hivemind_types::UsedPart). A section that is invalid or of an unknown
/// kind counts as a whole.
pub fn used_part(
    interest: &ShipInterest,
    host: &MemberInfo,
    config: &HostConfig,
) -> Option<Vec<host_config::Section>> {
    if !interest.is_limited() && !host.is_aboard() {
        return Some(config.sections.clone());
    }
    let remote = RemoteHost {
        member: host,
        addresses: HostSection::of(config).unwrap_or_default().addresses,
        placement: Placement {
            is_on_other_ship: host.is_aboard(),
            ..Placement::default()
        },
        wanted: interest.services.as_ref(),
    };
    let services = HostServices::of(config).map(|services| remote.used_services(services));
    let has_instances = services
        .as_ref()
        .is_some_and(|used| !used.entries.is_empty());
    let mut is_used =
        !interest.is_limited() || has_instances || interest.hosts.contains(&host.node);
    let mut sections = Vec::new();
    for section in &config.sections {
        match (section.kind.as_str(), &services) {
            (HostSection::KIND, _) => sections.push(section.clone()),
            // It counts only in the site of its host.
            (ANNOUNCED_SECTION, _) => {}
            (HostServices::KIND, Some(used)) => sections.extend(unless_empty(used)),
            (DnsSection::KIND, _) => match DnsSection::decode(&section.body) {
                Ok(dns) => sections.extend(unless_empty(&remote.used_records(dns))),
                Err(_) => sections.push(section.clone()),
            },
            (HttpSection::KIND, _) => {
                let is_wanted = readable_routes(&section.body)
                    .routes
                    .iter()
                    .any(|route| includes(remote.wanted, &route.service));
                if is_wanted && (has_instances || !remote.withholds_all(&remote.addresses)) {
                    is_used = true;
                    sections.push(section.clone());
                }
            }
            _ => {
                is_used = true;
                sections.push(section.clone());
            }
        }
    }
    is_used.then_some(sections)
}

/// An empty section and a missing one give the same answers, so they must not differ.
fn unless_empty<S: Section + Default + PartialEq>(content: &S) -> Option<host_config::Section> {
    (*content != S::default()).then(|| host_config::Section {
        kind: S::kind(),
        body: content.encode().into(),
    })
}

struct RemoteHost<'a> {
    member: &'a MemberInfo,
    addresses: Vec<IpAddr>,
    placement: Placement,
    wanted: Option<&'a BTreeSet<String>>,
}

impl RemoteHost<'_> {
    fn withholds_all(&self, addresses: &[IpAddr]) -> bool {
        !addresses.is_empty()
            && addresses
                .iter()
                .all(|address| self.placement.withholds(*address))
    }

    fn used_services(&self, mut services: HostServices) -> HostServices {
        services.entries.retain(|entry| {
            includes(self.wanted, &entry.name)
                && !entry.is_worker
                && !self.withholds_all(&entry.addresses(&self.member.name, &self.addresses))
        });
        services
            .unchecked_ports
            .retain(|port| services.entries.iter().any(|entry| entry.port == *port));
        services
            .rollout_drains
            .retain(|label| includes(self.wanted, label));
        services.held_drains.clear();
        services.registry_drains.retain(|key, _| {
            key.split_once(':')
                .is_none_or(|(label, _)| includes(self.wanted, label))
        });
        if services.entries.iter().all(|entry| entry.id.is_none()) {
            services.host_checks.clear();
        }
        if services.entries.is_empty() && self.withholds_all(&self.addresses) {
            return HostServices {
                labels: services.labels,
                ..HostServices::default()
            };
        }
        services
    }

    fn used_records(&self, mut section: DnsSection) -> DnsSection {
        section.records.retain(|record| match record.data {
            RecordData::A(address) => !self.placement.withholds(address.into()),
            RecordData::Aaaa(address) => !self.placement.withholds(address.into()),
            _ => true,
        });
        section
    }
}

#[cfg(test)]
mod tests {
    use hivemind_types::ids::Seq;
    use hivemind_types::testing::fixture::{in_site, member};

    use super::*;
    use crate::catalog::ServiceEntry;

    /// The used part of a host with a private address, and with services that have a name and an
    /// address.
    fn used(
        wanted: &str,
        is_aboard: bool,
        services: &[(&str, &str)],
    ) -> Option<Vec<host_config::Section>> {
        let host = in_site(member(1, false, 1), "other", is_aboard);
        let entries = services.iter().map(|&(name, address)| ServiceEntry {
            address: address.to_owned(),
            ..ServiceEntry::new(name, 80)
        });
        let mut sections = Vec::from_iter(unless_empty(&HostSection {
            addresses: vec![[192, 168, 1, 2].into()],
        }));
        sections.extend(unless_empty(&HostServices::new(entries.collect())));
        let interest = ShipInterest {
            services: RemoteServices::new([wanted]).0,
            ..ShipInterest::default()
        };
        used_part(
            &interest,
            &host,
            &HostConfig {
                node: host.node,
                seq: Seq(1),
                sections,
            },
        )
    }

    #[test]
    fn by_default_only_the_private_instances_of_other_ships_are_unused() {
        assert_eq!(
            used("*", true, &[("pump", ""), ("radar", "10.0.0.1")]),
            used("*", true, &[])
        );
        for address in ["203.0.113.1", "pump.example.org"] {
            assert_ne!(used("*", true, &[("pump", address)]), used("*", true, &[]));
        }
        assert_ne!(used("*", false, &[("pump", "")]), used("*", false, &[]));
    }

    #[test]
    fn a_limited_ship_uses_only_its_services_and_their_hosts() {
        assert_eq!(
            used("My_Web", false, &[("my-web", ""), ("db", "")]),
            used("*", false, &[("my-web", "")])
        );
        assert_eq!(used("web", false, &[("db", "")]), None);
        assert_eq!(used("web", true, &[("web", "")]), None);
    }
}
