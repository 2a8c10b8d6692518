//! The product decides by the types of errors, not by their English.

use super::tracked_files::{File, Finding};
use super::{assert_no_findings, assert_rule_detects, rust_source};

/// The codec of regions reads the fixed texts that stand for two refusals.
fn is_inside(file: &File) -> bool {
    let is_product = ["hivemind-", "roles/"]
        .iter()
        .any(|folder| file.path.starts_with(folder));
    let is_exempt = file
        .path
        .split(['/', '.'])
        .any(|part| matches!(part, "codec" | "fixture.rs" | "tests"));
    is_product && !is_exempt && !file.path.starts_with("hivemind-core/types/")
}

/// The names under which errors have their English.
const TEXTS: [&str; 5] = [
    "reason",
    "detail",
    "what",
    "error.to_string()",
    "refusal.to_string()",
];
const SEARCHES: [&str; 6] = [
    ".contains(",
    ".starts_with(",
    ".ends_with(",
    ".strip_prefix(",
    ".strip_suffix(",
    ".find(",
];
const PYTHON_SEARCHES: [&str; 4] = [
    " in str(error)",
    "str(error).",
    " in problem[\"detail\"]",
    "problem[\"detail\"].",
];

fn searches_in_errors(files: &[File]) -> Vec<Finding> {
    let in_rust = |line: &str| {
        let mut receivers = SEARCHES
            .iter()
            .flat_map(|search| line.match_indices(search))
            .map(|(at, _)| &line[..at]);
        receivers.any(|receiver| TEXTS.iter().any(|text| receiver.ends_with(text)))
    };
    let in_python = |line: &str| PYTHON_SEARCHES.iter().any(|search| line.contains(search));
    let advice = "decide by a variant or a problem type, not by the text of an error";

    let mut findings = Vec::new();
    // nginx has only a text for its errors.
    for file in files
        .iter()
        .filter(|file| is_inside(file) && !file.path.starts_with("roles/nginx/"))
    {
        if file.is_rust() {
            findings.extend(file.lines(&rust_source::production_code(file), advice, in_rust));
        } else if file.path.ends_with(".py") {
            findings.extend(file.lines(&file.text, advice, in_python));
        }
    }
    findings
}

#[test]
fn no_decision_searches_the_text_of_an_error() {
    assert_rule_detects(
        searches_in_errors,
        &[
            (
                "roles/a/src/b.rs",
                "problem.detail.contains(\"salvage\");\n",
            ),
            ("hivemind-node/b.py", "if \"salvage\" in str(error):\n"),
        ],
        &[
            (
                "hivemind-core/src/codec.rs",
                "reason.contains(\"salvage\");\n",
            ),
            ("roles/a/src/b.rs", "key.contains('/');\n"),
        ],
    );
    assert_no_findings(searches_in_errors);
}
