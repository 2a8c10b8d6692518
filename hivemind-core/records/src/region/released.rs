//! The functions that take or return the released types of requests.

use hivemind_types::view::View;
use hivemind_types::wire::access::PresentedSecret;

use super::table_copy::{TableCopy, answer_from_copy};
use crate::request::access::Access;
use crate::request::queue::QueuedBatch;
use crate::request::released::error::RegionError;
use crate::request::released::query::{RegionAnswer, RegionQuery};
use crate::request::{released, wire};

impl TableCopy {
    /// Responds to a query about the records of the table, with the permissions that the sender has
    /// according to `view`: those of the credential, or of the node. `None`: the cache cannot
    /// respond to this query. It lacks replaced records, so it responds to queries for them only if
    /// `is_last_resort` says that no voter does.
    pub fn answer(
        &self,
        query: &RegionQuery,
        (region, view): (&str, &View),
        credential: Option<&PresentedSecret>,
        is_last_resort: bool,
    ) -> Option<RegionAnswer> {
        released::to_answer(answer_from_copy(
            self,
            &query.clone().into(),
            (region, view),
            credential,
            is_last_resort,
        )?)
    }
}

impl QueuedBatch {
    /// Checks all that does not depend on the data of the region. A host calls it before it queues
    /// the events, and the leader again.
    ///
    /// # Errors
    /// Why the region refuses the events from a caller with these permissions.
    pub fn check(&self, access: &Access<'_>) -> Result<(), RegionError> {
        self.check_sendable(access).map_err(RegionError::closest_to)
    }
}

/// Explains why a leader has taken an encoded command for invalid, if the reason is a long subject.
pub fn refusal_of_long_subject(command: &[u8]) -> Option<RegionError> {
    wire::decode_operation(command)?
        .check_released_lengths()
        .err()
        .map(RegionError::closest_to)
}
