//! Configures and starts a node.

mod start;

use std::net::{Ipv6Addr, SocketAddr};
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::Arc;

use hivemind_core::error::NameError;
use hivemind_core::groups::InstalledGroup;
use hivemind_core::ids::{NodeName, SectionKind};
use hivemind_core::regions::global_group;
use hivemind_core::role::{InstalledRole, Role};
use hivemind_core::settings::Settings;
use hivemind_core::view::View;
use hivemind_core::wire::member_info::RoleSpec;
use hivemind_core::wire::region::RegionName;
use hivemind_core::wire::site::SiteName;
use hivemind_pki::{CertificateAuthority, NodeIdentity};
use hivemind_sections::{RemoteServices, Section, Service};
use hivemind_transport::TransportSettings;
use tokio::runtime::Handle;

use super::Node;
use super::error::NodeStartError;
use super::identity_setup::{FirstCertificate, IdentitySource, StorageLocation};
use crate::commands::Commands;
use crate::enroll::{JoinToken, JoinTokenRequest};
use crate::event_queue::DEFAULT_MAX_BYTES;
use crate::seeds::{DEFAULT_PORT, Seed};
use crate::state_machine::{Installation, StateMachine};
use crate::table_copies::CopyPrefixes;

/// Configures a node. [`Node::join`] creates a builder that needs only a join token:
///
/// | subject | methods |
/// |---|---|
/// | first certificate | [`token_file`](Self::token_file) or [`token`](Self::token) |
/// | what the node publishes | [`offers`](Self::offers), [`publishes`](Self::publishes) |
/// | what it does with the data of others | [`role`](Self::role), [`keep_silent_instances`](Self::keep_silent_instances) |
/// | what others may run on it | `commands`, with the cargo feature of that name |
/// | network | [`listen`](Self::listen), [`advertise`](Self::advertise), [`site`](Self::site), [`behind_nat`](Self::behind_nat), [`seeds`](Self::seeds) |
/// | data of the cluster | [`voter`](Self::voter), [`region`](Self::region), [`state_machine`](Self::state_machine) |
/// | without a link | [`max_queue_size`](Self::max_queue_size), [`copy_prefixes`](Self::copy_prefixes), [`remote_services`](Self::remote_services) |
/// | tuning | [`settings`](Self::settings) |
///
/// Then [`start`](Self::start) it.
#[must_use = "a node only runs after `start`"]
pub struct NodeBuilder {
    name: Result<NodeName, InvalidName>,
    storage: Option<StorageLocation>,
    identity: IdentitySource,
    listen: SocketAddr,
    advertise: Vec<SocketAddr>,
    site: Option<SiteName>,
    is_behind_nat: bool,
    bootstrap: bool,
    /// Whether the node creates a cluster and its CA, unless it has a certificate.
    is_founder: bool,
    seeds: Vec<Seed>,
    /// `None`: only if it is a seed that has founded the cluster with a bootstrap token.
    voter: Option<bool>,
    certify_addresses: bool,
    retries_roles: bool,
    offers: Vec<Service>,
    publishes: Vec<SectionKind>,
    roles: Vec<InstalledRole>,
    groups: Vec<InstalledGroup>,
    state_machines: Vec<Installation>,
    commands: Commands,
    settings: Settings,
    transport_settings: TransportSettings,
    protocol_runtime: Option<Handle>,
    max_queue_bytes: u64,
    keeps_silent_instances: bool,
    copy_prefixes: CopyPrefixes,
    remote_services: RemoteServices,
}

/// The role of a node that takes part in a region. The cluster state says what it has to do there.
struct RegionHost {
    name: RegionName,
}

impl Role for RegionHost {
    type Desired = ();

    fn spec(&self) -> RoleSpec {
        RoleSpec::new(self.name.role().as_str())
    }

    fn desired(&self, _view: &View) {}
}

/// A name that was passed to [`Node::join`].
#[derive(Clone)]
struct InvalidName {
    name: String,
    source: NameError,
}

