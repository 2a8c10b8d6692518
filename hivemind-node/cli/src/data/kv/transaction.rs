//! `hivemind kv transaction`.

use std::path::Path;

use hivemind_api::model::{KeyEntry, TransactionBody};
use hivemind_api::text_table::table;
use hivemind_core::printable::Printable;

use super::transfer::{parse_json, read_text};
use super::{Table, restore_key};
use crate::data::record_output::value_text;
use crate::error::CliError;
use crate::terminal::printer::Printer;

pub(super) const HELP: &str = r#"The file: {"steps": [{"action": "set", "key": "a", "value": "1", "revision": 0}, {"action": "get", "key": "b"}]}

Actions, and their fields besides `key`:
  get, list, delete_all   none; the last two take the key as a prefix
  check                   revision (0: the key must not exist), or the session that must hold the key
  delete                  the same, but optional
  set                     like delete, and value and flags
  acquire, release        session, value and flags
  check_lock              revision: the fencing token. The key is the name of the lock

Example:
  hivemind kv transaction steps.json"#;

impl Table {
    pub(super) async fn transaction(&self, file: &Path, printer: &Printer) -> Result<(), CliError> {
        let parsed = read_text(file).and_then(|text| parse_json(&text));
        let TransactionBody { mut steps } = parsed.map_err(|reason| {
            CliError::Usage(format!(
                "cannot read {}: {reason}; --help shows the format",
                file.display()
            ))
        })?;
        for step in &mut steps {
            step.key = match step.action.as_str() {
                "list" | "delete_all" => self.checked_prefix(&step.key, printer).await,
                // The name of a lock is not a key of this table.
                "check_lock" => continue,
                _ => self.key_to_write(&step.key).await?,
            };
        }
        let mut found = self.transact(steps).await?;
        for entry in &mut found.records {
            restore_key(&mut entry.record);
        }
        let row = |KeyEntry { record, attributes }: &KeyEntry| {
            let cells = [
                record.subject.clone(),
                record.revision.to_string(),
                attributes.session.clone().unwrap_or_default(),
                value_text(record),
            ];
            cells.map(|cell| Printable(&cell).to_string()).to_vec()
        };
        printer.data(&found, |found| {
            table(
                &["KEY", "REVISION", "SESSION", "VALUE"],
                found.records.iter().map(row),
            )
        })
    }
}
