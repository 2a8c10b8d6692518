//! Describes occurrences for people.

use hivemind_api::model::{
    Event, LeaveReason, ListedInstance, LoggedEvent, MemberRef, ServiceStatus, TimelineEntry,
    VotingStatus,
};
use hivemind_core::time::Timestamp;
use hivemind_core::{Diagnosis, ProblemSeverity, ProblemSubject, duration_text};
use ring::digest::{SHA256, digest};

use crate::history::occurrence::{AdminRequest, Fact, Occurrence, Whereabouts};
use crate::history::problem_changes::ProblemChange;

/// The maximum size of the text of an entry, in bytes.
const MAX_TEXT: usize = 400;

/// The smallest id of this time. Ids have 15 digits of it, and then something that tells entries
/// apart.
pub(super) fn first_id(time: Timestamp) -> String {
    format!("{:015}-", time.0.min(999_999_999_999_999))
}

/// An entry that concerns nothing in particular. The same text at the same time has the same id.
pub fn entry(time: Timestamp, kind: &str, mut text: String) -> TimelineEntry {
    let id = first_id(time)
        + &data_encoding::HEXLOWER.encode(&digest(&SHA256, text.as_bytes()).as_ref()[..6]);
    if text.len() > MAX_TEXT {
        text.replace_range(text.floor_char_boundary(MAX_TEXT).., "…");
    }
    TimelineEntry {
        id,
        time_ms: time.0,
        kind: kind.to_owned(),
        text,
        ..TimelineEntry::default()
    }
}

fn name(member: &MemberRef) -> &str {
    member.name.as_ref().unwrap_or(&member.id)
}

fn names(members: &[MemberRef]) -> String {
    members.iter().map(name).collect::<Vec<_>>().join(", ")
}

/// The entry of an occurrence, if the timeline shows it. `witness` is the name of the node that saw
/// it.
pub(crate) fn describe(occurrence: &Occurrence, witness: Option<&str>) -> Option<TimelineEntry> {
    let time = occurrence.time;
    let seen = |kind, text: &str| TimelineEntry {
        author: witness.map(str::to_owned),
        ..entry(time, kind, text.to_owned())
    };
    let seen_of = |member, text: &str| {
        let host = name(member);
        TimelineEntry {
            host: Some(host.to_owned()),
            ..seen("member", &format!("{host} {text}"))
        }
    };
    Some(match &occurrence.fact {
        // The failure already has an entry.
        Fact::Committed { whereabouts, .. } if whereabouts.was_down => return None,
        Fact::Committed {
            event, whereabouts, ..
        } => with_site(of_event(&occurrence.to_event()?)?, event, whereabouts),
        Fact::Unreachable(member) => TimelineEntry {
            failure: true,
            ..seen_of(member, "does not answer")
        },
        Fact::Reachable(member) => seen_of(member, "answers again"),
        // The entry of a removal names the reporters, and each instance has an entry of its own.
        Fact::FailureReported { .. } | Fact::ServicesLeft(_) => return None,
        Fact::QuorumLost => TimelineEntry {
            failure: true,
            ..seen("election", "no quorum of the voters answers")
        },
        Fact::QuorumRegained => seen("election", "the voters have a quorum again"),
        Fact::Elected { leader, term } => {
            let text = format!(
                "{} was elected as the leader, in term {term}",
                leader.as_deref().unwrap_or("a voter")
            );
            TimelineEntry {
                host: leader.clone(),
                ..entry(time, "election", text)
            }
        }
        Fact::InstanceChanged { old, new } => of_instance(time, old.as_deref(), new.as_deref())?,
        Fact::Problem(change, problem) => of_problem(time, *change, problem),
        Fact::Requested(AdminRequest {
            line,
            author,
            host,
            service,
            is_drain,
        }) => {
            let described = entry(
                time,
                if *is_drain { "drain" } else { "cluster" },
                format!("request: {line}"),
            );
            TimelineEntry {
                host: host.clone(),
                service: service.clone(),
                author: Some(author.clone()),
                ..described
            }
        }
    })
}

