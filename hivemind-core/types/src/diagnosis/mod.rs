//! What members find wrong, and how their reports add up to one problem for each cause.
//!
//! A member reports *symptoms*. A voter adds the *outages* that the cluster state shows: hosts that
//! are down, and sites that are partitioned. A symptom names what would explain it, so any node can
//! turn both lists into the same *diagnoses*. The grouping never interprets the English text.

mod host_names;
mod list;
mod lost_service;
mod report;
mod symptom;

pub use host_names::{MAX_NAMED_HOSTS, ROLE_REPORT_PREFIX, host_list};
pub use list::{Diagnosis, FORK_PROBLEM, MORE_PROBLEMS, Outage, ProblemList, QUORUM_PROBLEM};
pub use report::SymptomReport;
pub use symptom::{
    ExpectedDuring, MAX_EXPLANATIONS, ProblemSeverity, ProblemSubject, Symptom, problem_tolerance,
};
