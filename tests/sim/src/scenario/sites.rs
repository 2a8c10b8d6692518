//! The scenarios `sites` and `voyage`: data centres and ships lose their links, and work by
//! themselves meanwhile.

use std::time::Duration;

use hivemind_core::problem::ProblemKind;
use hivemind_core::settings::Settings;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::feature::FeatureName;
use hivemind_core::wire::site::SiteName;

use super::{Scenario, ScenarioRun, node_name};
use crate::bandwidth::SlowLink;
use crate::checkers::{Invariant, Violation};
use crate::clients::Clients;
use crate::latency_samples::LatencyMetric;
use crate::network::Slot;
use crate::node::NodeKind;
use crate::roles;
use crate::world::World;

/// Two of these are 80 ms apart.
pub(super) const DATA_CENTRE_LINK: SlowLink = SlowLink {
    kbit_per_second: 1_000_000,
    delay: Duration::from_millis(20),
    loss_ppm: 0,
};
pub(super) const SHIP_LINK: SlowLink = SlowLink {
    kbit_per_second: 512,
    delay: Duration::from_millis(280),
    loss_ppm: 20_000,
};
/// One ship in this many has a DNS server, which holds the whole cluster in memory.
const SHIPS_PER_SERVER: u32 = 50;
const DEFAULT_ROUNDS: u32 = 3;
/// After this time, a ship counts as partitioned, and has compared its configs with the shore.
const ROUND: Duration = Duration::from_secs(130);
/// A site follows a change of its own hosts within this time. Most crashes take a fifth of it.
const LOCAL_LIMIT: Duration = Duration::from_secs(20);
/// Linux writes a changed page to the disk within this time.
const WRITE_BACK: Duration = Duration::from_secs(35);
const DEFAULT_VOYAGE: Duration = Duration::from_hours(1);
/// The number of changes aboard during a voyage: one a day, if it takes 30 days.
const LEGS: u32 = 30;
/// The feature of a later version. A new cluster does not enable it.
const NEXT_FEATURE: &str = "next";

fn next_feature() -> FeatureName {
    FeatureName::new(NEXT_FEATURE).expect("the constant is valid")
}

/// A data centre has several neighborhoods. During a voyage, the events that the ship lacks are
/// dropped. In long scenarios, idle timers within a site are slower.
pub(super) fn settings(scenario: Scenario) -> Settings {
    let mut settings = Settings::default();
    settings.control.neighborhoods.max_members = 8;
    settings.control.neighborhoods.min_members = 2;
    if scenario == Scenario::Voyage {
        settings.features.insert(next_feature());
        settings.control.compact_after_events = 20;
    }
    if scenario != Scenario::Sites {
        settings.raft.tick *= 4;
        settings.membership.probe_period *= 4;
        settings.membership.gossip_period *= 10;
    }
    settings
}

/// A site with a DNS server.
#[derive(Clone)]
struct ServedSite {
    server: Slot,
    hosts: Vec<Slot>,
}

impl ServedSite {
    fn resolves(&self, host: Slot, world: &World) -> bool {
        let zone = world
            .node(self.server)
            .process
            .as_ref()
            .and_then(|process| process.zone.as_ref());
        zone.is_some_and(|zone| roles::resolves(zone, &world.node(host).name))
    }
}

