//! `hivemind consumer`: durable positions in streams, which several readers share.

use std::time::Duration;

use clap::{Args, Subcommand};
use hivemind_api::model::{
    Consumer, ConsumerBody, ConsumerDetail, Consumers, Record, RecordPage, RetriedRecords, Stream,
    Streams,
};
use hivemind_api::text_table::table;
use hivemind_client::internal::routes::{self, Route};
use hivemind_core::duration_text::{parse as parse_duration, whole_seconds};
use hivemind_core::regions::{Revision, StreamName, Subject, SubjectFilter};
use serde::Serialize;
use serde_json::json;

use crate::connection::client::ApiClient;
use crate::ensure::{EnsureArgs, Plan};
use crate::error::CliError;
use crate::system_clock::format_time;
use crate::terminal::input::confirm;
use crate::terminal::printer::{Printer, counted};
use crate::time_options::note_utc;

#[derive(Clone, Debug, Subcommand)]
pub(crate) enum ConsumerSubcommand {
    /// Create a consumer. An existing one gets the given settings, and keeps its position
    #[command(after_help = "Example:\n  hivemind consumer create orders billing --filter 'eu.>'")]
    Create(ConsumerArgs),
    /// Change the settings of a consumer, or move it with --from
    #[command(after_help = "Example:\n  hivemind consumer set orders billing --from start")]
    Set(ConsumerArgs),
    /// List the consumers of all streams, or of one
    #[command(after_help = "Example:\n  hivemind consumer list orders")]
    List {
        /// Stream
        #[arg(value_parser = StreamName::new)]
        stream: Option<StreamName>,
    },
    /// Show a consumer, and the records that its readers could not process
    #[command(after_help = "Example:\n  hivemind consumer show orders billing")]
    Show {
        /// Stream
        #[arg(value_parser = StreamName::new)]
        stream: StreamName,
        /// Consumer
        #[arg(value_parser = StreamName::new)]
        consumer: StreamName,
    },
    /// Retry failed records. No other record is delivered again
    #[command(after_help = "Example:\n  hivemind consumer retry orders billing")]
    Retry {
        /// Stream
        #[arg(value_parser = StreamName::new)]
        stream: StreamName,
        /// Consumer
        #[arg(value_parser = StreamName::new)]
        consumer: StreamName,
        /// Revisions of the records. Default: all failed ones
        #[arg(value_name = "REVISION")]
        revisions: Vec<u64>,
    },
    /// Give up failed records. They stay in the stream
    #[command(after_help = "Example:\n  hivemind consumer drop orders billing --yes")]
    Drop {
        /// Stream
        #[arg(value_parser = StreamName::new)]
        stream: StreamName,
        /// Consumer
        #[arg(value_parser = StreamName::new)]
        consumer: StreamName,
        /// Revisions of the records. Default: all failed ones
        #[arg(value_name = "REVISION")]
        revisions: Vec<u64>,
        /// Do not ask before it gives up all failed records
        #[arg(long)]
        yes: bool,
    },
    /// Delete a consumer
    #[command(after_help = "Example:\n  hivemind consumer delete orders billing")]
    Delete {
        /// Stream
        #[arg(value_parser = StreamName::new)]
        stream: StreamName,
        /// Consumer
        #[arg(value_parser = StreamName::new)]
        consumer: StreamName,
        /// Do not ask if it has unfinished or failed records
        #[arg(long)]
        yes: bool,
    },
}

#[derive(Clone, Debug, Args)]
pub(crate) struct ConsumerArgs {
    /// Stream
    #[arg(value_parser = StreamName::new)]
    pub stream: StreamName,
    /// Name of the consumer
    #[arg(value_parser = StreamName::new)]
    pub consumer: StreamName,
    /// Only these subjects. `*` stands for one part, and a final `>` for all remaining ones.
    /// Default: all
    #[arg(long, value_name = "FILTER")]
    pub filter: Option<String>,
    /// Where to start: start, new, after a revision, or at a time such as 10min or
    /// 2026-12-24T18:00Z. Default: start. Only `set` without --ensure moves an existing consumer
    #[arg(long, value_name = "start|new|REVISION|TIME")]
    pub from: Option<String>,
    /// Deliver a record again if its reader has not acknowledged it after this time. Default: 30s
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    pub ack_timeout: Option<Duration>,
    /// List a record as failed after this number of attempts. Default: 0, for no limit
    #[arg(long, value_name = "N")]
    pub max_attempts: Option<u32>,
    /// Maximum number of unacknowledged records. Default: 1000
    #[arg(long, value_name = "N")]
    pub max_pending: Option<u32>,
    /// Confirm a filter or position that skips unfinished or failed records
    #[arg(long, conflicts_with = "ensure")]
    pub yes: bool,
    #[command(flatten)]
    ensure: EnsureArgs,
}

