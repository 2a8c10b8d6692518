//! Lasting problems that operators should solve.

use std::collections::BTreeMap;

use hivemind_types::{Diagnosis, ProblemList, ProblemSeverity};
use serde::{Deserialize, Serialize};

use crate::time_text::rfc3339;

/// A lasting problem of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Problem {
    /// What it is about, for alerts: `no_quorum`, `role` and others.
    pub kind: String,
    /// What is wrong, and what to do.
    pub message: String,
    /// When the node noticed it, in milliseconds since 1970 by its own clock.
    pub since_ms: u64,
    /// The same time in UTC (RFC 3339).
    pub since: String,
}

/// A problem with the member that reports it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct MemberProblem {
    /// The name of the member.
    pub member: String,
    /// The problem itself.
    #[serde(flatten)]
    pub problem: Problem,
    /// The id of the problem, which several members may report.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub id: String,
    /// What has the problem, such as `service/web`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub subject: String,
    /// `warning` or `critical`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub severity: String,
    /// The id of its entry in `causes`. That is its own id, unless it follows from another problem.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub cause: String,
}

impl MemberProblem {
    /// The report as the list about one host or name has it: without id, subject, severity and cause.
    #[must_use]
    pub fn without_diagnosis(self) -> Self {
        MemberProblem {
            id: String::new(),
            subject: String::new(),
            severity: String::new(),
            cause: String::new(),
            ..self
        }
    }
}

/// The problems of the cluster, both as the members report them, and by their causes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Problems {
    /// What each member reports, the oldest first, without notices. At most 1,000.
    pub problems: Vec<MemberProblem>,
    /// Whether the problems of all members are known. Otherwise no voter that knows them all answered, and some may be missing.
    pub complete: bool,
    /// One problem for each cause, the oldest first, with notices.
    pub causes: Vec<ProblemCause>,
}

impl From<&ProblemList> for Problems {
    fn from(list: &ProblemList) -> Self {
        let causes = list.causes();
        let mut by_report = BTreeMap::new();
        for cause in &causes {
            for part in [cause].into_iter().chain(&cause.effects) {
                by_report.extend(
                    part.reported_by
                        .iter()
                        .map(|member| ((member, &part.message), (cause, part))),
                );
            }
        }
        let mut problems = Vec::new();
        for report in list
            .reports
            .iter()
            .filter(|report| !report.symptom.is_notice())
        {
            let symptom = &report.symptom;
            let (cause, part) = by_report[&(&report.member, &symptom.message)];
            let kind = symptom.kind.name().to_owned();
            let problem = Problem {
                kind,
                message: symptom.message.clone(),
                since_ms: report.since.0,
                since: rfc3339(report.since),
            };
            problems.push(MemberProblem {
                member: report.member.to_string(),
                problem,
                id: part.id.clone(),
                subject: part.subject.to_string(),
                severity: symptom.severity.name().to_owned(),
                cause: cause.id.clone(),
            });
        }
        Problems {
            problems,
            complete: list.is_complete,
            causes: causes.into_iter().map(ProblemCause::from).collect(),
        }
    }
}

/// A problem with all that follows from it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ProblemCause {
    /// Such as `host/web1/down`. It is the same on each node, and stays if the message changes.
    pub id: String,
    /// Such as `no_quorum` or `role`.
    pub kind: String,
    /// What has the problem: `cluster`, or a type and a name, such as `service/web`.
    pub subject: String,
    /// `notice`, `warning` or `critical`: the highest of the problem and its effects.
    pub severity: String,
    /// What is wrong, and what to do.
    pub message: String,
    /// When it began, in milliseconds since 1970.
    pub since_ms: u64,
    /// The same time in UTC (RFC 3339).
    pub since: String,
    /// The members that report it.
    pub reported_by: Vec<String>,
    /// What follows from it, and further messages with its own id, the most severe first.
    pub effects: Vec<ProblemEffect>,
}

impl ProblemCause {
    /// Whether it may be intended, and should cause no alarm.
    pub fn is_notice(&self) -> bool {
        self.severity == ProblemSeverity::Notice.name()
    }
}

/// A problem that follows from another one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ProblemEffect {
    /// The id that it keeps if it outlasts its cause.
    pub id: String,
    /// Such as `unreachable` or `role`.
    pub kind: String,
    /// What has the problem, such as `service/web`.
    pub subject: String,
    /// `notice`, `warning` or `critical`.
    pub severity: String,
    /// What is wrong, and what to do.
    pub message: String,
    /// The members that report it.
    pub reported_by: Vec<String>,
}

impl From<Diagnosis> for ProblemCause {
    fn from(diagnosis: Diagnosis) -> Self {
        let effect = |effect: Diagnosis| {
            let ProblemCause {
                id,
                kind,
                subject,
                severity,
                message,
                reported_by,
                ..
            } = effect.into();
            ProblemEffect {
                id,
                kind,
                subject,
                severity,
                message,
                reported_by,
            }
        };
        let message = diagnosis.text();
        ProblemCause {
            id: diagnosis.id,
            kind: diagnosis.kind.name().to_owned(),
            subject: diagnosis.subject.to_string(),
            severity: diagnosis.severity.name().to_owned(),
            message,
            since_ms: diagnosis.since.0,
            since: rfc3339(diagnosis.since),
            reported_by: diagnosis
                .reported_by
                .iter()
                .map(ToString::to_string)
                .collect(),
            effects: diagnosis.effects.into_iter().map(effect).collect(),
        }
    }
}
