//! Carries out the requests of reboots, which concern the whole host. All errors are for people.
//!
//! A reboot uses the same drain as `hivemind drain`, so `hivemind resume` ends it from any machine.
//! Its reason tells it from the drain of an operator, which a reboot never changes.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use hivemind_client::Consistency;
use hivemind_client::internal::{Requests as _, requests};
use hivemind_core::groups::{CopyState, GroupHealth};
use hivemind_core::ids::NodeId;
use hivemind_core::problem::ProblemKind;
use hivemind_core::view::View;
use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_core::wire::region::RegionName;
use hivemind_core::wire::run::RunId;
use hivemind_sections::catalog::{Change, HostServices, ServiceEntry, Target};
use hivemind_sections::internal::ProxyHandle;
use hivemind_sections::{Section as _, ServiceRegistry, ServiceSelector};
use hivemind_types::internal::{reboot_drain_reason, reboot_of_drain};
use tokio::net::TcpStream;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, timeout};

use super::connections::count_connections;
use super::own_service::{change_services, instance_state, read_services};
use super::readers::{HostQuery, Readers};
use crate::NodeHandle;
use crate::rollout_messages::{
    Action, CheckResult, InstanceState, PROXY_INSTANCE, RolloutReply, RolloutRequest, ServiceState,
};

/// How long a drain waits for a quorum. The executor waits twice as long.
const QUORUM_TIMEOUT: Duration = Duration::from_mins(1);
const RETRY_DELAY: Duration = Duration::from_millis(500);
/// A voter or a proxy that has not responded within this time does not count.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// While a reboot has drained this host, it asks this often whether its turn has ended.
const WATCH_INTERVAL: Duration = Duration::from_secs(5);

/// Returns when the requests end, or the node stops.
pub(in crate::runs) async fn answer_reboots(
    node: &NodeHandle,
    mut requests: mpsc::Receiver<RolloutRequest>,
    replies: mpsc::Sender<RolloutReply>,
) {
    let readers = Readers::new(node.clone());
    let answer_all = async {
        while let Some(mut request) = requests.recv().await {
            // One turn runs at a time, and it waits only for its last request.
            while let Ok(later) = requests.try_recv() {
                request = later;
            }
            let state = Box::pin(answer(node, &readers, &request)).await;
            // The executor repeats its request if the queue is full.
            let _ = replies.try_send(request.reply(state));
        }
    };
    tokio::select! {
        () = answer_all => {}
        () = report_left_drain(node) => {}
    }
}

async fn answer(
    node: &NodeHandle,
    readers: &Readers,
    request: &RolloutRequest,
) -> Result<ServiceState, String> {
    match request.action {
        Action::Read | Action::Survey | Action::CheckServices => {}
        Action::Drain => {
            refuse_if_ephemeral(node).await?;
            set_drain(node, Some(request.run)).await?;
        }
        Action::Abandon => set_drain(node, Some(request.run)).await?,
        Action::Resume => set_drain(node, None).await?,
        Action::Recheck => recheck(node).await?,
        Action::CheckVotes => check_votes(node).await?,
        Action::CheckCaughtUp => check_caught_up(node).await?,
    }
    let own = own_member(node).await?;
    let services = all_services(node).await?;
    let mut state = state_of(node, &own, &services).await;
    if request.action == Action::Survey {
        let ((), connections) = tokio::join!(
            readers.ask_about_host(host_query(&own, &services), &mut state),
            count_connections(&services.entries)
        );
        state.connections = connections;
    } else if request.action == Action::CheckServices {
        check_services(readers, host_query(&own, &services)).await?;
    }
    Ok(state)
}

/// Waits for the node to join, if it has just started.
async fn own_member(node: &NodeHandle) -> Result<Arc<MemberInfo>, String> {
    let find = |view: &View| view.cluster_state.host(view.node).cloned();
    let view = node.wait_for_view(|view| find(view).is_some()).await;
    view.and_then(|view| find(&view))
        .ok_or_else(|| "the daemon has stopped".to_owned())
}