pub(crate) async fn run(
    client: &ApiClient,
    subcommand: &ConsumerSubcommand,
    printer: &Printer,
) -> Result<(), CliError> {
    match subcommand {
        ConsumerSubcommand::Create(args) => configure(client, args, Position::Stays, printer).await,
        ConsumerSubcommand::Set(args) => configure(client, args, Position::Moves, printer).await,
        ConsumerSubcommand::List { stream } => list(client, stream.as_ref(), printer).await,
        ConsumerSubcommand::Show { stream, consumer } => {
            show(client, stream, consumer, printer).await
        }
        ConsumerSubcommand::Retry {
            stream,
            consumer,
            revisions,
        } => retry(client, stream, consumer, revisions, printer).await,
        ConsumerSubcommand::Drop {
            stream,
            consumer,
            revisions,
            yes,
        } => drop_failed(client, stream, consumer, revisions, *yes, printer).await,
        ConsumerSubcommand::Delete {
            stream,
            consumer,
            yes,
        } => delete(client, stream, consumer, *yes, printer).await,
    }
}

const HEADERS: [&str; 8] = [
    "STREAM", "CONSUMER", "FILTER", "LAG", "PENDING", "FAILED", "GAPS", "REVISION",
];

fn row(consumer: &Consumer) -> Vec<String> {
    let numbers = [
        consumer.lag,
        consumer.pending,
        consumer.failed,
        consumer.gaps,
        consumer.revision,
    ];
    [consumer.name.clone(), consumer.filter.clone()]
        .into_iter()
        .chain(numbers.map(|number| number.to_string()))
        .collect()
}

/// A table of the consumers of one stream.
pub(crate) fn consumer_table(consumers: &[Consumer]) -> String {
    table(&HEADERS[1..], consumers.iter().map(row))
}

/// A consumer in a list.
#[derive(Serialize)]
struct Listed {
    stream: String,
    #[serde(flatten)]
    consumer: Consumer,
}

async fn list(
    client: &ApiClient,
    only: Option<&StreamName>,
    printer: &Printer,
) -> Result<(), CliError> {
    let streams: Vec<String> = match only {
        Some(stream) => vec![stream.to_string()],
        None => client
            .get::<Streams>(&routes::streams())
            .await?
            .streams
            .into_iter()
            .filter(|one| one.consumers > 0)
            .map(|one| one.name)
            .collect(),
    };
    let mut listed = Vec::new();
    for stream in streams {
        let Consumers { consumers, .. } = client.get(&routes::consumers(&stream)).await?;
        listed.extend(consumers.into_iter().map(|consumer| Listed {
            stream: stream.clone(),
            consumer,
        }));
    }
    let with_stream =
        |listed: &Listed| [vec![listed.stream.clone()], row(&listed.consumer)].concat();
    printer.data(&json!({ "consumers": listed }), |_| {
        table(&HEADERS, listed.iter().map(with_stream))
    })
}

/// What `--from` does to the position of an existing consumer.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Position {
    Stays,
    Moves,
}

