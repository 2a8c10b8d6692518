//! Takes the ports of a role's API, and frees them.
//!
//! Without standby, the host takes each port as soon as it is free. With standby, it takes them
//! only while its site has switched, and only if Consul's agent has none of them. That includes the
//! DNS port.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use hivemind_api::{ConsulHost, PortOwner};
use hivemind_base::net::{accepts_remote_clients, is_redundant_fallback, listen, listen_early};
use hivemind_base::supervisor::TaskOwner as _;
use hivemind_client::internal::RoleApi;
use hivemind_core::problem::ProblemKind;
use hivemind_sections::DnsHandle;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::accept_loop::{Listener, accept_connections};
use super::standby::{AgentWatch, Standby, is_taken};
use crate::pipeline::Api;
use crate::settings::HttpSettings;
use crate::state::AppState;
use crate::tls;

/// The number of requests that wait, and then share one response.
pub(crate) const MAX_STATUS_REQUESTS: usize = 64;
/// The time between two attempts to take a port.
const RETRY_DELAY: Duration = Duration::from_secs(1);

type StatusRequests = mpsc::Receiver<oneshot::Sender<ConsulHost>>;

struct RolePorts {
    app: Arc<AppState>,
    api: Arc<Box<dyn RoleApi>>,
    standby: Option<Standby>,
    agent: Option<AgentWatch>,
    /// The addresses that this node has, for the API and for DNS.
    bound: BTreeSet<SocketAddr>,
    listeners: JoinSet<()>,
}

/// Serves the API of a role until the server stops.
pub(crate) async fn serve(
    app: Arc<AppState>,
    api: Arc<Box<dyn RoleApi>>,
    data_dir: Option<PathBuf>,
    mut status_requests: StatusRequests,
) {
    let mut shutdown = app.shutdown.clone();
    let mut supervisor = app.handle.supervisor("takes the ports of a role");
    let standby = api.has_standby().then(|| Standby::open(data_dir));
    let mut ports = RolePorts {
        app: Arc::clone(&app),
        api,
        standby,
        agent: None,
        bound: BTreeSet::new(),
        listeners: JoinSet::new(),
    };
    tokio::select! {
        () = async { while supervisor.must_restart(ports.run(&mut status_requests), app.handle.stopping()).await {} } => {}
        () = shutdown.stopped() => {}
    }
    while ports.listeners.join_next().await.is_some() {}
}

impl RolePorts {
    async fn run(&mut self, status_requests: &mut StatusRequests) {
        let mut waiting: Vec<oneshot::Sender<ConsulHost>> = Vec::new();
        loop {
            let read = match &mut self.standby {
                Some(standby) if standby.is_due() || !waiting.is_empty() => {
                    standby.refresh(&self.app).await
                }
                Some(_) | None => Ok(()),
            };
            let mut problems = Vec::new();
            if self
                .standby
                .as_ref()
                .is_none_or(|standby| standby.is_switched(&self.app))
            {
                // It would watch this node, which takes the address of the agent.
                self.agent = None;
                problems = self.take();
            } else {
                self.agent.take_if(|agent| agent.is_unused());
                self.free().await;
                problems.extend(self.left_behind());
            }
            let problem = (!problems.is_empty()).then(|| problems.join(". "));
            self.app
                .handle
                .set_problems_of("ports", ProblemKind::Role, problem.clone());
            if !waiting.is_empty() {
                let answer = match read {
                    Ok(()) => self.describe(problem).await,
                    Err(reason) => ConsulHost {
                        problem: Some(reason),
                        ..ConsulHost::default()
                    },
                };
                let answer = answer.or_in(self.api.datacenter().as_ref());
                // A client may have left.
                waiting
                    .drain(..)
                    .for_each(|reply| drop(reply.send(answer.clone())));
            }
            tokio::select! {
                _ = status_requests.recv_many(&mut waiting, MAX_STATUS_REQUESTS) => {}
                () = sleep(RETRY_DELAY), if self.standby.is_some() || !problems.is_empty() => {}
            }
        }
    }

