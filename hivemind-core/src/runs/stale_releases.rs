//! Finds the hosts whose instances stay on another release than the current one of their service:
//! hosts that have missed its rollout, new hosts, and those that a failed or partial one has changed.
//!
//! It follows from the runs and the descriptions of the hosts, so all voters report the same, also
//! after a restart.

use hivemind_records::{Release, ReleaseResult};
use hivemind_types::wire::host_selector::HostDescription;
use hivemind_types::{
    MAX_NAMED_HOSTS, ProblemSubject, Symptom, drained_label, host_list, releases_of,
};

use crate::ids::NodeName;
use crate::problem::ProblemKind;
use crate::regions::{Run, RunTable};
use crate::wire::run::End;

/// The maximum number of symptoms. The others appear when these are solved.
const MAX_SYMPTOMS: usize = 16;

/// The hosts that lack the current release of a service.
#[derive(Debug)]
struct StaleHosts {
    service: String,
    current: Release,
    /// Each with whether its turn in the rollout of that release has expired.
    hosts: Vec<(NodeName, bool)>,
}

/// The stale hosts in one version of the table.
#[derive(Debug, Default)]
pub(crate) struct StaleReleases {
    version: Option<(u64, u64)>,
    services: Vec<StaleHosts>,
}

impl StaleReleases {
    /// One symptom for each service. A host that is not up has another problem.
    pub(crate) fn symptoms(
        &mut self,
        table: &RunTable,
        is_up: impl Fn(&NodeName) -> bool,
    ) -> Vec<Symptom> {
        let version = Some((table.version(), table.descriptions_version()));
        if self.version != version {
            self.version = version;
            let rollouts = table.runs().flat_map(|run| &run.summary().spec().rollout);
            let mut services: Vec<&str> = rollouts.map(|rollout| &*rollout.service).collect();
            services.sort_unstable();
            services.dedup();
            self.services = services
                .into_iter()
                .filter_map(|service| StaleHosts::find(table, service, &is_up))
                .collect();
        }
        let symptoms = self.services.iter().filter_map(|one| one.symptom(&is_up));
        symptoms.take(MAX_SYMPTOMS).collect()
    }
}

impl StaleHosts {
    /// `None` if the service has no current release, or is about to get one.
    fn find(table: &RunTable, service: &str, is_up: &dyn Fn(&NodeName) -> bool) -> Option<Self> {
        let releases = table.releases(service, is_up);
        let with = |result| releases.iter().find(|release| release.result == result);
        if with(ReleaseResult::Running).is_some() {
            return None;
        }
        let current = with(ReleaseResult::Succeeded)?;
        let history = History {
            service,
            current: (&current.name, table.run(current.run)?),
            rollouts: releases
                .iter()
                .filter_map(|release| Some((&*release.name, table.run(release.run)?)))
                .collect(),
        };
        let hosts = table
            .descriptions()
            .filter(|(host, description)| history.is_stale(host, description))
            .map(|(host, _)| {
                let has_expired = end_on(history.current.1, host) == Some(End::Expired);
                (host.clone(), has_expired)
            });
        Some(StaleHosts {
            service: service.to_owned(),
            current: current.clone(),
            hosts: hosts.collect(),
        })
    }

    fn symptom(&self, is_up: &dyn Fn(&NodeName) -> bool) -> Option<Symptom> {
        let up = || self.hosts.iter().filter(|(host, _)| is_up(host));
        let names: Vec<&str> = up().map(|(host, _)| host.as_str()).collect();
        let selection = match names.len() {
            0 => return None,
            1..=MAX_NAMED_HOSTS => names.join(","),
            _ => "'*'".to_owned(),
        };
        let service = &self.service;
        let Release { name, run, .. } = &self.current;
        let advice = if up().all(|(_, has_expired)| *has_expired) {
            format!("run `hivemind runs retry {run}`")
        } else {
            format!("deploy it again, or run `hivemind rollback {service} {name} --on {selection}`")
        };
        let hosts = host_list(names.into_iter());
        let message = format!(
            "the service `{service}` lacks its current release {name} on {hosts}; {advice}"
        );
        let symptom = Symptom::new(ProblemKind::Role, "missed-rollout", message);
        Some(symptom.about(ProblemSubject::Service(service.clone())))
    }
}

/// The rollouts of a service, each with the name of its release.
struct History<'a> {
    service: &'a str,
    current: (&'a str, &'a Run),
    /// The newest first.
    rollouts: Vec<(&'a str, &'a Run)>,
}

impl History<'_> {
    fn is_stale(&self, host: &NodeName, description: &HostDescription) -> bool {
        // The host reports a drain that a rollout has left.
        if !description.services.contains(self.service)
            || description.labels.contains(&drained_label(self.service))
        {
            return false;
        }
        let has_open_turn = |(_, run): &(&str, &Run)| {
            let target = run.targets().get(host);
            target.is_some_and(|target| target.state.result().is_none())
        };
        if self.rollouts.iter().any(has_open_turn) {
            return false;
        }
        let mut names = releases_of(description, self.service);
        if names.is_empty() {
            // Version 0.1.5 has recorded no release, and its rollouts have no names.
            let has_changed = |run: &Run| !is_named(run) && end_on(run, host) == Some(End::Done(0));
            let last = self.rollouts.iter().find(|(_, run)| has_changed(run));
            names.push(last.map_or("", |(name, _)| name));
        }
        !names.iter().all(|name| self.is_current(name, host))
    }

    /// One command without a name may reach the hosts in several runs, such as one for each site.
    fn is_current(&self, name: &str, host: &NodeName) -> bool {
        let (current_name, current) = self.current;
        let is_other_part = |(own_name, run): &(&str, &Run)| {
            *own_name == name && !is_named(run) && has_same_command(run, current)
        };
        name == current_name
            || (!is_named(current)
                && !current.targets().contains_key(host)
                && self.rollouts.iter().any(is_other_part))
    }
}