impl ScenarioRun<'_> {
    /// Adds the voters, 3 to 20 data centres of ten nodes, and ships of two nodes. So 2,203 nodes
    /// have 20 data centres and 1,000 ships. A cluster that is too small for that has one small
    /// data centre.
    pub(super) fn add_sites(&mut self) {
        let nodes = self.options.nodes;
        let (centres, size) = if nodes < 35 {
            (1, 3)
        } else {
            ((nodes / 100).clamp(3, 20), 10)
        };
        for index in 0..nodes {
            let place = index.saturating_sub(self.voters);
            let aboard = place.checked_sub(centres * size);
            let (site, is_server) = match aboard {
                _ if index < self.voters => (format!("dc{}", index % centres), false),
                None => (format!("dc{}", place / size), place.is_multiple_of(size)),
                Some(place) => (
                    format!("ship{}", place / 2),
                    place.is_multiple_of(2 * SHIPS_PER_SERVER),
                ),
            };
            let slot = if index < self.voters {
                self.world.add(
                    node_name(&format!("voter{}", index + 1)),
                    NodeKind::Voter,
                    Vec::new(),
                )
            } else if is_server {
                self.world.add(
                    node_name(&format!("dns-{site}")),
                    NodeKind::Subscriber,
                    Vec::new(),
                )
            } else {
                self.add_host()
            };
            let link = if aboard.is_some() {
                SHIP_LINK
            } else {
                DATA_CENTRE_LINK
            };
            self.world.put_in_site(
                slot,
                &SiteName::new(&site).expect("the names made in this program are valid"),
                link,
            );
            if aboard.is_some() {
                self.world.put_behind_nat(slot);
            }
        }
    }

    pub(super) fn run_sites(&mut self) -> Result<(), Violation> {
        // A measurement would wait for the nodes that are partitioned.
        self.world.set_measuring(false);
        self.wait_for_write_back()?;
        let begin = self.world.now();
        let mut ships = self.slots(|node| node.is_behind_nat);
        ships.dedup_by_key(|slot| self.world.node(*slot).site.clone());
        let served = [false, true].map(|is_behind_nat| self.served_sites(is_behind_nat));
        let mut rounds: u32 = 0;
        while !self.has_enough_rounds(begin, rounds, DEFAULT_ROUNDS) {
            rounds += 1;
            for &ship in &ships {
                self.world.cut_site_of(ship, self.rng.below(3) == 0);
            }
            let chosen: Vec<ServedSite> = served
                .iter()
                .flat_map(|sites| self.rng.sample(sites, 1))
                .collect();
            for site in &chosen {
                // The first round has only the cut, so a fault of that case shows by itself.
                if rounds.is_multiple_of(2) {
                    self.return_after_cut(site)?;
                }
                self.world.cut_site_of(site.server, true);
                self.change_while_cut_off(site, rounds)?;
            }
            self.run_for(ROUND)?;
            chosen
                .iter()
                .for_each(|site| self.world.cut_site_of(site.server, false));
            self.chaos.clients = Some(Clients::with_permitted_commands(self.rng.fork()));
            self.run_for(Duration::from_secs(5))?;
            self.chaos.clients = None;
            self.run_for(LOCAL_LIMIT)?;
        }
        ships
            .iter()
            .for_each(|ship| self.world.cut_site_of(*ship, false));
        self.run_for(ROUND)
    }

    pub(super) fn run_voyage(&mut self) -> Result<(), Violation> {
        self.world.set_measuring(false);
        self.wait_for_write_back()?;
        let ship = self.served_sites(true).remove(0);
        let ashore = self.served_sites(false)[0].hosts[0];
        let id = self.world.node(ship.server).id();
        self.refuse_for_version(&ship)?;
        self.world.cut_site_of(ship.server, true);
        for leg in 1..=LEGS {
            self.change_while_cut_off(&ship, leg)?;
            self.world
                .publish(ashore, roles::host_sections(ashore.0, leg))?;
            self.world.renew_own_addresses(ashore)?;
            self.run_for(self.options.duration.unwrap_or(DEFAULT_VOYAGE) / LEGS)?;
        }
        // Only the shore can give a host the cluster state again.
        self.world.kill_and_lose_cache(ship.hosts[0]);
        self.world.start(ship.hosts[0])?;
        self.run_for(LOCAL_LIMIT)?;
        self.world.cut_site_of(ship.server, false);
        self.wait_until_healthy()?;
        self.expect_at(ship.server, "keep its id", |world| {
            world.node(ship.server).id() == id
        })
    }

    /// A host fails while its site has the link, and returns when the site is partitioned.
    fn return_after_cut(&mut self, site: &ServedSite) -> Result<(), Violation> {
        let host = self.rng.sample(&site.hosts, 1)[0];
        self.world.kill_with_intact_spare(host);
        self.run_for(LOCAL_LIMIT)?;
        self.world.cut_site_of(site.server, true);
        self.world.start(host)?;
        self.expect_at(
            site.server,
            "serve a host that was down at the cut",
            |world| site.resolves(host, world),
        )?;
        self.run_for(LOCAL_LIMIT)
    }

    /// A ship is downgraded while it is away, and the shore enables a feature. The ship must work
    /// until it is upgraded.
    fn refuse_for_version(&mut self, ship: &ServedSite) -> Result<(), Violation> {
        let voters = self.voters();
        self.world.cut_site_of(ship.server, true);
        self.restart_without(ship, &[NEXT_FEATURE])?;
        self.world.propose(
            voters[0],
            ControlOperation::EnableFeature {
                feature: next_feature(),
            },
        )?;
        self.run_for(LOCAL_LIMIT)?;
        self.world.cut_site_of(ship.server, false);
        self.run_for(ROUND)?;
        self.expect_at(ship.server, "work while it was refused", |world| {
            ship.resolves(ship.hosts[0], world)
        })?;
        self.change_while_cut_off(ship, 0)?;
        self.expect_at(ship.server, "become a problem ashore", |world| {
            let running = voters
                .iter()
                .filter_map(|voter| world.node(*voter).process.as_ref());
            running
                .flat_map(|process| process.machine.status().problems)
                .any(|problem| problem.finding.kind == ProblemKind::NotAdmitted)
        })?;
        self.restart_without(ship, &[])?;
        self.run_for(ROUND)
    }

    fn restart_without(
        &mut self,
        site: &ServedSite,
        features: &'static [&'static str],
    ) -> Result<(), Violation> {
        for &slot in site.hosts.iter().chain([&site.server]) {
            self.world.kill_with_intact_spare(slot);
            self.world.set_missing_features(slot, features);
            self.world.start(slot)?;
        }
        Ok(())
    }

    /// A site that loses its link and its power sooner after a join does not know the new host.
    fn wait_for_write_back(&mut self) -> Result<(), Violation> {
        self.world.write_back_caches();
        self.run_for(WRITE_BACK)
    }

    fn served_sites(&self, is_behind_nat: bool) -> Vec<ServedSite> {
        let servers = self
            .slots(|node| node.kind == NodeKind::Subscriber && node.is_behind_nat == is_behind_nat);
        let hosts = |server: Slot| {
            self.slots(|node| {
                node.kind == NodeKind::Host && node.site == self.world.node(server).site
            })
        };
        servers
            .into_iter()
            .map(|server| ServedSite {
                server,
                hosts: hosts(server),
            })
            .filter(|site| !site.hosts.is_empty())
            .collect()
    }

    /// A host crashes, and returns with a new config. Every other time, the whole site restarts
    /// with it. Its DNS server must follow.
    fn change_while_cut_off(&mut self, site: &ServedSite, round: u32) -> Result<(), Violation> {
        let host = self.rng.sample(&site.hosts, 1)[0];
        let name = self.world.node(host).name.clone();
        let resolves = |world: &World| site.resolves(host, world);
        let crashed_at = self.world.now();
        self.world.kill_with_intact_spare(host);
        self.expect_at(site.server, "leave a crashed host out", |world| {
            !resolves(world)
        })?;
        self.world.add_sample(
            LatencyMetric::RemovedFromDns,
            self.world.now().since(crashed_at),
        );
        let all = || site.hosts.iter().copied().chain([site.server]);
        if round.is_multiple_of(2) {
            all().for_each(|slot| self.world.kill_with_intact_spare(slot));
        }
        all().try_for_each(|slot| self.world.start(slot))?;
        self.world
            .publish(host, roles::host_sections(host.0, round))?;
        let has_latest = |world: &World| {
            let active = world
                .node(site.server)
                .process
                .as_ref()?
                .directory
                .as_ref()?
                .get(&name)?;
            Some(active.seq == world.node(host).process.as_ref()?.machine.status().own_seq)
        };
        self.expect_at(site.server, "serve the new config of a host", |world| {
            resolves(world) && has_latest(world) == Some(true)
        })
    }

    fn expect_at(
        &mut self,
        server: Slot,
        action: &str,
        is_met: impl Fn(&World) -> bool,
    ) -> Result<(), Violation> {
        if self.wait_until(LOCAL_LIMIT, is_met)? {
            return Ok(());
        }
        Err(self.world.context(server).violation(
            Invariant::L1,
            format!("its site was cut off, and it did not {action}"),
        ))
    }
}
