//! The state of one host in the zone: its active sections and the DNS records that result from
//! them.

use bytes::Bytes;
use hivemind_sections::catalog::{CatalogHost, Distance, HostServices};
use hivemind_sections::{DnsSection, HostSection, Readiness, Section};
use hivemind_types::ids::{NodeId, NodeName, SectionKind, Seq};

use super::consul_names::with_rules_of_consul;
use super::input::{HostContext, PublishedHost};
use super::member_records::{self, NameRecords, RecordsByName, outside_node_records};
use super::rejected_data::{RejectReason, RejectedData};
use super::service_records::service_records;
use super::settings::ZoneSettings;
use crate::dns_name::DnsName;

/// The active sections of a host, which are the last valid ones, and their DNS records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct HostEntry {
    pub(crate) name: NodeName,
    pub(crate) joined: u64,
    pub(crate) seq: Seq,
    pub(crate) readiness: Readiness,
    pub(crate) distance: Distance,
    /// Whether an instance that clients should get needs the addresses of the host, which has none.
    needs_address: bool,
    /// The sections share their bytes with the config.
    host: Option<Bytes>,
    service: Option<Bytes>,
    dns: Option<Bytes>,
    /// Sorted by name and source.
    pub(crate) name_records: Vec<NameRecords>,
}

impl HostEntry {
    /// Creates the entry from what the host published. If a section is invalid, it is rejected and
    /// the section in `last` stays active. The registered services do not depend on that.
    pub(crate) fn new(
        settings: &ZoneSettings,
        node: NodeId,
        published: PublishedHost,
        mut context: HostContext,
        last: Option<&HostEntry>,
    ) -> (Self, Vec<RejectedData>) {
        let mut rejected = Vec::new();
        let mut reject = |kind: SectionKind, reason| {
            rejected.push(RejectedData {
                host: node,
                name: published.name.clone(),
                seq: published.seq,
                kind,
                reason,
            });
        };
        let dns_name = member_records::host_name(settings, node, &published.name);
        let host = active_section(
            &published,
            last.and_then(|last| last.host.clone()),
            &mut reject,
            |section| Ok(member_records::host_records(settings, &dns_name, &section)),
        );
        let (host, host_records) = host.unzip();
        let addresses = host
            .as_ref()
            .and_then(|body| HostSection::decode(body).ok())
            .unwrap_or_default()
            .addresses;
        let (service, services) = active_section(
            &published,
            last.and_then(|last| last.service.clone()),
            &mut reject,
            Ok,
        )
        .unzip();
        let mut services: HostServices = services.unwrap_or_default();
        if context.has_old_results {
            services.outdate_results();
        }
        services.add_from_registry(std::mem::take(&mut context.registered));
        if let Some(node) = &context.outside_node {
            services.host_checks.clone_from(&node.checks);
        }
        let mut catalog = CatalogHost::new(published.name.clone(), addresses, services);
        catalog.placement = context.placement.clone();
        catalog.dead_ports = std::mem::take(&mut context.dead_ports);
        let needs_address = catalog.lacks_address();
        let dns = active_section(
            &published,
            last.and_then(|last| last.dns.clone()),
            &mut reject,
            |section| member_records::dns_section_records(settings, &published.name, &section),
        );
        let (dns, dns_records) = dns.unzip();
        // No entries overwrite each other: each section has its own source.
        let mut all = catalog_records(
            settings,
            &dns_name,
            &catalog,
            published.readiness,
            &context,
            host_records.unwrap_or_default(),
        );
        all.extend(dns_records.into_iter().flatten());
        member_records::remove_unserved(&catalog.placement, &mut all);
        let entry = HostEntry {
            name: published.name,
            joined: published.joined,
            seq: published.seq,
            readiness: published.readiness,
            distance: catalog.placement.distance,
            needs_address,
            host,
            service,
            dns,
            name_records: member_records::into_name_records(all),
        };
        (entry, rejected)
    }

    pub(super) fn encoded_section(&self, kind: &SectionKind) -> Option<Bytes> {
        let all = [
            (HostSection::kind(), &self.host),
            (HostServices::kind(), &self.service),
            (DnsSection::kind(), &self.dns),
        ];
        all.into_iter().find(|(known, _)| known == kind)?.1.clone()
    }

    /// Whether clients should get services of this host, but it has no address.
    pub(super) fn lacks_address(&self) -> bool {
        self.readiness == Readiness::Ready && self.needs_address
    }
}

/// The records of a host and its services, in the cluster's zone and in the zones of Consul.
fn catalog_records(
    settings: &ZoneSettings,
    dns_name: &DnsName,
    catalog: &CatalogHost,
    readiness: Readiness,
    context: &HostContext,
    host_records: RecordsByName,
) -> RecordsByName {
    let mut all = service_records(settings, dns_name, catalog);
    let named_node = if context.is_disputed {
        None
    } else {
        context.outside_node.as_ref()
    };
    // A name with dots could be below that of a host, where only that host may publish.
    let mut short_node = named_node.filter(|node| !node.name.contains('.'));
    if settings.consul_zones().next().is_some() {
        let mut for_consul = service_records(
            settings,
            dns_name,
            &with_rules_of_consul(catalog, readiness, context.voter),
        );
        for_consul.extend(host_records.clone());
        for_consul.extend(
            named_node
                .into_iter()
                .flat_map(|node| outside_node_records(settings, node)),
        );
        let datacenter = context.datacenter.as_deref();
        let copies = member_records::mirrored(settings, &for_consul, datacenter);
        if let Some((_, apex)) = settings
            .consul_zones()
            .find(|(zone, _)| zone == settings.cluster())
        {
            all = for_consul;
            if !settings.has_datacenter(apex, datacenter) {
                all.clear();
                short_node = None;
            }
        }
        all.extend(copies);
    }
    all.extend(host_records);
    all.extend(
        short_node
            .into_iter()
            .flat_map(|node| outside_node_records(settings, node)),
    );
    all
}

/// The active section of one kind, converted: the published one if it is valid, otherwise the last
/// valid one. `None` if the host does not publish this kind.
fn active_section<S: Section, T>(
    published: &PublishedHost,
    last: Option<Bytes>,
    reject: &mut impl FnMut(SectionKind, RejectReason),
    convert: impl Fn(S) -> Result<T, RejectReason>,
) -> Option<(Bytes, T)> {
    let kind = S::kind();
    let bytes = published.sections.get(&kind)?;
    let convert = |bytes: &Bytes| convert(S::decode(bytes).map_err(RejectReason::Section)?);
    match convert(bytes) {
        Ok(converted) => Some((bytes.clone(), converted)),
        Err(reason) => {
            reject(kind, reason);
            let last = last?;
            let converted =
                convert(&last).expect("the section was valid before, with the same settings");
            Some((last, converted))
        }
    }
}
