//! Prints records.

use hivemind_api::model::{Gap, Record};
use hivemind_client::internal::ServerSentEvent;
use hivemind_core::printable::Printable;
use serde_json::{Value, json};

use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::system_clock::format_time;
use crate::terminal::printer::Printer;

/// Prints an event of a stream of records. Returns whether it was a record.
pub(crate) fn print_received(
    client: &ApiClient,
    printer: &Printer,
    event: &ServerSentEvent,
) -> Result<bool, CliError> {
    match event.name.as_str() {
        "record" | "removed" => {
            let record: Record = client.parse_event(event)?;
            return printer.data(&record, record_line).map(|()| true);
        }
        "gap" => {
            let gap: Gap = client.parse_event(event)?;
            printer.note(&format!(
                "records up to revision {} are missing: {}",
                gap.until, gap.reason
            ));
            printer.data(&json!({ "gap": gap }), |_| String::new())?;
        }
        "stale" => printer.note("no voter answers; changes are missing until one does"),
        "current" => printer.note("the voters answer again"),
        "synced" => printer.data(
            &json!({ "synced": client.parse_event::<Value>(event)? }),
            |_| String::new(),
        )?,
        // A position update, or an event type of a newer version.
        _ => {}
    }
    Ok(false)
}

/// A record as one line.
pub(crate) fn record_line(record: &Record) -> String {
    format!(
        "{:<20} {:<8} {}  {}\n",
        format_time(Some(record.time_ms)),
        record.revision,
        Printable(&record.subject),
        value_text(record)
    )
}

/// The content of a record in one line.
pub(crate) fn value_text(record: &Record) -> String {
    match (&record.text, &record.base64) {
        _ if record.deleted => "(deleted)".to_owned(),
        (Some(text), _) => text.clone(),
        (None, Some(base64)) => format!("(binary, about {} bytes)", base64.len() / 4 * 3),
        (None, None) => String::new(),
    }
}
