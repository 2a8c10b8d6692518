//! The lines that the import prints: one for each thing that Consul has.
//!
//! A line that does not say `same` needs a decision, unless it is only a remark. The operator
//! removes its cause, or accepts its id. The id is a hash of the loss, so it is the same on each
//! host, and a further loss needs a new decision.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_core::printable::Printable;
use serde::Serialize;

use super::ledger::short_hash;

/// The number of hexadecimal digits in the id of a line.
const ID_DIGITS: usize = 8;

/// What becomes of a thing. A later variant is worse.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Verdict {
    Same,
    Differs,
    CannotMove,
}

/// The kinds of things, in the order of the output.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Kind {
    Setting,
    Protection,
    Key,
    Session,
    Token,
    Client,
    Service,
    Check,
    OutsideService,
    Health,
    Dns,
    Other,
}

#[derive(Clone, Debug, Serialize)]
pub(super) struct Line {
    pub(super) kind: Kind,
    pub(super) subject: String,
    pub(super) verdict: Verdict,
    /// What the import does, how the thing differs, or what to do.
    pub(super) detail: String,
    /// `None` if it needs no decision. Lines with one cause share their id.
    #[serde(skip_serializing_if = "Option::is_none")]
    id: Option<String>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    accepted: bool,
}

#[derive(Default, Serialize)]
pub(super) struct Plan {
    pub(super) lines: Vec<Line>,
}

impl Verdict {
    fn name(self) -> &'static str {
        match self {
            Verdict::Same => "same",
            Verdict::Differs => "differs",
            Verdict::CannotMove => "cannot move",
        }
    }
}

impl Kind {
    fn heading(self) -> &'static str {
        match self {
            Kind::Setting => "Settings",
            Kind::Protection => "Protected paths",
            Kind::Key => "Keys",
            Kind::Session => "Sessions",
            Kind::Token => "Tokens",
            Kind::Client => "Clients",
            Kind::Service => "Services",
            Kind::Check => "Checks",
            Kind::OutsideService => "Outside services",
            Kind::Health => "Health",
            Kind::Dns => "DNS names",
            Kind::Other => "Other",
        }
    }
}

/// The advice to give a setting a value. TOML writes texts, numbers and lists as JSON does.
pub(super) fn assignment(setting: &str, value: &impl Serialize) -> String {
    format!(
        "set {setting} = {}",
        serde_json::json!(value)
            .to_string()
            .replace("\",\"", "\", \"")
    )
}

pub(super) fn parse_id(text: &str) -> Result<String, String> {
    if text.len() != ID_DIGITS || !text.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        return Err(
            "write the id of a line below \"Needs a decision\", such as 3fa9c210".to_owned(),
        );
    }
    Ok(text.to_ascii_lowercase())
}

impl Line {
    fn text(&self) -> String {
        let separator = if self.detail.is_empty() { "" } else { ": " };
        format!(
            "{}{separator}{}",
            Printable(&self.subject),
            Printable(&self.detail)
        )
    }

    /// Its id, if it still needs a decision.
    fn open_id(&self) -> Option<&str> {
        if self.accepted {
            None
        } else {
            self.id.as_deref()
        }
    }
}

impl Plan {
    pub(super) fn add(
        &mut self,
        kind: Kind,
        subject: impl Into<String>,
        verdict: Verdict,
        detail: impl Into<String>,
    ) {
        let subject: String = subject.into();
        let detail: String = detail.into();
        self.add_about(
            &format!("{subject}: {detail}"),
            kind,
            subject,
            verdict,
            detail,
        );
    }

    /// Like [`add`](Self::add), but one decision settles all lines with this cause.
    pub(super) fn add_about(
        &mut self,
        cause: &str,
        kind: Kind,
        subject: impl Into<String>,
        verdict: Verdict,
        detail: impl Into<String>,
    ) {
        let id = (verdict != Verdict::Same)
            .then(|| short_hash(&[cause.as_bytes()])[..ID_DIGITS].to_owned());
        self.lines.push(Line {
            kind,
            subject: subject.into(),
            verdict,
            detail: detail.into(),
            id,
            accepted: false,
        });
    }

    /// A difference that needs no decision: it ends with the switch, takes nothing from an
    /// application, or follows from another line.
    pub(super) fn remark(
        &mut self,
        kind: Kind,
        subject: impl Into<String>,
        verdict: Verdict,
        detail: impl Into<String>,
    ) {
        self.lines.push(Line {
            kind,
            subject: subject.into(),
            verdict,
            detail: detail.into(),
            id: None,
            accepted: false,
        });
    }

