//! `--file`: sends the file of a run to the voters, before the run is signed.

use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hivemind_api::model::{UploadPiece, UploadProgress};
use hivemind_client::internal::{Piece, routes};
use hivemind_core::size_text;
use hivemind_core::wire::run::RunFile;
use hivemind_runtime::Upload;
use tokio::time::{Instant, timeout};

use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::stop_signals::StopSignals;
use crate::terminal::printer::Printer;

/// The minimum time between two messages about the progress of a file.
pub(super) const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);
const DISCARD_TIMEOUT: Duration = Duration::from_secs(3);

pub(super) async fn open(path: Option<&Path>) -> Result<Option<Upload>, CliError> {
    let Some(path) = path else { return Ok(None) };
    Upload::open(path)
        .await
        .map(Some)
        .map_err(|error| CliError::Usage(error.to_string()))
}

/// After a failure or a signal, the voters keep nothing.
pub(super) async fn send(
    client: &ApiClient,
    upload: Upload,
    printer: &Printer,
) -> Result<RunFile, CliError> {
    let id = upload.id();
    let start = Instant::now();
    let last_interval = &AtomicU64::new(0);
    let put = |chunk: Piece| async move {
        let interval = start.elapsed().as_secs() / PROGRESS_INTERVAL.as_secs();
        if last_interval.swap(interval, Ordering::Relaxed) < interval {
            printer.note(&format!(
                "the voters have {}",
                progress_text(chunk.offset, chunk.size)
            ));
        }
        let body = UploadPiece {
            size: chunk.size,
            offset: chunk.offset,
            base64: STANDARD.encode(&chunk.bytes),
        };
        client
            .post::<UploadProgress>(&format!("/api/v1/uploads/{id:032x}"), &body)
            .await
            .map(|progress| progress.received)
    };
    let mut signals = StopSignals::all()?;
    let error = tokio::select! {
        sent = upload.send(put) => match sent {
            Ok(file) => return Ok(file),
            // Only a chunk is in doubt, and no run.
            Err(CliError::ResultUnknown(_)) => CliError::ResultUnknown("the voters do not confirm the file, so nothing was run; see `hivemind status`".to_owned()),
            Err(error) => error,
        },
        stop = signals.next() => stop.error(),
    };
    discard(client, id).await;
    Err(error)
}

pub(super) async fn discard(client: &ApiClient, upload: u128) {
    // If this fails, the upload expires.
    let _ = timeout(
        DISCARD_TIMEOUT,
        client.write_once::<UploadProgress>(routes::upload(upload).delete()),
    )
    .await;
}

pub(super) fn progress_text(bytes: u64, size: u64) -> String {
    let percent = bytes.saturating_mul(100).checked_div(size).unwrap_or(100);
    format!(
        "{percent}% of the file ({} of {})",
        size_text::format(bytes),
        size_text::format(size)
    )
}
