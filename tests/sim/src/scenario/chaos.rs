//! The scenario `chaos`: all kinds of faults happen while the cluster is used; then they stop, and
//! the cluster must recover.
//!
//! The seed chooses the size, the settings and the mix of faults.
//!
//! | module | job |
//! |---|---|
//! | `faults` | causes faults |
//! | `member_activity` | members publish, join, leave and restart |
//! | `operator_commands` | operators change voters, credentials and the CA |
//! | `ca_key_sync` | voters announce that they hold the CA key |
//! | `runs` | the scenario `runs`, which has the same faults |

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_core::cluster_state::NeighborhoodLimits;
use hivemind_core::rng::Rng;
use hivemind_core::settings::Settings;
use hivemind_core::time::Time;
use hivemind_core::wire::command::VoterOverride;

use super::ScenarioRun;
use crate::checkers::voter_limit;
use crate::checkers::{Violation, voter_overrides};
use crate::clients::Clients;
use crate::fault_profile::FaultProfile;
use crate::fault_rates::{FaultKind, FaultRates};
use crate::network::Slot;
use crate::node::{NodeKind, SimNode};
use crate::region_clients::RegionClients;

mod ca_key_sync;
mod faults;
mod member_activity;
mod operator_commands;
mod runs;

use self::ca_key_sync::CaKeyAnnouncer;
use self::member_activity::{ACTIVITY_RATES, MemberActivity};

/// Duration of the chaos, if none is given.
pub(super) const DEFAULT_DURATION: Duration = Duration::from_secs(20);
/// Smallest and largest number of nodes that a seed can choose.
const SIZES: (u32, u32) = (20, 120);
const MINUTE: Duration = Duration::from_secs(60);

/// The state of a chaos run, apart from its world.
#[derive(Debug, Default)]
pub(super) struct ChaosState {
    /// Nodes that stay stopped at the end: they were evicted, or chosen not to restart.
    pub(super) stays_stopped: BTreeSet<Slot>,
    /// Byzantine members, with the end of this fault.
    pub(super) byzantine_until: BTreeMap<Slot, Time>,
    /// Clients of the control plane.
    pub(super) clients: Option<Clients>,
    /// Clients of the region.
    pub(super) region_clients: Option<RegionClients>,
    /// Random choices of the operator during the chaos.
    pub(super) operator_rng: Option<Rng>,
    /// Until then, the operator's request to remove a voter may be on its way.
    voter_removal_until: Option<Time>,
    /// The end of the last pause of a process.
    paused_until: Time,
    /// Lets voters announce that they hold the CA key.
    pub(super) ca_key_announcer: Option<CaKeyAnnouncer>,
    /// Version of the last published config.
    pub(super) last_version: u32,
}

/// The setup that a seed chooses for its world.
#[derive(Debug)]
pub(super) struct ChaosSetup {
    /// Settings with small limits, so that rare actions happen often.
    pub(super) settings: Settings,
    /// Links, disks and clocks, at most as bad as the fault level.
    pub(super) profile: FaultProfile,
    /// Number of nodes that can vote.
    pub(super) voters: u32,
}

/// Returns the number of nodes that the seed chooses.
pub(super) fn nodes(seed: u64) -> u32 {
    let (min, max) = SIZES;
    min + to_u32(Rng::new(seed ^ 0x51_2E).below(u64::from(max - min + 1)))
}

impl ChaosSetup {
    /// Returns the setup of a seed.
    pub(super) fn of(seed: u64, profile: FaultProfile) -> ChaosSetup {
        let mut rng = Rng::new(seed ^ 0xC4A0_5000_0000_0000);
        let settings = random_settings(&mut rng);
        let voters = 3 + to_u32(rng.below(5));
        ChaosSetup {
            voters: voters.max(to_u32(voter_limit(&settings.control) as u64)),
            profile: random_profile(profile, &mut rng),
            settings,
        }
    }
}

fn is_running(node: &SimNode) -> bool {
    node.process.is_some()
}

