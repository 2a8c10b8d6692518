//! `--nginx`: a real nginx in front of example web servers, so that a change of a host file is
//! visible in a browser.
//!
//! The first voter gets the role `nginx`. Each service at a loopback address gets a web server that
//! names its host.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::SocketAddr;
use std::path::Path;

use hivemind_core::ids::NodeName;
use parking_lot::Mutex;
use tempfile::TempDir;
use thiserror::Error;

use crate::example_server::ExampleServer;
use crate::output::TerminalOutput;
use crate::ready_message::served;
use crate::roles::{AddedRoles, FolderUpdate, HostDefinition, PrivateNginx};

/// Why nginx does not start.
#[derive(Debug, Error)]
#[error("--nginx: {0}")]
pub struct ExampleProxyError(String);

/// A running nginx and the example web servers. Dropping it ends them.
pub struct ExampleProxy {
    address: SocketAddr,
    output: &'static TerminalOutput,
    /// The web servers by host and address. `None` if the address is not free.
    servers: Mutex<BTreeMap<(NodeName, SocketAddr), Option<ExampleServer>>>,
    /// Ends before its directory is deleted.
    _nginx: PrivateNginx,
    _folder: TempDir,
}

impl ExampleProxy {
    /// Starts nginx at `address`, and adds its role to `roles`. Port 0 means any free one.
    ///
    /// # Errors
    /// nginx is not installed, or the address is not free.
    pub async fn start(
        address: SocketAddr,
        roles: &mut AddedRoles,
        output: &'static TerminalOutput,
    ) -> Result<Self, ExampleProxyError> {
        let not_free = |error| {
            ExampleProxyError(format!(
                "cannot listen on {address}: {error}; choose any free port: --nginx 127.0.0.1:0"
            ))
        };
        // nginx binds the address when it gets its first configuration.
        let address = std::net::TcpListener::bind(address)
            .and_then(|listener| listener.local_addr())
            .map_err(not_free)?;
        let folder = tempfile::tempdir().map_err(|error| {
            ExampleProxyError(format!("cannot create a temporary directory: {error}"))
        })?;
        let debian = Path::new("/usr/sbin/nginx");
        let program = if debian.exists() {
            debian
        } else {
            Path::new("nginx")
        };
        let nginx = PrivateNginx::start(program, folder.path(), address)
            .await
            .map_err(|error| {
                let advice = if error.kind() == io::ErrorKind::NotFound {
                    "; install it: apt install nginx"
                } else {
                    ""
                };
                ExampleProxyError(format!("cannot start nginx: {error}{advice}"))
            })?;
        roles
            .add(&nginx.role_settings())
            .map_err(ExampleProxyError)?;
        Ok(ExampleProxy {
            address,
            output,
            servers: Mutex::default(),
            _nginx: nginx,
            _folder: folder,
        })
    }

    /// Starts and ends web servers after a change of the host files.
    pub fn update(&self, change: &FolderUpdate) {
        let mut servers = self.servers.lock();
        servers.retain(|(host, _), _| !change.removed.contains(host));
        for host in &change.changed {
            let addresses = service_addresses(host);
            servers.retain(|(name, address), _| *name != host.name || addresses.contains(address));
            for address in addresses {
                servers
                    .entry((host.name.clone(), address))
                    .or_insert_with(|| self.start_server(&host.name, address));
            }
        }
    }

    fn start_server(&self, host: &NodeName, address: SocketAddr) -> Option<ExampleServer> {
        let started = ExampleServer::start(host.as_str(), address, self.output);
        started
            .inspect_err(|error| {
                self.output.notice(&format!(
                    "no example web server for {host} at {address}: {error}"
                ))
            })
            .ok()
    }

    /// The lines for the message after the start.
    pub(crate) fn ready_message(&self, hosts: &[HostDefinition]) -> String {
        let names: Vec<&String> = hosts
            .iter()
            .flat_map(|host| &host.http.section.routes)
            .flat_map(|route| &route.names)
            .collect();
        let port = self.address.port();
        let request = match names.first() {
            None => "no host file has a route yet; see [[http]] in docs/reference/host-files.md"
                .to_owned(),
            Some(_) if names.iter().any(|name| *name == "localhost") => {
                format!("curl http://localhost:{port}/")
            }
            Some(name) => format!("curl -H 'Host: {name}' http://{}/", self.address),
        };
        format!("nginx listens on {}\n  {request}\n", self.address)
    }
}

/// The addresses of a host's services on this machine.
fn service_addresses(host: &HostDefinition) -> BTreeSet<SocketAddr> {
    let first = host.host.addresses.first();
    let Some(ip) = first.filter(|ip| ip.is_loopback()) else {
        return BTreeSet::new();
    };
    served(host)
        .map(|service| SocketAddr::new(*ip, service.port))
        .collect()
}
