//! The supervisor of a node: a task that owns the node and handles one request after the other.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use hivemind_api::Anonymous;
use hivemind_base::supervisor::TaskTracker;
use hivemind_core::ids::NodeId;
use hivemind_core::machine::HaltReason;
use hivemind_core::problem::ProblemKind;
use hivemind_core::role::InstalledRole;
use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::LeaveReason;
use hivemind_runtime::{FeedItem, Node, NodeBuilder, NodeHandle, NodeStartError, StopReason};
use hivemind_server::{HttpListener, HttpServer, HttpSettings, web_hook_settings};
use hivemind_services::acme::AcmeTask;
use hivemind_services::syslog::{SourceAddress, Syslog, SyslogSource, SyslogTable};
use hivemind_services::web_hooks::WebHookTask;
use hivemind_transport::TransportSettings;
use tokio::sync::{Notify, mpsc, watch};
use tokio::time::{Instant, sleep};

use super::network::Port;
use super::served_zone::{ReportingApplier, ServedZone, SharedDnsServer};
use super::shared_resources::{FileErrors, SharedResources};
use super::supervisor_messages::{
    Membership, NodeDefinition, SupervisorError, SupervisorRequest, SupervisorState,
};
use crate::args::voter_name;
use crate::cli_folder::CliFolder;
use crate::display::{INVALID_HOST_FILE, NodeState, NodeType};
use crate::roles::{
    DnsProcessor, DnsServer, HostDefinition, Observer, consul_api_at, role_for_one_machine,
    role_for_supplied_host,
};

/// How often a host tries to start again after a failure that may pass, such as a full disk.
const RETRY_INTERVAL: Duration = Duration::from_secs(3);

/// The state of a supervisor task.
pub(super) struct Supervisor {
    definition: Arc<NodeDefinition>,
    shared: Arc<SharedResources>,
    state: watch::Sender<SupervisorState>,
    served_zone: watch::Sender<ServedZone>,
    dns_server: SharedDnsServer,
    node: Option<Node>,
    /// On running voters and DNS servers.
    web_hooks: Option<WebHookTask>,
    acme: Option<AcmeTask>,
    /// On running DNS servers. A rollout asks it whether a drain has arrived.
    member_api: Option<HttpServer>,
    /// On the first voter.
    syslog: Option<Syslog>,
    /// The host file, if it is valid.
    desired: watch::Sender<Option<HostDefinition>>,
    /// Whether the host file has been invalid since the start of the process. Then the host keeps
    /// what it published before.
    keeps_last_valid: bool,
    /// The membership that ended last on request.
    left: Option<NodeId>,
    /// Whether the last failure may pass.
    may_retry: bool,
}

impl Supervisor {
    /// Creates the supervisor of a node that does not run yet.
    pub(super) fn new(
        definition: Arc<NodeDefinition>,
        shared: Arc<SharedResources>,
        state: watch::Sender<SupervisorState>,
        served_zone: watch::Sender<ServedZone>,
        dns_server: SharedDnsServer,
    ) -> Self {
        Supervisor {
            definition,
            shared,
            state,
            served_zone,
            dns_server,
            node: None,
            web_hooks: None,
            acme: None,
            member_api: None,
            syslog: None,
            desired: watch::Sender::default(),
            keeps_last_valid: false,
            left: None,
            may_retry: false,
        }
    }

    /// Handles requests until [`SupervisorRequest::Shutdown`]. After a panic, prints an error and
    /// continues with the same node.
    pub(super) async fn run(mut self, mut requests: mpsc::Receiver<SupervisorRequest>) {
        let mut restarts = self
            .shared
            .output
            .supervisor(format!("controls {}", self.definition.name));
        let shut_down = Notify::new();
        loop {
            let serve = async {
                self.serve(&mut requests).await;
                shut_down.notify_one();
            };
            if !restarts.must_restart(serve, shut_down.notified()).await {
                return;
            }
        }
    }

