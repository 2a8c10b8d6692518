//! The directives with which nginx reports each request to the daemon. They leave the operator's own
//! access log as it is.
//!
//! A level of the configuration with any `access_log` inherits none, and `access_log off` cancels the
//! others of its level. So the place of our directive depends on the operator's block `http`:
//!
//! | that block has | our directive is in |
//! |---|---|
//! | a log | that block |
//! | no `access_log` | that block, together with the log that nginx would have by default |
//! | `access_log off` | each of our servers |
//!
//! An include with an `access_log` of its own gets our directive too.

use serde::Serialize;

/// Each field has a list with one item for each try.
const FORMAT: &str =
    "|$upstream_addr|$upstream_status|$upstream_header_time|$upstream_response_time";

/// What the operator's block `http` says about `access_log`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum OwnLog {
    #[default]
    Default,
    Configured,
    Off,
}

/// The variable `request_log` of the template.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) struct RequestLog {
    directive: String,
    /// Whether each server needs the directive.
    is_in_servers: bool,
    /// What precedes the text of the template.
    #[serde(skip)]
    head: String,
}

impl RequestLog {
    /// `default_file` is the log that nginx was compiled with.
    #[cfg_attr(
        not(feature = "io"),
        allow(dead_code, reason = "only installers count")
    )]
    pub(crate) fn new(socket: &str, own: OwnLog, default_file: &str) -> Self {
        let directive = format!(
            "access_log \"syslog:server=unix:{socket},nohostname\" hivemind_requests if=$upstream_addr;"
        );
        let mut head = format!("log_format hivemind_requests \"{FORMAT}\";\n");
        if own == OwnLog::Default {
            head += &format!("access_log \"{default_file}\";\n");
        }
        if own != OwnLog::Off {
            head += &format!("{directive}\n");
        }
        RequestLog {
            directive,
            is_in_servers: own == OwnLog::Off,
            head,
        }
    }

    /// Adds the directives of the block `http` to the text of a template, after its first comment.
    pub(crate) fn add_to(&self, text: &mut String) {
        let start = match text.find('\n') {
            Some(end) if text.starts_with('#') => end + 1,
            _ => 0,
        };
        text.insert_str(start, &self.head);
    }
}
