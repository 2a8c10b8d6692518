//! `hivemind kv`: reads and writes key-value data.

use std::io::Read as _;
use std::ops::ControlFlow;
use std::time::Duration;

use clap::Subcommand;
use hivemind_api::model::{KeyPage, Record, Stream, Written};
use hivemind_api::text_table::table;
use hivemind_client::{ApiRequest, ServerSentEvent, duration_parameter, percent_encoded};
use hivemind_core::duration_text::parse as parse_duration;
use hivemind_core::regions::{DEFAULT_TABLE, MAX_BODY_BYTES, StreamName};
use http::Method;

use super::record_output::{print_received, value_text};
use crate::connection::client::ApiClient;
use crate::connection::event_follower::follow;
use crate::error::CliError;
use crate::terminal::printer::{Printer, shortened};

/// Subcommands of `hivemind kv`.
#[derive(Clone, Debug, Subcommand)]
pub enum KvSubcommand {
    /// Set a key
    #[command(after_help = "\
Example:
  hivemind kv put settings/colour blue
  hivemind kv put settings/logo - < logo.png
  hivemind kv put locks/backup web1 --if-absent --ttl 10m")]
    Put {
        /// Key: parts with slashes between them, without spaces
        key: String,
        /// Value, or `-` for standard input. At most 512 KiB
        #[arg(allow_hyphen_values = true)]
        value: String,
        /// Delete the key after this time
        #[arg(long, value_name = "TIME", value_parser = parse_duration)]
        ttl: Option<Duration>,
        /// Only if the key has this revision
        #[arg(long, value_name = "REVISION")]
        if_revision: Option<u64>,
        /// Only if the key does not exist
        #[arg(long, conflicts_with = "if_revision")]
        if_absent: bool,
    },
    /// Print the value of a key. With --json also its revision, author and time. Exit status 1 if the key does not exist
    #[command(after_help = "Example:\n  hivemind kv get settings/colour")]
    Get {
        /// Key
        key: String,
    },
    /// List keys with their values
    #[command(after_help = "Example:\n  hivemind kv list settings/")]
    List {
        /// Beginning of the keys. Default: all keys
        #[arg(default_value = "", hide_default_value = true)]
        prefix: String,
    },
    /// Delete a key. Exit status 1 if it does not exist
    #[command(after_help = "Example:\n  hivemind kv delete settings/colour")]
    Delete {
        /// Key
        key: String,
        /// Only if the key has this revision
        #[arg(long, value_name = "REVISION")]
        if_revision: Option<u64>,
    },
    /// Print keys with their values, and then each change, until Ctrl-C. Reconnects if the node restarts
    #[command(after_help = "Example:\n  hivemind kv watch settings/")]
    Watch {
        /// Beginning of the keys. Default: all keys
        #[arg(default_value = "", hide_default_value = true)]
        prefix: String,
    },
}

pub(crate) async fn run(keys: &Table, subcommand: &KvSubcommand, printer: &Printer) -> Result<(), CliError> {
    match subcommand {
        KvSubcommand::Put { key, value, ttl, if_revision, if_absent } => {
            let expected = if_revision.or(if_absent.then_some(0));
            keys.put(key, value, *ttl, expected, printer).await
        }
        KvSubcommand::Get { key } => keys.get(key, printer).await,
        KvSubcommand::List { prefix } => keys.list(prefix, printer).await,
        KvSubcommand::Delete { key, if_revision } => keys.delete(key, *if_revision, printer).await,
        KvSubcommand::Watch { prefix } => keys.watch(prefix, printer).await,
    }
}

/// A key-value table.
pub(crate) struct Table {
    client: ApiClient,
    name: String,
}

impl Table {
    pub(crate) fn new(client: ApiClient, name: Option<&StreamName>) -> Self {
        Table { client, name: name.map_or_else(|| DEFAULT_TABLE.to_owned(), ToString::to_string) }
    }

    fn path(&self, key: &str) -> String {
        format!("/api/v1/kv/{}?table={}", percent_encoded(key), self.name)
    }

    async fn put(&self, key: &str, value: &str, ttl: Option<Duration>, expected: Option<u64>, printer: &Printer) -> Result<(), CliError> {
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

    async fn get(&self, key: &str, printer: &Printer) -> Result<(), CliError> {
        if printer.json {
            let record: Record = self.client.get_records(&self.path(key)).await?;
            return printer.data(&record, |_| String::new());
        }
        printer.content(&self.client.get_content(&self.path(key), "application/octet-stream").await?)
    }

    async fn list(&self, prefix: &str, printer: &Printer) -> Result<(), CliError> {
        let path = format!("/api/v1/kv?table={}&prefix={}", self.name, percent_encoded(prefix));
        let mut list: KeyPage = self.client.get_records(&path).await?;
        while let Some(after) = list.next.take() {
            let mut page: KeyPage = self.client.get_records(&format!("{path}&after={}", percent_encoded(&after))).await?;
            list.records.append(&mut page.records);
            list.next = page.next;
        }
        printer.data(&list, |list| {
            let row = |record: &Record| vec![record.subject.clone(), record.revision.to_string(), shortened(&value_text(record))];
            table(&["KEY", "REVISION", "VALUE"], list.records.iter().map(row))
        })
    }

    async fn delete(&self, key: &str, expected: Option<u64>, printer: &Printer) -> Result<(), CliError> {
        let written = self.write(Method::DELETE, self.path(key), Vec::new(), expected).await?;
        printer.result(&written, |_| format!("deleted {key}\n"))
    }

    async fn write(&self, method: Method, path: String, body: Vec<u8>, expected: Option<u64>) -> Result<Written, CliError> {
        self.client.write(ApiRequest::new(method, path).content("application/octet-stream", body).if_revision(expected)).await
    }

    async fn watch(&self, prefix: &str, printer: &Printer) -> Result<(), CliError> {
        let path = format!("/api/v1/kv?table={}&prefix={}", self.name, percent_encoded(prefix));
        let open = async |after: &mut Option<String>| match self.client.stream(&path, after.as_deref()).await {
            // The node may have a copy of the table.
            Err(CliError::NoAnswer(_)) => self.client.stream(&format!("{path}&consistency=local"), after.as_deref()).await,
            opened => opened,
        };
        let print = |event: &ServerSentEvent| print_received(&self.client, printer, event).map(|_| ControlFlow::Continue(()));
        follow(&self.client, printer, None, open, print).await
    }
}

/// Reads the content of a record from standard input.
pub(crate) fn read_content() -> Result<Vec<u8>, CliError> {
    let mut content = Vec::new();
    let read = std::io::stdin().lock().take(MAX_BODY_BYTES as u64 + 1).read_to_end(&mut content);
    read.map_err(|error| CliError::Usage(format!("cannot read standard input: {error}")))?;
    if content.len() > MAX_BODY_BYTES {
        return Err(CliError::Refused(format!("the value is larger than {} KiB; nothing was changed", MAX_BODY_BYTES >> 10)));
    }
    Ok(content)
}
