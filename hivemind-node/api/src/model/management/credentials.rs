//! The TTLs, rotations and uses of API credentials.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::actions::{ActionOutcome, GRANT_PATTERN};
use super::tokens::Right;
use crate::model::integer::integer_in;

/// The maximum of a TTL or overlap, in seconds: 3,660 days.
const MAX_SECONDS: u64 = 316_224_000;

/// The API credentials, without their secrets.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Credentials {
    /// All credentials, sorted by id. The last 100 that have expired are among them.
    pub credentials: Vec<CredentialDetail>,
    /// Whether the last uses include the reports of other hosts to the voters.
    #[serde(default)]
    pub uses_complete: bool,
}

/// An API credential with its lifetime and last use.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct CredentialDetail {
    /// Its name and rights.
    #[serde(flatten)]
    pub credential: Credential,
    /// Whether it reads metrics and lists of targets, and nothing else.
    #[serde(default)]
    pub monitoring: bool,
    /// Whether it may do everything with records, because the grants of the cluster are off.
    #[serde(default)]
    pub grants_off: bool,
    /// When it expires, in milliseconds since 1970. Missing: never.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_ms: Option<u64>,
    /// The length of its lifetime, in seconds. Missing: it does not expire.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ttl_s: Option<u64>,
    /// A checksum that changes with its secret.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fingerprint: Option<String>,
    /// Whether it has expired.
    #[serde(default)]
    pub expired: bool,
    /// The last request with any of its secrets. Missing: none is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_use: Option<CredentialUse>,
    /// The secrets that a rotation has replaced, and that still work.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub former_secrets: Vec<FormerSecretEnd>,
}

impl From<Credential> for CredentialDetail {
    fn from(credential: Credential) -> Self {
        CredentialDetail {
            credential,
            monitoring: false,
            grants_off: false,
            expires_ms: None,
            ttl_s: None,
            fingerprint: None,
            expired: false,
            last_use: None,
            former_secrets: Vec::new(),
        }
    }
}

/// A request with a credential.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct CredentialUse {
    /// Its time, in milliseconds since 1970.
    pub time_ms: u64,
    /// The host that got it.
    pub host: String,
}

/// The end of a secret that a rotation has replaced.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct FormerSecretEnd {
    /// When it stops working, in milliseconds since 1970.
    pub expires_ms: u64,
    /// The last request with it. Missing: none is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_use: Option<CredentialUse>,
}

/// The properties of a new credential.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct CredentialBody {
    /// A description: 1 to 64 characters, no control characters.
    #[cfg_attr(
        feature = "schema",
        schemars(
            length(min = 1, max = 64),
            regex(pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$")
        )
    )]
    pub label: String,
    /// What the credential allows, except for records. Default: nothing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub right: Option<Right>,
    /// What it allows for records, such as `write global/orders` or `read */*`. Default: `right` for all records.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(inner(regex(pattern = GRANT_PATTERN))))]
    pub grants: Option<Vec<String>>,
    /// Whether it reads metrics and lists of targets, and nothing else. Not with `right` or `grants`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub monitoring: bool,
    /// Its lifetime in seconds. Default: it does not expire.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "integer_in::<1, MAX_SECONDS, _, _>"
    )]
    #[cfg_attr(feature = "schema", schemars(range(min = 1, max = MAX_SECONDS)))]
    pub ttl_s: Option<u64>,
    /// A secret that programs have already, such as a token of Consul. The cluster stores only its hash. Default: a new one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(
        feature = "schema",
        schemars(
            with = "Option<String>",
            regex(pattern = "^[A-Za-z0-9._~+/=-]{1,256}$")
        )
    )]
    pub secret: Option<AdoptedSecret>,
}

/// A secret that another system has issued. It fits into the header `Authorization`. `Debug` hides it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct AdoptedSecret(String);

