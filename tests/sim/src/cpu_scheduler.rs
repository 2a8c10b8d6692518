//! CPU cores that all processes of a world share. Handling an input takes CPU time, and other
//! processes wait meanwhile.
//!
//! A world without a CPU scheduler handles every input at the moment it arrives.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use crate::network::Slot;

/// All processes together start at most this many handshakes at the same time, like the nodes of
/// one `hivemind-lite`.
const MAX_HANDSHAKES: usize = 16;

/// CPU time of each kind of work on one core, transport included. The defaults are measured: a
/// round trip over loopback takes 60 µs to 70 µs, a handshake 1.7 ms (quinn 0.11, release build).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CpuCosts {
    /// Receive and handle a frame.
    pub frame: Duration,
    /// Send a frame.
    pub send: Duration,
    /// Handle a timeout, a disk completion or a request.
    pub other: Duration,
    /// One of the three handshake steps that compute signatures.
    pub handshake: Duration,
}

impl Default for CpuCosts {
    fn default() -> Self {
        CpuCosts {
            frame: Duration::from_micros(40),
            send: Duration::from_micros(25),
            other: Duration::from_micros(15),
            handshake: Duration::from_micros(560),
        }
    }
}

impl CpuCosts {
    /// Returns the CPU times of a machine that is `factor` times slower.
    pub fn times(self, factor: u32) -> CpuCosts {
        let CpuCosts {
            frame,
            send,
            other,
            handshake,
        } = self;
        CpuCosts {
            frame: frame * factor,
            send: send * factor,
            other: other * factor,
            handshake: handshake * factor,
        }
    }
}

/// Assigns CPU cores to processes in turn.
#[derive(Debug)]
pub struct CpuScheduler {
    /// CPU time of each kind of work.
    pub costs: CpuCosts,
    /// Share of the CPU time that this world gets, in percent.
    cpu_percent: u32,
    idle_cores: u32,
    /// Processes that wait for a core: the slot and boot count of each.
    run_queue: VecDeque<(Slot, u32)>,
    /// CPU time of the current input so far.
    current_cost: Duration,
    /// Total CPU time used.
    total_busy_time: Duration,
    /// Handshakes that started recently: the caller and its attempt number.
    handshakes: BTreeSet<(Slot, u64)>,
    /// Nodes that wait to start a handshake.
    waiting_callers: VecDeque<Slot>,
}

impl CpuScheduler {
    /// Creates a scheduler with `count` idle cores.
    pub fn new(count: u32, costs: CpuCosts) -> Self {
        CpuScheduler {
            costs,
            cpu_percent: 100,
            idle_cores: count,
            run_queue: VecDeque::new(),
            current_cost: Duration::ZERO,
            total_busy_time: Duration::ZERO,
            handshakes: BTreeSet::new(),
            waiting_callers: VecDeque::new(),
        }
    }

    /// Limits this world to `percent` of the CPU time, like a CPU quota.
    pub fn throttle(&mut self, percent: u32) {
        self.cpu_percent = percent.max(1);
    }

    /// Adds CPU time to the current input.
    pub fn charge(&mut self, cost: Duration) {
        self.current_cost += cost;
    }

    /// Returns how long the current input keeps its core busy, and starts the next one at 0.
    pub fn take_cost(&mut self) -> Duration {
        let cost = std::mem::take(&mut self.current_cost) * 100 / self.cpu_percent;
        self.total_busy_time += cost;
        cost
    }

    /// Returns the total CPU time used.
    pub fn total_busy_time(&self) -> Duration {
        self.total_busy_time
    }

    /// Returns whether a node may start a handshake now. If not,
    /// [`CpuScheduler::handshake_finished`] returns it later.
    pub fn may_start_handshake(&mut self, slot: Slot) -> bool {
        let is_allowed = self.handshakes.len() < MAX_HANDSHAKES;
        if !is_allowed && !self.waiting_callers.contains(&slot) {
            self.waiting_callers.push_back(slot);
        }
        is_allowed
    }

    /// Records that a node started a handshake.
    pub fn handshake_started(&mut self, slot: Slot, number: u64) {
        self.handshakes.insert((slot, number));
    }

    /// Records that a handshake ended or no longer counts as recent. Returns the next node that may
    /// start one.
    pub fn handshake_finished(&mut self, slot: Slot, number: u64) -> Option<Slot> {
        if self.handshakes.remove(&(slot, number)) {
            self.waiting_callers.pop_front()
        } else {
            None
        }
    }

    /// Removes a stopped process and its handshakes. Returns the nodes that may start a handshake
    /// instead.
    pub fn process_stopped(&mut self, slot: Slot) -> Vec<Slot> {
        self.waiting_callers.retain(|caller| *caller != slot);
        let before = self.handshakes.len();
        self.handshakes.retain(|(caller, _)| *caller != slot);
        let freed = (before - self.handshakes.len()).min(self.waiting_callers.len());
        self.waiting_callers.drain(..freed).collect()
    }

    /// Adds a process to the queue for a core.
    pub fn enqueue(&mut self, slot: Slot, boot_count: u32) {
        self.run_queue.push_back((slot, boot_count));
    }

    /// Takes an idle core. Returns false if there is none.
    pub fn take_idle_core(&mut self) -> bool {
        let is_idle = self.idle_cores > 0;
        self.idle_cores -= u32::from(is_idle);
        is_idle
    }

    /// Returns the next process that gets the core. If none waits, the core becomes idle.
    pub fn next_process(&mut self) -> Option<(Slot, u32)> {
        let next = self.run_queue.pop_front();
        self.idle_cores += u32::from(next.is_none());
        next
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn processes_get_a_core_in_turn() {
        let mut cores = CpuScheduler::new(1, CpuCosts::default());
        assert!(cores.take_idle_core() && !cores.take_idle_core());
        cores.enqueue(Slot(1), 1);
        cores.enqueue(Slot(2), 1);
        assert_eq!(
            (
                cores.next_process(),
                cores.next_process(),
                cores.next_process()
            ),
            (Some((Slot(1), 1)), Some((Slot(2), 1)), None)
        );
        assert!(cores.take_idle_core());
    }

    #[test]
    fn handshakes_are_limited_and_a_stopped_process_frees_its_own() {
        let mut cores = CpuScheduler::new(1, CpuCosts::default());
        (0..MAX_HANDSHAKES as u64).for_each(|number| cores.handshake_started(Slot(0), number));
        assert!(
            !cores.may_start_handshake(Slot(1))
                && !cores.may_start_handshake(Slot(2))
                && !cores.may_start_handshake(Slot(1))
        );
        assert_eq!(
            (
                cores.handshake_finished(Slot(0), 3),
                cores.handshake_finished(Slot(0), 3)
            ),
            (Some(Slot(1)), None)
        );
        assert_eq!(cores.process_stopped(Slot(0)), [Slot(2)]);
        assert!(cores.may_start_handshake(Slot(3)));
    }

    #[test]
    fn a_throttled_core_takes_longer_for_the_same_work() {
        let mut cores = CpuScheduler::new(2, CpuCosts::default().times(4));
        cores.charge(cores.costs.frame);
        cores.charge(cores.costs.send);
        assert_eq!(cores.take_cost(), Duration::from_micros(260));
        cores.throttle(10);
        cores.charge(cores.costs.frame);
        assert_eq!(
            (cores.take_cost(), cores.take_cost()),
            (Duration::from_micros(1_600), Duration::ZERO)
        );
    }
}
