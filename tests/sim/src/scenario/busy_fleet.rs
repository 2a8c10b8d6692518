//! The scenario `busy-fleet`: a ship of three DNS servers stays within its daily budget, while much
//! changes that it does not use.
//!
//! First, a private service flaps on another ship. Then the ship is limited to one service, and
//! hosts ashore come and go too.

use std::time::Duration;

use hivemind_core::ids::NodeId;
use hivemind_core::view::View;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::LeaveReason;
use hivemind_core::wire::host_config::Section;
use hivemind_core::wire::site::SiteName;
use hivemind_sections::catalog::{HostServices, ServiceEntry};
use hivemind_sections::{HostSection, IntoSections as _, RemoteServices};

use super::sites::{DATA_CENTRE_LINK, SHIP_LINK};
use super::{ScenarioRun, node_name};
use crate::checkers::{Invariant, Violation};
use crate::network::Slot;
use crate::node::NodeKind;
use crate::world::World;

/// Three voters, two ships, a DNS server and a host ashore, and five hosts that come and go.
pub(super) const NODES: u32 = 14;
const ABOARD: [Slot; 3] = [Slot(3), Slot(4), Slot(5)];
const ON_OTHER_SHIP: Slot = Slot(6);
const DNS_ASHORE: Slot = Slot(7);
/// It runs the service that the ship uses. The later hosts come and go.
const WEB: Slot = Slot(8);

/// The length of each half, if no duration is given.
const DEFAULT_TIME: Duration = Duration::from_mins(8);
const CHANGE_INTERVAL: Duration = Duration::from_secs(2);
/// After this time, the ship has compared its configs with the shore, even if that took a second
/// attempt.
const COMPARISON_TIME: Duration = Duration::from_secs(250);
/// What the ship needs arrives within this time.
const PROMPTLY: Duration = Duration::from_secs(15);
/// In bytes a day.
const DEFAULT_BUDGET: u64 = 5_000_000;
const LIMITED_BUDGET: u64 = 10_000_000;

fn sections(service: &str, version: u32) -> Vec<Section> {
    let addresses = HostSection {
        addresses: vec![[192, 168, 1, 2].into()],
    };
    let services = HostServices::new(vec![ServiceEntry::new(
        service,
        1 + (version % 60_000) as u16,
    )]);
    (&addresses, &services)
        .into_sections()
        .expect("the sections are small")
}

fn has_latest_config(world: &World, view: &View, host: Slot) -> bool {
    let status = world
        .node(host)
        .process
        .as_ref()
        .map(|process| process.machine.status());
    status.is_some_and(|status| {
        view.configs
            .get(&status.node)
            .is_some_and(|signed| signed.config.seq == status.own_seq)
    })
}

