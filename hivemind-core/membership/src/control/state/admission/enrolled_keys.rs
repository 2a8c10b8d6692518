//! The enrolled keys, each with a unique name.

use hivemind_types::ids::{Index, NodeName, PublicKey};
use hivemind_types::time::Timestamp;
use hivemind_types::wire::access::EnrollmentInfo;
use imbl::OrdMap;
use serde::{Deserialize, Serialize};
use thiserror::Error;

/// The enrolled keys, each with a unique name. Clones share memory.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(
    try_from = "Vec<(PublicKey, EnrollmentInfo)>",
    into = "Vec<(PublicKey, EnrollmentInfo)>"
)]
pub struct EnrolledKeys {
    keys: OrdMap<PublicKey, EnrollmentInfo>,
    names: OrdMap<NodeName, PublicKey>,
}

/// Two enrolled keys are equal or have the same name. The encoder is at fault.
#[derive(Debug, Error)]
#[error("two enrolled keys are equal or have the same name")]
pub struct DuplicateEnrollment;

impl EnrolledKeys {
    pub(crate) fn get(&self, key: &PublicKey) -> Option<&EnrollmentInfo> {
        self.keys.get(key)
    }

    /// The key that is enrolled with this name.
    pub(crate) fn owner(&self, name: &NodeName) -> Option<PublicKey> {
        self.names.get(name).copied()
    }

    pub(crate) fn len(&self) -> usize {
        self.keys.len()
    }

    /// All enrolled keys with their names and permissions.
    pub fn entries(&self) -> &OrdMap<PublicKey, EnrollmentInfo> {
        &self.keys
    }

    /// Enrolls a key, or replaces its enrollment. The name must not belong to another key.
    pub(crate) fn insert(&mut self, key: PublicKey, enrolled: EnrollmentInfo) {
        self.remove(&key);
        self.names.insert(enrolled.name.clone(), key);
        self.keys.insert(key, enrolled);
    }

    /// The key joins with the event `index`. Returns the index of its first join.
    pub(crate) fn set_joined(&mut self, key: &PublicKey, index: Index) -> Index {
        self.keys.get_mut(key).map_or(index, |enrolled| {
            *enrolled.first_joined.get_or_insert(index)
        })
    }

    /// The membership of a key ended at this time.
    pub(crate) fn set_last_seen(&mut self, key: &PublicKey, time: Timestamp) {
        if let Some(enrolled) = self.keys.get_mut(key) {
            enrolled.last_seen = time;
        }
    }

    pub(crate) fn remove(&mut self, key: &PublicKey) {
        if let Some(gone) = self.keys.remove(key) {
            self.names.remove(&gone.name);
        }
    }
}

impl TryFrom<Vec<(PublicKey, EnrollmentInfo)>> for EnrolledKeys {
    type Error = DuplicateEnrollment;

    fn try_from(listed: Vec<(PublicKey, EnrollmentInfo)>) -> Result<Self, DuplicateEnrollment> {
        let count = listed.len();
        let names: OrdMap<_, _> = listed
            .iter()
            .map(|(key, enrolled)| (enrolled.name.clone(), *key))
            .collect();
        let keys: OrdMap<_, _> = listed.into_iter().collect();
        if [keys.len(), names.len()] == [count; 2] {
            Ok(EnrolledKeys { keys, names })
        } else {
            Err(DuplicateEnrollment)
        }
    }
}

impl From<EnrolledKeys> for Vec<(PublicKey, EnrollmentInfo)> {
    fn from(enrolled_keys: EnrolledKeys) -> Self {
        enrolled_keys.keys.into_iter().collect()
    }
}
