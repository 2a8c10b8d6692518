//! Commands for the voters, leaders and replicas of the Raft groups.

pub(crate) mod comparison;
pub(crate) mod copy_progress;
pub(crate) mod leaders;
pub(crate) mod voters;
