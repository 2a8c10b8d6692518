//! Changes of a node's own membership: it joins, becomes a learner or voter, leaves, or joins
//! again.

use std::time::Duration;

use hivemind_membership::admission::Output as AdmissionOutput;
use hivemind_membership::context::Report;
use hivemind_membership::context::links::{ship_keepalive_interval, voters_for_ship};
use hivemind_membership::control::ControlPlane;
use hivemind_membership::events::EventLog;
use hivemind_membership::protocol::frame::Header;
use hivemind_membership::protocol::message::ClusterSnapshot;
use hivemind_membership::storage::Identity;

use crate::cluster_state::ClusterState;
use crate::copies::RegionCopies;
use crate::ids::{GroupId, NodeId, PublicKey};
use crate::machine::effect_queue::AfterWrite;
use crate::machine::requests::control_plane::ProposalOrigin;
use crate::machine::{HaltReason, Machine, Phase, cluster_context, cluster_state_cache};
use crate::node_message::NodeMessage;
use crate::regions::GLOBAL;
use crate::role::RoleEvent;
use crate::view::ViewChanges;
use crate::wire::command::{Outcome, Refusal};
use crate::wire::event::VotingStatus;
use crate::wire::feature::MAX_LACKING;

impl Machine {
    /// Handles the response to a request to join, to resume or to resync.
    pub(crate) fn handle_admission_answer(
        &mut self,
        peer: PublicKey,
        header: &Header,
        answer: NodeMessage,
    ) {
        let output = self.admission.handle_answer(
            peer,
            header,
            answer,
            &own_membership!(self),
            &mut context!(self),
        );
        match output {
            None => {}
            Some(AdmissionOutput::StoreGrant { node, snapshot }) => {
                let name = self.profile.name.clone();
                let boot = self.boot;
                let reserved_seq = self.configs.reserved_seq();
                self.identity_file()
                    .store_grant(node, snapshot, name, boot, reserved_seq)
            }
            Some(AdmissionOutput::Resume) => {
                self.condition_monitor.catches_up_to = Some(header.index);
                self.condition_updater().check_caught_up(header.index);
                self.become_member();
            }
            Some(AdmissionOutput::Resync) => self.start_resync(),
            Some(AdmissionOutput::Install(snapshot)) => {
                if self.ship_router().can_skip_to(&snapshot.cluster_state) {
                    self.skip_to(*snapshot);
                } else {
                    self.install_snapshot(*snapshot);
                    self.become_member();
                }
            }
            Some(AdmissionOutput::Left) => self.halt_as_left(),
            Some(AdmissionOutput::Rejoin) => self.rejoin(),
            Some(AdmissionOutput::Refused(refusal)) => self.halt(HaltReason::Refused(refusal)),
            Some(AdmissionOutput::DuplicateId { node }) => {
                self.halt(HaltReason::DuplicateIdentity { node })
            }
        }
    }

    /// The grant of a join is durable. The node is a member under its new id.
    pub(crate) fn complete_join(&mut self, snapshot: ClusterSnapshot) {
        self.copies.forget_region_replicas();
        // A new generation began during the write. The node is already asking whether that one
        // knows its id.
        if !own_membership!(self).follows(&snapshot.cluster_state) {
            return;
        }
        self.admission.confirm_membership();
        // From now on `node()` returns the granted id.
        self.phase = Phase::Resuming;
        self.install_snapshot(snapshot);
        if let Some(log) = &self.event_log {
            self.configs.handle_new_cluster_state(
                &cluster_context(log, &self.membership),
                &mut context!(self),
            );
        }
        self.become_member();
    }

    fn install_snapshot(&mut self, snapshot: ClusterSnapshot) {
        self.membership.reset();
        self.replace_cluster_state(snapshot.cluster_state);
        if let Some(log) = &mut self.event_log {
            log.add_checkpoint(snapshot.checkpoint);
            cluster_state_cache::save_checkpoint(log, &mut self.out);
        }
    }

    pub(crate) fn replace_cluster_state(&mut self, cluster_state: ClusterState) {
        let settings = &self.settings.events;
        let limit = if cluster_state.is_voter(self.node()) {
            settings.voter_tail_bytes
        } else {
            settings.tail_bytes
        };
        match &mut self.event_log {
            Some(log) => {
                cluster_state_cache::remove_events(log.cluster_state(), &mut self.out);
                self.configs.keep_configs_of_rejoined(
                    log.cluster_state(),
                    &cluster_state,
                    &mut context!(self),
                );
                log.replace(cluster_state, &context!(self));
            }
            None => self.event_log = Some(EventLog::new(cluster_state, limit)),
        }
        self.update_raft_members();
        let state = self.event_log.as_ref().map(EventLog::cluster_state);
        let key = state.and_then(ClusterState::recovery_key);
        self.identity_file().store_recovery_key(key);
        self.sites.repeat_use();
        let Some(log) = &self.event_log else { return };
        self.views.changed.merge(ViewChanges::everything());
        cluster_state_cache::save_cluster_state(log.cluster_state(), &mut self.out);
    }

