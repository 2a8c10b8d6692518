//! Each kind of name in `docs/guides/resolvers.md`, behind each resolver of that page.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use hivemind_test_support::process::Process;
use hivemind_test_support::wait::until;

use crate::dns_and_http_clients::{
    ADDRESSES, Server, addresses, ask_haproxy, documented_config, manual_page,
};

/// The instances of the service `large`. Their addresses do not fit into any answer over UDP.
const LARGE: usize = 200;
const DNSMASQ: [&str; 6] = [
    "--no-daemon",
    "--log-facility=-",
    "--user=root",
    "--no-resolv",
    "--no-hosts",
    "--bind-interfaces",
];

const HOST_FILE: &str = r#"
service = [
    { name = "api", port = 81, address = "10.3.0.1", tags = ["v1.2", "blue"] },
    { name = "api", port = 82, address = "fd03::2" },
    { name = "db", port = 5431, address = "db1.example.org", tags = ["primary"] },
    { name = "db", port = 5432, address = "db2.example.org" },
    { name = "inner", port = 83, address = "printer.hive" },
    { name = "mixed", port = 84, address = "10.3.0.4" },
    { name = "mixed", port = 85, address = "db1.example.org" },
    { name = "hidden", port = 86, address = "hidden1.example.org" },
    { name = "hidden", port = 87, address = "hidden2.example.org" },
    LARGE
]
dns = [
    { name = "printer.hive", type = "A", data = "10.4.0.1" },
    { name = "printer.hive", type = "AAAA", data = "fd04::1" },
    { name = "printer.hive", type = "TXT", data = "colour" },
    { name = "printer.hive", type = "MX", data = "10 h1.node.hive." },
    { name = "_ipp._tcp.printer.hive", type = "SRV", data = "1 1 631 printer.hive." },
    { name = "1.0.4.10.in-addr.arpa", type = "PTR", data = "printer.hive." },
    { name = "alias.hive", type = "CNAME", data = "db.service.hive." },
    { name = "away.hive", type = "CNAME", data = "db2.example.org." },
]
"#;

/// A question, and the data that clients must get. For SRV records, these are the ports.
struct Case {
    /// A part of the row for this kind of name in the reference.
    kind: &'static str,
    name: &'static str,
    rtype: &'static str,
    data: BTreeSet<String>,
}

