//! The response to a client that stands in the line for a lock.

use serde::{Deserialize, Serialize};

/// A place in the line for a lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct LockTurn {
    /// Whether the client should acquire the lease now. That reserves nothing. Otherwise it asks again at once.
    pub has_come: bool,
    /// Its place, for the next request.
    pub ticket: u64,
}
