//! Errors of a subcommand, and their exit statuses.

use std::fmt::Display;

use hivemind_api::model::{ApiErrorBody, ApiErrorKind};
use hivemind_api::{ALLOW_PARTIAL, PARTIAL_RESULT};
use hivemind_client::ClientError;
use hivemind_client::internal::{AttemptError, Verdict};
use hivemind_core::printable::Printable;
use hivemind_daemon::settings_file::SettingsFileError;
use hivemind_daemon::{DaemonError, ExitStatus};
use hivemind_runtime::enroll::EnrollError;

/// Why a subcommand failed. The messages say what to do next.
#[derive(Debug)]
pub(crate) enum CliError {
    /// The request was refused, and nothing was changed.
    Refused(String),
    /// Like [`Refused`](Self::Refused), if the node does not accept this client. That says nothing
    /// about what the cluster has or supports.
    Denied(String),
    /// Like [`Refused`](Self::Refused), if the output has explained it already.
    AlreadyReported,
    /// The arguments or settings are invalid.
    Usage(String),
    /// No node responded or could read the records, and nothing was changed.
    NoAnswer(String),
    /// The response was lost. The change may have been made.
    ResultUnknown(String),
    /// The command of `hivemind lock` failed with this exit status, or a signal has ended the CLI.
    Command { status: u8 },
    /// The daemon, which ran in the foreground, failed.
    Daemon { status: ExitStatus, message: String },
}

impl CliError {
    /// [`Refused`](Self::Refused) with the text of another error.
    pub(crate) fn refused(error: impl Display) -> Self {
        CliError::Refused(error.to_string())
    }

    fn of_verdict(verdict: Verdict, message: String) -> Self {
        match verdict {
            Verdict::Unknown => CliError::ResultUnknown(message),
            Verdict::Unavailable => CliError::NoAnswer(message),
            Verdict::Refused | Verdict::ConditionFailed => CliError::Refused(message),
        }
    }

    /// The error of a command that has `done` a part of its work. Its status must not say that
    /// nothing was changed.
    pub(crate) fn after(self, done: &str) -> Self {
        CliError::ResultUnknown(format!(
            "{}; {done}",
            self.message()
                .unwrap_or_default()
                .trim_end_matches("; nothing was changed")
        ))
    }

    pub(crate) fn exit_status(&self) -> u8 {
        match self {
            CliError::Refused(_) | CliError::Denied(_) | CliError::AlreadyReported => 1,
            CliError::Usage(_) => 2,
            CliError::NoAnswer(_) => 3,
            CliError::ResultUnknown(_) => 4,
            CliError::Command { status } => *status,
            CliError::Daemon { status, .. } => *status as u8,
        }
    }

    pub(crate) fn message(&self) -> Option<&str> {
        match self {
            CliError::AlreadyReported | CliError::Command { .. } => None,
            CliError::Refused(message)
            | CliError::Denied(message)
            | CliError::Usage(message)
            | CliError::NoAnswer(message)
            | CliError::ResultUnknown(message)
            | CliError::Daemon { message, .. } => Some(message),
        }
    }
}

/// Names the flag in place of the parameter, if a message refuses a partial result.
pub(crate) fn with_partial_flag(message: &str) -> String {
    let for_cli = PARTIAL_RESULT.replace(&format!("`{ALLOW_PARTIAL}`"), "--allow-partial");
    message.replacen(PARTIAL_RESULT, &for_cli, 1)
}

impl AttemptError for CliError {
    fn verdict(&self) -> Verdict {
        match self {
            CliError::ResultUnknown(_) => Verdict::Unknown,
            CliError::NoAnswer(_) => Verdict::Unavailable,
            _ => Verdict::Refused,
        }
    }
}

impl From<ApiErrorBody> for CliError {
    fn from(problem: ApiErrorBody) -> Self {
        let message = problem.detail.clone();
        match problem.error_kind() {
            Some(ApiErrorKind::Unauthorized) => CliError::Denied(format!(
                "{message}; pass one with --credential-file or HIVEMIND_CREDENTIAL_FILE, or connect to the node's Unix socket"
            )),
            Some(
                ApiErrorKind::Forbidden | ApiErrorKind::ForeignOrigin | ApiErrorKind::Misdirected,
            ) => CliError::Denied(with_partial_flag(&message)),
            // The user has typed no path, so the words of the node are not enough.
            Some(ApiErrorKind::NoRoute) => CliError::Refused(format!(
                "the node does not know this request. If it is older than the CLI, upgrade it, \
                 or ask another node. It says: {message}"
            )),
            _ => CliError::of_verdict(problem.verdict(), message),
        }
    }
}

impl From<ClientError> for CliError {
    fn from(error: ClientError) -> Self {
        // The message may contain text from another node.
        let message = Printable(&error).to_string();
        match error {
            ClientError::Rejected(problem) => ApiErrorBody {
                detail: message,
                ..*problem
            }
            .into(),
            _ => CliError::of_verdict(error.verdict(), message),
        }
    }
}

impl From<EnrollError> for CliError {
    fn from(error: EnrollError) -> Self {
        // The message may contain text from another node.
        let message = Printable(&error).to_string();
        match error {
            EnrollError::NoDecision(_) | EnrollError::Socket(_) => CliError::NoAnswer(message),
            _ => CliError::Refused(message),
        }
    }
}

impl From<SettingsFileError> for CliError {
    fn from(error: SettingsFileError) -> Self {
        CliError::Usage(error.to_string())
    }
}

impl From<DaemonError> for CliError {
    fn from(error: DaemonError) -> Self {
        CliError::Daemon {
            status: error.exit_status(),
            message: error.to_string(),
        }
    }
}
