//! Describes the replicas of regions in the types of the API, for a running node and for a restore.

use hivemind_api::model::{RegionCopy, RegionPlan};
use hivemind_api::rfc3339;
use hivemind_core::cluster_state::ClusterState;
use hivemind_core::ids::NodeName;
use hivemind_core::machine::{CopyInfo, HostCopies, region_outlooks};

/// What becomes of the regions if the cluster continues with this state. `hosts` lists the hosts
/// that respond.
pub fn region_plans(state: &ClusterState, hosts: &[HostCopies]) -> Vec<RegionPlan> {
    let plans = region_outlooks(state, hosts)
        .into_iter()
        .map(|outlook| RegionPlan {
            name: outlook.region.map(String::from),
            continues_on: outlook
                .continues_on
                .iter()
                .map(ToString::to_string)
                .collect(),
            newest_copy: outlook
                .newest
                .map(|(host, copy)| describe_copy(&host, &copy)),
        });
    plans.collect()
}

/// The replica of a region on one host.
pub fn describe_copy(host: &NodeName, copy: &CopyInfo) -> RegionCopy {
    RegionCopy {
        id: copy.id(),
        region: copy.region.clone().map(String::from),
        host: host.to_string(),
        set_aside: !copy.is_in_use,
        revision: copy.revision,
        time: rfc3339(copy.end.time),
    }
}
