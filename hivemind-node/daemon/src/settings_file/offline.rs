//! The settings for the time without a link to other hosts.

use hivemind_core::role::SettingValue;
use hivemind_runtime::{CopyPrefixes, NodeBuilder};

use super::toml_document::SettingsDocument;

/// The largest setting `max_queue_size`, in bytes. Each start reads the whole queue.
const MAX_QUEUE_BYTES: u64 = 4 << 30;

#[derive(Clone, Debug)]
pub(crate) struct OfflineSettings {
    max_queue_bytes: u64,
    copy_prefixes: CopyPrefixes,
    keeps_silent_instances: bool,
}

impl OfflineSettings {
    /// `document` gets the errors.
    pub(super) fn read(document: &mut SettingsDocument) -> Self {
        let max_queue_bytes = document.get("max_queue_size", |value| value.size(1 << 20, MAX_QUEUE_BYTES));
        let copy_prefixes = document.get("copy_prefixes", |value| CopyPrefixes::new(value.texts()?).map_err(|error| error.to_string()));
        let keeps_silent_instances = document.get("keep_silent_instances", SettingValue::boolean).unwrap_or(true);
        OfflineSettings {
            max_queue_bytes: max_queue_bytes.unwrap_or_default(),
            copy_prefixes: copy_prefixes.unwrap_or_default(),
            keeps_silent_instances,
        }
    }

    pub(crate) fn apply_to(&self, builder: NodeBuilder) -> NodeBuilder {
        builder
            .max_queue_size(self.max_queue_bytes)
            .copy_prefixes(self.copy_prefixes.clone())
            .keep_silent_instances(self.keeps_silent_instances)
    }

    /// The settings that differ in `new`. All of them apply after a restart.
    pub(crate) fn changes(&self, new: &Self) -> impl Iterator<Item = String> {
        let size = (self.max_queue_bytes != new.max_queue_bytes).then_some("max_queue_size");
        let prefixes = (self.copy_prefixes != new.copy_prefixes).then_some("copy_prefixes");
        let keeps = (self.keeps_silent_instances != new.keeps_silent_instances).then_some("keep_silent_instances");
        size.into_iter().chain(prefixes).chain(keeps).map(str::to_owned)
    }
}
