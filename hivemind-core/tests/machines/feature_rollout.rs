//! The cluster enables a feature automatically when every admitted host has supported it for a day,
//! unless an operator holds it back.

use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_core::machine::Phase;
use hivemind_core::problem::ProblemKind;
use hivemind_core::wire::access::AdmissionPolicy;
use hivemind_core::wire::command::{Outcome, Refusal};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::feature::FeatureName;

use super::enrollment::{create_token, enroll};
use super::network::{Network, NodeKind, keys_of, seconds};

const VOTERS: [&str; 3] = ["v1", "v2", "v3"];
const ALL: [&str; 5] = ["v1", "v2", "v3", "h1", "h2"];

fn feature() -> FeatureName {
    FeatureName::new("x").expect("a valid name")
}

/// Three voters and two hosts, which all run a version without the feature.
struct Cluster {
    net: Network,
    requests: u64,
}

impl Cluster {
    fn new() -> Self {
        let mut net = Network::new();
        net.settings.control.admission = AdmissionPolicy::Enrolled;
        net.settings.features = BTreeSet::new();
        net.bootstrap("v1", NodeKind::Voter);
        net.run(seconds(2));
        let mut cluster = Cluster { net, requests: 0 };
        cluster.commit(create_token("t", 4));
        for name in &ALL[1..] {
            let kind = if VOTERS.contains(name) {
                NodeKind::Voter
            } else {
                NodeKind::Host
            };
            cluster.commit(enroll("t", name, kind));
            cluster.net.start(name, kind, &["v1"]);
        }
        cluster.net.run(seconds(5));
        cluster
    }

    fn upgraded() -> Self {
        let mut cluster = Cluster::new();
        cluster.upgrade(&ALL);
        cluster
    }

    fn restart_with(&mut self, names: &[&str], features: BTreeSet<FeatureName>) {
        self.net.settings.features = features;
        for name in names {
            self.net.kill(name);
            self.net.restart(name);
            self.net.run(seconds(4));
            assert_eq!(self.net.phase(name), Some(Phase::Member), "{name}");
        }
    }

    /// Restarts these nodes, one after another, with the version that has the feature.
    fn upgrade(&mut self, names: &[&str]) {
        self.restart_with(names, BTreeSet::from([feature()]));
    }

    fn downgrade(&mut self, names: &[&str]) {
        self.restart_with(names, BTreeSet::new());
    }

    /// Stops a host, and waits until it is not a member any more.
    fn stop(&mut self, name: &str) {
        let node = self.net.node(name);
        self.net.kill(name);
        self.net.run(seconds(15));
        assert!(
            self.net
                .machine("v1")
                .view()
                .is_some_and(|view| !view.cluster_state.is_member(node))
        );
    }

    fn pass_hours(&mut self, hours: u64) {
        self.net.skip_time(Duration::from_hours(hours));
        self.net.run(seconds(8));
    }

    fn propose(&mut self, command: ControlOperation) -> Outcome {
        self.requests += 1;
        self.net.propose("v1", self.requests, command);
        self.net.run(seconds(2));
        self.net
            .outcome("v1", self.requests)
            .expect("v1 has replied")
            .clone()
    }

    fn commit(&mut self, command: ControlOperation) {
        let outcome = self.propose(command);
        assert!(matches!(outcome, Outcome::Committed { .. }), "{outcome:?}");
    }

    fn leader(&self) -> &'static str {
        let leader = self.net.machine("v1").status().leader;
        VOTERS
            .into_iter()
            .find(|name| Some(self.net.node(name)) == leader)
            .expect("there is a leader")
    }

    fn make_leader(&mut self, name: &str) {
        if self.leader() != name {
            self.commit(ControlOperation::TransferLeadership {
                target: Some(self.net.node(name)),
            });
        }
    }

    fn is_enabled(&self) -> bool {
        self.is_enabled_on("v1")
    }

    fn is_enabled_on(&self, name: &str) -> bool {
        let view = self.net.machine(name).view().expect("a member has one");
        view.cluster_state.has_feature("x")
    }

    /// The hosts that the problem about the feature names. At most one voter reports it.
    fn delaying(&self) -> Vec<&'static str> {
        let problems = VOTERS
            .into_iter()
            .flat_map(|name| self.net.machine(name).status().problems);
        let problems: Vec<_> = problems
            .filter(|problem| problem.finding.kind == ProblemKind::Settings)
            .collect();
        assert!(problems.len() <= 1, "{problems:?}");
        ALL.into_iter()
            .filter(|name| {
                problems
                    .iter()
                    .any(|problem| problem.finding.message.contains(name))
            })
            .collect()
    }
}

