//! The layout of `host-instances.json`, which has the instances that were registered with an id.
//!
//! The field `model` has the instances and their checks, and `instances` has their drains. Versions
//! up to 0.1.5 omit `model` if `instances` and `checks` can say all.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_sections::catalog::{CheckKey, CheckSpec, Probe, ServiceKey, UrlProbe};
use hivemind_sections::{HealthStatus, decode_instance};
use serde::{Deserialize, Serialize, Serializer};
use serde_json::value::{RawValue, to_raw_value};
use serde_json::{Map, Value, json};

use super::registrations::Registrations;
use crate::file::ServiceDefinitions;

/// The reason for each drained instance.
type Drains = BTreeMap<ServiceKey, String>;

/// Reads the file.
#[derive(Default, Deserialize)]
pub(super) struct InstancesFile {
    instances: Map<String, Value>,
    checks: BTreeMap<String, StoredCheck>,
    model: Option<ServiceDefinitions>,
}

impl InstancesFile {
    pub(super) fn decode(self) -> serde_json::Result<(ServiceDefinitions, Drains)> {
        let mut services = ServiceDefinitions::default();
        let mut drains = Drains::new();
        for (id, instance) in self.instances {
            let mut entry = decode_instance(id, &instance)?;
            if let Some(reason) = entry.drain.take() {
                drains.insert(entry.key(), reason);
            }
            services.entries.push(entry);
        }
        for (id, check) in self.checks {
            let key = CheckKey::with_id(id, &check.instance);
            services.checks.push((key, check.into_spec()));
        }
        Ok((self.model.unwrap_or(services), drains))
    }
}

/// A check in a file without `model`.
#[derive(Default, Deserialize)]
#[serde(default)]
struct StoredCheck {
    name: String,
    notes: String,
    /// Empty: it counts for all instances.
    instance: String,
    /// Empty: an application reports the result.
    url: String,
    interval: Duration,
    timeout: Option<Duration>,
    method: Option<String>,
    headers: BTreeMap<String, String>,
    accepts_any_certificate: bool,
    failures: u32,
    successes: u32,
    first_status: Option<HealthStatus>,
    remove_after: Option<Duration>,
}

impl StoredCheck {
    fn into_spec(self) -> CheckSpec {
        let mut check = CheckSpec::default();
        if !self.url.is_empty() {
            let mut probe = UrlProbe::new(self.url);
            probe.method = self.method;
            probe.headers = self.headers;
            probe.accepts_any_certificate = self.accepts_any_certificate;
            check.probe = Probe::Url(probe);
        }
        check.name = self.name;
        check.notes = self.notes;
        check.interval = self.interval;
        check.timeout = self.timeout.unwrap_or(Duration::from_secs(10));
        check.failures = self.failures;
        check.successes = self.successes;
        check.first_status = self.first_status.or(Some(HealthStatus::Failing));
        check.remove_after = self.remove_after;
        check
    }
}

/// The JSON of instances or checks, by their ids.
type Encoded = BTreeMap<String, Box<RawValue>>;

/// Writes the file. It keeps each part encoded, so that an addition encodes only the new ones.
#[derive(Default, Serialize)]
pub(super) struct EncodedInstances {
    instances: Encoded,
    /// Always empty. Readers require the field.
    checks: Encoded,
    model: EncodedModel,
}

#[derive(Default, Serialize)]
struct EncodedModel {
    #[serde(serialize_with = "as_list")]
    entries: Encoded,
    #[serde(serialize_with = "as_list")]
    checks: Encoded,
}

fn as_list<S: Serializer>(parts: &Encoded, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(parts.values())
}

fn encode_part(part: &impl Serialize) -> Box<RawValue> {
    to_raw_value(part).expect("services consist of strings, numbers and lists")
}

impl EncodedInstances {
    pub(super) fn new(registrations: &Registrations) -> Self {
        EncodedInstances::default().and(&registrations.with_id, &registrations.drains)
    }

    pub(super) fn and(mut self, added: &ServiceDefinitions, drains: &Drains) -> Self {
        for entry in &added.entries {
            let key = entry.key();
            if let Some(reason) = drains.get(&key) {
                let instance = encode_part(&json!({ "drain": reason }));
                self.instances.insert(key.to_string(), instance);
            }
            self.model
                .entries
                .insert(key.to_string(), encode_part(entry));
        }
        for check in &added.checks {
            self.model
                .checks
                .insert(check.0.id.clone(), encode_part(check));
        }
        self
    }

    pub(super) fn to_bytes(&self) -> Vec<u8> {
        serde_json::to_vec_pretty(self).expect("all parts are JSON")
    }
}

#[cfg(test)]
mod tests {
    use hivemind_sections::WhenAllFail;
    use hivemind_types::wire::access::CredentialId;

    use super::*;

    fn decode(bytes: &[u8]) -> (ServiceDefinitions, Drains) {
        let file: InstancesFile = serde_json::from_slice(bytes).unwrap();
        file.decode().unwrap()
    }

    #[test]
    fn a_file_without_a_model_keeps_its_content_when_it_is_written_again() {
        let (services, drains) = decode(
            br#"{"instances": {"a": {"name": "web", "port": 80, "weight": 2, "drain": "disk", "extra": {"@credential": "1f"}}},
            "checks": {"c": {"instance": "a", "url": "tcp://127.0.0.1:80", "interval": {"secs": 5, "nanos": 0}}}}"#,
        );
        let ([entry], [(key, check)]) = (&services.entries[..], &services.checks[..]) else {
            panic!("{services:?}")
        };
        assert_eq!((entry.id.as_deref(), entry.port), (Some("a"), 80));
        assert_eq!(entry.credential, Some(CredentialId(31)));
        assert_eq!(entry.when_all_fail, WhenAllFail::Empty);
        assert_eq!(key.service, Some(entry.key()));
        let probe = UrlProbe::new("tcp://127.0.0.1:80".to_owned());
        assert_eq!(check.probe, Probe::Url(probe));
        assert_eq!(drains, Drains::from([(entry.key(), "disk".to_owned())]));

        let written = EncodedInstances::default().and(&services, &drains);
        assert_eq!(decode(&written.to_bytes()), (services, drains));
    }
}
