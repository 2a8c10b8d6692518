//! Real clients of the DNS server and the HTTP API, with the configurations of `docs/guides/resolvers.md`.

use std::collections::BTreeSet;
use std::fs;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::Command;

use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::host::Host;
use hivemind_test_support::network::{Family, VirtualNetwork};
use hivemind_test_support::process::Process;
use hivemind_test_support::time_limit::TimedCommand as _;
use hivemind_test_support::wait::{TIMEOUT, until};

/// A number of addresses that do not fit into an answer over UDP without EDNS, which has room for about 29.
const ADDRESSES: usize = 64;
/// A number of SRV records that do not fit. There is room for about 14.
const INSTANCES: usize = 100;
const OTHER_NAME: &str = "www.example.org";
const OTHER_ADDRESS: &str = "1.2.3.4";

/// A host with a DNS server on 127.0.0.1, on the ports 53 and 5300, and with the HTTP API on port 6553.
struct Server {
    _daemon: Process,
    host: Host,
    _network: VirtualNetwork,
}

impl Server {
    /// Starts with a host that has [`ADDRESSES`] and one instance of the service `web`.
    fn start() -> Self {
        let network = VirtualNetwork::new();
        let host = Host::in_network(&network, 1, Family::V4);
        host.set_up(&["init", "--roles", "dns_processor,host", "--set", "dns_processor.listen=127.0.0.1:53,127.0.0.1:5300"]).success();
        let daemon = host.start_daemon();
        let server = Server { _daemon: daemon, host, _network: network };
        server.publish(ADDRESSES, 1);
        server.wait_for_answer("127.0.0.1", "web.service.hive", &addresses(ADDRESSES));
        server
    }

    /// Publishes a number of addresses and of instances of the service `web`, each with its own port.
    fn publish(&self, address_count: usize, instances: usize) {
        let services = (1..=instances).map(|number| format!("[[service]]\nname = \"web\"\nport = {}\n", 8000 + number));
        self.write("hosts.d/h1.toml", &format!("addresses = {:?}\n{}", addresses(address_count), services.collect::<String>()));
    }

    fn write(&self, name: &str, text: &str) -> String {
        fs::write(self.host.path(name), text).unwrap();
        self.host.path(name).display().to_string()
    }

    /// Starts a program on the host. Its output goes to the file `log`.
    fn spawn(&self, command: &mut Command) -> Process {
        let log = fs::OpenOptions::new().create(true).append(true).open(self.host.path("clients.log")).unwrap();
        let output = log.try_clone().unwrap();
        Process::spawn(command.stdout(output).stderr(log))
    }

    fn start_client(&self, program: &str, arguments: &[&str]) -> Process {
        self.spawn(self.host.namespaces.command(program).args(arguments))
    }

    /// The sorted data of the answer to a query for this name, or for the name of this address. Empty after an error.
    fn dig(&self, resolver: &str, name: &str) -> Vec<String> {
        let mut dig = self.host.namespaces.command("dig");
        dig.args([&format!("@{resolver}"), "+noall", "+comments", "+answer", "+tries=1", "+time=2"]);
        if name.starts_with("10.") {
            dig.arg("-x");
        }
        dig.arg(name);
        let output = CommandOutput::new(&dig.timed_output().unwrap()).stdout;
        let records = output.lines().filter(|line| output.contains("status: NOERROR") && !line.is_empty() && !line.starts_with(';'));
        let data: BTreeSet<String> = records.filter_map(|record| record.split_whitespace().last()).map(str::to_owned).collect();
        data.into_iter().collect()
    }

    /// Waits until the answer has this data, in the order of [`dig`](Self::dig).
    fn wait_for_answer(&self, resolver: &str, name: &str, data: &[String]) {
        let log = || fs::read_to_string(self.host.path("clients.log")).unwrap_or_default();
        let description = || format!("{resolver} answers {data:?} for {name}, not {:?}\n{}", self.dig(resolver, name), log());
        until(description, || (self.dig(resolver, name) == data).then_some(()));
    }

