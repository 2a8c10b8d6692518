//! A DNS server over UDP and TCP. It answers from the current zone, which can be replaced while it
//! runs.

mod bind;
mod closed_port;
mod counters;
mod outside_names;
mod problems;
mod query_context;
mod reflection_limit;
mod send_batch;
mod tcp;
mod udp;

use std::convert::Infallible;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use hivemind_base::supervisor::ProblemSources;
use hivemind_types::role::{Apply, ProblemReporter};
use quinn_udp::UdpSocketState;
use tokio::net::{TcpListener, UdpSocket};
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::last_valid_store::LastValidStore;
use crate::zone::Zone;
pub use bind::DnsBindError;
pub(crate) use bind::check_address;
use counters::Counters;
pub use counters::Statistics;
use outside_names::OutsideNames;
pub(crate) use problems::missing_address;

/// The default of [`Server::limit_reflection`].
pub(crate) const DEFAULT_REFLECTION_LIMIT: u32 = 64 << 10;

/// A running DNS server. Dropping it aborts all requests; [`stop`](Self::stop) completes them
/// first.
#[derive(Debug)]
pub struct Server {
    addresses: Vec<SocketAddr>,
    shared: Arc<Shared>,
    tasks: JoinSet<()>,
    problems: ProblemSources,
    /// Whether the task runs that reports ignored data.
    is_reporting: bool,
}

/// State that the tasks of a server share.
#[derive(Debug)]
struct Shared {
    zone: watch::Sender<Arc<Zone>>,
    stop: watch::Sender<bool>,
    counters: Counters,
    outside_names: OutsideNames,
    /// In bytes per second. 0 means no limit.
    reflection_limit: AtomicU32,
}

impl Shared {
    /// The current zone. The lock is only held for this call.
    fn zone(&self) -> Arc<Zone> {
        self.zone.borrow().clone()
    }

    /// Waits until the server is stopped.
    async fn stopped(&self) {
        let mut stop = self.stop.subscribe();
        // This cannot fail, since `self` has the sender.
        let _ = stop.wait_for(|stop| *stop).await;
    }

    /// Runs the lookups of outside names until the server is stopped.
    async fn look_up_names(&self) {
        tokio::select! {
            () = self.outside_names.run() => {}
            () = self.stopped() => {}
        }
    }

    /// The current zone. Returns `last` if it is still current, which avoids changing its reference
    /// count.
    fn newer_zone(&self, last: Arc<Zone>) -> Arc<Zone> {
        let current = self.zone.borrow();
        if Arc::ptr_eq(&current, &last) {
            last
        } else {
            current.clone()
        }
    }
}

impl Server {
    /// Binds all `addresses` for UDP and TCP, and starts to answer from `zone`. Port 0 chooses a
    /// free port. If the kernel has no IPv6, the IPv4 addresses are enough, and `[::]` stands for
    /// `0.0.0.0`. The machine must have one of the addresses; it may get the others later.
    ///
    /// # Errors
    /// An address cannot be bound. Then none is.
    ///
    /// # Panics
    /// If not called in a tokio runtime with io and time enabled.
    pub fn bind(addresses: &[SocketAddr], zone: Zone) -> Result<Self, DnsBindError> {
        if addresses.is_empty() {
            return Err(DnsBindError::NoAddress);
        }
        let mut server = Server::without_addresses(zone);
        server.listen(addresses, false)?;
        Ok(server)
    }

    pub(crate) fn without_addresses(zone: Zone) -> Self {
        let shared = Arc::new(Shared {
            zone: watch::Sender::new(Arc::new(zone)),
            stop: watch::Sender::new(false),
            counters: Counters::default(),
            outside_names: OutsideNames::default(),
            reflection_limit: DEFAULT_REFLECTION_LIMIT.into(),
        });
        let mut server = Server {
            addresses: Vec::new(),
            shared,
            tasks: JoinSet::new(),
            problems: ProblemSources::default(),
            is_reporting: false,
        };
        server.start_lookups();
        server
    }

