//! Converts values of the node to those of the API, for several resources.

use std::fmt;
use std::io::{Cursor, Write as _};

use axum::body::Bytes;
use axum::http::HeaderValue;
use hivemind_api::model::{Credential, MemberRef, Right};
use hivemind_core::ids::NodeId;
use hivemind_core::view::View;
use hivemind_core::wire::access::{self, CredentialId};
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_pki::Fingerprint;
pub(super) use hivemind_services::catalog::{state, voting_status};
use rustls::pki_types::CertificateDer;
use serde::Serialize;

pub(super) fn member_ref(view: &View, node: NodeId) -> MemberRef {
    MemberRef {
        id: node.to_string(),
        name: view
            .cluster_state
            .member(node)
            .map(|member| member.name.to_string()),
    }
}

/// The name of a member, or its id if this node does not know it.
pub(super) fn member_name(view: &View, node: NodeId) -> String {
    let MemberRef { id, name } = member_ref(view, node);
    name.unwrap_or(id)
}

pub(super) fn credential_json(id: CredentialId, credential: &access::Credential) -> Credential {
    let right = credential.right.map(|right| match right {
        access::Right::Read => Right::Read,
        access::Right::Write => Right::Write,
        access::Right::Admin => Right::Admin,
    });
    Credential {
        id: id.to_string(),
        label: credential.label.to_string(),
        right,
        grants: credential.grants.names(),
    }
}

pub(super) fn member_ref_of(member: &MemberInfo) -> MemberRef {
    MemberRef {
        id: member.node.to_string(),
        name: Some(member.name.to_string()),
    }
}

/// A value as the body of a response.
pub(super) fn json_body<T: Serialize>(value: &T) -> Bytes {
    let mut encoded =
        serde_json::to_vec(value).expect("responses are plain structs with string keys");
    // The budget counts the length.
    encoded.shrink_to_fit();
    encoded.into()
}

/// The value of a header that consists of a few numbers. Each response has several, and `format!`
/// would allocate each of them again.
pub(super) fn short_header(text: fmt::Arguments<'_>) -> HeaderValue {
    let mut buffer = Cursor::new([0_u8; 96]);
    buffer.write_fmt(text).expect("a few numbers fit");
    HeaderValue::from_bytes(&buffer.get_ref()[..buffer.position() as usize])
        .expect("numbers and punctuation are valid in headers")
}

/// The fingerprint of a CA. Empty if its key has an unsupported type.
pub(super) fn fingerprint(authority: &CertificateDer<'_>) -> String {
    Fingerprint::of_certificate(authority)
        .map(|one| one.to_string())
        .unwrap_or_default()
}
