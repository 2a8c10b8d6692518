use bytes::Bytes;
use hivemind_membership::fixture::TestContext;
use hivemind_membership::protocol::message::{GroupMessage, GroupOutcome, GroupRequest};
use hivemind_types::testing::Format;

use super::*;
use crate::ids::Index;
use crate::node_message::batch::SenderId;
use crate::raft::request_numbers::own_id;
use crate::wire::codec;

fn head(sender: u128, open: &[u64]) -> Head {
    Head {
        sender: SenderId(sender),
        open: open.to_vec(),
        credentials: Vec::new(),
    }
}

fn outcomes(position: u64, bytes: usize) -> Outcomes {
    Outcomes {
        first: 0,
        position: Index(position),
        results: vec![0; bytes].into(),
    }
}

fn items(items: &[Item]) -> Bytes {
    let mut writer = ItemWriter::default();
    items.iter().for_each(|item| writer.push(item));
    writer.finish()
}

#[test]
fn the_encoding_of_the_channel_is_as_released() {
    Format::new("channel", 1_u8)
        .with::<Request>("Request")
        .with::<Response>("Response")
        .with_added_variant("Response::Leader", crate::wire::feature::V0_1_3)
        .with::<DuplicateFilter>("DuplicateFilter")
        .with_bytes(
            "items",
            items(&[Item::Body("a".into()), Item::Refusal(GroupOutcome::Invalid)]),
        )
        .assert_unchanged();
}

#[test]
fn a_single_command_has_the_bytes_of_released_logs() {
    for credential in [None, Some("secret".into())] {
        let request = GroupRequest {
            body: "command".into(),
            credential,
        };
        assert_eq!(
            codec::encode(&Batch::from(request.clone())),
            codec::encode(&request)
        );
    }
}

#[test]
fn a_batch_with_anything_but_whole_commands_is_invalid() {
    let is_valid = |commands| {
        Batch {
            commands,
            form: Form::Many(head(1, &[])),
        }
        .is_valid()
    };
    let command = Item::Body("command".into());
    let whole = items(std::slice::from_ref(&command));
    assert!(is_valid(whole.clone()));
    assert!((0..whole.len()).all(|length| !is_valid(whole.slice(..length))));
    assert!(!is_valid(items(&[Item::Refusal(GroupOutcome::Invalid)])));
    assert!(!is_valid(items(&vec![command; 257])));
}

#[test]
fn a_compressed_batch_arrives_whole_or_is_invalid() {
    let batch = Batch {
        commands: items(&[Item::Body(vec![7; 1_000].into())]),
        form: Form::Many(head(1, &[])),
    };
    let Some(Request::Compressed {
        number,
        batch: compressed,
        bytes,
    }) = Request::compressed(1, &batch)
    else {
        panic!("it repeats")
    };
    let decode = |bytes| {
        let requester = own_id(0, &TestContext::new(1).ctx());
        let request = Request::Compressed {
            number,
            batch: compressed.clone(),
            bytes,
        };
        Incoming::Request(requester, request).checked()
    };
    assert!(
        matches!(decode(bytes), Ok(Incoming::Replica(GroupMessage::Forward(proposal))) if proposal.command == batch)
    );
    assert!(
        [bytes - 1, bytes + 1, usize::MAX]
            .into_iter()
            .all(|wrong| decode(wrong).is_err())
    );
}

#[test]
fn the_filter_keeps_what_a_sender_may_repeat_at_any_rate() {
    let mut filter = DuplicateFilter::default();
    filter.insert(&head(1, &[]), 1, outcomes(1, 8));
    for number in 3..20_000 {
        filter.insert(&head(1, &[1, 2]), number, outcomes(number, 8));
    }
    assert_eq!(filter.find(SenderId(1), 1), Seen::Applied(&outcomes(1, 8)));
    assert_eq!(
        filter.find(SenderId(1), 2),
        Seen::Never,
        "later batches have overtaken it"
    );
    assert_eq!(filter.find(SenderId(1), 3), Seen::Closed);
    assert_eq!(filter.find(SenderId(2), 3), Seen::Never);
    assert!(codec::size(&filter) < 100);
    filter.insert(&head(1, &[]), 20_000, outcomes(20_000, 8));
    assert_eq!(
        filter.find(SenderId(1), 2),
        Seen::Closed,
        "its sender has given it up"
    );
}

#[test]
fn a_full_filter_forgets_outcomes_but_applies_nothing_twice() {
    let mut filter = DuplicateFilter::default();
    for sender in 1..=20 {
        filter.insert(&head(sender.into(), &[]), 1, outcomes(sender, 1 << 20));
    }
    assert_eq!(filter.find(SenderId(1), 1), Seen::Closed);
    assert!(matches!(filter.find(SenderId(20), 1), Seen::Applied(_)));
    assert!(codec::size(&filter) < 17 << 20);
}

#[test]
fn a_stored_filter_with_a_wrong_size_is_inconsistent() {
    let mut filter = DuplicateFilter::default();
    filter.insert(&head(1, &[]), 1, outcomes(1, 8));
    let is_consistent = |bytes: &[u8]| {
        codec::decode::<DuplicateFilter, 1024>(bytes)
            .unwrap()
            .is_consistent()
    };
    let mut bytes = codec::encode(&filter);
    assert!(is_consistent(&bytes));
    *bytes.last_mut().unwrap() -= 1;
    assert!(!is_consistent(&bytes));
}
