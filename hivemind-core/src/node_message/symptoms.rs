//! The problems of members, with their ids, subjects and severities.

use hivemind_types::internal::{ProblemList, Symptom};
use serde::{Deserialize, Serialize};

use crate::ids::NodeId;
use crate::message::ProblemsMessage;
use crate::problem::Problem;
use crate::time::Timestamp;

/// A symptom that has outlasted its tolerance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LastingSymptom {
    pub(crate) since: Timestamp,
    pub(crate) symptom: Symptom,
}

/// The released shape, which has no notices.
pub(crate) fn as_problems(symptoms: &[LastingSymptom]) -> Vec<Problem> {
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
pub(crate) enum SymptomsMessage {
    Report(Vec<LastingSymptom>),
    Request,
    Response(ProblemList),
    Forwarded {
        member: NodeId,
        symptoms: Vec<LastingSymptom>,
    },
}

impl SymptomsMessage {
    /// Whether it has no problem, so that [`ProblemsMessage`] says the same.
    pub(crate) fn is_empty(&self) -> bool {
        match self {
            SymptomsMessage::Report(symptoms) | SymptomsMessage::Forwarded { symptoms, .. } => {
                symptoms.is_empty()
            }
            SymptomsMessage::Request => true,
            SymptomsMessage::Response(list) => list.reports.is_empty() && list.outages.is_empty(),
        }
    }

    /// What version 0.1.2 can read of it.
    pub(crate) fn texts(&self) -> ProblemsMessage {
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
