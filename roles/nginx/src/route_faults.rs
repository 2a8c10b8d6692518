//! Why routes get no requests: as problems of the proxy, and for `hivemind explain`.

use std::collections::BTreeMap;

use hivemind_types::ids::NodeName;
use serde::{Deserialize, Serialize};

use crate::claim::Claim;

/// The reasons, by server name and path: `example.org/api/`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct RouteFaults {
    /// The routes of each host that have not got their name or path.
    pub(crate) left_out: BTreeMap<NodeName, BTreeMap<String, String>>,
    /// The routes that have got both, but cannot be served.
    pub(crate) unavailable: BTreeMap<String, String>,
}

/// All that is wrong with a configuration.
#[derive(Default)]
pub(crate) struct Findings {
    /// Each text says what to do.
    pub(crate) problems: Vec<String>,
    pub(crate) faults: RouteFaults,
}

impl Findings {
    /// Notes that a route has not got its name or path, which is a problem.
    pub(crate) fn leave_out(&mut self, claim: &Claim<'_>, reason: String) {
        let route = format!("{}{}", claim.name, claim.path);
        self.problems.push(format!("the route `{route}` of host {} is left out: {reason}", claim.host.host));
        self.faults.left_out.entry(claim.host.host.clone()).or_default().insert(route, reason);
    }

    /// Notes that a route cannot be served. The caller adds the problem, since many routes can share one.
    pub(crate) fn set_unavailable(&mut self, claim: &Claim<'_>, reason: String) {
        self.faults.unavailable.insert(format!("{}{}", claim.name, claim.path), reason);
    }
}
