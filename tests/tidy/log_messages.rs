//! Generates docs/reference/messages.md. The code gives the messages and their sections; the page
//! keeps the explanation of each.

use std::collections::BTreeSet;

use hivemind_test_support::reference_page::assert_up_to_date;

use super::tracked_files::{File, tracked_files};

const MANUAL: &str = "docs/reference/messages.md";
/// The title of each section, and the calls that log its messages.
const SECTIONS: [(&str, &[&str]); 5] = [
    ("Errors", &["tracing::error!("]),
    ("Warnings", &["tracing::warn!("]),
    ("Limits that were reached", &["Report::Limit("]),
    ("Damaged entries of the cache", &["Report::CacheDamaged("]),
    (
        "Information",
        &["tracing::info!(", "tracing::event!(", "Report::Phase("],
    ),
];
/// The rest of the row of a new message.
const UNEXPLAINED: &str = " UNEXPLAINED | |";
const CHECKED_FOLDERS: [&str; 3] = ["hivemind-core/", "hivemind-node/", "roles/"];

fn is_checked(file: &File) -> bool {
    file.is_rust()
        && !file.is_test()
        && CHECKED_FOLDERS
            .iter()
            .any(|folder| file.path.starts_with(folder))
}

/// Returns the last string literal among the direct arguments of a call. `call` begins after the
/// opening parenthesis.
fn message_literal(call: &str) -> Option<String> {
    let mut depth = 1;
    let mut last = None;
    let mut chars = call.chars();
    while let Some(c) = chars.next() {
        match c {
            '(' => depth += 1,
            ')' => depth -= 1,
            '"' => {
                let mut text = String::new();
                while let Some(c) = chars.next().filter(|c| *c != '"') {
                    text.push(if c == '\\' {
                        chars.next().unwrap_or(c)
                    } else {
                        c
                    });
                }
                // Deeper strings are arguments of other calls.
                if depth == 1 || call.starts_with("format!(") {
                    last = Some(text.split_whitespace().collect::<Vec<_>>().join(" "));
                }
            }
            _ => {}
        }
        if depth == 0 {
            break;
        }
    }
    last
}

/// Replaces each placeholder of a message with `…`. Returns `None` if no text remains.
fn with_ellipses(message: &str) -> Option<String> {
    let mut out = String::new();
    let mut rest = message;
    while let Some((before, after)) = rest.split_once('{') {
        out += before;
        out.push('…');
        rest = after.split_once('}').map_or("", |(_, after)| after);
    }
    out += rest;
    out.chars().any(char::is_alphabetic).then_some(out)
}

fn messages(file: &File, log_calls: &[&str]) -> Vec<String> {
    let code = file.text.split("\nmod tests {").next().unwrap_or_default();
    let calls = log_calls
        .iter()
        .flat_map(|log_call| code.split(log_call).skip(1));
    calls
        .filter_map(|call| with_ellipses(&message_literal(call)?))
        .collect()
}

fn generate(files: &[File]) -> String {
    let manual = files
        .iter()
        .find(|file| file.path == MANUAL)
        .map_or("", |file| file.text.as_str());
    let mut page = String::new();
    for (title, log_calls) in SECTIONS {
        page +=
            &format!("\n## {title}\n\n| message | what it means | what to do |\n|---|---|---|\n");
        let sources = files.iter().filter(|file| is_checked(file));
        let found: BTreeSet<String> = sources.flat_map(|file| messages(file, log_calls)).collect();
        for message in found {
            let first_cell = format!("| `{message}` |");
            let explanation = manual
                .lines()
                .find_map(|row| row.strip_prefix(&first_cell))
                .unwrap_or(UNEXPLAINED);
            page += &format!("{first_cell}{explanation}\n");
        }
    }
    page
}

#[test]
fn a_new_message_gets_a_row_and_a_removed_one_loses_it() {
    let page = generate(&[
        File::new(
            "hivemind-node/src/a.rs",
            "tracing::warn!(%peer, why = f(\"x\"), \"no {what} (yet): {error}\");\n",
        ),
        File::new(
            "hivemind-core/src/a.rs",
            "ctx.report(Report::Limit(\"too much\"));\n",
        ),
        File::new(
            MANUAL,
            "| `removed` | old | |\n| `too much` | busy | wait |\n",
        ),
    ]);
    let rows: Vec<&str> = page
        .lines()
        .filter(|line| line.starts_with("| `"))
        .collect();
    assert_eq!(
        rows,
        [
            "| `no … (yet): …` | UNEXPLAINED | |",
            "| `too much` | busy | wait |"
        ]
    );
}

#[test]
fn the_reference_of_messages_is_up_to_date() {
    let page = generate(tracked_files());
    assert_up_to_date(MANUAL, &page);
    let unexplained: Vec<&str> = page
        .lines()
        .filter(|row| row.ends_with(UNEXPLAINED))
        .collect();
    assert!(
        unexplained.is_empty(),
        "explain these messages in {MANUAL}: {unexplained:#?}"
    );
}
