//! The output of `hivemind explain`.

use hivemind_api::model::{FailedHost, FormerHost, MemberProblem};
use hivemind_api::text_table::table;
use serde::Serialize;

use super::published::{Published, Source};
use crate::client_path::{Outcome, PathReport, Stage};
use crate::system_clock::format_time;

/// All that the command has found out about a name.
#[derive(Debug, Serialize)]
pub(super) struct Explanation {
    pub(super) name: String,
    /// What the hosts publish at this name.
    pub(super) published: Vec<Published>,
    /// Hosts that had this service until they left the cluster.
    pub(super) former: Vec<FormerHost>,
    /// Problems that mention the name, such as a conflict between two hosts.
    pub(super) problems: Vec<MemberProblem>,
    /// Whether the asked node stores the configs of all hosts.
    pub(super) complete: bool,
    /// The results of the probes along the path of a client.
    #[serde(flatten)]
    pub(super) path_report: PathReport,
    /// A published name that the user may have meant.
    pub(super) similar: Option<String>,
}

impl Explanation {
    /// The table for people. `failed` tells which of the former hosts have failed.
    pub(super) fn to_text(&self, failed: &[FailedHost]) -> String {
        let row = |published: &Published| {
            vec![
                published.host.clone(),
                published.source.name().to_owned(),
                published.data.clone(),
                self.answer(published),
            ]
        };
        let former = |former: &FormerHost| {
            let change = if failed.iter().any(|host| host.name == former.host) {
                "failed"
            } else {
                "left the cluster"
            };
            let answer = format!(
                "left out: it {change} at {}; see `hivemind history {}`",
                format_time(Some(former.left_ms)),
                former.host
            );
            vec![
                former.host.clone(),
                Source::Service.name().to_owned(),
                "-".to_owned(),
                answer,
            ]
        };
        let rows: Vec<_> = self
            .published
            .iter()
            .map(row)
            .chain(self.former.iter().map(former))
            .collect();
        let problem = |MemberProblem {
                           member, problem, ..
                       }: &MemberProblem| {
            format!("problem, reported by {member}: {}\n", problem.message)
        };
        table(&["HOST", "SOURCE", "DATA", "ANSWER"], rows)
            + &self.problems.iter().map(problem).collect::<String>()
            + &self.path_report.to_text()
    }

    /// What clients get of something that a host publishes.
    fn answer(&self, published: &Published) -> String {
        if let Some(reason) = &published.left_out {
            return format!("left out: {reason}");
        }
        if published.only_aboard {
            return format!(
                "its private address is answered only in the site of {}",
                published.host
            );
        }
        let stage = if published.route.is_some() {
            Stage::Proxy
        } else {
            Stage::Dns
        };
        let is_resolved = stage == Stage::Dns
            && self.path_report.outcome_of(Stage::Resolver) == Some(Outcome::Ok);
        match (self.path_report.outcome_of(stage), published.doubt) {
            (Some(Outcome::Fail), _) => format!("published, but the step {} fails", stage.name()),
            (Some(Outcome::NotTried), _) if !is_resolved => {
                format!("published, but the step {} was not tried", stage.name())
            }
            (_, Some(doubt)) => format!("answered, but only because {doubt}"),
            _ if self.problems.is_empty() => "answered".to_owned(),
            _ => "answered, unless a problem below says otherwise".to_owned(),
        }
    }
}
