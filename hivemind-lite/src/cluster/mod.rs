//! The cluster of this process. Each node has a supervisor task; this module starts, stops and
//! updates them.

mod actions;
mod http_address;
mod network;
mod recent_events;
mod removed_hosts;
mod served_zone;
mod shared_resources;
mod sites;
mod start_limiter;
mod startup;
mod startup_progress;
mod supervisor;
mod supervisor_handle;
mod supervisor_messages;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use hivemind_core::ids::NodeName;
use hivemind_core::wire::site::SiteName;
use parking_lot::Mutex;
use tokio::time::Instant;

pub use actions::ActionError;
pub use startup::PrepareError;
pub use startup_progress::{StartupError, StartupProgress};

use crate::args::{DNS_PREFIX, VOTER_PREFIX};
use crate::cli_folder::CliFolder;
use crate::display::{NodeOverview, NodeState, NodeType, Overview, RecentEvents};
use crate::output::TerminalOutput;
use crate::roles::{FolderUpdate, host_of_file};
pub(crate) use shared_resources::Extras;
use shared_resources::SharedResources;
pub(crate) use sites::SITES;
use supervisor_handle::SupervisorHandle;
use supervisor_messages::{NodeDefinition, SupervisorRequest, wait_for_reply};

/// Maximum time for stopping all nodes. Then the process ends anyway.
const STOP_TIMEOUT: Duration = Duration::from_secs(8);

/// All nodes of the process.
pub struct Cluster {
    shared: Arc<SharedResources>,
    supervisors: Mutex<BTreeMap<NodeName, SupervisorHandle>>,
    /// Files that have been invalid since the start, and their hosts, which run with what they
    /// published before.
    hosts_with_invalid_files: Mutex<BTreeMap<PathBuf, NodeName>>,
    /// The number of nodes that are to vote.
    voters: usize,
}

impl Cluster {
    fn supervisor(&self, name: &NodeName) -> Option<SupervisorHandle> {
        self.supervisors.lock().get(name).cloned()
    }

    /// All supervisors: voters, then DNS servers, then hosts, each sorted by number or name.
    fn supervisors(&self) -> Vec<SupervisorHandle> {
        let supervisors = self.supervisors.lock();
        let mut supervisors: Vec<SupervisorHandle> = supervisors.values().cloned().collect();
        // Shorter names come first, so that voter10 follows voter9.
        supervisors.sort_by_cached_key(|supervisor| {
            let NodeDefinition {
                name, node_type, ..
            } = &*supervisor.definition;
            match node_type {
                NodeType::Voter | NodeType::Dns => (*node_type, name.as_str().len(), name.clone()),
                NodeType::Host => (*node_type, 0, name.clone()),
            }
        });
        supervisors
    }

    fn add(&self, supervisor: SupervisorHandle) {
        self.supervisors
            .lock()
            .insert(supervisor.definition.name.clone(), supervisor);
    }

    /// The supervisor of a host. Creates it if the host is new.
    fn host(&self, name: &NodeName) -> SupervisorHandle {
        let mut supervisors = self.supervisors.lock();
        let create = || {
            let definition = NodeDefinition {
                name: name.clone(),
                node_type: NodeType::Host,
                dns: None,
            };
            SupervisorHandle::start(definition, None, self.shared.clone())
        };
        supervisors
            .entry(name.clone())
            .or_insert_with(create)
            .clone()
    }

