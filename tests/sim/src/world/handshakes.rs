//! Runs the handshakes by which nodes connect. Limits and backoff are in `dialer.rs`.

use std::time::Duration;

use hivemind_core::machine::MachineInput;
use hivemind_core::time::Time;

use super::{SimEvent, World};
use crate::checkers::Violation;
use crate::network::{HandshakeResponse, Recipient, Slot};

/// Time until the first flight of a handshake is retransmitted (RFC 9002 section 6.2.2: three times
/// the initial round trip).
const REPEAT_AFTER: Duration = Duration::from_secs(1);

/// Time without a response after which the machine is notified. The attempt continues.
const UNANSWERED_AFTER: Duration = Duration::from_millis(1_200);

/// With shared cores, a handshake counts towards the limit for this long. A slower one waits for
/// its peer, not for a core.
const COUNTED_FOR: Duration = Duration::from_millis(200);

/// A step of a handshake, at the node where it happens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StepKind {
    /// The first message arrives at the called node.
    ClientHello,
    /// The response arrives at the caller.
    ServerHello,
    /// The caller's proof arrives at the called node, which now has a connection.
    ClientFinished,
    /// The confirmation arrives at the caller, which now has a connection, too.
    Done,
    /// The caller learns that the called node is at a limit.
    Refused,
    /// The caller retransmits the first message, if there is no response.
    Repeat,
    /// The caller notifies its machine, if there is no response.
    NotifyUnanswered,
    /// The caller tries again after a refusal.
    Retry,
    /// The handshake no longer counts towards the limit for shared cores.
    StopCounting,
    /// The caller gives up.
    GiveUp,
}

/// A step of the caller's attempt `number`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct HandshakeStep {
    /// The node at the other side.
    pub(crate) peer: Slot,
    pub(crate) number: u64,
    pub(crate) step: StepKind,
}

impl World {
    /// Starts as many connection attempts of a node as the limits allow.
    pub(super) fn start_dials(&mut self, slot: Slot) {
        while self.network.dialer(slot).has_queued()
            && self
                .cores
                .as_mut()
                .is_none_or(|cores| cores.may_start_handshake(slot))
        {
            let Some((peer, number)) = self.network.start_dial(slot) else {
                return;
            };
            if let Some(cores) = &mut self.cores {
                cores.handshake_started(slot, number);
                self.schedule_step(
                    slot,
                    self.now + COUNTED_FOR,
                    HandshakeStep {
                        peer,
                        number,
                        step: StepKind::StopCounting,
                    },
                );
            }
            let give_up = self.now + self.network.connect_timeout(slot, peer);
            self.schedule_step(
                slot,
                give_up,
                HandshakeStep {
                    peer,
                    number,
                    step: StepKind::GiveUp,
                },
            );
            self.schedule_step(
                slot,
                self.now + REPEAT_AFTER,
                HandshakeStep {
                    peer,
                    number,
                    step: StepKind::Repeat,
                },
            );
            self.schedule_step(
                slot,
                self.now + UNANSWERED_AFTER,
                HandshakeStep {
                    peer,
                    number,
                    step: StepKind::NotifyUnanswered,
                },
            );
            self.send_step(
                slot,
                Duration::ZERO,
                HandshakeStep {
                    peer,
                    number,
                    step: StepKind::ClientHello,
                },
            );
        }
    }

    fn schedule_step(&mut self, slot: Slot, at: Time, handshake: HandshakeStep) {
        let boot_count = self.nodes[slot.index()].boot_count;
        self.schedule(
            at,
            SimEvent::HandshakeStep {
                slot,
                boot_count,
                handshake,
            },
        );
    }

    /// Sends a handshake message to the other side after a delay. Returns the arrival time.
    fn send_step(
        &mut self,
        slot: Slot,
        delay: Duration,
        HandshakeStep { peer, number, step }: HandshakeStep,
    ) -> Option<Time> {
        let arrives = self.network.handshake_arrival(self.now, slot, peer)? + delay;
        self.schedule_step(
            peer,
            arrives,
            HandshakeStep {
                peer: slot,
                number,
                step,
            },
        );
        Some(arrives)
    }

