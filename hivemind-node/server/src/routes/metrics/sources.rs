//! Collects the metrics for a scrape. A voter also asks other members.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use hivemind_api::model::MemberState;
use hivemind_core::ProblemList;
use hivemind_core::ids::{NodeId, PublicKey};
use hivemind_core::machine::Machine;
use hivemind_core::view::View;
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_core::wire::region::RegionName;
use hivemind_runtime::NodeHandle;
use hivemind_sections::{Section as _, ServiceSection};
use hivemind_services::catalog::has_all_configs;
use imbl::OrdMap;
use tokio::time::timeout;

use crate::conversions::state;
use crate::operation::Responder;
use crate::peers::call::get_from;
use crate::peers::selection::responders;
use crate::routes::fault_tolerance::Survey;
use crate::state::AppState;
use crate::state::member_metrics::{Limited, MemberMetrics, PATH, RegionMetrics, ServiceMetrics};
use crate::state::scrape_cache::{CachedFetch, GroupMetrics};

/// A busy state machine must not delay the other metrics for longer.
const MACHINE_TIMEOUT: Duration = Duration::from_secs(1);
/// A voter that does not know the services asks this many members, so that one of them may fail.
const SERVICE_SOURCES: usize = 2;
/// The metrics of a member with all regions need less.
const MAX_BYTES: usize = 8 << 20;

/// `None` if the machine is busy, or has stopped.
pub(super) async fn read_machine<T: Send + 'static>(
    node: &NodeHandle,
    read: impl FnOnce(&Machine) -> T + Send + 'static,
) -> Option<T> {
    timeout(MACHINE_TIMEOUT, node.query(read)).await.ok()?.ok()
}

/// The metrics of this node, without services.
pub(super) async fn node_metrics(app: &AppState) -> MemberMetrics {
    let copies = timeout(MACHINE_TIMEOUT, app.handle.region_copies())
        .await
        .unwrap_or_default();
    MemberMetrics {
        disk: app.handle.measurements().disk(),
        last_backup: app.last_backup.get(app.handle.wall_time()),
        regions: copies
            .iter()
            .map(|copy| (copy.name.clone(), RegionMetrics::of(copy)))
            .collect(),
        services: None,
    }
}

/// All that this node knows for the metrics of the cluster.
pub(super) async fn own_metrics(app: &AppState, view: &View) -> MemberMetrics {
    let mut metrics = node_metrics(app).await;
    if knows_services(view) {
        metrics.services = app.catalog.current().as_ref().map(ServiceMetrics::all);
    }
    metrics
}

fn reads_services(member: &MemberInfo) -> bool {
    member
        .roles
        .iter()
        .any(|role| role.subscribes.contains(&ServiceSection::kind()))
}

fn knows_services(view: &View) -> bool {
    has_all_configs(view) && view.member(view.node).is_some_and(reads_services)
}

pub(super) fn seems_to_run(view: &View, node: NodeId) -> bool {
    view.member(node).is_some()
        && matches!(
            state(view, node),
            MemberState::Reachable | MemberState::Unknown
        )
}

/// The voters of each region and state machine that has started, by its name. The regions on ships
/// have their metrics aboard.
pub(super) fn region_voters(view: &View) -> BTreeMap<&str, Vec<NodeId>> {
    let created = view.cluster_state.regions().values().filter(|region| {
        region.has_started && view.cluster_state.reaches_region(view.node, region)
    });
    let created = created.map(|region| {
        (
            region.name.as_str(),
            region.voters.iter().copied().collect(),
        )
    });
    created
        .chain([(RegionName::GLOBAL, view.cluster_state.voters().collect())])
        .collect()
}

/// What a voter has found out. `None` stands for no response.
pub(super) struct ClusterMetrics {
    pub(super) view: Arc<View>,
    pub(super) ephemeral_hosts: Option<OrdMap<PublicKey, Duration>>,
    pub(super) groups: Option<Arc<GroupMetrics>>,
    pub(super) problems: Option<Arc<ProblemList>>,
    /// This node, and then the members that have responded.
    pub(super) members: Vec<(NodeId, Arc<MemberMetrics>)>,
}

