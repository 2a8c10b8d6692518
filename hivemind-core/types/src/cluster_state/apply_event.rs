//! Applies events to the cluster state, in every scope.

use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::OrdSet;
use thiserror::Error;

use super::{ClusterState, MAX_LISTED_MEMBERS, MemberList, Neighborhood, Scope};
use crate::ids::{GroupId, Index, NeighborhoodId, NodeId};
use crate::time::Timestamp;
use crate::wire::event::{Event, EventDetail, LogEvent, VotingStatus};
use crate::wire::feature::{FeatureName, MAX_FEATURES};
use crate::wire::member_info::MemberInfo;
use crate::wire::region::{RegionInfo, RegionName};

/// Why an event cannot be applied. The log is damaged, or its sender is at fault. The state stays
/// unchanged.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum ApplyEventError {
    /// The event does not have the next index.
    #[error("expected event {expected}, found event {found}")]
    Gap {
        /// The index after the state's position.
        expected: Index,
        /// The index of the event.
        found: Index,
    },
    /// The event contradicts the state, for example because it names an unknown member.
    #[error("event {index} contradicts the cluster state")]
    Contradiction {
        /// The index of the event.
        index: Index,
    },
    /// The payload is not an event of this version, so a newer one has written it.
    #[error("event {index} is unknown to this version")]
    Unknown {
        /// The index of the event.
        index: Index,
    },
}

impl ClusterState {
    /// Applies the next event and returns it.
    ///
    /// # Errors
    /// [`ApplyEventError`] if the event does not fit. The state stays unchanged.
    pub fn apply(&mut self, logged: &LogEvent) -> Result<Event, ApplyEventError> {
        let expected = self.position.index.next();
        if logged.index != expected {
            return Err(ApplyEventError::Gap {
                expected,
                found: logged.index,
            });
        }
        let (event, detail) = logged
            .event_and_detail()
            .map_err(|_| ApplyEventError::Unknown {
                index: logged.index,
            })?;
        let mut next = self.clone();
        next.apply_to_state(&event, detail, logged.time()).ok_or(
            ApplyEventError::Contradiction {
                index: logged.index,
            },
        )?;
        next.position.chain = logged.chain_after(&self.position.chain);
        next.position.index = logged.index;
        *self = next;
        Ok(event)
    }

    /// [`Event`] is frozen, so a newer kind of change travels as the detail of an older event. Such
    /// a detail is applied instead of its event. `None`: the change contradicts the state.
    fn apply_to_state(
        &mut self,
        event: &Event,
        detail: Option<EventDetail>,
        time: Timestamp,
    ) -> Option<()> {
        if let (Event::RestartOverdue { node }, Some(EventDetail::CutOff)) = (event, &detail) {
            return self.member_cut_off(*node, event, time);
        }
        if let (
            Event::FeatureEnabled { .. },
            Some(EventDetail::LeaderSiteChanged { region, site }),
        ) = (event, &detail)
        {
            return self.leader_site_changed(region, site.as_ref());
        }
        // Without the feature, the encoded state would lose these details.
        match (event, &detail) {
            (
                Event::MemberUpdated { member, .. },
                Some(EventDetail::StateMachinesDeclared(names)),
            ) if self.has_rules_of_0_1_3() => {
                return self.state_machines_declared(member.node, names);
            }
            (
                Event::MemberUpdated { member, .. },
                Some(EventDetail::DatacenterDeclared(datacenter)),
            ) if self.has_rules_of_0_1_3() => {
                self.datacenter_declared(member.key, datacenter);
                return Some(());
            }
            (Event::FeatureEnabled { .. }, Some(EventDetail::TimeAwayChanged { site, time }))
                if self.has_rules_of_0_1_3() =>
            {
                self.time_away_changed(site, *time);
                return Some(());
            }
            (Event::RestartOverdue { node }, Some(EventDetail::Dormant { .. }))
                if self.has_rules_of_0_1_3() =>
            {
                return self.member_failed_in_site(*node, event, time);
            }
            (
                Event::RegionChanged {
                    group,
                    region,
                    members,
                },
                Some(EventDetail::StateMachineAdopted),
            ) if self.has_rules_of_0_1_3() => {
                self.begin_to_follow(*group, region);
                return self.region_changed(*group, region, members);
            }
            _ => {}
        }
        if let Some(detail) = &detail
            && !matches!(event, Event::CredentialsChanged(_))
            && !matches!(
                detail,
                EventDetail::EphemeralHostGone | EventDetail::Returned { .. }
            )
        {
            return self.apply_timing_detail(event, detail);
        }
        self.apply_plain_event(event, detail, time)
    }

