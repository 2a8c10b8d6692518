//! Automatic certificates for the routes with `certificate = "auto"`.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::actions::ActionOutcome;

/// The settings of the automatic certificates, and the state of each server name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct AcmeStatus {
    /// The allowed domains. Each includes the names below it. Without any, no CA is contacted.
    pub domains: Vec<String>,
    /// The URL of the CA's directory, for the domains that `other_directories` lacks. Missing
    /// without a domain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub directory: Option<String>,
    /// The URL of the directory of each domain that has another CA.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub other_directories: BTreeMap<String, String>,
    /// The domains that have a staging CA.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub staging_domains: Vec<String>,
    /// The address that the CAs get.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub email: Option<String>,
    /// Why the proxies could not use a CA at their last attempt.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub account_error: Option<String>,
    /// Why an account that a rotation has replaced is still active.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deactivation_error: Option<String>,
    /// The server names whose routes ask for an automatic certificate, sorted.
    pub names: Vec<AcmeName>,
    /// Whether a host has the role `nginx`. Only such hosts order certificates.
    pub has_proxy: bool,
    /// The proxies that use a certificate of the operator with the name `auto` instead.
    pub own_certificate_on: Vec<String>,
}

/// The automatic certificate of one server name. Times are milliseconds since 1970.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct AcmeName {
    /// The server name.
    pub name: String,
    /// When its certificate expires. Missing before the first one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_ms: Option<u64>,
    /// Whether that is from a staging CA, which no browser trusts.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub staging: bool,
    /// When that is renewed. Missing if it will not be.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub renewal_ms: Option<u64>,
    /// Why the last order has failed, or why there will be none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// When the next order follows a failed one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_attempt_ms: Option<u64>,
}

/// Allows domains. A missing field keeps its former value.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct AcmeEnableBody {
    /// The domains to add or change, such as `example.org`. The others keep their CA.
    #[serde(default)]
    pub domains: Vec<String>,
    /// Whether you agree to the CA's terms of service. If not, the error says where they are.
    #[serde(default)]
    pub agree_tos: bool,
    /// An address at which the CA can reach you. An empty one removes it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub email: Option<String>,
    /// The URL of the CA's directory. A new domain gets the cluster's first CA that is not staging,
    /// or else Let's Encrypt.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub directory: Option<String>,
    /// The certificates to trust for that URL, in PEM format. Default: those of each proxy's system.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub directory_ca: Option<String>,
    /// Whether that CA is a staging one. Without `directory`, `true` chooses Let's Encrypt's,
    /// and `false` ends the use of a staging CA.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub staging: Option<bool>,
}

/// Ends the orders and renewals for domains.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct AcmeDisableBody {
    /// The domains to remove. Default: all.
    #[serde(default)]
    pub domains: Vec<String>,
}

/// Repeats failed orders now.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct AcmeRetryBody {
    /// The server name. Default: all that have failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
}

/// The result of a change of the automatic certificates.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct AcmeChange {
    /// Whether it was made.
    pub outcome: ActionOutcome,
    /// The new settings, and the names as they were before.
    pub status: AcmeStatus,
    /// What may be a mistake, such as a directory that the voter could not read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub warning: Option<String>,
}

impl AcmeChange {
    /// A result without a warning.
    pub fn new(outcome: ActionOutcome, status: AcmeStatus) -> Self {
        AcmeChange {
            outcome,
            status,
            warning: None,
        }
    }
}
