//! How applications change services by their names.

use hivemind_types::wire::access::Label;
use serde_json::{Map, Value};

use crate::Health;
use crate::catalog::ServiceSelector;

/// A request to a [`ServiceRegistry`](crate::ServiceRegistry).
#[derive(Clone, Debug, PartialEq)]
pub struct ServiceRequest {
    /// What to change.
    pub change: ServiceChange,
    /// The user who sent the request, if it was a process on this machine. It decides whether the
    /// service may run programs as a check.
    pub user: Option<u32>,
    /// Whether to only check the request.
    pub dry_run: bool,
}

/// A change of the services of a host.
#[derive(Clone, Debug, PartialEq)]
pub enum ServiceChange {
    /// Registers a service, or replaces the registered one with this name and port. The fields are
    /// the keys of `[[service]]` in a host file.
    Add(Map<String, Value>),
    /// Removes registered services.
    Remove(ServiceSelector),
    /// Takes services out of rotation, perhaps for a reason that other operators see.
    Drain(ServiceSelector, Option<Label>),
    /// Puts drained services back into rotation.
    Resume(ServiceSelector),
    /// Reports the health of services that have no other check.
    Report(ServiceSelector, Health),
}
