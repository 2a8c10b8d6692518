//! Sends frames over slow links, packet by packet, and tells the machines what the transport would
//! measure.

use std::time::Duration;

use bytes::Bytes;
use hivemind_core::frame::Channel;
use hivemind_core::machine::MachineInput;
use hivemind_core::time::Time;

use super::{SimEvent, World};
use crate::bandwidth::{Bandwidth, QueuedFrame, SlowLink};
use crate::checkers::Violation;
use crate::incidents::Incident;
use crate::network::{Recipient, Slot};

impl World {
    /// Puts a node behind a slow link, until [`World::heal`].
    pub fn slow_link(&mut self, slot: Slot, link: SlowLink) {
        self.incidents.count(Incident::SlowLink);
        self.network.bandwidth.limit(slot, link);
        self.trace.add_word(u64::from(slot.0) << 8 | 24);
    }

    /// Returns the slow links and the send queues.
    pub fn bandwidth(&self) -> &Bandwidth {
        &self.network.bandwidth
    }

    pub(super) fn queue_frame(
        &mut self,
        from: Slot,
        recipient: Recipient,
        channel: Channel,
        bytes: Bytes,
    ) {
        if !self.network.bandwidth.is_sending(from, recipient.slot) {
            self.schedule(
                self.now,
                SimEvent::NextPacket {
                    from,
                    to: recipient.slot,
                },
            );
        }
        self.network
            .bandwidth
            .push(self.now, from, recipient, channel, bytes);
    }

    pub(super) fn send_next_packet(&mut self, from: Slot, to: Slot) {
        if let Some(until) = self.nodes[from.index()].delay.stalled_until(self.now) {
            self.schedule(until, SimEvent::NextPacket { from, to });
            return;
        }
        if !self.network.carries(from, to) {
            // The frames are lost. The network decides when the sender notices that.
            for frame in self.network.bandwidth.take_frames(from, to) {
                if self.network.is_connected(from, to) {
                    self.release_frame(from, frame, self.now);
                }
            }
            return;
        }
        let Some(packet) = self.network.send_packet(self.now, from, to) else {
            return;
        };
        self.schedule(packet.sent_at, SimEvent::NextPacket { from, to });
        let delay = self.network.bandwidth.delay(from, to);
        // A paused receiver acknowledges nothing.
        let has_progress = packet.reports_progress
            && self.nodes[to.index()]
                .delay
                .stalled_until(self.now)
                .is_none();
        self.schedule_link_report(packet.sent_at + delay, to, from, has_progress);
        self.schedule_link_report(packet.sent_at + delay * 2, from, to, has_progress);
        if let Some(frame) = packet.completed_frame {
            self.release_frame(from, frame, packet.sent_at);
        }
    }

    fn release_frame(&mut self, from: Slot, frame: QueuedFrame, sent_at: Time) {
        let start = sent_at.max(frame.repaired_at);
        let delivery = self.network.send_at(
            self.now,
            start,
            from,
            frame.recipient,
            frame.channel,
            &frame.bytes,
        );
        self.schedule_delivery(from, frame.recipient, frame.channel, frame.bytes, delivery);
    }

    /// Does nothing if the machine would learn nothing new.
    fn schedule_link_report(&mut self, at: Time, slot: Slot, peer: Slot, has_progress: bool) {
        let delay = self.network.bandwidth.delay(slot, peer);
        let reported = self
            .reported_delays
            .insert((slot, peer), delay)
            .unwrap_or(Duration::ZERO);
        if has_progress || reported != delay {
            let boot_count = self.nodes[slot.index()].boot_count;
            self.schedule(
                at,
                SimEvent::LinkReport {
                    slot,
                    boot_count,
                    peer,
                    has_progress,
                },
            );
        }
    }

    /// Tells the machines that their links are fast again.
    pub(super) fn report_healed_links(&mut self) {
        for (slot, peer) in std::mem::take(&mut self.reported_delays).into_keys() {
            let boot_count = self.nodes[slot.index()].boot_count;
            self.schedule(
                self.now,
                SimEvent::LinkReport {
                    slot,
                    boot_count,
                    peer,
                    has_progress: false,
                },
            );
        }
    }

    pub(super) fn report_link(
        &mut self,
        slot: Slot,
        peer: Slot,
        has_progress: bool,
    ) -> Result<(), Violation> {
        let round_trip = self.network.bandwidth.delay(slot, peer) * 2
            + self.profile.min_latency
            + self.profile.max_latency;
        self.trace_input(slot, 9, u64::from(peer.0));
        let peer = self.nodes[peer.index()].key();
        self.handle_input(
            slot,
            MachineInput::Link {
                peer,
                round_trip,
                has_progress,
            },
            None,
        )
    }
}
