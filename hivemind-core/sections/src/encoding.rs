//! The bytes of the section `service`, and of what the registry adds to a view. Only this file
//! knows them.
//!
//! | the services fit | the section is |
//! |---|---|
//! | the fields and limits of 0.1.1 | the JSON of 0.1.1 |
//! | only its limits | the same, and each instance with newer options once more in the field `model`, which 0.1.1 ignores |
//! | neither | [`COMPRESSED`], and the JSON of the model with DEFLATE (RFC 1951). 0.1.1 reports it as invalid |
//!
//! Each form has the workers only in the field `workers`. Version 0.1.4 ignores that field, whereas
//! it would put any other instance without a port into DNS.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use hivemind_types::ids::NodeId;
use hivemind_types::view::View;
use hivemind_types::wire::codec::SECTION_LIMIT;
use hivemind_types::wire::run::RunId;
use miniz_oxide::deflate::compress_to_vec;
use miniz_oxide::inflate::decompress_to_vec_with_limit;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::catalog::{
    CheckState, HostServices, OutsideNode, RegistryHost, ServiceEntry, is_default,
};
use crate::limits::{MAX_CHECK_OUTPUT, MAX_SERVICES, check_bytes};
use crate::released::{Instance, InstanceList, RegisteredHost, RegisteredService};
use crate::services_size::ServicesSize;
use crate::{Section, SectionError, Service, ServiceSection};

/// The start of a compressed section, with the number of its format. No JSON starts like this.
const COMPRESSED: &[u8] = b"\0services 2\0";
/// The level of compression. Higher ones take much longer, and save little.
const LEVEL: u8 = 4;
/// The most JSON that a compressed section has, in bytes.
const MAX_TEXT: usize = ServicesSize::FOR_HOST_FILES.text;
/// The size of the instances with an id that 0.1.1 accepts, with the longest outputs.
const RELEASED_LIST_LIMIT: usize = 112 << 10;

/// A section that 0.1.1 can read.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct PlainSection {
    services: Vec<Service>,
    #[serde(skip_serializing_if = "is_default")]
    instances: BTreeMap<String, Instance>,
    #[serde(skip_serializing_if = "is_default")]
    checks: BTreeMap<String, CheckState>,
    /// The kind of the check of each of `services` that has one.
    #[serde(skip_serializing_if = "is_default")]
    check_kinds: Vec<String>,
    #[serde(skip_serializing_if = "is_default")]
    registry_drains: BTreeMap<String, String>,
    #[serde(skip_serializing_if = "is_default")]
    rollout_drains: BTreeSet<String>,
    #[serde(skip_serializing_if = "is_default")]
    held_drains: BTreeMap<String, RunId>,
    #[serde(skip_serializing_if = "is_default")]
    labels: Vec<String>,
    #[serde(skip_serializing_if = "is_default")]
    unchecked_ports: BTreeSet<u16>,
    #[serde(skip_serializing_if = "is_default")]
    is_ephemeral: bool,
    #[serde(skip_serializing_if = "is_default")]
    is_shutting_down: bool,
    /// The instances about which the other fields cannot say all, by their positions in `services`
    /// and then `instances`.
    #[serde(skip_serializing_if = "is_default")]
    model: Vec<(usize, ServiceEntry)>,
    #[serde(skip_serializing_if = "is_default")]
    workers: Vec<ServiceEntry>,
}

/// The JSON in a compressed section.
#[derive(Serialize)]
struct ModelSection<'a> {
    #[serde(flatten)]
    services: &'a HostServices,
    #[serde(skip_serializing_if = "is_default")]
    workers: Vec<ServiceEntry>,
}

impl ModelSection<'_> {
    fn encode(host: &HostServices) -> Vec<u8> {
        let (services, workers) = host.split_workers();
        to_json(&ModelSection {
            services: &services,
            workers,
        })
    }

    fn decode(json: &[u8]) -> Result<HostServices, SectionError> {
        #[derive(Deserialize)]
        struct Workers {
            #[serde(default)]
            workers: Vec<ServiceEntry>,
        }

        // Two passes are cheaper than `flatten`, which would buffer a copy of all instances.
        let mut host: HostServices = from_json(json)?;
        let Workers { workers } = from_json(json)?;
        host.add_workers(workers);
        Ok(host)
    }
}

