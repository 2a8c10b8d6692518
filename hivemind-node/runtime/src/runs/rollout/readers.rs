//! Asks the *readers* of services what they serve: DNS servers, proxies and observers. A non-voter
//! may not know the other instances.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;
use std::time::Duration;

use hivemind_api::model::{
    InstanceRequests, ListedInstance, Listeners, MemberState, ServiceRequests, ServiceStatus,
    Services,
};
use hivemind_base::net::http::{Connection, HttpSender, Request};
use hivemind_client::internal::percent_encoded;
use hivemind_core::ids::NodeId;
use hivemind_core::view::View;
use hivemind_core::wire::feature::V0_2_0;
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_core::wire::run::RunId;
use hivemind_sections::Section as _;
use hivemind_sections::catalog::HostServices;
use hivemind_types::Substitutes;
use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::instances::Selection;
use super::link::REPEAT_AFTER;
use crate::NodeHandle;
use crate::rollout_messages::{InstanceState, ReaderState, Series, ServiceState};

/// The number of readers that are asked. Each host of a fleet may be a DNS server.
const MAX_READERS: usize = 8;
/// The survey must end before the executor retries its request.
const ANSWER_TIMEOUT: Duration = REPEAT_AFTER.saturating_sub(Duration::from_secs(2));
/// A proxy that takes longer would delay each step of a turn.
const COUNT_TIMEOUT: Duration = Duration::from_secs(3);
const LISTENERS_PATH: &str = "/api/v1/listeners";
const IDLE_TIME: Duration = Duration::from_secs(5);
const PAGE_LENGTH: usize = 16;
const MAX_PAGE_BYTES: usize = 8 << 20;

/// Clones share their connections.
#[derive(Clone)]
pub(super) struct Readers {
    node: NodeHandle,
    /// The connections of the last survey. A member limits how often another one may connect.
    idle: Arc<Mutex<BTreeMap<NodeId, Connection>>>,
}

impl Readers {
    pub(super) fn new(node: NodeHandle) -> Self {
        Readers {
            node,
            idle: Arc::default(),
        }
    }

    /// Adds the responses of the readers to `state`, and what they mean for a drain.
    pub(super) async fn ask_all(&self, selection: Selection<'_>, state: &mut ServiceState) {
        self.ask_about_service(selection, state, true).await;
    }

    /// The same, but only the substitutes count. A host may ask that for days.
    pub(super) async fn ask_for_substitutes(
        &self,
        selection: Selection<'_>,
        state: &mut ServiceState,
    ) {
        self.ask_about_service(selection, state, false).await;
    }

    async fn ask_about_service(
        &self,
        selection: Selection<'_>,
        state: &mut ServiceState,
        is_full_survey: bool,
    ) {
        // A worker has no clients that could miss it.
        if state.details.is_worker {
            state.details.substitutes = Substitutes::Healthy;
            return;
        }
        let query = ServiceQuery {
            service: selection.service.to_owned(),
            host: self.node.status().machine.name.to_string(),
            instances: state.instances.clone(),
            others: selection.others.clone(),
            is_full_survey,
        };
        self.collect(Query::Service(query), state).await;
        let needy = || state.readers.iter().filter(|reader| reader.needs_host);
        if needy().next().is_none() {
            if !state.readers.is_empty() {
                state.details.substitutes = Substitutes::Healthy;
            }
            let mut readers = state.readers.iter();
            state.details.last_instance_of =
                readers.find_map(|reader| reader.last_instance_of.clone());
            return;
        }
        state.details.substitutes = if needy().all(|reader| reader.serves_other) {
            Substitutes::Failing
        } else {
            Substitutes::None
        };
        state.details.last_instance_of = Some(selection.service.to_owned());
    }

    /// Adds the responses of the readers about all services of this host, also those in the
    /// registry.
    pub(super) async fn ask_about_host(&self, query: HostQuery, state: &mut ServiceState) {
        self.collect(Query::Host(query), state).await;
    }