async fn configure(
    client: &ApiClient,
    args: &ConsumerArgs,
    position: Position,
    printer: &Printer,
) -> Result<(), CliError> {
    note_utc("--from", args.from.as_deref(), printer);
    let mut body = ConsumerBody {
        filter: args.filter.clone(),
        ack_timeout_s: args
            .ack_timeout
            .map(|timeout| u32::try_from(whole_seconds(timeout)).unwrap_or(u32::MAX)),
        max_attempts: args.max_attempts,
        max_pending: args.max_pending,
        from: args.from.clone(),
        force: false,
    };
    if args.ensure.is_on {
        return args
            .ensure
            .run(client, printer, async || plan(client, args, &body).await)
            .await;
    }
    let print = |detail: &ConsumerDetail| consumer_table(std::slice::from_ref(&detail.consumer));
    let route = routes::consumer(&args.stream, &args.consumer);
    let (found, is_new) = find_or_create(client, &route, &body).await?;
    if is_new {
        return printer.result(&found, print);
    }
    if !args.yes
        && let Some(loss) = loss_by_filter(client, args, &found.consumer).await?
    {
        printer.note(&format!("consumer {}: {loss}", args.consumer));
        confirm(false, printer)?;
    }
    if position == Position::Stays && body.from.take().is_some() {
        printer.note(&format!(
            "{} exists, and keeps its position; `hivemind consumer set` moves it",
            args.consumer
        ));
    }
    body.force = args.yes && body.from.is_some();
    let changed: ConsumerDetail = client.write_once(route.put().json(&body)).await?;
    printer.result(&changed, print)
}

/// Never changes an existing consumer, even if another client creates it at the same time. Also
/// returns whether it is new.
pub(super) async fn find_or_create(
    client: &ApiClient,
    route: &Route,
    body: &ConsumerBody,
) -> Result<(ConsumerDetail, bool), CliError> {
    if let Some(found) = client.find_latest(route).await? {
        return Ok((found, false));
    }
    let creation = route.clone().put().json(body).if_revision(Some(0));
    match client.write_once(creation).await {
        Err(refusal @ CliError::Refused(_)) => {
            Ok((client.find_latest(route).await?.ok_or(refusal)?, false))
        }
        created => Ok((created?, true)),
    }
}

/// Says what `--filter` would skip.
async fn loss_by_filter(
    client: &ApiClient,
    args: &ConsumerArgs,
    found: &Consumer,
) -> Result<Option<String>, CliError> {
    let Some(filter) = args.filter.as_deref().filter(|new| *new != found.filter) else {
        return Ok(None);
    };
    let filter = SubjectFilter::new(filter)
        .map_err(|error| CliError::Usage(format!("--filter: {error}")))?;
    if !may_skip_records(client, &args.stream, found, &filter).await? {
        return Ok(None);
    }
    let waiting = counted(found.lag, "unprocessed record");
    Ok(Some(format!("--filter can skip some of its {waiting}")))
}

async fn plan(
    client: &ApiClient,
    args: &ConsumerArgs,
    body: &ConsumerBody,
) -> Result<Plan, CliError> {
    let mut plan = Plan::new(
        "consumer",
        format!(
            "{}/{}",
            client.full_name(args.stream.as_str()),
            args.consumer
        ),
    );
    let filter = args
        .filter
        .as_deref()
        .map(SubjectFilter::new)
        .transpose()
        .map_err(|error| CliError::Usage(format!("--filter: {error}")))?;
    let route = routes::consumer(&args.stream, &args.consumer);
    let Some(ConsumerDetail {
        consumer: found, ..
    }) = client.find_latest(&route).await?
    else {
        plan.create(route.put().json(body));
        return Ok(plan);
    };
    plan.compare(
        "filter",
        Some(found.filter.as_str()),
        filter.as_ref().map(SubjectFilter::as_str),
        |filter| format!("'{filter}'"),
    );
    if let Some(loss) = loss_by_filter(client, args, &found).await? {
        plan.deletes(loss);
    }
    plan.compare(
        "ack-timeout",
        Some(found.ack_timeout_s),
        body.ack_timeout_s.map(u64::from),
        |seconds| format!("{seconds}s"),
    );
    plan.compare(
        "max-attempts",
        Some(found.max_attempts),
        body.max_attempts,
        ToString::to_string,
    );
    plan.compare(
        "max-pending",
        Some(found.max_pending),
        body.max_pending,
        ToString::to_string,
    );
    if plan.has_changes() {
        plan.send(route.put().json(&ConsumerBody {
            from: None,
            ..body.clone()
        }));
    }
    Ok(plan)
}

