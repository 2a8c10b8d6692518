//! The scenarios `dead-rack` and `false-alarm`: many daemons fall silent at once.
//!
//! In the first, their machines are dead, and must leave DNS long before the leader has removed them
//! all. In the second, their applications work, and none may leave before its removal.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::Duration;

use hivemind_sections::ProbeSchedule;

use super::{START_INTERVAL, ScenarioRun};
use crate::checkers::{Invariant, Violation};
use crate::latency_samples::LatencyMetric;
use crate::network::Slot;
use crate::node::NodeKind;
use crate::port_prober::PortProber;
use crate::roles;

/// The default size, which has several neighborhoods.
pub(super) const NODES: u32 = 120;
/// A tenth of the nodes falls silent, and in a small cluster this many.
const MIN_SILENT: u32 = 40;
/// The time within which dead machines must leave DNS, and the length of a false alarm.
const TIME_LIMIT: Duration = Duration::from_secs(20);
/// DNS is queried after this many rounds of probes.
const ROUNDS_PER_QUERY: u32 = 5;

struct Outage {
    /// All hosts, by the address of their instances.
    hosts: BTreeMap<IpAddr, Slot>,
    silent: Vec<Slot>,
    dead: BTreeSet<IpAddr>,
    probers: BTreeMap<Slot, PortProber>,
}

impl ScenarioRun<'_> {
    pub(super) fn run_dead_rack(&mut self) -> Result<(), Violation> {
        let mut outage = self.begin_outage()?;
        let silent = outage
            .hosts
            .iter()
            .filter(|(_, slot)| outage.silent.contains(slot));
        outage.dead = silent.map(|(address, _)| *address).collect();
        let begin = self.world.now();
        while let Some(server) = self.probe_and_query(&mut outage)? {
            if self.world.now().since(begin) > TIME_LIMIT {
                let at = self.world.context(server);
                let count = self.served_by(server).intersection(&outage.dead).count();
                return Err(at.violation(
                    Invariant::L2,
                    format!("it still answers with {count} dead machines"),
                ));
            }
        }
        let took = self.world.now().since(begin);
        self.world
            .add_sample(LatencyMetric::AllRemovedFromDns, took);
        // Reports become rare, and lists expire. That must bring no machine back.
        while self.world.now().since(begin) < self.options.duration.unwrap_or(TIME_LIMIT * 2) {
            if let Some(server) = self.probe_and_query(&mut outage)? {
                let at = self.world.context(server);
                return Err(at.violation(Invariant::S16, "a dead machine has returned to DNS"));
            }
        }
        self.end_outage(outage)
    }

    pub(super) fn run_false_alarm(&mut self) -> Result<(), Violation> {
        let mut outage = self.begin_outage()?;
        let end = self.world.now() + self.options.duration.unwrap_or(TIME_LIMIT);
        while self.world.now() < end {
            self.probe_and_query(&mut outage)?;
        }
        self.end_outage(outage)
    }

    fn begin_outage(&mut self) -> Result<Outage, Violation> {
        // Measuring each removal would cost more than the rest of the run.
        self.world.set_measuring(false);
        let hosts = self.slots(|node| node.kind == NodeKind::Host);
        let count = MIN_SILENT
            .min(self.options.nodes / 3)
            .max(self.options.nodes / 10);
        let servers = self.slots(|node| node.kind == NodeKind::Subscriber);
        let mut outage = Outage {
            silent: self.rng.sample(&hosts, count as usize),
            hosts: (1..).map(roles::host_address).zip(hosts).collect(),
            dead: BTreeSet::new(),
            probers: servers
                .into_iter()
                .map(|slot| (slot, PortProber::default()))
                .collect(),
        };
        self.run_for(super::SETTLE_TIME)?;
        self.probe_and_query(&mut outage)?;
        for &slot in &outage.silent {
            self.world.kill(slot);
        }
        Ok(outage)
    }

    /// Starts the silent hosts again. All must return to DNS.
    fn end_outage(&mut self, mut outage: Outage) -> Result<(), Violation> {
        for &slot in &outage.silent {
            self.world.start(slot)?;
            self.world.run_for(START_INTERVAL)?;
        }
        outage.dead.clear();
        let end = self.world.now() + TIME_LIMIT * 3;
        for server in Vec::from_iter(outage.probers.keys().copied()) {
            while self.served_by(server).len() < outage.hosts.len() {
                if self.world.now() > end {
                    let at = self.world.context(server);
                    return Err(at.violation(Invariant::L1, "it lacks hosts that have returned"));
                }
                self.probe(&mut outage)?;
            }
        }
        Ok(())
    }

    fn probe(&mut self, outage: &mut Outage) -> Result<(), Violation> {
        for _ in 0..ROUNDS_PER_QUERY {
            for (&server, prober) in &mut outage.probers {
                let view = self
                    .world
                    .node(server)
                    .view()
                    .expect("DNS servers keep running");
                let is_dead = |address| outage.dead.contains(&address);
                if let Some(results) = prober.round(view, is_dead, self.world.now()) {
                    self.world.report_ports(server, results)?;
                }
            }
            self.run_for(ProbeSchedule::ROUND)?;
        }
        Ok(())
    }

    /// Returns a DNS server that answers with a dead machine.
    fn probe_and_query(&mut self, outage: &mut Outage) -> Result<Option<Slot>, Violation> {
        self.probe(outage)?;
        let mut outdated = None;
        for &server in outage.probers.keys() {
            let served = self.served_by(server);
            if !served.is_disjoint(&outage.dead) {
                outdated = Some(server);
            }
            for (address, &host) in &outage.hosts {
                if !served.contains(address) && !outage.dead.contains(address) {
                    self.check_may_be_missing(server, host)?;
                }
            }
        }
        Ok(outdated)
    }

    fn served_by(&self, server: Slot) -> BTreeSet<IpAddr> {
        let process = self.world.node(server).process.as_ref();
        let zone = process.and_then(|process| process.zone.as_ref());
        roles::served_addresses(zone.expect("DNS servers keep running"))
    }

    /// A host with open ports leaves only by its removal, or if the server itself probes its daemon.
    fn check_may_be_missing(&self, server: Slot, host: Slot) -> Result<(), Violation> {
        let view = self
            .world
            .node(server)
            .view()
            .expect("DNS servers keep running");
        let name = &self.world.node(host).name;
        let home = |node| view.cluster_state.neighborhood_of(node).map(|(id, _)| id);
        match view.member_by_name(name) {
            Some(member) if home(member.node) != home(view.node) => {
                let details = format!("{name} is a member with open ports, but has left DNS");
                Err(self
                    .world
                    .context(server)
                    .violation_with(Invariant::S5, name, details))
            }
            Some(_) | None => Ok(()),
        }
    }
}
