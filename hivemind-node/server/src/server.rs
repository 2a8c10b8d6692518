//! The HTTP server of a node.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use std::time::Duration;

use hivemind_base::net::{accepts_remote_clients, is_redundant_fallback, listen, listen_early};
use hivemind_base::supervisor::{TaskOwner as _, TaskTracker};
use hivemind_client::internal::RoleApi;
use hivemind_core::problem::ProblemKind;
use hivemind_core::wire::site::HostDatacenter;
use hivemind_runtime::NodeHandle;
use hivemind_services::timeline::{JOURNAL_FILE, Journal};
use hivemind_services::web_hooks::{DelivererSettings, WebHookDeliveries};
use hivemind_services::{history, lost_services, own_datacenter, requests, revoked_services};
use thiserror::Error;
use tokio::net::TcpListener;
use tokio::sync::{mpsc, watch};
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;

use crate::expiry;
use crate::listener::accept_loop::{Listener, accept_connections};
use crate::listener::role_ports;
use crate::listener::unix_socket::{UnixSocket, UnixSocketError};
use crate::peers::use_reports;
use crate::pipeline::Api;
use crate::pipeline::router::Router;
use crate::settings::{HttpSettings, LateAddress, LiteNodes, SettingsRequest};
use crate::state::credential_uses::CredentialUses;
use crate::state::last_backup::LastBackup;
use crate::state::{AppState, ServerOptions, ShutdownSignal};
use crate::tls::browser_certificate::CertificateFiles;

/// Why the HTTP server could not bind its address. Nothing listens.
#[derive(Debug, Error)]
pub enum HttpBindError {
    /// Plain HTTP is only allowed on loopback addresses, because others could read the traffic.
    #[error(
        "plain HTTP is only served on loopback addresses, not on {address}; listen on 127.0.0.1 or [::1], or configure TLS"
    )]
    NotLoopback {
        /// The configured address.
        address: SocketAddr,
    },
    /// Another process uses the address.
    #[error("{address} is in use by another program; stop it, or choose another port for HTTP")]
    InUse {
        /// The configured address.
        address: SocketAddr,
    },
    /// The system returned an error.
    #[error("cannot listen for HTTP on {address}: {source}; choose another address or port")]
    System {
        /// The configured address.
        address: SocketAddr,
        /// The system's error.
        source: io::Error,
    },
}

/// A bound address. Clients that connect wait until a node is [served](Self::serve).
#[derive(Debug)]
pub struct HttpListener {
    listener: TcpListener,
    socket: Option<UnixSocket>,
    plaintext: Vec<TcpListener>,
    /// `None` if another listener gets the connections to loopback.
    loopback: Option<TcpListener>,
    metrics_addresses: Vec<Box<dyn LateAddress>>,
    settings: HttpSettings,
    data_dir: Option<PathBuf>,
    options: ServerOptions,
}

impl HttpListener {
    /// Binds the address in `settings`. Call it in a tokio runtime with time and io enabled.
    ///
    /// # Errors
    /// [`HttpBindError`].
    pub fn bind(settings: HttpSettings) -> Result<Self, HttpBindError> {
        let address = settings.listen;
        if settings.tls.is_none() && accepts_remote_clients(address) {
            return Err(HttpBindError::NotLoopback { address });
        }
        let bind_error = |address| {
            move |source: io::Error| match source.kind() {
                io::ErrorKind::AddrInUse => HttpBindError::InUse { address },
                _ => HttpBindError::System { address, source },
            }
        };
        let listener = listen(address).map_err(bind_error(address))?;
        let address = listener.local_addr().map_err(bind_error(address))?;
        let mut plaintext = Vec::new();
        let mut bound = Vec::new();
        for &trusted in &settings.plaintext {
            if covers(address, trusted) {
                bound.push(trusted);
                continue;
            }
            if is_redundant_fallback(trusted, &[address])
                || is_redundant_fallback(trusted, &settings.plaintext)
            {
                continue;
            }
            let listener = listen_early(trusted).map_err(bind_error(trusted))?;
            bound.push(listener.local_addr().map_err(bind_error(trusted))?);
            plaintext.push(listener);
        }
        let settings = HttpSettings {
            listen: address,
            plaintext: bound,
            ..settings
        };
        Ok(HttpListener {
            listener,
            socket: None,
            plaintext,
            loopback: None,
            metrics_addresses: Vec::new(),
            settings,
            data_dir: None,
            options: ServerOptions::default(),
        })
    }

