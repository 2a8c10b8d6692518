//! Configures and starts a node.

use std::net::{Ipv6Addr, SocketAddr};
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use hivemind_core::error::NameError;
use hivemind_core::groups::InstalledGroup;
use hivemind_core::ids::{ClusterId, NodeId, NodeName, SectionKind};
use hivemind_core::internal::{Source, SourceState};
use hivemind_core::keys::Keys;
use hivemind_core::machine::{ClusterBootstrap, StartError, Startup};
use hivemind_core::regions::Region;
use hivemind_core::role::{InstalledRole, Role};
use hivemind_core::settings::Settings;
use hivemind_core::view::View;
use hivemind_core::wire::access::AdmissionPolicy;
use hivemind_core::wire::member_info::RoleSpec;
use hivemind_core::wire::region::RegionName;
use hivemind_core::wire::site::{Location, SiteName};
use hivemind_pki::node_keys::KeyError;
use hivemind_pki::{CertificateAuthority, NodeIdentity};
use hivemind_sections::internal::RemoteServices;
use hivemind_sections::{HostSection, Section, Service, ServiceSection};
use hivemind_transport::{Transport, TransportSettings};
use ring::rand::{SecureRandom, SystemRandom};
use tokio::runtime::Handle;

use super::Node;
use super::advertised_address::{AdvertisedAddresses, advertised_addresses, kept_aboard};
use super::disk_monitor::DiskMonitor;
use super::error::NodeStartError;
use super::identity_setup::{
    FirstCertificate, IdentitySource, PreparedIdentity, StorageLocation, check_cluster,
    open_storage, prepare_identity, site_of_token,
};
use super::other_instance;
use super::second_cluster;
use super::service_registration::{
    OfferedServices, Publisher, mark_as_ephemeral, moved_host_section,
};
use super::startup::{
    CertificateTasks, StartedRoles, spawn_certificate_tasks, spawn_copy_monitor, spawn_node,
    spawn_own_services_report, spawn_port_prober, spawn_registry_tasks, spawn_seed_resolver,
    spawn_transfer_monitor,
};
use crate::announcements::Announcements;
use crate::commands::Commands;
use crate::driver::{Driver, DriverError, Errands};
use crate::enroll::JoinToken;
use crate::event_queue::{DEFAULT_MAX_BYTES, EventQueue};
use crate::handle::NodePublishError;
use crate::rpc::member_checks::{own_addresses, own_addresses_aboard};
use crate::seeds::{DEFAULT_PORT, Seed};
use crate::state_machine::{Installation, StateMachine};
use crate::table_copies::{CopyPrefixes, CopySettings};

