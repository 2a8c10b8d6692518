//! The configuration that the role `nginx` computes. The tests with a real nginx are in
//! `tests/system/nginx`.
#![allow(clippy::unwrap_used, reason = "a test's helpers fail as tests do")]

mod cluster;
mod configuration;
mod guard_stories;
mod guards;
mod incremental_updates;
mod local_addresses;
mod ownership;
mod ownership_stories;
mod sites;
mod upstreams;
