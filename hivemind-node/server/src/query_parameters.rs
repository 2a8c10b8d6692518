//! Parses and checks the query parameters of a request.

use std::time::Duration;

use axum::extract::Query;
use axum::http::Uri;
use hivemind_api::DEFAULT_HTTP_PORT;
use hivemind_api::model::{ApiErrorKind, TimelineEntry};
use hivemind_core::duration_text;
use hivemind_core::regions::{DEFAULT_TABLE, Revision, StreamName, Subject, SubjectFilter};
use hivemind_core::wire::region::RegionName;
use hivemind_services::timeline::Selection;
use serde::Deserialize;

use super::api_error::ApiError;
use super::cursor::Cursor;
use super::parameter::{self, MAX_AFTER_LENGTH, MAX_PAGE, Parameter};
use super::read_start::{Start, longest_number, parse_revision};

/// The maximum time that a request waits for records. Longer times count as this one.
const MAX_WAIT: Duration = Duration::from_mins(1);
/// The maximum number of digits of a number in a duration.
const MAX_DURATION_DIGITS: usize = 9;

/// The parameters as text.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct RawQuery {
    after: Option<String>,
    limit: Option<String>,
    consistency: Option<String>,
    dry_run: Option<String>,
    port: Option<String>,
    prefix: Option<String>,
    from: Option<String>,
    filter: Option<String>,
    revision: Option<String>,
    table: Option<String>,
    region: Option<String>,
    ttl: Option<String>,
    wait: Option<String>,
    max_stale: Option<String>,
    passwords: Option<String>,
    since: Option<String>,
    until: Option<String>,
    host: Option<String>,
    service: Option<String>,
    kind: Option<String>,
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
    pub(super) since: Option<Start>,
    pub(super) until: Option<Start>,
    /// The host, service and kind of entries.
    pub(super) timeline: Selection,
    pub(super) records: RecordParameters,
}

/// The parameters of a request for records.
#[derive(Debug)]
pub(super) struct RecordParameters {
    /// The text with which keys start.
    pub(super) prefix: String,
    /// The last key of the previous page.
    pub(super) after_key: Option<Subject>,
    /// The revision that the client knows, or another number after which it continues.
    pub(super) after_revision: Revision,
    /// Where to start. `None`: the default of the path.
    pub(super) from: Option<Start>,
    pub(super) filter: SubjectFilter,
    /// Whether the client has given a filter, or a prefix that is not empty.
    pub(super) has_selection: bool,
    /// The revision at which the client wants the keys.
    pub(super) revision: Option<Revision>,
    pub(super) table: StreamName,
    pub(super) region: RegionName,
    pub(super) lifetime: Option<Duration>,
    /// How long to wait for records.
    pub(super) wait: Duration,
    /// Whether a slightly older copy is good enough.
    pub(super) is_stale: bool,
    /// Whether the client has asked for the latest data.
    pub(super) must_be_latest: bool,
}

impl RecordParameters {
    pub(super) fn lifetime_ms(&self) -> Option<u64> {
        self.lifetime.map(|lifetime| u64::try_from(lifetime.as_millis()).unwrap_or(u64::MAX))
    }

    /// Parses the parameters. The path supports only the ones in `allowed`.
    fn parse(raw: &RawQuery, allowed: &[Parameter]) -> Result<Self, ApiError> {
        let after = |parameter| raw.after.as_deref().filter(|_| allowed.contains(&parameter));
        let after_key = after(parameter::AFTER_KEY).map(Subject::new).transpose();
        let after_revision = after(parameter::AFTER_REVISION).map(|text| {
            parse_revision(text).ok_or_else(|| bad_query("`after` must be a revision, which is the value of the header `ETag`: 17"))
        });
        let after_number =
            after(parameter::AFTER_NUMBER).map(|text| parse_revision(text).ok_or_else(|| bad_query("`after` must be a number")));
        let filter = raw.filter.as_deref().map(SubjectFilter::new).transpose();
        let table = StreamName::new(raw.table.as_deref().unwrap_or(DEFAULT_TABLE));
        let region = RegionName::new(raw.region.as_deref().unwrap_or(RegionName::GLOBAL));
        let is_stale = match allowed.contains(&parameter::RECORD_CONSISTENCY) {
            true => parse_choice("consistency", raw.consistency.as_deref(), [("linearizable", false), ("local", true)])?,
            false => false,
        };
        let prefix = raw.prefix.clone().unwrap_or_default();
        if prefix.chars().count() > Subject::MAX_LEN {
            return Err(bad_query(format!("`prefix` is longer than {} characters", Subject::MAX_LEN)));
        }
        let ttl = raw.ttl.as_deref().map(|text| parse_duration("ttl", text)).transpose()?;
        if ttl == Some(Duration::ZERO) {
            return Err(bad_query("`ttl` must not be zero"));
        }
        let revision = raw.revision.as_deref().map(|text| parse_revision(text).ok_or_else(|| bad_query("`revision` must be a number")));
        Ok(RecordParameters {
            has_selection: !prefix.is_empty() || raw.filter.is_some(),
            revision: revision.transpose()?,
            prefix,
            after_key: after_key.map_err(|error| bad_query(format!("`after`: {error}")))?,
            after_revision: after_revision.or(after_number).transpose()?.unwrap_or_default(),
            from: raw.from.as_deref().map(Start::parse).transpose().map_err(bad_query)?,
            filter: filter.map_err(|error| bad_query(format!("`filter`: {error}")))?.unwrap_or_else(SubjectFilter::all),
            table: table.map_err(|error| bad_query(format!("`table`: {error}")))?,
            region: region.map_err(|error| bad_query(format!("`region`: {error}")))?,
            lifetime: ttl,
            wait: raw.wait.as_deref().map(|text| parse_duration("wait", text)).transpose()?.unwrap_or_default().min(MAX_WAIT),
            is_stale,
            must_be_latest: raw.consistency.is_some() && !is_stale,
        })
    }
}

