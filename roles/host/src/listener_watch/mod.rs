//! Notices at once that the process of an instance is gone, by watching its listening socket.
//!
//! A health check needs seconds for that, because a failure is lasting: it raises a problem, and
//! counts as an outage. Skipping an instance is free to undo. So the host publishes a *hint*
//! ([`ServiceEntry::lost_listener`]), which only changes the choice of instances.
//!
//! The watch opens no connection. It covers an instance only if a listener on this machine has
//! served its port while its checks passed. That leaves out other machines, UDP and NAT rules.

mod change_alarm;
mod crashes;
mod instance;

use std::collections::BTreeMap;
use std::future::pending;
use std::io;
use std::net::IpAddr;

use hivemind_base::net::{SocketDiag, TcpSocket, is_local_address};
use hivemind_sections::catalog::{CheckKey, HostServices, ServiceEntry, ServiceKey};
use hivemind_sections::{HealthStatus, ServiceSelector};
use hivemind_types::ids::NodeName;
use hivemind_types::problem::ProblemKind;
use hivemind_types::{ProblemSubject, Symptom};
use tokio::time::{Instant, sleep_until, timeout_at};

use self::change_alarm::ChangeAlarm;
use self::instance::{Checks, Instance, Sockets};
use crate::health_checks::HealthChecks;

/// Where an instance accepts its clients.
#[derive(PartialEq, Eq)]
struct Endpoint {
    port: u16,
    addresses: Vec<IpAddr>,
    /// Whether these are the addresses of the host. A router may translate them to local ones.
    is_of_host: bool,
}

impl Endpoint {
    /// `listeners` are sorted by their ports.
    fn sockets_in(&self, listeners: &[TcpSocket]) -> Sockets {
        let first = listeners.partition_point(|socket| socket.local.port() < self.port);
        let serves = |ip: IpAddr| ip.is_unspecified() || self.addresses.contains(&ip);
        listeners[first..]
            .iter()
            .take_while(|socket| socket.local.port() == self.port)
            .filter(|socket| serves(socket.local.ip()))
            .map(|socket| socket.inode)
            .collect()
    }

    fn is_on_this_machine(&self) -> bool {
        self.is_of_host || self.addresses.iter().copied().any(is_local_address)
    }
}

/// An instance that is watched as soon as it has a listener.
struct Candidate {
    /// The name and the port, for people.
    name: ServiceSelector,
    endpoint: Endpoint,
    instance: Instance,
}

impl Candidate {
    fn verdict(&self) -> (bool, bool, bool, u32) {
        (
            self.instance.has_lost_listener(),
            self.instance.is_crash_loop(),
            self.instance.crashes.are_frequent(),
            self.instance.crashes.published(),
        )
    }

    /// Returns whether the hint or the problem has changed.
    fn update(&mut self, listeners: &[TcpSocket], now: Instant) -> bool {
        let mut sockets = self.endpoint.sockets_in(listeners);
        // A local server may listen on all addresses, with the port of a remote instance.
        if !self.instance.is_watched() && !sockets.is_empty() && !self.endpoint.is_on_this_machine()
        {
            sockets.clear();
        }
        let before = self.verdict();
        self.instance.update(sockets, now);
        self.instance.crashes.update(now);
        if self.instance.has_lost_listener() && !before.0 {
            tracing::info!("{} has stopped listening", self.name);
        }
        self.verdict() != before
    }
}

pub(crate) struct ListenerWatch {
    host: NodeName,
    is_enabled: bool,
    /// `None` before the first look, and after an error.
    kernel: Option<SocketDiag>,
    /// `None` while no instance is watched.
    alarm: Option<ChangeAlarm>,
    /// Whether an error has been logged.
    has_warned: bool,
    candidates: BTreeMap<ServiceKey, Candidate>,
}

impl ListenerWatch {
    pub(crate) fn new(host: NodeName, is_enabled: bool) -> Self {
        ListenerWatch {
            host,
            is_enabled,
            kernel: None,
            alarm: None,
            has_warned: false,
            candidates: BTreeMap::new(),
        }
    }

    /// Continues with the services that the host is about to publish, and sets their hints.
    pub(crate) fn mark(
        &mut self,
        services: &mut HostServices,
        of_host: &[IpAddr],
        checks: &HealthChecks,
    ) {
        if !self.is_enabled {
            return;
        }
        let now = Instant::now();
        let mut known = std::mem::take(&mut self.candidates);
        for entry in services.entries.iter().filter(|entry| can_watch(entry)) {
            let key = entry.key();
            let addresses = entry.addresses(&self.host, of_host);
            let endpoint = Endpoint {
                port: entry.port,
                is_of_host: entry.address.is_empty() || addresses == of_host,
                addresses: addresses.iter().map(IpAddr::to_canonical).collect(),
            };
            let checks = checks_of(entry, checks);
            let mut instance = match known.remove(&key) {
                Some(known) if known.endpoint == endpoint => known.instance,
                _ => Instance::new(now),
            };
            if instance.checks.is_failing && !checks.is_failing {
                instance.next_look = now;
            }
            instance.checks = checks;
            instance.may_stop = entry.drain.is_some() || services.is_shutting_down;
            let candidate = Candidate {
                name: entry.into(),
                endpoint,
                instance,
            };
            self.candidates.insert(key, candidate);
        }
        // The watch must begin before clients get an instance, and a recovery needs no second config.
        if self.next_look().is_some_and(|due| due <= now) {
            self.look();
        }
        self.add_hints(services);
    }

