//! A short chaos run: one seed disturbs a small cluster in ways that test each invariant, while
//! clients send requests. Then the faults stop, and the cluster must recover. A run takes half a
//! second.

use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_core::ids::{NodeName, RequestId};
use hivemind_core::machine::Reply;
use hivemind_core::rng::Rng;
use hivemind_core::settings::Settings;
use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_sim::checkers::{HealthChecker, Violation};
use hivemind_sim::clients::Clients;
use hivemind_sim::fault_profile::{FaultLevel, FaultProfile};
use hivemind_sim::network::Slot;
use hivemind_sim::node::{NodeKind, SimNode};
use hivemind_sim::region_clients::RegionClients;
use hivemind_sim::roles;
use hivemind_sim::world::{World, WorldOptions};

/// Interval at which clients check for replies.
const CLIENT_INTERVAL: Duration = Duration::from_millis(5);
const VOTERS: u32 = 3;
const SUBSCRIBERS: u32 = 2;
const HOSTS: u32 = 5;

type OtherClients<'a> = Box<dyn FnMut(&mut World) -> Result<(), Violation> + 'a>;

/// A short chaos run in progress.
pub(crate) struct ShortChaos<'a> {
    pub(crate) world: World,
    rng: Rng,
    clients: Clients,
    region_clients: RegionClients,
    /// Lets further clients act. Set it before the run.
    pub(crate) other_clients: OtherClients<'a>,
    settings: Settings,
    last_version: u32,
}

