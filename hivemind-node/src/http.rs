//! The HTTP API of a node. `docs/guides/http-api.md` describes it.

#[cfg(feature = "http")]
pub use hivemind_api::Anonymous;
pub use hivemind_api::DEFAULT_HTTP_PORT;
#[cfg(feature = "http")]
pub use hivemind_server::{HttpBindError, HttpLimits, HttpSettings, UnixSocketError, document};

#[cfg(feature = "http")]
pub use crate::http_server::{HttpListener, HttpServer, WebHookDeliverer};
