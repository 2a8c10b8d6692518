//! Does what the driver of a real node does, for all nodes: gives inputs to the machines, and
//! carries out their effects in order.

use std::time::Duration;

use bytes::Bytes;
use hivemind_core::frame::{Channel, DATAGRAM_LIMIT, Header, STREAM_LIMIT};
use hivemind_core::ids::WriteId;
use hivemind_core::machine::{Destination, Effect, HaltReason, InputAnswer, MachineInput, Reply};
use hivemind_core::storage::{WRITE_TIMEOUT, Write};
use hivemind_core::time::Time;

use super::{RequestPurpose, ScheduledEvent, SimEvent, World};
use crate::checkers::{CheckContext, FrameEffect, Invariant, Violation};
use crate::convergence::Goal;
use crate::dialer::RouteOutcome;
use crate::incidents::Incident;
use crate::latency_samples::LatencyMetric;
use crate::network::{Delivery, Recipient, Slot};
use crate::node::NodeKind;
use crate::trace::TraceEntry;
use crate::traffic::{MessageKind, read_frame_kind, wire_bytes};

/// A frame that its receiver must not accept, because the sender has another history (S6).
pub(super) struct FencedFrame {
    header: Header,
    kind: MessageKind,
}

impl World {
    /// Handles the next event. Returns false if there is none.
    ///
    /// # Errors
    /// The first violation that a checker finds.
    pub fn step(&mut self) -> Result<bool, Violation> {
        let Some((
            at,
            ScheduledEvent {
                event,
                was_deferred,
            },
        )) = self.queue.pop()
        else {
            return Ok(false);
        };
        assert!(at >= self.now, "time goes forward");
        self.now = at;
        self.steps += 1;
        let Some((slot, boot_count)) = event.process() else {
            self.handle_world_event(event)?;
            return Ok(true);
        };
        if !self.network.is_up(slot, boot_count) {
            // The process that the event was for has stopped.
            return Ok(true);
        }
        if let Some(until) = self.nodes[slot.index()].delay.defer(at, was_deferred) {
            self.queue.push(
                until,
                ScheduledEvent {
                    event,
                    was_deferred: true,
                },
            );
            return Ok(true);
        }
        self.dispatch(slot, event)?;
        Ok(true)
    }

    fn handle_world_event(&mut self, event: SimEvent) -> Result<(), Violation> {
        match event {
            SimEvent::CoreFree { slot, boot_count } => self.core_finished(slot, boot_count),
            SimEvent::DiskResumes { slot } => {
                self.resume_hung_writes(slot);
                Ok(())
            }
            SimEvent::NextPacket { from, to } => {
                self.send_next_packet(from, to);
                Ok(())
            }
            _ => unreachable!("all other events are for a process"),
        }
    }

