//! A malformed record that breaks its subscribers, seen through DNS. This happened at Fly.io in
//! September 2024.
//!
//! Here a role reports a section that it cannot accept, with host, version, kind and reason. The
//! last valid section stays active, and all other changes continue.

use bytes::Bytes;
use hivemind_core::ids::Seq;
use hivemind_core::wire::host_config::Section;
use hivemind_sim::cluster::SimCluster;
use hivemind_sim::roles::{self, RejectedData};

use super::{DNS, answers_for_all_hosts, cluster, is_healthy, name, run_and_check, seconds};

fn rejected(cluster: &SimCluster, dns: &str) -> Vec<RejectedData> {
    let slot = cluster
        .world()
        .slot_of_name(&name(dns))
        .expect("it is there");
    let zone = cluster
        .world()
        .node(slot)
        .process
        .as_ref()
        .and_then(|process| process.zone.as_ref());
    zone.map(|zone| zone.rejected()).unwrap_or_default()
}

fn malformed_bodies() -> Vec<Vec<u8>> {
    let good = roles::host_sections(1, 1).remove(1).body.to_vec();
    let cut = good[..good.len() - 1].to_vec();
    let trailing = [good.as_slice(), b"more"].concat();
    let endless = [&[253_u8][..], &u64::MAX.to_le_bytes()].concat();
    vec![vec![0xFF; 64], cut, trailing, endless, vec![0; 8_000]]
}

#[test]
fn a_malformed_section_is_reported_and_the_last_valid_one_stays() {
    let mut cluster = cluster(31);
    for (round, body) in (1..).zip(malformed_bodies()) {
        let malformed = Section {
            kind: roles::section_kind("host"),
            body: Bytes::from(body),
        };
        let seq = cluster
            .publish("web1", vec![malformed])
            .expect("the cluster does not look into sections");
        run_and_check(&mut cluster, seconds(3), |cluster| {
            assert!(
                DNS.iter().all(|dns| answers_for_all_hosts(cluster, dns)),
                "malformed section {round}"
            )
        });
        for dns in DNS {
            let found = rejected(&cluster, dns);
            let reported: Vec<_> = found
                .iter()
                .map(|one| (one.name.to_string(), one.seq, one.kind.to_string()))
                .collect();
            assert_eq!(
                reported,
                [("web1".to_owned(), seq, "host".to_owned())],
                "malformed section {round} at {dns}: {found:?}"
            );
            assert!(!found[0].reason.to_string().is_empty());
        }
        // Changes of other hosts continue, and reach all subscribers quickly.
        let next = cluster
            .publish("web2", roles::host_sections(2, round))
            .expect("it is published");
        let has = |cluster: &SimCluster| {
            DNS.iter()
                .all(|dns| seq_of(cluster, dns, "web2") == Some(next))
        };
        cluster
            .wait("another host's change is everywhere", seconds(2), has)
            .expect("it is");
    }
    cluster
        .publish("web1", roles::host_sections(1, 2))
        .expect("it is published");
    cluster
        .wait("a valid section replaces it", seconds(3), |cluster| {
            DNS.iter().all(|dns| rejected(cluster, dns).is_empty())
        })
        .expect("it does");
    assert!(is_healthy(&cluster));
}

#[test]
fn a_subscriber_that_starts_with_a_malformed_section_uses_the_others() {
    let mut cluster = cluster(32);
    let malformed = Section {
        kind: roles::section_kind("dns"),
        body: Bytes::from_static(&[0xFF; 64]),
    };
    cluster
        .publish("web1", vec![malformed])
        .expect("it is published");
    cluster.run_for(seconds(3)).expect("nothing breaks");
    cluster.kill("dns2").expect("it is there");
    cluster.restart("dns2").expect("it starts");
    let answers = |cluster: &SimCluster| answers_for_all_hosts(cluster, "dns2");
    cluster
        .wait(
            "it answers for all hosts, from the valid sections",
            seconds(10),
            answers,
        )
        .expect("it does");
    assert!(answers_for_all_hosts(&cluster, "dns1"));
    assert_eq!(rejected(&cluster, "dns2").len(), 1);
}

fn seq_of(cluster: &SimCluster, dns: &str, host: &str) -> Option<Seq> {
    Some(cluster.active_configs(dns)?.get(&name(host))?.seq)
}
