//! Keeps one client from using up the capacity that a host has for services.
//!
//! # Problem
//!
//! A host publishes all its services in one config section, whose size is limited. Host files and
//! API clients share it. With a single limit, a client that leaks registrations would fill the
//! section, and then neither another client nor the operator could add a service.
//!
//! # Limits
//!
//! So there are three limits, each a small *reserve* above the one before. All apply to the total
//! size of the host's services. The source of a change selects which one counts:
//!
//! | source of the change | limit |
//! |---|---|
//! | a caller that would own more than half of the base limit | [`ServicesSize::LIMIT`] |
//! | any other caller | [`ServicesSize::FOR_OTHER_CALLERS`] |
//! | the host files | [`ServicesSize::FOR_HOST_FILES`] |
//!
//! A *caller* is a credential; all clients without one count as one caller. If a caller has filled
//! the host, its next instance is refused, but the other callers can add 32 more between them, and
//! the host files another 32. This is not a quota: many small callers can use up the first reserve.
//!
//! # Why it is safe
//!
//! - Readers accept the highest limit.
//! - The total can be above a caller's limit, because others use the reserve. So
//!   `OwnServices::check_size` raises that limit to the current size. The caller can still replace
//!   its instances, but cannot make the excess grow.

use hivemind_sections::ServicesSize;
use hivemind_sections::catalog::{Change, ChangeRequest};

use super::draft::Effects;

/// The limit for the total size of the host's services after `request`, which has these `effects`.
pub(super) fn limit_for(request: &ChangeRequest, effects: &Effects) -> ServicesSize {
    // Only operators define services without an id, and these share the limits of the host files.
    if !effects.edits.is_empty() {
        return ServicesSize::FOR_OTHER_CALLERS;
    }
    // What the caller would own after the request.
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
    if own.size().is_most_of_limit() {
        ServicesSize::LIMIT
    } else {
        ServicesSize::FOR_OTHER_CALLERS
    }
}
