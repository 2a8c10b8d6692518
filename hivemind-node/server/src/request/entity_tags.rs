//! Reads the revisions in the headers `ETag`, `If-Match` and `If-None-Match` (RFC 9110, section
//! 8.8.3).

use axum::http::{HeaderMap, HeaderName, header};
use axum::response::Response;
use hivemind_core::regions::Revision;

use crate::api_error::ApiError;
use crate::query::read_start::parse_revision;

/// The revision of what does not exist.
pub(crate) const ABSENT: Revision = Revision(0);

/// The value of `If-Match` or `If-None-Match`.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Tags {
    Any,
    /// Without the tags that cannot match.
    List(Vec<Revision>),
}

impl Tags {
    /// `None` without the header. Weak tags count only in `If-None-Match`.
    pub(crate) fn of(headers: &HeaderMap, name: HeaderName) -> Result<Option<Tags>, ApiError> {
        let lines: Vec<_> = headers
            .get_all(&name)
            .iter()
            .map(|line| String::from_utf8_lossy(line.as_bytes()))
            .collect();
        let invalid = || {
            let detail = format!(
                "`{name}` must be `*`, or revisions, which are values of the header `ETag`: \"17\""
            );
            ApiError::bad_request(detail)
        };
        (!lines.is_empty())
            .then(|| {
                Tags::parse(&lines.join(","), name == header::IF_NONE_MATCH).ok_or_else(invalid)
            })
            .transpose()
    }

    /// A revision may lack its quotes.
    fn parse(text: &str, counts_weak: bool) -> Option<Tags> {
        if text == "*" {
            return Some(Tags::Any);
        }
        let is_separator = |c| matches!(c, ',' | ' ' | '\t');
        let mut rest = text.trim_start_matches(is_separator);
        let mut revisions = Vec::new();
        loop {
            let (is_weak, tag) = rest
                .strip_prefix("W/")
                .map_or((false, rest), |tag| (true, tag));
            let (revision, after) = match tag.strip_prefix('"') {
                Some(quoted) => quoted
                    .split_once('"')
                    .map(|(tag, after)| (parse_revision(tag), after))?,
                None => {
                    let (tag, after) = tag.split_at(tag.find(is_separator).unwrap_or(tag.len()));
                    (Some(parse_revision(tag)?), after)
                }
            };
            if counts_weak || !is_weak {
                revisions.extend(revision);
            }
            rest = after.trim_start_matches(is_separator);
            if rest.is_empty() {
                return Some(Tags::List(revisions));
            }
        }
    }

    pub(crate) fn matches(&self, found: Revision) -> bool {
        match self {
            Tags::Any => found != ABSENT,
            Tags::List(revisions) => revisions.contains(&found),
        }
    }
}

pub(crate) fn revision_of(response: &Response) -> Option<Revision> {
    parse_revision(
        response
            .headers()
            .get(header::ETAG)?
            .to_str()
            .ok()?
            .trim_matches('"'),
    )
}

/// The newest revision that the client has, according to `If-None-Match`.
pub(crate) fn known_revision(headers: &HeaderMap) -> Option<Revision> {
    if let Tags::List(known) = Tags::of(headers, header::IF_NONE_MATCH).ok()?? {
        known.into_iter().max()
    } else {
        None
    }
}

/// Whether the client has the revision of this response already.
pub(crate) fn is_known(headers: &HeaderMap, response: &Response) -> bool {
    let known = Tags::of(headers, header::IF_NONE_MATCH).ok().flatten();
    known
        .zip(revision_of(response))
        .is_some_and(|(known, found)| known == Tags::Any || known.matches(found))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_header_has_a_list_of_tags_of_which_only_revisions_can_match() {
        let list = |revisions: &[u64]| {
            Some(Tags::List(
                revisions.iter().copied().map(Revision).collect(),
            ))
        };
        assert_eq!(Tags::parse("*", false), Some(Tags::Any));
        assert_eq!(Tags::parse("17", false), list(&[17]));
        assert_eq!(
            Tags::parse(r#""17", W/"18",,"a,19", "*" ,20"#, false),
            list(&[17, 20])
        );
        assert_eq!(Tags::parse(r#"W/"18""#, true), list(&[18]));
        for invalid in ["\"17", "", ",", "-1", "99999999999999999999", "*, 17", "W/"] {
            assert_eq!(Tags::parse(invalid, true), None, "{invalid}");
        }
    }
}