fn cases() -> Vec<Case> {
    let host = addresses(ADDRESSES - 1).join(" ");
    let large_addresses =
        Vec::from_iter((1..=LARGE).map(|number| format!("10.2.0.{number}"))).join(" ");
    let large_ports = Vec::from_iter((1..=LARGE).map(|number| number.to_string())).join(" ");
    let cases = [
        ("<host>.node", "h1.node.hive", "A", host.as_str()),
        ("<host>.node", "h1.node.hive", "AAAA", "fd01::1"),
        ("`<service>.service", "api.service.hive", "A", "10.3.0.1"),
        ("`<service>.service", "api.service.hive", "AAAA", "fd03::2"),
        ("`<service>.service", "api.service.hive", "SRV", "81 82"),
        (
            "`<service>.service",
            "db.service.hive",
            "A",
            "1.2.3.1 1.2.3.2",
        ),
        ("`<service>.service", "db.service.hive", "AAAA", "2001:2::2"),
        ("`<service>.service", "db.service.hive", "TXT", ""),
        ("`<service>.service", "db.service.hive", "SRV", "5431 5432"),
        ("`<service>.service", "inner.service.hive", "A", "10.4.0.1"),
        ("`<service>.service", "inner.service.hive", "SRV", "83"),
        ("`<service>.service", "mixed.service.hive", "A", "10.3.0.4"),
        ("`<service>.service", "mixed.service.hive", "SRV", "84 85"),
        ("`<service>.service", "hidden.service.hive", "SRV", "86 87"),
        (
            "`<service>.service",
            "large.service.hive",
            "A",
            &large_addresses,
        ),
        ("<tag>.<service>", "v1.2.api.service.hive", "A", "10.3.0.1"),
        ("<tag>.<service>", "primary.db.service.hive", "A", "1.2.3.1"),
        ("<tag>.<service>", "primary.db.service.hive", "SRV", "5431"),
        ("_<service>._tcp", "_api._blue.service.hive", "SRV", "81"),
        (
            "_<service>._tcp",
            "_db._tcp.service.hive",
            "SRV",
            "5431 5432",
        ),
        (
            "_<service>._tcp",
            "_large._tcp.service.hive",
            "SRV",
            &large_ports,
        ),
        ("`near`", "db.near.hive", "A", "1.2.3.1 1.2.3.2"),
        ("`near`", "_api._tcp.near.hive", "SRV", "81 82"),
        (".addr.", "0a030001.addr.hive", "A", "10.3.0.1"),
        (".ns.", "h1.ns.hive", "A", "10.0.0.1"),
        ("reverse names", "10.1.0.7", "PTR", "h1.node.hive."),
        ("reverse names", "fd01::1", "PTR", "h1.node.hive."),
        ("[[dns]]", "printer.hive", "A", "10.4.0.1"),
        ("[[dns]]", "printer.hive", "AAAA", "fd04::1"),
        ("[[dns]]", "printer.hive", "TXT", "\"colour\""),
        ("[[dns]]", "printer.hive", "MX", "h1.node.hive."),
        ("[[dns]]", "_ipp._tcp.printer.hive", "SRV", "631"),
        ("[[dns]]", "10.4.0.1", "PTR", "printer.hive."),
        ("[[dns]]", "alias.hive", "A", "1.2.3.1 1.2.3.2"),
        ("[[dns]]", "alias.hive", "SRV", "5431 5432"),
        ("[[dns]]", "away.hive", "A", "1.2.3.2"),
        ("[[dns]]", "away.hive", "CNAME", "db2.example.org."),
        (
            "`web.service.consul",
            "db.service.consul",
            "A",
            "1.2.3.1 1.2.3.2",
        ),
        (
            "`web.service.consul",
            "db.service.consul",
            "SRV",
            "5431 5432",
        ),
        ("_web._tcp.consul", "_api._tcp.consul", "SRV", "81 82"),
        (
            "consul.service.consul",
            "consul.service.consul",
            "SRV",
            "6550",
        ),
        (
            ".node.consul",
            "h1.example.org.node.consul",
            "AAAA",
            "fd01::1",
        ),
        (".addr.consul", "0a030001.addr.consul", "A", "10.3.0.1"),
    ];
    cases
        .map(|(kind, name, rtype, data)| Case {
            kind,
            name,
            rtype,
            data: words(data),
        })
        .into()
}

fn words(text: &str) -> BTreeSet<String> {
    text.split_whitespace().map(str::to_owned).collect()
}

impl Case {
    /// The backend of HAProxy with this name, if it can use such records.
    fn backend(&self) -> Option<String> {
        match self.rtype {
            "A" | "AAAA" => Some(format!("{}-{}", self.name, self.rtype)),
            "SRV" if self.name.starts_with('_') => Some(self.name.to_owned()),
            _ => None,
        }
    }
}

/// Starts a resolver for the network, and another for the DNS server's machine. The second does not
/// know the instances of `hidden`.
fn start_outside_resolvers(server: &Server) -> [Process; 2] {
    let known = [
        "--conf-file=/dev/null",
        "--local=/#/",
        "--host-record=db1.example.org,1.2.3.1",
        "--host-record=db2.example.org,1.2.3.2,2001:2::2",
    ];
    let of_network = [
        "--listen-address=10.0.0.1",
        "--host-record=hidden1.example.org,1.2.4.1",
        "--host-record=hidden2.example.org,1.2.4.2",
    ];
    let resolvers = [&of_network[..], &["--listen-address=127.0.0.4"]]
        .map(|own| server.start_client("dnsmasq", &[&DNSMASQ[..], &known, own].concat()));
    for address in ["10.0.0.1", "127.0.0.4"] {
        server.wait_for_answer(address, "db1.example.org", &words("1.2.3.1"));
    }
    let config = server.write("resolv.conf", "nameserver 127.0.0.4\n");
    server
        .host
        .namespaces
        .sh(&format!("mount --bind {config} /etc/resolv.conf"));
    resolvers
}

/// Writes an example of the guide, and repeats it for the zone `consul.`.
fn write_example(server: &Server, path: &str) -> String {
    let example = documented_config(path);
    server.write(
        &path.replace('/', "-"),
        &(example.clone() + &example.replace("hive", "consul")),
    )
}

fn start_dnsmasq(server: &Server) -> Process {
    let config = write_example(server, "/etc/dnsmasq.d/hivemind.conf");
    let forwarding = [
        &format!("--conf-file={config}"),
        "--listen-address=127.0.0.2",
        "--server=10.0.0.1",
        "--stop-dns-rebind",
    ];
    server.start_client("dnsmasq", &[&DNSMASQ[..], &forwarding].concat())
}

