//! Remembers the hosts that are down, until they return or are gone.
//!
//! A host that fails loses its membership, so clients no longer get its addresses. People and
//! monitoring must still see it. Only a complete state with the feature `hosts-2` has entries here.

use std::sync::Arc;

use imbl::OrdMap;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::ClusterState;
use crate::ids::{NodeId, NodeName, PublicKey};
use crate::time::Timestamp;
use crate::wire::access::AdmissionChange;
use crate::wire::event::{Event, LeaveReason};
use crate::wire::member_info::MemberInfo;

/// The maximum number of hosts that are remembered. A further one displaces the host with the
/// lowest id.
const MAX_ABSENT_HOSTS: usize = 16_384;

/// A host that is down. It was removed as failed, or it votes and is
/// [marked](ClusterState::has_failed).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AbsentHost {
    /// Its last membership.
    pub member: Arc<MemberInfo>,
    /// When the cluster found it down, by the log clock.
    pub since: Timestamp,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct AbsentHosts {
    by_name: OrdMap<NodeName, AbsentHost>,
    by_id: OrdMap<NodeId, AbsentHost>,
    ids: OrdMap<PublicKey, NodeId>,
}

impl AbsentHosts {
    fn insert(&mut self, host: AbsentHost) {
        self.remove_like(&host.member);
        if self.by_id.len() >= MAX_ABSENT_HOSTS {
            self.remove(self.by_id.get_min().map(|(node, _)| *node));
        }
        self.ids.insert(host.member.key, host.member.node);
        self.by_id.insert(host.member.node, host.clone());
        self.by_name.insert(host.member.name.clone(), host);
    }

    /// A voter is marked first and removed later. It is down since the first of these events.
    fn mark_down(&mut self, member: &Arc<MemberInfo>, time: Timestamp) {
        let since = self
            .by_id
            .get(&member.node)
            .map_or(time, |known| known.since);
        self.insert(AbsentHost {
            member: Arc::clone(member),
            since,
        });
    }

    fn remove(&mut self, node: Option<NodeId>) {
        // Even the removal of a missing key copies a part of the map, and readers would look for a
        // change.
        let known = node.filter(|node| self.by_id.contains_key(node));
        if let Some(host) = known.and_then(|node| self.by_id.remove(&node)) {
            self.by_name.remove(&host.member.name);
            self.ids.remove(&host.member.key);
        }
    }

    /// Removes the hosts with the id, the name or the key of a member.
    fn remove_like(&mut self, member: &MemberInfo) {
        self.remove(Some(member.node));
        self.remove(self.by_name.get(&member.name).map(|host| host.member.node));
        self.remove(self.ids.get(&member.key).copied());
    }
}

impl Serialize for AbsentHosts {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.by_id.values())
    }
}

impl<'de> Deserialize<'de> for AbsentHosts {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut hosts = AbsentHosts::default();
        for host in Vec::<AbsentHost>::deserialize(deserializer)? {
            hosts.insert(host);
        }
        Ok(hosts)
    }
}

impl ClusterState {
    /// The hosts that are down, by name. Empty in a slice, and without the feature `hosts-2`.
    pub fn absent_hosts(&self) -> &OrdMap<NodeName, AbsentHost> {
        &self.absent.by_name
    }

    /// The same hosts, by their last ids.
    pub fn absent_by_id(&self) -> &OrdMap<NodeId, AbsentHost> {
        &self.absent.by_id
    }

    /// The host with this key, if it is down.
    pub fn absent_by_key(&self, key: &PublicKey) -> Option<&AbsentHost> {
        self.absent.by_id.get(self.absent.ids.get(key)?)
    }

    /// The member with this id, or the host that had it and is down.
    pub fn host(&self, node: NodeId) -> Option<&Arc<MemberInfo>> {
        self.member(node)
            .or_else(|| Some(&self.absent.by_id.get(&node)?.member))
    }

    /// The member with this name, or the host that has it and is down.
    pub fn host_by_name(&self, name: &NodeName) -> Option<&Arc<MemberInfo>> {
        self.member_by_name(name)
            .or_else(|| Some(&self.absent.by_name.get(name)?.member))
    }