impl PlainSection {
    /// All that the fields of 0.1.1 can say about these services.
    fn new(host: &HostServices) -> Self {
        let InstanceList { instances, checks } = host.into();
        let plain = host.entries.iter().filter(|entry| entry.is_service());
        let check_kinds = plain
            .filter_map(|entry| Some(entry.checks.values().next()?.kind.clone()))
            .collect();
        PlainSection {
            services: ServiceSection::from(host).services,
            instances,
            checks,
            check_kinds,
            registry_drains: host.registry_drains.clone(),
            rollout_drains: host.rollout_drains.clone(),
            held_drains: host.held_drains.clone(),
            labels: host.labels.clone(),
            unchecked_ports: host.unchecked_ports.clone(),
            is_ephemeral: host.is_ephemeral,
            is_shutting_down: host.is_shutting_down,
            model: Vec::new(),
            workers: Vec::new(),
        }
    }

    fn parse(bytes: &[u8]) -> Result<Self, SectionError> {
        // An application that publishes only `services` may use the names of the other fields for
        // something else.
        from_json(bytes).or_else(|_| {
            from_json(bytes).map(|ServiceSection { services }| PlainSection {
                services,
                ..PlainSection::default()
            })
        })
    }

    fn into_model(self) -> Result<HostServices, SectionError> {
        let section = ServiceSection {
            services: self.services,
        };
        section.check()?;
        let list = InstanceList {
            instances: self.instances,
            checks: self.checks,
        };
        list.check()?;
        let mut plain: Vec<ServiceEntry> = section
            .services
            .into_iter()
            .map(ServiceEntry::from)
            .collect();
        for (check, kind) in plain
            .iter_mut()
            .flat_map(|entry| entry.checks.values_mut())
            .zip(self.check_kinds)
        {
            check.kind = kind;
        }
        let mut host = HostServices::from(list);
        host.entries.splice(..0, plain);
        host.registry_drains = self.registry_drains;
        host.rollout_drains = self.rollout_drains;
        host.held_drains = self.held_drains;
        host.labels = self.labels;
        host.unchecked_ports = self.unchecked_ports;
        host.is_ephemeral = self.is_ephemeral;
        host.is_shutting_down = self.is_shutting_down;
        for (position, entry) in self.model {
            *host
                .entries
                .get_mut(position)
                .ok_or_else(|| SectionError::Decode(format!("it has no instance {position}")))? =
                entry;
        }
        host.add_workers(self.workers);
        Ok(host)
    }
}

fn to_json(value: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(value).expect("a section consists of strings, numbers and lists")
}

fn from_json<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, SectionError> {
    serde_json::from_slice(bytes).map_err(|error| SectionError::from_json(&error))
}

fn compress(json: &[u8]) -> Vec<u8> {
    [COMPRESSED, &compress_to_vec(json, LEVEL)].concat()
}

/// Measures services, whatever their checks find.
pub fn size_of_services(services: &HostServices) -> ServicesSize {
    let json = ModelSection::encode(&services.with_outputs(""));
    // Most hosts never need the compressor, or its memory. And too long a text is refused anyway.
    let needs_compression = (ServicesSize::LIMIT.compressed / 2..=MAX_TEXT).contains(&json.len());
    let compressed = if needs_compression {
        compress(&json).len()
    } else {
        json.len()
    };
    ServicesSize {
        text: json.len(),
        compressed,
        ..services.counts()
    }
}

/// Like [`HostServices::check_size`], for any limit.
///
/// # Errors
/// The first limit that the services exceed.
pub fn check_services(services: &HostServices, limit: ServicesSize) -> Result<(), SectionError> {
    services.check_limits(limit)?;
    let size = size_of_services(services);
    let has_outputs = services
        .checks()
        .any(|(_, check)| !check.health.output.is_empty());
    // No service is larger than all of them together.
    if has_outputs || size.text > SECTION_LIMIT {
        for entry in &services.entries {
            check_bytes("one service", to_json(entry).len(), SECTION_LIMIT)?;
        }
    }
    size.check(limit)
}

