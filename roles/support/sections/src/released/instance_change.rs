//! How applications change the [`InstanceList`] of a node's own host.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_types::ids::Seq;
use hivemind_types::wire::grants::Grants;
use serde::{Deserialize, Serialize};

use super::instance_list::{Instance, InstanceList};
use crate::{Health, HealthStatus};

/// A change of the instances with an id. The first field is the id of the instance or of the check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum InstanceChange {
    /// Adds or replaces an instance. It keeps its checks, and stays drained.
    Put(String, Instance),
    /// Removes an instance with its checks.
    Remove(String),
    /// Drains an instance for a reason, or resumes it.
    Drain(String, Option<String>),
    /// Adds or replaces a check. It keeps its result unless it probes something else now.
    PutCheck(String, CheckDefinition),
    /// Removes a check.
    RemoveCheck(String),
    /// Removes all checks of an instance.
    ClearChecks(String),
    /// Sets the result of a check without a URL.
    Report(String, Health),
}

/// What a check does. It cannot run a program.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct CheckDefinition {
    /// A short description for people.
    pub name: String,
    /// A longer one.
    pub notes: String,
    /// The id of its instance. Empty: it counts for all.
    pub instance: String,
    /// With `http://`, `https://` or `tcp://`. Empty: an application reports the result.
    pub url: String,
    /// The time between two probes, at least a second. Without a URL: the longest time between two
    /// reports. At most a year.
    pub interval: Duration,
    /// The longest time for a response. Default: 10 s.
    pub timeout: Option<Duration>,
    /// The method of the request. Default: GET.
    pub method: Option<String>,
    /// The headers of the request.
    pub headers: BTreeMap<String, String>,
    /// Whether it accepts any certificate.
    pub accepts_any_certificate: bool,
    /// The number of failures in a row after which it fails.
    pub failures: u32,
    /// The number of successes in a row after which it no longer fails.
    pub successes: u32,
    /// The status before the first result. Default: failing.
    pub first_status: Option<HealthStatus>,
    /// Its instance is removed if it fails for this time.
    pub remove_after: Option<Duration>,
}

/// Changes that are made together or not at all. Without any, the request only reads.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct InstanceRequest {
    /// The changes, in their order.
    pub changes: Vec<InstanceChange>,
    /// The grants of the client, which must permit the registration of each service that changes.
    /// `None`: it may change all.
    pub grants: Option<Grants>,
    /// Whether to only check the request.
    pub dry_run: bool,
}

/// The result of an [`InstanceRequest`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct InstanceResponse {
    /// The list after the changes.
    pub list: InstanceList,
    /// The version of the host's config that has them. Only the outputs of checks may be older
    /// there.
    pub seq: Seq,
}
