//! Tests of the binary `hivemind-lite`.
#![allow(clippy::unwrap_used, reason = "a test's helpers fail as tests do")]

mod added_roles;
mod demo;
mod dns_answers;
mod http_api;
mod invalid_input;
mod terminal;
mod tool;
