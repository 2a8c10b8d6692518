//! The reply to the query for untouched targets.

use hivemind_types::wire::run::RunId;
use serde::{Deserialize, Serialize};

/// The targets of a run that have ended without success.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UntouchedCount {
    /// The run.
    pub id: RunId,
    /// All of them. It shows whether a summary from an earlier reply is still current.
    pub failed: u32,
    /// Those that were cancelled, or have expired, before their command started.
    pub untouched: u32,
}
