//! `hivemind session`: leases that hold several keys.

use std::time::Duration;

use clap::Subcommand;
use hivemind_api::model::{SessionBody, SessionInfo, SessionList};
use hivemind_api::text_table::table;
use hivemind_client::SessionId;
use hivemind_client::internal::routes;
use hivemind_core::duration_text::{format as format_duration, parse as parse_duration};

use crate::connection::client::ApiClient;
use crate::connection::pagination::fetch_all;
use crate::error::CliError;
use crate::terminal::printer::Printer;

#[derive(Clone, Debug, Subcommand)]
pub(crate) enum SessionSubcommand {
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
        /// Human-readable description
        name: String,
        /// Expire the session if it is not renewed within this time
        #[arg(long, value_name = "TIME", value_parser = parse_duration)]
        ttl: Option<Duration>,
        /// End it when this host fails or leaves
        #[arg(long, value_name = "NAME")]
        host: Option<String>,
        /// Lock delay: after the session ends, its keys cannot be acquired for this time. At most
        /// 60s
        #[arg(long, value_name = "TIME", value_parser = parse_duration)]
        lock_delay: Option<Duration>,
        /// Delete its keys at its end, instead of releasing them
        #[arg(long)]
        delete_keys: bool,
    },
    /// Renew a session's TTL. Exit status 1 if it has ended
    #[command(after_help = "Example:\n  hivemind session renew SESSION")]
    Renew {
        /// Id of the session
        id: SessionId,
    },
    /// End a session, and release its keys
    #[command(after_help = "Example:\n  hivemind session delete SESSION")]
    Delete {
        /// Id of the session
        id: SessionId,
    },
}

fn session_table(sessions: &[SessionInfo]) -> String {
    let time = |ms: Option<u64>| {
        ms.filter(|ms| *ms > 0)
            .map(|ms| format_duration(Duration::from_millis(ms)))
            .unwrap_or_default()
    };
    let row = |SessionInfo {
                   id,
                   author,
                   ttl_ms,
                   settings,
               }: SessionInfo| {
        let end = if settings.delete_keys {
            "delete"
        } else {
            "release"
        }
        .to_owned();
        vec![
            id,
            settings.name,
            settings.host.unwrap_or_default(),
            time(ttl_ms),
            time(Some(settings.lock_delay_ms)),
            end,
            author,
        ]
    };
    table(
        &[
            "ID",
            "NAME",
            "HOST",
            "TTL",
            "LOCK DELAY",
            "AT END",
            "AUTHOR",
        ],
        sessions.iter().cloned().map(row),
    )
}

pub(crate) async fn run(
    client: &ApiClient,
    subcommand: &SessionSubcommand,
    printer: &Printer,
) -> Result<(), CliError> {
    let send = |request| client.write_once::<SessionInfo>(request);
    match subcommand.clone() {
        SessionSubcommand::List => printer.data(
            &fetch_all::<SessionList>(client, &routes::sessions()).await?,
            |list| session_table(&list.sessions),
        ),
        SessionSubcommand::Show { id } => printer
            .data(&client.get(&routes::session(id)).await?, |one| {
                session_table(std::slice::from_ref(one))
            }),
        SessionSubcommand::Create {
            name,
            ttl,
            host,
            lock_delay,
            delete_keys,
        } => {
            let lock_delay_ms = lock_delay
                .unwrap_or_default()
                .as_millis()
                .try_into()
                .unwrap_or(u64::MAX);
            let body = SessionBody {
                name,
                host,
                lock_delay_ms,
                delete_keys,
            };
            let created = send(routes::sessions().with_ttl(ttl).post().json(&body)).await?;
            printer.data(&created, |created| format!("{}\n", created.id))
        }
        SessionSubcommand::Renew { id } => printer
            .result(&send(routes::renew_session(id).post()).await?, |_| {
                format!("renewed {id}\n")
            }),
        SessionSubcommand::Delete { id } => printer
            .result(&send(routes::session(id).delete()).await?, |_| {
                format!("ended {id}\n")
            }),
    }
}
