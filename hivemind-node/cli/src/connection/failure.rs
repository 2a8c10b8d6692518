//! Turns the failure of a request into a message and an exit status.

use hivemind_api::model::ApiErrorBody;
use hivemind_client::internal::{
    AttemptError as _, ExchangeError, SendError, ServerAddress, Verdict,
};
use hivemind_core::printable::Printable;

use super::server_address::explain;
use crate::error::CliError;

/// The error of a request to this node. `changed_path` is the path of the request, or `None` if it
/// only reads.
pub(super) fn describe(
    error: SendError,
    node: &ServerAddress,
    has_credential: bool,
    changed_path: Option<&str>,
) -> CliError {
    let verdict = error.verdict();
    let reason = match error {
        SendError::Problem(problem) => {
            // Any member may have written a part of the text.
            let detail = Printable(&problem.detail).to_string();
            return ApiErrorBody { detail, ..*problem }.into();
        }
        SendError::Exchange(ExchangeError::Invalid(error)) => {
            return CliError::Usage(error.to_string());
        }
        SendError::Exchange(ExchangeError::Connect(error)) => {
            return CliError::NoAnswer(explain(node, &error, has_credential));
        }
        SendError::Exchange(error) => error.to_string(),
        SendError::Unreadable { status, reason } if status.is_success() => {
            format!("invalid response: {reason}")
        }
        SendError::Foreign(status) | SendError::Unreadable { status, .. } => {
            format!("not a response of a hivemind node: status {status}")
        }
    };
    match changed_path.map(check_command) {
        Some(command) if verdict == Verdict::Unknown => CliError::ResultUnknown(format!(
            "{node}: {reason}; the change may have been made: check with `{command}` before you retry"
        )),
        _ => CliError::NoAnswer(format!("{node}: {reason}")),
    }
}

/// The command that shows whether a POST request to this path took effect.
fn check_command(path: &str) -> &'static str {
    if path.starts_with("/app") {
        return "hivemind app list";
    }
    if path.starts_with("/srv") {
        return "hivemind srv list";
    }
    if path.starts_with("/api/v1/host/queue") || path.starts_with("/api/v1/host/set-aside") {
        return "hivemind queue show";
    }
    if path.starts_with("/api/v1/host/settings") {
        return "hivemind problems";
    }
    let resource = path
        .strip_prefix("/api/v1/")
        .and_then(|rest| rest.split('/').next());
    match resource.unwrap_or_default() {
        "tokens" => "hivemind token list",
        "credentials" => "hivemind credential list",
        "sites" => "hivemind site list",
        "timing" => "hivemind timing",
        "grants" => "hivemind grants show",
        "host" => "hivemind services",
        "voters" | "leader" => "hivemind voters list",
        "features" => "hivemind features list",
        "ca" => "hivemind ca show",
        "kv" => "hivemind kv list",
        "purge" => "hivemind kv history KEY",
        "date" => "hivemind problems",
        "losses" => "hivemind region salvage REGION",
        "streams" => "hivemind stream list",
        "runs" => "hivemind runs",
        "regions" => "hivemind region list",
        _ => "hivemind members",
    }
}
