//! What a host with `roles.consul_api.standby` knows: whether its site has switched, and what
//! Consul's agent does.
//!
//! The host takes the decision only from the records. So no request can switch it, and a host that
//! was down or joins later follows too. A copy in the data directory serves a start without a
//! quorum.

use std::error::Error;
use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use axum::http::Method;
use hivemind_api::{CONSUL_INDEX_PATH, ConsulSwitch};
use hivemind_base::net::http::{HttpSender, request};
use hivemind_base::net::{create_socket, with_ipv4_fallback};
use hivemind_client::StreamName;
use hivemind_client::internal::NodeSide as _;
use hivemind_core::problem::ProblemKind;
use hivemind_core::wire::region::RegionName;
use hivemind_services::cache_file;
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use crate::state::AppState;

const FILE: &str = "consul-switch-1";
/// The time between two reads. The commands ask each host, which then reads at once.
const READ_INTERVAL: Duration = Duration::from_secs(30);
/// The time for a read with its retries. After that, a host that has just started acts on its copy.
const READ_TIMEOUT: Duration = Duration::from_secs(4);
const RETRY_DELAY: Duration = Duration::from_millis(500);
/// The time for the first response of the agent.
const AGENT_TIMEOUT: Duration = Duration::from_secs(1);
/// The `wait` of a blocking query to the agent.
const AGENT_WAIT: Duration = Duration::from_secs(30);
/// A host watches its agent for this time after the last request of a command.
const WATCH_TIME: Duration = Duration::from_mins(1);

pub(crate) struct Standby {
    file: Option<PathBuf>,
    known: Option<ConsulSwitch>,
    is_saved: bool,
    next_read: Instant,
}

impl Standby {
    pub(crate) fn open(data_dir: Option<PathBuf>) -> Self {
        let file = data_dir.map(|folder| folder.join(FILE));
        // Without a readable copy, the host takes no port until the voters respond.
        let known = file.as_ref().and_then(|file| cache_file::read_json(file));
        Standby {
            file,
            known,
            is_saved: true,
            next_read: Instant::now(),
        }
    }

    pub(crate) fn is_switched(&self, app: &AppState) -> bool {
        self.known
            .as_ref()
            .zip(app.handle.view())
            .is_some_and(|(known, view)| known.includes(view.site()))
    }

    pub(crate) fn is_due(&self) -> bool {
        Instant::now() >= self.next_read
    }

    /// Reads the decision with a quorum. After an error, the last one stays in force.
    pub(crate) async fn refresh(&mut self, app: &AppState) -> Result<(), String> {
        let found = read(app).await;
        self.next_read = Instant::now()
            + if found.is_ok() {
                READ_INTERVAL
            } else {
                READ_TIMEOUT
            };
        // A rollback writes the key too. If it is missing, a deletion or an old backup must not
        // close the ports of all hosts.
        if let Ok(Some(new)) = &found
            && self.known.as_ref() != Some(new)
        {
            self.known = Some(new.clone());
            self.is_saved = false;
        }
        app.consul_switch
            .send_replace(Some(Arc::new(self.known.clone().unwrap_or_default())));
        self.save(app).await;
        found.map(drop)
    }

    async fn save(&mut self, app: &AppState) {
        let Some(file) = self.file.clone() else {
            return;
        };
        if self.is_saved {
            return;
        }
        let json = serde_json::to_vec(&self.known).expect("the keys of its map are texts");
        let saved = spawn_blocking(move || hivemind_base::atomic_file::replace(&file, &json))
            .await
            .unwrap_or_else(|error| Err(error.into()));
        self.is_saved = saved.is_ok();
        let problem = saved.err().map(|error| {
            format!("cannot save {FILE}: {error}; check the disk of the data directory")
        });
        app.handle
            .set_problems_of("copy of the switch", ProblemKind::Storage, problem);
    }
}

