//! The scenario `nat`: hosts behind NAT get events, publish, and stay members while their routers
//! and the leader restart. A crash is noticed.

use std::time::Duration;

use super::ScenarioRun;
use crate::checkers::Violation;
use crate::roles;

const DEFAULT_ROUNDS: u32 = 3;

impl ScenarioRun<'_> {
    pub(super) fn run_nat(&mut self) -> Result<(), Violation> {
        let begin = self.world.now();
        let hosts = self.slots(|node| node.is_behind_nat);
        let mut rounds = 0;
        while !self.has_enough_rounds(begin, rounds, DEFAULT_ROUNDS) {
            rounds += 1;
            self.world.forget_nat_mappings();
            if let Some(leader) = self.world.leader() {
                self.world.kill(leader);
                self.world.start(leader)?;
            }
            self.run_for(crate::nat::MAPPING_LIFETIME * 2)?;
            let index = self.commit_event()?;
            self.wait_until_applied(index, 1_000)?;
            for &host in &hosts {
                self.world
                    .publish(host, roles::host_sections(host.0, rounds))?;
            }
            self.run_for(Duration::from_secs(1))?;
            self.wait_until_healthy()?;
            for host in self.rng.sample(&hosts, 1) {
                self.kill_and_wait_for_removal(host)?;
                self.world.start(host)?;
            }
            self.wait_until_healthy()?;
        }
        Ok(())
    }
}