    async fn collect(&self, query: Query, state: &mut ServiceState) {
        let Some(view) = self.node.view() else { return };
        let mut readers = choose_readers(&view, |_| true);
        // The link of a ship may be metered.
        let is_aboard = view.cluster_state.is_aboard(view.node);
        if is_aboard && matches!(&query, Query::Service(query) if !query.is_full_survey) {
            readers.retain(|reader| reader.site() == view.site());
        }
        self.idle
            .lock()
            .retain(|node, _| view.member(*node).is_some());
        let query = Arc::new(query);
        let mut answers = JoinSet::new();
        for reader in readers {
            state.silent_readers.push(reader.name.to_string());
            let peer = reader.name.clone();
            let answer = Box::pin(self.clone().ask(reader.clone(), Arc::clone(&query)));
            // Not supervised: a reader without a response counts as silent.
            answers.spawn(async move {
                let result = timeout(ANSWER_TIMEOUT, answer).await;
                match &result {
                    Ok(Ok(_)) => {}
                    Ok(Err(error)) => tracing::debug!(%peer, %error, "cannot read a service list"),
                    Err(_elapsed) => tracing::debug!(%peer, "the request to a reader timed out"),
                }
                result
            });
        }
        while let Some(ended) = answers.join_next().await {
            if let Ok(Ok(Ok(reader))) = ended {
                // A non-voter may not know the DNS servers that have failed.
                state
                    .silent_readers
                    .extend_from_slice(&reader.silent_dns_servers);
                state.readers.push(reader);
            }
        }
        state
            .silent_readers
            .retain(|name| state.readers.iter().all(|reader| reader.name != *name));
        state.silent_readers.sort_unstable();
        state.silent_readers.dedup();
    }

    async fn ask(self, reader: MemberInfo, query: Arc<Query>) -> io::Result<ReaderState> {
        let idle = self.idle.lock().remove(&reader.node);
        if let Some(mut connection) = idle
            && let Ok(state) = query.read(&mut connection, &reader).await
        {
            self.keep(&reader, connection);
            return Ok(state);
        }
        let mut connection = self.connect(&reader).await?;
        let state = query.read(&mut connection, &reader).await?;
        self.keep(&reader, connection);
        Ok(state)
    }

    /// The requests of a service in the last two minutes, at the proxies that respond. `run` is the
    /// rollout that asks.
    pub(super) async fn count_requests(&self, service: &str, run: RunId) -> Vec<Series> {
        let Some(view) = self.node.view() else {
            return Vec::new();
        };
        let counts_requests = |member: &MemberInfo| {
            member.performs("nginx") && member.features.iter().any(|name| name.as_str() == V0_2_0)
        };
        let path = format!(
            "/api/v1/proxy/requests?service={}&seconds=120&step=1&on_host={}",
            percent_encoded(service),
            self.node.status().machine.name
        );
        let mut answers = JoinSet::new();
        for proxy in choose_readers(&view, counts_requests) {
            if view.has_failed(proxy.node) || !view.is_reachable(proxy.node) {
                continue;
            }
            let answer = Box::pin(self.clone().get_requests(proxy.clone(), path.clone()));
            // Not supervised: the requests of a proxy without a response do not count.
            answers.spawn(timeout(COUNT_TIMEOUT, answer));
        }
        let run = Some(run.to_string());
        let series = |instance: InstanceRequests| Series {
            id: Some(instance.id).filter(|id| !id.is_empty()),
            is_changed: instance.release_run == run,
            is_served: instance.served,
            seconds: instance
                .steps
                .iter()
                .map(|step| (step.age_s, step.count()))
                .collect(),
        };
        let responses = answers.join_all().await.into_iter().flatten().flatten();
        responses
            .flat_map(|counts| counts.instances)
            .map(series)
            .collect()
    }

