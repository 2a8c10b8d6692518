//! What a group replicates: its state machine, and the forms of that state outside a replica.

pub(super) mod frozen_copy;
pub(crate) mod history;
pub(crate) mod json_digest;
pub(super) mod opaque_copy;
pub(super) mod record_storage;
pub(super) mod replicated_state;
