//! The HTTP request of a notification.
//!
//! Its headers follow Standard Webhooks (<https://www.standardwebhooks.com>): `webhook-id` is the
//! same for each attempt, and `webhook-signature` proves that the sender knows the secret of the
//! webhook.

use std::io;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hivemind_base::net::http::{
    Connection, HeaderMap, HttpSender, Request, SendError, StatusCode, header,
};
use hivemind_core::regions::Revision;
use hivemind_core::time::Timestamp;
use ring::hmac;
use thiserror::Error;
use tokio::sync::Semaphore;
use tokio::time::timeout;

use super::proxy::HttpProxy;
use super::receiver_url::{AddressRules, ConnectError, ReceiverUrl, basic_authorization};
use super::secrets::HookSecrets;

/// The header with the revision of the change. Only notifications have it.
pub const REVISION_HEADER: &str = "hivemind-revision";
/// The maximum time of an attempt: name lookup, connection, and the status of the response.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(10);
/// The content of a response has no meaning. It is read for this time, so that the receiver does
/// not see a broken connection.
const ANSWER_TIMEOUT: Duration = Duration::from_millis(500);
/// The maximum size of the headers of a response.
const MAX_HEADER_BYTES: usize = 16 << 10;
/// How long a connection waits for the next notification. Common servers close theirs after 5 s.
const IDLE_TIME: Duration = Duration::from_secs(4);
/// The maximum number of connections that wait.
const MAX_IDLE: usize = 128;
/// The longest pause that a receiver can ask for.
const MAX_RETRY_AFTER: Duration = Duration::from_hours(1);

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
    /// The status, and how long the receiver wants to be left alone.
    #[error("it answers {0}")]
    Status(StatusCode, Duration),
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
        matches!(
            self,
            AttemptError::Status(StatusCode::GONE, _)
                | AttemptError::OtherServer
                | AttemptError::LostSecret
        )
    }

    /// The shortest pause before the next attempt.
    pub(super) fn retry_after(&self) -> Duration {
        if let AttemptError::Status(_, pause) = self {
            *pause
        } else {
            Duration::ZERO
        }
    }
}

impl From<SendError> for AttemptError {
    fn from(error: SendError) -> Self {
        match error {
            SendError::Tls(error) => AttemptError::Tls(error),
            SendError::Http(_) => AttemptError::Http(error),
        }
    }
}

/// Sends notifications. Clones share the certificate authorities that the system trusts, and the
/// limit of idle connections.
#[derive(Clone, Debug)]
pub(super) struct NotificationSender {
    http: HttpSender,
    idle: Arc<Semaphore>,
    proxy: Option<HttpProxy>,
}

/// The receiver of one webhook.
pub(super) struct Receiver {
    pub(super) url: ReceiverUrl,
    pub(super) rules: AddressRules,
    /// The connection of the last attempt, which may have ended since.
    pub(super) connection: Option<Connection>,
}

impl NotificationSender {
    pub(super) fn new(proxy: Option<HttpProxy>) -> Self {
        NotificationSender {
            http: HttpSender::default().with_max_header_bytes(MAX_HEADER_BYTES),
            idle: Arc::new(Semaphore::new(MAX_IDLE)),
            proxy,
        }
    }

    /// Makes one attempt. `is_slow`: the last one was slow, or has failed.
    ///
    /// # Errors
    /// [`AttemptError`]. The receiver may have got the notification.
    pub(super) async fn send(
        &self,
        Receiver {
            url,
            rules,
            connection: kept,
        }: &mut Receiver,
        notification: &Notification,
        secrets: &HookSecrets,
        now: Timestamp,
        is_slow: bool,
    ) -> Result<(), AttemptError> {
        let request = request(url, notification, secrets, now);
        let attempt = async {
            // If the receiver closes the connection at this moment, a new one follows at once.
            if let Some(mut connection) = kept.take()
                && let Ok(answer) = connection.send(request.clone()).await
            {
                return Ok::<_, AttemptError>((connection, answer));
            }
            let stream = match &self.proxy {
                Some(proxy) => proxy.connect(url, rules, is_slow).await?,
                None => url.connect(rules, is_slow).await?,
            };
            let mut connection = self
                .http
                .open(stream, url.is_tls.then_some(&url.host))
                .await?;
            let answer = connection.send(request).await?;
            Ok((connection, answer))
        };
        let (mut connection, answer) = timeout(ATTEMPT_TIMEOUT, attempt)
            .await
            .unwrap_or(Err(AttemptError::Timeout))?;
        let status = answer.status;
        let pause = retry_after(&answer.headers, now);
        let is_read = timeout(ANSWER_TIMEOUT, answer.skip_body()).await.is_ok();
        if status.is_redirection() {
            return Err(AttemptError::Redirect(status));
        }
        if !status.is_success() {
            return Err(AttemptError::Status(
                status,
                pause.unwrap_or_default().min(MAX_RETRY_AFTER),
            ));
        }
        if is_read && let Ok(permit) = Arc::clone(&self.idle).try_acquire_owned() {
            connection.close_if_idle(IDLE_TIME, permit);
            *kept = Some(connection);
        }
        Ok(())
    }
}

