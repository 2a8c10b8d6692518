//! The values in the table, as JSON. A new field needs a default.
//!
//! All times are seconds since 1970.

use std::collections::BTreeSet;
use std::sync::Arc;

use hivemind_api::rfc3339;
use hivemind_sections::internal::{IssuedCertificate, PrivateKey};
use hivemind_types::time::Timestamp;
use serde::{Deserialize, Serialize};

/// What an operator has agreed to.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Settings {
    /// Without any, no proxy contacts a CA.
    pub(crate) domains: BTreeSet<String>,
    /// The URL of the CA's directory.
    pub(crate) directory: String,
    /// The certificates to trust for that URL, in PEM format. `None`: those of the system.
    pub(crate) directory_ca: Option<String>,
    pub(crate) email: Option<String>,
}

/// The account at one CA.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct AccountRecord {
    /// PKCS #8 in base64. It is stored before the CA sees it, so a retry finds the same account.
    pub(crate) key: Option<PrivateKey>,
    /// `None` until the CA has the account.
    pub(crate) url: Option<String>,
    pub(crate) thumbprint: Option<String>,
    /// The address that the CA has.
    pub(crate) email: Option<String>,
    /// It delays all names.
    pub(crate) failure: Option<Failure>,
    /// The account before `hivemind acme rotate`, until the CA has deactivated it.
    pub(crate) retired: Option<RetiredAccount>,
}

/// An account whose key may be stolen.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RetiredAccount {
    pub(crate) key: PrivateKey,
    pub(crate) url: String,
}

/// The state of one server name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct NameRecord {
    pub(crate) issued: Option<Arc<IssuedCertificate>>,
    /// When `issued` is to be replaced.
    pub(crate) renewal: u64,
    /// When to ask the CA for its suggested renewal time. `None` if it suggests none.
    pub(crate) next_check: Option<u64>,
    pub(crate) order: Option<OpenOrder>,
    pub(crate) failure: Option<Failure>,
}

/// An order that any proxy can finish. It is stored before the CA validates or issues anything.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct OpenOrder {
    pub(crate) url: String,
    /// The key of the new certificate, in PEM format.
    pub(crate) key: PrivateKey,
    /// The URL of the CA's directory.
    pub(crate) directory: String,
    pub(crate) started: u64,
}

/// The failed attempts since the last success.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Failure {
    /// Why the last one has failed, and what to do.
    pub(crate) reason: String,
    pub(crate) next_attempt: u64,
    /// How many of them the CA has refused.
    pub(crate) refusals: u32,
    /// How many have found the CA unavailable since the last refusal.
    pub(crate) outages: u32,
    /// The proxy that has made the last one.
    pub(crate) proxy: String,
}

impl Failure {
    pub(crate) fn describe(&self) -> String {
        let time = rfc3339(Timestamp(self.next_attempt.saturating_mul(1000)));
        format!(
            "{}. The next attempt is at {time}, or at once with `hivemind acme retry`",
            self.reason
        )
    }
}
