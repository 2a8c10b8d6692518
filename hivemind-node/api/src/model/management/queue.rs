//! The events that wait on hosts.

use serde::{Deserialize, Serialize};

use super::credentials::Credential;
use crate::model::SetAsideEvent;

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
