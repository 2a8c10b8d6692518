//! `hivemind queue`: shows the events that wait on hosts, and retries or drops set-aside events.

use clap::{Args, Subcommand};
use hivemind_api::model::{EventCount, HostQueue, HostQueues, OwnQueue, SetAsideEvent};
use hivemind_api::text_table::table;
use hivemind_client::internal::routes;
use hivemind_core::regions::StreamName;
use serde_json::{Value, json};

use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::system_clock::format_time;
use crate::terminal::input::confirm;
use crate::terminal::printer::{Printer, shortened};

#[derive(Clone, Debug, Subcommand)]
pub(crate) enum QueueSubcommand {
    /// List the queue length that each host last reported
    #[command(after_help = "Example:\n  hivemind queue list")]
    List,
    /// Show this host's queue, and the events that it has set aside. With --json also their whole
    /// content
    #[command(after_help = "Example:\n  hivemind queue show")]
    Show,
    /// Requeue the events that this host has set aside
    #[command(after_help = "Example:\n  hivemind queue retry")]
    Retry {
        /// The events to retry.
        #[command(flatten)]
        selection: EventSelection,
        /// Write them with your name and permissions, for example because their credential has
        /// ended
        #[arg(long)]
        adopt: bool,
    },
    /// Delete the events that this host has set aside
    #[command(
        alias = "delete",
        after_help = "Example:\n  hivemind queue drop --stream orders"
    )]
    Drop {
        /// The events to delete.
        #[command(flatten)]
        selection: EventSelection,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
}

// Some of the events that are set aside.
#[derive(Clone, Debug, Args)]
pub(crate) struct EventSelection {
    /// Id of one event. Default: all
    id: Option<String>,
    /// Only the events for this stream
    #[arg(long, value_name = "NAME", value_parser = StreamName::new)]
    stream: Option<StreamName>,
}

impl EventSelection {
    fn to_body(&self) -> Value {
        json!({ "id": self.id, "stream": self.stream.as_ref().map(StreamName::as_str) })
    }
}

pub(crate) async fn run(
    client: &ApiClient,
    subcommand: &QueueSubcommand,
    printer: &Printer,
) -> Result<(), CliError> {
    match subcommand {
        QueueSubcommand::List => list(client, printer).await,
        QueueSubcommand::Show => show(client, printer).await,
        QueueSubcommand::Retry { selection, adopt } => {
            let mut body = selection.to_body();
            body["adopt"] = (*adopt).into();
            let retried: EventCount = client.post(&routes::retry_set_aside(), &body).await?;
            printer.result(&retried, |retried| {
                format!("queued {} again\n", events_text(retried.count))
            })
        }
        QueueSubcommand::Drop { selection, yes } => {
            if !yes {
                printer.note(
                    "this deletes the selected events that are set aside; only this host has them",
                );
            }
            confirm(*yes, printer)?;
            let dropped: EventCount = client
                .post(&routes::drop_set_aside(), &selection.to_body())
                .await?;
            printer.result(&dropped, |dropped| {
                format!("dropped {}\n", events_text(dropped.count))
            })
        }
    }
}

pub(super) fn events_text(count: u64) -> String {
    format!("{count} {}", if count == 1 { "event" } else { "events" })
}

async fn list(client: &ApiClient, printer: &Printer) -> Result<(), CliError> {
    let all: HostQueues = client.get(&routes::queues()).await?;
    let row = |queue: &HostQueue| {
        vec![
            queue.host.clone(),
            queue.waiting.to_string(),
            queue.set_aside.to_string(),
            format_time(Some(queue.time_ms)),
        ]
    };
    printer.data(&all, |all| {
        table(
            &["HOST", "WAITING", "SET ASIDE", "LAST HEARD"],
            all.queues.iter().map(row),
        )
    })?;
    for queue in all
        .queues
        .iter()
        .filter(|queue| !queue.credentials.is_empty())
    {
        let labels: Vec<&str> = queue
            .credentials
            .iter()
            .map(|credential| credential.label.as_str())
            .collect();
        printer.note(&format!(
            "the queue of {} may hold the secrets of these credentials: {}",
            queue.host,
            labels.join(", ")
        ));
    }
    Ok(())
}

async fn show(client: &ApiClient, printer: &Printer) -> Result<(), CliError> {
    let mut queue: OwnQueue = client.get(&routes::own_queue()).await?;
    while let Some(after) = queue.next {
        let page: OwnQueue = client
            .get(&routes::own_queue().with("after", after))
            .await?;
        queue.events.extend(page.events);
        queue.next = page.next;
    }
    printer.data(&queue, |queue| {
        let groups = queue
            .events
            .chunk_by(|one, next| one.region == next.region && one.reason == next.reason);
        format!(
            "{} waiting, {} set aside\n{}",
            queue.waiting,
            queue.set_aside,
            groups.map(group_text).collect::<String>()
        )
    })
}

/// Events with the same region and reason.
fn group_text(events: &[SetAsideEvent]) -> String {
    let SetAsideEvent {
        region, reason, id, ..
    } = &events[0];
    let heading = format!(
        "\n{} for the region {region}: {reason}\n",
        events_text(events.len() as u64)
    );
    if id.is_none() {
        return heading;
    }
    let row = |event: &SetAsideEvent| {
        let [id, stream, subject, author] =
            [&event.id, &event.stream, &event.subject, &event.author]
                .map(|text| text.clone().unwrap_or_default());
        vec![
            id,
            format_time(event.time_ms),
            stream,
            subject,
            author,
            shortened(event.text.as_deref().unwrap_or("(binary)")),
        ]
    };
    heading
        + &table(
            &["ID", "QUEUED", "STREAM", "SUBJECT", "AUTHOR", "CONTENT"],
            events.iter().map(row),
        )
}
