//! The inside works on the declared requests of regions, and decides by types. Released shapes and
//! their English stay at the edge.

use super::tracked_files::{File, Finding};
use super::{assert_no_findings, assert_rule_detects, rust_source};

const SHAPES: [&str; 8] = [
    "LaterAnswer",
    "LaterCommand",
    "LaterQuery",
    "RegionAnswer",
    "RegionCommand",
    "RegionError",
    "RegionQuery",
    "RegionResult",
];
const CALLS: [&str; 5] = [
    "ask_later(",
    "propose_later(",
    "propose_encoded(",
    "later::encode(",
    "later::decode_result(",
];

/// The files outside the modules `released` that define or implement a released signature with one
/// of them.
const SIGNATURES: [&str; 5] = [
    "hivemind-core/records/src/region/replication.rs",
    "hivemind-core/src/regions.rs",
    "hivemind-node/client/src/error.rs",
    "hivemind-node/client/src/role_api.rs",
    "hivemind-node/runtime/src/api_node.rs",
];

/// The crate `types` is below the regions, and has a `LaterCommand` of the control plane.
fn is_inside(file: &File) -> bool {
    let is_product = ["hivemind-", "roles/"]
        .iter()
        .any(|folder| file.path.starts_with(folder));
    let is_exempt = file
        .path
        .split(['/', '.'])
        .any(|part| matches!(part, "released" | "tests"));
    is_product && !is_exempt && !file.path.starts_with("hivemind-core/types/")
}

/// Blanks each `pub use`, because a crate must go on exporting the released types.
fn without_exports(code: &str) -> String {
    let mut is_export = false;
    let mut kept = Vec::new();
    for line in code.lines() {
        is_export |= line.starts_with("pub use ");
        kept.push(if is_export { "" } else { line });
        is_export &= !line.ends_with(';');
    }
    kept.join("\n")
}

fn released_requests(files: &[File]) -> Vec<Finding> {
    let uses_one = |line: &str| {
        SHAPES
            .iter()
            .any(|shape| rust_source::has_word(line, shape))
            || CALLS.iter().any(|call| line.contains(call))
    };
    let checked = files.iter().filter(|file| {
        file.is_rust() && is_inside(file) && !SIGNATURES.contains(&file.path.as_str())
    });
    let advice = "use a declared request; see docs/internals/region-requests.md";
    checked
        .flat_map(|file| {
            file.lines(
                &without_exports(&rust_source::production_code(file)),
                advice,
                uses_one,
            )
        })
        .collect()
}

#[test]
fn only_the_edge_uses_the_released_shapes_of_requests_to_regions() {
    assert_rule_detects(
        released_requests,
        &[
            ("roles/a/src/b.rs", "pub use a::B;\nuse a::RegionError;\n"),
            ("hivemind-node/src/b.rs", "node.ask_later(query);\n"),
        ],
        &[
            ("hivemind-node/src/released/b.rs", "use a::RegionError;\n"),
            (
                "hivemind-node/src/lib.rs",
                "pub use a::{\n    RegionError,\n};\n",
            ),
        ],
    );
    assert_no_findings(released_requests);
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
                "hivemind-node/src/released.rs",
                "reason.contains(\"salvage\");\n",
            ),
            ("roles/a/src/b.rs", "key.contains('/');\n"),
        ],
    );
    assert_no_findings(searches_in_errors);
}