    async fn serve(&mut self, requests: &mut mpsc::Receiver<SupervisorRequest>) {
        loop {
            let handle = self.node.as_ref().map(|node| node.handle().clone());
            let stopped = async {
                match &handle {
                    Some(handle) => handle.stopped().await,
                    None => std::future::pending().await,
                }
            };
            let is_failed_host = self.definition.node_type == NodeType::Host
                && matches!(self.state.borrow().node_state, NodeState::Failed(_));
            tokio::select! {
                request = requests.recv() => match request {
                    None => return,
                    Some(SupervisorRequest::Shutdown(reply)) => {
                        self.stop_node(StopMode::Graceful, NodeState::Left).await;
                        let _ = reply.send(Ok(()));
                        return;
                    }
                    Some(request) => self.handle(request).await,
                },
                reason = stopped => self.on_unexpected_stop(reason).await,
                // `status` shows the error if it fails again.
                () = sleep(RETRY_INTERVAL), if is_failed_host && self.may_retry => drop(self.start().await),
            }
        }
    }

    async fn handle(&mut self, request: SupervisorRequest) {
        // The reply fails if the sender of the request no longer waits for it.
        let _ = match request {
            SupervisorRequest::Start(reply) => reply.send(self.start().await),
            SupervisorRequest::StartWithLastValid(reply) => {
                self.keeps_last_valid = true;
                reply.send(self.start().await)
            }
            SupervisorRequest::Kill(reply) => reply.send(self.kill().await),
            SupervisorRequest::Leave { membership, reply } => {
                reply.send(self.leave(membership, NodeState::Left).await)
            }
            SupervisorRequest::Remove { membership, reply } => {
                self.desired.send_replace(None);
                self.keeps_last_valid = false;
                reply.send(self.remove(membership).await)
            }
            SupervisorRequest::Publish(host) => {
                self.desired.send_replace(Some(*host));
                let node_state = self.state.borrow().node_state.clone();
                match node_state {
                    NodeState::Running => {}
                    // The reason for a failure may be gone, such as a full disk.
                    NodeState::Removed | NodeState::Starting | NodeState::Failed(_) => {
                        if let Err(error) = self.start().await {
                            self.shared.report_start_error(&error);
                        }
                    }
                    NodeState::Killed | NodeState::Left => {
                        let name = &self.definition.name;
                        self.shared.output.notice(&format!(
                            "{name} is not running; `start {name}` starts it with its new host file"
                        ));
                    }
                }
                Ok(())
            }
            SupervisorRequest::SetIsolated(is_isolated, reply) => {
                self.update_state(|state| state.is_isolated = is_isolated);
                self.apply_isolation();
                reply.send(Ok(()))
            }
            SupervisorRequest::Shutdown(reply) => reply.send(Err(SupervisorError::Stopping)),
        };
    }

    async fn start(&mut self) -> Result<(), SupervisorError> {
        let name = self.definition.name.clone();
        if self.node.is_some() {
            return Err(SupervisorError::AlreadyRunning(name));
        }
        if self.definition.node_type == NodeType::Host
            && self.desired.borrow().is_none()
            && !self.keeps_last_valid
        {
            return Err(SupervisorError::NoHostFile(name));
        }
        let result = self.start_node().await;
        if let Err(error) = &result {
            let reason = error.to_string();
            self.may_retry = true;
            self.dns_server.stop().await;
            self.update_state(|state| state.node_state = NodeState::Failed(reason));
        }
        result
    }