    async fn get_requests(self, proxy: MemberInfo, path: String) -> io::Result<ServiceRequests> {
        let idle = self.idle.lock().remove(&proxy.node);
        if let Some(mut connection) = idle
            && let Ok(counts) = get(&mut connection, &path, None).await
        {
            self.keep(&proxy, connection);
            return Ok(counts);
        }
        let mut connection = self.connect(&proxy).await?;
        let counts = get(&mut connection, &path, None).await?;
        self.keep(&proxy, connection);
        Ok(counts)
    }

    async fn connect(&self, reader: &MemberInfo) -> io::Result<Connection> {
        // A failed attempt logs its own cause.
        let tunnel = self.node.open_single_tunnel(reader).await;
        let tunnel = tunnel.ok_or(io::ErrorKind::NotConnected)?;
        let sender = HttpSender::default();
        let connection = sender.open_over(Box::new(tunnel.stream)).await;
        connection.map_err(io::Error::other)
    }

    fn keep(&self, reader: &MemberInfo, mut connection: Connection) {
        connection.close_if_idle(IDLE_TIME, ());
        self.idle.lock().insert(reader.node, connection);
    }
}

enum Query {
    Service(ServiceQuery),
    Host(HostQuery),
}

impl Query {
    async fn read(
        &self,
        connection: &mut Connection,
        reader: &MemberInfo,
    ) -> io::Result<ReaderState> {
        match self {
            Query::Service(query) => read_state(connection, reader, query).await,
            Query::Host(query) => read_host(connection, reader, query).await,
        }
    }
}

/// This host, during a reboot.
pub(super) struct HostQuery {
    pub(super) host: String,
    pub(super) is_drained: bool,
    /// The service and port of each instance that would get clients without the reboot. The list of
    /// a reader hides the health of a drained host.
    pub(super) working: BTreeSet<(String, u16)>,
    /// Whether to find out what the readers need, instead of what they serve.
    pub(super) finds_last_instances: bool,
}

/// This host, and its instances of the service.
struct ServiceQuery {
    service: String,
    host: String,
    instances: Vec<InstanceState>,
    /// The ids of its instances that the drain spares.
    others: BTreeSet<String>,
    /// Whether to also find out which proxies are outdated.
    is_full_survey: bool,
}

/// Reachable readers come first, and among them those of the own site. Then proxies do, because
/// only each of them knows what its nginx uses.
fn choose_readers(view: &View, is_wanted: fn(&MemberInfo) -> bool) -> Vec<&MemberInfo> {
    let reads_services = |member: &&MemberInfo| {
        member
            .roles
            .iter()
            .any(|role| role.subscribes.contains(&HostServices::kind()))
    };
    let is_in_reach = |member: &&MemberInfo| member.site() == view.site() || !member.is_aboard();
    let mut readers: Vec<&MemberInfo> = view
        .known_members()
        .filter(reads_services)
        .filter(is_in_reach)
        .filter(|member| is_wanted(member))
        .collect();
    readers.sort_by_cached_key(|member| {
        (
            !view.is_reachable(member.node),
            member.site() != view.site(),
            !member.performs("nginx"),
        )
    });
    readers.truncate(MAX_READERS);
    readers
}

