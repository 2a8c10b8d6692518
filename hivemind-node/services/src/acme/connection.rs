//! Carries the requests of `instant-acme` to the CA.

use std::io;
use std::time::{Duration, SystemTime};

use bytes::Bytes;
use hivemind_base::net::connect_to;
use hivemind_base::net::http::{HttpSender, SendError};
use hivemind_client::internal::BoxFuture;
use hivemind_sections::Url;
use http::header::{HOST, RETRY_AFTER, USER_AGENT};
use http::{HeaderMap, HeaderValue, Request, Response, StatusCode};
use http_body_util::{BodyExt as _, Full};
use instant_acme::{BodyWrapper, BytesResponse, HttpClient, Problem};
use tokio::time::timeout;

use crate::acme::fault::{Fault, quoted};
use crate::acme::settings::Ca;
use crate::acme::system::now;

/// It names the client and its library (RFC 8555, section 6.1).
const CLIENT: &str = concat!("hivemind/", env!("CARGO_PKG_VERSION"), " instant-acme");
const TIMEOUT: Duration = Duration::from_secs(15);
/// A chain has a few kilobytes, and a value in the table at most 512.
const MAX_RESPONSE: usize = 64 << 10;
/// The longest limit of Let's Encrypt lasts a week. A larger time would overflow in `instant-acme`.
const MAX_RETRY_AFTER: Duration = Duration::from_hours(7 * 24);

/// Sends each request over a connection of its own.
#[derive(Clone, Debug)]
pub(crate) struct CaConnection(HttpSender);

impl CaConnection {
    /// The error says why `directory_ca` is not usable.
    pub(crate) fn new(ca: &Ca) -> io::Result<Self> {
        match &ca.directory_ca {
            Some(pem) => HttpSender::trusting(pem).map(CaConnection),
            None => Ok(CaConnection(HttpSender::default())),
        }
    }

    /// The fields of the CA's directory (RFC 8555, section 7.1.1).
    pub(crate) async fn directory(&self, url: &str) -> Result<serde_json::Value, Fault> {
        let request = Request::get(url).body(String::new());
        let response = self.send(request.map_err(Fault::garbage)?).await?;
        let fields: serde_json::Value = serde_json::from_slice(response.body()).unwrap_or_default();
        if !fields["newOrder"].is_string() {
            return Err(Fault::unavailable(
                "that URL is not the directory of an ACME server",
            ));
        }
        Ok(fields)
    }

    /// The URL of the CA's terms of service, if its directory names one.
    pub(crate) async fn terms(&self, directory: &str) -> Result<Option<String>, Fault> {
        let fields = self.directory(directory).await?;
        Ok(fields["meta"]["termsOfService"].as_str().map(quoted))
    }

    /// A response with the status 429 or 5xx is an error, because `instant-acme` would drop its
    /// `Retry-After`.
    pub(crate) async fn send(&self, request: Request<String>) -> Result<Response<Bytes>, Fault> {
        let Ok(response) = timeout(TIMEOUT, self.exchange(request)).await else {
            let seconds = TIMEOUT.as_secs();
            return Err(Fault::unavailable(format!(
                "the CA has not responded in {seconds} s"
            )));
        };
        let mut response = response?;
        let retry_after = normalize_retry_after(response.headers_mut());
        let status = response.status();
        if status != StatusCode::TOO_MANY_REQUESTS && !status.is_server_error() {
            return Ok(response);
        }
        let reason = match serde_json::from_slice::<Problem>(response.body()) {
            Ok(problem) if problem.r#type.is_some() => Fault::of_problem(&problem).reason,
            _ => format!("the CA responds with the status {status}"),
        };
        Err(Fault {
            retry_after,
            ..Fault::unavailable(reason)
        })
    }

