//! `hivemind kv protect`, and what other commands say about protected paths.

use hivemind_api::model::{Content, KeyPage, LeftOut, StepBody, TransactionBody};
use hivemind_client::internal::{PROTECTED, prefix_meets_path, routes};
use hivemind_core::printable::Printable;
use hivemind_core::wire::grants::Grant;
use hivemind_records::{ALL_KEYS, EXCEPTION, mark_of, marked_path};

use super::Table;

use crate::data::kv::partial::PartialArgs;
use crate::ensure::{EnsureArgs, Plan};
use crate::error::{CliError, with_partial_flag};
use crate::terminal::printer::Printer;

/// The maximum number of paths that a note names.
const MAX_NAMED: usize = 10;

pub(crate) fn listed(paths: &[String]) -> String {
    let named = Printable(&paths[..paths.len().min(MAX_NAMED)].join(", ")).to_string();
    if paths.len() > MAX_NAMED {
        format!("{named} and {} more", paths.len() - MAX_NAMED)
    } else {
        named
    }
}

/// Whether a key is a path, or is below it.
pub(crate) fn is_in_path(key: &str, path: &str) -> bool {
    key.len() >= path.len() && prefix_meets_path(key, path)
}

/// Whether one of these marked paths protects a key. The exceptions of a closed table are open.
pub(crate) fn is_protected(key: &str, marked: &[String]) -> bool {
    let is_exception = marked
        .iter()
        .filter_map(|path| path.strip_prefix(EXCEPTION))
        .any(|path| is_in_path(key, path));
    let protects = |path: &String| is_in_path(key, path) && !(is_exception && path == ALL_KEYS);
    !key.starts_with(PROTECTED) && marked.iter().any(protects)
}

/// Says what a response omits. Without `--allow-partial`, that is an error.
pub(super) fn check_left_out(
    left_out: Option<&LeftOut>,
    partial: PartialArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    if let Some(left_out) = left_out
        && !partial.is_allowed
    {
        let refusal = with_partial_flag(&left_out.refusal());
        return Err(CliError::Denied(Printable(&refusal).to_string()));
    }
    note_left_out(left_out, printer);
    Ok(())
}

pub(super) fn note_left_out(left_out: Option<&LeftOut>, printer: &Printer) {
    let Some(left_out) = left_out else { return };
    if !left_out.protected.is_empty() {
        let paths = listed(&left_out.protected);
        printer.note(&format!(
            "this leaves out the protected keys in {paths}; pass --credential-file with a grant on them"
        ));
    }
    if left_out.outside_grants {
        printer.note("this leaves out all keys outside the paths on which you have a grant");
    }
}

/// A path without its final slash, if a grant can name it.
fn checked_path(path: &str) -> Result<&str, CliError> {
    let path = path.strip_suffix('/').unwrap_or(path);
    if path == ALL_KEYS || format!("read */kv/{path}").parse::<Grant>().is_err() {
        let rule =
            "a path has 1 to 8 parts of at most 64 ASCII characters, without spaces, * and >";
        return Err(CliError::Usage(format!(
            "{rule}; for the whole table, pass --all"
        )));
    }
    Ok(path)
}

fn checked_paths(paths: &[String]) -> Result<Vec<String>, CliError> {
    paths
        .iter()
        .map(|path| checked_path(path).map(str::to_owned))
        .collect()
}

fn mark_step(path: &str, is_set: bool) -> StepBody {
    let action = if is_set { "set" } else { "delete" };
    StepBody {
        action: action.to_owned(),
        key: mark_of(path),
        value: is_set.then(|| Content::Text(String::new())),
        ..StepBody::default()
    }
}

/// The steps that replace the exceptions of a closed table. Each needs a transaction of its own.
fn exception_steps(present: &[String], wanted: &[String]) -> Vec<StepBody> {
    let differing = present
        .iter()
        .chain(wanted)
        .filter(|path| present.contains(path) != wanted.contains(path));
    differing
        .map(|path| mark_step(&format!("{EXCEPTION}{path}"), wanted.contains(path)))
        .collect()
}

