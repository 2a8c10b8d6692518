//! Tests of the HTTP API with real nodes and sockets.
#![allow(clippy::unwrap_used, reason = "a test's helpers fail as tests do")]

mod authorization;
mod bad_requests;
mod conditions;
mod connections;
mod credential_terms;
mod event_streams;
mod features;
mod grants;
mod http_client;
mod listener;
mod lock_waiters;
mod member_actions;
mod member_history;
mod metrics;
mod operations;
mod oversized_configs;
mod records;
mod registry;
mod restarts;
mod retries;
mod status_page;
mod tls;
mod tokens_and_credentials;
mod voters;
mod web_hooks;
