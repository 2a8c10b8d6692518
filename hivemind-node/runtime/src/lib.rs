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
//! | commands and embedded applications | `runs`, `host_description`, `member_watch`, `state_machine` |

// Without that feature, parts of the handle and of the messages to the executor have no user. The
// build of the workspace has it, and finds what is really unused.
#![cfg_attr(not(feature = "commands"), allow(dead_code))]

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
mod host_description;
pub mod measurements;
mod member_watch;
mod migrated_folder;
mod node;
pub mod outbox;
mod pipeline;
mod port_probes;
mod problem_board;
mod reconciler;
mod recovery;
#[cfg(not(feature = "commands"))]
mod refused_runs;
pub mod registry;
mod rollout_messages;
mod route_uses;
mod rpc;
mod rpc_server;
#[cfg(feature = "commands")]
pub mod runs;
mod runtime_shutdown;
mod seeds;
mod services;
mod state_machine;
mod table_copies;
mod temporary_errors;
pub mod testing;

use std::collections::BTreeSet;
use std::sync::Arc;

use hivemind_core::BackupMessage;
use hivemind_core::context::Report;
use hivemind_core::role::MetricsReader;
use hivemind_core::view::View;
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
#[cfg(feature = "commands")]
use crate::runs::local_files::RunFiles;
use crate::table_copies::TableCopies;

pub use announcements::Announcements;
pub use backup::cluster::{NodeBackupError, StartBackupError, start_backup};
pub use backup::offline::{backup_stream, sealed_ca_key, stored_trusted_cas};
pub use backup::one_region::{
    RegionBackupError, add_to_upload, head_for_upload, plan_region_restore, start_region_backup,
};
pub use backup::sealed_text::MIN_PASSPHRASE;
pub use backup::stream::backup_failures;
pub use driver::{AppliedEvent, NodeStatus, ProtocolRuntime, RoleReport, StopReason};
pub use enroll::JoinTokenRequest;
pub use event_queue::{Disposal, EventQueue, Selection as SetAsideSelection};
pub use feed::{Feed, FeedItem};
pub use handle::{NodePublishError, ReadError, RegionCopy, SurveyError, until_offline};
pub use hivemind_storage::{DiskBudget, DiskUse};
pub use member_watch::{Member, MemberEvent, MemberWatch};
pub use node::{
    CaRotationError, ClusterProblems, CredentialSecret, DEFAULT_RESTART_GRACE, Error, JoinError,
    MembershipError, NewCredential, Node, NodeBuilder, NodeStartError, SecretCreationError,
    ServeError, advertised_addresses, issue_credential_by, keep_last_working_replica, own_address,
};
pub use pipeline::max_chunk_size;
pub use reconciler::ApplyStatus;
pub use recovery::{RecoveryKey, RecoveryStatement, RecoveryTextError};
pub use route_uses::release_guard;
pub use rpc::error::RpcError;
pub use rpc::member_checks::find_working_member;
pub use rpc::tunnel::{Tunnel, try_open_tunnel};
#[cfg(feature = "commands")]
pub use runs::rollout::forbid_reboots;
#[cfg(feature = "commands")]
pub use runs::upload::Upload;
pub use runtime_shutdown::shut_down_promptly;
pub use seeds::{DEFAULT_PORT, Seed, SeedError, resolve_concurrently};
pub use services::Services;
pub use state_machine::{
    MaybeStaleOutput, Replicated, StateMachine, StateMachineError, StateMachineVersion, StateWatch,
};
pub use table_copies::{CopyPrefixes, CopyPrefixesError, CopyStatus};
pub use temporary_errors::is_temporary;

/// Reads a node's state and sends requests to it. Cheap to clone. A handle does not keep the node
/// running.
#[derive(Clone)]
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
    is_ephemeral: bool,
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
    #[cfg(feature = "commands")]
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

/// The derived form would print the whole cluster, and add code for all its types to each binary.
impl std::fmt::Debug for NodeHandle {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("NodeHandle")
            .field("name", &self.driver_status.borrow().machine.name)
            .finish_non_exhaustive()
    }
}
