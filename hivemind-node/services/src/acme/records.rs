//! The values in the table, as JSON. A new field needs a default.
//!
//! All times are seconds since 1970.

use std::net::IpAddr;
use std::sync::Arc;

use hivemind_api::rfc3339;
use hivemind_sections::{CertificateDemand, IssuedCertificate, PrivateKey};
use hivemind_types::time::Timestamp;
use serde::{Deserialize, Serialize};

/// The account at one CA.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct AccountRecord {
    /// PKCS #8 in base64. It is stored before the CA sees it, so a retry finds the same account.
    /// All accounts share the main account's key, because nginx has only one thumbprint.
    pub(crate) key: Option<PrivateKey>,
    /// `None` until the CA has the account.
    pub(crate) url: Option<String>,
    pub(crate) thumbprint: Option<String>,
    /// The address that the CA has.
    pub(crate) email: Option<String>,
    /// It delays all names of this CA.
    pub(crate) failure: Option<Failure>,
    /// The account with the former key, until a proxy has tried to deactivate it.
    pub(crate) retired: Option<RetiredAccount>,
    /// The former accounts for which that has failed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) still_active: Vec<PendingDeactivation>,
    /// When a proxy last replaced the key, because a CA had deactivated its account.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) recovered: Option<u64>,
}

impl AccountRecord {
    /// Retires the account, unless it has this key.
    pub(crate) fn use_key(&mut self, key: &PrivateKey) {
        if self.key.as_ref() == Some(key) {
            return;
        }
        let former = std::mem::take(self);
        let current = former.key.zip(former.url);
        let current = current.map(|(key, url)| RetiredAccount { key, url });
        self.key = Some(key.clone());
        self.retired = current.or(former.retired);
        self.still_active = former.still_active;
        self.recovered = former.recovered;
    }

    /// Whether the CA may accept this account or a former one.
    pub(crate) fn may_be_active(&self) -> bool {
        self.url.is_some() || self.retired.is_some() || !self.still_active.is_empty()
    }
}

/// A former account that the CA still accepts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PendingDeactivation {
    pub(crate) account: RetiredAccount,
    /// The time of the first attempt.
    pub(crate) started: u64,
    pub(crate) failure: Option<Failure>,
}

/// What one proxy has written about itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ProxyRecord {
    #[serde(flatten)]
    pub(crate) demand: CertificateDemand,
    /// The addresses at which nginx listens. Empty if it listens at all of its machine.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) addresses: Vec<IpAddr>,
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
    /// The times of the last refusals, the oldest first.
    pub(crate) refused_at: Vec<u64>,
    /// What the probe has reached so far. If it reaches more, the pauses begin anew.
    pub(crate) reach: Reach,
    pub(crate) restarts: Restarts,
}

/// How many addresses of a name lead to the proxies.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Reach {
    #[default]
    None,
    Some,
    All,
}

/// How often the probe has let the pauses of a name begin anew.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Restarts {
    pub(crate) count: u32,
    /// The number of refusals before the last restart.
    pub(crate) refusals: u32,
    /// The earliest time of the next one.
    pub(crate) next: u64,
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
