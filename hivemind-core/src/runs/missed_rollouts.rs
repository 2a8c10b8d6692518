//! Finds the hosts that have returned after their turn in a rollout has expired. They serve an
//! older release than the others, and nothing updates them.
//!
//! It follows from the table of runs, so all voters report the same, also after a restart.

use std::collections::BTreeMap;

use hivemind_types::{ProblemSubject, Symptom, host_list};

use crate::ids::NodeName;
use crate::problem::ProblemKind;
use crate::regions::RunTable;
use crate::wire::run::{End, RunId};

/// The maximum number of symptoms. The others appear when these are solved.
const MAX_SYMPTOMS: usize = 16;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct MissedTurn {
    /// The last rollout that has expired on the host.
    expired: RunId,
    /// A later rollout that has not ended there.
    pending: Option<RunId>,
}

/// By service and host.
type MissedTurns = BTreeMap<String, BTreeMap<NodeName, MissedTurn>>;

/// The missed turns in one version of the table.
#[derive(Debug, Default)]
pub(crate) struct MissedRollouts {
    version: Option<u64>,
    turns: MissedTurns,
}

impl MissedRollouts {
    /// One symptom for all hosts that have missed the same rollout. A host that is not up has
    /// another problem.
    pub(crate) fn symptoms(
        &mut self,
        table: &RunTable,
        is_up: impl Fn(&NodeName) -> bool,
    ) -> Vec<Symptom> {
        if self.version != Some(table.version()) {
            self.version = Some(table.version());
            self.turns = missed_turns(table);
        }
        let mut groups: BTreeMap<(&str, MissedTurn), Vec<&str>> = BTreeMap::new();
        for (service, turns) in &self.turns {
            for (host, turn) in turns {
                // Descriptions change without a new version of the table.
                let description = table.description(host);
                if description.is_some_and(|own| own.services.contains(service)) && is_up(host) {
                    let hosts = groups.entry((service, *turn)).or_default();
                    hosts.push(host.as_str());
                }
            }
        }
        let groups = groups.into_iter().take(MAX_SYMPTOMS);
        groups
            .map(|((service, turn), hosts)| symptom(service, turn, &hosts))
            .collect()
    }
}

fn missed_turns(table: &RunTable) -> MissedTurns {
    let mut missed = MissedTurns::new();
    for run in table.runs() {
        let summary = run.summary();
        let Some(rollout) = &summary.spec().rollout else {
            continue;
        };
        // Most rollouts change nothing here, so their targets are not read.
        if rollout.reboots || (summary.failed == 0 && !missed.contains_key(&rollout.service)) {
            continue;
        }
        let mut turns = missed.remove(&rollout.service).unwrap_or_default();
        for (host, target) in run.targets() {
            match target.state.result().map(|result| result.end) {
                Some(End::Expired) => {
                    let turn = MissedTurn {
                        expired: summary.id,
                        pending: None,
                    };
                    turns.insert(host.clone(), turn);
                }
                Some(End::Done(0)) => {
                    turns.remove(host);
                }
                Some(_) => {}
                None => {
                    if let Some(turn) = turns.get_mut(host) {
                        turn.pending = Some(summary.id);
                    }
                }
            }
        }
        if !turns.is_empty() {
            missed.insert(rollout.service.clone(), turns);
        }
    }
    missed
}