fn start_unbound(server: &Server) -> Process {
    let config = write_example(server, "/etc/unbound/unbound.conf.d/hivemind.conf");
    // As in Debian, it validates DNSSEC from the root.
    let main_config = format!(
        "server:\n  interface: 127.0.0.3\n  username: \"\"\n  chroot: \"\"\n  directory: \"\"\n  pidfile: \"\"\n  use-syslog: no\n  \
         trust-anchor: \". DS 20326 8 2 E06D44B80B8F1D39A95C0B0D7C65D08458E880409BBC683457104237C7F8EC8D\"\n  \
         domain-insecure: \"example.org.\"\ninclude: \"{config}\"\nforward-zone:\n  name: \".\"\n  forward-addr: 10.0.0.1\n"
    );
    let config = server.write("unbound.conf", &main_config);
    server.start_client("unbound", &["-d", "-c", &config])
}

/// The binary of systemd-resolved. If it is not installed, `./test full` unpacks it.
fn resolved_program() -> PathBuf {
    let unpacked = Path::new(env!("CARGO_MANIFEST_DIR")).join("../target/systemd-resolved");
    let folders = [
        "/usr/lib/systemd".into(),
        "/lib/systemd".into(),
        unpacked.join("usr/lib/systemd"),
        unpacked.join("lib/systemd"),
    ];
    let mut programs = folders
        .into_iter()
        .map(|folder: PathBuf| folder.join("systemd-resolved"));
    programs
        .find(|program| program.exists())
        .expect("systemd-resolved is missing; run ./test full once to unpack it")
}

fn start_resolved(server: &Server) -> Process {
    let config = write_example(server, "/etc/systemd/resolved.conf.d/hivemind.conf");
    // systemd-networkd writes the resolver of a network to a file. Port 53 is opened for a user who
    // is not root, as systemd-resolved requires.
    server.host.namespaces.sh(&format!(
        "mount -t tmpfs none /etc/systemd; mkdir /etc/systemd/resolved.conf.d; cp {config} /etc/systemd/resolved.conf.d/hivemind.conf
         mount -t tmpfs none /run; mkdir -p /run/systemd/resolve /run/systemd/netif/links
         link=$(ip -o link show eth0 | cut -d: -f1)
         printf 'ADMIN_STATE=configured\\nOPER_STATE=routable\\nDNS=10.0.0.1\\n' > /run/systemd/netif/links/$link
         chmod -R a+rwX /run/systemd; echo 0 > /proc/sys/net/ipv4/ip_unprivileged_port_start"
    ));
    let program = resolved_program().display().to_string();
    server.start_client(
        "unshare",
        &["--user", "--map-user=1", "--keep-caps", "--", &program],
    )
}

/// Asks until clients have got all of `expected`. No answer may be empty, or have other data.
fn check_spread(server: &Server, resolver: &str, question: &str, expected: &BTreeSet<String>) {
    let mut missing = expected.clone();
    until(
        || {
            format!(
                "{resolver} answers all of {expected:?} for {question}\n{}",
                server.log()
            )
        },
        || {
            let found = server.dig(resolver, question).unwrap_or_default();
            assert!(
                !found.is_empty() && found.is_subset(expected),
                "{question} at {resolver}: {found:?}\n{}",
                server.log()
            );
            missing.retain(|data| !found.contains(data));
            missing.is_empty().then_some(())
        },
    );
}

/// Requires the first answer to be right: a retry could outlast a wrong record in the cache.
fn check_resolver(server: &Server, resolver: &str, cases: &[Case]) {
    server.wait_for_answer(resolver, "hidden1.example.org", &words("1.2.4.1"));
    for Case {
        name, rtype, data, ..
    } in cases
    {
        let question = format!("{name} {rtype}");
        if question == "large.service.hive A" {
            // The C library sends no EDNS.
            for option in ["+noedns", "+edns"] {
                check_spread(
                    server,
                    resolver,
                    &format!("{option} {}", [question.as_str(); 20].join(" ")),
                    data,
                );
            }
        } else if question == "hidden.service.hive SRV" {
            // If the DNS server is slow, unbound retries its query for A records, and gets the
            // alias.
            let ask = || server.dig(resolver, &question);
            until(
                || format!("{question} at {resolver}: {:?}", ask()),
                || ask().filter(|found| found == data),
            );
        } else {
            let question = if *rtype == "PTR" {
                format!("-x {question}")
            } else {
                question
            };
            assert_eq!(
                server.dig(resolver, &question).as_ref(),
                Some(data),
                "{question} at {resolver}\n{}",
                server.log()
            );
        }
    }
}

