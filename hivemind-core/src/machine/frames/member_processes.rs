//! Tells apart the processes that use the id of one member.
//!
//! Each start of a node has its own nonce. After a restart, the frames of the later start count,
//! and late frames of the earlier one are dropped. If the earlier process still sends frames after
//! `duplicate_after`, the later one runs on a copy of its data directory. The process that was
//! there first keeps the id, and the copy must stop.
//!
//! A voter that continues from an older copy of its data has forgotten what it acknowledged, so its
//! frames never count. The leader replaces it and ends its membership, and it joins again.
//!
//! Such a join ends the membership, so it waits until no other process uses the id. If one keeps
//! using it, the joiner is the copy.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use crate::ids::{BootNonce, NodeId};
use crate::time::Time;

/// If this node does not know which process was first, or does not hear one of them any more, it
/// waits this many times longer.
const UNCERTAINTY_FACTOR: u32 = 5;

/// What to do with a frame of a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ProcessCheck {
    /// It comes from the member's current process.
    Current,
    /// Drop it. It is probably a late frame of an earlier process.
    Outdated,
    /// Drop it. It comes from a process on a copy of the member's data directory.
    Copy {
        /// The last address of the process that keeps the id.
        original: SocketAddr,
    },
}

#[derive(Clone, Copy, Debug)]
struct Process {
    boot: BootNonce,
    address: SocketAddr,
    first_frame_at: Time,
    last_frame_at: Time,
}

/// The last two processes of a member, in the order in which this node first heard them.
#[derive(Debug)]
struct Processes {
    first: Process,
    second: Option<Box<Process>>,
    second_is_copy: bool,
}

/// A process that asks to join in the place of a member.
#[derive(Clone, Copy, Debug)]
struct Joiner {
    boot: BootNonce,
    first_request_at: Time,
}

#[derive(Debug, Default)]
pub(super) struct MemberProcesses {
    members: BTreeMap<NodeId, Processes>,
    joiners: BTreeMap<NodeId, Joiner>,
}

impl MemberProcesses {
    /// Handles a frame of a member from this start and address.
    pub(super) fn check(
        &mut self,
        (node, is_voter): (NodeId, bool),
        boot: BootNonce,
        address: SocketAddr,
        duplicate_after: Duration,
        now: Time,
    ) -> ProcessCheck {
        let process = Process {
            boot,
            address,
            first_frame_at: now,
            last_frame_at: now,
        };
        let known = self.members.entry(node).or_insert(Processes {
            first: process,
            second: None,
            second_is_copy: false,
        });
        known.check(process, is_voter, duplicate_after)
    }

    /// Handles a request to join in the place of a member. If the joiner is a copy, returns the
    /// address of the original.
    pub(super) fn check_joiner(
        &mut self,
        node: NodeId,
        boot: BootNonce,
        duplicate_after: Duration,
        now: Time,
    ) -> Option<SocketAddr> {
        let known = self
            .joiners
            .get(&node)
            .copied()
            .filter(|joiner| joiner.boot == boot);
        let joiner = known.unwrap_or(Joiner {
            boot,
            first_request_at: now,
        });
        self.joiners.insert(node, joiner);
        // The joiner can do no harm meanwhile, so late frames get twice the usual time.
        let original = self
            .rivals(node)
            .find(|rival| rival.last_frame_at > joiner.first_request_at + duplicate_after * 2)?;
        Some(original.address)
    }

    /// Whether a process other than the joiner has just used the id of a member.
    pub(super) fn is_in_use(&self, node: NodeId, duplicate_after: Duration, now: Time) -> bool {
        self.rivals(node)
            .any(|rival| now.since(rival.last_frame_at) < duplicate_after)
    }

    pub(super) fn is_reverted(&self, node: NodeId, duplicate_after: Duration) -> bool {
        let Some(Processes {
            first,
            second: Some(second),
            ..
        }) = self.members.get(&node)
        else {
            return false;
        };
        // Late frames of a former process end sooner.
        second.boot < first.boot
            && second.last_frame_at.since(first.last_frame_at) > duplicate_after
    }

