//! The CLI sends and retries its requests with `hivemind_client`, and decides by the types of
//! errors.

use super::tracked_files::{File, Finding};
use super::{assert_no_findings, assert_rule_detects, rust_source};

const TOOL: &str = "hivemind-node/cli/src/";

/// Code that only some files of the CLI may have.
struct Restriction {
    is_restricted: fn(&str) -> bool,
    allowed_in: &'static [&'static str],
    advice: &'static str,
}

const RESTRICTIONS: [Restriction; 4] = [
    Restriction {
        is_restricted: |line| {
            [
                "Endpoint::new",
                "HttpClient",
                "hyper::client",
                "UnixStream::connect",
            ]
            .iter()
            .any(|name| line.contains(name))
        },
        // These connect to Consul, and to the socket of the root service.
        allowed_in: &[
            "import/consul/connection.rs",
            "remote_exec/serve_commands.rs",
        ],
        advice: "only `NodeClient` connects to a node",
    },
    Restriction {
        is_restricted: |line| line.contains("NodeClient") || line.contains("idempotency_key"),
        allowed_in: &["connection/client.rs"],
        advice: "send with a method of `ApiClient`",
    },
    Restriction {
        is_restricted: matches_unknown_result,
        allowed_in: &["error.rs", "connection/event_follower.rs"],
        advice: "an unknown result stays unknown; only a `RetryPolicy` repeats its request",
    },
    Restriction {
        is_restricted: searches_message,
        // `hivemind explain` searches the texts of the cluster's problems, which have no fields for
        // their subjects.
        allowed_in: &["services/explain/mod.rs"],
        advice: "decide by the variant or problem type of an error, not by its text",
    },
];

/// Whether a pattern matches an unknown result, other than to change its message.
fn matches_unknown_result(line: &str) -> bool {
    let Some((before, after)) = line.split_once("ResultUnknown(") else {
        return false;
    };
    let is_pattern = before.contains("matches!") || after.contains(" =>") || after.contains(" = ");
    is_pattern && !after.contains("=> CliError::ResultUnknown(")
}

fn searches_message(line: &str) -> bool {
    let texts = [
        "reason",
        "message",
        "detail",
        "error",
        "error.to_string()",
        "message().unwrap_or_default()",
    ];
    let searches = [".contains(", ".starts_with(", ".ends_with("];
    searches
        .iter()
        .filter_map(|search| line.split_once(search))
        .any(|(receiver, _)| texts.iter().any(|text| receiver.ends_with(text)))
}

fn restricted_code(files: &[File]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for file in files.iter().filter(|file| file.is_rust()) {
        let Some(path) = file.path.strip_prefix(TOOL) else {
            continue;
        };
        let code = rust_source::production_code(file);
        for restriction in RESTRICTIONS
            .iter()
            .filter(|restriction| !restriction.allowed_in.contains(&path))
        {
            findings.extend(file.lines(&code, restriction.advice, restriction.is_restricted));
        }
    }
    findings
}

#[test]
fn the_tool_has_no_sending_path_of_its_own_and_reads_no_error_text() {
    let command = "hivemind-node/cli/src/data/a.rs";
    let client = "hivemind-node/cli/src/connection/client.rs";
    assert_rule_detects(
        restricted_code,
        &[
            (client, "Endpoint::new(address)\n"),
            (
                client,
                "Err(CliError::ResultUnknown(_)) if left > 1 => left -= 1,\n",
            ),
            (command, "NodeClient::new(address)\n"),
            (
                command,
                "if let Err(CliError::ResultUnknown(first)) = sent {\n",
            ),
            (
                command,
                "CliError::Refused(reason) if reason.contains(\"token\") => {}\n",
            ),
        ],
        &[
            (client, "NodeClient::new(address)\n"),
            (
                command,
                "CliError::ResultUnknown(text) => CliError::ResultUnknown(advise(text)),\n",
            ),
        ],
    );
    assert_no_findings(restricted_code);
}
