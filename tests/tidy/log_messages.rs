//! Checks that docs/reference/messages.md explains exactly the messages that the code logs.

use super::tracked_files::{File, Finding};
use super::{assert_no_findings, assert_rule_detects};

const MANUAL: &str = "docs/reference/messages.md";
/// Calls with a message for users: log lines of level `info` and above, and reports of the machine.
const LOG_CALLS: [&str; 6] =
    ["tracing::error!(", "tracing::warn!(", "tracing::info!(", "Report::Phase(", "Report::Limit(", "Report::CacheDamaged("];
const CHECKED_FOLDERS: [&str; 3] = ["hivemind-core/", "hivemind-node/", "roles/"];

fn is_checked(file: &File) -> bool {
    file.is_rust() && !file.is_test() && CHECKED_FOLDERS.iter().any(|folder| file.path.starts_with(folder))
}

/// Returns the last string literal among the direct arguments of a call. `call` begins after the opening parenthesis.
fn message_literal(call: &str) -> Option<String> {
    let (mut depth, mut last, mut chars) = (1, None, call.chars());
    while let Some(c) = chars.next() {
        match c {
            '(' => depth += 1,
            ')' => depth -= 1,
            '"' => {
                let mut text = String::new();
                while let Some(c) = chars.next().filter(|c| *c != '"') {
                    text.push(if c == '\\' { chars.next().unwrap_or(c) } else { c });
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

fn messages(file: &File) -> Vec<String> {
    let code = file.text.split("\nmod tests {").next().unwrap_or_default();
    let calls = LOG_CALLS.iter().flat_map(|log_call| code.split(log_call).skip(1));
    calls.filter_map(|call| with_ellipses(&message_literal(call)?)).collect()
}

fn find_undocumented(files: &[File]) -> Vec<Finding> {
    let manual = files.iter().find(|file| file.path == MANUAL).map_or("", |file| file.text.as_str());
    let check = |file: &File| {
        let missing = messages(file).into_iter().filter(|message| !manual.contains(&format!("`{message}`")));
        missing.map(|message| file.finding(None, format!("{MANUAL} does not explain `{message}`"))).collect::<Vec<_>>()
    };
    files.iter().filter(|file| is_checked(file)).flat_map(check).collect()
}

/// Finds rows of the manual whose message no code logs.
fn find_unused_rows(files: &[File]) -> Vec<Finding> {
    let all: Vec<String> = files.iter().filter(|file| is_checked(file)).flat_map(messages).collect();
    let manual = files.iter().filter(|file| file.path == MANUAL);
    let check = |file: &File| {
        let rows = file.text.lines().filter_map(|line| line.strip_prefix("| `")?.split_once("` |").map(|(message, _)| message.to_owned()));
        let unused = rows.filter(|message| !all.contains(message));
        unused.map(|message| file.finding(None, format!("no code logs `{message}`"))).collect::<Vec<_>>()
    };
    manual.flat_map(check).collect()
}

#[test]
fn docs_explain_every_log_message() {
    let code = ("hivemind-node/src/a.rs", "tracing::warn!(%peer, why = f(\"x\"), \"no {what} (yet): {error}\");\n");
    assert_rule_detects(find_undocumented, &[code], &[code, (MANUAL, "| `no … (yet): …` | wait |\n")]);
    let report = ("hivemind-core/src/a.rs", "ctx.report(Report::Limit(\"too much\"));\n");
    assert_rule_detects(find_undocumented, &[report], &[report, (MANUAL, "| `too much` | wait |\n")]);
    assert_rule_detects(find_unused_rows, &[(MANUAL, "| `no such` | wait |\n")], &[report, (MANUAL, "| `too much` | wait |\n")]);
    assert_no_findings(find_undocumented);
    assert_no_findings(find_unused_rows);
}
