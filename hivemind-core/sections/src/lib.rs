//! The schema of the sections in a host's config. `roles/host` writes them, `roles/dns_processor`
//! and other subscribers read them. The cluster itself never decodes a section.
//!
//! | kind | type | content |
//! |---|---|---|
//! | `host` | [`HostSection`] | the addresses of the machine |
//! | `service` | [`catalog::HostServices`] | the services that run on it |
//! | `http` | [`HttpRoutes`] | the HTTP requests that reverse proxies send to its services |
//! | `dns` | [`DnsSection`] | additional DNS records |
//!
//! A section is a JSON object, unless a host has hundreds of services. Readers ignore unknown
//! fields, and a missing field has its default, so that hosts with a newer or older version can
//! publish to the same subscribers.
//!
//! [`limits`] and [`dns_names`] define what a section may contain. The parser of host files and
//! [`Section::decode`] check it.

mod automatic_certificates;
pub mod catalog;
mod codec;
mod dns_handle;
pub mod dns_names;
mod http_routes;
mod instances;
pub mod limits;
mod proxy_handle;
mod publishers;
mod readable_routes;
mod record_text;
mod request_count;
mod route_content;
mod route_guard;
mod route_history;
mod service_registry;
mod services_size;
mod shown_url;
pub mod spelling;
mod url;

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use hivemind_types::ids::SectionKind;
use hivemind_types::view::View;
use hivemind_types::wire::access::Label;
use hivemind_types::wire::host_config::{self, HostConfig};
use hivemind_types::wire::member_info::MemberInfo;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

pub use automatic_certificates::{
    AUTOMATIC_CERTIFICATE, AutomaticCertificate, AutomaticCertificates, CertificateDemand,
    IssuedCertificate, PrivateKey, is_known_staging_ca, why_not_ordered,
};
pub use catalog::choice::{HealthRank, Tally};
pub use catalog::datacenters::{CONSUL_ROLE, Datacenter, Datacenters};
pub use catalog::probe_plan::{PlannedHost, ProbePlan, ProbePlanner};
pub use catalog::probe_schedule::{PortProbe, ProbeSchedule};
pub use catalog::registry_host::{keep_own_node, own_node};
pub use catalog::remote_services::{RemoteServices, used_part};
pub use catalog::silent_host::{ON_EPHEMERAL_HOST, SilentHost, is_on_loopback};
pub use catalog::{
    CheckState, Readiness, Registration, ServiceRequestError, ServiceSelector,
    ServiceSelectorError, name_of_address,
};
pub use codec::decode_instance;
pub use dns_handle::DnsHandle;
pub use hivemind_types::{HostProbes, PortProbes, PortState};
pub use http_routes::{HttpRoutes, RouteOptions};
pub use instances::{ServiceInstance, ServiceInstances};
pub use limits::SectionError;
pub use proxy_handle::{
    GuardState, MissingRecords, ProxyHandle, RouteState, RouteVerdict, is_server_name_of,
};
pub use publishers::{PublisherRuleError, PublisherRules};
pub use readable_routes::readable_routes;
pub use request_count::{ABANDONED_STATUS, REQUEST_HISTORY_SECONDS, RequestCount, RequestHistory};
pub use route_content::{RouteContent, RouteExtension, describe_target};
pub use route_guard::{ConfigVersion, Guard};
pub use route_history::{
    FormerRoute, HostRecords, Moment, NameHistory, RouteHistory, RouteUse, UseRecord,
};
pub use service_registry::{ResponseFuture, ServiceRegistry};
pub use services_size::ServicesSize;
pub use shown_url::ShownUrl;
pub use url::Url;

