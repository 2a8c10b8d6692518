//! `hivemind stream`: creates streams, and writes and reads their records.

use clap::Subcommand;
use hivemind_api::model::{Consumers, KeptVersions, LogProtection, Stream, StreamBody, Streams};
use hivemind_api::text_table::table;
use hivemind_client::internal::routes;
use hivemind_core::regions::StreamName;
use hivemind_core::size_text;
use hivemind_daemon::settings_file::format_duration;
use serde_json::json;

use super::consumers::consumer_table;
use super::stream_append::{append, queue};
use super::stream_limits::StreamLimits;
use super::stream_watch::{self, StreamWatchArgs};
use crate::connection::client::ApiClient;
use crate::ensure::{EnsureArgs, Plan};
use crate::error::CliError;
use crate::terminal::input::confirm;
use crate::terminal::printer::{Printer, counted};

#[derive(Clone, Debug, Subcommand)]
pub(crate) enum StreamSubcommand {
    /// Create a stream
    #[command(after_help = "Example:\n  hivemind stream create orders --keep 7d")]
    Create {
        /// Name: a-z, 0-9, - and _
        #[arg(value_parser = StreamName::new)]
        name: StreamName,
        /// Create a key-value table, for `hivemind kv --table`. The limits then apply only to
        /// former values
        #[arg(long)]
        table: bool,
        /// What the stream keeps.
        #[command(flatten)]
        limits: StreamLimits,
        #[command(flatten)]
        ensure: EnsureArgs,
    },
    /// Change the limits of a stream. Others stay as they are
    #[command(after_help = "Example:\n  hivemind stream set orders --keep 30d")]
    Set {
        /// Stream
        #[arg(value_parser = StreamName::new)]
        name: StreamName,
        /// What the stream keeps.
        #[command(flatten)]
        limits: StreamLimits,
        /// Confirm a lower limit that deletes records
        #[arg(long)]
        yes: bool,
    },
    /// List the streams and tables
    #[command(after_help = "Example:\n  hivemind stream list")]
    List,
    /// Show a stream, with the lag and the failed records of its consumers
    #[command(after_help = "Example:\n  hivemind stream show orders")]
    Show {
        /// Stream
        #[arg(value_parser = StreamName::new)]
        name: StreamName,
    },
    /// Delete a stream with its records and consumers
    #[command(after_help = "Example:\n  hivemind stream delete orders")]
    Delete {
        /// Stream
        #[arg(value_parser = StreamName::new)]
        name: StreamName,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// Restrict the records of a log to credentials whose grants name it. Hosts lose access
    #[command(after_help = "Example:\n  hivemind stream protect events")]
    Protect {
        /// Name of the log
        #[arg(value_parser = StreamName::new)]
        name: StreamName,
        /// Remove the protection. Needs a credential with the admin permission
        #[arg(long)]
        off: bool,
        #[command(flatten)]
        ensure: EnsureArgs,
    },
    /// Write each line of standard input as a record
    #[command(
        after_help = "Example:\n  hivemind stream append orders eu.created < orders.jsonl\n  hivemind stream append --queue orders eu.created < orders.jsonl"
    )]
    Append {
        /// Stream
        #[arg(value_parser = StreamName::new)]
        stream: StreamName,
        /// What the records are about: parts with dots between them, without spaces
        subject: String,
        /// Return when the records are on this host's disk. The host delivers them exactly once, as
        /// soon as the region answers
        #[arg(long)]
        queue: bool,
    },
    /// Print records, or run a command for each, until Ctrl-C. Reconnects if the node restarts
    #[command(after_help = "\
Example:
  hivemind stream watch orders --from start --filter 'eu.>'
  hivemind stream watch orders --consumer billing --exec ./bill-order --parallel 4")]
    Watch(StreamWatchArgs),
}

