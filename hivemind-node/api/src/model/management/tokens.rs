//! Join tokens, admitted hosts and API credentials.

use std::fmt;

use hivemind_types::wire::ephemeral::MAX_FORGET_AFTER;
use serde::{Deserialize, Serialize};

use super::actions::{ActionOutcome, GRANT_PATTERN};
use super::placement::SITE_PATTERN;
use crate::model::integer::{integer, integer_in};

const MAX_SECONDS: u64 = MAX_FORGET_AFTER.as_secs();

/// The join tokens, without their secrets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Tokens {
    /// All tokens, sorted by id. Expired and used tokens are listed until the cluster deletes them.
    pub tokens: Vec<Token>,
}

/// A join token, without its secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Token {
    /// The id of the token: 64 hexadecimal digits.
    pub id: String,
    /// A description for people.
    pub label: String,
    /// The roles that admitted nodes may have.
    pub roles: Vec<String>,
    /// The section kinds that each of these roles may publish and subscribe to.
    pub section_kinds: Vec<RoleSectionKinds>,
    /// Whether admitted nodes may become voters. They may then also do everything with records.
    pub voter: bool,
    /// What admitted nodes may do with records.
    #[serde(default)]
    pub grants: Vec<String>,
    /// When it expires, in milliseconds since 1970.
    pub expires_ms: u64,
    /// The same time in UTC (RFC 3339).
    pub expires: String,
    /// How many more nodes it can admit.
    pub uses_left: u32,
    /// Whether its hosts leave when they shut down, and are forgotten if they stay down.
    #[serde(default)]
    pub ephemeral: bool,
    /// An ephemeral host that has been down for this many seconds is forgotten.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub forget_after_s: Option<u64>,
    /// The only site for which its hosts are admitted. Missing: any site.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub site: Option<String>,
}

/// The section kinds that a role may publish and subscribe to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RoleSectionKinds {
    /// The name of the role.
    pub role: String,
    /// The kinds that it may publish. Missing: all kinds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub publishes: Option<Vec<String>>,
    /// The kinds that it may subscribe to. Missing: all kinds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subscribes: Option<Vec<String>>,
}

/// The hosts that were admitted, sorted by name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct AdmittedHosts {
    /// The hosts of this page. Those that are not members can join at any time.
    pub hosts: Vec<AdmittedHost>,
    /// Always true: only voters have this list, and they know all hosts.
    pub complete: bool,
    /// The value of `after` for the next page. Missing on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// A host that was admitted with a join token.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct AdmittedHost {
    /// The name that is reserved for it.
    pub name: String,
    /// The host's public key, in hexadecimal.
    pub public_key: String,
    /// The roles that it may have.
    pub roles: Vec<String>,
    /// Whether it may become a voter. It may then also do everything with records.
    pub voter: bool,
    /// What it may do with records.
    #[serde(default)]
    pub grants: Vec<String>,
    /// The join token that admitted it. Missing for the host that created the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<String>,
    /// Whether it is a member now.
    pub member: bool,
    /// When the cluster last had contact with it, or admitted it, in milliseconds since 1970.
    pub last_seen_ms: u64,
    /// Whether the host leaves when it shuts down, and is forgotten if it stays down.
    #[serde(default)]
    pub ephemeral: bool,
    /// An ephemeral host that has been down for this many seconds is forgotten.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub forget_after_s: Option<u64>,
    /// The only site for which the host is admitted. Missing: any site.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub site: Option<String>,
}

/// The properties of a new join token.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct TokenBody {
    /// A description: 1 to 64 characters, no control characters.
    #[cfg_attr(
        feature = "schema",
        schemars(
            length(min = 1, max = 64),
            regex(pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$")
        )
    )]
    pub label: String,
    /// The roles that admitted nodes may have: at most 16, without duplicates.
    #[serde(default)]
    #[cfg_attr(feature = "schema", schemars(length(max = 16), inner(regex(pattern = "^[a-z0-9_-]{1,32}$")), extend("uniqueItems" = true)))]
    pub roles: Vec<String>,
    /// The section kinds that custom roles may publish. Default: all kinds. The built-in roles have fixed kinds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(
        feature = "schema",
        schemars(length(max = 16), inner(regex(pattern = "^[a-z0-9_-]{1,32}$")))
    )]
    pub publishes: Option<Vec<String>>,
    /// The section kinds that custom roles may subscribe to. Default: all kinds. The built-in roles have fixed kinds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(
        feature = "schema",
        schemars(length(max = 16), inner(regex(pattern = "^[a-z0-9_-]{1,32}$")))
    )]
    pub subscribes: Option<Vec<String>>,
    /// Whether admitted nodes may become voters. They may then also do everything with records.
    #[serde(default)]
    pub voter: bool,
    /// What admitted nodes may do with records, such as `write global/orders`. Default: `read */*`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(inner(regex(pattern = GRANT_PATTERN))))]
    pub grants: Option<Vec<String>>,
    /// How long the token is valid, in seconds; at most 366 days.
    #[cfg_attr(feature = "schema", schemars(range(min = 1, max = 31_622_400)))]
    #[serde(deserialize_with = "integer")]
    pub ttl_s: u64,
    /// How many nodes it can admit; at least 1. An ephemeral token admits this many at a time.
    #[cfg_attr(feature = "schema", schemars(range(min = 1, max = 4_294_967_295_u32)))]
    #[serde(deserialize_with = "integer")]
    pub uses: u32,
    /// Whether its hosts leave when they shut down, and are forgotten if they stay down. Not with `voter` or the role of a region.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub ephemeral: bool,
    /// With `ephemeral`: a host that has been down for this many seconds is forgotten. Default: 300.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "integer_in::<1, MAX_SECONDS, _, _>"
    )]
    #[cfg_attr(feature = "schema", schemars(range(min = 1, max = MAX_SECONDS)))]
    pub forget_after_s: Option<u64>,
    /// The site of all hosts that it admits. Default: their settings decide.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(regex(pattern = SITE_PATTERN)))]
    pub site: Option<String>,
}

/// A new join token with its secret. `Debug` hides the secret.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct NewToken {
    /// The id of the token.
    pub id: String,
    /// The token itself, for `hivemind join`. It is not stored and cannot be shown again.
    pub token: String,
}

impl Right {
    pub(super) fn on_everything(self) -> &'static str {
        match self {
            Right::Read => "read */*",
            Right::Write => "write */*",
            Right::Admin => "admin */*",
        }
    }
}

/// What a credential allows. Each right includes the previous ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Right {
    /// Read the state of the cluster.
    Read,
    /// Also make dry runs of changes, and report the health of services.
    Write,
    /// Also change the cluster, and read tokens and credentials.
    Admin,
}

/// The result of a dry run that would create something.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct DryRunResult {
    /// Always [`ActionOutcome::DryRun`].
    pub outcome: ActionOutcome,
    /// The position at which the request was checked.
    pub position: String,
}

/// The result of revoking a token or credential.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RevokeResult {
    /// The id of the token or credential.
    pub id: String,
    /// Whether it was revoked or the request only checked.
    pub outcome: ActionOutcome,
    /// The position at which it was revoked. In a dry run, the position at which the request was checked.
    pub position: String,
    /// Voters that have not confirmed the revocation of a credential. Until they are reachable again, they may still accept it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unconfirmed: Vec<String>,
}

impl fmt::Debug for NewToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NewToken")
            .field("id", &self.id)
            .finish_non_exhaustive()
    }
}