    /// Handles an event for a process. The event has waited since `arrived_at`.
    pub(super) fn handle_event(
        &mut self,
        slot: Slot,
        arrived_at: Time,
        event: SimEvent,
    ) -> Result<(), Violation> {
        match event {
            SimEvent::Timeout { due, .. } => self.handle_timeout(slot, due),
            SimEvent::FrameArrives {
                from,
                channel,
                bytes,
                ..
            } => self.receive_frame(slot, from, channel, bytes, self.waited(arrived_at)),
            SimEvent::DriverInput { input, .. } => self.handle_input(slot, *input, None),
            SimEvent::Command { event, .. } => self.handle_command_event(slot, event),
            SimEvent::HandshakeStep { handshake, .. } => {
                self.handle_handshake_step(slot, handshake)
            }
            SimEvent::LinkReport {
                peer, has_progress, ..
            } => self.report_link(slot, peer, has_progress),
            SimEvent::CoreFree { .. }
            | SimEvent::NextPacket { .. }
            | SimEvent::DiskResumes { .. } => {
                unreachable!("these events are not for a process")
            }
            SimEvent::ConnectionBreaks { peer, .. }
                if !self.network.has_broken(self.now, slot, peer) =>
            {
                Ok(())
            }
            SimEvent::ConnectionBreaks { peer, .. } => {
                self.network.remove_connection(slot, peer);
                self.record(slot, TraceEntry::Disconnected(peer));
                self.trace_input(slot, 2, u64::from(peer.0));
                let peer = self.nodes[peer.index()].key();
                self.handle_input(slot, MachineInput::Disconnected { peer }, None)
            }
            SimEvent::WriteCompletes { .. } if self.nodes[slot.index()].is_disk_hung(self.now) => {
                let node = &mut self.nodes[slot.index()];
                let boot_count = node.boot_count;
                let write_id = node.disk.pending_write(node.hung_writes as usize);
                node.hung_writes += 1;
                if let Some(write_id) = write_id {
                    self.schedule(
                        self.now + WRITE_TIMEOUT,
                        SimEvent::WriteTimesOut {
                            slot,
                            boot_count,
                            write_id,
                        },
                    );
                }
                Ok(())
            }
            SimEvent::WriteTimesOut { write_id, .. }
                if self.nodes[slot.index()].disk.pending_write(0) != Some(write_id) =>
            {
                Ok(())
            }
            SimEvent::WriteTimesOut { write_id, .. } => {
                self.record(slot, TraceEntry::WriteFailed(write_id));
                self.trace_input(slot, 5, write_id.0);
                self.handle_input(
                    slot,
                    MachineInput::StoreFailed {
                        write_id,
                        error: "the disk does not answer".to_owned(),
                    },
                    None,
                )
            }
            SimEvent::TaskEnds { group, .. } => self.end_task(slot, group),
            SimEvent::ProgramJobEnds { .. } => self.end_program_job(slot),
            SimEvent::JobEnds { .. } => {
                self.end_job(slot);
                Ok(())
            }
            SimEvent::WriteCompletes { .. } => {
                self.check_files(slot)?;
                self.complete_write(slot)
            }
            SimEvent::LogsReopen { .. } => self.reopen_logs(slot),
            SimEvent::WriteFails { write_id, .. } => {
                self.record(slot, TraceEntry::WriteFailed(write_id));
                self.trace_input(slot, 4, write_id.0);
                self.handle_input(
                    slot,
                    MachineInput::StoreFailed {
                        write_id,
                        error: "no space left on device".to_owned(),
                    },
                    None,
                )
            }
            SimEvent::FloodFrame { to, left, .. } => self.send_flood_frame(slot, to, left),
        }
    }

    fn handle_timeout(&mut self, slot: Slot, due: Time) -> Result<(), Violation> {
        match &mut self.nodes[slot.index()].process {
            Some(process) if process.next_wakeup == Some(due) => process.next_wakeup = None,
            // A newer timeout has replaced this one.
            Some(_) | None => return Ok(()),
        }
        self.record(slot, TraceEntry::Timeout);
        self.trace_input(slot, 0, 0);
        self.handle_input(slot, MachineInput::Timeout, None)
    }

    fn receive_frame(
        &mut self,
        slot: Slot,
        from: Slot,
        channel: Channel,
        mut bytes: Bytes,
        waited: Duration,
    ) -> Result<(), Violation> {
        self.greet(slot, from);
        let sender = &self.nodes[from.index()];
        let peer = sender.key();
        let source = sender.address;
        let mut fenced = None;
        if let Some((header, kind)) = read_frame_kind(&bytes) {
            self.record(slot, TraceEntry::Received(kind, from));
            if let Some(change) = &self.nodes[slot.index()].command_change
                && kind == MessageKind::GROUP_RAFT
            {
                change.apply(&mut bytes);
            }
            let process = self.nodes[slot.index()].process.as_ref().expect("it is up");
            // Timers that are due may run together with the frame and change state on their own.
            let is_only_cause = process.next_wakeup.is_none_or(|wakeup| wakeup > self.now);
            if is_only_cause
                && let Some(view) = &process.view
                && self
                    .checkers
                    .epoch_fence
                    .forbids(&view.cluster_state, &header, kind)
            {
                fenced = Some(FencedFrame { header, kind });
            }
        }
        self.trace_input(slot, 1, u64::from(from.0));
        self.trace.add_bytes(&bytes);
        self.current_sender = Some(from);
        let result = self.handle_input(
            slot,
            MachineInput::Received {
                peer,
                source,
                channel,
                bytes,
                queued_for: waited,
            },
            fenced,
        );
        self.current_sender = None;
        result
    }

