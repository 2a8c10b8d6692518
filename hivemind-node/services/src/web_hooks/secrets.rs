//! What only the nodes that deliver a webhook know: the key for signatures, and the credentials and
//! the query in the URL.

use std::fmt;

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, STANDARD_NO_PAD};
use hivemind_api::registry::HIDDEN;
use hivemind_core::regions::ReaderSecret;
use hivemind_core::time::Timestamp;
use ring::hmac;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::receiver_url::ReceiverUrl;

/// The number of bytes that the key in a secret must have.
const KEY_BYTES: std::ops::RangeInclusive<usize> = 24..=64;
/// How long notifications also have a signature with a replaced secret, in milliseconds: a day.
const ROTATION_MS: u64 = 86_400_000;

/// The secrets of a webhook. `Debug` hides them.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HookSecrets {
    /// The secret of Standard Webhooks: `whsec_`, and the key in Base64.
    secret: Option<String>,
    /// `USER:PASSWORD`, as in the URL.
    pub(super) credentials: Option<String>,
    /// The server that may get them. Clients can write another URL into the record of the hook.
    server: String,
    /// The secret that was replaced last, and until when it signs too.
    #[serde(skip)]
    former: Option<(String, Timestamp)>,
    /// What follows the `?` in the URL, if the record of the hook hides it.
    #[serde(skip)]
    pub(super) query: Option<String>,
}

/// The secrets in a consumer. Earlier versions ignore the later fields.
#[derive(Serialize, Deserialize)]
struct Stored {
    #[serde(flatten)]
    secrets: HookSecrets,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    former: Option<(String, Timestamp)>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    query: Option<String>,
}

/// Why a text cannot be the secret of a webhook. The caller is at fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error(
    "it must be `whsec_` and then 24 to 64 bytes in Base64; create one: echo whsec_$(openssl rand -base64 32)"
)]
pub struct SecretError;

/// A client wants to keep secrets that it may not keep. The caller is at fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error(
    "the secrets of the hook are lost, or were for another server; send the `secret`, and the user, password and query in place of `***`"
)]
pub struct MissingSecret;

fn parse_key(secret: &str) -> Result<hmac::Key, SecretError> {
    let text = secret.strip_prefix("whsec_").unwrap_or(secret);
    let key = STANDARD
        .decode(text)
        .or_else(|_| STANDARD_NO_PAD.decode(text))
        .map_err(|_| SecretError)?;
    if KEY_BYTES.contains(&key.len()) {
        Ok(hmac::Key::new(hmac::HMAC_SHA256, &key))
    } else {
        Err(SecretError)
    }
}

impl HookSecrets {
    /// Checks the secret that a client has sent.
    ///
    /// # Errors
    /// [`SecretError`].
    pub(super) fn new(secret: Option<String>, url: &ReceiverUrl) -> Result<Self, SecretError> {
        secret.as_deref().map(parse_key).transpose()?;
        Ok(HookSecrets {
            secret,
            credentials: url.credentials.clone(),
            server: url.server(),
            former: None,
            query: None,
        })
    }

    /// Keeps what a client that changes a hook has not sent again: it does not know the secrets. A
    /// new secret begins a rotation.
    ///
    /// # Errors
    /// `MissingSecret`: they were for another server, or are lost.
    pub fn or(self, former: HookSecrets, now: Timestamp) -> Result<Self, MissingSecret> {
        let is_hidden = self.credentials.as_deref() == Some(HIDDEN);
        let keeps_secret = self.secret.is_none() && former.secret.is_some();
        if (is_hidden || keeps_secret) && self.server != former.server {
            return Err(MissingSecret);
        }
        let credentials = if is_hidden {
            former.credentials
        } else {
            self.credentials
        };
        let replaced = match (&self.secret, &former.secret) {
            _ if self.server != former.server => None,
            (Some(new), Some(old)) if new != old => {
                Some((old.clone(), Timestamp(now.0.saturating_add(ROTATION_MS))))
            }
            _ => former.former,
        };
        Ok(HookSecrets {
            secret: self.secret.or(former.secret),
            credentials,
            server: self.server,
            former: replaced,
            query: self.query,
        })
    }

