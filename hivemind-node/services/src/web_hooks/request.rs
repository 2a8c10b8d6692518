//! The HTTP request of a notification.
//!
//! Its headers follow Standard Webhooks (<https://www.standardwebhooks.com>): `webhook-id` is the same for each attempt, and `webhook-signature`
//! proves that the sender knows the secret of the web-hook.

use std::future::poll_fn;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use data_encoding::HEXLOWER_PERMISSIVE;
use hivemind_core::regions::Revision;
use hivemind_core::time::Timestamp;
use hyper::body::{Body as _, Incoming};
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use ring::hmac;
use rustls::pki_types::ServerName;
use rustls::{ClientConfig, RootCertStore};
use thiserror::Error;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::OnceCell;
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

use super::receiver_url::{AddressRules, ConnectError, ReceiverUrl};
use super::secrets::HookSecrets;

/// The header with the revision of the change. Only notifications have it.
pub const REVISION_HEADER: &str = "hivemind-revision";
/// The maximum time of an attempt: name lookup, connection, and the status of the answer.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(10);
/// The content of an answer has no meaning. So much of it is read for this time, so that the receiver does not see a broken connection.
const MAX_ANSWER_BYTES: usize = 64 << 10;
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
    Http(#[from] hyper::Error),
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
#[derive(Clone, Debug, Default)]
pub(super) struct NotificationSender {
    tls: Arc<OnceCell<TlsSettings>>,
}

/// The settings of TLS connections. `Debug` is short.
struct TlsSettings(TlsConnector);

impl std::fmt::Debug for TlsSettings {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("TlsSettings")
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
            if url.is_tls {
                let stream = self.start_tls(stream, &url.host).await.map_err(AttemptError::Tls)?;
                exchange(stream, request).await
            } else {
                exchange(stream, request).await
            }
        };
        let status = timeout(ATTEMPT_TIMEOUT, attempt).await.unwrap_or(Err(AttemptError::Timeout))?;
        match status {
            status if status.is_success() => Ok(()),
            status if status.is_redirection() => Err(AttemptError::Redirect(status)),
            status => Err(AttemptError::Status(status)),
        }
    }

    async fn start_tls<S: AsyncRead + AsyncWrite + Unpin>(&self, stream: S, host: &str) -> io::Result<tokio_rustls::client::TlsStream<S>> {
        let settings = self.tls.get_or_try_init(|| async { spawn_blocking(tls_settings).await? }).await?;
        let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        settings.0.connect(name, stream).await
    }
}

fn tls_settings() -> io::Result<TlsSettings> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    if roots.is_empty() {
        return Err(io::Error::new(
            io::ErrorKind::NotFound,
            "this system has no trusted certificates; install the package ca-certificates",
        ));
    }
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let builder = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions().map_err(io::Error::other)?;
    Ok(TlsSettings(TlsConnector::from(Arc::new(builder.with_root_certificates(roots).with_no_client_auth()))))
}

fn request(url: &ReceiverUrl, notification: &Notification, secrets: &HookSecrets, now: Timestamp) -> Request<String> {
    let Notification { id, revision, body } = notification;
    let timestamp = (now.0 / 1000).to_string();
    let mut request = Request::post(&url.path)
        .header("host", &url.authority)
        .header("user-agent", "hivemind")
        .header("connection", "close")
        .header("content-type", "application/json")
        .header(REVISION_HEADER, revision.0)
        .header("webhook-id", id)
        .header("webhook-timestamp", &timestamp);
    if let Some(key) = secrets.signing_key() {
        let signature = hmac::sign(&key, format!("{id}.{timestamp}.{body}").as_bytes());
        request = request.header("webhook-signature", format!("v1,{}", STANDARD.encode(signature)));
    }
    if let Some(credentials) = &secrets.credentials {
        request = request.header("authorization", format!("Basic {}", STANDARD.encode(percent_decode(credentials))));
    }
    request.body(body.clone()).expect("the parts of a URL are valid in headers")
}

/// Decodes `%40` to `@` (RFC 3986, section 2.1).
fn percent_decode(text: &str) -> Vec<u8> {
    let mut parts = text.split('%');
    let mut bytes = parts.next().unwrap_or_default().as_bytes().to_vec();
    for part in parts {
        match part.get(..2).and_then(|digits| HEXLOWER_PERMISSIVE.decode(digits.as_bytes()).ok()) {
            Some(decoded) => bytes.extend(decoded.iter().chain(&part.as_bytes()[2..])),
            None => bytes.extend(b"%".iter().chain(part.as_bytes())),
        }
    }
    bytes
}

/// Sends a request, and returns the status of the answer.
async fn exchange(
    stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
    request: Request<String>,
) -> Result<StatusCode, AttemptError> {
    let mut client = hyper::client::conn::http1::Builder::new();
    let (mut sender, connection) = client.max_buf_size(MAX_HEADER_BYTES).handshake(TokioIo::new(stream)).await?;
    let mut task = JoinSet::new();
    // Not supervised: if it ends, the attempt fails.
    task.spawn(connection);
    let response = sender.send_request(request).await?;
    let status = response.status();
    let _ = timeout(ANSWER_TIMEOUT, skip_body(response)).await;
    Ok(status)
}

/// Reads the beginning of the body.
async fn skip_body(mut response: Response<Incoming>) {
    let mut bytes = 0;
    while let Some(Ok(frame)) = poll_fn(|context| Pin::new(response.body_mut()).poll_frame(context)).await {
        bytes += frame.data_ref().map_or(0, bytes::Bytes::len);
        if bytes > MAX_ANSWER_BYTES {
            return;
        }
    }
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
