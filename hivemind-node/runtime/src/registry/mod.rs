//! What a node does with the registry: it gives the registered services to its roles, and removes
//! the hosts that are bound to a former member.

mod announced;
mod bound_hosts;
mod catch_up;
mod discovery;
mod ephemeral_owner;
mod instances;
mod name_owners;
mod own_instances;

pub(crate) use bound_hosts::delete_bound_hosts;
pub use bound_hosts::{is_gone, tie_to_ephemeral_host};
pub(crate) use discovery::ServiceDiscovery;
pub use own_instances::own_instances;
