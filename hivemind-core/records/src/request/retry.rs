//! Requests that a client can retry: each has one effect, and keeps its first response.
//!
//! A request consists of a few commands, its *steps*. The region keeps an *idempotency record* with
//! the result of each step. If the client retries the request, at any node, each step gets that
//! result again, and changes nothing. The response to a request can depend on more than these
//! results. Then its node also saves the response.

use hivemind_types::ids::NodeName;
use hivemind_types::keys::hash;
use hivemind_types::wire::access::CredentialId;
use hivemind_types::wire::codec;
use hivemind_types::wire::grants::Right;
use serde::{Deserialize, Serialize};

use super::access::{Access, AccessError};
use crate::model::SESSIONS_TABLE;

/// For whom the id of a request counts. The leader checks it, so no client gets the response of
/// another one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Sender {
    /// A credential, on all nodes.
    Credential(CredentialId),
    /// A client without a credential, on this host.
    Host(NodeName),
    /// A client without a credential, on all nodes.
    Anyone,
}

/// Identifies a request and all its retries.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestKey {
    sender: Sender,
    id: u128,
}

/// Identifies one command of a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestStep {
    request: RequestKey,
    /// See [`kind_of`](crate::wire::kind_of). A retry may leave out a command, such as the
    /// creation of a table, so each kind has its own count.
    kind: u16,
    /// The number of earlier commands of this kind that were not refused.
    number: u32,
    /// The number of refusals since then. A later attempt of the same request replaces a refusal,
    /// but a retry of the request does not.
    pub(crate) attempt: u32,
}

pub(crate) fn digest(parts: &[&[u8]]) -> u128 {
    u128::from_be_bytes(*hash(parts).0.first_chunk().expect("a hash has 32 bytes"))
}

impl RequestKey {
    /// `parts` are the key that the client has chosen, and all that it has sent.
    pub fn new(sender: Sender, parts: &[&[u8]]) -> Self {
        // Otherwise the end of one part could be the beginning of the next.
        let lengths: Vec<u64> = parts.iter().map(|part| part.len() as u64).collect();
        let id = digest(&[&codec::encode(&lengths), &hash(parts).0]);
        RequestKey { sender, id }
    }

    /// A number that differs for all requests and senders.
    pub fn digest(&self) -> u128 {
        digest(&[b"request", &codec::encode(self)])
    }

    /// The first command of a kind in this request.
    pub fn first_step(&self, kind: u16) -> RequestStep {
        RequestStep {
            request: self.clone(),
            kind,
            number: 0,
            attempt: 0,
        }
    }

    pub(crate) fn check_sender(&self, access: &Access<'_>) -> Result<(), AccessError> {
        let is_sender = match &self.sender {
            Sender::Credential(id) => access.has_credential(Some(*id)),
            Sender::Host(name) => access.is_member(|member| member.name == *name),
            Sender::Anyone => access.is_member(|_| true),
        };
        if is_sender {
            Ok(())
        } else {
            Err(AccessError::UnknownCredential)
        }
    }

    /// Like a session, a saved response needs permission to write something in the region.
    pub(crate) fn check_answer_access(&self, access: &Access<'_>) -> Result<(), AccessError> {
        access.check(Right::Write, SESSIONS_TABLE)?;
        self.check_sender(access)
    }
}

impl RequestStep {
    /// Moves to the next command of this kind, after the region has applied or refused one.
    pub fn advance(&mut self, was_refused: bool) {
        if was_refused {
            self.attempt += 1;
        } else {
            self.number += 1;
            self.attempt = 0;
        }
    }

    pub(crate) fn request(&self) -> &RequestKey {
        &self.request
    }

    /// The same for all attempts.
    pub(crate) fn digest(&self) -> u128 {
        digest(&[
            b"step",
            &codec::encode(&(&self.request, self.kind, self.number)),
        ])
    }
}
