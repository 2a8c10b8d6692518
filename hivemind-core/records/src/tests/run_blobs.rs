//! The files and the kept output of runs.

use hivemind_types::ids::{ClusterId, Digest256, NodeName};
use hivemind_types::testing::Format;
use hivemind_types::testing::fixture::{FakeKeys, id, named_member, view_of};
use hivemind_types::wire::grants::Grants;
use hivemind_types::wire::run::{Progress, RunFile, RunId, RunReport, RunRequest, RunSpec};

use super::*;
use crate::access::AccessRules;
use crate::model::Piece;
use crate::request::runs::FileRefusal;
use crate::request::{Operation, Query, Refusal, Reply, wire};
use crate::state::blobs;
use crate::storage::AnyMap as _;

const HOUR_MS: u64 = 3_600_000;

fn host(name: &str) -> NodeName {
    NodeName::new(name).unwrap()
}

fn apply(test: &mut TestRegion, operation: &Operation) -> Result<Reply, Refusal> {
    let result = test
        .region
        .apply(&wire::encode_operation(operation), Timestamp(test.now));
    test.reload();
    wire::decode_result(&result).unwrap()
}

/// One half of the file.
fn piece(offset: u64) -> Piece {
    Piece::of(&Bytes::from(vec![1; 4_000]), offset, 2_000)
}

fn upload(offset: u64) -> Operation {
    Operation::UploadRunFile {
        upload: 7,
        piece: piece(offset),
    }
}

fn send(test: &mut TestRegion) -> Result<RunId, Refusal> {
    let mut spec = RunSpec::program(["true"]);
    spec.file = Some(RunFile::new(7, "a", 4_000, Digest256::default()).unwrap());
    spec.expires_ms = 2 * HOUR_MS;
    spec.timeout_ms = HOUR_MS;
    let run = RunRequest {
        cluster: ClusterId(7),
        nonce: 1,
        created: Timestamp(1),
        targets: Digest256::default(),
        spec,
    };
    let run = Arc::new(run.sign(&FakeKeys::of(1)));
    let command = RunCommand::Send {
        run,
        targets: vec![host("ship1")],
        author: "ops".into(),
        credential: None,
    };
    let Reply::Written(written) = apply(test, &Operation::Runs { command })? else {
        panic!("a run has an id")
    };
    Ok(RunId(written.first.0))
}

fn with_run() -> (TestRegion, RunId) {
    let mut test = TestRegion::upgraded();
    for offset in [0, 2_000] {
        assert_eq!(send(&mut test), Err(FileRefusal::Incomplete.into()));
        apply(&mut test, &upload(offset)).unwrap();
    }
    let run = send(&mut test).unwrap();
    (test, run)
}

fn ask(test: &TestRegion, query: &Query, access: &Access<'_>) -> Result<Reply, Refusal> {
    wire::decode_answer(
        query,
        &test
            .region
            .answer_later(&wire::encode_query(query), access)
            .unwrap()
            .unwrap(),
    )
    .unwrap()
}

fn kept_bytes(test: &TestRegion) -> u64 {
    test.region.data.streams[&blobs::TABLE].live_bytes()
}

#[test]
fn a_file_lasts_exactly_as_long_as_its_run_however_that_ends() {
    let (_, id) = with_run();
    let reports = vec![(
        host("ship1"),
        RunReport {
            id,
            nonce: 1,
            progress: Progress::declined("no"),
        },
    )];
    let cancel = RunCommand::Cancel {
        id,
        author: "ops".into(),
        is_forced: false,
    };
    let progress = Operation::ReportReceived {
        id,
        host: host("ship1"),
        bytes: 9,
    };
    let read = Query::ReadRunFile {
        id,
        offset: 0,
        max: 5_000,
    };
    for end in [
        Some(RunCommand::Update {
            reports,
            revoked: Vec::new(),
        }),
        Some(cancel),
        None,
    ] {
        let (mut test, _) = with_run();
        apply(&mut test, &Operation::DiscardRunFile { upload: 7 }).unwrap();
        apply(&mut test, &progress).unwrap();
        test.wait(HOUR_MS);
        assert_eq!(
            ask(&test, &read, &Access::FULL)
                .unwrap()
                .decode::<Bytes>()
                .unwrap()
                .len(),
            4_000
        );
        assert_eq!(
            ask(&test, &Query::ReceivedBytes { id }, &Access::FULL)
                .unwrap()
                .decode(),
            Some(vec![(host("ship1"), 9_u64)])
        );

        match end {
            Some(command) => drop(apply(&mut test, &Operation::Runs { command }).unwrap()),
            None => test.wait(HOUR_MS),
        }
        apply(&mut test, &progress).unwrap();
        assert_eq!(send(&mut test), Ok(id), "a repetition needs no file");
        assert_eq!(
            ask(&test, &read, &Access::FULL).err(),
            Some(FileRefusal::Gone.into())
        );
        assert_eq!(kept_bytes(&test), 0);
    }
}

#[test]
fn an_upload_needs_room_for_the_whole_file_and_ends_without_a_run() {
    let mut test = TestRegion::upgraded();
    let no_space = GroupOutcome::Denied {
        result: wire::encode_result(Err(FileRefusal::NoRoom.into())).into(),
    };
    assert_eq!(
        test.region
            .check(&wire::encode_operation(&upload(0)), 3_000, &Access::FULL),
        Err(no_space)
    );
    apply(&mut test, &upload(0)).unwrap();
    assert!(kept_bytes(&test) > 2_000);
    test.wait(HOUR_MS);
    assert_eq!(kept_bytes(&test), 0);
}

