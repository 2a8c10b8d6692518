//! Continues a cluster that has lost the majority of its voters: on a remaining voter, or from a
//! backup.

pub(crate) mod backup;

mod damaged_logs;
mod generations;
pub(crate) mod offline_backup;
pub(super) mod operator_changes;
mod planner;
pub(super) mod recovery_notice;
pub(super) mod snapshot_version;
