//! The scenario `idle`: nothing happens.

use super::{POLL_INTERVAL, ScenarioRun};
use crate::checkers::Violation;

impl ScenarioRun<'_> {
    pub(super) fn run_idle(&mut self) -> Result<(), Violation> {
        let begin = self.world.now();
        while !self.is_load_finished(begin) {
            self.run_for(POLL_INTERVAL * 5)?;
        }
        Ok(())
    }
}
