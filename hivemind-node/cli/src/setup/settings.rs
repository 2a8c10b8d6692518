//! `hivemind config` and `hivemind reload`: the settings of the daemon.

use hivemind_api::model::{DaemonSetting, DaemonSettings, Reloaded, SettingChange};
use hivemind_api::text_table::table;
use hivemind_core::printable::Printable;
use hivemind_daemon::settings_file::EffectiveSettings;

use crate::connection::client::ApiClient;
use crate::connection::server_address::ServerArgs;
use crate::error::CliError;
use crate::terminal::printer::Printer;

const PATH: &str = "/api/v1/host/settings";

/// Asks the daemon, because it may have other environment variables than the CLI. Without a
/// daemon, reads the files.
pub(crate) async fn show(
    server: &ServerArgs,
    only: Option<&str>,
    printer: &Printer,
) -> Result<(), CliError> {
    let own = EffectiveSettings::load(&server.config);
    if !server.is_remote()
        && let Ok(own) = &own
    {
        for warning in own.warnings() {
            printer.note(&warning);
        }
    }
    let is_remote = server.is_remote() || own.as_ref().is_err_and(|error| error.is_missing());
    let mut all: DaemonSettings = match own {
        _ if is_remote => ApiClient::new(server, printer)?.get(PATH).await?,
        Err(error) => return Err(CliError::Usage(error.to_string())),
        Ok(own) => ApiClient::for_socket(&own.settings.http.socket)
            .get(PATH)
            .await
            .unwrap_or_else(|_| {
                printer.note("the daemon does not answer, so this is from the files, and from the environment of this command");
                if let Some(missing) = &own.missing {
                    printer.note(&missing.to_string());
                }
                DaemonSettings {
                    settings: own.values,
                }
            }),
    };
    if let Some(only) = only {
        all.settings.retain(|found| {
            found.setting == only || found.setting.starts_with(&format!("{only}."))
        });
        if all.settings.is_empty() {
            return Err(CliError::Refused(format!(
                "`{only}` is not a setting of this host; `hivemind config` lists all"
            )));
        }
    }
    let row = |found: &DaemonSetting| {
        [&found.setting, &found.value, &found.origin]
            .map(|cell| Printable(cell).to_string())
            .to_vec()
    };
    printer.data(&all, |all| {
        table(
            &["SETTING", "VALUE", "ORIGIN"],
            all.settings.iter().map(row),
        )
    })
}

pub(crate) async fn reload(
    client: &ApiClient,
    is_dry_run: bool,
    printer: &Printer,
) -> Result<(), CliError> {
    let path = format!(
        "{PATH}/reload{}",
        if is_dry_run { "?dry_run=true" } else { "" }
    );
    let reloaded: Reloaded = client.post(&path, &serde_json::json!({})).await?;
    let row = |change: &SettingChange| {
        let value = |value: &Option<String>| value.clone().unwrap_or_else(|| "-".to_owned());
        let applied = if is_dry_run { "at a reload" } else { "now" };
        let applied = if change.needs_restart {
            "after a restart"
        } else {
            applied
        };
        vec![
            change.setting.clone(),
            value(&change.old),
            value(&change.new),
            applied.to_owned(),
        ]
    };
    printer.result(&reloaded, |reloaded| match reloaded.changes.is_empty() {
        true => "no setting has changed\n".to_owned(),
        false => table(
            &["SETTING", "OLD", "NEW", "IN USE"],
            reloaded.changes.iter().map(row),
        ),
    })?;
    if reloaded.changes.iter().any(|change| change.needs_restart) {
        printer.note(
            "to use all of them, restart the daemon, for example with `systemctl restart hivemind`",
        );
    }
    Ok(())
}
