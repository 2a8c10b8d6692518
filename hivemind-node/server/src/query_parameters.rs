//! Parses and checks the query parameters of a request.

use std::time::Duration;

use axum::extract::Query;
use axum::http::Uri;
use hivemind_api::DEFAULT_HTTP_PORT;
use hivemind_api::model::ApiErrorKind;
use hivemind_core::wire::region::RegionName;
use serde::Deserialize;

use super::api_error::ApiError;
use super::cursor::{self, Cursor};
use super::record_parameters::{REVISION_PATTERN, RecordParameters, parse_duration};

/// The largest and default number of items in a page.
pub(super) const MAX_PAGE: u16 = 1000;
/// The longest value of `after` in a list that is sorted by name.
pub(super) const MAX_AFTER_LENGTH: usize = 160;

/// A query parameter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Parameter {
    /// `after` as a position in the event log.
    AfterPosition,
    /// `after` as the value of `next` from the previous page.
    AfterName,
    /// `limit`.
    Limit,
    /// `consistency`.
    Consistency,
    /// `dry_run`.
    DryRun,
    /// `port`.
    Port,
    /// `prefix` of keys.
    Prefix,
    /// `after` as a key.
    AfterKey,
    /// `after` as a revision.
    AfterRevision,
    /// `after` as a number from the last response.
    AfterNumber,
    /// `from` as the position of a reader.
    From,
    /// `filter` for subjects.
    Filter,
    /// `table`.
    Table,
    /// `region`.
    Region,
    /// `ttl`.
    Ttl,
    /// `wait`.
    Wait,
    /// `max_stale`.
    MaxStale,
    /// `consistency` of a read of records.
    RecordConsistency,
    /// `passwords`.
    Passwords,
    /// The header `If-Match`.
    IfMatch,
    /// The header `If-None-Match`.
    IfNoneMatch,
    /// The header `If-None-Match` of a read.
    KnownRevision,
    /// The header `Idempotency-Key`.
    IdempotencyKey,
}

