//! The state that all requests of an HTTP server share: node handle, settings, history, counters
//! and limits.

pub(crate) mod counters;
pub(crate) mod credential_uses;
pub(crate) mod last_backup;
pub(crate) mod member_metrics;
pub(crate) mod parked_waiters;
pub(crate) mod record_reads;
pub(crate) mod request_id;
pub(crate) mod scrape_cache;
mod stuck_templates;

use std::collections::HashMap;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::{Arc, Mutex, PoisonError, Weak};

use axum::http::HeaderMap;
use hivemind_api::Anonymous;
use hivemind_api::internal::{ConsulHost, ConsulSwitch};
use hivemind_api::model::ApiErrorKind;
use hivemind_core::regions::StreamName;
use hivemind_core::view::View;
use hivemind_core::wire::region::RegionName;
use hivemind_net::{FairSlotPool, PoolSlot, source_network};
use hivemind_runtime::NodeHandle;
use hivemind_services::catalog::SharedCatalog;
use hivemind_services::history::History;
use hivemind_services::timeline::Journal;
use hivemind_services::web_hooks::WebHookDeliveries;
use hivemind_supervisor::TaskTracker;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::sync::{Semaphore, mpsc, oneshot, watch};
use tokio::time::Instant;

use self::counters::HttpCounters;
use self::credential_uses::CredentialUses;
use self::last_backup::LastBackup;
use self::parked_waiters::ParkedWaiters;
use self::record_reads::{LastKeyPage, RecordReads};
use self::request_id::RequestIdGenerator;
use self::scrape_cache::ScrapeCache;
use self::stuck_templates::StuckTemplates;
use crate::api_error::ApiError;
use crate::auth::origin_check::is_forwarded;
use crate::client_addr::ClientAddr;
use crate::limits::open_connections::{OpenConnection, OpenConnections};
use crate::limits::rate_limiter::RateLimiter;
use crate::limits::response_budget::ResponseBudget;
use crate::settings::{HttpSettings, LiteNodes, SettingsRequest};
use crate::tls::browser_certificate::CertificateFiles;

/// The open files that streams leave to the rest of the node.
const RESERVED_FILES: u64 = 2_048;
/// The number of streams that is possible with any limit of open files.
const MIN_STREAMS: u64 = 192;
/// The number of calls that streams and long polls can have at once, apart from their waits and
/// their [`RecordReads`].
const WATCHER_READS: usize = 256;

/// Lets this process open as many files as the system allows it, up to 65,536. Each stream needs
/// one, and shells begin with 1,024.
pub fn raise_file_limit() {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let wanted = maximum.unwrap_or(u64::MAX).min(65_536);
    if current.is_some_and(|current| current < wanted) {
        // Otherwise, there are fewer streams.
        let _ = setrlimit(
            Resource::Nofile,
            Rlimit {
                current: Some(wanted),
                maximum,
            },
        );
    }
}

/// Signals that the server stops.
#[derive(Clone, Debug)]
pub(crate) struct ShutdownSignal(pub(crate) watch::Receiver<bool>);

impl ShutdownSignal {
    /// Waits until the server stops or is dropped.
    pub(crate) async fn stopped(&mut self) {
        // An error means that the server was dropped.
        let _ = self.0.wait_for(|shutdown| *shutdown).await;
    }
}

/// The shared state of an HTTP server.
pub(crate) struct AppState {
    pub(crate) handle: NodeHandle,
    pub(crate) settings: HttpSettings,
    /// The names of this computer besides `localhost` and loopback addresses, as clients can write
    /// them in URLs.
    pub(crate) own_hosts: Vec<String>,
    pub(crate) history: Arc<History>,
    pub(crate) counters: HttpCounters,
    pub(crate) request_ids: RequestIdGenerator,
    pub(crate) streams: StreamLimiter,
    /// See [`WATCHER_READS`].
    pub(crate) watcher_reads: Semaphore,
    pub(crate) record_reads: Arc<RecordReads>,
    pub(crate) parked_waiters: ParkedWaiters,
    pub(crate) last_key_page: LastKeyPage,
    /// When a stream was last seen to be a table, by the names of its region and itself.
    pub(crate) known_tables: Mutex<HashMap<(RegionName, StreamName), Instant>>,
    pub(crate) connections: Arc<OpenConnections>,
    pub(crate) budget: Arc<ResponseBudget>,
    pub(crate) tasks: TaskTracker,
    pub(crate) web_hooks: WebHookDeliveries,
    pub(crate) shutdown: ShutdownSignal,
    /// Whether responses also have the names of version 96024b3.
    pub(crate) has_former_names: bool,
    /// Whether clients on loopback may use plain HTTP, although the main address has TLS.
    pub(crate) has_plain_loopback: bool,
    /// Whether the rate limit also applies to applications on this machine.
    pub(crate) limits_loopback: bool,
    pub(crate) last_backup: Arc<LastBackup>,
    pub(crate) scrape_cache: ScrapeCache,
    pub(crate) stuck_templates: StuckTemplates,
    /// `None` unless a daemon runs the server.
    pub(crate) daemon: Option<mpsc::Sender<SettingsRequest>>,
    /// Asks the task that serves the ports of a role about them.
    pub(crate) port_status_requests: Option<mpsc::Sender<oneshot::Sender<ConsulHost>>>,
    /// The last known decision. `None` without standby.
    pub(crate) consul_switch: watch::Sender<Option<Arc<ConsulSwitch>>>,
    /// `None` unless `hivemind-lite` runs the server.
    pub(crate) lite: Option<Weak<dyn LiteNodes>>,
    pub(crate) catalog: SharedCatalog,
    pub(crate) credential_uses: Arc<CredentialUses>,
    /// The operator's certificate for HTTPS.
    pub(crate) certificate_files: Option<CertificateFiles>,
    rate_limiter: Mutex<RateLimiter>,
}

