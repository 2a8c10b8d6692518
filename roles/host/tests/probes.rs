//! Checks that follow redirects, and gRPC checks, against servers of the test.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use hivemind_sections::{Health, HealthStatus};
use http::{HeaderMap, Response};
use rustls::ServerConfig;
use rustls::pki_types::PrivateKeyDer;
use tokio::io::{
    AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, BufReader,
};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsAcceptor;

use crate::published_services::{Host, folder};

/// The first result of the check with these keys.
async fn first_result(keys: &str) -> Health {
    let text = format!("[[service]]\nname = \"web\"\nport = 80\ncheck_timeout = 60\n{keys}");
    let root = folder(&[("web.toml", &text)]);
    let mut host = Host::start(root.path()).await;
    let health = host.next().await[0].health.clone();
    host.stop().await;
    health.unwrap()
}

async fn serve<F: Future<Output = ()> + Send + 'static>(
    handle: impl Fn(TcpStream) -> F + Send + 'static,
) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(handle(stream));
        }
    });
    address
}

/// `/STATUS/REST` redirects to `/REST`, or to `REST` if that is a URL. `/STATUS` only responds.
/// `/echo` describes the request.
async fn answer_http(stream: TcpStream) {
    let mut stream = BufReader::new(stream);
    let mut head = String::new();
    while stream.read_line(&mut head).await.unwrap() > 2 {}
    let headers: BTreeMap<&str, &str> = head
        .lines()
        .filter_map(|line| line.split_once(": "))
        .collect();
    let mut body = vec![
        0;
        headers
            .get("content-length")
            .map_or(0, |length| length.parse().unwrap())
    ];
    stream.read_exact(&mut body).await.unwrap();
    let mut words = head.split(' ');
    let method = words.next().unwrap();
    let target = &words.next().unwrap()[1..];
    let answer = match target.split_once('/') {
        Some((status, url)) if url.starts_with("http:") => {
            format!("{status} X\r\nlocation: {url}\r\n\r\n")
        }
        Some((status, path)) => format!("{status} X\r\nlocation: /{path}\r\n\r\n"),
        None if target == "echo" => {
            let token = headers.get("x-token").unwrap_or(&"none");
            format!(
                "200 OK\r\n\r\n<{method} {token} {}>",
                String::from_utf8(body).unwrap()
            )
        }
        None => format!("{} X\r\n\r\n", &target[..3]),
    };
    stream
        .write_all(format!("HTTP/1.0 {answer}").as_bytes())
        .await
        .unwrap();
}

#[tokio::test]
async fn a_check_that_follows_redirects_judges_the_last_answer() {
    let server = serve(answer_http).await;
    let follow = async |path: &str| {
        first_result(&format!(
            "check = \"http://{server}/{path}\"\ncheck_follow_redirects = true"
        ))
        .await
    };
    assert_eq!(
        first_result(&format!("check = \"http://{server}/301/503\""))
            .await
            .status,
        HealthStatus::Passing,
        "the default"
    );
    let nine = "302/".repeat(9) + "200";
    let ten = "302/".repeat(10) + "200";
    for path in ["204", "301/308/200", &nine] {
        assert_eq!(follow(path).await.status, HealthStatus::Passing, "{path}");
    }
    assert_eq!(follow("307/429").await.status, HealthStatus::Warning);
    for path in ["301/503", "301", "304", "300/200", &ten, "302/http://"] {
        assert_eq!(follow(path).await.status, HealthStatus::Failing, "{path}");
    }
    let output = follow("301/503?token=secret").await.output;
    assert!(
        output.contains("503 Service Unavailable") && !output.contains("secret"),
        "{output}"
    );
}

#[tokio::test]
async fn a_redirect_keeps_the_headers_only_for_the_same_server_and_the_body_only_with_307_or_308() {
    let server = serve(answer_http).await;
    let other = serve(answer_http).await;
    let options = "check_follow_redirects = true\ncheck_method = \"POST\"\ncheck_request_body = \"{}\"\ncheck_headers = { X-Token = \"t\" }";
    for (path, request) in [
        ("echo".to_owned(), "<POST t {}>"),
        ("308/echo".to_owned(), "<POST t {}>"),
        ("303/307/echo".to_owned(), "<GET t >"),
        (format!("302/http://{other}/echo"), "<GET none >"),
        (
            format!("302/http://{other}/302/http://{server}/echo"),
            "<GET none >",
        ),
    ] {
        let health = first_result(&format!(
            "check = \"http://{server}/{path}\"\n{options}\ncheck_body = \"{request}\""
        ))
        .await;
        assert_eq!(
            health.status,
            HealthStatus::Passing,
            "{path}: {}",
            health.output
        );
    }
}

