//! `hivemind stream`: creates streams, and writes and reads their records.

use std::ops::ControlFlow;

use axum::http::{HeaderMap, HeaderValue, Method, header};
use hivemind_api::model::{Consumers, NewRecord, RecordBatch, Stream, StreamBody, Streams, Written};
use hivemind_core::regions::{MAX_BODY_BYTES, StreamName};
use hivemind_daemon::settings_file::format_duration;
use serde_json::{json, to_vec};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, BufReader, Stdin};

use super::client::{ApiClient, RecordWrite, ServerSentEvent, url_encode};
use super::consumers::{consumer_table, watch_consumer};
use super::error::CliError;
use super::event_follower::follow;
use super::printer::{Printer, table};
use super::record_args::{StreamLimits, StreamWatchArgs};
use super::record_output::print_received;
use super::terminal_input::confirm;

/// The maximum number of lines in one request.
const MAX_LINES: usize = 500;
/// Lines that have already arrived are sent together, up to this size. A longer line is sent alone.
const BATCH_BYTES: usize = 32 << 10;

pub(super) fn path(stream: &StreamName) -> String {
    format!("/api/v1/streams/{stream}")
}

pub(super) async fn create(
    client: &ApiClient,
    name: &StreamName,
    limits: &StreamLimits,
    is_table: bool,
    printer: &Printer,
) -> Result<(), CliError> {
    let body = StreamBody { table: is_table, ..limits.apply_to(StreamBody::default()) };
    let condition = HeaderMap::from_iter([(header::IF_NONE_MATCH, HeaderValue::from_static("*"))]);
    let created: Stream = put(client, name, &body, condition).await?;
    printer.result(&created, |stream| format!("created {}, which {}\n", stream.name, retention(stream)))
}

pub(super) async fn set(client: &ApiClient, name: &StreamName, limits: &StreamLimits, printer: &Printer) -> Result<(), CliError> {
    let Stream { table, keep_s, max_records, max_bytes, .. } = client.get(&path(name)).await?;
    let body = limits.apply_to(StreamBody { table, keep_s, max_records, max_bytes });
    let changed: Stream = put(client, name, &body, HeaderMap::new()).await?;
    printer.result(&changed, |stream| format!("{} now {}\n", stream.name, retention(stream)))
}

async fn put(client: &ApiClient, name: &StreamName, body: &StreamBody, condition: HeaderMap) -> Result<Stream, CliError> {
    let body = to_vec(body).map_err(|error| CliError::Usage(error.to_string()))?;
    client
        .write(&RecordWrite {
            method: Method::PUT,
            path: path(name),
            media_type: "application/json",
            body,
            condition,
            is_repeatable: false,
        })
        .await
}

impl StreamLimits {
    /// Replaces the given limits.
    fn apply_to(&self, body: StreamBody) -> StreamBody {
        StreamBody {
            table: body.table,
            keep_s: self.keep.map(|time| time.as_secs()).or(body.keep_s),
            max_records: self.max_records.or(body.max_records),
            max_bytes: self.max_size.or(body.max_bytes),
        }
    }
}

/// What a stream keeps, as a clause.
fn retention(stream: &Stream) -> String {
    let limits = [
        stream.keep_s.map(|seconds| format!("for {}", format_duration(std::time::Duration::from_secs(seconds)))),
        stream.max_records.map(|records| format!("at most {records}")),
        stream.max_bytes.map(|bytes| format!("at most {}", size_text(bytes))),
    ];
    let limits: Vec<String> = limits.into_iter().flatten().collect();
    match (stream.table, limits.is_empty()) {
        (false, true) => "keeps all records until you set a limit, or delete it".to_owned(),
        (false, false) => format!("keeps records {}", limits.join(", ")),
        (true, true) => "keeps all keys, and all former values".to_owned(),
        (true, false) => format!("keeps all keys, and former values {}", limits.join(", ")),
    }
}

/// A size with a unit: `1.5 MiB`.
fn size_text(bytes: u64) -> String {
    match [("GiB", 30), ("MiB", 20), ("KiB", 10)].into_iter().find(|(_, shift)| bytes >> shift > 0) {
        Some((unit, shift)) => {
            let tenths = (u128::from(bytes) * 10) >> shift;
            if tenths % 10 == 0 { format!("{} {unit}", tenths / 10) } else { format!("{}.{} {unit}", tenths / 10, tenths % 10) }
        }
        None => format!("{bytes} bytes"),
    }
}

pub(super) async fn list(client: &ApiClient, printer: &Printer) -> Result<(), CliError> {
    let streams: Streams = client.get("/api/v1/streams").await?;
    printer.data(&streams, |streams| {
        let row = |stream: &Stream| {
            let kind = if stream.table { "table" } else { "log" };
            let numbers = [stream.records, stream.revision, stream.consumers].map(|number| number.to_string());
            let [records, revision, consumers] = numbers;
            vec![stream.name.clone(), kind.to_owned(), records, size_text(stream.bytes), revision, consumers]
        };
        table(&["NAME", "KIND", "RECORDS", "SIZE", "LAST REVISION", "CONSUMERS"], &streams.streams.iter().map(row).collect::<Vec<_>>())
    })
}

pub(super) async fn show(client: &ApiClient, name: &StreamName, printer: &Printer) -> Result<(), CliError> {
    let stream: Stream = client.get(&path(name)).await?;
    let consumers: Consumers = client.get(&format!("{}/consumers", path(name))).await?;
    printer.data(&json!({ "stream": stream, "consumers": consumers.consumers }), |_| {
        let Stream { name, records, subjects, bytes, revision, .. } = &stream;
        let summary = format!(
            "{name} {}\n{records} records of {subjects} subjects, {}\nlast revision {revision}\n",
            retention(&stream),
            size_text(*bytes)
        );
        if consumers.consumers.is_empty() { summary } else { format!("{summary}\n{}", consumer_table(&consumers.consumers)) }
    })
}