impl HostServices {
    /// Checks that a host can publish these services, whatever their checks find.
    ///
    /// # Errors
    /// The first limit that they exceed.
    pub fn check_size(&self) -> Result<(), SectionError> {
        check_services(self, ServicesSize::LIMIT)
    }

    /// Whether 0.1.1 accepts as many services, whatever their checks find.
    pub fn is_within_released_limits(&self) -> bool {
        let longest = self.with_outputs(&" ".repeat(MAX_CHECK_OUTPUT));
        self.encode_plain().is_some()
            && to_json(&InstanceList::from(&*longest)).len() <= RELEASED_LIST_LIMIT
    }

    /// Whether the fields of 0.1.1 say all about these services.
    pub fn has_only_released_options(&self) -> bool {
        PlainSection::new(self).into_model().as_ref() == Ok(self)
    }

    fn with_outputs(&self, output: &str) -> Cow<'_, Self> {
        if self
            .checks()
            .all(|(_, check)| check.health.output == output)
        {
            return Cow::Borrowed(self);
        }
        let mut copy = self.clone();
        for check in copy
            .entries
            .iter_mut()
            .flat_map(|entry| entry.checks.values_mut())
            .chain(copy.host_checks.values_mut())
        {
            output.clone_into(&mut check.health.output);
        }
        Cow::Owned(copy)
    }

    /// The services without the workers, and the workers.
    fn split_workers(&self) -> (Cow<'_, Self>, Vec<ServiceEntry>) {
        if !self.entries.iter().any(|entry| entry.is_worker) {
            return (Cow::Borrowed(self), Vec::new());
        }
        let mut others = self.clone();
        let workers = others
            .entries
            .extract_if(.., |entry| entry.is_worker)
            .collect();
        (Cow::Owned(others), workers)
    }

    fn add_workers(&mut self, workers: Vec<ServiceEntry>) {
        // Whatever another application has published here, readers must find nothing to connect to.
        let as_worker = |entry| ServiceEntry {
            is_worker: true,
            port: 0,
            address: String::new(),
            ..entry
        };
        self.entries.extend(workers.into_iter().map(as_worker));
    }

    fn encode_plain(&self) -> Option<Vec<u8>> {
        let (others, workers) = self.split_workers();
        let section = PlainSection {
            workers,
            ..others.to_plain()?
        };
        Some(to_json(&section)).filter(|bytes| bytes.len() <= SECTION_LIMIT)
    }

    /// `None` if 0.1.1 would reject these services, which must not include workers.
    fn to_plain(&self) -> Option<PlainSection> {
        // The conversion would fail too, but only at its end.
        let services = self
            .entries
            .iter()
            .filter(|entry| entry.is_service())
            .count();
        if services.max(self.entries.len() - services) > MAX_SERVICES {
            return None;
        }
        let released = PlainSection::new(self).into_model().ok()?;
        // A client can choose an id that the released fields need for something else.
        if released.entries.len() != self.entries.len() || released.host_checks != self.host_checks
        {
            return None;
        }
        let incomplete = self
            .entries
            .iter()
            .enumerate()
            .filter(|(position, entry)| released.entries[*position] != **entry);
        let model = incomplete
            .map(|(position, entry)| (position, entry.clone()))
            .collect();
        Some(PlainSection {
            model,
            ..PlainSection::new(self)
        })
    }

    fn encode_compressed(&self) -> Option<Vec<u8>> {
        let json = Some(ModelSection::encode(self))
            .filter(|json| json.len() <= ServicesSize::LIMIT.text)?;
        Some(compress(&json)).filter(|bytes| bytes.len() <= SECTION_LIMIT)
    }
}

impl Section for HostServices {
    const KIND: &'static str = ServiceSection::KIND;

    fn check(&self) -> Result<(), SectionError> {
        self.check_limits(ServicesSize::FOR_HOST_FILES)
    }

