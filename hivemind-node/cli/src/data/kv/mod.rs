//! `hivemind kv`: reads and writes key-value data.

mod bulk_deletion;
mod key_names;
mod key_stream;
pub(crate) mod partial;
mod protection;
mod purge;
mod transaction;
mod transfer;
mod unchanged_keys;
mod versions;

use std::io::Read as _;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Subcommand;
use hivemind_api::key_escape::stored_key;
use hivemind_api::model::{KeyEntries, KeyEntry, Record, StepBody, TransactionBody, Written};
use hivemind_api::text_table::table;
use hivemind_client::internal::routes::{self, Route};
use hivemind_client::internal::{ApiRequest, ServerSentEvent};
use hivemind_core::duration_text::parse as parse_duration;
use hivemind_core::printable::Printable;
use hivemind_core::regions::{DEFAULT_TABLE, MAX_BODY_BYTES, StreamName};
use serde_json::json;

pub(crate) use self::key_names::restore_key;
use self::key_names::with_written_key;
pub(crate) use self::key_stream::KeyStream;
use self::protection::check_left_out;
pub(crate) use self::protection::{is_in_path, is_protected};
use super::record_output::{print_received, record_line, value_text};
use crate::connection::client::ApiClient;
use crate::connection::event_follower::follow;
use crate::data::kv::partial::PartialArgs;
use crate::ensure::EnsureArgs;
use crate::error::CliError;
use crate::terminal::printer::{Printer, json_text, shortened};
use crate::terminal::progress::ProgressCount;

#[derive(Clone, Debug, Subcommand)]
pub(crate) enum KvSubcommand {
    /// Set a key
    #[command(
        name = "set",
        visible_alias = "put",
        after_help = "\
Example:
  hivemind kv set settings/colour blue
  hivemind kv set settings/logo - < logo.png
  hivemind kv set locks/backup web1 --if-absent --ttl 10m"
    )]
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
    /// Set a key that does not exist. Exit status 1 if it does
    #[command(after_help = "Example:\n  hivemind kv create settings/colour blue")]
    Create {
        /// Key: parts with slashes between them, without spaces
        key: String,
        /// Value, or `-` for standard input. At most 512 KiB
        #[arg(allow_hyphen_values = true)]
        value: String,
        /// Delete the key after this time
        #[arg(long, value_name = "TIME", value_parser = parse_duration)]
        ttl: Option<Duration>,
    },
    /// Print the value of a key. With --json also its revision, author and time. Exit status 1 if
    /// the key does not exist
    #[command(
        name = "show",
        visible_alias = "get",
        after_help = "Example:\n  hivemind kv show settings/colour"
    )]
    Get {
        /// Key
        key: String,
    },
    /// List keys with their values
    #[command(after_help = "Example:\n  hivemind kv list settings/")]
    List {
        /// Key prefix. Default: all keys
        #[arg(default_value = "", hide_default_value = true)]
        prefix: String,
        #[command(flatten)]
        partial: PartialArgs,
    },
    /// Delete a key, or all with a prefix. Exit status 1 if a single key does not exist
    #[command(
        after_help = "Example:\n  hivemind kv delete settings/colour\n  hivemind kv delete --prefix settings/ --dry-run\n  hivemind kv delete --prefix settings/"
    )]
    Delete {
        /// Key
        #[arg(required_unless_present = "all")]
        key: Option<String>,
        /// Only if the key has this revision
        #[arg(long, value_name = "REVISION")]
        if_revision: Option<u64>,
        /// Delete all keys that begin with KEY. `test` also selects `test2/`; write `test/` for the
        /// directory
        #[arg(long, conflicts_with = "if_revision")]
        prefix: bool,
        /// Delete all keys of the table
        #[arg(long, conflicts_with_all = ["key", "if_revision", "prefix"])]
        all: bool,
        /// Only print the keys that would be deleted
        #[arg(long, conflicts_with = "if_revision")]
        dry_run: bool,
        /// Confirm the deletion with --prefix or --all
        #[arg(long)]
        yes: bool,
        #[command(flatten)]
        partial: PartialArgs,
    },
    /// Delete a key, and erase all its values from the history and the disks. Also for a key that
    /// is deleted already
    #[command(after_help = "Example:\n  hivemind kv purge secrets/db/password")]
    Purge {
        /// Key
        key: String,
    },
    /// List the previous values of a key, with their authors
    #[command(after_help = "Example:\n  hivemind kv history settings/colour")]
    History {
        /// Key
        key: String,
    },
    /// Roll a key back to a previous value, even if it was deleted
    #[command(
        after_help = "Example:\n  hivemind kv rollback settings/colour\n  hivemind kv rollback settings/colour --to REVISION"
    )]
    Rollback {
        /// Key
        key: String,
        /// The revision of the value. Default: the last one that differs from the present one
        #[arg(long, value_name = "REVISION")]
        to: Option<u64>,
    },
    /// Print keys with their values as JSON, all of one revision
    #[command(after_help = "Example:\n  hivemind kv export settings/ > settings.json")]
    Export {
        /// Key prefix. Default: all keys
        #[arg(default_value = "", hide_default_value = true)]
        prefix: String,
        /// Exit with 0 even if the region in --region has no quorum, and the export may lack recent
        /// writes
        #[arg(long)]
        allow_stale: bool,
        #[command(flatten)]
        partial: PartialArgs,
    },
    /// Set the keys in a file of `hivemind kv export` or `consul kv export`. Other keys stay, and
    /// equal ones keep their revisions
    #[command(after_help = "Example:\n  hivemind kv import settings.json")]
    Import {
        /// File, or `-` for standard input
        #[arg(default_value = "-")]
        file: PathBuf,
    },
    /// Read, check and write several keys in one transaction. If a step fails, nothing is written,
    /// and the exit status is 1
    #[command(after_help = transaction::HELP)]
    Transaction {
        /// File with the steps, or `-` for standard input
        #[arg(default_value = "-")]
        file: PathBuf,
    },
    /// Restrict a key and all keys below it to hosts and credentials with a grant on this path
    #[command(
        after_help = "Example:\n  hivemind kv protect secrets/db\n  hivemind kv protect --all"
    )]
    Protect {
        /// Key or directory
        #[arg(required_unless_present = "all")]
        path: Option<String>,
        /// Protect the whole table, also for later keys. The grant 'read global/kv/*' then opens
        /// all but the protected paths
        #[arg(long, conflicts_with = "path")]
        all: bool,
        /// With --all: leave only these paths open. Needs a credential with the admin permission.
        /// Default: the exceptions stay
        #[arg(long, value_name = "PATH", conflicts_with_all = ["path", "off"])]
        except: Vec<String>,
        /// With --all: end all exceptions. Needs a credential with the admin permission
        #[arg(long, conflicts_with_all = ["path", "off", "except"])]
        no_exceptions: bool,
        /// Remove the protection. Needs a credential with the admin permission
        #[arg(long)]
        off: bool,
        #[command(flatten)]
        ensure: EnsureArgs,
    },
    /// Print keys with their values, and then each change, until Ctrl-C. Reconnects if the node
    /// restarts
    #[command(after_help = "Example:\n  hivemind kv watch settings/")]
    Watch {
        /// Key prefix. Default: all keys
        #[arg(default_value = "", hide_default_value = true)]
        prefix: String,
        #[command(flatten)]
        partial: PartialArgs,
    },
}