    pub(super) fn trace_input(&mut self, slot: Slot, kind: u64, detail: u64) {
        self.trace
            .add_word(self.now.since_origin().as_nanos() as u64);
        self.trace.add_word(u64::from(slot.0) << 8 | 16 | kind);
        self.trace.add_word(detail);
    }

    /// Gives an input to a machine, and carries out its effects.
    pub(super) fn handle_input(
        &mut self,
        slot: Slot,
        input: MachineInput,
        fenced: Option<FencedFrame>,
    ) -> Result<(), Violation> {
        let now = self.nodes[slot.index()].clock.read(self.now);
        self.last_active = slot;
        self.nodes[slot.index()].steps += 1;
        let process = self.nodes[slot.index()]
            .process
            .as_mut()
            .expect("only running processes get inputs");
        process.machine.handle_input(input, now);
        self.apply_effects(slot, fenced)
    }

    /// Gives an input that has an [`InputAnswer`] to a machine, and carries out its effects. `None`
    /// if no process runs there.
    pub(super) fn answer_to(
        &mut self,
        slot: Slot,
        input: MachineInput,
    ) -> Result<Option<InputAnswer>, Violation> {
        let node = &mut self.nodes[slot.index()];
        let Some(process) = &mut node.process else {
            return Ok(None);
        };
        let answer = process
            .machine
            .handle_input(input, node.clock.read(self.now));
        self.apply_effects(slot, None)?;
        Ok(answer)
    }

    /// Takes the effects of a machine, passes them to the checkers, and carries them out in order.
    pub(super) fn apply_effects(
        &mut self,
        slot: Slot,
        fenced: Option<FencedFrame>,
    ) -> Result<(), Violation> {
        let mut effects = std::mem::take(&mut self.effects);
        let process = self.nodes[slot.index()]
            .process
            .as_mut()
            .expect("only running processes have effects");
        while let Some(effect) = process.machine.poll_effect() {
            effects.push(effect);
        }
        hivemind_core::assert_no_replica_panicked(&process.machine);
        if self.is_forked {
            effects.retain(|effect| {
                !matches!(
                    effect,
                    Effect::Applied { .. }
                        | Effect::View { .. }
                        | Effect::Desired { .. }
                        | Effect::Reply { .. }
                )
            });
        } else {
            self.record_committed_events(slot, &effects)?;
        }
        if let Some(fenced) = fenced {
            let node = &self.nodes[slot.index()];
            let view = node.view().expect("a frame is only fenced by a view");
            let at = CheckContext {
                slot,
                name: &node.name,
                time: self.now,
            };
            let effect_of_frame = FrameEffect::of(&effects);
            self.checkers.epoch_fence.frame_handled(
                at,
                &view.cluster_state,
                &fenced.header,
                fenced.kind,
                effect_of_frame,
            )?;
        }
        for effect in effects.drain(..) {
            self.apply_effect(slot, effect)?;
        }
        self.effects = effects;
        if self.shared.uses_files() {
            self.schedule_jobs(slot);
        }
        self.schedule_tasks(slot);
        self.schedule_reopening(slot);
        self.schedule_timeout(slot);
        Ok(())
    }

