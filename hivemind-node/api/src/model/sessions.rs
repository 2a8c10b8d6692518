//! Sessions, transactions, and the attributes of keys.

use serde::{Deserialize, Serialize};

use super::integer::{integer, optional_integer};
use super::protection::LeftOut;
use super::records::Record;

/// The settings of a session.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub struct SessionBody {
    /// A description for people.
    #[cfg_attr(feature = "schema", schemars(length(max = 256)))]
    pub name: String,
    /// It ends when this host fails or leaves.
    pub host: Option<String>,
    /// For this time after its end, no session can acquire the keys that it has held. In milliseconds.
    #[cfg_attr(feature = "schema", schemars(range(max = 60_000)))]
    #[serde(deserialize_with = "integer")]
    pub lock_delay_ms: u64,
    /// Whether its end deletes these keys. Otherwise they are only released.
    pub delete_keys: bool,
}

/// A lease that can hold keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct SessionInfo {
    /// Its id, which is a UUID.
    pub id: String,
    /// The credential, or the user and host, that has created it.
    pub author: String,
    /// It ends if it is not renewed for this time, in milliseconds. The parameter `ttl` sets it.
    pub ttl_ms: Option<u64>,
    /// What it was created with.
    pub settings: SessionBody,
}

/// A page of sessions, sorted by id.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct SessionList {
    /// The sessions of this page.
    pub sessions: Vec<SessionInfo>,
    /// The value of `after` for the next page. Missing on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// Steps on the keys of one table. Each sees the earlier ones. If one fails, nothing is written.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct TransactionBody {
    /// The steps, in their order.
    #[cfg_attr(feature = "schema", schemars(length(max = 128)))]
    pub steps: Vec<StepBody>,
}

/// One step. It fails if it has a field that its action does not use.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct StepBody {
    /// `get`, `list`, `check`, `check_lock`, `set`, `acquire`, `release`, `delete` or `delete_all`.
    pub action: String,
    /// The key. For `list` and `delete_all`: the text with which the keys start. For `check_lock`: the name of the lock.
    pub key: String,
    /// What `set`, `acquire` and `release` write. They need it.
    pub value: Option<Content>,
    /// A number that is written with the value, and that only programs interpret. Default: 0.
    #[cfg_attr(feature = "schema", schemars(range(max = u64::MAX)))]
    #[serde(default, deserialize_with = "optional_integer")]
    pub flags: Option<u64>,
    /// For `check`, `set` and `delete`: the revision that the key must have. 0: it must not exist. For `check_lock`: the token.
    #[cfg_attr(feature = "schema", schemars(range(max = u64::MAX)))]
    #[serde(default, deserialize_with = "optional_integer")]
    pub revision: Option<u64>,
    /// The session that acquires or releases the key. Instead of `revision`: the one that must hold it.
    pub session: Option<String>,
}

/// The new value of a key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(
    untagged,
    deny_unknown_fields,
    expecting = "a value must be a text, or an object with the field base64"
)]
pub enum Content {
    /// A text, which is stored as UTF-8.
    Text(String),
    /// A value that need not be text.
    Bytes {
        /// The bytes in Base64 (RFC 4648, section 4).
        base64: String,
    },
}

/// Keys with their attributes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct KeyEntries {
    /// The keys. A transaction returns those of all steps but deletions, and values only for `get` and `list`.
    pub records: Vec<KeyEntry>,
    /// No key here has a later revision.
    pub revision: u64,
    /// The value of `after` for the next page. Missing on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
    /// What the answer leaves out. Missing if it is whole.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub left_out: Option<LeftOut>,
}

/// A key with its attributes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct KeyEntry {
    /// Its newest record.
    #[serde(flatten)]
    pub record: Record,
    /// What the table knows besides.
    #[serde(default)]
    pub attributes: KeyAttributes,
}

/// The attributes of a key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct KeyAttributes {
    /// The revision of its first record.
    pub created: u64,
    /// A number that only programs interpret.
    pub flags: u64,
    /// The session that holds it.
    pub session: Option<String>,
}