async fn read(app: &AppState) -> Result<Option<ConsulSwitch>, String> {
    let table = StreamName::new(ConsulSwitch::TABLE).expect("a valid name");
    let region = app
        .handle
        .region(RegionName::GLOBAL)
        .without_copies()
        .with_table(table);
    let deadline = Instant::now() + READ_TIMEOUT;
    let found = loop {
        match timeout_at(deadline, region.get_json(ConsulSwitch::KEY)).await {
            Ok(Ok(found)) => break Ok(found.map(|found| found.value)),
            Ok(Err(error)) if error.is_missing_stream() => break Ok(None),
            Ok(Err(error)) if !error.is_temporary() => {
                break Err(format!(
                    "cannot read whether this site has switched from Consul: {error}"
                ));
            }
            Ok(Err(error)) if Instant::now() < deadline => {
                tracing::debug!(%error, "cannot read the switch from Consul; retrying");
                sleep(RETRY_DELAY).await;
            }
            // A lost quorum or link is reported as a separate problem.
            Ok(Err(_)) | Err(_) => {
                return Err("it gets no answer from the voters; see `hivemind problems`".to_owned());
            }
        }
    };
    app.handle
        .set_problems_of("standby", ProblemKind::Role, found.as_ref().err().cloned());
    found
}

/// Whether a process listens at this address, or at an overlapping one.
///
/// A reusable socket that does not listen is in no process's way. So an agent can start at this
/// very moment.
pub(crate) fn is_taken(address: SocketAddr) -> bool {
    let bind = || {
        let (socket, address) = create_socket(
            with_ipv4_fallback(address),
            socket2::Type::STREAM,
            socket2::Protocol::TCP,
        )?;
        if address.is_ipv6() {
            socket.set_only_v6(true)?;
        }
        socket.set_reuse_address(true)?;
        socket.bind(&address.into())
    };
    bind().is_err_and(|error: io::Error| error.kind() == io::ErrorKind::AddrInUse)
}

/// Follows the index of Consul's keys at the agent of this host, while a command asks for it.
///
/// It keeps the highest index when the agent stops. So the command also learns of a write between
/// its last request and that stop.
pub(crate) struct AgentWatch {
    newest: watch::Receiver<Option<u64>>,
    last_request: Instant,
    _followers: JoinSet<()>,
}

impl AgentWatch {
    /// Waits a moment for the first index.
    pub(crate) async fn start(addresses: &[SocketAddr]) -> Self {
        let (sender, mut newest) = watch::channel(None);
        let followers = addresses
            .iter()
            .map(|address| follow_index(*address, sender.clone()))
            .collect();
        drop(timeout(AGENT_TIMEOUT, newest.changed()).await);
        AgentWatch {
            newest,
            last_request: Instant::now(),
            _followers: followers,
        }
    }

    /// `None` if the agent has only HTTPS, or hides the index.
    pub(crate) fn answer(&mut self) -> Option<u64> {
        self.last_request = Instant::now();
        *self.newest.borrow()
    }

    pub(crate) fn is_unused(&self) -> bool {
        self.last_request.elapsed() > WATCH_TIME
    }
}

async fn follow_index(address: SocketAddr, newest: watch::Sender<Option<u64>>) {
    let mut known = None;
    loop {
        let start = Instant::now();
        let query = timeout(2 * AGENT_WAIT, index_after(address, known.unwrap_or(0)));
        let result = query.await.unwrap_or_else(|elapsed| Err(elapsed.into()));
        let index = result
            .inspect_err(|error| tracing::debug!(%address, %error, "cannot query Consul's agent"))
            .ok();
        if index > known {
            known = index;
            newest.send_modify(|newest| *newest = index.max(*newest));
        } else {
            // A long poll is sent again at once.
            sleep(RETRY_DELAY.saturating_sub(start.elapsed())).await;
        }
    }
}

/// Sends one blocking query to the agent at this address of the host.
async fn index_after(address: SocketAddr, known: u64) -> Result<u64, Box<dyn Error + Send + Sync>> {
    // A connection to the wildcard address goes to loopback.
    let mut connection = HttpSender::default()
        .open(TcpStream::connect(address).await?, None)
        .await?;
    let path = format!(
        "/v1/{CONSUL_INDEX_PATH}&wait={}s&index={known}",
        AGENT_WAIT.as_secs()
    );
    let answer = connection
        .send(request(Method::GET, "localhost", &path).body(String::new())?)
        .await?;
    let index = answer
        .headers
        .get("x-consul-index")
        .ok_or("the response has no X-Consul-Index")?;
    Ok(index.to_str()?.parse()?)
}
