//! The error of the commands of `hivemind acme`.

use hivemind_client::ClientError;
use thiserror::Error;

/// Why a request of an operator has failed. Each text says what to do.
#[derive(Debug, Error)]
pub enum AdministrationError {
    /// A value in the request is not valid. Nothing was changed.
    #[error("{0}")]
    Invalid(String),
    /// The request does not fit the state, or lacks the consent. Nothing was changed.
    #[error("{0}")]
    Refused(String),
    /// The table cannot be read or written.
    #[error(transparent)]
    Store(#[from] ClientError),
}
