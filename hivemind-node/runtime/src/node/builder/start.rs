//! Starts a node. The order matters:
//!
//! 1. Open the storage, and load or request the certificate.
//! 2. Bind the port, which completes the advertised addresses.
//! 3. Start the roles, and create the state machine from the stored data.
//! 4. Look for another process with the same key. The driver does not run yet, so a copy of a data
//!    directory that is found here has sent no protocol message.
//! 5. Spawn the driver and the background tasks.
//!
//! If step 3 or 4 fails, the port is closed and the roles are stopped before the error is returned.

use std::mem;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use hivemind_core::ids::{ClusterId, NodeId, NodeName, PublicKey};
use hivemind_core::machine::{ClusterBootstrap, StartError, Startup};
use hivemind_core::rng::Rng;
use hivemind_core::role::InstalledRole;
use hivemind_core::storage::RecoveredState;
use hivemind_core::wire::access::{AdmissionPolicy, FirstAdmissions};
use hivemind_core::wire::member_info::RoleSpec;
use hivemind_core::wire::site::Location;
use hivemind_core::{Source, SourceState};
use hivemind_pki::random_bytes;
use hivemind_pki::{CertificateAuthority, NodeIdentity};
use hivemind_sections::{HostSection, RemoteServices, Section, ServiceSection};
use hivemind_storage::Storage;
use hivemind_transport::{Transport, TransportSettings};
use tokio::runtime::Handle;

use super::{InvalidName, NodeBuilder};
use crate::announcements::Announcements;
use crate::driver::{Driver, DriverError};
use crate::enroll::CertificateRenewal;
use crate::enroll::bootstrap::Promise;
use crate::enroll::ca_key_store::CaKeyStore;
use crate::event_queue::EventQueue;
use crate::handle::NodePublishError;
use crate::node::Node;
use crate::node::advertised_address::{
    AdvertisedAddresses, advertised_addresses, remember_address_aboard,
};
use crate::node::disk_monitor::DiskMonitor;
use crate::node::error::NodeStartError;
use crate::node::identity_setup::{
    Applicant, FirstCertificate, IdentitySource, PreparedIdentity, StorageLocation, check_cluster,
    open_storage, prepare_identity, site_of_token,
};
use crate::node::other_instance;
use crate::node::second_cluster;
use crate::node::service_registration::{
    OfferedServices, Publisher, mark_as_ephemeral, moved_host_section,
};
use crate::node::startup::{
    NodeParts, StartedRoles, spawn_certificate_tasks, spawn_copy_monitor, spawn_node,
    spawn_own_services_report, spawn_port_prober, spawn_registry_tasks, spawn_seed_resolver,
    spawn_transfer_monitor,
};
use crate::route_uses;
use crate::rpc::member_checks::{own_addresses, own_addresses_aboard};
use crate::seeds::Seed;
use crate::state_machine::Installation;
use crate::table_copies::CopySettings;

/// What the start knows about the node once it has its certificate.
struct Profile {
    name: NodeName,
    /// `None` if the node keeps everything in memory.
    folder: Option<PathBuf>,
    cluster: ClusterId,
    identity: NodeIdentity,
    ca_keys: Option<Arc<CaKeyStore>>,
    first_voters: Vec<PublicKey>,
    /// Only on the seed that creates the cluster of a bootstrap token.
    admissions: Option<FirstAdmissions>,
    is_ephemeral: bool,
    /// Whether it joins a cluster for the first time.
    is_new_host: bool,
    /// Whether one of its roles subscribes to services.
    reads_services: bool,
    is_proxy: bool,
}

