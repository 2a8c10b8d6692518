//! The bytes of requests, replies and refusals.
//!
//! The types in [`crate::fixture`] are the reference for the codec.

use hivemind_types::testing::Sampler;
use serde::de::DeserializeOwned;

use super::*;
use crate::fixture::{
    LaterAnswer, LaterCommand, LaterQuery, RegionAnswer, RegionCommand, RegionError, RegionQuery,
    RegionResult, ResultWithRecords,
};
use crate::wire;

fn marked(value: &impl serde::Serialize) -> Vec<u8> {
    codec::encode(&(200_u8, value))
}

/// Checks that each named field of a layout has the same value after decoding. A round trip alone
/// would miss two swapped fields of one type.
fn assert_same_fields(layout: &impl std::fmt::Debug, decoded: &impl std::fmt::Debug) {
    let (layout, decoded) = (format!("{layout:?}"), format!("{decoded:?}"));
    let (variant, fields) = layout.split_once(" { ").unwrap_or(("(", ""));
    if !variant.contains('(') {
        let fields = fields.strip_suffix(" }").unwrap();
        assert!(decoded.contains(fields), "{layout} is not {decoded}");
    }
}

/// Values with all variants.
fn samples<T: DeserializeOwned>() -> impl Iterator<Item = T> {
    Sampler::new(&[])
        .samples::<T>()
        .into_iter()
        .map(|(_, value)| value)
}

#[test]
fn each_released_command_keeps_its_bytes() {
    for command in samples::<RegionCommand>() {
        let bytes = codec::encode(&command);
        let operation = wire::decode_operation(&bytes).unwrap();
        assert_eq!(wire::encode_operation(&operation), bytes, "{command:?}");
        assert_same_fields(&command, &operation);
    }

    let fetch = samples::<RegionCommand>()
        .find(|command| matches!(command, RegionCommand::Fetch { .. }))
        .unwrap();
    for mut command in samples::<LaterCommand>() {
        match &mut command {
            LaterCommand::WithRecords(inner) => *inner = fetch.clone(),
            LaterCommand::Once { command, .. } => *command = codec::encode(&fetch).into(),
            _ => {}
        }
        let bytes = marked(&command);
        let operation = wire::decode_operation(&bytes).unwrap();
        assert_eq!(wire::encode_operation(&operation), bytes, "{command:?}");
        assert!(operation.rules() > Rules::First, "{command:?}");
        // The layout of a step has the bytes of its operation.
        if !matches!(command, LaterCommand::Once { .. }) {
            assert_same_fields(&command, &operation);
        }
    }
}

#[test]
fn only_a_fetch_can_ask_for_records() {
    let mut test = TestRegion::upgraded();
    test.create_log("log", StreamConfig::log(None));
    for other in [
        RegionCommand::DeleteStream {
            stream: name("log"),
        },
        RegionCommand::Expire,
    ] {
        let command = marked(&LaterCommand::WithRecords(other));
        assert_eq!(
            test.region.check(&command, u64::MAX, &Access::FULL),
            Err(GroupOutcome::Invalid)
        );
    }
}

#[test]
fn each_released_query_keeps_its_bytes() {
    let first = samples::<RegionQuery>().map(|query| codec::encode(&query));
    for bytes in first.chain(samples::<LaterQuery>().map(|query| marked(&query))) {
        let query = wire::decode_query(&bytes).unwrap();
        assert_eq!(wire::encode_query(&query), bytes, "{query:?}");
    }
    for query in samples::<RegionQuery>() {
        assert_same_fields(&query, &wire::decode_query(&codec::encode(&query)).unwrap());
    }
}

#[test]
fn each_released_reply_keeps_its_bytes() {
    let fetched = samples::<ResultWithRecords>()
        .filter(|found| matches!(found.result, RegionResult::Fetched { .. }));
    let results = samples::<RegionResult>()
        .map(|result| codec::encode(&result))
        .chain(fetched.map(|found| marked(&found)))
        .chain(samples::<Outcome>().map(|outcome| codec::encode(&(202_u8, "kv", outcome))));
    for bytes in results {
        assert_eq!(
            wire::encode_result(wire::decode_result(&bytes).unwrap()),
            bytes
        );
    }

    let first = samples::<RegionAnswer>().map(|answer| (Query::Streams {}, codec::encode(&answer)));
    let later = samples::<LaterAnswer>().map(|answer| (Query::Losses {}, codec::encode(&answer)));
    for (query, bytes) in first.chain(later) {
        assert_eq!(
            wire::encode_answer(&query, wire::decode_answer(&query, &bytes).unwrap()),
            bytes
        );
    }
}

