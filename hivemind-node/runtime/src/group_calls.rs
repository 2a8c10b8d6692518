//! Finds the Raft group of a region, and converts its outcomes.

use std::sync::Arc;

use bytes::Bytes;
use hivemind_client::ClientError;
use hivemind_core::ids::GroupId;
use hivemind_core::message::GroupOutcome;
use hivemind_core::regions::GLOBAL;
use hivemind_core::wire::region::RegionName;

use crate::NodeHandle;

/// The Raft group of a region. It changes if the region is recovered.
pub(crate) fn group_of(node: &NodeHandle, region: &Arc<str>) -> Result<GroupId, ClientError> {
    if **region == *RegionName::GLOBAL {
        return Ok(GLOBAL);
    }
    let view = node.view().ok_or(ClientError::Unavailable)?;
    match RegionName::new(region)
        .ok()
        .and_then(|name| view.cluster_state.region(&name))
    {
        Some((group, _)) if !group.has_records() => Err(ClientError::NoRecords {
            region: Arc::clone(region),
        }),
        Some((_, found)) if !found.has_started => Err(ClientError::NotReady {
            region: Arc::clone(region),
        }),
        Some((_, found)) if !view.cluster_state.reaches_region(view.node, found) => {
            let site = view.cluster_state.site_of_region(found).unwrap_or_default();
            Err(ClientError::OnOtherShip {
                region: Arc::clone(region),
                site: site.into(),
            })
        }
        Some((group, _)) => Ok(group),
        None => Err(ClientError::NoSuchRegion {
            region: Arc::clone(region),
        }),
    }
}

/// The encoded result of a command, which can be a refusal.
pub(crate) fn result_of(outcome: GroupOutcome) -> Result<Bytes, ClientError> {
    match outcome {
        GroupOutcome::Applied { result, .. } | GroupOutcome::Denied { result } => Ok(result),
        GroupOutcome::Full { bytes, limit } => Err(ClientError::Full { bytes, limit }),
        GroupOutcome::NoDiskSpace => Err(ClientError::NoDiskSpace),
        GroupOutcome::TooLarge { bytes, limit } => Err(ClientError::TooLarge { bytes, limit }),
        GroupOutcome::NoLeader => Err(ClientError::Unavailable),
        GroupOutcome::Busy => Err(ClientError::Busy),
        GroupOutcome::Unknown => Err(ClientError::OutcomeUnknown),
        GroupOutcome::Invalid => Err(ClientError::Unsupported),
    }
}
