//! The parts of the JSON schemas of services that no attribute can express.

use serde_json::{Value, json};

const PORT: &str =
    ":([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5])";

const TIMING: &[&str] = &[
    "check_interval",
    "check_timeout",
    "check_failures",
    "check_successes",
];
const HTTP: &[&str] = &[
    "check_body",
    "check_method",
    "check_request_body",
    "check_follow_redirects",
    "check_headers",
    "check_verify",
];
/// The options of HTTP that a gRPC check cannot have.
const ONLY_HTTP: &[&str] = HTTP.split_at(4).0;
/// The name of a gRPC service, with its slash.
const GRPC_SERVICE: &str = r#"(/[!"$->@-~]*)?"#;

/// The unspecified, multicast, broadcast and IPv4-mapped addresses.
pub(super) const UNUSABLE_ADDRESS: &str =
    r"^([0:.]*$|2(2[4-9]|3[0-9])[0-9.]*$|255\.255\.255\.255$|[Ff]{2}[0-9A-Fa-f]{2}:|[0:]+[Ff]{4}:)";

/// A pattern for one of these words. JSON Schema has no flag that ignores the case.
pub(super) fn in_any_case(words: &str) -> String {
    let letters = words.chars().map(|char| {
        if char == '|' {
            char.into()
        } else {
            format!("[{char}{}]", char.to_ascii_lowercase())
        }
    });
    format!("^({})$", letters.collect::<String>())
}

fn ipv6_pattern() -> String {
    // `::` stands for at least one of the eight groups.
    let groups = |most: usize| {
        if most == 0 {
            String::new()
        } else {
            format!(
                "([0-9A-Fa-f]{{1,4}}(:[0-9A-Fa-f]{{1,4}}){{0,{}}})?",
                most - 1
            )
        }
    };
    let shortened: Vec<_> = (0..8)
        .map(|before| format!("{}::{}", groups(before), groups(7 - before)))
        .collect();
    format!(
        "([0-9A-Fa-f]{{1,4}}(:[0-9A-Fa-f]{{1,4}}){{7}}|{})",
        shortened.join("|")
    )
}

fn host_pattern() -> String {
    format!(r"([A-Za-z0-9._-]+|\[{}\])", ipv6_pattern())
}

pub(super) fn address_pattern() -> String {
    let byte = "(25[0-5]|2[0-4][0-9]|1[0-9]{2}|[1-9]?[0-9])";
    let rest_of_label = "([A-Za-z0-9_-]{0,61}[A-Za-z0-9_])?";
    format!(
        r"^(([A-Za-z0-9_]{rest_of_label}\.)*[A-Za-z]{rest_of_label}\.?|{byte}(\.{byte}){{3}}|{})$",
        ipv6_pattern()
    )
}

pub(super) fn listed_check_pattern() -> String {
    format!(
        "^([1-9][0-9]{{0,4}}s|/[!-~]*|tcp://{0}{PORT}|grpcs?://{0}{PORT}{GRPC_SERVICE}|https?://{0}({PORT})?([/?][!-~]*)?)$",
        host_pattern()
    )
}

pub(super) fn program() -> Value {
    let argument = |start: &str| json!({ "type": "string", "maxLength": 1_024, "pattern": format!(r"^{start}[^\u0000]*$") });
    json!({ "type": "array", "minItems": 1, "maxItems": 32, "prefixItems": [argument("/")], "items": argument("") })
}

fn url(scheme: &str) -> Value {
    let path = if scheme == "http" { "/[!-~]*|" } else { "" };
    json!({ "type": "string", "pattern": format!("^({path}{scheme}://{}({PORT})?([/?][!-~]*)?)$", host_pattern()) })
}

fn grpc_url(scheme: &str) -> Value {
    json!({ "type": "string", "pattern": format!("^{scheme}://{}{PORT}{GRPC_SERVICE}$", host_pattern()) })
}

fn with(field: &str, value: Value) -> Value {
    json!({ "required": [field], "properties": { field: value } })
}

fn without(mut schema: Value, fields: &[&str]) -> Value {
    for &field in fields {
        schema["properties"][field] = match field {
            "check_headers" => json!({ "maxProperties": 0 }),
            "checks" => json!({ "maxItems": 0 }),
            _ => json!({ "type": "null" }),
        };
    }
    schema
}

/// The valid options of HTTP and gRPC. `having` returns the schema of a service that has a check with this URL.
fn http_kinds(having: impl Fn(Value) -> Value) -> [Value; 6] {
    // The response to HEAD has no body.
    let with_body = |mut schema: Value| {
        schema["properties"]["check_method"] =
            json!({ "pattern": in_any_case("GET|POST|PUT|PATCH|DELETE|OPTIONS") });
        schema
    };
    [
        without(having(url("http")), &["check_body", "check_verify"]),
        without(having(url("https")), &["check_body"]),
        with_body(without(having(url("http")), &["check_verify"])),
        with_body(having(url("https"))),
        without(
            having(grpc_url("grpc")),
            &[ONLY_HTTP, &["check_verify"]].concat(),
        ),
        without(having(grpc_url("grpcs")), ONLY_HTTP),
    ]
}

fn lists_with_http() -> [Value; 6] {
    http_kinds(|url| with("checks", json!({ "minItems": 1, "contains": url })))
}

/// The options that a service with the list `checks` can have.
pub(super) fn kinds_of_lists() -> Value {
    [without(json!({}), HTTP)]
        .into_iter()
        .chain(lists_with_http())
        .collect()
}

/// A schema for each kind of check, which excludes the fields of other kinds.
pub(super) fn kinds_of_checks() -> Value {
    let only = |check| without(with("check", check), &["check_ttl", "checks"]);
    let mut kinds = vec![
        without(
            json!({ "required": ["port"] }),
            &[&["check", "checks"], TIMING, HTTP].concat(),
        ),
        without(
            with("check_ttl", json!({ "type": "integer" })),
            &[&["check", "checks"], TIMING, HTTP].concat(),
        ),
        without(only(program()), HTTP),
        without(
            only(
                json!({ "type": "string", "pattern": format!("^tcp://{}{PORT}$", host_pattern()) }),
            ),
            HTTP,
        ),
    ];
    kinds.extend(http_kinds(only));
    let lists = [without(with("checks", json!({ "minItems": 1 })), HTTP)]
        .into_iter()
        .chain(lists_with_http());
    kinds.extend(lists.map(|list| without(list, &["check", "check_ttl"])));
    kinds.into()
}
