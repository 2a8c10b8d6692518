//! A part of `hivemind-node`, which chooses what is public: depend on that crate, not on this one.
//!
//! The HTTP API of a node, for the command-line tool, for programs and for browsers.
//! `docs/reference/http.md` describes it.
//!
//! [`HttpListener::bind`] binds an address, and [`HttpListener::serve`] serves a node there. A
//! request passes `request_pipeline.rs` (request id, rate limit, `Host` and `Origin` checks, log)
//! and `router.rs` (credential, query, body, consistency). Then a function in `routes/` handles it.
//! Each file there declares the routes of one resource; the router and the OpenAPI document are
//! made from these declarations. `forwarding.rs` passes on what only another member can answer.

mod accept_loop;
mod api_error;
mod app_state;
mod authorization;
mod body;
mod client_addr;
mod conditions;
mod connection;
mod connection_slot;
mod conversions;
mod counters;
mod credential_uses;
mod end_dates;
mod entity_tags;
mod event_stream;
mod exchange;
mod forwarding;
mod handler;
mod header_limits;
mod inquiry;
mod kept_places;
mod last_backup;
mod last_key_page;
pub mod legacy;
mod member_figures;
mod open_connections;
mod openapi;
mod operation;
mod origin_check;
mod outdated_proxies;
mod own_certificate;
mod own_wakes;
mod parameter;
mod patience;
mod query;
mod rate_limiter;
mod read_start;
mod record_reads;
mod region_clients;
mod request_context;
mod request_id;
mod request_log;
mod request_pipeline;
mod response;
mod response_budget;
mod role_ports;
mod role_requests;
mod route_table;
mod router;
mod routes;
mod server;
mod settings;
mod standby;
mod stray_body;
mod stuck_templates;
mod tls;
mod unix_socket;
mod use_reports;
mod write_timeout;

pub use app_state::raise_file_limit;
pub use own_certificate::{CertificateFiles, tls_for_browsers};
pub use routes::document;
pub use server::{HttpBindError, HttpListener, HttpServer, web_hook_settings};
pub use settings::{HttpLimits, HttpSettings, LateAddress, LiteNodes, SettingsRequest};
pub use unix_socket::UnixSocketError;

// Version 0.1.1 has exported these from here.
pub use hivemind_api::origin::is_same_origin;
pub use hivemind_api::{Anonymous, rfc3339};
pub use hivemind_net::{accepts_remote_clients, listen, listen_early};
pub use hivemind_services::region_copies::region_plans;
