//! Reports the hosts that the cluster turns away although it has issued their token or their
//! certificate.
//!
//! Such a host is not a member, so it cannot report that itself. The member that has passed its
//! request on does. A stranger with a token of its own making causes no problem.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{Index, NodeName, PublicKey};
use hivemind_types::problem::ProblemKind;
use hivemind_types::time::Time;
use hivemind_types::wire::access::Label;
use hivemind_types::wire::command::{Outcome, Refusal};
use hivemind_types::wire::control_operation::ControlOperation;
use hivemind_types::{ProblemSubject, Symptom};

/// The maximum number of hosts. A further one replaces the host that was refused last, so that the
/// others get old enough to be reported.
const MAX_HOSTS: usize = 256;
/// The maximum number of hosts that a problem names.
const MAX_NAMED: usize = 3;
/// `hivemind problems` reports a refusal for this time after the last attempt.
const LIFETIME: Duration = Duration::from_mins(10);
/// Within this time, a host may still succeed with another request.
const GRACE_PERIOD: Duration = Duration::from_secs(5);
/// The same for a name that is in use: a new ephemeral host waits for the name of its predecessor.
const NAME_GRACE_PERIOD: Duration = Duration::from_secs(45);

#[derive(Debug)]
struct RefusedJoin {
    key: PublicKey,
    /// `None` if the host has come with a certificate.
    token: Option<(PublicKey, Label)>,
    refusal: Refusal,
    /// The last event before the refusal.
    index: Index,
    first_at: Time,
    last_at: Time,
}

impl RefusedJoin {
    fn is_lasting(&self, now: Time) -> bool {
        let grace_period = if matches!(self.refusal, Refusal::NameInUse { .. }) {
            NAME_GRACE_PERIOD
        } else {
            GRACE_PERIOD
        };
        now.since(self.first_at) >= grace_period
    }

    fn reason(&self) -> String {
        match &self.refusal {
            Refusal::NoSuchToken => {
                "the token has expired, or was deleted. If you want this host, run `hivemind token create`".to_owned()
            }
            other => other.to_string(),
        }
    }
}

/// By the names that the hosts have asked for. A container can come with a new key each time.
#[derive(Debug, Default)]
pub struct RefusedJoins(BTreeMap<NodeName, RefusedJoin>);

impl RefusedJoins {
    /// Handles the outcome of any proposal of this node. `label_of` knows the tokens that the
    /// cluster has issued.
    pub fn on_outcome(
        &mut self,
        operation: &ControlOperation,
        outcome: &Outcome,
        label_of: impl FnOnce(&PublicKey) -> Option<Label>,
        state: &ClusterState,
        now: Time,
    ) {
        let (name, key, token) = match operation {
            ControlOperation::Enroll(signed) => {
                let request = &signed.enrollment;
                // Any client can sign with a token that it has made up.
                let Some(label) = label_of(&request.token) else {
                    return;
                };
                (&request.name, request.key, Some((request.token, label)))
            }
            ControlOperation::Join(join) => (&join.request.name, join.request.key, None),
            _ => return,
        };
        match outcome {
            Outcome::Committed { .. } => self
                .0
                .retain(|other, host| other != name && host.key != key),
            Outcome::Refused(refusal) if needs_operator(refusal) => {
                // A host that tries every few seconds must become a problem too.
                let first_at = self.0.remove(name).map_or(now, |known| known.first_at);
                self.evict_newest_if_full();
                let index = state.position().index;
                self.0.insert(
                    name.clone(),
                    RefusedJoin {
                        key,
                        token,
                        refusal: refusal.clone(),
                        index,
                        first_at,
                        last_at: now,
                    },
                );
            }
            Outcome::Refused(_) | Outcome::OutcomeUnknown => {}
        }
    }

    fn evict_newest_if_full(&mut self) {
        if self.0.len() >= MAX_HOSTS
            && let Some(newest) = self
                .0
                .iter()
                .max_by_key(|(_, host)| host.first_at)
                .map(|(name, _)| name.clone())
        {
            self.0.remove(&newest);
        }
    }

    /// Forgets the hosts that have given up, or have joined through another member.
    pub fn forget_old(&mut self, state: &ClusterState, now: Time) {
        self.0.retain(|name, host| {
            // An older member with this name is the cause of the refusal, and not its end.
            let mut members = state
                .member_by_key(&host.key)
                .into_iter()
                .chain(state.member_by_name(name));
            now.since(host.last_at) < LIFETIME && members.all(|member| member.joined <= host.index)
        });
    }