    /// Whether the client has sent a secret or credentials.
    pub fn are_new(&self) -> bool {
        self.secret.is_some()
            || self
                .credentials
                .as_deref()
                .is_some_and(|credentials| credentials != HIDDEN)
    }

    /// Whether the client has sent another secret or other credentials than these.
    pub fn would_replace(&self, former: &HookSecrets) -> bool {
        let has_other_secret = self.secret.is_some() && self.secret != former.secret;
        has_other_secret
            || (self.credentials.as_deref() != Some(HIDDEN)
                && self.credentials != former.credentials)
    }

    /// Adds the query of this URL. Secrets for another server stay bound to that one.
    pub(super) fn set_query(&mut self, query: String, url: Option<&ReceiverUrl>) {
        if let Some(url) = url.filter(|url| self.are_for(url)) {
            self.server = url.server();
        }
        self.query = Some(query);
    }

    /// Whether this URL may get them.
    pub(super) fn are_for(&self, url: &ReceiverUrl) -> bool {
        self.server == url.server()
            || (self.secret.is_none() && self.credentials.is_none() && self.query.is_none())
    }

    pub(super) fn signing_key(&self) -> Option<hmac::Key> {
        self.secret
            .as_deref()
            .and_then(|secret| parse_key(secret).ok())
    }

    /// The key that receivers may still use during a rotation.
    pub(super) fn former_key(&self, now: Timestamp) -> Option<hmac::Key> {
        self.former
            .as_ref()
            .filter(|(_, until)| now < *until)
            .and_then(|(secret, _)| parse_key(secret).ok())
    }

    /// The secrets of a consumer.
    pub fn of(secret: Option<&ReaderSecret>) -> Self {
        let stored = secret.and_then(|secret| serde_json::from_str(secret.as_str()).ok());
        stored
            .map(
                |Stored {
                     secrets,
                     former,
                     query,
                 }| HookSecrets {
                    former,
                    query,
                    ..secrets
                },
            )
            .unwrap_or_default()
    }

    pub(crate) fn to_reader_secret(&self) -> ReaderSecret {
        let stored = Stored {
            secrets: self.clone(),
            former: self.former.clone(),
            query: self.query.clone(),
        };
        ReaderSecret::from(
            serde_json::to_string(&stored)
                .expect("texts are valid in JSON")
                .as_str(),
        )
    }
}

impl fmt::Debug for HookSecrets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("HookSecrets")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_has_at_least_24_bytes() {
        for valid in [
            "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw",
            "MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw",
        ] {
            assert!(
                HookSecrets::new(Some(valid.to_owned()), &url("http://h/"))
                    .unwrap()
                    .signing_key()
                    .is_some()
            );
        }
        for invalid in [
            "",
            "secret",
            "whsec_",
            "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLa!!",
        ] {
            assert_eq!(
                HookSecrets::new(Some(invalid.to_owned()), &url("http://h/")),
                Err(SecretError),
                "{invalid}"
            );
        }
    }

    fn url(text: &str) -> ReceiverUrl {
        ReceiverUrl::parse(text).unwrap()
    }

    #[test]
    fn secrets_stay_with_their_server() {
        let sent = |text: &str| HookSecrets::new(None, &url(text)).unwrap();
        let former = HookSecrets {
            secret: Some("s".to_owned()),
            ..sent("http://u:p@h/")
        };
        assert_eq!(
            sent("http://***@h/other").or(former.clone(), Timestamp(0)),
            Ok(former.clone())
        );
        assert_eq!(
            sent("http://h/").or(former.clone(), Timestamp(0)),
            Ok(HookSecrets {
                credentials: None,
                ..former.clone()
            })
        );
        for other in ["http://***@x/", "http://h:81/", "https://h/"] {
            assert_eq!(
                sent(other).or(former.clone(), Timestamp(0)),
                Err(MissingSecret)
            );
            assert!(!former.are_for(&url(other)));
        }
        assert_eq!(HookSecrets::of(Some(&former.to_reader_secret())), former);
    }
}
