//! The settings in the operator's block `http` to which our servers adapt.

use crate::buffer_sizes::BufferSizes;
use crate::request_log::OwnLog;

/// What the operator's own files set.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct HttpBlock {
    /// The size of the hash table of server names. nginx refuses a second value.
    pub(crate) has_server_names_hash: bool,
    /// The same for variables.
    pub(crate) has_variables_hash: bool,
    pub(crate) has_cache_key: bool,
    /// Whether headers with `_` reach the instances.
    pub(crate) allows_underscores: bool,
    /// Whether they do so because of `ignore_invalid_headers off`.
    pub(crate) passes_invalid_headers: bool,
    pub(crate) buffers: BufferSizes,
    pub(crate) access_log: OwnLog,
}

#[cfg(feature = "io")]
impl HttpBlock {
    /// Notes a directive of the operator. `blocks` has the names of the blocks around it.
    pub(crate) fn add(&mut self, words: &[String], blocks: &[String]) {
        let [name, value, ..] = words else { return };
        // Until nginx has read `Host`, it applies these settings of the port's default server.
        self.allows_underscores |= matches!(
            (name.as_str(), value.as_str()),
            ("underscores_in_headers", "on") | ("ignore_invalid_headers", "off")
        );
        if blocks == ["http"] {
            self.has_server_names_hash |= name.starts_with("server_names_hash_");
            self.has_variables_hash |= name == "variables_hash_bucket_size";
            self.passes_invalid_headers |= name == "ignore_invalid_headers" && value == "off";
            self.has_cache_key |= name == "proxy_cache_key";
            self.buffers.set(words);
            self.access_log = self.access_log.max(match (name.as_str(), value.as_str()) {
                ("access_log", "off") => OwnLog::Off,
                ("access_log", _) => OwnLog::Configured,
                _ => OwnLog::Default,
            });
        }
    }
}
