//! Runs one node: the machine of `hivemind-core`, with tokio, QUIC and a disk.
//!
//! [`Node`] starts it, and all other parts use it through a [`NodeHandle`]. It knows no rule of the protocol, and no concrete role.

pub mod backup;
mod driver;
pub mod enroll;
mod feed;
#[path = "../../legacy/runtime.rs"]
mod legacy;
mod node;
mod problem_board;
mod reconciler;
pub mod registry;
pub mod runs;
mod seeds;
mod services;
mod table_copies;
#[cfg(any(test, feature = "testing"))]
pub mod testing;

pub use driver::{AppliedEvent, NodeStatus, RoleReport, StopReason};
pub use feed::{Feed, FeedItem};
pub use node::{
    CaRotationError, CredentialSecret, DEFAULT_RESTART_GRACE, Error, JoinError, JoinTokenRequest, MembershipError, NewCredential, Node,
    NodeBackupError, NodeBuilder, NodeHandle, NodePublishError, NodeStartError, ReadError, RecoveryKey, RecoveryStatement,
    RecoveryTextError, RegionCopy, SecretCreationError, advertised_addresses, own_address,
};
pub use reconciler::ApplyStatus;
pub use seeds::{DEFAULT_PORT, Seed, SeedError};
pub use services::Services;
pub use table_copies::CopyStatus;