    /// Waits until a resolver knows the names of the cluster and other names.
    fn check_resolver(&self, resolver: &str) {
        self.wait_for_answer(resolver, "h1.node.hive", &addresses(ADDRESSES));
        self.wait_for_answer(resolver, "web.service.hive", &addresses(ADDRESSES));
        self.wait_for_answer(resolver, "10.1.0.7", &["h1.node.hive.".to_owned()]);
        self.wait_for_answer(resolver, OTHER_NAME, &[OTHER_ADDRESS.to_owned()]);
    }
}

/// The sorted addresses of the host, if it has `count`.
fn addresses(count: usize) -> Vec<String> {
    let addresses: BTreeSet<String> = (1..=count).map(|number| format!("10.1.0.{number}")).collect();
    addresses.into_iter().collect()
}

/// The example in `docs/guides/resolvers.md` for the file at this path.
fn documented_config(path: &str) -> String {
    let manual = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/guides/resolvers.md")).unwrap();
    let start = manual.find(&format!("\n# {path}\n")).unwrap_or_else(|| panic!("docs/guides/resolvers.md has no example for {path}"));
    manual[start..].split("```").next().unwrap().to_owned()
}

/// The program of systemd-resolved: the installed one, or the one that `./test full` unpacks.
fn resolved_program() -> PathBuf {
    let unpacked = Path::new(env!("CARGO_MANIFEST_DIR")).join("../target/systemd-resolved");
    let folders = ["/usr/lib/systemd".into(), "/lib/systemd".into(), unpacked.join("usr/lib/systemd"), unpacked.join("lib/systemd")];
    let mut programs = folders.into_iter().map(|folder: PathBuf| folder.join("systemd-resolved"));
    programs.find(|program| program.exists()).expect("systemd-resolved is missing; run ./test full once to unpack it")
}

#[test]
fn resolvers_with_the_documented_configurations_know_the_names_of_the_cluster_and_all_others() {
    let server = Server::start();
    // The resolver of the network. It knows no names of the cluster.
    let address = |name: &str, address: &str| format!("--address=/{name}/{address}");
    let dnsmasq = ["--no-daemon", "--log-facility=-", "--user=root", "--no-resolv", "--no-hosts", "--bind-interfaces"];
    let network_resolver =
        ["--conf-file=/dev/null", "--listen-address=10.0.0.1", &address(OTHER_NAME, OTHER_ADDRESS), &address("hive", "")];
    let _network_resolver = server.start_client("dnsmasq", &[&dnsmasq[..], &network_resolver].concat());
    server.wait_for_answer("10.0.0.1", OTHER_NAME, &[OTHER_ADDRESS.to_owned()]);

    let config = server.write("dnsmasq.conf", &documented_config("/etc/dnsmasq.d/hivemind.conf"));
    let forwarding = [&format!("--conf-file={config}"), "--listen-address=127.0.0.2", "--server=10.0.0.1", "--stop-dns-rebind"];
    let _dnsmasq = server.start_client("dnsmasq", &[&dnsmasq[..], &forwarding].concat());
    server.check_resolver("127.0.0.2");

    let config = server.write("hivemind.conf", &documented_config("/etc/unbound/unbound.conf.d/hivemind.conf"));
    // As in Debian, it validates DNSSEC from the root.
    let main_config = format!(
        "server:\n  interface: 127.0.0.3\n  username: \"\"\n  chroot: \"\"\n  directory: \"\"\n  pidfile: \"\"\n  use-syslog: no\n  \
         trust-anchor: \". DS 20326 8 2 E06D44B80B8F1D39A95C0B0D7C65D08458E880409BBC683457104237C7F8EC8D\"\n  \
         domain-insecure: \"example.org.\"\ninclude: \"{config}\"\nforward-zone:\n  name: \".\"\n  forward-addr: 10.0.0.1\n"
    );
    let config = server.write("unbound.conf", &main_config);
    let _unbound = server.start_client("unbound", &["-d", "-c", &config]);
    server.check_resolver("127.0.0.3");

    let config = server.write("resolved.conf", &documented_config("/etc/systemd/resolved.conf.d/hivemind.conf"));
    // systemd-networkd writes the resolver of a network to a file. Port 53 is opened for a user who is not root, as systemd-resolved requires.
    server.host.namespaces.sh(&format!(
        "mount -t tmpfs none /etc/systemd; mkdir /etc/systemd/resolved.conf.d; cp {config} /etc/systemd/resolved.conf.d/hivemind.conf
         mount -t tmpfs none /run; mkdir -p /run/systemd/resolve /run/systemd/netif/links
         link=$(ip -o link show eth0 | cut -d: -f1)
         printf 'ADMIN_STATE=configured\\nOPER_STATE=routable\\nDNS=10.0.0.1\\n' > /run/systemd/netif/links/$link
         chmod -R a+rwX /run/systemd; echo 0 > /proc/sys/net/ipv4/ip_unprivileged_port_start"
    ));
    let program = resolved_program().display().to_string();
    let _resolved = server.start_client("unshare", &["--user", "--map-user=1", "--keep-caps", "--", &program]);
    server.check_resolver("127.0.0.53");
}

