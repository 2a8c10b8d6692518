//! What the server and the clients of the HTTP API share: the JSON types, and the entries of the registry. `docs/http.md` describes the API.

pub mod model;
pub mod registry;
pub mod text_table;

/// The default port of the HTTP API.
pub const DEFAULT_HTTP_PORT: u16 = 6553;

/// The header with the time of the data, if it is from the node's copy of a table because no voter answers.
pub const STALE_SINCE: &str = "hivemind-stale-since";
/// The values of `from`: a position, an age, or a time.
pub const START_PATTERN: &str =
    "^(start|new|[0-9]{1,19}|[0-9]{1,11}(ms|s|m|min|h|d)|[0-9]{4}-[0-9]{2}-[0-9]{2}([Tt ][-+:.0-9Zz ]{5,29})?)$";