    async fn start_node(&mut self) -> Result<(), SupervisorError> {
        let name = &self.definition.name;
        let permit = self
            .shared
            .start_limiter
            .acquire()
            .await
            .ok_or(SupervisorError::Stopping)?;
        let any_port = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
        let last_address = self.shared.address_of(name);
        let mut result = self
            .node_builder(last_address.unwrap_or(any_port))?
            .start()
            .await;
        if last_address.is_some() && matches!(result, Err(NodeStartError::Bind(_))) {
            result = self.node_builder(any_port)?.start().await;
        }
        let node = result.map_err(|source| SupervisorError::Start {
            name: name.clone(),
            source,
        })?;
        self.shared
            .set_address(name, self.definition.node_type, node.local_addr());
        let handle = node.handle().clone();
        let tasks = TaskTracker::new();
        if self.definition.node_type != NodeType::Host {
            let web_hooks = WebHookTask::start(
                handle.clone(),
                web_hook_settings(self.shared.http_address.settings()),
            );
            if self.serves_http() {
                let tool = self.shared.extras.tool.as_deref();
                self.shared.http_address.open(
                    handle.clone(),
                    web_hooks.deliveries(),
                    tool.map(CliFolder::socket).as_deref(),
                    &self.shared.data_folder.node(name),
                    self.shared.extras.is_demo,
                )?;
                self.syslog = tool.map(|tool| {
                    Syslog::start(
                        &syslog_settings(tool),
                        &self.shared.data_folder.node(name),
                        &handle,
                    )
                });
                let state = (handle.clone(), self.shared.file_errors.subscribe());
                tasks.supervise(
                    &handle,
                    "reports errors of host files",
                    state,
                    |(node, errors)| Box::pin(raise_file_errors(node, errors)),
                );
            }
            if self.definition.node_type == NodeType::Dns {
                // Members connect through QUIC tunnels, so the TCP port stays unused.
                let listener = HttpListener::bind(HttpSettings {
                    listen: any_port,
                    anonymous: Anonymous::None,
                    ..HttpSettings::default()
                })?;
                self.member_api = Some(listener.serve(handle.clone(), web_hooks.deliveries()));
            }
            self.web_hooks = Some(web_hooks);
        }
        self.acme = Some(AcmeTask::start(handle.clone()));
        permit.release_after_join(handle.clone());
        let state = (handle.clone(), self.shared.clone());
        tasks.supervise(
            &handle,
            "passes events to the console",
            state,
            |(node, shared)| Box::pin(forward_events(node, shared)),
        );
        self.node = Some(node);
        self.apply_isolation();
        let last_valid = (self.keeps_last_valid && self.desired.borrow().is_none())
            .then(|| (handle.status().machine.own_seq, Instant::now()));
        self.update_state(|state| {
            state.node_state = NodeState::Running;
            state.published = state.published.or(last_valid);
            state.handle = Some(handle);
        });
        Ok(())
    }

    /// Whether this node serves HTTP to the user. Only the first voter does.
    fn serves_http(&self) -> bool {
        self.definition.name == voter_name(1)
    }

