//! The events that wait on hosts.

use serde::{Deserialize, Serialize};

use super::credentials::Credential;

/// The events that a request has queued or dropped.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct EventCount {
    /// The number of events.
    pub count: u64,
}

/// The length of one host's queue.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct HostQueue {
    /// The name of the host.
    pub host: String,
    /// The number of events that wait for their regions.
    pub waiting: u64,
    /// The number of events that were refused, or are damaged.
    pub set_aside: u64,
    /// When the last report or event of the host arrived, in milliseconds since 1970. A host without a link may have more by now.
    pub time_ms: u64,
    /// The credentials whose secrets the queue holds or has held, as far as the host has reported. Only the right `admin` shows them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub credentials: Vec<Credential>,
}

impl HostQueue {
    /// The length with these fields.
    pub fn new(host: String, waiting: u64, set_aside: u64, time_ms: u64) -> Self {
        HostQueue {
            host,
            waiting,
            set_aside,
            time_ms,
            credentials: Vec::new(),
        }
    }
}

/// The queues of all hosts that have used theirs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct HostQueues {
    /// Sorted by host.
    pub queues: Vec<HostQueue>,
}

/// The queue of the answering host.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct OwnQueue {
    /// The number of events that wait for their regions.
    pub waiting: u64,
    /// The number of events that were refused, or are damaged.
    pub set_aside: u64,
    /// A page of the latter. A credential without the right `admin` gets only its own.
    pub events: Vec<SetAsideEvent>,
    /// The value of `after` for the next page, which may be empty. Missing on the last one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<u64>,
}

/// An event that its region has refused. A damaged event has only `region` and `reason`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct SetAsideEvent {
    /// The region for which it was queued.
    pub region: String,
    /// Why it is set aside.
    pub reason: String,
    /// Identifies it on its host.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// The log for which it was queued.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stream: Option<String>,
    /// What it is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subject: Option<String>,
    /// The credential or user that has queued it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub author: Option<String>,
    /// When it was queued, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time_ms: Option<u64>,
    /// The content, if it is valid UTF-8.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
    /// Any other content, in Base64 (RFC 4648, section 4).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub base64: Option<String>,
}

impl SetAsideEvent {
    /// An event of which nothing else is known.
    pub fn new(region: String, reason: String) -> Self {
        SetAsideEvent {
            region,
            reason,
            ..SetAsideEvent::default()
        }
    }
}

/// Selects the set-aside events to queue again. Default: all.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct RetryEventsBody {
    /// Only the event with this id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(regex(pattern = "^[0-9a-f]{32}$")))]
    pub id: Option<String>,
    /// Only the events for this stream.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(regex(pattern = "^[a-z0-9_-]{1,64}$")))]
    pub stream: Option<String>,
    /// Whether they get the name and the rights of this request, instead of those with which they were queued.
    #[serde(default)]
    pub adopt: bool,
}

/// Selects the set-aside events to delete. Default: all.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct DropEventsBody {
    /// Only the event with this id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(regex(pattern = "^[0-9a-f]{32}$")))]
    pub id: Option<String>,
    /// Only the events for this stream.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(regex(pattern = "^[a-z0-9_-]{1,64}$")))]
    pub stream: Option<String>,
}
