//! Reads the output of one host: from that host, or else the end that the voters keep.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hivemind_api::model::{RunOutput, RunTarget};
use hivemind_client::internal::percent_encoded;
use hivemind_core::keys::Hasher;
use hivemind_core::wire::run::{KEPT_OUTPUT_BYTES, MAX_OUTPUT_BYTES};

use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::terminal::printer::Printer;

pub(super) struct OutputPart {
    /// The number of bytes before it.
    offset: u64,
    pub(super) bytes: Vec<u8>,
    pub(super) has_more: bool,
}

/// Reads from an offset. If the host cannot respond and the end of its output `is_kept`, the part
/// begins later.
pub(super) async fn read_output(
    client: &ApiClient,
    id: &str,
    host: &str,
    mut offset: u64,
    is_kept: bool,
) -> Result<OutputPart, CliError> {
    let path = |offset: u64| {
        format!(
            "/api/v1/runs/{id}/output/{}?after={offset}",
            percent_encoded(host)
        )
    };
    let output: RunOutput = match client.get(&path(offset)).await {
        Err(CliError::NoAnswer(_) | CliError::Refused(_)) if is_kept => {
            // No output is this long, even with the line that marks a truncation.
            let end: RunOutput = client.get(&path(2 * MAX_OUTPUT_BYTES)).await?;
            offset = offset.max(end.total.saturating_sub(KEPT_OUTPUT_BYTES));
            client.get(&path(offset)).await?
        }
        output => output?,
    };
    let bytes = STANDARD
        .decode(output.base64)
        .map_err(|error| CliError::NoAnswer(format!("{client}: invalid response: {error}")))?;
    let has_more = !bytes.is_empty() && offset + (bytes.len() as u64) < output.total;
    Ok(OutputPart {
        offset,
        bytes,
        has_more,
    })
}

/// How far the output of a host was read.
#[derive(Default)]
pub(super) struct ReadPosition {
    pub(super) offset: u64,
    hasher: Hasher,
    has_gap: bool,
}

impl ReadPosition {
    /// Moves behind a part, and tells the user of a gap before it.
    pub(super) fn advance(&mut self, part: &OutputPart, host: &str, printer: &Printer) {
        if part.offset > self.offset {
            let missing = part.offset - self.offset;
            printer.note(&format!(
                "{host}: cannot read {missing} bytes from the host; the end that the voters have kept follows"
            ));
            self.has_gap = true;
        }
        self.offset = part.offset + part.bytes.len() as u64;
        self.hasher.update(&part.bytes);
    }

    /// Whether the result of the target describes other output than was read. Its hash says nothing
    /// about a part.
    pub(super) fn differs_from(&self, target: &RunTarget) -> bool {
        !self.has_gap
            && target
                .output
                .as_ref()
                .is_some_and(|output| self.hasher.clone().digest().to_string() != output.sha256)
    }
}