    fn encode(&self) -> Vec<u8> {
        // The statuses of checks must reach the readers, also if their explanations do not fit.
        let without_outputs = || compress(&ModelSection::encode(&self.with_outputs("")));
        self.encode_plain()
            .or_else(|| self.encode_compressed())
            .unwrap_or_else(without_outputs)
    }

    fn decode(bytes: &[u8]) -> Result<Self, SectionError> {
        let mut host: HostServices = match bytes.strip_prefix(COMPRESSED) {
            Some(compressed) => {
                let json = decompress_to_vec_with_limit(compressed, MAX_TEXT);
                ModelSection::decode(
                    &json.map_err(|error| SectionError::Decode(error.to_string()))?,
                )?
            }
            None => PlainSection::parse(bytes)?.into_model()?,
        };
        host.check()?;
        // A host cannot speak for the registry.
        for entry in &mut host.entries {
            entry.registration = None;
        }
        Ok(host)
    }
}

/// A value of [`View::registered`].
#[derive(Serialize, Deserialize)]
struct EncodedRegistryHost {
    #[serde(flatten)]
    released: RegisteredHost,
    /// Missing if the released fields say all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    model: Option<Vec<ServiceEntry>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    ship: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    outside_node: Option<OutsideNode>,
    #[serde(default, skip_serializing_if = "is_default")]
    is_disputed: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    datacenter: Option<String>,
}

impl RegistryHost {
    /// What the registry has for a host of the view.
    pub fn of(view: &View, node: NodeId) -> Option<Self> {
        let EncodedRegistryHost {
            released,
            model,
            ship,
            outside_node,
            is_disputed,
            datacenter,
        } = from_json(view.registered.get(&node)?).ok()?;
        let entries = model.unwrap_or_else(|| {
            released
                .services
                .into_iter()
                .map(ServiceEntry::from)
                .collect()
        });
        Some(RegistryHost {
            ship,
            outside_node,
            is_disputed,
            datacenter,
            ..RegistryHost::new(released.address, released.revision, entries)
        })
    }

    /// Encodes the value for the view.
    pub fn encode(self) -> Vec<u8> {
        let convert = |entry: &ServiceEntry| {
            Some(RegisteredService {
                service: entry.to_service()?,
                registration: entry.registration.clone()?,
            })
        };
        let services: Vec<RegisteredService> = self.entries.iter().filter_map(convert).collect();
        let is_complete = services
            .iter()
            .cloned()
            .map(ServiceEntry::from)
            .collect::<Vec<_>>()
            == self.entries;
        let released = RegisteredHost {
            address: self.address,
            revision: self.revision,
            services,
        };
        let model = (!is_complete).then_some(self.entries);
        to_json(&EncodedRegistryHost {
            released,
            model,
            ship: self.ship,
            outside_node: self.outside_node,
            is_disputed: self.is_disputed,
            datacenter: self.datacenter,
        })
    }
}

#[cfg(test)]
mod tests {
    use hivemind_types::keys::hash;

    use super::*;
    use crate::catalog::CheckSpec;
    use crate::{Health, HealthStatus};

    fn random_text(number: u16, salt: u8, bytes: usize) -> String {
        hash(&[&number.to_be_bytes(), &[salt]]).0[..bytes]
            .iter()
            .map(|byte| format!("{byte:02x}"))
            .collect()
    }

    /// An instance as a scheduler of containers registers it for Traefik.
    fn container(number: u16) -> ServiceEntry {
        let id = format!(
            "_nomad-task-{}-app{number}-http",
            random_text(number, 0, 16)
        );
        let router = format!("traefik.http.routers.app{number}");
        let mut entry = ServiceEntry::new(&format!("app{number}"), number.wrapping_mul(7919));
        entry.tags = vec![
            "traefik.enable=true".to_owned(),
            format!("{router}.rule=Host(`app{number}.example.org`)"),
            format!("{router}.entrypoints=websecure"),
            format!("{router}.tls.certresolver=acme"),
        ];
        let health = Health {
            status: HealthStatus::Failing,
            output: "no answer".to_owned(),
        };
        entry.checks.insert(
            format!("_nomad-check-{}", random_text(number, 1, 20)),
            CheckSpec::default().state(id.clone(), health),
        );
        entry.id = Some(id);
        entry
    }

