//! Sends one HTTP request to another member, through a tunnel of the runtime.

use std::net::SocketAddr;
use std::time::Duration;

use axum::body::{Body, to_bytes};
use axum::http::{Request, Response, StatusCode, header};
use hivemind_base::net::connector::{request_body, start_http};
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_runtime::{NodeHandle, Tunnel, try_open_tunnel};
use hyper::body::Incoming;
use serde::de::DeserializeOwned;
use thiserror::Error;

/// Why a call to another member has failed. The text contains no header and no body, so it can be
/// logged and shown to the client.
#[derive(Debug, Error)]
pub(crate) enum CallError {
    /// No member has accepted a tunnel, so the request was not sent.
    #[error("{0}")]
    Connect(String),
    #[error("this node knows no address that it can connect to")]
    NoAddress,
    #[error("this node has no view of the cluster")]
    NoView,
    #[error("cannot build the request: {0}")]
    Request(#[from] axum::http::Error),
    #[error("{}", with_sources(.0))]
    Http(#[from] hyper::Error),
    #[error("no response within {0:?}")]
    Timeout(Duration),
    #[error("the response has the status {0}")]
    Status(StatusCode),
    #[error("cannot read the response: {}", with_sources(.0))]
    Body(#[from] axum::Error),
    /// The parser's own message can quote the body.
    #[error("the response has unexpected JSON at column {}", .0.column())]
    Json(#[from] serde_json::Error),
}

/// hyper's own text is as vague as "connection error". The cause is in its sources.
fn with_sources(error: &dyn std::error::Error) -> String {
    let chain = std::iter::successors(Some(error), |&error| error.source());
    let mut texts: Vec<String> = chain.map(ToString::to_string).collect();
    texts.dedup();
    texts.join(": ")
}

/// Opens a tunnel to the first of `members` that accepts one, with at most `attempts` new
/// connections.
pub(super) async fn connect(
    node: &NodeHandle,
    members: &[&MemberInfo],
    attempts: usize,
) -> Result<Tunnel, CallError> {
    let errors = match try_open_tunnel(node, members, attempts).await {
        Ok(tunnel) => return Ok(tunnel),
        Err(errors) => errors,
    };
    if errors.is_empty() {
        return Err(CallError::NoAddress);
    }
    let causes: Vec<String> = errors.iter().map(ToString::to_string).collect();
    Err(CallError::Connect(causes.join("; ")))
}

/// The name and address of the member at the other end of a tunnel. Only the address if no member
/// has it.
pub(super) fn describe_peer(node: &NodeHandle, peer: SocketAddr) -> String {
    // A dual-stack socket reports an IPv4 peer as IPv6.
    let address = SocketAddr::new(peer.ip().to_canonical(), peer.port());
    let named = node.view().and_then(|view| {
        let member = view
            .known_members()
            .find(|member| member.addresses.contains(&address))?;
        Some(format!("{} at {address}", member.name))
    });
    named.unwrap_or_else(|| address.to_string())
}

/// Sends a request, and waits for the head of its response.
pub(super) async fn exchange(
    tunnel: Tunnel,
    message: Request<Body>,
) -> Result<Response<Incoming>, CallError> {
    let (mut sender, _) = start_http(Box::new(tunnel.stream), None).await?;
    Ok(sender.send_request(message.map(request_body)).await?)
}

pub(super) fn successful_body<B>(response: Response<B>) -> Result<B, CallError> {
    if !response.status().is_success() {
        return Err(CallError::Status(response.status()));
    }
    Ok(response.into_body())
}

pub(super) async fn read_json<T: DeserializeOwned>(
    response: Response<Body>,
    max_bytes: usize,
) -> Result<T, CallError> {
    let body = to_bytes(successful_body(response)?, max_bytes).await?;
    Ok(serde_json::from_slice(&body)?)
}

/// Reads JSON of at most `max_bytes` from another member, without a credential.
pub(crate) async fn get_from<T: DeserializeOwned>(
    node: &NodeHandle,
    member: &MemberInfo,
    path: &str,
    max_bytes: usize,
) -> Result<T, CallError> {
    let tunnel = connect(node, &[member], member.addresses.len()).await?;
    let request = Request::get(path)
        .header(header::CONNECTION, "close")
        .body(Body::empty())?;
    let response = exchange(tunnel, request).await?;
    read_json(response.map(Body::new), max_bytes).await
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn error_of(status: u16, max_bytes: usize) -> CallError {
        let response = Response::builder()
            .status(status)
            .body(Body::from("\"secret\""));
        let error = read_json::<u32>(response.unwrap(), max_bytes)
            .await
            .unwrap_err();
        assert!(!error.to_string().contains("secret"), "{error}");
        error
    }

    #[tokio::test]
    async fn a_bad_response_has_its_cause_without_its_body() {
        assert!(matches!(
            error_of(403, 100).await,
            CallError::Status(StatusCode::FORBIDDEN)
        ));
        assert!(matches!(error_of(200, 1).await, CallError::Body(_)));
        assert!(matches!(error_of(200, 100).await, CallError::Json(_)));
    }
}