    /// Applies a change of the host files: starts, updates and removes hosts. Does not wait until
    /// the cluster has accepted new or removed members. Changes take effect in the order of the
    /// calls.
    pub(crate) async fn apply_update(self: &Arc<Self>, mut change: FolderUpdate) {
        self.start_hosts_with_invalid_files(&change).await;
        self.report_file_errors(&change);
        // The corrected content of a file replaces what the host published before. If the file was
        // removed, so is the host.
        for file in &change.corrected {
            let host = self.hosts_with_invalid_files.lock().remove(file);
            change
                .removed
                .extend(host.filter(|name| change.changed.iter().all(|host| host.name != *name)));
        }
        for name in change.removed {
            let Some(supervisor) = self.supervisor(&name) else {
                continue;
            };
            let membership = self.membership(&name).ok();
            let is_member = membership.is_some();
            let output = self.shared.output;
            let reply = supervisor
                .send_request(|reply| SupervisorRequest::Remove { membership, reply })
                .await;
            // Not supervised: it prints the result of one request.
            tokio::spawn(async move {
                match wait_for_reply(reply).await {
                    Ok(()) if is_member => output.notice(&format!(
                        "{name} has left the cluster: its host file was removed"
                    )),
                    Ok(()) => {
                        output.notice(&format!("{name} is stopped: its host file was removed"))
                    }
                    Err(error) => output.error(&format!(
                        "{error}; its host file was removed, so it is stopped, and the cluster removes it later"
                    )),
                }
            });
        }
        for host in change.changed {
            self.host(&host.name).publish(host).await;
        }
        self.shared.save_addresses();
    }

    fn report_file_errors(&self, change: &FolderUpdate) {
        self.shared.file_errors.send_modify(|file_errors| {
            for file in change
                .corrected
                .iter()
                .chain(change.errors.iter().map(|error| &error.file))
            {
                file_errors.remove(file);
            }
            for error in &change.errors {
                self.shared.output.error(&error.to_string());
                file_errors
                    .entry(error.file.clone())
                    .or_default()
                    .push(error.to_string());
            }
        });
        let files: BTreeSet<&PathBuf> = change.errors.iter().map(|error| &error.file).collect();
        for file in files.into_iter().filter(|file| self.has_active_host(file)) {
            self.shared.output.notice(&format!(
                "still using the last valid version of {}",
                file.display()
            ));
        }
    }

    fn has_active_host(&self, file: &Path) -> bool {
        // A new file may have the name of another file's host.
        let is_kept = self.hosts_with_invalid_files.lock().contains_key(file);
        let name = host_name(file)
            .filter(|name| is_kept || file.file_stem().is_some_and(|stem| stem == name.as_str()));
        let supervisor = name.and_then(|name| self.supervisor(&name));
        supervisor.is_some_and(|host| {
            host.definition.node_type == NodeType::Host
                && host.state().node_state != NodeState::Removed
        })
    }

    /// Starts hosts whose files are invalid at the start of the process, if the data directory has
    /// their data. They keep what they published before.
    async fn start_hosts_with_invalid_files(&self, change: &FolderUpdate) {
        let files: BTreeSet<&PathBuf> = change.errors.iter().map(|error| &error.file).collect();
        for file in files {
            let Some(name) = host_name(file) else {
                continue;
            };
            let is_known = self.supervisor(&name).is_some()
                || change.changed.iter().any(|host| host.name == name);
            if is_known || !self.shared.data_folder.has_node(&name) {
                continue;
            }
            self.hosts_with_invalid_files
                .lock()
                .insert(file.clone(), name.clone());
            if let Err(error) = self
                .host(&name)
                .request(SupervisorRequest::StartWithLastValid)
                .await
            {
                self.shared.output.error(&error.to_string());
            }
        }
    }

    /// The names of all nodes.
    pub(crate) fn node_names(&self) -> Vec<String> {
        self.supervisors()
            .iter()
            .map(|supervisor| supervisor.definition.name.to_string())
            .collect()
    }

    /// The names of the nodes of each site. Empty without `--sites`.
    pub(crate) fn sites(&self) -> BTreeMap<SiteName, Vec<String>> {
        let mut sites: BTreeMap<SiteName, Vec<String>> = BTreeMap::new();
        for supervisor in self.supervisors() {
            if let Some(location) = self.shared.location_of(&supervisor.definition) {
                sites
                    .entry(location.site)
                    .or_default()
                    .push(supervisor.definition.name.to_string());
            }
        }
        sites
    }

