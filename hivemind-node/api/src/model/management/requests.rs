//! The requests that proxies have sent to instances.

use hivemind_sections::RequestCount;
use serde::{Deserialize, Serialize};

/// The recent requests to instances.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ServiceRequests {
    /// The instances with requests, sorted by service, host and id.
    pub instances: Vec<InstanceRequests>,
    /// The proxies whose counts these are.
    pub proxies: Vec<String>,
    /// The other proxies. They are down, count no requests, or were not asked.
    pub silent_proxies: Vec<String>,
}

/// The requests to one instance. With `on_host`, it can also be the sum of the instances on other hosts that agree in `release_run` and `served`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct InstanceRequests {
    /// The name of its service.
    pub service: String,
    /// The name of its host. Empty for a sum.
    pub host: String,
    /// Its id on that host. Empty for a sum.
    pub id: String,
    /// The id of the last rollout that has changed it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub release_run: Option<String>,
    /// Whether it is in rotation.
    pub served: bool,
    /// The steps in which requests began, the newest first.
    pub steps: Vec<RequestStep>,
}

/// The requests that began within one step of time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RequestStep {
    /// How many seconds ago the step ended: a multiple of `step`.
    pub age_s: u32,
    /// Their number, with the errors. Each try of a retried request counts for its own instance.
    pub requests: u64,
    /// Those with a status from 500 on or a failed connection, and those that the client gave up after 5 s or more.
    pub errors: u64,
    /// The sum of their times until the headers of the response, in milliseconds.
    pub time_ms: u64,
    /// The status of one of the errors, with 499 for a request that was given up. 0 without errors.
    pub status: u16,
}

impl RequestStep {
    /// A step with these requests.
    pub fn new(age_s: u32, count: RequestCount) -> Self {
        RequestStep {
            age_s,
            requests: count.requests,
            errors: count.errors,
            time_ms: count.time_ms,
            status: count.status,
        }
    }

    /// Its requests, for sums.
    pub fn count(&self) -> RequestCount {
        RequestCount {
            requests: self.requests,
            errors: self.errors,
            time_ms: self.time_ms,
            status: self.status,
        }
    }
}
