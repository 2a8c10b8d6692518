//! Checks and applies requests, and responds to them. A handler owns nothing: it borrows the
//! subjects that it needs for one request.

pub(crate) mod admission;
pub(crate) mod apply;
pub(crate) mod apply_batch;
pub(crate) mod browse;
pub(crate) mod capacity;
pub(crate) mod entries;
mod host_events;
pub(crate) mod losses;
pub(crate) mod maintenance;
pub(crate) mod permits;
pub(crate) mod problems;
pub(crate) mod queries;
pub(crate) mod queued_writes;
pub(crate) mod repair_requests;
pub(crate) mod results;
mod run_blobs;
mod transaction;