    /// The current state of all nodes.
    pub fn overview(&self) -> Overview {
        let nodes = self.supervisors().iter().map(node_overview).collect();
        Overview {
            nodes,
            file_errors: self
                .shared
                .file_errors
                .borrow()
                .values()
                .flatten()
                .cloned()
                .collect(),
        }
    }

    /// The addresses of the DNS servers, dns1 first.
    pub fn dns_addresses(&self) -> Vec<SocketAddr> {
        self.supervisors()
            .iter()
            .filter_map(|supervisor| supervisor.definition.dns)
            .collect()
    }

    /// The HTTP address of the first voter.
    pub fn http_address(&self) -> SocketAddr {
        self.shared.http_address.address()
    }

    /// The address for tools that were made for Consul, if there is one.
    pub(crate) fn consul_address(&self) -> Option<SocketAddr> {
        self.shared.extras.consul
    }

    /// The directory through which the CLI reaches the cluster, if there is one.
    pub(crate) fn tool(&self) -> Option<&CliFolder> {
        self.shared.extras.tool.as_deref()
    }

    /// A voter that runs, and is not isolated.
    pub(crate) fn running_voter(&self) -> Option<hivemind_runtime::NodeHandle> {
        let voters = self
            .supervisors()
            .into_iter()
            .filter(|supervisor| supervisor.definition.node_type == NodeType::Voter);
        voters
            .filter(|voter| !voter.is_disconnected())
            .find_map(|voter| voter.state().handle)
    }

    /// The output for messages to the user.
    pub fn output(&self) -> &'static TerminalOutput {
        self.shared.output
    }

    /// The last events since the process started.
    pub fn recent_events(&self) -> RecentEvents {
        self.shared.recent_events.read()
    }

    /// Stops all nodes at the same time.
    pub async fn stop(&self) {
        self.shared.start_limiter.close();
        let mut stopping = tokio::task::JoinSet::new();
        for supervisor in self.supervisors() {
            // Not supervised: one request.
            stopping.spawn(async move { supervisor.request(SupervisorRequest::Shutdown).await });
        }
        let all_stopped = async { while stopping.join_next().await.is_some() {} };
        if tokio::time::timeout(STOP_TIMEOUT, all_stopped)
            .await
            .is_err()
        {
            self.shared
                .output
                .error("some nodes did not stop in time; they end with the process, as in a crash");
        }
        self.shared.save_addresses();
    }

    /// Call this after the stop.
    pub(crate) fn remove_temporary_folders(&self) {
        self.shared.data_folder.remove_if_temporary();
        if let Some(tool) = self.tool() {
            tool.folder.remove_if_temporary();
        }
    }
}

/// The host that a file with errors describes. `None` if the name is reserved for the cluster's own
/// nodes.
fn host_name(file: &Path) -> Option<NodeName> {
    let name = host_of_file(file)?;
    let is_number = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let is_reserved = [VOTER_PREFIX, DNS_PREFIX]
        .iter()
        .any(|prefix| name.as_str().strip_prefix(prefix).is_some_and(is_number));
    (!is_reserved).then_some(name)
}

fn node_overview(supervisor: &SupervisorHandle) -> NodeOverview {
    let state = supervisor.state();
    let status = state
        .handle
        .as_ref()
        .map(hivemind_runtime::NodeHandle::status);
    NodeOverview {
        name: supervisor.definition.name.clone(),
        node_type: supervisor.definition.node_type,
        state: state.node_state,
        is_isolated: supervisor.is_disconnected(),
        address: supervisor.address(),
        status: status.map(|status| status.machine),
        view: state
            .handle
            .as_ref()
            .and_then(hivemind_runtime::NodeHandle::view),
        dns_responses: supervisor.dns_responses(),
        published: state
            .published
            .map(|(seq, at)| (seq, Instant::now().duration_since(at))),
    }
}
