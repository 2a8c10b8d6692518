//! The HTTP API of a node, for the command-line tool, for programs and for browsers. `docs/http.md` describes it.
//!
//! [`HttpListener::bind`] binds an address, and [`HttpListener::serve`] serves a node there. `operations.rs` is the table of all
//! operations: the routes and the OpenAPI document are made from it. A request passes `request_pipeline.rs` (request id, rate limit, `Host`
//! and `Origin` checks, log) and `router.rs` (credential, query, body, consistency). Then a function in `routes/` handles it.
//!
//! [`model`] has the types of request and response bodies. Clients can use it without the feature `http`.

#[cfg(feature = "http")]
mod accept_loop;
#[cfg(feature = "http")]
mod api_error;
#[cfg(feature = "http")]
mod app_state;
#[cfg(feature = "http")]
mod authorization;
#[cfg(feature = "http")]
mod body;
#[cfg(feature = "http")]
mod client_addr;
#[cfg(feature = "http")]
mod connection;
#[cfg(feature = "http")]
mod counters;
#[cfg(feature = "http")]
mod cursor;
#[cfg(feature = "http")]
mod event_history;
#[cfg(feature = "http")]
mod event_stream;
#[cfg(feature = "http")]
mod header_limits;
#[cfg(feature = "http")]
mod member_history;
pub mod model;
#[cfg(feature = "http")]
mod open_connections;
#[cfg(feature = "http")]
mod openapi;
#[cfg(feature = "http")]
mod operations;
#[cfg(feature = "http")]
mod origin_check;
#[cfg(feature = "http")]
mod query_parameters;
#[cfg(feature = "http")]
mod rate_limiter;
#[cfg(feature = "http")]
mod record_operations;
#[cfg(feature = "http")]
mod record_parameters;
#[cfg(feature = "http")]
mod registry_operations;
#[cfg(feature = "http")]
mod request_context;
#[cfg(feature = "http")]
mod request_id;
#[cfg(feature = "http")]
mod request_pipeline;
#[cfg(feature = "http")]
mod response;
#[cfg(feature = "http")]
mod response_budget;
#[cfg(feature = "http")]
mod router;
#[cfg(feature = "http")]
mod routes;
#[cfg(feature = "http")]
mod run_operations;
#[cfg(feature = "http")]
mod server;
#[cfg(feature = "http")]
mod settings;
#[cfg(feature = "http")]
mod tls;
#[cfg(feature = "http")]
mod unix_socket;
#[cfg(feature = "http")]
mod write_timeout;

#[cfg(feature = "http")]
pub use openapi::document;
#[cfg(feature = "http")]
pub(crate) use response::STALE_SINCE;
#[cfg(feature = "cli")]
pub(crate) use routes::{region_plans, rfc3339};
#[cfg(feature = "http")]
pub use server::{HttpBindError, HttpListener, HttpServer, WebHookDeliverer};
#[cfg(feature = "cli")]
pub(crate) use server::{listen, listen_early};
#[cfg(feature = "http")]
pub use settings::{Anonymous, DEFAULT_HTTP_PORT, HttpLimits, HttpSettings};
#[cfg(feature = "cli")]
pub(crate) use tls::accepts_remote_clients;
#[cfg(feature = "http")]
pub use unix_socket::UnixSocketError;