impl Parameter {
    pub(super) fn name(self) -> &'static str {
        match self {
            Parameter::AfterPosition | Parameter::AfterName | Parameter::AfterKey | Parameter::AfterRevision | Parameter::AfterNumber => {
                "after"
            }
            Parameter::Limit => "limit",
            Parameter::Consistency | Parameter::RecordConsistency => "consistency",
            Parameter::DryRun => "dry_run",
            Parameter::Port => "port",
            Parameter::Prefix => "prefix",
            Parameter::From => "from",
            Parameter::Filter => "filter",
            Parameter::Table => "table",
            Parameter::Region => "region",
            Parameter::Ttl => "ttl",
            Parameter::Wait => "wait",
            Parameter::MaxStale => "max_stale",
            Parameter::Passwords => "passwords",
            Parameter::IfMatch => "If-Match",
            Parameter::IfNoneMatch | Parameter::KnownRevision => "If-None-Match",
            Parameter::IdempotencyKey => "Idempotency-Key",
        }
    }

    /// Whether it is a header, and not in the query.
    pub(super) fn is_header(self) -> bool {
        matches!(self, Parameter::IfMatch | Parameter::IfNoneMatch | Parameter::KnownRevision | Parameter::IdempotencyKey)
    }

    pub(super) fn description(self) -> &'static str {
        match self {
            Parameter::AfterPosition => "Return events after this position. Default: from the first one; in a stream, only new ones.",
            Parameter::AfterName | Parameter::AfterKey => "The value of `next` from the previous page.",
            Parameter::AfterRevision => "With `wait`: the revision that the client has. Default: 0, it has none.",
            Parameter::Limit => "The maximum number of items in the page.",
            Parameter::Consistency => "`linearizable` waits until the node has everything that was committed before the request.",
            Parameter::DryRun => "Only check whether the request would succeed.",
            Parameter::Port => "The port of the targets, for example 9100 for the node exporter. Default: 6553.",
            Parameter::Prefix => "Only keys that start with this text, such as `settings/`.",
            Parameter::From => "`start`: from the oldest record. `new`: only new ones. A revision: the records after it.",
            Parameter::Filter => {
                "Only these subjects. `*` stands for one part, and a final `>` for all remaining ones: `eu.>`. Spaces separate several filters."
            }
            Parameter::Table => "The table. Default: `kv`.",
            Parameter::AfterNumber => {
                "Continue after this: `next` of the last response, or the number of bytes of output that the client has."
            }
            Parameter::Region => "The region that has the records. Default: `global`.",
            Parameter::Ttl => "Delete the key after this time, such as `30s`.",
            Parameter::Wait => "Wait up to this time for something new, such as `30s`. At most one minute.",
            Parameter::MaxStale => {
                "Fail if the node has had no contact with the leader for longer than this, such as `5min`. Default: never, because old answers are \
                 better than none."
            }
            Parameter::RecordConsistency => {
                "`linearizable`: the response has everything that was acknowledged before the request. `local`: it can be slightly older, and \
                 also works without a majority of the voters."
            }
            Parameter::Passwords => "`shown`: endpoints have their user names and passwords. `hidden`: they have `***` in their place.",
            Parameter::IfMatch => "Only if the newest record has this revision: `\"17\"`. `*`: only if there is one.",
            Parameter::IfNoneMatch => "`*`: only if there is none yet.",
            Parameter::KnownRevision => "The revision that the client has: `\"17\"`. If it is still the newest, the response is empty.",
            Parameter::IdempotencyKey => {
                "Any text that identifies this request. If the client repeats it with the same key, because the response was lost, it has no \
                 further effect. The last 16,384 writes are known."
            }
        }
    }

    pub(super) fn schema(self) -> serde_json::Value {
        match self {
            Parameter::AfterPosition => serde_json::json!({ "type": "string", "pattern": cursor::PATTERN }),
            Parameter::AfterName => serde_json::json!({ "type": "string", "maxLength": MAX_AFTER_LENGTH }),
            Parameter::Limit => serde_json::json!({ "type": "integer", "minimum": 1, "maximum": MAX_PAGE, "default": MAX_PAGE }),
            Parameter::Consistency => serde_json::json!({ "type": "string", "enum": ["local", "linearizable"], "default": "local" }),
            Parameter::DryRun => serde_json::json!({ "type": "boolean", "default": false }),
            Parameter::Port => serde_json::json!({ "type": "integer", "minimum": 1, "maximum": 65_535, "default": DEFAULT_HTTP_PORT }),
            Parameter::Prefix => serde_json::json!({ "type": "string", "maxLength": 512 }),
            Parameter::AfterKey => serde_json::json!({ "type": "string", "pattern": SUBJECT_PATTERN, "maxLength": 512 }),
            Parameter::AfterRevision | Parameter::AfterNumber => serde_json::json!({ "type": "string", "pattern": REVISION_PATTERN }),
            Parameter::From => serde_json::json!({ "type": "string", "pattern": "^(start|new|[0-9]{1,19})$" }),
            Parameter::Filter => serde_json::json!({ "type": "string", "pattern": FILTER_PATTERN, "maxLength": 512, "default": ">" }),
            Parameter::Table => serde_json::json!({ "type": "string", "pattern": STREAM_PATTERN, "default": "kv" }),
            Parameter::Region => serde_json::json!({ "type": "string", "pattern": REGION_PATTERN, "default": RegionName::GLOBAL }),
            Parameter::Ttl => serde_json::json!({ "type": "string", "pattern": "^[1-9][0-9]{0,8}(ms|s|m|min|h|d)$" }),
            Parameter::MaxStale | Parameter::Wait => serde_json::json!({ "type": "string", "pattern": "^[0-9]{1,9}(ms|s|m|min|h|d)$" }),
            Parameter::RecordConsistency => {
                serde_json::json!({ "type": "string", "enum": ["linearizable", "local"], "default": "linearizable" })
            }
            Parameter::Passwords => serde_json::json!({ "type": "string", "enum": ["hidden", "shown"], "default": "hidden" }),
            Parameter::IfMatch => serde_json::json!({ "type": "string", "pattern": "^([*]|[0-9]{1,18}|\"[0-9]{1,18}\")$" }),
            Parameter::IfNoneMatch => serde_json::json!({ "type": "string", "enum": ["*"] }),
            Parameter::KnownRevision => serde_json::json!({ "type": "string" }),
            Parameter::IdempotencyKey => serde_json::json!({ "type": "string", "minLength": 1, "maxLength": 255 }),
        }
    }
}

