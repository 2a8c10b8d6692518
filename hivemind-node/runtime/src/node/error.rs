//! Errors of a node's public operations.

use std::fmt;
use std::net::SocketAddr;

use hivemind_core::error::NameError;
use hivemind_core::ids::{ClusterId, NodeName, SectionKind};
use hivemind_core::machine::StartError;
use hivemind_core::printable::Printable;
use hivemind_pki::node_keys::KeyError;
use hivemind_pki::{CaError, CertificateFileError};
use hivemind_sections::SectionError;
use hivemind_storage::OpenError;
use hivemind_transport::BindError;
use thiserror::Error;

use crate::driver::StopReason;
use crate::enroll::{EnrollError, OtherSiteError, TokenFileError};
use crate::handle::NodePublishError;

/// Any error, for the `main` function of an application:
/// `fn main() -> Result<(), hivemind_node::Error>` prints its text. The operator `?` converts all
/// other errors to it.
///
/// That conversion rules out an implementation of [`std::error::Error`], but `?` turns this type
/// into `Box<dyn std::error::Error>`. With `anyhow`, use
/// [`Node::serve_until_signal`](super::Node::serve_until_signal), whose error is typed.
pub struct Error(Box<dyn std::error::Error + Send + Sync>);

impl Error {
    /// The original error, if it has this type. For example,
    /// [`Node::run_until_signal`](super::Node::run_until_signal) returns a
    /// [`StopReason`].
    pub fn downcast_ref<E: std::error::Error + 'static>(&self) -> Option<&E> {
        self.0.downcast_ref()
    }
}

impl<E: std::error::Error + Send + Sync + 'static> From<E> for Error {
    fn from(error: E) -> Self {
        Error(Box::new(error))
    }
}

impl From<Error> for Box<dyn std::error::Error + Send + Sync> {
    fn from(error: Error) -> Self {
        error.0
    }
}

impl From<Error> for Box<dyn std::error::Error> {
    fn from(error: Error) -> Self {
        error.0
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // The text may come from another node.
        write!(f, "{}", Printable(&self.0))
    }
}

/// The same text as [`Display`](fmt::Display), because `main` prints errors with `Debug`.
impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// Why [`Node::serve_until_signal`](super::Node::serve_until_signal) ended without a signal.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum ServeError {
    /// The operating system refused to install the signal handlers.
    #[error("cannot handle SIGTERM and SIGINT: {0}")]
    Signals(std::io::Error),
    /// The node cannot continue, for example after an eviction or a disk failure.
    #[error("{}", Printable(.0))]
    Stopped(StopReason),
}

/// Why a node did not start. Stored data is unchanged and nothing runs.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum NodeStartError {
    /// The name of a [`StateMachine`](crate::StateMachine) is not valid, or cannot be told from
    /// another one.
    #[error(
        "choose another name for the state machine `{0}`: 1 to 24 characters of a-z, 0-9, '-' and '_', and unlike `global` and the others"
    )]
    StateMachineName(&'static str),
    /// The name is not valid.
    #[error("`{name}` is not a valid node name: {source}")]
    Name {
        /// The name.
        name: String,
        /// Which rule it breaks.
        source: NameError,
    },
    /// Neither `data_dir` nor `in_memory` was called.
    #[error("no storage is set for the node {0}; call `data_dir` or `in_memory`")]
    NoStorage(NodeName),
    /// The data directory has no certificate, and the node has no join token.
    #[error(
        "the node {0} has no certificate; run `hivemind token create` on a voter, and pass the token with `token_file`"
    )]
    NoCertificate(NodeName),
    /// There is no join token in the given file.
    #[error(transparent)]
    TokenFile(#[from] TokenFileError),
    /// An offered service breaks a rule.
    #[error("invalid service: {0}")]
    Service(#[from] SectionError),
    /// The offered services were not published.
    #[error("cannot publish the offered services: {0}")]
    Publish(#[from] NodePublishError),
    /// The machine has no address that the node could advertise.
    #[error(
        "this machine has no route to other machines, so the node {0} does not know its own address; call `advertise`"
    )]
    NoAddress(NodeName),
    /// The data directory has another key than the given identity.
    #[error(
        "the data directory of the node {0} has another key than the identity; choose another \
         directory, or issue a certificate for the directory's key"
    )]
    OtherKey(NodeName),
    /// The data directory belongs to another cluster than the CA.
    #[error(
        "the data directory belongs to cluster {found}, but the certificate authority to cluster \
         {expected}; choose the correct directory or CA"
    )]
    OtherCluster {
        /// The cluster that the directory belongs to.
        found: ClusterId,
        /// The CA's cluster.
        expected: ClusterId,
    },
    /// The identity's root certificates are not those of a hivemind CA.
    #[error(
        "the identity was not issued by a hivemind certificate authority; issue it with this cluster's CA"
    )]
    NoAuthority,
    /// The node's key could not be created or read.
    #[error("the node's key: {0}")]
    Key(#[from] KeyError),
    /// The CA could not issue the certificate.
    #[error(transparent)]
    Authority(#[from] CaError),
    /// The data directory is a copy of that of a running node, which keeps the identity.
    #[error(
        "the node {name} already runs at {address}, and this is a copy of its data directory; \
         move the content of the copy aside, and join this host under another name with a new \
         token"
    )]
    RunsElsewhere {
        /// The name of both.
        name: NodeName,
        /// The address of the running node.
        address: SocketAddr,
    },
    /// [`Node::create`](super::Node::create) has an empty data directory, but one of its seeds is a
    /// member of a cluster.
    #[error(
        "the seed {address} is a member of a cluster, so this node creates no second one; if its \
         data directory is lost, use `Node::join` with a new token"
    )]
    ClusterExists {
        /// The address of that seed.
        address: SocketAddr,
    },
    /// The node has no certificate and could not obtain one.
    #[error(transparent)]
    Enroll(#[from] EnrollError),
    /// The join token is for another site.
    #[error(transparent)]
    OtherSite(#[from] OtherSiteError),
    /// The CA's key or certificate could not be read or written.
    #[error(transparent)]
    AuthorityFolder(#[from] CertificateFileError),
    /// The data directory could not be opened.
    #[error(transparent)]
    Storage(#[from] OpenError),
    /// The listen address could not be bound.
    #[error(transparent)]
    Bind(#[from] BindError),
    /// A role could not start.
    #[error("roles.{role}: {reason}")]
    Role {
        /// The name of the role.
        role: SectionKind,
        /// The role's error.
        reason: String,
    },
    /// The state machine rejected the stored data or the settings.
    #[error(transparent)]
    Machine(#[from] StartError),
    /// The state machine panicked: a bug of this binary.
    #[error(
        "the node panicked while it started, which is a bug: {0}; move the content of its data \
         directory aside to join as a new member"
    )]
    Panicked(String),
}
