//! The stored form of a check of an instance with an id.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::HealthStatus;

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
