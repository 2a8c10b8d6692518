//! After each kind of start, the first response of each reader has the instances of all sources.

use std::net::SocketAddr;
use std::time::Duration;
use std::{fs, thread};

use hivemind_test_support::blocking_http;
use hivemind_test_support::dns::try_resolve;
use hivemind_test_support::host::{Host, free_port, try_send};
use hivemind_test_support::process::Process;
use hivemind_test_support::wait::{TIMEOUT, until};
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::sessions::run;

/// The addresses of the instances, by their sources.
const OTHER_HOST: &str = "192.0.2.1";
const OWN_FILE: &str = "192.0.2.2";
const REGISTRY: &str = "192.0.2.3";
const OUTSIDE_NODE: &str = "192.0.2.4";
const OWN_COMMAND: &str = "192.0.2.5";
const REGISTERED_MEANWHILE: &str = "192.0.2.6";

/// The node with the readers.
struct Server {
    host: Host,
    dns: SocketAddr,
    consul: SocketAddr,
}

/// Returns `None` if the server gives no response that a client would use.
type Reader = fn(&Server) -> Option<String>;

const HOSTS_FILE: &str = "the role hosts_file";
const READERS: [(&str, Reader); 8] = [
    ("DNS", |server| {
        Some(try_resolve(server.dns, "web.service.hive A")?.join(" "))
    }),
    ("DNS over TCP", |server| {
        Some(try_resolve(server.dns, "+tcp web.service.hive A")?.join(" "))
    }),
    ("the list", |server| server.get("/api/v1/services")),
    ("Consul's health", |server| {
        server.ask_consul("/v1/health/service/web?stale")
    }),
    ("Consul's catalog", |server| {
        server.ask_consul("/v1/catalog/service/web?stale")
    }),
    ("a blocking query", |server| {
        server.ask_consul("/v1/health/service/web?stale&index=1&wait=1m")
    }),
    ("a template", |server| {
        server.get("/healthz")?;
        let output = run(
            &server.host,
            &format!(
                "watch --once --template {}",
                server.host.path("template").display()
            ),
        );
        (output.status == 0).then_some(output.stdout)
    }),
    (HOSTS_FILE, |server| {
        fs::read_to_string(server.host.path("hosts")).ok()
    }),
];

impl Server {
    fn join(voter: &Host) -> Self {
        let [dns, consul] = [(); 2].map(|()| SocketAddr::from(([127, 0, 0, 1], free_port())));
        let host = Host::new();
        let roles = "host,dns_processor,consul_api,hosts_file";
        let token = voter.create_token(&["--roles", roles]);
        let file = host.path("hosts");
        let settings = format!(
            "--set dns_processor.listen={dns} --set consul_api.listen={consul} --set hosts_file.path={}",
            file.display()
        );
        host.join(
            &format!("{token} --roles {roles} {settings}")
                .split(' ')
                .collect::<Vec<_>>(),
            "server",
        )
        .success();
        write_host_file(&host, OWN_FILE);
        fs::write(
            host.path("template"),
            "{% for one in service('web') %}{{ one.address }} {% endfor %}.",
        )
        .unwrap();
        Server { host, dns, consul }
    }

    fn get(&self, path: &str) -> Option<String> {
        let (status, body) = try_send(&self.host.path("data/hivemind.sock"), "GET", path, "")?;
        (status == 200).then_some(body)
    }

    fn ask_consul(&self, path: &str) -> Option<String> {
        blocking_http::get(self.consul, path)
            .filter(|response| response.starts_with("HTTP/1.1 200"))
    }

    /// Asks more often than [`until`], because a wrong response may last only for milliseconds.
    fn first_answer(&self, read: Reader) -> Option<String> {
        let start = Instant::now();
        while start.elapsed() < TIMEOUT {
            if let Some(answer) = read(self) {
                return Some(answer);
            }
            thread::park_timeout(Duration::from_millis(2));
        }
        None
    }

    /// Starts the daemon while all readers ask.
    fn start(&self, occasion: &str, addresses: &[&str]) -> Process {
        let daemon = self.host.spawn_daemon(&[]);
        thread::scope(|scope| {
            for (reader, read) in READERS {
                scope.spawn(move || {
                    let answer = self
                        .first_answer(read)
                        .unwrap_or_else(|| panic!("{occasion}, {reader} does not answer"));
                    let expected = if reader == HOSTS_FILE {
                        &[OTHER_HOST, OWN_FILE]
                    } else {
                        addresses
                    };
                    for address in expected {
                        assert!(
                            answer.contains(address),
                            "{occasion}, {reader} lacks {address}: {answer}"
                        );
                    }
                });
            }
        });
        fs::remove_file(self.host.path("hosts")).unwrap();
        daemon
    }
}

fn write_host_file(host: &Host, address: &str) {
    fs::write(
        host.path("hosts.d/host.toml"),
        format!("addresses = ['{address}']\n[[service]]\nname = 'web'\nport = 80\n"),
    )
    .unwrap();
}

#[test]
fn the_first_answer_of_each_reader_has_each_source() {
    let voter = Host::new();
    let consul = SocketAddr::from(([127, 0, 0, 1], free_port()));
    let listen = format!("consul_api.listen={consul}");
    voter
        .init_with(&[
            "--roles",
            "host,consul_api",
            "--set",
            &listen,
            "--set",
            "http.anonymous=write",
        ])
        .success();
    write_host_file(&voter, OTHER_HOST);
    let voter_daemon = voter.start_daemon();
    run(&voter, &format!("srv set web one http={REGISTRY}:80")).success();
    let outside = json!({ "Node": "outside", "Address": OUTSIDE_NODE, "Service": { "Service": "web", "Port": 80 } }).to_string();
    let register = || blocking_http::send(consul, "PUT /v1/catalog/register", "", &outside);
    until(
        || format!("the node is registered: {:?}", register()),
        || register().filter(|response| response.starts_with("HTTP/1.1 200")),
    );
    let server = Server::join(&voter);
    let mut addresses = vec![OTHER_HOST, OWN_FILE, REGISTRY, OUTSIDE_NODE];

    let daemon = server.start("at the first start", &addresses);
    run(
        &server.host,
        &format!("service create web --port 81 --id other --address {OWN_COMMAND}"),
    )
    .success();
    addresses.push(OWN_COMMAND);
    daemon.stop();
    server.start("after a restart", &addresses).kill();
    server.start("after a crash", &addresses).kill();

    voter.poll(&["members"], |list: &Value| list["total"] == 1);
    server.start("after a new join", &addresses).kill();

    run(
        &voter,
        &format!("srv set web two http={REGISTERED_MEANWHILE}:80"),
    )
    .success();
    addresses.push(REGISTERED_MEANWHILE);
    fs::remove_dir_all(server.host.path("data/table-copies")).unwrap();
    for file in ["data/cache", "data/cache.spare"] {
        fs::remove_file(server.host.path(file)).unwrap();
    }
    let daemon = server.start("without caches", &addresses);

    voter_daemon.kill();
    daemon.stop();
    server.start("without a quorum", &addresses).kill();
}
