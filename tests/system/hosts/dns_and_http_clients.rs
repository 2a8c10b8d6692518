//! Real clients of the DNS server and the HTTP API, with the configurations of
//! `docs/guides/resolvers.md`.

use std::collections::BTreeSet;
use std::fs;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::process::Command;

use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::host::Host;
use hivemind_test_support::network::{Family, VirtualNetwork};
use hivemind_test_support::process::Process;
use hivemind_test_support::time_limit::TimedCommand as _;
use hivemind_test_support::wait::{TIMEOUT, until};

/// A number of addresses that do not fit into an answer over UDP without EDNS, which has room for
/// about 29.
pub(crate) const ADDRESSES: usize = 64;
/// A number of SRV records that do not fit. There is room for about 14.
const INSTANCES: usize = 100;

/// A host with a DNS server on 127.0.0.1, on the ports 53 and 5300, and with the HTTP API on
/// port 6553.
pub(crate) struct Server {
    _daemon: Process,
    pub(crate) host: Host,
    _network: VirtualNetwork,
}

impl Server {
    /// Starts with a host that has [`ADDRESSES`] and one instance of the service `web`.
    pub(crate) fn start() -> Self {
        let network = VirtualNetwork::new();
        let host = Host::in_network(&network, 1, Family::V4);
        let listen = "dns_processor.listen=127.0.0.1:53,127.0.0.1:5300";
        host.set_up(&[
            "init",
            "--roles",
            "dns_processor,host",
            "--set",
            listen,
            "--set",
            "dns_processor.zones=hive.,consul.",
        ])
        .success();
        let daemon = host.start_daemon();
        let server = Server {
            _daemon: daemon,
            host,
            _network: network,
        };
        server.publish(ADDRESSES, 1);
        server.wait_for_answer(
            "127.0.0.1",
            "web.service.hive",
            &BTreeSet::from_iter(addresses(ADDRESSES)),
        );
        server
    }

    /// Publishes a number of addresses and of instances of the service `web`, each with its own
    /// port.
    fn publish(&self, address_count: usize, instances: usize) {
        let services = (1..=instances)
            .map(|number| format!("[[service]]\nname = \"web\"\nport = {}\n", 8000 + number));
        self.write(
            "hosts.d/h1.toml",
            &format!(
                "addresses = {:?}\n{}",
                addresses(address_count),
                services.collect::<String>()
            ),
        );
    }

    pub(crate) fn write(&self, name: &str, text: &str) -> String {
        fs::write(self.host.path(name), text).unwrap();
        self.host.path(name).display().to_string()
    }

    /// Starts a program on the host. Its output goes to the file `log`.
    fn spawn(&self, command: &mut Command) -> Process {
        let log = fs::OpenOptions::new()
            .create(true)
            .append(true)
            .open(self.host.path("clients.log"))
            .unwrap();
        let output = log.try_clone().unwrap();
        Process::spawn(command.stdout(output).stderr(log))
    }

    pub(crate) fn start_client(&self, program: &str, arguments: &[&str]) -> Process {
        self.spawn(self.host.namespaces.command(program).args(arguments))
    }

    /// The output of the programs that were started.
    pub(crate) fn log(&self) -> String {
        fs::read_to_string(self.host.path("clients.log")).unwrap_or_default()
    }

    /// The answers to the arguments of `dig`, which end with a type: the port of each SRV record,
    /// or else the last word. `None` after an error.
    pub(crate) fn dig(&self, resolver: &str, question: &str) -> Option<BTreeSet<String>> {
        let mut dig = self.host.namespaces.command("dig");
        dig.args([
            &format!("@{resolver}"),
            "+noall",
            "+comments",
            "+answer",
            "+tries=1",
            "+time=10",
        ])
        .args(question.split(' '));
        let output = CommandOutput::new(&dig.timed_output().unwrap()).stdout;
        if !output.contains("status: NOERROR") {
            return None;
        }
        let rtype = question.rsplit(' ').next();
        let records = output
            .lines()
            .filter(|line| !line.starts_with(';') && line.split_whitespace().nth(3) == rtype);
        let from_end = usize::from(rtype == Some("SRV"));
        records
            .map(|record| {
                record
                    .split_whitespace()
                    .nth_back(from_end)
                    .map(str::to_owned)
            })
            .collect()
    }

    /// Waits until a name has these IPv4 addresses.
    pub(crate) fn wait_for_answer(&self, resolver: &str, name: &str, data: &BTreeSet<String>) {
        let ask = || self.dig(resolver, &format!("{name} A"));
        let description = || {
            format!(
                "{resolver} answers {data:?} for {name}, not {:?}\n{}\n{}",
                ask(),
                self.log(),
                self.host.log()
            )
        };
        until(description, || ask().filter(|found| found == data));
    }
}

/// A page below `docs`.
pub(crate) fn manual_page(path: &str) -> String {
    fs::read_to_string(
        Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("../docs")
            .join(path),
    )
    .unwrap()
}

/// The sorted addresses of the host, if it has `count`.
pub(crate) fn addresses(count: usize) -> Vec<String> {
    let addresses: BTreeSet<String> = (1..=count)
        .map(|number| format!("10.1.0.{number}"))
        .collect();
    addresses.into_iter().collect()
}

/// The example in `docs/guides/resolvers.md` for the file at this path.
pub(crate) fn documented_config(path: &str) -> String {
    let manual = manual_page("guides/resolvers.md");
    let start = manual
        .find(&format!("\n# {path}"))
        .unwrap_or_else(|| panic!("docs/guides/resolvers.md has no example for {path}"));
    manual[start..].split("```").next().unwrap().to_owned()
}

