//! `hivemind logs`: prints the syslog messages of all hosts.

use std::collections::VecDeque;
use std::time::Duration;

use clap::Args;
use hivemind_api::model::{Record, RecordPage};
use hivemind_base::supervisor::Backoff;
use hivemind_client::internal::routes;
use hivemind_core::printable::Printable;
use hivemind_core::regions::EVENTS;
use hivemind_core::wire::host_selector::HostSelector;
use hivemind_services::syslog::{METHOD, SEVERITIES, SyslogMessage};
use serde::Serialize;
use tokio::time::sleep;

use crate::connection::client::ApiClient;
use crate::connection::event_follower::{until_answered, wait_for_node};
use crate::error::CliError;
use crate::system_clock::format_time;
use crate::terminal::printer::{Printer, printable_bytes};
use crate::terminal::progress::ProgressCount;
use crate::time_options::{note_utc, parse_since};

/// The number of former messages before the new ones of `--follow`.
const FOLLOW_LINES: usize = 10;
/// The last messages are searched from these starts, until there are enough.
const SEARCH_STARTS: [&str; 4] = ["1min", "1h", "1d", "start"];
/// The time between attempts while the node does not respond, or the stream does not exist.
const RETRY_DELAY: Duration = Duration::from_secs(1);

#[derive(Clone, Debug, Args)]
pub(crate) struct LogsArgs {
    /// Only these hosts. `*` stands for any text, and `?` for one character
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    pub host: Vec<String>,
    /// Only these programs, with the same wildcards
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    pub program: Vec<String>,
    /// Only this level and more severe ones: emerg, alert, crit, err, warning, notice, info or
    /// debug
    #[arg(long, value_name = "LEVEL", value_parser = parse_level)]
    pub level: Option<usize>,
    /// Only messages since an age such as 10min, a time in UTC such as 18:00, yesterday or
    /// 2026-12-24T18:00, or 18:00+02:00
    #[arg(long, value_name = "TIME", value_parser = parse_since)]
    pub since: Option<String>,
    /// Only messages that contain this text. Letter case counts only if the text has a capital
    #[arg(long, value_name = "TEXT", allow_hyphen_values = true)]
    pub grep: Option<String>,
    /// Only the last N messages. Default: all, or 10 with --follow and without --since
    #[arg(long, short = 'n', value_name = "N")]
    pub lines: Option<usize>,
    /// Print new messages until Ctrl-C. Reconnects if the node restarts
    #[arg(long, short)]
    pub follow: bool,
}

/// A message with its origin. With `--json`, this is printed.
#[derive(Serialize)]
struct Entry {
    /// The host that has received it.
    member: String,
    domain: String,
    revision: u64,
    #[serde(flatten)]
    message: SyslogMessage,
}

impl Entry {
    fn of(record: Record) -> Entry {
        let (member, domain) = record
            .subject
            .split_once(&format!(".{METHOD}."))
            .unwrap_or_default();
        let text = record.text.or(record.base64).unwrap_or_default();
        // Any client can write a record.
        let message = serde_json::from_str(&text).unwrap_or_else(|_| SyslogMessage {
            time: format_time(Some(record.time_ms)),
            message: text,
            ..SyslogMessage::default()
        });
        Entry {
            member: member.to_owned(),
            domain: domain.to_owned(),
            revision: record.revision,
            message,
        }
    }

    fn host(&self) -> &str {
        self.message.host.as_deref().unwrap_or(&self.member)
    }

    fn program(&self) -> &str {
        self.message.program.as_deref().unwrap_or(&self.domain)
    }

    /// The structured data, as it was sent, and the text.
    fn content(&self) -> Vec<u8> {
        let data = self.message.structured_data();
        let text = self.message.exact_text();
        [
            data.as_bytes(),
            if data.is_empty() || text.is_empty() {
                b""
            } else {
                b" "
            },
            &text,
        ]
        .concat()
    }

    fn is_selected(&self, args: &LogsArgs) -> bool {
        let is_named = |names: &[String], name: &str| {
            names.is_empty()
                || HostSelector::named(names.iter().map(|name| name.to_lowercase()))
                    .allows_name(&name.to_lowercase())
        };
        let contains = |part: &String| {
            let text = String::from_utf8_lossy(&self.content()).into_owned();
            if part.contains(char::is_uppercase) {
                text.contains(part)
            } else {
                text.to_lowercase().contains(part)
            }
        };
        (is_named(&args.host, &self.member) || is_named(&args.host, self.host()))
            && is_named(&args.program, self.program())
            && args
                .level
                .is_none_or(|level| SEVERITIES[..=level].contains(&self.message.severity.as_str()))
            && args.grep.as_ref().is_none_or(contains)
    }

