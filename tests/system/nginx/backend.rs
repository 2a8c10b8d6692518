//! An HTTP server that shows which requests it gets, and a client.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, AtomicUsize, Ordering};

use hivemind_test_support::wait::TIMEOUT;

/// Responds to each request with its name and the request. It closes the connection if the path is
/// `/crash`. It ends with the test.
pub(crate) struct Backend {
    pub(crate) address: SocketAddr,
    /// The number of requests for `/crash`.
    pub(crate) crashes: Arc<AtomicUsize>,
}

impl Backend {
    pub(crate) fn start(name: &'static str) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let crashes = Arc::new(AtomicUsize::new(0));
        let counter = Arc::clone(&crashes);
        std::thread::spawn(move || {
            for stream in listener.incoming() {
                let stream = stream.unwrap();
                let counter = Arc::clone(&counter);
                std::thread::spawn(move || answer(name, &stream, &counter));
            }
        });
        Backend { address, crashes }
    }
}

/// Responds to the requests of one connection.
fn answer(name: &str, mut stream: &TcpStream, crashes: &AtomicUsize) {
    let mut reader = BufReader::new(stream);
    for number in 1.. {
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            if reader.read_line(&mut head).unwrap_or(0) == 0 {
                return;
            }
        }
        if head.starts_with("GET /crash ") {
            crashes.fetch_add(1, Ordering::Relaxed);
            return;
        }
        let length = head
            .lines()
            .find_map(|line| line.strip_prefix("Content-Length: ")?.parse().ok());
        let _ = std::io::copy(
            &mut reader.by_ref().take(length.unwrap_or(0)),
            &mut std::io::sink(),
        );
        let body = format!("{name} {}", head.replace('\r', ""));
        let headers =
            format!("Request: {number}\r\nCache-Control: instance\r\nSet-Cookie: instance=1");
        if write!(
            stream,
            "HTTP/1.1 200 OK\r\n{headers}\r\nContent-Length: {}\r\n\r\n{body}",
            body.len()
        )
        .is_err()
        {
            return;
        }
    }
}

/// Starts a DNS server for which each name has this IPv4 address. It ends with the test.
pub(crate) fn start_dns_server(answer: Ipv4Addr) -> SocketAddr {
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    let address = socket.local_addr().unwrap();
    std::thread::spawn(move || {
        let mut query = [0; 512];
        while let Ok((length, client)) = socket.recv_from(&mut query) {
            let is_ipv4 = query[length - 3] == 1;
            let record = if is_ipv4 {
                [
                    &[0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 1, 0, 4][..],
                    &answer.octets(),
                ]
                .concat()
            } else {
                Vec::new()
            };
            query[2] = 0x85;
            query[7] = u8::from(is_ipv4);
            socket
                .send_to(&[&query[..length], &record].concat(), client)
                .unwrap();
        }
    });
    address
}

/// A free port for nginx. It is on a loopback address of its own, so that no other test takes it
/// before nginx binds it.
pub(crate) fn free_address() -> SocketAddr {
    static NEXT: AtomicU8 = AtomicU8::new(1);
    let [.., high, low] = std::process::id().to_be_bytes();
    let ip = Ipv4Addr::new(127, 100 + NEXT.fetch_add(1, Ordering::Relaxed), high, low);
    TcpListener::bind((ip, 0)).unwrap().local_addr().unwrap()
}

/// Sends one request. Returns the status and the body.
pub(crate) fn get(address: SocketAddr, host: &str, path: &str) -> (u16, String) {
    let mut stream = TcpStream::connect(address).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    write!(
        stream,
        "GET {path} HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n\r\n"
    )
    .unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).unwrap();
    let (head, body) = response.split_once("\r\n\r\n").unwrap();
    (
        head.split(' ').nth(1).unwrap().parse().unwrap(),
        body.to_owned(),
    )
}
