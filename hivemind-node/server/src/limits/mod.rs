//! The limits that protect a node from its clients: connections, request rate, header size, and
//! memory for responses.

pub(crate) mod admission;
pub(crate) mod header_limits;
pub(crate) mod open_connections;
pub(crate) mod rate_limiter;
pub(crate) mod response_budget;