/// Limits the open event streams. Clients of the Unix socket, of loopback and of other computers
/// have separate limits, so that they cannot block each other. A remote network may have an eighth
/// of its limit.
pub(crate) struct StreamLimiter {
    socket: FairSlotPool<IpAddr>,
    loopback: FairSlotPool<IpAddr>,
    remote: FairSlotPool<IpAddr>,
    /// The size of each pool.
    max: usize,
    /// The maximum of all pools together, because each stream is an open file.
    max_files: u64,
}

impl StreamLimiter {
    fn new(max: usize) -> Self {
        StreamLimiter {
            socket: FairSlotPool::new(max, max),
            loopback: FairSlotPool::new(max, max),
            remote: FairSlotPool::new(max, max / 8),
            max,
            max_files: getrlimit(Resource::Nofile)
                .current
                .unwrap_or(u64::MAX)
                .saturating_sub(RESERVED_FILES)
                .max(MIN_STREAMS),
        }
    }

    /// Reserves a stream for a client. Returns `None` if it has as many as it may.
    pub(crate) fn take(&self, client: ClientAddr) -> Option<PoolSlot<IpAddr>> {
        let (pool, network) = self.pool_of(client);
        let slot = pool.try_acquire(network)?;
        // The count includes the new slot.
        if self.open() as u64 > self.max_files {
            return None;
        }
        Some(slot)
    }

    fn pool_of(&self, client: ClientAddr) -> (&FairSlotPool<IpAddr>, IpAddr) {
        let this_machine = Ipv4Addr::LOCALHOST.into();
        match client {
            ClientAddr::Unix(_) => (&self.socket, this_machine),
            ClientAddr::Tcp(_) | ClientAddr::Plaintext(_) if client.is_loopback() => {
                (&self.loopback, this_machine)
            }
            ClientAddr::Tcp(address)
            | ClientAddr::Plaintext(address)
            | ClientAddr::Member(address) => (&self.remote, source_network(address.ip())),
        }
    }

    /// If all streams that a client may have are open, closes one whose client does not read.
    pub(crate) async fn free_slot(&self, client: ClientAddr, connections: &OpenConnections) {
        let (pool, network) = self.pool_of(client);
        // If the pool has capacity, only the limit of the network can be reached.
        let is_full = pool.used() >= self.max || self.open() as u64 >= self.max_files;
        let has_slot = |connection: &OpenConnection| {
            let Some(other) = connection.stream_client() else {
                return false;
            };
            let (its_pool, its_network) = self.pool_of(other);
            std::ptr::eq(its_pool, pool) && (is_full || its_network == network)
        };
        connections.take_slot(|| self.take(client), has_slot).await;
    }

    /// The number of open streams.
    pub(crate) fn open(&self) -> usize {
        [&self.socket, &self.loopback, &self.remote]
            .into_iter()
            .map(FairSlotPool::used)
            .sum()
    }
}

