//! Handles events of the event log: updates the subsystems, notifies the roles and the driver, and
//! reacts if an event is about this node.

use std::sync::Arc;

use crate::ids::{NodeId, Position};
use crate::machine::{Effect, HaltReason, Machine, Phase, cluster_context, cluster_state_cache};
use crate::role::RoleEvent;
use crate::wire::event::{Event, LeaveReason, LogEvent};

impl Machine {
    pub(crate) fn on_event_applied(&mut self, position: Position, logged: LogEvent, event: Event) {
        let own = self.node();
        if let Some(log) = &self.event_log {
            cluster_state_cache::save_event(position, &logged, log.cluster_state(), &mut self.out);
            if position == log.position() {
                cluster_state_cache::save_checkpoint(log, &mut self.out);
            }
        }
        // The departures of a fleet would displace the revocations that an operator must repeat
        // after a recovery.
        let is_departure = matches!(event, Event::Left { .. } | Event::AbsentHostEvicted { .. })
            && logged.is_ephemeral_departure();
        if !is_departure {
            self.operator_changes.observe(
                position.index,
                &event,
                self.views.current().map(|view| &view.cluster_state),
                self.event_log.as_ref().map(|log| log.cluster_state()),
                self.control.as_deref(),
                &mut self.out,
            );
        }
        self.dispatch_event(own, &event);
        if let Some(log) = &self.event_log {
            self.membership
                .set_voters(log.cluster_state().voters().collect());
            self.membership
                .connect_from_behind_nat(log.cluster_state(), &mut context!(self));
            self.sites.handle_event(
                position.index,
                &event,
                is_departure,
                log.cluster_state(),
                own,
            );
            self.configs.handle_event(
                &event,
                &cluster_context(log, &self.membership),
                &mut context!(self),
            );
        }
        self.update_raft_members();
        self.views.changed.position = true;
        self.notify_roles(RoleEvent::Event(
            logged.change_of_view().as_ref().unwrap_or(&event),
        ));
        let event = Arc::new(event);
        self.effects.push(Effect::Applied {
            position,
            logged,
            event: Arc::clone(&event),
        });
        self.on_own_membership_event(own, &event);
        self.admission_gate().answer_granted_joins();
        if let Event::Joined { member, .. } = &*event {
            for early in self.early_frames.take(&member.key, self.now.time) {
                if let Err(reason) = self.handle_frame(early.peer, early.source, early.frame) {
                    context!(self).report_dropped(early.peer, reason);
                }
            }
        }
    }

