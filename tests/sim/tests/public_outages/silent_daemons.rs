//! The daemons of all hosts fail together, while their applications work. Consul then takes all
//! these services out of DNS.

use std::net::SocketAddr;
use std::sync::Arc;

use hivemind_core::injected_bug::InjectedBug;
use hivemind_core::settings::Settings;
use hivemind_sections::{HostProbes, PortProbes, PortState};
use hivemind_sim::checkers::Invariant;
use hivemind_sim::cluster::{SimCluster, SimClusterError};

use super::{
    DNS, HOSTS, all_nodes, answers_for_all_hosts, cluster, ids, is_healthy, name, run_and_check,
    seconds, with_settings,
};

/// Lets both DNS servers find the same at the ports of all hosts. Each host has a service of its
/// own.
fn report_ports(cluster: &mut SimCluster, state: PortState) -> Result<(), SimClusterError> {
    let results = |number| HostProbes {
        has_just_stopped: false,
        is_suspect: false,
        ports: [(SocketAddr::from(([10, 0, 0, number], 1024)), state)].into(),
    };
    let probes = PortProbes {
        is_starting: false,
        routed_services: Arc::new(
            (1..=HOSTS.len())
                .map(|number| format!("service{number}"))
                .collect(),
        ),
        hosts: HOSTS
            .iter()
            .zip(1..)
            .map(|(host, number)| (name(host), results(number)))
            .collect(),
    };
    DNS.iter()
        .try_for_each(|dns| cluster.report_ports(dns, probes.clone()))
}

fn assert_all_answered(cluster: &SimCluster) {
    assert!(
        DNS.iter().all(|dns| answers_for_all_hosts(cluster, dns)),
        "at {:?}",
        cluster.now()
    );
}

#[test]
fn no_answer_is_lost_while_all_daemons_of_hosts_are_dead_or_when_they_return() {
    let mut cluster = cluster(31);
    let before = ids(&cluster);
    report_ports(&mut cluster, PortState::Open).unwrap();
    HOSTS
        .iter()
        .try_for_each(|host| cluster.kill(host))
        .unwrap();
    run_and_check(&mut cluster, seconds(330), assert_all_answered);

    cluster.kill("dns1").unwrap();
    cluster.restart("dns1").unwrap();
    report_ports(&mut cluster, PortState::Open).unwrap();
    cluster
        .wait("dns1 answers", seconds(10), |cluster| {
            answers_for_all_hosts(cluster, "dns1")
        })
        .unwrap();

    HOSTS
        .iter()
        .try_for_each(|host| cluster.restart(host))
        .unwrap();
    run_and_check(&mut cluster, seconds(30), assert_all_answered);
    assert!(is_healthy(&cluster));
    assert_ne!(ids(&cluster), before);
}

#[test]
fn no_answer_is_lost_while_no_daemon_reaches_another_or_afterwards() {
    for isolated in [
        all_nodes().collect(),
        vec!["dns1"],
        [&HOSTS[..], &DNS].concat(),
    ] {
        let mut cluster = cluster(32);
        report_ports(&mut cluster, PortState::Open).unwrap();
        isolated
            .iter()
            .try_for_each(|node| cluster.isolate(&[node]))
            .unwrap();
        run_and_check(&mut cluster, seconds(60), assert_all_answered);
        cluster.heal();
        run_and_check(&mut cluster, seconds(60), assert_all_answered);
        assert!(is_healthy(&cluster), "{isolated:?}");
    }
}

/// Two daemons die, then their machines, and then one returns. Returns the invariant that this
/// breaks.
fn violation_with(injected_bug: Option<InjectedBug>) -> Option<Invariant> {
    let mut cluster = with_settings(
        33,
        Settings {
            injected_bug,
            ..Settings::default()
        },
    );
    let mut run = || {
        report_ports(&mut cluster, PortState::Open)?;
        cluster.kill("web1")?;
        cluster.kill("web2")?;
        cluster.run_for(seconds(30))?;
        report_ports(&mut cluster, PortState::Closed)?;
        cluster.restart("web1")?;
        cluster.run_for(seconds(10))
    };
    match run().err()? {
        SimClusterError::Violation(violation) => Some(violation.invariant),
        other => panic!("{other}"),
    }
}

#[test]
fn a_served_closed_port_and_a_gap_at_the_return_of_a_host_are_found() {
    assert_eq!(violation_with(None), None);
    assert_eq!(
        violation_with(Some(InjectedBug::PortResultsIgnored)),
        Some(Invariant::S16)
    );
    assert_eq!(
        violation_with(Some(InjectedBug::ReturningHostForgotten)),
        Some(Invariant::S5)
    );
}
