//! Passes the effects of machines to the checkers, the latency measurements and the trace.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use hivemind_core::cluster_state::ClusterState;
use hivemind_core::context::Report;
use hivemind_core::ids::{NodeName, Position};
use hivemind_core::machine::{Effect, Phase};
use hivemind_core::role::AnyDesiredState;
use hivemind_core::time::Timestamp;
use hivemind_core::view::{View, ViewChanges};
use hivemind_core::wire::event::{Event, LeaveReason, LogEvent, VotingStatus};

use super::World;
use super::reverts::is_fork;
use crate::checkers::{CheckContext, Invariant, STABLE_PERIOD, Violation, check_local_hosts};
use crate::convergence::Goal;
use crate::incidents::Incident;
use crate::latency_samples::LatencyMetric;
use crate::network::Slot;
use crate::node::NodeKind;
use crate::roles::{SubscriberOutput, Zone};
use crate::trace::TraceEntry;

/// A node counts as new for this long after its start.
const NEW_NODE_PERIOD: Duration = Duration::from_secs(10);

/// Creates a [`CheckContext`]. A method would borrow the whole world, checkers included.
macro_rules! context {
    ($world:expr, $slot:expr) => {
        CheckContext {
            slot: $slot,
            name: &$world.nodes[$slot.index()].name,
            time: $world.now,
        }
    };
}

impl World {
    /// Adds the events that a voter committed to the history, before anything is checked against
    /// it.
    pub(super) fn record_committed_events(
        &mut self,
        slot: Slot,
        effects: &[Effect],
    ) -> Result<(), Violation> {
        match self.nodes[slot.index()].kind {
            NodeKind::Voter => self.check_comparisons(slot)?,
            NodeKind::RegionHost => {
                self.check_comparisons(slot)?;
                return self.record_region(slot);
            }
            NodeKind::Host | NodeKind::Subscriber => return Ok(()),
        }
        if !self.checkers.history.has_begun() {
            let first = effects.iter().find_map(|effect| match effect {
                Effect::View { view, .. } => Some(view)
                    .filter(|view| view.cluster_state.epoch().generation == self.generation),
                _ => None,
            });
            let Some(first) = first else { return Ok(()) };
            self.checkers
                .history
                .begin(first.cluster_state.clone(), context!(self, slot));
        }
        for effect in effects {
            if let Effect::Applied {
                position,
                logged,
                event,
            } = effect
                && position.epoch.generation == self.generation
                && self
                    .checkers
                    .history
                    .commit(context!(self, slot), *position, logged)?
            {
                self.event_committed(slot, *position, event, logged.time())?;
            }
        }
        self.record_runs(slot)?;
        self.record_region(slot)
    }

    /// Handles an event that a voter was the first to apply.
    fn event_committed(
        &mut self,
        slot: Slot,
        position: Position,
        event: &Event,
        logged_at: Timestamp,
    ) -> Result<(), Violation> {
        if let Event::Left {
            node,
            reason: LeaveReason::Failed { reporters },
            ..
        } = event
        {
            let liveness = self.liveness(slot, *node, reporters);
            let evicted = self
                .nodes
                .iter()
                .find(|other| other.id() == Some(*node))
                .map(|other| other.name.clone());
            // Without a majority, the log may contain the decision long before it is committed.
            let delay = self.nodes[slot.index()]
                .clock
                .read(self.now)
                .wall
                .0
                .saturating_sub(logged_at.0);
            let decided_at = self.now - Duration::from_millis(delay);
            let checked = self.checkers.eviction.event_committed(
                context!(self, slot),
                event,
                liveness,
                decided_at,
            );
            checked.map_err(|violation| Violation {
                other_node: evicted,
                ..violation
            })?;
        }
        self.count_event(event);
        self.check_register_event(position, event);
        self.measure_event(position, event);
        self.checkers.drop_old_history();
        Ok(())
    }

    fn count_event(&mut self, event: &Event) {
        let voters = self
            .checkers
            .history
            .last()
            .map_or(0, |last| voter_count(&last.cluster_state));
        match event {
            Event::Joined { .. } => self.incidents.count(Incident::Join),
            Event::Left { .. } => self.incidents.count(Incident::Leave),
            Event::Split { .. } => self.incidents.count(Incident::Split),
            Event::Merged { .. } => self.incidents.count(Incident::Merge),
            Event::EpochAdvanced { .. } => self.incidents.count(Incident::EpochAdvance),
            Event::VotingStatusChanged {
                status: VotingStatus::Voter,
                ..
            } => {
                self.incidents.add(
                    Incident::VoterReplacement,
                    u64::from(self.had_enough_voters),
                );
                self.had_enough_voters |= voters >= self.shared.settings.control.min_voters();
            }
            _ => {}
        }
    }

