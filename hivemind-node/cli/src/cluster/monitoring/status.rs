//! `hivemind status`.

use hivemind_api::model::{Certificate, Role, Status, VotingStatus};
use serde::Serialize;

use super::history::reason_note;
use super::problems;
use crate::cluster::member_lookup::member_name;
use crate::cluster::members::voting_status_name;
use crate::cluster::role_list::region_of;
use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::terminal::printer::Printer;

/// The output of `hivemind status`.
#[derive(Serialize)]
struct NodeReport {
    #[serde(flatten)]
    status: Status,
    /// The problems of this node that other members report.
    reported_by_others: Vec<String>,
}

pub(crate) async fn status(client: &ApiClient, printer: &Printer) -> Result<(), CliError> {
    let status: Status = client.get("/api/v1/status").await?;
    let reported_by_others = problems::reported_by_others(client, &status)
        .await
        .unwrap_or_else(|error| {
            printer.note(&format!(
                "cannot tell what other members report about this node: {}",
                error.message().unwrap_or_default()
            ));
            Vec::new()
        });
    let report = NodeReport {
        status,
        reported_by_others,
    };
    printer.data(&report, format_report)
}

fn format_report(report: &NodeReport) -> String {
    let status = &report.status;
    let state_machines = &status.state_machines;
    let link = if status.cut_off {
        ", cut off from a majority of the voters"
    } else {
        ""
    };
    let site = status
        .site
        .as_ref()
        .map(|site| ("site", format!("{site}{link}")));

    let regions = format_roles(status, |role| {
        region_of(role).filter(|name| !state_machines.contains(name))
    });
    let regions = Some(("regions", regions)).filter(|(_, regions)| !regions.is_empty());
    let copies = status.table_copies.iter().map(|copy| {
        let state = copy.stale_since.as_ref().map_or_else(
            || "up to date".to_owned(),
            |time| format!("stale: no voter answers since {time}"),
        );
        (
            "copy",
            format!(
                "table {} of the region {}, {state}",
                copy.table, copy.region
            ),
        )
    });
    let problems = status
        .problems
        .iter()
        .map(|problem| &problem.message)
        .chain(&report.reported_by_others)
        .map(|message| ("problem", message.clone()));
    common_lines(status)
        .into_iter()
        .chain(site)
        .chain(regions)
        .chain(
            state_machines
                .iter()
                .map(|name| ("state machine", name.clone())),
        )
        .chain(copies)
        .chain(problems)
        .map(|(label, value)| format!("{label:<13} {value}").trim_end().to_owned() + "\n")
        .collect()
}

/// The labels and values that every node has.
fn common_lines(status: &Status) -> Vec<(&'static str, String)> {
    let phase = serde_json::to_value(status.phase)
        .ok()
        .and_then(|phase| phase.as_str().map(str::to_owned))
        .unwrap_or_default();
    vec![
        ("name", status.name.clone()),
        (
            "member",
            status.id.clone().unwrap_or_else(|| "none".to_owned()),
        ),
        (
            "cluster",
            status
                .cluster_id
                .clone()
                .unwrap_or_else(|| "unknown".to_owned()),
        ),
        ("phase", phase),
        ("condition", format_condition(status)),
        (
            "voting status",
            voting_status_name(status.voting_status).to_owned(),
        ),
        ("leader", format_leader(status)),
        (
            "last contact",
            status.leader_last_contact_ms.map_or_else(
                || "none since the start".to_owned(),
                |time| format!("{time} ms ago"),
            ),
        ),
        ("position", status.position.clone().unwrap_or_default()),
        ("members", status.members.to_string()),
        ("configs", status.configs.to_string()),
        (
            "roles",
            format_roles(status, |role| {
                region_of(role).is_none().then(|| role.to_owned())
            }),
        ),
        (
            "certificate",
            status
                .certificate
                .as_ref()
                .map(format_certificate)
                .unwrap_or_default(),
        ),
        ("version", status.version.clone()),
    ]
}

/// Only voters know which member is the leader.
fn format_leader(status: &Status) -> String {
    match &status.leader {
        Some(leader) => member_name(leader),
        None if status.voting_status == VotingStatus::Voter && !status.condition.degraded => {
            "not known here; requests go to the other voters".to_owned()
        }
        None if status.leader_last_contact_ms.is_some() && !status.condition.degraded => {
            "a voter; to see which one, run `hivemind voters`".to_owned()
        }
        None => "unknown".to_owned(),
    }
}

/// The roles for which `name_of` returns a name.
fn format_roles(status: &Status, name_of: impl Fn(&str) -> Option<String>) -> String {
    let format = |role: &Role| {
        name_of(&role.name).map(|name| {
            if role.admitted {
                name
            } else {
                format!("{name} (not admitted)")
            }
        })
    };
    status
        .roles
        .iter()
        .filter_map(format)
        .collect::<Vec<_>>()
        .join(",")
}

fn format_condition(status: &Status) -> String {
    let condition = &status.condition;
    let problems = [
        (condition.degraded, "degraded: the voters have no quorum"),
        (
            condition.stale,
            "stale: this node has no recent data from the cluster",
        ),
        (
            condition.incomplete,
            "incomplete: not all members and configs are loaded yet",
        ),
    ];
    let problems: Vec<&str> = problems
        .iter()
        .filter(|(is_present, _)| *is_present)
        .map(|(_, text)| *text)
        .collect();
    match status.leader_last_contact_ms {
        _ if !problems.is_empty() => problems.join("; "),
        _ if status.drained => {
            let reason = reason_note(status.drain_reason.as_deref());
            let others = if status.problems.is_empty() {
                ""
            } else {
                "; see also the problems below"
            };
            format!(
                "drained{reason}: clients do not get the services of this host; to end that, run `hivemind resume`{others}"
            )
        }
        Some(_) if !status.problems.is_empty() => "see the problems below".to_owned(),
        Some(_) => "ok".to_owned(),
        None => "unknown: no contact to the leader since the start".to_owned(),
    }
}

fn format_certificate(certificate: &Certificate) -> String {
    let overdue = if certificate.renewal_overdue {
        "; the renewal is overdue, see the daemon's log"
    } else {
        ""
    };
    format!("valid until {}{overdue}", certificate.expires)
}
