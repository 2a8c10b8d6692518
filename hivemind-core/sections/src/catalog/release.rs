//! Which release the instances of a service have on one host.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_types::wire::run::RunId;
use serde::{Deserialize, Serialize};

/// What the command of a rollout has installed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InstalledRelease {
    /// The name of the release.
    pub name: String,
    /// The rollout.
    pub run: RunId,
}

/// The releases of one service. An instance that registers later, perhaps under a new id, has the
/// latest one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceReleases {
    latest: InstalledRelease,
    /// The instances that still have an earlier one, by their ids.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    earlier: BTreeMap<String, InstalledRelease>,
    /// The ids of the instances that no rollout has changed.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    unknown: BTreeSet<String>,
}

impl ServiceReleases {
    /// All instances have the release `latest`, but the `spared` ones keep their `former` release.
    pub fn new(latest: InstalledRelease, spared: BTreeSet<String>, former: Option<&Self>) -> Self {
        let mut releases = ServiceReleases {
            latest,
            earlier: BTreeMap::new(),
            unknown: BTreeSet::new(),
        };
        for id in spared {
            match former.and_then(|former| former.of(&id)) {
                Some(own) if *own == releases.latest => {}
                Some(own) => drop(releases.earlier.insert(id, own.clone())),
                None => drop(releases.unknown.insert(id)),
            }
        }
        releases
    }

    /// The release of the instance with this id.
    pub fn of(&self, id: &str) -> Option<&InstalledRelease> {
        if self.unknown.contains(id) {
            return None;
        }
        Some(self.earlier.get(id).unwrap_or(&self.latest))
    }
}
