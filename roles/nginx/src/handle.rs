//! The handle of the running role: it takes reloaded settings, and says what nginx does with the
//! routes of a name.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, OnceLock};

use hivemind_sections::{
    AUTOMATIC_CERTIFICATE, AutomaticCertificates, CertificateDemand, GuardState, MissingRecords,
    ProxyHandle, PublisherRules, RequestHistory, RouteContent, RouteState, RouteVerdict,
    is_server_name_of,
};
use tokio::sync::{Notify, watch};

use crate::data::{HostRoutes, NearRoutes};
use crate::guards::GuardReport;
use crate::request_socket::RequestCounter;
use crate::route_faults::RouteFaults;
use crate::settings::certificate_entry;

/// The routes of the configuration that nginx uses.
pub(crate) struct InstalledRoutes {
    pub(crate) hosts: Vec<Arc<HostRoutes>>,
    pub(crate) near: NearRoutes,
    pub(crate) faults: RouteFaults,
}

/// What the task of the role shares with its node.
#[derive(Clone, Default)]
pub(crate) struct Handle {
    listen: Vec<SocketAddr>,
    listen_tls: Vec<SocketAddr>,
    /// `None` while the setting is as at the start.
    pub(crate) publishers: watch::Sender<Option<PublisherRules>>,
    /// Why the last installation has failed, if it has.
    pub(crate) failure: watch::Sender<Option<String>>,
    /// Notified after each installation.
    has_installed: Arc<Notify>,
    installed: watch::Sender<Option<Arc<InstalledRoutes>>>,
    pub(crate) outdated_services: watch::Sender<Vec<String>>,
    pub(crate) guards: watch::Sender<GuardReport>,
    /// The keys of the guards that an operator has released, until the task has read them.
    pub(crate) releases: watch::Sender<Vec<String>>,
    pub(crate) certificates: watch::Sender<Option<Arc<AutomaticCertificates>>>,
    /// Empty unless nginx reports its requests.
    pub(crate) requests: Arc<OnceLock<Arc<RequestCounter>>>,
}

impl Handle {
    pub(crate) fn new(listen: Vec<SocketAddr>, listen_tls: Vec<SocketAddr>) -> Self {
        Handle {
            listen,
            listen_tls,
            ..Handle::default()
        }
    }

    pub(crate) fn set_installed(&self, routes: InstalledRoutes) {
        self.installed.send_replace(Some(Arc::new(routes)));
        self.failure.send_replace(None);
        self.outdated_services.send_replace(Vec::new());
        self.has_installed.notify_one();
    }
}

impl ProxyHandle for Handle {
    fn set_publishers(&self, rules: PublisherRules) {
        self.publishers.send_replace(Some(rules));
    }

    fn listen(&self) -> &[SocketAddr] {
        &self.listen
    }

    fn listen_tls(&self) -> &[SocketAddr] {
        &self.listen_tls
    }

    fn routes_of(&self, name: &str) -> Option<Vec<RouteVerdict>> {
        let installed = self.installed.borrow().clone()?;
        Some(installed.verdicts(name))
    }

    fn outdated_services(&self) -> Vec<String> {
        self.outdated_services.borrow().clone()
    }

    fn route_states(&self) -> Result<Vec<RouteState>, String> {
        if let Some(failure) = self.failure.borrow().clone() {
            return Err(failure);
        }
        let installed = self.installed.borrow().clone();
        let installed = installed.ok_or("it has not configured nginx since its start")?;
        Ok(installed.states())
    }

    fn requested_addresses(&self) -> Option<Vec<SocketAddr>> {
        self.requests.get()?.addresses()
    }

    fn requests_to(&self, address: SocketAddr) -> Option<RequestHistory> {
        self.requests.get()?.history(address)
    }

    fn guard_states(&self) -> Vec<GuardState> {
        self.guards.borrow().states.clone()
    }

    fn release_guard(&self, key: String) {
        self.releases.send_modify(|keys| keys.push(key));
    }

    fn missing_records(&self) -> Pin<Box<dyn Future<Output = MissingRecords> + Send + '_>> {
        Box::pin(async {
            self.has_installed.notified().await;
            let installed = self.installed.borrow().clone();
            installed.map_or_else(MissingRecords::new, |installed| {
                self.guards.borrow().missing_records(&installed.faults)
            })
        })
    }

    fn certificates(&self) -> Option<Arc<AutomaticCertificates>> {
        self.certificates.borrow().clone()
    }

    fn set_certificates(&self, certificates: AutomaticCertificates) {
        if self.certificates().as_deref() != Some(&certificates) {
            self.certificates.send_replace(Some(Arc::new(certificates)));
        }
    }

    fn next_demand<'a>(
        &'a self,
        known: Option<&'a CertificateDemand>,
    ) -> Pin<Box<dyn Future<Output = CertificateDemand> + Send + 'a>> {
        Box::pin(async move {
            let mut installations = self.installed.subscribe();
            loop {
                let installed = installations.borrow_and_update().clone();
                if let Some(installed) = installed
                    && known != Some(&installed.faults.demand)
                {
                    return installed.faults.demand.clone();
                }
                let changed = installations.changed().await;
                changed.expect("this handle has the sender");
            }
        })
    }
}

