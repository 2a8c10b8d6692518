//! Commands for the members, the voters, and who may join or use the cluster.

pub(crate) mod access;
pub(crate) mod ca;
pub(crate) mod drain_checks;
pub(crate) mod drain_wait;
pub(crate) mod features;
mod fork_warning;
pub(crate) mod group_title;
mod host_versions;
pub(crate) mod lock_out;
pub(crate) mod member_lookup;
pub(crate) mod members;
pub(crate) mod monitoring;
pub(crate) mod raft_groups;
pub(crate) mod removal;
pub(crate) mod role_list;
pub(crate) mod sites;
pub(crate) mod timing;
