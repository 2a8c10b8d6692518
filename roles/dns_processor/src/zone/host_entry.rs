//! The state of one host in the zone: its active sections and the DNS records that result from them.

use std::borrow::Cow;

use bytes::Bytes;

use hivemind_sections::InstanceList;
use hivemind_sections::{DnsSection, HostSection, Readiness, Section, Service, ServiceSection};
use hivemind_types::ids::{NodeId, NodeName, SectionKind, Seq};

use super::input::PublishedHost;
use super::member_records::{self, NameRecords, RecordSource, RecordsByName};
use super::rejected_data::{RejectReason, RejectedData};
use super::settings::ZoneSettings;

/// The active sections of a host, which are the last valid ones, and their DNS records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct HostEntry {
    pub(crate) name: NodeName,
    pub(crate) joined: u64,
    pub(crate) seq: Seq,
    pub(crate) readiness: Readiness,
    has_address: bool,
    /// The sections share their bytes with the config.
    host: Option<Bytes>,
    service: Option<Bytes>,
    dns: Option<Bytes>,
    /// Sorted by name and source.
    pub(crate) name_records: Vec<NameRecords>,
}

impl HostEntry {
    /// Creates the entry from what the host published. If a section is invalid, it is rejected and the section in `last` stays active.
    /// The `registered` services do not depend on that.
    pub(crate) fn new(
        settings: &ZoneSettings,
        node: NodeId,
        published: PublishedHost,
        registered: &[Service],
        last: Option<&HostEntry>,
    ) -> (Self, Vec<RejectedData>) {
        let mut rejected = Vec::new();
        let mut reject = |kind: SectionKind, reason| {
            rejected.push(RejectedData { host: node, name: published.name.clone(), seq: published.seq, kind, reason });
        };
        let dns_name = member_records::host_name(settings, node, &published.name);
        let host = active_section(&published, last.and_then(|last| last.host.clone()), &mut reject, |section| {
            Ok(member_records::host_records(settings, &dns_name, section))
        });
        let (host, host_records) = host.unzip();
        let addresses = &host.as_ref().and_then(|body| HostSection::decode(body).ok()).unwrap_or_default();
        let records_with = |section: &ServiceSection| {
            member_records::service_records(settings, &dns_name, addresses, &with_registered(section, registered))
        };
        let service = active_section(&published, last.and_then(|last| last.service.clone()), &mut reject, records_with);
        let (service, service_records) = service.unzip();
        let service_records = service_records.or_else(|| records_with(&ServiceSection::default()).ok());
        let dns = active_section(&published, last.and_then(|last| last.dns.clone()), &mut reject, |section| {
            member_records::dns_section_records(settings, &published.name, section)
        });
        let (dns, dns_records) = dns.unzip();
        // No entries overwrite each other: each section has its own source.
        let mut all: RecordsByName = [host_records, service_records].into_iter().flatten().flatten().collect();
        if let Some(list) = published.sections.get(&InstanceList::kind()).and_then(|body| InstanceList::decode(body).ok()) {
            member_records::add_instances(settings, &published.name, addresses, &list, &mut all);
        }
        member_records::add_mirrors(settings, &mut all);
        all.extend(dns_records.into_iter().flatten());
        let PublishedHost { name, joined, seq, readiness, sections: _ } = published;
        (
            HostEntry {
                name,
                joined,
                seq,
                readiness,
                has_address: !addresses.addresses.is_empty(),
                host,
                service,
                dns,
                name_records: member_records::into_name_records(all),
            },
            rejected,
        )
    }

    pub(super) fn encoded_section(&self, kind: &SectionKind) -> Option<Bytes> {
        let all = [(HostSection::kind(), &self.host), (ServiceSection::kind(), &self.service), (DnsSection::kind(), &self.dns)];
        all.into_iter().find(|(known, _)| known == kind)?.1.clone()
    }

    /// Whether clients should get services of this host, but it has no address.
    pub(super) fn lacks_address(&self) -> bool {
        self.readiness == Readiness::Ready
            && !self.has_address
            && self.name_records.iter().any(|records| matches!(records.source, RecordSource::Service | RecordSource::FailingService))
    }
}

/// A section with the registered services that it does not have itself.
fn with_registered<'s>(section: &'s ServiceSection, registered: &[Service]) -> Cow<'s, ServiceSection> {
    let mut all = Cow::Borrowed(section);
    for service in registered {
        if section.services.iter().all(|published| (published.port, &published.name) != (service.port, &service.name)) {
            all.to_mut().services.push(service.clone());
        }
    }
    all
}

/// The active section of one kind, with its records: the published one if it is valid, otherwise the last valid one.
/// `None` if the host does not publish this kind.
fn active_section<S: Section>(
    published: &PublishedHost,
    last: Option<Bytes>,
    reject: &mut impl FnMut(SectionKind, RejectReason),
    name_records: impl Fn(&S) -> Result<RecordsByName, RejectReason>,
) -> Option<(Bytes, RecordsByName)> {
    let kind = S::kind();
    let bytes = published.sections.get(&kind)?;
    let name_records = |bytes: &Bytes| name_records(&S::decode(bytes).map_err(RejectReason::Section)?);
    match name_records(bytes) {
        Ok(name_records) => Some((bytes.clone(), name_records)),
        Err(reason) => {
            reject(kind, reason);
            let last = last?;
            let name_records = name_records(&last).expect("the section was valid before, with the same settings");
            Some((last, name_records))
        }
    }
}
