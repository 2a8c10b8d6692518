//! Backups of the cluster.

use serde::{Deserialize, Serialize};

/// The body of a request for a backup.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct BackupOptions {
    /// Adds the private key of the CA, encrypted with this passphrase, which has at least 12 characters.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(length(min = 12)))]
    pub ca_passphrase: Option<String>,
    /// The id of a copy of the region `global` that the node has set aside. The backup then has the state of that time, without other regions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copy: Option<String>,
    /// The SHA-256 hashes of the files of records that an interrupted download has saved. The response lacks them, and continues that download.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub saved_files: Vec<String>,
}