    /// The processes of a member that were there before its joiner.
    fn rivals(&self, node: NodeId) -> impl Iterator<Item = &Process> {
        let joiner = self.joiners.get(&node).map(|joiner| joiner.boot);
        let known = self.members.get(&node);
        let first = known.map(|known| &known.first);
        let second = known
            .filter(|known| !known.second_is_copy)
            .and_then(|known| known.second.as_deref());
        first
            .into_iter()
            .chain(second)
            .take_while(move |process| Some(process.boot) != joiner)
    }

    pub(super) fn remove(&mut self, node: NodeId) {
        self.joiners.remove(&node);
        self.members.remove(&node);
    }
}

impl Processes {
    fn check(
        &mut self,
        process: Process,
        is_voter: bool,
        duplicate_after: Duration,
    ) -> ProcessCheck {
        let now = process.last_frame_at;
        let long = duplicate_after * UNCERTAINTY_FACTOR;
        if process.boot == self.first.boot {
            self.first = Process {
                first_frame_at: self.first.first_frame_at,
                ..process
            };
            let Some(second) = &self.second else {
                return ProcessCheck::Current;
            };
            let is_first_certain =
                second.first_frame_at.since(self.first.first_frame_at) >= duplicate_after;
            self.second_is_copy |= now.since(second.first_frame_at)
                > if is_first_certain {
                    duplicate_after
                } else {
                    long
                };
            return self.current_or_outdated(process.boot);
        }
        let current = self.current();
        match self.second.as_deref_mut() {
            Some(second) if second.boot == process.boot => {
                *second = Process {
                    first_frame_at: second.first_frame_at,
                    ..process
                };
                if self.second_is_copy {
                    return ProcessCheck::Copy {
                        original: self.first.address,
                    };
                }
                let is_first_gone =
                    now.since(self.first.last_frame_at.max(second.first_frame_at)) > long;
                if is_first_gone && (second.boot > self.first.boot || !is_voter) {
                    *self = Processes {
                        first: *second,
                        second: None,
                        second_is_copy: false,
                    };
                }
            }
            // A frame from before the last restart. Long after it, the frame comes from an older
            // copy of the data directory.
            Some(second)
                if process.boot < current.boot && now.since(second.first_frame_at) <= long =>
            {
                return ProcessCheck::Outdated;
            }
            Some(_) | None => {
                *self = Processes {
                    first: current,
                    second: Some(Box::new(process)),
                    second_is_copy: false,
                }
            }
        }
        self.current_or_outdated(process.boot)
    }

    /// The process whose frames count.
    fn current(&self) -> Process {
        self.second
            .as_deref()
            .copied()
            .filter(|second| !self.second_is_copy && second.boot > self.first.boot)
            .unwrap_or(self.first)
    }