    /// Further lines of a message are indented, so that they cannot pass for another message.
    fn text(&self) -> String {
        let SyslogMessage {
            time,
            severity,
            pid,
            ..
        } = &self.message;
        let time = time
            .split_once('.')
            .map_or_else(|| time.clone(), |(seconds, _)| format!("{seconds}Z"));
        let pid = pid
            .as_ref()
            .map(|pid| format!("[{pid}]"))
            .unwrap_or_default();
        let head = Printable(format_args!(
            "{time} {severity:7} {} {}{pid}:",
            self.host(),
            self.program()
        ))
        .to_string();
        let lines: Vec<String> = self
            .content()
            .split(|byte| *byte == b'\n')
            .map(printable_bytes)
            .collect();
        format!("{head} {}\n", lines.join("\n    "))
    }
}

pub(crate) async fn logs(
    client: &ApiClient,
    args: &LogsArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    note_utc("--since", args.since.as_deref(), printer);
    let log = Log {
        client,
        args,
        printer,
    };
    let print = async {
        if args.follow {
            wait_for_node(client, printer).await;
        }
        let mut position = "start".to_owned();
        if client.exists(&routes::stream(EVENTS)).await? {
            position = log.print_former().await?;
        } else {
            printer.note("no host has sent a message yet; the setting `syslog.listen` lets a host receive them");
        }
        if args.follow {
            log.follow(position).await
        } else {
            Ok(())
        }
    };
    tokio::select! {
        result = print => result,
        () = printer.closed() => Ok(()),
    }
}

struct Log<'a> {
    client: &'a ApiClient,
    args: &'a LogsArgs,
    printer: &'a Printer,
}

impl Log<'_> {
    /// Reads the selected messages of one page, and advances `position`. Also returns whether the
    /// stream has more.
    async fn page(
        &self,
        position: &mut String,
        wait: &str,
    ) -> Result<(Vec<Entry>, bool), CliError> {
        let path = routes::records(EVENTS)
            .with("filter", format!("*.{METHOD}.>"))
            .with("from", &position)
            .with("wait", wait);
        let page: RecordPage = self.client.get_exact_records(&path).await?;
        if page.gap.is_some() {
            self.printer.note(&format!(
                "the limits of the stream have removed earlier messages; `hivemind stream show {EVENTS}` shows them"
            ));
        }
        *position = page.next.to_string();
        Ok((
            page.records
                .into_iter()
                .map(Entry::of)
                .filter(|entry| entry.is_selected(self.args))
                .collect(),
            page.more,
        ))
    }

    fn print(&self, entries: impl IntoIterator<Item = Entry>) -> Result<(), CliError> {
        self.printer.in_one_write(|| {
            entries
                .into_iter()
                .try_for_each(|entry| self.printer.data(&entry, Entry::text))
        })
    }

    /// Returns the position after the messages.
    async fn print_former(&self) -> Result<String, CliError> {
        let lines = self
            .args
            .lines
            .or((self.args.follow && self.args.since.is_none()).then_some(FOLLOW_LINES));
        let starts = match (&self.args.since, lines) {
            (Some(since), _) => vec![since.as_str()],
            (None, Some(_)) => SEARCH_STARTS.to_vec(),
            (None, None) => vec!["start"],
        };
        let mut position = String::new();
        let mut last = VecDeque::new();
        let progress = ProgressCount::beside_output(|count| format!("found {count} messages"));
        for start in starts {
            position = start.to_owned();
            last = VecDeque::new();
            let mut has_more = true;
            while has_more {
                let entries;
                (entries, has_more) = self.page(&mut position, "0s").await?;
                progress.add(entries.len() as u64);
                last.extend(entries);
                match lines {
                    Some(lines) => drop(last.drain(..last.len().saturating_sub(lines))),
                    None => self.print(last.drain(..))?,
                }
            }
            if Some(last.len()) == lines {
                break;
            }
        }
        self.print(last).map(|()| position)
    }

    async fn follow(&self, mut position: String) -> Result<(), CliError> {
        loop {
            let next_page = async || {
                let mut next = position.clone();
                let (entries, _) = self.page(&mut next, "10s").await?;
                Ok((entries, next))
            };
            match until_answered(
                self.client,
                self.printer,
                Backoff::new(RETRY_DELAY, RETRY_DELAY),
                next_page,
            )
            .await
            {
                Ok((entries, next)) => {
                    position = next;
                    self.print(entries)?;
                }
                Err(error) => match self.client.exists(&routes::stream(EVENTS)).await {
                    Ok(false) => sleep(RETRY_DELAY).await,
                    // The first message has just arrived.
                    Ok(true) if position == "start" => {
                        self.print(self.page(&mut position, "0s").await?.0)?
                    }
                    _ => return Err(error),
                },
            }
        }
    }
}

/// The number of a level. `error`, `warn` and `critical` also work.
fn parse_level(text: &str) -> Result<usize, String> {
    let text = text.to_ascii_lowercase();
    let name = match text.as_str() {
        "emergency" => "emerg",
        "critical" => "crit",
        "error" => "err",
        "warn" => "warning",
        name => name,
    };
    let level = SEVERITIES
        .iter()
        .position(|known| *known == name)
        .or_else(|| name.parse().ok().filter(|level| *level < SEVERITIES.len()));
    level.ok_or_else(|| format!("write one of {}", SEVERITIES.join(", ")))
}
