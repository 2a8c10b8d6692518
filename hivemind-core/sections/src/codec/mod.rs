//! The bytes of the section `service`, and of what the registry adds to a view.
//!
//! | the services | the section is |
//! |---|---|
//! | are few | [plain] JSON with their common options. An instance with other options is there once more, in the field `model` |
//! | exceed the limits of that form | [`COMPRESSED`], and the JSON of the model with DEFLATE (RFC 1951) |
//!
//! Each form has the workers only in the field `workers`.

mod plain;
mod registry;
mod service;

use std::borrow::Cow;

use hivemind_types::wire::codec::SECTION_LIMIT;
use miniz_oxide::deflate::compress_to_vec;
use miniz_oxide::inflate::decompress_to_vec_with_limit;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

pub use self::plain::decode_instance;
use crate::catalog::{HostServices, ServiceEntry, is_default};
use crate::limits::check_bytes;
use crate::services_size::ServicesSize;
use crate::{Section, SectionError, ServiceSection};

/// The start of a compressed section, with the number of its format. No JSON starts like this.
const COMPRESSED: &[u8] = b"\0services 2\0";
/// The level of compression. Higher ones take much longer, and save little.
const LEVEL: u8 = 4;
/// The most JSON that a compressed section has, in bytes.
const MAX_TEXT: usize = ServicesSize::FOR_HOST_FILES.text;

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

fn to_json(value: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(value).expect("a section consists of strings, numbers and lists")
}

fn from_json<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, SectionError> {
    serde_json::from_slice(bytes).map_err(|error| SectionError::from_json(&error))
}

fn compress(json: &[u8]) -> Vec<u8> {
    [COMPRESSED, &compress_to_vec(json, LEVEL)].concat()
}

impl HostServices {
    /// Measures the services, whatever their checks find.
    pub fn size(&self) -> ServicesSize {
        let json = ModelSection::encode(&self.with_outputs(""));
        // Most hosts never need the compressor, or its memory. And too long a text is refused anyway.
        let needs_compression =
            (ServicesSize::LIMIT.compressed / 2..=MAX_TEXT).contains(&json.len());
        let compressed = if needs_compression {
            compress(&json).len()
        } else {
            json.len()
        };
        ServicesSize {
            text: json.len(),
            compressed,
            ..self.counts()
        }
    }

    /// Checks that a host can publish these services, whatever their checks find.
    ///
    /// # Errors
    /// The first limit that the services exceed.
    pub fn check_size(&self, limit: ServicesSize) -> Result<(), SectionError> {
        self.check_limits(limit)?;
        let size = self.size();
        let has_outputs = self
            .checks()
            .any(|(_, check)| !check.health.output.is_empty());
        // No service is larger than all of them together.
        if has_outputs || size.text > SECTION_LIMIT {
            for entry in &self.entries {
                check_bytes("one service", to_json(entry).len(), SECTION_LIMIT)?;
            }
        }
        size.check(limit)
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
        plain::encode(self)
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
            None => plain::decode(bytes)?,
        };
        host.check()?;
        // A host cannot speak for the registry.
        for entry in &mut host.entries {
            entry.registration = None;
        }
        Ok(host)
    }
}

#[cfg(test)]
mod tests {
    use hivemind_types::keys::hash;

    use super::*;
    use crate::catalog::CheckSpec;
    use crate::{Health, HealthStatus, Service};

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
        assert_eq!(host.check_size(ServicesSize::LIMIT), Ok(()));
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
    }

    #[test]
    fn the_plain_fields_have_instances_with_other_options_at_their_addresses() {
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
            from_json::<serde_json::Value>(&bytes).unwrap()["instances"]["db:5432"]["address"],
            "192.0.2.7"
        );
        assert_eq!(HostServices::decode(&bytes), Ok(host));
        assert_eq!(
            HostServices::new(vec![ServiceEntry::new("web", 80)]).encode(),
            br#"{"services":[{"name":"web","port":80}]}"#
        );
    }

    #[test]
    fn each_encoding_has_workers_only_in_their_own_field() {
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