pub(crate) async fn run(
    client: ApiClient,
    subcommand: &StreamSubcommand,
    printer: &Printer,
) -> Result<(), CliError> {
    match subcommand {
        StreamSubcommand::Create {
            name,
            table,
            limits,
            ensure,
        } if ensure.is_on => {
            ensure
                .run(&client, printer, async || {
                    limits.plan(&client, name, *table).await
                })
                .await
        }
        StreamSubcommand::Create {
            name,
            table,
            limits,
            ..
        } => create(&client, name, limits, *table, printer).await,
        StreamSubcommand::Set { name, limits, yes } => {
            set(&client, name, limits, *yes, printer).await
        }
        StreamSubcommand::List => list(&client, printer).await,
        StreamSubcommand::Show { name } => show(&client, name, printer).await,
        StreamSubcommand::Delete { name, yes } => delete(&client, name, *yes, printer).await,
        StreamSubcommand::Protect { name, off, ensure } if ensure.is_on => {
            ensure
                .run(&client, printer, async || {
                    plan_protection(&client, name, !off).await
                })
                .await
        }
        StreamSubcommand::Protect { name, off, .. } => protect(&client, name, !off, printer).await,
        StreamSubcommand::Append {
            stream,
            subject,
            queue: false,
        } => append(&client, stream, subject, printer).await,
        StreamSubcommand::Append {
            stream,
            subject,
            queue: true,
        } => queue(&client, stream, subject, printer).await,
        StreamSubcommand::Watch(args) => stream_watch::watch(client, args, printer).await,
    }
}

async fn create(
    client: &ApiClient,
    name: &StreamName,
    limits: &StreamLimits,
    is_table: bool,
    printer: &Printer,
) -> Result<(), CliError> {
    let body = limits.for_new_stream(is_table)?;
    let created: Stream = client
        .write_once(routes::stream(name).put().json(&body).if_revision(Some(0)))
        .await?;
    limits
        .set_versions(client, name)
        .await
        .inspect_err(|_| printer.note(&format!("{name} was created, but without --versions")))?;
    let retention = retention(client, &created, printer).await;
    printer.result(&created, |stream| {
        format!("created {}, which {retention}\n", stream.name)
    })
}

async fn set(
    client: &ApiClient,
    name: &StreamName,
    limits: &StreamLimits,
    is_confirmed: bool,
    printer: &Printer,
) -> Result<(), CliError> {
    let stream: Stream = client.get(&routes::stream(name)).await?;
    let Stream {
        table,
        keep_s,
        max_records,
        max_bytes,
        ..
    } = stream;
    let versions = kept_versions(client, &stream).await?;
    if !is_confirmed && let Some(loss) = limits.loss(client, &stream, versions).await? {
        printer.note(&format!("stream {name}: {loss}"));
        confirm(false, printer)?;
    }
    // A table would lose its default number of versions with its default limits, even if these are
    // raised.
    let limits = StreamLimits {
        versions: limits.versions.or(versions),
        ..limits.clone()
    };
    limits.set_versions(client, name).await?;
    let body = limits.apply_to(StreamBody {
        table,
        keep_s,
        max_records,
        max_bytes,
    });
    let changed: Stream = client
        .write_once(routes::stream(name).put().json(&body))
        .await?;
    let retention = retention(client, &changed, printer).await;
    printer.result(&changed, |stream| {
        format!("{} now {retention}\n", stream.name)
    })
}

async fn protect(
    client: &ApiClient,
    name: &StreamName,
    is_protected: bool,
    printer: &Printer,
) -> Result<(), CliError> {
    let request = routes::protection(name).put().json(&LogProtection {
        protected: is_protected,
    });
    printer.result(
        &client.write::<LogProtection>(request).await?,
        |_| match is_protected {
            true => format!("protected {name}; its readers now need a credential with a grant such as 'read */{name}'\n"),
            false => format!("ended the protection of {name}\n"),
        },
    )
}

async fn plan_protection(
    client: &ApiClient,
    name: &StreamName,
    is_protected: bool,
) -> Result<Plan, CliError> {
    let mut plan = Plan::new("stream", client.full_name(name.as_str()));
    // In the dry run of a script, the log may not exist yet.
    let exists = client
        .find_latest::<Stream>(&routes::stream(name))
        .await?
        .is_some();
    let found = if exists {
        Some(
            client
                .get::<LogProtection>(&routes::protection(name))
                .await?
                .protected,
        )
    } else {
        None
    };
    if plan.compare("protected", found, Some(is_protected), ToString::to_string) {
        plan.send(routes::protection(name).put().json(&LogProtection {
            protected: is_protected,
        }));
    }
    Ok(plan)
}