pub(super) async fn delete(client: &ApiClient, name: &StreamName, is_confirmed: bool, printer: &Printer) -> Result<(), CliError> {
    if !is_confirmed {
        let stream: Stream = client.get(&path(name)).await?;
        printer.note(&format!("this deletes {name} with {} records and {} consumers", stream.records, stream.consumers));
    }
    confirm(is_confirmed, printer)?;
    let write = RecordWrite {
        method: Method::DELETE,
        path: path(name),
        media_type: "application/json",
        body: Vec::new(),
        condition: HeaderMap::new(),
        is_repeatable: false,
    };
    let deleted: Stream = client.write(&write).await?;
    printer.result(&deleted, |stream| format!("deleted {} with {} records\n", stream.name, stream.records))
}

/// Writes each line of standard input as a record.
pub(super) async fn append(client: &ApiClient, stream: &StreamName, subject: &str, printer: &Printer) -> Result<(), CliError> {
    let mut input = LineReader(BufReader::with_capacity(BATCH_BYTES, tokio::io::stdin()));
    let (mut count, mut last) = (0, None);
    loop {
        let written = match input.next_batch().await {
            Ok(lines) if lines.is_empty() => break,
            Ok(lines) => write_lines(client, stream, subject, &lines).await.map(|written| (written, lines.len())),
            Err(error) => Err(error),
        };
        match written {
            Ok((written, lines)) => (count, last) = (count + lines, Some(written)),
            Err(error) => {
                if count > 0 {
                    printer.note(&format!("{count} records were written before this error"));
                }
                return Err(error);
            }
        }
    }
    let Some(last) = last else { return Err(CliError::Usage("standard input has no lines".to_owned())) };
    printer.result(&json!({ "count": count, "revision": last.revision }), |_| {
        format!("wrote {count} {} to {stream}, revision {}\n", if count == 1 { "record" } else { "records" }, last.revision)
    })
}

async fn write_lines(client: &ApiClient, stream: &StreamName, subject: &str, lines: &[Vec<u8>]) -> Result<Written, CliError> {
    let records = format!("{}/records", path(stream));
    let (path, media_type, body) = match lines {
        [line] => (format!("{records}/{}", url_encode(subject)), "application/octet-stream", line.clone()),
        _ => {
            let record = |line: &Vec<u8>| {
                let (text, base64) = match std::str::from_utf8(line) {
                    Ok(text) => (Some(text.to_owned()), None),
                    Err(_) => (None, Some(data_encoding::BASE64.encode(line))),
                };
                NewRecord { subject: subject.to_owned(), text, base64, ..NewRecord::default() }
            };
            let batch = RecordBatch { records: lines.iter().map(record).collect() };
            (records, "application/json", to_vec(&batch).map_err(|error| CliError::Usage(error.to_string()))?)
        }
    };
    client.write(&RecordWrite { method: Method::POST, path, media_type, body, condition: HeaderMap::new(), is_repeatable: true }).await
}

/// Reads lines from standard input.
struct LineReader(BufReader<Stdin>);

impl LineReader {
    /// Waits for a line, and also returns those that have already arrived. Empty at the end.
    async fn next_batch(&mut self) -> Result<Vec<Vec<u8>>, CliError> {
        let mut lines = Vec::new();
        while let Some(line) = self.next_line().await? {
            let is_long = line.len() > BATCH_BYTES;
            lines.push(line);
            if is_long || lines.len() >= MAX_LINES || !self.0.buffer().contains(&b'\n') {
                break;
            }
        }
        Ok(lines)
    }

    async fn next_line(&mut self) -> Result<Option<Vec<u8>>, CliError> {
        let mut line = Vec::new();
        let read = (&mut self.0).take(MAX_BODY_BYTES as u64 + 1).read_until(b'\n', &mut line).await;
        read.map_err(|error| CliError::Usage(format!("cannot read standard input: {error}")))?;
        if line.is_empty() {
            return Ok(None);
        }
        if line.last() == Some(&b'\n') {
            line.pop();
        }
        if line.len() > MAX_BODY_BYTES {
            return Err(CliError::Refused(format!("a line is larger than {} KiB", MAX_BODY_BYTES >> 10)));
        }
        Ok(Some(line))
    }
}

/// Prints records until Ctrl-C.
pub(super) async fn watch(client: &ApiClient, args: &StreamWatchArgs, printer: &Printer) -> Result<(), CliError> {
    if let Some(consumer) = &args.consumer {
        return watch_consumer(client, consumer, args, printer).await;
    }
    let from = args.from.as_deref().unwrap_or("new");
    let filter = args.filter.as_ref().map(|filter| format!("&filter={}", url_encode(filter))).unwrap_or_default();
    let path = format!("{}/records?from={}{filter}", path(&args.stream), url_encode(from));
    let open = async |after: &mut Option<String>| client.stream(&path, after.as_deref()).await;
    let mut left = args.count;
    let print = |event: &ServerSentEvent| {
        let is_record = print_received(client, printer, event)?;
        left = left.map(|left| left - u64::from(is_record));
        Ok(if left == Some(0) { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
    };
    tokio::select! {
        result = follow(client, printer, None, open, print) => result,
        () = printer.closed() => Ok(()),
    }
}
