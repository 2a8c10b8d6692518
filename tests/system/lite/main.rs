//! `hivemind-lite` with curl, dig, nginx and Schemathesis.
#![allow(clippy::unwrap_used, reason = "a test's helpers fail as tests do")]

mod dig;
mod http_schema;
mod nginx;
mod registry;
