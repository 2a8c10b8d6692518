//! What the server and the clients of the HTTP API share: the JSON types, and the entries of the registry. `docs/http.md` describes the API.

pub mod model;
pub mod registry;
pub mod text_table;

/// The default port of the HTTP API.
pub const DEFAULT_HTTP_PORT: u16 = 6553;

/// The header with the time of the data, if it is from the node's copy of a table because no voter answers.
pub const STALE_SINCE: &str = "hivemind-stale-since";
