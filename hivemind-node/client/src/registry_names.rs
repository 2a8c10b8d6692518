//! The names of the registry's table, its entries and its locks.

use hivemind_api::LockName;
use hivemind_api::registry::{EntryName, TABLE};

use crate::{ClientError, StreamName};

pub(crate) fn registry() -> StreamName {
    StreamName::new(TABLE).expect("a valid name")
}

pub(crate) fn entry_name(name: &str) -> Result<EntryName, ClientError> {
    EntryName::new(name).map_err(|error| ClientError::invalid(format!("{name:?}: {error}")))
}

pub(crate) fn lock_name(name: &str) -> Result<LockName, ClientError> {
    LockName::new(name).map_err(|error| ClientError::invalid(format!("{name:?}: {error}")))
}