    fn schedule_timeout(&mut self, slot: Slot) {
        let node = &mut self.nodes[slot.index()];
        let Some(process) = &mut node.process else {
            return;
        };
        let wanted = process
            .machine
            .poll_timeout()
            .map(|at| node.clock.to_virtual(at).max(self.now));
        if wanted != process.next_wakeup {
            process.next_wakeup = wanted;
            if let Some(at) = wanted {
                let boot_count = node.boot_count;
                self.schedule(
                    at,
                    SimEvent::Timeout {
                        slot,
                        boot_count,
                        due: at,
                    },
                );
            }
        }
    }

    fn apply_effect(&mut self, slot: Slot, effect: Effect) -> Result<(), Violation> {
        match effect {
            Effect::Send { to, channel, bytes } => self.send(slot, &to, channel, bytes),
            Effect::Store { write_id, writes } => {
                self.check_removals(slot, &writes)?;
                self.check_votes(slot, &writes)?;
                self.submit_writes(slot, write_id, writes);
                Ok(())
            }
            Effect::Reply { request, reply } => {
                self.check_reply(slot, request, &reply)?;
                self.record_reply(slot, request, reply);
                Ok(())
            }
            Effect::View { view, changed } => self.view_changed(slot, view, &changed),
            Effect::Applied {
                position,
                logged,
                event,
            } => self.event_applied(slot, position, (&event, &logged)),
            Effect::Desired { role: _, desired } => self.desired_state_changed(slot, &desired),
            Effect::Order(order) => self.handle_order(slot, order, true).map(drop),
            // Simulated commands print nothing.
            Effect::ReadOutput(_) => Ok(()),
            Effect::Report(report) => self.handle_report(slot, report),
            Effect::Halt(reason) => self.handle_halt(slot, reason),
        }
    }

    fn send(
        &mut self,
        slot: Slot,
        to: &Destination,
        channel: Channel,
        bytes: Bytes,
    ) -> Result<(), Violation> {
        let kind = match read_frame_kind(&bytes) {
            Some((header, kind)) => {
                self.observe_leader(&header);
                self.nodes[slot.index()].last_header = Some(header);
                kind
            }
            None => {
                return Err(self
                    .context(slot)
                    .violation(Invariant::Sound, "it sent an invalid frame"));
            }
        };
        let limit = if channel == Channel::Datagram {
            DATAGRAM_LIMIT
        } else {
            STREAM_LIMIT
        };
        if bytes.len() > limit {
            let details = format!(
                "a frame of {} bytes ({kind}); the limit of its channel is {limit}",
                bytes.len()
            );
            return Err(self.context(slot).violation(Invariant::Sound, details));
        }
        self.traffic.count(kind, channel, bytes.len());
        self.nodes[slot.index()].sent_messages += 1;
        self.nodes[slot.index()].sent_bytes += wire_bytes(channel, bytes.len());
        self.trace
            .add_word(u64::from(slot.0) << 8 | 32 | channel as u64);
        self.trace.add_bytes(&bytes);
        let Some(target) = self.find_recipient(slot, to) else {
            return Ok(());
        };
        self.record(slot, TraceEntry::Sent(kind, target));
        if self.nodes[slot.index()].site != self.nodes[target.index()].site {
            for end in [slot, target] {
                self.nodes[end.index()].bytes_beyond_site += wire_bytes(channel, bytes.len());
            }
        }
        let recipient = Recipient {
            slot: target,
            by_key: to.key.is_some(),
        };
        if self.nodes[slot.index()].byzantine.is_none() {
            self.transmit(slot, recipient, channel, bytes);
            return Ok(());
        }
        for bytes in self.tamper_frames(slot, channel, bytes) {
            self.transmit(slot, recipient, channel, bytes);
        }
        Ok(())
    }

