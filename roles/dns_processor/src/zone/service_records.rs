//! Converts the service instances of one host into DNS records.

use std::collections::BTreeSet;

use domain::base::iana::Rtype;
use hivemind_sections::HealthRank;
use hivemind_sections::catalog::names::ServiceNames;
use hivemind_sections::catalog::{CatalogHost, CatalogInstance, name_of_address};

use super::member_records::{RecordSource, RecordsByName, outside_name};
use super::rrset::{Record, address_record};
use super::settings::ZoneSettings;
use crate::dns_name::{DnsName, NameKey};

/// The records of a host that is up, and has the DNS name `host_name`.
pub(super) fn service_records(
    settings: &ZoneSettings,
    host_name: &DnsName,
    host: &CatalogHost,
) -> RecordsByName {
    let instances = host
        .instances()
        .filter_map(|instance| Some((RecordSource::Service(HealthRank::of(&instance)?), instance)));
    let mut records = instance_records(settings, host_name, host, instances);
    // Another instance on this host passes its checks. That is the better one, also while the host
    // restarts.
    let healthy = RecordSource::Service(HealthRank::Healthy);
    let passing: Vec<NameKey> = records
        .keys()
        .filter(|(_, source)| *source == healthy)
        .map(|(key, _)| key.clone())
        .collect();
    for key in passing {
        records.remove(&(key.clone(), RecordSource::Service(HealthRank::Unconfirmed)));
        records.remove(&(key, RecordSource::Service(HealthRank::Doubtful)));
    }
    records
}

/// The records of some instances of a host. Each instance has one SRV record at each name of its
/// service.
pub(super) fn instance_records<'a>(
    settings: &ZoneSettings,
    host_name: &DnsName,
    host: &CatalogHost,
    instances: impl Iterator<Item = (RecordSource, CatalogInstance<'a>)>,
) -> RecordsByName {
    let mut records = RecordsByName::new();
    // Several instances with one target, such as the ports of a service, add its addresses to a
    // name only once.
    let mut added = BTreeSet::new();
    for (source, instance) in instances {
        let Some(target) = target_of(settings, host_name, host, &instance) else {
            continue;
        };
        let mut addresses: Vec<Record> = instance
            .addresses
            .iter()
            .map(|address| address_record(settings.ttl, *address))
            .collect();
        if instance.host_name.is_some() {
            addresses.push(Record::new(Rtype::CNAME, settings.ttl, target.wire()));
        } else if target != *host_name {
            records.insert((target.key(), source), addresses.clone());
        }
        let entry = instance.entry;
        let srv = Record::srv(settings.ttl, 1, entry.valid_weight(), entry.port, &target);
        let names = ServiceNames::new(&entry.name, &entry.tags);
        for name in names.iter() {
            let Some(key) = service_key(settings, name) else {
                continue;
            };
            let at_name = records.entry((key.clone(), source)).or_default();
            if names.with_addresses.contains(name) && added.insert((key, source, target.clone())) {
                at_name.extend_from_slice(&addresses);
            }
            at_name.push(srv.clone());
        }
    }
    records
}

/// The target of its SRV records. An instance with an IP address of its own has a name like a host
/// outside the cluster.
fn target_of(
    settings: &ZoneSettings,
    host_name: &DnsName,
    host: &CatalogHost,
    instance: &CatalogInstance<'_>,
) -> Option<DnsName> {
    match instance.addresses.first() {
        _ if instance.entry.address.is_empty() => Some(host_name.clone()),
        Some(_) if instance.addresses == host.usable_addresses() => Some(host_name.clone()),
        Some(address) => Some(outside_name(settings, &name_of_address(*address))),
        None => DnsName::parse(instance.host_name?).ok(),
    }
}

/// A name below `service`. `None` if it is too long, so that no client can ask for it.
fn service_key(settings: &ZoneSettings, name: &str) -> Option<NameKey> {
    let services = settings.cluster().child("service").ok()?;
    Some(
        name.rsplit('.')
            .try_fold(services, |parent, label| parent.child(label))
            .ok()?
            .key(),
    )
}
