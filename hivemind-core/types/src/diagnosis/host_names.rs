//! Adds the names of hosts to the message of a problem.
//!
//! A member describes a symptom from its own point of view: "this host has no contact". The names
//! are added only for display, because the original text merges the reports of several members, and
//! the id of an unnamed symptom is its hash. That also covers the reports of older versions.

use std::collections::BTreeSet;

use super::list::Diagnosis;
use super::symptom::ProblemSubject;
use crate::ids::NodeName;
use crate::problem::ProblemKind;

/// A message names this many hosts, and counts the rest.
pub const MAX_NAMED_HOSTS: usize = 5;
/// How the message of a role begins.
pub const ROLE_REPORT_PREFIX: &str = "the role ";
/// After "this", these words refer to the reporter.
const REPORTER_NOUNS: [&str; 5] = ["host", "node", "machine", "member", "voter"];

impl Diagnosis {
    /// The message for a reader on any host.
    pub fn text(&self) -> String {
        self.text_about(self.affected_hosts().iter().collect())
    }

    /// Like [`text`](Self::text), for a reader who sees neither the reporters nor the further
    /// messages of this problem.
    pub fn summary(&self) -> String {
        let hosts: BTreeSet<&NodeName> = self
            .descriptions()
            .flat_map(Diagnosis::affected_hosts)
            .collect();
        if hosts.is_empty() && self.kind != ProblemKind::AbsentHost {
            let reporters = host_list(self.reported_by.iter().map(NodeName::as_str));
            return format!("{} (reported by {reporters})", self.message);
        }
        self.text_about(hosts)
    }

    /// The reporters, if the message is about them. Empty if they only observe the problem, as
    /// voters do with a lost service.
    pub fn affected_hosts(&self) -> &[NodeName] {
        let is_subject = |member: &NodeName| matches!(&self.subject, ProblemSubject::Host(host) if host == member.as_str());
        let is_local = self.reported_by.iter().any(is_subject)
            || self.kind == ProblemKind::Unreachable
            || self.message.starts_with(ROLE_REPORT_PREFIX)
            || split_at_reporter(&self.message).is_some();
        if is_local { &self.reported_by } else { &[] }
    }

    fn text_about(&self, hosts: BTreeSet<&NodeName>) -> String {
        let reporter = match &self.reported_by[..] {
            [only] => only.as_str(),
            _ => "each of these hosts",
        };
        let mut text = String::new();
        let mut rest = self.message.as_str();
        while let Some((before, after)) = split_at_reporter(rest) {
            text.push_str(before);
            text.push_str(reporter);
            rest = after;
        }
        text.push_str(rest);

        // The names come first, because chats and the timeline truncate long messages.
        let hosts = host_list(hosts.into_iter().map(NodeName::as_str));
        if hosts.is_empty() || text.starts_with(&format!("{hosts} ")) {
            return text;
        }
        format!("{hosts}: {text}")
    }
}

/// The text before and after the first phrase like "this host".
fn split_at_reporter(text: &str) -> Option<(&str, &str)> {
    text.match_indices(['t', 'T']).find_map(|(start, _)| {
        let rest = text[start + 1..].strip_prefix("his ")?;
        let end = rest.find(|c: char| !c.is_alphanumeric());
        let (noun, after) = rest.split_at(end.unwrap_or(rest.len()));
        REPORTER_NOUNS
            .contains(&noun)
            .then_some((&text[..start], after))
    })
}

/// Joins up to [`MAX_NAMED_HOSTS`] names, and counts the rest.
pub fn host_list<'a>(mut names: impl Iterator<Item = &'a str>) -> String {
    let named = Vec::from_iter(names.by_ref().take(MAX_NAMED_HOSTS)).join(", ");
    match names.count() {
        0 => named,
        more => format!("{named} and {more} more"),
    }
}
