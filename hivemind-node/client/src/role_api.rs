//! An HTTP API that a role adds to its node.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use hivemind_sections::ServiceRegistry;
use hivemind_types::ids::NodeId;
use hivemind_types::time::Timestamp;
use hivemind_types::view::View;
use hivemind_types::wire::access::CredentialId;
use hivemind_types::wire::command::Outcome;
use hivemind_types::wire::control_operation::ControlOperation;
use hivemind_types::wire::grants::{Grants, Right};
use hivemind_types::wire::site::HostDatacenter;
use http::request::Parts;
use http::{Response, StatusCode};

use crate::RegionClient;
use crate::sending::BoxFuture;

/// The HTTP server of the node serves this, if a role has a `Box<dyn RoleApi>` as its handle. The
/// limits of the server apply, and its rules for TLS, `Host` and `Origin`. The role checks
/// credentials itself.
pub trait RoleApi: Send + Sync {
    /// The addresses to listen on, and the name of their setting.
    fn addresses(&self) -> (&[SocketAddr], &'static str);

    /// The datacenter of Consul in its settings.
    fn datacenter(&self) -> Option<HostDatacenter> {
        None
    }

    /// Whether the addresses belong to Consul's agent until the operator switches.
    fn has_standby(&self) -> bool {
        false
    }

    /// Whether a request may wait for a change. It then counts as a stream, and has no time limit.
    fn may_wait(&self, head: &Parts) -> bool;

    /// The secret that a request presents. The server logs the name of its credential, notes the
    /// use, refuses a credential for monitoring, and withholds a response if the secret has ended
    /// meanwhile. With the default, the server looks at `Authorization: Bearer`.
    fn secret(&self, _head: &Parts) -> Option<String> {
        None
    }

    /// Whether a request changes the cluster itself, and not only records or services. The log
    /// keeps these apart.
    fn changes_cluster(&self, _head: &Parts) -> bool {
        false
    }

    /// Responds to a request.
    fn answer<'a>(&'a self, call: ApiCall<'a>) -> BoxFuture<'a, Response<Bytes>>;

    /// The response to a request that the server has refused.
    fn refusal(&self, status: StatusCode, reason: &str) -> Response<Bytes>;
}

/// A request to a [`RoleApi`].
pub struct ApiCall<'a> {
    /// The node that has the role.
    pub node: &'a dyn ApiNode,
    /// The method, the path and the headers. The extension [`std::time::Instant`] is the arrival of
    /// the request. A wait should count from there, because the server retries a read if it has no
    /// memory for the response.
    pub head: &'a Parts,
    /// At most 1 MiB.
    pub body: Bytes,
    /// What this client may do without a credential.
    pub anonymous: Option<Right>,
}

/// What a [`RoleApi`] can do with its node. So the crate of the role does not depend on the
/// runtime.
pub trait ApiNode: std::fmt::Debug + Send + Sync {
    /// Its view. `None` until it is a member.
    fn view(&self) -> Option<Arc<View>>;

    /// Waits until the view is complete and recent, and the voters have a quorum. False if the node
    /// stops.
    fn until_current(&self) -> BoxFuture<'_, bool>;

    /// Waits until the view has all committed events. False without a quorum.
    fn read_with_quorum(&self) -> BoxFuture<'_, bool>;

    /// Waits until a region knows of the last reboot of its machine. False if that takes too long.
    fn until_boot_reported<'a>(&'a self, _region: &'a str) -> BoxFuture<'a, bool> {
        Box::pin(async { true })
    }

    /// The leader of the control plane.
    fn leader(&self) -> Option<NodeId>;

    /// The time since it has heard from the leader, or since its start.
    fn leader_silence(&self) -> Duration;

    /// The time on its clock.
    fn wall_time(&self) -> Timestamp;

    /// The credential with this secret, and its permission.
    fn right_of(&self, secret: &str) -> Option<(CredentialId, Option<Right>)>;

    /// The grants that say which services a credential may register. `None`: all, because it has
    /// the `admin` permission.
    fn registration_grants(&self, secret: &str) -> Option<Grants>;

    /// Changes the services of its host, if a role publishes them.
    fn services(&self) -> Option<Arc<ServiceRegistry>>;

    /// Proposes a change of the cluster.
    fn propose(&self, command: ControlOperation) -> BoxFuture<'_, Outcome>;

    /// A client of a region, with the permissions of the node.
    fn region(&self, name: &str) -> RegionClient;
}
