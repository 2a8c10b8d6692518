//! Lists the records that no voter can read, and restores them or gives them up.

use axum::response::Response;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hivemind_api::model::{GiveUpBody, Losses, SalvageBody, Salvaged, StreamLoss};
use hivemind_client::StreamName;
use hivemind_client::internal::{requests, stream_for_salvage};
use hivemind_core::wire::access::Right;
use hivemind_core::wire::codec;

use super::RegionAccess;
use super::bad_path;
use crate::api_error::ApiError;
use crate::operation::{Method, Operation, Route};
use crate::query::parameter::{Parameter, Rule};
use crate::request::context::{RequestContext, bad_body};

/// The maximum size of the records in one request. The decoder counts each integer with its full
/// width.
const MAX_DECODED_BYTES: usize = 4 << 20;

const STREAM: Parameter = Parameter::in_path(
    "stream",
    "The name of a stream or table, as the list of losses has it.",
    &[Rule::Pattern(
        r"^([a-z0-9_-]{1,64}|\.(acme|pieces|sessions))$",
    )],
);

pub(crate) const ROUTES: &[Route] = &[
    Operation::read_records::<Losses>(
        "/api/v1/losses",
        "listLosses",
        "The records of a region that no voter can read",
    )
    .handled_by(|request| Box::pin(list(request))),
    Operation::write_records::<Salvaged>(
        Method::Post,
        "/api/v1/losses/{stream}/restore",
        "restoreLost",
        "Take lost records from a backup",
    )
    .right(Right::Admin)
    .path_parameters(&[STREAM])
    .batch_json::<SalvageBody>()
    .handled_by(|request| Box::pin(restore(request))),
    Operation::write_records::<Salvaged>(
        Method::Post,
        "/api/v1/losses/{stream}/give-up",
        "giveUpLost",
        "Continue without lost records",
    )
    .right(Right::Admin)
    .path_parameters(&[STREAM])
    .batch_json::<GiveUpBody>()
    .handled_by(|request| Box::pin(give_up(request))),
];

fn stream_name(request: &RequestContext) -> Result<StreamName, ApiError> {
    stream_for_salvage(request.path_parameter(0)).map_err(bad_path)
}

async fn lost_streams(region: &RegionAccess<'_>) -> Result<Vec<StreamLoss>, ApiError> {
    let losses = region.read(requests::Losses {}).await?;
    Ok(losses.into_iter().map(StreamLoss::from).collect())
}

async fn list(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let losses = Losses {
        cluster_id: view.cluster_state.cluster().to_string(),
        streams: lost_streams(&RegionAccess::new(request)).await?,
    };
    request.respond(&view, &losses)
}

async fn restore(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let body: SalvageBody = request.body()?;
    let entries = STANDARD
        .decode(body.entries)
        .ok()
        .and_then(|bytes| codec::decode::<_, MAX_DECODED_BYTES>(&bytes).ok());
    let entries = entries.ok_or_else(|| {
        bad_body("`entries` does not have records of a backup; use `hivemind region salvage`")
    })?;
    let command = requests::RestoreLost {
        stream: stream_name(request)?,
        entries,
    };
    let restored = RegionAccess::new(request).propose(command).await?;
    request.respond(
        &view,
        &Salvaged {
            count: restored.count.into(),
        },
    )
}

async fn give_up(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let stream = stream_name(request)?;
    let body: GiveUpBody = request.body()?;
    let region = RegionAccess::new(request);
    let is_named =
        |loss: &StreamLoss| loss.stream == stream.as_str() && loss.revisions == body.revisions;
    let Some(loss) = lost_streams(&region).await?.into_iter().find(is_named) else {
        let name = &request.options.region;
        let detail = format!(
            "these are not the lost revisions of {stream}; `hivemind region salvage {name}` lists the present ones"
        );
        return Err(ApiError::conflict(detail));
    };
    region
        .propose(requests::GiveUpLost {
            stream,
            revisions: loss.revision_set(),
        })
        .await?;
    tracing::warn!(stream = loss.stream, revisions = %loss.revision_set(), "gave up lost records over HTTP");
    request.respond(
        &view,
        &Salvaged {
            count: loss.records,
        },
    )
}
