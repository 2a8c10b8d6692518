//! Routes the outputs of each subsystem to other subsystems, the disk and the network.

use hivemind_membership::configs::Output as ConfigsOutput;
use hivemind_membership::context::timers::Timer;
use hivemind_membership::context::transmit::Transmit;
use hivemind_membership::context::{DropReason, Recipient, Report};
use hivemind_membership::control::Output as ControlPlaneOutput;
use hivemind_membership::events::{EventLog, EventLogOutput, GossipPeers};
use hivemind_membership::protocol::message::GroupOutcome;
use hivemind_membership::storage::Write;
use hivemind_membership::swim::{Membership, Output as MembershipOutput};

use super::runs::DISPATCHER_REQUEST;
use crate::cluster_state::ClusterState;
use crate::copies::asked_group;
use crate::error::UnknownData;
use crate::groups::GroupsOutput;
use crate::ids::NodeId;
use crate::injected_bug::InjectedBug;
use crate::machine::effect_queue::AfterWrite;
use crate::machine::interface::source::{Source, SourceState};
use crate::machine::{
    Effect, HaltReason, Machine, Phase, Reply, cluster_context, cluster_state_cache,
};
use crate::view::ViewChanges;
use crate::wire::event::LogEvent;

impl Machine {
    /// Routes outputs until there are none left, and then sends messages and reports.
    pub(crate) fn process_outputs(&mut self) {
        let mut outgoing = Vec::new();
        while self.phase != Phase::Stopped && self.process_next_outputs(&mut outgoing) {}
        if self.phase == Phase::Stopped {
            return;
        }
        // A node that says that it is ready must respond, so the roles get this view without any
        // delay.
        if self.source_tracker().update_completeness() {
            self.condition_updater().update();
            self.view_publisher().update_roles();
        }
        self.view_publisher().update_view();
        self.run_router().observe();
        if let Some(view) = self.views.current() {
            self.groups
                .regions_mut()
                .watch_site(view, &self.settings, self.now);
        }
        // A role that panicked is retried, even if the view does not change.
        if let Some(retry_at) = self.roles.next_retry(self.now.time) {
            self.timers.set(retry_at, Timer::Roles);
        }
        // Reads get their responses only now: between two events that arrived together, the view
        // would combine the cluster state after the later one with the configs after the earlier
        // one.
        if let Some(position) = self.event_log.as_ref().map(EventLog::position) {
            for request in self.requests.take_readable(position.index) {
                self.control_requests().finish_read(request, Some(position));
            }
        }
        self.effects.store_outbox(&mut self.out);
        self.send_messages(outgoing);
        while let Some(report) = self.out.reports.pop_front() {
            if matches!(report, Report::Dropped { .. }) {
                self.dropped_frames += 1;
            }
            self.effects.push(Effect::Report(report));
        }
    }

    /// Routes one output of each subsystem. Returns false if there was none.
    fn process_next_outputs(&mut self, outgoing: &mut Vec<Transmit>) -> bool {
        let mut progress = false;
        if let Some(output) = self
            .control
            .as_mut()
            .and_then(|control| control.next_output())
        {
            self.route_control_output(output);
            progress = true;
        }
        if let Some(output) = self.event_log.as_mut().and_then(|log| log.poll_output()) {
            self.route_event_log_output(output);
            progress = true;
        }
        if let Some(output) = self.membership.poll_output() {
            self.route_membership_output(output);
            progress = true;
        }
        if let Some(output) = self.configs.poll_output() {
            self.route_configs_output(output);
            progress = true;
        }
        // A batch has an output for each request.
        while self.phase != Phase::Stopped
            && let Some(output) = self.groups.poll_output()
        {
            self.route_groups_output(output);
            progress = true;
        }
        for message in std::mem::take(&mut self.out.transmits) {
            progress = true;
            match message.to {
                Recipient::Node(node) if node == self.node() => {
                    let handled = self.dispatch(node, message.message);
                    debug_assert!(
                        handled.is_ok(),
                        "a message of this node to itself was dropped: {handled:?}"
                    );
                }
                Recipient::Node(_)
                | Recipient::Key(_)
                | Recipient::Address(_)
                | Recipient::Peer { .. } => outgoing.push(message),
            }
        }
        progress || self.source_tracker().sync_hosts_of_missed_events()
    }

