//! What a driver passes to a machine, and what it gets back.

pub(super) mod effect;
pub(super) mod input;
pub(crate) mod inspection;
pub(super) mod queries;
pub(crate) mod source;
pub(super) mod status;
