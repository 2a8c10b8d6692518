//! Protected logs, and what a reader of keys does not get.

use serde::{Deserialize, Serialize};

/// Whether only credentials that name a log can read its records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct LogProtection {
    /// Whether the log is protected.
    pub protected: bool,
}

/// The selected keys for which the client has no grant.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct LeftOut {
    /// Protected paths. They need not have any keys.
    pub protected: Vec<String>,
    /// Whether the client has grants only on some paths, and has selected more.
    pub outside_grants: bool,
    /// Names a grant that the client lacks, and how to add it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

impl LeftOut {
    /// What a region has left out of its reply. `None` if that is nothing.
    pub fn of(left_out: hivemind_records::LeftOut) -> Option<Self> {
        (!left_out.is_empty()).then_some(LeftOut {
            protected: left_out.protected,
            outside_grants: left_out.outside_grants,
            reason: left_out.refusal.as_ref().map(ToString::to_string),
        })
    }

    /// The error for a caller that has not asked for a partial result.
    pub fn refusal(&self) -> String {
        // A node of version 0.1.5 gives no reason.
        let reason = self.reason.as_deref();
        let reason = reason.unwrap_or("this client has no grant for some keys");
        format!("{}: {reason}", crate::PARTIAL_RESULT)
    }
}
