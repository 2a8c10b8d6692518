//! The wire format: encoding and decoding are inverse, and each invalid frame has its error.

use hivemind_core::NodeFrame;
use hivemind_core::cluster_state::Neighborhood;
use hivemind_core::error::WireError;
use hivemind_core::frame::{Channel, DATAGRAM_LIMIT, STREAM_LIMIT, VERSION};
use hivemind_core::ids::Index;
use hivemind_core::wire::codec;
use hivemind_core::wire::event::LogEvent;
use hivemind_core::wire::member_info::MemberInfo;
use proptest::prelude::*;

use super::{arbitrary_messages, frame_corpus};

const CHANNELS: [Channel; 3] = [Channel::Datagram, Channel::Ordered, Channel::Bulk];

fn limit(channel: Channel) -> usize {
    match channel {
        Channel::Datagram => DATAGRAM_LIMIT,
        Channel::Ordered | Channel::Bulk => STREAM_LIMIT,
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 2_000, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_decoded_frame_equals_the_encoded_one(frame in arbitrary_messages::frame()) {
        let bytes = frame.encode();
        prop_assert_eq!(NodeFrame::decode(&bytes, Channel::Datagram).is_ok(), bytes.len() <= DATAGRAM_LIMIT);
        prop_assert_eq!(NodeFrame::decode(&bytes, Channel::Bulk), Ok(frame));
    }

    #[test]
    fn a_decoded_event_equals_the_encoded_one(event in arbitrary_messages::event()) {
        prop_assert_eq!(LogEvent::new(Index(1), Default::default(), &event).event(), Ok(event));
    }

    #[test]
    fn a_truncated_frame_is_invalid(frame in arbitrary_messages::frame(), at in any::<prop::sample::Index>()) {
        let bytes = frame.encode();
        let end = at.index(bytes.len());
        let expected = if end == 0 { WireError::Empty } else { WireError::Malformed };
        prop_assert_eq!(NodeFrame::decode(&bytes[..end], Channel::Bulk), Err(expected));
    }

    #[test]
    fn trailing_bytes_are_counted_and_rejected(frame in arbitrary_messages::frame(), more in prop::collection::vec(any::<u8>(), 1..40)) {
        let mut bytes = frame.encode().to_vec();
        bytes.extend(&more);
        prop_assert_eq!(NodeFrame::decode(&bytes, Channel::Bulk), Err(WireError::Trailing { extra: more.len() }));
    }

    #[test]
    fn another_version_is_reported_whatever_follows(version in any::<u8>(), frame in arbitrary_messages::frame()) {
        prop_assume!(version != VERSION);
        let mut bytes = frame.encode().to_vec();
        bytes[0] = version;
        let expected = Err(WireError::Version { found: version, supported: VERSION });
        prop_assert_eq!(NodeFrame::decode(&bytes, Channel::Bulk), expected.clone());
        prop_assert_eq!(NodeFrame::decode(&bytes[..1], Channel::Bulk), expected);
    }
}

#[test]
fn arbitrary_messages_include_every_kind() {
    use proptest::strategy::ValueTree;
    let mut runner = proptest::test_runner::TestRunner::deterministic();
    let mut found = std::collections::BTreeSet::new();
    for _ in 0..2_000 {
        let message = arbitrary_messages::message()
            .new_tree(&mut runner)
            .expect("no value is filtered out")
            .current();
        found.insert(frame_corpus::kind_of(&message));
    }
    assert_eq!(found.into_iter().collect::<Vec<_>>(), frame_corpus::KINDS);
}

#[test]
fn a_frame_that_is_too_long_for_its_channel_is_rejected() {
    for channel in CHANNELS {
        let limit = limit(channel);
        let oversized = vec![VERSION; limit + 1];
        assert_eq!(
            NodeFrame::decode(&oversized, channel),
            Err(WireError::TooLarge {
                length: limit + 1,
                limit
            })
        );
        assert_ne!(
            NodeFrame::decode(&oversized[..limit], channel),
            Err(WireError::TooLarge {
                length: limit,
                limit
            })
        );
    }
}

#[test]
fn an_empty_frame_is_invalid() {
    for channel in CHANNELS {
        assert_eq!(NodeFrame::decode(&[], channel), Err(WireError::Empty));
    }
}

#[test]
fn a_false_length_allocates_no_memory() {
    // The length prefix of a list, string or byte string with 2^60 elements, but without the
    // elements.
    let mut claim = vec![0xfd];
    claim.extend((1_u64 << 60).to_le_bytes());
    assert_eq!(
        codec::decode::<Vec<MemberInfo>, STREAM_LIMIT>(&claim),
        Err(WireError::Malformed)
    );
    assert_eq!(
        codec::decode::<String, STREAM_LIMIT>(&claim),
        Err(WireError::Malformed)
    );
    assert_eq!(
        codec::decode::<bytes::Bytes, STREAM_LIMIT>(&claim),
        Err(WireError::Malformed)
    );
    claim.insert(0, 0);
    assert_eq!(
        codec::decode::<Neighborhood, STREAM_LIMIT>(&claim),
        Err(WireError::Malformed)
    );
}
