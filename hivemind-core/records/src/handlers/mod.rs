//! Checks, applies and answers requests. A handler owns nothing: it borrows the subjects that it
//! needs for one request.

mod admin_keys;
pub(crate) mod admission;
pub(crate) mod apply;
pub(crate) mod apply_batch;
mod audit;
pub(crate) mod browse;
pub(crate) mod consul_switch;
pub(crate) mod entries;
mod host_events;
pub(crate) mod losses;
pub(crate) mod openings;
pub(crate) mod problem_hooks;
pub(crate) mod problems;
mod protection;
pub(crate) mod queries;
pub(crate) mod queued_writes;
pub(crate) mod results;
pub(crate) mod room;
mod run_parcels;
pub(crate) mod stream_access;
mod transaction;
pub(crate) mod upkeep;
pub(crate) mod voters;
