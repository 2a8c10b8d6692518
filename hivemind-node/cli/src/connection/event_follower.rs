//! Reconnects to a node, and follows its event streams across lost connections.

use std::cell::Cell;
use std::iter::{from_fn, once};
use std::ops::ControlFlow;
use std::time::Duration;

use hivemind_base::supervisor::Backoff;
use hivemind_client::internal::{EventSource, RetryPolicy, ServerSentEvent};
use serde::Deserialize;
use serde::de::IgnoredAny;
use tokio::time::sleep;

use super::client::ApiClient;
use crate::error::CliError;
use crate::terminal::printer::Printer;

/// The delays before an event stream is opened again.
const RECONNECT_DELAYS: Backoff = Backoff::new(Duration::from_millis(100), Duration::from_secs(2));

/// Waits before a subscription is opened again, and reports each outage once.
pub(crate) struct Reconnection<'a> {
    client: &'a ApiClient,
    printer: &'a Printer,
    delays: Backoff,
    is_reported: bool,
    /// Whether a stream has ended since the last one that worked.
    has_ended: bool,
}

impl<'a> Reconnection<'a> {
    pub(crate) fn new(client: &'a ApiClient, printer: &'a Printer, delays: Backoff) -> Self {
        Reconnection {
            client,
            printer,
            delays,
            is_reported: false,
            has_ended: false,
        }
    }

    /// Ends the outage.
    pub(crate) fn connected(&mut self) {
        self.delays.reset();
        self.is_reported = false;
        self.has_ended = false;
    }

    /// Waits after an attempt that failed for this reason. Fails if waiting cannot help.
    pub(crate) async fn wait(&mut self, reason: &str) -> Result<(), CliError> {
        self.client.check_socket_permission().await?;
        if !std::mem::replace(&mut self.is_reported, true) {
            self.printer.note(&format!("{reason}; reconnecting"));
        }
        sleep(self.delays.next_delay()).await;
        Ok(())
    }

    /// Waits after a stream has ended. The node also ends a stream whose client has lost a
    /// permission, so only the next attempt shows whether this is an outage.
    pub(crate) async fn wait_after_end(&mut self) -> Result<(), CliError> {
        if std::mem::replace(&mut self.has_ended, true) {
            return self.wait(&connection_lost(self.client)).await;
        }
        sleep(self.delays.next_delay()).await;
        Ok(())
    }
}

/// The message for a stream that has ended without a reason.
pub(crate) fn connection_lost(client: &ApiClient) -> String {
    format!("{client}: connection lost")
}

/// Treats a lost response as an outage. Only for reads, and for the requests of a worker: their
/// records come again after a timeout.
pub(crate) fn as_outage(error: CliError) -> CliError {
    match error {
        CliError::ResultUnknown(reason) => CliError::NoAnswer(reason),
        error => error,
    }
}

/// Sends a request until the node responds, and reports [an outage](as_outage) once.
pub(crate) async fn until_answered<T>(
    client: &ApiClient,
    printer: &Printer,
    delays: Backoff,
    request: impl AsyncFn() -> Result<T, CliError>,
) -> Result<T, CliError> {
    let is_reported = Cell::new(false);
    let attempt = || async {
        let result = request().await.map_err(as_outage);
        if let Err(CliError::NoAnswer(reason)) = &result {
            client.check_socket_permission().await?;
            if !is_reported.replace(true) {
                printer.note(&format!("{reason}; reconnecting"));
            }
        }
        result
    };
    RetryPolicy::UNTIL_ANSWERED
        .with_delays(delays)
        .run(attempt)
        .await
}

/// Waits until the node can serve records. It may start at the same time as this command.
pub(crate) async fn wait_for_node(client: &ApiClient, printer: &Printer) {
    // A refusal is a response too. The command may not need the permission for this request.
    let _ = until_answered(client, printer, RECONNECT_DELAYS, async || {
        client
            .get::<IgnoredAny>("/api/v1/streams?consistency=local")
            .await
    })
    .await;
}

/// The data of the event `lost`: the list of keys continues after a salvage.
#[derive(Deserialize)]
pub(crate) struct LostEvent {
    pub(crate) reason: String,
}

/// Passes each event to `handle`, until it breaks, the node refuses the stream, or the reader of
/// the output is gone. `open` opens the stream after the event with this id.
pub(crate) async fn follow(
    client: &ApiClient,
    printer: &Printer,
    mut after: Option<String>,
    mut open: impl AsyncFnMut(&mut Option<String>) -> Result<EventSource, CliError>,
    mut handle: impl FnMut(&ServerSentEvent) -> Result<ControlFlow<()>, CliError>,
) -> Result<(), CliError> {
    let mut reconnection = Reconnection::new(client, printer, RECONNECT_DELAYS);
    let receive = async {
        loop {
            let mut stream = match open(&mut after).await {
                Ok(stream) => stream,
                Err(CliError::NoAnswer(reason)) => {
                    reconnection.wait(&reason).await?;
                    continue;
                }
                Err(error) => return Err(error),
            };
            // The delays grow until a stream has an event.
            reconnection.is_reported = false;
            while let Some(first) = stream.next().await {
                let handle_arrived = || {
                    for event in once(first).chain(from_fn(|| stream.try_next())) {
                        if event.name == "lost" {
                            printer.note(&client.parse_event::<LostEvent>(&event)?.reason);
                        } else if handle(&event)?.is_break() {
                            return Ok(ControlFlow::Break(()));
                        }
                        after = Some(event.id);
                    }
                    Ok(ControlFlow::Continue(()))
                };
                if printer.in_one_write(handle_arrived)?.is_break() {
                    return Ok(());
                }
                reconnection.connected();
            }
            reconnection.wait_after_end().await?;
        }
    };
    tokio::select! {
        result = receive => result,
        () = printer.closed() => Ok(()),
    }
}
