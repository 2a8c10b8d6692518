//! A small web server that stands for a service of a host. `POST /fail` makes it respond with
//! errors, until `POST /recover` or the next deployment.

use std::future::pending;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::output::TerminalOutput;

/// Idle connections are closed after this time.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// A running server, which names its host. Dropping it ends it.
pub(crate) struct ExampleServer {
    pub(crate) address: SocketAddr,
    pub(crate) page: Arc<Page>,
    _task: JoinSet<()>,
}

impl ExampleServer {
    /// Port 0 means any free one.
    pub(crate) fn start(
        host: &str,
        address: SocketAddr,
        output: &'static TerminalOutput,
    ) -> io::Result<Self> {
        let listener = std::net::TcpListener::bind(address)?;
        listener.set_nonblocking(true)?;
        let address = listener.local_addr()?;
        let listener = TcpListener::from_std(listener)?;
        let page = Page::new(format!("Hello from {host} at {address}\n"));
        let served = Arc::clone(&page);
        let mut supervisor = output.supervisor(format!("serves the example page of {host}"));
        let mut task = JoinSet::new();
        task.spawn(async move {
            while supervisor
                .must_restart(serve_page(&listener, &served), pending::<()>())
                .await
            {}
        });
        Ok(ExampleServer {
            address,
            page,
            _task: task,
        })
    }
}

/// Responds to all requests, until it cannot accept a connection.
async fn serve_page(listener: &TcpListener, page: &Arc<Page>) {
    let mut connections = JoinSet::new();
    while let Ok((stream, _)) = listener.accept().await {
        while connections.try_join_next().is_some() {}
        let page = Arc::clone(page);
        // Not supervised: one connection.
        connections.spawn(async move {
            // The client closed the connection.
            let _ = answer(stream, &page).await;
        });
    }
}

/// What a server responds.
pub(crate) struct Page {
    greeting: String,
    release: Mutex<Option<String>>,
    is_failing: AtomicBool,
}

impl Page {
    fn new(greeting: String) -> Arc<Self> {
        Arc::new(Page {
            greeting,
            release: Mutex::default(),
            is_failing: AtomicBool::new(false),
        })
    }

    /// Switches to another release. The release `broken` fails all requests.
    pub(crate) fn deploy(&self, release: &str) {
        *self.release.lock() = Some(release.to_owned());
        self.is_failing
            .store(release == "broken", Ordering::Relaxed);
    }

    fn body(&self) -> String {
        match &*self.release.lock() {
            Some(release) => format!("{}Release {release}\n", self.greeting),
            None => self.greeting.clone(),
        }
    }

    /// `head` is the request line with the headers.
    fn response(&self, head: &str) -> String {
        let response = |status: &str, kind: &str, body: &str| {
            format!(
                "HTTP/1.1 {status}\r\nContent-Type: text/{kind}\r\nContent-Length: {}\r\n\r\n{body}",
                body.len()
            )
        };
        if head.starts_with("POST /fail ") {
            self.is_failing.store(true, Ordering::Relaxed);
            return response(
                "200 OK",
                "plain",
                "this server fails now, until POST /recover\n",
            );
        }
        if head.starts_with("POST /recover ") {
            self.is_failing.store(false, Ordering::Relaxed);
        }
        if self.is_failing.load(Ordering::Relaxed) {
            response(
                "503 Service Unavailable",
                "plain",
                "this server fails, until POST /recover\n",
            )
        } else if head.contains("text/html") {
            // A request for an icon would use up the turn of every second server behind a proxy.
            let text = self.body().replace('&', "&amp;").replace('<', "&lt;");
            response(
                "200 OK",
                "html",
                &format!(
                    "<!doctype html><title>hivemind</title><link rel=\"icon\" href=\"data:,\"><p>{text}"
                ),
            )
        } else {
            response("200 OK", "plain", &self.body())
        }
    }
}

/// Responds to the requests of one connection. Bodies of requests are not supported.
async fn answer(stream: TcpStream, page: &Page) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    let mut head = String::new();
    while timeout(IDLE_TIMEOUT, stream.read_line(&mut head)).await?? > 0 {
        if head.ends_with("\r\n\r\n") {
            stream.write_all(page.response(&head).as_bytes()).await?;
            head.clear();
        }
    }
    Ok(())
}