/// The route of one host at one server name.
pub(crate) struct PublishedRoute<'a> {
    host: &'a HostRoutes,
    server_name: &'a String,
    content: RouteContent<'a>,
    /// The server name and the path without escapes, as in [`RouteFaults`].
    pub(crate) key: String,
}

impl InstalledRoutes {
    pub(crate) fn published(&self) -> impl Iterator<Item = PublishedRoute<'_>> {
        let of_hosts = self.hosts.iter().flat_map(|host| {
            let contents = self.near.contents_of(host);
            contents.map(move |content| (&**host, content))
        });
        of_hosts.flat_map(|(host, content)| {
            let path = content.route.decoded_path().unwrap_or_default();
            let names = content.route.names.iter();
            names.map(move |server_name| PublishedRoute {
                host,
                server_name,
                content,
                key: format!("{server_name}{path}"),
            })
        })
    }

    /// Why a route has not got its name or path, if it has not.
    fn lost_because(&self, route: &PublishedRoute<'_>) -> Option<&String> {
        self.faults.left_out.get(&route.host.host)?.get(&route.key)
    }

    fn states(&self) -> Vec<RouteState> {
        let mut states = BTreeMap::new();
        for route in self.published() {
            let digest = route.content.digest();
            let lost = self.lost_because(&route);
            let id = (route.key.clone(), digest.clone());
            // `publishers` can leave out one host of a route that others keep.
            if lost.is_some() && states.contains_key(&id) {
                continue;
            }
            let certificate = route.content.route.certificate.as_ref();
            let expiries = &self.faults.certificate_expiries;
            let expiry =
                certificate.and_then(|name| certificate_entry(expiries, name, route.server_name));
            let mut state = RouteState {
                server_name: route.server_name.clone(),
                path: route.key[route.server_name.len()..].to_owned(),
                digest,
                left_out: lost.or(self.faults.unavailable.get(&route.key)).cloned(),
                certificate_expiry: expiry.map(|(_, expiry)| *expiry),
                certificate_renewal: None,
                certificate_fault: None,
            };
            if certificate.is_some_and(|name| name == AUTOMATIC_CERTIFICATE) {
                let faults = &self.faults.certificate_faults;
                state.certificate_fault = faults.get(route.server_name).cloned();
                state.certificate_renewal = self.renewal_of(route.server_name);
            }
            states.insert(id, state);
        }
        states.into_values().collect()
    }

    /// When the automatic certificate of a server name will be renewed.
    fn renewal_of(&self, server_name: &str) -> Option<u64> {
        if !self.faults.demand.names.contains(server_name) {
            return None;
        }
        self.near
            .automatic
            .as_ref()?
            .names
            .get(server_name)?
            .renewal
    }

    fn verdicts(&self, name: &str) -> Vec<RouteVerdict> {
        let mut verdicts = Vec::new();
        let mut server_names = Vec::new();
        let routes = self.published();
        for route in routes.filter(|route| is_server_name_of(route.server_name, name)) {
            let lost = self.lost_because(&route);
            if lost.is_none() {
                server_names.push(route.server_name);
            }
            let service = route.content.service;
            verdicts.push(RouteVerdict {
                host: route.host.host.clone(),
                server_name: route.server_name.clone(),
                path: route.content.route.path.clone(),
                service: service.map_or_else(|| route.content.target(), str::to_owned),
                left_out: lost.or(self.faults.unavailable.get(&route.key)).cloned(),
            });
        }
        // nginx takes the exact name, or else the longest wildcard.
        let closeness = |server_name: &str| server_name.trim_start_matches('*').len();
        let Some(closest) = server_names
            .into_iter()
            .max_by_key(|server_name| closeness(server_name))
        else {
            return verdicts;
        };
        let reason = if closest.starts_with('*') {
            "a longer wildcard has routes"
        } else {
            "the exact name has routes"
        };
        for verdict in verdicts
            .iter_mut()
            .filter(|verdict| closeness(&verdict.server_name) < closeness(closest))
        {
            verdict.left_out = Some(reason.to_owned());
        }
        verdicts
    }
}
