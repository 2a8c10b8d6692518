//! HTTP requests of tests without an async runtime.

use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};

use serde::de::DeserializeOwned;

use crate::wait::{self, TIMEOUT};

/// The response with its headers, or `None` if the server is not running.
pub fn get(at: SocketAddr, path: &str) -> Option<String> {
    send(at, &format!("GET {path}"), "", "")
}

/// Like [`get`], for any `METHOD PATH`. Each of the `headers` ends with a line break.
pub fn send(at: SocketAddr, request: &str, headers: &str, body: &str) -> Option<String> {
    let mut stream = TcpStream::connect(at).ok()?;
    stream
        .set_read_timeout(Some(TIMEOUT))
        .expect("the timeout is not zero");
    let length = body.len();
    write!(
        stream,
        "{request} HTTP/1.1\r\nHost: {at}\r\nConnection: close\r\n{headers}Content-Length: {length}\r\n\r\n{body}"
    )
    .ok()?;
    let mut response = String::new();
    stream.read_to_string(&mut response).ok()?;
    Some(response)
}

pub fn json<T: DeserializeOwned>(at: SocketAddr, path: &str) -> Option<T> {
    let response = get(at, path)?;
    let (head, body) = response.split_once("\r\n\r\n")?;
    head.starts_with("HTTP/1.1 200 ")
        .then(|| serde_json::from_str(body).expect("the body has the expected type"))
}

/// Retries a request until `is_expected` accepts the response.
pub fn until<T: DeserializeOwned>(
    at: SocketAddr,
    path: &str,
    is_expected: impl Fn(&T) -> bool,
) -> T {
    wait::until(
        || format!("{path} still returns {:?}", get(at, path)),
        || json(at, path).filter(&is_expected),
    )
}
