//! What a client may do.

use serde::{Deserialize, Serialize};

/// The rights of the client that asks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct OwnAccess {
    /// The name in which it writes.
    pub name: String,
    /// Its right: `read`, `write` or `admin`. Missing: it has only grants.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub right: Option<String>,
    /// What it may do with records.
    pub grants: Vec<String>,
    /// Which of the streams `events` and `runs` it cannot read without a credential, whatever the
    /// grants say.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub private_streams: Vec<String>,
    /// Whether it can change other hosts than the one that answers.
    pub manages_hosts: bool,
    /// Whether the node is a part of `hivemind-lite`, which has the routes below `/lite`.
    pub lite: bool,
}
