//! `hivemind problems`: what operators should solve, in the whole cluster.

use std::collections::BTreeMap;

use hivemind_api::model::{MemberHistory, ProblemCause, Problems, Services, Status};
use hivemind_api::text_table::table;

use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::terminal::printer::Printer;

/// The number of effects, and of reporters, that a problem shows without `--all`.
const MAX_SHOWN: usize = 5;

pub(crate) async fn problems(
    client: &ApiClient,
    check: bool,
    all: bool,
    printer: &Printer,
) -> Result<(), CliError> {
    let problems: Problems = client.get("/api/v1/problems").await?;
    printer.data(&problems, |problems| format_problems(problems, all))?;
    if !problems.complete {
        printer.note("problems of other members may be missing: no voter knows all of them. If the voters have just restarted, try again in a minute");
    } else if !has_fault(&problems) {
        printer.note("no problems");
    }
    if check {
        verdict(&problems)?;
        require_known_services(client).await?;
    }
    Ok(())
}

/// `hivemind problems` reports a lost service only on a member that knows the services.
async fn require_known_services(client: &ApiClient) -> Result<(), CliError> {
    if client
        .get::<Services>("/api/v1/services?limit=1")
        .await?
        .complete
    {
        return Ok(());
    }
    let message = "cannot tell whether a service is lost, because no running member knows all services; give the voters the role observer";
    Err(CliError::NoAnswer(message.to_owned()))
}

fn has_fault(problems: &Problems) -> bool {
    !problems.problems.is_empty() || problems.causes.iter().any(|cause| !cause.is_notice())
}

/// An empty list is good news only if it is complete.
fn verdict(problems: &Problems) -> Result<(), CliError> {
    if has_fault(problems) {
        return Err(CliError::AlreadyReported);
    }
    if !problems.complete {
        return Err(CliError::NoAnswer(
            "cannot tell whether the cluster has problems".to_owned(),
        ));
    }
    Ok(())
}

/// What other members report about the node with this status.
pub(crate) async fn reported_by_others(
    client: &ApiClient,
    status: &Status,
) -> Result<Vec<String>, CliError> {
    // Without a voter, the response would be late and empty.
    if status.condition.degraded || status.condition.stale {
        return Ok(Vec::new());
    }
    let history: MemberHistory = match client
        .get(&format!("/api/v1/members/{}/history", status.name))
        .await
    {
        // The cluster does not know this node.
        Err(CliError::Refused(_)) => return Ok(Vec::new()),
        history => history?,
    };
    let problems = history
        .problems
        .into_iter()
        .filter(|reported| reported.member != status.name);
    let by_message: BTreeMap<String, String> = problems
        .map(|reported| (reported.problem.message, reported.member))
        .collect();
    Ok(by_message
        .into_iter()
        .map(|(message, member)| format!("{member} reports: {message}"))
        .collect())
}

fn format_problems(problems: &Problems, all: bool) -> String {
    let rows: Vec<Vec<String>> = problems
        .causes
        .iter()
        .flat_map(|cause| rows_of(cause, all))
        .collect();
    if rows.is_empty() {
        return String::new();
    }
    table(
        &["SINCE", "REPORTED BY", "KIND", "SEVERITY", "ID", "PROBLEM"],
        rows,
    )
}

fn row(cells: [&str; 6]) -> Vec<String> {
    cells.map(str::to_owned).to_vec()
}

/// Only the row of the cause has a time and a severity.
fn rows_of(cause: &ProblemCause, all: bool) -> Vec<Vec<String>> {
    let mut rows = vec![row([
        &cause.since,
        &reporters(&cause.reported_by, all),
        &cause.kind,
        &cause.severity,
        &cause.id,
        &cause.message,
    ])];
    let (further_messages, mut effects): (Vec<_>, Vec<_>) = cause
        .effects
        .iter()
        .partition(|effect| effect.id == cause.id);
    let omitted = if all {
        0
    } else {
        effects.len().saturating_sub(MAX_SHOWN)
    };
    effects.truncate(effects.len() - omitted);
    for effect in further_messages.into_iter().chain(effects) {
        rows.push(row([
            "",
            &reporters(&effect.reported_by, all),
            &effect.kind,
            "",
            "",
            &format!("- {}", effect.message),
        ]));
    }
    if omitted > 0 {
        rows.push(row([
            "",
            "",
            "",
            "",
            "",
            &format!("- and {omitted} more: `hivemind problems --all`"),
        ]));
    }
    rows
}

fn reporters(names: &[String], all: bool) -> String {
    match names.split_at_checked(MAX_SHOWN) {
        Some((shown, others)) if !all && !others.is_empty() => {
            format!("{},+{}", shown.join(","), others.len())
        }
        _ => names.join(","),
    }
}

#[cfg(test)]
mod tests {
    use hivemind_core::ids::NodeName;
    use hivemind_core::problem::ProblemKind;
    use hivemind_core::time::Timestamp;
    use hivemind_core::{ProblemList, ProblemSeverity, Symptom, SymptomReport};

    use super::*;

    fn list(reports: &[(&str, &str)], severity: ProblemSeverity, is_complete: bool) -> Problems {
        let report = |&(member, message): &(&str, &str)| {
            let symptom =
                Symptom::of_text(ProblemKind::Role, message.to_owned()).with_severity(severity);
            SymptomReport {
                member: NodeName::new(member).unwrap(),
                since: Timestamp(0),
                symptom,
            }
        };
        Problems::from(&ProblemList {
            reports: reports.iter().map(report).collect(),
            outages: Vec::new(),
            is_complete,
        })
    }

    #[test]
    fn a_check_passes_only_with_a_complete_list_that_has_at_most_notices() {
        let status = |severity, is_complete| {
            verdict(&list(&[("web1", "x")], severity, is_complete))
                .map_err(|error| error.exit_status())
        };
        assert_eq!(
            ProblemSeverity::ALL.map(|severity| status(severity, true)),
            [Ok(()), Err(1), Err(1)]
        );
        assert_eq!(status(ProblemSeverity::Notice, false), Err(3));
    }

    #[test]
    fn a_problem_that_several_members_report_has_one_row() {
        let text = format_problems(
            &list(
                &[("dns1", "x"), ("web1", "y"), ("dns2", "x")],
                ProblemSeverity::Warning,
                true,
            ),
            false,
        );
        let mut reporters: Vec<&str> = text
            .lines()
            .skip(1)
            .map(|line| line.split_whitespace().nth(1).unwrap())
            .collect();
        reporters.sort_unstable();
        assert_eq!(reporters, ["dns1,dns2", "web1"]);
    }
}
