//! One thing that a member finds wrong: its id, subject and severity.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::keys::hash;
use crate::problem::{Finding, ProblemKind};
use crate::wire::codec;

/// The maximum length of [`Symptom::explanations`].
pub const MAX_EXPLANATIONS: usize = 8;
/// A longer name is cut, and ends with a hash.
const MAX_NAME: usize = 100;

/// How urgent a problem is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ProblemSeverity {
    /// It may be intended. It changes no exit status.
    Notice,
    /// An operator should solve it today.
    Warning,
    /// An operator should solve it now.
    Critical,
}

impl ProblemSeverity {
    /// All severities, the lowest first.
    pub const ALL: [ProblemSeverity; 3] = [
        ProblemSeverity::Notice,
        ProblemSeverity::Warning,
        ProblemSeverity::Critical,
    ];

    /// The name in the API and in metrics.
    pub fn name(self) -> &'static str {
        match self {
            ProblemSeverity::Notice => "notice",
            ProblemSeverity::Warning => "warning",
            ProblemSeverity::Critical => "critical",
        }
    }

    fn of(kind: ProblemKind) -> Self {
        match kind {
            ProblemKind::NoQuorum
            | ProblemKind::DiskHangs
            | ProblemKind::DiskFull
            | ProblemKind::CopiedIdentity
            | ProblemKind::UnconfirmedRecovery => ProblemSeverity::Critical,
            _ => ProblemSeverity::Warning,
        }
    }
}

impl FromStr for ProblemSeverity {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let found = Self::ALL
            .into_iter()
            .find(|severity| severity.name() == text);
        found.ok_or_else(|| format!("{text:?} is not a severity; use notice, warning or critical"))
    }
}

/// How long a symptom must last before `hivemind problems` reports it. Changes of the cluster cause
/// many of them for a moment.
pub fn problem_tolerance(kind: ProblemKind) -> Duration {
    match kind {
        ProblemKind::FewVoters
        | ProblemKind::EvenVoters
        | ProblemKind::Unreachable
        | ProblemKind::NotAMember
        | ProblemKind::Region
        | ProblemKind::Clock => Duration::from_secs(15),
        ProblemKind::Role => Duration::from_secs(1),
        _ => Duration::ZERO,
    }
}

