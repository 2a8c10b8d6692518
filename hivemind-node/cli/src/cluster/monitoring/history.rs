//! `hivemind history`: what happened to a member.

use hivemind_api::model::{
    Event, HistoryEntry, HistoryEntryKind, LeaveReason, MemberHistory, MemberProblem, MemberState,
    VotingStatus,
};
use hivemind_core::ids::NodeId;

use crate::cluster::access::credentials::describe_grants;
use crate::cluster::member_lookup::member_name;
use crate::cluster::role_list::{describe_roles, regions_in, roles_in};
use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::system_clock::format_time;
use crate::terminal::printer::Printer;

pub(crate) async fn history(
    client: &ApiClient,
    name: &str,
    printer: &Printer,
) -> Result<(), CliError> {
    if name.is_empty()
        || !name
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'.')
    {
        return Err(CliError::Usage(format!(
            "{name:?} is not a member name or id; `hivemind members` lists both"
        )));
    }
    let history: MemberHistory = client
        .get(&format!("/api/v1/members/{name}/history"))
        .await?;
    printer.data(&history, |history| {
        let lines = history
            .entries
            .iter()
            .map(|entry| format_entry(entry) + "\n");
        let problems = history.problems.iter().map(
            |MemberProblem {
                 member, problem, ..
             }| {
                format!(
                    "{:<20} {:<10}  problem, reported by {member}: {}\n",
                    problem.since, "", problem.message
                )
            },
        );
        lines
            .chain([format_current_state(history) + "\n"])
            .chain(problems)
            .collect()
    })?;
    print_notes(&history, printer);
    Ok(())
}

/// Prints where the history comes from, and where to find more.
fn print_notes(history: &MemberHistory, printer: &Printer) {
    if history.discarded > 0 {
        printer.note(&format!("{} older entries were deleted", history.discarded));
    }
    printer.note(&format!(
        "as seen by {} since {}; from before that, it only has events",
        history.observed_by,
        format_time(Some(history.observed_since_ms))
    ));
    let is_unreachable = history
        .member
        .as_ref()
        .is_some_and(|member| member.state == MemberState::Unreachable);
    match &history.leader {
        _ if history.is_leader || !is_unreachable => {}
        Some(leader) => printer.note(&format!(
            "to see which members reported the failure, run this command on the leader, {}",
            member_name(leader)
        )),
        None => printer.note("to see which members reported the failure, run this command on the leader; `hivemind voters list` names it"),
    }
}

fn format_current_state(history: &MemberHistory) -> String {
    let Some(member) = &history.member else {
        return format!("{:<20} {:<10}  {} is not a member", "now", "", history.name);
    };
    let state = match member.state {
        MemberState::Reachable => "reachable".to_owned(),
        MemberState::Unreachable if member.cut_off => "cut off".to_owned(),
        MemberState::Unreachable => "unreachable".to_owned(),
        MemberState::Unknown => "not known yet whether it is reachable".to_owned(),
        MemberState::Restarting => format!(
            "restarting, expected back by {}",
            format_time(member.restarting_until_ms)
        ),
    };
    let grants = describe_grants(&member.grants);
    let reason = reason_note(member.drain_reason.as_deref());
    let drained = if member.drained {
        format!(", and drained{reason}: clients do not get its services")
    } else {
        String::new()
    };
    format!(
        "{:<20} {:<10}  {} is member {}{}: {state}{drained}; it has {grants}",
        "now",
        "",
        history.name,
        member.id,
        site_note(member.site.as_deref())
    )
}

/// The reason of a drain in brackets, if it has one.
pub(super) fn reason_note(reason: Option<&str>) -> String {
    reason.map_or_else(String::new, |reason| format!(" ({reason})"))
}

fn site_note(site: Option<&str>) -> String {
    site.map(|site| format!(" (site {site})"))
        .unwrap_or_default()
}

fn format_entry(entry: &HistoryEntry) -> String {
    let (position, text) = match &entry.kind {
        HistoryEntryKind::Committed { position, .. } if entry.cut_off => {
            (position.clone(), "is cut off from the voters".to_owned())
        }
        HistoryEntryKind::Committed {
            position,
            event: Event::Restarted { .. },
        } if entry.site.is_some() => (
            position.clone(),
            "is back after a restart or a lost link".to_owned(),
        ),
        HistoryEntryKind::Committed { position, event } => (position.clone(), format_event(event)),
        HistoryEntryKind::Unreachable => {
            (String::new(), "this node lost contact with it".to_owned())
        }
        HistoryEntryKind::Reachable => (
            String::new(),
            "this node no longer counts it as unreachable".to_owned(),
        ),
        HistoryEntryKind::FailureReported { reporter } => (
            String::new(),
            format!("{} reported it as unreachable", member_name(reporter)),
        ),
    };
    format!(
        "{:<20} {position:<10}  {text}{}",
        format_time(entry.at_ms),
        site_note(entry.site.as_deref())
    )
}

