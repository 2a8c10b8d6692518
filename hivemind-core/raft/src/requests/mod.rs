//! The requests that wait for a response, and the protocol of reads.

pub(crate) mod pending_requests;
pub(crate) mod read_index;
pub(crate) mod read_quorum;