/// What has a problem. Its text is like `service/web`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum ProblemSubject {
    /// The whole cluster, or its voters.
    Cluster,
    /// A data centre or a ship.
    Site(#[serde(deserialize_with = "codec::printable")] String),
    /// A host, by its name.
    Host(#[serde(deserialize_with = "codec::printable")] String),
    /// A service, on all of its hosts.
    Service(#[serde(deserialize_with = "codec::printable")] String),
    /// A region or a state machine.
    Region(#[serde(deserialize_with = "codec::printable")] String),
    /// A role, on all of its hosts.
    Role(#[serde(deserialize_with = "codec::printable")] String),
    /// A webhook, by its id.
    Hook(#[serde(deserialize_with = "codec::printable")] String),
    /// A join token, by its id.
    Token(#[serde(deserialize_with = "codec::printable")] String),
    /// A credential, by its id.
    Credential(#[serde(deserialize_with = "codec::printable")] String),
}

impl fmt::Display for ProblemSubject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ProblemSubject::Cluster => f.write_str("cluster"),
            ProblemSubject::Site(name) => write!(f, "site/{name}"),
            ProblemSubject::Host(name) => write!(f, "host/{name}"),
            ProblemSubject::Service(name) => write!(f, "service/{name}"),
            ProblemSubject::Region(name) => write!(f, "region/{name}"),
            ProblemSubject::Role(name) => write!(f, "role/{name}"),
            ProblemSubject::Hook(id) => write!(f, "hook/{id}"),
            ProblemSubject::Token(id) => write!(f, "token/{id}"),
            ProblemSubject::Credential(id) => write!(f, "credential/{id}"),
        }
    }
}

/// The maintenance of a drained host during which a symptom of that host is normal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ExpectedDuring {
    /// Any drain, because the symptom affects only the drained instances.
    Drain,
    /// Only a shutdown or boot, because a drained host still serves as a proxy or DNS server.
    Reboot,
}

/// Something that a member finds wrong now. Its subject and name identify it, so its message may
/// change.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Symptom {
    /// The kind in the API and in metrics.
    pub kind: ProblemKind,
    /// What is wrong, and what to do.
    #[serde(deserialize_with = "codec::printable_message")]
    pub message: String,
    /// How urgent it is.
    pub severity: ProblemSeverity,
    /// It is only an effect if all of these are out of service.
    pub explanations: Vec<ProblemSubject>,
    /// When it is only a notice. The reporter applies this, and does not send it.
    #[serde(skip)]
    pub expected_during: Option<ExpectedDuring>,
    /// `None`: the member that reports it.
    subject: Option<ProblemSubject>,
    /// Empty if only the text identifies it.
    #[serde(deserialize_with = "codec::printable")]
    name: String,
}

impl Symptom {
    /// A symptom of the reporting host, with the usual severity of its kind. `name` tells it from
    /// the others of its subject.
    pub fn new(kind: ProblemKind, name: &str, message: impl Into<String>) -> Self {
        let mut short: String = name
            .chars()
            .take(MAX_NAME)
            .map(|c| if c.is_ascii_graphic() { c } else { '-' })
            .collect();
        if name.len() > MAX_NAME || !name.is_ascii() {
            short = format!("{short}-{}", short_hash(name));
        }
        Symptom {
            kind,
            message: message.into(),
            severity: ProblemSeverity::of(kind),
            explanations: Vec::new(),
            expected_during: None,
            subject: None,
            name: short,
        }
    }

    /// A symptom that its text identifies.
    pub fn of_text(kind: ProblemKind, message: String) -> Self {
        Symptom::new(kind, "", message)
    }

    /// The symptom of [`FORK_PROBLEM`](super::FORK_PROBLEM). `evidence` says what the voters lack.
    pub fn of_fork(evidence: &str) -> Self {
        let message = format!(
            "the history has forked: {evidence}. Were the voters reverted to snapshots? Hosts may serve old data, and accept revoked \
             credentials. Save each voter's data directory, restore the cluster from these, and repeat all later writes and revocations: \
             see \"Reverted voters\" in docs/reference/recovery.md"
        );
        Symptom::new(ProblemKind::Storage, "history-fork", message)
            .about(ProblemSubject::Cluster)
            .with_severity(ProblemSeverity::Critical)
    }

    /// Sets the subject.
    #[must_use]
    pub fn about(self, subject: ProblemSubject) -> Self {
        Symptom {
            subject: Some(subject),
            ..self
        }
    }

    /// Sets the severity.
    #[must_use]
    pub fn with_severity(self, severity: ProblemSeverity) -> Self {
        Symptom { severity, ..self }
    }

    /// Sets [`explanations`](Self::explanations). Only the first [`MAX_EXPLANATIONS`] count.
    #[must_use]
    pub fn explained_by(self, subjects: impl IntoIterator<Item = ProblemSubject>) -> Self {
        Symptom {
            explanations: subjects.into_iter().take(MAX_EXPLANATIONS).collect(),
            ..self
        }
    }

    /// Marks it as normal during some maintenance.
    #[must_use]
    pub fn expected(self, during: ExpectedDuring) -> Self {
        Symptom {
            expected_during: Some(during),
            ..self
        }
    }

    /// The subject, if the host `reporter` has found the symptom.
    pub fn subject(&self, reporter: &str) -> ProblemSubject {
        self.subject
            .clone()
            .unwrap_or_else(|| ProblemSubject::Host(reporter.to_owned()))
    }

    /// Whether the subject is the host that has found the symptom.
    pub fn is_about_reporter(&self) -> bool {
        self.subject.is_none()
    }

    /// The id, if the host `reporter` has found the symptom.
    pub fn id(&self, reporter: &str) -> String {
        if self.has_name() {
            return format!("{}/{}", self.subject(reporter), self.name);
        }
        // The reporter must get the same id as the nodes that have decoded the text.
        format!(
            "{}/{}",
            self.kind.name(),
            short_hash(&codec::printable_prefix(&self.message, codec::MAX_MESSAGE))
        )
    }

    /// Whether it is a notice. The lists and metrics of version 0.1.2 omit those, because clients
    /// take each entry for a fault.
    pub fn is_notice(&self) -> bool {
        self.severity == ProblemSeverity::Notice
    }

    /// Its kind and its message.
    pub fn finding(&self) -> Finding {
        Finding {
            kind: self.kind,
            message: self.message.clone(),
        }
    }

    pub(super) fn has_name(&self) -> bool {
        !self.name.is_empty()
    }
}

impl From<Finding> for Symptom {
    fn from(finding: Finding) -> Self {
        Symptom::of_text(finding.kind, finding.message)
    }
}

fn short_hash(text: &str) -> String {
    format!("{:016x}", hash(&[text.as_bytes()]).prefix())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_decodes_a_symptom_gets_the_id_of_its_reporter() {
        let long = "ä\n".repeat(codec::MAX_MESSAGE);
        for symptom in [
            Symptom::new(ProblemKind::Role, &long, "x"),
            Symptom::of_text(ProblemKind::Role, long.clone()),
        ] {
            let decoded = codec::decode::<Symptom, 65_536>(&codec::encode(&symptom)).unwrap();
            assert_eq!(decoded.id("h"), symptom.id("h"));
        }
        assert_ne!(
            Symptom::new(ProblemKind::Role, "ä", "x").id("h"),
            Symptom::new(ProblemKind::Role, "ö", "x").id("h")
        );
    }
}
