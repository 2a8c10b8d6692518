//! Creates backups of the cluster, and notes when the last one was saved.

use std::sync::Arc;

use axum::body::{Body, Bytes};
use axum::http::header;
use axum::response::Response;
use hivemind_api::model::ApiErrorKind::{
    BadBody, Conflict, MediaType, NoQuorum, TooSlow, Unavailable,
};
use hivemind_api::model::{ApiErrorKind, BackupOptions};
use hivemind_api::{BACKUP_FAILURE, SNAPSHOT_FORMAT, SNAPSHOT_VERSION};
use hivemind_core::machine::BackupError;
use hivemind_core::regions::GLOBAL;
use hivemind_core::view::View;
use hivemind_core::wire::access::Right;
use hivemind_runtime::backup::BackupStream;
use hivemind_runtime::{
    MIN_PASSPHRASE, NodeBackupError, ReadError, StartBackupError, backup_failures, start_backup,
};
use schemars::JsonSchema;
use serde::Serialize;
use tokio::sync::mpsc;
use tokio::time::timeout;

use super::region_recovery::refuse_entry_panic;
use crate::api_error::ApiError;
use crate::limits::response_budget::{MAX_RESERVATION, Reservation, SMALL_RESPONSE};
use crate::operation::{Method, Operation, Responder, Route};
use crate::request::body::ChannelBody;
use crate::request::context::{RequestContext, bad_body};
use crate::request::response;
use crate::routes::lists::only_voters_know;

/// Before the first byte, this voter and those of other regions read all files that have removed records.
pub(crate) const BACKUP_TIMEOUT: std::time::Duration = std::time::Duration::from_mins(10);

/// The memory that a backup needs while its files are sent.
const STREAM_BYTES: usize = 1 << 20;

pub(crate) const BACKUP_TYPE: &str = "application/octet-stream";

pub(crate) const ROUTES: &[Route] = &[
    Operation::text(
        "/api/v1/backup",
        "createBackup",
        "A file with the state of the cluster, for `hivemind restore`",
        BACKUP_TYPE,
    )
    .method(Method::Post)
    .right(Right::Admin)
    .optional_json::<BackupOptions>()
    .problems(&[BadBody, MediaType, TooSlow, Conflict, Unavailable, NoQuorum])
    .responder(Responder::Voter)
    .handled_by(|request| Box::pin(create_backup(request))),
    Operation::voter_change::<BackupNote>(
        "/api/v1/backup/saved",
        "noteBackup",
        "Tell monitoring that a complete backup was just saved",
    )
    .handled_by(|request| Box::pin(note_backup(request))),
];

/// What the voter has noted about the last backup.
#[derive(Serialize, JsonSchema)]
struct BackupNote {
    /// When it was saved, in milliseconds since 1970.
    saved_ms: u64,
    /// Whether nothing was changed.
    dry_run: bool,
}

/// Sending a backup does not count, because only the client knows whether it has reached a disk.
async fn note_backup(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    if !view.cluster_state.is_voter(view.node) {
        return Err(only_voters_know(&view, "the time of the last backup"));
    }
    let now = request.app.handle.wall_time();
    let dry_run = request.options.dry_run;
    if !dry_run {
        let failed = |error| {
            ApiError::unavailable(format!(
                "cannot write to the data directory: {error}; check the disk of the voter"
            ))
        };
        request
            .app
            .last_backup
            .advance(now, now)
            .await
            .map_err(failed)?;
    }
    request.respond(
        &view,
        &BackupNote {
            saved_ms: now.0,
            dry_run,
        },
    )
}

/// Refuses to continue a download for a client that may not decode the snapshots. It keeps only the
/// files that these name, so it would save a backup without records.
pub(super) fn check_continuation(
    request: &RequestContext,
    saved_files: &[String],
) -> Result<(), ApiError> {
    let header = request.headers.get(SNAPSHOT_FORMAT);
    let format = header.and_then(|value| value.to_str().ok()?.parse::<u8>().ok());
    if saved_files.is_empty() || format >= Some(SNAPSHOT_VERSION) {
        return Ok(());
    }
    Err(ApiError::conflict(
        "this client is older than the node, so it cannot continue an interrupted backup; upgrade it, or delete the file that ends with .partial",
    ))
}

