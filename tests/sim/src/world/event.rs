//! The events in the queue of a world.

use bytes::Bytes;
use hivemind_core::frame::Channel;
use hivemind_core::ids::{GroupId, WriteId};
use hivemind_core::machine::MachineInput;
use hivemind_core::time::Time;

use super::commands::CommandEvent;
use super::handshakes::HandshakeStep;
use crate::network::Slot;
use crate::process_queue::InputKind;

/// A future event in the world.
#[derive(Debug)]
pub(crate) enum SimEvent {
    /// A machine's timeout is due.
    Timeout {
        slot: Slot,
        boot_count: u32,
        due: Time,
    },
    /// A frame arrives at a process.
    FrameArrives {
        slot: Slot,
        boot_count: u32,
        from: Slot,
        channel: Channel,
        bytes: Bytes,
    },
    /// A connection over a slow link may send its next packet.
    NextPacket { from: Slot, to: Slot },
    /// The transport of a process reports on its connection over a slow link.
    LinkReport {
        slot: Slot,
        boot_count: u32,
        peer: Slot,
        has_progress: bool,
    },
    /// A process learns that a connection broke.
    ConnectionBreaks {
        slot: Slot,
        boot_count: u32,
        peer: Slot,
    },
    /// The oldest pending writes of a process become durable.
    WriteCompletes { slot: Slot, boot_count: u32 },
    /// A job of a process has written its files.
    JobEnds { slot: Slot, boot_count: u32 },
    /// A query or a snapshot of an application ends.
    ProgramJobEnds { slot: Slot, boot_count: u32 },
    /// The worker of a Raft group has run its task.
    TaskEnds {
        slot: Slot,
        boot_count: u32,
        group: GroupId,
    },
    /// A process tries to open the logs of its regions again.
    LogsReopen { slot: Slot, boot_count: u32 },
    /// Writes of a process fail.
    WriteFails {
        slot: Slot,
        boot_count: u32,
        write_id: WriteId,
    },
    /// The driver of a process gives up a write that hangs.
    WriteTimesOut {
        slot: Slot,
        boot_count: u32,
        write_id: WriteId,
    },
    /// A process sends the next frame of a flood.
    FloodFrame {
        slot: Slot,
        boot_count: u32,
        to: Slot,
        left: u32,
    },
    /// The driver of a process passes a local request or a notification of the transport to the
    /// machine.
    DriverInput {
        slot: Slot,
        boot_count: u32,
        input: Box<MachineInput>,
    },
    /// A command of a process ends, or its journal becomes durable.
    Command {
        slot: Slot,
        boot_count: u32,
        event: CommandEvent,
    },
    /// A handshake step happens.
    HandshakeStep {
        slot: Slot,
        boot_count: u32,
        handshake: HandshakeStep,
    },
    /// A core has finished an input of a process.
    CoreFree { slot: Slot, boot_count: u32 },
    /// A hung disk may have recovered.
    DiskResumes { slot: Slot },
}

impl SimEvent {
    /// Returns the process that the event is for: its slot and boot count. `None` if it is not for
    /// a process.
    pub(super) fn process(&self) -> Option<(Slot, u32)> {
        match self {
            SimEvent::Timeout {
                slot, boot_count, ..
            }
            | SimEvent::FrameArrives {
                slot, boot_count, ..
            }
            | SimEvent::LinkReport {
                slot, boot_count, ..
            }
            | SimEvent::ConnectionBreaks {
                slot, boot_count, ..
            }
            | SimEvent::WriteCompletes {
                slot, boot_count, ..
            }
            | SimEvent::JobEnds { slot, boot_count }
            | SimEvent::ProgramJobEnds { slot, boot_count }
            | SimEvent::LogsReopen { slot, boot_count }
            | SimEvent::TaskEnds {
                slot, boot_count, ..
            }
            | SimEvent::WriteFails {
                slot, boot_count, ..
            }
            | SimEvent::WriteTimesOut {
                slot, boot_count, ..
            }
            | SimEvent::FloodFrame {
                slot, boot_count, ..
            }
            | SimEvent::DriverInput {
                slot, boot_count, ..
            }
            | SimEvent::Command {
                slot, boot_count, ..
            }
            | SimEvent::HandshakeStep {
                slot, boot_count, ..
            } => Some((*slot, *boot_count)),
            SimEvent::CoreFree { .. }
            | SimEvent::DiskResumes { .. }
            | SimEvent::NextPacket { .. } => None,
        }
    }

    /// Returns the kind of input, for the queue of the process.
    pub(super) fn input_kind(&self) -> InputKind {
        match self {
            SimEvent::Timeout { .. } => InputKind::Timeout,
            SimEvent::FrameArrives { .. }
            | SimEvent::ConnectionBreaks { .. }
            | SimEvent::LinkReport { .. } => InputKind::Frames,
            SimEvent::WriteCompletes { .. }
            | SimEvent::JobEnds { .. }
            | SimEvent::ProgramJobEnds { .. }
            | SimEvent::LogsReopen { .. }
            | SimEvent::TaskEnds { .. }
            | SimEvent::WriteFails { .. }
            | SimEvent::WriteTimesOut { .. } => InputKind::Disk,
            SimEvent::HandshakeStep { .. } => InputKind::Handshakes,
            SimEvent::FloodFrame { .. }
            | SimEvent::DriverInput { .. }
            | SimEvent::Command { .. }
            | SimEvent::CoreFree { .. }
            | SimEvent::DiskResumes { .. }
            | SimEvent::NextPacket { .. } => InputKind::LocalRequests,
        }
    }
}
