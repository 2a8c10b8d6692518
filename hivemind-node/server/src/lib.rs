//! A part of `hivemind-node`, which chooses what is public: depend on that crate, not on this one.
//!
//! The HTTP API of a node, for the CLI, for applications and for browsers.
//! `docs/guides/http-api.md` describes it.
//!
//! [`HttpListener::bind`] binds an address, and [`HttpListener::serve`] serves a node there. A
//! request passes through these modules:
//!
//! 1. `listener` accepts the connection, with `tls` if needed, and parses HTTP/1.1.
//! 2. `pipeline` applies `limits` and `auth`, finds the route, and checks the `query` and the body.
//! 3. A handler in `routes` gets the checked `request`, and the `state` that all requests share.
//! 4. `peers` forwards what only another member can handle.
//!
//! Each file in `routes` declares the routes of one resource with the types of `operation`. The
//! router and the OpenAPI document are both built from these declarations.

mod api_error;
mod auth;
mod client_addr;
mod conversions;
mod expiry;
mod limits;
mod listener;
mod operation;
mod peers;
mod pipeline;
mod query;
mod request;
mod request_log;
mod routes;
mod server;
mod settings;
mod state;
mod tls;

pub use limits::admission::raise_file_limit;
pub use listener::unix_socket::UnixSocketError;
pub use routes::document;
pub use server::{HttpBindError, HttpListener, HttpServer, web_hook_settings};
pub use settings::{HttpLimits, HttpSettings, LateAddress, LiteNodes, SettingsRequest};
pub use tls::browser_certificate::{CertificateFiles, tls_for_browsers};
