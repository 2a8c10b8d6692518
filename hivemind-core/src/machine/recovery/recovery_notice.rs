//! What operators should know for a day after a recovery. It is part of the node's identity on
//! disk, so it survives restarts.

use std::time::Duration;

use crate::ids::{Epoch, NodeName};
use crate::problem::{Finding, Problem, ProblemKind};
use crate::time::Timestamp;
use crate::wire::certificate_authority::CaChange;
use crate::wire::event::{Event, LeaveReason};

/// How long a notice is shown.
const LIFETIME: Duration = Duration::from_secs(24 * 3600);
const LIFETIME_TEXT: &str = "Shown for a day, or until you run `hivemind recover --acknowledge`";
/// The maximum length of the list of changes in a notice, in bytes. The log has the complete list.
const MAX_LIST: usize = 200;

/// The notice on the voter that began a generation.
pub(crate) fn notice_of_voter(epoch: Epoch, since: Timestamp) -> Problem {
    let message = format!(
        "the cluster was recovered: this host began generation {} as the only voter. Changes that it did not know are lost. The hosts that had \
         them report them as problems of this kind. {LIFETIME_TEXT}",
        epoch.generation
    );
    Problem {
        since,
        finding: Finding {
            kind: ProblemKind::Recovered,
            message,
        },
    }
}

/// The notice on a node that followed `voter` and discarded these changes. `None` if there are
/// none.
pub(crate) fn notice_of_follower(
    voter: &str,
    epoch: Epoch,
    discarded: &[String],
    since: Timestamp,
) -> Option<Problem> {
    if discarded.is_empty() {
        return None;
    }
    let mut length = 0;
    let fits = |change: &&String| {
        length += change.len() + 2;
        length <= MAX_LIST
    };
    let listed: Vec<&str> = discarded
        .iter()
        .take_while(fits)
        .map(String::as_str)
        .collect();
    let others = match discarded.len() - listed.len() {
        0 => String::new(),
        others => format!("; and {others} more, which are in the log of this host"),
    };
    let message = format!(
        "{voter} recovered the cluster, and this host followed generation {}. It discarded changes that {voter} did not know; repeat those that \
         you need: {}{others}. {LIFETIME_TEXT}",
        epoch.generation,
        listed.join("; ")
    );
    Some(Problem {
        since,
        finding: Finding {
            kind: ProblemKind::Recovered,
            message,
        },
    })
}

/// Whether a notice is still shown.
pub(crate) fn is_current(notice: &Problem, now: Timestamp) -> bool {
    u128::from(now.0.saturating_sub(notice.since.0)) < LIFETIME.as_millis()
}

/// Whether a person caused an event, so that it must be repeated if it is lost.
pub(crate) fn is_caused_by_person(event: &Event) -> bool {
    match event {
        // A member that failed joins again automatically.
        Event::Joined { member, .. } => member.first_joined == member.joined,
        // The cluster chooses the voters of a region.
        Event::RegionChanged { region, .. } => {
            region.voters.is_empty() || region.is_just_recovered()
        }
        Event::Left {
            reason: LeaveReason::Requested | LeaveReason::Evicted,
            ..
        }
        | Event::CredentialsChanged(_)
        | Event::FeatureEnabled { .. }
        | Event::AbsentHostEvicted { .. }
        | Event::AdmissionChanged(_)
        | Event::DrainChanged { .. }
        | Event::GrantsChanged { .. }
        | Event::GrantsSwitched { .. }
        | Event::RegionDeleted { .. }
        | Event::CaChanged(CaChange::Announced { .. } | CaChange::Retired)
        | Event::RecoveryKeyReplaced { .. } => true,
        Event::Left {
            reason: LeaveReason::Failed { .. },
            ..
        }
        | Event::Split { .. }
        | Event::Merged { .. }
        | Event::VotingStatusChanged { .. }
        | Event::Restarting { .. }
        | Event::Restarted { .. }
        | Event::RestartOverdue { .. }
        | Event::AddressesChanged { .. }
        | Event::EpochAdvanced { .. }
        | Event::MemberUpdated { .. }
        | Event::RecoveryAcknowledged
        | Event::CaChanged(CaChange::KeyHeld { .. }) => false,
    }
}

/// The name of a voter in messages.
pub(crate) fn voter_name(
    name: Option<&NodeName>,
    address: Option<&std::net::SocketAddr>,
) -> String {
    match (name, address) {
        (Some(name), _) => name.to_string(),
        (None, Some(address)) => format!("the host at {}", address.ip()),
        (None, None) => "another host".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::codec::MAX_MESSAGE;

    #[test]
    fn a_notice_has_space_for_its_end_whatever_was_discarded() {
        let epoch = Epoch {
            generation: u16::MAX,
            number: 1,
            tag: 1,
        };
        let name = "n".repeat(63);
        for count in [1, 10, 10_000] {
            let discarded: Vec<String> = (0..count)
                .map(|number| format!("orders/{number} in kv was written"))
                .collect();
            let message = notice_of_follower(&name, epoch, &discarded, Timestamp(1))
                .expect("a notice")
                .finding
                .message;
            assert!(
                message.len() <= MAX_MESSAGE && message.ends_with(LIFETIME_TEXT),
                "{message}"
            );
        }
        assert_eq!(notice_of_follower(&name, epoch, &[], Timestamp(1)), None);
    }
}
