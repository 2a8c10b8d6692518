//! `hivemind kv purge`: erases all values of a key.

use hivemind_api::key_escape::stored_key;
use hivemind_api::model::PurgedKey;
use hivemind_client::internal::routes;
use hivemind_core::regions::Subject;

use super::Table;
use crate::error::CliError;
use crate::terminal::printer::{Printer, counted};

/// Each request works for some seconds. Without a limit, the purge of a key that an application
/// keeps writing might never end.
const MAX_REQUESTS: usize = 20;

impl Table {
    pub(super) async fn purge(&self, key: &str, printer: &Printer) -> Result<(), CliError> {
        let stored = Subject::key(&stored_key(key)).map_err(CliError::refused)?;
        let purged = self.remove_values(stored.as_str()).await?;
        // After a slash too many, success would make the user believe that a secret is gone.
        if purged.count == 0 && stored.as_str() != key {
            return Err(CliError::Refused(format!(
                "the key {key:?} has no value in the history; check its slashes, spaces and wildcards"
            )));
        }
        printer.result(&purged, |purged| match purged.count {
            0 => format!("purged {key}, which had no value in the history\n"),
            count => format!("purged {key} with {}\n", counted(count, "value")),
        })?;
        printer.note("running hosts erase its values from their disks now, and the others after their return. Earlier backups keep them");
        if !purged.set_aside_copies.is_empty() {
            let commands = purged.set_aside_copies.iter().map(|copy| {
                format!(
                    "\n  hivemind region delete-copy {}  # on {}",
                    copy.id, copy.host
                )
            });
            printer.note(&format!(
                "copies that are set aside may keep them too. To delete these:{}",
                commands.collect::<String>()
            ));
        }
        if !purged.silent_hosts.is_empty() {
            printer.note(&format!(
                "no answer from {}, which may have set copies aside",
                purged.silent_hosts.join(", ")
            ));
        }
        Ok(())
    }

    /// Repeats the request until no value is left.
    async fn remove_values(&self, key: &str) -> Result<PurgedKey, CliError> {
        let request = routes::purge(&self.name, key).post();
        let mut count = 0;
        for _ in 0..MAX_REQUESTS {
            let mut purged: PurgedKey = match self.client.write_once(request.clone()).await {
                Err(error) if count > 0 => {
                    return Err(error.after("some values are purged, so run this command again"));
                }
                result => result?,
            };
            count += purged.count;
            if !purged.more {
                purged.count = count;
                return Ok(purged);
            }
        }
        Err(CliError::ResultUnknown(format!(
            "{key} still has values; stop the programs that write it, and run this command again"
        )))
    }
}
