//! The HTTP request of a notification.
//!
//! Its headers follow Standard Webhooks (<https://www.standardwebhooks.com>): `webhook-id` is the same for each attempt, and `webhook-signature`
//! proves that the sender knows the secret of the web-hook.

use std::io;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hivemind_core::regions::Revision;
use hivemind_core::time::Timestamp;
use hivemind_net::http::{self, HttpSender, Method, Request, SendError, StatusCode};
use percent_encoding::percent_decode_str;
use ring::hmac;
use thiserror::Error;
use tokio::time::timeout;

use super::receiver_url::{AddressRules, ConnectError, ReceiverUrl};
use super::secrets::HookSecrets;

/// The header with the revision of the change. Only notifications have it.
pub const REVISION_HEADER: &str = "hivemind-revision";
/// The maximum time of an attempt: name lookup, connection, and the status of the answer.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(10);
/// The content of an answer has no meaning. It is read for this time, so that the receiver does not see a broken connection.
const ANSWER_TIMEOUT: Duration = Duration::from_millis(500);
/// The maximum size of the headers of an answer.
const MAX_HEADER_BYTES: usize = 16 << 10;

/// What a receiver gets.
#[derive(Clone, Debug)]
pub(super) struct Notification {
    /// Identifies the notification in all attempts.
    pub(super) id: String,
    /// The revision of the change, so that a receiver can put notifications in order.
    pub(super) revision: Revision,
    /// A JSON object.
    pub(super) body: String,
}

/// Why an attempt failed.
#[derive(Debug, Error)]
pub(super) enum AttemptError {
    #[error(transparent)]
    Connect(#[from] ConnectError),
    #[error("it answers {0}")]
    Status(StatusCode),
    #[error("it answers {0}, and redirects are not followed; register the new URL")]
    Redirect(StatusCode),
    #[error("no valid answer: {0}")]
    Http(SendError),
    #[error("no TLS connection: {0}")]
    Tls(io::Error),
    #[error("it did not answer within {} s", ATTEMPT_TIMEOUT.as_secs())]
    Timeout,
    #[error("it is slow, and too many other receivers are slow too")]
    Crowded,
    #[error("its URL was changed without its secrets; register the hook again")]
    OtherServer,
    #[error("its secret was deleted with its consumer; register the hook again")]
    LostSecret,
}

impl AttemptError {
    /// Whether further attempts are useless.
    pub(super) fn is_final(&self) -> bool {
        matches!(self, AttemptError::Status(StatusCode::GONE) | AttemptError::OtherServer | AttemptError::LostSecret)
    }
}

/// Sends notifications. Clones share the certificate authorities that the system trusts.
#[derive(Clone, Debug)]
pub(super) struct NotificationSender(HttpSender);

impl Default for NotificationSender {
    fn default() -> Self {
        NotificationSender(HttpSender::default().with_max_header_bytes(MAX_HEADER_BYTES))
    }
}

impl NotificationSender {
    /// Makes one attempt. `is_slow`: the last one was slow, or has failed.
    ///
    /// # Errors
    /// [`AttemptError`]. The receiver may have got the notification.
    pub(super) async fn send(
        &self,
        (url, rules): (&ReceiverUrl, &AddressRules),
        notification: &Notification,
        secrets: &HookSecrets,
        now: Timestamp,
        is_slow: bool,
    ) -> Result<(), AttemptError> {
        let request = request(url, notification, secrets, now);
        let attempt = async {
            let stream = url.connect(rules, is_slow).await?;
            let answer = self.0.send(stream, url.is_tls.then_some(&url.host), request).await.map_err(|error| match error {
                SendError::Tls(error) => AttemptError::Tls(error),
                error @ SendError::Http(_) => AttemptError::Http(error),
            })?;
            let status = answer.status;
            let _ = timeout(ANSWER_TIMEOUT, answer.skip_body()).await;
            Ok(status)
        };
        let status = timeout(ATTEMPT_TIMEOUT, attempt).await.unwrap_or(Err(AttemptError::Timeout))?;
        match status {
            status if status.is_success() => Ok(()),
            status if status.is_redirection() => Err(AttemptError::Redirect(status)),
            status => Err(AttemptError::Status(status)),
        }
    }
}

fn request(url: &ReceiverUrl, notification: &Notification, secrets: &HookSecrets, now: Timestamp) -> Request<String> {
    let Notification { id, revision, body } = notification;
    let timestamp = (now.0 / 1000).to_string();
    let mut request = http::request(Method::POST, &url.authority, &url.path)
        .header("content-type", "application/json")
        .header(REVISION_HEADER, revision.0)
        .header("webhook-id", id)
        .header("webhook-timestamp", &timestamp);
    if let Some(key) = secrets.signing_key() {
        let signature = hmac::sign(&key, format!("{id}.{timestamp}.{body}").as_bytes());
        request = request.header("webhook-signature", format!("v1,{}", STANDARD.encode(signature)));
    }
    if let Some(credentials) = &secrets.credentials {
        request = request.header("authorization", format!("Basic {}", STANDARD.encode(Vec::from_iter(percent_decode_str(credentials)))));
    }
    request.body(body.clone()).expect("the parts of a URL are valid in headers")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The example of the specification of Standard Webhooks.
    #[test]
    fn a_signature_is_the_one_of_standard_webhooks() {
        let notification = Notification {
            id: "msg_p5jXN8AQM9LWM0D4loKWxJek".to_owned(),
            revision: Revision(17),
            body: r#"{"test": 2432232314}"#.to_owned(),
        };
        let url = ReceiverUrl::parse("http://u:p%40ss@h/x").unwrap();
        let secrets = HookSecrets::new(Some("whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw".to_owned()), &url).unwrap();
        let request = request(&url, &notification, &secrets, Timestamp(1_614_265_330_999));
        let header = |name: &str| request.headers()[name].to_str().unwrap();
        assert_eq!(header("webhook-signature"), "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=");
        assert_eq!((header("webhook-timestamp"), header("hivemind-revision")), ("1614265330", "17"));
        assert_eq!(header("authorization"), format!("Basic {}", STANDARD.encode("u:p@ss")));
    }
}