fn of_problem(time: Timestamp, change: ProblemChange, problem: &Diagnosis) -> TimelineEntry {
    let Diagnosis {
        id,
        subject,
        severity,
        ..
    } = problem;
    let reporter = problem.reported_by.first().map(ToString::to_string);
    let text = match change {
        ProblemChange::Began => format!("{} [{id}]", problem.text()),
        ProblemChange::Continued => format!("still: {} [{id}]", problem.text()),
        // The warning about an expiry also ends with that expiry.
        ProblemChange::Solved
            if matches!(
                subject,
                ProblemSubject::Credential(_) | ProblemSubject::Token(_)
            ) =>
        {
            format!("ended: {} [{id}]", problem.summary())
        }
        ProblemChange::Solved => format!("solved: {} [{id}]", problem.summary()),
    };
    TimelineEntry {
        failure: change != ProblemChange::Solved && *severity != ProblemSeverity::Notice,
        host: if let ProblemSubject::Host(host) = subject {
            Some(host.clone())
        } else {
            reporter.clone()
        },
        service: if let ProblemSubject::Service(service) = subject {
            Some(service.clone())
        } else {
            None
        },
        author: if change == ProblemChange::Solved {
            None
        } else {
            reporter
        },
        ..entry(time, "problem", text)
    }
}

fn with_site(described: TimelineEntry, event: &Event, whereabouts: &Whereabouts) -> TimelineEntry {
    if let (Some(time), Some(site)) = (whereabouts.time_away, &whereabouts.site) {
        return TimelineEntry {
            text: format!(
                "the ship {site} may be away for {}",
                duration_text::format(time)
            ),
            ..described
        };
    }
    if let Some(region) = &whereabouts.leader_of {
        let site = whereabouts.site.as_deref().unwrap_or("no site");
        return TimelineEntry {
            text: format!("the region {region} prefers {site} for its leader"),
            ..described
        };
    }
    let mut text = match event {
        Event::RestartOverdue { member } if whereabouts.is_cut_off => {
            format!("{} is cut off from the voters", name(member))
        }
        Event::Restarted { member } if whereabouts.site.is_some() => {
            format!("{} is back after a restart or a lost link", name(member))
        }
        Event::RegionChanged { region, voters } if whereabouts.is_state_machine => {
            describe_voters("state machine", region, voters)
        }
        Event::RegionDeleted { region } if whereabouts.is_state_machine => {
            format!("the state machine {region} was deleted")
        }
        _ => described.text,
    };
    if let Some(site) = &whereabouts.site {
        text = format!("{text} (site {site})");
    }
    TimelineEntry { text, ..described }
}

fn describe_voters(kind: &str, name: &str, voters: &[MemberRef]) -> String {
    if voters.is_empty() {
        format!("the {kind} {name} waits for voters")
    } else {
        format!("the {kind} {name} has the voters {}", names(voters))
    }
}

