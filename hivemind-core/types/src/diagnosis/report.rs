//! A symptom as the other members learn of it.

use serde::{Deserialize, Serialize};

use super::symptom::Symptom;
use crate::ids::NodeName;
use crate::problem::{MemberProblem, Problem};
use crate::time::Timestamp;

/// A lasting symptom, with the member that has found it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SymptomReport {
    /// The member that reports it.
    pub member: NodeName,
    /// When it began, by the clock of that member.
    pub since: Timestamp,
    /// What is wrong.
    pub symptom: Symptom,
}

impl SymptomReport {
    /// The id of its problem.
    pub fn id(&self) -> String {
        self.symptom.id(self.member.as_str())
    }

    /// The kind and text of the report, unless it is a notice.
    pub(crate) fn member_problem(&self) -> Option<MemberProblem> {
        if self.symptom.is_notice() {
            return None;
        }
        Some(MemberProblem {
            member: self.member.clone(),
            problem: Problem {
                since: self.since,
                finding: self.symptom.finding(),
            },
        })
    }
}

impl From<MemberProblem> for SymptomReport {
    fn from(MemberProblem { member, problem }: MemberProblem) -> Self {
        SymptomReport {
            member,
            since: problem.since,
            symptom: problem.finding.into(),
        }
    }
}