async fn create_backup(request: &RequestContext) -> Result<Response, ApiError> {
    let BackupOptions {
        ca_passphrase,
        copy,
        saved_files,
    } = request.body()?;
    check_continuation(request, &saved_files)?;
    if ca_passphrase
        .as_ref()
        .is_some_and(|passphrase| passphrase.chars().count() < MIN_PASSPHRASE)
    {
        return Err(bad_body(format!(
            "`ca_passphrase` must have at least {MIN_PASSPHRASE} characters"
        )));
    }
    let view = request.view()?;
    if copy.is_none() {
        refuse_entry_panic(request, GLOBAL).await?;
    }
    request.reserve(MAX_RESERVATION)?;
    let with_ca_key = ca_passphrase.is_some();
    let created = timeout(
        BACKUP_TIMEOUT,
        start_backup(
            &request.app.handle,
            ca_passphrase,
            copy,
            saved_files.into_iter().collect(),
        ),
    )
    .await;
    let late = |_| {
        ApiError::unavailable(
            "the voters have not prepared the backup in time; check their disks, and run it again",
        )
    };
    let backup = created
        .map_err(late)?
        .map_err(|error| backup_error(&view, &error))?;
    tracing::info!(with_ca_key, "created a backup over HTTP");
    Ok(respond_with(request, &view, backup))
}

pub(crate) fn respond_with(
    request: &RequestContext,
    view: &View,
    backup: BackupStream,
) -> Response {
    let mut response = response::text(BACKUP_TYPE, backup.head.clone());
    add_failure_headers(&mut response, &backup);
    if backup.file_bytes() > 0 {
        let (chunks, body) = mpsc::channel(1);
        response.headers_mut().insert(
            header::CONTENT_LENGTH,
            (backup.head.len() as u64 + backup.file_bytes()).into(),
        );
        *response.body_mut() = Body::new(ChannelBody(body));
        request.reservation.set(backup.head.len() + STREAM_BYTES);
        let sent = send_backup(backup, chunks, Arc::clone(&request.reservation));
        // Not supervised: it ends with the response, and the client notices missing bytes.
        request.app.tasks.spawn(async move { _ = sent.await });
    }
    response::with_view_headers(&request.app, view, response)
}

/// Tells the client why regions are missing. The log has all failures in full.
fn add_failure_headers(response: &mut Response, backup: &BackupStream) {
    // A proxy may allow only 4 KiB for all headers.
    const MAX_FAILURES: usize = 6;
    const MAX_LENGTH: usize = 400;
    for failure in backup_failures(backup).iter().take(MAX_FAILURES) {
        let text: String = failure
            .chars()
            .filter(|c| matches!(c, ' '..='~'))
            .take(MAX_LENGTH)
            .collect();
        let value = text.parse().expect("printable ASCII is a valid header");
        response.headers_mut().append(BACKUP_FAILURE, value);
    }
}

fn backup_error(view: &View, error: &StartBackupError) -> ApiError {
    let StartBackupError::Node(error) = error else {
        return ApiError::unavailable(error.to_string());
    };
    match error {
        NodeBackupError::Data(BackupError::NotAVoter) => {
            only_voters_know(view, "all data of the cluster")
        }
        NodeBackupError::Read(ReadError::Unavailable) => {
            ApiError::new(ApiErrorKind::NoQuorum, error.to_string())
        }
        NodeBackupError::Read(_) => ApiError::unavailable(error.to_string()),
        NodeBackupError::Data(_) | NodeBackupError::NoCaKey | NodeBackupError::NoSuchCopy => {
            ApiError::conflict(error.to_string())
        }
    }
}

/// Stops early if the client has gone or does not read, or if a file fails.
async fn send_backup(
    mut backup: BackupStream,
    chunks: mpsc::Sender<Bytes>,
    reservation: Arc<Reservation>,
) -> Option<()> {
    let mut chunk = std::mem::take(&mut backup.head);
    loop {
        while !chunk.is_empty() {
            let part = chunk.split_to(chunk.len().min(SMALL_RESPONSE));
            let cause = match timeout(BACKUP_TIMEOUT, chunks.send(part)).await {
                Ok(Ok(())) => continue,
                Ok(Err(_)) => "the client has disconnected",
                Err(_) => "the client has stopped reading",
            };
            tracing::debug!(cause, "cannot send a backup");
            return None;
        }
        reservation.set(STREAM_BYTES);
        let next = tokio::select! {
            next = backup.next_chunk() => next,
            () = chunks.closed() => return None,
        };
        chunk = next
            .inspect_err(|error| tracing::error!("cannot complete a backup: {error}"))
            .ok()??;
    }
}
