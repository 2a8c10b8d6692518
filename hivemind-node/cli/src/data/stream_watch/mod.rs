//! `hivemind stream watch`: prints the records of a stream or runs a command for each, alone or as
//! a reader of a consumer.

mod printing;
mod reader;
mod worker;

use std::ops::ControlFlow;
use std::time::Duration;

use clap::Args;
use hivemind_api::model::ConsumerBody;
use hivemind_base::process::process_tree;
use hivemind_client::internal::{ServerSentEvent, routes};
use hivemind_core::regions::StreamName;

use self::reader::Reader;
use super::consumers;
use super::record_output::print_received;
use crate::connection::client::ApiClient;
use crate::connection::event_follower::{follow, wait_for_node};
use crate::data::kv::partial::PartialArgs;
use crate::error::CliError;
use crate::stop_signals::StopSignals;
use crate::terminal::printer::Printer;
use crate::time_options::note_utc;

#[derive(Clone, Debug, Args)]
pub(crate) struct StreamWatchArgs {
    /// Stream
    #[arg(value_parser = StreamName::new)]
    pub stream: StreamName,
    /// Where to start: start, new, after a revision, or at a time such as 10min or
    /// 2026-12-24T18:00Z. Default: new, and for a new consumer start
    #[arg(long, value_name = "start|new|REVISION|TIME")]
    pub from: Option<String>,
    /// Only these subjects. `*` stands for one part, and a final `>` for all remaining ones
    #[arg(long, value_name = "FILTER")]
    pub filter: Option<String>,
    /// Read with this consumer: each record goes to one of its readers. Creates it if it is missing
    #[arg(long, value_name = "NAME", value_parser = StreamName::new)]
    pub consumer: Option<StreamName>,
    /// Acknowledge each record when it is printed, and read from the pipe. Otherwise acknowledge it
    /// over the HTTP API, or it is delivered again
    #[arg(long, requires = "consumer")]
    pub ack: bool,
    /// Run this shell command for each record, with the content on standard input, and acknowledge
    /// the record if it succeeds. It gets $HIVEMIND_STREAM, $HIVEMIND_SUBJECT, $HIVEMIND_REVISION
    /// and $HIVEMIND_ATTEMPT
    #[arg(long, value_name = "COMMAND", requires = "consumer", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    pub exec: Option<String>,
    /// Run up to this many commands at once. Records with the same subject still run one after the
    /// other
    #[arg(long, value_name = "N", default_value_t = 1, requires = "exec", value_parser = clap::value_parser!(u16).range(1..=256))]
    pub parallel: u16,
    /// Stop after this number of records
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub count: Option<u64>,
    #[command(flatten)]
    pub partial: PartialArgs,
}

/// Prints records until Ctrl-C.
pub(crate) async fn watch(
    client: ApiClient,
    args: &StreamWatchArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    note_utc("--from", args.from.as_deref(), printer);
    let client = &if args.exec.is_some() {
        client.with_exact_texts()
    } else {
        client
    };
    if let Some(consumer) = &args.consumer {
        return watch_consumer(client, consumer, args, printer).await;
    }
    let from = args.from.as_deref().unwrap_or("new");
    let path = routes::records(&args.stream)
        .with("from", from)
        .with_optional("filter", args.filter.as_ref());
    let path = args.partial.route(path);
    let open = async |after: &mut Option<String>| client.stream(&path, after.as_deref()).await;
    let mut left = args.count;
    let print = |event: &ServerSentEvent| {
        let is_record = print_received(client, printer, event)?;
        left = left.map(|left| left - u64::from(is_record));
        Ok(if left == Some(0) {
            ControlFlow::Break(())
        } else {
            ControlFlow::Continue(())
        })
    };
    follow(client, printer, None, open, print).await
}

/// Prints the records of a consumer until Ctrl-C, or runs a command for each.
async fn watch_consumer(
    client: &ApiClient,
    consumer: &StreamName,
    args: &StreamWatchArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    if args.exec.is_some() {
        wait_for_node(client, printer).await;
    }
    let ack_timeout = Duration::from_secs(
        find_or_create(client, consumer, args, printer)
            .await?
            .max(1),
    );
    let reader = Reader::new(client, &args.stream, consumer, ack_timeout, printer);
    let signals = StopSignals::all()?;
    let work = async {
        match &args.exec {
            Some(command) => worker::run(&reader, args, command, signals, printer).await,
            None => printing::run(&reader, args, signals, printer).await,
        }
    };
    let result = tokio::select! {
        result = work => result,
        error = reader.report() => {
            process_tree::terminate_all();
            return Err(error);
        }
    };
    reader.finish().await.and(result)
}

/// Creates the consumer if it is missing. Returns its timeout in seconds.
async fn find_or_create(
    client: &ApiClient,
    consumer: &StreamName,
    args: &StreamWatchArgs,
    printer: &Printer,
) -> Result<u64, CliError> {
    let body = ConsumerBody {
        filter: args.filter.clone(),
        from: args.from.clone(),
        ..ConsumerBody::default()
    };
    let route = routes::consumer(&args.stream, consumer);
    let (found, is_new) = consumers::find_or_create(client, &route, &body).await?;
    let existing = found.consumer;
    if is_new {
        return Ok(existing.ack_timeout_s);
    }
    if args
        .filter
        .as_ref()
        .is_some_and(|filter| *filter != existing.filter)
    {
        return Err(CliError::Usage(format!(
            "{consumer} has the filter {:?}; `hivemind consumer set` changes it",
            existing.filter
        )));
    }
    if args.from.is_some() {
        printer.note(&format!(
            "{consumer} continues at its position; `hivemind consumer set` changes it"
        ));
    }
    Ok(existing.ack_timeout_s)
}
