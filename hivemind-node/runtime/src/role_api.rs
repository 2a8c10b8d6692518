//! An HTTP API that a role adds to its node.

use std::net::SocketAddr;

use bytes::Bytes;
use hivemind_client::BoxFuture;
use hivemind_core::wire::grants::Right;
use http::request::Parts;
use http::{Response, StatusCode};

use crate::handle::NodeHandle;

/// The HTTP server of the node serves this, if a role has a `Box<dyn RoleApi>` as its handle. The limits of the server apply, and its rules
/// for TLS, `Host` and `Origin`. The role checks credentials itself.
pub trait RoleApi: Send + Sync {
    /// The addresses to listen on, and the name of their setting.
    fn addresses(&self) -> (&[SocketAddr], &'static str);

    /// Whether a request may wait for a change. It then counts as a stream, and has no time limit.
    fn may_wait(&self, head: &Parts) -> bool;

    /// Answers a request.
    fn answer<'a>(&'a self, call: ApiCall<'a>) -> BoxFuture<'a, Response<Bytes>>;

    /// The response to a request that the server has refused.
    fn refusal(&self, status: StatusCode, reason: &str) -> Response<Bytes>;
}

/// A request to a [`RoleApi`].
pub struct ApiCall<'a> {
    /// The node that has the role.
    pub node: &'a NodeHandle,
    /// The method, the path and the headers.
    pub head: &'a Parts,
    /// At most 1 MiB.
    pub body: Bytes,
    /// What this client may do without a credential.
    pub anonymous: Option<Right>,
}
