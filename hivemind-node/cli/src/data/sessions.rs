//! `hivemind session`: leases that hold several keys.

use std::time::Duration;

use clap::Subcommand;
use hivemind_api::model::{SessionBody, SessionInfo, SessionList};
use hivemind_api::text_table::table;
use hivemind_client::later::SessionId;
use hivemind_client::{ApiRequest, duration_parameter};
use hivemind_core::duration_text::{format as format_duration, parse as parse_duration};
use http::Method;

use crate::connection::client::ApiClient;
use crate::connection::pagination::fetch_all;
use crate::error::CliError;
use crate::terminal::printer::Printer;

const PATH: &str = "/api/v1/sessions";

/// Subcommands of `hivemind session`.
#[derive(Clone, Debug, Subcommand)]
pub enum SessionSubcommand {
    /// List the sessions
    #[command(after_help = "Example:\n  hivemind session list")]
    List,
    /// Show a session. Exit status 1 if it has ended
    #[command(after_help = "Example:\n  hivemind session show SESSION")]
    Show {
        /// Id of the session
        id: SessionId,
    },
    /// Create a session, and print its id. A transaction lets it acquire keys
    #[command(after_help = "Example:\n  hivemind session create backup --ttl 30s")]
    Create {
        /// Description for people
        name: String,
        /// End it if it is not renewed for this time
        #[arg(long, value_name = "TIME", value_parser = parse_duration)]
        ttl: Option<Duration>,
        /// End it when this host fails or leaves
        #[arg(long, value_name = "NAME")]
        host: Option<String>,
        /// After its end, let no session acquire its keys for this time. At most 60s
        #[arg(long, value_name = "TIME", value_parser = parse_duration)]
        lock_delay: Option<Duration>,
        /// Delete its keys at its end, instead of releasing them
        #[arg(long)]
        delete_keys: bool,
    },
    /// Start the lifetime of a session again. Exit status 1 if it has ended
    #[command(after_help = "Example:\n  hivemind session renew SESSION")]
    Renew {
        /// Id of the session
        id: SessionId,
    },
    /// End a session, and free its keys
    #[command(after_help = "Example:\n  hivemind session delete SESSION")]
    Delete {
        /// Id of the session
        id: SessionId,
    },
}

fn session_table(sessions: &[SessionInfo]) -> String {
    let time = |ms: Option<u64>| ms.filter(|ms| *ms > 0).map(|ms| format_duration(Duration::from_millis(ms))).unwrap_or_default();
    let row = |SessionInfo { id, author, ttl_ms, settings }: SessionInfo| {
        let end = if settings.delete_keys { "delete" } else { "release" }.to_owned();
        vec![id, settings.name, settings.host.unwrap_or_default(), time(ttl_ms), time(Some(settings.lock_delay_ms)), end, author]
    };
    table(&["ID", "NAME", "HOST", "TTL", "LOCK DELAY", "AT END", "AUTHOR"], sessions.iter().cloned().map(row))
}

pub(crate) async fn run(client: &ApiClient, subcommand: &SessionSubcommand, printer: &Printer) -> Result<(), CliError> {
    let send = |method, path: String| client.write_once::<SessionInfo>(ApiRequest::new(method, path));
    match subcommand.clone() {
        SessionSubcommand::List => printer.data(&fetch_all::<SessionList>(client, PATH).await?, |list| session_table(&list.sessions)),
        SessionSubcommand::Show { id } => {
            printer.data(&client.get(&format!("{PATH}/{id}")).await?, |one| session_table(std::slice::from_ref(one)))
        }
        SessionSubcommand::Create { name, ttl, host, lock_delay, delete_keys } => {
            let path = ttl.map_or_else(|| PATH.to_owned(), |ttl| format!("{PATH}?ttl={}", duration_parameter(ttl)));
            let lock_delay_ms = lock_delay.unwrap_or_default().as_millis().try_into().unwrap_or(u64::MAX);
            let body = SessionBody { name, host, lock_delay_ms, delete_keys };
            let created: SessionInfo = client.write_once(ApiRequest::new(Method::POST, path).json(&body)).await?;
            printer.data(&created, |created| format!("{}\n", created.id))
        }
        SessionSubcommand::Renew { id } => {
            printer.result(&send(Method::POST, format!("{PATH}/{id}/renew")).await?, |_| format!("renewed {id}\n"))
        }
        SessionSubcommand::Delete { id } => {
            printer.result(&send(Method::DELETE, format!("{PATH}/{id}")).await?, |_| format!("ended {id}\n"))
        }
    }
}