fn is_running_voter(node: &SimNode) -> bool {
    is_running(node) && node.kind == NodeKind::Voter
}

fn to_u32(number: u64) -> u32 {
    u32::try_from(number).expect("it was drawn below a small bound")
}

/// Returns a profile in which each fault happens as often as given, less often, or never.
fn random_profile(mut profile: FaultProfile, rng: &mut Rng) -> FaultProfile {
    for ppm in [
        &mut profile.loss_ppm,
        &mut profile.duplicate_ppm,
        &mut profile.late_ppm,
        &mut profile.drift_ppm,
    ] {
        *ppm = [0, *ppm / 4, *ppm][rng.below(3) as usize];
    }
    if rng.below(3) > 0 {
        profile.max_write_time = profile
            .max_write_time
            .min(FaultProfile::default().max_write_time);
    }
    profile.rates = profile
        .rates
        .filtered(|fault| rng.below(4) > 0 || fault.is_repair());
    profile
}

fn random_settings(rng: &mut Rng) -> Settings {
    let mut settings = Settings::default();
    if rng.below(2) == 0 {
        settings.events.tail_bytes = 1_000 << rng.below(4);
    }
    if rng.below(3) == 0 {
        settings.events.voter_tail_bytes = 4_000 << rng.below(6);
    }
    if rng.below(2) == 0 {
        settings.raft.snapshot_entries = 4 << rng.below(6);
    }
    if rng.below(4) == 0 {
        settings.control.compact_after_events = 16 << rng.below(4);
    }
    if rng.below(3) == 0 {
        settings.configs.batch_bytes = 600;
    }
    // Three voters leave more spare candidates than the default of five.
    if rng.below(4) > 0 {
        settings.control.voters = Some(3);
    }
    if rng.below(4) > 0 {
        let max_members = 8 + 4 * rng.below(5) as u16;
        settings.control.neighborhoods = NeighborhoodLimits {
            max_members,
            min_members: max_members / 4,
        };
    }
    settings
}

/// For how long clients use the region after the faults.
const LAST_REGION_USE: Duration = Duration::from_secs(5);

/// The next fault or activity.
enum NextAction {
    Fault(FaultKind),
    Activity(MemberActivity),
}

