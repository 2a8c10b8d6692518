//! Carries out the requests of reboots, which concern the whole host. All errors are for people.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use hivemind_core::groups::{CopyState, GroupHealth};
use hivemind_core::ids::NodeId;
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_sections::catalog::{
    Change, ChangeRequest, HostServices, ServiceEntry, ServiceKey, Target,
};
use hivemind_sections::{ProxyHandle, Section as _, ServiceRegistry, ServiceSelector};
use hivemind_types::{Standing, Substitutes};
use tokio::net::TcpStream;
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout};

use super::connections::count_connections;
use super::host_drain::{HostDrain, own_member};
use super::instances::{change_services, read_services};
use super::other_turns::progress;
use super::own_service::change_pause;
use super::readers::{HostQuery, Readers};
use crate::NodeHandle;
use crate::host_description::instance_states::instance_state;
use crate::rollout_messages::{
    Action, CheckResult, Details, InstanceState, PROXY_INSTANCE, RolloutReply, RolloutRequest,
    ServiceState,
};

/// A voter or a proxy that has not responded within this time does not count.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);

/// Returns when the requests end, or the node stops.
pub(in crate::runs) async fn answer_reboots(
    node: &NodeHandle,
    directory: Option<&Path>,
    mut requests: mpsc::Receiver<RolloutRequest>,
    replies: mpsc::Sender<RolloutReply>,
) {
    let readers = Readers::new(node.clone());
    let drain = HostDrain::load(node, directory);
    let answer_all = async {
        while let Some(mut request) = requests.recv().await {
            // One turn runs at a time, and it waits only for its last request.
            while let Ok(later) = requests.try_recv() {
                request = later;
            }
            let state = Box::pin(answer(node, &readers, &drain, &request)).await;
            // The executor retries its request if the queue is full.
            let _ = replies.try_send(request.reply(state));
        }
    };
    tokio::select! {
        () = answer_all => {}
        () = drain.report_if_left() => {}
    }
}

async fn answer(
    node: &NodeHandle,
    readers: &Readers,
    drain: &HostDrain<'_>,
    request: &RolloutRequest,
) -> Result<ServiceState, String> {
    let mut details = Details::default();
    match request.action {
        Action::Pause | Action::Continue => return change_pause(node, request).await,
        Action::Read | Action::Verify | Action::Survey | Action::Guard => {}
        Action::Watch
        | Action::DrainFaulty
        | Action::Observe(_)
        | Action::SetRelease(_)
        | Action::DrainIfReplaced
        | Action::Fail(_) => return Err("a reboot has no release".to_owned()),
        Action::Drain => {
            refuse_if_ephemeral(node).await?;
            drain.set(Some(request.run)).await?;
        }
        Action::Abandon => {
            details = find_substitutes(node, readers, drain).await?;
            let is_needed = details.last_instance_of.is_some();
            drain.set((!is_needed).then_some(request.run)).await?;
        }
        Action::Resume | Action::Undrain => drain.set(None).await?,
        Action::Recheck => recheck(node).await?,
        Action::CheckServices => {
            details = find_substitutes(node, readers, drain).await?;
            if details.substitutes != Substitutes::Healthy {
                return Err(details.refusal("start or promote another one"));
            }
        }
        Action::CheckVotes => check_votes(node).await?,
        Action::CheckCaughtUp => check_caught_up(node).await?,
    }
    let own = own_member(node).await?;
    let services = all_services(node).await?;
    let mut state = state_of(node, &own, &services).await;
    let is_own_drain = drain.run_of(&own).is_some();
    state.has_rollout_drain = is_own_drain;
    state.details = details;
    if matches!(request.action, Action::Survey | Action::Guard) {
        let ((), connections) = tokio::join!(
            readers.ask_about_host(host_query(&own, &services, is_own_drain), &mut state),
            count_connections(&services.entries)
        );
        state.connections = connections;
    }
    if request.action == Action::Guard {
        refuse_if_ephemeral(node).await?;
        state.details = find_substitutes(node, readers, drain).await?;
        state.details.progress = progress(node, request.run).await;
    } else if request.action == Action::Survey {
        // It follows the resume.
        let failing = state
            .instances
            .iter()
            .find(|one| one.check == CheckResult::Failing);
        state.details.fault = failing.map(|InstanceState { id, output, .. }| {
            format!("{id} failed when it got clients: {output}")
        });
    }
    Ok(state)
}

/// A node without the role `host` has none.
async fn all_services(node: &NodeHandle) -> Result<HostServices, String> {
    match node.role_handle::<ServiceRegistry>() {
        Some(_) => Ok(read_services(node, ChangeRequest::default())
            .await?
            .services),
        None => Ok(HostServices::default()),
    }
}

async fn state_of(node: &NodeHandle, own: &MemberInfo, services: &HostServices) -> ServiceState {
    let mut state = ServiceState::default();
    for entry in &services.entries {
        let mut instance = instance_state(services, entry, own.is_drained);
        instance.id = ServiceKey::Port(entry.label(), entry.port).to_string();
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

fn host_query(own: &MemberInfo, services: &HostServices, is_own_drain: bool) -> HostQuery {
    let is_drained_by_operator = own.is_drained && !is_own_drain;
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

/// What clients get without this host.
async fn find_substitutes(
    node: &NodeHandle,
    readers: &Readers,
    drain: &HostDrain<'_>,
) -> Result<Details, String> {
    let own = own_member(node).await?;
    let services = all_services(node).await?;
    let mut query = host_query(&own, &services, drain.run_of(&own).is_some());
    let has_instances = !query.working.is_empty();
    query.finds_last_instances = true;
    let mut state = ServiceState::default();
    readers.ask_about_host(query, &mut state).await;
    let readers = state.readers;
    let last_instance_of = readers
        .iter()
        .find_map(|reader| reader.last_instance_of.clone());
    let substitutes = match &last_instance_of {
        None if has_instances && readers.is_empty() => Substitutes::Uncertain,
        None => Substitutes::Healthy,
        // The drain still helps the clients of the other services.
        Some(_) if readers.iter().any(|reader| reader.serves_other) => Substitutes::Uncertain,
        Some(_) => Substitutes::None,
    };
    Ok(Details {
        // Only the readers know the instances in the registry.
        standing: Standing::Serving,
        substitutes,
        last_instance_of,
        ..Details::default()
    })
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
    let survey = node.survey(Instant::now() + RESPONSE_TIMEOUT).await;
    let groups = survey
        .map_err(|error| error.to_string())?
        .groups
        .into_values();
    Ok(groups
        .filter(|group| group.hosts().contains(&own))
        .collect())
}