fn end_on(run: &Run, host: &NodeName) -> Option<End> {
    Some(run.targets().get(host)?.state.result()?.end)
}

fn is_named(run: &Run) -> bool {
    let rollout = run.summary().spec().rollout.as_ref();
    rollout.is_some_and(|rollout| rollout.release.is_some())
}

fn has_same_command(run: &Run, other: &Run) -> bool {
    let [own, other] = [run, other].map(|run| {
        let spec = run.summary().spec();
        let file = spec.file.as_ref().map(|file| file.hash());
        (&spec.method, &spec.arguments, &spec.environment, file)
    });
    own == other
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use hivemind_membership::fixture::FakeKeys;
    use hivemind_records::Operation;
    use hivemind_records::wire::encode_operation;
    use hivemind_types::release_label;

    use super::*;
    use crate::groups::ReplicatedData as _;
    use crate::ids::{ClusterId, Digest256};
    use crate::regions::{RegionState, RunCommand};
    use crate::time::Timestamp;
    use crate::wire::host_selector::HostDescription;
    use crate::wire::run::{
        Progress, Rollout, RunId, RunReport, RunRequest, RunSpec, TargetResult, TargetState,
    };

    /// A region, and the cache of a voter.
    struct Voter(RegionState, StaleReleases);

    impl Voter {
        fn with_hosts(hosts: &[NodeName]) -> Self {
            let mut voter = Voter(RegionState::new(), StaleReleases::default());
            for host in hosts {
                voter.describe(host, &[]);
            }
            voter
        }

        fn apply(&mut self, command: RunCommand) {
            let command = encode_operation(&Operation::Runs { command });
            self.0.apply(&command, Timestamp(1_000));
        }

        fn describe(&mut self, host: &NodeName, releases: &[&str]) {
            let labels = releases.iter().map(|name| release_label("web", name));
            let description = HostDescription {
                services: ["web".to_owned()].into(),
                labels: labels.collect(),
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

    fn named(release: &str) -> Rollout {
        let mut rollout = Rollout::new("web");
        rollout.release = Some(release.to_owned());
        rollout.replaces = true;
        rollout
    }

    #[test]
    fn an_instance_on_another_release_is_a_problem_also_on_a_new_host() {
        let hosts = hosts(3);
        let mut voter = Voter::with_hosts(&hosts[..2]);
        voter.describe(&hosts[0], &["a"]);
        voter.describe(&hosts[1], &["a"]);
        voter.roll_out(named("a"), &hosts[..2], Some(End::Done(0)));
        assert!(voter.messages().is_empty());
        for releases in [&[][..], &["a", ""], &["b"]] {
            voter.describe(&hosts[2], releases);
            let [message] = &voter.messages()[..] else {
                panic!("not one symptom")
            };
            assert!(message.ends_with("`hivemind rollback web a --on n2`"));
        }
        assert!(voter.1.symptoms(voter.0.runs(), |_| false).is_empty());
        voter.roll_out(named("b"), &hosts, None);
        assert!(voter.messages().is_empty(), "a rollout is under way");
    }

    #[test]
    fn hosts_without_a_recorded_release_have_that_of_their_last_rollout() {
        let hosts = hosts(200);
        let mut voter = Voter::with_hosts(&hosts);
        voter.roll_out(Rollout::new("web"), &hosts[..100], Some(End::Done(0)));
        assert!(voter.messages()[0].contains("95 more"));
        voter.roll_out(Rollout::new("web"), &hosts[100..], Some(End::Done(0)));
        voter.roll_out(Rollout::new("db"), &hosts[..1], Some(End::Cancelled));
        assert!(voter.messages().is_empty());
    }

    #[test]
    fn a_return_to_an_older_release_rolls_the_newer_ones_back() {
        use ReleaseResult::{Cancelled, Failed, RolledBack, Succeeded};
        let hosts = hosts(1);
        let mut voter = Voter::with_hosts(&hosts);
        let rollouts = [
            ("z", End::Done(0), Succeeded),
            ("a", End::Done(0), Succeeded),
            ("b", End::Done(0), RolledBack),
            ("c", End::Done(1), Failed),
            ("a", End::Done(0), Succeeded),
            ("b", End::Done(0), Succeeded),
            ("d", End::Expired, Cancelled),
        ];
        for (name, end, _) in rollouts {
            voter.roll_out(named(name), &hosts, Some(end));
        }
        let releases = voter.0.runs().releases("web", |_| true);
        let results: Vec<_> = releases.iter().rev().map(|one| one.result).collect();
        assert_eq!(results, rollouts.map(|(_, _, result)| result));
    }
}
