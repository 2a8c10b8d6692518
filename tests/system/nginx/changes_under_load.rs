//! Clients lose no request while the configuration of nginx changes.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use hivemind_nginx::{HostRoutes, Instance, PrivateNginx, ProxyData};
use hivemind_sections::{HttpRoute, HttpSection};
use hivemind_test_support::wait::TIMEOUT;
use hivemind_types::ids::NodeName;

use crate::backend::Backend;

/// A client that reuses its connection, and retries a GET once if the reused connection was closed,
/// as browsers do.
struct Client {
    address: SocketAddr,
    connection: Option<BufReader<TcpStream>>,
}

impl Client {
    /// Returns the status of the response.
    fn get(&mut self) -> u16 {
        if let Some(mut reused) = self.connection.take()
            && let Some(status) = request(&mut reused)
        {
            self.connection = Some(reused);
            return status;
        }
        let mut new =
            BufReader::new(TcpStream::connect(self.address).expect("nginx accepts connections"));
        new.get_ref().set_read_timeout(Some(TIMEOUT)).unwrap();
        let status = request(&mut new).expect("nginx responds on a new connection");
        self.connection = Some(new);
        status
    }
}

fn request(connection: &mut BufReader<TcpStream>) -> Option<u16> {
    write!(
        connection.get_mut(),
        "GET / HTTP/1.1\r\nHost: a.org\r\n\r\n"
    )
    .ok()?;
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        connection
            .read_line(&mut head)
            .ok()
            .filter(|length| *length > 0)?;
    }
    let length = head
        .lines()
        .find_map(|line| line.strip_prefix("Content-Length: ")?.parse().ok())?;
    connection.read_exact(&mut vec![0; length]).ok()?;
    head.split(' ').nth(1)?.parse().ok()
}

#[tokio::test]
async fn no_request_is_lost_while_instances_come_and_go() {
    let folder = tempfile::tempdir().unwrap();
    let listen = crate::backend::free_address();
    let nginx = PrivateNginx::start(Path::new("/usr/sbin/nginx"), folder.path(), listen)
        .await
        .unwrap();
    let backends = [
        Backend::start("one"),
        Backend::start("two"),
        Backend::start("three"),
    ];
    // Nothing listens at this address.
    let dead: SocketAddr = "127.0.0.1:1".parse().unwrap();
    let route = |service: &str, certificate: Option<&str>| HttpRoute {
        names: vec!["a.org".to_owned()],
        path: "/".to_owned(),
        service: service.to_owned(),
        certificate: certificate.map(str::to_owned),
        headers: [].into(),
    };
    let host = |name: &str, joined, route| {
        Arc::new(HostRoutes {
            host: NodeName::new(name).unwrap(),
            joined,
            section: Arc::new(HttpSection {
                routes: vec![route],
            }),
            error: None,
        })
    };
    let data = |number: usize| {
        let instance = |address, weight| Instance {
            service: "web".into(),
            address,
            weight,
        };
        let mut instances = vec![instance(backends[number % 3].address, 1 + number as u16)];
        instances.extend(
            number
                .is_multiple_of(2)
                .then(|| instance(backends[(number + 1) % 3].address, 1)),
        );
        instances.extend(number.is_multiple_of(5).then(|| instance(dead, 1)));
        let mut hosts = vec![host("web1", 1, route("web", None))];
        // A missing certificate, or a conflict.
        hosts.extend(number.is_multiple_of(3).then(|| {
            host(
                "web2",
                2,
                route("other", number.is_multiple_of(2).then_some("missing")),
            )
        }));
        ProxyData {
            hosts,
            instances,
            ..ProxyData::default()
        }
    };
    let mut installer = nginx.installer(None);
    installer.install(&data(0)).await.unwrap();

    let has_ended = Arc::new(AtomicBool::new(false));
    let requests = Arc::new(AtomicU64::new(0));
    let clients: Vec<_> = (0..4)
        .map(|_| {
            let has_ended = Arc::clone(&has_ended);
            let requests = Arc::clone(&requests);
            std::thread::spawn(move || {
                let mut client = Client {
                    address: listen,
                    connection: None,
                };
                while !has_ended.load(Ordering::Relaxed) {
                    assert_eq!(client.get(), 200);
                    requests.fetch_add(1, Ordering::Relaxed);
                }
            })
        })
        .collect();
    for number in 1..=15 {
        let before = requests.load(Ordering::Relaxed);
        assert!(installer.install(&data(number)).await.unwrap().is_reloaded);
        // Each configuration gets requests.
        while requests.load(Ordering::Relaxed) < before + 20
            && clients.iter().all(|client| !client.is_finished())
        {
            tokio::task::yield_now().await;
        }
    }
    has_ended.store(true, Ordering::Relaxed);
    for client in clients {
        client.join().expect("the client lost no request");
    }
}
