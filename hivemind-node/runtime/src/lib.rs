//! A part of `hivemind-node`, which chooses what is public: depend on that crate, not on this one.
//!
//! Runs one node: the machine of `hivemind-core`, with tokio, QUIC and a disk.
//!
//! [`Node`] starts it, and all other parts use it through a [`NodeHandle`]. It knows no rule of the
//! protocol, and no concrete role.
//!
//! | subject | modules |
//! |---|---|
//! | start, stop and the event loop | `node`, `driver`, `handle`, `reconciler` |
//! | calls to one other node | `rpc`, `rpc_server` |
//! | certificates and the CA key | `enroll` |
//! | working without a quorum | `table_copies`, `event_queue`, `outbox`, `announcements` |
//! | service discovery | `registry`, `port_probes`, `route_uses` |
//! | disaster recovery | `backup`, `recovery` |
//! | commands and embedded applications | `runs`, `state_machine` |

mod announcements;
mod api_node;
pub mod audit;
pub mod backup;
mod boot_id;
mod commands;
mod driver;
pub mod enroll;
mod event_queue;
mod feed;
mod group_calls;
mod handle;
mod migrated_folder;
pub mod measurements;
mod node;
pub mod outbox;
mod pipeline;
mod port_probes;
mod problem_board;
mod reconciler;
mod recovery;
pub mod registry;
mod rollout_messages;
mod route_uses;
mod rpc;
mod rpc_server;
pub mod runs;
mod runtime_shutdown;
mod seeds;
mod services;
mod state_machine;
mod table_copies;
#[cfg(any(test, feature = "testing"))]
pub mod testing;

use std::collections::BTreeSet;
use std::sync::Arc;

use hivemind_core::context::Report;
use hivemind_core::internal::BackupMessage;
use hivemind_core::role::MetricsReader;
use hivemind_core::view::View;
use hivemind_storage::internal::DiskBudget;
use hivemind_transport::Transport;
use tokio::sync::{broadcast, mpsc, watch};

use crate::announcements::SharedAnnouncements;
use crate::backup::uploads::BackupUploads;
use crate::commands::Commands;
use crate::driver::{Clock, DriverStatus, Request};
use crate::enroll::ca_key_store::CaKeyStore;
use crate::event_queue::Queues;
use crate::feed::FeedSubscriber;
use crate::handle::recent_commit::RecentCommit;
use crate::handle::shared_waits::SharedWaits;
use crate::measurements::Measurements;
use crate::problem_board::ProblemBoard;
use crate::reconciler::LateHandle;
use crate::rpc::tunnel::Tunnels;
use crate::runs::local_files::RunFiles;
use crate::table_copies::TableCopies;

pub use backup::cluster::{NodeBackupError, StartBackupError};
pub use driver::{AppliedEvent, NodeStatus, RoleReport, StopReason};
pub use event_queue::{Disposal, EventQueue, Selection as SetAsideSelection};
pub use feed::{Feed, FeedItem};
pub use handle::{
    NodePublishError, ReadError, RegionCopy, ask_later, propose_later, until_offline,
};
pub use node::{
    CaRotationError, CredentialSecret, DEFAULT_RESTART_GRACE, Error, JoinError, JoinTokenRequest,
    MembershipError, NewCredential, Node, NodeBuilder, NodeStartError, SecretCreationError,
    ServeError, advertised_addresses, own_address,
};
pub use reconciler::ApplyStatus;
pub use recovery::{RecoveryKey, RecoveryStatement, RecoveryTextError};
pub use rpc::tunnel::Tunnel;
pub use seeds::{DEFAULT_PORT, Seed, SeedError, resolve_concurrently};
pub use services::Services;
pub use state_machine::{
    Replicated, StateMachine, StateMachineError, StateMachineVersion, StateWatch,
};
pub use table_copies::{CopyPrefixes, CopyPrefixesError, CopyStatus};

/// Reads a node's state and sends requests to it. Cheap to clone. A handle does not keep the node
/// running.
#[derive(Clone, Debug)]
pub struct NodeHandle {
    requests: mpsc::Sender<Request>,
    view: watch::Receiver<Option<Arc<View>>>,
    driver_status: watch::Receiver<DriverStatus>,
    applies: Arc<[Option<watch::Receiver<ApplyStatus>>]>,
    role_metrics: Arc<[MetricsReader]>,
    role_handles: Arc<[LateHandle]>,
    stopped: watch::Receiver<Option<StopReason>>,
    events: FeedSubscriber<AppliedEvent>,
    reports: FeedSubscriber<Arc<Report>>,
    transport: Transport,
    clock: Clock,
    /// It is set before the start of the node returns.
    is_ephemeral: Arc<std::sync::atomic::AtomicBool>,
    disk_budget: DiskBudget,
    measurements: Arc<Measurements>,
    problems: ProblemBoard,
    /// The seeds, for messages.
    seeds: Arc<[Seed]>,
    /// The CA keys of this node; `None` if it cannot have any.
    ca_keys: Option<Arc<CaKeyStore>>,
    /// The caches of tables that clients read through this node.
    table_copies: TableCopies,
    queues: Arc<Queues>,
    announcements: Arc<SharedAnnouncements>,
    shared_waits: SharedWaits,
    recent_commit: RecentCommit,
    commands: watch::Sender<Commands>,
    run_files: RunFiles,
    tunnels: Tunnels,
    /// What other members send about the backups of regions.
    backup_messages: broadcast::Sender<BackupMessage>,
    backup_uploads: BackupUploads,
    boot: Option<u64>,
    /// Whether the cluster knows of the last reboot of this machine.
    is_boot_reported: watch::Sender<bool>,
    /// The regions of its site that have no sessions from before that reboot.
    regions_knowing_boot: watch::Sender<BTreeSet<String>>,
}

/// What only other crates of hivemind need. It is not offered to applications, and may change with
/// any version.
#[doc(hidden)]
pub mod internal {
    pub use crate::announcements::Announcements;
    pub use crate::backup::offline::{backup_stream, sealed_ca_key, stored_trusted_cas};
    pub use crate::backup::one_region::{
        RegionBackupError, add_to_upload, head_for_upload, plan_region_restore, start_region_backup,
    };
    pub use crate::backup::sealed_text::MIN_PASSPHRASE;
    pub use crate::backup::stream::backup_failures;
    pub use crate::driver::ProtocolRuntime;
    pub use crate::pipeline::max_chunk_size;
    pub use crate::route_uses::release_guard;
    pub use crate::rpc::error::RpcError;
    pub use crate::rpc::member_checks::find_working_member;
    pub use crate::rpc::tunnel::try_open_tunnel;
    pub use crate::runs::rollout::forbid_reboots;
    pub use crate::runs::upload::Upload;
    pub use crate::runtime_shutdown::shut_down_promptly;
    pub use hivemind_storage::internal::{DiskBudget, DiskUse};

    /// The member that a node was at the end of its last run. Its first view may be newer.
    pub fn stored_member(
        node: &crate::Node,
    ) -> Option<&hivemind_core::wire::member_info::MemberInfo> {
        node.stored_member.as_ref()
    }

    /// The budget that each writer to the data directory of a node must ask.
    pub fn disk_budget(node: &crate::NodeHandle) -> DiskBudget {
        node.disk_budget.clone()
    }

    /// The data directory of a node. `None` if it keeps everything in memory.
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