fn parse_duration(name: &str, text: &str) -> Result<Duration, ApiError> {
    if longest_number(text) > MAX_DURATION_DIGITS {
        return Err(bad_query(format!("`{name}` must be a time such as 30s, with at most {MAX_DURATION_DIGITS} digits")));
    }
    duration_text::parse(text).map_err(|error| bad_query(format!("`{name}`: {error}")))
}

fn parse_time(name: &str, text: Option<&str>) -> Result<Option<Start>, ApiError> {
    let invalid = |_| bad_query(format!("`{name}` must be an age such as 10min, or a time such as 2026-12-24 or 2026-12-24T18:00:00Z"));
    text.map(Start::parse).transpose().map_err(invalid)
}

fn bad_query(detail: impl Into<String>) -> ApiError {
    ApiError::new(ApiErrorKind::BadQuery, detail)
}

/// Parses a query. `allowed` are the parameters that the path supports.
pub(super) fn parse(uri: &Uri, allowed: &[Parameter]) -> Result<QueryParameters, ApiError> {
    let raw = match uri.query() {
        Some(_) => Query::try_from_uri(uri).map_err(|error| bad_query(error.body_text()))?.0,
        None => RawQuery::default(),
    };
    let given = [
        ("after", raw.after.is_some()),
        ("limit", raw.limit.is_some()),
        ("consistency", raw.consistency.is_some()),
        ("dry_run", raw.dry_run.is_some()),
        ("port", raw.port.is_some()),
        ("prefix", raw.prefix.is_some()),
        ("from", raw.from.is_some()),
        ("filter", raw.filter.is_some()),
        ("revision", raw.revision.is_some()),
        ("table", raw.table.is_some()),
        ("region", raw.region.is_some()),
        ("ttl", raw.ttl.is_some()),
        ("wait", raw.wait.is_some()),
        ("max_stale", raw.max_stale.is_some()),
        ("passwords", raw.passwords.is_some()),
        ("since", raw.since.is_some()),
        ("until", raw.until.is_some()),
        ("host", raw.host.is_some()),
        ("service", raw.service.is_some()),
        ("kind", raw.kind.is_some()),
    ];
    if let Some((name, _)) = given.into_iter().find(|(name, given)| *given && allowed.iter().all(|parameter| parameter.name != *name)) {
        return Err(bad_query(format!("this path does not support the parameter `{name}`")));
    }
    let records = RecordParameters::parse(&raw, allowed)?;
    if raw.kind.as_deref().is_some_and(|kind| !TimelineEntry::KINDS.contains(&kind)) {
        return Err(bad_query(format!("`kind` must be one of {}", TimelineEntry::KINDS.join(", "))));
    }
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
        since: parse_time("since", raw.since.as_deref())?,
        until: parse_time("until", raw.until.as_deref())?,
        timeline: Selection {
            host: raw.host.unwrap_or_default(),
            service: raw.service.unwrap_or_default(),
            kind: raw.kind.unwrap_or_default(),
            ..Selection::default()
        },
        records,
    };
    if let Some(limit) = raw.limit {
        let number = limit.parse::<u16>().ok().filter(|limit| (1..=MAX_PAGE).contains(limit));
        query.limit = number.ok_or_else(|| bad_query(format!("`limit` must be a number from 1 to {MAX_PAGE}")))?.into();
    }
    if allowed.contains(&parameter::CONSISTENCY) {
        query.linearizable = parse_choice("consistency", raw.consistency.as_deref(), [("local", false), ("linearizable", true)])?;
    }
    if let Some(port) = raw.port {
        let number = port.parse::<u16>().ok().filter(|port| *port > 0);
        query.port = number.ok_or_else(|| bad_query("`port` must be a number from 1 to 65535"))?;
    }
    query.dry_run = parse_choice("dry_run", raw.dry_run.as_deref(), [("false", false), ("true", true)])?;
    match raw.after {
        Some(after) if allowed.contains(&parameter::AFTER_POSITION) => {
            query.after_position = Some(parse_position("`after`", &after)?);
        }
        Some(_) if !allowed.contains(&parameter::AFTER_NAME) => {}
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

fn parse_choice(name: &str, raw: Option<&str>, choices: [(&str, bool); 2]) -> Result<bool, ApiError> {
    let Some(raw) = raw else { return Ok(false) };
    let chosen = choices.iter().find(|(choice, _)| *choice == raw);
    chosen.map(|(_, value)| *value).ok_or_else(|| bad_query(format!("`{name}` must be `{}` or `{}`", choices[0].0, choices[1].0)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const ALL: &[Parameter] = &[parameter::AFTER_POSITION, parameter::LIMIT, parameter::CONSISTENCY, parameter::DRY_RUN];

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
        assert_eq!(parse_query("after=w%2Fx", &[parameter::AFTER_NAME]).unwrap().after_name.unwrap(), "w/x");
        assert!(parse_query(&format!("after={}", "x".repeat(161)), &[parameter::AFTER_NAME]).is_err());
    }
}
