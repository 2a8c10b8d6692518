//! `hivemind grants`: the setting that switches the grants of the cluster off.

use clap::Subcommand;
use hivemind_api::model::{GrantsSetting, SwitchedGrants};

use super::credentials::note_unconfirmed;
use crate::cluster::fork_warning::warn_of_fork;
use crate::connection::client::ApiClient;
use crate::ensure::{EnsureArgs, Plan};
use crate::error::CliError;
use crate::terminal::input::confirm_effect;
use crate::terminal::printer::Printer;

const EFFECT_OF_OFF: &str = "this lets every host and credential read, change and delete all records, including protected ones";

#[derive(Clone, Copy, Debug, Subcommand)]
pub(crate) enum GrantsSubcommand {
    /// Show whether grants are enforced
    #[command(after_help = "Example:\n  hivemind grants show")]
    Show,
    /// Stop enforcing grants: every host and credential gets full access to records
    #[command(after_help = "Example:\n  hivemind grants off")]
    Off {
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
        #[command(flatten)]
        ensure: EnsureArgs,
    },
    /// Enforce the grants of hosts and credentials again. Takes effect immediately
    #[command(after_help = "Example:\n  hivemind grants on")]
    On(EnsureArgs),
}

pub(crate) async fn run(
    client: &ApiClient,
    subcommand: &GrantsSubcommand,
    printer: &Printer,
) -> Result<(), CliError> {
    match subcommand {
        GrantsSubcommand::Show => show(client, printer).await,
        GrantsSubcommand::Off { yes, ensure } => {
            switch(client, false, *yes, *ensure, printer).await
        }
        GrantsSubcommand::On(ensure) => switch(client, true, true, *ensure, printer).await,
    }
}

async fn show(client: &ApiClient, printer: &Printer) -> Result<(), CliError> {
    let setting: GrantsSetting = client.get("/api/v1/grants").await?;
    printer.data(&setting, |setting| {
        format!("{}\n", describe(setting.enabled))
    })
}

async fn plan(client: &ApiClient, enabled: bool, is_confirmed: bool) -> Result<Plan, CliError> {
    let mut plan = Plan::new("setting", "grants");
    let found: Option<GrantsSetting> = client.find_latest("/api/v1/grants").await?;
    if plan.compare(
        "enabled",
        found.map(|found| found.enabled),
        Some(enabled),
        ToString::to_string,
    ) {
        if !is_confirmed {
            plan.deletes(EFFECT_OF_OFF.to_owned());
        }
        plan.post("/api/v1/grants".to_owned(), &GrantsSetting { enabled });
    }
    Ok(plan)
}

async fn switch(
    client: &ApiClient,
    enabled: bool,
    is_confirmed: bool,
    ensure: EnsureArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    if ensure.is_on {
        return ensure
            .run(client, printer, async || {
                plan(client, enabled, is_confirmed).await
            })
            .await;
    }
    confirm_effect(is_confirmed, EFFECT_OF_OFF, printer)?;
    let result: SwitchedGrants = client
        .post("/api/v1/grants", &GrantsSetting { enabled })
        .await?;
    printer.result(&result, |result| format!("{}\n", describe(result.enabled)))?;
    note_unconfirmed(&result.unconfirmed, printer);
    warn_of_fork(client, printer).await;
    Ok(())
}

/// The setting and its meaning, for people.
pub(crate) fn describe(enabled: bool) -> &'static str {
    if enabled {
        "grants are on: hosts and credentials may do with records only what their grants allow"
    } else {
        "grants are off: every host and every credential may read, change and delete all records"
    }
}