#[test]
fn each_refusal_keeps_its_name_and_fields() {
    for error in samples::<RegionError>() {
        let refusal = wire::decode_result(&codec::encode(&(3_u8, &error)))
            .unwrap()
            .unwrap_err();
        assert_eq!(format!("{refusal:?}"), format!("{error:?}"));
    }
}

#[test]
fn the_encoding_of_later_requests_is_as_released() {
    let format = hivemind_types::testing::Format::new("later-region-requests", 1_u8)
        .with::<LaterCommand>("Command");
    let added = [
        "LaterCommand::BeginPacing",
        "LaterCommand::Purge",
        "LaterCommand::MarkLost",
        "LaterCommand::RestoreLost",
        "LaterCommand::GiveUpLost",
        "LaterCommand::OwnedSession",
        "LaterCommand::ProtectLog",
        "LaterCommand::Once",
        "LaterCommand::SaveAnswer",
        "LaterQuery::Losses",
        "LaterQuery::SavedAnswer",
        "LaterQuery::IsProtected",
        "LaterQuery::OwnEvent",
        "LaterAnswer::SavedAnswer",
        "LaterAnswer::IsProtected",
        "LaterAnswer::OwnEvent",
        "LaterAnswer::Losses",
    ];
    let format = added.into_iter().fold(format, |format, variant| {
        format.with_added_variant(variant, "it needs the feature records-3")
    });
    let added = [
        "LaterCommand::WriteQueued",
        "LaterCommand::ReportQueue",
        "LaterCommand::RenewTies",
        "LaterQuery::Queues",
        "LaterQuery::RevisionBefore",
        "LaterQuery::OwnSessions",
        "LaterAnswer::Queues",
        "LaterAnswer::Revision",
        "LaterAnswer::OwnSessions",
    ];
    let format = added.into_iter().fold(format, |format, variant| {
        format.with_added_variant(variant, "it needs the feature sites")
    });
    format
        .with::<LaterQuery>("Query")
        .with::<LaterAnswer>("Answer")
        .with::<ResultWithRecords>("Result")
        .assert_unchanged();
}

/// Checks that a refusal travels as an invalid subject with these texts. Returns it as its receiver
/// sees it.
fn send_disguised(refusal: Refusal, text: &str, reason: &str) -> Refusal {
    let bytes = wire::encode_result(Err(refusal));
    assert_eq!(
        bytes,
        codec::encode(&(3_u8, 5_u8, text, reason)),
        "{reason}"
    );
    let received = wire::decode_result(&bytes).unwrap().unwrap_err();
    assert_eq!(received.to_string(), format!("{text}: {reason}"));
    received
}

#[test]
fn lost_records_keep_the_bytes_of_their_disguise() {
    let cases = [
        (
            LostRecords::Needed {
                first: Revision(3),
                last: Revision(7),
            },
            "no voter can read the records with the revisions 3 to 7; `hivemind problems` says how to salvage them",
        ),
        (
            LostRecords::Unconfirmed { stream: name("kv") },
            "not every voter has answered whether it has the lost records of kv, so a salvage must wait; start the voters that are down, or \
             remove them with `hivemind member delete NAME`",
        ),
        (
            LostRecords::Changed { stream: name("kv") },
            "the lost records of kv have changed; look at them again before the salvage",
        ),
    ];
    for (lost, reason) in cases {
        assert!(
            matches!(
                send_disguised(lost.into(), "damaged records", reason),
                Refusal::LostRecords(_)
            ),
            "{reason}"
        );
    }
}