    /// A server without addresses that shares the zone, the counters and the stop of this one.
    /// Dropping it frees only its own addresses.
    pub(crate) fn twin(&self) -> Self {
        Server {
            addresses: Vec::new(),
            shared: self.shared.clone(),
            tasks: JoinSet::new(),
            problems: self.problems.clone(),
            is_reporting: true,
        }
    }

    /// Binds more addresses, or none of them. Their UDP ports look closed until the zone is ready.
    pub(crate) fn listen_for_later(
        &mut self,
        addresses: &[SocketAddr],
    ) -> Result<(), DnsBindError> {
        // A port that the system chooses is for a caller that queries it at once.
        self.listen(
            addresses,
            addresses.iter().all(|address| address.port() != 0),
        )
    }

    fn listen(
        &mut self,
        addresses: &[SocketAddr],
        waits_for_zone: bool,
    ) -> Result<(), DnsBindError> {
        let mut sockets = Vec::new();
        let mut missing = 0;
        let given = addresses;
        let addresses = usable_addresses(addresses);
        for address in given.iter().filter(|address| !addresses.contains(address)) {
            tracing::warn!(%address, "not answering DNS at this address, because the kernel has no IPv6");
        }
        for address in &addresses {
            let (udp, tcp) = match bind::bind(*address, false) {
                Err(error @ DnsBindError::NotLocal { .. }) => {
                    missing += 1;
                    if missing == addresses.len() {
                        return Err(error);
                    }
                    bind::bind(*address, true)?
                }
                bound => bound?,
            };
            let socket_error = |source| DnsBindError::Other {
                address: *address,
                protocol: "udp",
                source,
            };
            let bound = udp.local_addr().map_err(socket_error)?;
            let state = UdpSocketState::new((&udp).into()).map_err(socket_error)?;
            sockets.push((bound, udp, state, tcp));
        }
        for (bound, udp, state, tcp) in sockets {
            self.start(bound, udp, state, tcp, waits_for_zone);
        }
        Ok(())
    }

    fn start_lookups(&mut self) {
        let mut supervisor = self
            .problems
            .supervisor("looks up names outside the DNS zones");
        let shared = self.shared.clone();
        self.tasks.spawn(async move {
            while supervisor
                .must_restart(shared.look_up_names(), shared.stopped())
                .await
            {}
        });
    }

    fn start(
        &mut self,
        address: SocketAddr,
        udp: UdpSocket,
        state: UdpSocketState,
        tcp: TcpListener,
        waits_for_zone: bool,
    ) {
        tracing::info!(%address, "answering DNS over UDP and TCP");
        self.addresses.push(address);
        let mut supervisor = self
            .problems
            .supervisor(format!("answers DNS over UDP at {address}"));
        let shared = self.shared.clone();
        let run_supervised = async move {
            let opened = if waits_for_zone {
                closed_port::refuse_until_ready(udp, address, &shared).await
            } else {
                Some((udp, state))
            };
            let Some((udp, state)) = opened else {
                return;
            };
            while supervisor
                .must_restart(udp::serve(&udp, &state, &shared), shared.stopped())
                .await
            {}
        };
        self.tasks.spawn(run_supervised);
        let mut supervisor = self
            .problems
            .supervisor(format!("answers DNS over TCP at {address}"));
        let shared = self.shared.clone();
        self.tasks.spawn(async move {
            while supervisor
                .must_restart(tcp::serve(&tcp, &shared), shared.stopped())
                .await
            {}
        });
    }

    /// The addresses that the server listens on.
    pub fn addresses(&self) -> &[SocketAddr] {
        &self.addresses
    }

    /// Returns the object that replaces the zone of this server.
    pub fn applier(&self) -> ZoneApplier {
        ZoneApplier {
            shared: self.shared.clone(),
            store: None,
        }
    }