impl NodeBuilder {
    pub(super) fn new(name: NodeName) -> Self {
        NodeBuilder {
            name: Ok(name),
            storage: None,
            identity: IdentitySource::DataFolder(FirstCertificate::None),
            listen: (Ipv6Addr::UNSPECIFIED, DEFAULT_PORT).into(),
            advertise: Vec::new(),
            site: None,
            is_behind_nat: false,
            bootstrap: false,
            is_founder: false,
            seeds: Vec::new(),
            voter: None,
            certify_addresses: false,
            retries_roles: false,
            offers: Vec::new(),
            publishes: Vec::new(),
            roles: Vec::new(),
            groups: vec![global_group()],
            state_machines: Vec::new(),
            commands: Commands::default(),
            settings: Settings::default(),
            transport_settings: TransportSettings::default(),
            protocol_runtime: None,
            max_queue_bytes: DEFAULT_MAX_BYTES,
            keeps_silent_instances: true,
            copy_prefixes: CopyPrefixes::default(),
            remote_services: RemoteServices::default(),
        }
    }

    /// A builder whose `start` reports an invalid name.
    pub(super) fn with_name(name: &str) -> Self {
        let name = NodeName::new(name).map_err(|source| InvalidName {
            name: name.to_owned(),
            source,
        });
        NodeBuilder {
            name,
            ..NodeBuilder::new(NodeName::new("invalid").expect("a valid name"))
        }
    }

    pub(super) fn founder(self) -> Self {
        NodeBuilder {
            is_founder: true,
            ..self
        }
        .bootstrap()
    }

    /// A token that admits this node as it is configured, with the default grants. `None` if it has
    /// another source of its certificate.
    pub(crate) fn needed_token(&self) -> Option<JoinTokenRequest> {
        let IdentitySource::DataFolder(FirstCertificate::None) = self.identity else {
            return None;
        };
        let mut request = JoinTokenRequest::for_hosts(1);
        request.permissions.voter = self.voter == Some(true);
        for role in self.roles.iter().map(InstalledRole::spec) {
            let admitted = &request.permissions.roles;
            if admitted.iter().all(|other| other.name != role.name) {
                request = request.with_role(role);
            }
        }
        Some(request)
    }

    /// Joins the cluster with the token in this file, which `hivemind token create` printed. The
    /// file is only read if the data directory has no certificate yet, so you can delete it after
    /// the first start.
    pub fn token_file(mut self, path: impl Into<PathBuf>) -> Self {
        self.identity = IdentitySource::DataFolder(FirstCertificate::TokenFile(path.into()));
        self
    }

    /// Joins the cluster with this token. It is only used if the data directory has no certificate
    /// yet.
    pub fn token(mut self, token: JoinToken) -> Self {
        self.identity = IdentitySource::DataFolder(FirstCertificate::Token(token));
        self
    }

    /// Publishes that this machine runs a service, with the addresses that the node
    /// [advertises](Self::advertise). DNS servers of the cluster then answer for
    /// `NAME.service.hive`. To publish other addresses, declare and publish a `HostSection`
    /// yourself.
    pub fn offers(mut self, service: Service) -> Self {
        self.offers.push(service);
        self
    }

    /// Declares that the application publishes sections of this type with
    /// [`NodeHandle::publish`](super::NodeHandle::publish). A role can declare them instead.
    pub fn publishes<S: Section>(mut self) -> Self {
        self.publishes.push(S::kind());
        self
    }

    /// Installs a role: a [`Role`](hivemind_core::role::Role) alone, a pair `(role, apply)` with
    /// the [`Apply`](hivemind_core::role::Apply) that has effects outside the node, or what a
    /// [`RoleDescriptor`](hivemind_core::role::RoleDescriptor) created.
    pub fn role(mut self, role: impl Into<InstalledRole>) -> Self {
        self.roles.push(role.into());
        self
    }

    /// The commands that others may run on this node, and its labels. The node needs
    /// a data directory for that. Default: none.
    #[cfg(feature = "commands")]
    pub fn commands(mut self, commands: Commands) -> Self {
        self.commands = commands;
        self
    }

    /// The UDP address to listen on for other nodes. Default: `[::]:6550`. Port 0 lets the system
    /// choose.
    pub fn listen(mut self, address: SocketAddr) -> Self {
        self.listen = address;
        self
    }

