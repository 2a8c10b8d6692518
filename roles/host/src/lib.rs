#![doc = include_str!("../README.md")]

#[cfg(feature = "io")]
pub mod check;
#[cfg(feature = "io")]
mod descriptor;
pub mod file;
pub mod file_content;
pub mod folder_change;
#[cfg(feature = "io")]
mod health_checks;
#[cfg(feature = "io")]
mod host_checker;
pub mod host_set;
#[cfg(feature = "io")]
mod listener_watch;
pub mod merged_files;
#[cfg(feature = "io")]
mod own_addresses;
#[cfg(feature = "io")]
mod published_ports;
#[cfg(feature = "io")]
mod publisher;
pub mod role;
#[cfg(feature = "io")]
mod services;
#[cfg(feature = "io")]
pub mod watch;

#[cfg(feature = "io")]
pub use check::{check, check_merged, host_of_file};
#[cfg(feature = "io")]
pub use descriptor::{ROLE, file_rules, role_for_one_machine, role_for_supplied_host};
pub use file::{HostDefinition, HostFileError, HostFileRules};
pub use folder_change::FolderUpdate;
#[cfg(feature = "io")]
pub use hivemind_base::net::is_local_address as is_own_address;
#[cfg(feature = "io")]
pub use host_checker::HostChecker;
pub use host_set::HostSet;
pub use merged_files::MergedHost;
#[cfg(feature = "io")]
pub use own_addresses::foreign_address;
pub use role::HostRole;
#[cfg(feature = "io")]
pub use watch::FolderWatch;
