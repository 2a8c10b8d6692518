//! The handle of the running role: it takes reloaded settings, and says what nginx does with the
//! routes of a name.

use std::net::SocketAddr;
use std::sync::Arc;

use hivemind_sections::PublisherRules;
use hivemind_sections::internal::{ProxyHandle, RouteVerdict, is_server_name_of};
use tokio::sync::watch;

use crate::data::HostRoutes;
use crate::route_faults::RouteFaults;

/// The routes of the configuration that nginx uses.
pub(crate) struct InstalledRoutes {
    pub(crate) hosts: Vec<Arc<HostRoutes>>,
    pub(crate) faults: RouteFaults,
}

/// What the task of the role shares with its node.
#[derive(Clone, Default)]
pub(crate) struct Handle {
    pub(crate) listen: Vec<SocketAddr>,
    pub(crate) listen_tls: Vec<SocketAddr>,
    /// `None` while the setting is as at the start.
    pub(crate) publishers: watch::Sender<Option<PublisherRules>>,
    pub(crate) installed: watch::Sender<Option<Arc<InstalledRoutes>>>,
    pub(crate) outdated_services: watch::Sender<Vec<String>>,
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
}

impl InstalledRoutes {
    fn verdicts(&self, name: &str) -> Vec<RouteVerdict> {
        let mut verdicts = Vec::new();
        let mut server_names = Vec::new();
        for host in &self.hosts {
            for route in &host.section.routes {
                for server_name in route
                    .names
                    .iter()
                    .filter(|server_name| is_server_name_of(server_name, name))
                {
                    let key = format!("{server_name}{}", route.decoded_path().unwrap_or_default());
                    let lost = self
                        .faults
                        .left_out
                        .get(&host.host)
                        .and_then(|routes| routes.get(&key));
                    if lost.is_none() {
                        server_names.push(server_name);
                    }
                    verdicts.push(RouteVerdict {
                        host: host.host.clone(),
                        server_name: server_name.clone(),
                        path: route.path.clone(),
                        service: route.service.clone(),
                        left_out: lost.or_else(|| self.faults.unavailable.get(&key)).cloned(),
                    });
                }
            }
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
