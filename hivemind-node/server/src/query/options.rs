//! The parameters that say how a request is carried out.

use std::time::Duration;

use hivemind_client::Consistency;
use hivemind_core::regions::Revision;
use hivemind_core::wire::region::RegionName;

use super::field::{choice, duration};
use super::parameter::{AFTER_REVISION, CONSISTENCY, DRY_RUN, RECORD_CONSISTENCY, REGION, WAIT};
use super::read_start::parse_revision;
use super::text::{QueryText, because};
use crate::api_error::ApiError;

/// The maximum time that a request waits for records. Longer times count as this one.
const MAX_WAIT: Duration = Duration::from_mins(1);

/// How a request is carried out. If its route does not offer an option, that has its default.
#[derive(Debug)]
pub(crate) struct RequestOptions {
    pub(crate) dry_run: bool,
    /// Whether the view must have everything that was committed before the request.
    pub(crate) linearizable: bool,
    pub(crate) region: RegionName,
    /// How new records must be. `None`: the client has not chosen.
    pub(crate) record_consistency: Option<Consistency>,
    /// The revision that the client has. It waits for a newer one, and must not get an older one.
    pub(crate) after_revision: Revision,
    /// How long to wait for something new.
    pub(crate) wait: Duration,
}

impl RequestOptions {
    pub(crate) fn parse(text: &QueryText<'_>) -> Result<Self, ApiError> {
        let dry_run = text.parse(&DRY_RUN, |value| {
            choice(value, [("false", false), ("true", true)])
        })?;
        let linearizable = text.parse(&CONSISTENCY, |value| {
            choice(value, [("local", false), ("linearizable", true)])
        })?;
        let region = text.parse(&REGION, |value| RegionName::new(value).map_err(because))?;
        Ok(RequestOptions {
            dry_run: dry_run.unwrap_or(false),
            linearizable: linearizable.unwrap_or(false),
            region: region
                .unwrap_or_else(|| RegionName::new(RegionName::GLOBAL).expect("a valid name")),
            record_consistency: text.parse(&RECORD_CONSISTENCY, record_consistency)?,
            after_revision: text
                .parse(&AFTER_REVISION, known_revision)?
                .unwrap_or_default(),
            wait: text
                .parse(&WAIT, duration)?
                .unwrap_or_default()
                .min(MAX_WAIT),
        })
    }
}

fn record_consistency(text: &str) -> Result<Consistency, String> {
    choice(
        text,
        [
            ("linearizable", Consistency::Latest),
            ("local", Consistency::Stale),
        ],
    )
}

fn known_revision(text: &str) -> Result<Revision, String> {
    parse_revision(text)
        .ok_or_else(|| "must be a revision, which is the value of the header `ETag`: 17".to_owned())
}
