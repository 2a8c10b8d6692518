//! Connects the parts of a node by channels and spawns their tasks.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use hivemind_base::supervisor::TaskTracker;
use hivemind_core::ids::{NodeName, SectionKind};
use hivemind_core::machine::MachineInput;
use hivemind_core::problem::ProblemKind;
use hivemind_core::role::{
    AnyApply, InstalledRole, MetricsReader, PublishSectionsError, Publisher, RoleContext,
};
use hivemind_core::{Source, SourceState};
use hivemind_sections::catalog::ChangeRequest;
use hivemind_sections::{RemoteServices, ServiceRegistry};
use hivemind_transport::{Inbox, Transport};
use tokio::runtime::Handle;
use tokio::sync::{broadcast, mpsc, oneshot, watch};
use tokio::time::sleep;

use super::address_monitor::AddressMonitor;
use super::error::NodeStartError;
use super::reboot::report_reboot;
use super::seed_resolver::SeedResolver;
use super::service_registration::unique_addresses;
use super::transfer_monitor::report_stalls;
use super::{Node, NodeHandle};
use crate::backup::region_source::serve_voters;
use crate::backup::uploads::BackupUploads;
use crate::boot_id::current_boot;
use crate::commands::Commands;
use crate::driver::{AppliedEvents, Driver, DriverInputs, DriverOutputs, Request};
use crate::enroll::ca_key_store::CaKeyStore;
use crate::enroll::{CaKeySync, CertificateRenewal};
use crate::event_queue::Queues;
use crate::feed::FeedSender;
use crate::handle::recent_commit::RecentCommit;
use crate::handle::shared_waits::SharedWaits;
use crate::host_description::AgentInputs;
use crate::port_probes::PortProber;
use crate::problem_board::{ProblemBoard, ProblemSubscriber};
use crate::reconciler::{
    ApplyStatus, LateHandle, LateStart, ReconcilerChannels, describe, spawn_reconciler, stop_role,
};
#[cfg(not(feature = "commands"))]
use crate::refused_runs::spawn_agent;
use crate::registry;
use crate::rpc::tunnel::Tunnels;
use crate::rpc_server::{self, RpcServer};
#[cfg(feature = "commands")]
use crate::runs::{local_files::RunFiles, spawn_agent};
use crate::seeds::Seed;
use crate::table_copies::TableCopies;

/// A refused copy of the data directory stays a problem for this time. The copy has stopped, but
/// may be started again.
const COPY_LIFETIME: Duration = Duration::from_secs(180);
/// Requests that may wait for the driver.
const REQUEST_QUEUE: usize = 256;
/// Messages about backups that may wait for their tasks. A voter asks again if a message does not
/// fit.
const BACKUP_QUEUE: usize = 32;

/// The outer half of a role, and what it needs to start if that has failed.
type OuterHalf = (Box<dyn AnyApply>, Option<LateStart>);

/// The outer halves of a node's roles, which are started before the node, and the queue for their
/// requests to it.
pub(super) struct StartedRoles {
    /// `None` for a role without an outer half.
    applies: Vec<Option<OuterHalf>>,
    metrics: Vec<MetricsReader>,
    handles: Vec<LateHandle>,
    requests_in: mpsc::Sender<Request>,
    requests: mpsc::Receiver<Request>,
    problems: ProblemBoard,
    new_problems: ProblemSubscriber,
    names: Vec<SectionKind>,
    /// The labels that the roles give the host.
    labels: Vec<String>,
}