pub(crate) async fn run(
    keys: &Table,
    subcommand: &KvSubcommand,
    printer: &Printer,
) -> Result<(), CliError> {
    match subcommand {
        KvSubcommand::Put {
            key,
            value,
            ttl,
            if_revision,
            if_absent,
        } => {
            let expected = if_revision.or(if_absent.then_some(0));
            keys.put(key, value, *ttl, expected, printer).await
        }
        KvSubcommand::Create { key, value, ttl } => {
            keys.put(key, value, *ttl, Some(0), printer).await
        }
        KvSubcommand::Get { key } => keys
            .get(key, printer)
            .await
            .map_err(|error| with_written_key(error, key)),
        KvSubcommand::List { prefix, partial } => keys.list(prefix, *partial, printer).await,
        KvSubcommand::Delete {
            key: Some(key),
            prefix: false,
            dry_run: true,
            ..
        } => keys.preview_deletion(key, printer).await,
        KvSubcommand::Delete {
            key: Some(key),
            prefix: false,
            if_revision,
            ..
        } => keys.delete(key, *if_revision, printer).await,
        KvSubcommand::Delete {
            key: prefix,
            dry_run: true,
            partial,
            ..
        } => {
            keys.preview_many(prefix.as_deref(), *partial, printer)
                .await
        }
        KvSubcommand::Delete {
            key: prefix,
            yes,
            partial,
            ..
        } => {
            keys.delete_many(prefix.as_deref(), *yes, *partial, printer)
                .await
        }
        KvSubcommand::Purge { key } => keys.purge(key, printer).await,
        KvSubcommand::History { key } => keys.history(key, printer).await,
        KvSubcommand::Rollback { key, to } => keys.rollback(key, *to, printer).await,
        KvSubcommand::Export {
            prefix,
            allow_stale,
            partial,
        } => keys.export(prefix, *allow_stale, *partial, printer).await,
        KvSubcommand::Import { file } => keys.import(file, printer).await,
        KvSubcommand::Transaction { file } => keys.transaction(file, printer).await,
        KvSubcommand::Protect {
            path,
            all,
            except,
            no_exceptions,
            off,
            ensure,
        } => {
            let replaces_exceptions = *all && (*off || *no_exceptions || !except.is_empty());
            keys.protect(
                path.as_deref(),
                replaces_exceptions.then_some(except.as_slice()),
                *off,
                *ensure,
                printer,
            )
            .await
        }
        KvSubcommand::Watch { prefix, partial } => keys.watch(prefix, *partial, printer).await,
    }
}