    fn measure_event(&mut self, position: Position, event: &Event) {
        let before = hivemind_core::ids::Index(position.index.0.saturating_sub(1));
        // A node that joins again keeps its key.
        let key = if let Event::Joined { member, .. } = event {
            Some(member.key)
        } else {
            let former = self
                .checkers
                .history
                .at(before)
                .zip(event.ended())
                .and_then(|(before, node)| before.cluster_state.member(node));
            former.map(|member| member.key)
        };
        let subject = key.and_then(|key| self.slots_by_key.get(&key).copied());
        let crashed_at = match (event, subject) {
            (Event::Left { .. }, Some(subject)) => self.nodes[subject.index()].crashed_at.take(),
            (_, Some(_) | None) => None,
        };
        if !self.is_measuring {
            return;
        }
        if let Some(crashed_at) = crashed_at {
            self.convergence
                .samples
                .add(LatencyMetric::LeaveCommitted, self.now.since(crashed_at));
        }
        let live = self
            .nodes
            .iter()
            .filter(|node| Some(node.slot) != subject && !self.network.is_isolated(node.slot));
        let behind = live.filter(|node| {
            node.view()
                .is_some_and(|view| view.cluster_state.position().index < position.index)
        });
        let remaining: BTreeSet<Slot> = behind.map(|node| node.slot).collect();
        self.convergence.start(
            Goal::EventApplied(position.index),
            LatencyMetric::EventApplied,
            self.now,
            self.now,
            remaining.clone(),
        );
        let joining_since =
            subject.and_then(|subject| self.nodes[subject.index()].process.as_ref()?.joining_since);
        if let (Event::Joined { .. }, Some(since)) = (event, joining_since) {
            self.convergence.start(
                Goal::EventApplied(position.index),
                LatencyMetric::VisibleToAll,
                since,
                self.now,
                remaining,
            );
        }
    }

    pub(super) fn event_applied(
        &mut self,
        slot: Slot,
        position: Position,
        (event, logged): (&Event, &LogEvent),
    ) -> Result<(), Violation> {
        self.trace.add_word(u64::from(slot.0) << 8 | 50);
        self.trace.add_word(position.chain.prefix());
        self.record(slot, TraceEntry::Applied(logged.index));
        self.full_trace
            .add(self.now, &self.nodes[slot.index()].name, || {
                format!("  {event:?}")
            });
        self.count_catch_up_source(slot, event);
        self.checkers
            .event_order
            .event_applied(context!(self, slot), logged.index)?;
        self.checkers
            .durability
            .event_applied(context!(self, slot), position)?;
        self.checkers.log_agreement.event_applied(
            context!(self, slot),
            &self.checkers.history,
            position,
            logged,
        )
    }

    /// Counts which kind of node sent an event to a new node. The event that ends its own
    /// membership comes from the leader and is not counted.
    fn count_catch_up_source(&mut self, slot: Slot, event: &Event) {
        if event
            .ended()
            .is_some_and(|ended| self.nodes[slot.index()].id() == Some(ended))
        {
            return;
        }
        let started_at = self.nodes[slot.index()]
            .process
            .as_ref()
            .map(|process| process.started_at);
        let is_new =
            started_at.is_some_and(|started_at| self.now.since(started_at) < NEW_NODE_PERIOD);
        if self.is_measuring
            && is_new
            && let Some(from) = self.current_sender
        {
            match self.nodes[from.index()].kind {
                NodeKind::Voter => self.catch_up_sources.voters += 1,
                NodeKind::Host | NodeKind::Subscriber | NodeKind::RegionHost => {
                    self.catch_up_sources.others += 1
                }
            }
        }
    }

    pub(super) fn view_changed(
        &mut self,
        slot: Slot,
        view: Arc<View>,
        changed: &ViewChanges,
    ) -> Result<(), Violation> {
        let position = view.cluster_state.position();
        self.trace.add_word(u64::from(slot.0) << 8 | 51);
        self.trace
            .add_word(position.index.0 ^ position.chain.prefix());
        self.trace
            .add_word((view.configs.len() as u64) << 32 | view.unreachable.len() as u64);
        self.record(slot, TraceEntry::ViewChanged(position.index));
        let at = context!(self, slot);
        let checkers = &mut self.checkers;
        checkers
            .event_order
            .view_changed(at, position.index, changed.everything)?;
        checkers
            .log_agreement
            .view_changed(at, &checkers.history, position)?;
        checkers
            .views
            .view_changed(at, &checkers.history, &view, changed)?;
        if self.nodes[slot.index()].kind == NodeKind::Subscriber {
            let keys = self.nodes[slot.index()].keys.clone();
            if let Some(before) = self.nodes[slot.index()].view() {
                let host = |name: &NodeName| &self.nodes[self.slots_by_name[name].index()];
                let is_healthy = |name: &NodeName| {
                    host(name).process.is_some()
                        && self.now.since(host(name).stable_since) >= STABLE_PERIOD
                };
                check_local_hosts(at, before, &view, changed, is_healthy)?;
            }
            checkers.down_hosts.view_changed(at, &view, changed)?;
            checkers
                .config_versions
                .view_changed(at, &view, changed, keys.as_ref())?;
        }
        self.convergence
            .view_changed(slot, position.index, self.now);
        self.measure_startup(slot, &view);
        let process = self.nodes[slot.index()]
            .process
            .as_mut()
            .expect("a halted node has no view");
        process.view = Some(view);
        Ok(())
    }