impl AppState {
    pub(crate) fn new(
        handle: NodeHandle,
        settings: HttpSettings,
        web_hooks: WebHookDeliveries,
        journal: Arc<Journal>,
        tasks: TaskTracker,
        shutdown: ShutdownSignal,
    ) -> Self {
        let limits = settings.limits;
        let plaintext_hosts = settings.plaintext.iter().map(|address| match address.ip() {
            IpAddr::V4(ip) => ip.to_string(),
            IpAddr::V6(ip) => format!("[{ip}]"),
        });
        let own_hosts = settings
            .allowed_hosts
            .iter()
            .cloned()
            .chain(plaintext_hosts)
            .collect();
        let history = Arc::new(History::new(
            limits.event_history,
            handle.wall_time(),
            journal,
        ));
        let connections = Arc::new(OpenConnections::default());
        AppState {
            catalog: SharedCatalog::new(handle.clone()),
            credential_uses: Arc::default(),
            certificate_files: None,
            lite: None,
            handle,
            history,
            counters: HttpCounters::default(),
            request_ids: RequestIdGenerator::new(),
            streams: StreamLimiter::new(limits.streams),
            watcher_reads: Semaphore::new(WATCHER_READS),
            record_reads: Arc::new(RecordReads::new()),
            parked_waiters: ParkedWaiters::default(),
            last_key_page: LastKeyPage::default(),
            known_tables: Mutex::default(),
            budget: Arc::new(ResponseBudget::new(Arc::clone(&connections))),
            connections,
            tasks,
            web_hooks,
            shutdown,
            has_former_names: false,
            has_plain_loopback: false,
            limits_loopback: limits.has_own_rate(),
            last_backup: Arc::default(),
            scrape_cache: ScrapeCache::default(),
            stuck_templates: StuckTemplates::default(),
            daemon: None,
            port_status_requests: None,
            consul_switch: watch::Sender::default(),
            rate_limiter: Mutex::new(RateLimiter::new(
                limits.requests_per_second,
                limits.request_burst,
            )),
            settings,
            own_hosts,
        }
    }

    /// The node's current view.
    pub(crate) fn view(&self) -> Result<Arc<View>, ApiError> {
        if !self.handle.is_running()
            && let Some(reason) = self.handle.status().stopped
        {
            return Err(ApiError::new(
                ApiErrorKind::Unavailable,
                format!("the node has stopped: {reason}"),
            ));
        }
        let not_joined = || {
            ApiError::new(
                ApiErrorKind::Unavailable,
                "the node is not a member yet; /readyz reports when it is",
            )
            .retry_after(1)
        };
        self.handle.view().ok_or_else(not_joined)
    }

    /// What a client may do without a credential, and the setting that says so.
    pub(crate) fn anonymous(
        &self,
        client: ClientAddr,
        headers: &HeaderMap,
    ) -> (Anonymous, &'static str) {
        match client {
            ClientAddr::Plaintext(_) => (
                self.settings.plaintext_anonymous,
                "http.plaintext_anonymous",
            ),
            // Each member may know the lists that it can ask for.
            ClientAddr::Member(_) => (Anonymous::Read, ""),
            // Behind a local proxy, the client may be on another machine.
            _ if client.is_loopback() && !is_forwarded(headers) => {
                (self.settings.anonymous, "http.anonymous")
            }
            _ => (Anonymous::None, ""),
        }
    }

    /// Applies the rate limit to a request.
    pub(crate) fn check_rate(&self, client: ClientAddr) -> Result<(), ApiError> {
        let client = match client {
            ClientAddr::Tcp(address)
            | ClientAddr::Plaintext(address)
            | ClientAddr::Member(address) => address.ip(),
            // The Unix socket has no rate limit.
            ClientAddr::Unix(_) => return Ok(()),
        };
        let allowed = self
            .rate_limiter
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .take(client, Instant::now());
        let too_many = |wait: std::time::Duration| {
            let seconds = wait.as_secs() + 1;
            ApiError::new(ApiErrorKind::TooMany, "too many requests from this address")
                .retry_after(seconds)
        };
        allowed.map_err(too_many)
    }
}

#[cfg(test)]
mod tests {
    use super::super::client_addr::UnixPeer;
    use super::*;

    #[test]
    fn the_streams_of_one_client_do_not_block_other_clients() {
        let streams = StreamLimiter::new(16);
        let net = |address: &str| ClientAddr::Tcp(format!("{address}:1").parse().unwrap());
        let all_of = |client| std::iter::from_fn(|| streams.take(client)).collect::<Vec<_>>();
        let local = all_of(net("127.0.0.1"));
        assert_eq!(local.len(), 16);
        let remote = all_of(net("192.0.2.1"));
        assert_eq!(remote.len(), 2);
        assert!(
            streams.take(net("192.0.2.2")).is_some(),
            "another remote client"
        );
        assert!(
            streams
                .take(ClientAddr::Unix(UnixPeer { uid: 0, pid: None }))
                .is_some(),
            "the Unix socket"
        );
        drop(local);
        assert!(streams.take(net("[::1]")).is_some());
    }
}