    /// Notes what an event changes in the view, and tells the subsystems that handle only its kind.
    fn dispatch_event(&mut self, own: NodeId, event: &Event) {
        match event {
            Event::Joined {
                member,
                supersedes,
                listed,
                ..
            } => {
                if let Some(old) = supersedes {
                    self.failure_detection().on_member_left(*old);
                }
                self.views
                    .changed
                    .members
                    .extend(listed.iter().map(|member| member.node));
                self.admission.on_joined(&member.key, member.node);
                self.failure_detection().record_site_contact(member.node);
                self.views.changed.members.insert(member.node);
                // Look the neighborhood up, because a later event that is already applied may have
                // split it.
                let is_neighbor = self.event_log.as_ref().is_some_and(|log| {
                    let neighborhood = log.cluster_state().neighborhood_of(own);
                    neighborhood.is_some_and(|(_, neighborhood)| {
                        neighborhood.members.contains(&member.node)
                    })
                });
                if member.node != own && is_neighbor {
                    self.failure_detection().update_neighborhood();
                }
            }
            Event::Left { node, listed, .. } => {
                self.failure_detection().on_member_left(*node);
                self.views
                    .changed
                    .members
                    .extend(listed.iter().map(|member| member.node));
            }
            Event::Split { from, into, moved } => self
                .failure_detection()
                .on_neighborhoods_changed([*from, *into], moved.iter().copied()),
            Event::Merged {
                from,
                into,
                members,
            } => {
                self.failure_detection().on_neighborhoods_changed(
                    [*from, *into],
                    members.iter().map(|member| member.node),
                );
            }
            Event::VotingStatusChanged { member, status: _ } => {
                self.views.changed.members.insert(member.node);
                self.problems.repeat_report();
            }
            Event::MemberUpdated { member, listed } => {
                self.views
                    .changed
                    .members
                    .extend([member].into_iter().chain(listed).map(|member| member.node));
                self.failure_detection().record_site_contact(member.node);
                self.failure_detection().on_reach_changed(member.node);
                // With its site, the members that this node knows may have changed, and which of
                // them are near.
                if member.node == own
                    && self
                        .views
                        .current()
                        .is_some_and(|view| view.site() != member.site())
                {
                    self.views.changed.everything = true;
                }
            }
            Event::AddressesChanged { node, .. } => {
                self.views.changed.members.insert(*node);
                self.failure_detection().on_reach_changed(*node);
            }
            Event::Restarted { node } | Event::RestartOverdue { node } => {
                self.views.changed.members.insert(*node);
                self.views.changed.configs.insert(*node);
                if matches!(event, Event::Restarted { .. }) {
                    self.failure_detection().record_site_contact(*node);
                }
            }
            Event::Restarting { node, .. }
            | Event::DrainChanged { node, .. }
            | Event::GrantsChanged { node, .. } => {
                self.views.changed.members.insert(*node);
            }
            Event::EpochAdvanced { number, .. } => {
                if let Some(identity) = &mut self.identity {
                    identity.epoch.number = *number;
                }
            }
            Event::RecoveryKeyReplaced { .. } => {
                // A later event that is already applied may have replaced the key again.
                let state = self.event_log.as_ref().map(|log| log.cluster_state());
                let key = state.and_then(|state| state.recovery_key());
                self.identity_file().store_recovery_key(key);
            }
            Event::RegionChanged {
                group,
                region,
                members,
            } => {
                self.views
                    .changed
                    .members
                    .extend(members.iter().map(|member| member.node));
                self.copies.on_region_changed(*group, region);
            }
            Event::RegionDeleted {
                group,
                name,
                members,
            } => {
                self.views.changed.members.extend(members.iter().copied());
                self.copies.on_region_deleted(*group, name);
            }
            Event::RecoveryAcknowledged => self.identity_file().end_recovery_notice(),
            Event::CredentialsChanged(_)
            | Event::GrantsSwitched { .. }
            | Event::FeatureEnabled { .. }
            | Event::CaChanged(_)
            | Event::AbsentHostEvicted { .. }
            | Event::AdmissionChanged(_) => {}
        }
    }

    /// Reacts to an event about this node itself.
    fn on_own_membership_event(&mut self, own: NodeId, event: &Event) {
        match event {
            Event::VotingStatusChanged { member, status } if member.node == own => {
                self.on_own_voting_status(*status)
            }
            // If the membership ended on request before this start, someone started the node again.
            // It joins again; the control plane may refuse that.
            Event::Left {
                node,
                reason: LeaveReason::Requested | LeaveReason::Evicted,
                ..
            } if *node == own && self.admission.is_membership_confirmed() => {
                self.halt_as_left();
            }
            Event::Left { node, .. } if *node == own => self.rejoin(),
            // Another process with the same key and name has joined, so this node runs from a copy
            // of the same data.
            Event::Joined {
                supersedes: Some(old),
                ..
            } if *old == own && self.phase == Phase::Member => {
                self.halt(HaltReason::DuplicateIdentity { node: own });
            }
            // A new subscriber or host of a region needs to know all members.
            Event::MemberUpdated { member, .. } if member.node == own => {
                let state = self.event_log.as_ref().map(|log| log.cluster_state());
                if state.is_some_and(|state| !state.is_sufficient_for(own)) {
                    self.start_resync();
                }
            }
            Event::RegionChanged { group, region, .. }
                if group.is_state_machine() && region.has_member(own) =>
            {
                let state = self.event_log.as_ref().map(|log| log.cluster_state());
                if state.is_some_and(|state| !state.is_sufficient_for(own)) {
                    self.start_resync();
                }
            }
            // If a process on a copy of the data directory changed the addresses, it has probably
            // published a config too.
            Event::AddressesChanged { node, .. } if *node == own && self.phase == Phase::Member => {
                if let Some(log) = &self.event_log {
                    self.configs.request_own_version(
                        &cluster_context(log, &self.membership),
                        &mut context!(self),
                    );
                }
            }
            Event::FeatureEnabled { .. } => {
                self.halt_if_features_missing();
            }
            _ => {}
        }
    }
}
