//! `hivemind stream append`: sends the lines of standard input as records.

use std::cell::Cell;
use std::io::{BufRead as _, BufReader, IsTerminal as _, Read as _, Stdin};

use hivemind_api::model::{EventCount, NewRecord, RecordBatch, Written};
use hivemind_client::internal::ApiRequest;
use hivemind_client::internal::routes::{self, Route};
use hivemind_core::regions::{MAX_BODY_BYTES, StreamName};
use serde_json::json;
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio::task::spawn_blocking;

use super::queue::events_text;
use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::terminal::printer::{Printer, counted};
use crate::terminal::progress::ProgressCount;

/// The maximum number of records in one request.
const MAX_LINES: usize = 1_000;
/// Lines that have already arrived are sent together, up to this size of their JSON. A longer line
/// is sent alone.
const BATCH_BYTES: usize = 256 << 10;
/// The input that can arrive during a request. Linux lets each user have a pipe of this size.
const BUFFER_BYTES: usize = 1 << 20;

/// Writes each line of standard input as a record.
pub(super) async fn append(
    client: &ApiClient,
    stream: &StreamName,
    subject: &str,
    printer: &Printer,
) -> Result<(), CliError> {
    let write = async |request| {
        let written = client.write::<Written>(request).await;
        written.map_err(mention_queue)
    };
    let requests = read_requests(routes::records(stream), subject.to_owned());
    let (count, last) = send_input("written", requests, write).await?;
    printer.result(
        &json!({ "count": count, "revision": last.revision }),
        |_| {
            format!(
                "wrote {count} {} to {stream}, revision {}\n",
                if count == 1 { "record" } else { "records" },
                last.revision
            )
        },
    )
}

fn mention_queue(error: CliError) -> CliError {
    let with_advice = |message| {
        format!("{message}; with --queue, the node keeps records while the region does not answer")
    };
    match error {
        CliError::NoAnswer(message) => CliError::NoAnswer(with_advice(message)),
        CliError::ResultUnknown(message) => CliError::ResultUnknown(with_advice(message)),
        error => error,
    }
}

/// Queues each line of standard input as an event.
pub(super) async fn queue(
    client: &ApiClient,
    stream: &StreamName,
    subject: &str,
    printer: &Printer,
) -> Result<(), CliError> {
    let has_answered = Cell::new(false);
    let write = async |request| {
        client
            .write_across_restart::<EventCount>(request, has_answered.replace(true))
            .await
    };
    let requests = read_requests(routes::queue(stream), subject.to_owned());
    let (count, _) = send_input("queued", requests, write).await?;
    printer.result(
        &EventCount {
            count: count as u64,
        },
        |_| format!("queued {} for {stream}\n", events_text(count as u64)),
    )
}

/// Requests, each with the number of its lines. Only `None` says that the input has ended.
type Requests = mpsc::Receiver<Result<Option<(usize, ApiRequest)>, CliError>>;

/// Turns standard input into requests. It prepares one while the one before is on its way.
fn read_requests(records: Route, subject: String) -> Requests {
    let (sender, requests) = mpsc::channel(1);
    let runtime = Handle::current();
    let read = move || {
        let mut input = LineReader::new();
        while let Ok(permit) = runtime.block_on(sender.reserve()) {
            match input.next_batch(&subject) {
                Ok(lines) if lines.is_empty() => return permit.send(Ok(None)),
                Ok(lines) => {
                    let request = request_for(&records, &subject, &lines);
                    permit.send(Ok(Some((lines.len(), request))));
                }
                Err(error) => return permit.send(Err(error)),
            }
        }
    };
    // Not supervised: the receiver notices if it ends early.
    spawn_blocking(read);
    requests
}

/// Sends standard input in batches. Returns the number of lines, and the last response.
async fn send_input<T>(
    verb: &'static str,
    mut requests: Requests,
    send: impl AsyncFn(ApiRequest) -> Result<T, CliError>,
) -> Result<(usize, T), CliError> {
    // A person who types the lines needs the terminal.
    let progress = if std::io::stdin().is_terminal() {
        ProgressCount::default()
    } else {
        ProgressCount::start(move |count| format!("{} {verb}", counted(count, "line")))
    };
    let mut count = 0;
    let mut last = None;
    loop {
        let explain = move |error: CliError| {
            if count > 0 {
                error.after(&format!(
                    "the first {count} lines were {verb} before this error"
                ))
            } else {
                error
            }
        };
        let next = requests.recv().await;
        let next = next.expect("the reader sends the end of the input, unless it has panicked");
        let Some((lines, request)) = next.map_err(explain)? else {
            break;
        };
        last = Some(send(request).await.map_err(explain)?);
        count += lines;
        progress.add(lines as u64);
    }
    last.map(|last| (count, last))
        .ok_or_else(|| CliError::Usage("standard input has no lines".to_owned()))
}