    async fn exchange(&self, mut request: Request<String>) -> Result<Response<Bytes>, Fault> {
        let text = request.uri().to_string();
        let url = Url::split(&text);
        // RFC 8555, section 6.1.
        let (true, Ok(port)) = (url.has_scheme("https"), url.port()) else {
            return Err(Fault::garbage(format!("{text} is not an HTTPS URL")));
        };
        let server = format!("{}:{}", url.written_host(), port.unwrap_or(443));
        *request.uri_mut() = url.request_target().parse().map_err(Fault::garbage)?;
        let host = url.address().parse().map_err(Fault::garbage)?;
        let headers = request.headers_mut();
        headers.insert(HOST, host);
        headers.insert(USER_AGENT, HeaderValue::from_static(CLIENT));

        let unreachable = |error: &dyn std::fmt::Display| {
            Fault::unavailable(format!("cannot reach the CA at {server}: {error}"))
        };
        let stream = connect_to(&server).await;
        let stream = stream.map_err(|error| unreachable(&error))?;
        let mut connection = match self.0.open(stream, Some(url.host())).await {
            Ok(connection) => connection,
            Err(SendError::Tls(error)) if error.kind() == io::ErrorKind::NotFound => {
                let advice = format!("{error}; for a private CA, use `--directory-ca`");
                return Err(unreachable(&advice));
            }
            Err(error) => return Err(unreachable(&error)),
        };
        let answer = connection.send(request).await;
        let answer = answer.map_err(|error| unreachable(&error))?;
        let mut response = Response::new(Bytes::new());
        *response.status_mut() = answer.status;
        *response.headers_mut() = answer.headers.clone();
        let body = answer.read_body(MAX_RESPONSE).await;
        *response.body_mut() = body.map_err(|error| unreachable(&error))?.into();
        Ok(response)
    }
}

impl HttpClient for CaConnection {
    fn request(
        &self,
        request: Request<BodyWrapper<Bytes>>,
    ) -> BoxFuture<'static, Result<BytesResponse, instant_acme::Error>> {
        let connection = self.clone();
        Box::pin(async move {
            let (head, body) = request.into_parts();
            let Ok(body) = body.collect().await;
            let json = String::from_utf8_lossy(&body.to_bytes()).into_owned();
            match connection.send(Request::from_parts(head, json)).await {
                Ok(response) => Ok(response.map(Full::new).into()),
                Err(fault) => Err(instant_acme::Error::Other(Box::new(fault))),
            }
        })
    }
}

/// Turns the header into a limited number of seconds, or removes it.
fn normalize_retry_after(headers: &mut HeaderMap) -> Option<Duration> {
    let value = headers.remove(RETRY_AFTER)?;
    let text = value.to_str().ok()?.trim();
    let time = match text.parse() {
        Ok(seconds) => Duration::from_secs(seconds),
        Err(_) => {
            let date = httpdate::parse_http_date(text).ok()?;
            let since_1970 = date.duration_since(SystemTime::UNIX_EPOCH).ok()?;
            since_1970.saturating_sub(Duration::from_secs(now()))
        }
    };
    let time = time.min(MAX_RETRY_AFTER);
    headers.insert(RETRY_AFTER, time.as_secs().into());
    Some(time)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retry_after_has_seconds_or_a_date_and_a_limit() {
        for (text, expected) in [
            ("120", Some(Duration::from_secs(120))),
            ("18446744073709551615", Some(MAX_RETRY_AFTER)),
            ("Fri, 31 Dec 9999 23:59:59 GMT", Some(MAX_RETRY_AFTER)),
            ("Fri, 31 Dec 1999 23:59:59 GMT", Some(Duration::ZERO)),
            ("soon", None),
        ] {
            let mut headers = HeaderMap::from_iter([(RETRY_AFTER, text.parse().unwrap())]);
            assert_eq!(normalize_retry_after(&mut headers), expected, "{text}");
            assert_eq!(headers.contains_key(RETRY_AFTER), expected.is_some());
        }
    }
}