/// A node without the role `host` has none.
async fn all_services(node: &NodeHandle) -> Result<HostServices, String> {
    match node.role_handle::<ServiceRegistry>() {
        Some(_) => read_services(node).await,
        None => Ok(HostServices::default()),
    }
}

async fn state_of(node: &NodeHandle, own: &MemberInfo, services: &HostServices) -> ServiceState {
    let mut state = ServiceState {
        has_rollout_drain: reboot_of_drain(own).is_some(),
        ..ServiceState::default()
    };
    for entry in &services.entries {
        let mut instance = instance_state(services, entry, own.is_drained);
        instance.id = format!("{}:{}", entry.label(), entry.port);
        state.instances.push(instance);
    }
    if is_proxy_listening(node).await {
        state.instances.push(InstanceState {
            id: PROXY_INSTANCE.to_owned(),
            is_drained: own.is_drained,
            check: CheckResult::Unchecked,
            output: String::new(),
        });
    }
    state
}

/// Linux takes an unspecified address for loopback.
async fn is_proxy_listening(node: &NodeHandle) -> bool {
    let proxy = node.role_handle::<Box<dyn ProxyHandle>>();
    let Some(address) = proxy.and_then(|proxy| proxy.listen().first().copied()) else {
        return false;
    };
    matches!(
        timeout(RESPONSE_TIMEOUT, TcpStream::connect(address)).await,
        Ok(Ok(_))
    )
}

fn host_query(own: &MemberInfo, services: &HostServices) -> HostQuery {
    let is_drained_by_operator = own.is_drained && reboot_of_drain(own).is_none();
    let works = |entry: &&ServiceEntry| {
        let instance = instance_state(services, entry, is_drained_by_operator);
        !instance.is_drained && instance.check != CheckResult::Failing
    };
    let working = services.entries.iter().filter(works);
    HostQuery {
        host: own.name.to_string(),
        is_drained: own.is_drained,
        working: working.map(|entry| (entry.label(), entry.port)).collect(),
        finds_last_instances: false,
    }
}

async fn recheck(node: &NodeHandle) -> Result<(), String> {
    let services = all_services(node).await?;
    let names: BTreeSet<String> = services.entries.iter().map(ServiceEntry::label).collect();
    for name in names {
        let target = Target::Named(ServiceSelector { name, port: None });
        change_services(node, Change::Recheck(target)).await?;
    }
    Ok(())
}

async fn refuse_if_ephemeral(node: &NodeHandle) -> Result<(), String> {
    let section = node
        .query(|machine| machine.own_section(&HostServices::kind()))
        .await
        .map_err(|error| error.to_string())?;
    if section.is_some_and(|body| HostServices::decode(&body).is_ok_and(|own| own.is_ephemeral)) {
        return Err(
            "this host is ephemeral, so it would leave the cluster; replace it instead".to_owned(),
        );
    }
    Ok(())
}

/// Drains the host for a run, or ends the drain of any reboot.
async fn set_drain(node: &NodeHandle, run: Option<RunId>) -> Result<(), String> {
    let deadline = Instant::now() + QUORUM_TIMEOUT;
    loop {
        match try_set_drain(node, run).await {
            Err(_) if Instant::now() < deadline => sleep(RETRY_DELAY).await,
            result => {
                return result
                    .map_err(|cause| format!("cannot change the drain of the host: {cause}"));
            }
        }
    }
}

async fn try_set_drain(node: &NodeHandle, run: Option<RunId>) -> Result<(), String> {
    // An older view may lack the drain of an operator.
    node.read().await.map_err(|error| error.to_string())?;
    let own = own_member(node).await?;
    let current = reboot_of_drain(&own);
    if current == run || (own.is_drained && current.is_none()) {
        return Ok(());
    }
    let operation = ControlOperation::SetDrained {
        key: own.key,
        is_drained: run.is_some(),
        reason: run.map(reboot_drain_reason),
    };
    match node.propose_operation(operation).await {
        Outcome::Committed { .. } => node
            .read()
            .await
            .map(drop)
            .map_err(|error| error.to_string()),
        Outcome::Refused(refusal) => Err(refusal.to_string()),
        Outcome::OutcomeUnknown => Err("the voters do not respond".to_owned()),
    }
}