    /// Applies an event whose detail, if any, does not replace its meaning.
    fn apply_plain_event(
        &mut self,
        event: &Event,
        detail: Option<EventDetail>,
        time: Timestamp,
    ) -> Option<()> {
        // A voter that was partitioned before its failure was known has been down since then.
        if !matches!(event, Event::RestartOverdue { node } if self.is_cut_off(*node)) {
            self.update_ties(event);
            self.update_absent_hosts(event, time);
        }
        match event {
            Event::Joined {
                member,
                neighborhood,
                supersedes,
                listed,
            } => self.member_joined(member, *neighborhood, *supersedes, listed),
            Event::Left {
                node,
                reason: _,
                listed,
            } => self.member_left(*node, listed),
            Event::Split { from, into, moved } => self.neighborhood_split(*from, *into, moved),
            Event::Merged {
                from,
                into,
                members,
            } => self.neighborhoods_merged(*from, *into, members),
            Event::VotingStatusChanged { member, status } => {
                self.voting_status_changed(member, *status)
            }
            Event::Restarting { node, until } => {
                self.restarting.insert(*node, *until);
                self.is_member(*node).then_some(())
            }
            Event::RestartOverdue { node } if self.stays_when_down(*node) => {
                self.restarting.insert(*node, super::FAILED);
                Some(())
            }
            Event::Restarted { node } | Event::RestartOverdue { node } => {
                self.restarting.remove(node).map(|_| ())
            }
            Event::AddressesChanged {
                node,
                seq,
                addresses,
            } => self.change_member(*node, |member| {
                member.addresses = addresses.clone();
                member.address_seq = *seq;
            }),
            Event::EpochAdvanced { number, floor } => self.epoch_advanced(*number, *floor),
            // Without the feature, the encoded state would lose the detail.
            Event::CredentialsChanged(_) if detail.is_some() && !self.keeps_credential_terms() => {
                None
            }
            Event::CredentialsChanged(change) => self.credentials.apply(change, detail),
            Event::FeatureEnabled { feature } => self.feature_enabled(feature),
            Event::MemberUpdated { member, listed } => self.member_updated(member, listed),
            Event::DrainChanged {
                node,
                is_drained,
                reason,
            } => self.change_member(*node, |member| {
                member.is_drained = *is_drained;
                member.drain_reason.clone_from(reason);
            }),
            Event::GrantsChanged { node, grants } => {
                self.change_member(*node, |member| member.grants = grants.clone())
            }
            Event::GrantsSwitched { are_on } => {
                self.are_grants_on = *are_on;
                Some(())
            }
            Event::CaChanged(change) => self.ca_changed(change),
            Event::RecoveryKeyReplaced { key } => {
                self.recovery_key = Some(*key);
                Some(())
            }
            Event::AbsentHostEvicted { .. }
            | Event::AdmissionChanged(_)
            | Event::RecoveryAcknowledged => Some(()),
            Event::RegionChanged {
                group,
                region,
                members,
            } => self.region_changed(*group, region, members),
            Event::RegionDeleted {
                group,
                name,
                members: _,
            } => self.region_deleted(*group, name),
        }
    }

    fn epoch_advanced(&mut self, number: u32, floor: Index) -> Option<()> {
        let rises = number > self.position.epoch.number
            && floor > self.floor
            && floor <= self.position.index.next();
        self.position.epoch.number = number;
        self.floor = floor;
        rises.then_some(())
    }

