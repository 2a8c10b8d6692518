//! `hivemind grants`: the setting that switches the grants of the cluster off.

use hivemind_api::model::{GrantsSetting, SwitchedGrants};

use super::client::ApiClient;
use super::credentials::note_unconfirmed;
use super::error::CliError;
use super::printer::Printer;

pub(super) async fn show(client: &ApiClient, printer: &Printer) -> Result<(), CliError> {
    let setting: GrantsSetting = client.get("/api/v1/grants").await?;
    printer.data(&setting, |setting| format!("{}\n", describe(setting.enabled)))
}

pub(super) async fn switch(client: &ApiClient, enabled: bool, printer: &Printer) -> Result<(), CliError> {
    let result: SwitchedGrants = client.post("/api/v1/grants", &GrantsSetting { enabled }).await?;
    printer.result(&result, |result| format!("{}\n", describe(result.enabled)))?;
    note_unconfirmed(&result.unconfirmed, printer);
    Ok(())
}

/// The setting and its meaning, for people.
pub(super) fn describe(enabled: bool) -> &'static str {
    if enabled {
        "grants are on: hosts and credentials may do with records only what their grants allow"
    } else {
        "grants are off: every host and every credential may read, change and delete all records"
    }
}
