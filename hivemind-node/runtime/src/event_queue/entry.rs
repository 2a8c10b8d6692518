//! What the queue stores about an event.

use std::sync::Arc;

use bytes::Bytes;
use hivemind_api::model::SetAsideEvent;
use hivemind_client::internal::QueuedEvent;
use hivemind_core::keys::hash;
use hivemind_core::regions::StreamName;
use hivemind_core::wire::access::{CredentialId, PresentedSecret};
use hivemind_core::wire::codec;
use hivemind_pki::node_keys::Ed25519Keys;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use serde::{Deserialize, Serialize};

const MAX_SECRET_BYTES: usize = 64 << 10;

/// An event that waits.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Entry {
    /// The region recognizes a retry by it. It stays the same if the event is set aside and
    /// retried.
    pub(super) id: u128,
    pub(super) stream: StreamName,
    pub(super) caller: Caller,
    /// Set if its request has an idempotency key.
    pub(super) request: Option<RequestProgress>,
    pub(super) event: QueuedEvent,
}

/// How many events of a request are queued. A crash can interrupt the request, and its retry then
/// adds the others.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct RequestProgress {
    pub(super) digest: u128,
    pub(super) events: u32,
}

/// An event that waits for an operator.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct SetAside {
    pub(super) reason: String,
    /// `None` if it is damaged.
    pub(super) entry: Option<Entry>,
}

impl SetAside {
    pub(super) fn damaged() -> Self {
        SetAside {
            reason: "its file on this host is damaged or missing".to_owned(),
            entry: None,
        }
    }

    pub(super) fn into_json(self, region: &str) -> SetAsideEvent {
        let mut json = SetAsideEvent::new(region.to_owned(), self.reason);
        let Some(Entry {
            id,
            stream,
            caller,
            event,
            ..
        }) = self.entry
        else {
            return json;
        };
        json.id = Some(format!("{id:032x}"));
        json.stream = Some(stream.to_string());
        json.subject = Some(event.subject.to_string());
        json.author = Some(caller.author.to_string());
        json.time_ms = Some(event.time.0);
        match str::from_utf8(&event.body) {
            Ok(text) => json.text = Some(text.to_owned()),
            Err(_) => json.base64 = Some(data_encoding::BASE64.encode(&event.body)),
        }
        json
    }
}

/// The name and the permissions with which an event is written.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Caller {
    pub(crate) author: Arc<str>,
    /// `None`: the caller has the permissions of the host.
    pub(crate) credential: Option<SealedCredential>,
}

/// A secret that is encrypted with the key of the node. Its hash would prove nothing to the voters,
/// because each member knows that.
///
/// The key is in the same data directory. So this protects only a copy of the queue, and a thief of
/// the host gets the secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SealedCredential {
    pub(super) id: CredentialId,
    nonce: [u8; NONCE_LEN],
    sealed: Bytes,
}

impl SealedCredential {
    pub(super) fn seal(id: CredentialId, secret: &PresentedSecret, keys: &Ed25519Keys) -> Self {
        // Only equal secrets have equal nonces. So the events of one caller compare equal, and
        // share a batch.
        let nonce = *secret.hash().0.first_chunk().expect("a hash has 32 bytes");
        let mut sealed = codec::encode(secret);
        cipher(keys)
            .seal_in_place_append_tag(
                Nonce::assume_unique_for_key(nonce),
                Aad::empty(),
                &mut sealed,
            )
            .expect("a secret is short");
        SealedCredential {
            id,
            nonce,
            sealed: sealed.into(),
        }
    }

    /// `None` if the node had another key.
    pub(crate) fn open(&self, keys: &Ed25519Keys) -> Option<PresentedSecret> {
        let mut bytes = self.sealed.to_vec();
        let plain = cipher(keys)
            .open_in_place(
                Nonce::assume_unique_for_key(self.nonce),
                Aad::empty(),
                &mut bytes,
            )
            .ok()?;
        codec::decode::<_, MAX_SECRET_BYTES>(plain).ok()
    }
}

fn cipher(keys: &Ed25519Keys) -> LessSafeKey {
    let key = hash(&[b"hivemind queue", keys.pkcs8()]);
    LessSafeKey::new(
        UnboundKey::new(&CHACHA20_POLY1305, &key.0).expect("a hash has the length of a key"),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_of_queued_events_is_as_released() {
        hivemind_types::testing::Format::new("queue", 1_u8)
            .with::<Entry>("Entry")
            .with::<SetAside>("SetAside")
            .assert_unchanged();
    }
}
