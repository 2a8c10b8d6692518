//! Finds out how far the view and the clock can be trusted, and what an operator must repair.

pub(crate) mod clock_monitor;
pub(super) mod completeness;
pub(super) mod condition_monitor;
pub(super) mod fork_monitor;
pub(super) mod leader_heartbeat;
pub(super) mod leadership_log;
mod missed_ca;
pub(crate) mod problems;
pub(super) mod steady_clock;