impl ScenarioRun<'_> {
    /// Causes chaos for the given duration, ends all faults, and waits until the cluster is
    /// healthy.
    pub(super) fn run_chaos(&mut self) -> Result<(), Violation> {
        let begin = self.world.now();
        let duration = self.options.duration.unwrap_or(DEFAULT_DURATION);
        let rates = self.world.profile().rates;
        // Latencies during chaos say nothing about the product.
        self.world.set_measuring(false);
        self.chaos.clients = Some(Clients::new(self.rng.fork()));
        self.chaos.region_clients = Some(RegionClients::new(self.rng.fork()));
        self.chaos.ca_key_announcer = Some(CaKeyAnnouncer::default());
        self.start_operator();
        while self.world.now().since(begin) < duration {
            let (next, pause) = self.draw_next(&rates);
            self.run_for(pause)?;
            self.end_expired_faults();
            self.run_operator()?;
            match next {
                NextAction::Fault(fault) => self.inject_fault(fault)?,
                NextAction::Activity(activity) => self.perform(activity)?,
            }
        }
        self.chaos.clients = None;
        self.chaos.operator_rng = None;
        let region_clients = self.chaos.region_clients.take();
        self.end_faults()?;
        self.wait_until_healthy()?;
        // Use the region again, so that the checkers find what was lost during the restarts.
        self.chaos.region_clients = region_clients;
        self.run_for(LAST_REGION_USE)?;
        self.wait_for_region_readers()?;
        self.chaos.region_clients = None;
        self.kill_a_voter()
    }

    /// Draws the next action and the pause before it. On average, the rates are met.
    fn draw_next(&mut self, rates: &FaultRates) -> (NextAction, Duration) {
        let all: Vec<(NextAction, u32)> = rates
            .all()
            .map(|(fault, rate)| (NextAction::Fault(fault), rate))
            .chain(
                ACTIVITY_RATES
                    .into_iter()
                    .map(|(activity, rate)| (NextAction::Activity(activity), rate)),
            )
            .collect();
        let total: u32 = all.iter().map(|(_, rate)| rate).sum();
        let pause = self.rng.duration_below(MINUTE * 2 / total);
        let mut left = self.rng.below(u64::from(total));
        for (next, rate) in all {
            if left < u64::from(rate) {
                return (next, pause);
            }
            left -= u64::from(rate);
        }
        unreachable!("the draw was below the sum")
    }

    /// Ends Byzantine faults that have expired. Sometimes takes a backup of a disk.
    fn end_expired_faults(&mut self) {
        let now = self.world.now();
        let expired: Vec<Slot> = self
            .chaos
            .byzantine_until
            .iter()
            .filter(|(_, until)| **until <= now)
            .map(|(slot, _)| *slot)
            .collect();
        for slot in expired {
            self.world.set_byzantine(slot, false);
            self.chaos.byzantine_until.remove(&slot);
        }
        if self.rng.below(4) == 0 {
            self.back_up_a_disk();
        }
    }

    /// Ends all faults: repairs links and disks, and restarts all nodes that do not stay stopped.
    fn end_faults(&mut self) -> Result<(), Violation> {
        self.world.heal();
        self.world.stop_link_faults();
        // A pause cannot end early, because the inputs of the process are deferred already.
        self.run_for(self.chaos.paused_until.since(self.world.now()))?;
        let slots: Vec<Slot> = self.slots(|_| true);
        for &slot in &slots {
            self.world.set_byzantine(slot, false);
            self.world.end_process_delays(slot);
            self.world.set_disk_full(slot, false);
            self.world.recover_disk(slot);
        }
        // The last proposals may take effect during this time.
        self.run_for(self.settings().raft.proposal_timeout * 2)?;
        for slot in slots {
            let node = self.world.node(slot);
            let should_stay_stopped = node.kind == NodeKind::Host && slot.0.is_multiple_of(3);
            if node.process.is_none() && should_stay_stopped {
                self.chaos.stays_stopped.insert(slot);
            }
            self.restart(slot)?;
        }
        Ok(())
    }

    /// Tests L2 for voters: kills one for good. Another member must replace it, if there is one.
    fn kill_a_voter(&mut self) -> Result<(), Violation> {
        let overrides = voter_overrides(self.world.nodes().iter());
        let is_excluded = |node: &SimNode| {
            node.id()
                .is_some_and(|id| overrides.get(&id) == Some(&VoterOverride::Never))
        };
        let voters = self.slots(|node| node.kind == NodeKind::Voter && !is_excluded(node));
        if voters.len() <= voter_limit(&self.settings().control) || self.rng.below(2) == 0 {
            return Ok(());
        }
        let Some(&slot) = self.rng.sample(&voters, 1).first() else {
            return Ok(());
        };
        self.world.kill(slot);
        self.chaos.stays_stopped.insert(slot);
        self.wait_until_healthy()
    }

    /// Returns the slots of all nodes for which `matches` returns true.
    pub(super) fn slots(&self, matches: impl Fn(&SimNode) -> bool) -> Vec<Slot> {
        self.world
            .nodes()
            .iter()
            .filter(|node| matches(node))
            .map(|node| node.slot)
            .collect()
    }

    /// Returns up to `max` random nodes for which `matches` returns true, and at least one if there
    /// is one.
    pub(super) fn random_slots(
        &mut self,
        max: u64,
        matches: impl Fn(&SimNode) -> bool,
    ) -> Vec<Slot> {
        let candidates = self.slots(matches);
        let count = 1 + self.rng.below(max) as usize;
        self.rng.sample(&candidates, count)
    }

    pub(super) fn settings(&self) -> &Settings {
        self.world.settings()
    }
}