    fn route_groups_output(&mut self, output: GroupsOutput) {
        match output {
            GroupsOutput::Persist {
                group,
                number,
                mut writes,
            } => {
                // If the log is lost later, the node knows from its identity that it must not vote
                // again. The log is written first, so that a crash does not look like a lost log.
                if let Some(identity) = &mut self.identity
                    && identity.raft_groups.insert(group)
                {
                    writes.push(Write::Identity(identity.clone()));
                    self.copies.on_first_log_write(group);
                }
                let node = self.node();
                self.effects.store(
                    writes,
                    AfterWrite::Group {
                        group,
                        number,
                        node,
                    },
                    &mut self.out,
                );
                if self.settings.has_bug(InjectedBug::EarlyAcknowledgment) {
                    self.groups.handle_persisted(group, number);
                }
            }
            GroupsOutput::Invalid { from, rule } => {
                let peer = self.event_log.as_ref().and_then(|log| {
                    self.peers
                        .destination(self.node(), from, log.cluster_state(), &self.membership)?
                        .key
                });
                self.out.reports.extend(peer.map(|peer| Report::Dropped {
                    peer,
                    reason: DropReason::Invalid(rule),
                }));
            }
            GroupsOutput::Differs { group, end, data } => {
                let control = self.control_copy();
                self.with_copies(|copies, host| {
                    copies.set_differing_copy_aside(group, end, &*data, control, host);
                    copies.stop_if_it_keeps_differing(group, host);
                });
            }
            GroupsOutput::ObsoleteFiles { group, files } => {
                self.copies.discard_files(group, &files)
            }
            GroupsOutput::EntriesForgotten => self.abandon_forgetful_identity(),
            GroupsOutput::OtherHistory => self.abandon_other_history(),
            GroupsOutput::Outcome {
                request: DISPATCHER_REQUEST,
                outcome,
            } => {
                let is_committed = matches!(outcome, GroupOutcome::Applied { .. });
                self.runs
                    .dispatcher
                    .handle_outcome(is_committed, &mut context!(self));
            }
            GroupsOutput::Outcome { request, outcome } => {
                self.effects.reply(request, Reply::GroupOutcome(outcome))
            }
            GroupsOutput::Read {
                request,
                is_confirmed,
            } => self
                .effects
                .reply(request, Reply::GroupRead { is_confirmed }),
            GroupsOutput::Answer { request, answer } => match asked_group(request) {
                Some(group) => self.with_copies(|copies, host| {
                    copies.on_group_confirmation(group, answer.is_some(), &host.view())
                }),
                None => self.effects.reply(request, Reply::GroupAnswer(answer)),
            },
        }
    }

    fn route_control_output(&mut self, output: ControlPlaneOutput) {
        match output {
            ControlPlaneOutput::Persist { number, writes } => {
                let node = self.node();
                self.effects
                    .store(writes, AfterWrite::Control { number, node }, &mut self.out);
                if self.settings.has_bug(InjectedBug::EarlyAcknowledgment)
                    && let Some(control) = &mut self.control
                {
                    control.handle_persisted(number, &mut context!(self));
                }
            }
            ControlPlaneOutput::Committed { events } => {
                self.log_control_leadership();
                let is_leader = self
                    .control
                    .as_ref()
                    .is_some_and(|control| control.is_leader());
                let peers = gossip_peers(self.event_log.as_ref(), &self.membership, self.node());
                if let Some(log) = &mut self.event_log {
                    log.commit(events, is_leader, &peers, &mut context!(self));
                }
                self.adopt_full_cluster_state();
            }
            ControlPlaneOutput::SnapshotInstalled {
                cluster_state,
                tail,
            } => self.on_snapshot_installed(*cluster_state, tail),
            ControlPlaneOutput::Outcome { id, outcome } => self.on_outcome(id, outcome),
            ControlPlaneOutput::ReadIndex { id, index } => {
                self.control_requests().on_read_index(id, index)
            }
            ControlPlaneOutput::LeaderHeartbeat(heartbeat) => {
                // A quorum follows this node, so it is still a member.
                self.admission.confirm_membership();
                self.condition_updater()
                    .on_leader_heartbeat(heartbeat, None);
            }
            ControlPlaneOutput::LeaderChanged { leader, term: _ } => {
                self.log_control_leadership();
                self.condition_updater().update();
                if leader.is_some() {
                    self.requests.on_leader_elected(self.now.time);
                    self.control_requests().send_due();
                }
            }
            ControlPlaneOutput::Probe { suspect } => {
                if let Some(log) = &self.event_log {
                    self.membership
                        .probe(suspect, log.cluster_state(), &mut context!(self));
                }
            }
            // The control plane keeps its log, because it must remember its vote.
            ControlPlaneOutput::RemovedFromGroup => self.condition_updater().update(),
            ControlPlaneOutput::EntriesForgotten => self.abandon_forgetful_identity(),
            ControlPlaneOutput::OtherHistory => self.abandon_other_history(),
            ControlPlaneOutput::UnknownData(data) => self.halt(HaltReason::UnknownData(data)),
        }
    }