    /// Forgets the losses of instances that have a new process, so that a repair is not held back.
    pub(crate) fn forget(&mut self, entries: &[ServiceEntry]) {
        for entry in entries {
            self.candidates.remove(&entry.key());
        }
    }

    /// Sets the hints as of the last look.
    pub(crate) fn add_hints(&self, services: &mut HostServices) {
        for entry in &mut services.entries {
            let instance = self.candidates.get(&entry.key()).map(|own| &own.instance);
            entry.lost_listener =
                !entry.checks.is_empty() && instance.is_some_and(Instance::has_lost_listener);
            entry.crashes = instance.map_or(0, |instance| instance.crashes.published());
        }
    }

    /// Waits until [`mark`](Self::mark) or [`problems`](Self::problems) has another result. Cancel
    /// safe.
    pub(crate) async fn changed(&mut self) {
        loop {
            match (self.next_look(), &self.alarm) {
                (Some(due), Some(alarm)) => _ = timeout_at(due, alarm.rung()).await,
                (Some(due), None) => sleep_until(due).await,
                (None, _) => {
                    self.alarm = None;
                    pending().await
                }
            }
            if self.look() {
                return;
            }
        }
    }

    /// One for each instance that keeps crashing. Its checks may all pass.
    pub(crate) fn problems(&self) -> impl Iterator<Item = Symptom> {
        let describe = |Candidate { name, instance, .. }: &Candidate| {
            let message = if instance.is_crash_loop() {
                format!(
                    "the service `{name}` keeps restarting. Until it has listened for a minute, clients get other instances if \
                     there are any. Look at its log"
                )
            } else if instance.crashes.are_frequent() {
                format!(
                    "the service `{name}` has crashed or restarted at least three times in ten minutes. Look at its log"
                )
            } else {
                return None;
            };
            let symptom = Symptom::new(ProblemKind::Role, "restarts", message);
            Some(symptom.about(ProblemSubject::Service(name.to_string())))
        };
        self.candidates.values().filter_map(describe)
    }

    fn next_look(&self) -> Option<Instant> {
        self.candidates
            .values()
            .map(|candidate| candidate.instance.next_look)
            .min()
    }

    /// Returns whether a hint or a problem has changed.
    fn look(&mut self) -> bool {
        let mut has_changed = false;
        let listeners = self.confirmed_listeners();
        let now = Instant::now();
        let listeners = listeners.unwrap_or_else(|error| {
            if !std::mem::replace(&mut self.has_warned, true) {
                tracing::warn!(
                    %error,
                    "cannot list the listening sockets, so only health checks notice a crashed application; \
                     allow AF_NETLINK and load the kernel module tcp_diag, or set roles.host.watch_listeners = false"
                );
            }
            // This says nothing about the listeners, so all instances begin again without a hint.
            for candidate in self.candidates.values_mut() {
                if candidate.instance.is_watched() {
                    let checks = std::mem::take(&mut candidate.instance.checks);
                    candidate.instance = Instance::new(now);
                    candidate.instance.checks = checks;
                    has_changed = true;
                }
            }
            Vec::new()
        });
        for candidate in self.candidates.values_mut() {
            if candidate.instance.is_watched() || candidate.instance.next_look <= now {
                has_changed |= candidate.update(&listeners, now);
            }
        }
        if !self
            .candidates
            .values()
            .any(|own| own.instance.is_watched())
        {
            self.alarm = None;
        } else if self.alarm.is_none() {
            self.alarm = ChangeAlarm::start()
                .inspect_err(|error| tracing::warn!(%error, "cannot watch the listening sockets"))
                .ok();
        }
        if let Some(alarm) = &self.alarm {
            let instances = self.candidates.values().map(|own| &own.instance);
            let watched: Sockets = instances.flat_map(Instance::sockets).copied().collect();
            let listeners = listeners.into_iter();
            alarm.set_known(listeners.filter(|one| watched.contains(&one.inode)));
        }
        has_changed
    }

    /// The listeners, sorted by their ports.
    fn confirmed_listeners(&mut self) -> io::Result<Vec<TcpSocket>> {
        let mut kernel = match self.kernel.take() {
            Some(kernel) => kernel,
            None => SocketDiag::open()?,
        };
        let mut listeners = kernel.listeners()?;
        listeners.sort_unstable_by_key(|socket| socket.local.port());
        let is_missing = |candidate: &Candidate| {
            let sockets = candidate.endpoint.sockets_in(&listeners);
            candidate.instance.misses_listener_in(&sockets)
        };
        // One list can skip a socket while another one closes.
        if self.candidates.values().any(is_missing) {
            listeners.extend(kernel.listeners()?);
            listeners.sort_unstable_by_key(|socket| socket.local.port());
        }
        self.kernel = Some(kernel);
        Ok(listeners)
    }
}

/// A drain or an awaited result already holds an instance back, and its next process starts afresh.
fn can_watch(entry: &ServiceEntry) -> bool {
    entry.port != 0 && !entry.checks.is_empty() && entry.drain.is_none() && !entry.awaits_check
}

fn checks_of(entry: &ServiceEntry, all: &HealthChecks) -> Checks {
    let mut checks = Checks::default();
    let mut key = CheckKey::only(entry.key());
    for (id, check) in &entry.checks {
        key.id.clone_from(id);
        checks.is_failing |= check.health.status == HealthStatus::Failing;
        let of_kind = if check.kind == "ttl" {
            &mut checks.reports
        } else {
            &mut checks.probes
        };
        of_kind.extend(all.link(&key));
    }
    checks
}