    fn region_deleted(&mut self, group: GroupId, name: &RegionName) -> Option<()> {
        let region = self.regions.remove(&group)?;
        self.remember_deleted_region(name);
        self.leader_sites.by_region.remove(&region.name);
        self.state_machines.following.remove(&region.name);
        for node in region.members() {
            self.remove_if_out_of_scope(node);
        }
        Some(())
    }

    fn member_cut_off(&mut self, node: NodeId, event: &Event, time: Timestamp) -> Option<()> {
        self.restarting.insert(node, super::CUT_OFF);
        self.update_ties(event);
        self.update_absent_hosts(event, time);
        self.is_member(node).then_some(())
    }

    fn member_failed_in_site(
        &mut self,
        node: NodeId,
        event: &Event,
        time: Timestamp,
    ) -> Option<()> {
        // A member that was partitioned has been down since then.
        if !self.is_cut_off(node) {
            self.member_cut_off(node, event, time)?;
        }
        self.restarting.insert(node, super::FAILED);
        Some(())
    }

    fn member_joined(
        &mut self,
        member: &MemberInfo,
        neighborhood: NeighborhoodId,
        supersedes: Option<NodeId>,
        listed: &[MemberInfo],
    ) -> Option<()> {
        if let Some(old) = supersedes {
            self.member_left(old, listed)?;
        }
        let taken = self.names.contains_key(&member.name) || self.keys.contains_key(&member.key);
        if taken
            || self.lacking(&member.features).next().is_some()
            || !self.member_ids.insert(member.node)
        {
            return None;
        }
        if let Some(neighborhood) = self.neighborhoods.get_mut(&neighborhood) {
            neighborhood.members.insert(member.node);
        } else if self.is_full() {
            return None;
        }
        self.set_home([&member.node], neighborhood);
        self.add_to_lists(member);
        if self.is_in_scope(member.node) || self.is_local_subscriber(member) {
            self.insert_member(member.clone())
        } else {
            Some(())
        }
    }

    fn member_left(&mut self, node: NodeId, listed: &[MemberInfo]) -> Option<()> {
        if !self.member_ids.remove(node) {
            return None;
        }
        self.raft_members.remove(&node);
        self.forget_ca_key(node);
        self.restarting.remove(&node);
        self.leave_regions(node);
        self.state_machines.installed.remove(&node);
        self.remove_from_lists(node, |_| true);
        if let Some((neighborhood, _)) = self.neighborhood_of(node)
            && let Some(home) = self.neighborhoods.get_mut(&neighborhood)
        {
            home.members.remove(&node);
            self.homes.remove(&node);
        }
        self.remove_member(node);
        self.add_replacements(listed)
    }

    /// Adds the members that replace another one in the lists of members.
    fn add_replacements(&mut self, listed: &[MemberInfo]) -> Option<()> {
        for replacement in listed {
            if !self.is_member(replacement.node) {
                return None;
            }
            self.add_to_lists(replacement);
            self.insert_member(replacement.clone())?;
        }
        Some(())
    }

    fn member_updated(&mut self, member: &MemberInfo, listed: &[MemberInfo]) -> Option<()> {
        let is_possible = self.lacking(&member.features).next().is_none()
            && member.features.len() <= MAX_FEATURES;
        if !(is_possible && self.is_member(member.node)) {
            return None;
        }
        let lists: BTreeSet<MemberList> = MemberList::of(member).collect();
        self.remove_from_lists(member.node, |list| !lists.contains(list));
        self.add_to_lists(member);
        self.add_replacements(listed)?;
        if self.is_in_scope(member.node) || self.is_local_subscriber(member) {
            self.insert_member(member.clone())?;
        }
        // If the member has changed its site, `listed` has the subscribers of the new one. Only the
        // slices of that site keep them.
        if !self.is_full() {
            for node in self.members.clone().keys() {
                self.remove_if_out_of_scope(*node);
            }
        }
        Some(())
    }