    /// Also serves a Unix socket. Its clients have all permissions; only root, this user and its
    /// group can open it. Replaces the socket file of a process that has ended, but no other file.
    ///
    /// # Errors
    /// [`UnixSocketError`].
    pub fn with_socket(self, path: &Path) -> Result<Self, UnixSocketError> {
        Ok(HttpListener {
            socket: Some(UnixSocket::bind(path)?),
            ..self
        })
    }

    /// If the main address is for other machines, also serves plain HTTP on the same port of
    /// 127.0.0.1.
    #[must_use]
    pub fn with_plain_loopback(mut self) -> Self {
        let main = self.settings.listen;
        let local = SocketAddr::from((Ipv4Addr::LOCALHOST, main.port()));
        self.options.has_plain_loopback = accepts_remote_clients(main);
        if self.options.has_plain_loopback
            && !covers(main, local)
            && !self.settings.plaintext.contains(&local)
        {
            match listen(local) {
                Ok(listener) => self.loopback = Some(listener),
                // The settings do not name this address, so another node or a proxy may rightly
                // have it.
                Err(error) => tracing::warn!("cannot serve plain HTTP on {local}: {error}"),
            }
        }
        self
    }

    /// Also serves metrics and health checks at this address, with plain HTTP and for any client.
    /// Until the address can be bound, `hivemind problems` reports it.
    #[must_use]
    pub fn with_metrics_at(mut self, address: impl LateAddress + 'static) -> Self {
        self.metrics_addresses.push(Box::new(address));
        self
    }

    /// Passes the requests about settings files to a daemon. Otherwise, they are refused.
    #[must_use]
    pub fn with_daemon(mut self, requests: mpsc::Sender<SettingsRequest>) -> Self {
        self.options.daemon = Some(requests);
        self
    }

    /// Adds the routes by which the console of `hivemind-lite` controls its nodes. In its demo,
    /// the console also shows logs and runs without a credential.
    #[must_use]
    pub fn with_lite(mut self, lite: Option<Weak<dyn LiteNodes>>, is_demo: bool) -> Self {
        self.options.lite = lite;
        self.options.is_demo = is_demo;
        self
    }

    /// Keeps the timeline, the last uses of credentials, the time of the last backup and the switch
    /// from Consul in this data directory. Otherwise, they are only in memory.
    #[must_use]
    pub fn with_data_dir(mut self, folder: &Path) -> Self {
        self.data_dir = Some(folder.to_owned());
        self.options.journal = Arc::new(Journal::open(folder.join(JOURNAL_FILE)));
        self.options.credential_uses = Arc::new(CredentialUses::open(folder));
        self.options.last_backup = Arc::new(LastBackup::open(folder));
        self
    }

    /// Warns before the certificate in these files expires.
    #[must_use]
    pub fn with_certificate_files(mut self, certificate_files: Option<CertificateFiles>) -> Self {
        self.options.certificate_files = certificate_files;
        self
    }

    /// The settings, with the ports that the system chose.
    pub fn settings(&self) -> &HttpSettings {
        &self.settings
    }