/// Fails if the reader does not respond, or lacks the data of some hosts.
async fn read_state(
    connection: &mut Connection,
    reader: &MemberInfo,
    query: &ServiceQuery,
) -> io::Result<ReaderState> {
    let ServiceQuery {
        service,
        host,
        instances,
        others,
        is_full_survey,
    } = query;
    let mut state = ReaderState {
        name: reader.name.to_string(),
        ..ReaderState::default()
    };
    let mut reaches_host = false;
    // The tags of the own instances for which no substitute was found yet.
    let mut tags = BTreeSet::new();
    let mut pages = Pages::below(format!("{service}/{host}/"));
    while pages.has_more() {
        for listed in pages
            .read(connection, reader)
            .await?
            .iter()
            .filter(|listed| is_reachable(listed))
        {
            // The others are in the registry.
            let Some(instance) = instances.iter().find(|own| own.id == listed.id) else {
                continue;
            };
            // Clients that do not get this instance cannot miss it.
            reaches_host |= has_address(listed, reader);
            state.serves_host |= listed.served || listed.only_in_dns;
            state.awaits_host |= !instance.is_drained && !is_healthy(listed);
            if has_address(listed, reader) && (instance.is_drained || is_healthy(listed)) {
                let own_tags = listed.tags.iter();
                tags.extend(own_tags.filter(|tag| !is_version(tag)).cloned());
            }
        }
    }
    state.needs_host = reaches_host;
    let mut pages = Pages::below(format!("{service}/"));
    while (state.needs_host || !tags.is_empty()) && pages.has_more() {
        for listed in pages.read(connection, reader).await? {
            if listed.host != *host || others.contains(&listed.id) {
                if is_substitute(&listed, reader) {
                    state.needs_host = false;
                    remove_tags_of(&listed, &mut tags);
                }
                state.serves_other |= listed.served;
            }
        }
    }
    state.last_instance_of = tags
        .first()
        .map(|tag| format!("{service} with the tag {tag}"));
    if reaches_host && *is_full_survey {
        let listeners: Listeners = get(connection, LISTENERS_PATH, None).await?;
        state.silent_dns_servers = listeners.silent_dns_servers;
        state.outdated_proxy = listeners
            .outdated_proxies
            .into_iter()
            .find(|proxy| proxy.affects(service))
            .map(|proxy| proxy.host);
    }
    Ok(state)
}

async fn read_host(
    connection: &mut Connection,
    reader: &MemberInfo,
    query: &HostQuery,
) -> io::Result<ReaderState> {
    let mut state = ReaderState {
        name: reader.name.to_string(),
        ..ReaderState::default()
    };
    let mut instances = Vec::new();
    let mut pages = Pages::on_host(&query.host);
    while pages.has_more() {
        instances.extend(pages.read(connection, reader).await?);
    }
    instances.retain(is_reachable);
    let mut tags: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
    for listed in &instances {
        let works = query.working.contains(&(listed.name.clone(), listed.port));
        state.serves_host |= listed.served || listed.only_in_dns;
        state.awaits_host |= works && !query.is_drained && !is_healthy(listed);
        if (works || is_healthy(listed)) && has_address(listed, reader) {
            tags.entry(&listed.name)
                .or_default()
                .extend(listed.tags.iter().cloned());
        }
    }
    if query.finds_last_instances {
        for (service, tags) in tags {
            match find_last_instance(connection, reader, &query.host, service, tags).await? {
                Some(Shortage::Service) => {
                    state.last_instance_of.get_or_insert(service.to_owned());
                }
                Some(Shortage::Tag(tag)) => {
                    state.serves_other = true;
                    let name = format!("{service} with the tag {tag}");
                    state.last_instance_of.get_or_insert(name);
                }
                None => state.serves_other = true,
            }
            if state.last_instance_of.is_some() && state.serves_other {
                break;
            }
        }
    } else if !instances.is_empty() {
        let listeners: Listeners = get(connection, LISTENERS_PATH, None).await?;
        state.silent_dns_servers = listeners.silent_dns_servers;
        state.outdated_proxy = listeners
            .outdated_proxies
            .into_iter()
            .find(|proxy| instances.iter().any(|listed| proxy.affects(&listed.name)))
            .map(|proxy| proxy.host);
    }
    Ok(state)
}

/// What has no healthy instance on another host.
enum Shortage {
    Service,
    Tag(String),
}

async fn find_last_instance(
    connection: &mut Connection,
    reader: &MemberInfo,
    host: &str,
    service: &str,
    mut tags: BTreeSet<String>,
) -> io::Result<Option<Shortage>> {
    let mut missing = Some(Shortage::Service);
    let mut pages = Pages::below(format!("{service}/"));
    while missing.is_some() && pages.has_more() {
        for listed in pages.read(connection, reader).await? {
            if listed.host != host && is_substitute(&listed, reader) {
                remove_tags_of(&listed, &mut tags);
                missing = tags.first().cloned().map(Shortage::Tag);
            }
        }
    }
    Ok(missing)
}