    /// Measures how long a started process takes to become a member and to catch up.
    fn measure_startup(&mut self, slot: Slot, view: &View) {
        let committed = self.checkers.last_committed();
        let now = self.now;
        let is_measuring = self.is_measuring;
        let process = self.nodes[slot.index()]
            .process
            .as_mut()
            .expect("a halted node has no view");
        if process.joining_since.is_none() && process.catching_up_since.is_none() {
            return;
        }
        // A view from before the restart may also contain the node as a member.
        let is_member = process.machine.status().phase == Phase::Member;
        if is_member && let Some(since) = process.joining_since.take() {
            if let Some(before) = process.previous_node {
                let kept = process.machine.status().node == before;
                self.incidents.count(if kept {
                    Incident::Resume
                } else {
                    Incident::Rejoin
                });
            }
            if is_measuring {
                self.convergence
                    .samples
                    .add(LatencyMetric::Joined, now.since(since));
            }
        }
        let has_caught_up = view.cluster_state.position().index >= committed
            && !view.condition.stale
            && !view.condition.incomplete;
        if is_member
            && has_caught_up
            && let Some(since) = process.catching_up_since.take()
            && is_measuring
        {
            self.convergence
                .samples
                .add(LatencyMetric::CaughtUp, now.since(since));
        }
    }

    pub(super) fn desired_state_changed(
        &mut self,
        slot: Slot,
        desired: &AnyDesiredState,
    ) -> Result<(), Violation> {
        self.trace.add_word(u64::from(slot.0) << 8 | 52);
        self.record(slot, TraceEntry::DesiredStateChanged);
        if !self.is_subscriber(slot) {
            return Ok(());
        }
        let directory = match SubscriberOutput::from_desired(desired)
            .expect("a subscriber has only these roles")
        {
            SubscriberOutput::Directory(directory) => directory,
            SubscriberOutput::Zone(zone) => return self.zone_changed(slot, zone),
        };
        self.trace.add_word(directory.len() as u64);
        let Some(view) = self.nodes[slot.index()].view().cloned() else {
            return Err(self.context(slot).violation(
                Invariant::Sound,
                "a role has a desired state before there is a view",
            ));
        };
        self.checkers.dns_answers.directory_changed(
            context!(self, slot),
            &self.checkers.history,
            &view,
            directory,
        )?;
        self.convergence
            .directory_changed(slot, directory, self.now);
        let process = self.nodes[slot.index()]
            .process
            .as_mut()
            .expect("a halted node has no desired state");
        process.directory = Some(directory.clone());
        Ok(())
    }

    fn zone_changed(&mut self, slot: Slot, zone: &Zone) -> Result<(), Violation> {
        self.trace
            .add_word(u64::from(zone.serial()) << 32 | zone.names() as u64);
        let Some(view) = self.nodes[slot.index()].view() else {
            return Err(self.context(slot).violation(
                Invariant::Sound,
                "there is a DNS zone before there is a view",
            ));
        };
        self.checkers
            .dns_answers
            .zone_changed(context!(self, slot), view, zone)?;
        self.convergence.zone_changed(slot, zone, self.now);
        let process = self.nodes[slot.index()]
            .process
            .as_mut()
            .expect("a halted node has no desired state");
        process.zone = Some(zone.clone());
        Ok(())
    }

    pub(super) fn handle_report(&mut self, slot: Slot, report: Report) -> Result<(), Violation> {
        self.trace.add_word(u64::from(slot.0) << 8 | 53);
        match &report {
            Report::Dropped { peer, .. } => {
                self.dropped_frames += 1;
                let byzantine = self
                    .slots_by_key
                    .get(peer)
                    .is_some_and(|sender| self.nodes[sender.index()].byzantine.is_some());
                self.incidents
                    .add(Incident::ForgeryRejected, u64::from(byzantine));
            }
            Report::Phase(_) => {
                let phase = self.nodes[slot.index()]
                    .process
                    .as_ref()
                    .map(|process| process.machine.status().phase);
                self.incidents
                    .add(Incident::Fenced, u64::from(phase == Some(Phase::Resyncing)));
            }
            Report::Problem { finding, .. } if !self.is_forked && is_fork(finding) => {
                return Err(self
                    .context(slot)
                    .violation(Invariant::S22, "it reports a fork, but there is none"));
            }
            Report::Limit("members of a neighborhood") => {
                return Err(self.context(slot).violation(
                    Invariant::Sound,
                    "a neighborhood exceeds its size limit".to_owned(),
                ));
            }
            _ => {}
        }
        self.record(slot, TraceEntry::Reported(report.into()));
        Ok(())
    }
}

/// Returns the number of voters.
fn voter_count(cluster_state: &ClusterState) -> usize {
    cluster_state
        .raft_members()
        .values()
        .filter(|status| **status == VotingStatus::Voter)
        .count()
}