    /// Serves a node until the server is stopped or dropped. If the node stops first, the server
    /// reports that. The server tells `web_hooks` of new hooks, and reports its metrics.
    pub fn serve(self, handle: NodeHandle, web_hooks: WebHookDeliveries) -> HttpServer {
        let address = self.settings.listen;
        let tasks = TaskTracker::new();
        let (stop, shutdown) = watch::channel(false);
        let (port_status_requests, status_requests) =
            mpsc::channel(role_ports::MAX_STATUS_REQUESTS);
        let app = Arc::new(AppState::new(
            handle.clone(),
            self.settings,
            self.options,
            web_hooks,
            port_status_requests,
            tasks.clone(),
            ShutdownSignal(shutdown),
        ));
        // It has supervisors.
        tasks.spawn(watch_uses_and_ends(Arc::clone(&app)));
        let tunnels = handle.accept_tunnels();
        // It has a supervisor.
        tasks.spawn(record_history(Arc::clone(&app)));
        // It has a supervisor.
        tasks.spawn(report_services(Arc::clone(&app)));
        // It has a supervisor.
        tasks.spawn(report_shortages(Arc::clone(&app)));
        let router = Api::Own(Arc::new(Router::of_api(&app)));
        if let Some(api) = app.handle.role_handle::<Box<dyn RoleApi>>() {
            if let Some(datacenter) = api.datacenter() {
                // It has a supervisor.
                tasks.spawn(declare_datacenter(Arc::clone(&app), datacenter));
            }
            // It has a supervisor.
            tasks.spawn(role_ports::serve(
                Arc::clone(&app),
                api,
                self.data_dir,
                status_requests,
            ));
        }
        let found: Vec<SocketAddr> = self
            .metrics_addresses
            .iter()
            .filter_map(|address| address.find().ok())
            .collect();
        for address in self.metrics_addresses {
            if address
                .find()
                .is_ok_and(|address| is_redundant_fallback(address, &found))
            {
                continue;
            }
            // It has a supervisor when it has the address.
            tasks.spawn(serve_metrics(Arc::clone(&app), address));
        }
        let tls = app.settings.tls.clone().map(TlsAcceptor::from);
        let others = self
            .plaintext
            .into_iter()
            .map(Listener::Plaintext)
            .chain(self.socket.map(Listener::Unix));
        let others = others.chain(self.loopback.map(|listener| Listener::Tcp(listener, None)));
        for listener in others.chain([
            Listener::Tcp(self.listener, tls),
            Listener::Members(tunnels),
        ]) {
            // It has a supervisor.
            tasks.spawn(accept_connections(
                listener,
                Arc::clone(&app),
                router.clone(),
            ));
        }
        HttpServer {
            address,
            stop,
            tasks,
        }
    }
}

/// Runs a task until the server stops, and starts it again whenever it ends.
async fn supervise<F: Future<Output = ()>>(
    app: &AppState,
    job: &'static str,
    task: impl Fn() -> F,
) {
    let mut shutdown = app.shutdown.clone();
    let mut supervisor = app.handle.supervisor(job);
    tokio::select! {
        () = async { while supervisor.must_restart(task(), app.handle.stopping()).await {} } => {}
        () = shutdown.stopped() => {}
    }
}

/// Reports services without a healthy instance, and those of revoked credentials, until the server
/// stops.
async fn report_services(app: Arc<AppState>) {
    let revoked = || revoked_services::report(&app.handle);
    let templates = || {
        app.stuck_templates
            .follow(|symptoms| app.handle.report_symptoms("templates", symptoms))
    };
    let failing = || requests::report(&app.handle, &app.catalog);
    let lost = || lost_services::report(app.handle.clone(), &app.catalog);
    tokio::select! {
        () = supervise(&app, "looks for services of revoked credentials", revoked) => {}
        () = supervise(&app, "reports stuck templates", templates) => {}
        () = supervise(&app, "looks for failing requests", failing) => {}
        () = supervise(&app, "looks for services without a healthy instance", lost) => {}
    }
}