    /// The addresses that other nodes connect to, best first. Port 0 stands for the port that the
    /// node listens on. Default: the listen address, or if that is a wildcard, the address from
    /// which this machine reaches the cluster.
    pub fn advertise(mut self, addresses: impl IntoIterator<Item = SocketAddr>) -> Self {
        self.advertise = addresses.into_iter().collect();
        self
    }

    /// The site of the node: the data centre, zone or ship whose hosts have a fast network between
    /// them. Default: the site that its join token fixes, or none.
    pub fn site(mut self, site: impl Into<Option<SiteName>>) -> Self {
        self.site = site.into();
        self
    }

    /// Whether the roles of this node keep an instance whose daemon restarts or is silent, while
    /// its port accepts connections. The node tries these ports itself. Default: yes.
    pub fn keep_silent_instances(mut self, keeps: bool) -> Self {
        self.keeps_silent_instances = keeps;
        self
    }

    /// Whether nodes outside its [site](Self::site) cannot connect to this one. It then opens these
    /// connections itself, and cannot be a [voter](Self::voter). Without a site, it cannot take
    /// part in a region either, and only its roles use the [advertised](Self::advertise) addresses.
    /// Default: no.
    pub fn behind_nat(mut self, is_behind_nat: bool) -> Self {
        self.is_behind_nat = is_behind_nat;
        self
    }

    /// Addresses or DNS names of members through which the node joins, besides those in its join
    /// token. It resolves the names repeatedly until it is a member. A name that does not resolve
    /// does not delay the start.
    ///
    /// With a [bootstrap token](JoinToken::bootstrap), they are the first voters, and the first
    /// start waits up to two minutes until all of them run.
    pub fn seeds<S: Into<Seed>>(mut self, seeds: impl IntoIterator<Item = S>) -> Self {
        self.seeds = seeds.into_iter().map(Into::into).collect();
        self
    }

    /// Whether the node may become a voter. It then also keeps the key of the certificate
    /// authority, so trust its machine. Default: only the seeds of a
    /// [bootstrap token](JoinToken::bootstrap).
    pub fn voter(mut self, eligible: bool) -> Self {
        self.voter = Some(eligible);
        self
    }

    /// Takes part in a region: the node may become a voter of it, and then keeps all its records.
    /// Default: none.
    pub fn region(mut self, name: RegionName) -> Self {
        self.roles.push(InstalledRole::new(RegionHost { name }));
        self
    }

    /// Installs a [`StateMachine`]. It starts with this state, which must be the same on all hosts.
    ///
    /// A new cluster has the state machines of its first node. In a running one,
    /// `hivemind region create NAME --state-machine` adds one. The node can hold it if it is a
    /// [`voter`](Self::voter), or has its name as a [`region`](Self::region). Otherwise, it only
    /// sends requests.
    pub fn state_machine(mut self, initial: impl StateMachine) -> Self {
        self.state_machines.push(Installation::new(initial));
        self
    }

    /// Keeps the node's key and data in this directory, and creates it if it is missing. Each start
    /// with the same directory is the same member.
    pub fn data_dir(mut self, folder: impl Into<PathBuf>) -> Self {
        self.storage = Some(StorageLocation::Folder(folder.into()));
        self
    }

    /// Keeps the data in memory only: each start is a new member. The name stays reserved for the
    /// old key until the old membership has ended. To return under the same name at once, use the
    /// same [`identity`](Self::identity).
    pub fn in_memory(mut self) -> Self {
        self.storage = Some(StorageLocation::Memory);
        self
    }

    /// The disk space for the [queued events](hivemind_client::RegionClient::queue) of each region,
    /// in bytes. Default: 256 MiB.
    pub fn max_queue_size(mut self, bytes: u64) -> Self {
        self.max_queue_bytes = bytes;
        self
    }

    /// Limits the node's caches of tables to some directories of keys. A read of other keys needs a
    /// voter. Default: all keys.
    pub fn copy_prefixes(mut self, prefixes: CopyPrefixes) -> Self {
        self.copy_prefixes = prefixes;
        self
    }

    /// On a ship: limits the node to the services of other sites with these names, so that changes
    /// of others do not cross the link. Give all nodes of a ship the same names. It has no effect
    /// ashore. Default: `["*"]`, which stands for all.
    pub fn remote_services(mut self, names: impl IntoIterator<Item = impl AsRef<str>>) -> Self {
        self.remote_services = RemoteServices::new(names);
        self
    }