impl NodeBuilder {
    pub(super) async fn open_and_start(mut self) -> Result<Node, NodeStartError> {
        let name = self
            .name
            .clone()
            .map_err(|InvalidName { name, source }| NodeStartError::Name { name, source })?;
        let location = self
            .storage
            .take()
            .ok_or_else(|| NodeStartError::NoStorage(name.clone()))?;
        self.groups.extend(
            Installation::into_groups(mem::take(&mut self.state_machines))
                .map_err(NodeStartError::StateMachineName)?,
        );

        if self.is_founder && !matches!(self.identity, IdentitySource::CertificateAuthority(_)) {
            self.prepare_new_cluster()?;
        }
        self.refuse_second_cluster(&location).await?;
        let has_own_site = self.site.is_some() || self.settings.location().is_some();
        self.choose_site(&location)?;
        let offered = OfferedServices::new(mem::take(&mut self.offers), &self.publishes)?;
        if let Some(publisher) = Publisher::new(self.publishes.clone(), offered.as_ref()) {
            self.roles.push(InstalledRole::new(publisher));
        }

        let (profile, storage, recovered) = self.open(name, location).await?;
        // From now on the settings decide, also if they lose their site again.
        if has_own_site && let Some(folder) = &profile.folder {
            crate::enroll::save_token_site(folder, None)?;
        }
        let cache_failure = storage.cache_failure();
        let record_files = storage.record_files();
        let (node, addresses) = self.launch(&profile, storage, recovered).await?;
        let publication = offered.map(|offered| offered.sections(&addresses, profile.is_ephemeral));
        self.spawn_monitors(&node, &profile, &addresses);
        if let Some((folder, record_files)) = profile.folder.as_ref().zip(record_files) {
            let monitor = DiskMonitor {
                node: node.handle.clone(),
                folder: folder.clone(),
                cache_failure,
                record_files,
            };
            node.supervise("watches the disk", monitor, |monitor| {
                Box::pin(monitor.run())
            });
            node.tasks
                // Not supervised: it runs once. If it fails, the original stays until the next start.
                .spawn(crate::migrated_folder::remove_original_when_running(
                    node.handle.clone(),
                    folder.clone(),
                ));
        }
        self.spawn_data_tasks(&node, &profile).await;
        if let Some(ca_keys) = profile.ca_keys {
            let renewal = CertificateRenewal {
                handle: node.handle.clone(),
                name: profile.name,
                identity: profile.identity,
                folder: if ca_keys.is_persistent() {
                    profile.folder
                } else {
                    None
                },
                ca_keys,
                seeds: self.seeds,
                rng: Rng::new(u64::from_be_bytes(random_bytes())),
                certify_addresses: self.certify_addresses,
            };
            spawn_certificate_tasks(&node, renewal);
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

    fn prepare_new_cluster(&mut self) -> Result<(), NodeStartError> {
        let authority = CertificateAuthority::new(ClusterId(u64::from_be_bytes(random_bytes())))?;
        self.identity = IdentitySource::DataFolder(FirstCertificate::NewCluster(authority.into()));
        self.settings.control.admission = AdmissionPolicy::Enrolled;
        Ok(())
    }

    /// Fails if this start would create a cluster although a seed is a member of one.
    async fn refuse_second_cluster(
        &mut self,
        location: &StorageLocation,
    ) -> Result<(), NodeStartError> {
        let is_new = !matches!(location, StorageLocation::Folder(folder) if crate::enroll::has_certificate(folder));
        match &self.identity {
            IdentitySource::DataFolder(FirstCertificate::NewCluster(authority))
                if is_new && !self.seeds.is_empty() =>
            {
                second_cluster::check_seeds(authority, &self.seeds).await
            }
            _ => Ok(()),
        }
    }

    /// Takes the site from the builder, the settings or the join token, in this order.
    fn choose_site(&mut self, location: &StorageLocation) -> Result<(), NodeStartError> {
        let own_site = self
            .site
            .clone()
            .or(self.settings.location().map(|location| location.site));
        let token_site = site_of_token(&self.identity, location, own_site.as_ref())?;
        // A site from the settings is in the location already, so it needs no change.
        let site = if own_site.is_some() {
            self.site.take()
        } else {
            token_site
        };
        if let Some(site) = site {
            self.settings
                .set_location(Some(&Location::new(site, self.is_behind_nat)));
        }
        if !self.is_aboard() {
            self.remote_services = RemoteServices::default();
        }
        if self.is_aboard() && self.voter == Some(true) {
            return Err(StartError::VoterBehindNat.into());
        }
        Ok(())
    }

    fn is_aboard(&self) -> bool {
        self.settings
            .location()
            .is_some_and(|location| location.is_behind_nat)
    }

    /// Opens the storage, gets the certificate, and adds the voters of the enrollment to the seeds.
    async fn open(
        &mut self,
        name: NodeName,
        location: StorageLocation,
    ) -> Result<(Profile, Storage, RecoveredState), NodeStartError> {
        let source = mem::replace(
            &mut self.identity,
            IdentitySource::DataFolder(FirstCertificate::None),
        );
        let folder = match &location {
            StorageLocation::Folder(folder) => Some(folder.clone()),
            StorageLocation::Memory => None,
        };
        let (storage, recovered, key) = open_storage(location, &source).await?;
        let specs: Vec<RoleSpec> = self.roles.iter().map(|role| role.spec().clone()).collect();
        let applicant = Applicant {
            name: &name,
            folder: folder.as_ref(),
            is_new: recovered.identity.is_none(),
            roles: &specs,
            voter: self.voter == Some(true),
            listen: self.listen,
            seeds: &self.seeds,
        };
        let prepared = prepare_identity(source, &key, &applicant).await?;
        let promise = folder.as_deref().map(Promise::load).transpose()?.flatten();
        self.voter.get_or_insert(promise.is_some());
        let admissions = promise.and_then(|promise| promise.admissions);
        if admissions.is_some() {
            self.settings.control.admission = AdmissionPolicy::Enrolled;
        }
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
        for address in first_voters.addresses.into_iter().map(Seed::from) {
            if !self.seeds.contains(&address) {
                self.seeds.push(address);
            }
        }

        let reads_services = specs
            .iter()
            .any(|role| role.subscribes.contains(&ServiceSection::kind()));
        let profile = Profile {
            name,
            folder,
            cluster,
            identity,
            ca_keys,
            first_voters: first_voters.keys,
            admissions,
            is_ephemeral,
            is_new_host,
            reads_services,
            is_proxy: specs
                .iter()
                .any(|role| role.name.as_str() == route_uses::PROXY_ROLE),
        };
        Ok((profile, storage, recovered))
    }

    fn cluster_bootstrap(&self, profile: &Profile) -> Option<ClusterBootstrap> {
        // A node that a token has admitted must not start a second cluster under the same id.
        let was_enrolled = !profile.first_voters.is_empty();
        let creates = self.bootstrap || profile.admissions.is_some();
        if !creates || (self.is_founder && was_enrolled) {
            return None;
        }
        Some(ClusterBootstrap {
            cluster: profile.cluster,
            tag: u64::from_be_bytes(random_bytes()),
            admissions: profile.admissions.clone(),
        })
    }

    fn choose_addresses(&self, profile: &Profile) -> Result<AdvertisedAddresses, NodeStartError> {
        let depends_on_route = self.advertise.is_empty() && self.listen.ip().is_unspecified();
        let mut advertised = advertised_addresses(self.advertise.clone(), self.listen, &self.seeds);
        if self.is_aboard()
            && depends_on_route
            && let Some(folder) = &profile.folder
        {
            advertised = remember_address_aboard(advertised, folder);
        }
        // A host behind NAT must start even if its network is down.
        advertised
            .or_else(|| (self.is_behind_nat || self.is_aboard()).then(AdvertisedAddresses::default))
            .ok_or_else(|| NodeStartError::NoAddress(profile.name.clone()))
    }

    /// Binds the port, and starts the roles and the driver. Also returns the advertised addresses.
    async fn launch(
        &mut self,
        profile: &Profile,
        storage: Storage,
        recovered: RecoveredState,
    ) -> Result<(Node, Vec<SocketAddr>), NodeStartError> {
        let bootstrap = self.cluster_bootstrap(profile);
        let advertised = self.choose_addresses(profile)?;
        let transport_settings = TransportSettings {
            features: self.settings.features.clone(),
            ..self.transport_settings.clone()
        };
        let (transport, incoming) = {
            let _entered = self.protocol_runtime.as_ref().map(Handle::enter);
            Transport::bind(self.listen, &profile.identity, transport_settings)?
        };
        let addresses = advertised.with_port(transport.local_addr().port());

        let seed = u64::from_be_bytes(random_bytes());
        let started_roles = match StartedRoles::start(
            &mut self.roles,
            &profile.name,
            profile.folder.as_ref(),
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
        storage
            .disk_budget()
            .set_min_free_bytes(self.settings.regions.min_free_bytes);
        let is_aboard = self.is_aboard();
        let startup = Startup {
            name: profile.name.clone(),
            addresses: if self.is_behind_nat && !is_aboard {
                Vec::new()
            } else {
                addresses.clone()
            },
            roles: mem::take(&mut self.roles),
            groups: mem::take(&mut self.groups),
            voter_eligible: self.voter == Some(true),
            seeds: self.seeds.iter().filter_map(Seed::address).collect(),
            awaits_seeds: self.seeds.iter().any(|seed| seed.address().is_none()),
            first_voters: profile.first_voters.clone(),
            bootstrap,
            recovered,
            settings: self.settings.clone(),
            keys: profile.identity.keys().clone(),
            seed,
        };
        let mut driver = match Driver::new(startup, storage) {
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
        self.prepare_services(&mut driver, profile, &addresses);

        if let Some(address) =
            find_other_instance(&mut driver, &transport, &profile.identity, is_aboard).await
        {
            drop(incoming);
            transport.close().await;
            started_roles.stop().await;
            return Err(NodeStartError::RunsElsewhere {
                name: profile.name.clone(),
                address,
            });
        }
        let parts = NodeParts {
            incoming,
            transport,
            roles: started_roles,
            commands: mem::take(&mut self.commands),
            folder: profile.folder.clone(),
            ca_keys: profile.ca_keys.clone(),
            seeds: self.seeds.clone().into(),
            is_ephemeral: profile.is_ephemeral,
        };
        let node = spawn_node(driver, parts, self.protocol_runtime.as_ref());
        Ok((node, addresses))
    }

    /// Tells the driver which sources of services to wait for, and corrects the stored addresses.
    fn prepare_services(&self, driver: &mut Driver, profile: &Profile, addresses: &[SocketAddr]) {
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
        if profile.reads_services {
            driver.await_source(Source::Registry, SourceState::Missing);
        }
        if profile.reads_services && self.keeps_silent_instances {
            driver.await_source(Source::Ports, SourceState::Stored);
        }
        let chooses_addresses = self.publishes.contains(&HostSection::kind());
        // The node offers its stored config as soon as it is a member, which can be long before a
        // role publishes a new one.
        if !chooses_addresses
            && let Some(stored) = driver.own_section(&HostSection::kind())
            && let Some(sections) = moved_host_section(
                &stored,
                &driver.addresses_of(&profile.identity.public()),
                addresses,
            )
        {
            driver.publish_first(sections);
        }
    }

    /// Spawns the tasks that watch the node's membership and connections.
    fn spawn_monitors(&self, node: &Node, profile: &Profile, addresses: &[SocketAddr]) {
        if profile.is_ephemeral
            && let Some(folder) = profile.folder.clone()
        {
            node.tasks
                // Not supervised: it runs once. If it fails, the cluster refuses the next start, which tries again.
                .spawn(crate::node::membership::remove_certificate_when_gone(
                    node.handle.clone(),
                    folder,
                ));
        }
        if profile.is_ephemeral {
            node.supervise(
                "marks the services as ephemeral",
                node.handle.clone(),
                |node| Box::pin(mark_as_ephemeral(node)),
            );
        }
        spawn_seed_resolver(node, profile.name.clone(), self.seeds.clone());
        spawn_copy_monitor(node, addresses);
        spawn_transfer_monitor(node);
        if self.is_founder {
            node.supervise("looks for another cluster", node.handle.clone(), |node| {
                Box::pin(second_cluster::report_other_cluster(node.clone()))
            });
        }
    }

    /// Starts service discovery, the caches of tables, the announcements and the event queue.
    async fn spawn_data_tasks(&mut self, node: &Node, profile: &Profile) {
        if profile.reads_services && self.keeps_silent_instances {
            spawn_port_prober(node).await;
        }
        if profile.is_proxy {
            node.supervise(
                "tells hosts which routes are in use",
                node.handle.clone(),
                |node| Box::pin(route_uses::send_missing_records(node)),
            );
        }
        spawn_registry_tasks(node, profile.reads_services, self.remote_services.clone());
        let copied = CopySettings {
            prefixes: mem::take(&mut self.copy_prefixes),
            remote_services: self.remote_services.clone(),
        };
        node.table_copies
            .load(profile.folder.clone(), profile.cluster, copied, node)
            .await;
        Announcements::of(node).start(profile.folder.as_deref(), &node.tasks);
        if let Some(folder) = &profile.folder {
            EventQueue::of(node).start(
                folder,
                self.max_queue_bytes,
                profile.is_new_host || profile.is_ephemeral,
            );
        }
    }
}

/// Returns the address of another process with this node's key.
///
/// If the node has another address than before, or than the cluster knows, its data directory may
/// be a copy, or have been copied. The other process may still run.
async fn find_other_instance(
    driver: &mut Driver,
    transport: &Transport,
    identity: &NodeIdentity,
    is_aboard: bool,
) -> Option<SocketAddr> {
    let mut former_addresses = driver.addresses_of(&transport.public());
    let voters = driver.voters_other_than(&transport.public());
    let known_to_voters = if is_aboard {
        own_addresses_aboard(identity, voters).await
    } else {
        own_addresses(identity, voters).await
    };
    former_addresses.extend(&known_to_voters);
    former_addresses
        .retain(|former| other_instance::may_listen_at(*former, transport.local_addr()));
    former_addresses.sort_unstable();
    former_addresses.dedup();
    if let Some(address) = transport.find_other_instance(&former_addresses).await {
        return Some(address);
    }
    if known_to_voters.is_empty() {
        driver.check_at_first_frame(former_addresses);
    }
    None
}
