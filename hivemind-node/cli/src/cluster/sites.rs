//! `hivemind site`: how long ships may be away.

use std::time::Duration;

use clap::Subcommand;
use hivemind_api::model::{ChangedTimeAway, TimeAway, TimeAwayList};
use hivemind_api::text_table::table;
use hivemind_core::duration_text::{self, whole_seconds};
use hivemind_core::wire::site::SiteName;

use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::terminal::printer::Printer;

const PATH: &str = "/api/v1/sites/away";

#[derive(Clone, Debug, Subcommand)]
pub(crate) enum SiteSubcommand {
    /// List the ships that may be offline, and for how long
    #[command(after_help = "Example:\n  hivemind site list")]
    List,
    /// Set how long a ship may be offline without raising an alert
    ///
    /// Within that time, the lost link and all that follows from it are only a notice. You can also
    /// set it while the ship is away.
    #[command(after_help = "Example:\n  hivemind site set aurora --away 30d")]
    Set {
        /// The name of the ship
        site: SiteName,
        /// The allowed time for each absence; 0s removes it
        #[arg(long, value_name = "TIME", value_parser = duration_text::parse)]
        away: Duration,
    },
}

pub(crate) async fn run(
    client: &ApiClient,
    subcommand: &SiteSubcommand,
    printer: &Printer,
) -> Result<(), CliError> {
    match subcommand {
        SiteSubcommand::List => {
            let list: TimeAwayList = client.get(PATH).await?;
            printer.data(&list, |list| {
                table(
                    &["SITE", "AWAY"],
                    list.away_s
                        .iter()
                        .map(|(site, time)| vec![site.clone(), text_of(*time)]),
                )
            })
        }
        SiteSubcommand::Set { site, away } => {
            let seconds = whole_seconds(*away);
            let result: ChangedTimeAway = client
                .post(
                    PATH,
                    &TimeAway {
                        site: site.to_string(),
                        away_s: seconds,
                    },
                )
                .await?;
            if result.hosts == 0 && seconds > 0 {
                printer.note(&format!(
                    "no host is in the site {site} yet; `hivemind members` shows the names of the sites"
                ));
            }
            let change = if result.changed {
                "changed"
            } else {
                "unchanged"
            };
            let time = if seconds == 0 {
                "has no time away".to_owned()
            } else {
                format!("may be away for {}", text_of(seconds))
            };
            printer.result(&result, |_| format!("{change} site {site}: it {time}\n"))
        }
    }
}

fn text_of(seconds: u64) -> String {
    duration_text::format(Duration::from_secs(seconds))
}
