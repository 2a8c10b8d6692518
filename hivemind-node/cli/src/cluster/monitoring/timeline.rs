//! `hivemind timeline`: prints what has changed, the oldest first.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use clap::Args;
use clap::builder::PossibleValuesParser;
use hivemind_api::model::{Timeline, TimelineEntry};
use hivemind_client::internal::{ServerSentEvent, percent_encoded};

use crate::connection::client::ApiClient;
use crate::connection::event_follower::follow;
use crate::error::CliError;
use crate::system_clock::format_time;
use crate::terminal::printer::Printer;
use crate::time_options::{note_utc, parse_since};

/// The maximum number of entries in a page.
const PAGE: usize = 1_000;

#[derive(Clone, Debug, Args)]
pub(crate) struct TimelineArgs {
    /// Only what concerns this host
    #[arg(long, value_name = "NAME")]
    host: Option<String>,
    /// Only what concerns this service or application
    #[arg(long, value_name = "NAME")]
    service: Option<String>,
    /// Only keys that start with this text
    #[arg(long, value_name = "PREFIX")]
    key: Option<String>,
    /// Only entries of this kind
    #[arg(long, value_parser = PossibleValuesParser::new(TimelineEntry::KINDS))]
    kind: Option<String>,
    /// From an age such as 10min, or a time in UTC such as 18:00. Default: a day before the end
    #[arg(long, value_name = "TIME", value_parser = parse_since)]
    since: Option<String>,
    /// Up to this age or time
    #[arg(long, value_name = "TIME", value_parser = parse_since, conflicts_with = "follow")]
    until: Option<String>,
    /// Only the last N entries
    #[arg(long, short = 'n', value_name = "N", default_value_t = 100)]
    lines: usize,
    /// Print new entries until Ctrl-C. Reconnects if the node restarts
    #[arg(long, short)]
    follow: bool,
}

pub(crate) async fn timeline(
    client: &ApiClient,
    args: &TimelineArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    let TimelineArgs {
        host,
        service,
        key,
        kind,
        since,
        until,
        lines,
        ..
    } = args;
    note_utc("--since", since.as_deref(), printer);
    note_utc("--until", until.as_deref(), printer);
    let filters = [
        ("host", host),
        ("service", service),
        ("prefix", key),
        ("kind", kind),
        ("since", since),
        ("until", until),
    ];
    let query: String = filters
        .iter()
        .filter_map(|(name, value)| Some(format!("&{name}={}", percent_encoded(value.as_ref()?))))
        .collect();
    let path = format!("/api/v1/timeline?limit={PAGE}{query}");
    let Timeline {
        mut entries,
        mut next,
        missing,
        ..
    } = client.get(&path).await?;
    while let Some(after) = next.as_ref()
        && entries.len() < *lines
    {
        let page: Timeline = client
            .get(&format!("{path}&after={}", percent_encoded(after)))
            .await?;
        entries.extend(page.entries);
        next = page.next;
    }
    for missing in &missing {
        printer.note(missing);
    }
    entries
        .iter()
        .take(*lines)
        .rev()
        .try_for_each(|entry| printer.data(entry, line))?;
    if !args.follow {
        if entries.is_empty() {
            printer.note("no entry matches. Names must be exact, and times are in UTC; --since 30d looks further back");
        } else if next.is_some() || entries.len() > *lines {
            printer.note("there are earlier entries; --lines shows more");
        }
        return Ok(());
    }
    // Each new stream begins with a page, which has what happened meanwhile.
    let mut known: BTreeSet<String> = entries.into_iter().map(|entry| entry.id).collect();
    let print = |event: &ServerSentEvent| {
        let entries = match event.name.as_str() {
            "page" => client.parse_event::<Timeline>(event)?.entries,
            "entry" => vec![client.parse_event(event)?],
            _ => Vec::new(),
        };
        if event.name == "gap" {
            printer.note("too many keys change to print them all; select some with --key");
        }
        entries
            .iter()
            .rev()
            .filter(|entry| known.insert(entry.id.clone()))
            .try_for_each(|entry| printer.data(entry, line))?;
        while known.len() > 2 * PAGE {
            known.pop_first();
        }
        Ok(ControlFlow::Continue(()))
    };
    follow(
        client,
        printer,
        None,
        async |_| client.stream(&path, None).await,
        print,
    )
    .await
}

fn line(entry: &TimelineEntry) -> String {
    let author = entry
        .author
        .as_ref()
        .map(|author| format!(" (by {author})"))
        .unwrap_or_default();
    format!(
        "{} {} {:<8} {}{author}\n",
        format_time(Some(entry.time_ms)),
        if entry.failure { '!' } else { ' ' },
        entry.kind,
        entry.text
    )
}
