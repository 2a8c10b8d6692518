//! The query parameters and headers of requests for records.

use std::time::Duration;

use axum::http::{HeaderMap, HeaderName, header};
use hivemind_api::model::ApiErrorKind;
use hivemind_core::duration_text;
use hivemind_core::regions::{DEFAULT_TABLE, ReadStart, Revision, StreamName, Subject, SubjectFilter};
use hivemind_core::wire::region::RegionName;

use super::api_error::ApiError;
use super::query_parameters::{Parameter, RawQuery, bad_query, parse_choice};

/// The header that identifies a write, so that a client can repeat it safely (draft-ietf-httpapi-idempotency-key-header).
pub(super) const IDEMPOTENCY_KEY: HeaderName = HeaderName::from_static("idempotency-key");
/// The maximum time that a request waits for records. Longer times count as this one.
const MAX_WAIT: Duration = Duration::from_mins(1);
/// The maximum number of digits of a number in a duration.
const MAX_DURATION_DIGITS: usize = 9;
/// The maximum length of the value of [`IDEMPOTENCY_KEY`].
const MAX_IDEMPOTENCY_KEY: usize = 255;
/// Revisions, as a regular expression.
pub(super) const REVISION_PATTERN: &str = "^[0-9]{1,19}$";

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
    pub(super) from: Option<ReadStart>,
    pub(super) filter: SubjectFilter,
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
    pub(super) fn parse(raw: &RawQuery, allowed: &[Parameter]) -> Result<Self, ApiError> {
        let after = |parameter| raw.after.as_deref().filter(|_| allowed.contains(&parameter));
        let after_key = after(Parameter::AfterKey).map(Subject::new).transpose();
        let after_revision = after(Parameter::AfterRevision).map(|text| {
            parse_revision(text).ok_or_else(|| bad_query("`after` must be a revision, which is the value of the header `ETag`: 17"))
        });
        let after_number =
            after(Parameter::AfterNumber).map(|text| parse_revision(text).ok_or_else(|| bad_query("`after` must be a number")));
        let filter = raw.filter.as_deref().map(SubjectFilter::new).transpose();
        let table = StreamName::new(raw.table.as_deref().unwrap_or(DEFAULT_TABLE));
        let region = RegionName::new(raw.region.as_deref().unwrap_or(RegionName::GLOBAL));
        let is_stale = match allowed.contains(&Parameter::RecordConsistency) {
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
        Ok(RecordParameters {
            prefix,
            after_key: after_key.map_err(|error| bad_query(format!("`after`: {error}")))?,
            after_revision: after_revision.or(after_number).transpose()?.unwrap_or_default(),
            from: raw.from.as_deref().map(parse_start).transpose().map_err(bad_query)?,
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

/// Parses the position of a reader: `start`, `new`, or a revision.
pub(super) fn parse_start(text: &str) -> Result<ReadStart, String> {
    match text {
        "start" => Ok(ReadStart::Oldest),
        "new" => Ok(ReadStart::Newest),
        _ => parse_revision(text).map(ReadStart::After).ok_or_else(|| "`from` must be `start`, `new`, or a revision".to_owned()),
    }
}

pub(super) fn parse_revision(text: &str) -> Option<Revision> {
    let is_number = (1..=19).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_digit());
    if is_number { text.parse().ok().map(Revision) } else { None }
}

pub(super) fn parse_duration(name: &str, text: &str) -> Result<Duration, ApiError> {
    let digits = text.bytes().take_while(u8::is_ascii_digit).count();
    if digits > MAX_DURATION_DIGITS || text.contains(char::is_whitespace) {
        return Err(bad_query(format!("`{name}` must be a time such as 30s, with at most {MAX_DURATION_DIGITS} digits")));
    }
    duration_text::parse(text).map_err(|error| bad_query(format!("`{name}`: {error}")))
}

/// The value of a header that may occur once.
fn single<'a>(headers: &'a HeaderMap, name: &HeaderName) -> Result<Option<&'a str>, ApiError> {
    let mut values = headers.get_all(name).iter();
    let (first, second) = (values.next(), values.next());
    let text = first.map(|value| value.to_str().ok().filter(|_| second.is_none()));
    match text {
        Some(None) => Err(ApiError::new(ApiErrorKind::BadRequest, format!("the header `{name}` is invalid or repeated"))),
        Some(text) => Ok(text),
        None => Ok(None),
    }
}

/// The revision that a key must have, from the headers `If-Match: "17"` and `If-None-Match: *` (RFC 9110, section 13.1). 0: it must not exist.
/// `If-Match: *` is [`Revision::ANY`].
pub(super) fn expected_revision(headers: &HeaderMap) -> Result<Option<Revision>, ApiError> {
    let invalid = |detail: &str| Err(ApiError::new(ApiErrorKind::BadRequest, detail));
    match (single(headers, &header::IF_MATCH)?, single(headers, &header::IF_NONE_MATCH)?) {
        (None, None) => Ok(None),
        (Some(_), Some(_)) => {
            Err(ApiError::new(ApiErrorKind::Changed, "`If-Match` and `If-None-Match: *` cannot both be true; send only one of them"))
        }
        (None, Some("*")) => Ok(Some(Revision(0))),
        (None, Some(_)) => invalid("`If-None-Match` can only be `*`: the key must not exist"),
        (Some("*"), None) => Ok(Some(Revision::ANY)),
        (Some(tag), None) => {
            let text = tag.strip_prefix('"').and_then(|tag| tag.strip_suffix('"')).unwrap_or(tag);
            match parse_revision(text) {
                Some(revision) => Ok(Some(revision)),
                None => invalid("`If-Match` must be a revision, which is the value of the header `ETag`: \"17\""),
            }
        }
    }
}

/// Whether the object in the path must not exist yet, from the header `If-None-Match: *`.
pub(super) fn must_be_new(headers: &HeaderMap) -> Result<bool, ApiError> {
    match expected_revision(headers)? {
        None => Ok(false),
        Some(Revision(0)) => Ok(true),
        Some(_) => Err(ApiError::new(ApiErrorKind::BadRequest, "`If-Match` is only possible for records")),
    }
}

/// The value of the header [`IDEMPOTENCY_KEY`].
pub(super) fn idempotency_key(headers: &HeaderMap) -> Result<Option<&str>, ApiError> {
    match single(headers, &IDEMPOTENCY_KEY)? {
        Some(key) if key.is_empty() || key.len() > MAX_IDEMPOTENCY_KEY => {
            Err(ApiError::new(ApiErrorKind::BadRequest, format!("`Idempotency-Key` must have 1 to {MAX_IDEMPOTENCY_KEY} characters")))
        }
        key => Ok(key),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn expected(headers: &[(HeaderName, &str)]) -> Result<Option<u64>, ApiErrorKind> {
        let headers = headers.iter().map(|(name, value)| (name.clone(), value.parse().unwrap())).collect();
        expected_revision(&headers).map(|expected| expected.map(|revision| revision.0)).map_err(|error| error.kind)
    }

    #[test]
    fn a_condition_is_a_revision_or_that_the_key_does_not_exist() {
        assert_eq!(expected(&[]), Ok(None));
        assert_eq!(expected(&[(header::IF_MATCH, "\"17\"")]), Ok(Some(17)));
        assert_eq!(expected(&[(header::IF_MATCH, "17")]), Ok(Some(17)));
        assert_eq!(expected(&[(header::IF_NONE_MATCH, "*")]), Ok(Some(0)));
        assert_eq!(expected(&[(header::IF_MATCH, "*")]), Ok(Some(Revision::ANY.0)));
        for invalid in ["\"*\"", "W/\"17\"", "\"17", "\"17\", \"18\"", "", "-1", "99999999999999999999"] {
            assert_eq!(expected(&[(header::IF_MATCH, invalid)]), Err(ApiErrorKind::BadRequest), "{invalid}");
        }
        assert_eq!(expected(&[(header::IF_NONE_MATCH, "\"17\"")]), Err(ApiErrorKind::BadRequest));
        assert_eq!(expected(&[(header::IF_MATCH, "1"), (header::IF_NONE_MATCH, "*")]), Err(ApiErrorKind::Changed));
    }
}
