//! Checks one stream, and restores it: from its own files, from another voter, or from a backup.
//! [`crate::repair`] and the file jobs decide when these steps run.

pub(crate) mod catch_up;
pub(crate) mod from_peer;
pub(crate) mod local;
mod salvage;
mod value_check;