/// The reverse zones of private and other local addresses (RFC 6303 sections 4.1 to 4.6). A host
/// may always publish PTR records in them, and DNS servers always answer for them.
pub const PRIVATE_REVERSE_ZONES: &[&str] = &[
    "10.in-addr.arpa.",
    "16.172.in-addr.arpa.",
    "17.172.in-addr.arpa.",
    "18.172.in-addr.arpa.",
    "19.172.in-addr.arpa.",
    "20.172.in-addr.arpa.",
    "21.172.in-addr.arpa.",
    "22.172.in-addr.arpa.",
    "23.172.in-addr.arpa.",
    "24.172.in-addr.arpa.",
    "25.172.in-addr.arpa.",
    "26.172.in-addr.arpa.",
    "27.172.in-addr.arpa.",
    "28.172.in-addr.arpa.",
    "29.172.in-addr.arpa.",
    "30.172.in-addr.arpa.",
    "31.172.in-addr.arpa.",
    "168.192.in-addr.arpa.",
    "0.in-addr.arpa.",
    "127.in-addr.arpa.",
    "254.169.in-addr.arpa.",
    "2.0.192.in-addr.arpa.",
    "100.51.198.in-addr.arpa.",
    "113.0.203.in-addr.arpa.",
    "255.255.255.255.in-addr.arpa.",
    "0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.ip6.arpa.",
    "1.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.ip6.arpa.",
    "d.f.ip6.arpa.",
    "8.e.f.ip6.arpa.",
    "9.e.f.ip6.arpa.",
    "a.e.f.ip6.arpa.",
    "b.e.f.ip6.arpa.",
    "8.b.d.0.1.0.0.2.ip6.arpa.",
];

/// The content of one kind of section.
///
/// Give each field that you add later `#[serde(default)]`. Otherwise the sections of hosts that
/// still run the older version are [invalid](Self::invalid).
pub trait Section: Serialize + DeserializeOwned {
    /// The name of the section kind: up to 32 characters of `a-z`, `0-9`, `-` and `_`.
    const KIND: &'static str;

    /// The section kind, from [`KIND`](Self::KIND).
    ///
    /// # Panics
    /// `KIND` is not valid.
    fn kind() -> SectionKind {
        SectionKind::new(Self::KIND).unwrap_or_else(|_| {
            panic!(
                "`Section::KIND` is {:?}; use 1 to 32 characters of a-z, 0-9, `-` and `_`",
                Self::KIND
            )
        })
    }

    /// Encodes the section for publishing.
    fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("a section consists of strings, numbers and lists")
    }

    /// Checks the content, for example the [`limits`]. Publishing fails with the error, and
    /// subscribers skip the section. Default: any content is valid.
    ///
    /// # Errors
    /// The first limit or rule that the section breaks.
    fn check(&self) -> Result<(), SectionError> {
        Ok(())
    }

    /// The section of this kind in a host's config. `None` if there is none, or an invalid one.
    fn of(config: &HostConfig) -> Option<Self> {
        config
            .section(&Self::kind())
            .and_then(|section| Self::decode(&section.body).ok())
    }

    /// Decodes a section that another host published, and [checks](Self::check) it.
    ///
    /// # Errors
    /// The bytes are not a section of this kind, or the section breaks a limit.
    fn decode(bytes: &[u8]) -> Result<Self, SectionError> {
        let section: Self =
            serde_json::from_slice(bytes).map_err(|error| SectionError::from_json(&error))?;
        section.check()?;
        Ok(section)
    }

    /// The sections of this kind that the hosts in a view have published, with their hosts. Skips
    /// the [invalid](Self::invalid) ones.
    fn published(view: &View) -> impl Iterator<Item = (&MemberInfo, Self)> {
        view.hosts()
            .filter_map(|(host, signed)| Some((&**host, Self::of(&signed.config)?)))
    }

    /// The hosts that [`published`](Self::published) skips because their section does not decode,
    /// each with the reason. A role should report them as a problem.
    fn invalid(view: &View) -> impl Iterator<Item = (&MemberInfo, SectionError)> {
        view.hosts().filter_map(|(host, signed)| {
            let section = signed.config.section(&Self::kind())?;
            let error = Self::decode(&section.body).err()?;
            Some((&**host, error))
        })
    }
}