    /// The members in scope, and then the other hosts that are down.
    pub fn hosts(&self) -> impl Iterator<Item = &Arc<MemberInfo>> {
        let absent = self.absent.by_id.values().map(|host| &host.member);
        self.members
            .values()
            .chain(absent.filter(|host| !self.is_member(host.node)))
    }

    /// Follows an event. Call this before the event changes the members.
    pub(super) fn update_absent_hosts(&mut self, event: &Event, time: Timestamp) {
        if !self.is_full() || !self.keeps_absent_hosts() {
            return;
        }
        match event {
            Event::RestartOverdue { node }
                if !self.stays_when_down(*node) && !self.is_cut_off(*node) =>
            {
                self.absent.remove(Some(*node))
            }
            Event::Left {
                node,
                reason: LeaveReason::Failed { .. },
                ..
            }
            | Event::RestartOverdue { node } => {
                if let Some(member) = self.members.get(node) {
                    self.absent.mark_down(member, time);
                }
            }
            Event::Left { node, .. }
            | Event::Restarted { node }
            | Event::Restarting { node, .. } => self.absent.remove(Some(*node)),
            Event::Joined { member, .. } => self.absent.remove_like(member),
            Event::AbsentHostEvicted { key, .. } => {
                self.absent.remove(self.absent.ids.get(key).copied())
            }
            Event::AdmissionChanged(AdmissionChange::DrainChanged {
                name,
                is_drained,
                reason,
            }) => {
                if let Some(mut host) = self.absent.by_name.get(name).cloned() {
                    let member = Arc::make_mut(&mut host.member);
                    member.is_drained = *is_drained;
                    member.drain_reason.clone_from(reason);
                    self.absent.insert(host);
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster_state::ClusterStateCursor;
    use crate::testing::fixture::{add, apply, id, named_member, view_of};
    use crate::wire::{codec, feature};

    fn member(counter: u64, name: &str) -> MemberInfo {
        MemberInfo {
            features: feature::known(),
            ..named_member(counter, name)
        }
    }

    fn with_failed_db() -> ClusterState {
        let mut state = view_of([member(1, "eu1"), member(2, "db")]).cluster_state;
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
        assert_eq!(state.host(id(2)).unwrap().name.as_str(), "db");
        state
    }

    #[test]
    fn the_encoding_of_absent_hosts_is_as_released() {
        crate::testing::Format::new("absent-hosts", 1_u8)
            .with::<AbsentHost>("AbsentHost")
            .assert_unchanged();
    }

    #[test]
    fn a_host_is_down_until_its_name_or_key_returns_or_it_is_evicted() {
        let db = member(2, "db");
        for next in [
            member(3, "db"),
            MemberInfo {
                key: db.key,
                ..member(3, "renamed")
            },
        ] {
            let mut state = with_failed_db();
            add(&mut state, next);
            assert_eq!(state.absent, AbsentHosts::default());
        }
        let mut state = with_failed_db();
        add(&mut state, member(3, "other"));
        assert_eq!(state.hosts().count(), 3);
        apply(
            &mut state,
            &Event::AbsentHostEvicted {
                key: db.key,
                name: db.name,
            },
        );
        assert_eq!(state.absent, AbsentHosts::default());
    }

    #[test]
    fn a_failed_voter_is_listed_once_and_until_it_returns() {
        let mut state = with_failed_db();
        apply(&mut state, &Event::RestartOverdue { node: id(1) });
        assert_eq!([state.absent_hosts().len(), state.hosts().count()], [2, 2]);
        apply(&mut state, &Event::Restarted { node: id(1) });
        assert!(state.absent_by_id().keys().eq([&id(2)]));
    }

    #[test]
    fn both_encodings_of_a_complete_state_have_the_hosts_and_a_slice_has_none() {
        let state = with_failed_db();
        let mut chunks = Vec::new();
        let mut cursor = Some(ClusterStateCursor::Head);
        while let Some(at) = cursor {
            cursor = state.encode_chunk(at, 1, &mut chunks);
        }
        assert_eq!(chunks, codec::encode(&state));
        assert_eq!(
            codec::decode::<ClusterState, 65_536>(&chunks).unwrap(),
            state
        );
        assert!(state.slice_for(id(1)).unwrap().absent_hosts().is_empty());
    }
}
