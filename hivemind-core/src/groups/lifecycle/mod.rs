//! Creates, starts, stops and removes the groups of a node.

pub(super) mod environment;
pub(super) mod installed;
pub(super) mod regions;
pub(super) mod state_machines;
