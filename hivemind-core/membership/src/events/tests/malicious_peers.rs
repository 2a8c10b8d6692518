//! What malicious and greedy peers can do to one event log.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use hivemind_types::ids::{BootNonce, Digest256, PublicKey};
use hivemind_types::keys::{Keys, Signature};

use super::event_log::{follower, joins, leader, no_peers, pull_batch};
use crate::context::{Context, Recipient, Report};
use crate::events::*;
use crate::fixture::{FakeKeys, TestContext, cluster, id, joined};
use crate::protocol::node_message::NodeMessage;

struct CountingKeys {
    keys: FakeKeys,
    verified: AtomicUsize,
}

impl Keys for CountingKeys {
    fn public(&self) -> PublicKey {
        self.keys.public()
    }

    fn sign(&self, digest: &Digest256) -> Signature {
        self.keys.sign(digest)
    }

    fn verify(&self, key: &PublicKey, digest: &Digest256, signature: &Signature) -> bool {
        self.verified.fetch_add(1, Ordering::Relaxed);
        self.keys.verify(key, digest, signature)
    }
}

/// Passes a message to `log`, and returns the number of signatures that it verifies.
fn verified_signatures(
    log: &mut EventLog,
    context: &mut TestContext,
    message: EventsMessage,
) -> usize {
    let keys = CountingKeys {
        keys: context.keys,
        verified: AtomicUsize::new(0),
    };
    let mut ctx = Context {
        now: context.now,
        node: context.node,
        boot: BootNonce::new(1, 0),
        settings: &context.settings,
        keys: &keys,
        rng: &mut context.rng,
        out: &mut context.out,
        timers: &mut context.timers,
    };
    log.handle_message(id(1), message, &no_peers(), &mut ctx);
    keys.verified.into_inner()
}

#[test]
fn a_batch_costs_one_signature_and_known_events_cost_none() {
    let (mut leader, mut leader_context) = leader(&joins(2, 30));
    let (mut log, mut context) = follower();
    let batch = pull_batch(&mut leader, &mut leader_context, log.position());
    let mut many_checkpoints = batch.clone();
    let first = leader
        .events_for_former_member(Index(0), &leader_context.ctx())
        .expect("the leader has the events")
        .checkpoints;
    many_checkpoints.checkpoints = [first.clone(), first, batch.checkpoints.clone()].concat();
    assert_eq!(
        verified_signatures(
            &mut log,
            &mut context,
            EventsMessage::Push(many_checkpoints)
        ),
        1
    );
    assert_eq!(log.position(), leader.position());
    assert_eq!(
        verified_signatures(&mut log, &mut context, EventsMessage::Push(batch)),
        0
    );
}

#[test]
fn a_peer_that_sent_a_forged_signature_is_ignored_for_a_while() {
    let (mut leader, mut leader_context) = leader(&joins(2, 5));
    let (mut log, mut context) = follower();
    let valid = pull_batch(&mut leader, &mut leader_context, log.position());
    let mut forged = valid.clone();
    forged.checkpoints[0].signature = Signature([7; 64]);
    assert_eq!(
        verified_signatures(&mut log, &mut context, EventsMessage::Push(forged.clone())),
        1
    );
    assert_eq!(
        verified_signatures(&mut log, &mut context, EventsMessage::Push(forged)),
        0
    );
    log.handle_message(
        id(1),
        EventsMessage::Push(valid.clone()),
        &no_peers(),
        &mut context.ctx(),
    );
    assert_eq!(log.position().index, Index(0));
    context.now.time = context.now.time + context.settings.events.distrust_period;
    log.handle_message(
        id(1),
        EventsMessage::Push(valid),
        &no_peers(),
        &mut context.ctx(),
    );
    assert_eq!(log.position(), leader.position());
}

#[test]
fn many_invented_ids_do_not_prevent_a_pull_from_a_neighbor() {
    let (mut log, mut context) = follower();
    log.replace(cluster(5, 5), &context.ctx());
    for invented in 1_100..1_400 {
        log.on_peer_position(id(invented), Index(u64::MAX), 0, &mut context.ctx());
    }
    log.on_peer_position(id(4), Index(9), 0, &mut context.ctx());
    for invented in 1_400..1_700 {
        log.on_peer_position(id(invented), Index(u64::MAX), 0, &mut context.ctx());
    }
    let peers = GossipPeers {
        neighbors: vec![id(3), id(4), id(5)],
        ..no_peers()
    };
    let due = context.timers.next_due().expect("a pull is scheduled");
    context.now.time = due;
    let timer = context.timers.take_due(due).expect("it is due");
    log.handle_timer(timer, &peers, &mut context.ctx());
    let sent = context.take_transmits();
    assert!(
        matches!(&sent[..], [out] if out.to == Recipient::Node(id(4))),
        "{sent:?}"
    );
}

#[test]
fn many_invented_ids_cause_only_a_few_pulls_from_voters() {
    let (mut log, mut context) = follower();
    log.replace(cluster(6, 6), &context.ctx());
    let mut pulls = 0;
    for invented in 1_000..2_000 {
        context.now.time = context.now.time + Duration::from_millis(10);
        log.on_peer_position(id(invented), Index(u64::MAX), 0, &mut context.ctx());
        while let Some(timer) = context.timers.take_due(context.now.time) {
            log.handle_timer(timer, &no_peers(), &mut context.ctx());
        }
        for out in context.take_transmits() {
            assert_eq!(
                out.to,
                Recipient::Node(id(1)),
                "only the voter can be asked"
            );
            pulls += 1;
            log.handle_message(
                id(1),
                EventsMessage::PullResponse(EventBatch::default()),
                &no_peers(),
                &mut context.ctx(),
            );
        }
    }
    assert!((1..6).contains(&pulls), "{pulls} pulls in ten seconds");
}