impl Table {
    /// The protected paths that can have keys with this prefix.
    pub(super) async fn protected_paths(&self, prefix: &str) -> Result<Vec<String>, CliError> {
        let first_page = routes::keys(&self.name).with("prefix", PROTECTED);
        let mut next = Some(first_page.clone());
        let mut paths = Vec::new();
        while let Some(path) = next {
            let page: KeyPage = self.client.get_exact_records(&path).await?;
            let marked = page
                .records
                .iter()
                .filter_map(|mark| marked_path(&mark.subject));
            paths.extend(
                marked
                    .filter(|path| prefix_meets_path(prefix, path))
                    .map(str::to_owned),
            );
            next = page
                .next
                .map(|after| first_page.clone().with("after", after));
        }
        Ok(paths)
    }

    async fn plan_protection(
        &self,
        path: &str,
        exceptions: Option<&[String]>,
        is_protected: bool,
    ) -> Result<Plan, CliError> {
        let mut plan = Plan::new(
            "path",
            format!("{}/{path}", self.client.full_name(&self.name)),
        );
        if let Some(exceptions) = exceptions {
            let present = self.exceptions().await?;
            plan.compare_lists("except", &present, Some(exceptions));
            for step in exception_steps(&present, exceptions) {
                plan.send(
                    routes::transactions(&self.name)
                        .post()
                        .json(&TransactionBody { steps: vec![step] }),
                );
            }
        }
        let key = mark_of(path);
        // A mark sorts before all others that begin like it. In the dry run of a script, the table
        // may not exist yet.
        let marks: Option<KeyPage> = self
            .client
            .find_latest(&routes::keys(&self.name).with("prefix", &key))
            .await?;
        let is_marked = marks.is_some_and(|marks| {
            marks
                .records
                .iter()
                .any(|mark| marked_path(&mark.subject) == Some(path))
        });
        if plan.compare(
            "protected",
            Some(is_marked),
            Some(is_protected),
            ToString::to_string,
        ) {
            let steps = vec![mark_step(path, is_protected)];
            plan.send(
                routes::transactions(&self.name)
                    .post()
                    .json(&TransactionBody { steps }),
            );
        }
        Ok(plan)
    }

    /// The paths that the closed table leaves open.
    async fn exceptions(&self) -> Result<Vec<String>, CliError> {
        if !self.client.exists(&routes::stream(&self.name)).await? {
            return Ok(Vec::new());
        }
        let marked = self.protected_paths(EXCEPTION).await?;
        Ok(marked
            .iter()
            .filter_map(|path| path.strip_prefix(EXCEPTION))
            .map(str::to_owned)
            .collect())
    }

    /// Without a path, it closes the whole table. Without `exceptions`, the present ones stay.
    pub(super) async fn protect(
        &self,
        path: Option<&str>,
        exceptions: Option<&[String]>,
        is_off: bool,
        ensure: EnsureArgs,
        printer: &Printer,
    ) -> Result<(), CliError> {
        let named = path.map(checked_path).transpose()?;
        let exceptions = exceptions.map(checked_paths).transpose()?;
        let path = named.unwrap_or(ALL_KEYS);
        let grant = format!("read */{}/{path}", self.name);

        if ensure.is_on {
            return ensure
                .run(&self.client, printer, async || {
                    self.plan_protection(path, exceptions.as_deref(), !is_off)
                        .await
                })
                .await;
        }
        let present = if named.is_none() {
            self.exceptions().await?
        } else {
            Vec::new()
        };
        let exceptions = exceptions.as_ref().unwrap_or(&present);
        for step in exception_steps(&present, exceptions) {
            self.transact(vec![step]).await?;
        }
        let but = if exceptions.is_empty() {
            String::new()
        } else {
            format!(", except {}", listed(exceptions))
        };
        let shown = named.map_or_else(|| format!("the table {}{but}", self.name), str::to_owned);
        let key = mark_of(path);
        let (action, value) = match (
            is_off,
            self.protected_paths(path)
                .await?
                .iter()
                .any(|known| known == path),
        ) {
            (false, false) => ("set", Some(Content::Text(String::new()))),
            (false, true) => ("get", None),
            (true, true) => ("delete", None),
            (true, false) => {
                return Err(CliError::Refused(format!(
                    "{shown} has no protection of its own; `hivemind kv list .protected/` shows all"
                )));
            }
        };
        let step = StepBody {
            action: action.to_owned(),
            key,
            value,
            ..StepBody::default()
        };
        printer.result(&self.transact(vec![step]).await?, |_| match is_off {
            true => format!("ended the protection of {shown}\n"),
            false => format!(
                "protected {shown}; hosts and programs now need a grant such as '{grant}'\n"
            ),
        })
    }
}
