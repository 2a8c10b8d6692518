//! Creates signed join requests.

use hivemind_types::ids::{NodeName, PublicKey};
use hivemind_types::keys::{Keys, Purpose, hash};
use hivemind_types::wire::codec;
use hivemind_types::wire::control_operation::ControlOperation;
use hivemind_types::wire::member_info::{JoinRequest, MemberInfo, SignedJoin};

use crate::fixture::FakeKeys;

/// The default key for a node with this name.
pub(in crate::control::tests) fn key_of(name: &str) -> PublicKey {
    PublicKey(hash(&[b"key of", name.as_bytes()]).0)
}

/// The first member of a cluster.
pub(in crate::control::tests) fn first_member() -> MemberInfo {
    MemberInfo {
        key: key_of("v1"),
        ..hivemind_types::testing::fixture::named_member(1, "v1")
    }
}

pub(in crate::control::tests) fn request(name: &str, nonce: u64) -> JoinRequest {
    JoinRequest {
        nonce,
        name: NodeName::new(name).unwrap(),
        key: key_of(name),
        addresses: vec!["127.0.0.1:6550".parse().unwrap()],
        roles: Vec::new(),
        voter_eligible: true,
        features: Default::default(),
        previous: None,
    }
}

pub(in crate::control::tests) fn signed(request: JoinRequest) -> ControlOperation {
    let signature = FakeKeys(request.key).sign(&Purpose::Join.digest(&codec::encode(&request)));
    ControlOperation::Join(SignedJoin { request, signature })
}