    fn node_builder(&self, listen: SocketAddr) -> Result<NodeBuilder, SupervisorError> {
        let NodeDefinition {
            name,
            node_type,
            dns,
        } = &*self.definition;
        let shared = &self.shared;
        let transport_settings = TransportSettings {
            shared_handshake_limit: Some(shared.handshake_limit.clone()),
            ..TransportSettings::default()
        };
        let mut builder = Node::builder(name.clone())
            // `kill` and `isolate` stand for faults of a whole machine, but cannot close the ports
            // of its applications.
            .keep_silent_instances(false)
            .data_dir(shared.data_folder.node(name))
            .certificate_authority(shared.certificate_authority.clone())
            .listen(listen)
            .seeds(shared.seeds(name))
            .voter(*node_type == NodeType::Voter)
            .settings(shared.settings.clone())
            .transport_settings(transport_settings);
        if let Some(location) = shared.location_of(&self.definition) {
            builder = builder
                .site(location.site)
                .behind_nat(location.is_behind_nat);
        }
        if let Some(tool) = &shared.extras.tool {
            let of_demo = shared.extras.commands.get(name.as_str()).cloned();
            builder = builder.commands(of_demo.unwrap_or_else(|| tool.commands()));
            if self.serves_http() {
                // `hivemind service` changes the services of the node to which it talks.
                builder = builder.role(role_for_one_machine(
                    tool.voter_files(),
                    shared.rules.clone(),
                ));
            }
        }
        if shared.is_new && *name == voter_name(1) {
            builder = builder.bootstrap();
        }
        if self.serves_http() {
            // This role subscribes to all configs, which the HTTP API shows.
            builder = shared
                .added_roles
                .create()
                .into_iter()
                .chain(shared.extras.consul.map(consul_api_at))
                .fold(builder.role(Observer), NodeBuilder::role);
        }
        match (node_type, dns) {
            (NodeType::Host, _) => builder = builder.role(self.host_role()),
            (NodeType::Dns, Some(address)) => {
                let role = DnsProcessor::new(shared.zones.clone());
                let mut dns_server = self.dns_server.lock();
                if dns_server.is_none() {
                    *dns_server = Some(DnsServer::bind(&[*address], role.empty_zone())?);
                }
                let applier = dns_server
                    .as_ref()
                    .expect("the server was just bound")
                    .applier();
                let applier = ReportingApplier {
                    server: self.dns_server.clone(),
                    applier,
                    served_zone: self.served_zone.clone(),
                    changed: shared.changed.clone(),
                };
                builder = builder.role((role, applier));
            }
            (NodeType::Voter, _) => {
                builder = shared
                    .extras
                    .regions
                    .iter()
                    .cloned()
                    .fold(builder, NodeBuilder::region)
            }
            (NodeType::Dns, None) => {}
        }
        Ok(builder)
    }

    /// Disconnects the node from all others if it is isolated, otherwise connects it.
    fn apply_isolation(&self) {
        if let Some(node) = &self.node {
            let site = self
                .shared
                .location_of(&self.definition)
                .map(|location| location.site);
            let port = Port {
                key: node.public(),
                filter: node.filter().clone(),
                site,
                is_isolated: self.state.borrow().is_isolated,
            };
            self.shared.network().set_port(&self.definition.name, port);
        }
    }

    async fn kill(&mut self) -> Result<(), SupervisorError> {
        if self.node.is_none() {
            return Err(SupervisorError::NotRunning(self.definition.name.clone()));
        }
        self.stop_node(StopMode::Abrupt, NodeState::Killed).await;
        Ok(())
    }

    /// Stops the host even if it cannot leave the cluster now. Then the other members remove it as
    /// failed.
    async fn remove(&mut self, membership: Option<Membership>) -> Result<(), SupervisorError> {
        let result = match membership {
            Some(membership) => self.leave(membership, NodeState::Removed).await,
            None => Ok(()),
        };
        self.stop_node(StopMode::Graceful, NodeState::Removed).await;
        result
    }

    async fn leave(
        &mut self,
        membership: Membership,
        node_state: NodeState,
    ) -> Result<(), SupervisorError> {
        let name = self.definition.name.clone();
        let error = |reason: String| SupervisorError::CannotLeave {
            name: name.clone(),
            reason,
        };
        let Membership { id, proposer } = membership;
        match proposer
            .propose(ControlOperation::Leave {
                node: id,
                reason: LeaveReason::Requested,
            })
            .await
        {
            Outcome::Committed { position: _ } => {
                self.left = Some(id);
                self.stop_node(StopMode::Graceful, node_state).await;
                Ok(())
            }
            Outcome::Refused(refusal) => Err(error(refusal.to_string())),
            Outcome::OutcomeUnknown => Err(error(
                "the leader did not respond in time; `members` shows if it left later".to_owned(),
            )),
        }
    }

