//! The inputs that wait for a process without a CPU core, in the order in which the real driver
//! handles them (`hivemind-node/runtime/src/driver`).

use std::collections::VecDeque;

/// The kind of an input, which decides its priority.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InputKind {
    /// Handshake steps. In the real node, separate tasks of the transport handle these.
    Handshakes,
    /// Writes that are now durable.
    Disk,
    /// The machine's timeout.
    Timeout,
    /// Local requests: publish, propose, read.
    LocalRequests,
    /// Frames, and broken connections.
    Frames,
}

/// Largest number of waiting frames. Further datagrams are lost; streams are not read meanwhile, so
/// they lose nothing.
const MAX_FRAMES: usize = 1_024;
/// Number of frames that the driver handles before it checks its other inputs.
const FRAMES_PER_TURN: u32 = 128;

/// The waiting inputs of one process.
#[derive(Debug)]
pub struct ProcessQueue<T> {
    handshakes: VecDeque<T>,
    disk: VecDeque<T>,
    timeout: Option<T>,
    requests: VecDeque<T>,
    frames: VecDeque<T>,
    /// Number of frames to handle before the other inputs are checked.
    frames_left_in_turn: u32,
    /// Number of frames that arrived before the timeout was found due. They are handled first,
    /// because a waiting response must not count as silence.
    frames_before_timeout: Option<usize>,
    /// True if the last input was a handshake step. Then the driver is next.
    last_was_handshake: bool,
    /// True if the process waits for a core or has one.
    pub is_scheduled: bool,
}

impl<T> Default for ProcessQueue<T> {
    fn default() -> Self {
        ProcessQueue {
            handshakes: VecDeque::new(),
            disk: VecDeque::new(),
            timeout: None,
            requests: VecDeque::new(),
            frames: VecDeque::new(),
            frames_left_in_turn: 0,
            frames_before_timeout: None,
            last_was_handshake: false,
            is_scheduled: false,
        }
    }
}

impl<T> ProcessQueue<T> {
    /// Adds an input. A new timeout replaces the previous one, as in the machine.
    pub fn push(&mut self, kind: InputKind, item: T) {
        match kind {
            InputKind::Handshakes => self.handshakes.push_back(item),
            InputKind::Disk => self.disk.push_back(item),
            InputKind::Timeout => self.timeout = Some(item),
            InputKind::LocalRequests => self.requests.push_back(item),
            InputKind::Frames => self.frames.push_back(item),
        }
    }

    /// Returns whether the queue is full, so that a new datagram is lost.
    pub fn is_full(&self) -> bool {
        self.frames.len() >= MAX_FRAMES
    }

    /// Returns whether the driver handles the next frame without giving up its core.
    pub fn continues_with_frames(&self) -> bool {
        self.frames_before_timeout.is_some()
            || (self.frames_left_in_turn > 0 && !self.frames.is_empty())
    }

    /// Returns the next input. Handshake steps and driver inputs alternate.
    pub fn take_next(&mut self) -> Option<T> {
        if (!self.last_was_handshake || self.is_driver_idle())
            && let Some(step) = self.handshakes.pop_front()
        {
            self.last_was_handshake = true;
            return Some(step);
        }
        self.last_was_handshake = false;
        if let Some(frames) = &mut self.frames_before_timeout {
            if *frames > 0 {
                *frames -= 1;
                return self.frames.pop_front();
            }
            self.frames_before_timeout = None;
            return self.timeout.take();
        }
        if self.frames_left_in_turn > 0
            && let Some(frame) = self.frames.pop_front()
        {
            self.frames_left_in_turn -= 1;
            return Some(frame);
        }
        self.frames_left_in_turn = FRAMES_PER_TURN;
        if let Some(completion) = self.disk.pop_front() {
            return Some(completion);
        }
        if self.timeout.is_some() {
            self.frames_before_timeout = Some(self.frames.len());
            return self.take_next();
        }
        self.requests
            .pop_front()
            .or_else(|| self.frames.pop_front())
    }

    /// Returns whether any input waits.
    pub fn has_inputs(&self) -> bool {
        !self.is_driver_idle() || !self.handshakes.is_empty()
    }

    /// Returns whether no input waits for the driver.
    fn is_driver_idle(&self) -> bool {
        self.disk.is_empty()
            && self.timeout.is_none()
            && self.requests.is_empty()
            && self.frames.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn all(queue: &mut ProcessQueue<&'static str>) -> Vec<&'static str> {
        std::iter::from_fn(|| queue.take_next()).collect()
    }

    #[test]
    fn frames_that_arrived_earlier_come_before_the_timeout() {
        let mut queue = ProcessQueue::default();
        for (kind, item) in [
            (InputKind::Frames, "frame"),
            (InputKind::LocalRequests, "read"),
            (InputKind::Timeout, "old timeout"),
            (InputKind::Timeout, "timeout"),
            (InputKind::Disk, "stored"),
        ] {
            queue.push(kind, item);
        }
        assert_eq!(all(&mut queue), ["stored", "frame", "timeout", "read"]);
    }

    #[test]
    fn other_inputs_are_handled_after_a_limited_number_of_frames() {
        let mut queue = ProcessQueue::default();
        (0..200).for_each(|_| queue.push(InputKind::Frames, "frame"));
        assert_eq!(queue.take_next(), Some("frame"));
        queue.push(InputKind::Timeout, "timeout");
        (0..FRAMES_PER_TURN).for_each(|_| assert_eq!(queue.take_next(), Some("frame")));
        queue.push(InputKind::Disk, "stored");
        assert_eq!(queue.take_next(), Some("stored"));
        let left = all(&mut queue);
        assert_eq!(
            (left.len(), left.last()),
            (200 - FRAMES_PER_TURN as usize, Some(&"timeout")),
            "the timeout comes after all frames that arrived before it"
        );
    }

    #[test]
    fn handshake_steps_and_driver_inputs_alternate() {
        let mut queue = ProcessQueue::default();
        (0..3).for_each(|_| queue.push(InputKind::Handshakes, "handshake"));
        (0..2).for_each(|_| queue.push(InputKind::Frames, "frame"));
        assert_eq!(
            all(&mut queue),
            ["handshake", "frame", "handshake", "frame", "handshake"]
        );
    }
}
