//! Passes messages, events, outputs and finished writes to the subsystems that need them.

mod applied_events;
pub(super) mod backups;
pub(crate) mod comparisons;
mod condition;
mod control_requests;
mod copies;
mod durable_writes;
mod failure_detection;
mod messages;
pub(super) mod outputs;
mod roles;
mod runs;
pub(crate) mod ships;
mod sites;
mod sources;
