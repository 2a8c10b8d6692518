//! A request with an `Idempotency-Key`, while its node works on it.

use bytes::Bytes;
use hivemind_records::wire;
use http::request::Parts;
use http::{HeaderMap, header};
use parking_lot::Mutex;
use thiserror::Error;

use crate::request::IDEMPOTENCY_KEY;
use hivemind_records::{RequestKey, RequestStep, Sender};

/// The maximum length of the header `Idempotency-Key`.
pub const MAX_IDEMPOTENCY_KEY: usize = 255;
/// Most requests are identified by at most this many texts.
const USUAL_PARTS: usize = 12;

/// The header `Idempotency-Key` is invalid. The client is at fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("send one `Idempotency-Key`, with 1 to {MAX_IDEMPOTENCY_KEY} characters of ASCII")]
pub struct IdempotencyKeyError;

/// The value of the header `Idempotency-Key` (draft-ietf-httpapi-idempotency-key-header).
///
/// # Errors
/// [`IdempotencyKeyError`].
pub fn idempotency_key(headers: &HeaderMap) -> Result<Option<&str>, IdempotencyKeyError> {
    let mut values = headers.get_all(IDEMPOTENCY_KEY).iter();
    let Some(value) = values.next() else {
        return Ok(None);
    };
    let key = value
        .to_str()
        .ok()
        .filter(|key| (1..=MAX_IDEMPOTENCY_KEY).contains(&key.len()) && values.next().is_none());
    key.map(Some).ok_or(IdempotencyKeyError)
}

/// Makes each command of a request a step that the region applies only once. See
/// [`NodeSide::with_retry`](crate::internal::NodeSide::with_retry).
#[derive(Debug)]
pub struct Retry {
    key: RequestKey,
    progress: Mutex<Progress>,
}

#[derive(Debug, Default)]
struct Progress {
    /// The next step of each kind of command. Most requests have only one, for which a map would
    /// allocate a kilobyte.
    steps: Vec<(u16, RequestStep)>,
    /// The response that goes with the next command.
    answer: Option<Bytes>,
    was_repeated: bool,
}

impl Progress {
    fn step_of(&mut self, kind: u16) -> Option<&mut RequestStep> {
        self.steps
            .iter_mut()
            .find(|(known, _)| *known == kind)
            .map(|(_, step)| step)
    }
}

impl Retry {
    /// `None` without a key. The same key with another `user`,
    /// path, condition or body is another request.
    ///
    /// # Errors
    /// [`IdempotencyKeyError`].
    pub fn of(
        sender: Sender,
        user: &str,
        head: &Parts,
        body: &[u8],
    ) -> Result<Option<Self>, IdempotencyKeyError> {
        let Some(key) = idempotency_key(&head.headers)? else {
            return Ok(None);
        };
        let mut parts = Vec::with_capacity(USUAL_PARTS);
        parts.extend([user, key, head.method.as_str(), head.uri.path()].map(str::as_bytes));
        // The secret of a credential changes with a rotation.
        let parameters = head
            .uri
            .query()
            .unwrap_or_default()
            .split('&')
            .filter(|parameter| !parameter.starts_with("token="));
        parts.extend(parameters.map(str::as_bytes));
        let conditions = [header::IF_MATCH, header::IF_NONE_MATCH];
        for name in &conditions {
            parts.push(name.as_ref());
            parts.extend(
                head.headers
                    .get_all(name)
                    .iter()
                    .map(|value| value.as_bytes()),
            );
        }
        parts.push(body);
        Ok(Some(Retry {
            key: RequestKey::new(sender, &parts),
            progress: Mutex::default(),
        }))
    }

    /// Identifies the request.
    pub fn key(&self) -> &RequestKey {
        &self.key
    }

    /// Saves a response together with the next command, because it cannot be found out afterwards.
    pub fn answer_ahead(&self, answer: Bytes) {
        self.progress.lock().answer = Some(answer);
    }

    /// Whether the last result came from an earlier attempt.
    pub fn was_repeated(&self) -> bool {
        self.progress.lock().was_repeated
    }

    /// An encoded command as the next step.
    pub fn wrap(&self, command: Bytes) -> Vec<u8> {
        let kind = wire::kind_of(&command);
        let mut progress = self.progress.lock();
        if progress.step_of(kind).is_none() {
            progress.steps.push((kind, self.key.first_step(kind)));
        }
        let answer = progress.answer.take();
        wire::encode_step(
            progress.step_of(kind).expect("it was added"),
            answer.as_ref(),
            &command,
        )
    }

    /// Notes that the region has decided the step of this command. Returns the result of the
    /// command itself.
    pub fn finish(&self, command: &[u8], result: Bytes) -> Bytes {
        let first = wire::first_result(&result).map(|first| result.slice_ref(first));
        let mut progress = self.progress.lock();
        progress.was_repeated = first.is_some();
        let result = first.unwrap_or(result);
        if let Some(step) = progress.step_of(wire::kind_of(command)) {
            step.advance(matches!(wire::decode_result(&result), Some(Err(_))));
        }
        result
    }
}
