//! `hivemind kv`: reads and writes key-value data.

use std::io::Read as _;
use std::ops::ControlFlow;
use std::time::Duration;

use axum::http::{HeaderMap, HeaderValue, Method, header};
use hivemind_api::model::{KeyPage, Record, Stream, Written};
use hivemind_client::duration_parameter;
use hivemind_core::regions::{DEFAULT_TABLE, MAX_BODY_BYTES, StreamName};

use super::client::{ApiClient, RecordWrite, ServerSentEvent, url_encode};
use super::error::CliError;
use super::event_follower::follow;
use super::printer::{Printer, table};
use super::record_output::{print_received, value_text};

/// The longest value in a list. Longer ones are shortened.
const MAX_LISTED_VALUE: usize = 60;

/// A key-value table.
pub(super) struct Table {
    client: ApiClient,
    name: String,
}

impl Table {
    pub(super) fn new(client: ApiClient, name: Option<&StreamName>) -> Self {
        Table { client, name: name.map_or_else(|| DEFAULT_TABLE.to_owned(), ToString::to_string) }
    }

    fn path(&self, key: &str) -> String {
        format!("/api/v1/kv/{}?table={}", url_encode(key), self.name)
    }

    pub(super) async fn put(
        &self,
        key: &str,
        value: &str,
        ttl: Option<Duration>,
        expected: Option<u64>,
        printer: &Printer,
    ) -> Result<(), CliError> {
        self.refuse_log().await?;
        let body = if value == "-" { read_content()? } else { value.as_bytes().to_vec() };
        let ttl = ttl.map(|ttl| format!("&ttl={}", duration_parameter(ttl))).unwrap_or_default();
        let written = self.write(Method::PUT, self.path(key) + &ttl, body, expected).await?;
        printer.result(&written, |written| format!("set {key}, revision {}\n", written.revision))
    }

    /// A log would accept the key as a subject, but not keep it. A client that may not read the stream cannot check this.
    async fn refuse_log(&self) -> Result<(), CliError> {
        let (name, path) = (&self.name, format!("/api/v1/streams/{}?consistency=local", self.name));
        if name != DEFAULT_TABLE && self.client.get_records(&path).await.is_ok_and(|stream: Stream| !stream.table) {
            return Err(CliError::Refused(format!("{name} is a log, not a table; write to it with `hivemind stream append`")));
        }
        Ok(())
    }

    pub(super) async fn get(&self, key: &str, printer: &Printer) -> Result<(), CliError> {
        if printer.json {
            let record: Record = self.client.get_records(&self.path(key)).await?;
            return printer.data(&record, |_| String::new());
        }
        printer.content(&self.client.get_content(&self.path(key), "application/octet-stream").await?)
    }

    pub(super) async fn list(&self, prefix: &str, printer: &Printer) -> Result<(), CliError> {
        let path = format!("/api/v1/kv?table={}&prefix={}", self.name, url_encode(prefix));
        let mut list: KeyPage = self.client.get_records(&path).await?;
        while let Some(after) = list.next.take() {
            let mut page: KeyPage = self.client.get_records(&format!("{path}&after={}", url_encode(&after))).await?;
            list.records.append(&mut page.records);
            list.next = page.next;
        }
        printer.data(&list, |list| {
            let row = |record: &Record| {
                let value = value_text(record);
                let is_long = value.chars().count() > MAX_LISTED_VALUE;
                let value = if is_long { value.chars().take(MAX_LISTED_VALUE).chain(['…']).collect() } else { value };
                vec![record.subject.clone(), record.revision.to_string(), value]
            };
            table(&["KEY", "REVISION", "VALUE"], &list.records.iter().map(row).collect::<Vec<_>>())
        })
    }

    pub(super) async fn delete(&self, key: &str, expected: Option<u64>, printer: &Printer) -> Result<(), CliError> {
        let written = self.write(Method::DELETE, self.path(key), Vec::new(), expected).await?;
        printer.result(&written, |_| format!("deleted {key}\n"))
    }

    async fn write(&self, method: Method, path: String, body: Vec<u8>, expected: Option<u64>) -> Result<Written, CliError> {
        let condition = expected.map(|revision| match revision {
            0 => (header::IF_NONE_MATCH, HeaderValue::from_static("*")),
            _ => (header::IF_MATCH, revision.into()),
        });
        let condition = condition.into_iter().collect::<HeaderMap>();
        let media_type = "application/octet-stream";
        self.client.write(&RecordWrite { method, path, media_type, body, condition, is_repeatable: true }).await
    }

    pub(super) async fn watch(&self, prefix: &str, printer: &Printer) -> Result<(), CliError> {
        let path = format!("/api/v1/kv?table={}&prefix={}", self.name, url_encode(prefix));
        let open = async |after: &mut Option<String>| match self.client.stream(&path, after.as_deref()).await {
            // The node may have a copy of the table.
            Err(CliError::NoAnswer(_)) => self.client.stream(&format!("{path}&consistency=local"), after.as_deref()).await,
            opened => opened,
        };
        let print = |event: &ServerSentEvent| print_received(&self.client, printer, event).map(|_| ControlFlow::Continue(()));
        tokio::select! {
            result = follow(&self.client, printer, None, open, print) => result,
            () = printer.closed() => Ok(()),
        }
    }
}

/// Reads the content of a record from standard input.
pub(super) fn read_content() -> Result<Vec<u8>, CliError> {
    let mut content = Vec::new();
    let read = std::io::stdin().lock().take(MAX_BODY_BYTES as u64 + 1).read_to_end(&mut content);
    read.map_err(|error| CliError::Usage(format!("cannot read standard input: {error}")))?;
    if content.len() > MAX_BODY_BYTES {
        return Err(CliError::Refused(format!("the value is larger than {} KiB; nothing was changed", MAX_BODY_BYTES >> 10)));
    }
    Ok(content)
}
