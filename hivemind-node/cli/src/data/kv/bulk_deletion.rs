//! `hivemind kv delete` with `--prefix` or `--all`.

use std::collections::BTreeSet;

use hivemind_api::key_escape::{stored_prefix, unescape};
use hivemind_api::model::{DeletedKeys, KeyNames, KeyPage, LeftOut};
use hivemind_client::internal::PROTECTED;
use hivemind_client::internal::routes::{self, Route};
use hivemind_core::printable::Printable;
use serde_json::json;

use super::Table;
use super::protection::{check_left_out, listed, note_left_out};
use crate::data::kv::partial::PartialArgs;
use crate::error::CliError;
use crate::terminal::input::confirm;
use crate::terminal::printer::{Printer, counted};
use crate::terminal::progress::ProgressCount;

/// The maximum number of [`Neighbors`] that are kept for a note.
const MAX_NEIGHBORS: usize = 10_000;

/// The directories and keys that a prefix selects although it may be meant as one directory: `test`
/// also selects `test2/`.
struct Neighbors {
    prefix: String,
    names: BTreeSet<String>,
}

impl Neighbors {
    fn of(prefix: Option<&str>) -> Self {
        Neighbors {
            prefix: unescape(prefix.unwrap_or_default()),
            names: BTreeSet::new(),
        }
    }

    /// A prefix such as `test/` or `session-` shows where it ends.
    fn are_possible(&self) -> bool {
        self.prefix.ends_with(char::is_alphanumeric)
    }

    fn add(&mut self, key: &str) {
        let Some(rest) = key
            .strip_prefix(&self.prefix)
            .filter(|rest| !rest.is_empty() && !rest.starts_with('/'))
        else {
            return;
        };
        if self.are_possible() && self.names.len() < MAX_NEIGHBORS {
            self.names.insert(format!(
                "{}{}",
                self.prefix,
                rest.split_inclusive('/').next().unwrap_or_default()
            ));
        }
    }

    fn note(self, printer: &Printer) {
        if !self.names.is_empty() {
            let names = listed(&Vec::from_iter(self.names));
            printer.note(&format!(
                "the prefix {0} also selects {names}; for only the directory, write {0}/",
                self.prefix
            ));
        }
    }
}

impl Table {
    /// The route for the keys with a prefix. `None`: all keys.
    async fn selection(&self, prefix: Option<&str>, printer: &Printer) -> Result<Route, CliError> {
        match prefix {
            Some("") => Err(CliError::Usage(
                "the prefix is empty; to delete all keys, pass --all instead".to_owned(),
            )),
            Some(prefix) => {
                Ok(routes::keys(&self.name)
                    .with("prefix", self.checked_prefix(prefix, printer).await))
            }
            None => Ok(routes::keys(&self.name).with("filter", ">")),
        }
    }

    /// Passes each key that a deletion would remove to `visit`, as it was written.
    async fn visit_selected(
        &self,
        selection: &Route,
        mut visit: impl FnMut(String),
    ) -> Result<Option<LeftOut>, CliError> {
        let mut path = selection.clone();
        let progress = ProgressCount::start(|count| format!("found {count} keys"));
        loop {
            let page: KeyPage = self.client.get_current_records(&path).await?;
            progress.add(page.records.len() as u64);
            for record in page
                .records
                .iter()
                .filter(|record| !record.subject.starts_with(PROTECTED))
            {
                visit(unescape(&record.subject));
            }
            match page.next {
                Some(after) => path = selection.clone().with("after", after),
                None => return Ok(page.left_out),
            }
        }
    }

    /// Prints the keys that [`delete_many`](Self::delete_many) would delete.
    pub(super) async fn preview_many(
        &self,
        prefix: Option<&str>,
        partial: PartialArgs,
        printer: &Printer,
    ) -> Result<(), CliError> {
        let selection = partial.route(self.selection(prefix, printer).await?);
        let mut keys = Vec::new();
        let left_out = self
            .visit_selected(&selection, |key| keys.push(key))
            .await?;
        check_left_out(left_out.as_ref(), partial, printer)?;
        printer.data(&json!({ "keys": keys, "count": keys.len() }), |_| {
            keys.iter()
                .map(|key| format!("{}\n", Printable(key)))
                .collect()
        })?;
        let mut neighbors = Neighbors::of(prefix);
        for key in &keys {
            neighbors.add(key);
        }
        neighbors.note(printer);
        printer.note(&format!(
            "this would delete {}; nothing was changed",
            counted(keys.len() as u64, "key")
        ));
        Ok(())
    }

    /// The first directories and keys with a prefix.
    async fn names_with_prefix(&self, prefix: &str) -> Result<KeyNames, CliError> {
        self.client
            .get_current_records(&routes::folder(&self.name).with("prefix", stored_prefix(prefix)))
            .await
    }

    /// Names what a user may not expect, and asks for confirmation.
    async fn announce(
        &self,
        selection: &Route,
        prefix: Option<&str>,
        is_confirmed: bool,
        partial: PartialArgs,
        printer: &Printer,
    ) -> Result<(), CliError> {
        let mut neighbors = Neighbors::of(prefix);
        if is_confirmed && !neighbors.are_possible() {
            return Ok(());
        }
        // A script may delete millions of keys. One page of names is enough for the note.
        if is_confirmed {
            match self.names_with_prefix(prefix.unwrap_or_default()).await {
                Ok(folder) => {
                    for name in &folder.names {
                        neighbors.add(&unescape(name));
                    }
                    neighbors.note(printer);
                    return Ok(());
                }
                Err(CliError::Refused(_) | CliError::Denied(_)) => {}
                Err(error) => return Err(error),
            }
        }
        let mut count = 0;
        let note_key = |key: String| {
            count += 1;
            neighbors.add(&key);
        };
        let left_out = self.visit_selected(selection, note_key).await?;
        if !is_confirmed {
            check_left_out(left_out.as_ref(), partial, printer)?;
        }
        neighbors.note(printer);
        if !is_confirmed && count > 0 {
            printer.note(&format!(
                "this deletes {} of the table {}; --dry-run lists them",
                counted(count, "key"),
                self.name
            ));
            confirm(false, printer)?;
        }
        Ok(())
    }

    /// Deletes the keys with a prefix. `None`: all keys.
    pub(super) async fn delete_many(
        &self,
        prefix: Option<&str>,
        is_confirmed: bool,
        partial: PartialArgs,
        printer: &Printer,
    ) -> Result<(), CliError> {
        let selection = partial.route(self.selection(prefix, printer).await?);
        self.announce(&selection, prefix, is_confirmed, partial, printer)
            .await?;
        let request = selection.delete();
        let mut count = 0;
        let progress = ProgressCount::start(|count| format!("deleted {count} keys"));
        let mut all = loop {
            let deleted: Result<DeletedKeys, _> = self.client.write(request.clone()).await;
            if deleted.is_err() && count > 0 {
                printer.note(&format!("{count} keys were deleted before this error"));
            }
            let deleted = deleted?;
            count += deleted.count;
            progress.add(deleted.count);
            if !deleted.more {
                break deleted;
            }
        };
        all.count = count;
        note_left_out(all.left_out.as_ref(), printer);
        if PROTECTED.starts_with(prefix.unwrap_or_default())
            && let Ok(paths @ [_, ..]) = self.protected_paths("").await.as_deref()
        {
            printer.note(&format!("these paths stay protected: {}", listed(paths)));
        }
        printer.result(&all, |_| format!("deleted {}\n", counted(count, "key")))
    }
}