impl StartedRoles {
    /// Starts the roles one after the other. If one fails, and `retries` is set, the node runs
    /// without it, and the role tries again until it starts. Otherwise, this stops the roles before
    /// it, and returns the error.
    pub(super) async fn start(
        roles: &mut [InstalledRole],
        name: &NodeName,
        data_dir: Option<&PathBuf>,
        addresses: &[SocketAddr],
        retries: bool,
    ) -> Result<Self, NodeStartError> {
        let (requests_in, requests) = mpsc::channel(REQUEST_QUEUE);
        let problems = ProblemBoard::default();
        let new_problems = problems.subscribe();
        let publisher = publisher(requests_in.clone());
        let names = roles.iter().map(|role| role.spec().name.clone()).collect();
        let mut started = StartedRoles {
            applies: Vec::new(),
            metrics: Vec::new(),
            handles: Vec::new(),
            requests_in,
            requests,
            problems: problems.clone(),
            new_problems,
            names,
            labels: roles
                .iter()
                .flat_map(InstalledRole::host_labels)
                .cloned()
                .collect(),
        };
        for role in roles {
            let context = RoleContext {
                name: name.clone(),
                data_dir: data_dir.cloned(),
                addresses: unique_addresses(addresses),
                publisher: publisher.clone(),
                problems: problems.reporter(role.spec().name.as_str(), "task"),
            };
            let Some(mut apply) = role.take_apply() else {
                started.metrics.push(MetricsReader::default());
                started.applies.push(None);
                continue;
            };
            let handle = LateHandle::default();
            let late_start = match apply.start(context.clone()).await {
                Ok(()) => None,
                Err(error) if !retries => {
                    started.stop().await;
                    return Err(NodeStartError::Role {
                        role: role.spec().name.clone(),
                        reason: describe(error.as_ref()),
                    });
                }
                Err(error) => {
                    let role = &role.spec().name;
                    let error = describe(error.as_ref());
                    tracing::error!(%role, "a role cannot start; the node runs without it, and tries again: {error}");
                    Some(LateStart {
                        context,
                        metrics: Arc::default(),
                        handle: Arc::clone(&handle),
                    })
                }
            };
            if late_start.is_none()
                && let Some(role) = apply.handle()
            {
                handle.get_or_init(|| role);
            }
            started.handles.push(handle);
            started.metrics.push(match &late_start {
                None => apply.metrics(),
                Some(LateStart { metrics, .. }) => {
                    let metrics = Arc::clone(metrics);
                    MetricsReader::new(move || {
                        metrics.get().map(MetricsReader::read).unwrap_or_default()
                    })
                }
            });
            started.applies.push(Some((apply, late_start)));
        }
        Ok(started)
    }

    /// Stops the roles, because the node does not start.
    pub(super) async fn stop(self) {
        for (apply, _) in self.applies.into_iter().flatten() {
            stop_role(apply).await;
        }
    }
}

/// Publishes through the request queue of a node.
fn publisher(requests: mpsc::Sender<Request>) -> Publisher {
    Publisher::new(move |sections| {
        let requests = requests.clone();
        async move {
            let (response, received) = oneshot::channel();
            requests
                .send(Request::Publish { sections, response })
                .await
                .map_err(|_| PublishSectionsError::Stopped)?;
            let published = received.await.map_err(|_| PublishSectionsError::Stopped)?;
            published.map_err(|error| PublishSectionsError::Refused(error.into()))
        }
    })
}

/// What a node consists of, besides its driver.
pub(super) struct NodeParts {
    pub(super) incoming: Inbox,
    pub(super) transport: Transport,
    pub(super) roles: StartedRoles,
    pub(super) commands: Commands,
    pub(super) folder: Option<PathBuf>,
    pub(super) ca_keys: Option<Arc<CaKeyStore>>,
    pub(super) seeds: Arc<[Seed]>,
    pub(super) is_ephemeral: bool,
}