impl ShortChaos<'_> {
    /// Creates the cluster of a seed, without running processes.
    pub(crate) fn new(seed: u64, settings: Settings) -> Self {
        let mut rng = Rng::new(seed ^ 0x5707_1100_0000_0000);
        let mut profile = if rng.below(2) == 0 {
            FaultLevel::Lan.profile()
        } else {
            FaultProfile::default()
        };
        if rng.below(2) == 0 {
            profile.max_write_time = Duration::from_millis(20);
        }
        let mut world = World::new(
            WorldOptions {
                seed,
                profile,
                settings: settings.clone(),
            },
            VOTERS,
        );
        for number in 1..=VOTERS + SUBSCRIBERS + HOSTS {
            let (text, kind) = match number {
                ..=VOTERS => (format!("voter{number}"), NodeKind::Voter),
                number if number <= VOTERS + SUBSCRIBERS => {
                    (format!("dns{number}"), NodeKind::Subscriber)
                }
                number => (format!("host{number}"), NodeKind::Host),
            };
            let sections = if kind == NodeKind::Host {
                roles::host_sections(number, 0)
            } else {
                Vec::new()
            };
            world.add(NodeName::new(&text).expect("a valid name"), kind, sections);
        }
        let clients = Clients::new(rng.fork());
        let region_clients = RegionClients::new(rng.fork());
        ShortChaos {
            world,
            rng,
            clients,
            region_clients,
            other_clients: Box::new(|_| Ok(())),
            settings,
            last_version: 0,
        }
    }

    /// Runs the cluster from its start until it has recovered.
    ///
    /// # Errors
    /// The first violation.
    pub(crate) fn run(&mut self) -> Result<(), Violation> {
        self.world.start(Slot(0))?;
        self.run_for(Duration::from_millis(200))?;
        self.start_all()?;
        self.wait_until_healthy()?;
        for _ in 0..16 {
            self.inject_fault()?;
            self.run_for_up_to(1_500)?;
        }
        self.world.heal();
        self.start_all()?;
        self.wait_until_healthy()?;
        // One host stays stopped.
        if let Some(host) =
            self.random_slot(|node| node.kind == NodeKind::Host && node.process.is_some())
        {
            self.world.kill(host);
        }
        self.wait_until_healthy()
    }

    fn inject_fault(&mut self) -> Result<(), Violation> {
        match self.rng.below(13) {
            0 | 1 => self.crash_and_restart(),
            2 => self.restart_all_voters(),
            3..=5 => self.isolate_for_a_while(),
            6 | 7 => self.fall_below_the_floor(),
            8 => self.crash_for_a_while(),
            9 => self.restart_with_grace(),
            10 | 11 => self.publish_rapidly(),
            12 => self.jump_clock(),
            _ => unreachable!("below 13"),
        }
    }

    /// Kills a process during a write, and restarts it.
    fn crash_and_restart(&mut self) -> Result<(), Violation> {
        let Some(slot) = self.random_slot(|node| node.process.is_some()) else {
            return Ok(());
        };
        self.publish(slot)?;
        self.run_for_up_to(20)?;
        self.world.kill(slot);
        self.run_for_up_to(500)?;
        self.world.start(slot)
    }

    fn restart_all_voters(&mut self) -> Result<(), Violation> {
        (0..VOTERS).for_each(|slot| self.world.kill(Slot(slot)));
        self.run_for_up_to(1_000)?;
        (0..VOTERS).try_for_each(|slot| self.world.start(Slot(slot)))
    }

    fn isolate_for_a_while(&mut self) -> Result<(), Violation> {
        let Some(slot) = self.random_slot(|node| node.process.is_some()) else {
            return Ok(());
        };
        self.world.isolate(slot);
        self.run_for_up_to(8_000)?;
        self.world.heal();
        Ok(())
    }

    /// Isolates a host that publishes, and meanwhile removes events that it has not applied. After
    /// the heal, it sends frames from below the floor.
    fn fall_below_the_floor(&mut self) -> Result<(), Violation> {
        let Some(host) =
            self.random_slot(|node| node.kind == NodeKind::Host && node.view().is_some())
        else {
            return Ok(());
        };
        self.world.isolate(host);
        self.publish(host)?;
        self.run_for(Duration::from_millis(1_200))?;
        if let Some(floor) = self
            .world
            .cluster_state()
            .map(|cluster_state| cluster_state.position().index.next())
        {
            self.propose(|_| ControlOperation::AdvanceEpoch { floor })?;
        }
        self.run_for(Duration::from_millis(200))?;
        self.publish(host)?;
        self.world.heal();
        Ok(())
    }

    fn crash_for_a_while(&mut self) -> Result<(), Violation> {
        let Some(slot) =
            self.random_slot(|node| node.process.is_some() && node.kind != NodeKind::Voter)
        else {
            return Ok(());
        };
        self.world.kill(slot);
        self.run_for_up_to(8_000)?;
        self.world.start(slot)
    }

    fn restart_with_grace(&mut self) -> Result<(), Violation> {
        let Some(slot) = self.random_slot(|node| node.view().is_some()) else {
            return Ok(());
        };
        let Some(node) = self.world.node(slot).id() else {
            return Ok(());
        };
        self.propose(|_| ControlOperation::AnnounceRestart {
            node,
            grace: Duration::from_secs(5),
        })?;
        self.run_for_up_to(200)?;
        self.world.kill(slot);
        self.run_for_up_to(2_000)?;
        self.world.start(slot)
    }

    /// Publishes quickly, so that versions overtake each other.
    fn publish_rapidly(&mut self) -> Result<(), Violation> {
        let Some(slot) =
            self.random_slot(|node| node.kind == NodeKind::Host && node.process.is_some())
        else {
            return Ok(());
        };
        for _ in 0..12 {
            self.publish(slot)?;
            self.run_for_up_to(4)?;
        }
        Ok(())
    }

    /// Sets the wall clock of a voter ahead by up to a minute.
    fn jump_clock(&mut self) -> Result<(), Violation> {
        let Some(slot) = self.random_slot(|node| node.kind == NodeKind::Voter) else {
            return Ok(());
        };
        let by = self.rng.below(60_000);
        self.world
            .jump_clock(slot, i64::try_from(by).expect("a minute"));
        Ok(())
    }

    fn publish(&mut self, slot: Slot) -> Result<(), Violation> {
        if self.world.node(slot).kind == NodeKind::Host {
            self.last_version += 1;
            self.world
                .publish(slot, roles::host_sections(slot.0 + 1, self.last_version))?;
        }
        Ok(())
    }

    /// Proposes a command at a random voter, and retries at others until it is committed.
    fn propose(&mut self, command: impl Fn(&World) -> ControlOperation) -> Result<(), Violation> {
        for _ in 0..5 {
            let Some(at) =
                self.random_slot(|node| node.kind == NodeKind::Voter && node.view().is_some())
            else {
                return Ok(());
            };
            let command = command(&self.world);
            let request = self.world.propose(at, command)?;
            if self.is_done(request)? {
                return Ok(());
            }
        }
        Ok(())
    }

    fn is_done(&mut self, request: Option<RequestId>) -> Result<bool, Violation> {
        let Some(request) = request else {
            return Ok(false);
        };
        while self.world.is_pending(request) {
            self.run_for(CLIENT_INTERVAL)?;
        }
        Ok(matches!(
            self.world.take_reply(request),
            Some(Reply::Proposed(Outcome::Committed { .. }))
        ))
    }

    fn random_slot(&mut self, matches: impl Fn(&SimNode) -> bool) -> Option<Slot> {
        let candidates: Vec<Slot> = self
            .world
            .nodes()
            .iter()
            .filter(|node| matches(node))
            .map(|node| node.slot)
            .collect();
        self.rng.sample(&candidates, 1).pop()
    }

    fn start_all(&mut self) -> Result<(), Violation> {
        (0..VOTERS + SUBSCRIBERS + HOSTS).try_for_each(|slot| self.world.start(Slot(slot)))
    }

    fn run_for_up_to(&mut self, max_ms: u64) -> Result<(), Violation> {
        let pause = self.rng.duration_below(Duration::from_millis(max_ms));
        self.run_for(pause)
    }

    fn run_for(&mut self, duration: Duration) -> Result<(), Violation> {
        let end = self.world.now() + duration;
        while self.world.now() < end {
            self.world
                .run_for(end.since(self.world.now()).min(CLIENT_INTERVAL))?;
            self.clients.act(&mut self.world)?;
            self.region_clients.act(&mut self.world)?;
            (self.other_clients)(&mut self.world)?;
        }
        Ok(())
    }

    /// Waits until the cluster is healthy. Clients pause meanwhile, because their requests would
    /// change the position.
    fn wait_until_healthy(&mut self) -> Result<(), Violation> {
        let health = HealthChecker::new(self.world.now(), &self.settings, BTreeSet::new());
        while !health.check(&self.world)? {
            self.world.run_for(Duration::from_millis(50))?;
        }
        Ok(())
    }

    /// Returns the most recent actions of the node with a violation.
    pub(crate) fn recent_trace(&self, violation: &Violation) -> String {
        self.world.recent_trace(&violation.node).join("\n")
    }
}

/// Returns settings with small limits, so that a short run covers what usually takes hours.
pub(crate) fn fast_settings() -> Settings {
    let mut settings = Settings::default();
    settings.events.tail_bytes = 1 << 10;
    settings.raft.snapshot_entries = 32;
    settings
}