    /// Tells all Raft groups of this node which members are voters and learners, and the
    /// permissions of all requests. Adopts the times of the cluster.
    pub(crate) fn update_raft_members(&mut self) {
        let Some(log) = &self.event_log else { return };
        // A recovery can roll back to a state without times.
        self.settings
            .membership
            .clone_from(&self.own_settings.membership);
        self.settings.control.replace_after = self.own_settings.control.replace_after;
        // A ship gets the leader heartbeat only with its keepalives.
        let is_aboard = log.cluster_state().is_aboard(self.node());
        let delay = if is_aboard {
            ship_keepalive_interval(&self.settings)
        } else {
            Duration::ZERO
        };
        self.settings.control.degraded_after = self.own_settings.control.degraded_after + delay;
        if let Some(timing) = log.cluster_state().timing() {
            timing.apply_to(&mut self.settings);
        }
        if let Some(control) = &mut self.control {
            control.handle_view(log.cluster_state());
        }
        self.groups.set_cluster_state(log.cluster_state());
        self.with_copies(RegionCopies::update_regions);
    }

    /// The node is a member, as confirmed by its own Raft log or by another member.
    pub(crate) fn become_member(&mut self) {
        if self.halt_if_features_missing() {
            return;
        }
        if self.phase == Phase::Resyncing
            && let Some(log) = &mut self.event_log
        {
            log.forget_timers();
        }
        self.enter_phase(Phase::Member);
        self.admission.finish_request();
        self.identity_file().forget_recovered_voter();
        let round = self.condition_monitor.start_membership(self.now.time);
        self.membership.reset();
        self.failure_detection().update_neighborhood();
        let Some(log) = &self.event_log else { return };
        if self.condition_monitor.condition().stale {
            self.completeness.synced_from = Some(log.position().index);
        }
        if log.cluster_state().is_aboard(self.node()) && self.sites.home_voter().is_none() {
            self.timers.links.first_voter = voters_for_ship(log.cluster_state(), self.node())
                .first()
                .copied();
        }
        self.configs
            .start_membership(&cluster_context(log, &self.membership), &mut context!(self));
        self.views.changed.merge(ViewChanges::everything());
        for command in self
            .admission
            .return_announcement
            .start(&own_membership!(self), &context!(self))
        {
            self.propose(command, ProposalOrigin::Node);
        }
        self.announce_settings();
        self.check_problems();
        self.continue_condition_checks(round);
        // These outputs say whether configs are missing. The first view must not claim to be
        // complete if they are.
        while let Some(output) = self.configs.poll_output() {
            self.route_configs_output(output);
        }
        self.view_publisher().update_view();
        self.notify_roles(RoleEvent::Member);
        // The node may have missed the event that made it a learner or voter, because a snapshot or
        // a crash came between.
        let status = self.event_log.as_ref().and_then(|log| {
            log.cluster_state()
                .raft_members()
                .get(&self.node())
                .copied()
        });
        if let Some(status) = status {
            self.on_own_voting_status(status);
        }
        self.update_raft_members();
        self.admission_gate().answer_granted_joins();
    }

    /// Stops the node if it lacks an enabled feature, for example after a downgrade. Returns
    /// whether it stopped.
    pub(crate) fn halt_if_features_missing(&mut self) -> bool {
        let Some(log) = &self.event_log else {
            return false;
        };
        let features: Vec<_> = log
            .cluster_state()
            .lacking(&self.settings.features)
            .take(MAX_LACKING)
            .collect();
        let is_missing = !features.is_empty();
        if is_missing {
            self.halt(HaltReason::Refused(Refusal::MissingFeatures { features }));
        }
        is_missing
    }

    /// Requests a new snapshot, because events that this node lacks were compacted or its cluster
    /// state is damaged.
    ///
    /// A voter needs one too, since other voters drop its Raft messages until then. It continues to
    /// vote meanwhile: the nodes that can help may need its vote.
    pub(crate) fn start_resync(&mut self) {
        if self
            .control
            .as_deref()
            .is_some_and(ControlPlane::is_voter_or_learner)
        {
            self.admission
                .request_snapshot_as_member(&own_membership!(self), &mut context!(self));
            return;
        }
        self.enter_phase(Phase::Resyncing);
    }

    /// Resyncs because `peer` is too far ahead. That may be a neighbor in a site that is
    /// partitioned, and no snapshot may come for weeks. So a node with a site continues to work
    /// meanwhile.
    pub(crate) fn start_resync_for(&mut self, peer: NodeId) {
        let state = self.event_log.as_ref().map(|log| log.cluster_state());
        if self.phase == Phase::Member
            && state
                .is_some_and(|state| state.site_of(self.node()).is_some() && !state.is_voter(peer))
        {
            return self
                .admission
                .request_snapshot_as_member(&own_membership!(self), &mut context!(self));
        }
        self.start_resync();
    }