fn responses(
    log: &mut EventLog,
    context: &mut TestContext,
    peer: u64,
    after: Position,
) -> Vec<EventsMessage> {
    log.handle_message(
        id(peer),
        EventsMessage::Pull { after },
        &no_peers(),
        &mut context.ctx(),
    );
    let responses = context
        .take_transmits()
        .into_iter()
        .map(|out| match out.message {
            NodeMessage::Events(response) => response,
            other => panic!("{other:?}"),
        });
    responses.collect()
}

#[test]
fn a_peer_that_pulls_without_pause_gets_only_its_share() {
    let (mut leader, mut context) = leader(&joins(2, 60));
    let start = follower().0.position();
    context.settings.events.pull_bytes_per_second_per_peer = 40_000;
    context.take_transmits();
    let answered = (0..1_000)
        .filter(|_| !responses(&mut leader, &mut context, 2, start).is_empty())
        .count();
    assert!((2..20).contains(&answered), "{answered} responses");
    let reports = context
        .out
        .reports
        .drain(..)
        .filter(|report| matches!(report, Report::Limit(_)))
        .count();
    assert_eq!(reports, 1, "only the first refusal is reported");
    assert!(
        !responses(&mut leader, &mut context, 3, start).is_empty(),
        "another peer gets a response"
    );
    context.now.time = context.now.time + Duration::from_secs(1);
    assert!(
        !responses(&mut leader, &mut context, 2, start).is_empty(),
        "the share is renewed"
    );
}

#[test]
fn above_the_total_limit_pulls_are_redirected_to_other_peers() {
    let (mut leader, mut context) = leader(&joins(2, 60));
    let start = follower().0.position();
    context.settings.events.pull_bytes_per_second = 100_000;
    context.take_transmits();
    let answers: Vec<EventsMessage> = (2..200)
        .flat_map(|peer| responses(&mut leader, &mut context, peer, start))
        .collect();
    assert_eq!(answers.len(), 198);
    assert_eq!(answers.last(), Some(&EventsMessage::TryAnotherPeer));
    assert!(
        !leader.use_rate_limit(id(300), 1, &context.ctx()),
        "snapshots count against the same limit"
    );
}

#[test]
fn a_redirected_pull_goes_to_the_other_peers() {
    let (mut log, mut context) = follower();
    log.replace(cluster(6, 6), &context.ctx());
    for neighbor in [4, 5] {
        log.on_peer_position(id(neighbor), Index(9), 0, &mut context.ctx());
    }
    let mut asked = Vec::new();
    while let Some(due) = context.timers.next_due() {
        context.now.time = due;
        while let Some(timer) = context.timers.take_due(due) {
            log.handle_timer(timer, &no_peers(), &mut context.ctx());
        }
        for out in context.take_transmits() {
            let Recipient::Node(peer) = out.to else {
                panic!("{out:?}")
            };
            asked.push(peer);
            log.handle_message(
                peer,
                EventsMessage::TryAnotherPeer,
                &no_peers(),
                &mut context.ctx(),
            );
        }
    }
    asked.sort_unstable();
    assert_eq!(
        asked,
        [id(1), id(4), id(5)],
        "both neighbors, and then the voter"
    );
}

#[test]
fn a_signed_event_that_cannot_be_applied_causes_a_resync() {
    let (mut log, mut context) = follower();
    let event = LogEvent::new(
        Index(1),
        Default::default(),
        &Event::Restarted { node: id(1) },
    );
    let before = log.position();
    let chain = event.chain_after(&before.chain);
    let cluster = log.cluster_state().cluster();
    let signature = FakeKeys::of(1).sign(&Checkpoint::digest(
        cluster,
        before.epoch,
        Index(1),
        &chain,
        id(1),
    ));
    let checkpoint = Checkpoint {
        cluster,
        epoch: before.epoch,
        index: Index(1),
        chain,
        voter: id(1),
        signature,
    };
    let batch = EventBatch {
        events: vec![event],
        checkpoints: vec![checkpoint],
    };
    log.handle_message(
        id(1),
        EventsMessage::Push(batch),
        &no_peers(),
        &mut context.ctx(),
    );
    assert!(matches!(
        log.poll_output(),
        Some(EventLogOutput::DamagedState)
    ));
    assert_eq!(log.position(), before);
}

#[test]
fn signed_events_are_applied_even_if_an_invented_event_follows_them() {
    let (mut leader, mut leader_context) = leader(&joins(2, 3));
    let (mut log, mut context) = follower();
    let mut batch = pull_batch(&mut leader, &mut leader_context, log.position());
    batch.events.push(LogEvent::new(
        Index(3),
        Default::default(),
        &joined(40, false, 3),
    ));
    let mut forged = batch.checkpoints[0].clone();
    forged.index = Index(3);
    forged.voter = id(2);
    batch.checkpoints.push(forged);
    log.handle_message(
        id(3),
        EventsMessage::Push(batch),
        &no_peers(),
        &mut context.ctx(),
    );
    assert_eq!(log.position(), leader.position());
}
