#![doc = include_str!("../README.md")]

// Hidden modules serve the programs and tests of this workspace. Programs that embed a node need only what is documented here.
#[cfg(feature = "http")]
mod backup;
#[doc(hidden)]
pub mod certificates;
#[cfg(feature = "cli")]
pub mod cli;
pub mod client;
#[cfg(feature = "cli")]
pub mod daemon;
mod driver;
#[doc(hidden)]
pub mod enroll;
mod fair_slot_pool;
mod feed;
#[doc(hidden)]
pub mod http;
mod ipv4_fallback;
#[doc(hidden)]
pub mod legacy;
mod local_address;
mod node;
#[doc(hidden)]
pub mod node_keys;
mod problem_board;
mod reconciler;
#[doc(hidden)]
pub mod registry;
pub mod runs;
mod seeds;
mod services;
#[cfg(feature = "cli")]
pub mod settings_file;
mod source_network;
#[doc(hidden)]
pub mod storage;
#[cfg(feature = "cli")]
mod syslog;
mod table_copies;
mod task_tracker;
#[cfg(feature = "http")]
mod tcp_table;
#[cfg(feature = "testing")]
pub mod testing;
#[cfg(test)]
mod tests;
#[doc(hidden)]
pub mod transport;

use hivemind_atomic_file as atomic_file;

pub use certificates::Validity;
pub use driver::{AppliedEvent, NodeStatus, RoleReport, StopReason};
pub use enroll::{JoinToken, TokenError, TokenFileError};
pub use feed::{Feed, FeedItem};
#[doc(inline)]
pub use hivemind_core::{
    ids::{NodeId, NodeName, Position, SectionKind, Seq},
    machine::{HaltReason, Phase, Status},
    role::{Apply, InstalledRole, Publisher, Role, RoleContext, RoleSpec, RoleStatus},
    settings::Settings,
    view::{Condition, View, ViewChanges},
    wire::{
        event::{Event, LeaveReason},
        member_info::MemberInfo,
        region::{RegionName, RegionNameError},
    },
};
#[doc(inline)]
pub use hivemind_sections::{HostSection, IntoSections, Section, SectionError, Service, ServiceInstance, ServiceSection};
#[doc(hidden)]
pub use node::{
    CaRotationError, CredentialSecret, JoinTokenRequest, NewCredential, RecoveryKey, RecoveryStatement, RecoveryTextError,
    SecretCreationError,
};
pub use node::{
    DEFAULT_PORT, DEFAULT_RESTART_GRACE, Error, JoinError, MembershipError, Node, NodeBuilder, NodeHandle, NodePublishError,
    NodeStartError, ReadError,
};
pub use reconciler::ApplyStatus;
pub use seeds::{Seed, SeedError};
pub use services::Services;
#[doc(hidden)]
pub use table_copies::CopyStatus;
pub use transport::TransportStats;

/// The manual for programs that embed a node. Its examples are compiled and run as doctests.
#[cfg(all(doctest, feature = "testing"))]
#[doc = include_str!("../../docs/embedding.md")]
mod embedding {}

/// The manual for roles. Its program is compiled as a doctest.
#[cfg(doctest)]
#[doc = include_str!("../../docs/roles.md")]
mod roles_manual {}

/// The manual for records. Its Rust example is compiled as a doctest.
#[cfg(all(doctest, feature = "http"))]
#[doc = include_str!("../../docs/records.md")]
mod records_manual {}