/// Whether a value is written like a file for Consul's CLI or curl, and not like `@daily`.
fn seems_file_reference(value: &str) -> bool {
    value.strip_prefix('@').is_some_and(|name| {
        let has_form_of_path = name.contains(['/', '.']) && !name.contains(char::is_whitespace);
        has_form_of_path || name == "-" || Path::new(name).is_file()
    })
}

/// A key-value table.
pub(crate) struct Table {
    client: ApiClient,
    name: String,
}

impl Table {
    pub(crate) fn new(client: ApiClient, name: Option<&StreamName>) -> Self {
        Table {
            client,
            name: name.map_or_else(|| DEFAULT_TABLE.to_owned(), ToString::to_string),
        }
    }

    fn path(&self, stored: &str) -> Route {
        routes::key(&self.name, stored)
    }

    async fn put(
        &self,
        key: &str,
        value: &str,
        ttl: Option<Duration>,
        expected: Option<u64>,
        printer: &Printer,
    ) -> Result<(), CliError> {
        let body = if value == "-" {
            read_content()?
        } else {
            value.as_bytes().to_vec()
        };
        let path = self.path(&self.key_to_write(key).await?).with_ttl(ttl);
        let written = self
            .write(path.put(), body, expected)
            .await
            .map_err(|error| with_written_key(error, key))?;
        if seems_file_reference(value) {
            printer.note(
                "warning: the value is this text, with its @; for the content of a file, run \
                 `hivemind kv set KEY - < FILE`",
            );
        }
        printer.result(&written, |written| {
            format!("set {key}, revision {}\n", written.revision)
        })
    }

    async fn get(&self, key: &str, printer: &Printer) -> Result<(), CliError> {
        let path = self.path(&stored_key(key));
        if printer.json {
            let mut record: Record = self.client.get_records(&path).await?;
            restore_key(&mut record);
            return printer.data(&record, |_| String::new());
        }
        printer.content(
            &self
                .client
                .get_content(&path, "application/octet-stream")
                .await?,
        )
    }

    /// Prints the keys page by page, so that their number needs no memory. All pages have the
    /// revision of the first one.
    async fn print_pages(
        &self,
        resource: Route,
        prefix: &str,
        partial: PartialArgs,
        printer: &Printer,
        mut format: impl FnMut(&mut KeyEntries) -> Result<String, CliError>,
    ) -> Result<(), CliError> {
        let path = resource.with("prefix", prefix);
        let progress = ProgressCount::beside_output(|count| format!("read {count} keys"));
        let mut left_out = None;
        // A key can become protected between two pages.
        let mut checked = |mut page: KeyEntries| {
            progress.add(page.records.len() as u64);
            // The output has only the keys.
            let of_page = page.left_out.take();
            if of_page != left_out {
                check_left_out(of_page.as_ref(), partial, printer)?;
                left_out = of_page;
            }
            Ok::<_, CliError>(page)
        };
        let mut page = checked(self.client.get_exact_records(&path).await?)?;
        let mut revision = Some(page.revision);
        while printer.part(&format(&mut page)?)?
            && let Some(after) = &page.next
        {
            let path = path.clone().with("after", after);
            if let Some(first) = revision {
                match self
                    .client
                    .get_exact_records(&path.clone().with("revision", first))
                    .await
                {
                    Ok(next) => {
                        page = checked(next)?;
                        continue;
                    }
                    Err(error) => printer.note(&format!(
                        "the remaining keys are newer than the first ones: {}",
                        error.message().unwrap_or_default()
                    )),
                }
            }
            page = checked(self.client.get_exact_records(&path).await?)?;
            revision = None;
        }
        Ok(())
    }

