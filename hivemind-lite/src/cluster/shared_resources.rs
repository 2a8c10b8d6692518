//! Resources that all nodes of the process share.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use hivemind_core::ids::NodeName;
use hivemind_core::settings::Settings;
use hivemind_core::wire::region::RegionName;
use hivemind_core::wire::site::Location;
use hivemind_pki::CertificateAuthority;
use hivemind_runtime::runs::Commands;
use hivemind_transport::HandshakeLimit;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::watch;

use super::http_address::HttpAddress;
use super::network::Network;
use super::recent_events::EventCollector;
use super::sites;
use super::start_limiter::StartLimiter;
use super::supervisor_messages::{NodeDefinition, SupervisorError};
use crate::args::RunOptions;
use crate::cli_folder::CliFolder;
use crate::data_folder::DataFolder;
use crate::display::NodeType;
use crate::output::TerminalOutput;
use crate::roles::{AddedRoles, HostFileRules, ZoneSettings};

/// Maximum number of simultaneous handshakes. It keeps all cores busy, but each handshake still
/// takes only milliseconds.
const MAX_HANDSHAKES: usize = 16;

/// The errors of each invalid host file.
pub(super) type FileErrors = BTreeMap<PathBuf, Vec<String>>;

/// What a cluster has besides its nodes: access for the CLI, the demo, regions and sites.
pub(crate) struct Extras {
    pub(crate) tool: Option<Arc<CliFolder>>,
    /// The commands of the hosts that have methods of their own, by host name.
    pub(crate) commands: BTreeMap<&'static str, Commands>,
    /// The regions in which the voters take part.
    pub(crate) regions: BTreeSet<RegionName>,
    /// Where the first voter has the role `consul_api`.
    pub(crate) consul: Option<SocketAddr>,
    pub(crate) has_sites: bool,
    pub(crate) is_demo: bool,
}

/// Resources that all nodes of the process share.
pub(super) struct SharedResources {
    pub(super) data_folder: DataFolder,
    pub(super) certificate_authority: Arc<CertificateAuthority>,
    /// Whether the cluster does not exist yet. The first voter creates it.
    pub(super) is_new: bool,
    pub(super) settings: Settings,
    pub(super) zones: ZoneSettings,
    /// Further roles of the first voter.
    pub(super) added_roles: AddedRoles,
    pub(super) rules: HostFileRules,
    pub(super) extras: Extras,
    pub(super) output: &'static TerminalOutput,
    pub(super) recent_events: EventCollector,
    pub(super) http_address: HttpAddress,
    pub(super) start_limiter: StartLimiter,
    pub(super) handshake_limit: HandshakeLimit,
    pub(super) file_errors: watch::Sender<FileErrors>,
    /// Notified when a node, its view or the zone of a DNS server changes.
    pub(super) changed: watch::Sender<()>,
    network: Mutex<Network>,
    /// The current or last address of each node.
    addresses: Mutex<BTreeMap<NodeName, (NodeType, SocketAddr)>>,
}

impl SharedResources {
    pub(super) fn new(
        data_folder: DataFolder,
        certificate_authority: CertificateAuthority,
        is_new: bool,
        options: &RunOptions,
        extras: Extras,
        output: &'static TerminalOutput,
        http_address: HttpAddress,
    ) -> Self {
        let mut settings = Settings::one_machine();
        settings.control.voters = Some(usize::from(options.voters));
        SharedResources {
            data_folder,
            certificate_authority: Arc::new(certificate_authority),
            is_new,
            file_errors: watch::Sender::default(),
            settings,
            zones: options.zones.clone(),
            added_roles: options.roles.clone(),
            rules: options.rules.clone(),
            extras,
            output,
            recent_events: EventCollector::default(),
            http_address,
            start_limiter: StartLimiter::new(),
            handshake_limit: HandshakeLimit::new(MAX_HANDSHAKES),
            changed: watch::Sender::new(()),
            network: Mutex::default(),
            addresses: Mutex::default(),
        }
    }

    pub(super) fn network(&self) -> MutexGuard<'_, Network> {
        self.network.lock()
    }

    pub(super) fn location_of(&self, node: &NodeDefinition) -> Option<Location> {
        self.extras.has_sites.then(|| sites::location_of(node))
    }

    /// Prints why a node did not start, unless all nodes are stopping.
    pub(super) fn report_start_error(&self, error: &SupervisorError) {
        if !matches!(error, SupervisorError::Stopping) {
            self.output.error(&error.to_string());
        }
    }

    pub(super) fn set_address(&self, name: &NodeName, node_type: NodeType, address: SocketAddr) {
        self.addresses
            .lock()
            .insert(name.clone(), (node_type, address));
    }

    /// The current or last address of a node.
    pub(super) fn address_of(&self, name: &NodeName) -> Option<SocketAddr> {
        self.addresses.lock().get(name).map(|(_, address)| *address)
    }

    /// The addresses at which `name` can join the cluster: those of all other voters.
    pub(super) fn seeds(&self, name: &NodeName) -> Vec<SocketAddr> {
        let addresses = self.addresses.lock();
        let voters = addresses
            .iter()
            .filter(|(other, (node_type, _))| *node_type == NodeType::Voter && *other != name);
        voters.map(|(_, (_, address))| *address).collect()
    }

    /// Saves the addresses of all nodes. They only make the next start faster, so an error is not
    /// fatal.
    pub(super) fn save_addresses(&self) {
        let addresses = self.addresses.lock().clone();
        let addresses = addresses
            .into_iter()
            .map(|(name, (_, address))| (name, address))
            .collect();
        if let Err(error) = self.data_folder.save_addresses(&addresses) {
            tracing::warn!(%error, "cannot save the addresses of the nodes; the next start takes longer");
        }
    }
}