    #[test]
    fn a_thousand_containers_fit_into_a_section_whatever_their_checks_print() {
        let mut host = HostServices::new((0..1000).map(container).collect());
        assert_eq!(host.check_size(), Ok(()));
        assert!(HostServices::decode(&host.encode()).unwrap() == host);
        for (number, check) in (0..).zip(
            host.entries
                .iter_mut()
                .flat_map(|entry| entry.checks.values_mut()),
        ) {
            check.health.output = (2..5).map(|salt| random_text(number, salt, 32)).collect();
        }
        let bytes = host.encode();
        assert!(bytes.len() <= SECTION_LIMIT);
        assert!(HostServices::decode(&bytes).unwrap() == *host.with_outputs(""));
        assert_eq!(InstanceList::decode(&bytes).unwrap().instances.len(), 1000);
    }

    #[test]
    fn a_released_reader_finds_instances_with_new_options_at_their_addresses() {
        let mut tagged = ServiceEntry::new("node_exporter", 9100);
        tagged.tags = vec!["v1.2".to_owned(), "blue".to_owned()];
        let elsewhere = ServiceEntry {
            address: "192.0.2.7".to_owned(),
            ..ServiceEntry::new("db", 5432)
        };
        // These need more than half of the section, so they must not be repeated.
        let mut others: Vec<ServiceEntry> = (0..150).map(container).collect();
        others
            .iter_mut()
            .for_each(|entry| entry.when_all_fail = crate::WhenAllFail::Empty);
        let mut host = HostServices::new([vec![elsewhere, tagged], others].concat());
        host.registry_drains
            .insert("dm:80".to_owned(), String::new());
        let bytes = host.encode();
        assert_eq!(
            from_json::<ServiceSection>(&bytes).unwrap().services,
            [Service::new("node-exporter", 9100).tag("blue")]
        );
        assert_eq!(
            from_json::<InstanceList>(&bytes).unwrap().instances["db:5432"].address,
            "192.0.2.7"
        );
        assert_eq!(HostServices::decode(&bytes), Ok(host));
        assert_eq!(
            HostServices::new(vec![ServiceEntry::new("web", 80)]).encode(),
            br#"{"services":[{"name":"web","port":80}]}"#
        );
    }

    #[test]
    fn each_encoding_has_workers_only_in_a_field_that_older_readers_ignore() {
        let worker = |id: Option<&str>| ServiceEntry {
            id: id.map(str::to_owned),
            is_worker: true,
            checks: container(0).checks,
            ..ServiceEntry::new("mailer", 0)
        };
        for (count, is_compressed) in [(0, false), (3, false), (1000, true)] {
            let mut entries: Vec<ServiceEntry> = (1..=count).map(container).collect();
            entries.push(ServiceEntry::new("web", 80));
            let without = HostServices::new(entries.clone());
            entries.splice(..0, [worker(None), worker(Some("0"))]);
            let host = HostServices::new(entries);
            let bytes = host.encode();
            assert_eq!(bytes.starts_with(COMPRESSED), is_compressed);
            assert!(HostServices::decode(&bytes).unwrap() == host);

            let json_of = |bytes: &[u8]| match bytes.strip_prefix(COMPRESSED) {
                Some(rest) => decompress_to_vec_with_limit(rest, MAX_TEXT).unwrap(),
                None => bytes.to_vec(),
            };
            let mut fields: serde_json::Map<_, _> = from_json(&json_of(&bytes)).unwrap();
            assert!(fields.remove("workers").is_some());
            assert!(fields == from_json(&json_of(&without.encode())).unwrap());
        }
    }

    #[test]
    fn a_damaged_or_inflated_section_is_rejected() {
        let inflated = compress(format!("{{{}}}", " ".repeat(MAX_TEXT)).as_bytes());
        for bytes in [&inflated[..], &inflated[..100], COMPRESSED] {
            assert!(matches!(
                HostServices::decode(bytes),
                Err(SectionError::Decode(_))
            ));
        }
    }
}
