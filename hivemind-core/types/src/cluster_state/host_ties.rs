//! Decides how long the *ties* of a host last: its sessions, and its bound entries in the registry.
//!
//! A host that fails loses its membership, and returns under a new id. Its ties outlive that. They
//! end if the leader finds it down for too long, if its machine reboots, or if it leaves. Only a
//! complete state with the feature `timing` has entries here. Without one, ties end when their
//! member fails.

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::ClusterState;
use crate::ids::{Index, NodeId, NodeName, PublicKey};
use crate::wire::event::{Event, EventDetail, LeaveReason};
use crate::wire::imbl_serde;
use crate::wire::member_info::MemberInfo;
use crate::wire::timing::{Reboot, Timing};

/// A session survives this many new ids of its host.
const MAX_FORMER_IDS: usize = 1_000;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct HostTies {
    /// The members, and the hosts in `down`, that have had another id or have lost their ties
    /// before.
    #[serde(with = "imbl_serde::map")]
    hosts: OrdMap<NodeName, Host>,
    /// The host of each id in [`Host::former_ids`].
    #[serde(with = "imbl_serde::map")]
    names: OrdMap<NodeId, NodeName>,
    /// The last ids of the hosts that are down and still have their ties, each with the event since
    /// which it is down.
    #[serde(with = "imbl_serde::map")]
    down: OrdMap<NodeId, Index>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Host {
    key: PublicKey,
    /// Its ended memberships whose ties last, oldest first.
    former_ids: Vec<NodeId>,
    /// The ties from before this event have ended.
    released: Index,
    last_reboot: Option<Reboot>,
}

impl HostTies {
    fn entry(&mut self, member: &MemberInfo) -> &mut Host {
        let new = || Host {
            key: member.key,
            former_ids: Vec::new(),
            released: Index(0),
            last_reboot: None,
        };
        self.hosts.entry(member.name.clone()).or_insert_with(new)
    }

    /// Keeps the ties of a membership that ends.
    fn keep(&mut self, member: &MemberInfo) {
        self.names.insert(member.node, member.name.clone());
        let ids = &mut self.entry(member).former_ids;
        ids.push(member.node);
        if ids.len() > MAX_FORMER_IDS {
            let oldest = ids.remove(0);
            self.names.remove(&oldest);
        }
    }

    /// Ends the ties that a member has before the event `index`.
    fn release(&mut self, member: &MemberInfo, index: Index) {
        let host = self.entry(member);
        host.released = index;
        // The regions of its site keep its sessions, which may have a former id.
        if member.site().is_some() {
            return;
        }
        for id in std::mem::take(&mut host.former_ids) {
            self.names.remove(&id);
        }
    }

    fn forget(&mut self, name: &NodeName) {
        for id in self
            .hosts
            .remove(name)
            .into_iter()
            .flat_map(|host| host.former_ids)
        {
            self.names.remove(&id);
            self.down.remove(&id);
        }
    }

    fn on_joined(&mut self, member: &MemberInfo) {
        let Some(host) = self.hosts.get(&member.name) else {
            return;
        };
        if host.key != member.key {
            self.forget(&member.name);
        } else if let Some(last) = host.former_ids.last() {
            self.down.remove(last);
        }
    }
}

impl ClusterState {
    /// The times that an operator has set, in every scope. `None`: each node has
    /// [those of its settings](Timing::of).
    pub fn timing(&self) -> Option<Timing> {
        self.timing
    }

    /// Whether a member keeps its id if it fails, because a Raft group knows it by that id. It is
    /// then [marked](ClusterState::has_failed).
    pub fn stays_when_down(&self, node: NodeId) -> bool {
        let is_in_region = || self.regions.values().any(|region| region.has_member(node));
        self.raft_members.contains_key(&node)
            || (self.keeps_ties() && is_in_region() && !self.is_lost_voter(node))
    }

    /// The last ids of the hosts that are down, and still have their sessions and bound entries.
    /// Each has the index of the event since which it is down. Empty in a slice.
    pub fn down_hosts(&self) -> &OrdMap<NodeId, Index> {
        &self.ties.down
    }

    /// Whether something lasts that was tied to a member at the index `since`. Only for a complete
    /// state that has reached this index.
    pub fn holds_tie(&self, node: NodeId, since: Index) -> bool {
        let name = self
            .member(node)
            .map(|member| &member.name)
            .or_else(|| self.ties.names.get(&node));
        name.is_some_and(|name| {
            self.holds_ties_of(name)
                && self
                    .ties
                    .hosts
                    .get(name)
                    .is_none_or(|host| host.released <= since)
        })
    }

    /// The host of a tie to a member, under its last id. Only for a complete state.
    pub fn tied_host(&self, node: NodeId) -> Option<&MemberInfo> {
        self.member(node)
            .or_else(|| self.host_by_name(self.ties.names.get(&node)?))
            .map(|host| &**host)
    }

    /// Like [`ClusterState::holds_ties_of`], for what the site of the host uses. That lasts for as
    /// long as the host is only partitioned.
    pub fn holds_local_ties_of(&self, name: &NodeName) -> bool {
        self.holds_ties_of(name)
            || self
                .member_by_name(name)
                .is_some_and(|member| self.may_run_in_its_site(member.node))
    }

    /// Whether a host runs, or has not been down for long. Only for a complete state.
    pub fn holds_ties_of(&self, name: &NodeName) -> bool {
        match self.member_by_name(name) {
            Some(member) => {
                !self.has_failed(member.node) || self.ties.down.contains_key(&member.node)
            }
            None => self.ties.hosts.contains_key(name),
        }
    }

    /// The last reboot that a host has reported. Only for a complete state.
    pub fn last_reboot(&self, name: &NodeName) -> Option<Reboot> {
        self.ties.hosts.get(name)?.last_reboot
    }

    /// Whether the ties of any host may have ended since an earlier state.
    pub fn may_have_ended_ties(&self, earlier: &ClusterState) -> bool {
        !self.members.ptr_eq(&earlier.members)
            || self.ties != earlier.ties
            || !self.failed().eq(earlier.failed())
    }

    /// Follows an event. Call this before the event changes the members.
    pub(super) fn update_ties(&mut self, event: &Event) {
        if !self.is_full() || !self.keeps_ties() {
            return;
        }
        let index = self.position.index.next();
        if let Some(member) = event.ended().and_then(|node| self.members.get(&node)) {
            let has_left = matches!(
                event,
                Event::Left {
                    reason: LeaveReason::Requested | LeaveReason::Evicted,
                    ..
                }
            );
            let is_renamed =
                matches!(event, Event::Joined { member: new, .. } if new.name != member.name);
            if has_left || is_renamed || !self.holds_local_ties_of(&member.name) {
                self.ties.forget(&member.name);
                self.ties.down.remove(&member.node);
            } else {
                self.ties.keep(member);
                self.ties.down.entry(member.node).or_insert(index);
            }
        }
        match event {
            Event::Joined { member, .. } => self.ties.on_joined(member),
            Event::AbsentHostEvicted { name, .. } if self.member_by_name(name).is_none() => {
                self.ties.forget(name)
            }
            Event::RestartOverdue { node }
                if self.stays_when_down(*node) || self.is_cut_off(*node) =>
            {
                self.ties.down.insert(*node, index);
            }
            Event::Restarted { node } | Event::Restarting { node, .. } => {
                self.ties.down.remove(node);
            }
            _ => {}
        }
    }

    /// Applies a detail of the feature `timing`, in place of its event. `None`: it contradicts the
    /// state.
    pub(super) fn apply_timing_detail(
        &mut self,
        event: &Event,
        detail: &EventDetail,
    ) -> Option<()> {
        // Without the feature, the encoded state would lose the detail.
        if !self.keeps_ties() {
            return None;
        }
        let index = self.position.index.next();
        match (event, detail) {
            (Event::FeatureEnabled { .. }, EventDetail::TimingChanged(timing)) => {
                timing.check().ok()?;
                self.timing = Some(*timing);
            }
            (_, EventDetail::TiesReleased | EventDetail::Rebooted(_)) if !self.is_full() => {}
            (Event::RestartOverdue { node }, EventDetail::TiesReleased) => {
                self.ties.down.remove(node)?;
                if let Some(member) = self.members.get(node) {
                    self.ties.release(member, index);
                } else if let Some(name) = self.ties.names.get(node).cloned() {
                    self.ties.forget(&name);
                }
            }
            (Event::Restarted { node }, EventDetail::Rebooted(reboot)) => {
                let member = self.members.get(node)?;
                self.ties.release(member, index);
                self.ties.entry(member).last_reboot = Some(*reboot);
            }
            _ => return None,
        }
        Some(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_of_host_ties_is_as_released() {
        crate::testing::Format::new("host-ties", 1_u8)
            .with::<HostTies>("HostTies")
            .with::<Timing>("Timing")
            .assert_unchanged();
    }
}
