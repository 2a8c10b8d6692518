//! The permission check for the keys that only admins may change: the hooks for problems, and the
//! switch from Consul.
//!
//! Only the leader runs it, before it appends a command. So voters of different versions still
//! apply the same log in the same way.

use hivemind_types::wire::grants::Right;

use crate::model::StreamName;
use crate::request::access::Access;
use crate::request::{Operation, Refusal};

/// Rejects an operation on such keys of `table`, unless an admin has sent it.
pub(crate) fn require_admin(
    table: &StreamName,
    operation: &Operation,
    access: &Access<'_>,
) -> Result<(), Refusal> {
    access.check(Right::Admin, table.as_str())?;
    let author: &str = match operation {
        Operation::Write { author, .. } => author.as_str(),
        Operation::Transact { author, .. } | Operation::Purge { author, .. } => author,
        // A renewal names no author, so the HTTP server rejects an anonymous one.
        _ => return Ok(()),
    };
    // The anonymous clients of a voter borrow all its grants.
    if access.is_anonymous(author) {
        return Err(Refusal::unsuitable(
            table,
            "an anonymous client cannot change these keys; use a credential with the right admin",
        ));
    }
    Ok(())
}
