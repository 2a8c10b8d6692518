//! The rules of one wait queue. The tests of whole machines cover its permits.

use hivemind_types::testing::Format;
use hivemind_types::time::Time;

use super::*;
use crate::query_queue::QUERY_WAIT;
use crate::region::wait_queue::{CALL_TIME, WaitQueue};
use crate::request::wait_queue::{Ticket, Turn, Wanted};
use crate::request::{Query, wire};

const FREE: &[Revision] = &[Revision(0)];

fn join(line: &mut WaitQueue<u64>, waiter: u64, now: Time) {
    line.join(waiter.into(), Ticket(waiter), waiter, now + QUERY_WAIT, now);
}

fn queue_of(waiters: &[u64]) -> WaitQueue<u64> {
    let mut line = WaitQueue::new();
    for waiter in waiters {
        join(&mut line, *waiter, Time::ZERO);
    }
    line
}

fn called(line: &mut WaitQueue<u64>, permits: &[Revision], now: Time) -> Vec<u64> {
    line.advance(permits, now)
        .into_iter()
        .filter(|(_, turn)| turn.has_come)
        .map(|(waiter, _)| waiter)
        .collect()
}

#[test]
fn a_waiter_between_two_queries_keeps_its_turn() {
    let mut line = queue_of(&[1, 2]);
    let now = Time::ZERO + QUERY_WAIT;
    assert_eq!(line.advance(&[], now).len(), 2);
    join(&mut line, 2, now);
    assert!(called(&mut line, FREE, now).is_empty());
    join(&mut line, 1, now);
    assert_eq!(called(&mut line, FREE, now), [1]);
}

#[test]
fn all_queries_of_a_waiter_get_its_turn_and_leaving_passes_it_on() {
    let mut line = queue_of(&[1, 2, 1]);
    assert_eq!(called(&mut line, FREE, Time::ZERO), [1, 1]);
    line.leave(1, Time::ZERO);
    assert_eq!(called(&mut line, FREE, Time::ZERO), [2]);
}

#[test]
fn a_waiter_that_never_takes_its_opening_cannot_hold_up_the_line() {
    let mut line = queue_of(&[1, 2]);
    assert_eq!(called(&mut line, FREE, Time::ZERO), [1]);
    let now = Time::ZERO + CALL_TIME;
    join(&mut line, 1, now);
    assert_eq!(called(&mut line, FREE, now), [1, 2]);
}

#[test]
fn a_waiter_that_was_too_slow_gets_more_time() {
    let mut line = queue_of(&[1, 2, 3]);
    let after = |calls: u32| Time::ZERO + CALL_TIME * calls;
    assert_eq!(called(&mut line, FREE, after(0)), [1]);
    assert_eq!(called(&mut line, FREE, after(1)), [2]);
    line.advance(&[], after(1));
    join(&mut line, 1, after(2));
    assert_eq!(called(&mut line, FREE, after(2)), [1]);
    assert!(called(&mut line, FREE, after(3)).is_empty());
    assert_eq!(called(&mut line, FREE, after(4)), [3]);
}

#[test]
fn waiters_that_never_return_leave_nothing_behind() {
    let mut line = queue_of(&[1, 2, 3]);
    line.advance(FREE, Time::ZERO);
    for round in 1..=2 {
        line.advance(&[], Time::ZERO + QUERY_WAIT * round);
    }
    assert_eq!((line.size(), line.demand(), line.due_at()), (0, 0, None));
}

#[test]
fn the_encoding_of_queries_about_lines_is_as_released() {
    let wanted = Wanted::Records {
        stream: name("log"),
        consumer: name("billing"),
    };
    let wait = wire::encode_query(&Query::AwaitTurn {
        wanted: wanted.clone(),
        waiter: 7,
        ticket: Some(Ticket(9)),
        wait: true,
    });
    let leave = wire::encode_query(&Query::LeaveWaitQueue { wanted, waiter: 7 });
    let check = wire::encode_query(&Query::IsFetchUseful {
        stream: name("log"),
        consumer: name("billing"),
        step: None,
    });
    assert_eq!(
        [&wait, &leave, &check].map(|query| wire::is_about_wait_queue(query)),
        [true, true, false]
    );
    let format = Format::new("lines", 1_u8)
        .with::<Wanted>("Wanted")
        .with::<Turn>("Turn");
    format
        .with_bytes("wait", wait)
        .with_bytes("leave", leave)
        .with_bytes("check", check)
        .assert_unchanged();
}
