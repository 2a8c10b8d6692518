//! `hivemind events`: prints past events, and follows new ones.

use std::ops::ControlFlow;

use hivemind_api::model::{EventPage, Gap, LoggedEvent};
use hivemind_client::internal::ServerSentEvent;
use serde_json::{Value, json};

use crate::connection::client::ApiClient;
use crate::connection::event_follower::follow;
use crate::error::CliError;
use crate::system_clock::format_time;
use crate::terminal::printer::Printer;

/// The path for pages of past events, and for the stream of new ones.
const PATH: &str = "/api/v1/events";

/// Prints the past events. With `follow`, also prints new events until Ctrl-C, or until the reader
/// of the output is gone.
pub(crate) async fn events(
    client: &ApiClient,
    follow: bool,
    printer: &Printer,
) -> Result<(), CliError> {
    let mut after = None;
    print_past(client, printer, &mut after).await?;
    if follow {
        follow_from(client, printer, after).await
    } else {
        Ok(())
    }
}

/// Prints the past events after the position `after`, and updates it. It stays `None` until the
/// first event.
async fn print_past(
    client: &ApiClient,
    printer: &Printer,
    after: &mut Option<String>,
) -> Result<(), CliError> {
    loop {
        let path = after
            .as_ref()
            .map_or_else(|| PATH.to_owned(), |after| format!("{PATH}?after={after}"));
        let page: EventPage = client.get(&path).await?;
        page.gap
            .iter()
            .try_for_each(|gap| print_gap(printer, gap))?;
        page.events
            .iter()
            .try_for_each(|event| print_event(printer, event))?;
        let has_more = page.more && page.next.is_some();
        *after = page.next.or(after.take());
        if !has_more {
            return Ok(());
        }
    }
}

/// Prints all events after a position, and reconnects whenever the connection is lost.
async fn follow_from(
    client: &ApiClient,
    printer: &Printer,
    after: Option<String>,
) -> Result<(), CliError> {
    let open = async |after: &mut Option<String>| {
        // Without a position, the past events come first.
        if after.is_none() {
            print_past(client, printer, after).await?;
        }
        client.stream(PATH, after.as_deref()).await
    };
    follow(client, printer, after, open, |event| {
        print_received(client, printer, event).map(ControlFlow::Continue)
    })
    .await
}

fn print_received(
    client: &ApiClient,
    printer: &Printer,
    event: &ServerSentEvent,
) -> Result<(), CliError> {
    match event.name.as_str() {
        "log" => print_event(printer, &client.parse_event(event)?),
        "gap" => print_gap(printer, &client.parse_event(event)?),
        // A position update, or an event type of a newer version.
        _ => Ok(()),
    }
}

/// Reports missing events: on standard error, and with `--json` also between the events.
fn print_gap(printer: &Printer, gap: &Gap) -> Result<(), CliError> {
    printer.note(&format!(
        "events up to {} are missing: {}",
        gap.until, gap.reason
    ));
    printer.data(&json!({ "gap": gap }), |_| String::new())
}

fn print_event(printer: &Printer, event: &LoggedEvent) -> Result<(), CliError> {
    printer.data(event, |event| {
        let Ok(Value::Object(mut fields)) = serde_json::to_value(&event.event) else {
            return String::new();
        };
        let kind = fields
            .remove("type")
            .map(|kind| format_value(&kind))
            .unwrap_or_default();
        let fields: Vec<String> = fields
            .iter()
            .map(|(field, value)| format!("{field}={}", format_value(value)))
            .collect();
        format!(
            "{:<20} {:<10} {:<22} {}",
            format_time(event.time_ms),
            event.position,
            kind,
            fields.join(" ")
        )
        .trim_end()
        .to_owned()
            + "\n"
    })
}

/// Formats a JSON value for people. Members appear by their names.
fn format_value(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(values) => values
            .iter()
            .map(format_value)
            .collect::<Vec<_>>()
            .join(","),
        Value::Object(fields) => match (fields.get("name"), fields.get("id")) {
            (Some(name), _) | (None, Some(name)) => format_value(name),
            (None, None) => value.to_string(),
        },
        Value::Null | Value::Bool(_) | Value::Number(_) => value.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::{UnixListener, UnixStream};
    use tokio::time::{Instant, sleep};

    use super::*;

    /// The head of the next request, and its connection.
    async fn accept_request(server: &UnixListener) -> (String, UnixStream) {
        let (mut stream, _) = server.accept().await.unwrap();
        let mut head = Vec::new();
        while !head.ends_with(b"\r\n\r\n") {
            head.push(stream.read_u8().await.unwrap());
        }
        (String::from_utf8(head).unwrap(), stream)
    }

    /// The paused clock advances only while all tasks are idle.
    #[tokio::test(start_paused = true)]
    async fn a_silent_stream_is_reopened_after_the_last_received_event() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("socket");
        let server = UnixListener::bind(&path).unwrap();
        let start = Instant::now();
        let silent_server = async {
            let (head, mut stream) = accept_request(&server).await;
            assert!(head.contains("last-event-id: 1.1-1\r\n"), "{head}");
            // Sends keep-alives, an unknown event and a position update, and then nothing. The
            // connection stays open.
            stream
                .write_all(b"HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\n")
                .await
                .unwrap();
            for _ in 0..3 {
                sleep(Duration::from_secs(20)).await;
                stream.write_all(b": \n\n").await.unwrap();
            }
            stream
                .write_all(b"event: later\nid: 1.1-2\ndata: {}\n\n")
                .await
                .unwrap();
            stream.write_all(b"id: 1.1-3\n\n").await.unwrap();
            let (head, _second) = accept_request(&server).await;
            (head, start.elapsed(), stream)
        };
        let client = ApiClient::for_socket(&path);
        let printer = Printer::new(true);
        let (head, elapsed, _first) = tokio::select! {
            result = follow_from(&client, &printer, Some("1.1-1".to_owned())) => panic!("it returned {result:?}"),
            received = silent_server => received,
        };
        assert!(head.contains("last-event-id: 1.1-3\r\n"), "{head}");
        assert!(
            elapsed >= Duration::from_secs(60 + 30),
            "keep-alives must extend the timeout: {elapsed:?}"
        );
    }
}