#[test]
fn musl_programs_get_addresses_of_a_service_that_does_not_fit_into_a_packet() {
    let server = Server::start();
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/system/hosts/getaddrinfo.c");
    let program = server.host.path("getaddrinfo");
    let compiler = Command::new("musl-gcc").args(["-static", "-o"]).args([&program, &source]).timed_output();
    CommandOutput::new(&compiler.expect("musl-gcc is missing: ./test full installs it")).success();
    let config = server.write("resolv.conf", "nameserver 127.0.0.1\n");
    server.host.namespaces.sh(&format!("mount --bind {config} /etc/resolv.conf"));
    let addresses = server.host.namespaces.sh(&format!("{} web.service.hive", program.display()));
    assert!(addresses.lines().count() > 20, "{addresses}");
}

/// Sends a command to HAProxy's socket.
fn ask_haproxy(socket: &Path, command: &str) -> Option<String> {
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
    let check =
        |(number, check)| format!("backend check{number}\n  option httpchk {check}\n  server node 127.0.0.1:6553 check inter 1s\n\n");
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
    let documented = server.write("documented.cfg", &documented_config("/etc/haproxy/haproxy.cfg"));
    let _haproxy = server.start_client("haproxy", &["-db", "-f", &config, "-f", &documented]);
    let resolved = |backend: &str| {
        let state = ask_haproxy(&socket, &format!("show servers state {backend}")).unwrap_or_default();
        let addresses = state.lines().filter_map(|line| line.split(' ').nth(4)).filter(|address| address.starts_with("10.1."));
        addresses.count()
    };
    let log = || fs::read_to_string(server.host.path("clients.log")).unwrap_or_default();
    let wait_until_resolved = |backend: &str, count: usize| {
        until(
            || format!("{count} servers of {backend}, not {}\n{}", resolved(backend), log()),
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
        until(|| format!("`option httpchk {check}` passes: {:?}\n{}", statistics(), log()), has_passed);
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
        let mut stream = until(|| "nginx listens".to_owned(), || UnixStream::connect(&socket).ok());
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        stream.write_all(format!("GET {path} HTTP/1.0\r\nAccept: text/event-stream\r\n\r\n").as_bytes()).unwrap();
        let mut lines = BufReader::new(stream).lines().map(|line| line.expect("the stream starts in time"));
        assert_eq!(lines.next().as_deref(), Some("HTTP/1.1 200 OK"));
        assert!(lines.any(|line| line.starts_with("id: ")), "{path}");
    }
}