    fn neighborhood_split(
        &mut self,
        from: NeighborhoodId,
        into: NeighborhoodId,
        moved: &[NodeId],
    ) -> Option<()> {
        self.neighborhood_count = self.neighborhood_count.checked_add(1)?;
        let created = self.position.index.next();
        if self.neighborhoods.contains_key(&into) {
            return None;
        }
        if moved.is_empty() && self.keeps_sites() {
            if self.is_full() {
                self.neighborhoods.insert(
                    into,
                    Neighborhood {
                        created,
                        members: OrdSet::new(),
                    },
                );
            }
            return Some(());
        }
        let Some(old) = self.neighborhoods.remove(&from) else {
            return (!self.is_full()).then_some(());
        };
        let moved: OrdSet<NodeId> = moved.iter().copied().collect();
        if moved.is_empty()
            || moved.len() >= old.members.len()
            || !moved.iter().all(|node| old.members.contains(node))
        {
            return None;
        }
        let stayed = old.members.clone().relative_complement(moved.clone());
        self.set_home(&moved, into);
        let halves = [(from, stayed), (into, moved)];
        for (number, members) in halves {
            if self.is_neighborhood_in_scope(&members) {
                self.neighborhoods
                    .insert(number, Neighborhood { created, members });
            }
        }
        for &node in old.members.iter() {
            self.remove_if_out_of_scope(node);
        }
        Some(())
    }

    fn neighborhoods_merged(
        &mut self,
        from: NeighborhoodId,
        into: NeighborhoodId,
        members: &[MemberInfo],
    ) -> Option<()> {
        self.neighborhood_count = self.neighborhood_count.checked_sub(1)?;
        let gone = self.neighborhoods.remove(&from);
        let grown = self.neighborhoods.remove(&into);
        let known = usize::from(gone.is_some()) + usize::from(grown.is_some());
        match (self.is_full(), known) {
            (true, 2) | (false, 1) => {}
            (false, 0) => return Some(()),
            (true | false, _) => return None,
        }
        let all: OrdSet<NodeId> = members.iter().map(|member| member.node).collect();
        let before = gone
            .into_iter()
            .chain(grown)
            .flat_map(|neighborhood| neighborhood.members)
            .all(|node| all.contains(&node));
        if !before || !all.iter().all(|&node| self.is_member(node)) {
            return None;
        }
        self.set_home(&all, into);
        self.neighborhoods.insert(
            into,
            Neighborhood {
                created: self.position.index.next(),
                members: all,
            },
        );
        members
            .iter()
            .try_for_each(|member| self.insert_member(member.clone()))
    }

    fn voting_status_changed(&mut self, member: &MemberInfo, status: VotingStatus) -> Option<()> {
        if !self.is_member(member.node) {
            return None;
        }
        match status {
            VotingStatus::None => {
                self.raft_members.remove(&member.node);
                self.forget_ca_key(member.node);
                self.remove_if_out_of_scope(member.node);
            }
            VotingStatus::Learner | VotingStatus::Voter => {
                self.raft_members.insert(member.node, status);
                self.insert_member(member.clone())?;
                self.activate_next_ca();
            }
        }
        Some(())
    }

    fn region_changed(
        &mut self,
        group: GroupId,
        region: &RegionInfo,
        members: &[MemberInfo],
    ) -> Option<()> {
        members
            .iter()
            .try_for_each(|member| self.insert_member(member.clone()))?;
        let former = self.regions.remove(
            &region
                .recovered_from
                .filter(|former| self.regions.contains_key(former))
                .unwrap_or(group),
        );
        // A recovered cluster takes over groups of earlier generations.
        let is_adopted =
            group.generation() < self.epoch().generation && self.keeps_region_history();
        let is_new = group > self.last_region || is_adopted;
        let is_unique = self.region(&region.name).is_none() && self.has_room_for(group);
        let are_known = region
            .members()
            .all(|node| self.members.contains_key(&node) && self.is_member(node));
        if !region.is_valid() || !is_unique || !are_known || (!is_new && former.is_none()) {
            return None;
        }
        self.last_region = self.last_region.max(group);
        self.regions.insert(group, region.clone());
        former
            .iter()
            .flat_map(RegionInfo::members)
            .chain(members.iter().map(|member| member.node))
            .for_each(|node| {
                self.remove_if_out_of_scope(node);
            });
        Some(())
    }

