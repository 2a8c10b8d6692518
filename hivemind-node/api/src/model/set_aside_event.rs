//! An event that a region has refused. The library returns it too.

use serde::{Deserialize, Serialize};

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
