//! Decides whether a client may make a request.

pub(crate) mod authorization;
pub(crate) mod origin_check;
