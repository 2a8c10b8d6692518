//! Generates the references of host files and of problems from comments in the source. The
//! binaries do not need these texts, so they are not constants.

use std::fs;
use std::mem::take;

use hivemind_test_support::paths::workspace;
use hivemind_test_support::reference_page::assert_up_to_date;
use hivemind_types::Symptom;
use hivemind_types::problem::ProblemKind;

/// The headings of the page, each with the file of the parser that lists its keys.
const HOST_FILE_TABLES: [(&str, &str); 6] = [
    ("## Keys", "mod.rs"),
    ("### `[[service]]`", "services.rs"),
    ("### Health checks", "health_check.rs"),
    ("### `[[service.checks]]`", "check_tables.rs"),
    ("### `[[http]]`", "http_routes.rs"),
    ("### `[[dns]]`", "dns_records.rs"),
];

#[test]
fn the_reference_of_host_files_is_up_to_date() {
    let mut page = String::new();
    for (heading, file) in HOST_FILE_TABLES {
        let keys = CommentedList::read(&format!("roles/host/src/file/{file}"), "const KEYS:");
        page += &format!("\n{heading}\n\n{}\n\n", keys.comment);
        page += "| key | type | meaning |\n|---|---|---|\n";
        for key in keys.entries {
            let (value_type, meaning) = key.split_comment(": ");
            page += &format!("| `{}` | {value_type} | {meaning} |\n", key.name);
        }
    }
    page += "\n| record type | data |\n|---|---|\n";
    let types = CommentedList::read("roles/host/src/file/dns_records.rs", "enum RecordType");
    for Entry { name, comment } in types.entries {
        page += &format!("| `{}` | {comment} |\n", name.to_uppercase());
    }
    assert_up_to_date("docs/reference/host-files.md", &page);
}

#[test]
fn the_reference_of_problems_is_up_to_date() {
    let variants = CommentedList::read("hivemind-core/types/src/problem.rs", "enum ProblemKind");
    let mut sections = Vec::new();
    for variant in variants.entries {
        let kind = ProblemKind::ALL
            .into_iter()
            .find(|kind| format!("{kind:?}") == variant.name)
            .expect("`ALL` has each variant");
        let name = kind.name();
        let severity = Symptom::new(kind, "", "").severity.name();
        let (meaning, remedy) = variant.split_comment(" Remedy: ");
        sections.push(format!(
            "## `{name}`\n\n{meaning}\n\n- Default severity: {severity}\n- Remedy: {remedy}\n"
        ));
    }
    assert_eq!(sections.len(), ProblemKind::ALL.len());
    sections.sort();
    assert_up_to_date("docs/reference/problems.md", &sections.join("\n"));
}

/// An enum or an array of strings in a source file, with one entry on each line.
struct CommentedList {
    comment: String,
    entries: Vec<Entry>,
}

/// A variant or a string, with the comment above it as one line.
struct Entry {
    name: String,
    comment: String,
}

impl CommentedList {
    /// Reads the list whose first line contains `declaration`. Each entry must have a comment.
    fn read(file: &str, declaration: &str) -> Self {
        let source = fs::read_to_string(workspace(file)).unwrap();
        let mut lines = commented_lines(&source).into_iter();
        let first = lines.find(|line| line.name.contains(declaration));
        let first = first.unwrap_or_else(|| panic!("{file} lacks `{declaration}`"));
        let entries: Vec<Entry> = lines
            .take_while(|line| !line.name.starts_with([']', '}']))
            .collect();
        for Entry { name, comment } in &entries {
            assert!(
                !comment.is_empty(),
                "{file}: describe `{name}` in a comment"
            );
        }
        CommentedList {
            comment: first.comment,
            entries,
        }
    }
}

impl Entry {
    fn split_comment(&self, separator: &str) -> (&str, &str) {
        let parts = self.comment.split_once(separator);
        parts.unwrap_or_else(|| panic!("the comment of `{}` lacks `{separator}`", self.name))
    }
}

/// Turns each line of code into an entry, except attributes.
fn commented_lines(source: &str) -> Vec<Entry> {
    let mut entries = Vec::new();
    let mut words = Vec::new();
    for line in source.lines().map(str::trim) {
        if line.starts_with("//") {
            words.extend(line.trim_start_matches('/').split_whitespace());
        } else if !line.starts_with("#[") {
            entries.push(Entry {
                name: line.trim_matches([',', '"']).to_owned(),
                comment: take(&mut words).join(" "),
            });
        }
    }
    entries
}
