//! Follows an event stream of the HTTP API across lost connections.

use std::ops::ControlFlow;
use std::time::Duration;

use tokio::time::sleep;

use super::client::{ApiClient, EventSource, ServerSentEvent};
use super::error::CliError;
use super::printer::Printer;

/// The first and the longest delay before a reconnect. Each delay is twice the previous one.
const RECONNECT_DELAYS: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(2));

/// Passes each event to `handle`, until it breaks, or the node refuses the stream. `open` opens it after the event with this id.
pub(super) async fn follow(
    client: &ApiClient,
    printer: &Printer,
    mut after: Option<String>,
    mut open: impl AsyncFnMut(&mut Option<String>) -> Result<EventSource, CliError>,
    mut handle: impl FnMut(&ServerSentEvent) -> Result<ControlFlow<()>, CliError>,
) -> Result<(), CliError> {
    let (min_delay, max_delay) = RECONNECT_DELAYS;
    let (mut delay, mut is_reported) = (min_delay, false);
    loop {
        match open(&mut after).await {
            Ok(mut stream) => {
                while let Some(event) = stream.next().await {
                    if handle(&event)?.is_break() {
                        return Ok(());
                    }
                    after = Some(event.id);
                    delay = min_delay;
                }
                printer.note(&format!("{client}: connection lost; reconnecting"));
                is_reported = true;
            }
            Err(CliError::NoAnswer(_)) if is_reported => {}
            Err(CliError::NoAnswer(reason)) => {
                printer.note(&format!("{reason}; reconnecting"));
                is_reported = true;
            }
            Err(error) => return Err(error),
        }
        sleep(delay).await;
        delay = max_delay.min(delay * 2);
    }
}
