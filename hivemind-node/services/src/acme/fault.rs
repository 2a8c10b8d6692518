//! Why an attempt has failed, in words for an operator.

use std::time::Duration;

use hivemind_client::ClientError;
use instant_acme::Problem;
use thiserror::Error;
use tokio::time::Instant;

use crate::acme::records::Reach;

/// The number of characters that a message quotes of the CA's text. The longest texts of Let's
/// Encrypt, with a date and a link, have about half as many.
const MAX_DETAIL: usize = 1000;

/// A failure of a request to the CA.
#[derive(Clone, Debug, Error)]
#[error("{reason}")]
pub(crate) struct Fault {
    pub(crate) kind: FaultKind,
    pub(crate) reason: String,
    /// How long the CA wants no further attempt.
    pub(crate) retry_after: Option<Duration>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FaultKind {
    /// The CA has decided. The next attempt needs a new order, and may count for a rate limit.
    Refused,
    /// The CA has refused, because it did not get the response to its challenge. The probe
    /// reached this much at that time.
    NotValidated(Reach),
    /// The CA refuses the account. It may have deactivated that.
    Unauthorized,
    /// The CA gave no usable response. The same order may succeed later.
    Unavailable,
    /// The CA has lost the account, or a proxy has replaced it.
    UnknownAccount,
}

/// Why an attempt has ended early.
#[derive(Debug, Error)]
pub(crate) enum AttemptError {
    #[error(transparent)]
    Ca(#[from] Fault),
    /// The table cannot be written, or another node has changed the key.
    #[error(transparent)]
    Store(#[from] ClientError),
}

impl From<instant_acme::Error> for AttemptError {
    fn from(error: instant_acme::Error) -> Self {
        AttemptError::Ca(error.into())
    }
}

impl Fault {
    pub(crate) fn refused(reason: impl Into<String>) -> Self {
        Fault {
            kind: FaultKind::Refused,
            reason: reason.into(),
            retry_after: None,
        }
    }

    pub(crate) fn unavailable(reason: impl Into<String>) -> Self {
        Fault {
            kind: FaultKind::Unavailable,
            ..Fault::refused(reason)
        }
    }

    pub(crate) fn garbage(cause: impl std::fmt::Display) -> Self {
        let cause = quoted(&cause.to_string());
        Fault::unavailable(format!("the CA's response is not valid ACME ({cause})"))
    }

    /// Turns a refusal into an outage, so that the next attempt continues the same order.
    pub(crate) fn keeping_the_order(mut self) -> Self {
        if self.kind == FaultKind::Refused {
            self.kind = FaultKind::Unavailable;
        }
        self
    }

    /// The fault of a request. The types are those of RFC 8555, section 6.7.
    pub(crate) fn of_problem(problem: &Problem) -> Self {
        use FaultKind::{Refused, Unauthorized, Unavailable, UnknownAccount};
        let (kind, words) = match problem_type(problem) {
            "unauthorized" => (Unauthorized, "the CA does not authorize the account"),
            "caa" => (Refused, "a CAA record in DNS excludes this CA"),
            "rejectedIdentifier" => (Refused, "the CA issues no certificate for this name"),
            "invalidContact" | "unsupportedContact" => (
                Refused,
                "the CA needs a valid address; repeat `hivemind acme enable` with another `--email`",
            ),
            "externalAccountRequired" => (
                Refused,
                "the CA needs an external account binding, which hivemind lacks; use another CA",
            ),
            "accountDoesNotExist" => (UnknownAccount, "the CA has lost the account"),
            "rateLimited" => (Unavailable, "a rate limit of the CA is reached"),
            "badNonce" | "orderNotReady" | "serverInternal" => (Unavailable, "the CA has a fault"),
            _ => (Refused, "the CA refuses the request"),
        };
        Fault {
            kind,
            ..Fault::refused(with_detail(words, problem))
        }
    }
}

/// The type of a problem, without its namespace.
pub(crate) fn problem_type(problem: &Problem) -> &str {
    let name = problem.r#type.as_deref().unwrap_or_default();
    name.trim_start_matches("urn:ietf:params:acme:error:")
}

/// Appends the CA's own text. It comes last, because `hivemind problems` shortens a long message.
pub(crate) fn with_detail(words: &str, problem: &Problem) -> String {
    match &problem.detail {
        Some(detail) => format!("{words} (the CA says: {})", quoted(detail)),
        None => words.to_owned(),
    }
}

impl From<instant_acme::Error> for Fault {
    fn from(error: instant_acme::Error) -> Self {
        match error {
            instant_acme::Error::Api(problem) => Fault::of_problem(&problem),
            instant_acme::Error::Timeout(next) => Fault {
                retry_after: next.map(|next| Instant::from_std(next) - Instant::now()),
                ..Fault::unavailable("the CA has not finished the order yet")
            },
            instant_acme::Error::Other(other) => match other.downcast::<Fault>() {
                Ok(fault) => *fault,
                Err(other) => Fault::garbage(other),
            },
            other => Fault::garbage(other),
        }
    }
}

/// A foreign text, on one line. An overlong one loses its middle, because the cause is often last.
pub(crate) fn quoted(text: &str) -> String {
    let printable = |c: char| if c.is_control() { ' ' } else { c };
    let mut characters: Vec<char> = text.trim().chars().map(printable).collect();
    if characters.len() > MAX_DETAIL {
        characters.splice(MAX_DETAIL / 2..characters.len() - MAX_DETAIL / 2, ['…']);
    }
    characters.into_iter().collect()
}
