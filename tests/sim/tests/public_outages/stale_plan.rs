//! A stale plan that is applied over a newer one and then cleaned up, seen through DNS. In October
//! 2025 this left an Amazon DynamoDB endpoint without any address.
//!
//! Here no subscriber's zone is ever empty, whatever is delayed, repeated or cleaned up. No version
//! goes back (checked by S4 at every step), and after a delay every subscriber reaches the latest
//! version.

use hivemind_core::ids::Seq;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::LeaveReason;
use hivemind_sim::cluster::SimCluster;
use hivemind_sim::roles;

use super::{
    DNS, HOSTS, answers_for_all_hosts, cluster, commit, is_healthy, is_up_to_date, name,
    run_and_check, seconds,
};

fn version(cluster: &SimCluster, dns: &str, host: &str) -> Option<Seq> {
    Some(cluster.active_configs(dns)?.get(&name(host))?.seq)
}

#[test]
fn a_delayed_subscriber_never_has_an_empty_zone_and_catches_up() {
    let mut cluster = cluster(21);
    let mut newest = Vec::new();
    for round in 1..=8 {
        // One of the two is isolated in each round, so that each in turn has old plans.
        let isolated = DNS[round as usize % 2];
        cluster.isolate(&[isolated]).expect("it is there");
        newest = HOSTS
            .iter()
            .zip(1..)
            .map(|(host, number)| {
                (
                    *host,
                    cluster
                        .publish(host, roles::host_sections(number, round))
                        .expect("it is published"),
                )
            })
            .collect();
        run_and_check(&mut cluster, seconds(2), |cluster| {
            assert!(
                DNS.iter().all(|dns| answers_for_all_hosts(cluster, dns)),
                "round {round}: an answer is gone"
            );
        });
        cluster.heal();
        run_and_check(&mut cluster, seconds(1), |cluster| {
            assert!(
                DNS.iter().all(|dns| answers_for_all_hosts(cluster, dns)),
                "round {round}: an answer is gone"
            );
        });
    }
    let all_newest = |cluster: &SimCluster| {
        DNS.iter().all(|dns| {
            newest
                .iter()
                .all(|(host, seq)| version(cluster, dns, host) == Some(*seq))
        })
    };
    cluster
        .wait("both are at the newest plans", seconds(10), all_newest)
        .expect("they are");
}

#[test]
fn removing_an_old_membership_removes_no_answer_of_the_new_one() {
    let mut cluster = cluster(22);
    let former = cluster.status("web1").expect("it runs").node;
    // One DNS server is away while the host's old membership ends and its new one publishes.
    cluster.isolate(&["dns2"]).expect("it is there");
    cluster.kill("web1").expect("it is there");
    cluster
        .wait("its membership ended", seconds(30), |cluster| {
            !cluster.resolves("dns1", &name("web1"))
        })
        .expect("it left");
    cluster.restart("web1").expect("it starts");
    cluster
        .wait("it is up to date", seconds(30), |cluster| {
            is_up_to_date(cluster, "web1") && cluster.resolves("dns1", &name("web1"))
        })
        .expect("it is");
    assert!(cluster.status("web1").expect("it runs").node > former);
    let newest = cluster
        .publish("web1", roles::host_sections(1, 9))
        .expect("it is published");
    cluster.run_for(seconds(1)).expect("nothing breaks");
    // Late messages about the old membership now reach nodes that know the new one, and the other
    // way round.
    cluster.heal();
    run_and_check(&mut cluster, seconds(20), |cluster| {
        assert_eq!(version(cluster, "dns1", "web1"), Some(newest));
        let others = HOSTS.iter().filter(|host| **host != "web1");
        for dns in DNS.iter().filter(|dns| is_up_to_date(cluster, dns)) {
            assert!(
                others
                    .clone()
                    .all(|host| cluster.resolves(dns, &name(host))),
                "{dns} has lost the answer of another host"
            );
        }
    });
    cluster
        .wait("all know the newest", seconds(20), |cluster| {
            version(cluster, "dns2", "web1") == Some(newest)
        })
        .expect("they do");
    // Evicting the old membership again is refused and changes nothing.
    let again = ControlOperation::Leave {
        node: former,
        reason: LeaveReason::Evicted,
    };
    let outcome = cluster.propose("voter1", again).expect("it runs");
    assert!(
        matches!(outcome, hivemind_core::wire::command::Outcome::Refused(_)),
        "{outcome:?}"
    );
    cluster
        .wait("all nodes are healthy", seconds(20), is_healthy)
        .expect("it is");
}

#[test]
fn removing_old_events_removes_no_answers() {
    let mut cluster = cluster(23);
    cluster.isolate(&["dns2"]).expect("it is there");
    for round in 1..=4 {
        let floor = cluster.read("voter1").expect("a quorum").index;
        commit(
            &mut cluster,
            "voter1",
            ControlOperation::AdvanceEpoch { floor },
        );
        cluster
            .publish("web1", roles::host_sections(1, round))
            .expect("it is published");
        run_and_check(&mut cluster, seconds(1), |cluster| {
            assert!(DNS.iter().all(|dns| answers_for_all_hosts(cluster, dns)))
        });
    }
    cluster.heal();
    run_and_check(&mut cluster, seconds(20), |cluster| {
        assert!(
            answers_for_all_hosts(cluster, "dns1"),
            "at {:?}",
            cluster.now()
        )
    });
    cluster
        .wait("all nodes are healthy", seconds(30), is_healthy)
        .expect("it is");
}