    /// One for each token, and one for each host that has come with a certificate.
    pub fn symptoms(&self, now: Time) -> Vec<Symptom> {
        let symptom = |subject, message: String| {
            Symptom::new(ProblemKind::NotAdmitted, "turned-away", message).about(subject)
        };
        let mut symptoms = Vec::new();
        let mut reported_tokens = BTreeSet::new();
        let lasting = || self.0.iter().filter(|(_, host)| host.is_lasting(now));
        for (name, host) in lasting() {
            let Some((id, label)) = &host.token else {
                let message = format!(
                    "the cluster turns away the host {name}, which gets the answer: {}",
                    host.reason()
                );
                symptoms.push(symptom(ProblemSubject::Host(name.to_string()), message));
                continue;
            };
            if !reported_tokens.insert(id) {
                continue;
            }
            let mut names: Vec<&str> = lasting()
                .filter(|(_, other)| other.token == host.token)
                .map(|(name, _)| name.as_str())
                .collect();
            if names.len() > MAX_NAMED {
                names.truncate(MAX_NAMED);
                names.push("and more");
            }
            let names = names.join(", ");
            let message = format!(
                "the cluster turns away hosts with the join token \"{label}\" ({names}). For {name}: {}",
                host.reason()
            );
            symptoms.push(symptom(ProblemSubject::Token(id.to_string()), message));
        }
        symptoms
    }
}

/// After the other refusals, the host continues automatically.
fn needs_operator(refusal: &Refusal) -> bool {
    match refusal {
        Refusal::Full { .. } => true,
        Refusal::StillMember { .. } => false,
        other => !other.is_temporary(),
    }
}

#[cfg(test)]
mod tests {
    use hivemind_types::ids::{ClusterId, Digest256};
    use hivemind_types::testing::fixture::{FakeKeys, named_member, view_of};
    use hivemind_types::wire::access::{Enrollment, SignedEnrollment};

    use super::*;

    fn at(seconds: u64) -> Time {
        Time::from_origin(Duration::from_secs(seconds))
    }

    fn state() -> ClusterState {
        view_of([named_member(1, "v1")]).cluster_state.clone()
    }

    fn answer(joins: &mut RefusedJoins, name: &str, label: Option<&str>, outcome: Outcome) {
        let keys = FakeKeys::of(9);
        let enrollment = Enrollment {
            cluster: ClusterId(7),
            token: keys.0,
            key: keys.0,
            name: NodeName::new(name).unwrap(),
            roles: Vec::new(),
            voter: false,
            channel: Digest256::default(),
        };
        let operation =
            ControlOperation::Enroll(SignedEnrollment::new(enrollment, &keys, &keys).into());
        joins.on_outcome(
            &operation,
            &outcome,
            |_| Label::new(label?).ok(),
            &state(),
            at(0),
        );
    }

    #[test]
    fn the_hosts_of_one_token_are_one_problem_until_they_give_up() {
        let mut joins = RefusedJoins::default();
        for number in 0..=MAX_HOSTS {
            answer(
                &mut joins,
                &format!("web{number}"),
                Some("fleet"),
                Outcome::Refused(Refusal::TokenUsedUp),
            );
        }
        assert_eq!(joins.0.len(), MAX_HOSTS);
        for (seconds, count) in [(1, 0), (5, 1), (599, 1), (600, 0)] {
            joins.forget_old(&state(), at(seconds));
            assert_eq!(
                joins.symptoms(at(seconds)).len(),
                count,
                "after {seconds} s"
            );
        }
    }

    #[test]
    fn a_stranger_a_busy_cluster_and_a_corrected_request_are_no_problem() {
        let mut joins = RefusedJoins::default();
        answer(
            &mut joins,
            "web1",
            Some("fleet"),
            Outcome::Refused(Refusal::VoterNotAdmitted),
        );
        answer(
            &mut joins,
            "web1",
            Some("fleet"),
            Outcome::Committed {
                position: state().position(),
            },
        );
        answer(
            &mut joins,
            "web2",
            None,
            Outcome::Refused(Refusal::NoSuchToken),
        );
        answer(
            &mut joins,
            "web3",
            Some("fleet"),
            Outcome::Refused(Refusal::Busy),
        );
        assert!(joins.symptoms(at(60)).is_empty());
    }
}