    /// Sends a frame over the network.
    pub(super) fn transmit(
        &mut self,
        slot: Slot,
        recipient: Recipient,
        channel: Channel,
        bytes: Bytes,
    ) {
        self.charge(|costs| costs.send);
        if self.network.bandwidth.is_slow(slot, recipient.slot)
            && self.network.carries(slot, recipient.slot)
        {
            self.queue_frame(slot, recipient, channel, bytes);
            return;
        }
        let delivery = self
            .network
            .send(self.now, slot, recipient, channel, &bytes);
        self.schedule_delivery(slot, recipient, channel, bytes, delivery);
    }

    pub(super) fn schedule_delivery(
        &mut self,
        slot: Slot,
        recipient: Recipient,
        channel: Channel,
        bytes: Bytes,
        delivery: Delivery,
    ) {
        let target = recipient.slot;
        let boot_count = self.nodes[target.index()].boot_count;
        match delivery {
            Delivery::Arrives { first, duplicate } => {
                if let Some(duplicate) = duplicate {
                    self.schedule(
                        duplicate,
                        SimEvent::FrameArrives {
                            slot: target,
                            boot_count,
                            from: slot,
                            channel,
                            bytes: bytes.clone(),
                        },
                    );
                }
                self.schedule(
                    first,
                    SimEvent::FrameArrives {
                        slot: target,
                        boot_count,
                        from: slot,
                        channel,
                        bytes,
                    },
                );
            }
            Delivery::Lost => {}
            Delivery::ConnectionBreaks(at) => {
                // A sender that addressed only an address is not notified.
                if recipient.by_key {
                    let boot_count = self.nodes[slot.index()].boot_count;
                    self.schedule(
                        at,
                        SimEvent::ConnectionBreaks {
                            slot,
                            boot_count,
                            peer: target,
                        },
                    );
                }
            }
            Delivery::NoConnection(outcome) => {
                self.handle_missing_connection(slot, recipient, channel, outcome)
            }
        }
    }

    /// Handles a frame for which there is no connection. If a datagram is not sent now, and the
    /// reason says nothing about the peer, the machine gets [`MachineInput::Unsent`].
    fn handle_missing_connection(
        &mut self,
        slot: Slot,
        recipient: Recipient,
        channel: Channel,
        outcome: RouteOutcome,
    ) {
        if outcome == (RouteOutcome::Queued { starts_dial: true }) {
            self.start_dials(slot);
        }
        if outcome != RouteOutcome::DroppedInBackoff
            && recipient.by_key
            && channel == Channel::Datagram
        {
            let boot_count = self.nodes[slot.index()].boot_count;
            let peer = self.nodes[recipient.slot.index()].key();
            self.schedule(
                self.now,
                SimEvent::DriverInput {
                    slot,
                    boot_count,
                    input: MachineInput::Unsent { peer }.into(),
                },
            );
        }
    }

    /// Returns the node for a destination. With a key, it is the node with that key, if it is
    /// connected or one of the addresses is its own. Without a key, it is the first node at one of
    /// the addresses.
    fn find_recipient(&self, from: Slot, to: &Destination) -> Option<Slot> {
        let at = |address| {
            self.slots_by_address
                .get(address)
                .copied()
                .filter(|target| *target != from)
        };
        match &to.key {
            None => to.addresses.iter().find_map(at),
            Some(key) => {
                let target = self
                    .slots_by_key
                    .get(key)
                    .copied()
                    .filter(|target| *target != from)?;
                let is_reachable = self.network.is_connected(from, target)
                    || to
                        .addresses
                        .iter()
                        .any(|address| at(address) == Some(target));
                is_reachable.then_some(target)
            }
        }
    }

