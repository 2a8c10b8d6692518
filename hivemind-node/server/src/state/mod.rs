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
use std::net::IpAddr;
use std::sync::{Arc, Weak};
use std::time::Duration;

use axum::http::HeaderMap;
use hivemind_api::Anonymous;
use hivemind_api::model::ApiErrorKind;
use hivemind_api::{ConsulHost, ConsulSwitch};
use hivemind_base::supervisor::TaskTracker;
use hivemind_client::ClientError;
use hivemind_core::regions::StreamName;
use hivemind_core::view::View;
use hivemind_core::wire::region::RegionName;
use hivemind_runtime::NodeHandle;
use hivemind_services::catalog::SharedCatalog;
use hivemind_services::history::History;
use hivemind_services::timeline::Journal;
use hivemind_services::web_hooks::WebHookDeliveries;
use parking_lot::Mutex;
use tokio::sync::{Semaphore, SemaphorePermit, mpsc, oneshot, watch};
use tokio::time::{Instant, timeout};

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
use crate::limits::admission::Admission;
use crate::limits::open_connections::OpenConnections;
use crate::limits::rate_limiter::RateLimiter;
use crate::limits::response_budget::ResponseBudget;
use crate::settings::{HttpSettings, LiteNodes, SettingsRequest};
use crate::tls::browser_certificate::CertificateFiles;

/// Without a rate limit in the settings, the requests per second that a network may send without a
/// valid credential.
const UNTRUSTED_RATE: u32 = 200;
/// The number of calls that streams and long polls can have at once, apart from their waits and
/// their [`RecordReads`].
const WATCHER_READS: usize = 256;
/// The longest wait for a turn among them.
const MAX_WATCHER_WAIT: Duration = Duration::from_mins(1);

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

/// What a listener collects for the [`AppState`], besides the settings.
#[derive(Debug, Default)]
pub(crate) struct ServerOptions {
    pub(crate) has_plain_loopback: bool,
    pub(crate) daemon: Option<mpsc::Sender<SettingsRequest>>,
    pub(crate) lite: Option<Weak<dyn LiteNodes>>,
    pub(crate) is_demo: bool,
    pub(crate) journal: Arc<Journal>,
    pub(crate) credential_uses: Arc<CredentialUses>,
    pub(crate) last_backup: Arc<LastBackup>,
    pub(crate) certificate_files: Option<CertificateFiles>,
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
    pub(crate) admission: Arc<Admission>,
    /// See [`WATCHER_READS`].
    watcher_reads: Semaphore,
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
    /// Whether clients on loopback may use plain HTTP, although the main address has TLS.
    pub(crate) has_plain_loopback: bool,
    pub(crate) last_backup: Arc<LastBackup>,
    pub(crate) scrape_cache: ScrapeCache,
    pub(crate) stuck_templates: StuckTemplates,
    /// `None` unless a daemon runs the server.
    pub(crate) daemon: Option<mpsc::Sender<SettingsRequest>>,
    /// Asks the task that serves the ports of a role about them.
    pub(crate) port_status_requests: mpsc::Sender<oneshot::Sender<ConsulHost>>,
    /// The last known decision. `None` without standby.
    pub(crate) consul_switch: watch::Sender<Option<Arc<ConsulSwitch>>>,
    /// `None` unless `hivemind-lite` runs the server.
    pub(crate) lite: Option<Weak<dyn LiteNodes>>,
    /// Whether anonymous clients may use logs and runs.
    pub(crate) is_demo: bool,
    pub(crate) catalog: SharedCatalog,
    pub(crate) credential_uses: Arc<CredentialUses>,
    /// The operator's certificate for HTTPS.
    pub(crate) certificate_files: Option<CertificateFiles>,
    rate_limiter: Mutex<RateLimiter>,
}

impl AppState {
    pub(crate) fn new(
        handle: NodeHandle,
        settings: HttpSettings,
        options: ServerOptions,
        web_hooks: WebHookDeliveries,
        port_status_requests: mpsc::Sender<oneshot::Sender<ConsulHost>>,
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
            options.journal,
        ));
        let connections = Arc::new(OpenConnections::default());
        let rate_limiter = if limits.has_rate_limit() {
            RateLimiter::new(limits.requests_per_second, limits.request_burst)
        } else {
            RateLimiter::new(UNTRUSTED_RATE, 2 * UNTRUSTED_RATE)
        };
        AppState {
            catalog: SharedCatalog::new(handle.clone()),
            credential_uses: options.credential_uses,
            certificate_files: options.certificate_files,
            lite: options.lite,
            is_demo: options.is_demo,
            handle,
            history,
            counters: HttpCounters::default(),
            request_ids: RequestIdGenerator::new(),
            admission: Arc::new(Admission::new(limits, Arc::clone(&connections))),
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
            has_plain_loopback: options.has_plain_loopback,
            last_backup: options.last_backup,
            scrape_cache: ScrapeCache::default(),
            stuck_templates: StuckTemplates::default(),
            daemon: options.daemon,
            port_status_requests,
            consul_switch: watch::Sender::default(),
            rate_limiter: Mutex::new(rate_limiter),
            settings,
            own_hosts,
        }
    }

    /// The node's current view.
    pub(crate) fn view(&self) -> Result<Arc<View>, ApiError> {
        if !self.handle.is_running()
            && let Some(reason) = self.handle.status().stopped
        {
            return Err(ApiError::unavailable(format!(
                "the node has stopped: {reason}"
            )));
        }
        let not_joined = || {
            ApiError::unavailable("the node is not a member yet; /readyz reports when it is")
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

    /// Waits until a stream or long poll may call a region. Thousands can start at once, and must
    /// not delay other requests.
    pub(crate) async fn watcher_turn(&self) -> Result<SemaphorePermit<'_>, ClientError> {
        let start = Instant::now();
        let mut turn = std::pin::pin!(self.watcher_reads.acquire());
        while start.elapsed() < MAX_WATCHER_WAIT {
            if let Ok(turn) = timeout(self.settings.limits.request_timeout, &mut turn).await {
                return Ok(turn.expect("the semaphore is never closed"));
            }
            let view = self.handle.view();
            if view.is_none_or(|view| view.condition.degraded) {
                return Err(ClientError::Unavailable);
            }
        }
        Err(ClientError::Busy)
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
        let allowed = self.rate_limiter.lock().take(client, Instant::now());
        let too_many = |wait: Duration| {
            let seconds = wait.as_secs() + 1;
            ApiError::new(ApiErrorKind::TooMany, "too many requests from this address")
                .retry_after(seconds)
        };
        allowed.map_err(too_many)
    }
}
