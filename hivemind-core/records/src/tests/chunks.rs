//! Large things that cross in chunks.

use hivemind_types::ids::NodeName;
use hivemind_types::testing::Format;

use super::*;
use crate::model::Piece;
use crate::request::queue::{QueuedBatch, QueuedEvent};
use crate::request::reply_parts::PageStart;
use crate::request::{Operation, Query, Refusal, Reply, wire};
use crate::state::blobs;

fn body(size: usize) -> Bytes {
    (0..size).map(|at| (at % 251) as u8).collect()
}

fn with_log() -> TestRegion {
    let mut test = TestRegion::upgraded();
    test.create_log(
        "log",
        StreamConfig {
            max_bytes: Some(100_000),
            ..StreamConfig::log(None)
        },
    );
    test
}

fn command(id: u128, piece: Piece) -> Vec<u8> {
    let mut batch = Box::new(QueuedBatch::new(
        NodeName::new("ship1").unwrap(),
        name("log"),
        "ship1".into(),
        id,
    ));
    batch
        .events
        .push(QueuedEvent::new(subject("a"), Bytes::new(), Timestamp(1)));
    wire::encode_operation(&Operation::WriteQueuedChunk { batch, piece })
}

/// Returns how many bytes the region has.
fn send(test: &mut TestRegion, id: u128, piece: Piece) -> u64 {
    let command = command(id, piece);
    assert_eq!(test.region.check(&command, u64::MAX, &Access::FULL), Ok(()));
    let result = test.region.apply(&command, Timestamp(test.now));
    test.region.data.streams.debug_assert_invariants();
    wire::decode_result(&result)
        .unwrap()
        .unwrap()
        .decode()
        .unwrap()
}

fn ask(test: &TestRegion, query: &Query) -> Result<Reply, Refusal> {
    wire::decode_answer(
        query,
        &test
            .region
            .answer_later(&wire::encode_query(query), &Access::FULL)
            .unwrap()
            .unwrap(),
    )
    .unwrap()
}

fn bytes_of_chunks(test: &TestRegion) -> u64 {
    test.region.data.streams[&blobs::TABLE].bytes()
}

#[test]
fn an_event_is_written_once_and_whole_whichever_pieces_are_repeated_or_early() {
    let mut test = with_log();
    let whole = body(9_000);
    let steps = [
        (2_000, 2_000, 0),
        (0, 2_000, 2_000),
        (0, 5_000, 2_000),
        (7_000, 2_000, 2_000),
        (2_000, 5_000, 7_000),
        (0, 0, 7_000),
    ];
    for (offset, max, expected) in steps {
        assert_eq!(send(&mut test, 7, Piece::of(&whole, offset, max)), expected);
        test.reload();
    }
    assert_eq!(
        blobs::read(&test.region.data.streams, "queue/ship1/7", 1_999, 3).unwrap(),
        whole.slice(1_999..2_002)
    );
    assert!(test.newest("log", ">").is_empty());

    for offset in [7_000, 7_000, 0] {
        assert_eq!(send(&mut test, 7, Piece::of(&whole, offset, 2_000)), 9_000);
    }
    let records = test.region.data.streams[&name("log")]
        .exact((1..20).map(Revision))
        .unwrap();
    assert_eq!(
        records
            .iter()
            .map(|record| &record.body)
            .collect::<Vec<_>>(),
        [&whole]
    );
    assert_eq!(bytes_of_chunks(&test), 0);
}

#[test]
fn abandoned_pieces_give_way_to_the_next_event_and_expire_together() {
    const DAY_MS: u64 = 86_400_000;
    let mut test = with_log();
    let whole = body(9_000);
    send(&mut test, 1, Piece::of(&whole, 0, 2_000));
    let one_chunk = bytes_of_chunks(&test);
    send(&mut test, 2, Piece::of(&whole, 0, 2_000));
    assert_eq!(bytes_of_chunks(&test), one_chunk);

    test.wait(29 * DAY_MS);
    assert_eq!(send(&mut test, 2, Piece::of(&whole, 2_000, 2_000)), 4_000);
    test.wait(DAY_MS);
    assert_eq!(bytes_of_chunks(&test), 0);
    assert_eq!(send(&mut test, 2, Piece::of(&whole, 4_000, 5_000)), 0);
}

