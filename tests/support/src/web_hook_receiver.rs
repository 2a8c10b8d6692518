//! A receiver of webhooks, and the changes that it is told about.

use std::io::ErrorKind::WouldBlock;
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::sync::{Arc, Mutex};

use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;

use crate::cluster::Cluster;
use crate::http::{HttpResponse, send_request};
use crate::wait::within;

/// A request that a receiver got.
#[derive(Debug)]
pub struct Received {
    pub headers: String,
    pub body: Value,
}

impl Received {
    pub fn header(&self, name: &str) -> &str {
        let line = self
            .headers
            .lines()
            .find_map(|line| line.strip_prefix(name)?.strip_prefix(": "));
        line.unwrap_or_else(|| panic!("no {name} in {}", self.headers))
    }

    pub fn revision(&self) -> u64 {
        self.header("hivemind-revision").parse().unwrap()
    }

    pub fn uri(&self) -> &str {
        self.body["uri"].as_str().unwrap()
    }
}

/// A receiver that responds with `answer(number)`, where the first request has the number 0.
/// `None`: it does not respond.
pub struct Receiver {
    pub at: SocketAddr,
    pub requests: mpsc::Receiver<Received>,
    /// The connections that got no response.
    unanswered: Arc<Mutex<Vec<TcpStream>>>,
}

impl Receiver {
    pub async fn start(answer: impl Fn(usize) -> Option<String> + Send + 'static) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let at = listener.local_addr().unwrap();
        let (sender, requests) = mpsc::channel(1_000);
        let unanswered = Arc::<Mutex<Vec<_>>>::default();
        let silent = unanswered.clone();
        tokio::spawn(async move {
            for number in 0.. {
                let Ok((mut stream, _)) = listener.accept().await else {
                    return;
                };
                let received = read_request(&mut stream).await;
                let answer = answer(number);
                if sender.send(received).await.is_err() {
                    return;
                }
                match answer {
                    // The client may close the connection before it has read everything.
                    Some(answer) => drop(stream.write_all(answer.as_bytes()).await),
                    None => silent.lock().unwrap().push(stream),
                }
            }
        });
        Receiver {
            at,
            requests,
            unanswered,
        }
    }

    /// Whether the sender of each request without a response still waits for it, in the order of
    /// the requests.
    pub fn still_waiting(&self) -> Vec<bool> {
        self.unanswered
            .lock()
            .unwrap()
            .iter()
            .map(|stream| {
                stream
                    .try_read(&mut [0])
                    .is_err_and(|error| error.kind() == WouldBlock)
            })
            .collect()
    }

    pub async fn next(&mut self) -> Received {
        within("a notification", self.requests.recv())
            .await
            .unwrap()
    }

    pub async fn register(&self, cluster: &Cluster, path: &str, name: &str) -> HttpResponse {
        let body = format!(
            r#"{{"name":"{name}","endpoint":"http://{}/hook"}}"#,
            self.at
        );
        let created = send_request(cluster.at, "POST", path, &[], &body).await;
        assert_eq!(created.status / 100, 2, "{created:?}");
        created
    }
}

pub async fn read_request(stream: &mut TcpStream) -> Received {
    let mut reader = BufReader::new(stream);
    let mut headers = String::new();
    while !headers.ends_with("\r\n\r\n") {
        assert_ne!(
            reader.read_line(&mut headers).await.unwrap(),
            0,
            "{headers}"
        );
    }
    let length = headers.lines().find_map(|line| {
        line.to_lowercase()
            .strip_prefix("content-length: ")?
            .parse()
            .ok()
    });
    let mut body = vec![0; length.expect("a length")];
    reader.read_exact(&mut body).await.unwrap();
    Received {
        headers,
        body: serde_json::from_slice(&body).unwrap(),
    }
}

pub async fn put_app(cluster: &Cluster, name: &str, value: u64) -> u64 {
    let body = format!(r#"{{"name":"{name}","config":{value}}}"#);
    let put = async || send_request(cluster.at, "PUT", &format!("/app/{name}"), &[], &body).await;
    let mut response = put().await;
    while matches!(response.status, 503 | 504) {
        // A voter was killed, and the others elect a leader.
        response = put().await;
    }
    assert_eq!(response.status / 100, 2, "{response:?}");
    response
        .header("etag")
        .unwrap()
        .trim_matches('"')
        .parse()
        .unwrap()
}

/// An address of this machine that is not loopback. Connecting a UDP socket sends nothing.
pub fn own_address() -> IpAddr {
    let socket = UdpSocket::bind("0.0.0.0:0").unwrap();
    socket
        .connect("192.0.2.254:9")
        .expect("this test needs a network interface with a default route");
    socket.local_addr().unwrap().ip()
}
