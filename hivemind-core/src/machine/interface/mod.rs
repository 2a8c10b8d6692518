//! What a driver passes to a machine, and what it gets back.

pub(crate) mod applied_state;
pub(super) mod effect;
pub(super) mod input;
pub(crate) mod overdue_leaders;
pub(super) mod queries;
pub(crate) mod source;
pub(super) mod status;
pub(crate) mod stop_readiness;
