//! Commands for backups, and for a cluster or region that lost its voters.

pub(crate) mod backup;
mod backup_download;
mod backup_encryption;
mod backup_reader;
mod backup_series;
mod backup_summary;
pub(crate) mod confirm_date;
mod lost_hosts;
mod offline_backup;
mod offline_files;
mod partial_backup;
pub(crate) mod recover;
pub(crate) mod region_copies;
mod region_upload;
pub(crate) mod restore;
pub(crate) mod salvage;
