//! `hivemind problems`: what operators should solve, in the whole cluster.

use std::collections::BTreeMap;

use hivemind_api::model::{MemberHistory, MemberProblem, Problems, Services, Status};
use hivemind_api::text_table::table;

use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::terminal::printer::Printer;

pub(crate) async fn problems(client: &ApiClient, check: bool, printer: &Printer) -> Result<(), CliError> {
    let problems: Problems = client.get("/api/v1/problems").await?;
    printer.data(&problems, |problems| if problems.problems.is_empty() { String::new() } else { format_problems(&problems.problems) })?;
    if !problems.complete {
        printer.note("problems of other members may be missing: no voter knows all of them. If the voters have just restarted, try again in a minute");
    } else if problems.problems.is_empty() {
        printer.note("no problems");
    }
    if check {
        verdict(&problems)?;
        require_known_services(client).await?;
    }
    Ok(())
}

/// A lost service is a problem only on a member that knows the services.
async fn require_known_services(client: &ApiClient) -> Result<(), CliError> {
    if client.get::<Services>("/api/v1/services?limit=1").await?.complete {
        return Ok(());
    }
    let message = "cannot tell whether a service is lost, because no running member knows all services; give the voters the role observer";
    Err(CliError::NoAnswer(message.to_owned()))
}

/// An empty list is good news only if it is complete.
fn verdict(problems: &Problems) -> Result<(), CliError> {
    if !problems.problems.is_empty() {
        return Err(CliError::AlreadyReported);
    }
    if !problems.complete {
        return Err(CliError::NoAnswer("cannot tell whether the cluster has problems".to_owned()));
    }
    Ok(())
}

/// What other members report about the node with this status.
pub(crate) async fn reported_by_others(client: &ApiClient, status: &Status) -> Result<Vec<String>, CliError> {
    // Without a voter, the answer would be late and empty.
    if status.condition.degraded || status.condition.stale {
        return Ok(Vec::new());
    }
    let history: MemberHistory = match client.get(&format!("/api/v1/members/{}/history", status.name)).await {
        // The cluster does not know this node.
        Err(CliError::Refused(_)) => return Ok(Vec::new()),
        history => history?,
    };
    let problems = history.problems.into_iter().filter(|reported| reported.member != status.name);
    let by_message: BTreeMap<String, String> = problems.map(|reported| (reported.problem.message, reported.member)).collect();
    Ok(by_message.into_iter().map(|(message, member)| format!("{member} reports: {message}")).collect())
}

/// A table in which a problem that several members report has one row.
fn format_problems(problems: &[MemberProblem]) -> String {
    let mut rows: Vec<Vec<String>> = Vec::new();
    let mut row_of: BTreeMap<(&str, &str), usize> = BTreeMap::new();
    for MemberProblem { member, problem } in problems {
        let row = *row_of.entry((&problem.kind, &problem.message)).or_insert(rows.len());
        match rows.get_mut(row) {
            Some(known) => known[1] += &format!(",{member}"),
            None => rows.push(vec![problem.since.clone(), member.clone(), problem.kind.clone(), problem.message.clone()]),
        }
    }
    table(&["SINCE", "REPORTED BY", "KIND", "PROBLEM"], rows)
}

#[cfg(test)]
mod tests {
    use super::*;
    use hivemind_api::model::Problem;

    #[test]
    fn a_check_passes_only_with_a_complete_list() {
        let status = |complete| verdict(&Problems { problems: Vec::new(), complete }).map_err(|error| error.exit_status());
        assert_eq!([status(true), status(false)], [Ok(()), Err(3)]);
    }

    #[test]
    fn a_problem_that_several_members_report_has_one_row() {
        let problem = |member: &str, message: &str| {
            let problem = Problem { kind: "role".to_owned(), message: message.to_owned(), since_ms: 0, since: "T".to_owned() };
            MemberProblem { member: member.to_owned(), problem }
        };
        let text = format_problems(&[problem("dns1", "x"), problem("web1", "y"), problem("dns2", "x")]);
        assert_eq!(text, "SINCE  REPORTED BY  KIND  PROBLEM\nT      dns1,dns2    role  x\nT      web1         role  y\n");
    }
}
