//! Prepares the resources of a cluster and starts its nodes.

use std::net::SocketAddr;
use std::sync::Arc;

use hivemind_core::ids::ClusterId;
use hivemind_core::settings::odd_voters;
use hivemind_pki::random_bytes;
use hivemind_pki::{CaError, CertificateAuthority};
use hivemind_server::HttpBindError;
use parking_lot::Mutex;
use thiserror::Error;
use tokio::task::JoinSet;

use super::Cluster;
use super::http_address::HttpAddress;
use super::shared_resources::{Extras, SharedResources};
use super::supervisor_handle::SupervisorHandle;
use super::supervisor_messages::{NodeDefinition, SupervisorRequest};
use crate::args::{RunOptions, dns_name, voter_name};
use crate::data_folder::{DataFolder, DataFolderError};
use crate::display::NodeType;
use crate::output::TerminalOutput;
use crate::roles::{DnsBindError, DnsServer, FolderUpdate, Zone};

/// Why a cluster cannot be prepared. No node runs then.
#[derive(Debug, Error)]
pub enum PrepareError {
    /// The data directory cannot be used.
    #[error(transparent)]
    DataFolder(#[from] DataFolderError),
    /// The certificate authority cannot be created.
    #[error(transparent)]
    CertificateAuthority(#[from] CaError),
    /// A DNS address cannot be bound.
    #[error("--dns-listen: {0}")]
    Dns(#[from] DnsBindError),
    /// The HTTP address cannot be bound.
    #[error("--http-listen: {0}")]
    Http(#[from] HttpBindError),
}

impl Cluster {
    /// Opens the data directory, loads or creates the certificate authority, and binds the DNS and
    /// HTTP addresses. Does not start nodes.
    ///
    /// # Errors
    /// One of these steps failed.
    pub(crate) fn prepare(
        options: &RunOptions,
        extras: Extras,
        output: &'static TerminalOutput,
    ) -> Result<Arc<Self>, PrepareError> {
        let data_folder = match &options.data_dir {
            Some(path) => DataFolder::open(path)?,
            None => DataFolder::temporary()?,
        };
        let empty_zone = Zone::new(options.zones.clone());
        let bind = |address: &SocketAddr| DnsServer::bind(&[*address], empty_zone.clone());
        let dns_servers: Vec<DnsServer> = options.dns.iter().map(bind).collect::<Result<_, _>>()?;
        let dns_ports = dns_servers
            .iter()
            .flat_map(DnsServer::addresses)
            .map(SocketAddr::port)
            .collect();
        let http_address = HttpAddress::bind(options.http, dns_ports)?;
        let (certificate_authority, is_new) = load_or_create_ca(&data_folder)?;
        let unused_voters = data_folder.unused_voters(options.voters)?;
        if !unused_voters.is_empty() {
            output.notice(&format!(
                "not starting {}: the data directory has more voters than --voters; they still count for the quorum until they leave",
                unused_voters.join(", ")
            ));
        }
        let resources = SharedResources::new(
            data_folder,
            certificate_authority,
            is_new,
            options,
            extras,
            output,
            http_address,
        );
        let shared = Arc::new(resources);
        for (name, address) in shared.data_folder.addresses() {
            let is_voter = (1..=options.voters).any(|number| voter_name(number) == name);
            let node_type = if is_voter {
                NodeType::Voter
            } else {
                NodeType::Host
            };
            shared.set_address(&name, node_type, address);
        }
        let cluster = Cluster {
            shared: shared.clone(),
            supervisors: Mutex::default(),
            hosts_with_invalid_files: Mutex::default(),
            voters: odd_voters(usize::from(options.voters)),
        };
        for number in 1..=options.voters {
            let definition = NodeDefinition {
                name: voter_name(number),
                node_type: NodeType::Voter,
                dns: None,
            };
            cluster.add(SupervisorHandle::start(definition, None, shared.clone()));
        }
        for (number, server) in (1..).zip(dns_servers) {
            let dns = server.addresses().first().copied();
            let definition = NodeDefinition {
                name: dns_name(number),
                node_type: NodeType::Dns,
                dns,
            };
            cluster.add(SupervisorHandle::start(
                definition,
                Some(server),
                shared.clone(),
            ));
        }
        let cluster = Arc::new(cluster);
        shared
            .http_address
            .nodes
            .get_or_init(|| Arc::<Cluster>::downgrade(&cluster));
        Ok(cluster)
    }

    /// Starts all nodes, including those of `hosts`. Prints an error for each node that cannot
    /// start. Does not wait until they are members; [`wait_until_ready`](Self::wait_until_ready)
    /// does.
    pub async fn start_with(self: &Arc<Self>, hosts: FolderUpdate) {
        // The first voter starts before the others, which join the cluster through it.
        let mut others = self.supervisors();
        self.start_node(&others.remove(0)).await;
        let mut starting = JoinSet::new();
        for supervisor in others {
            let cluster = self.clone();
            // Not supervised: one request.
            starting.spawn(async move { cluster.start_node(&supervisor).await });
        }
        self.apply_update(hosts).await;
        while starting.join_next().await.is_some() {}
    }

    async fn start_node(&self, supervisor: &SupervisorHandle) {
        if let Err(error) = supervisor.request(SupervisorRequest::Start).await {
            self.shared.report_start_error(&error);
        }
    }

    /// Marks the cluster as bootstrapped. From now on, the data directory resumes this cluster.
    ///
    /// # Errors
    /// The data directory cannot be written.
    pub(crate) fn mark_bootstrapped(&self) -> Result<(), DataFolderError> {
        self.shared.save_addresses();
        self.shared.data_folder.mark_bootstrapped()
    }
}

/// Loads or creates the certificate authority. Also returns whether the cluster does not exist yet.
fn load_or_create_ca(
    data_folder: &DataFolder,
) -> Result<(CertificateAuthority, bool), PrepareError> {
    let ca_folder = data_folder.certificate_authority();
    let loaded = CertificateAuthority::load(&ca_folder).map_err(DataFolderError::from)?;
    if data_folder.is_bootstrapped() {
        let ca = loaded.ok_or_else(|| DataFolderError::MissingCa {
            path: data_folder.path().to_owned(),
        })?;
        return Ok((ca, false));
    }
    data_folder.begin_bootstrap()?;
    let ca = match loaded {
        Some(ca) => ca,
        None => {
            let new = CertificateAuthority::new(ClusterId(u64::from_be_bytes(random_bytes())))?;
            new.save(&ca_folder).map_err(DataFolderError::from)?;
            new
        }
    };
    Ok((ca, true))
}
