//! The datacenters of Consul that hosts have declared.

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::ClusterState;
use crate::ids::{Index, PublicKey};
use crate::wire::imbl_serde;
use crate::wire::site::HostDatacenter;

/// Empty in a slice, and without the feature `v0-1-3`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct HostDatacenters {
    /// A host keeps its key if it fails and joins again, so its site is never without a datacenter.
    #[serde(with = "imbl_serde::map")]
    by_key: OrdMap<PublicKey, Declaration>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Declaration {
    datacenter: HostDatacenter,
    /// The first join of the newest host at that time.
    newest_host: Index,
}

impl ClusterState {
    /// The last declaration of the host with this key.
    pub fn declared_datacenter(&self, key: &PublicKey) -> Option<&HostDatacenter> {
        self.datacenters
            .by_key
            .get(key)
            .map(|declaration| &declaration.datacenter)
    }

    /// A host whose first join is later than this has joined a cluster with declarations. `None` if
    /// there are none.
    pub fn datacenters_since(&self) -> Option<Index> {
        self.datacenters
            .by_key
            .values()
            .map(|declaration| declaration.newest_host)
            .min()
    }

    /// A cheap test that no host has declared a datacenter since `other` was cloned.
    pub fn shares_datacenters(&self, other: &ClusterState) -> bool {
        self.datacenters.by_key.ptr_eq(&other.datacenters.by_key)
    }

    pub(super) fn datacenter_declared(&mut self, key: PublicKey, datacenter: &HostDatacenter) {
        if !self.is_full() {
            return;
        }
        let mut declared = std::mem::take(&mut self.datacenters.by_key);
        let newest_host = self
            .hosts()
            .map(|host| host.first_joined)
            .max()
            .unwrap_or_default();
        declared.insert(
            key,
            Declaration {
                datacenter: datacenter.clone(),
                newest_host,
            },
        );
        // This bounds the map in one place, whichever way the hosts leave.
        if declared.len() > 2 * (self.members.len() + self.absent_by_id().len()) {
            declared = declared
                .into_iter()
                .filter(|(key, _)| {
                    self.member_by_key(key).is_some() || self.absent_by_key(key).is_some()
                })
                .collect();
        }
        self.datacenters.by_key = declared;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::fixture::{add, apply, declare_datacenter, id, named_member, view_of};
    use crate::wire::event::{Event, LeaveReason};
    use crate::wire::member_info::MemberInfo;
    use crate::wire::{codec, feature};

    #[test]
    fn the_encoding_of_datacenters_is_as_released() {
        crate::testing::Format::new("datacenters", 1_u8)
            .with::<HostDatacenters>("HostDatacenters")
            .assert_unchanged();
    }

    #[test]
    fn a_declaration_outlasts_a_failure_and_a_snapshot_but_is_not_in_a_slice() {
        let member = |counter, name| MemberInfo {
            features: feature::known(),
            ..named_member(counter, name)
        };
        let mut state = view_of([member(1, "eu1")]).cluster_state;
        add(&mut state, member(2, "db"));
        let mut slice = state.slice_for(id(2)).unwrap();
        declare_datacenter(&mut state, id(2), "dc2");
        declare_datacenter(&mut slice, id(2), "dc2");
        assert_eq!(state.slice_for(id(2)), Some(slice));
        apply(
            &mut state,
            &Event::Left {
                node: id(2),
                reason: LeaveReason::Failed {
                    reporters: vec![id(1)],
                },
                listed: Vec::new(),
            },
        );
        let restored = codec::decode::<ClusterState, { 1 << 20 }>(&codec::encode(&state)).unwrap();
        assert_eq!(
            restored
                .declared_datacenter(&member(2, "db").key)
                .unwrap()
                .name
                .as_str(),
            "dc2"
        );
    }
}
