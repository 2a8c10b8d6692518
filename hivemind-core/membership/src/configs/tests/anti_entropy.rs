//! Subscribers compare their stores and make them equal.

use std::collections::BTreeSet;

use hivemind_types::ids::{Digest256, Index};
use hivemind_types::testing::seeds::share;
use hivemind_types::wire::codec;
use hivemind_types::wire::host_config::{
    CompactConfigVersion, ConfigVersion, LeafHashes, LeafSelection,
};
use proptest::prelude::*;

use super::*;
use crate::configs::hash_tree::{HashTree, HashTreeView};
use crate::context::{DropReason, Report};
use crate::fixture::cluster;

/// One of two subscribers, among four hosts.
fn subscriber() -> (Configs, TestContext, ClusterState) {
    let cluster_state = cluster(4, 6);
    let mut configs = Configs::new(None, Seq(0), 8);
    let mut context = TestContext::new(5);
    configs.start_membership(&cluster_context(&cluster_state), &mut context.ctx());
    context.take_transmits();
    (configs, context, cluster_state)
}

#[test]
fn messages_with_invalid_lists_are_dropped() {
    let (mut configs, mut context, cluster_state) = subscriber();
    let held = CompactConfigVersion {
        member: id(2),
        former: None,
        seq: Seq(1),
        hash: 7,
    };
    let versions = |leaves, count| ConfigsMessage::Versions {
        leaves,
        held: vec![held; count],
        complete: true,
        rest: false,
    };
    let leaves = |bucket, width_log2, at| LeafSelection {
        bucket,
        width_log2,
        at,
    };
    let hashes = |bucket, count| LeafHashes {
        bucket,
        hashes: vec![1; count],
    };
    let invalid = [
        ConfigsMessage::Compare {
            index: Index(0),
            buckets: vec![0; 65],
        },
        ConfigsMessage::Fetch {
            nodes: vec![id(2); 2_049],
        },
        versions(vec![], 40_000),
        versions(vec![leaves(64, 0, vec![0])], 0),
        versions(vec![leaves(3, 9, vec![0])], 0),
        versions(vec![leaves(3, 1, vec![0, 1, 0])], 0),
        versions(vec![leaves(3, 0, vec![0]), leaves(3, 0, vec![0])], 0),
        ConfigsMessage::LeafHashes {
            buckets: vec![hashes(64, 1)],
            rest: false,
        },
        ConfigsMessage::LeafHashes {
            buckets: vec![hashes(3, 3)],
            rest: false,
        },
        ConfigsMessage::LeafHashes {
            buckets: vec![hashes(3, 0)],
            rest: false,
        },
        ConfigsMessage::LeafHashes {
            buckets: vec![hashes(3, 512)],
            rest: false,
        },
        ConfigsMessage::LeafHashes {
            buckets: vec![hashes(3, 1), hashes(3, 1)],
            rest: false,
        },
    ];
    for message in invalid {
        context.take_transmits();
        context.out.reports.clear();
        let what = format!("{message:?}");
        configs.handle_message(
            id(6),
            message,
            &cluster_context(&cluster_state),
            &mut context.ctx(),
        );
        assert!(context.take_transmits().is_empty(), "{what}");
        let reported = context.out.reports.pop_front();
        assert!(
            matches!(
                reported,
                Some(Report::Dropped {
                    reason: DropReason::Invalid(_),
                    ..
                })
            ),
            "{what}: {reported:?}"
        );
    }
}

#[test]
fn the_subscriber_with_the_later_position_answers() {
    let (mut configs, mut context, cluster_state) = subscriber();
    let own = cluster_state.position().index;
    configs.anti_entropy.forget(id(6));
    let compare = |index| ConfigsMessage::Compare {
        index,
        buckets: vec![9; 64],
    };
    configs.handle_message(
        id(6),
        compare(own.next()),
        &cluster_context(&cluster_state),
        &mut context.ctx(),
    );
    let sent = context.take_transmits();
    let [out] = &sent[..] else {
        panic!("one message: {sent:?}")
    };
    assert_eq!(
        out.message,
        NodeMessage::Configs(ConfigsMessage::Compare {
            index: own,
            buckets: vec![]
        }),
        "the peer is ahead"
    );
    configs.anti_entropy.forget(id(6));
    configs.handle_message(
        id(6),
        compare(own),
        &cluster_context(&cluster_state),
        &mut context.ctx(),
    );
    assert!(
        matches!(&context.take_transmits()[..], [out] if matches!(out.message, NodeMessage::Configs(ConfigsMessage::Versions { .. })))
    );
}

