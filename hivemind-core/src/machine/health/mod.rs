//! Finds out how far the view and the clock can be trusted, and what an operator must repair.

pub(crate) mod clock_monitor;
mod comparison_problems;
pub(super) mod completeness;
pub(super) mod condition_monitor;
pub(super) mod leader_heartbeat;
pub(super) mod leadership_log;
mod missed_ca;
mod outages;
pub(crate) mod problem_exchange;
pub(super) mod problem_monitor;
mod problems;
mod region_problems;
pub(crate) mod replica_panics;
mod site_problems;
mod state_machine_problems;
pub(super) mod steady_clock;
