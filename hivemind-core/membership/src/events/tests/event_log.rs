//! One event log: which events it accepts, and how it responds.

use hivemind_types::cluster_state::ApplyEventError;
use hivemind_types::ids::NeighborhoodId;
use hivemind_types::keys::Keys;
use hivemind_types::wire::event::VotingStatus;

use crate::context::Recipient;
use crate::events::*;
use crate::fixture::{FakeKeys, TestContext, bootstrap, id, joined, member, voter};
use crate::protocol::frame::Header;
use crate::protocol::node_message::NodeMessage;

pub(super) fn no_peers() -> GossipPeers {
    GossipPeers::default()
}

/// The log of the first voter after it has committed `events`.
pub(super) fn leader(events: &[Event]) -> (EventLog, TestContext) {
    let mut context = TestContext::new(1);
    let mut log = EventLog::new(bootstrap(), 16 << 20);
    for event in events {
        let logged = LogEvent::new(log.position().index.next(), Default::default(), event);
        log.commit(vec![logged], true, &no_peers(), &mut context.ctx());
        while log.poll_output().is_some() {}
    }
    (log, context)
}

pub(super) fn follower() -> (EventLog, TestContext) {
    (EventLog::new(bootstrap(), 64 << 10), TestContext::new(2))
}

pub(super) fn joins(first: u64, last: u64) -> Vec<Event> {
    (first..=last)
        .map(|counter| joined(counter, false, counter - 1))
        .collect()
}

pub(super) fn pull(
    log: &mut EventLog,
    context: &mut TestContext,
    peer: u64,
    after: Position,
) -> EventsMessage {
    context.take_transmits();
    log.handle_message(
        id(peer),
        EventsMessage::Pull { after },
        &no_peers(),
        &mut context.ctx(),
    );
    match context
        .take_transmits()
        .pop()
        .expect("a pull is answered")
        .message
    {
        NodeMessage::Events(response) => response,
        other => panic!("{other:?}"),
    }
}

pub(super) fn pull_batch(
    log: &mut EventLog,
    context: &mut TestContext,
    after: Position,
) -> EventBatch {
    match pull(log, context, 2, after) {
        EventsMessage::PullResponse(batch) => batch,
        other => panic!("{other:?}"),
    }
}

/// Passes a message from the first voter to `log`.
fn receive(log: &mut EventLog, context: &mut TestContext, message: EventsMessage) {
    log.handle_message(id(1), message, &no_peers(), &mut context.ctx());
}

#[test]
fn events_signed_by_a_voter_are_applied() {
    let (mut leader, mut leader_context) = leader(&joins(2, 9));
    let (mut log, mut context) = follower();
    let response = pull(&mut leader, &mut leader_context, 2, log.position());
    receive(&mut log, &mut context, response);
    assert_eq!(log.position(), leader.position());
    assert_eq!(log.cluster_state(), leader.cluster_state());
}

#[test]
fn a_committed_event_that_differs_from_the_signed_one_is_reported_as_a_fork() {
    let (mut log, mut context) = leader(&joins(2, 5));
    let known = LogEvent::new(Index(3), Default::default(), &joins(2, 5)[2]);
    log.commit(vec![known], false, &no_peers(), &mut context.ctx());
    assert_eq!(
        context.out.reports.pop_front(),
        None,
        "the same event is no fork"
    );
    log.commit(
        vec![LogEvent::new(
            Index(3),
            Default::default(),
            &joined(40, false, 2),
        )],
        false,
        &no_peers(),
        &mut context.ctx(),
    );
    assert_eq!(
        context.out.reports.pop_front(),
        Some(Report::Fork { with: id(1) })
    );
    assert_eq!(log.position().index, Index(4));
}

#[test]
fn an_altered_event_is_rejected() {
    let (mut leader, mut leader_context) = leader(&joins(2, 5));
    let (mut log, mut context) = follower();
    let mut batch = pull_batch(&mut leader, &mut leader_context, log.position());
    batch.events[1] = LogEvent::new(Index(2), Default::default(), &joined(40, false, 2));
    receive(&mut log, &mut context, EventsMessage::Push(batch));
    assert_eq!(log.position().index, Index(0));
    assert!(context.out.reports.contains(&Report::Fork { with: id(1) }));
}

#[test]
fn a_batch_without_a_checkpoint_for_its_last_event_is_rejected() {
    let (mut leader, mut leader_context) = leader(&joins(2, 3));
    let (mut log, mut context) = follower();
    let mut batch = pull_batch(&mut leader, &mut leader_context, log.position());
    batch.events.push(LogEvent::new(
        Index(3),
        Default::default(),
        &joined(40, false, 3),
    ));
    receive(&mut log, &mut context, EventsMessage::Push(batch));
    assert_eq!(log.position().index, Index(0));
}

