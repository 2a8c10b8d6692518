//! Commands for backups, and for a cluster or region that lost its voters.

pub(crate) mod backup;
pub(crate) mod confirm_date;
mod lost_hosts;
pub(crate) mod recover;
pub(crate) mod region_copies;
mod region_upload;
pub(crate) mod restore;
pub(crate) mod salvage;
