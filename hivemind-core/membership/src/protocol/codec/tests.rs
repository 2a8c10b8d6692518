use std::fmt::Debug;

use hivemind_types::error::WireError;
use hivemind_types::ids::{BootNonce, GroupId, NodeId, ProposalId};
use hivemind_types::testing::Sampler;
use hivemind_types::wire::codec;
use hivemind_types::wire::command::Refusal;
use hivemind_types::wire::control_operation::ControlOperation;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::fixture::cluster_state;

use crate::protocol::node_message::channel::{Request, Response};
use crate::protocol::node_message::{EncodedPeerMessage, NodeMessage, SiteMessage};

fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, WireError> {
    codec::decode::<T, { 1 << 20 }>(bytes)
}

/// The variants that do not decode to themselves. That happens to one behind a skipped variant:
/// only the encoder counts those.
fn misplaced_variants<T: Serialize + DeserializeOwned + PartialEq>() -> Vec<String> {
    let samples = Sampler::new(&cluster_state()).samples::<T>();
    let misplaced = samples
        .into_iter()
        .filter(|(_, value)| decode(&codec::encode(value)).as_ref() != Ok(value));
    misplaced.map(|(name, _)| name).collect()
}

fn assert_bytes<T: Serialize + DeserializeOwned + PartialEq + Debug>(value: &T, bytes: &[u8]) {
    assert_eq!(codec::encode(value), bytes, "{value:?}");
    assert_eq!(decode(bytes).as_ref(), Ok(value));
}

#[test]
fn each_variant_decodes_to_itself() {
    assert_eq!(misplaced_variants::<NodeMessage>(), [""; 0]);
    assert_eq!(misplaced_variants::<ControlOperation>(), [""; 0]);
    assert_eq!(misplaced_variants::<Refusal>(), [""; 0]);
}

#[test]
fn a_new_variant_belongs_before_those_without_a_number() {
    /// An enum of messages with these further variants.
    macro_rules! messages {
        ($name:ident { $($variants:tt)* }) => {
            #[derive(Debug, PartialEq, Serialize, Deserialize)]
            #[serde(rename = "Message")]
            enum $name { Ping(u8), Pong(u8), $($variants)* }
        };
    }
    messages!(Released {});
    messages!(Grown { New(u8), #[serde(skip)] _Disguised });
    messages!(Misplaced { #[serde(skip)] _Disguised, New(u8) });

    assert_eq!(misplaced_variants::<Grown>(), [""; 0]);
    assert_bytes(&Grown::New(7), &[2, 7]);
    assert_eq!(
        decode::<Released>(&[2, 7]),
        Err(WireError::Malformed),
        "so a new variant needs a feature"
    );
    assert_eq!(misplaced_variants::<Misplaced>(), ["New"]);
}

#[test]
fn each_disguised_message_keeps_its_released_bytes() {
    let group = GroupId(5);
    let requester = ProposalId {
        node: NodeId::from_u64(7),
        boot: BootNonce::new(0, 3),
        counter: 0,
    };
    let peer = |body: &'static [u8]| NodeMessage::Peer {
        group,
        sender: requester,
        message: EncodedPeerMessage(body.into()),
    };
    let response = Response::Answers {
        answers: Vec::new(),
        receipt: Some(9),
    };
    let cases: [(NodeMessage, &[u8]); 5] = [
        (
            NodeMessage::Site(SiteMessage::KeepaliveAck { is_degraded: true }),
            b"\x01\x00\xfc\xff\xff\xff\xff\xfd\xff\xff\xff\xff\xff\xff\xff\xff\x02\x01\x01",
        ),
        (peer(&[201, 18]), &[6, 5, 8, 7, 3, 0, 2, 201, 18, 0, 0]),
        (peer(&[203, 6, 9]), &[6, 5, 8, 7, 3, 0, 3, 203, 6, 9, 0, 0]),
        (
            NodeMessage::Request {
                group,
                requester,
                request: Request::Receipt(9),
            },
            &[6, 5, 8, 7, 3, 0, 3, 204, 4, 9, 0, 0],
        ),
        (
            NodeMessage::Response {
                group,
                requester,
                response,
            },
            &[6, 5, 9, 7, 3, 0, 1, 5, 204, 2, 0, 1, 9],
        ),
    ];
    for (message, bytes) in cases {
        assert_bytes(&message, bytes);
    }
}

#[test]
fn a_disguise_with_malformed_content_is_an_error_but_a_real_query_may_have_any() {
    let query = |number| decode::<NodeMessage>(&[6, 5, 8, 7, 3, number, 2, 204, 99, 0, 0]);
    assert_eq!(query(0), Err(WireError::Malformed));
    assert!(matches!(query(1), Ok(NodeMessage::Group { .. })));
}
