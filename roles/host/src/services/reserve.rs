//! Decides which requests may use the reserve beyond the limits of a host. A caller is a
//! credential; all clients without one count as one.

use hivemind_sections::catalog::{Change, ChangeRequest};
use hivemind_sections::internal::{ServicesSize, size_of_services};

use super::draft::Effects;

/// The size that all services may have after a request.
pub(super) fn limit_for(request: &ChangeRequest, effects: &Effects) -> ServicesSize {
    // Only operators define services without an id, and these share the limits of the host files.
    if !effects.edits.is_empty() {
        return ServicesSize::FOR_OTHER_CALLERS;
    }
    let mut own = effects
        .registrations
        .with_drains(effects.registrations.with_id.without_results());
    own.entries
        .retain(|entry| entry.credential == request.requester.credential);
    // A check of the whole host has no owner, so all count for a caller that adds one.
    if !request
        .changes
        .iter()
        .any(|change| matches!(change, Change::PutCheck(key, _) if key.service.is_none()))
    {
        own.host_checks.clear();
    }
    if size_of_services(&own).is_most_of_limit() {
        ServicesSize::LIMIT
    } else {
        ServicesSize::FOR_OTHER_CALLERS
    }
}
