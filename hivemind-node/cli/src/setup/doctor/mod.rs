//! `hivemind doctor`: checks whether this host can run its node.

mod certificate;
mod daemon;
mod data_folder;
mod network;
mod new_host;

use std::borrow::Cow;
use std::path::Path;

use hivemind_api::model::Status;
use hivemind_core::printable::Printable;
use hivemind_core::role::{Check, CheckStatus};
use hivemind_daemon::settings_file::{DEFAULT_CONFIG, EffectiveSettings, NodeSettings};
use hivemind_daemon::unused_host_files;
use hivemind_runtime::enroll::has_certificate;
use serde::Serialize;

use crate::connection::client::ApiClient;
use crate::connection::server_address::ServerArgs;
use crate::error::CliError;
use crate::terminal::printer::Printer;

/// A check, its result, and what to do about it.
#[derive(Clone, Debug, Serialize)]
struct CheckResult {
    /// What is checked. For a role, its name.
    check: Cow<'static, str>,
    status: CheckStatus,
    message: String,
}

impl CheckResult {
    fn new(check: impl Into<Cow<'static, str>>, status: CheckStatus, message: String) -> Self {
        CheckResult {
            check: check.into(),
            status,
            message,
        }
    }
}

fn ok(check: &'static str, message: impl Into<String>) -> CheckResult {
    CheckResult::new(check, CheckStatus::Ok, message.into())
}

fn warn(check: &'static str, message: impl Into<String>) -> CheckResult {
    CheckResult::new(check, CheckStatus::Warn, message.into())
}

fn fail(check: &'static str, message: impl Into<String>) -> CheckResult {
    CheckResult::new(check, CheckStatus::Fail, message.into())
}

/// The output of `hivemind doctor`.
#[derive(Serialize)]
struct DoctorReport {
    /// Whether no check failed.
    healthy: bool,
    checks: Vec<CheckResult>,
}

/// Runs all checks. Writes only a temporary file, to measure the disk. Contacts only this host's
/// daemon, its resolver and the seeds.
pub(crate) async fn doctor(server: &ServerArgs, printer: &Printer) -> Result<(), CliError> {
    if server.endpoint.is_some() {
        let message = "`hivemind doctor` checks the machine on which it runs; run it there, without --endpoint";
        return Err(CliError::Usage(message.to_owned()));
    }
    if server.uses_lite() {
        printer.note("this checks whether a daemon can run here, whose ports your hivemind-lite may use. For lite, run `hivemind problems`");
    }
    let progress = printer.progress("checking this host".to_owned());
    let checks = run_checks(server).await;
    drop(progress);
    let report = DoctorReport {
        healthy: checks
            .iter()
            .all(|result| result.status != CheckStatus::Fail),
        checks,
    };
    printer.data(&report, |report| {
        report.checks.iter().map(format_result).collect()
    })?;
    if report.healthy {
        Ok(())
    } else {
        Err(CliError::AlreadyReported)
    }
}

async fn run_checks(server: &ServerArgs) -> Vec<CheckResult> {
    let settings = match NodeSettings::load(&server.config) {
        Ok(settings) => settings,
        Err(error) if error.is_missing() && server.config == Path::new(DEFAULT_CONFIG) => {
            return new_host::check();
        }
        Err(error) => return vec![fail("settings", error.to_string())],
    };
    let mut checks = vec![ok(
        "settings",
        format!(
            "{} is valid, node {}",
            server.config.display(),
            settings.name
        ),
    )];
    let status = ApiClient::for_socket(&settings.http.socket)
        .get::<Status>("/api/v1/status")
        .await
        .ok();
    let token_file = EffectiveSettings::load(&server.config).map(|loaded| loaded.token_file);
    let unused_token = token_file
        .ok()
        .filter(|file| file.exists() && status.is_none() && !has_certificate(&settings.data_dir));
    if let Some(file) = &unused_token {
        let advice = "if the daemon runs, its log says what it waits for";
        checks.push(fail(
            "join",
            format!(
                "the daemon has not joined with the token in {} yet; {advice}",
                file.display()
            ),
        ));
    }
    checks.extend(data_folder::check(&settings).unwrap_or_else(|why| vec![fail("data", why)]));
    // A daemon that waits with its token lacks an identity, and a seed has its port without a status.
    // Advice about these would create a second cluster, or stop the seed.
    let mut identity = None;
    if unused_token.is_some() {
        checks.retain(|result| result.check != "identity");
    } else {
        identity = certificate::check(&settings, &mut checks);
        checks.extend(network::check_ports(&settings, status.as_ref()));
    }
    checks.extend(network::check_addresses(&settings));
    checks.extend(network::check_mtu(&settings).await);
    checks.extend(check_roles(&settings, status.as_ref()));
    if let Some(advice) = unused_host_files(&server.config, &settings).await {
        checks.push(warn("host", advice));
    }
    checks.extend(daemon::check(&settings, status.as_ref()).await);
    match &status {
        None => {
            if let Some(identity) = &identity {
                checks.extend(network::check_other_instance(&settings, identity).await);
            }
            checks.extend(network::check_seeds(&settings, identity.as_ref()).await);
        }
        // The daemon connects to the seeds itself, but a name that does not resolve can keep it
        // from joining, now or later.
        Some(_) => checks.extend(network::check_seeds(&settings, None).await),
    }
    checks
}

/// Has each role of the settings check whether it can work. `daemon` is the daemon's status, if it
/// is running.
fn check_roles(settings: &NodeSettings, daemon: Option<&Status>) -> Vec<CheckResult> {
    let mut checks = Vec::new();
    for mut role in settings.create_roles() {
        let name = role.spec().name.to_string();
        let is_running =
            daemon.is_some_and(|status| status.roles.iter().any(|running| running.name == name));
        let results = role
            .take_apply()
            .map(|apply| apply.check(is_running))
            .unwrap_or_default();
        for Check { status, message } in results {
            checks.push(CheckResult::new(name.clone(), status, message));
        }
    }
    checks
}

fn format_result(result: &CheckResult) -> String {
    let status = match result.status {
        CheckStatus::Ok => "ok",
        CheckStatus::Warn => "warn",
        CheckStatus::Fail => "FAIL",
    };
    format!(
        "{status:<5} {:<13} {}\n",
        result.check,
        Printable(result.message.replace('\n', " "))
    )
}