    /// The problem of a host without an agent whose site is new since the switch, for example
    /// because it has got another name.
    fn left_behind(&self) -> Option<String> {
        // Before the first view, the site is unknown.
        self.app.handle.view()?;
        let has_moved = self
            .app
            .consul_switch
            .borrow()
            .as_ref()?
            .has_moved(&self.api.datacenter()?);
        if !has_moved || self.missing().into_iter().any(is_taken) {
            return None;
        }
        Some("no program has Consul's ports, because this site is on standby; start the agent, or if the move is over, remove roles.consul_api.standby".to_owned())
    }

    fn dns(&self) -> Option<Arc<DnsHandle>> {
        self.app.handle.role_handle()
    }

    /// The addresses that this node does not have.
    fn missing(&self) -> Vec<SocketAddr> {
        let (configured, _) = self.api.addresses();
        let mut addresses = configured.to_vec();
        addresses.retain(|address| !is_redundant_fallback(*address, configured));
        addresses.extend(self.dns().iter().flat_map(|dns| &dns.standby_addresses));
        addresses.retain(|address| !self.bound.contains(address));
        addresses
    }

    /// Takes the missing addresses. Returns the reason for each failure.
    fn take(&mut self) -> Vec<String> {
        // The applications of one host must not use two systems.
        if self.standby.is_some()
            && self.bound.is_empty()
            && let Some(address) = self
                .missing()
                .into_iter()
                .find(|address| is_taken(*address))
        {
            return vec![format!(
                "this site has switched from Consul, but another program has {address}; stop and disable Consul's agent"
            )];
        }
        let mut problems = Vec::new();
        let api = Arc::clone(&self.api);
        let (addresses, setting) = api.addresses();
        for &address in addresses {
            if self.bound.contains(&address) || is_redundant_fallback(address, addresses) {
                continue;
            }
            match self.listen(address) {
                Ok(listener) => {
                    self.bound.insert(address);
                    // It has a supervisor.
                    self.listeners.spawn(accept_connections(
                        listener,
                        Arc::clone(&self.app),
                        Api::OfRole(Arc::clone(&api)),
                    ));
                }
                Err(error) => problems.push(format!(
                    "cannot listen on {address}: {error}; free it, or change {setting}"
                )),
            }
        }
        if let Some(dns) = self.dns() {
            match (dns.serve_standby_addresses)(true) {
                Ok(()) => self.bound.extend(&dns.standby_addresses),
                Err(problem) => problems.push(problem),
            }
        }
        problems
    }

    /// Beyond loopback the API has TLS, unless the server has plain HTTP on that IP address.
    fn listen(&self, address: SocketAddr) -> std::io::Result<Listener> {
        let HttpSettings { plaintext, tls, .. } = &self.app.settings;
        if !accepts_remote_clients(address) {
            return Ok(Listener::Tcp(listen(address)?, None));
        }
        if plaintext.iter().any(|trusted| trusted.ip() == address.ip()) {
            return Ok(Listener::Plaintext(listen_early(address)?));
        }
        let config = tls
            .clone()
            .unwrap_or_else(|| tls::server_config(self.app.handle.certificate_resolver()));
        Ok(Listener::Tcp(listen(address)?, Some(config.into())))
    }

    /// Also closes the open connections. Their clients could take locks here, while others take
    /// them in Consul.
    async fn free(&mut self) {
        if let Some(dns) = self.dns() {
            (dns.serve_standby_addresses)(false).expect("only binding can fail");
        }
        self.listeners.shutdown().await;
        self.bound.clear();
    }

    async fn describe(&mut self, problem: Option<String>) -> ConsulHost {
        let missing = self.missing();
        let mut host = ConsulHost {
            standby: self.standby.is_some(),
            problem,
            ..ConsulHost::default()
        };
        host.ports = if missing.is_empty() && !self.bound.is_empty() {
            PortOwner::Hivemind
        } else {
            PortOwner::Free
        };
        if missing.into_iter().any(is_taken) {
            host.ports = PortOwner::Agent;
            let is_waiting = self
                .standby
                .as_ref()
                .is_some_and(|standby| !standby.is_switched(&self.app));
            if is_waiting && self.agent.is_none() {
                self.agent = Some(AgentWatch::start(self.api.addresses().0).await);
            }
        }
        host.consul_index = self.agent.as_mut().and_then(AgentWatch::answer);
        host
    }
}