#[test]
fn a_batch_cannot_appoint_the_voter_that_signs_it() {
    let (mut log, mut context) = follower();
    let events: Vec<LogEvent> = [joined(40, false, 1), voter(40)]
        .iter()
        .zip(1..)
        .map(|(event, index)| LogEvent::new(Index(index), Default::default(), event))
        .collect();
    let mut cluster_state = bootstrap();
    events.iter().for_each(|logged| {
        drop(
            cluster_state
                .apply(logged)
                .expect("the events are consistent"),
        )
    });
    let Position {
        epoch,
        index,
        chain,
    } = cluster_state.position();
    let signature = FakeKeys::of(40).sign(&Checkpoint::digest(
        cluster_state.cluster(),
        epoch,
        index,
        &chain,
        id(40),
    ));
    let checkpoint = Checkpoint {
        cluster: cluster_state.cluster(),
        epoch,
        index,
        chain,
        voter: id(40),
        signature,
    };
    receive(
        &mut log,
        &mut context,
        EventsMessage::Push(EventBatch {
            events,
            checkpoints: vec![checkpoint],
        }),
    );
    assert_eq!(log.position().index, Index(0));
}

#[test]
fn a_batch_across_a_change_of_voters_has_a_checkpoint_for_each_part() {
    let (mut first, mut first_context) = leader(&[joins(2, 4), vec![voter(2)]].concat());
    // Member 2 leads from here on. It got the first part from the former leader.
    let mut second_context = TestContext::new(2);
    let mut second = EventLog::new(bootstrap(), 16 << 20);
    let first_part = pull_batch(&mut first, &mut first_context, second.position());
    second.handle_message(
        id(1),
        EventsMessage::Push(first_part),
        &no_peers(),
        &mut second_context.ctx(),
    );
    let demoted = Event::VotingStatusChanged {
        member: member(1, false, 0),
        status: VotingStatus::None,
    };
    second.commit(
        vec![LogEvent::new(Index(5), Default::default(), &demoted)],
        true,
        &no_peers(),
        &mut second_context.ctx(),
    );
    second.commit(
        vec![LogEvent::new(
            Index(6),
            Default::default(),
            &joined(9, false, 6),
        )],
        true,
        &no_peers(),
        &mut second_context.ctx(),
    );
    let (mut log, mut context) = follower();
    context.node = id(3);
    let response = pull(&mut second, &mut second_context, 3, log.position());
    receive(&mut log, &mut context, response);
    assert_eq!(log.position(), second.position());
}

#[test]
fn events_after_a_gap_cause_a_pull() {
    let (mut leader, mut leader_context) = leader(&joins(2, 6));
    let (mut log, mut context) = follower();
    let mut batch = pull_batch(&mut leader, &mut leader_context, log.position());
    batch.events.drain(..2);
    receive(&mut log, &mut context, EventsMessage::Push(batch));
    assert_eq!(log.position().index, Index(0));
    let due = context.timers.next_due().expect("a pull is scheduled");
    let timer = context.timers.take_due(due).expect("it is due");
    log.handle_timer(timer, &no_peers(), &mut context.ctx());
    let sent = context.take_transmits();
    assert!(
        matches!(&sent[..], [out] if out.message == NodeMessage::Events(EventsMessage::Pull { after: log.position() })),
        "{sent:?}"
    );
}

#[test]
fn only_a_voter_that_compacted_its_events_causes_a_resync() {
    let (mut leader, mut leader_context) = leader(&joins(2, 30));
    leader.set_tail_limit(1_000);
    let (mut log, mut context) = follower();
    let response = pull(&mut leader, &mut leader_context, 2, log.position());
    assert!(
        matches!(response, EventsMessage::Compacted { floor } if floor > Index(1)),
        "{response:?}"
    );
    log.handle_message(id(5), response.clone(), &no_peers(), &mut context.ctx());
    assert!(
        log.poll_output().is_none(),
        "other members keep fewer events than voters"
    );
    log.handle_message(id(1), response, &no_peers(), &mut context.ctx());
    assert!(matches!(
        log.poll_output(),
        Some(EventLogOutput::MissingEvents)
    ));
}