    /// The control plane installed a snapshot. Updates the event log if the snapshot is newer.
    /// `tail` contains the last events up to its position.
    pub(crate) fn on_snapshot_installed(
        &mut self,
        cluster_state: ClusterState,
        tail: Vec<LogEvent>,
    ) {
        let known = self.event_log.as_ref().map(|log| log.position().index);
        if known.is_some_and(|known| known >= cluster_state.position().index) {
            return;
        }
        let known = known.unwrap_or_default();
        let is_contiguous = tail
            .first()
            .is_some_and(|first| first.index <= known.next());
        let peers = gossip_peers(self.event_log.as_ref(), &self.membership, self.node());
        match &mut self.event_log {
            Some(log) if is_contiguous => {
                log.commit(tail, false, &peers, &mut context!(self));
                self.adopt_full_cluster_state();
            }
            Some(_) | None => {
                self.replace_cluster_state(cluster_state);
                self.membership.reset();
                self.failure_detection().update_neighborhood();
                let Some(log) = &self.event_log else { return };
                self.configs.handle_new_cluster_state(
                    &cluster_context(log, &self.membership),
                    &mut context!(self),
                );
                // The new position may include joins that wait for a response.
                self.admission_gate().answer_granted_joins();
            }
        }
    }

    /// Replaces the partial cluster state of a new voter or learner by the full one of its control
    /// plane, once both have the same position.
    fn adopt_full_cluster_state(&mut self) {
        let full = self
            .control
            .as_ref()
            .and_then(|control| control.cluster_state());
        if let Some((log, full)) = self.event_log.as_mut().zip(full)
            && !log.cluster_state().is_full()
            && log.adopt_full_state(full)
        {
            self.views.changed.merge(ViewChanges::everything());
            cluster_state_cache::save_cluster_state(log.cluster_state(), &mut self.out);
        }
    }

    pub(crate) fn route_event_log_output(&mut self, output: EventLogOutput) {
        match output {
            EventLogOutput::Applied { position, .. }
                if self.settings.has_bug(InjectedBug::SkippedEvent)
                    && self
                        .event_log
                        .as_ref()
                        .is_some_and(|log| log.position() != position) => {}
            EventLogOutput::Applied {
                position,
                logged,
                event,
            } => self.on_event_applied(position, logged, event),
            EventLogOutput::UnknownEvent { index } => {
                self.halt(HaltReason::UnknownData(UnknownData::Event {
                    index: index.0,
                }))
            }
            EventLogOutput::MissingEvents | EventLogOutput::DamagedState => self.start_resync(),
        }
    }

    fn route_membership_output(&mut self, output: MembershipOutput) {
        match output {
            MembershipOutput::Reachability { node, reachable } => {
                self.views.changed.reachability.insert(node);
                // Only a member exchanges configs.
                if self.phase != Phase::Member {
                    return;
                }
                let Some(log) = &self.event_log else { return };
                self.configs.handle_reachability(
                    node,
                    reachable,
                    &cluster_context(log, &self.membership),
                    &mut context!(self),
                );
            }
            MembershipOutput::PingUnanswered(node) => {
                self.problems.on_unanswered_ping(node, self.now.time)
            }
            // This node is a voter, so its failure report is also for itself.
            MembershipOutput::FailureReport(report) => {
                let own = self.node();
                self.failure_detection().handle_failure_report(own, &report)
            }
        }
    }

    pub(crate) fn route_configs_output(&mut self, output: ConfigsOutput) {
        match output {
            ConfigsOutput::ConfigChanged { member } => {
                self.views.changed.configs.insert(member);
            }
            ConfigsOutput::InitialSync { complete: true } => {
                self.completeness.set(Source::Configs, SourceState::Current)
            }
            ConfigsOutput::InitialSync { complete: false } => {
                self.source_tracker().await_sources();
                self.condition_updater().update();
            }
            ConfigsOutput::Persist {
                version,
                reserve,
                write,
            } => match reserve {
                // Without an identity, the grant of the join stores the reservation.
                Some(reserved) if self.identity.is_some() => {
                    self.identity_file().write(
                        |identity| identity.reserved_seq = reserved,
                        vec![write],
                        AfterWrite::OwnConfig(version),
                    );
                }
                Some(_) | None => {
                    self.effects
                        .store(vec![write], AfterWrite::OwnConfig(version), &mut self.out)
                }
            },
        }
    }
}

/// The peers to which this node passes events.
pub(crate) fn gossip_peers(
    log: Option<&EventLog>,
    membership: &Membership,
    own: NodeId,
) -> GossipPeers {
    let neighborhood = log.and_then(|log| log.cluster_state().neighborhood_of(own));
    let neighbors = neighborhood
        .into_iter()
        .flat_map(|(_, neighborhood)| &neighborhood.members)
        .copied();
    let behind_nat = membership.behind_nat();
    GossipPeers {
        neighbors: neighbors
            .filter(|&node| node != own && !behind_nat.contains(&node))
            .collect(),
        // A node behind NAT cannot reach the others that are.
        behind_nat: if behind_nat.contains(&own) {
            Default::default()
        } else {
            behind_nat.iter().copied().collect()
        },
        remote: membership.sampled_peers().map(|peer| peer.node).collect(),
        unreachable: membership.unreachable().clone(),
    }
}
