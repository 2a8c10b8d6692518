//! The body of a request whose route has none. It is ignored, unless the client seems to rely on
//! it.

use axum::http::Uri;
use hivemind_base::text_file;
use serde_json::{Map, Value};

use crate::api_error::ApiError;
use crate::operation::{Method, Operation};
use crate::query::parameter::{DRY_RUN, IF_MATCH};

/// Returns whether the response must name the body as ignored.
///
/// Refuses a body with a parameter that belongs in the query, such as `{"dry_run": true}` or
/// `region=eu`. Without that parameter, the request would change something else than the client
/// intends.
pub(crate) fn check(operation: &Operation, uri: &Uri, body: &[u8]) -> Result<bool, ApiError> {
    // The body of a read has no meaning (RFC 9110, section 9.3.1).
    let is_read = matches!(operation.method, Method::Get | Method::Options);
    // Clients send a key or an entry with its deletion. Their conditions are in headers.
    let deletes_entry =
        operation.method == Method::Delete && operation.parameters.contains(&IF_MATCH);
    if is_read || deletes_entry {
        return Ok(false);
    }

    let query = form_fields(uri.query().unwrap_or_default().as_bytes());
    let fields = json_fields(body).unwrap_or_else(|| loose_fields(body));
    for (name, value) in &fields {
        let is_meant = |known: &str| letters(name).eq(letters(known));
        let is_parameter = operation
            .query_and_headers()
            .any(|parameter| is_meant(parameter.name));
        let asks_for_dry_run = is_meant(DRY_RUN.name);
        let is_redundant = value == "false"
            || query
                .iter()
                .any(|(sent, sent_value)| is_meant(sent) && sent_value == value);
        if (is_parameter || asks_for_dry_run) && !is_redundant {
            let detail =
                "this request has no body; nothing was changed; send its parameters in the query";
            return Err(ApiError::bad_request(detail));
        }
    }
    Ok(!fields.is_empty())
}

/// The names and values of a JSON object, as a query would have them. Many clients send `{}` or
/// `null` for nothing.
fn json_fields(body: &[u8]) -> Option<Vec<(String, String)>> {
    let object: Option<Map<String, Value>> =
        serde_json::from_str(&text_file::decode(body).ok()?).ok()?;
    let as_text = |(name, value)| match value {
        Value::Null => None,
        Value::String(text) => Some((name, text)),
        other => Some((name, other.to_string())),
    };
    Some(object.into_iter().flatten().filter_map(as_text).collect())
}

/// The part of a name that all its spellings share: `dry_run`, `dry-run` and `dryRun`.
fn letters(name: &str) -> impl Iterator<Item = char> {
    name.chars()
        .filter(char::is_ascii_alphanumeric)
        .map(|char| char.to_ascii_lowercase())
}

/// The names and values of a form, or of JSON whose quotes a shell has removed: `{dry_run:true}`.
fn loose_fields(body: &[u8]) -> Vec<(String, String)> {
    let as_form = String::from_utf8_lossy(body)
        .replace(':', "=")
        .replace(',', "&");
    form_fields(as_form.as_bytes())
}

fn form_fields(text: &[u8]) -> Vec<(String, String)> {
    form_urlencoded::parse(text.trim_ascii())
        .into_owned()
        .collect()
}