/// Reports full listeners until the server stops.
async fn report_shortages(app: Arc<AppState>) {
    let report = |problem: Option<String>| {
        app.handle
            .set_problems_of("listeners", ProblemKind::Role, problem)
    };
    let monitor = || app.admission.monitor(report);
    supervise(&app, "reports full listeners", monitor).await;
    report(None);
}

/// Whether a wildcard listener gets the connections to `address`. The kernel then refuses a second
/// listener there.
fn covers(listener: SocketAddr, address: SocketAddr) -> bool {
    listener.ip().is_unspecified()
        && listener.port() == address.port()
        && listener.is_ipv4() == address.is_ipv4()
}

/// Tries to bind the address until that succeeds. Meanwhile, `hivemind problems` reports the error.
async fn serve_metrics(app: Arc<AppState>, address: Box<dyn LateAddress>) {
    let bind = || {
        let address = address.find().map_err(|error| {
            format!("cannot serve metrics: {error}; change http.metrics_listen")
        })?;
        listen(address).map_err(|error| {
            format!(
                "cannot serve metrics on {address}: {error}; free it, or change http.metrics_listen"
            )
        })
    };
    let part = format!("metrics at {address:?}");
    let mut shutdown = app.shutdown.clone();
    let socket = loop {
        let bound = bind();
        app.handle.set_problems_of(
            part.as_str(),
            ProblemKind::Settings,
            bound.as_ref().err().cloned(),
        );
        if let Ok(socket) = bound {
            break socket;
        }
        if timeout(Duration::from_secs(1), shutdown.stopped())
            .await
            .is_ok()
        {
            return;
        }
    };
    let api = Api::Metrics(Arc::new(Router::of_metrics()));
    accept_connections(Listener::Plaintext(socket), app, api).await;
}

/// Reports the uses of credentials, and warns of expiries, until the server stops.
async fn watch_uses_and_ends(app: Arc<AppState>) {
    tokio::select! {
        () = supervise(&app, "reports the uses of credentials", || use_reports::run(&app)) => {}
        () = supervise(&app, "watches end dates", || expiry::watch(&app)) => {}
    }
    use_reports::save(&app).await;
}

async fn declare_datacenter(app: Arc<AppState>, datacenter: HostDatacenter) {
    let declare = || own_datacenter::declare(&app.handle, &datacenter);
    supervise(&app, "declares the datacenter", declare).await;
}

/// Fills the history until the server stops.
async fn record_history(app: Arc<AppState>) {
    let record = || history::record(&app.handle, &app.catalog, &app.history);
    supervise(&app, "records the history of events", record).await;
}

/// The settings for the webhooks of a node whose server has these settings.
pub fn web_hook_settings(settings: &HttpSettings) -> DelivererSettings {
    let http_ports = settings
        .plaintext
        .iter()
        .chain([&settings.listen])
        .map(SocketAddr::port);
    let own_ports = http_ports
        .chain(settings.other_ports.iter().copied())
        .collect();
    let main = (
        if settings.tls.is_some() {
            "https"
        } else {
            "http"
        },
        settings.listen,
    );
    let own_api = [main]
        .into_iter()
        .chain(settings.plaintext.iter().map(|address| ("http", *address)))
        .collect();
    DelivererSettings {
        park_after: settings.park_web_hooks_after,
        own_ports,
        own_api,
    }
}

/// A running HTTP server. Dropping it stops it without waiting.
#[derive(Debug)]
pub struct HttpServer {
    address: SocketAddr,
    stop: watch::Sender<bool>,
    tasks: TaskTracker,
}

impl HttpServer {
    /// The address where it listens.
    pub fn local_addr(&self) -> SocketAddr {
        self.address
    }

    /// Stops the server: open requests may finish within two seconds. When this returns, all tasks
    /// have ended and the address is free.
    pub async fn stop(self) {
        self.stop.send_replace(true);
        self.tasks.wait_until_empty().await;
    }
}