#[test]
fn the_day_begins_with_the_upgrade_of_the_last_host() {
    let mut cluster = Cluster::new();
    cluster.upgrade(&["v2"]);
    cluster.make_leader("v1");
    assert_eq!(
        cluster.delaying(),
        ["v1", "v3", "h1", "h2"],
        "also if the leader does not know the feature"
    );
    cluster.upgrade(&["v1", "v3", "h1"]);
    cluster.pass_hours(48);
    assert_eq!(
        (cluster.is_enabled(), cluster.delaying()),
        (false, vec!["h2"])
    );
    cluster.upgrade(&["h2"]);
    cluster.pass_hours(23);
    assert_eq!((cluster.is_enabled(), cluster.delaying()), (false, vec![]));
    cluster.pass_hours(1);
    assert!(ALL.iter().all(|name| cluster.is_enabled_on(name)));
}

#[test]
fn a_stopped_host_counts_with_the_version_that_it_ran_last() {
    let mut cluster = Cluster::new();
    cluster.upgrade(&["h1"]);
    cluster.stop("h1");
    cluster.stop("h2");
    cluster.upgrade(&VOTERS);
    cluster.pass_hours(48);
    assert_eq!(
        (cluster.is_enabled(), cluster.delaying()),
        (false, vec!["h2"])
    );
    cluster.commit(ControlOperation::RevokeEnrollment {
        key: keys_of("h2").0,
    });
    assert!(cluster.is_enabled(), "all other hosts have had their day");
}

#[test]
fn a_host_that_was_admitted_and_never_ran_delays_the_feature() {
    let mut cluster = Cluster::upgraded();
    cluster.commit(create_token("other", 1));
    cluster.commit(enroll("other", "h3", NodeKind::Host));
    cluster.pass_hours(48);
    let progress = cluster
        .net
        .machine("v1")
        .feature_progress(&feature())
        .expect("the feature is not enabled");
    assert_eq!(
        (
            progress.lacking.iter().map(ToString::to_string).collect(),
            progress.remaining
        ),
        (vec!["h3".to_owned()], None)
    );
}

#[test]
fn the_time_and_the_stopped_hosts_survive_restarts_new_leaders_and_the_compaction_of_events() {
    let mut cluster = Cluster::upgraded();
    cluster.stop("h1");
    cluster.pass_hours(12);
    let floor = cluster
        .net
        .machine("v1")
        .status()
        .position
        .expect("a member has one")
        .index;
    cluster.commit(ControlOperation::AdvanceEpoch { floor });
    for name in VOTERS {
        cluster.upgrade(&VOTERS);
        cluster.make_leader(name);
        assert_eq!((cluster.is_enabled(), cluster.delaying()), (false, vec![]));
        cluster.pass_hours(4);
    }
    assert!(cluster.is_enabled());
}

#[test]
fn a_voter_that_lost_its_cache_waits_a_whole_day() {
    let mut cluster = Cluster::upgraded();
    cluster.pass_hours(20);
    let mut disk = cluster.net.disk("v1");
    disk.lose_cache();
    cluster.net.replace_disk("v1", disk);
    cluster.upgrade(&["v1"]);
    let remaining = cluster
        .net
        .machine("v1")
        .feature_progress(&feature())
        .and_then(|progress| progress.remaining);
    assert!(remaining > Some(Duration::from_hours(23)), "{remaining:?}");
}