    fn current_or_outdated(&self, boot: BootNonce) -> ProcessCheck {
        if self.current().boot == boot {
            ProcessCheck::Current
        } else {
            ProcessCheck::Outdated
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: NodeId = NodeId::new(1, 7);
    const DUPLICATE_AFTER: Duration = Duration::from_secs(3);

    /// Passes a frame from the start with this number, whose process has an address of its own.
    fn frame(processes: &mut MemberProcesses, start: u32, millis: u64) -> ProcessCheck {
        let at = Time::from_origin(Duration::from_millis(millis));
        processes.check(
            (NODE, false),
            BootNonce::new(start, 0),
            address(start),
            DUPLICATE_AFTER,
            at,
        )
    }

    fn address(start: u32) -> SocketAddr {
        SocketAddr::from(([10, 0, 0, start as u8], 7000))
    }

    #[test]
    fn after_a_quick_restart_only_the_later_start_counts() {
        let mut processes = MemberProcesses::default();
        assert_eq!(frame(&mut processes, 1, 0), ProcessCheck::Current);
        for (start, restarted_at) in [(2, 60_000), (3, 60_100), (4, 60_200)] {
            assert_eq!(
                frame(&mut processes, start, restarted_at),
                ProcessCheck::Current
            );
            assert_eq!(
                frame(&mut processes, start - 1, restarted_at + 10),
                ProcessCheck::Outdated,
                "a late frame"
            );
        }
        assert_eq!(frame(&mut processes, 4, 90_000), ProcessCheck::Current);
    }

    #[test]
    fn a_copy_is_refused_while_the_original_runs() {
        for copied in [4, 6] {
            let mut processes = MemberProcesses::default();
            frame(&mut processes, 5, 0);
            frame(&mut processes, copied, 60_000);
            frame(&mut processes, 5, 61_000);
            assert_eq!(
                frame(&mut processes, 5, 63_100),
                ProcessCheck::Current,
                "the original keeps the id"
            );
            assert_eq!(
                frame(&mut processes, copied, 63_200),
                ProcessCheck::Copy {
                    original: address(5)
                }
            );
            assert_eq!(
                frame(&mut processes, 7, 70_000),
                ProcessCheck::Current,
                "the original restarts"
            );
            assert_eq!(frame(&mut processes, 7, 80_000), ProcessCheck::Current);
        }
    }

    #[test]
    fn an_older_copy_of_a_process_that_is_gone_is_accepted() {
        let mut processes = MemberProcesses::default();
        frame(&mut processes, 5, 0);
        assert_eq!(
            frame(&mut processes, 4, 60_000),
            ProcessCheck::Outdated,
            "the later start may still run"
        );
        assert_eq!(frame(&mut processes, 4, 75_100), ProcessCheck::Current);
    }

    #[test]
    fn an_older_copy_is_also_accepted_after_a_process_that_ran_only_briefly() {
        let mut processes = MemberProcesses::default();
        frame(&mut processes, 5, 0);
        frame(&mut processes, 6, 60_000);
        assert_eq!(
            frame(&mut processes, 4, 61_000),
            ProcessCheck::Outdated,
            "it may be a late frame"
        );
        assert_eq!(
            frame(&mut processes, 4, 76_000),
            ProcessCheck::Outdated,
            "the later start may still run"
        );
        assert_eq!(frame(&mut processes, 4, 91_100), ProcessCheck::Current);
    }

    #[test]
    fn a_voter_on_an_older_copy_of_its_data_never_counts() {
        let mut processes = MemberProcesses::default();
        let mut frame = |start, seconds| {
            let at = Time::from_origin(Duration::from_secs(seconds));
            processes.check(
                (NODE, true),
                BootNonce::new(start, 0),
                address(start),
                DUPLICATE_AFTER,
                at,
            )
        };
        frame(5, 0);
        assert!(
            [60, 70, 80, 200]
                .into_iter()
                .all(|seconds| frame(4, seconds) == ProcessCheck::Outdated)
        );
        assert_eq!(
            frame(6, 300),
            ProcessCheck::Current,
            "a restart from the latest data"
        );
    }

    #[test]
    fn a_join_waits_only_for_other_processes_and_only_until_they_are_silent() {
        let at = |seconds| Time::from_origin(Duration::from_secs(seconds));
        for (joiner, must_wait) in [(5, false), (6, true)] {
            let mut processes = MemberProcesses::default();
            frame(&mut processes, 5, 60_000);
            assert_eq!(
                processes.check_joiner(NODE, BootNonce::new(joiner, 0), DUPLICATE_AFTER, at(61)),
                None
            );
            assert_eq!(
                processes.is_in_use(NODE, DUPLICATE_AFTER, at(61)),
                must_wait
            );
            assert!(!processes.is_in_use(NODE, DUPLICATE_AFTER, at(63)));
            assert_eq!(
                processes.check_joiner(NODE, BootNonce::new(joiner, 0), DUPLICATE_AFTER, at(90)),
                None
            );
        }
    }

    #[test]
    fn a_node_that_first_heard_the_copy_does_not_refuse_the_original_at_once() {
        let mut processes = MemberProcesses::default();
        frame(&mut processes, 6, 0);
        frame(&mut processes, 5, 100);
        assert_eq!(frame(&mut processes, 6, 4_000), ProcessCheck::Current);
        assert_eq!(frame(&mut processes, 5, 4_100), ProcessCheck::Outdated);
        assert_eq!(
            frame(&mut processes, 5, 19_200),
            ProcessCheck::Current,
            "the copy has stopped"
        );
    }
}