/// Sections that a node can publish at once: `&section`, or a pair `(&section, &other)`.
pub trait IntoSections {
    /// Checks and encodes the sections.
    ///
    /// # Errors
    /// The first limit or rule that a section breaks.
    fn into_sections(self) -> Result<Vec<host_config::Section>, SectionError>;
}

impl<S: Section> IntoSections for &S {
    fn into_sections(self) -> Result<Vec<host_config::Section>, SectionError> {
        self.check()?;
        Ok(vec![host_config::Section {
            kind: S::kind(),
            body: self.encode().into(),
        }])
    }
}

impl<A: Section, B: Section> IntoSections for (&A, &B) {
    fn into_sections(self) -> Result<Vec<host_config::Section>, SectionError> {
        Ok([self.0.into_sections()?, self.1.into_sections()?].concat())
    }
}

/// Sections that are encoded already.
impl IntoSections for Vec<host_config::Section> {
    fn into_sections(self) -> Result<Vec<host_config::Section>, SectionError> {
        Ok(self)
    }
}

/// The addresses of a host.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct HostSection {
    /// IPv4 and IPv6 addresses, in the order of the host file.
    pub addresses: Vec<IpAddr>,
}

/// The services of a host that have neither an id nor an address. [`catalog::HostServices`] has
/// all, with all their options.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ServiceSection {
    /// The services, in the order of the host file.
    pub services: Vec<Service>,
}

/// A service instance. `<name>.service.<zone>` resolves to the host's addresses; its SRV record
/// also has the port.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Service {
    /// The name: one DNS label in lower case.
    pub name: String,
    /// The TCP port, 1 to 65535.
    pub port: u16,
    /// DNS labels in lower case. The instance is also found as `<tag>.<name>.service.<zone>`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tags: Vec<String>,
    /// The share of requests relative to the other instances, 1 to [`limits::MAX_WEIGHT`].
    #[serde(default = "default_weight", skip_serializing_if = "is_default_weight")]
    pub weight: u16,
    /// The result of its health check. `None` if the service has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub health: Option<Health>,
    /// Whether clients may get this instance when the checks of all instances fail.
    #[serde(default, skip_serializing_if = "WhenAllFail::is_default")]
    pub when_all_fail: WhenAllFail,
    /// Whether an operator took the instance out of rotation.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub drained: bool,
    /// Why they did that, if they said so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub drain_reason: Option<Label>,
}

/// The weight of a service instance that has none.
pub const DEFAULT_WEIGHT: u16 = 1;

fn default_weight() -> u16 {
    DEFAULT_WEIGHT
}

#[expect(
    clippy::trivially_copy_pass_by_ref,
    reason = "serde passes a reference"
)]
fn is_default_weight(weight: &u16) -> bool {
    *weight == DEFAULT_WEIGHT
}

/// The result of a health check.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Health {
    /// Whether the instance can serve requests.
    pub status: HealthStatus,
    /// What the check found. Empty if it passes.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub output: String,
}

/// Whether an instance can serve requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HealthStatus {
    /// It can serve requests.
    Passing,
    /// It can, but an operator should look at it.
    Warning,
    /// It cannot serve requests. Clients get it only if all instances of the service fail.
    Failing,
}

/// What clients get when the health checks of all instances fail.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WhenAllFail {
    /// All instances: then the check itself is probably wrong.
    #[default]
    All,
    /// No instance. The service then has no answer.
    Empty,
}

impl WhenAllFail {
    fn is_default(&self) -> bool {
        *self == WhenAllFail::default()
    }
}

impl Service {
    /// A service without tags and health check.
    pub fn new(name: &str, port: u16) -> Self {
        Service {
            name: name.to_owned(),
            port,
            tags: Vec::new(),
            weight: DEFAULT_WEIGHT,
            health: None,
            when_all_fail: WhenAllFail::default(),
            drained: false,
            drain_reason: None,
        }
    }

