//! Removes a key with all its former values.

use std::sync::Arc;
use std::time::Duration;

use axum::response::Response;
use hivemind_api::model::PurgedKey;
use hivemind_client::internal::{NodeSide as _, requests};
use hivemind_core::regions::Subject;
use hivemind_core::view::View;
use hivemind_core::wire::access::Right;
use hivemind_services::region_copies::describe_copy;
use tokio::time::Instant;

use super::keys::KEY;
use super::queries::TableQuery;
use super::{RegionAccess, bad_path};
use crate::api_error::ApiError;
use crate::operation::handler::WithQuery;
use crate::operation::{Method, Operation, Route};
use crate::request::context::RequestContext;
use crate::routes::recovery::region_recovery::all_copies;

/// After this time, a request begins no further step.
const WORK_TIME: Duration = Duration::from_secs(3);

pub(crate) const ROUTES: &[Route] = &[Operation::write_records::<PurgedKey>(
    Method::Post,
    "/api/v1/purge/{*key}",
    "purgeKey",
    "Delete a key, and erase all its values",
)
.right(Right::Admin)
.path_parameters(&[KEY])
.handled(&WithQuery(|request, query| Box::pin(purge(request, query))))];

async fn purge(request: &RequestContext, query: &TableQuery) -> Result<Response, ApiError> {
    let view = request.view()?;
    let region = RegionAccess::new(request);
    let command = requests::Purge {
        stream: query.table.clone(),
        key: Subject::key(request.path_parameter(0)).map_err(bad_path)?,
        author: Arc::clone(region.client.author()),
    };
    let until = Instant::now() + WORK_TIME;
    let mut purged = PurgedKey {
        more: true,
        ..Default::default()
    };
    while purged.more && Instant::now() < until {
        match region.propose(command.clone()).await {
            Ok(Some(removed)) => purged.count += u64::from(removed.count),
            Ok(None) => purged.more = false,
            // The error would say that nothing was changed. The next request gets it.
            Err(error) if purged.count > 0 => {
                tracing::debug!(error = %error.detail, "a purge ends early");
                break;
            }
            Err(error) => return Err(error),
        }
    }
    if !purged.more {
        add_copies(request, &view, &mut purged).await?;
    }
    request.respond(&view, &purged)
}

async fn add_copies(
    request: &RequestContext,
    view: &View,
    purged: &mut PurgedKey,
) -> Result<(), ApiError> {
    let (hosts, silent) = all_copies(request, view).await.map_err(|error| {
        ApiError::outcome_unknown(format!(
            "the key is purged, but the set-aside copies are unknown: {}",
            error.detail
        ))
    })?;
    let region = request.options.region.as_str();
    let copies = hosts.iter().flat_map(|host| {
        host.copies
            .iter()
            .map(|copy| describe_copy(&host.host, copy))
    });
    // A replica without a name may be of this region.
    purged.set_aside_copies = copies
        .filter(|copy| copy.set_aside && copy.region.as_deref().is_none_or(|name| name == region))
        .collect();
    purged.silent_hosts = silent
        .iter()
        .map(|member| member.name.to_string())
        .collect();
    Ok(())
}