fn check_haproxy(server: &Server, cases: &[Case]) {
    let socket = server.host.path("haproxy.sock");
    let mut config = format!(
        "global\n  stats socket {}\n{}",
        socket.display(),
        documented_config("/etc/haproxy/haproxy.cfg")
    );
    for case in cases {
        let Some(backend) = case.backend() else {
            continue;
        };
        let options = match case.rtype {
            "A" => ":80 resolve-prefer ipv4",
            "AAAA" => ":80 resolve-prefer ipv6",
            _ => "",
        };
        let servers = case.data.len();
        writeln!(
            config,
            "backend {backend}\n  server-template s {servers} {}{options} resolvers hivemind init-addr none",
            case.name
        )
        .unwrap();
    }
    let _haproxy = server.start_client(
        "haproxy",
        &["-db", "-f", &server.write("haproxy.cfg", &config)],
    );
    for case in cases {
        let Some(backend) = case.backend() else {
            continue;
        };
        let found = || -> BTreeSet<String> {
            const ADDRESS: usize = 4;
            const PORT: usize = 18;
            let state =
                ask_haproxy(&socket, &format!("show servers state {backend}")).unwrap_or_default();
            let rows = state
                .lines()
                .skip(2)
                .map(|line| Vec::from_iter(line.split(' ')));
            let resolved = rows.filter(|row| row.len() > PORT && row[ADDRESS] != "-");
            resolved
                .map(|row| row[if case.rtype == "SRV" { PORT } else { ADDRESS }].to_owned())
                .collect()
        };
        until(
            || format!("{backend} has {:?}, not {:?}", case.data, found()),
            || (found() == case.data).then_some(()),
        );
    }
}

fn assert_each_kind_has_a_case(cases: &[Case]) {
    let reference = manual_page("guides/resolvers.md");
    for heading in ["## DNS names", "### Consul's DNS names"] {
        let (_, section) = reference.split_once(heading).unwrap();
        let table = section
            .lines()
            .skip_while(|line| !line.starts_with('|'))
            .take_while(|line| line.starts_with('|'));
        for row in table.skip(2) {
            assert!(
                cases.iter().any(|case| row.contains(case.kind)),
                "no case for {row}"
            );
        }
    }
}

#[test]
fn each_kind_of_name_works_behind_each_resolver_of_the_manual() {
    let cases = cases();
    assert_each_kind_has_a_case(&cases);
    let server = Server::start();
    let _outside = start_outside_resolvers(&server);
    let large = Vec::from_iter((1..=LARGE).map(|number| {
        format!("{{ name = 'large', port = {number}, address = '10.2.0.{number}' }}")
    }));
    let own = [addresses(ADDRESSES - 1), vec!["fd01::1".to_owned()]].concat();
    server.write(
        "hosts.d/h1.toml",
        &format!(
            "addresses = {own:?}{}",
            HOST_FILE.replace("LARGE", &large.join(",\n"))
        ),
    );
    server.wait_for_answer("127.0.0.1", "inner.service.hive", &words("10.4.0.1"));
    // A busy machine can make a lookup slower than a query waits.
    server.wait_for_answer("127.0.0.1", "db.service.hive", &words("1.2.3.1 1.2.3.2"));

    let check_aliases = |resolver: &str| {
        check_spread(
            &server,
            resolver,
            "hidden.service.hive A",
            &words("1.2.4.1 1.2.4.2"),
        )
    };
    for resolver in manual_page("guides/resolvers.md")
        .lines()
        .filter_map(|line| line.strip_prefix("## "))
        .filter(|heading| *heading != "DNS names")
    {
        match resolver {
            "systemd-resolved" => {
                let _resolved = start_resolved(&server);
                check_resolver(&server, "127.0.0.53", &cases);
                check_aliases("127.0.0.53");
            }
            "unbound" => {
                let _unbound = start_unbound(&server);
                check_resolver(&server, "127.0.0.3", &cases);
                check_aliases("127.0.0.3");
            }
            "dnsmasq" => {
                let _dnsmasq = start_dnsmasq(&server);
                check_resolver(&server, "127.0.0.2", &cases);
            }
            "HAProxy" => check_haproxy(&server, &cases),
            other => panic!("the resolver {other} has no test"),
        }
    }
}
