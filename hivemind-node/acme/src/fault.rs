//! Why an attempt has failed, in words for an operator.

use std::time::Duration;

use hivemind_client::ClientError;
use instant_acme::Problem;
use thiserror::Error;
use tokio::time::Instant;

/// The number of characters that a message quotes of the CA's text.
const MAX_DETAIL: usize = 200;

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
    /// The CA gave no usable response. The same order may succeed later.
    Unavailable,
    /// The CA has lost the account.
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

    /// The types are those of RFC 8555, section 6.7.
    pub(crate) fn of_problem(problem: &Problem) -> Self {
        use FaultKind::{Refused, Unavailable, UnknownAccount};
        let name = problem.r#type.as_deref().unwrap_or_default();
        let (kind, words) = match name.trim_start_matches("urn:ietf:params:acme:error:") {
            "dns" => (
                Refused,
                "the CA cannot resolve the name; let it point to the proxies",
            ),
            "connection" => (
                Refused,
                "the CA cannot reach the name on port 80; check its addresses in DNS, and the firewall",
            ),
            "unauthorized" | "incorrectResponse" => (
                Refused,
                "the CA got a wrong response, probably from another web server; let all addresses of the name lead to the proxies",
            ),
            "caa" => (Refused, "a CAA record in DNS excludes this CA"),
            "rejectedIdentifier" => (Refused, "the CA issues no certificate for this name"),
            "invalidContact" | "unsupportedContact" => (
                Refused,
                "the CA refuses the address; repeat `hivemind acme enable` with another `--email`",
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
        let reason = match &problem.detail {
            Some(detail) => format!("{words} (it says: {})", quoted(detail)),
            None => words.to_owned(),
        };
        Fault {
            kind,
            ..Fault::refused(reason)
        }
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

/// A text of the CA, on one line. A long one loses its middle, because the cause is often last.
pub(crate) fn quoted(text: &str) -> String {
    let printable = |c: char| if c.is_control() { ' ' } else { c };
    let mut characters: Vec<char> = text.trim().chars().map(printable).collect();
    if characters.len() > MAX_DETAIL {
        characters.splice(MAX_DETAIL / 2..characters.len() - MAX_DETAIL / 2, ['…']);
    }
    characters.into_iter().collect()
}