#[test]
fn a_source_with_false_claims_does_not_keep_a_new_config_from_being_fetched_elsewhere() {
    let (mut configs, mut context, cluster_state) = subscriber();
    assert!(
        configs
            .insert(
                config(1, 1, b"x"),
                None,
                &cluster_context(&cluster_state),
                &mut context.ctx()
            )
            .is_ok()
    );
    let news = config(1, 2, b"y");
    let claim = |seq| ConfigsMessage::Stored {
        member: id(1),
        version: Some(config(1, seq, b"z").config.config.version()),
    };
    let fetched_from = |context: &mut TestContext| {
        let fetches = context.take_transmits().into_iter().filter(|out| {
            matches!(
                out.message,
                NodeMessage::Configs(ConfigsMessage::Fetch { .. })
            )
        });
        fetches.map(|out| out.to).collect::<Vec<_>>()
    };
    context.take_transmits();
    configs.handle_message(
        id(3),
        claim(u64::MAX),
        &cluster_context(&cluster_state),
        &mut context.ctx(),
    );
    assert_eq!(fetched_from(&mut context), [Recipient::Node(id(3))]);
    context.now.time = context.now.time + context.settings.configs.offer_retry * 5;
    configs.handle_compare_timer(
        configs.compare_round,
        &cluster_context(&cluster_state),
        &mut context.ctx(),
    );
    context.take_transmits();
    configs.handle_message(
        id(3),
        claim(u64::MAX),
        &cluster_context(&cluster_state),
        &mut context.ctx(),
    );
    let stored = ConfigsMessage::Stored {
        member: id(1),
        version: Some(news.config.config.version()),
    };
    configs.handle_message(
        id(6),
        stored,
        &cluster_context(&cluster_state),
        &mut context.ctx(),
    );
    assert_eq!(
        fetched_from(&mut context),
        [Recipient::Node(id(3)), Recipient::Node(id(6))]
    );
    configs.handle_message(
        id(6),
        ConfigsMessage::Batch {
            configs: vec![news],
            missing: vec![],
        },
        &cluster_context(&cluster_state),
        &mut context.ctx(),
    );
    assert_eq!(
        configs.by_member().get(&id(1)).map(|held| held.config.seq),
        Some(Seq(2))
    );
}

#[test]
fn hosts_that_the_peer_does_not_know_yet_are_not_compared() {
    let (mut configs, mut context, cluster_state) = subscriber();
    configs.anti_entropy.forget(id(6));
    for host in 1..=4 {
        assert!(
            configs
                .insert(
                    config(host, 1, b"x"),
                    None,
                    &cluster_context(&cluster_state),
                    &mut context.ctx()
                )
                .is_ok()
        );
    }
    context.take_transmits();
    // At index 1 there were only the members 1 and 2.
    let compare = ConfigsMessage::Compare {
        index: Index(1),
        buckets: vec![],
    };
    configs.handle_message(
        id(6),
        compare,
        &cluster_context(&cluster_state),
        &mut context.ctx(),
    );
    let answer = context.take_transmits();
    let [NodeMessage::Configs(ConfigsMessage::Versions { held, .. })] = &answer
        .iter()
        .map(|out| out.message.clone())
        .collect::<Vec<_>>()[..]
    else {
        panic!("the answer lists versions: {answer:?}")
    };
    assert_eq!(
        held.iter().map(|held| held.member).collect::<Vec<_>>(),
        [id(1), id(2)]
    );
}

#[test]
fn a_subscriber_answers_one_peer_at_a_time() {
    let cluster_state = cluster(4, 12);
    let mut configs = Configs::new(None, Seq(0), 8);
    let mut context = TestContext::new(5);
    configs.start_membership(&cluster_context(&cluster_state), &mut context.ctx());
    context.take_transmits();
    configs.initial_sync = InitialSync::Complete;
    (6..=12).for_each(|peer| configs.anti_entropy.forget(id(peer)));
    let index = cluster_state.position().index;
    let mut answers = Vec::new();
    for peer in 7..=12 {
        let compare = ConfigsMessage::Compare {
            index,
            buckets: (0..64).collect(),
        };
        configs.handle_message(
            id(peer),
            compare,
            &cluster_context(&cluster_state),
            &mut context.ctx(),
        );
        let Some(NodeMessage::Configs(answer)) =
            context.take_transmits().pop().map(|out| out.message)
        else {
            panic!("it answers")
        };
        answers.push(answer);
        let held = CompactConfigVersion {
            member: id(2),
            former: None,
            seq: Seq(1),
            hash: 7,
        };
        let versions = ConfigsMessage::Versions {
            leaves: vec![],
            held: vec![held],
            complete: true,
            rest: false,
        };
        configs.handle_message(
            id(peer),
            versions,
            &cluster_context(&cluster_state),
            &mut context.ctx(),
        );
        context.take_transmits();
    }
    let busy = answers
        .iter()
        .filter(|answer| **answer == ConfigsMessage::Busy)
        .count();
    assert!(
        matches!(answers[0], ConfigsMessage::Versions { .. }) && busy == 5,
        "{answers:?}"
    );
}

