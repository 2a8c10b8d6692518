//! Saves one region, and continues it with such a backup.

use axum::response::Response;
use hivemind_api::model::ApiErrorKind::{
    BadBody, Conflict, MediaType, NoQuorum, NotFound, TooSlow, Unavailable,
};
use hivemind_api::model::Region;
use hivemind_client::internal::Piece;
use hivemind_core::wire::access::Right;
use hivemind_core::wire::region::RegionName;
use hivemind_runtime::{
    RegionBackupError, add_to_upload, plan_region_restore, start_region_backup,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use super::backup::{BACKUP_TIMEOUT, BACKUP_TYPE, check_continuation, respond_with};
use super::region_recovery::{continue_region, copies_of_voters};
use crate::api_error::ApiError;
use crate::limits::response_budget::MAX_RESERVATION;
use crate::operation::{Method, Operation, Responder, Route};
use crate::request::context::{RequestContext, bad_body};
use crate::routes::regions::{REGION_NAME, find, region_name};

pub(crate) const ROUTES: &[Route] = &[
    Operation::text(
        "/api/v1/regions/{region}/backup",
        "createRegionBackup",
        "A file with one region, also of a ship",
        BACKUP_TYPE,
    )
    .method(Method::Post)
    .right(Right::Admin)
    .path_parameters(&[REGION_NAME])
    .optional_json::<RegionBackupBody>()
    .problems(&[
        NotFound,
        BadBody,
        MediaType,
        TooSlow,
        Conflict,
        Unavailable,
        NoQuorum,
    ])
    .responder(Responder::Voter)
    .handled_by(|request| Box::pin(create_backup(request))),
    Operation::change::<StoredBackupPiece>(
        "/api/v1/regions/{region}/upload",
        "uploadRegionBackup",
        "Send a piece of a region's backup to this node",
    )
    .path_parameters(&[REGION_NAME])
    .parameters(&[])
    .batch_json::<BackupPiece>()
    .handled_by(|request| Box::pin(upload(request))),
    Operation::change::<Region>(
        "/api/v1/regions/{region}/restore",
        "restoreRegion",
        "Continue a lost region with the backup that this node has received",
    )
    .path_parameters(&[REGION_NAME])
    .parameters(&[])
    .handled_by(|request| Box::pin(restore(request))),
];

/// The body of a request for the backup of one region.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct RegionBackupBody {
    /// The SHA-256 hashes of the files of records that an interrupted download has saved. The response continues that download.
    #[serde(default)]
    saved_files: Vec<String>,
}

/// A piece of one part of a backup. The parts are its files of records, and then its head.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct BackupPiece {
    /// The size of the part in bytes.
    size: u64,
    /// The place of the piece in the part. 0 begins a part.
    offset: u64,
    /// The bytes of the piece.
    base64: String,
}

/// The progress of a part of a backup.
#[derive(Serialize, JsonSchema)]
struct StoredBackupPiece {
    /// The offset of the next piece.
    next: u64,
}

async fn create_backup(request: &RequestContext) -> Result<Response, ApiError> {
    let RegionBackupBody { saved_files } = request.body()?;
    check_continuation(request, &saved_files)?;
    let name = created_name(request)?;
    let view = request.view()?;
    let (group, region) = find(request, &view, &name)?;
    // The wait for a ship is long, and needs no memory.
    if region.has_member(view.node) {
        request.reserve(MAX_RESERVATION)?;
    }
    let started = timeout(
        BACKUP_TIMEOUT,
        start_region_backup(&request.app.handle, &view, group, saved_files),
    )
    .await;
    let backup = started
        .unwrap_or_else(|_elapsed| Err(RegionBackupError::NoAnswer("timed out".to_owned())))
        .map_err(api_error)?;
    tracing::info!(region = %name, "created a backup over HTTP");
    Ok(respond_with(request, &view, backup))
}

async fn upload(request: &RequestContext) -> Result<Response, ApiError> {
    let BackupPiece {
        size,
        offset,
        base64,
    } = request.body()?;
    let bytes = data_encoding::BASE64
        .decode(base64.as_bytes())
        .map_err(bad_body)?;
    let next = offset.saturating_add(bytes.len() as u64);
    if bytes.is_empty() || next > size {
        return Err(bad_body("the piece is empty, or ends beyond `size`"));
    }
    let view = request.view()?;
    let chunk = Piece {
        size,
        offset,
        bytes: bytes.into(),
    };
    add_to_upload(&request.app.handle, created_name(request)?, chunk)
        .await
        .map_err(api_error)?;
    request.respond(&view, &StoredBackupPiece { next })
}

async fn restore(request: &RequestContext) -> Result<Response, ApiError> {
    let name = created_name(request)?;
    let view = request.view()?;
    let others = copies_of_voters(request, &view.cluster_state, &name).await?;
    let operation = plan_region_restore(&request.app.handle, &name, others)
        .await
        .map_err(api_error)?;
    continue_region(request, name, operation).await
}

fn created_name(request: &RequestContext) -> Result<RegionName, ApiError> {
    let name = region_name(request)?;
    if name.is_global() {
        return Err(ApiError::conflict(
            "the region global is saved and restored only with the whole cluster; name no region",
        ));
    }
    Ok(name)
}

fn api_error(error: RegionBackupError) -> ApiError {
    let kind = match error {
        RegionBackupError::NoAnswer(_) => NoQuorum,
        RegionBackupError::Disk(_) | RegionBackupError::Node(_) => Unavailable,
        _ => Conflict,
    };
    ApiError::new(kind, error.to_string())
}
