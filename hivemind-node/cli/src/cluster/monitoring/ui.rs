//! `hivemind ui`: a proxy on loopback through which a browser uses the console with the permissions
//! of the CLI.
//!
//! The printed link has a secret that works once. The console exchanges it for a pass, which it
//! sends with each request. So other users of the machine get nothing, and the browser never sees
//! the credential.

use std::convert::Infallible;
use std::net::{Ipv4Addr, SocketAddr};
use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use clap::Args;
use hivemind_api::model::OwnAccess;
use hivemind_client::internal::ApiRequest;
use http::{HeaderMap, Method, Request, Response, StatusCode, header};
use http_body_util::{BodyExt as _, Either, Full, Limited};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use ring::digest::{SHA256, digest};
use serde_json::json;

use crate::connection::client::{ApiClient, random_id};
use crate::error::CliError;
use crate::terminal::printer::Printer;

/// The header with the secret of the link, or with the pass.
const PASS: &str = "hivemind-pass";

/// The request headers that reach the node.
const PASSED_ON: [&str; 7] = [
    "accept",
    "content-type",
    "idempotency-key",
    "if-match",
    "if-none-match",
    "last-event-id",
    "prefer",
];

/// No request of the API is larger.
const MAX_BODY_BYTES: usize = 1 << 20;

#[derive(Clone, Debug, Args)]
pub(crate) struct UiArgs {
    /// Port on 127.0.0.1. Default: any free one
    #[arg(long)]
    port: Option<u16>,
    /// Only print the link
    #[arg(long)]
    no_browser: bool,
}

type Answer = Response<Either<Incoming, Full<Bytes>>>;

struct Proxy {
    client: ApiClient,
    port: u16,
    link_secret: String,
    is_link_used: AtomicBool,
    pass: String,
}

pub(crate) async fn ui(
    client: ApiClient,
    args: &UiArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    let access: OwnAccess = client.get("/api/v1/access").await?;
    let wanted = SocketAddr::from((Ipv4Addr::LOCALHOST, args.port.unwrap_or(0)));
    let taken = |error| {
        CliError::Refused(format!(
            "cannot listen on {wanted}: {error}; choose another --port"
        ))
    };
    let listener = hivemind_base::net::listen(wanted).map_err(taken)?;
    let address = listener.local_addr().map_err(taken)?;
    let secret = || format!("{:032x}", random_id());
    let proxy = Arc::new(Proxy {
        client,
        port: address.port(),
        link_secret: secret(),
        is_link_used: AtomicBool::new(false),
        pass: secret(),
    });
    let link = format!("http://{address}/#once={}", proxy.link_secret);
    printer.data(&json!({ "url": link }), |_| format!("{link}\n"))?;
    printer.note(&format!(
        "this link opens the console of {} once, as {}; Ctrl-C ends it",
        proxy.client, access.name
    ));
    let _page = if args.no_browser {
        None
    } else {
        open_browser(&link)
    };
    loop {
        let Ok((stream, _)) = listener.accept().await else {
            tokio::time::sleep(Duration::from_millis(100)).await;
            continue;
        };
        let _ = stream.set_nodelay(true);
        let proxy = Arc::clone(&proxy);
        let service =
            service_fn(move |request| {
                let proxy = Arc::clone(&proxy);
                async move {
                    Ok::<_, Infallible>(proxy.answer(request).await.unwrap_or_else(
                        |(status, detail)| own(status, &json!({ "detail": detail })),
                    ))
                }
            });
        // Not supervised: if it ends, the browser connects again.
        tokio::spawn(
            http1::Builder::new()
                .timer(TokioTimer::new())
                .serve_connection(TokioIo::new(stream), service),
        );
    }
}

/// Opens a private file that leads to the link, because all users can read the arguments of a
/// process.
fn open_browser(link: &str) -> Option<tempfile::NamedTempFile> {
    std::env::var_os("DISPLAY").or_else(|| std::env::var_os("WAYLAND_DISPLAY"))?;
    let page = tempfile::NamedTempFile::with_suffix(".html").ok()?;
    std::fs::write(
        &page,
        format!("<!doctype html><meta http-equiv=\"refresh\" content=\"0;url={link}\">"),
    )
    .ok()?;
    let mut open = tokio::process::Command::new("xdg-open");
    open.arg(page.path())
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .process_group(0)
        .spawn()
        .ok()
        .map(|_| page)
}

fn own(status: StatusCode, body: &serde_json::Value) -> Answer {
    let response = Response::builder()
        .status(status)
        .header(header::CONTENT_TYPE, "application/json");
    response
        .body(Either::Right(body.to_string().into()))
        .expect("the header is valid")
}

/// Compares hashes, so that the time tells nothing about the secret.
fn presents(headers: &HeaderMap, secret: &str) -> bool {
    headers.get(PASS).is_some_and(|sent| {
        digest(&SHA256, sent.as_bytes()).as_ref() == digest(&SHA256, secret.as_bytes()).as_ref()
    })
}

impl Proxy {
    async fn answer(&self, request: Request<Incoming>) -> Result<Answer, (StatusCode, String)> {
        let (head, body) = request.into_parts();
        let is_host = |name: &str| {
            head.headers
                .get(header::HOST)
                .is_some_and(|host| *host == format!("{name}:{}", self.port))
        };
        if !(is_host("127.0.0.1") || is_host("localhost"))
            || !hivemind_api::origin::is_same_origin(&head.headers)
        {
            return Err((
                StatusCode::FORBIDDEN,
                "only the console at the printed address can use `hivemind ui`".to_owned(),
            ));
        }
        let path = head.uri.path();
        if let Some(file) = hivemind_console::respond(&head.method, path, true) {
            return Ok(file.map(|content| Either::Right(content.into())));
        }
        if head.method == Method::POST
            && path == "/pass"
            && presents(&head.headers, &self.link_secret)
            && !self.is_link_used.swap(true, Ordering::SeqCst)
        {
            return Ok(own(StatusCode::OK, &json!({ "pass": self.pass })));
        }
        if !presents(&head.headers, &self.pass) {
            return Err((
                StatusCode::FORBIDDEN,
                "this link has been used, or is from an earlier run; run `hivemind ui` again"
                    .to_owned(),
            ));
        }
        let body = Limited::new(body, MAX_BODY_BYTES)
            .collect()
            .await
            .map_err(|error| (StatusCode::PAYLOAD_TOO_LARGE, error.to_string()))?;
        let target = head
            .uri
            .path_and_query()
            .map_or(path, |target| target.as_str())
            .to_owned();
        let mut request = ApiRequest::new(head.method, target)
            .content("application/octet-stream", body.to_bytes().into());
        for name in PASSED_ON {
            head.headers
                .get(name)
                .and_then(|value| request.headers.insert(name, value.clone()));
        }
        let response = self.client.relay(request).await.map_err(|error| {
            (
                StatusCode::BAD_GATEWAY,
                error.message().unwrap_or_default().to_owned(),
            )
        })?;
        Ok(response.into_http().map(Either::Left))
    }
}
