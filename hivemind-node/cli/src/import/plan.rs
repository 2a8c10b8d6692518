//! The lines that the import prints: one for each thing that Consul has.

use hivemind_core::printable::Printable;
use serde::Serialize;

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
            Kind::Service => "Services",
            Kind::Check => "Checks",
            Kind::OutsideService => "Outside services",
            Kind::Health => "Health",
            Kind::Dns => "DNS names",
            Kind::Other => "Other",
        }
    }
}

impl Plan {
    pub(super) fn add(&mut self, kind: Kind, subject: impl Into<String>, verdict: Verdict, detail: impl Into<String>) {
        self.lines.push(Line { kind, subject: subject.into(), verdict, detail: detail.into() });
    }

    /// A thing that moves as `action` says. It is the same unless there are differences.
    pub(super) fn add_moved(&mut self, kind: Kind, subject: impl Into<String>, action: String, differences: &[String]) {
        let verdict = if differences.is_empty() { Verdict::Same } else { Verdict::Differs };
        self.add(kind, subject, verdict, [&[action][..], differences].concat().join(". "));
    }

    /// Groups the lines by their kinds.
    pub(super) fn sorted(mut self) -> Self {
        self.lines.sort_by_key(|line| line.kind);
        self
    }

    pub(super) fn count(&self, verdict: Verdict) -> usize {
        self.lines.iter().filter(|line| line.verdict == verdict).count()
    }

    pub(super) fn summary(&self) -> String {
        [Verdict::Same, Verdict::Differs, Verdict::CannotMove]
            .map(|verdict| format!("{}: {}", verdict.name(), self.count(verdict)))
            .join(", ")
    }

    pub(super) fn text(&self) -> String {
        let mut sections = Vec::new();
        for lines in self.lines.chunk_by(|one, other| one.kind == other.kind) {
            let mut section = format!("{}\n", lines[0].kind.heading());
            for Line { subject, verdict, detail, .. } in lines {
                let separator = if detail.is_empty() { "" } else { ": " };
                section += &format!("  {:<13}{}{separator}{}\n", verdict.name(), Printable(subject), Printable(detail));
            }
            sections.push(section);
        }
        sections.join("\n")
    }
}