#[test]
fn the_first_piece_is_refused_if_it_is_malformed_or_its_event_is_too_large() {
    let test = with_log();
    let check = |size, offset, length| {
        test.region.check(
            &command(
                1,
                Piece {
                    size,
                    offset,
                    bytes: body(length),
                },
            ),
            u64::MAX,
            &Access::FULL,
        )
    };
    for (size, offset, length) in [
        (u64::MAX, 0, 2_000),
        (9_000, u64::MAX, 2_000),
        (9_000, 0, 1),
        (1_000, 0, 2_000),
    ] {
        assert_eq!(check(size, offset, length), Err(GroupOutcome::Invalid));
    }
    assert!(matches!(
        check(200_000, 0, 2_000),
        Err(GroupOutcome::Denied { .. })
    ));
}

#[test]
fn no_right_opens_the_table_of_pieces() {
    let mut test = with_log();
    send(&mut test, 1, Piece::of(&body(9_000), 0, 2_000));
    let stream = blobs::TABLE.clone();
    assert!(
        test.region
            .data
            .streams
            .statuses()
            .all(|status| status.name != stream)
    );
    let read = Query::BodyChunk {
        stream: stream.clone(),
        revision: test.region.revision(),
        offset: 0,
        max: 10,
    };
    assert!(ask(&test, &read).unwrap_err().is_denial());
    let write = Operation::Write {
        stream: stream.clone(),
        records: [record("a", "b")].into(),
        author: "test".into(),
        batch: None,
    };
    for operation in [write, Operation::DeleteStream { stream }] {
        assert!(
            test.region
                .check(&wire::encode_operation(&operation), u64::MAX, &Access::FULL)
                .is_err(),
            "{operation:?}"
        );
    }
}

#[test]
fn a_page_ends_within_a_large_record_whose_rest_follows_in_pieces() {
    let mut test = TestRegion::upgraded();
    let whole = body(9_000);
    test.write(
        "kv",
        vec![
            record("a", "1"),
            NewRecord::new(subject("b"), whole.clone()),
            record("c", "3"),
        ],
    )
    .unwrap();
    let list = Query::Newest {
        stream: name("kv"),
        filter: select(">"),
        prefix: String::new(),
        after: None,
        limit: 10,
    };
    let start: PageStart = ask(
        &test,
        &Query::StartPage {
            query: wire::encode_query(&list).into(),
            max: 2_000,
        },
    )
    .unwrap()
    .decode()
    .unwrap();
    assert!(start.answer.len() <= 2_000);
    let Some(Ok(Reply::Page(page))) = wire::decode_answer(&list, &start.answer) else {
        panic!("{start:?}")
    };
    assert!(page.has_more);
    let [_, cut] = &page.records[..] else {
        panic!("{page:?}")
    };

    let rest = Query::BodyChunk {
        stream: name("kv"),
        revision: cut.revision,
        offset: cut.body.len() as u64,
        max: start.missing,
    };
    let rest: Bytes = ask(&test, &rest).unwrap().decode().unwrap();
    assert_eq!([cut.body.clone(), rest].concat(), whole);
}

#[test]
fn the_encoding_of_pieces_is_as_released() {
    Format::new("pieces", 1_u8)
        .with::<Piece>("Piece")
        .with::<PageStart>("PageStart")
        .with_bytes("write", command(7, Piece::of(&body(3), 1, 2)))
        .with_bytes(
            "page",
            wire::encode_query(&Query::StartPage {
                query: body(2),
                max: 9,
            }),
        )
        .with_bytes(
            "body",
            wire::encode_query(&Query::BodyChunk {
                stream: name("kv"),
                revision: Revision(7),
                offset: 8,
                max: 9,
            }),
        )
        .assert_unchanged();
}