/// Spawns the driver, on `protocol_runtime` if there is one, the reconcilers, and the tasks that
/// run commands.
pub(super) fn spawn_node(
    driver: Driver,
    parts: NodeParts,
    protocol_runtime: Option<&Handle>,
) -> Node {
    let tasks = TaskTracker::new();
    let NodeParts {
        roles,
        transport,
        folder,
        ..
    } = parts;
    let (desired, applies) =
        start_reconcilers(roles.applies, &roles.names, &roles.problems, &tasks);
    let (shutdown_in, shutdown) = oneshot::channel();
    let (view_in, view) = watch::channel(None);
    let (status_in, driver_status) = watch::channel(driver.status());
    let (stopped_in, stopped) = watch::channel(None);
    let (executor, executor_requests) = mpsc::channel(REQUEST_QUEUE);
    let (commands_in, commands) = watch::channel(parts.commands);
    let outputs = DriverOutputs {
        view: view_in,
        status: status_in,
        stopped: stopped_in,
        events: AppliedEvents::new(),
        reports: FeedSender::new(),
        backup_messages: broadcast::Sender::new(BACKUP_QUEUE),
        desired,
        executor,
    };
    let handle = NodeHandle {
        requests: roles.requests_in,
        view,
        driver_status,
        applies: applies.into(),
        role_metrics: roles.metrics.into(),
        role_handles: roles.handles.into(),
        stopped,
        events: outputs.events.subscriber(),
        reports: outputs.reports.subscriber(),
        transport: transport.clone(),
        clock: driver.clock(),
        is_ephemeral: parts.is_ephemeral,
        disk_budget: driver.disk_budget(),
        measurements: driver.measurements(),
        problems: roles.problems,
        seeds: parts.seeds,
        ca_keys: parts.ca_keys,
        table_copies: TableCopies::new(&tasks),
        queues: Arc::new(Queues::new(&tasks)),
        announcements: Arc::default(),
        shared_waits: SharedWaits::default(),
        commands: commands_in,
        #[cfg(feature = "commands")]
        run_files: RunFiles::default(),
        tunnels: Tunnels::default(),
        backup_messages: outputs.backup_messages.clone(),
        backup_uploads: BackupUploads::new(driver.record_files()),
        boot: current_boot(),
        is_boot_reported: watch::Sender::new(false),
        regions_knowing_boot: watch::Sender::default(),
        recent_commit: RecentCommit::default(),
    };
    tasks.supervise(
        &handle,
        "sends backups of regions",
        handle.clone(),
        |node| Box::pin(serve_voters(node)),
    );
    tasks.supervise(
        &handle,
        "reports a reboot",
        (handle.clone(), folder.clone()),
        |(node, folder)| Box::pin(report_reboot(node.clone(), folder.clone())),
    );
    spawn_agent(
        &handle,
        AgentInputs {
            requests: executor_requests,
            commands,
            folder,
            role_labels: roles.labels,
        },
        &tasks,
    );
    let stored_member = driver.member_with(&transport.public());
    let _entered = protocol_runtime.map(Handle::enter);
    driver.start(
        DriverInputs {
            incoming: parts.incoming,
            requests: roles.requests,
            problems: roles.new_problems,
            shutdown,
        },
        outputs,
        transport.clone(),
        &tasks,
    );
    Node {
        handle,
        transport,
        tasks,
        shutdown: shutdown_in,
        stored_member,
    }
}

type DesiredSender = watch::Sender<Option<hivemind_core::role::AnyDesiredState>>;
type StatusReceiver = watch::Receiver<ApplyStatus>;

/// Both lists have `None` for a role without an outer half.
fn start_reconcilers(
    halves: Vec<Option<OuterHalf>>,
    names: &[SectionKind],
    problems: &ProblemBoard,
    tasks: &TaskTracker,
) -> (Vec<Option<DesiredSender>>, Vec<Option<StatusReceiver>>) {
    let statuses: Vec<_> = names
        .iter()
        .map(|_| watch::Sender::new(ApplyStatus::default()))
        .collect();
    let proxy = names
        .iter()
        .position(|name| name.as_str() == "nginx")
        .map(|position| statuses[position].subscribe());
    let mut started = Vec::new();
    for ((half, name), status) in halves.into_iter().zip(names).zip(statuses) {
        let Some((apply, late_start)) = half else {
            started.push((None, None));
            continue;
        };
        let role = name.as_str();
        let (desired_in, desired) = watch::channel(None);
        started.push((Some(desired_in), Some(status.subscribe())));
        // nginx may ask this DNS server until its own role has stopped.
        let dependent = if role == "dns_processor" {
            proxy.clone()
        } else {
            None
        };
        let channels = ReconcilerChannels {
            desired,
            status,
            dependent,
        };
        let supervisor = problems.supervisor(&format!("applies the role {role}"));
        spawn_reconciler(
            apply,
            late_start,
            channels,
            problems.reporter(role, "apply"),
            supervisor,
            tasks,
        );
    }
    started.into_iter().unzip()
}

/// Spawns the task that resolves the DNS names among the seeds, if there are any.
pub(super) fn spawn_seed_resolver(node: &Node, name: NodeName, seeds: Vec<Seed>) {
    if seeds.iter().any(|seed| seed.address().is_none()) {
        let resolver = SeedResolver::new(name, seeds, node.handle.clone());
        node.supervise("resolves the names of seeds", resolver, |resolver| {
            Box::pin(resolver.run())
        });
    }
}

/// Spawns the task that tries the ports of silent hosts.
pub(super) async fn spawn_port_prober(node: &Node) {
    let prober = PortProber::start(node.handle.clone()).await;
    node.supervise("tries the ports of silent hosts", prober, |prober| {
        Box::pin(prober.run())
    });
}