    /// Whether the health check fails.
    pub fn is_failing(&self) -> bool {
        self.health
            .as_ref()
            .is_some_and(|health| health.status == HealthStatus::Failing)
    }

    /// Adds a tag.
    #[must_use]
    pub fn tag(mut self, tag: &str) -> Self {
        self.tags.push(tag.to_owned());
        self
    }
}

/// The HTTP requests that reverse proxies, such as those with the role `nginx`, send to the
/// services of the cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct HttpSection {
    /// The routes, in the order of the host file.
    pub routes: Vec<HttpRoute>,
}

/// Sends requests for a server name and path to a service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HttpRoute {
    /// Server names in lower case, without the final dot. `*.example.org` stands for all names
    /// below `example.org`.
    pub names: Vec<String>,
    /// The beginning of the path. The longest matching one decides.
    #[serde(default = "default_path")]
    pub path: String,
    /// The name of the service, on any host.
    pub service: String,
    /// The name of a TLS certificate on the proxy. Without one, requests are accepted without TLS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate: Option<String>,
    /// Headers that are added to the responses.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, String>,
}

fn default_path() -> String {
    "/".to_owned()
}

/// Additional DNS records that a host publishes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct DnsSection {
    /// The records, in the order of the host file. Records of unknown types are skipped.
    #[serde(deserialize_with = "record_text::known_records")]
    pub records: Vec<DnsRecord>,
}

/// A DNS record.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(into = "record_text::EncodedRecord")]
pub struct DnsRecord {
    /// The name of the record: absolute, in lower case, with the final dot.
    pub name: String,
    /// Time to live in the caches of resolvers, in seconds.
    pub ttl: u32,
    /// The record type and its data.
    pub data: RecordData,
}

/// The data of a DNS record, by record type. Names are absolute, in lower case, with the final dot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RecordData {
    /// An IPv4 address.
    A(Ipv4Addr),
    /// An IPv6 address.
    Aaaa(Ipv6Addr),
    /// The canonical name. No other record may have the same name as a CNAME.
    Cname(String),
    /// Strings of at most 255 bytes each.
    Txt(Vec<Vec<u8>>),
    /// The location of a service (RFC 2782).
    Srv {
        /// Clients try lower values first.
        priority: u16,
        /// The share of requests among targets of the same priority.
        weight: u16,
        /// The port of the service; 0 only if the target is `.`.
        port: u16,
        /// The name of the host; `.` means that the service does not exist.
        target: String,
    },
    /// The name that an address in a reverse zone belongs to.
    Ptr(String),
    /// A mail server of the domain (RFC 1035 section 3.3.9).
    Mx {
        /// Senders try lower values first.
        preference: u16,
        /// The name of the mail server; `.` means that the domain accepts no mail (RFC 7505).
        exchange: String,
    },
}

impl RecordData {
    /// The name of the record type in zone files (RFC 1035, RFC 3596, RFC 2782).
    pub fn type_name(&self) -> &'static str {
        match self {
            RecordData::A(_) => "A",
            RecordData::Aaaa(_) => "AAAA",
            RecordData::Cname(_) => "CNAME",
            RecordData::Txt(_) => "TXT",
            RecordData::Srv { .. } => "SRV",
            RecordData::Ptr(_) => "PTR",
            RecordData::Mx { .. } => "MX",
        }
    }
}

impl Section for HostSection {
    const KIND: &'static str = "host";

    fn check(&self) -> Result<(), SectionError> {
        self.check_limits()
    }
}

impl Section for ServiceSection {
    const KIND: &'static str = "service";

    fn decode(bytes: &[u8]) -> Result<Self, SectionError> {
        catalog::HostServices::decode(bytes).map(|services| ServiceSection::from(&services))
    }

    fn check(&self) -> Result<(), SectionError> {
        self.check_limits()
    }
}

impl Section for HttpSection {
    const KIND: &'static str = "http";

    fn check(&self) -> Result<(), SectionError> {
        self.check_limits()
    }
}