fn format_event(event: &Event) -> String {
    match event {
        Event::Joined {
            member,
            roles,
            neighborhood,
            replaces,
        } => {
            let named = |prefix: &str, names: String| {
                if names.is_empty() {
                    names
                } else {
                    format!(" {prefix} {}", names.replace(',', ", "))
                }
            };
            let roles = named("as", roles_in(roles)) + &named("in the region", regions_in(roles));
            let replaced = replaces
                .as_ref()
                .map(|old| format!(", replacing {}", old.id))
                .unwrap_or_default();
            format!(
                "joined{roles}: member {}, neighborhood {neighborhood}{replaced}",
                member.id
            )
        }
        Event::Left {
            member,
            reason,
            reporters,
        } => match reason {
            LeaveReason::Failed => {
                let reporters: Vec<String> = reporters.iter().map(member_name).collect();
                format!(
                    "removed as failed: member {}, reported by {}",
                    member.id,
                    reporters.join(", ")
                )
            }
            LeaveReason::Requested => format!("left on request: member {}", member.id),
            LeaveReason::Evicted if member.id == NodeId::NONE.to_string() => {
                "evicted while it was not a member".to_owned()
            }
            LeaveReason::Evicted => format!("evicted: member {}", member.id),
        },
        Event::VotingStatusChanged { voting_status, .. } => match voting_status {
            VotingStatus::None => "is no longer a voter or learner".to_owned(),
            VotingStatus::Learner => "became a learner".to_owned(),
            VotingStatus::Voter => "became a voter".to_owned(),
        },
        Event::Restarting { until_ms, .. } => format!(
            "announced a restart, expected back by {}",
            format_time(Some(*until_ms))
        ),
        Event::Restarted { .. } => "completed its restart".to_owned(),
        Event::RestartOverdue { .. } => {
            "does not answer, or did not come back from its restart in time".to_owned()
        }
        Event::AddressesChanged { addresses, .. } => {
            let addresses: Vec<String> = addresses.iter().map(ToString::to_string).collect();
            format!("changed its addresses to {}", addresses.join(", "))
        }
        Event::MemberUpdated {
            roles,
            voter_eligible,
            features,
            ..
        } => {
            let list = |name: &str, values: &[String]| {
                if values.is_empty() {
                    format!("no {name}")
                } else {
                    format!("{name} {}", values.join(", "))
                }
            };
            let vote = if *voter_eligible {
                "may vote"
            } else {
                "may not vote"
            };
            format!(
                "now has {}, {vote}, {}",
                describe_roles(roles),
                list("optional features", features)
            )
        }
        Event::GrantsChanged { grants, .. } => {
            format!(
                "its rights were changed: it has {}",
                describe_grants(grants)
            )
        }
        Event::PermissionsChanged { .. } => "an operator changed what it may do".to_owned(),
        Event::Drained { reason, .. } => {
            let reason = reason_note(reason.as_deref());
            format!("was drained{reason}: clients do not get its services")
        }
        Event::Resumed { .. } => "was resumed: clients get its services again".to_owned(),
        Event::CaKeyHeld { .. } => "received the CA key".to_owned(),
        // These events are not about a member.
        _ => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hivemind_api::model::MemberRef;

    #[test]
    fn an_entry_has_its_time_its_position_and_the_reporters_of_a_failure() {
        let member = |id: &str, name: &str| MemberRef {
            id: id.to_owned(),
            name: Some(name.to_owned()),
        };
        let reporters = vec![member("1.1", "eu1"), member("1.3", "eu3")];
        let event = Event::Left {
            member: member("1.7", "web1"),
            reason: LeaveReason::Failed,
            reporters,
        };
        let entry = HistoryEntry {
            at_ms: Some(1_795_259_806_123),
            kind: HistoryEntryKind::Committed {
                position: "1.1-41".to_owned(),
                event,
            },
            site: None,
            cut_off: false,
        };
        let line = format_entry(&entry);
        assert!(
            line.starts_with("2026-11-21T11:16:46Z 1.1-41      removed")
                && line.ends_with("eu1, eu3"),
            "{line}"
        );
        let without_time = HistoryEntry {
            at_ms: None,
            kind: HistoryEntryKind::Reachable,
            ..entry
        };
        assert_eq!(
            format_entry(&without_time).find("this"),
            line.find("removed"),
            "the texts are aligned"
        );
    }
}
