//! Users name keys as they were written. The HTTP API has them as the table stores them.

use hivemind_api::key_escape::{refusal_if_missing, stored_key, stored_prefix, unescape};
use hivemind_api::model::{KeyPage, Record};
use hivemind_client::internal::routes;

use super::Table;
use crate::error::CliError;
use crate::terminal::printer::Printer;

/// Gives a record of a table its key as it was written.
pub(crate) fn restore_key(record: &mut Record) {
    record.subject = unescape(&record.subject);
}

/// The same for the key in a refusal of the node.
pub(super) fn with_written_key(error: CliError, key: &str) -> CliError {
    match error {
        CliError::Refused(message) => CliError::Refused(message.replace(&stored_key(key), key)),
        CliError::Denied(message) => CliError::Denied(message.replace(&stored_key(key), key)),
        error => error,
    }
}

impl Table {
    /// The stored form of a prefix. Warns if the prefix finds nothing and is probably a mistake.
    pub(super) async fn checked_prefix(&self, prefix: &str, printer: &Printer) -> String {
        let stored = stored_prefix(prefix);
        // If this read fails, the request of the command itself reports the reason.
        if let Some(advice) = refusal_if_missing(prefix)
            && matches!(self.has_keys("prefix", &stored).await, Ok(false))
        {
            printer.note(&format!("warning: {advice}"));
        }
        stored
    }

    /// The key for a request that could create it. A new key with a space or an empty part is more
    /// likely a mistake in a script than intended. It stays as it is, and the node refuses it.
    pub(super) async fn key_to_write(&self, key: &str) -> Result<String, CliError> {
        let stored = stored_key(key);
        if stored == key || self.has_keys("filter", &stored).await? {
            Ok(stored)
        } else {
            Ok(key.to_owned())
        }
    }

    async fn has_keys(&self, parameter: &str, value: &str) -> Result<bool, CliError> {
        let path = routes::keys(&self.name)
            .with(parameter, value)
            .with("limit", 1);
        let page: KeyPage = self.client.get_exact_records(&path).await?;
        Ok(!page.records.is_empty())
    }
}