impl ScenarioRun<'_> {
    pub(super) fn add_fleet(&mut self) {
        for slot in (0..self.options.nodes.max(NODES)).map(Slot) {
            let (site, kind, published) = match slot {
                _ if slot.0 < self.voters => ("oslo", NodeKind::Voter, Vec::new()),
                _ if ABOARD.contains(&slot) => ("aurora", NodeKind::Subscriber, Vec::new()),
                ON_OTHER_SHIP => ("borealis", NodeKind::Host, sections("pump", 0)),
                DNS_ASHORE => ("oslo", NodeKind::Subscriber, Vec::new()),
                WEB => ("bergen", NodeKind::Host, sections("web", 0)),
                _ => ("bergen", NodeKind::Host, sections("batch", 0)),
            };
            self.world
                .add(node_name(&format!("{site}{}", slot.0)), kind, published);
            let is_ship = slot == ON_OTHER_SHIP || ABOARD.contains(&slot);
            let link = if is_ship { SHIP_LINK } else { DATA_CENTRE_LINK };
            self.world.put_in_site(
                slot,
                &SiteName::new(site).expect("the names made in this program are valid"),
                link,
            );
            if is_ship {
                self.world.put_behind_nat(slot);
            }
        }
    }

    pub(super) fn run_busy_fleet(&mut self) -> Result<(), Violation> {
        self.world.set_measuring(false);
        self.world.write_back_caches();
        self.run_for(PROMPTLY)?;
        self.within_budget(DEFAULT_BUDGET, |run| run.churn(&[]))?;
        self.expect_aboard("list a private service", COMPARISON_TIME, |world, view| {
            has_latest_config(world, view, ON_OTHER_SHIP)
        })?;

        self.restart_ship(&RemoteServices::new(["web"]))?;
        let passing = self.slots(|node| node.slot.0 > WEB.0);
        self.within_budget(LIMITED_BUDGET, |run| {
            run.churn(&passing[1..])?;
            // The ship must catch up for this, so nothing that it has deferred escapes the count.
            run.expect_removal(passing[0], LeaveReason::Evicted)
        })?;

        self.world.publish(WEB, sections("web", 1))?;
        self.expect_aboard("follow a used service", PROMPTLY, |world, view| {
            has_latest_config(world, view, WEB)
        })?;
        self.expect_removal(WEB, LeaveReason::Requested)?;
        self.world.start(WEB)?;
        self.expect_aboard(
            "find a new host of a used service",
            PROMPTLY,
            |world, view| has_latest_config(world, view, WEB),
        )?;
        self.expect_aboard(
            "hide the hosts that it does not use",
            PROMPTLY,
            |_, view| view.configs.len() == 1,
        )?;

        self.restart_ship(&RemoteServices::default())?;
        self.expect_aboard("list all again", COMPARISON_TIME, |world, view| {
            has_latest_config(world, view, ON_OTHER_SHIP)
        })
    }

    /// At each interval, the private service changes, one of `hosts` leaves, and the one before it
    /// joins with a new config.
    fn churn(&mut self, hosts: &[Slot]) -> Result<(), Violation> {
        let changes = self
            .options
            .duration
            .unwrap_or(DEFAULT_TIME)
            .max(DEFAULT_TIME)
            .as_secs()
            / CHANGE_INTERVAL.as_secs();
        let mut turns = hosts.iter().copied().cycle();
        for version in 1..=changes as u32 {
            self.world
                .publish(ON_OTHER_SHIP, sections("pump", version))?;
            let host = turns.next();
            if let Some(host) = host {
                self.remove_host(host, LeaveReason::Requested)?;
            }
            self.run_for(CHANGE_INTERVAL)?;
            if let Some(host) = host {
                self.world.start(host)?;
                self.world.publish(host, sections("batch", version))?;
            }
        }
        Ok(())
    }

    fn remove_host(
        &mut self,
        host: Slot,
        reason: LeaveReason,
    ) -> Result<Option<NodeId>, Violation> {
        let Some(node) = self.world.node(host).id() else {
            return Ok(None);
        };
        let proposer = if reason == LeaveReason::Requested {
            host
        } else {
            Slot(0)
        };
        self.world
            .propose(proposer, ControlOperation::Leave { node, reason })?;
        Ok(Some(node))
    }

    fn expect_removal(&mut self, host: Slot, reason: LeaveReason) -> Result<(), Violation> {
        let node = self
            .remove_host(host, reason)?
            .expect("this host has been a member all the time");
        self.expect_aboard("hear that a host is gone", PROMPTLY, |world, view| {
            !view.cluster_state.is_member(node) && world.node(host).process.is_none()
        })
    }

    fn restart_ship(&mut self, services: &RemoteServices) -> Result<(), Violation> {
        for slot in ABOARD {
            self.world.kill_with_intact_spare(slot);
            self.world.set_remote_services(slot, services.clone());
            self.world.start(slot)?;
        }
        self.run_for(PROMPTLY * 2)
    }

    fn within_budget(
        &mut self,
        budget: u64,
        load: impl FnOnce(&mut Self) -> Result<(), Violation>,
    ) -> Result<(), Violation> {
        let bytes = |world: &World| {
            ABOARD
                .iter()
                .map(|slot| world.node(*slot).bytes_beyond_site)
                .sum::<u64>()
        };
        let before = bytes(&self.world);
        let begin = self.world.now();
        load(self)?;
        let daily = (bytes(&self.world) - before) * Duration::from_hours(24).as_secs()
            / self.world.now().since(begin).as_secs();
        self.daily_ship_bytes.push(daily);
        if daily > budget {
            return Err(self.world.context(ABOARD[0]).violation(
                Invariant::L6,
                format!("its ship takes {daily} bytes a day, of {budget}"),
            ));
        }
        Ok(())
    }

    fn expect_aboard(
        &mut self,
        action: &str,
        limit: Duration,
        is_met: impl Fn(&World, &View) -> bool,
    ) -> Result<(), Violation> {
        let late = |world: &World| {
            ABOARD.into_iter().find(|slot| {
                world
                    .node(*slot)
                    .view()
                    .is_none_or(|view| !is_met(world, view))
            })
        };
        self.wait_until(limit, |world| late(world).is_none())?;
        match late(&self.world) {
            Some(slot) => Err(self
                .world
                .context(slot)
                .violation(Invariant::L1, format!("it did not {action} in time"))),
            None => Ok(()),
        }
    }
}
