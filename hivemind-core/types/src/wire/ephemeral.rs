//! The limits of ephemeral hosts, which come and go without an operator. They need the feature
//! `hosts-2`.

use std::time::Duration;

use super::access::NodePermissions;
use super::command::Refusal;
use super::region::RegionName;
use crate::duration_text::format;
use crate::ids::SectionKind;

/// The default time after which an ephemeral host that is down is forgotten.
pub const DEFAULT_FORGET_AFTER: Duration = Duration::from_mins(5);
/// The shortest such time.
pub const MIN_FORGET_AFTER: Duration = Duration::from_secs(1);
/// The longest such time: 30 days.
pub const MAX_FORGET_AFTER: Duration = Duration::from_hours(30 * 24);

/// Checks what a new join token for ephemeral hosts needs beyond
/// [`check_token`](super::command::check_token).
///
/// # Errors
/// [`Refusal::Invalid`]: the caller is at fault.
pub fn check_ephemeral_token(
    permissions: &NodePermissions,
    forget_after: Duration,
) -> Result<(), Refusal> {
    if !(MIN_FORGET_AFTER..=MAX_FORGET_AFTER).contains(&forget_after) {
        let range = format!(
            "{} to {}",
            format(MIN_FORGET_AFTER),
            format(MAX_FORGET_AFTER)
        );
        return Err(Refusal::Invalid {
            reason: format!(
                "a host cannot be forgotten after {}; choose {range}",
                format(forget_after)
            ),
        });
    }
    refuse_votes(
        permissions.voter,
        permissions.roles.iter().map(|role| &role.name),
    )
}

/// Refuses the vote of an ephemeral host: in the cluster, or through the role of a region.
///
/// # Errors
/// [`Refusal::Invalid`]: the caller is at fault.
pub fn refuse_votes<'a>(
    voter: bool,
    roles: impl IntoIterator<Item = &'a SectionKind>,
) -> Result<(), Refusal> {
    let reason = if voter {
        "an ephemeral host cannot vote; a voter needs a join token that is not ephemeral".to_owned()
    } else if let Some(region) = roles.into_iter().find_map(RegionName::of_role) {
        format!(
            "an ephemeral host cannot vote in the region {region}; leave the region out. The host can still use its records"
        )
    } else {
        return Ok(());
    };
    Err(Refusal::Invalid { reason })
}