/// The version (seq and hash) that a store holds of each host.
type Held = std::collections::BTreeMap<u64, (u64, u8)>;

fn version(counter: u64, (seq, hash): (u64, u8)) -> ConfigVersion {
    ConfigVersion {
        node: id(counter),
        seq: Seq(seq),
        hash: Digest256([hash; 32]),
    }
}

fn tree(held: &Held) -> HashTree {
    let mut tree = HashTree::default();
    for counter in 0..4_000 {
        tree.add_host(
            id(counter),
            held.get(&counter)
                .map(|&held| version(counter, held))
                .as_ref(),
        );
    }
    tree
}

fn order(tree: &HashTree, counter: u64) -> Option<(NodeId, Seq, u64)> {
    tree.version(id(counter)).map(CompactConfigVersion::order)
}

/// Compares two stores until they are equal. Returns how many versions were copied, and the size of
/// all lists in bytes.
fn synchronize(one: &Held, other: &Held) -> (usize, usize) {
    let mut one = one.clone();
    let mut other = other.clone();
    let mut copied = 0;
    let mut bytes = 0;
    for _ in 0..100 {
        let client = tree(&one);
        let server = tree(&other);
        let [client, server] = [&client, &server].map(|tree| HashTreeView { tree, filter: None });
        let hashes = client.bucket_hashes();
        let (differing, _) = server.differing_buckets(&hashes, 2_048);
        bytes += codec::encode(&hashes).len() + codec::encode(&differing).len();
        if differing.is_empty() {
            assert_eq!(one, other, "equal hashes mean equal stores");
            return (copied, bytes);
        }
        let leaves = client
            .differing_leaves(&differing)
            .expect("the hashes are valid");
        let left = client.versions(&leaves);
        let right = server.versions(&leaves);
        bytes += codec::encode(&leaves).len() + codec::encode(&left).len();
        let before = copied;
        let listed: BTreeSet<NodeId> = left.iter().chain(&right).map(|held| held.member).collect();
        for counter in (0..4_000).filter(|&counter| listed.contains(&id(counter))) {
            let at_client = order(client.tree, counter);
            let at_server = order(server.tree, counter);
            if at_client < at_server {
                one.insert(counter, other[&counter]);
            } else if at_client > at_server {
                other.insert(counter, one[&counter]);
            }
            if at_client != at_server {
                copied += 1;
                bytes += codec::encode(&CompactConfigVersion {
                    member: id(counter),
                    former: None,
                    seq: Seq(9),
                    hash: u64::MAX,
                })
                .len();
            }
        }
        assert!(copied > before, "each round makes progress");
    }
    panic!("the stores still differ after 100 rounds");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(share(64) as u32))]

    #[test]
    fn any_two_stores_become_equal(
        one in proptest::collection::btree_map(0_u64..400, (0_u64..4, any::<u8>()), 0..200),
        other in proptest::collection::btree_map(0_u64..400, (0_u64..4, any::<u8>()), 0..200),
    ) {
        let (copied, _) = synchronize(&one, &other);
        let differing = (0..400).filter(|counter| one.get(counter) != other.get(counter)).count();
        prop_assert_eq!(copied, differing, "equal versions are not copied");
    }

    #[test]
    fn the_cost_depends_on_the_differences_and_not_on_the_size_of_the_stores(
        held in 1_000_u64..4_000,
        changed in proptest::collection::btree_set(0_u64..1_000, 60..400),
    ) {
        let one: Held = (0..held).map(|counter| (counter, (1, 1))).collect();
        let mut other = one.clone();
        for counter in &changed {
            other.insert(*counter, (2, 2));
        }
        let (copied, bytes) = synchronize(&one, &other);
        prop_assert_eq!(copied, changed.len());
        // A small config has about 250 bytes, so the lists cost less than twice the configs
        // themselves.
        prop_assert!(bytes < 500 * changed.len(), "{} bytes for {} of {}", bytes, changed.len(), held);
    }

    #[test]
    fn an_updated_tree_equals_a_newly_built_one(changes in proptest::collection::vec((0_u64..40, 0_u64..5, any::<u8>()), 0..200)) {
        let mut updated = HashTree::default();
        let mut held = Held::new();
        (0..4_000).for_each(|counter| updated.add_host(id(counter), None));
        for (counter, seq, hash) in changes {
            if seq == 0 {
                updated.remove_host(id(counter));
                updated.add_host(id(counter), None);
                held.remove(&counter);
            } else {
                updated.set_version(id(counter), &version(counter, (seq, hash)));
                held.insert(counter, (seq, hash));
            }
        }
        let new = tree(&held);
        let [updated, new] = [&updated, &new].map(|tree| HashTreeView { tree, filter: None });
        prop_assert_eq!(updated.bucket_hashes(), new.bucket_hashes());
        prop_assert_eq!(updated.tree.missing_hosts(), new.tree.missing_hosts());
    }
}