    async fn stop_node(&mut self, mode: StopMode, node_state: NodeState) {
        self.update_state(|state| {
            state.node_state = node_state;
            state.handle = None;
        });
        if self.serves_http() {
            self.shared.http_address.close().await;
        }
        if let Some(server) = self.member_api.take() {
            server.stop().await;
        }
        if let Some(web_hooks) = self.web_hooks.take() {
            web_hooks.stop().await;
        }
        if let Some(acme) = self.acme.take() {
            acme.stop().await;
        }
        if let Some(syslog) = self.syslog.take() {
            syslog.stop().await;
        }
        if let Some(node) = self.node.take() {
            match mode {
                StopMode::Abrupt => node.kill().await,
                StopMode::Graceful => node.stop().await,
            };
        }
        self.dns_server.stop().await;
        self.served_zone.send_replace(ServedZone::default());
    }

    async fn on_unexpected_stop(&mut self, reason: StopReason) {
        let member = self
            .node
            .as_ref()
            .map(|node| node.handle().status().machine.node);
        // A node that starts soon after it left may resume the ended membership, if the member that
        // it asks has not heard of the end yet. Then it stops when it hears of that itself, and
        // joins at the next start.
        if reason == StopReason::Halted(HaltReason::Left) && member.is_some() && member == self.left
        {
            self.stop_node(StopMode::Graceful, NodeState::Starting)
                .await;
            if let Err(error) = self.start().await {
                self.shared.report_start_error(&error);
            }
            return;
        }
        self.may_retry = matches!(reason, StopReason::Halted(HaltReason::Storage(_)));
        let reason = reason.to_string();
        self.shared
            .output
            .error(&format!("{} stopped: {reason}", self.definition.name));
        self.stop_node(StopMode::Graceful, NodeState::Failed(reason))
            .await;
    }

    /// The role `host`, which follows the host file.
    fn host_role(&self) -> InstalledRole {
        let state = self.state.clone();
        let changed = self.shared.changed.clone();
        let on_published = move |seq| {
            state.send_modify(|state| state.published = Some((seq, Instant::now())));
            changed.send_replace(());
        };
        role_for_supplied_host(
            self.desired.subscribe(),
            self.shared.rules.clone(),
            on_published,
        )
    }

    fn update_state(&self, update: impl FnOnce(&mut SupervisorState)) {
        self.state.send_modify(update);
        self.shared.changed.send_replace(());
    }
}

#[derive(Clone, Copy)]
enum StopMode {
    /// As in a crash.
    Abrupt,
    /// Connections are closed, and pending writes are completed.
    Graceful,
}

fn syslog_settings(tool: &CliFolder) -> SyslogTable {
    let source = SyslogSource {
        domain: "lite".to_owned(),
        address: SourceAddress::Unix(tool.syslog_socket()),
    };
    SyslogTable {
        listen: vec![source],
        ..SyslogTable::default()
    }
}

/// Shows the errors of the host files as problems of a node, until it stops. So the HTTP API and
/// the metrics have them too.
async fn raise_file_errors(handle: &NodeHandle, errors: &mut watch::Receiver<FileErrors>) {
    loop {
        let problems = errors
            .borrow_and_update()
            .values()
            .flatten()
            .map(|error| format!("{INVALID_HOST_FILE}{error}"))
            .collect();
        handle.replace_problems(ProblemKind::Role, "host files", problems);
        tokio::select! {
            Ok(()) = errors.changed() => {}
            _ = handle.stopped() => return,
        }
    }
}

/// Passes the events and view changes of a node on, until it stops.
async fn forward_events(handle: &NodeHandle, shared: &SharedResources) {
    let mut events = handle.events();
    let mut views = handle.clone();
    let collect_events = async {
        while let Some(item) = events.next().await {
            // If this node skips events, other nodes report them.
            if let FeedItem::New(applied) = item {
                shared.recent_events.add(applied);
            }
        }
    };
    let report_changes = async {
        while views.changed().await.is_some() {
            shared.changed.send_replace(());
        }
    };
    tokio::join!(collect_events, report_changes);
}
