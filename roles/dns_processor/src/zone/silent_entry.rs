//! The records of the instances that are kept on a silent host.
//!
//! They come in addition to its [`HostEntry`](super::host_entry::HostEntry), if it still has one.
//! There, the same instances are only a fallback, which no answer has beside these.

use hivemind_sections::catalog::Distance;
use hivemind_sections::{DnsSection, RecordData, Section as _, SilentHost};
use hivemind_types::ids::NodeId;
use hivemind_types::view::View;

use super::member_records::{
    NameRecords, RecordSource, RecordsByName, dns_section_records, into_name_records, node_name,
};
use super::rrset::address_record;
use super::service_records::instance_records;
use super::settings::ZoneSettings;

#[derive(Debug, PartialEq, Eq)]
pub(super) struct SilentEntry {
    pub(super) joined: u64,
    pub(super) distance: Distance,
    pub(super) instances: Vec<NameRecords>,
    /// The other names that clients need to reach the instances: the target of the SRV records, and
    /// aliases of services.
    pub(super) own_names: Vec<NameRecords>,
}

impl SilentEntry {
    /// `None` if the host has no such instance.
    pub(super) fn of(settings: &ZoneSettings, view: &View, node: NodeId) -> Option<Self> {
        let silent = SilentHost::of(view.into(), node)?;
        let kept = silent.kept(view);
        // Clients of Consul expect that an instance fails with its agent.
        if kept.is_empty()
            || settings
                .consul_zones()
                .any(|(zone, _)| zone == settings.cluster())
        {
            return None;
        }
        let host = &silent.last_heard;
        let name = node_name(settings, &host.name);
        let instances = kept
            .into_iter()
            .map(|(health_rank, instance)| (RecordSource::KeptService(health_rank), instance));
        let mut own_names = aliases_of_services(settings, &silent).unwrap_or_default();
        let addresses: Vec<_> = host
            .usable_addresses()
            .into_iter()
            .map(|address| address_record(settings.ttl, address))
            .collect();
        if !addresses.is_empty() {
            own_names.insert((name.key(), RecordSource::SilentHost), addresses);
        }
        Some(SilentEntry {
            joined: view.cluster_state.host(node)?.first_joined.0,
            distance: host.placement.distance.clone(),
            instances: into_name_records(instance_records(settings, &name, host, instances)),
            own_names: into_name_records(own_names),
        })
    }
}

/// The CNAME records of a host that lead to a service. No open port says anything about its other
/// records.
fn aliases_of_services(settings: &ZoneSettings, host: &SilentHost) -> Option<RecordsByName> {
    let mut section = DnsSection::of(&host.config.as_ref()?.config)?;
    let suffixes = ["service", "near"].map(|label| format!(".{label}.{}", settings.cluster()));
    let is_service = |name: &str| suffixes.iter().any(|suffix| name.ends_with(suffix));
    section
        .records
        .retain(|record| matches!(&record.data, RecordData::Cname(target) if is_service(target)));
    let records = dns_section_records(settings, &host.last_heard.name, &section).ok()?;
    Some(
        records
            .into_iter()
            .map(|((key, _), records)| ((key, RecordSource::SilentHost), records))
            .collect(),
    )
}