    async fn list(
        &self,
        prefix: &str,
        partial: PartialArgs,
        printer: &Printer,
    ) -> Result<(), CliError> {
        let mut first = None;
        self.print_pages(
            routes::keys(&self.name),
            &self.checked_prefix(prefix, printer).await,
            partial,
            printer,
            |page| {
                for entry in &mut page.records {
                    restore_key(&mut entry.record);
                }
                let is_first = first.is_none();
                let revision = *first.get_or_insert(page.revision);
                if printer.json {
                    let records = page
                        .records
                        .iter()
                        .map(|entry| json_text(&entry.record))
                        .collect::<Result<Vec<_>, _>>()?
                        .join(",");
                    let start = if is_first {
                        r#"{"records":["#
                    } else if records.is_empty() {
                        ""
                    } else {
                        ","
                    };
                    let end = if page.next.is_none() {
                        format!("],\"revision\":{revision}}}\n")
                    } else {
                        String::new()
                    };
                    return Ok([start, &records, &end].concat());
                }
                let row = |KeyEntry { record, .. }: &KeyEntry| {
                    let cells = [
                        &record.subject,
                        &record.revision.to_string(),
                        &shortened(&value_text(record)),
                    ];
                    cells.map(|cell| Printable(cell).to_string()).to_vec()
                };
                let text = table(&["KEY", "REVISION", "VALUE"], page.records.iter().map(row));
                Ok(text
                    .split_inclusive('\n')
                    .skip(usize::from(!is_first))
                    .collect())
            },
        )
        .await
    }

    /// Says what [`delete`](Self::delete) would do.
    async fn preview_deletion(&self, key: &str, printer: &Printer) -> Result<(), CliError> {
        let found = self
            .client
            .get_current_records::<Record>(&self.path(&stored_key(key)))
            .await;
        found.map_err(|error| with_written_key(error, key))?;
        printer.data(&json!({ "keys": [key], "count": 1 }), |_| {
            format!("would delete {key}\n")
        })
    }

    async fn delete(
        &self,
        key: &str,
        expected: Option<u64>,
        printer: &Printer,
    ) -> Result<(), CliError> {
        let path = self.path(&stored_key(key));
        let written = self
            .write(path.delete(), Vec::new(), expected)
            .await
            .map_err(|error| with_written_key(error, key))?;
        printer.result(&written, |_| format!("deleted {key}\n"))
    }

    async fn write(
        &self,
        request: ApiRequest,
        body: Vec<u8>,
        expected: Option<u64>,
    ) -> Result<Written, CliError> {
        self.client
            .write(
                request
                    .content("application/octet-stream", body)
                    .if_revision(expected),
            )
            .await
    }

    /// Gives the key with this revision a TTL. It keeps the revision.
    async fn renew(&self, stored: &str, revision: u64, ttl: Duration) -> Result<Written, CliError> {
        self.client
            .write(
                routes::renew_key(&self.name, stored)
                    .with_ttl(ttl)
                    .post()
                    .if_revision(Some(revision)),
            )
            .await
    }

    async fn transact(&self, steps: Vec<StepBody>) -> Result<KeyEntries, CliError> {
        let request = routes::transactions(&self.name)
            .post()
            .json(&TransactionBody { steps });
        self.client.write_once(request).await
    }

    async fn watch(
        &self,
        prefix: &str,
        partial: PartialArgs,
        printer: &Printer,
    ) -> Result<(), CliError> {
        let path =
            routes::keys(&self.name).with("prefix", self.checked_prefix(prefix, printer).await);
        let path = partial.route(path);
        let mut keys = KeyStream::new(&self.client, &path, Some(partial));
        let open = async |after: &mut Option<String>| keys.open(after.as_deref(), printer).await;
        let print =
            |event: &ServerSentEvent| self.print_event(event, printer).map(ControlFlow::Continue);
        follow(&self.client, printer, None, open, print).await
    }

    fn print_event(&self, event: &ServerSentEvent, printer: &Printer) -> Result<(), CliError> {
        if !matches!(event.name.as_str(), "record" | "removed") {
            return print_received(&self.client, printer, event).map(drop);
        }
        let mut record: Record = self.client.parse_event(event)?;
        restore_key(&mut record);
        printer.data(&record, record_line)
    }
}

/// The bytes of a value.
pub(crate) fn content_of(record: &Record) -> Result<Vec<u8>, CliError> {
    match &record.base64 {
        Some(base64) => data_encoding::BASE64
            .decode(base64.as_bytes())
            .map_err(|error| CliError::NoAnswer(format!("invalid response: {error}"))),
        None => Ok(record.text.clone().unwrap_or_default().into_bytes()),
    }
}

/// Reads the content of a record from standard input.
pub(crate) fn read_content() -> Result<Vec<u8>, CliError> {
    let mut content = Vec::new();
    let read = std::io::stdin()
        .lock()
        .take(MAX_BODY_BYTES as u64 + 1)
        .read_to_end(&mut content);
    read.map_err(|error| CliError::Usage(format!("cannot read standard input: {error}")))?;
    if content.len() > MAX_BODY_BYTES {
        return Err(CliError::Refused(format!(
            "the value is larger than {} KiB; nothing was changed",
            MAX_BODY_BYTES >> 10
        )));
    }
    Ok(content)
}