fn symptom(service: &str, turn: MissedTurn, hosts: &[&str]) -> Symptom {
    let MissedTurn { expired, pending } = turn;
    let advice = match pending {
        // A retry would come after that rollout, and replace its newer release.
        Some(pending) => {
            format!("a later rollout is open there: see `hivemind runs show {pending}`")
        }
        None => format!("run `hivemind runs retry {expired}`"),
    };
    let message = format!(
        "the service `{service}` may have an old release on {}, where rollout {expired} expired before it could start; {advice}",
        host_list(hosts.iter().copied())
    );
    Symptom::new(ProblemKind::Role, "missed-rollout", message)
        .about(ProblemSubject::Service(service.to_owned()))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use hivemind_membership::fixture::FakeKeys;
    use hivemind_records::Operation;
    use hivemind_records::wire::encode_operation;

    use super::*;
    use crate::groups::ReplicatedData as _;
    use crate::ids::{ClusterId, Digest256};
    use crate::regions::{RegionState, RunCommand};
    use crate::time::Timestamp;
    use crate::wire::host_selector::HostDescription;
    use crate::wire::run::{
        Progress, Rollout, RunReport, RunRequest, RunSpec, TargetResult, TargetState,
    };

    /// A region, and the cache of a voter.
    struct Voter(RegionState, MissedRollouts);

    impl Voter {
        fn with_hosts(hosts: &[NodeName]) -> Self {
            let mut voter = Voter(RegionState::new(), MissedRollouts::default());
            for host in hosts {
                voter.describe(host, "web");
            }
            voter
        }

        fn apply(&mut self, command: RunCommand) {
            let command = encode_operation(&Operation::Runs { command });
            self.0.apply(&command, Timestamp(1_000));
        }

        fn describe(&mut self, host: &NodeName, service: &str) {
            let description = HostDescription {
                services: [service.to_owned()].into(),
                ..HostDescription::default()
            };
            let host = host.clone();
            self.apply(RunCommand::Describe { host, description });
        }

        /// Sends a rollout, which ends like this on all its hosts.
        fn roll_out(&mut self, rollout: Rollout, hosts: &[NodeName], end: Option<End>) -> RunId {
            let nonce = self.0.runs().version().into();
            let mut spec = RunSpec::program(["true"]).with_rollout(rollout);
            spec.stop_after = 0;
            let request = RunRequest {
                cluster: ClusterId(1),
                nonce,
                created: Timestamp(1_000),
                targets: Digest256::default(),
                spec,
            };
            self.apply(RunCommand::Send {
                run: Arc::new(request.sign(&FakeKeys::of(1))),
                targets: hosts.to_vec(),
                author: "ops".into(),
                credential: None,
            });
            let run = self.0.runs().runs().last().unwrap();
            assert_eq!(run.summary().signed.request.nonce, nonce);
            let id = run.summary().id;
            let Some(end) = end else { return id };
            let state = TargetState::Ended(Box::new(TargetResult::new(end, "")));
            let progress = Progress::Reached(state);
            let report = RunReport {
                id,
                nonce,
                progress,
            };
            let reports = hosts.iter().map(|host| (host.clone(), report.clone()));
            self.apply(RunCommand::Update {
                reports: reports.collect(),
                revoked: Vec::new(),
            });
            id
        }

        fn messages(&mut self) -> Vec<String> {
            let symptoms = self.1.symptoms(self.0.runs(), |_| true).into_iter();
            symptoms.map(|symptom| symptom.message).collect()
        }
    }

    fn hosts(count: usize) -> Vec<NodeName> {
        let name = |number| NodeName::new(&format!("n{number}")).unwrap();
        (0..count).map(name).collect()
    }

    #[test]
    fn a_missed_rollout_is_a_problem_until_a_later_one_of_its_service_succeeds_there() {
        let hosts = hosts(1);
        let mut voter = Voter::with_hosts(&hosts);
        voter.roll_out(Rollout::new("web"), &hosts, Some(End::Cancelled));
        assert!(voter.messages().is_empty());
        let id = voter.roll_out(Rollout::new("web"), &hosts, Some(End::Expired));
        voter.roll_out(Rollout::new("web"), &hosts, Some(End::Done(1)));
        voter.roll_out(Rollout::new("db"), &hosts, Some(End::Done(0)));
        assert!(voter.messages()[0].ends_with(&format!("`hivemind runs retry {id}`")));
        assert!(voter.1.symptoms(voter.0.runs(), |_| false).is_empty());
        voter.describe(&hosts[0], "db");
        assert!(voter.messages().is_empty());
        voter.describe(&hosts[0], "web");
        assert_eq!(voter.messages().len(), 1);
        voter.roll_out(Rollout::new("web"), &hosts, Some(End::Done(0)));
        assert!(voter.messages().is_empty());
    }

    #[test]
    fn many_hosts_are_one_short_symptom_that_advises_no_retry_behind_a_newer_release() {
        let hosts = hosts(200);
        let mut voter = Voter::with_hosts(&hosts);
        voter.roll_out(Rollout::new("web"), &hosts, Some(End::Expired));
        let later = voter.roll_out(Rollout::new("web"), &hosts, None);
        let [message] = &voter.messages()[..] else {
            panic!("not one symptom")
        };
        assert!(message.contains("195 more"), "{message}");
        assert!(message.ends_with(&format!("`hivemind runs show {later}`")));
    }
}
