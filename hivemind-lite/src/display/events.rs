//! The table of `events`: the last events of the event log.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use hivemind_api::text_table::table;
use hivemind_core::ids::{NodeId, NodeName, Position};
use hivemind_core::wire::access::CredentialChange;
use hivemind_core::wire::certificate_authority::CaChange;
use hivemind_core::wire::event::{Event, LeaveReason, VotingStatus};
use hivemind_core::wire::grants::Grants;

use super::{Overview, format_duration, voting_status_name};

/// The last events of the event log.
#[derive(Clone, Debug, Default)]
pub struct RecentEvents {
    /// The events with their positions and ages, oldest first.
    pub events: Vec<(Position, Duration, Arc<Event>)>,
    /// The names of members that joined, including former members.
    pub names: BTreeMap<NodeId, NodeName>,
}

/// Formats the events with their positions and ages, oldest first.
pub fn events(overview: &Overview, recent: &RecentEvents) -> String {
    if recent.events.is_empty() {
        return "no events since this process started\n".to_owned();
    }
    let name_and_id = |node: NodeId| {
        let name = recent
            .names
            .get(&node)
            .map_or_else(|| overview.name_of(node), ToString::to_string);
        if name == node.to_string() {
            name
        } else {
            format!("{name} ({node})")
        }
    };
    let row = |(position, age, event): &(Position, Duration, Arc<Event>)| {
        vec![
            position.to_string(),
            format_duration(*age),
            describe(event, name_and_id),
        ]
    };
    table(&["POSITION", "AGE", "EVENT"], recent.events.iter().map(row))
}

fn describe(event: &Event, name: impl Fn(NodeId) -> String) -> String {
    match event {
        Event::Joined {
            member, supersedes, ..
        } => {
            let replaced = supersedes.map_or_else(String::new, |old| format!(", replacing {old}"));
            format!("{} joined{replaced}", name(member.node))
        }
        Event::Left { node, reason, .. } => match reason {
            LeaveReason::Failed { reporters } => {
                let reporters: Vec<String> = reporters.iter().map(|node| name(*node)).collect();
                format!(
                    "{} was removed as failed, reported by {}",
                    name(*node),
                    reporters.join(", ")
                )
            }
            LeaveReason::Requested => format!("{} left the cluster", name(*node)),
            LeaveReason::Evicted => format!("{} was evicted", name(*node)),
        },
        Event::VotingStatusChanged {
            member,
            status: VotingStatus::None,
        } => format!("{} no longer votes", name(member.node)),
        Event::VotingStatusChanged { member, status } => format!(
            "{} is now a {}",
            name(member.node),
            voting_status_name(*status)
        ),
        Event::Split { from, into, moved } => {
            format!(
                "neighborhood {} was full: {} members moved to neighborhood {}",
                from.0,
                moved.len(),
                into.0
            )
        }
        Event::Merged {
            from,
            into,
            members,
        } => {
            format!(
                "neighborhood {} was merged into {}, which now has {} members",
                from.0,
                into.0,
                members.len()
            )
        }
        Event::Restarting { node, until } => format!(
            "{} announced a restart until {} (Unix time in ms)",
            name(*node),
            until.0
        ),
        Event::Restarted { node } => format!("{} is back after its restart", name(*node)),
        Event::RestartOverdue { node } => format!("{} is down", name(*node)),
        Event::AddressesChanged {
            node, addresses, ..
        } => {
            let addresses: Vec<String> = addresses.iter().map(ToString::to_string).collect();
            format!("{} now listens on {}", name(*node), addresses.join(", "))
        }
        Event::EpochAdvanced { number, floor } => {
            format!("events before {floor} were deleted; the epoch is now {number}")
        }
        Event::CredentialsChanged(CredentialChange::Created { id, credential }) => {
            let right = credential.right.map_or_else(
                || "no permission".to_owned(),
                |right| format!("the permission `{right}`"),
            );
            format!(
                "credential {id} ({}) was created with {right} and {}",
                credential.label,
                listed(&credential.grants)
            )
        }
        Event::CredentialsChanged(CredentialChange::Changed { id, grants, .. }) => {
            format!("credential {id} was changed; it has {}", listed(grants))
        }
        Event::CredentialsChanged(CredentialChange::Revoked { id }) => {
            format!("credential {id} was revoked")
        }
        Event::CaChanged(CaChange::Announced { .. }) => {
            "a new certificate authority was announced".to_owned()
        }
        Event::CaChanged(CaChange::KeyHeld { node, .. }) => {
            format!("{} can issue certificates", name(*node))
        }
        Event::CaChanged(CaChange::Retired) => {
            "the previous certificate authority was retired".to_owned()
        }
        Event::RecoveryKeyReplaced { .. } => "the recovery key was replaced".to_owned(),
        Event::FeatureEnabled { feature } => format!("the feature {feature} was enabled"),
        Event::MemberUpdated { member, .. } => {
            let roles: Vec<&str> = member.roles.iter().map(|role| role.name.as_str()).collect();
            format!(
                "{} was restarted with other settings; its roles: {}",
                name(member.node),
                roles.join(", ")
            )
        }
        Event::GrantsChanged { node, grants } => {
            format!("{} now has {}", name(*node), listed(grants))
        }
        Event::DrainChanged {
            node, is_drained, ..
        } => {
            let change = if *is_drained { "drained" } else { "resumed" };
            format!("{} was {change}", name(*node))
        }
        Event::RegionChanged { region, .. } => {
            let voters: Vec<String> = region.voters.iter().map(|node| name(*node)).collect();
            format!(
                "the voters of the region {} are now {}",
                region.name,
                voters.join(", ")
            )
        }
        Event::AbsentHostEvicted { name, .. } => {
            format!("{name} was evicted while it was not a member")
        }
        Event::GrantsSwitched { are_on } => format!(
            "grants were switched {}",
            if *are_on { "on" } else { "off" }
        ),
        Event::AdmissionChanged(_) => event.describe(&|node| node.to_string()),
        Event::RecoveryAcknowledged => "the last recovery was acknowledged".to_owned(),
        Event::RegionDeleted { name, .. } => format!("the region {name} was deleted"),
    }
}