    /// A thing that moves as `action` says. It is the same unless there are differences.
    pub(super) fn add_moved(
        &mut self,
        kind: Kind,
        subject: impl Into<String>,
        action: String,
        differences: &[String],
    ) {
        let subject: String = subject.into();
        let verdict = if differences.is_empty() {
            Verdict::Same
        } else {
            Verdict::Differs
        };
        // The action is another one after the import, and the id must stay.
        self.add_about(
            &format!("{subject}: {differences:?}"),
            kind,
            subject,
            verdict,
            [&[action][..], differences].concat().join(". "),
        );
    }

    /// A setting, with the advice that makes it the same.
    pub(super) fn compare(
        &mut self,
        subject: impl Into<String>,
        is_same: bool,
        advice: impl Into<String>,
    ) {
        if is_same {
            self.add(Kind::Setting, subject, Verdict::Same, "");
        } else {
            self.add(Kind::Setting, subject, Verdict::Differs, advice);
        }
    }

    pub(super) fn keep_only_decisions(&mut self) {
        self.lines.retain(|line| line.id.is_some());
    }

    /// Returns whether any line has this id.
    pub(super) fn accept(&mut self, id: &str) -> bool {
        let mut is_known = false;
        for line in self
            .lines
            .iter_mut()
            .filter(|line| line.id.as_deref() == Some(id))
        {
            line.accepted = true;
            is_known = true;
        }
        is_known
    }

    pub(super) fn open_decisions(&self) -> usize {
        BTreeSet::from_iter(self.lines.iter().filter_map(Line::open_id)).len()
    }

    /// Groups the lines by their kinds.
    pub(super) fn sorted(mut self) -> Self {
        self.lines.sort_by_cached_key(|line| line.kind);
        self
    }

    pub(super) fn summary(&self) -> String {
        let count = |verdict| {
            self.lines
                .iter()
                .filter(|line| line.verdict == verdict)
                .count()
        };
        let counts = [Verdict::Same, Verdict::Differs, Verdict::CannotMove]
            .map(|verdict| format!("{}: {}", verdict.name(), count(verdict)));
        format!(
            "{}; decisions: {}",
            counts.join(", "),
            self.open_decisions()
        )
    }

    pub(super) fn text(&self) -> String {
        let mut sections = Vec::new();
        for lines in self.lines.chunk_by(|one, other| one.kind == other.kind) {
            let mut section = format!("{}\n", lines[0].kind.heading());
            for line in lines {
                section += &format!(
                    "  {:<13}{}\n",
                    if line.accepted {
                        "accepted"
                    } else {
                        line.verdict.name()
                    },
                    line.text()
                );
            }
            sections.push(section);
        }
        sections.push(self.decisions_text());
        sections.join("\n")
    }

    /// The first line of each open decision.
    fn decisions_text(&self) -> String {
        let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
        for id in self.lines.iter().filter_map(Line::open_id) {
            *counts.entry(id).or_default() += 1;
        }
        if counts.is_empty() {
            return "Nothing needs a decision\n".to_owned();
        }
        let mut text = "Needs a decision\n".to_owned();
        for line in &self.lines {
            let Some((id, count)) = line.open_id().and_then(|id| counts.remove_entry(id)) else {
                continue;
            };
            let others = if count > 1 {
                format!(" (and {} more)", count - 1)
            } else {
                String::new()
            };
            text += &format!("  {id:<13}{}{others}\n", line.text());
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_token(action: &str, losses: &[&str]) -> Plan {
        let mut plan = Plan::default();
        plan.add_moved(
            Kind::Token,
            "shop",
            action.to_owned(),
            &Vec::from_iter(losses.iter().map(ToString::to_string)),
        );
        plan.remark(Kind::Session, "lock", Verdict::CannotMove, "it ends");
        plan
    }

    #[test]
    fn an_acceptance_outlasts_the_import_but_covers_no_further_loss() {
        let accepted = with_token("to adopt", &["events"]).lines[0]
            .id
            .clone()
            .unwrap();
        for (losses, open) in [(&["events"][..], 0), (&["events", "queries"], 1)] {
            let mut plan = with_token("adopted", losses);
            assert_eq!(plan.open_decisions(), 1);
            plan.accept(&accepted);
            assert_eq!(plan.open_decisions(), open);
        }
    }
}
