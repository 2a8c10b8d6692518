//! The modules under which releases have exported the items of `hivemind-membership`.
//!
//! Each `pub use` here is a promise to applications. That crate has further public items, which
//! only this crate may use, so the lists are explicit. Code in this crate imports all of them from
//! `hivemind_membership`, not from here.

/// Distributes the configs of hosts to their subscribers.
pub mod configs {
    pub use hivemind_membership::configs::{ClusterContext, Configs, Output, PublishOutcome};
}

/// What the machine passes to a subsystem with each input.
pub mod context {
    pub use hivemind_membership::context::{
        Context, DropReason, Outbox, OutgoingMessage, Recipient, Report,
    };
}

/// The Raft group that manages the membership.
pub mod control {
    pub use hivemind_membership::control::{
        ControlOutput, ControlPlane, PrebuiltState, VoterProblem,
    };

    /// Converts the data of version 96024b3.
    pub mod legacy {
        pub use hivemind_membership::control::legacy::{
            ConversionError, cached_addresses, convert_log,
        };
    }
}

/// The event log of a node.
pub mod events {
    pub use hivemind_membership::events::{EventLog, EventLogOutput, GossipPeers};
}

/// The header and the limits of frames.
pub mod frame {
    pub use hivemind_membership::protocol::frame::{
        Channel, DATAGRAM_LIMIT, Frame, Header, LeaderHeartbeat, STREAM_LIMIT, VERSION,
    };
}

/// Failure detection with SWIM.
pub mod membership {
    pub use hivemind_membership::swim::{Membership, Output};
}

/// The messages between nodes.
pub mod message {
    pub use hivemind_membership::protocol::message::{
        AdmissionMessage, ClusterSnapshot, ConfigsMessage, ControlMessage, EventBatch,
        EventsMessage, FailureReport, GroupMessage, GroupOutcome, GroupRequest,
        MAX_REPORTED_MEMBERS, MembershipMessage, Message, ProblemsMessage, ResumeResponse,
        RunsMessage, SnapshotChunk, SnapshotChunkRequest,
    };
}

/// What a machine writes to disk, and reads back at its start.
pub mod storage {
    pub use hivemind_membership::storage::{
        DISK_RESERVE, File, FileError, FileId, FileReader, FileWriter, Files, Identity, Job, Lane,
        NewFile, RaftEntry, RaftSnapshot, RaftWrite, ReadError, RecoveredRaftLog, RecoveredState,
        RecoveredVoter, Sizes, WRITE_TIMEOUT, Write, cached_cluster_state, stored_format,
    };
}

/// The timers of a machine.
pub mod timers {
    pub use hivemind_membership::context::timers::{Timer, Timers};
}
