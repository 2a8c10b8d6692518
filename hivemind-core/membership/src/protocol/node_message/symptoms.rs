//! The problems of members, with their ids, subjects and severities.

use hivemind_types::ids::NodeId;
use hivemind_types::problem::Problem;
use hivemind_types::time::Timestamp;
use hivemind_types::{ProblemList, Symptom};
use serde::{Deserialize, Serialize};

use crate::protocol::message::ProblemsMessage;

/// A symptom that has outlasted its tolerance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LastingSymptom {
    /// When it began.
    pub since: Timestamp,
    /// What is wrong.
    pub symptom: Symptom,
}

/// The shape of the library, which has no notices.
pub fn as_problems(symptoms: &[LastingSymptom]) -> Vec<Problem> {
    let faults = symptoms.iter().filter(|one| !one.symptom.is_notice());
    faults
        .map(|one| Problem {
            since: one.since,
            finding: one.symptom.finding(),
        })
        .collect()
}

fn as_symptoms(problems: Vec<Problem>) -> Vec<LastingSymptom> {
    problems
        .into_iter()
        .map(|problem| LastingSymptom {
            since: problem.since,
            symptom: problem.finding.into(),
        })
        .collect()
}

/// Like [`ProblemsMessage`], which it replaces with the feature `v0-1-3`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SymptomsMessage {
    /// The current symptoms of the sender.
    Report(Vec<LastingSymptom>),
    /// Requests the problems of the cluster.
    Request,
    /// The problems that the sender knows.
    Response(ProblemList),
    /// The report of another member, passed on.
    Forwarded {
        /// The member that has the symptoms.
        member: NodeId,
        /// The content of its report.
        symptoms: Vec<LastingSymptom>,
    },
}

impl SymptomsMessage {
    /// Whether it has no problem, so that [`ProblemsMessage`] says the same.
    pub fn is_empty(&self) -> bool {
        match self {
            SymptomsMessage::Report(symptoms) | SymptomsMessage::Forwarded { symptoms, .. } => {
                symptoms.is_empty()
            }
            SymptomsMessage::Request => true,
            SymptomsMessage::Response(list) => list.reports.is_empty() && list.outages.is_empty(),
        }
    }

    /// The same message without the fields of its symptoms.
    pub fn texts(&self) -> ProblemsMessage {
        match self {
            SymptomsMessage::Report(symptoms) => ProblemsMessage::Report(as_problems(symptoms)),
            SymptomsMessage::Request => ProblemsMessage::Request,
            SymptomsMessage::Response(list) => ProblemsMessage::Response(list.member_problems()),
            SymptomsMessage::Forwarded { member, symptoms } => ProblemsMessage::Forwarded {
                member: *member,
                problems: as_problems(symptoms),
            },
        }
    }
}

impl From<ProblemsMessage> for SymptomsMessage {
    fn from(message: ProblemsMessage) -> Self {
        match message {
            ProblemsMessage::Report(problems) => SymptomsMessage::Report(as_symptoms(problems)),
            ProblemsMessage::Request => SymptomsMessage::Request,
            ProblemsMessage::Response(problems) => {
                let reports = problems.into_iter().map(Into::into).collect();
                SymptomsMessage::Response(ProblemList {
                    reports,
                    outages: Vec::new(),
                    is_complete: true,
                })
            }
            ProblemsMessage::Forwarded { member, problems } => SymptomsMessage::Forwarded {
                member,
                symptoms: as_symptoms(problems),
            },
        }
    }
}
