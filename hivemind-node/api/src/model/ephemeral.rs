//! Join tokens and admitted hosts that can be ephemeral.

use std::time::Duration;

use hivemind_types::wire::ephemeral::MAX_FORGET_AFTER;
use serde::{Deserialize, Serialize};

use super::actions::GRANT_PATTERN;
use super::integer::{integer, integer_in};
use super::placement::SITE_PATTERN;
use super::tokens::{AdmittedHost, Token, TokenBody};

const MAX_SECONDS: u64 = MAX_FORGET_AFTER.as_secs();

/// The properties of a new join token.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[non_exhaustive]
#[serde(deny_unknown_fields)]
pub struct TokenOptions {
    /// A description: 1 to 64 characters, no control characters.
    #[schemars(
        length(min = 1, max = 64),
        regex(pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$")
    )]
    pub label: String,
    /// The roles that admitted nodes may have: at most 16, without duplicates.
    #[serde(default)]
    #[schemars(length(max = 16), inner(regex(pattern = "^[a-z0-9_-]{1,32}$")), extend("uniqueItems" = true))]
    pub roles: Vec<String>,
    /// The section kinds that custom roles may publish. Default: all kinds. The built-in roles have fixed kinds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 16), inner(regex(pattern = "^[a-z0-9_-]{1,32}$")))]
    pub publishes: Option<Vec<String>>,
    /// The section kinds that custom roles may subscribe to. Default: all kinds. The built-in roles have fixed kinds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 16), inner(regex(pattern = "^[a-z0-9_-]{1,32}$")))]
    pub subscribes: Option<Vec<String>>,
    /// Whether admitted nodes may become voters. They may then also do everything with records.
    #[serde(default)]
    pub voter: bool,
    /// What admitted nodes may do with records, such as `write global/orders`. Default: `read */*`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(inner(regex(pattern = GRANT_PATTERN)))]
    pub grants: Option<Vec<String>>,
    /// How long the token is valid, in seconds; at most 366 days.
    #[schemars(range(min = 1, max = 31_622_400))]
    #[serde(deserialize_with = "integer")]
    pub ttl_s: u64,
    /// How many nodes it can admit; at least 1. An ephemeral token admits this many at a time.
    #[schemars(range(min = 1, max = 4_294_967_295_u32))]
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
    #[schemars(range(min = 1, max = MAX_SECONDS))]
    pub forget_after_s: Option<u64>,
    /// The site of all hosts that it admits. Default: their settings decide.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = SITE_PATTERN))]
    pub site: Option<String>,
}

impl From<TokenBody> for TokenOptions {
    fn from(body: TokenBody) -> Self {
        let TokenBody {
            label,
            roles,
            publishes,
            subscribes,
            voter,
            grants,
            ttl_s,
            uses,
        } = body;
        TokenOptions {
            label,
            roles,
            publishes,
            subscribes,
            voter,
            grants,
            ttl_s,
            uses,
            ephemeral: false,
            forget_after_s: None,
            site: None,
        }
    }
}

/// A join token or an admitted host, whether it is ephemeral, and its fixed site.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[non_exhaustive]
#[schemars(rename = "{T}Detail")]
pub struct MaybeEphemeral<T> {
    /// The fields that every version answers.
    #[serde(flatten)]
    pub item: T,
    /// Whether the host, or each host of the token, leaves when it shuts down, and is forgotten if it stays down.
    #[serde(default)]
    pub ephemeral: bool,
    /// An ephemeral host that has been down for this many seconds is forgotten.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub forget_after_s: Option<u64>,
    /// The only site for which the host, or each host of the token, is admitted. Missing: any site.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub site: Option<String>,
}

impl<T> MaybeEphemeral<T> {
    /// An item that is ephemeral if it has the time `forget_after`.
    pub fn new(item: T, forget_after: Option<Duration>) -> Self {
        MaybeEphemeral {
            item,
            ephemeral: forget_after.is_some(),
            forget_after_s: forget_after.map(|time| time.as_secs()),
            site: None,
        }
    }

    /// The same item with a fixed site.
    #[must_use]
    pub fn with_site(self, site: Option<String>) -> Self {
        MaybeEphemeral { site, ..self }
    }
}

/// The join tokens, without their secrets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[non_exhaustive]
pub struct TokenDetails {
    /// All tokens, sorted by id. Expired and used tokens are listed until the cluster deletes them.
    pub tokens: Vec<MaybeEphemeral<Token>>,
}

impl TokenDetails {
    /// The list of these tokens.
    pub fn new(tokens: Vec<MaybeEphemeral<Token>>) -> Self {
        TokenDetails { tokens }
    }
}

/// The hosts that were admitted, sorted by name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[non_exhaustive]
pub struct AdmittedHostDetails {
    /// The hosts of this page. A host that is not a member can join at any time.
    pub hosts: Vec<MaybeEphemeral<AdmittedHost>>,
    /// Always true: only voters have this list, and they know all hosts.
    pub complete: bool,
    /// The value of `after` for the next page. Missing on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

impl AdmittedHostDetails {
    /// A page with these fields.
    pub fn new(hosts: Vec<MaybeEphemeral<AdmittedHost>>, next: Option<String>) -> Self {
        AdmittedHostDetails {
            hosts,
            complete: true,
            next,
        }
    }
}
