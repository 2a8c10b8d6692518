//! Starts a node, and takes it through the phases of its membership and through upgrades.

mod features;
mod founders;
mod periodic_checks;
mod phases;
pub(super) mod prebuilt_cluster;
pub(super) mod startup;
