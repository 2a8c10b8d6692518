//! Finds published addresses that refuse connections although the check of their port passes,
//! because the application listens elsewhere.
//!
//! This only reports. Clients may still reach the application, for example through a rule of the
//! firewall, so no answer changes.

use std::collections::{BTreeMap, BTreeSet};
use std::future::pending;
use std::io::ErrorKind;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use hivemind_base::net::is_local_address;
use hivemind_base::supervisor::ProblemSources;
use hivemind_sections::HealthStatus;
use hivemind_sections::catalog::{HostServices, ServiceEntry};
use hivemind_types::problem::ProblemKind;
use hivemind_types::role::ProblemReporter;
use hivemind_types::{ExpectedDuring, ProblemSubject, Symptom};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

/// The time between two rounds. A port must refuse in two of them. By then, a usual check has
/// noticed an application that has ended.
const INTERVAL: Duration = Duration::from_secs(15);
/// The own kernel refuses at once. A longer wait means that the application is busy.
const TIMEOUT: Duration = Duration::from_millis(200);

/// The name of the service at each address.
type Ports = BTreeMap<SocketAddr, String>;

/// Tries the ports until it is dropped.
pub(crate) struct PublishedPorts {
    ports: watch::Sender<Ports>,
    _abort: JoinSet<()>,
}

impl PublishedPorts {
    pub(crate) fn start(problems: &ProblemSources) -> Self {
        let (ports, mut current) = watch::channel(Ports::new());
        let reporter = problems.source();
        let mut supervisor = problems.supervisor("tries the published ports");
        let mut abort = JoinSet::new();
        abort.spawn(async move {
            while supervisor
                .must_restart(run(&mut current, &reporter), pending::<()>())
                .await
            {}
        });
        PublishedPorts {
            ports,
            _abort: abort,
        }
    }

    /// Continues with what the host has just published.
    pub(crate) fn set(&self, services: &HostServices, of_host: &[IpAddr]) {
        let mut ports = Ports::new();
        for entry in services
            .entries
            .iter()
            .filter(|entry| has_passing_port(entry, services))
        {
            let own: Option<IpAddr> = entry.address.parse().ok();
            let addresses = if entry.address.is_empty() {
                of_host
            } else {
                own.as_slice()
            };
            ports.extend(
                addresses
                    .iter()
                    .map(|ip| (SocketAddr::new(*ip, entry.port), entry.label())),
            );
        }
        self.ports.send_replace(ports);
    }
}

/// Without a check that connects to it, a port may be one of UDP.
fn has_passing_port(entry: &ServiceEntry, services: &HostServices) -> bool {
    let passes = entry
        .checks
        .values()
        .all(|check| check.health.status != HealthStatus::Failing);
    passes && services.checks_port_of(entry) && entry.drain.is_none() && !entry.awaits_check
}

async fn run(ports: &mut watch::Receiver<Ports>, reporter: &ProblemReporter) {
    let mut refused_before = BTreeSet::new();
    loop {
        // An idle host should not wake up. If the sender is gone, this task is being aborted.
        if refused_before.is_empty() {
            drop(ports.wait_for(|ports| !ports.is_empty()).await);
        }
        sleep(INTERVAL).await;
        let current = ports.borrow().clone();
        let mut refused = BTreeSet::new();
        for address in current.keys() {
            if refuses(*address).await {
                refused.insert(*address);
            }
        }
        reporter.report(
            refused
                .intersection(&refused_before)
                .map(|address| symptom(*address, &current[address]))
                .collect(),
        );
        refused_before = refused;
    }
}

async fn refuses(address: SocketAddr) -> bool {
    // A router that translates an address often refuses only the hosts behind it.
    if !is_local_address(address.ip()) {
        return false;
    }
    let Ok(Err(error)) = timeout(TIMEOUT, TcpStream::connect(address)).await else {
        return false;
    };
    matches!(
        error.kind(),
        ErrorKind::ConnectionRefused | ErrorKind::HostUnreachable
    )
}

fn symptom(address: SocketAddr, service: &str) -> Symptom {
    let message = format!(
        "the service `{service}` refuses connections at its published address {address}, although its check passes; check that the \
         program listens there, and not only on loopback or with another version of IP, or correct `addresses` in the host files"
    );
    Symptom::new(ProblemKind::Role, "refuses", message)
        .about(ProblemSubject::Service(service.to_owned()))
        .expected(ExpectedDuring::Drain)
}

#[cfg(test)]
mod tests {
    use hivemind_sections::Health;
    use hivemind_sections::catalog::{CheckSpec, Probe, UrlProbe};
    use tokio::net::TcpSocket;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_refusing_address_is_a_problem_only_while_the_check_of_its_port_passes() {
        let (sender, mut problems) = watch::channel(Vec::new());
        let sources = ProblemSources::new(ProblemReporter::new(move |problems| {
            drop(sender.send_replace(problems))
        }));
        let closed = TcpSocket::new_v4().unwrap();
        closed.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let address = closed.local_addr().unwrap();
        let check = CheckSpec {
            probe: Probe::Url(UrlProbe::new(format!("tcp://{address}"))),
            ..Default::default()
        };
        let ports = PublishedPorts::start(&sources);
        for (status, count) in [(HealthStatus::Passing, 1), (HealthStatus::Failing, 0)] {
            let mut entry = ServiceEntry::new("web", address.port());
            entry.checks.insert(
                String::new(),
                check.state(
                    String::new(),
                    Health {
                        status,
                        output: String::new(),
                    },
                ),
            );
            ports.set(&HostServices::new(vec![entry]), &[address.ip()]);
            timeout(
                Duration::from_hours(24),
                problems.wait_for(|problems| problems.len() == count),
            )
            .await
            .unwrap()
            .unwrap();
        }
    }
}