fn remove_tags_of(listed: &ListedInstance, tags: &mut BTreeSet<String>) {
    let found = &listed.tags;
    tags.retain(|tag| !found.iter().any(|other| other.eq_ignore_ascii_case(tag)));
}

/// Whether a tag looks like `v2` or `1.4`. A deploy replaces such a tag host by host, so its last
/// host must not refuse.
fn is_version(tag: &str) -> bool {
    let number = tag.strip_prefix(['v', 'V']).unwrap_or(tag);
    number.starts_with(|c: char| c.is_ascii_digit())
}

/// Whether the clients of a reader would get an instance, and it works.
fn is_substitute(listed: &ListedInstance, reader: &MemberInfo) -> bool {
    has_address(listed, reader) && is_reachable(listed) && is_healthy(listed)
}

/// Only DNS can send clients to a host name. An instance without a port needs no address.
fn has_address(listed: &ListedInstance, reader: &MemberInfo) -> bool {
    let is_in_dns = listed.host_name.is_some() && !reader.performs("nginx");
    !listed.addresses.is_empty() || is_in_dns || listed.port == 0
}

/// With a `site`, the response is the one for the clients there.
async fn get<T: DeserializeOwned>(
    connection: &mut Connection,
    path: &str,
    site: Option<&str>,
) -> io::Result<T> {
    let mut request = Request::get(path);
    if let Some(site) = site {
        request = request.header("hivemind-site", site);
    }
    let request = request.body(String::new()).map_err(io::Error::other)?;
    let body = connection.fetch(request, MAX_PAGE_BYTES).await?;
    // Omits serde's message, which can quote a value.
    serde_json::from_slice(&body)
        .map_err(|error| io::Error::other(format!("unexpected JSON at column {}", error.column())))
}

fn is_reachable(listed: &ListedInstance) -> bool {
    let is_withheld = listed.addresses.is_empty() && !listed.withheld_addresses.is_empty();
    listed.served || (listed.state != MemberState::Unreachable && !is_withheld)
}

/// The last result of a silent host does not count, although clients may still get its instances.
fn is_healthy(listed: &ListedInstance) -> bool {
    matches!(
        listed.status,
        ServiceStatus::Passing | ServiceStatus::Warning | ServiceStatus::Unchecked
    ) && matches!(listed.state, MemberState::Reachable | MemberState::Unknown)
        && !listed.awaits_check
        && !listed.lost_listener
        && listed.down_since_ms.is_none()
}

/// A part of the list of services, whose cursors begin with `SERVICE/HOST/`.
struct Pages {
    prefix: String,
    /// Further parameters of each request.
    filter: String,
    after: Option<String>,
}

impl Pages {
    fn below(prefix: String) -> Self {
        Pages {
            after: Some(prefix.clone()),
            prefix,
            filter: String::new(),
        }
    }

    fn on_host(host: &str) -> Self {
        Pages {
            filter: format!("&on_host={}", percent_encoded(host)),
            ..Pages::below(String::new())
        }
    }

    fn has_more(&self) -> bool {
        self.after
            .as_ref()
            .is_some_and(|after| after.starts_with(&self.prefix))
    }

    async fn read(
        &mut self,
        connection: &mut Connection,
        reader: &MemberInfo,
    ) -> io::Result<Vec<ListedInstance>> {
        let path = format!(
            "/api/v1/services?limit={PAGE_LENGTH}{}&after={}",
            self.filter,
            percent_encoded(self.after.as_ref().expect("there is a next page"))
        );
        // The list must be the one for the reader's own clients.
        let mut page: Services = get(connection, &path, reader.site()).await?;
        if !page.complete {
            return Err(io::Error::other("the reader lacks the data of some hosts"));
        }
        self.after = page.next;
        page.services
            .retain(|listed| format!("{}/{}/", listed.name, listed.host).starts_with(&self.prefix));
        Ok(page.services)
    }
}
