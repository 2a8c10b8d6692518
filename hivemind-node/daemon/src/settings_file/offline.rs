//! The settings for the time without a link to other hosts.

use hivemind_core::role::SettingValue;
use hivemind_runtime::{CopyPrefixes, NodeBuilder};
use hivemind_sections::RemoteServices;
use hivemind_sections::catalog::names;

use super::toml_document::SettingsDocument;

/// The largest setting `max_queue_size`, in bytes. Each start reads the whole queue.
const MAX_QUEUE_BYTES: u64 = 4 << 30;

#[derive(Clone, Debug)]
pub(crate) struct OfflineSettings {
    max_queue_bytes: u64,
    copy_prefixes: CopyPrefixes,
    remote_services: Vec<String>,
    keeps_silent_instances: bool,
}

impl OfflineSettings {
    /// `document` gets the errors.
    pub(super) fn read(document: &mut SettingsDocument) -> Self {
        let max_queue_bytes = document.get("max_queue_size", |value| {
            value.size(1 << 20, MAX_QUEUE_BYTES)
        });
        let copy_prefixes = document.get("copy_prefixes", |value| {
            CopyPrefixes::new(value.texts()?).map_err(|error| error.to_string())
        });
        let remote_services = document.get("remote_services", service_names);
        let keeps_silent_instances = document
            .get("keep_silent_instances", SettingValue::boolean)
            .unwrap_or(true);
        OfflineSettings {
            max_queue_bytes: max_queue_bytes.unwrap_or_default(),
            copy_prefixes: copy_prefixes.unwrap_or_default(),
            remote_services: remote_services
                .unwrap_or_else(|| vec![RemoteServices::ALL.to_owned()]),
            keeps_silent_instances,
        }
    }

    pub(crate) fn apply_to(&self, builder: NodeBuilder) -> NodeBuilder {
        builder
            .max_queue_size(self.max_queue_bytes)
            .copy_prefixes(self.copy_prefixes.clone())
            .remote_services(&self.remote_services)
            .keep_silent_instances(self.keeps_silent_instances)
    }

    /// Each setting, and whether it differs in `new`. All of them apply after a restart.
    pub(crate) fn changes(&self, new: &Self) -> [(&'static str, bool); 4] {
        [
            (
                "max_queue_size",
                self.max_queue_bytes != new.max_queue_bytes,
            ),
            ("copy_prefixes", self.copy_prefixes != new.copy_prefixes),
            (
                "remote_services",
                self.remote_services != new.remote_services,
            ),
            (
                "keep_silent_instances",
                self.keeps_silent_instances != new.keeps_silent_instances,
            ),
        ]
    }
}

fn service_names(value: &SettingValue) -> Result<Vec<String>, String> {
    let parse = |name: &str| {
        match name {
        RemoteServices::ALL => Ok(name.to_owned()),
        _ => names::parse_name(name).map_err(|error| {
            format!("{name:?} is not the name of a service: {error}; write whole names, or \"*\" for all")
        }),
    }
    };
    value
        .texts()?
        .iter()
        .map(String::as_str)
        .map(parse)
        .collect()
}