fn request_for(records: &Route, subject: &str, lines: &[Vec<u8>]) -> ApiRequest {
    match lines {
        [line] => records
            .clone()
            .for_subject(subject)
            .post()
            .content("application/octet-stream", line.clone()),
        _ => records.clone().post().json(&batch_of(subject, lines)),
    }
}

fn batch_of(subject: &str, lines: &[Vec<u8>]) -> RecordBatch {
    let record = |line: &Vec<u8>| {
        let (text, base64) = match std::str::from_utf8(line) {
            Ok(text) => (Some(text.to_owned()), None),
            Err(_) => (None, Some(data_encoding::BASE64.encode(line))),
        };
        NewRecord {
            subject: subject.to_owned(),
            text,
            base64,
            ..NewRecord::default()
        }
    };
    RecordBatch {
        records: lines.iter().map(record).collect(),
    }
}

/// An upper bound for the size of a record in a request.
fn json_bytes(subject: &str, line: &[u8]) -> usize {
    let is_escaped = |byte: &&u8| matches!(byte, ..b' ' | b'"' | b'\\');
    let text_bytes = |text: &[u8]| text.len() + 5 * text.iter().filter(is_escaped).count();
    let content = match str::from_utf8(line) {
        Ok(_) => text_bytes(line),
        Err(_) => data_encoding::BASE64.encode_len(line.len()),
    };
    r#"{"subject":"","base64":""},"#.len() + text_bytes(subject.as_bytes()) + content
}

/// Reads lines from standard input.
struct LineReader(BufReader<Stdin>);

impl LineReader {
    fn new() -> Self {
        // This fails if the input is not a pipe.
        let _ = rustix::pipe::fcntl_setpipe_size(std::io::stdin(), BUFFER_BYTES);
        LineReader(BufReader::with_capacity(BUFFER_BYTES, std::io::stdin()))
    }

    /// Waits for a line, and also returns those that have already arrived. Empty at the end.
    fn next_batch(&mut self, subject: &str) -> Result<Vec<Vec<u8>>, CliError> {
        let Some(first) = self.next_line()? else {
            return Ok(Vec::new());
        };
        let mut bytes = json_bytes(subject, &first);
        let mut lines = vec![first];
        while lines.len() < MAX_LINES
            && let Some(length) = memchr::memchr(b'\n', self.0.buffer())
        {
            let line = &self.0.buffer()[..length];
            bytes += json_bytes(subject, line);
            if bytes > BATCH_BYTES {
                break;
            }
            lines.push(line.to_vec());
            self.0.consume(length + 1);
        }
        Ok(lines)
    }

    fn next_line(&mut self) -> Result<Option<Vec<u8>>, CliError> {
        let mut line = Vec::new();
        let read = (&mut self.0)
            .take(MAX_BODY_BYTES as u64 + 1)
            .read_until(b'\n', &mut line);
        read.map_err(|error| CliError::Usage(format!("cannot read standard input: {error}")))?;
        if line.is_empty() {
            return Ok(None);
        }
        if line.last() == Some(&b'\n') {
            line.pop();
        }
        if line.len() > MAX_BODY_BYTES {
            return Err(CliError::Refused(format!(
                "a line is larger than {} KiB",
                MAX_BODY_BYTES >> 10
            )));
        }
        Ok(Some(line))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_is_never_larger_than_the_bounds_of_its_lines() {
        let subject = "a.\"b\"";
        for line in [
            &b""[..],
            b"plain",
            b"\x00\x1f\"\\\r",
            "é\u{7f}".as_bytes(),
            b"\xff\x00",
        ] {
            let lines = vec![line.repeat(50); 100];
            let bound = 100 * json_bytes(subject, &lines[0]) + r#"{"records":[]}"#.len();
            let size = serde_json::to_vec(&batch_of(subject, &lines))
                .unwrap()
                .len();
            assert!(
                size <= bound && bound < 2 * size,
                "{line:?}: {size} of {bound}"
            );
        }
    }
}
