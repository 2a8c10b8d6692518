//! Refuses the spellings of a path that would get around its include.
//!
//! nginx chooses a location by the decoded and normalized path, but passes the request on as the
//! client wrote it. An application may read that text differently:
//!
//! | request | nginx | some applications |
//! |---|---|---|
//! | `/admin/../x` | `/x` | below `/admin/` |
//! | `/x/..;/admin/` | below `/x/` | `/admin/` |
//! | `/ADMIN/`, `/admin;a/`, `/admin\users` | not below `/admin/` | below `/admin/` |

use std::fmt::Write as _;

use serde::Serialize;

use crate::claim::Claim;

/// A segment `.` or `..` in the path of a request, in any encoding.
const DOT_SEGMENT: &str = r"^[^?]*(?:/|\x5c|%2f|%5c)(?:[.]|%2e){1,2}(?:$|[/?#;\x5c]|%2f|%5c|%3b)";
/// What an application may take for a slash, with the parameters of the segment before it.
const SEPARATOR: &str = r"(?:(?:;[^/\x5c]*+)?+[/\x5c])++";
/// What may follow the last segment of a path.
const END: &str = r"(?:$|[/;\x5c\s])";

/// Regular expressions for the requests that a server refuses.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(super) struct PathGuards {
    /// For `$request_uri`, in any letter case.
    request_uri: &'static str,
    /// For `$uri`: one for each path with an include.
    uri: Vec<String>,
}

/// The guards for the routes of one server name. `None` if no route has an include.
pub(super) fn path_guards(claims: &[Claim<'_>]) -> Option<PathGuards> {
    let has_include = |claim: &&Claim<'_>| claim.content.include.is_some();
    claims.iter().find(has_include)?;
    let guarded = claims.iter().filter(has_include);
    Some(PathGuards {
        request_uri: DOT_SEGMENT,
        uri: guarded
            .filter(|claim| claim.path != "/")
            .map(|claim| other_spellings(&claim.path, claims))
            .collect(),
    })
}

/// Matches what an application may take for a path, unless nginx has a route for that spelling.
fn other_spellings(path: &str, claims: &[Claim<'_>]) -> String {
    let lower_case = path.to_ascii_lowercase();
    let mut pattern = "^".to_owned();
    for claim in claims {
        if claim.path.to_ascii_lowercase().starts_with(&lower_case) {
            let _ = match claim.path.strip_suffix('/') {
                Some(folder) => write!(pattern, r"(?!{}(?:/|\z))", escaped(folder)),
                None => write!(pattern, "(?!{})", escaped(&claim.path)),
            };
        }
    }
    pattern.push_str("(?i)");
    for segment in path.split('/').filter(|segment| !segment.is_empty()) {
        pattern.push_str(SEPARATOR);
        pattern.push_str(&escaped(segment));
    }
    if path.ends_with('/') {
        pattern.push_str(END);
    }
    pattern
}

/// A regular expression that matches only this text.
pub(super) fn escaped(text: &str) -> String {
    let mut pattern = String::new();
    for byte in text.bytes() {
        if byte.is_ascii_alphanumeric() || byte == b'/' {
            pattern.push(byte.into());
        } else {
            let _ = write!(pattern, r"\x{byte:02x}");
        }
    }
    pattern
}