    fn submit_writes(&mut self, slot: Slot, write_id: WriteId, writes: Vec<Write>) {
        self.trace.add_word(u64::from(slot.0) << 8 | 40);
        self.trace.add_word(write_id.0 << 16 | writes.len() as u64);
        self.record(slot, TraceEntry::Writing(write_id));
        let delay = self.profile.disk_delay(&mut self.disks_rng) + self.extra_disk_delay(slot);
        let node = &mut self.nodes[slot.index()];
        node.disk_busy_until = node.disk_busy_until.max(self.now + delay);
        let done = node.disk_busy_until;
        let boot_count = node.boot_count;
        let completion = match node.disk.submit(write_id, writes) {
            true => SimEvent::WriteCompletes { slot, boot_count },
            false => SimEvent::WriteFails {
                slot,
                boot_count,
                write_id,
            },
        };
        if self.shared.uses_workers() && node.hung_writes == 0 && self.disks_rng.below(2) == 0 {
            node.disk.pass_other_lane();
        }
        self.schedule(done, completion);
    }

    fn record_reply(&mut self, slot: Slot, request: hivemind_core::ids::RequestId, reply: Reply) {
        self.trace.add_word(u64::from(slot.0) << 8 | 41);
        self.record(slot, TraceEntry::Replied(reply_name(&reply)));
        let Some(pending) = self.pending_requests.remove(&request) else {
            return;
        };
        if let (Reply::Published { seq }, RequestPurpose::Publish, true) =
            (&reply, pending.purpose, self.is_measuring)
            && let Some(node) = self.nodes[slot.index()].id()
        {
            let goal = Goal::ConfigActive {
                name: self.nodes[slot.index()].name.clone(),
                node,
                seq: *seq,
            };
            let remaining = self.subscribers_where(|process| {
                !process
                    .directory
                    .as_ref()
                    .is_some_and(|directory| goal.is_reached_by_directory(directory))
            });
            self.convergence.start(
                goal,
                LatencyMetric::ConfigPropagated,
                pending.sent_at,
                self.now,
                remaining,
            );
        }
        self.replies.insert(request, reply);
    }

    fn handle_halt(&mut self, slot: Slot, reason: HaltReason) -> Result<(), Violation> {
        self.record(slot, TraceEntry::Halted(reason.to_string()));
        let node = &mut self.nodes[slot.index()];
        let expected = match &reason {
            HaltReason::Left | HaltReason::Refused(_) => true,
            HaltReason::Storage(_) => node.disk.has_failed() || node.is_disk_hung(self.now),
            // Other nodes have seen later starts than the disk records.
            HaltReason::DuplicateIdentity { .. } => node.overwritten_disk.is_some(),
            // All nodes run the same version.
            HaltReason::RaftLog(_) | HaltReason::UnknownData(_) => false,
        };
        if !expected {
            return Err(self
                .context(slot)
                .violation(Invariant::Sound, format!("the node stopped: {reason}")));
        }
        node.process = None;
        if node.disk.has_failed() {
            self.incidents.count(Incident::FullDisk);
            self.crash_disk(slot);
        } else if node.is_disk_hung(self.now) {
            self.crash_disk(slot);
        } else {
            // A process that stops itself completes its pending writes first.
            while node.disk.complete().is_some() {}
        }
        self.nodes[slot.index()].halt_reason = Some(reason);
        self.process_gone(slot);
        Ok(())
    }

    /// Returns whether a node subscribes to configs.
    pub(super) fn is_subscriber(&self, slot: Slot) -> bool {
        self.nodes[slot.index()].kind == NodeKind::Subscriber
    }
}

fn reply_name(reply: &Reply) -> &'static str {
    match reply {
        Reply::Published { .. } => "published",
        Reply::NotPublished(_) => "not published",
        Reply::Proposed(_) => "proposed",
        Reply::Readable { .. } => "readable",
        Reply::NotReadable => "not readable",
        Reply::GroupOutcome(_) => "group outcome",
        Reply::GroupRead { .. } => "group read",
        Reply::GroupAnswer(_) => "group answer",
        Reply::Recovered(_) => "recovered",
        Reply::ConfirmedAtVoters { .. } => "confirmed at voters",
        Reply::Problems(_) => "problems",
        Reply::Runs(_) => "runs",
    }
}