/// The number of versions that a table keeps beyond its limits, if it keeps any.
async fn kept_versions(client: &ApiClient, stream: &Stream) -> Result<Option<u32>, CliError> {
    if !stream.table {
        return Ok(None);
    }
    let kept: KeptVersions = client.get(&routes::versions(stream.name.as_str())).await?;
    Ok((kept.versions > 0).then_some(kept.versions))
}

/// What a stream keeps, as a clause.
async fn retention(client: &ApiClient, stream: &Stream, printer: &Printer) -> String {
    // The command has done its work, so this is only a note.
    let kept = kept_versions(client, stream).await.unwrap_or_else(|error| {
        printer.note(&format!(
            "cannot tell how many versions {} keeps: {}",
            stream.name,
            error.message().unwrap_or_default()
        ));
        None
    });
    let versions = kept.map(|versions| format!(", and always the last {versions} of each key"));
    let limits = [
        stream.keep_s.map(|seconds| {
            format!(
                "for {}",
                format_duration(std::time::Duration::from_secs(seconds))
            )
        }),
        stream
            .max_records
            .map(|records| format!("at most {records}")),
        stream
            .max_bytes
            .map(|bytes| format!("at most {}", size_text::format(bytes))),
    ];
    let limits: Vec<String> = limits.into_iter().flatten().collect();
    match (stream.table, limits.is_empty()) {
        (false, true) => "keeps all records until you set a limit, or delete it".to_owned(),
        (false, false) => format!("keeps records {}", limits.join(", ")),
        (true, true) => "keeps all keys, and all former values".to_owned(),
        (true, false) => format!(
            "keeps all keys, and former values {}{}",
            limits.join(", "),
            versions.unwrap_or_default()
        ),
    }
}

async fn list(client: &ApiClient, printer: &Printer) -> Result<(), CliError> {
    let streams: Streams = client.get(&routes::streams()).await?;
    printer.data(&streams, |streams| {
        let row = |stream: &Stream| {
            let kind = if stream.table { "table" } else { "log" };
            let numbers = [stream.records, stream.revision, stream.consumers]
                .map(|number| number.to_string());
            let [records, revision, consumers] = numbers;
            vec![
                stream.name.clone(),
                kind.to_owned(),
                records,
                size_text::format(stream.bytes),
                revision,
                consumers,
            ]
        };
        table(
            &[
                "NAME",
                "KIND",
                "RECORDS",
                "SIZE",
                "LAST REVISION",
                "CONSUMERS",
            ],
            streams.streams.iter().map(row),
        )
    })
}

async fn show(client: &ApiClient, name: &StreamName, printer: &Printer) -> Result<(), CliError> {
    let stream: Stream = client.get(&routes::stream(name)).await?;
    let consumers: Consumers = client.get(&routes::consumers(name)).await?;
    let retention = retention(client, &stream, printer).await;
    let found: LogProtection = client.get(&routes::protection(name)).await?;
    let protection = if found.protected {
        "is protected, and "
    } else {
        ""
    };
    printer.data(
        &json!({ "stream": stream, "consumers": consumers.consumers, "protected": found.protected }),
        |_| {
            let Stream {
                name,
                records,
                subjects,
                bytes,
                revision,
                ..
            } = &stream;
            let summary = format!(
                "{name} {protection}{retention}\n{} of {}, {}\nlast revision {revision}\n",
                counted(*records, "record"),
                counted(*subjects, "subject"),
                size_text::format(*bytes)
            );
            if consumers.consumers.is_empty() {
                summary
            } else {
                format!("{summary}\n{}", consumer_table(&consumers.consumers))
            }
        },
    )
}

async fn delete(
    client: &ApiClient,
    name: &StreamName,
    is_confirmed: bool,
    printer: &Printer,
) -> Result<(), CliError> {
    if !is_confirmed {
        let stream: Stream = client.get(&routes::stream(name)).await?;
        printer.note(&format!(
            "this deletes {name} with its records ({}) and consumers ({})",
            stream.records, stream.consumers
        ));
    }
    confirm(is_confirmed, printer)?;
    let deleted: Stream = client.write_once(routes::stream(name).delete()).await?;
    printer.result(&deleted, |stream| {
        format!("deleted {} with {} records\n", stream.name, stream.records)
    })
}
