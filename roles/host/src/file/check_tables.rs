//! Reads `[[service.checks]]`: checks that each have their own id and options.

use hivemind_sections::catalog::{CheckKey, CheckSpec, ServiceEntry};
use hivemind_sections::limits::MAX_CHECKS;
use toml::de::DeValue;

use super::error::FileProblem;
use super::error_list::ErrorList;
use super::health_check;
use super::table_reader::{Field, TableReader};

/// The keys of a check that has its own table, besides `check` and `check_…`. The service itself
/// then has no health check keys.
#[rustfmt::skip] // It would move each comment behind the previous key.
const KEYS: [&str; 2] = [
    // string: Identifies the check within its service. Default: `service:ID:NUMBER`.
    "id",
    // string: A description of one line.
    "name",
];
const EXAMPLE: &str = "`[[service.checks]]` with `check = \"tcp://127.0.0.1:8080\"` below it";
/// Maximum size of an id or a name, in bytes.
const MAX_TEXT: usize = 256;

/// Reads the checks of a service, in any of their forms. Invalid ones are errors, and are left out.
pub(super) fn read(
    table: &TableReader<'_>,
    service: &ServiceEntry,
    errors: &mut ErrorList,
) -> Vec<(CheckKey, CheckSpec)> {
    let has_tables = |list: &Field<'_>| matches!(list.value, DeValue::Array(all) if all.iter().any(|one| one.get_ref().is_table()));
    let Some(list) = table.optional("checks").filter(has_tables) else {
        return health_check::read(table, service, errors);
    };
    let options: Vec<&str> = health_check::KEYS
        .into_iter()
        .filter(|key| *key != "checks")
        .collect();
    let expected = "each table of `checks`, if it has tables";
    health_check::refuse(table, options.iter().copied(), expected, errors);
    let known = [&options[..], &KEYS].concat();
    let mut checks: Vec<(CheckKey, CheckSpec)> = Vec::new();
    for (number, entry) in (1..).zip(list.entries(MAX_CHECKS, EXAMPLE, errors)) {
        let Some(own) = entry.table(&known, EXAMPLE, errors) else {
            continue;
        };
        if options.iter().all(|key| own.optional(key).is_none()) {
            own.required("check", EXAMPLE, errors);
        }
        let Some((_, mut check)) = health_check::read(&own, service, errors).pop() else {
            continue;
        };
        let mut key = CheckKey::numbered(service.key(), number);
        if let Some(id) = read_text(&own, "id", "`id = \"web-alive\"`", errors) {
            key.id = id;
        }
        if let Some(name) = read_text(&own, "name", "`name = \"The shop answers\"`", errors) {
            check.name = name;
        }
        // One result would hide the other.
        if checks.iter().any(|(earlier, _)| *earlier == key) {
            entry.error(
                FileProblem::UnknownValue {
                    found: key.id,
                    known: "an id that no other check of this service has",
                },
                errors,
            );
            continue;
        }
        checks.push((key, check));
    }
    checks
}

fn read_text(
    table: &TableReader<'_>,
    key: &str,
    example: &'static str,
    errors: &mut ErrorList,
) -> Option<String> {
    let field = table.optional(key)?;
    let text = field.text(MAX_TEXT, example, errors)?;
    if text.is_empty() || text.contains(char::is_control) {
        field.error(
            FileProblem::UnknownValue {
                found: text,
                known: "a text of one line",
            },
            errors,
        );
        return None;
    }
    Some(text)
}