/// The name of a region, as a regular expression.
pub(super) const REGION_PATTERN: &str = "^[a-z0-9_-]{1,24}$";
/// The name of a stream, as a regular expression.
pub(super) const STREAM_PATTERN: &str = "^[a-z0-9_-]{1,64}$";
/// Subjects, keys and filters, as a regular expression. The stream checks their parts.
pub(super) const SUBJECT_PATTERN: &str = r"^[^\s\x00-\x1f\x7f-\x9f]+$";
/// One or several filters, with spaces between them.
const FILTER_PATTERN: &str = r"^[^\s\x00-\x1f\x7f-\x9f]+( [^\s\x00-\x1f\x7f-\x9f]+)*$";

/// The parameters as text.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RawQuery {
    pub(super) after: Option<String>,
    limit: Option<String>,
    pub(super) consistency: Option<String>,
    dry_run: Option<String>,
    port: Option<String>,
    pub(super) prefix: Option<String>,
    pub(super) from: Option<String>,
    pub(super) filter: Option<String>,
    pub(super) table: Option<String>,
    pub(super) region: Option<String>,
    pub(super) ttl: Option<String>,
    pub(super) wait: Option<String>,
    max_stale: Option<String>,
    passwords: Option<String>,
}

/// The parameters of a query.
#[derive(Debug)]
pub(super) struct QueryParameters {
    pub(super) after_position: Option<Cursor>,
    pub(super) after_name: Option<String>,
    pub(super) limit: usize,
    pub(super) linearizable: bool,
    pub(super) dry_run: bool,
    pub(super) port: u16,
    pub(super) max_stale: Option<Duration>,
    pub(super) shows_passwords: bool,
    pub(super) records: RecordParameters,
}

pub(super) fn bad_query(detail: impl Into<String>) -> ApiError {
    ApiError::new(ApiErrorKind::BadQuery, detail)
}

