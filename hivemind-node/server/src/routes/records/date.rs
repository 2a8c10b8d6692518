//! Confirms the date, so that a jump of the clock counts for the age of records.

use axum::response::Response;
use hivemind_api::model::ConfirmedDate;
use hivemind_api::rfc3339;
use hivemind_client::internal::requests::{self, KnownDate};
use hivemind_core::wire::access::Right;

use super::RegionAccess;
use crate::api_error::ApiError;
use crate::operation::{Method, Operation, Route};
use crate::request::context::RequestContext;

pub(crate) const ROUTES: &[Route] = &[Operation::write_records::<ConfirmedDate>(
    Method::Post,
    "/api/v1/date/confirm",
    "confirmDate",
    "Let a region remove the records that are too old by the clock of this node",
)
.right(Right::Admin)
.handled_by(|request| Box::pin(confirm(request)))];

async fn confirm(request: &RequestContext) -> Result<Response, ApiError> {
    // The region would also accept a credential for its grants, and any one while the grants are
    // off.
    if let Some(credential) = &request.credential {
        credential.check_cluster_right(&request.app.handle, Right::Admin)?;
    }
    let view = request.view()?;
    let date = request.app.handle.wall_time();
    let region = RegionAccess::new(request);
    let confirmed = ConfirmedDate {
        changed: region
            .propose(requests::ConfirmDate {
                known: KnownDate::certain(date),
            })
            .await?,
        region: request.options.region.to_string(),
        date: rfc3339(date),
    };
    request.respond(&view, &confirmed)
}