    /// A member left the cluster, so it is not a voter of any region either.
    fn leave_regions(&mut self, node: NodeId) {
        let groups: Vec<GroupId> = self
            .regions
            .iter()
            .filter(|(_, region)| region.has_member(node))
            .map(|(&group, _)| group)
            .collect();
        for group in groups {
            if let Some(region) = self.regions.get_mut(&group) {
                region.voters.remove(&node);
                region.leaving.remove(&node);
            }
        }
    }

    fn feature_enabled(&mut self, feature: &FeatureName) -> Option<()> {
        let supported = self
            .members
            .values()
            .all(|member| member.features.contains(feature));
        let kept_history = self.keeps_region_history();
        let is_new =
            self.features.len() < MAX_FEATURES && self.features.insert(feature.clone()).is_none();
        if !kept_history && self.keeps_region_history() {
            self.begin_to_remember_deletions();
        }
        (supported && is_new).then_some(())
    }

    /// Changes the details of a member, if it is in scope.
    fn change_member(&mut self, node: NodeId, change: impl FnOnce(&mut MemberInfo)) -> Option<()> {
        let Some(member) = self.members.get_mut(&node) else {
            return self.is_member(node).then_some(());
        };
        change(Arc::make_mut(member));
        Some(())
    }

    fn set_home<'a>(&mut self, nodes: impl IntoIterator<Item = &'a NodeId>, home: NeighborhoodId) {
        if self.is_full() {
            self.homes
                .extend(nodes.into_iter().map(|node| (*node, home)));
        }
    }

    fn is_neighborhood_in_scope(&self, members: &OrdSet<NodeId>) -> bool {
        match self.scope {
            Scope::All => true,
            Scope::Slice(of) => members.contains(&of),
        }
    }

    /// Adds a member to those of its lists that are not full.
    pub(super) fn add_to_lists(&mut self, member: &MemberInfo) {
        for list in MemberList::of(member) {
            let has_list = self.listed.contains_key(&list) || self.has_capacity_for_list(&list);
            if has_list
                && self
                    .listed
                    .get(&list)
                    .is_none_or(|listed| listed.len() < MAX_LISTED_MEMBERS)
            {
                self.listed.entry(list).or_default().insert(member.node);
            }
        }
    }

    /// Removes a member from those of its lists for which `is_left` is true.
    fn remove_from_lists(&mut self, node: NodeId, is_left: impl Fn(&MemberList) -> bool) {
        let lists = self
            .listed
            .iter()
            .filter(|(list, listed)| listed.contains(&node) && is_left(list));
        let lists: Vec<MemberList> = lists.map(|(list, _)| list.clone()).collect();
        for list in lists {
            if let Some(listed) = self.listed.get_mut(&list) {
                listed.remove(&node);
                if listed.is_empty() {
                    self.listed.remove(&list);
                }
            }
        }
    }

    /// Stores the details of a member. Returns `None` if its name or key belongs to another member,
    /// or differs from the known one.
    pub fn insert_member(&mut self, member: MemberInfo) -> Option<()> {
        let fits = match self.members.get(&member.node) {
            Some(known) => known.name == member.name && known.key == member.key,
            None => !self.names.contains_key(&member.name) && !self.keys.contains_key(&member.key),
        };
        if !fits {
            return None;
        }
        self.names.insert(member.name.clone(), member.node);
        self.keys.insert(member.key, member.node);
        if member.voter_eligible {
            self.eligible.insert(member.node)
        } else {
            self.eligible.remove(&member.node)
        };
        self.members.insert(member.node, Arc::new(member));
        Some(())
    }

    fn remove_member(&mut self, node: NodeId) {
        if let Some(member) = self.members.remove(&node) {
            self.names.remove(&member.name);
            self.keys.remove(&member.key);
            self.eligible.remove(&node);
        }
    }

    pub(super) fn remove_if_out_of_scope(&mut self, node: NodeId) {
        if !self.is_in_scope(node) {
            self.remove_member(node);
        }
    }
}
