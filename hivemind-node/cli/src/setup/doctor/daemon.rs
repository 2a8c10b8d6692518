//! Checks the daemon: its Unix socket, its status, the members that it reaches, and its systemd
//! unit.

use std::os::unix::fs::{FileTypeExt as _, MetadataExt as _};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use hivemind_api::model::{GrantsSetting, MemberState, Members, Phase, Status};
use hivemind_daemon::settings_file::NodeSettings;
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use super::{CheckResult, fail, ok, warn};
use crate::client_path::{self, Resolver, Servers};
use crate::cluster::access::grants;
use crate::cluster::monitoring::problems;
use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::setup::installed_service::UNIT;
use crate::setup::site_check::check_site;

const SYSTEMCTL_TIMEOUT: Duration = Duration::from_secs(5);

/// Runs the checks. `status` is the daemon's status, if it is running.
pub(super) async fn check(settings: &NodeSettings, status: Option<&Status>) -> Vec<CheckResult> {
    let mut checks = vec![check_socket(&settings.http.socket, status.is_some())];
    if let Some(status) = status {
        let client = ApiClient::for_socket(&settings.http.socket);
        checks.push(check_status(settings, status));
        checks.extend(
            status
                .problems
                .iter()
                .map(|problem| warn("problem", problem.message.clone())),
        );
        match problems::reported_by_others(&client, status).await {
            Ok(others) => checks.extend(others.into_iter().map(|message| warn("problem", message))),
            Err(error) => checks.push(unchecked("problem", &error)),
        }
        checks.push(check_members(&client).await);
        if let Some(site) = check_site(settings).await {
            checks.push(CheckResult::new("site", site.status, site.message));
        }
        checks.extend(check_grants(&client).await);
        checks.extend(
            check_resolver(&client)
                .await
                .unwrap_or_else(|error| Some(unchecked("resolver", &error))),
        );
    }
    checks.extend(check_unit(status.is_some()).await);
    checks
}

fn check_socket(path: &Path, answers: bool) -> CheckResult {
    let shown = path.display();
    match std::fs::metadata(path) {
        Ok(found) if !found.file_type().is_socket() => fail(
            "socket",
            format!("{shown} is not a socket; delete it, or change http.socket"),
        ),
        Ok(found) if found.mode() & 0o007 != 0 => fail(
            "socket",
            format!(
                "{shown} has the mode {:03o}, which gives all users full access; restart the daemon",
                found.mode() & 0o777
            ),
        ),
        Ok(_) if answers => ok("socket", format!("{shown} answers")),
        Ok(_) => warn(
            "socket",
            format!(
                "{shown} does not answer: the daemon is not running, or you are not in its group"
            ),
        ),
        Err(error) => warn(
            "socket",
            format!(
                "{shown}: {error}; the daemon is not running, or you cannot access the directory"
            ),
        ),
    }
}

fn check_status(settings: &NodeSettings, status: &Status) -> CheckResult {
    if status.name != settings.name.as_str() {
        let message = format!(
            "the daemon runs {0}, but the settings are for {1}, so it would not start again. Set \
             `name` to {0}. To rename the host, run `hivemind leave`, move the content of the \
             data directory aside, and join under the new name",
            status.name, settings.name
        );
        return fail("daemon", message);
    }
    let condition = status.condition;
    match status.phase {
        Phase::Member if condition.degraded => warn(
            "daemon",
            "member, but no majority of the voters answers; see the problem below",
        ),
        Phase::Member if condition.stale || condition.incomplete => warn(
            "daemon",
            "member, but it has not received all data yet; check again later",
        ),
        Phase::Member => match status.leader_last_contact_ms {
            Some(time) => ok(
                "daemon",
                format!("member, last contact with the leader {time} ms ago"),
            ),
            None => warn(
                "daemon",
                "member, but it has not heard of a leader since its start; check again later",
            ),
        },
        Phase::Starting | Phase::Joining | Phase::Resuming | Phase::Resyncing => warn(
            "daemon",
            "running, but not a member yet: it must reach a member; see its log",
        ),
        Phase::Stopped => fail(
            "daemon",
            "the node has stopped: see the log, and restart the daemon",
        ),
    }
}