#[test]
fn musl_programs_get_addresses_of_a_service_that_does_not_fit_into_a_packet() {
    let server = Server::start();
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/system/hosts/getaddrinfo.c");
    let program = server.host.path("getaddrinfo");
    let compiler = Command::new("musl-gcc")
        .args(["-static", "-o"])
        .args([&program, &source])
        .timed_output();
    CommandOutput::new(&compiler.expect("musl-gcc is missing: ./test full installs it")).success();
    let config = server.write("resolv.conf", "nameserver 127.0.0.1\n");
    server
        .host
        .namespaces
        .sh(&format!("mount --bind {config} /etc/resolv.conf"));
    let addresses = server
        .host
        .namespaces
        .sh(&format!("{} web.service.hive", program.display()));
    assert!(addresses.lines().count() > 20, "{addresses}");
}

/// Sends a command to HAProxy's socket.
pub(crate) fn ask_haproxy(socket: &Path, command: &str) -> Option<String> {
    let mut stream = UnixStream::connect(socket).ok()?;
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    stream.write_all(format!("{command}\n").as_bytes()).ok()?;
    let mut output = String::new();
    stream.read_to_string(&mut output).ok()?;
    Some(output)
}

#[test]
fn haproxy_finds_the_instances_of_a_service_and_checks_the_node() {
    let server = Server::start();
    let socket = server.host.path("haproxy.sock");
    let checks = ["", "/healthz", "/readyz", "GET /readyz", "GET /metrics"];
    let check = |(number, check)| {
        format!(
            "backend check{number}\n  option httpchk {check}\n  server node 127.0.0.1:6553 check inter 1s\n\n"
        )
    };
    let config = format!(
        "global\n  stats socket {}\ndefaults\n  mode http\n  timeout connect 5s\n  timeout client 5s\n  timeout server 5s\n
resolvers udp\n  nameserver dns1 127.0.0.1:5300\n
backend addresses_over_udp\n  server-template web {ADDRESSES} web.service.hive:80 resolvers udp init-addr none\n
backend instances_over_udp\n  server-template web {INSTANCES} _web._tcp.service.hive resolvers udp resolve-opts allow-dup-ip init-addr none\n
{}",
        socket.display(),
        checks.iter().enumerate().map(check).collect::<String>()
    );
    let config = server.write("haproxy.cfg", &config);
    let documented = server.write(
        "documented.cfg",
        &documented_config("/etc/haproxy/haproxy.cfg"),
    );
    let _haproxy = server.start_client("haproxy", &["-db", "-f", &config, "-f", &documented]);
    let resolved = |backend: &str| {
        let state =
            ask_haproxy(&socket, &format!("show servers state {backend}")).unwrap_or_default();
        let addresses = state
            .lines()
            .filter_map(|line| line.split(' ').nth(4))
            .filter(|address| address.starts_with("10.1."));
        addresses.count()
    };
    let wait_until_resolved = |backend: &str, count: usize| {
        until(
            || {
                format!(
                    "{count} servers of {backend}, not {}\n{}",
                    resolved(backend),
                    server.log()
                )
            },
            || (resolved(backend) >= count).then_some(()),
        );
    };
    wait_until_resolved("addresses_over_udp", 20);
    server.publish(1, INSTANCES);
    wait_until_resolved("instances_over_udp", 10);
    wait_until_resolved("web", INSTANCES);
    for (number, check) in checks.iter().enumerate() {
        let statistics = || ask_haproxy(&socket, &format!("show stat check{number} 4 -1"));
        let has_passed = || statistics()?.contains(",L7OK,").then_some(());
        until(
            || {
                format!(
                    "`option httpchk {check}` passes: {:?}\n{}",
                    statistics(),
                    server.log()
                )
            },
            has_passed,
        );
    }
}

#[test]
fn event_streams_pass_through_nginx_at_once() {
    let server = Server::start();
    let folder = server.host.path("nginx");
    fs::create_dir(&folder).unwrap();
    let socket = folder.join("socket");
    let config = format!(
        "daemon off; master_process off; user root; pid {0}/pid; error_log stderr;\nevents {{}}\nhttp {{\n  access_log off; client_body_temp_path {0}/a; \
         proxy_temp_path {0}/b; fastcgi_temp_path {0}/c; uwsgi_temp_path {0}/d; scgi_temp_path {0}/e;\n  \
         server {{ listen unix:{1}; location / {{ proxy_pass http://127.0.0.1:6553; }} }}\n}}\n",
        folder.display(),
        socket.display()
    );
    let config = server.write("nginx.conf", &config);
    let _nginx = server.start_client("nginx", &["-e", "stderr", "-c", &config]);
    for path in ["/api/v1/events", "/api/v1/configs"] {
        let mut stream = until(
            || "nginx listens".to_owned(),
            || UnixStream::connect(&socket).ok(),
        );
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        stream
            .write_all(
                format!("GET {path} HTTP/1.0\r\nAccept: text/event-stream\r\n\r\n").as_bytes(),
            )
            .unwrap();
        let mut lines = BufReader::new(stream)
            .lines()
            .map(|line| line.expect("the stream starts in time"));
        assert_eq!(lines.next().as_deref(), Some("HTTP/1.1 200 OK"));
        assert!(lines.any(|line| line.starts_with("id: ")), "{path}");
    }
}
