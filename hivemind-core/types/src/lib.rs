//! What every part of hivemind speaks of: ids, the types that nodes send and store, the cluster
//! state, a node's view and settings, and the traits of a role.
//!
//! A role needs only this crate. Like `hivemind-core`, it has no clock, socket, disk, thread or
//! global random generator.

pub mod bounded_map;
pub mod caught_panic;
pub mod checked_text;
pub mod cluster_state;
mod diagnosis;
pub mod duration_text;
pub mod error;
pub mod ids;
pub mod injected_bug;
pub mod internal;
pub mod keys;
mod port_probes;
pub mod printable;
pub mod problem;
mod quantity_text;

mod replication;
pub mod rng;
pub mod role;
pub mod settings;
mod ship_interest;
pub mod size_text;
#[cfg(any(test, feature = "testing"))]
pub mod testing;
pub mod time;
mod turn_plan;
pub mod view;
pub mod wire;
