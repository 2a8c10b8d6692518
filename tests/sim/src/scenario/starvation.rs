//! The scenario `starvation`: a tenth of the hosts runs only in bursts, another tenth loses a fifth
//! of its packets, and some of the others crash.

use std::time::Duration;

use super::ScenarioRun;
use crate::checkers::Violation;
use crate::network::Slot;
use crate::node::NodeKind;

/// Length of each burst of a starved process.
const BURST: Duration = Duration::from_millis(100);
/// Pause after each burst. It is shorter than the suspicion time; otherwise the process would count
/// as crashed.
const PAUSE: Duration = Duration::from_millis(1_000);
/// Packet loss of the lossy hosts, in parts per million.
const LOSS_PPM: u32 = 200_000;
/// Duration, if none is given.
const DEFAULT_DURATION: Duration = Duration::from_secs(3_600);
/// Average time between two crashes.
const CRASH_INTERVAL: Duration = Duration::from_secs(20);

impl ScenarioRun<'_> {
    pub(super) fn run_starvation(&mut self) -> Result<(), Violation> {
        let hosts: Vec<Slot> = self
            .world
            .nodes()
            .iter()
            .filter(|node| node.kind == NodeKind::Host)
            .map(|node| node.slot)
            .collect();
        let tenth = (hosts.len() / 10).max(1);
        let drawn = self.rng.sample(&hosts, hosts.len());
        let (starved, rest) = drawn.split_at(tenth);
        let (lossy, healthy) = rest.split_at(tenth);
        let duration = self.options.duration.unwrap_or(DEFAULT_DURATION);
        let begin = self.world.now();
        starved
            .iter()
            .for_each(|slot| self.world.starve_process(*slot, BURST, PAUSE, duration));
        self.world.add_loss(lossy, LOSS_PPM);
        while self.world.now().since(begin) < duration {
            let pause = CRASH_INTERVAL / 2 + self.rng.duration_below(CRASH_INTERVAL);
            self.run_for(pause)?;
            let Some(&host) = self.rng.sample(healthy, 1).first() else {
                continue;
            };
            self.kill_and_wait_for_removal(host)?;
            self.world.start(host)?;
        }
        starved
            .iter()
            .for_each(|slot| self.world.end_process_delays(*slot));
        self.world.heal();
        Ok(())
    }
}
