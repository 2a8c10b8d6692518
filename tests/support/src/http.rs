//! A small HTTP client that can also send malformed requests.

use std::net::SocketAddr;

use hivemind_api::model::{ApiErrorBody, ApiErrorKind};
use serde::de::DeserializeOwned;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;

use crate::wait::within;

pub const ADMIN: (&str, &str) = ("Authorization", "Bearer admin");
pub const JSON: (&str, &str) = ("Content-Type", "application/json");

#[derive(Debug)]
pub struct HttpResponse {
    pub status: u16,
    headers: Vec<(String, String)>,
    pub body: String,
}

impl HttpResponse {
    fn parse(text: &str) -> Self {
        let (head, body) = text
            .split_once("\r\n\r\n")
            .unwrap_or_else(|| panic!("no end of the headers in {text:?}"));
        let mut lines = head.lines();
        let status = lines
            .next()
            .and_then(|line| line.split(' ').nth(1))
            .and_then(|status| status.parse().ok());
        let headers = lines
            .filter_map(|line| line.split_once(": "))
            .map(|(name, value)| (name.to_lowercase(), value.to_owned()));
        HttpResponse {
            status: status.unwrap_or_else(|| panic!("no status in {text:?}")),
            headers: headers.collect(),
            body: body.to_owned(),
        }
    }

    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers
            .iter()
            .find(|(header, _)| header == name)
            .map(|(_, value)| value.as_str())
    }

    /// The body. Panics if the request has failed.
    pub fn success(&self) -> &str {
        assert_eq!(self.status / 100, 2, "{self:?}");
        &self.body
    }

    /// The decoded JSON body. Panics if the status is not 200.
    pub fn json<T: DeserializeOwned>(&self) -> T {
        assert_eq!(
            (self.status, self.header("content-type")),
            (200, Some("application/json")),
            "{self:?}"
        );
        serde_json::from_str(&self.body).unwrap_or_else(|error| panic!("{error}: {self:?}"))
    }

    /// The kind of problem. Panics if the response is not a valid problem.
    pub fn problem(&self) -> ApiErrorKind {
        assert_eq!(
            self.header("content-type"),
            Some("application/problem+json"),
            "{self:?}"
        );
        let problem: ApiErrorBody =
            serde_json::from_str(&self.body).unwrap_or_else(|error| panic!("{error}: {self:?}"));
        let kind = problem
            .error_kind()
            .unwrap_or_else(|| panic!("{problem:?}"));
        assert_eq!(
            (self.status, problem.status),
            (kind.status(), kind.status()),
            "{self:?}"
        );
        assert_eq!(
            self.header("x-request-id"),
            Some(problem.request_id.as_str())
        );
        assert!(
            !problem.title.is_empty() && !problem.detail.is_empty(),
            "{problem:?}"
        );
        kind
    }
}

/// Builds a request with these headers besides `Host`.
pub fn request_text(method: &str, path: &str, headers: &[(&str, &str)], body: &str) -> String {
    let mut text = format!("{method} {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n");
    for (name, value) in headers {
        text.push_str(&format!("{name}: {value}\r\n"));
    }
    if !body.is_empty() {
        text.push_str(&format!("Content-Length: {}\r\n", body.len()));
    }
    text + "\r\n" + body
}

/// Sends bytes, and reads until the server closes the connection.
pub async fn send(at: SocketAddr, bytes: &[u8]) -> String {
    let exchange_bytes = async {
        let mut stream = TcpStream::connect(at).await.unwrap();
        // The server may respond and close before it has read everything.
        let _ = stream.write_all(bytes).await;
        let mut received = Vec::new();
        let _ = stream.read_to_end(&mut received).await;
        String::from_utf8_lossy(&received).into_owned()
    };
    within("a response", exchange_bytes).await
}

pub async fn send_request(
    at: SocketAddr,
    method: &str,
    path: &str,
    headers: &[(&str, &str)],
    body: &str,
) -> HttpResponse {
    HttpResponse::parse(&send(at, request_text(method, path, headers, body).as_bytes()).await)
}

