//! The store decides which config of a host is current.

use super::*;
use crate::configs::store::{ConfigStore, InsertOutcome};
use crate::fixture::cluster;

fn insert(
    store: &mut ConfigStore,
    held: HeldConfig,
    cluster_state: &ClusterState,
) -> InsertOutcome {
    store.insert(held, cluster_state, &FakeKeys::of(1))
}

#[test]
fn a_stale_config_never_overwrites_a_newer_one() {
    let mut store = ConfigStore::new(8);
    let cluster_state = cluster(4, 4);
    assert_eq!(
        insert(&mut store, config(2, 5, b"new"), &cluster_state),
        InsertOutcome::Stored {
            member: id(2),
            conflict: false
        }
    );
    assert_eq!(
        insert(&mut store, config(2, 4, b"old"), &cluster_state),
        InsertOutcome::Outdated { conflict: false }
    );
    assert_eq!(
        store.version(id(2)).map(|version| version.seq),
        Some(Seq(5))
    );
}

#[test]
fn of_two_configs_with_one_seq_the_larger_hash_wins_and_the_conflict_is_reported() {
    let cluster_state = cluster(4, 4);
    let one = config(2, 5, b"one");
    let other = config(2, 5, b"other");
    let winner = one
        .config
        .config
        .version()
        .max(other.config.config.version());
    for (first, second) in [(one.clone(), other.clone()), (other, one)] {
        let mut store = ConfigStore::new(8);
        insert(&mut store, first, &cluster_state);
        let second = insert(&mut store, second, &cluster_state);
        assert!(
            matches!(
                second,
                InsertOutcome::Stored { conflict: true, .. }
                    | InsertOutcome::Outdated { conflict: true }
            ),
            "{second:?}"
        );
        assert_eq!(store.version(id(2)), Some(&winner));
    }
}

#[test]
fn a_config_with_a_forged_signature_is_rejected() {
    let mut store = ConfigStore::new(8);
    let cluster_state = cluster(4, 4);
    let mut forged = config(2, 5, b"forged");
    forged.config = SignedConfig::new(forged.config.config, &FakeKeys::of(3));
    assert!(matches!(
        insert(&mut store, forged, &cluster_state),
        InsertOutcome::Invalid(_)
    ));
    assert!(store.configs().is_empty());
}

#[test]
fn few_configs_wait_for_the_join_of_their_hosts() {
    let mut store = ConfigStore::new(2);
    let cluster_state = cluster(4, 4);
    for counter in 10..20 {
        assert_eq!(
            insert(&mut store, config(counter, 1, b"early"), &cluster_state),
            InsertOutcome::WaitingForJoin
        );
    }
    assert!(store.member_joined(id(10), None, false).is_some());
    assert!(
        store.member_joined(id(15), None, false).is_none(),
        "the buffer holds two"
    );
}

#[test]
fn configs_that_wait_for_a_join_are_limited_and_expire() {
    let mut store = ConfigStore::new(1_024);
    let cluster_state = cluster(4, 4);
    let large = |counter: u64| {
        let section = Section {
            kind: kind("host"),
            body: vec![7; 60 << 10].into(),
        };
        let config = HostConfig {
            node: id(counter),
            seq: Seq(1),
            sections: vec![section],
        };
        HeldConfig {
            member: id(counter),
            config: SignedConfig::new(config, &FakeKeys::of(counter)),
        }
    };
    for counter in 100..1_000 {
        insert(&mut store, large(counter), &cluster_state);
    }
    assert!(
        store.member_joined(id(900), None, false).is_none(),
        "the buffer of 4 MiB was full before"
    );
    assert_eq!(
        insert(&mut store, config(10, 1, b"early"), &cluster_state),
        InsertOutcome::WaitingForJoin
    );
    assert!(
        store.member_joined(id(10), None, false).is_some(),
        "the next host to join has priority"
    );
    insert(&mut store, config(11, 1, b"never"), &cluster_state);
    store.member_joined(id(12), None, false);
    assert!(
        store.member_joined(id(11), None, false).is_none(),
        "a later id has joined, so this one never will"
    );
    assert_eq!(
        insert(&mut store, config(0, 1, b"past"), &cluster_state),
        InsertOutcome::Outdated { conflict: false }
    );
}

#[test]
fn a_host_that_joined_again_keeps_its_config_until_it_publishes() {
    let mut store = ConfigStore::new(8);
    let mut cluster_state = cluster(4, 4);
    insert(&mut store, config(3, 9, b"before"), &cluster_state);
    let mut rejoined = crate::fixture::member(3, false, 4);
    rejoined.node = id(30);
    let event = Event::Joined {
        member: rejoined,
        neighborhood: Default::default(),
        supersedes: Some(id(3)),
        listed: vec![],
    };
    cluster_state
        .apply(&hivemind_types::wire::event::LogEvent::new(
            cluster_state.position().index.next(),
            Default::default(),
            &event,
        ))
        .expect("a valid event");
    store.member_joined(id(30), Some(id(3)), false);
    assert_eq!(
        store.configs().get(&id(30)).map(|held| held.config.seq),
        Some(Seq(9))
    );
    let first = HostConfig {
        node: id(30),
        seq: Seq(1),
        sections: vec![],
    };
    let first = HeldConfig {
        member: id(30),
        config: SignedConfig::new(first, &FakeKeys::of(3)),
    };
    let outcome = insert(&mut store, first, &cluster_state);
    assert!(
        matches!(outcome, InsertOutcome::Stored { .. }),
        "a config of the new membership replaces any of the old one: {outcome:?}"
    );
    assert!(matches!(
        insert(
            &mut store,
            HeldConfig {
                member: id(30),
                ..config(3, 10, b"late")
            },
            &cluster_state
        ),
        InsertOutcome::Outdated { .. }
    ));
}

#[test]
fn only_the_end_of_a_membership_removes_its_config() {
    let mut store = ConfigStore::new(8);
    let cluster_state = cluster(4, 4);
    insert(&mut store, config(2, 1, b"here"), &cluster_state);
    assert!(
        store
            .retain(|member| cluster_state.member(*member).is_some())
            .is_empty()
    );
    assert!(store.remove(id(2)));
    assert!(store.configs().is_empty());
}