fn listed(grants: &Grants) -> String {
    let names = grants.names();
    if names.is_empty() {
        "no grants".to_owned()
    } else {
        format!("the grants `{}`", names.join("`, `"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::display::test_cluster;

    #[test]
    fn events_have_the_names_of_current_and_former_members() {
        let overview = test_cluster::overview();
        let former = test_cluster::member(9, "web9", &[]);
        let failed = LeaveReason::Failed {
            reporters: vec![test_cluster::id(1), test_cluster::id(77)],
        };
        let log = [
            Event::Joined {
                member: former.clone(),
                neighborhood: Default::default(),
                supersedes: Some(test_cluster::id(8)),
                listed: vec![],
            },
            Event::Left {
                node: former.node,
                reason: failed,
                listed: vec![],
            },
            Event::VotingStatusChanged {
                member: test_cluster::member(2, "dns1", &[]),
                status: VotingStatus::Learner,
            },
        ];
        let recent = RecentEvents {
            events: (7..)
                .zip(log)
                .map(|(index, event)| {
                    (
                        test_cluster::position(index),
                        Duration::from_secs(70),
                        Arc::new(event),
                    )
                })
                .collect(),
            names: BTreeMap::from([(former.node, former.name)]),
        };
        let text = events(&overview, &recent);
        let lines: Vec<&str> = text.lines().collect();
        for (line, parts) in [
            (1, ["1.0-7", "1 min", "web9 (1.9)", "1.8"]),
            (2, ["1.0-8", "1 min", "web9 (1.9)", "voter1 (1.1), 1.77"]),
            (3, ["1.0-9", "1 min", "dns1 (1.2)", "learner"]),
        ] {
            assert!(
                parts.iter().all(|part| lines[line].contains(part)),
                "{parts:?} in\n{text}"
            );
        }
    }
}
