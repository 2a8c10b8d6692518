//! Brings the syslog messages of this host into the cluster, and those of all hosts to syslog
//! servers.
//!
//! `listener` receives messages on local sockets, and adds them to an `outbox` on disk. `sender`
//! writes them to the stream [`EVENTS`], as soon as the cluster accepts them: none is lost or
//! written twice. A message is an event with the subject `HOST.event.syslogforwarding.DOMAIN`.
//! `forwarder` is a reader of a consumer of this stream.

mod bsd_format;
mod flood_check;
mod forwarder;
mod listener;
mod message;
mod outbox;
mod sender;
mod server_connection;
mod settings;
mod structured_data;

use std::collections::BTreeSet;
use std::future::pending;
use std::num::NonZeroU32;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use hivemind_base::supervisor::{TaskOwner as _, TaskRun, TaskTracker};
use hivemind_core::regions::{EVENTS, StreamName};
use hivemind_core::role::{Metric, MetricsReader};
use hivemind_runtime::NodeHandle;
use hivemind_runtime::outbox::{FOLDER, QUEUE_FOLDER};
use tokio::sync::watch;
use tokio::time::{Duration, timeout};

use forwarder::Forwarder;
use listener::Listener;
pub use message::{SEVERITIES, SyslogMessage};
use outbox::SharedOutbox;
use sender::Sender;
pub use settings::{SourceAddress, SyslogServer, SyslogSource, SyslogTable, parse_list};

/// The second and third part of the subjects.
pub const METHOD: &str = "event.syslogforwarding";
/// The maximum time to finish requests when the daemon stops.
const STOP_TIMEOUT: Duration = Duration::from_secs(2);

fn stream() -> StreamName {
    StreamName::new(EVENTS).expect("a valid name")
}

/// What happened since the start of the daemon.
#[derive(Debug, Default)]
struct Counters {
    received: AtomicU64,
    lost: AtomicU64,
    written: AtomicU64,
    forwarded: AtomicU64,
}

impl Counters {
    fn add(counter: &AtomicU64, count: usize) {
        counter.fetch_add(count as u64, Ordering::Relaxed);
    }
}

/// The running tasks and threads. They stop when this is dropped.
pub struct Syslog {
    counters: Arc<Counters>,
    tasks: TaskTracker,
    stop: watch::Sender<()>,
}

impl Syslog {
    /// Starts what the settings ask for. Call it within a tokio runtime.
    pub fn start(settings: &SyslogTable, data_dir: &Path, node: &NodeHandle) -> Self {
        let (stop, _) = watch::channel(());
        let syslog = Syslog {
            counters: Arc::default(),
            tasks: TaskTracker::new(),
            stop,
        };
        let counters = &syslog.counters;
        let folder = data_dir.join(FOLDER);
        // A domain that is not in the settings any more may still have messages.
        let former = std::fs::read_dir(&folder)
            .into_iter()
            .flatten()
            .flatten()
            .filter(|entry| entry.path().is_dir());
        let former = former
            .filter_map(|entry| entry.file_name().into_string().ok())
            .filter(|name| name != QUEUE_FOLDER);
        let domains: BTreeSet<String> = settings
            .listen
            .iter()
            .map(|source| source.domain.clone())
            .chain(former)
            .collect();
        for domain in domains {
            let outbox = Arc::new(SharedOutbox::new(folder.join(&domain), node.disk_budget()));
            let sender = Sender::new(
                node,
                &domain,
                NonZeroU32::new(settings.max_rate),
                Arc::clone(&outbox),
                Arc::clone(counters),
            );
            syslog.supervise(
                node,
                &format!("writes the syslog messages of the domain {domain}"),
                sender,
                |sender| Box::pin(sender.run()),
            );
            if let Some(source) = settings
                .listen
                .iter()
                .find(|source| source.domain == domain)
            {
                let listener =
                    Listener::new(source.clone(), node.clone(), outbox, Arc::clone(counters));
                syslog
                    .tasks
                    .spawn(listener.run_supervised(syslog.stop.subscribe()));
            }
        }
        for server in &settings.forward {
            let forwarder = Forwarder::new(node, server.clone(), Arc::clone(counters));
            syslog.supervise(
                node,
                &format!("sends syslog messages to {}", server.as_str()),
                forwarder,
                |forwarder| Box::pin(forwarder.run()),
            );
        }
        syslog
    }

    /// Spawns a task that must run until the stop, which cancels it.
    fn supervise<S: Send + 'static>(
        &self,
        node: &NodeHandle,
        job: &str,
        mut state: S,
        run: fn(&mut S) -> TaskRun<'_>,
    ) {
        let mut supervisor = node.supervisor(job);
        let mut stop = self.stop.subscribe();
        self.tasks.spawn(async move {
            tokio::select! {
                () = async { while supervisor.must_restart(run(&mut state), pending::<()>()).await {} } => {}
                _ = stop.changed() => {}
            }
        });
    }

    /// The counters of received and forwarded messages.
    pub fn metrics(&self) -> MetricsReader {
        let counters = Arc::clone(&self.counters);
        let read = move || {
            let metric = |name, help, value: &AtomicU64| Metric {
                name,
                help,
                value: value.load(Ordering::Relaxed),
            };
            vec![
                metric(
                    "hivemind_syslog_received_total",
                    "Syslog messages that this host received.",
                    &counters.received,
                ),
                metric(
                    "hivemind_syslog_written_total",
                    "Syslog messages of this host that the cluster has.",
                    &counters.written,
                ),
                metric(
                    "hivemind_syslog_lost_total",
                    "Syslog messages that were lost because the outbox was full.",
                    &counters.lost,
                ),
                metric(
                    "hivemind_syslog_forwarded_total",
                    "Syslog messages that this host sent to syslog servers.",
                    &counters.forwarded,
                ),
            ]
        };
        MetricsReader::new(read)
    }

    /// Stops to receive messages, and ends all tasks. What the cluster does not have stays in the
    /// outbox.
    pub async fn stop(self) {
        drop(self.stop);
        // A task may wait for a disk that does not respond.
        let _ = timeout(STOP_TIMEOUT, self.tasks.wait_until_empty()).await;
    }
}