/// Parses a query. `allowed` are the parameters that the path supports.
pub(super) fn parse(uri: &Uri, allowed: &[Parameter]) -> Result<QueryParameters, ApiError> {
    let Query(raw) = Query::<RawQuery>::try_from_uri(uri).map_err(|error| bad_query(error.body_text()))?;
    let given = [
        ("after", raw.after.is_some()),
        ("limit", raw.limit.is_some()),
        ("consistency", raw.consistency.is_some()),
        ("dry_run", raw.dry_run.is_some()),
        ("port", raw.port.is_some()),
        ("prefix", raw.prefix.is_some()),
        ("from", raw.from.is_some()),
        ("filter", raw.filter.is_some()),
        ("table", raw.table.is_some()),
        ("region", raw.region.is_some()),
        ("ttl", raw.ttl.is_some()),
        ("wait", raw.wait.is_some()),
        ("max_stale", raw.max_stale.is_some()),
        ("passwords", raw.passwords.is_some()),
    ];
    if let Some((name, _)) = given.into_iter().find(|(name, given)| *given && allowed.iter().all(|parameter| parameter.name() != *name)) {
        return Err(bad_query(format!("this path does not support the parameter `{name}`")));
    }
    let records = RecordParameters::parse(&raw, allowed)?;
    let limit = usize::from(MAX_PAGE);
    let mut query = QueryParameters {
        after_position: None,
        after_name: None,
        limit,
        linearizable: false,
        dry_run: false,
        port: DEFAULT_HTTP_PORT,
        max_stale: raw.max_stale.as_deref().map(|text| parse_duration("max_stale", text)).transpose()?,
        shows_passwords: parse_choice("passwords", raw.passwords.as_deref(), [("hidden", false), ("shown", true)])?,
        records,
    };
    if let Some(limit) = raw.limit {
        let number = limit.parse::<u16>().ok().filter(|limit| (1..=MAX_PAGE).contains(limit));
        query.limit = number.ok_or_else(|| bad_query(format!("`limit` must be a number from 1 to {MAX_PAGE}")))?.into();
    }
    if allowed.contains(&Parameter::Consistency) {
        query.linearizable = parse_choice("consistency", raw.consistency.as_deref(), [("local", false), ("linearizable", true)])?;
    }
    if let Some(port) = raw.port {
        let number = port.parse::<u16>().ok().filter(|port| *port > 0);
        query.port = number.ok_or_else(|| bad_query("`port` must be a number from 1 to 65535"))?;
    }
    query.dry_run = parse_choice("dry_run", raw.dry_run.as_deref(), [("false", false), ("true", true)])?;
    match raw.after {
        Some(after) if allowed.contains(&Parameter::AfterPosition) => {
            query.after_position = Some(parse_position("`after`", &after)?);
        }
        Some(_) if !allowed.contains(&Parameter::AfterName) => {}
        Some(after) if after.chars().count() > MAX_AFTER_LENGTH => {
            return Err(bad_query(format!(
                "`after` is longer than {MAX_AFTER_LENGTH} characters; use the value of `next` from the previous page"
            )));
        }
        after => query.after_name = after,
    }
    Ok(query)
}

/// Parses a position that a client sent. `source` names the parameter or header in the error.
pub(super) fn parse_position(source: &str, text: &str) -> Result<Cursor, ApiError> {
    Cursor::parse(text).ok_or_else(|| bad_query(format!("{source} is not a valid position; an example is 1.0-7")))
}

pub(super) fn parse_choice(name: &str, raw: Option<&str>, choices: [(&str, bool); 2]) -> Result<bool, ApiError> {
    let Some(raw) = raw else { return Ok(false) };
    let chosen = choices.iter().find(|(choice, _)| *choice == raw);
    chosen.map(|(_, value)| *value).ok_or_else(|| bad_query(format!("`{name}` must be `{}` or `{}`", choices[0].0, choices[1].0)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const ALL: &[Parameter] = &[Parameter::AfterPosition, Parameter::Limit, Parameter::Consistency, Parameter::DryRun];

    fn parse_query(query: &str, allowed: &[Parameter]) -> Result<QueryParameters, ApiErrorKind> {
        parse(&format!("/x?{query}").parse().unwrap(), allowed).map_err(|error| error.kind)
    }

    #[test]
    fn a_query_with_an_invalid_parameter_is_rejected() {
        let query = parse_query("after=1.0-7&limit=5&consistency=linearizable&dry_run=true", ALL).unwrap();
        assert_eq!(query.after_position.unwrap().index, 7);
        assert!(query.limit == 5 && query.linearizable && query.dry_run);
        for bad in [
            "after=x",
            "limit=0",
            "limit=1001",
            "limit=",
            "limit=-1",
            "consistency=LOCAL",
            "dry_run=1",
            "x=1",
            "limit=1&limit=1",
            "limit=%ff",
        ] {
            assert!(parse_query(bad, ALL).is_err(), "{bad}");
        }
        assert_eq!(parse_query("limit=5", &[]).unwrap_err(), ApiErrorKind::BadQuery);
        assert_eq!(parse_query("after=w%2Fx", &[Parameter::AfterName]).unwrap().after_name.unwrap(), "w/x");
        assert!(parse_query(&format!("after={}", "x".repeat(161)), &[Parameter::AfterName]).is_err());
    }
}