/// Spawns a task that shows stalled transfers as a problem.
pub(super) fn spawn_transfer_monitor(node: &Node) {
    let state = (node.handle.clone(), node.transport.stalled_transfers());
    node.supervise("reports stalled transfers", state, |(handle, stalls)| {
        Box::pin(report_stalls(handle, stalls))
    });
}

/// Spawns a task that shows copies of this node's data directory as a problem.
pub(super) fn spawn_copy_monitor(node: &Node, addresses: &[SocketAddr]) {
    let own = addresses
        .first()
        .map(|address| format!(" at {}", address.ip()))
        .unwrap_or_default();
    let state = (node.handle.clone(), node.transport.refused_copy(), own);
    node.supervise("reports copies of the data directory", state, |(handle, copies, own)| Box::pin(async move {
        let mut is_shown = false;
        loop {
            tokio::select! {
                changed = copies.changed() => {
                    let Some(copy) = changed.ok().and_then(|()| *copies.borrow_and_update()) else { return };
                    let problem = format!(
                        "two machines have the data directory of this host: this one{own}, which \
                         goes on, and {}, which was refused. On the one that should be another \
                         host, move the content of the directory and node.toml aside, and join \
                         under another name",
                        copy.ip()
                    );
                    handle.set_problem(ProblemKind::CopiedIdentity, Some(problem));
                    is_shown = true;
                }
                () = sleep(COPY_LIFETIME), if is_shown => {
                    handle.set_problem(ProblemKind::CopiedIdentity, None);
                    is_shown = false;
                }
                _ = handle.stopped() => return,
            }
        }
    }));
}

/// Spawns the tasks for the registry. If the roles of this node read services, they get the
/// registered ones too.
pub(super) fn spawn_registry_tasks(
    node: &Node,
    reads_services: bool,
    remote_services: RemoteServices,
) {
    if reads_services {
        let discovery = registry::ServiceDiscovery::new(node.handle.clone(), remote_services);
        node.supervise("finds registered services", discovery, |discovery| {
            Box::pin(discovery.run())
        });
    }
    let job = "deletes the registered hosts of former members";
    node.supervise(job, node.handle.clone(), |node| {
        Box::pin(registry::delete_bound_hosts(node.clone()))
    });
}

/// Spawns the task that tells the machine when this host has published its services.
pub(super) fn spawn_own_services_report(node: &Node) {
    node.supervise(
        "waits for the services of this host",
        node.handle.clone(),
        |node| {
            Box::pin(async move {
                if let Some(host) = node.role_handle::<ServiceRegistry>() {
                    // The role responds only after it has published. If it fails, it reports that
                    // itself.
                    drop(host.change(ChangeRequest::default()).await);
                }
                node.send_input(MachineInput::SourceChanged {
                    source: Source::OwnServices,
                    state: SourceState::Current,
                })
                .await;
                node.stopped().await;
            })
        },
    );
}

/// Spawns the tasks that serve enrollments, sync the CA keys between voters, and renew the node's
/// certificate.
pub(super) fn spawn_certificate_tasks(node: &Node, renewal: CertificateRenewal) {
    let server = RpcServer {
        handle: node.handle.clone(),
        ca_keys: renewal.ca_keys.clone(),
        keys: renewal.identity.keys().clone(),
    };
    let state = (
        Arc::new(server),
        node.transport
            .accept_enrollments(rpc_server::MAX_CONCURRENT_CONNECTIONS),
        node.tasks.clone(),
    );
    node.tasks.supervise(
        &node.handle,
        "issues certificates",
        state,
        |(server, connections, tasks)| Box::pin(server.serve(connections, tasks)),
    );
    if !renewal.ca_keys.is_external() {
        let sync = CaKeySync {
            name: renewal.name.clone(),
            ca_keys: renewal.ca_keys.clone(),
            handle: node.handle.clone(),
        };
        node.supervise("synchronizes the CA key", sync, |sync| Box::pin(sync.run()));
    }
    let monitor = AddressMonitor {
        handle: node.handle.clone(),
    };
    node.supervise("checks the addresses of members", monitor, |monitor| {
        Box::pin(monitor.run())
    });
    node.supervise("renews the certificate", renewal, |renewal| {
        Box::pin(renewal.run())
    });
}