#[test]
fn a_host_that_went_back_to_the_old_version_starts_its_day_again() {
    // While all voters run the old version, none of them sees how the others change.
    for names in [&["h1"][..], &VOTERS] {
        let mut cluster = Cluster::upgraded();
        cluster.pass_hours(20);
        cluster.downgrade(names);
        cluster.upgrade(names);
        cluster.pass_hours(23);
        assert!(!cluster.is_enabled(), "{names:?}");
        cluster.pass_hours(1);
        assert!(cluster.is_enabled(), "{names:?}");
    }
}

#[test]
fn a_voter_that_cannot_read_the_events_that_it_missed_waits_a_whole_day() {
    let mut cluster = Cluster::upgraded();
    cluster.make_leader("v1");
    cluster.pass_hours(20);
    cluster.net.kill("v3");
    cluster.downgrade(&["h1"]);
    cluster.upgrade(&["h1", "h2"]);
    cluster.commit(ControlOperation::HoldFeature { feature: feature() });
    let floor = cluster
        .net
        .machine("v1")
        .status()
        .position
        .expect("a member has one")
        .index;
    cluster.commit(ControlOperation::AdvanceEpoch { floor });
    cluster.upgrade(&["v3"]);
    let remaining = cluster
        .net
        .machine("v3")
        .feature_progress(&feature())
        .and_then(|progress| progress.remaining);
    assert!(remaining > Some(Duration::from_hours(23)), "{remaining:?}");
}

#[test]
fn a_host_that_went_back_and_stopped_delays_the_feature() {
    let mut cluster = Cluster::upgraded();
    cluster.downgrade(&["h1"]);
    cluster.stop("h1");
    cluster.pass_hours(48);
    assert_eq!(
        (cluster.is_enabled(), cluster.delaying()),
        (false, vec!["h1"])
    );
}

#[test]
fn a_jump_of_all_wall_clocks_enables_nothing() {
    let mut cluster = Cluster::upgraded();
    cluster
        .net
        .nodes
        .values_mut()
        .for_each(|node| node.clock_offset = Duration::from_hours(24 * 400));
    cluster.net.run(seconds(5));
    // A command moves the log clock too.
    cluster.commit(create_token("other", 1));
    cluster.upgrade(&VOTERS);
    cluster.pass_hours(23);
    assert!(!cluster.is_enabled());
    cluster.pass_hours(1);
    assert!(cluster.is_enabled());
}

#[test]
fn a_hold_lasts_through_older_versions_until_it_is_released() {
    let mut cluster = Cluster::new();
    cluster.upgrade(&["v1"]);
    cluster.commit(ControlOperation::HoldFeature { feature: feature() });
    assert_eq!(
        cluster.delaying(),
        Vec::<&str>::new(),
        "the operator does not want the feature yet"
    );
    cluster.downgrade(&["v1"]);
    cluster.upgrade(&ALL);
    cluster.make_leader("v3");
    cluster.pass_hours(24 * 400);
    assert!(!cluster.is_enabled());
    let outcome = cluster.propose(ControlOperation::EnableFeature { feature: feature() });
    assert!(
        matches!(outcome, Outcome::Refused(Refusal::Invalid { .. })),
        "{outcome:?}"
    );
    cluster.commit(ControlOperation::ReleaseFeature { feature: feature() });
    assert!(cluster.is_enabled());
}

#[test]
fn of_a_hold_and_an_enabling_at_the_same_time_only_the_first_succeeds() {
    for is_hold_first in [true, false] {
        let mut cluster = Cluster::upgraded();
        let leader = cluster.leader();
        let mut commands = [
            ControlOperation::EnableFeature { feature: feature() },
            ControlOperation::HoldFeature { feature: feature() },
        ];
        commands.rotate_left(usize::from(is_hold_first));
        for (request, command) in (100..).zip(commands) {
            cluster.net.propose(leader, request, command);
        }
        cluster.net.run(seconds(2));
        assert!(matches!(
            cluster.net.outcome(leader, 100),
            Some(Outcome::Committed { .. })
        ));
        assert!(matches!(
            cluster.net.outcome(leader, 101),
            Some(Outcome::Refused(Refusal::Invalid { .. }))
        ));
        assert_eq!(cluster.is_enabled(), !is_hold_first);
    }
}
