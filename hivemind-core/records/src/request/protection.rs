//! Protection closes a path of a table, or a whole log, to those with a grant on everything.
//!
//! It is a property of the stream, and only a command that does nothing else ends it. A table also
//! shows each protected path as a *mark*, a record below [`PROTECTED`](crate::model::PROTECTED). So
//! lists, exports and the caches on hosts get the paths in the same order as the keys.

use hivemind_types::wire::grants::Right;

use super::access::{Access, AccessError};
use super::key_rights::{KeyRights, asks_for_marks, covers, paths_with_prefix};
use crate::model::{StreamName, path_from_stored};

/// The target of the log lines about reads of protected keys. Only the voter that responds knows
/// both the keys and the reader.
pub const AUDIT_READ: &str = "hivemind::audit::read";

/// The target of the log lines about changes that need the `admin` permission.
pub const AUDIT_CHANGE: &str = "hivemind::audit::change";

/// What a list of keys lacks, because its reader has no grant for it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LeftOut {
    /// Protected paths. They need not have any keys.
    pub protected: Vec<String>,
    /// Whether the reader has grants only on some paths, and has asked for more.
    pub outside_grants: bool,
    /// Names the first grant that the whole list needs. `None` if it is whole.
    pub refusal: Option<AccessError>,
}

impl LeftOut {
    /// What a reader does not get of the keys with a prefix. `protected` has the sorted paths of
    /// the table.
    ///
    /// # Errors
    /// The reader may not read any key.
    pub fn of(
        access: &Access<'_>,
        table: &StreamName,
        prefix: &str,
        protected: &[String],
    ) -> Result<Self, AccessError> {
        let rights = KeyRights::new(access, Right::Read, table.as_str(), Some(protected))?;
        // Each reader gets the marks that concern it.
        if asks_for_marks(prefix) {
            return Ok(LeftOut::default());
        }
        // A closed table leaves its reader only the paths in its grants, which the other field
        // says.
        let closed = paths_with_prefix(protected, prefix).filter(|path| !rights.allows(path));
        Ok(LeftOut {
            protected: closed.cloned().collect(),
            outside_grants: !rights.allows_folder(prefix),
            refusal: rights.check_prefix(prefix).err(),
        })
    }

    /// Whether the list is whole.
    pub fn is_empty(&self) -> bool {
        self.protected.is_empty() && !self.outside_grants
    }
}

/// Whether a key that starts with `prefix` can be at or below a path.
pub fn prefix_meets_path(prefix: &str, path: &str) -> bool {
    path.starts_with(prefix) || covers(path_from_stored(path), prefix)
}
