//! Reproductions of outages in other systems, seen as their users saw them: through DNS. All
//! checkers are on.
//!
//! The parts that happen between machines are in `hivemind-core/tests/machines/public_outages`.

mod poison_pill;
mod resurrected_data;
mod rolling_restart;
mod silent_daemons;
mod stale_plan;

use std::time::Duration;

use hivemind_core::ids::{NodeId, NodeName};
use hivemind_core::machine::Phase;
use hivemind_core::settings::Settings;
use hivemind_core::wire::command::{Outcome, Refusal};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_sim::cluster::{NodeSpec, SimCluster, SimClusterOptions};
use hivemind_sim::fault_profile::FaultLevel;
use hivemind_sim::node::NodeKind;
use hivemind_sim::roles;

const VOTERS: [&str; 3] = ["voter1", "voter2", "voter3"];
const DNS: [&str; 2] = ["dns1", "dns2"];
const HOSTS: [&str; 5] = ["web1", "web2", "web3", "web4", "web5"];

fn name(text: &str) -> NodeName {
    NodeName::new(text).expect("the names in tests are valid")
}

fn all_nodes() -> impl Iterator<Item = &'static str> {
    VOTERS.into_iter().chain(DNS).chain(HOSTS)
}

/// A healthy cluster of three voters, two DNS servers and five hosts, on a LAN with 1 % packet
/// loss.
fn cluster(seed: u64) -> SimCluster {
    with_settings(seed, Settings::default())
}

fn with_settings(seed: u64, settings: Settings) -> SimCluster {
    let spec = |text: &str, kind, sections| NodeSpec {
        name: name(text),
        kind,
        sections,
    };
    let voters = VOTERS
        .iter()
        .map(|text| spec(text, NodeKind::Voter, vec![]));
    let dns = DNS
        .iter()
        .map(|text| spec(text, NodeKind::Subscriber, vec![]));
    let hosts = HOSTS
        .iter()
        .zip(1..)
        .map(|(text, number)| spec(text, NodeKind::Host, roles::host_sections(number, 0)));
    let options = SimClusterOptions {
        seed,
        profile: FaultLevel::Lan.profile(),
        settings,
    };
    let mut cluster =
        SimCluster::start(options, voters.chain(dns).chain(hosts).collect()).expect("it starts");
    cluster
        .wait(
            "all nodes are healthy",
            Duration::from_secs(60),
            |cluster| is_healthy(cluster) && raft_member_count(cluster) == 3,
        )
        .expect("it forms");
    cluster
}

fn raft_member_count(cluster: &SimCluster) -> usize {
    cluster
        .views()
        .values()
        .map(|view| view.cluster_state.raft_members().len())
        .min()
        .unwrap_or(0)
}

/// Returns whether all nodes run, are members at the same position, and both DNS servers answer for
/// all hosts.
fn is_healthy(cluster: &SimCluster) -> bool {
    let position = cluster
        .views()
        .values()
        .map(|view| view.cluster_state.position())
        .next();
    all_nodes().all(|node| {
        is_up_to_date(cluster, node)
            && cluster
                .status(node)
                .is_some_and(|status| status.position == position)
    }) && DNS.iter().all(|dns| answers_for_all_hosts(cluster, dns))
}

/// Returns whether a node runs, is a member, and is up to date.
fn is_up_to_date(cluster: &SimCluster, node: &str) -> bool {
    cluster.status(node).is_some_and(|status| {
        let condition = status.condition;
        status.phase == Phase::Member
            && !(condition.stale || condition.incomplete || condition.degraded)
    })
}

fn answers_for_all_hosts(cluster: &SimCluster, dns: &str) -> bool {
    HOSTS.iter().all(|host| cluster.resolves(dns, &name(host)))
}

/// Returns the ids of all nodes, in order. An evicted node would return with another id.
fn ids(cluster: &SimCluster) -> Vec<NodeId> {
    all_nodes()
        .map(|node| cluster.status(node).expect("it runs").node)
        .collect()
}

/// Commits a command, with retries. Use it only for commands that may be committed twice. A voter
/// that has just restarted may not know a leader yet, and a request to a killed leader may be lost.
fn commit(cluster: &mut SimCluster, at: &str, command: ControlOperation) {
    for _ in 0..20 {
        match cluster.propose(at, command.clone()).expect("it runs") {
            Outcome::Committed { .. } => return,
            Outcome::Refused(Refusal::Degraded) | Outcome::OutcomeUnknown => cluster
                .run_for(Duration::from_millis(200))
                .expect("nothing breaks"),
            other => panic!("{other:?}"),
        }
    }
    panic!("the control plane stays degraded");
}

/// Lets time pass in small steps, and calls `check` after each.
fn run_and_check(cluster: &mut SimCluster, time: Duration, mut check: impl FnMut(&SimCluster)) {
    let end = cluster.now() + time;
    while cluster.now() < end {
        cluster
            .run_for(Duration::from_millis(20))
            .unwrap_or_else(|violation| panic!("{violation}"));
        check(cluster);
    }
}

fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}
