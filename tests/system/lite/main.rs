//! `hivemind-lite` with curl, dig, nginx, Chromium and Schemathesis.
#![allow(clippy::unwrap_used, reason = "a test's helpers fail as tests do")]

mod browser;
mod dig;
mod http_schema;
mod nginx;
mod readme;
mod registry;
