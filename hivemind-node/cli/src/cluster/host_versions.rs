//! The column with the versions in the tables of members.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::timeout;

use crate::connection::client::ApiClient;
use crate::connection::pagination::fetch_described;
use crate::error::CliError;
use crate::terminal::printer::Printer;

/// The versions need a quorum, and operators need the members most when there is none.
const TIMEOUT: Duration = Duration::from_secs(2);

/// The version of each host that has reported one.
#[derive(Default)]
pub(super) struct HostVersions(BTreeMap<String, String>);

impl HostVersions {
    /// Fetches the versions if the output is a table. A failure is only a note.
    pub(super) async fn fetch(client: &ApiClient, printer: &Printer) -> Self {
        if printer.json {
            return Self::default();
        }
        let reason = match timeout(TIMEOUT, fetch_described(client)).await {
            Ok(Ok(all)) => {
                return Self(
                    all.hosts
                        .into_iter()
                        .filter_map(|host| Some((host.name, host.version?)))
                        .collect(),
                );
            }
            // The refusal advises to add the grant. One column is not a reason to show all commands
            // to a client.
            Ok(Err(CliError::Denied(_))) => "they need the grant `read global/runs`".to_owned(),
            Ok(Err(CliError::Refused(reason))) => reason,
            Ok(Err(_)) | Err(_) => "the voters have not answered in time".to_owned(),
        };
        printer.note(&format!("the versions are unknown: {reason}"));
        Self::default()
    }

    /// The text for the table.
    pub(super) fn of(&self, host: &str) -> String {
        self.0
            .get(host)
            .map_or("unknown", String::as_str)
            .to_owned()
    }
}