/// `None` for the housekeeping of the protocol, and for the first events of a cluster, which have
/// no time.
pub fn of_event(logged: &LoggedEvent) -> Option<TimelineEntry> {
    let time = Timestamp(logged.time_ms?);
    let of_cluster = |text: &str| entry(time, "cluster", text.to_owned());
    let about = |member, kind, text: &str| TimelineEntry {
        host: Some(name(member).to_owned()),
        ..entry(time, kind, format!("{} {text}", name(member)))
    };
    let described = match &logged.event {
        Event::Joined { member, .. } => about(member, "member", "joined"),
        Event::Left {
            member,
            reason,
            reporters,
        } => match reason {
            LeaveReason::Failed => TimelineEntry {
                failure: true,
                author: (!reporters.is_empty()).then(|| names(reporters)),
                ..about(member, "member", "is down")
            },
            LeaveReason::Requested => about(member, "member", "left"),
            LeaveReason::Evicted => about(member, "member", "was evicted"),
        },
        Event::VotingStatusChanged {
            member,
            voting_status,
        } => match voting_status {
            VotingStatus::Voter => about(member, "election", "became a voter"),
            VotingStatus::Learner => about(member, "election", "became a learner"),
            VotingStatus::None => about(member, "election", "stopped voting"),
        },
        Event::Restarting { member, .. } => about(member, "member", "announced a restart"),
        Event::Restarted { member } => about(member, "member", "is back from its restart"),
        Event::RestartOverdue { member } => TimelineEntry {
            failure: true,
            ..about(member, "member", "is down")
        },
        Event::AddressesChanged { member, .. } => about(member, "member", "has new addresses"),
        Event::MemberUpdated { member, .. } => about(
            member,
            "member",
            "runs with other settings, or another version",
        ),
        Event::GrantsChanged { member, .. } | Event::PermissionsChanged { member } => {
            about(member, "member", "got other rights")
        }
        Event::Drained { member, reason } => match reason {
            Some(reason) => about(member, "drain", &format!("was drained: {reason}")),
            None => about(member, "drain", "was drained"),
        },
        Event::Resumed { member } => about(member, "drain", "was resumed"),
        Event::GrantsSwitched { enabled } => of_cluster(if *enabled {
            "grants were switched on"
        } else {
            "grants were switched off"
        }),
        Event::CredentialCreated { label, .. } => {
            of_cluster(&format!("the credential {label} was created"))
        }
        Event::CredentialChanged { credential, .. } => {
            of_cluster(&format!("the credential {credential} got other rights"))
        }
        Event::CredentialRevoked { credential } => {
            of_cluster(&format!("the credential {credential} was revoked"))
        }
        Event::TokenRevoked { token } => of_cluster(&format!("the join token {token} was revoked")),
        Event::CaAnnounced { .. } => of_cluster("a new certificate authority was announced"),
        Event::CaRetired {} => of_cluster("the former certificate authority was retired"),
        Event::RecoveryKeyReplaced {} => of_cluster("the recovery key was replaced"),
        Event::RecoveryAcknowledged {} => of_cluster("the last recovery was acknowledged"),
        Event::FeatureEnabled { feature } => {
            of_cluster(&format!("the feature {feature} was enabled"))
        }
        Event::RegionChanged { region, voters } if region == "global" => of_cluster(&format!(
            "the global data store has the voters {}",
            names(voters)
        )),
        Event::RegionChanged { region, voters } => {
            of_cluster(&describe_voters("region", region, voters))
        }
        Event::RegionDeleted { region } => of_cluster(&format!("the region {region} was deleted")),
        Event::NeighborhoodSplit { .. }
        | Event::NeighborhoodsMerged { .. }
        | Event::EpochAdvanced { .. }
        | Event::CaKeyHeld { .. } => {
            return None;
        }
    };
    // After a restart, the node may not know the name of a former member, so the text can differ.
    Some(TimelineEntry {
        id: format!("{}{:0>16}", first_id(time), logged.position),
        ..described
    })
}

/// `None` if nothing has changed that clients notice.
fn of_instance(
    time: Timestamp,
    old: Option<&ListedInstance>,
    new: Option<&ListedInstance>,
) -> Option<TimelineEntry> {
    let instance = new.or(old)?;
    let count = |listed: Option<&ListedInstance>| listed.and_then(|own| own.crashes).unwrap_or(0);
    let crashes = match count(new).saturating_sub(count(old)) {
        0 => None,
        1 => Some("has crashed or restarted".to_owned()),
        count => Some(format!("has crashed or restarted {count} times")),
    };
    let release = match (old, &instance.release) {
        (Some(old), Some(name)) if old.release != instance.release => {
            Some(format!("has the release {name}"))
        }
        _ => None,
    };
    let (kind, failure, change) = match (old, new.map(|new| new.status)) {
        (_, None) => ("health", false, "is gone"),
        // A check that begins to fail says more.
        (Some(old), Some(status))
            if crashes.is_some() && (status != ServiceStatus::Failing || status == old.status) =>
        {
            ("health", true, crashes.as_deref()?)
        }
        (Some(old), Some(status)) if old.status == status && release.is_some() => {
            ("run", false, release.as_deref()?)
        }
        (Some(old), Some(status)) if old.status == status => {
            let is_same = (&old.addresses, &old.tags, old.weight)
                == (&instance.addresses, &instance.tags, instance.weight);
            (!is_same).then_some(("health", false, "has another address, weight or tag"))?
        }
        (_, Some(ServiceStatus::Failing)) => ("health", true, "fails its check"),
        (_, Some(ServiceStatus::Unknown)) => ("health", true, "is down with its host"),
        (_, Some(ServiceStatus::Warning)) => ("health", false, "has a warning"),
        (_, Some(ServiceStatus::Draining | ServiceStatus::Maintenance)) => {
            ("drain", false, "is drained")
        }
        (None, Some(ServiceStatus::Passing | ServiceStatus::Unchecked)) => {
            ("health", false, "was published")
        }
        (Some(_), Some(ServiceStatus::Passing | ServiceStatus::Unchecked)) => {
            ("health", false, "is up again")
        }
    };
    let ListedInstance {
        name, host, port, ..
    } = instance;
    let output = new
        .filter(|new| !new.output.is_empty())
        .map(|new| format!(": {}", new.output))
        .unwrap_or_default();
    let place = match port {
        0 => host.clone(),
        port => format!("{host}:{port}"),
    };
    let described = entry(time, kind, format!("{name} on {place} {change}{output}"));
    Some(TimelineEntry {
        failure,
        host: Some(host.clone()),
        service: Some(name.clone()),
        ..described
    })
}