/// The time in the header `Retry-After`, which has seconds or a date (RFC 9110, section 10.2.3).
fn retry_after(headers: &HeaderMap, now: Timestamp) -> Option<Duration> {
    let text = headers.get(header::RETRY_AFTER)?.to_str().ok()?.trim();
    let until_date = || {
        httpdate::parse_http_date(text)
            .ok()?
            .duration_since(UNIX_EPOCH + Duration::from_millis(now.0))
            .ok()
    };
    text.parse()
        .ok()
        .map(Duration::from_secs)
        .or_else(until_date)
}

fn request(
    url: &ReceiverUrl,
    notification: &Notification,
    secrets: &HookSecrets,
    now: Timestamp,
) -> Request<String> {
    let Notification { id, revision, body } = notification;
    let timestamp = (now.0 / 1000).to_string();
    let mut request = url
        .post()
        .header("content-type", "application/json")
        .header(REVISION_HEADER, revision.0)
        .header("webhook-id", id)
        .header("webhook-timestamp", &timestamp);
    let sign = |key| {
        format!(
            "v1,{}",
            STANDARD.encode(hmac::sign(
                &key,
                format!("{id}.{timestamp}.{body}").as_bytes()
            ))
        )
    };
    let signatures: Vec<String> = secrets
        .signing_key()
        .into_iter()
        .chain(secrets.former_key(now))
        .map(sign)
        .collect();
    if !signatures.is_empty() {
        request = request.header("webhook-signature", signatures.join(" "));
    }
    if let Some(credentials) = &secrets.credentials {
        request = request.header("authorization", basic_authorization(credentials));
    }
    request
        .body(body.clone())
        .expect("the parts of a URL are valid in headers")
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
        let secrets = HookSecrets::new(
            Some("whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw".to_owned()),
            &url,
        )
        .unwrap();
        let request = request(&url, &notification, &secrets, Timestamp(1_614_265_330_999));
        let header = |name: &str| request.headers()[name].to_str().unwrap();
        assert_eq!(
            header("webhook-signature"),
            "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="
        );
        assert_eq!(
            (header("webhook-timestamp"), header("hivemind-revision")),
            ("1614265330", "17")
        );
        assert_eq!(
            header("authorization"),
            format!("Basic {}", STANDARD.encode("u:p@ss"))
        );

        let new = HookSecrets::new(Some("A".repeat(32)), &url).unwrap();
        // An application sends the new secret again at each start.
        let rotated = new
            .clone()
            .or(secrets, Timestamp(1_614_265_330_000))
            .and_then(|rotated| new.or(rotated, Timestamp(0)))
            .unwrap();
        let stored = HookSecrets::of(Some(&rotated.to_reader_secret()));
        let signatures = |now| {
            super::request(&url, &notification, &stored, Timestamp(now)).headers()["webhook-signature"].to_str().unwrap().to_owned()
        };
        assert_eq!(
            signatures(1_614_265_330_999).split_once(' ').unwrap().1,
            header("webhook-signature")
        );
        assert!(
            !signatures(1_614_265_330_000 + 86_400_000).contains(' '),
            "the former secret ends after a day"
        );
    }

    #[test]
    fn retry_after_has_seconds_or_a_date() {
        let pause = |text: &str| {
            retry_after(
                &HeaderMap::from_iter([(header::RETRY_AFTER, text.parse().unwrap())]),
                Timestamp(30_000),
            )
        };
        assert_eq!(
            [pause("60"), pause("Thu, 01 Jan 1970 00:01:30 GMT")],
            [Some(Duration::from_mins(1)); 2]
        );
        assert_eq!(
            [
                pause("soon"),
                pause("-1"),
                pause("Thu, 01 Jan 1970 00:00:00 GMT")
            ],
            [None; 3]
        );
    }
}