#[test]
fn a_peer_is_not_penalized_for_compacted_events_that_arrived_from_another() {
    let (mut leader, mut leader_context) = leader(&joins(2, 30));
    let (mut log, mut context) = follower();
    let chain = Header::chain_prefix(&log.position());
    // The peers that are asked before a pull would time out.
    let asked = |log: &mut EventLog, context: &mut TestContext| {
        let end = context.now.time + context.settings.events.pull_timeout / 2;
        while let Some(due) = context.timers.next_due().filter(|due| *due < end) {
            context.now.time = due;
            let timer = context.timers.take_due(due).expect("it is due");
            log.handle_timer(timer, &no_peers(), &mut context.ctx());
        }
        context
            .take_transmits()
            .into_iter()
            .map(|out| out.to)
            .collect::<Vec<_>>()
    };
    log.on_peer_position(id(1), Index(20), chain, &mut context.ctx());
    assert_eq!(asked(&mut log, &mut context), [Recipient::Node(id(1))]);
    let all = pull_batch(&mut leader, &mut leader_context, log.position());
    receive(&mut log, &mut context, EventsMessage::Push(all));
    receive(
        &mut log,
        &mut context,
        EventsMessage::Compacted { floor: Index(10) },
    );
    log.on_peer_position(id(1), Index(99), chain, &mut context.ctx());
    assert_eq!(
        asked(&mut log, &mut context),
        [Recipient::Node(id(1))],
        "the peer is not penalized"
    );
    receive(
        &mut log,
        &mut context,
        EventsMessage::Compacted { floor: Index(10) },
    );
    assert_eq!(
        asked(&mut log, &mut context),
        [],
        "the peer has the next event, so its answer is wrong"
    );
}

#[test]
fn a_former_member_gets_the_event_that_ended_its_membership() {
    let left = Event::Left {
        node: id(2),
        reason: LeaveReason::Requested,
        listed: vec![],
    };
    let (mut leader, mut leader_context) = leader(&[joins(2, 5), vec![left]].concat());
    let (mut log, mut context) = follower();
    let before = pull_batch(&mut leader, &mut leader_context, log.position());
    log.commit(
        before.events[..2].to_vec(),
        false,
        &no_peers(),
        &mut context.ctx(),
    );
    let events = leader
        .events_for_former_member(log.position().index, &leader_context.ctx())
        .expect("the leader has the events");
    receive(&mut log, &mut context, EventsMessage::Push(events));
    assert!(log.cluster_state().member(id(2)).is_none());
    assert!(
        leader
            .events_for_former_member(Index(99), &leader_context.ctx())
            .is_none()
    );
}

#[test]
fn a_false_position_causes_only_a_few_pulls() {
    let (mut leader, mut leader_context) = leader(&joins(2, 5));
    let (mut log, mut context) = follower();
    let response = pull(&mut leader, &mut leader_context, 2, log.position());
    receive(&mut log, &mut context, response);
    let chain = Header::chain_prefix(&log.position());
    log.on_peer_position(id(4), Index(u64::MAX), chain, &mut context.ctx());
    let mut pulls = 0;
    while let Some(due) = context.timers.next_due() {
        context.now.time = due;
        while let Some(timer) = context.timers.take_due(due) {
            log.handle_timer(timer, &no_peers(), &mut context.ctx());
        }
        for out in context.take_transmits() {
            let Recipient::Node(peer) = out.to else {
                panic!("{out:?}")
            };
            pulls += 1;
            assert!(
                pulls < 5,
                "the pulls go on although the voter has no newer events"
            );
            log.handle_message(
                peer,
                EventsMessage::PullResponse(EventBatch::default()),
                &no_peers(),
                &mut context.ctx(),
            );
        }
    }
    assert!((1..5).contains(&pulls));
}

#[test]
fn a_tail_keeps_few_checkpoints_and_can_answer_a_pull_from_any_position() {
    let (mut leader, mut leader_context) = leader(&[]);
    let (mut relay, mut relay_context) = follower();
    relay.set_tail_limit(1 << 20);
    let mut positions = vec![relay.position()];
    for counter in 2..=120 {
        let event = if counter % 25 == 0 {
            voter(counter - 1)
        } else {
            joined(counter, false, 0)
        };
        let logged = LogEvent::new(leader.position().index.next(), Default::default(), &event);
        leader.commit(vec![logged], true, &no_peers(), &mut leader_context.ctx());
        let response = pull(&mut leader, &mut leader_context, 2, relay.position());
        receive(&mut relay, &mut relay_context, response);
        positions.push(relay.position());
    }
    assert_eq!(relay.position(), leader.position());
    let checkpoints = pull_batch(&mut relay, &mut relay_context, positions[0]).checkpoints;
    assert!(checkpoints.len() < 10, "{} checkpoints", checkpoints.len());
    let all = pull_batch(&mut leader, &mut leader_context, positions[0]);
    for after in positions.iter().rev().skip(1) {
        let mut cluster_state = bootstrap();
        let known = all
            .events
            .iter()
            .take_while(|logged| logged.index <= after.index);
        known.for_each(|logged| {
            drop(
                cluster_state
                    .apply(logged)
                    .expect("the events are consistent"),
            )
        });
        let mut log = EventLog::new(cluster_state, 64 << 10);
        let mut context = TestContext::new(3);
        let response = pull(&mut relay, &mut relay_context, 3, *after);
        receive(&mut log, &mut context, response);
        assert_eq!(log.position(), relay.position(), "from {after}");
    }
}

