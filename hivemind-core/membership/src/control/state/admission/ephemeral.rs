//! Ephemeral hosts: their tokens, their absences, and the names that they have vacated.

use std::time::Duration;

use hivemind_types::bounded_map::BoundedMap;
use hivemind_types::ids::{NodeName, PublicKey};
use hivemind_types::wire::access::MAX_ENROLLED;
use hivemind_types::wire::imbl_serde;
use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use crate::control::state::Decision;

/// The number of keys of gone hosts that a cluster with open admission refuses.
const MAX_FORMER_KEYS: usize = 16_384;

/// What voters and learners know about ephemeral hosts. Empty without the feature `hosts-2`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct EphemeralHosts {
    /// The ephemeral ones among the join tokens, each with the time after which its hosts are
    /// forgotten.
    #[serde(with = "imbl_serde::map")]
    pub tokens: OrdMap<PublicKey, Duration>,
    /// The ephemeral ones among the enrolled keys, each with that time. A host can outlive its
    /// token.
    #[serde(with = "imbl_serde::map")]
    pub hosts: OrdMap<PublicKey, Duration>,
    /// Those of `hosts` that are not members, each with the number of its absence.
    #[serde(with = "imbl_serde::map")]
    pub(crate) absences: OrdMap<PublicKey, u64>,
    /// The names of gone hosts that may still have open runs, each with the number of the
    /// departure. With the feature `v0-1-3`, this includes hosts that were not ephemeral.
    #[serde(with = "imbl_serde::map")]
    pub vacated_names: OrdMap<NodeName, u64>,
    /// Only with open admission, which would otherwise let a gone host join with its certificate.
    pub(crate) former_keys: BoundedMap<PublicKey, (), MAX_FORMER_KEYS>,
    /// The last number of an absence or departure.
    last_number: u64,
}

impl EphemeralHosts {
    pub(crate) fn has_host(&self, key: &PublicKey) -> bool {
        self.hosts.contains_key(key)
    }

    /// Whether a key needs an enrollment even in a cluster with open admission.
    pub(crate) fn needs_enrollment(&self, key: &PublicKey) -> bool {
        self.has_host(key) || self.former_keys.get(key).is_some()
    }

    /// Notes that a host is not a member from now on, if it is ephemeral.
    pub(crate) fn begin_absence(&mut self, key: PublicKey) {
        if self.has_host(&key) {
            self.last_number += 1;
            self.absences.insert(key, self.last_number);
        }
    }

    pub(crate) fn confirm_runs_ended(&mut self, through: u64) -> Decision {
        super::retain(&mut self.vacated_names, |_, departure| *departure > through);
        Ok(None)
    }

    pub(crate) fn vacate(&mut self, name: NodeName) {
        // A cluster without the region `global` has no runs, and never confirms their end.
        if self.vacated_names.len() < MAX_ENROLLED {
            self.last_number += 1;
            self.vacated_names.insert(name, self.last_number);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_of_ephemeral_hosts_is_as_released() {
        hivemind_types::testing::Format::new("ephemeral-hosts", 1_u8)
            .with::<EphemeralHosts>("EphemeralHosts")
            .assert_unchanged();
    }
}