impl AdoptedSecret {
    /// The secret as text. Never log it.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl TryFrom<String> for AdoptedSecret {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~+/=".contains(&byte);
        if !(1..=256).contains(&text.len()) || !text.bytes().all(is_allowed) {
            return Err("a secret has 1 to 256 letters, digits and characters of -._~+/=");
        }
        Ok(AdoptedSecret(text))
    }
}

impl std::fmt::Debug for AdoptedSecret {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("AdoptedSecret")
    }
}

/// What a credential allows from now on. Omitted fields do not change, except that a demotion also
/// lowers a grant on `*/*`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct CredentialRights {
    /// What it allows, except for records.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub right: Option<Right>,
    /// Whether it loses its right if `right` is omitted. It then has only its grants.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub no_right: bool,
    /// All grants on records, such as `write global/orders` or `read */*`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(inner(regex(pattern = GRANT_PATTERN))))]
    pub grants: Option<Vec<String>>,
}

/// The new lifetime of a credential.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "schema", schemars(extend("required" = ["ttl_s"])))]
pub struct LifetimeBody {
    /// The lifetime from now, in seconds. With `null`, it does not expire.
    #[serde(deserialize_with = "integer_in::<1, MAX_SECONDS, _, _>")]
    #[cfg_attr(feature = "schema", schemars(range(min = 1, max = MAX_SECONDS)))]
    pub ttl_s: Option<u64>,
}

/// How a credential gets a new secret.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct RotationBody {
    /// How long the former secrets still work, in seconds. Default: one day.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "integer_in::<0, MAX_SECONDS, _, _>"
    )]
    #[cfg_attr(feature = "schema", schemars(range(max = MAX_SECONDS)))]
    pub overlap_s: Option<u64>,
}

/// An API credential, without its secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Credential {
    /// The id of the credential: 16 hexadecimal digits.
    pub id: String,
    /// A description for people.
    pub label: String,
    /// What the credential allows, except for records. Missing: nothing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub right: Option<Right>,
    /// What it allows for records.
    #[serde(default)]
    pub grants: Vec<String>,
}

impl Credential {
    /// Its grants after its permission is set to `right`. A permission comes with the same one on
    /// `*/*`, and a demotion takes that back. A promotion changes no grant.
    #[must_use]
    pub fn grants_with_right(&self, right: Option<Right>) -> Vec<String> {
        if self.right.is_none() || right > self.right {
            return self.grants.clone();
        }
        let mut grants = Vec::new();
        for grant in &self.grants {
            let mut all = [Right::Read, Right::Write, Right::Admin].into_iter();
            let on_everything = all.find(|one| one.on_everything() == *grant);
            if on_everything > right {
                grants.extend(right.map(|right| right.on_everything().to_owned()));
            } else {
                grants.push(grant.clone());
            }
        }
        grants
    }
}

/// The result of changing what a credential allows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ChangedCredential {
    /// The credential after the change.
    pub credential: Credential,
    /// Whether it was changed or the request only checked.
    pub outcome: ActionOutcome,
    /// The position at which it was changed. In a dry run, the position at which the request was checked.
    pub position: String,
    /// Voters that have not confirmed the change. Until they are reachable again, they may still decide by the former rights.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unconfirmed: Vec<String>,
    /// The credential. Missing in a dry run, and if it was revoked meanwhile.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detail: Option<CredentialDetail>,
}

/// A new credential with its secret. `Debug` hides the secret.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct NewCredential {
    /// The id of the credential.
    pub id: String,
    /// The secret. It is not stored and cannot be shown again.
    pub secret: String,
    /// Voters that do not know the credential yet. They refuse its requests for records until they do.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unconfirmed: Vec<String>,
    /// The credential. Missing in a dry run, and if it was revoked meanwhile.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detail: Option<CredentialDetail>,
}

impl fmt::Debug for NewCredential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NewCredential")
            .field("id", &self.id)
            .finish_non_exhaustive()
    }
}