pub async fn send_raw(at: SocketAddr, text: &str) -> HttpResponse {
    HttpResponse::parse(&send(at, text.as_bytes()).await)
}

pub async fn get(at: SocketAddr, path: &str) -> HttpResponse {
    send_request(at, "GET", path, &[], "").await
}

/// Retries a GET request until `found` accepts the response.
pub async fn get_until(
    at: SocketAddr,
    path: &str,
    found: impl Fn(&HttpResponse) -> bool,
) -> HttpResponse {
    let polling = async {
        loop {
            let response = get(at, path).await;
            if found(&response) {
                return response;
            }
            tokio::task::yield_now().await;
        }
    };
    within(path, polling).await
}

/// A stream of server-sent events, with the headers of its response.
pub struct EventStream(BufReader<TcpStream>, HttpResponse);

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StreamEvent {
    pub name: String,
    pub id: String,
    pub data: String,
}

impl StreamEvent {
    pub fn json<T: DeserializeOwned>(&self) -> T {
        serde_json::from_str(&self.data).unwrap_or_else(|error| panic!("{error}: {self:?}"))
    }
}

impl EventStream {
    /// Opens a stream with HTTP/1.0, which has no chunked encoding. Returns the response if it is
    /// not a stream.
    pub async fn open(
        at: SocketAddr,
        path: &str,
        headers: &[(&str, &str)],
    ) -> Result<Self, HttpResponse> {
        let accept = [&[("Accept", "text/event-stream")], headers].concat();
        let request = request_text("GET", path, &accept, "").replace("HTTP/1.1", "HTTP/1.0");
        let mut stream = BufReader::new(TcpStream::connect(at).await.unwrap());
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            assert_ne!(
                within("the headers of a stream", stream.read_line(&mut head))
                    .await
                    .unwrap(),
                0,
                "{head}"
            );
        }
        let response = HttpResponse::parse(&head);
        if response.status == 200 {
            assert_eq!(response.header("content-type"), Some("text/event-stream"));
            assert_eq!(
                response.header("x-accel-buffering"),
                Some("no"),
                "nginx must pass each event on at once"
            );
            return Ok(EventStream(stream, response));
        }
        let mut body = String::new();
        stream.read_to_string(&mut body).await.unwrap();
        Err(HttpResponse { body, ..response })
    }

    /// A header of the response.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.1.header(name)
    }

    /// The start position of the stream, if it comes next.
    pub async fn start(&mut self) -> Option<String> {
        loop {
            let block = self.block().await?;
            if !block.starts_with(':') {
                return Some(block.strip_prefix("id: ")?.strip_suffix("\n\n")?.to_owned());
            }
        }
    }

    /// The next lines up to an empty one. `None` at the end of the stream.
    async fn block(&mut self) -> Option<String> {
        let mut block = String::new();
        while !block.ends_with("\n\n") {
            if within("more of a stream", self.0.read_line(&mut block))
                .await
                .unwrap()
                == 0
            {
                return None;
            }
        }
        Some(block)
    }

    /// The next event. `None` at the end of the stream.
    pub async fn next(&mut self) -> Option<StreamEvent> {
        loop {
            let block = self.block().await?;
            if block.starts_with(':') || !block.contains("data: ") {
                continue;
            }
            let field = |name: &str| {
                block
                    .lines()
                    .find_map(|line| line.strip_prefix(name))
                    .unwrap_or_else(|| panic!("{block:?}"))
                    .to_owned()
            };
            return Some(StreamEvent {
                name: field("event: "),
                id: field("id: "),
                data: field("data: "),
            });
        }
    }

    /// Waits for the next heartbeat.
    pub async fn heartbeat(&mut self) {
        while !self
            .block()
            .await
            .expect("the stream is open")
            .starts_with(": ")
        {}
    }
}