/// The name of the service says how the server responds.
async fn answer_grpc(stream: impl AsyncRead + AsyncWrite + Unpin) {
    let mut connection = h2::server::handshake(stream).await.unwrap();
    while let Some(Ok((request, mut respond))) = connection.accept().await {
        tokio::spawn(async move {
            let (head, mut body) = request.into_parts();
            assert_eq!(head.uri.path(), "/grpc.health.v1.Health/Check");
            let mut message = Vec::new();
            while let Some(data) = body.data().await {
                message.extend_from_slice(&data.unwrap());
            }
            let kind = if message.ends_with(b"page") {
                "text/html"
            } else {
                "application/grpc+proto"
            };
            let response = Response::builder().header("content-type", kind);
            let (answer, code): (&[u8], _) =
                match &message[7..] {
                    b"" | b"shop.Cart" | b"page" => (&[0, 0, 0, 0, 2, 8, 1], Some(0)),
                    b"newer" => (&[0, 0, 0, 0, 5, 18, 1, 8, 8, 1], Some(0)),
                    b"named"
                        if head.uri.host() == Some("shop.example")
                            && head.headers["x-token"] == "t" =>
                    {
                        (&[0, 0, 0, 0, 2, 8, 1], Some(0))
                    }
                    b"stopped" => (&[0, 0, 0, 0, 2, 8, 2], Some(0)),
                    b"unknown" => (&[0, 0, 0, 0, 0], Some(0)),
                    b"cut" => (&[0, 0, 0, 0, 3, 8, 1], Some(0)),
                    b"empty" => (&[], Some(0)),
                    b"aborted" => (&[0, 0, 0, 0, 2, 8, 1], Some(10)),
                    b"unfinished" => (&[0, 0, 0, 0, 2, 8, 1], None),
                    _ => {
                        return drop(respond.send_response(
                            response.header("grpc-status", 5).body(()).unwrap(),
                            true,
                        ));
                    }
                };
            let mut stream = respond
                .send_response(response.body(()).unwrap(), false)
                .unwrap();
            stream
                .send_data(Bytes::from_static(answer), code.is_none())
                .unwrap();
            if let Some(code) = code {
                stream
                    .send_trailers(HeaderMap::from_iter([(
                        "grpc-status".parse().unwrap(),
                        i32::into(code),
                    )]))
                    .unwrap();
            }
        });
    }
}

#[tokio::test]
async fn a_grpc_check_passes_only_while_its_service_is_serving() {
    let server = serve(answer_grpc).await;
    let ask =
        async |service: &str| first_result(&format!("check = \"grpc://{server}{service}\"")).await;
    for service in ["", "/", "/shop.Cart", "/newer"] {
        assert_eq!(
            ask(service).await,
            Health {
                status: HealthStatus::Passing,
                output: String::new()
            },
            "{service}"
        );
    }
    for (service, reason) in [
        ("/stopped", "NOT_SERVING"),
        ("/unknown", "UNKNOWN"),
        ("/missing", "NOT_FOUND"),
        ("/aborted", "status 10"),
        ("/page", "not that of a gRPC health check"),
        ("/cut", "not that of a gRPC health check"),
        ("/empty", "not that of a gRPC health check"),
        ("/unfinished", "not that of a gRPC health check"),
    ] {
        let health = ask(service).await;
        assert!(
            health.status == HealthStatus::Failing && health.output.contains(reason),
            "{service}: {health:?}"
        );
    }
    let only_http = serve(answer_http_ok).await;
    assert_eq!(
        first_result(&format!("check = \"grpc://{only_http}\""))
            .await
            .status,
        HealthStatus::Failing
    );
}

async fn answer_http_ok(mut stream: TcpStream) {
    stream
        .write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n")
        .await
        .unwrap();
}

#[tokio::test]
async fn a_grpc_check_over_tls_offers_http_2_and_verifies_the_certificate() {
    let certificate = rcgen::generate_simple_self_signed(["shop.example".to_owned()]).unwrap();
    let key = PrivateKeyDer::try_from(certificate.signing_key.serialize_der()).unwrap();
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let config = ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap();
    let mut config = config
        .with_no_client_auth()
        .with_single_cert(vec![certificate.cert.der().clone()], key)
        .unwrap();
    config.alpn_protocols = vec![b"h2".to_vec()];
    let acceptor = TlsAcceptor::from(Arc::new(config));
    let server = serve(move |stream| {
        let handshake = acceptor.accept(stream);
        async {
            let Ok(stream) = handshake.await else { return };
            let tls = stream.get_ref().1;
            assert_eq!(
                (tls.alpn_protocol(), tls.server_name()),
                (Some(&b"h2"[..]), Some("shop.example"))
            );
            answer_grpc(stream).await;
        }
    })
    .await;
    let keys = format!(
        "check = \"grpcs://{server}/named\"\ncheck_headers = {{ Host = \"shop.example\", X-Token = \"t\" }}"
    );
    let refused = first_result(&keys).await;
    assert!(
        refused.status == HealthStatus::Failing && refused.output.contains("certificate"),
        "{refused:?}"
    );
    assert_eq!(
        first_result(&format!("{keys}\ncheck_verify = false"))
            .await
            .status,
        HealthStatus::Passing
    );
}