impl ClusterMetrics {
    /// All requests run at the same time, so this waits for at most a second.
    pub(super) async fn collect(app: &Arc<AppState>, view: Arc<View>) -> Self {
        start(app, &app.scrape_cache.groups, |app| async move {
            let survey = Survey::of_node(&app)
                .await
                .inspect_err(|error| tracing::debug!(error = %error.detail, "cannot survey voters"))
                .ok()?;
            Some(GroupMetrics {
                groups: survey.groups(),
                state_machines: survey.state_machines(),
            })
        });
        start(app, &app.scrape_cache.problems, |app| async move {
            app.handle.problem_list().await
        });
        let asked = choose_members(app, &view);
        for (&node, cached) in &asked {
            start(app, cached, move |app| fetch(app, node));
        }
        let ephemeral = read_machine(&app.handle, |machine| machine.queries().ephemeral_hosts());
        let (own, ephemeral_hosts) = tokio::join!(own_metrics(app, &view), ephemeral);
        let mut members = vec![(view.node, Arc::new(own))];
        for (node, cached) in asked {
            members.extend(cached.answer().await.map(|metrics| (node, metrics)));
        }
        let groups = app.scrape_cache.groups.answer().await;
        let problems = app.scrape_cache.problems.answer().await;
        ClusterMetrics {
            view,
            ephemeral_hosts: ephemeral_hosts.flatten(),
            groups,
            problems,
            members,
        }
    }

    pub(super) fn services(&self) -> Option<&Limited<ServiceMetrics>> {
        let readers = self
            .members
            .iter()
            .filter(|(node, _)| self.view.member(*node).is_some_and(reads_services));
        readers
            .filter_map(|(_, metrics)| metrics.services.as_ref())
            .next()
    }

    /// The own replica of each region, or else the newest one among its voters.
    pub(super) fn regions(&self) -> BTreeMap<&str, &RegionMetrics> {
        let (_, own) = &self.members[0];
        let mut regions: BTreeMap<_, _> = own
            .regions
            .iter()
            .map(|(name, copy)| (name.as_str(), copy))
            .collect();
        for (name, voters) in region_voters(&self.view) {
            let answers = self
                .members
                .iter()
                .filter(|(node, _)| voters.contains(node));
            let copies = answers
                .filter_map(|(_, metrics)| metrics.regions.get(name))
                .filter(|copy| copy.is_only_about(name));
            if let Some(newest) = copies.max_by_key(|copy| copy.revision) {
                regions.entry(name).or_insert(newest);
            }
        }
        regions
    }
}

/// The running voters of all regions, and members with the services if this node lacks them.
fn choose_members(
    app: &AppState,
    view: &View,
) -> BTreeMap<NodeId, Arc<CachedFetch<MemberMetrics>>> {
    let mut fetches = app.scrape_cache.members.lock();
    fetches.retain(|node, _| view.cluster_state.is_member(*node));
    let can_answer = |node: &NodeId| {
        *node != view.node && seems_to_run(view, *node) && !view.cluster_state.is_behind_nat(*node)
    };
    let mut chosen: Vec<NodeId> = region_voters(view)
        .into_values()
        .flatten()
        .filter(can_answer)
        .collect();
    if !knows_services(view) {
        let readers = responders(Responder::KnowsConfigs, view)
            .into_iter()
            .filter(|member| reads_services(member));
        let mut readers: Vec<NodeId> = readers
            .map(|member| member.node)
            .filter(can_answer)
            .collect();
        // A member that could not help goes to the end of the queue.
        readers.sort_by_cached_key(|node| {
            fetches
                .get(node)?
                .failed_at(|metrics| metrics.services.is_some())
        });
        chosen.extend(readers.into_iter().take(SERVICE_SOURCES));
    }
    chosen
        .into_iter()
        .map(|node| (node, Arc::clone(fetches.entry(node).or_default())))
        .collect()
}

fn start<T, F>(app: &Arc<AppState>, cached: &CachedFetch<T>, ask: impl FnOnce(Arc<AppState>) -> F)
where
    T: Send + Sync + 'static,
    F: Future<Output = Option<T>> + Send + 'static,
{
    // Boxed, because each layer around it would copy the state of a handshake.
    let Some(attempt) = cached.begin(Box::pin(ask(Arc::clone(app)))) else {
        return;
    };
    let mut shutdown = app.shutdown.clone();
    // Not supervised: it has a timeout, and the next scrape asks again.
    app.tasks.spawn(async move {
        tokio::select! {
            () = attempt => {}
            () = shutdown.stopped() => {}
        }
    });
}

async fn fetch(app: Arc<AppState>, node: NodeId) -> Option<MemberMetrics> {
    let view = app.handle.view()?;
    let member = view.member(node)?;
    let metrics: MemberMetrics = get_from(&app.handle, member, PATH, MAX_BYTES)
        .await
        .inspect_err(|error| tracing::debug!(peer = %member.name, %error, "cannot fetch metrics"))
        .ok()?;
    if view.cluster_state.is_voter(node)
        && let Some(time) = metrics.last_backup
    {
        // If the disk fails, the other voter still has the time.
        if let Err(error) = app.last_backup.advance(time, app.handle.wall_time()).await {
            tracing::debug!(%error, "cannot save the time of the last backup");
        }
    }
    Some(metrics)
}