#[cfg(test)]
mod tests {
    use hivemind_api::model::ProblemCause;
    use hivemind_core::ids::NodeName;
    use hivemind_core::problem::ProblemKind;
    use hivemind_core::{ProblemList, Symptom, SymptomReport};

    use super::*;
    use crate::history::cursor::Cursor;

    fn assert_names_hosts(symptom: &Symptom, hosts: &[&str]) {
        let report = |host: &&str| SymptomReport {
            member: NodeName::new(host).unwrap(),
            since: Timestamp(0),
            symptom: symptom.clone(),
        };
        let list = ProblemList {
            reports: hosts.iter().map(report).collect(),
            ..ProblemList::default()
        };
        let causes = list.causes();
        for host in hosts {
            let cause = causes
                .iter()
                .find(|cause| cause.id == symptom.id(host))
                .unwrap();
            let in_timeline = |change| of_problem(Timestamp(0), change, cause).text;
            // The CLI and the console print the message of the API. Webhooks send the summary.
            for text in [
                ProblemCause::from(cause.clone()).message,
                cause.summary(),
                in_timeline(ProblemChange::Began),
                in_timeline(ProblemChange::Continued),
                in_timeline(ProblemChange::Solved),
            ] {
                let text = text.replace(&cause.id, "").to_lowercase();
                assert!(text.contains(host) && !text.contains("this "), "{text}");
            }
        }
    }

    #[test]
    fn a_crash_is_not_called_a_restart_and_the_end_of_its_sessions_adds_no_entry() {
        let text = |was_down| {
            let member = MemberRef {
                id: "n1.2".to_owned(),
                name: Some("web2".to_owned()),
            };
            let fact = Fact::Committed {
                position: Cursor::parse("1.0-7").unwrap(),
                event: Event::RestartOverdue { member },
                whereabouts: Whereabouts {
                    was_down,
                    ..Whereabouts::default()
                },
            };
            let time = Timestamp(1);
            describe(&Occurrence { time, fact }, None).map(|entry| entry.text)
        };
        assert_eq!(text(false).as_deref(), Some("web2 is down"));
        assert_eq!(text(true), None);
    }

    #[test]
    fn each_kind_of_problem_names_its_hosts_and_keeps_its_id() {
        let service = ProblemSubject::Service("web".to_owned());
        for kind in ProblemKind::ALL {
            let named = |message: &str| Symptom::new(kind, "name", message);
            for symptom in [
                named(&"a long text ".repeat(MAX_TEXT)),
                named("the role host reports: it fails").about(service.clone()),
                named("This node is late; set this machine's clock").about(ProblemSubject::Cluster),
                Symptom::of_text(kind, "restart this host".to_owned()),
            ] {
                assert_names_hosts(&symptom, &["eu1"]);
                assert_names_hosts(&symptom, &["eu1", "eu2"]);
            }
        }
    }
}