impl Section for DnsSection {
    const KIND: &'static str = "dns";

    fn check(&self) -> Result<(), SectionError> {
        self.check_limits()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_section_of_a_newer_host_is_accepted() {
        let host = br#"{"addresses": ["10.0.0.1"], "rack": {"row": 7}}"#;
        assert_eq!(
            HostSection::decode(host),
            Ok(HostSection {
                addresses: vec![Ipv4Addr::new(10, 0, 0, 1).into()]
            })
        );
        let service = br#"{"services": [{"name": "web", "port": 80, "tags": ["a"], "rack": 5}], "checks": []}"#;
        assert_eq!(
            ServiceSection::decode(service).unwrap().services[0].tags,
            ["a"]
        );
        let records = br#"{"records": [
            {"name": "a.hive.", "ttl": 60, "type": "HTTPS", "data": "1 . alpn=h2"},
            {"name": "a.hive.", "ttl": 60, "type": "A", "data": "10.0.0.1", "comment": "x"}
        ]}"#;
        let records = DnsSection::decode(records).unwrap().records;
        assert_eq!(
            records.len(),
            1,
            "a record of an unknown type is skipped, not the whole section"
        );
        assert_eq!(records[0].data, RecordData::A(Ipv4Addr::new(10, 0, 0, 1)));
    }

    #[test]
    fn a_section_of_an_older_host_lacks_later_fields() {
        assert_eq!(HostSection::decode(b"{}"), Ok(HostSection::default()));
        assert_eq!(DnsSection::decode(b"{}"), Ok(DnsSection::default()));
        let service = br#"{"services": [{"name": "web", "port": 80}]}"#;
        assert_eq!(
            ServiceSection::decode(service).unwrap().services[0].tags,
            Vec::<String>::new()
        );
    }

    #[test]
    fn bytes_that_are_not_a_section_are_rejected_with_a_short_reason() {
        let long = format!(r#"{{"services": "{}"}}"#, "x".repeat(50_000));
        for bytes in [
            &b""[..],
            &[0xff; 9],
            b"{",
            b"[]]",
            b"{} {}",
            &[b'['; 10_000],
            long.as_bytes(),
        ] {
            let Err(SectionError::Decode(reason)) = ServiceSection::decode(bytes) else {
                panic!("accepted {bytes:?}")
            };
            assert!(reason.len() < 500, "{reason}");
        }
    }

    /// Sections are JSON. They may get fields that are omitted by default, and that older versions
    /// can ignore.
    #[test]
    fn the_encoding_of_sections_is_as_released() {
        use hivemind_types::testing::Format;

        fn add<S: Section>(format: Format<'static>, json: &str) -> Format<'static> {
            format.with_bytes(S::KIND, S::decode(json.as_bytes()).unwrap().encode())
        }
        let format = add::<HostSection>(
            Format::new("sections", 1_u8),
            r#"{"addresses": ["10.0.0.1", "fd00::1"]}"#,
        );
        let services = r#"{"services": [{"name": "ssh", "port": 22}, {"name": "web", "port": 80, "tags": ["v2"], "weight": 3, "drained": true,
        "drain_reason": "disk", "when_all_fail": "empty", "health": {"status": "warning", "output": "slow"}}]}"#;
        let routes = r#"{"routes": [{"names": ["example.org"], "path": "/a/", "service": "web", "certificate": "site", "headers": {"X-A": "b"}}]}"#;
        let records = r#"{"records": [{"name": "a.hive.", "ttl": 5, "type": "MX", "data": "10 mail.hive."},
        {"name": "a.hive.", "ttl": 5, "type": "TXT", "data": "\"text\""}, {"name": "a.hive.", "ttl": 5, "type": "SRV", "data": "0 1 2 b.hive."}]}"#;
        add::<DnsSection>(
            add::<HttpSection>(add::<ServiceSection>(format, services), routes),
            records,
        )
        .assert_unchanged();
    }
}