    /// An event changed this node's voting status. If the node is neither voter nor learner now,
    /// the control plane handles that itself, because it must remember its vote.
    pub(crate) fn on_own_voting_status(&mut self, status: VotingStatus) {
        match status {
            VotingStatus::Learner | VotingStatus::Voter
                if self.control.is_none()
                    && !self.copies.has_lost_control_log(&self.host_view()) =>
            {
                // After a crash, the disk may still contain the log of an earlier time as a voter.
                let drop_logs = self.copies.drop_raft_logs(true);
                self.out.writes.push(drop_logs);
                let node = self.node();
                let change = |identity: &mut Identity| {
                    identity
                        .raft_groups
                        .retain(|group| group.is_created_region());
                    identity.raft_groups.insert(GroupId::CONTROL);
                };
                self.identity_file()
                    .write(change, Vec::new(), AfterWrite::BecomeLearner { node });
            }
            VotingStatus::Learner | VotingStatus::Voter | VotingStatus::None => {}
        }
    }

    /// The identity on disk says that the node is a learner or voter under this id. Starts the
    /// control plane.
    pub(crate) fn become_learner(&mut self, node: NodeId) {
        if node != self.node() {
            return;
        }
        if self.control.is_none() {
            self.control = Some(Box::new(ControlPlane::new_learner(
                node,
                self.raft_seed,
                &mut context!(self),
            )));
            self.update_raft_members();
        }
        self.groups
            .installed_mut()
            .start_learners(node, self.raft_seed, &mut context!(self));
        if let Some(log) = &mut self.event_log {
            log.set_tail_limit(self.settings.events.voter_tail_bytes);
        }
    }

    /// Stops the node because its membership ended on request. The event arrives before the outcome
    /// of the proposal, so waiting requesters get their outcome now.
    pub(crate) fn halt_as_left(&mut self) {
        if let Some(position) = self.event_log.as_ref().map(EventLog::position) {
            for proposal in self.requests.take_proposals(|tag| tag.ends_membership) {
                self.deliver_outcome(proposal.tag.origin, Outcome::Committed { position });
            }
        }
        self.halt(HaltReason::Left);
    }

    /// Gives up the id of a voter that has forgotten entries which it acknowledged. It may have
    /// forgotten votes too, so it must never act under that id again.
    pub(crate) fn abandon_forgetful_identity(&mut self) {
        if self.has_voted() {
            let report =
                Report::Phase("this voter was started from an old copy of its data; it joins again under a new id".into());
            self.out.reports.push_back(report);
            self.rejoin();
        }
    }

    /// Whether the node took part in any Raft group under its id.
    fn has_voted(&self) -> bool {
        self.control.is_some()
            || self
                .identity
                .as_ref()
                .is_some_and(|identity| !identity.raft_groups.is_empty())
    }

    /// Requests to join again under the same name and key, for example after the node was removed
    /// as failed.
    pub(crate) fn rejoin(&mut self) {
        if self.phase == Phase::Joining {
            return;
        }
        self.admission.set_previous(self.node());
        let control = self.control_copy();
        self.with_copies(|copies, host| copies.set_all_copies_aside(control, host));
        let are_fixed_copies_set_aside = self.with_copies(RegionCopies::set_fixed_copies_aside);
        // Removes the id together with the Raft log, so that the node never votes again under that
        // id. After a failed write, a log may exist that the identity does not list.
        let has_voted = self.has_voted() || self.awaits_group_logs();
        let has_global = self
            .identity
            .as_ref()
            .is_some_and(|identity| identity.raft_groups.contains(&GLOBAL));
        let is_global_set_aside =
            has_global && !self.groups.failures().has_stopped_with_log(GLOBAL);
        self.groups.stop();
        self.copies.forget_log_failures();
        self.control = None;
        self.effects.cancel_raft_starts();
        if has_voted {
            let remove_id = |identity: &mut Identity| {
                identity.node = NodeId::NONE;
                identity.raft_groups.clear();
            };
            // The driver keeps the files of each region that still has data at the last write. Only
            // they have the records of a stopped replica.
            let mut drop_logs = Vec::new();
            if is_global_set_aside && are_fixed_copies_set_aside {
                drop_logs.push(self.copies.drop_raft_logs(true));
            }
            drop_logs.push(self.copies.drop_raft_logs(false));
            self.identity_file()
                .write(remove_id, drop_logs, AfterWrite::Nothing);
        }
        self.membership.reset();
        self.enter_phase(Phase::Joining);
    }

    /// Changes the phase, and sends the request that fits it: to join, to resume or to resync.
    pub(crate) fn enter_phase(&mut self, phase: Phase) {
        if self.phase != phase {
            self.phase = phase;
            self.out
                .reports
                .push_back(Report::Phase(format!("{phase:?}")));
            self.condition_updater().update();
        }
        if phase != Phase::Member {
            self.admission
                .start_request(&own_membership!(self), &mut context!(self));
        }
    }
}