#[test]
fn another_chain_hash_at_the_same_index_is_reported_as_a_fork() {
    let (mut log, mut context) = follower();
    let chain = Header::chain_prefix(&log.position());
    log.on_peer_position(id(1), Index(0), chain, &mut context.ctx());
    assert!(context.out.reports.is_empty());
    log.on_peer_position(id(1), Index(0), chain ^ 1, &mut context.ctx());
    assert_eq!(
        context.out.reports.pop_front(),
        Some(Report::Fork { with: id(1) })
    );
}

#[test]
fn an_event_that_contradicts_the_cluster_state_changes_nothing() {
    let mut cluster_state = bootstrap();
    let before = cluster_state.clone();
    let second_join = Event::Joined {
        member: member(1, false, 1),
        neighborhood: NeighborhoodId(0),
        supersedes: None,
        listed: vec![],
    };
    let unknown_left = Event::Left {
        node: id(77),
        reason: LeaveReason::Requested,
        listed: vec![],
    };
    for event in [
        second_join,
        unknown_left,
        Event::Restarted { node: id(1) },
        voter(77),
    ] {
        let error = cluster_state
            .apply(&LogEvent::new(Index(1), Default::default(), &event))
            .expect_err("the event contradicts the state");
        assert_eq!(error, ApplyEventError::Contradiction { index: Index(1) });
        assert_eq!(cluster_state, before);
    }
}

#[test]
fn events_from_before_a_restart_are_kept_as_history_but_not_sent_to_peers() {
    let (first, _) = leader(&joins(2, 9));
    let events: Vec<LogEvent> = first.recent_events().collect();
    let indices = |log: &EventLog| {
        log.recent_events()
            .map(|logged| logged.index.0)
            .collect::<Vec<_>>()
    };
    let last = first.position().index.0;
    let restarted = |limit: usize, events: Vec<LogEvent>| {
        let mut log = EventLog::new(first.cluster_state().clone(), limit);
        log.restore_history(events);
        log
    };
    assert_eq!(
        indices(&restarted(1 << 20, events.clone())),
        indices(&first)
    );
    let mut with_gap = events.clone();
    with_gap.remove(4);
    assert_eq!(
        indices(&restarted(1 << 20, with_gap)),
        (6..=last).collect::<Vec<_>>(),
        "only events after the gap are kept"
    );
    let limit = events
        .iter()
        .rev()
        .take(2)
        .map(|logged| logged.payload.len())
        .sum();
    assert_eq!(
        indices(&restarted(limit, events.clone())),
        [last - 1, last],
        "the size limit applies"
    );
    let mut with_later_event = events.clone();
    with_later_event.push(LogEvent::new(
        first.position().index.next(),
        Default::default(),
        &joins(10, 10)[0],
    ));
    assert_eq!(
        indices(&restarted(1 << 20, with_later_event)),
        indices(&first),
        "an event that was not applied is not kept"
    );

    let mut log = restarted(1 << 20, events.clone());
    assert_eq!(
        log.floor().0,
        last + 1,
        "without checkpoints, peers cannot use these events"
    );
    let mut context = TestContext::new(1);
    log.commit(
        vec![LogEvent::new(
            log.position().index.next(),
            Default::default(),
            &joins(10, 10)[0],
        )],
        true,
        &no_peers(),
        &mut context.ctx(),
    );
    assert_eq!(
        indices(&log),
        (events[0].index.0..=last + 1).collect::<Vec<_>>(),
        "new events follow the old ones"
    );
    let cluster_state = log.cluster_state().clone();
    log.replace(cluster_state, &context.ctx());
    assert!(indices(&log).is_empty(), "a resync discards the history");
}
