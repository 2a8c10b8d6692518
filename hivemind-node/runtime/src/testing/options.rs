//! Options of a test cluster.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use hivemind_core::ids::NodeName;
use hivemind_core::settings::Settings;

use super::test_node::ConfigureNode;
use super::{TestCluster, TestClusterError};
use crate::enroll::JoinTokenRequest;
use crate::node::NodeBuilder;

/// The largest test cluster. With more nodes, the processor limits the cluster, not the protocol.
pub const MAX_NODES: u16 = 100;
/// The default timeout of [`TestCluster::wait_for`], and the shortest for the start.
pub(super) const DEFAULT_TIMEOUT: Duration = Duration::from_secs(60);

/// Configures and starts a [`TestCluster`].
///
/// ```
/// # mod hivemind_node { pub use hivemind_core::{role::{Role, RoleSpec}, view::View}; pub use hivemind_runtime::testing; }
/// use hivemind_node::testing::TestClusterOptions;
/// use hivemind_node::{Role, RoleSpec, View};
///
/// /// Counts the members.
/// struct MemberCounter;
///
/// impl Role for MemberCounter {
///     type Desired = usize;
///
///     fn spec(&self) -> RoleSpec {
///         RoleSpec::new("member-counter")
///     }
///
///     fn desired(&self, view: &View) -> usize {
///         view.members().count()
///     }
/// }
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), hivemind_node::testing::TestClusterError> {
/// let cluster = TestClusterOptions::new(2)
///     .voters(1)
///     .configure(|name, node| if name.as_str() == "node2" { node.role(MemberCounter) } else { node })
///     .start()
///     .await?;
/// assert_eq!(cluster.node("node2")?.status().roles.len(), 1);
/// # cluster.stop().await;
/// # Ok(())
/// # }
/// ```
#[derive(Clone)]
pub struct TestClusterOptions {
    pub(super) nodes: u16,
    pub(super) voters: u16,
    pub(super) settings: Settings,
    pub(super) patience: Duration,
    pub(super) token: Option<JoinTokenRequest>,
    pub(super) configure: Arc<ConfigureNode>,
}

impl TestClusterOptions {
    /// A cluster of 1 to [`MAX_NODES`] nodes, with the defaults of the other methods.
    pub fn new(nodes: u16) -> Self {
        TestClusterOptions {
            nodes,
            voters: 3,
            settings: Settings::one_machine(),
            patience: DEFAULT_TIMEOUT,
            token: None,
            configure: Arc::new(|_, node| node),
        }
    }

    /// How many of the nodes may vote, counted from the first; at least 1. Default: 3.
    #[must_use]
    pub fn voters(mut self, voters: u16) -> Self {
        self.voters = voters.max(1);
        self
    }

    /// Settings of the cluster protocols. Default: [`Settings::one_machine`].
    /// [`voters`](Self::voters) overrides their number of voters.
    #[must_use]
    pub fn settings(mut self, settings: Settings) -> Self {
        self.settings = settings;
        self
    }

    /// The timeout of [`TestCluster::wait_for`]. Default: one minute, so that a busy computer does
    /// not fail a test. A shorter value does not shorten the timeout of the start.
    #[must_use]
    #[doc(alias = "timeout")]
    pub fn patience(mut self, patience: Duration) -> Self {
        self.patience = patience;
        self
    }

    /// What the join tokens of all nodes but the first permit. Use the request of your production
    /// cluster; [`voters`](Self::voters) decides which nodes may vote. Default:
    /// [`JoinTokenRequest::for_hosts`], with the roles that a node has at its first start.
    #[must_use]
    pub fn token(mut self, request: JoinTokenRequest) -> Self {
        self.token = Some(request);
        self
    }

    /// Changes the builder of each node, for example to add roles. Called with the node's name at
    /// every start. Name, storage, address and seeds are set already.
    #[must_use]
    pub fn configure(
        mut self,
        configure: impl Fn(&NodeName, NodeBuilder) -> NodeBuilder + Send + Sync + 'static,
    ) -> Self {
        self.configure = Arc::new(configure);
        self
    }

    /// Starts the nodes, and waits until all are members and the voters vote. Call it in
    /// a tokio runtime with time and io.
    ///
    /// # Errors
    /// [`TestClusterError`].
    pub async fn start(self) -> Result<TestCluster, TestClusterError> {
        TestCluster::start_with(self).await
    }

    /// A cluster in which the test starts each node itself, with [`TestCluster::add`]. The number
    /// of nodes is ignored.
    ///
    /// # Errors
    /// [`TestClusterError::Folder`].
    pub fn without_nodes(mut self) -> Result<TestCluster, TestClusterError> {
        self.settings.control.voters = Some(usize::from(self.voters));
        TestCluster::empty(self)
    }
}

impl fmt::Debug for TestClusterOptions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TestClusterOptions")
            .field("nodes", &self.nodes)
            .field("voters", &self.voters)
            .finish_non_exhaustive()
    }
}
