//! Lets processes share CPU cores: inputs wait until their process has a core, and keep it busy for
//! as long as they take.

use std::time::Duration;

use hivemind_core::time::Time;

use super::{SimEvent, World};
use crate::checkers::Violation;
use crate::cpu_scheduler::{CpuCosts, CpuScheduler};
use crate::network::Slot;
use crate::process_queue::InputKind;
use hivemind_core::frame::Channel;

impl World {
    /// Makes all processes share `count` cores.
    pub fn share_cores(&mut self, count: u32, costs: CpuCosts) {
        self.cores = Some(CpuScheduler::new(count, costs));
    }

    /// Limits this world to `percent` of the CPU time.
    pub fn throttle(&mut self, percent: u32) {
        if let Some(cores) = &mut self.cores {
            cores.throttle(percent);
        }
        self.trace.add_word(u64::from(percent) << 8 | 15);
    }

    /// Returns the shared cores, or `None` if every input is handled at once.
    pub fn cores(&self) -> Option<&CpuScheduler> {
        self.cores.as_ref()
    }

    /// Adds CPU time to the current input.
    pub(super) fn charge(&mut self, cost: impl FnOnce(&CpuCosts) -> Duration) {
        if let Some(cores) = &mut self.cores {
            let cost = cost(&cores.costs);
            cores.charge(cost);
        }
    }

    /// Handles an event for a process: now, or when the process has a core.
    pub(super) fn dispatch(&mut self, slot: Slot, event: SimEvent) -> Result<(), Violation> {
        let Some(cores) = &mut self.cores else {
            return self.handle_event(slot, self.now, event);
        };
        let node = &mut self.nodes[slot.index()];
        if node.queue.is_full()
            && matches!(
                event,
                SimEvent::FrameArrives {
                    channel: Channel::Datagram,
                    ..
                }
            )
        {
            return Ok(());
        }
        node.queue.push(event.input_kind(), (self.now, event));
        if !std::mem::replace(&mut node.queue.is_scheduled, true) {
            cores.enqueue(slot, node.boot_count);
            if cores.take_idle_core() {
                return self.next_process();
            }
        }
        Ok(())
    }

    /// Continues after a core has finished an input: with the same process, or with the next one in
    /// turn.
    pub(super) fn core_finished(&mut self, slot: Slot, boot_count: u32) -> Result<(), Violation> {
        if self.network.is_up(slot, boot_count) {
            if self.nodes[slot.index()].queue.continues_with_frames()
                && self.nodes[slot.index()]
                    .delay
                    .stalled_until(self.now)
                    .is_none()
            {
                return self.run_process(slot, boot_count);
            }
            if let Some(cores) = &mut self.cores {
                cores.enqueue(slot, boot_count);
            }
        }
        self.next_process()
    }

    fn next_process(&mut self) -> Result<(), Violation> {
        while let Some((slot, boot_count)) =
            self.cores.as_mut().and_then(CpuScheduler::next_process)
        {
            let is_up = self.network.is_up(slot, boot_count);
            if is_up && self.nodes[slot.index()].queue.has_inputs() {
                return self.run_process(slot, boot_count);
            }
            if is_up {
                self.nodes[slot.index()].queue.is_scheduled = false;
            }
        }
        Ok(())
    }

    /// Handles the next input of a process on its core.
    fn run_process(&mut self, slot: Slot, boot_count: u32) -> Result<(), Violation> {
        if let Some((arrived_at, event)) = self.nodes[slot.index()].queue.take_next() {
            let is_frame = event.input_kind() == InputKind::Frames;
            let is_handshake = event.input_kind() == InputKind::Handshakes;
            self.charge(|costs| match (is_frame, is_handshake) {
                (true, _) => costs.frame,
                (_, true) => Duration::ZERO,
                _ => costs.other,
            });
            self.handle_event(slot, arrived_at, event)?;
        }
        let busy = self
            .cores
            .as_mut()
            .map_or(Duration::ZERO, CpuScheduler::take_cost);
        self.schedule(self.now + busy, SimEvent::CoreFree { slot, boot_count });
        Ok(())
    }

    /// Returns how long an input waited that arrived at `arrived_at`.
    pub(super) fn waited(&self, arrived_at: Time) -> Duration {
        self.now.since(arrived_at)
    }
}
