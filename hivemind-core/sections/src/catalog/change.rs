//! Requests that change the services of a node's own host.

use std::collections::BTreeSet;

use hivemind_types::ids::Seq;
use hivemind_types::wire::access::CredentialId;
use hivemind_types::wire::grants::Grants;
use hivemind_types::wire::run::RunId;
use serde_json::{Map, Value};
use thiserror::Error;

use super::check::CheckSpec;
use super::entry::{CheckKey, ServiceEntry};
use super::host_services::HostServices;
use super::release::InstalledRelease;
use super::selector::ServiceSelector;
use crate::Health;

/// The instances that a change concerns, whatever their sources.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Target {
    /// All instances with a name, or with a name and a port.
    Named(ServiceSelector),
    /// The instance that lists show with this id.
    Id(String),
}

/// A change of the services of a host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// Registers or replaces an instance with its checks. The fields are the keys of `[[service]]`
    /// in a host file.
    Define(Map<String, Value>),
    /// Registers or replaces an instance with an id. It keeps its checks, and stays drained.
    Put(Box<ServiceEntry>),
    /// Removes registered instances with their checks.
    Remove(Target),
    /// Drains instances for a reason, which may be empty. `None` resumes them.
    Drain(Target, Option<String>),
    /// Sets the result of all checks of instances that wait for reports.
    Report(Target, Health),
    /// Adds a check, or replaces the one with this id. It keeps its result unless it probes
    /// something else now.
    PutCheck(CheckKey, Box<CheckSpec>),
    /// Removes the check with this id.
    RemoveCheck(String),
    /// Removes all checks of the instance with this id.
    ClearChecks(String),
    /// Sets the result of the check with this id.
    ReportCheck(String, Health),
    /// Discards the results of the checks of instances, and runs these at once. The end of a drain
    /// does that too.
    Recheck(Target),
    /// Resumes instances, and keeps their results. Send it when they have passed a
    /// [`Recheck`](Self::Recheck).
    ResumeChecked(Target),
    /// Drains or resumes the service with this label for a rollout. The drains of operators, and
    /// instances of the registry, stay as they are. So do the instances with the given ids.
    Rollout(String, RolloutStage, BTreeSet<String>),
    /// Records the release of the service with this label. The instances with the given ids keep
    /// theirs.
    Release(String, InstalledRelease, BTreeSet<String>),
}

/// How far a rollout has got on a host.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RolloutStage {
    /// This run needs the service drained.
    Running(RunId),
    /// This run has left it drained, which `hivemind problems` reports.
    Failed(RunId),
    /// This run has succeeded, but the service stays drained for the next rollout.
    Held(RunId),
    /// Like [`Ended`](Self::Ended), but only if this run still holds the drain.
    Released(RunId),
    /// The drain of any rollout ends. The checks keep their results, because the rollout has waited
    /// for fresh ones.
    Ended,
}

/// The client of a request. The default may change all services, but not add a check that runs a
/// program.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Requester {
    /// Its grants, which must permit the registration of each service that changes. `None`: it
    /// needs none.
    pub grants: Option<Grants>,
    /// Whether it may change only instances that were registered with an id, and never add a check
    /// that runs a program.
    pub is_limited: bool,
    /// Its credential, if it has sent one.
    pub credential: Option<CredentialId>,
    /// Its user, if it is a process on this machine. Root and the daemon's user may add checks that
    /// run programs.
    pub user: Option<u32>,
}

/// Changes that the host checks together before it makes one. Without any, the request only reads.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ChangeRequest {
    /// The changes, in their order.
    pub changes: Vec<Change>,
    /// The client that sent it.
    pub requester: Requester,
    /// Whether to only check the request.
    pub dry_run: bool,
    /// The instances that the registry has for this host, as far as the changes may concern them.
    pub in_registry: Vec<ServiceEntry>,
    /// New [labels](HostServices::labels) of the host. The node sends these from its settings, so
    /// the host does not store them.
    pub labels: Option<Vec<String>>,
    /// Sets [`HostServices::is_ephemeral`] until the node stops.
    pub is_ephemeral: bool,
    /// Sets [`HostServices::is_shutting_down`] until the node stops.
    pub is_shutting_down: bool,
    /// Whether a resume also keeps the reports from before the drain, as Consul's clients expect.
    /// Probes start again in any case. Without changes, the request says that about the resume of
    /// the whole host that follows it.
    pub keeps_reports: bool,
    /// Whether the host may respond to this registration when it is durable, and publish it with
    /// the next ones.
    pub may_defer: bool,
    /// Only for a read: whether the response says which instances have lost their listening socket.
    pub includes_hints: bool,
    /// Only for a read: the label of a service whose checks run now, as if their interval had ended.
    pub hurried_service: Option<String>,
}

impl ChangeRequest {
    /// A request of the default [`Requester`].
    pub fn new(changes: Vec<Change>) -> Self {
        ChangeRequest {
            changes,
            ..ChangeRequest::default()
        }
    }
}

/// The result of a [`ChangeRequest`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ChangeResponse {
    /// The name and port of each instance that was concerned. The workers of a service appear once,
    /// without a port.
    pub concerned: Vec<ServiceSelector>,
    /// Why clients may still get an instance that the request has selected.
    pub warnings: Vec<String>,
    /// The version of the host's config that has the changes. Reports by name, and outputs of
    /// checks, may follow later.
    pub seq: Seq,
    /// If the request only reads: the services of the host, with the latest results. For a
    /// [`Change::Recheck`], only its instances.
    pub services: HostServices,
    /// If the request only reads: those of [`HostServices::rollout_drains`] that a version before
    /// 0.1.5 has made. They stay even if clients need the instances.
    pub lasting_drains: BTreeSet<String>,
    /// Whether the config lacks the changes yet. The version is then 0.
    pub is_deferred: bool,
}

/// Why a host refused a request. Each text says what is wrong and what to do.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum ServiceRequestError {
    /// The service is not valid.
    #[error("{0}")]
    Invalid(String),
    /// The client may not do this.
    #[error("{0}")]
    Forbidden(String),
    /// The host has no such service.
    #[error("{0}")]
    NotFound(String),
    /// The request contradicts the host files.
    #[error("{0}")]
    Conflict(String),
    /// The node has stopped, or cannot write to its data directory.
    #[error("{0}")]
    Unavailable(String),
}
