//! A part of `hivemind-node`, which chooses what is public: depend on that crate, not on this one.
//!
//! Runs one node: the machine of `hivemind-core`, with tokio, QUIC and a disk.
//!
//! [`Node`] starts it, and all other parts use it through a [`NodeHandle`]. It knows no rule of the
//! protocol, and no concrete role.

mod api_node;
pub mod audit;
pub mod backup;
mod ca_key_store;
mod commands;
mod driver;
pub mod enroll;
mod feed;
mod handle;
mod legacy;
pub mod measurements;
mod node;
pub mod outbox;
mod port_trials;
mod problem_board;
mod reconciler;
mod recovery;
pub mod registry;
mod rollout_messages;
pub mod runs;
mod seeds;
mod services;
mod state_machine;
#[cfg(any(test, feature = "testing"))]
pub mod testing;

pub use driver::{AppliedEvent, NodeStatus, RoleReport, StopReason};
pub use feed::{Feed, FeedItem};
pub use handle::event_queue::{Disposal, EventQueue, Selection as SetAsideSelection};
pub use handle::table_copies::{CopyPrefixes, CopyPrefixesError, CopyStatus};
pub use handle::tunnels::Tunnel;
pub use handle::{
    NodeHandle, NodePublishError, ReadError, RegionCopy, ask_later, propose_later, until_offline,
};
pub use node::{
    CaRotationError, CredentialSecret, DEFAULT_RESTART_GRACE, Error, JoinError, JoinTokenRequest,
    MembershipError, NewCredential, Node, NodeBackupError, NodeBuilder, NodeStartError,
    SecretCreationError, StartBackupError, advertised_addresses, own_address,
};
pub use reconciler::ApplyStatus;
pub use recovery::{RecoveryKey, RecoveryStatement, RecoveryTextError};
pub use seeds::{DEFAULT_PORT, Seed, SeedError, resolve_concurrently};
pub use services::Services;
pub use state_machine::{
    Replicated, StateMachine, StateMachineError, StateMachineVersion, StateWatch,
};

/// What only other crates of hivemind need. It is not offered to programs, and may change with any
/// version.
#[doc(hidden)]
pub mod internal {
    pub use crate::backup::offline::{backup_stream, sealed_ca_key, stored_trusted_cas};
    pub use crate::backup::one_region::{
        RegionBackupError, add_to_upload, head_for_upload, plan_region_restore, start_region_backup,
    };
    pub use crate::backup::sealed_text::MIN_PASSPHRASE;
    pub use crate::driver::ProtocolRuntime;
    pub use crate::enroll::working_member::find_working_member;
    pub use crate::handle::announcements::Announcements;
    pub use crate::handle::pipeline::max_piece;
    pub use crate::runs::upload::Upload;
    pub use hivemind_storage::internal::{DiskBudget, DiskUse};

    /// Like [`NodeBuilder::protocol_runtime`](crate::NodeBuilder::protocol_runtime), and the
    /// runtime's thread also does short work of regions.
    pub fn with_protocol_runtime(
        mut builder: crate::NodeBuilder,
        runtime: &ProtocolRuntime,
    ) -> crate::NodeBuilder {
        builder.errands = Some(std::sync::Arc::clone(&runtime.errands));
        builder.protocol_runtime(runtime.handle.clone())
    }

    /// The member that a node was at the end of its last run. Its first view may be newer.
    pub fn stored_member(
        node: &crate::Node,
    ) -> Option<&hivemind_core::wire::member_info::MemberInfo> {
        node.stored_member.as_ref()
    }

    /// The budget that each writer to the data folder of a node must ask.
    pub fn disk_budget(node: &crate::NodeHandle) -> DiskBudget {
        node.disk_budget.clone()
    }

    /// The data folder of a node. `None` if it keeps everything in memory.
    pub fn data_folder(node: &crate::NodeHandle) -> Option<std::path::PathBuf> {
        node.disk_budget.folder()
    }

    /// Lets the roles of a node compute their desired states again, after a change of their
    /// settings.
    pub async fn update_roles(node: &crate::NodeHandle) {
        node.send_input(hivemind_core::machine::MachineInput::RoleSettingsChanged)
            .await;
    }
}