#[test]
fn prohibitions_keep_the_bytes_of_their_disguise() {
    let session = SessionId([1; 16]);
    let other_owner = format!(
        "the session {session} belongs to the credential web; use that one, or create a session of your own"
    );
    let cases = [
        (
            Prohibition::OpeningImport,
            "this import would open protected keys; import the file with the tool of hivemind 0.1.2 or later",
        ),
        (
            Prohibition::EndOfPathProtection {
                path: "salvage".into(),
            },
            "only `hivemind kv protect salvage --off` ends the protection of a path",
        ),
        (
            Prohibition::EndOfLogProtection,
            "only a credential with the right admin on a log ends its protection",
        ),
        (
            Prohibition::ProtectedLog {
                region: "eu".into(),
                log: name("audit"),
            },
            "the log audit is protected; use a credential with the grant `read eu/audit`",
        ),
        (
            Prohibition::OtherAuthor {
                author: "ann".into(),
            },
            "only the right admin allows a write in the name of ann",
        ),
        (
            Prohibition::OtherOwner {
                session,
                owner: "web".into(),
            },
            &other_owner,
        ),
    ];
    for (rule, reason) in cases {
        assert!(
            matches!(
                send_disguised(rule.into(), "not permitted", reason),
                Refusal::Forbidden(_)
            ),
            "{reason}"
        );
    }
}

#[test]
fn no_invalid_key_passes_for_lost_records_or_a_denial() {
    let test = TestRegion::upgraded();
    for key in [
        "damaged records",
        "not permitted",
        "damaged records: salvage",
        "salvage//salvage",
    ] {
        let read = Transaction {
            table: name("kv"),
            steps: vec![(key.into(), Step::Get)],
            returns_keys: true,
        };
        let Some(Err(refusal)) = test.ask(Query::ReadTransaction { transaction: read }, false)
        else {
            panic!("{key} is valid")
        };
        assert!(
            matches!(refusal, Refusal::InvalidSubject { .. }),
            "{refusal:?}"
        );
    }
}

#[test]
fn only_a_newer_refusal_travels_as_itself() {
    for refusal in samples::<Refusal>() {
        let is_newer = matches!(refusal, Refusal::RunFile(_) | Refusal::Newer(_));
        let own_bytes = codec::encode(&(221_u8, &refusal));
        assert_eq!(
            wire::encode_result(Err(refusal.clone())) == own_bytes,
            is_newer,
            "{refusal:?}"
        );
        assert_eq!(
            wire::decode_result(&own_bytes),
            is_newer.then_some(Err(refusal))
        );
    }
}

#[allow(unreachable_pub, reason = "the macro exports its types")]
mod newer {
    use hivemind_types::wire::grants::Right;

    use crate::model::StreamName;
    use crate::request::declaration::requests;
    use crate::request::{NeededRight, OperationRetry};

    requests! {
        enum Operation, retry: OperationRetry;

        Truncate { stream: StreamName, keep: u64 } -> (u64, bool) {
            wire: 7, rules: crate::Rules::Jobs, right: NeededRight::On(stream, Right::Admin), retry: OperationRetry::Idempotent
        }
    }
}

#[test]
fn a_newer_request_needs_only_its_declaration_to_travel() {
    let operation = newer::Operation::from(newer::Truncate {
        stream: name("a"),
        keep: 9,
    });
    assert_eq!(
        (operation.rules(), operation.retry()),
        (Rules::Jobs, request::OperationRetry::Idempotent)
    );
    assert!(
        matches!(operation.needed_right(), request::NeededRight::On(stream, _) if *stream == name("a"))
    );

    let bytes = operation.encode_numbered(220).unwrap();
    assert_eq!(bytes, [220, 7, 1, b'a', 9]);
    assert_ne!(wire::kind_of(&bytes), wire::kind_of(&[220, 8]));
    assert_eq!(
        newer::Operation::decode_numbered(7, &bytes[2..]),
        Some(operation)
    );
    assert_eq!(newer::Operation::decode_numbered(8, &bytes[2..]), None);
    assert_eq!(newer::Operation::decode_numbered(7, &bytes[2..4]), None);

    let result = wire::encode_result(Ok(Reply::to::<newer::Truncate>(&(4, true))));
    assert_eq!(result, [220, 4, 1]);
    assert_eq!(
        newer::Truncate::typed_reply(wire::decode_result(&result).unwrap().unwrap()),
        Some((4, true))
    );
}