    /// Settings of the cluster protocols. Default: for a LAN.
    pub fn settings(mut self, settings: Settings) -> Self {
        self.settings = settings;
        self
    }

    /// Runs the connections to other nodes and the state machine on this tokio runtime, and
    /// everything else on the one that calls [`start`](Self::start). With a runtime of one thread
    /// for each node, busy roles and applications cannot delay the protocol, and a request costs
    /// less CPU time. Default: everything runs on the caller's runtime.
    pub fn protocol_runtime(mut self, runtime: Handle) -> Self {
        self.protocol_runtime = Some(runtime);
        self
    }

    /// Starts the node: opens its storage, gets a certificate if it has none, binds its address,
    /// starts its roles, and begins to join the cluster. Call it in a tokio runtime with time and
    /// io. The node is usually not a member yet when this returns: see
    /// [`NodeHandle::joined`](super::NodeHandle::joined).
    ///
    /// # Errors
    /// [`NodeStartError`].
    pub async fn start(self) -> Result<Node, NodeStartError> {
        self.start_boxed().await
    }

    /// Each crate that awaits an `async fn` compiles its body again. Behind this function, only
    /// this crate compiles it.
    #[inline(never)]
    fn start_boxed(self) -> Pin<Box<dyn Future<Output = Result<Node, NodeStartError>> + Send>> {
        Box::pin(self.open_and_start())
    }
}

impl std::fmt::Debug for NodeBuilder {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let name = self
            .name
            .as_ref()
            .map_or_else(|invalid| invalid.name.as_str(), NodeName::as_str);
        f.debug_struct("NodeBuilder")
            .field("name", &name)
            .field("listen", &self.listen)
            .field("roles", &self.roles)
            .finish_non_exhaustive()
    }
}

/// What the daemon, lite and tests need.
#[doc(hidden)]
impl NodeBuilder {
    /// Creates a cluster at the first start, with this node as its first voter. The node keeps the
    /// certificate authority (CA) in its data directory.
    pub fn new_cluster(mut self, authority: impl Into<Arc<CertificateAuthority>>) -> Self {
        self.identity = IdentitySource::DataFolder(FirstCertificate::NewCluster(authority.into()));
        self.bootstrap()
    }

    /// Uses this key and certificate. The data directory must be empty or contain the same key.
    pub fn identity(mut self, identity: NodeIdentity) -> Self {
        self.identity = IdentitySource::Identity(identity);
        self
    }

    /// Uses the node's own key and a certificate that this CA issues at each start. For tests and
    /// for applications that keep the CA themselves.
    pub fn certificate_authority(mut self, authority: Arc<CertificateAuthority>) -> Self {
        self.identity = IdentitySource::CertificateAuthority(authority);
        self
    }

    /// Creates the cluster of the [`certificate_authority`](Self::certificate_authority) with this
    /// node as its first voter. Has no effect if the node has data, so a restart may set it again.
    pub fn bootstrap(mut self) -> Self {
        self.bootstrap = true;
        self.voter = Some(true);
        self
    }

    /// Whether the node requests a certificate with its IP addresses as soon as it is a member, and
    /// again when they change. Use it for a node that serves HTTPS to other machines. Default: no,
    /// the addresses are added with the next renewal.
    pub fn certify_addresses(mut self, certify: bool) -> Self {
        self.certify_addresses = certify;
        self
    }

    /// Runs without a role that cannot start, for example because a port is in use, and tries again
    /// until it starts. Default: the node does not start either.
    pub fn retry_roles(mut self) -> Self {
        self.retries_roles = true;
        self
    }

    /// Installs a Raft group that replicates data of its own to the voters. All voters of the
    /// cluster must install the same groups from the start.
    pub fn raft_group(mut self, group: InstalledGroup) -> Self {
        self.groups.push(group);
        self
    }

    /// Settings of the connections between nodes. Default: for a LAN.
    pub fn transport_settings(mut self, settings: TransportSettings) -> Self {
        self.transport_settings = settings;
        self
    }
}
