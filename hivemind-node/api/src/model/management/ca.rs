//! The cluster's certificate authority (CA) and its rotation.

use serde::{Deserialize, Serialize};

use super::actions::ActionOutcome;
use crate::model::member_ref::MemberRef;

/// The CAs that this node trusts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct CaStatus {
    /// The CA that issues certificates.
    pub current: CaCertificate,
    /// The next CA during a rotation. It becomes the current one when a majority of the voters has its key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<CaCertificate>,
    /// The previous CA, trusted until it is retired.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub former: Option<CaCertificate>,
    /// Whether the current CA issued this node's certificate.
    pub issued_own_certificate: bool,
    /// The voters that reported having the key of the next CA, or of the current CA outside a rotation. A single voter does not report.
    pub key_holders: Vec<MemberRef>,
}

/// The certificate of a CA.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct CaCertificate {
    /// SHA-256 of the CA's public key, in hexadecimal. Join tokens contain it.
    pub fingerprint: String,
    /// The certificate in PEM format (RFC 7468).
    pub certificate: String,
}

/// The result of starting a CA rotation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RotateAuthorityResult {
    /// The fingerprint of the new CA. Missing in a dry run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fingerprint: Option<String>,
    /// Whether the new CA was announced or the request only checked. `GET /api/v1/ca` shows when it becomes the current one.
    pub outcome: ActionOutcome,
    /// The position of the announcement. In a dry run, the position at which the request was checked.
    pub position: String,
    /// The hosts that may need a join token to return, because they have been absent since the last rotation. Missing if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub locked_out: Vec<String>,
}

/// The optional body of a request to retire the former CA.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct RetireBody {
    /// Retire it even if some nodes may still have a certificate from it.
    #[serde(default)]
    pub now: bool,
}

/// The result of retiring the former CA.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RetireAuthorityResult {
    /// Whether the former CA was retired or the request only checked.
    pub outcome: ActionOutcome,
    /// The position at which it was retired. In a dry run, the position at which the request was checked.
    pub position: String,
    /// The hosts that may need a join token to return, because they have been absent since the last rotation. Missing if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub locked_out: Vec<String>,
}