/// Checks whether the daemon reaches all members.
async fn check_members(client: &ApiClient) -> CheckResult {
    let members: Members = match client.get("/api/v1/members").await {
        Ok(members) => members,
        Err(error) => return unchecked("members", &error),
    };
    let unreachable: Vec<&str> = members
        .members
        .iter()
        .filter(|member| member.state == MemberState::Unreachable)
        .map(|member| member.name.as_str())
        .collect();
    let known = members.members.len();
    match unreachable.first() {
        None if members
            .members
            .iter()
            .any(|member| member.state == MemberState::Unknown) =>
        {
            warn(
                "members",
                "the daemon does not know yet whether the members are reachable; check again later",
            )
        }
        None => ok(
            "members",
            format!("{known} members are known, and none of them is known to be unreachable"),
        ),
        Some(first) => {
            let names = unreachable[..unreachable.len().min(5)].join(", ");
            warn(
                "members",
                format!(
                    "{} of {known} members are unreachable: {names}; see `hivemind history {first}`",
                    unreachable.len()
                ),
            )
        }
    }
}

/// The result of a check whose request has failed.
fn unchecked(check: &'static str, error: &CliError) -> CheckResult {
    warn(
        check,
        format!("cannot check this: {}", error.message().unwrap_or_default()),
    )
}

/// Only warns, because the node works without it, and this machine may have no clients.
async fn check_resolver(client: &ApiClient) -> Result<Option<CheckResult>, CliError> {
    let resolver = Resolver::from_environment()?;
    if resolver == Resolver::Off {
        return Ok(None);
    }
    let servers = Servers::fetch(client, None).await?;
    let result = client_path::check_resolver(resolver, &servers).await;
    Ok(result.map(|(works, message)| {
        if works {
            ok("resolver", message)
        } else {
            warn("resolver", message)
        }
    }))
}

/// Warns if the grants of the cluster are off.
async fn check_grants(client: &ApiClient) -> Option<CheckResult> {
    let GrantsSetting { enabled } = match client.get("/api/v1/grants").await {
        Ok(setting) => setting,
        Err(error) => return Some(unchecked("grants", &error)),
    };
    (!enabled).then(|| {
        warn(
            "grants",
            format!(
                "{}; to switch them on, run on a voter: hivemind grants on",
                grants::describe(enabled)
            ),
        )
    })
}

/// Checks the systemd unit, if systemd is running.
async fn check_unit(is_daemon_running: bool) -> Option<CheckResult> {
    if !Path::new("/run/systemd/system").exists() {
        return None;
    }
    let mut systemctl = Command::new("systemctl");
    systemctl
        .args(["show", "--property=LoadState,ActiveState", "--value", UNIT])
        .stdin(Stdio::null());
    let output = timeout(
        SYSTEMCTL_TIMEOUT,
        spawn_blocking(move || systemctl.output()),
    )
    .await
    .ok()?
    .ok()?
    .ok()?;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    let mut lines = text.lines();
    let load_state = lines.next()?;
    let active_state = lines.next()?;
    Some(match (load_state, active_state) {
        ("loaded", "active") => ok("systemd", format!("{UNIT} is active")),
        ("loaded", "failed") => fail(
            "systemd",
            format!("{UNIT} failed: see `journalctl -u {UNIT}`"),
        ),
        ("loaded", state) if is_daemon_running => warn(
            "systemd",
            format!("{UNIT} is {state}, but a daemon is running: it will not start after a reboot"),
        ),
        ("loaded", state) => warn(
            "systemd",
            format!("{UNIT} is {state}: start it with `systemctl enable --now {UNIT}`"),
        ),
        (state, _) => warn(
            "systemd",
            format!("{UNIT} is {state}: install it, so that the daemon starts after a reboot"),
        ),
    })
}