    /// From now on, reports ignored data of hosts, failed tasks, and addresses that the machine
    /// does not have, as problems of the node.
    pub fn report_problems(&mut self, reporter: ProblemReporter) {
        self.problems.report_to(reporter);
        if std::mem::replace(&mut self.is_reporting, true) {
            return;
        }
        let shared = self.shared.clone();
        let addresses = self.addresses.clone();
        let reporter = self.problems.source();
        let mut supervisor = self.problems.supervisor("reports ignored DNS data");
        self.tasks.spawn(async move {
            while supervisor
                .must_restart(
                    problems::report(&shared, &addresses, &reporter),
                    shared.stopped(),
                )
                .await
            {}
        });
    }

    /// Limits how many more bytes per second a network (an IPv4 /24 or an IPv6 /56) receives over
    /// UDP than it sends. 0 means no limit.
    ///
    /// This prevents the use of the server for amplification attacks. Responses above the limit are
    /// truncated, so that real clients ask again over TCP. Loopback and private networks have no
    /// limit.
    pub fn limit_reflection(&self, octets_per_second: u32) {
        self.shared
            .reflection_limit
            .store(octets_per_second, Ordering::Relaxed);
    }

    /// The current counters.
    pub fn statistics(&self) -> Statistics {
        self.shared.counters.read()
    }

    /// Returns a function that reads the current counters, also after the server is stopped.
    pub(crate) fn statistics_reader(&self) -> impl Fn() -> Statistics + Send + Sync + use<> {
        let shared = self.shared.clone();
        move || shared.counters.read()
    }

    /// Stops the server. It completes pending queries, closes connections and releases its
    /// addresses.
    pub async fn stop(mut self) {
        self.shared.stop.send_replace(true);
        while self.tasks.join_next().await.is_some() {}
    }
}

/// The addresses that a server binds for those in its settings.
pub(crate) fn usable_addresses(addresses: &[SocketAddr]) -> Vec<SocketAddr> {
    if hivemind_base::net::has_ipv6() {
        addresses.to_vec()
    } else {
        without_ipv6(addresses)
    }
}

/// The addresses to bind if the kernel has no IPv6. All of them if none would be left, so that the
/// error names one.
fn without_ipv6(addresses: &[SocketAddr]) -> Vec<SocketAddr> {
    let mut usable: Vec<SocketAddr> = addresses
        .iter()
        .copied()
        .filter(SocketAddr::is_ipv4)
        .collect();
    for address in addresses.iter().filter(|address| address.is_ipv6()) {
        if address.ip().is_unspecified()
            && usable.iter().all(|other| other.port() != address.port())
        {
            usable.push(SocketAddr::new(
                Ipv4Addr::UNSPECIFIED.into(),
                address.port(),
            ));
        }
    }
    if usable.is_empty() {
        addresses.to_vec()
    } else {
        usable
    }
}

/// Replaces the zone of a running [`Server`]. The change is atomic for queries.
#[derive(Debug)]
pub struct ZoneApplier {
    shared: Arc<Shared>,
    store: Option<LastValidStore>,
}

impl ZoneApplier {
    /// Saves the last valid sections of each zone in `store`. At the next start, pass them to
    /// [`Zone::with_last_valid`].
    #[must_use]
    pub fn with_store(self, store: LastValidStore) -> Self {
        ZoneApplier {
            store: Some(store),
            ..self
        }
    }
}

impl Apply<Zone> for ZoneApplier {
    type Error = Infallible;

    async fn apply(&mut self, desired: Arc<Zone>) -> Result<(), Infallible> {
        self.shared.zone.send_replace(desired.clone());
        if let Some(store) = &mut self.store {
            store.update(&desired).await;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn without_ipv6_the_wildcard_address_stands_for_that_of_ipv4() {
        let parse = |list: &str| {
            list.split(' ')
                .map(|address| address.parse().expect("an address"))
                .collect::<Vec<SocketAddr>>()
        };
        for (given, bound) in [
            ("[::]:53", "0.0.0.0:53"),
            ("[::]:53 10.0.0.1:53", "10.0.0.1:53"),
            ("[::1]:53", "[::1]:53"),
        ] {
            assert_eq!(without_ipv6(&parse(given)), parse(bound));
        }
    }
}
