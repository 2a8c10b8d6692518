//! What the test binaries in `tests/integration` and `tests/system` share. A function panics if it
//! fails, except in `daemon_host`.
#![allow(
    clippy::unwrap_used,
    clippy::new_without_default,
    missing_docs,
    reason = "only tests use this crate"
)]

pub mod blocking_http;
pub mod cluster;
pub mod command_output;
pub mod content;
pub mod daemon_host;
pub mod dns;
pub mod host;
pub mod http;
pub mod lite;
pub mod network;
pub mod paths;
pub mod process;
pub mod reference_page;
pub mod releases;
pub mod time_limit;
pub mod wait;
pub mod web_hook_receiver;