    pub(super) fn handle_handshake_step(
        &mut self,
        slot: Slot,
        handshake: HandshakeStep,
    ) -> Result<(), Violation> {
        let HandshakeStep { peer, number, step } = handshake;
        let next = |step| HandshakeStep { peer, number, step };
        match step {
            StepKind::ClientHello => match self.network.answer_handshake(self.now, slot, peer) {
                HandshakeResponse::Refused => {
                    self.send_step(slot, Duration::ZERO, next(StepKind::Refused));
                }
                HandshakeResponse::Accepted(delay) => {
                    self.charge(|costs| costs.handshake);
                    self.send_step(slot, delay, next(StepKind::ServerHello));
                }
            },
            StepKind::ServerHello if self.network.dialer(slot).is_active(peer, number) => {
                self.charge(|costs| costs.handshake);
                self.network.dialer(slot).mark_answered(peer);
                self.send_step(slot, Duration::ZERO, next(StepKind::ClientFinished));
            }
            StepKind::ClientFinished
                if self.network.dialer(slot).finish_handshake(self.now, peer) =>
            {
                self.charge(|costs| costs.handshake);
                if !self.free_connection_slot(slot, peer) {
                    self.send_step(slot, Duration::ZERO, next(StepKind::Refused));
                    return Ok(());
                }
                // Frames that this side sends arrive after its last handshake message.
                let ready = self
                    .send_step(slot, Duration::ZERO, next(StepKind::Done))
                    .unwrap_or(self.now);
                self.network.connect(slot, peer, ready);
                self.send_backlog(slot, peer);
            }
            StepKind::Done if self.network.dialer(slot).is_active(peer, number) => {
                self.free_connection_slot(slot, peer);
                self.network.connect(slot, peer, self.now);
                self.send_backlog(slot, peer);
                self.network.dialer(slot).mark_connected(peer);
                self.handshake_finished(slot, number);
                self.start_dials(slot);
            }
            StepKind::Repeat if self.network.dialer(slot).is_unanswered(peer, number) => {
                self.send_step(slot, Duration::ZERO, next(StepKind::ClientHello));
            }
            StepKind::NotifyUnanswered if self.network.dialer(slot).is_unanswered(peer, number) => {
                if self.network.dialer(slot).is_by_key(peer) {
                    let boot_count = self.nodes[slot.index()].boot_count;
                    let peer = self.nodes[peer.index()].key();
                    self.schedule(
                        self.now,
                        SimEvent::DriverInput {
                            slot,
                            boot_count,
                            input: MachineInput::DialUnanswered { peer }.into(),
                        },
                    );
                }
            }
            StepKind::Refused if self.network.dialer(slot).is_active(peer, number) => {
                self.network.dialer(slot).mark_refused(peer);
                let again = self.now + self.network.busy_retry_pause();
                self.schedule_step(slot, again, next(StepKind::Retry));
                self.handshake_finished(slot, number);
                self.start_dials(slot);
            }
            StepKind::Retry if self.network.dialer(slot).retry_refused(peer, number) => {
                self.send_step(slot, Duration::ZERO, next(StepKind::ClientHello));
            }
            StepKind::GiveUp if self.network.dialer(slot).is_active(peer, number) => {
                self.give_up(slot, peer)
            }
            StepKind::StopCounting => self.handshake_finished(slot, number),
            StepKind::ServerHello
            | StepKind::ClientFinished
            | StepKind::Done
            | StepKind::Refused
            | StepKind::Repeat
            | StepKind::NotifyUnanswered
            | StepKind::Retry
            | StepKind::GiveUp => {}
        }
        Ok(())
    }

    /// Like the real transport, a node prefers its connections to voters and neighbors.
    fn free_connection_slot(&mut self, slot: Slot, peer: Slot) -> bool {
        let is_essential = |other: Slot| {
            self.nodes[slot.index()].view().is_some_and(|view| {
                let state = &view.cluster_state;
                let is_neighbor = |node| {
                    state
                        .neighborhood_of(view.node)
                        .is_some_and(|(_, own)| own.members.contains(node))
                };
                state
                    .member_by_key(&self.nodes[other.index()].key())
                    .is_some_and(|member| state.is_voter(member.node) || is_neighbor(&member.node))
            })
        };
        self.network
            .free_connection_slot(self.now, slot, peer, is_essential)
    }

    fn handshake_finished(&mut self, slot: Slot, number: u64) {
        if let Some(next) = self
            .cores
            .as_mut()
            .and_then(|cores| cores.handshake_finished(slot, number))
        {
            self.start_dials(next);
        }
    }

    fn send_backlog(&mut self, slot: Slot, peer: Slot) {
        for (channel, bytes) in self.network.dialer(slot).take_backlog(peer) {
            self.transmit(
                slot,
                Recipient {
                    slot: peer,
                    by_key: true,
                },
                channel,
                bytes,
            );
        }
    }

    fn give_up(&mut self, slot: Slot, peer: Slot) {
        let failed = self.network.give_up(self.now, slot, peer);
        self.start_dials(slot);
        if failed.by_key && !self.network.is_connected(slot, peer) {
            let boot_count = self.nodes[slot.index()].boot_count;
            self.schedule(
                self.now,
                SimEvent::ConnectionBreaks {
                    slot,
                    boot_count,
                    peer,
                },
            );
        }
    }
}
