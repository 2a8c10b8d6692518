//! The limits that protect a node from its clients: request rate, header size, memory for
//! responses, and stalled connections.

pub(crate) mod header_limits;
pub(crate) mod open_connections;
pub(crate) mod rate_limiter;
pub(crate) mod response_budget;
