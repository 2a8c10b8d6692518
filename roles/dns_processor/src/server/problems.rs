//! Reports the lasting problems of a DNS server.

use std::net::SocketAddr;
use std::time::Duration;

use hivemind_base::net::is_local_in_scope;
use hivemind_types::problem::ProblemKind;
use hivemind_types::role::ProblemReporter;
use hivemind_types::{ExpectedDuring, ProblemSeverity, ProblemSubject, Symptom};
use tokio::time::{MissedTickBehavior, interval};

use super::Shared;
use crate::dns_name::DnsName;
use crate::zone::{NameEntry, RejectedData, Zone};

/// How often to check whether the machine has the addresses of the server.
const ADDRESS_INTERVAL: Duration = Duration::from_secs(2);

/// Reports the data that the current zone ignores, and those `addresses` that the machine does not
/// have. Ends when the server stops.
pub(super) async fn report(shared: &Shared, addresses: &[SocketAddr], reporter: &ProblemReporter) {
    let mut zones = shared.zone.subscribe();
    let mut checks = interval(ADDRESS_INTERVAL);
    checks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut missing: Vec<String> = Vec::new();
    loop {
        tokio::select! {
            _ = checks.tick() => missing = addresses.iter().filter(|address| !is_local_in_scope(**address)).map(missing_address).collect(),
            _ = zones.changed() => {}
            () = shared.stopped() => return,
        }
        let named = |name: &str, message: String| Symptom::new(ProblemKind::Role, name, message);
        let mut symptoms: Vec<Symptom> = missing
            .iter()
            .map(|message| named("dns-address", message.clone()).expected(ExpectedDuring::Reboot))
            .collect();
        // All DNS servers have the same data.
        let role = ProblemSubject::Role("dns_processor".to_owned());
        symptoms.extend(
            unserved_data(&shared.zone())
                .into_iter()
                .map(|message| named("records", message).about(role.clone())),
        );
        symptoms.extend(
            shared
                .outside_names
                .problems()
                .into_iter()
                .map(|message| named("outside-names", message).about(role.clone())),
        );
        symptoms.extend(large_services(&shared.zone()).map(|message| {
            named("large-services", message)
                .about(role.clone())
                .with_severity(ProblemSeverity::Notice)
        }));
        reporter.report(symptoms);
    }
}

/// Describes an address that the machine does not have.
pub(crate) fn missing_address(address: &SocketAddr) -> String {
    format!(
        "{} is not an address of this machine, so DNS is not answered there; bring its interface up, or correct roles.dns_processor.listen",
        address.ip()
    )
}

/// Describes everything that was published, and is not in the answers.
fn unserved_data(zone: &Zone) -> Vec<String> {
    let oversized = zone
        .oversized()
        .filter(|name| !is_service(zone, name))
        .map(|name| format!("answers for {name} lack records, because they do not all fit into a DNS message; divide them among several names or tags"));
    let without_address = zone
        .hosts_without_address()
        .map(|host| format!("clients cannot reach the services of {host}, because it has no address; add `addresses` to its host file"));
    oversized
        .chain(without_address)
        .chain(zone.rejected().iter().map(ignored_data))
        .collect()
}

/// Describes the services with more instances than fit into an answer. That is normal for an agent
/// on each host, and a client needs only one instance.
fn large_services(zone: &Zone) -> Option<String> {
    let name = zone.oversized().find(|name| is_service(zone, name))?;
    Some(format!(
        "{name} has more instances than fit into a DNS message, so answers have a part of them; a client that needs all can read /api/v1/services"
    ))
}

fn is_service(zone: &Zone, name: &DnsName) -> bool {
    zone.lookup(name.key().as_slice())
        .is_some_and(NameEntry::is_service)
}

fn ignored_data(
    RejectedData {
        name, kind, reason, ..
    }: &RejectedData,
) -> String {
    format!(
        "ignores the section {kind} of {name}, or a part of it: {reason}. Other records in that section may keep their last valid version"
    )
}

#[cfg(test)]
mod tests {
    use hivemind_sections::{
        DnsRecord, DnsSection, HostSection, Readiness, RecordData, Section as _, Service,
        ServiceSection,
    };
    use hivemind_types::ids::{NodeId, NodeName, Seq};

    use super::*;
    use crate::zone::{PublishedHost, ZoneSettings};

    #[test]
    fn a_service_on_thousands_of_hosts_is_only_a_notice() {
        let services = ServiceSection {
            services: vec![Service::new("node", 9100)],
        };
        let mut edit = Zone::new(ZoneSettings::new(&["hive."]).unwrap()).edit();
        for number in 1..=2_000 {
            let addresses = HostSection {
                addresses: vec![(0x0a00_0000 + number as u32).to_be_bytes().into()],
            };
            let sections = [
                (HostSection::kind(), addresses.encode().into()),
                (ServiceSection::kind(), services.encode().into()),
            ];
            let host = PublishedHost {
                name: NodeName::new(&format!("host{number}")).unwrap(),
                joined: number,
                seq: Seq(1),
                sections: sections.into(),
                readiness: Readiness::Ready,
            };
            edit.set_host(NodeId::new(1, number), Some(host));
        }
        let zone = edit.finish();
        assert_eq!(unserved_data(&zone), Vec::<String>::new());
        assert!(large_services(&zone).is_some());
    }

    #[test]
    fn omitted_records_and_services_without_an_address_are_problems() {
        let record = |number: u8| DnsRecord {
            name: "big.hive.".to_owned(),
            ttl: 60,
            data: RecordData::Txt(vec![vec![b'a' + number; 250]; 16]),
        };
        let dns = DnsSection {
            records: (0..20).map(record).collect(),
        };
        let services = ServiceSection {
            services: vec![Service::new("web", 80)],
        };
        let sections = [
            (DnsSection::kind(), dns.encode().into()),
            (ServiceSection::kind(), services.encode().into()),
        ]
        .into();
        let host = PublishedHost {
            name: NodeName::new("web1").unwrap(),
            joined: 1,
            seq: Seq(1),
            sections,
            readiness: Readiness::Ready,
        };
        let mut edit = Zone::new(ZoneSettings::new(&["hive."]).unwrap()).edit();
        edit.set_host(NodeId::new(1, 1), Some(host));
        let zone = edit.finish();
        assert!(
            matches!(&unserved_data(&zone)[..], [first, second] if first.contains("big.hive") && second.contains("web1"))
        );
        let mut edit = zone.edit();
        edit.set_host(NodeId::new(1, 1), None);
        assert_eq!(unserved_data(&edit.finish()), Vec::<String>::new());
    }
}
