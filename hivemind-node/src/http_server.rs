//! The HTTP server together with the deliveries of webhooks, for applications that embed a node.

use std::net::SocketAddr;
use std::path::Path;

use hivemind_runtime::NodeHandle;
use hivemind_server::{HttpBindError, HttpSettings, UnixSocketError, web_hook_settings};
use hivemind_services::web_hooks::WebHookTask;

/// A bound address. Clients that connect wait until a node is [served](Self::serve).
#[derive(Debug)]
pub struct HttpListener(hivemind_server::HttpListener);

impl HttpListener {
    /// Binds the address in `settings`. Call it in a tokio runtime with time and io enabled.
    ///
    /// # Errors
    /// [`HttpBindError`].
    pub fn bind(settings: HttpSettings) -> Result<Self, HttpBindError> {
        hivemind_server::HttpListener::bind(settings).map(HttpListener)
    }

    /// Also serves a Unix socket. Its clients have all permissions; only root, this user and its
    /// group can open it. Replaces the socket file of a process that has ended, but no other file.
    ///
    /// # Errors
    /// [`UnixSocketError`].
    pub fn with_socket(self, path: &Path) -> Result<Self, UnixSocketError> {
        self.0.with_socket(path).map(HttpListener)
    }

    /// The bound address, with the port that the system chose.
    pub fn local_addr(&self) -> SocketAddr {
        self.0.settings().listen
    }

    /// The bound addresses of [`HttpSettings::plaintext`], with the ports that the system chose.
    pub fn plaintext_addrs(&self) -> Vec<SocketAddr> {
        self.0.settings().plaintext.clone()
    }

    /// Serves a node and delivers its webhooks, until the server is stopped or dropped. If the node
    /// stops first, the server reports that.
    pub fn serve(self, handle: NodeHandle) -> HttpServer {
        let WebHookDeliverer(web_hooks) =
            WebHookDeliverer::start(handle.clone(), self.0.settings());
        HttpServer {
            server: self.0.serve(handle, web_hooks.deliveries()),
            web_hooks,
        }
    }
}

/// A running HTTP server. Dropping it stops it without waiting.
#[derive(Debug)]
pub struct HttpServer {
    server: hivemind_server::HttpServer,
    web_hooks: WebHookTask,
}

impl HttpServer {
    /// The address where it listens.
    pub fn local_addr(&self) -> SocketAddr {
        self.server.local_addr()
    }

    /// Stops the server: open requests may finish within two seconds. When this returns, all tasks
    /// have ended and the address is free.
    pub async fn stop(self) {
        tokio::join!(self.server.stop(), self.web_hooks.stop());
    }
}

/// Delivers webhooks on a node without an [`HttpServer`]. Dropping it stops it without waiting.
///
/// The voters share the webhooks of nodes that have failed. So each voter needs either a server or
/// this.
#[derive(Debug)]
pub struct WebHookDeliverer(WebHookTask);

impl WebHookDeliverer {
    /// Starts to deliver as a server with these settings does. Call it in a tokio runtime with time
    /// and io enabled.
    pub fn start(node: NodeHandle, settings: &HttpSettings) -> Self {
        WebHookDeliverer(WebHookTask::start(node, web_hook_settings(settings)))
    }

    /// Stops the deliveries. When this returns, all tasks have ended.
    pub async fn stop(self) {
        self.0.stop().await;
    }
}