/// Configures a node. [`Node::join`] creates a builder that needs only a join token:
///
/// | subject | methods |
/// |---|---|
/// | first certificate | [`token_file`](Self::token_file) or [`token`](Self::token) |
/// | what the node publishes | [`offers`](Self::offers), [`publishes`](Self::publishes) |
/// | what it does with the data of others | [`role`](Self::role), [`keep_silent_instances`](Self::keep_silent_instances) |
/// | what others may run on it | [`commands`](Self::commands) |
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
    voter: bool,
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
    pub(crate) errands: Option<Arc<Errands>>,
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
            voter: false,
            certify_addresses: false,
            retries_roles: false,
            offers: Vec::new(),
            publishes: Vec::new(),
            roles: Vec::new(),
            groups: vec![Region::global()],
            state_machines: Vec::new(),
            commands: Commands::default(),
            settings: Settings::default(),
            transport_settings: TransportSettings::default(),
            protocol_runtime: None,
            errands: None,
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

    /// Joins the cluster with the token in this file, which `hivemind token create` printed. The
    /// file is only read if the data folder has no certificate yet, so you can delete it after the
    /// first start.
    pub fn token_file(mut self, path: impl Into<PathBuf>) -> Self {
        self.identity = IdentitySource::DataFolder(FirstCertificate::TokenFile(path.into()));
        self
    }

    /// Joins the cluster with this token. It is only used if the data folder has no certificate
    /// yet.
    pub fn token(mut self, token: JoinToken) -> Self {
        self.identity = IdentitySource::DataFolder(FirstCertificate::Token(token));
        self
    }

    /// Creates a cluster at the first start, with this node as its first voter. The node keeps the
    /// certificate authority (CA) in its data folder.
    #[doc(hidden)]
    pub fn new_cluster(mut self, authority: impl Into<Arc<CertificateAuthority>>) -> Self {
        self.identity = IdentitySource::DataFolder(FirstCertificate::NewCluster(authority.into()));
        self.bootstrap()
    }

    /// Publishes that this machine runs a service, with the addresses that the node
    /// [advertises](Self::advertise). DNS servers of the cluster then answer for
    /// `NAME.service.hive`. To publish other addresses, declare and publish a `HostSection`
    /// yourself.
    pub fn offers(mut self, service: Service) -> Self {
        self.offers.push(service);
        self
    }

    /// Declares that the program publishes sections of this type with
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

    /// The commands that others may [run](crate::runs) on this node, and its labels. The node needs
    /// a data folder for that. Default: none.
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
    pub fn seeds<S: Into<Seed>>(mut self, seeds: impl IntoIterator<Item = S>) -> Self {
        self.seeds = seeds.into_iter().map(Into::into).collect();
        self
    }

    /// Whether the node may become a voter. It then also keeps the key of the certificate
    /// authority, so trust its machine. Default: no.
    pub fn voter(mut self, eligible: bool) -> Self {
        self.voter = eligible;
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

    /// Keeps the node's key and data in this folder, and creates it if it is missing. Each start
    /// with the same folder is the same member.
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

    /// Uses this key and certificate. The data folder must be empty or contain the same key.
    #[doc(hidden)]
    pub fn identity(mut self, identity: NodeIdentity) -> Self {
        self.identity = IdentitySource::Identity(identity);
        self
    }

    /// Uses the node's own key and a certificate that this CA issues at each start. For tests and
    /// for programs that keep the CA themselves.
    #[doc(hidden)]
    pub fn certificate_authority(mut self, authority: Arc<CertificateAuthority>) -> Self {
        self.identity = IdentitySource::CertificateAuthority(authority);
        self
    }

    /// Creates the cluster of the [`certificate_authority`](Self::certificate_authority) with this
    /// node as its first voter. Has no effect if the node has data, so a restart may set it again.
    #[doc(hidden)]
    pub fn bootstrap(mut self) -> Self {
        self.bootstrap = true;
        self.voter = true;
        self
    }

    /// Whether the node requests a certificate with its IP addresses as soon as it is a member, and
    /// again when they change. Use it for a node that serves HTTPS to other machines. Default: no,
    /// the addresses are added with the next renewal.
    #[doc(hidden)]
    pub fn certify_addresses(mut self, certify: bool) -> Self {
        self.certify_addresses = certify;
        self
    }

    /// Runs without a role that cannot start, for example because a port is in use, and tries again
    /// until it starts. Default: the node does not start either.
    #[doc(hidden)]
    pub fn retry_roles(mut self) -> Self {
        self.retries_roles = true;
        self
    }

    /// Installs a Raft group that replicates data of its own to the voters. All voters of the
    /// cluster must install the same groups from the start.
    #[doc(hidden)]
    pub fn raft_group(mut self, group: InstalledGroup) -> Self {
        self.groups.push(group);
        self
    }

    /// The disk space for the [queued events](hivemind_client::RegionClient::queue) of each region,
    /// in bytes. Default: 256 MiB.
    pub fn max_queue_size(mut self, bytes: u64) -> Self {
        self.max_queue_bytes = bytes;
        self
    }

    /// Limits the node's copies of tables to some folders of keys. A read of other keys needs a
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

    /// Settings of the connections between nodes. Default: for a LAN.
    #[doc(hidden)]
    pub fn transport_settings(mut self, settings: TransportSettings) -> Self {
        self.transport_settings = settings;
        self
    }

    /// Runs the connections to other nodes and the state machine on this tokio runtime, and
    /// everything else on the one that calls [`start`](Self::start). With a runtime of one thread
    /// for each node, busy roles and programs cannot delay the protocol, and a request costs less
    /// CPU time. Default: everything runs on the caller's runtime.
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

    async fn open_and_start(mut self) -> Result<Node, NodeStartError> {
        let name = self
            .name
            .map_err(|InvalidName { name, source }| NodeStartError::Name { name, source })?;
        let location = self
            .storage
            .ok_or_else(|| NodeStartError::NoStorage(name.clone()))?;
        self.groups.extend(
            Installation::into_groups(self.state_machines)
                .map_err(NodeStartError::StateMachineName)?,
        );
        if self.is_founder {
            let authority = CertificateAuthority::new(ClusterId(random_number()?))?;
            let is_new = !matches!(&location, StorageLocation::Folder(folder) if crate::enroll::has_certificate(folder));
            if is_new && !self.seeds.is_empty() {
                second_cluster::check_seeds(&authority, &self.seeds).await?;
            }
            self.identity =
                IdentitySource::DataFolder(FirstCertificate::NewCluster(authority.into()));
            self.settings.control.admission = AdmissionPolicy::Enrolled;
        }
        let own_site = self
            .site
            .clone()
            .or(self.settings.location().map(|location| location.site));
        let token_site = site_of_token(&self.identity, &location, own_site.as_ref())?
            .filter(|_| own_site.is_none());
        if let Some(site) = self.site.or(token_site) {
            self.settings
                .set_location(Some(&Location::new(site, self.is_behind_nat)));
        }
        let is_aboard = self
            .settings
            .location()
            .is_some_and(|location| location.is_behind_nat);
        if !is_aboard {
            self.remote_services = RemoteServices::default();
        }
        if is_aboard && self.voter {
            return Err(StartError::VoterBehindNat.into());
        }
        let offered = OfferedServices::new(self.offers, &self.publishes)?;
        let chooses_addresses = self.publishes.contains(&HostSection::kind());
        if let Some(publisher) = Publisher::new(self.publishes, offered.as_ref()) {
            self.roles.push(InstalledRole::new(publisher));
        }
        let folder = match &location {
            StorageLocation::Folder(folder) => Some(folder.clone()),
            StorageLocation::Memory => None,
        };
        let (storage, recovered, key) = open_storage(location, &self.identity).await?;
        let specs: Vec<RoleSpec> = self.roles.iter().map(|role| role.spec().clone()).collect();
        let prepared = prepare_identity(
            self.identity,
            &key,
            &name,
            folder.as_ref(),
            &specs,
            self.voter,
            &self.seeds,
        )
        .await?;
        let PreparedIdentity {
            identity,
            ca_keys,
            first_voters,
            is_ephemeral,
        } = prepared;
        let cluster = check_cluster(&identity, &recovered)?;
        let is_new_host = !self.is_founder
            && recovered
                .identity
                .as_ref()
                .is_none_or(|stored| stored.node == NodeId::NONE);
        // From now on the settings decide, also if they lose their site again.
        if let Some(folder) = folder.as_ref().filter(|_| own_site.is_some()) {
            crate::enroll::save_token_site(folder, None)?;
        }
        // A node that a token has admitted must not start a second cluster under the same id.
        let was_enrolled = !first_voters.keys.is_empty();
        let bootstrap = if self.bootstrap && !(self.is_founder && was_enrolled) {
            Some(ClusterBootstrap {
                cluster,
                tag: random_number()?,
            })
        } else {
            None
        };
        let mut seeds = self.seeds;
        for address in first_voters.addresses.into_iter().map(Seed::from) {
            if !seeds.contains(&address) {
                seeds.push(address);
            }
        }

        let depends_on_route = self.advertise.is_empty() && self.listen.ip().is_unspecified();
        let mut advertised = advertised_addresses(self.advertise, self.listen, &seeds);
        if let Some(folder) = folder.as_ref().filter(|_| is_aboard && depends_on_route) {
            advertised = kept_aboard(advertised, folder);
        }
        // A host behind NAT must start even if its network is down.
        let advertised = advertised
            .or_else(|| (self.is_behind_nat || is_aboard).then(AdvertisedAddresses::default))
            .ok_or_else(|| NodeStartError::NoAddress(name.clone()))?;
        let features = self.settings.features.clone();
        let transport_settings = TransportSettings {
            features,
            ..self.transport_settings
        };
        let (transport, incoming) = {
            let _entered = self.protocol_runtime.as_ref().map(Handle::enter);
            Transport::bind(self.listen, &identity, transport_settings)?
        };
        let addresses = advertised.with_port(transport.local_addr().port());
        let publication = offered.map(|offered| offered.sections(&addresses, is_ephemeral));
        let advertised = addresses.clone();
        let keys: Arc<dyn Keys> = identity.keys().clone();
        let seed = random_number()?;
        let started_roles = match StartedRoles::start(
            &mut self.roles,
            &name,
            folder.as_ref(),
            &addresses,
            self.retries_roles,
        )
        .await
        {
            Ok(started) => started,
            Err(error) => {
                drop(incoming);
                transport.close().await;
                return Err(error);
            }
        };
        hivemind_storage::internal::disk_budget(&storage)
            .set_min_free_bytes(self.settings.regions.min_free_bytes);
        let reads_services = specs
            .iter()
            .any(|role| role.subscribes.contains(&ServiceSection::kind()));
        let startup = Startup {
            name: name.clone(),
            addresses: if self.is_behind_nat && !is_aboard {
                Vec::new()
            } else {
                addresses.clone()
            },
            roles: self.roles,
            groups: self.groups,
            voter_eligible: self.voter,
            seeds: seeds.iter().filter_map(Seed::address).collect(),
            awaits_seeds: seeds.iter().any(|seed| seed.address().is_none()),
            first_voters: first_voters.keys,
            bootstrap,
            recovered,
            settings: self.settings,
            keys,
            seed,
        };
        let cache_failure = storage.cache_failure();
        let record_files = storage.record_files();
        let mut driver = match Driver::new(startup, storage, self.errands) {
            Ok(driver) => driver,
            Err(error) => {
                drop(incoming);
                transport.close().await;
                started_roles.stop().await;
                return Err(match error {
                    DriverError::Start(error) => error.into(),
                    DriverError::Panicked(text) => NodeStartError::Panicked(text),
                });
            }
        };
        driver.set_remote_services(&self.remote_services);
        let has_stored_services = driver.own_section(&HostSection::kind()).is_some();
        driver.await_source(
            Source::OwnServices,
            if has_stored_services {
                SourceState::Stored
            } else {
                SourceState::Missing
            },
        );
        if reads_services {
            driver.await_source(Source::Registry, SourceState::Missing);
        }
        if reads_services && self.keeps_silent_instances {
            driver.await_source(Source::Ports, SourceState::Stored);
        }
        // The node offers its stored config as soon as it is a member, which can be long before a
        // role publishes a new one.
        if !chooses_addresses
            && let Some(stored) = driver.own_section(&HostSection::kind())
            && let Some(sections) = moved_host_section(
                &stored,
                &driver.addresses_of(&transport.public()),
                &addresses,
            )
        {
            driver.publish_first(sections);
        }
        // If the node has another address than before, or than the cluster knows, its data folder
        // may be a copy, or there is one. The other process may still run.
        let mut former_addresses = driver.addresses_of(&transport.public());
        let voters = driver.voters_other_than(&transport.public());
        let known_to_voters = if is_aboard {
            own_addresses_aboard(&identity, voters).await
        } else {
            own_addresses(&identity, voters).await
        };
        former_addresses.extend(&known_to_voters);
        former_addresses
            .retain(|former| other_instance::may_listen_at(*former, transport.local_addr()));
        former_addresses.sort_unstable();
        former_addresses.dedup();
        if let Some(address) = transport.find_other_instance(&former_addresses).await {
            drop(incoming);
            transport.close().await;
            started_roles.stop().await;
            return Err(NodeStartError::RunsElsewhere { name, address });
        }
        if known_to_voters.is_empty() {
            driver.check_at_first_frame(former_addresses);
        }
        let node = spawn_node(
            driver,
            incoming,
            transport,
            (started_roles, self.commands, folder.clone()),
            ca_keys.clone(),
            seeds.clone().into(),
            self.protocol_runtime.as_ref(),
        );
        node.handle
            .is_ephemeral
            .store(is_ephemeral, Ordering::Relaxed);
        if let Some(folder) = folder.clone().filter(|_| is_ephemeral) {
            // Not supervised: it runs once. If it fails, the cluster refuses the next start, which tries again.
            node.tasks
                .spawn(super::membership::remove_certificate_when_gone(
                    node.handle.clone(),
                    folder,
                ));
        }
        if is_ephemeral {
            node.tasks.supervise(
                &node.handle,
                "marks the services as ephemeral",
                node.handle.clone(),
                |node| Box::pin(mark_as_ephemeral(node)),
            );
        }
        spawn_seed_resolver(&node, name.clone(), seeds.clone());
        spawn_copy_monitor(&node, &advertised);
        spawn_transfer_monitor(&node);
        if self.is_founder {
            node.tasks.supervise(
                &node.handle,
                "looks for another cluster",
                node.handle.clone(),
                |node| Box::pin(second_cluster::report_other_cluster(node.clone())),
            );
        }
        if let Some((folder, record_files)) = folder.as_ref().zip(record_files) {
            let monitor = DiskMonitor {
                node: node.handle.clone(),
                folder: folder.clone(),
                cache_failure,
                record_files,
            };
            node.tasks
                .supervise(&node.handle, "watches the disk", monitor, |monitor| {
                    Box::pin(monitor.run())
                });
            // Not supervised: it runs once. If it fails, the original stays until the next start.
            node.tasks
                .spawn(crate::legacy::remove_original_when_running(
                    node.handle.clone(),
                    folder.clone(),
                ));
        }
        if reads_services && self.keeps_silent_instances {
            spawn_port_prober(&node).await;
        }
        spawn_registry_tasks(&node, reads_services, self.remote_services.clone());
        let copied = CopySettings {
            prefixes: self.copy_prefixes,
            remote_services: self.remote_services,
        };
        node.table_copies
            .load(folder.clone(), cluster, copied, &node)
            .await;
        Announcements::of(&node).start(folder.as_deref(), &node.tasks);
        if let Some(folder) = &folder {
            EventQueue::of(&node).start(folder, self.max_queue_bytes, is_new_host || is_ephemeral);
        }
        if let Some(ca_keys) = ca_keys {
            let folder = ca_keys.is_persistent().then_some(folder).flatten();
            let rng_seed = random_number()?;
            let certify_addresses = self.certify_addresses;
            spawn_certificate_tasks(
                &node,
                CertificateTasks {
                    name,
                    identity,
                    ca_keys,
                    folder,
                    seeds,
                    rng_seed,
                    certify_addresses,
                },
            );
        }
        if let Some(sections) = publication {
            match node.publish(sections).await {
                // A node that has stopped says why itself.
                Ok(_) | Err(NodePublishError::Stopped) => {}
                Err(error) => {
                    node.stop().await;
                    return Err(error.into());
                }
            }
        }
        spawn_own_services_report(&node);
        Ok(node)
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

fn random_number() -> Result<u64, KeyError> {
    let mut bytes = [0; 8];
    SystemRandom::new()
        .fill(&mut bytes)
        .map_err(|_| KeyError::NoRandomness)?;
    Ok(u64::from_be_bytes(bytes))
}