/// Whether a new filter leaves out a record that waits for the consumer. Also true if they are too
/// many to read, or protected.
async fn may_skip_records(
    client: &ApiClient,
    stream: &StreamName,
    consumer: &Consumer,
    filter: &SubjectFilter,
) -> Result<bool, CliError> {
    const MAX_PAGES: usize = 20;
    if consumer.lag == 0 {
        return Ok(false);
    }
    let separator = if client.get::<Stream>(&routes::stream(stream)).await?.table {
        '/'
    } else {
        '.'
    };
    let is_wanted = |record: &Record| {
        Subject::new(&record.subject).is_ok_and(|subject| filter.matches(&subject, separator))
    };
    let waiting = routes::records(stream)
        .with("filter", &consumer.filter)
        .with("limit", 1_000);
    let mut after = consumer.revision;
    for _ in 0..MAX_PAGES {
        let page: RecordPage = match client
            .get_current_records(&waiting.clone().with("from", after))
            .await
        {
            Err(CliError::Denied(_)) => return Ok(true),
            page => page?,
        };
        if !page.records.iter().all(is_wanted) {
            return Ok(true);
        }
        if !page.more {
            return Ok(false);
        }
        after = page.next;
    }
    Ok(true)
}

async fn show(
    client: &ApiClient,
    stream: &StreamName,
    consumer: &StreamName,
    printer: &Printer,
) -> Result<(), CliError> {
    let detail: ConsumerDetail = client.get(&routes::consumer(stream, consumer)).await?;
    printer.data(&detail, |detail| {
        let consumer = consumer_table(std::slice::from_ref(&detail.consumer));
        let failed = detail.failed_records.iter().map(|failed| {
            vec![
                format_time(Some(failed.time_ms)),
                failed.revision.to_string(),
                failed.subject.clone(),
                failed.attempts.to_string(),
            ]
        });
        let failed: Vec<_> = failed.collect();
        if failed.is_empty() {
            consumer
        } else {
            format!(
                "{consumer}\n{}",
                table(&["FAILED AT", "REVISION", "SUBJECT", "ATTEMPTS"], failed)
            )
        }
    })
}

async fn retry(
    client: &ApiClient,
    stream: &StreamName,
    consumer: &StreamName,
    revisions: &[u64],
    printer: &Printer,
) -> Result<(), CliError> {
    let wanted: Vec<Revision> = revisions.iter().copied().map(Revision).collect();
    let retried = client
        .library()?
        .retry_failed(stream.as_str(), consumer.as_str(), &wanted)
        .await?;
    printer.result(
        &RetriedRecords::new(retried.iter().map(|revision| revision.0)),
        |_| match retried.len() {
            0 => format!("{consumer} has no failed records\n"),
            1 => format!("{consumer} gets 1 record again\n"),
            count => format!("{consumer} gets {count} records again\n"),
        },
    )
}

async fn drop_failed(
    client: &ApiClient,
    stream: &StreamName,
    consumer: &StreamName,
    revisions: &[u64],
    is_confirmed: bool,
    printer: &Printer,
) -> Result<(), CliError> {
    if revisions.is_empty() && !is_confirmed {
        printer.note(&format!("this gives up all failed records of {consumer}"));
        confirm(false, printer)?;
    }
    let wanted: Vec<Revision> = revisions.iter().copied().map(Revision).collect();
    let dropped = client
        .library()?
        .drop_failed(stream.as_str(), consumer.as_str(), &wanted)
        .await?;
    let revisions = Vec::from_iter(dropped.iter().map(|revision| revision.0));
    printer.result(&json!({ "revisions": revisions }), |_| {
        format!(
            "dropped {}\n",
            counted(dropped.len() as u64, "failed record")
        )
    })
}

async fn delete(
    client: &ApiClient,
    stream: &StreamName,
    consumer: &StreamName,
    is_confirmed: bool,
    printer: &Printer,
) -> Result<(), CliError> {
    if !is_confirmed {
        let found: ConsumerDetail = client.get(&routes::consumer(stream, consumer)).await?;
        let Consumer {
            lag,
            pending,
            failed,
            ..
        } = found.consumer;
        let unfinished = lag + pending + failed;
        if unfinished > 0 {
            let records = counted(unfinished, "unfinished record");
            printer.note(&format!("this deletes {consumer}, which has {records}"));
            confirm(false, printer)?;
        }
    }
    let deleted: ConsumerDetail = client
        .write_once(
            routes::consumer(stream, consumer)
                .delete()
                .json(&ConsumerBody::default()),
        )
        .await?;
    printer.result(&deleted, |deleted| {
        format!("deleted the consumer {}\n", deleted.consumer.name)
    })
}
