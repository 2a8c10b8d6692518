//! Optional features of the protocol, which the cluster enables when all members support them.
//!
//! A member that does not support an enabled feature would misunderstand other members.
//! [`EnableFeature`](super::control_operation::ControlOperation::EnableFeature) therefore requires
//! that all members support the feature. It stays enabled permanently, and nodes without it can no
//! longer join. A new cluster starts with all features of its first node.
//!
//! The leader enables a feature when every admitted host has supported it for
//! [`AUTO_ENABLE_AFTER`], unless an operator [holds it back](crate::feature_hold).
//!
//! # Changing the protocol after a release
//! All voters must give a command the same effect, whatever their versions. Two kinds of change
//! therefore wait behind a feature. Each version has one for all its changes, such as [`V0_2_0`].
//!
//! - A new command, with its events: name the feature in
//!   [`ClusterState::require_features_of`](crate::cluster_state::ClusterState::require_features_of).
//! - Another effect of an existing command: apply the new rule only if
//!   [`ClusterState::features`](crate::cluster_state::ClusterState::features) contains the feature.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::error::NameError;
use crate::ids::{NodeName, SectionKind};

/// The maximum number of members or features that a refusal lists.
pub const MAX_LACKING: usize = 16;

/// The maximum number of features that a node supports, and that a cluster enables.
pub const MAX_FEATURES: usize = 64;

/// The time for which every admitted host must have supported a feature before the cluster enables
/// it automatically: one day. Until then, the hosts can downgrade to the older version.
pub const AUTO_ENABLE_AFTER: Duration = Duration::from_hours(24);

/// A region can continue from the replica of any host, and a recovered cluster takes over the
/// regions that it does not know.
pub const REGION_COPIES: &str = "region-copies";

/// Regions use their second format, and the rules and requests that came with it.
pub const RECORDS_2: &str = "records-2";

/// Voters repair damaged records from each other, and fetch only what they have missed. Limits work
/// in small steps, and keys can be purged.
pub const RECORDS_3: &str = "records-3";

/// Regions have sessions, transactions and protected keys. Grants can name a path, and services can
/// have an id.
pub const SESSIONS: &str = "sessions";

/// Credentials can have a TTL, can be rotated, and can be limited to monitoring.
pub const CREDENTIALS_2: &str = "credentials-2";

/// Sessions, bound entries and the votes in regions outlast a short failure, but ties end with a
/// reboot. An operator can set the times.
pub const TIMING: &str = "timing";

/// Registered services can have all options, with or without an id, and a host can have 1,024 of
/// them.
pub const SERVICES_2: &str = "services-2";

/// Hosts that are down stay listed with their services, and hosts can be ephemeral.
pub const HOSTS_2: &str = "hosts-2";

/// Hosts can be in [sites](super::site). Subscribers find failed hosts without a quorum.
pub const SITES: &str = "sites";

/// A cluster can admit 131,072 hosts instead of 65,536.
pub const MANY_HOSTS: &str = "many-hosts";

/// All formats, messages and rules that version 0.1.2 does not know. The name of a feature cannot
/// have dots.
pub const V0_1_3: &str = "v0-1-3";

/// All formats, messages and rules that version 0.1.3 does not know.
pub const V0_1_4: &str = "v0-1-4";

/// All formats, messages and rules that version 0.1.4 does not know.
pub const V0_1_5: &str = "v0-1-5";

/// All formats, messages and rules that version 0.1.5 does not know.
pub const V0_2_0: &str = "v0-2-0";

/// The features up to version 0.1.5. This version needs all of them, so they cannot be held back.
pub const GATED: [&str; 13] = [
    CREDENTIALS_2,
    HOSTS_2,
    MANY_HOSTS,
    RECORDS_2,
    RECORDS_3,
    REGION_COPIES,
    SERVICES_2,
    SESSIONS,
    SITES,
    TIMING,
    V0_1_3,
    V0_1_4,
    V0_1_5,
];

/// The names of the optional features of this build, each with a description for people. New ones
/// are added at the end.
pub const ALL: &[(&str, &str)] = &[
    (
        CREDENTIALS_2,
        "credentials with a lifetime, their rotation, and credentials for monitoring",
    ),
    (
        HOSTS_2,
        "hosts that are down stay listed with their services; ephemeral hosts",
    ),
    (MANY_HOSTS, "more than 65,536 hosts"),
    (
        RECORDS_2,
        "tables keep versions of each key; consumers retry in smaller batches, and pass over records that they do not want",
    ),
    (
        RECORDS_3,
        "voters repair damaged records, and fetch only what they have missed; limits work in small steps; keys can be purged",
    ),
    (
        REGION_COPIES,
        "regions continue from set-aside copies, and through recoveries of the cluster",
    ),
    (
        SERVICES_2,
        "all options for all registered services, and 1,024 services on a host",
    ),
    (
        SESSIONS,
        "sessions, transactions, protected keys, grants on paths, and services with an id: all that the role consul_api needs",
    ),
    (
        SITES,
        "sites and ships; DNS servers and proxies find failed hosts without a quorum",
    ),
    (
        TIMING,
        "sessions, bound entries and votes in regions outlast a short failure; a reboot ends sessions; the times can be set",
    ),
    (V0_1_3, "all that version 0.1.2 cannot read"),
    (V0_1_4, "all that version 0.1.3 cannot read"),
    (V0_1_5, "all that version 0.1.4 cannot read"),
    (V0_2_0, "all that version 0.1.5 cannot read"),
];

/// The name of a feature. It has the same alphabet as a section kind.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct FeatureName(SectionKind);

impl FeatureName {
    /// Creates a feature name from a text.
    ///
    /// # Errors
    /// [`NameError`] if the text is not a valid name.
    pub fn new(name: &str) -> Result<Self, NameError> {
        SectionKind::new(name).map(FeatureName)
    }

    /// The name of a feature in [`ALL`].
    ///
    /// # Panics
    /// If the text is not a valid name.
    pub fn known(name: &'static str) -> Self {
        FeatureName::new(name).expect("a known feature has a valid name")
    }

    /// Whether it is [`SITES`].
    pub fn names_sites(&self) -> bool {
        self.as_str() == SITES
    }

    /// Whether it is one of [`GATED`].
    pub fn is_gated(&self) -> bool {
        GATED.contains(&self.as_str())
    }

    /// The name as text.
    pub fn as_str(&self) -> &str {
        self.0.as_str()
    }
}

impl fmt::Display for FeatureName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl fmt::Debug for FeatureName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// How far a feature is from being enabled automatically, as one voter knows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FeatureProgress {
    /// The admitted hosts, running or not, that are not known to support the feature. Sorted.
    pub lacking: Vec<NodeName>,
    /// The time until all hosts have supported it for [`AUTO_ENABLE_AFTER`]. `None` while a host
    /// lacks it.
    pub remaining: Option<Duration>,
}

/// Whether a cluster has enabled all of [`GATED`].
pub fn has_passed_gate(has_feature: &dyn Fn(&str) -> bool) -> bool {
    GATED.into_iter().all(has_feature)
}

/// The names of all features in [`ALL`].
pub fn known() -> BTreeSet<FeatureName> {
    ALL.iter()
        .map(|(name, _)| FeatureName::known(name))
        .collect()
}

/// Joins at most [`MAX_LACKING`] names with commas. Lists from other nodes may be longer.
pub fn listed<T: fmt::Display>(names: &[T]) -> String {
    names
        .iter()
        .take(MAX_LACKING)
        .map(ToString::to_string)
        .collect::<Vec<_>>()
        .join(", ")
}
