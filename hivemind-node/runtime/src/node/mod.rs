//! Starts a node with all its tasks, and stops it.

mod address_monitor;
mod advertised_address;
mod builder;
mod ca_rotation;
mod disk_monitor;
mod error;
mod identity_setup;
mod local_sessions;
mod membership;
mod other_instance;
mod other_members;
mod reboot;
mod second_cluster;
mod seed_resolver;
mod service_registration;
mod startup;
mod tokens_and_credentials;
mod transfer_monitor;

use std::net::SocketAddr;
use std::ops::Deref;
use std::path::PathBuf;
use std::sync::Arc;

use hivemind_core::ids::{NodeName, PublicKey};
use hivemind_core::view::View;
use hivemind_core::wire::member_info::MemberInfo;
use tokio::sync::oneshot;

pub use advertised_address::{advertised_addresses, own_address};
pub use builder::NodeBuilder;
pub use ca_rotation::CaRotationError;
pub use error::{Error, NodeStartError, ServeError};
pub use membership::{DEFAULT_RESTART_GRACE, JoinError, MembershipError};
pub use other_members::{ClusterProblems, keep_last_working_replica};
pub use tokens_and_credentials::{
    CredentialSecret, NewCredential, SecretCreationError, issue_credential_by,
};

use crate::NodeHandle;
use crate::driver::{ShutdownMode, StopReason};
use hivemind_base::supervisor::{TaskRun, TaskTracker};
use hivemind_transport::{PartitionFilter, Transport};

/// A running node. It has all methods of its [`NodeHandle`]. Dropping it kills it like
/// [`Node::kill`], but does not wait.
#[derive(Debug)]
pub struct Node {
    handle: NodeHandle,
    transport: Transport,
    tasks: TaskTracker,
    shutdown: oneshot::Sender<ShutdownMode>,
    /// What the data directory said about this member at the start.
    stored_member: Option<MemberInfo>,
}

impl Node {
    /// Configures a node that joins a cluster, and keeps its data in this directory. Only the first
    /// start needs a join token: see [`token_file`](NodeBuilder::token_file). Each start with the
    /// same directory is the same member.
    ///
    /// Node names have up to 63 characters: lower-case letters, digits and hyphens.
    pub fn join(name: &str, folder: impl Into<PathBuf>) -> NodeBuilder {
        NodeBuilder::with_name(name).data_dir(folder)
    }

    /// Configures the first node of a new cluster. It is a voter, and admits others with
    /// [`create_token`](NodeHandle::create_token).
    ///
    /// Only a start with an empty directory creates a cluster; later ones are the same member. So
    /// if the directory is lost, use [`Node::join`]. Name the other voters as
    /// [`seeds`](NodeBuilder::seeds): the node then refuses to create a second cluster while one of
    /// them runs.
    ///
    /// ```
    /// # use hivemind_runtime as hivemind_node;
    /// use hivemind_node::{JoinTokenRequest, Node};
    ///
    /// # #[tokio::main]
    /// # async fn main() -> Result<(), hivemind_node::Error> {
    /// # let data = tempfile::tempdir()?;
    /// # let (data, address) = (data.path(), "127.0.0.1:0".parse()?);
    /// let first = Node::create("eu1", data.join("eu1")).listen(address).start().await?;
    /// first.joined().await?;
    /// let token = first.create_token(JoinTokenRequest::for_voters(2)).await?;
    ///
    /// // On another machine, which has got `token.line()`:
    /// let second = Node::join("eu2", data.join("eu2")).listen(address).token(token).voter(true).start().await?;
    /// assert_eq!(second.joined().await?.members().count(), 2);
    /// # tokio::join!(first.stop(), second.stop());
    /// # Ok(())
    /// # }
    /// ```
    pub fn create(name: &str, folder: impl Into<PathBuf>) -> NodeBuilder {
        NodeBuilder::with_name(name).data_dir(folder).founder()
    }

    /// Configures a node without a data directory. Set the storage next.
    pub fn builder(name: NodeName) -> NodeBuilder {
        NodeBuilder::new(name)
    }

    /// The handle through which the rest of the application uses the node.
    pub fn handle(&self) -> &NodeHandle {
        &self.handle
    }

    /// See [`NodeHandle::changed`].
    pub async fn changed(&mut self) -> Option<Arc<View>> {
        self.handle.changed().await
    }

    /// The address where the node listens for other nodes, with the port that the system chose.
    pub fn local_addr(&self) -> SocketAddr {
        self.transport.local_addr()
    }

    /// Whether the node was admitted by an [ephemeral token](NodeHandle::create_ephemeral_token).
    pub fn is_ephemeral(&self) -> bool {
        self.handle.is_ephemeral
    }

    /// The node's public key, which never changes.
    pub fn public(&self) -> PublicKey {
        self.transport.public()
    }

    /// Stops gracefully: writes queued data, closes connections, and waits up to 5 seconds for each
    /// `Apply` that is running. The node stays a member until the others notice that it is gone:
    /// see [`stop_for`](Self::stop_for) and [`leave`](NodeHandle::leave). Returns why the node
    /// stopped, which may have been earlier.
    ///
    /// Each [`StateMachine`](crate::StateMachine) first stores a snapshot, so that the next binary
    /// replays no command. The node waits for that for at most a minute.
    pub async fn stop(self) -> StopReason {
        self.shut_down(ShutdownMode::Graceful).await
    }

    /// Stops like a crash: peers get no notice, and queued data is lost. Waits until all tasks have
    /// ended and the port is free.
    pub async fn kill(self) -> StopReason {
        self.shut_down(ShutdownMode::Abrupt).await
    }

    async fn shut_down(self, mode: ShutdownMode) -> StopReason {
        // An error means that the node has already stopped.
        let _ = self.shutdown.send(mode);
        let reason = self.handle.stopped().await;
        self.tasks.wait_until_empty().await;
        reason
    }

    /// Spawns a task that is cancelled when this node has stopped. See [`TaskTracker::supervise`].
    fn supervise<S: Send + 'static>(&self, job: &str, state: S, run: fn(&mut S) -> TaskRun<'_>) {
        let state = (self.handle.clone(), state, run);
        self.tasks
            .supervise(&self.handle, job, state, |(node, state, run)| {
                Box::pin(async move {
                    tokio::select! {
                        () = (*run)(state) => {}
                        _ = node.stopped() => {}
                    }
                })
            });
    }
}

impl Deref for Node {
    type Target = NodeHandle;

    fn deref(&self) -> &NodeHandle {
        &self.handle
    }
}

/// What the daemon and tests need.
#[doc(hidden)]
impl Node {
    /// The member that the node was at the end of its last run. Its first view may be newer.
    pub fn stored_member(&self) -> Option<&MemberInfo> {
        self.stored_member.as_ref()
    }

    /// Drops traffic with chosen peers, for tests.
    pub fn filter(&self) -> &PartitionFilter {
        self.transport.filter()
    }
}