#[test]
fn the_removal_of_a_file_does_not_read_its_content() {
    let (mut test, id) = with_run();
    test.use_files();
    test.settle();
    let stored = test.region.data.streams[&blobs::TABLE]
        .records
        .map
        .parts()
        .last()
        .unwrap()
        .id();
    let body = test
        .files
        .content(&stored)
        .unwrap()
        .windows(1_000)
        .position(|bytes| bytes == [1; 1_000])
        .unwrap();
    test.files.damage(&stored, body as u64 + 500);

    let command = RunCommand::Cancel {
        id,
        author: "ops".into(),
        is_forced: false,
    };
    test.region
        .try_apply(
            &wire::encode_operation(&Operation::Runs { command }),
            Timestamp(test.now),
        )
        .unwrap();
    assert_eq!(kept_bytes(&test), 0);
}

#[test]
fn only_targets_and_senders_read_a_file_and_only_senders_read_output() {
    let (mut test, run) = with_run();
    let hosts = [
        (1, "ops", "write global/runs"),
        (2, "ship1", "read other/kv"),
        (3, "web1", "read */*"),
    ];
    let members = hosts.map(|(number, name, grant)| {
        let mut member = named_member(number, name);
        member.grants = Grants::new([grant.parse().unwrap()]).unwrap();
        member
    });
    let rules = AccessRules::of(&view_of(members).cluster_state).for_region("global");
    let allowed = |query| {
        [1, 2, 3].map(|number| ask(&test, &query, &rules.access(id(number), None).unwrap()).is_ok())
    };
    assert_eq!(
        allowed(Query::ReadRunFile {
            id: run,
            offset: 0,
            max: 1
        }),
        [true, true, false]
    );
    assert_eq!(
        allowed(Query::KeptOutput {
            id: run,
            host: host("ship1")
        }),
        [true, false, false]
    );
    assert_eq!(
        allowed(Query::ReceivedBytes { id: run }),
        [true, false, false]
    );
    assert_eq!(
        allowed(Query::IsRunOpen {
            id: run,
            hosts: Vec::new()
        }),
        [true; 3]
    );
    assert_eq!(
        allowed(Query::LaterTurns {
            id: run,
            service: "web".to_owned(),
            host: host("ship1")
        }),
        [true; 3]
    );
    assert_eq!(
        allowed(Query::OtherTurns {
            id: run,
            host: host("ship1")
        }),
        [true; 3]
    );

    let unasked = Operation::KeepOutput {
        id: run,
        host: host("ship1"),
        piece: piece(0),
    };
    assert_eq!(
        apply(&mut test, &unasked).err(),
        Some(RunError::NoSuchRun(run).into())
    );
}

#[test]
fn the_encoding_of_requests_about_the_parcels_of_runs_is_as_released() {
    let id = RunId(5);
    Format::new("run-parcels", 1_u8)
        .with::<FileRefusal>("FileRefusal")
        .with_bytes("upload", wire::encode_operation(&upload(3_999)))
        .with_bytes(
            "discard",
            wire::encode_operation(&Operation::DiscardRunFile { upload: 7 }),
        )
        .with_bytes(
            "report",
            wire::encode_operation(&Operation::ReportReceived {
                id,
                host: host("a"),
                bytes: 9,
            }),
        )
        .with_bytes(
            "keep",
            wire::encode_operation(&Operation::KeepOutput {
                id,
                host: host("a"),
                piece: piece(3_999),
            }),
        )
        .with_bytes(
            "read",
            wire::encode_query(&Query::ReadRunFile {
                id,
                offset: 8,
                max: 9,
            }),
        )
        .with_bytes(
            "open",
            wire::encode_query(&Query::IsRunOpen {
                id,
                hosts: vec![host("a")],
            }),
        )
        .with_bytes("received", wire::encode_query(&Query::ReceivedBytes { id }))
        .with_bytes(
            "output",
            wire::encode_query(&Query::KeptOutput {
                id,
                host: host("a"),
            }),
        )
        .assert_unchanged();
}

#[test]
fn the_encoding_of_queries_about_turns_is_as_released() {
    let id = RunId(5);
    let later = Query::LaterTurns {
        id,
        service: "web".to_owned(),
        host: host("a"),
    };
    Format::new("rollout-turns", 1_u8)
        .with::<crate::TurnOutlook>("TurnOutlook")
        .with::<crate::ReplacedTurn>("ReplacedTurn")
        .with_bytes("later", wire::encode_query(&later))
        .with_bytes("replaced", wire::encode_query(&Query::ReplacedTurns { id }))
        .assert_unchanged();
}

#[test]
fn the_encoding_of_the_query_for_untouched_targets_is_as_released() {
    let ids = vec![RunId(5)];
    Format::new("untouched-targets", 1_u8)
        .with::<crate::UntouchedCount>("UntouchedCount")
        .with_bytes(
            "query",
            wire::encode_query(&Query::UntouchedTargets { ids }),
        )
        .assert_unchanged();
}