async fn check_services(readers: &Readers, mut query: HostQuery) -> Result<(), String> {
    let has_instances = !query.working.is_empty();
    query.finds_last_instances = true;
    let mut state = ServiceState::default();
    readers.ask_about_host(query, &mut state).await;
    if has_instances && state.readers.is_empty() {
        return Err(
            "no DNS server, proxy or observer can tell whether other instances are healthy; \
                    start a node with the role observer, or pass --allow-outage"
                .to_owned(),
        );
    }
    match state
        .readers
        .iter()
        .find_map(|reader| reader.last_instance_of.as_ref())
    {
        Some(name) => Err(format!(
            "this host has the last healthy instance of {name}; start or promote another one, \
             or pass --allow-outage"
        )),
        None => Ok(()),
    }
}

async fn check_votes(node: &NodeHandle) -> Result<(), String> {
    let own = own_member(node).await?;
    let groups = own_groups(node, own.node).await?;
    if groups
        .iter()
        .any(|group| group.stop_obstacle(own.node).is_some())
    {
        return Err(format!(
            "a quorum needs the vote of this host; `hivemind voters --can-stop {}` says why. \
             To accept a pause of writes, pass --allow-outage",
            own.name
        ));
    }
    Ok(())
}

async fn check_caught_up(node: &NodeHandle) -> Result<(), String> {
    let own = own_member(node).await?;
    let groups = own_groups(node, own.node).await?;
    if groups
        .iter()
        .any(|group| group.copy(own.node) != Some(CopyState::Current))
    {
        return Err(
            "this voter has not caught up after the boot; see `hivemind voters`".to_owned(),
        );
    }
    Ok(())
}

/// The Raft groups in which this host votes, according to what their voters say now.
async fn own_groups(node: &NodeHandle, own: NodeId) -> Result<Vec<GroupHealth>, String> {
    let explain = |error| format!("cannot ask the voters: {error}");
    // An older view may lack a change of the voters.
    node.read().await.map_err(explain)?;
    let id = node.start_survey().await.map_err(explain)?;
    let deadline = Instant::now() + RESPONSE_TIMEOUT;
    loop {
        sleep(POLL_INTERVAL).await;
        let survey = node.poll_survey(id).await.map_err(explain)?;
        let survey = survey.ok_or("too many clients ask about the voters")?;
        if survey.is_complete || Instant::now() >= deadline {
            let groups = survey.groups.into_values();
            return Ok(groups
                .filter(|group| group.hosts().contains(&own))
                .collect());
        }
    }
}

/// Reports a problem while the drain of a reboot outlasts its turn. Returns when the node stops.
async fn report_left_drain(node: &NodeHandle) {
    let drain_of = |view: &View| reboot_of_drain(view.cluster_state.host(view.node)?);
    while let Some(view) = node.wait_for_view(|view| drain_of(view).is_some()).await {
        let id = drain_of(&view).expect("the host is drained");
        let host = node.status().machine.name;
        let report = async {
            let region = node.region(RegionName::GLOBAL);
            loop {
                sleep(WATCH_INTERVAL).await;
                let query = requests::IsRunOpen {
                    id,
                    hosts: vec![host.clone()],
                };
                if matches!(region.read(query, Consistency::Latest).await, Ok(false)) {
                    break;
                }
            }
            let problem = format!(
                "a reboot has left {host} drained; see `hivemind runs show {id}`. Repair the \
                 host, and run `hivemind resume {host}`"
            );
            node.set_problems_of("reboot", ProblemKind::Role, Some(problem));
            std::future::pending().await
        };
        tokio::select! {
            () = Box::pin(report) => {}
            _ = node.wait_for_view(|view| drain_of(view) != Some(id)) => {}
        }
        node.set_problems_of("reboot", ProblemKind::Role, None);
    }
}
