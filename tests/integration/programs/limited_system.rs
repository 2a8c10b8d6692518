//! Machines without IPv6, and machines on which the limits of inotify are reached.

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::thread;

use hivemind_api::model::{Services, Status};
use hivemind_test_support::host::{Host, free_port};
use seccompiler::{apply_filter, compile_from_json};

/// A kernel without IPv6: `socket(AF_INET6, …)` fails with EAFNOSUPPORT.
const NO_IPV6: &str = r#"{ "main": { "mismatch_action": "allow", "match_action": { "errno": 97 },
    "filter": [{ "syscall": "socket", "args": [{ "index": 0, "type": "dword", "op": "eq", "val": 10 }] }] } }"#;
/// No free inotify instance: `inotify_init1` fails with EMFILE.
const NO_INOTIFY_INSTANCE: &str = r#"{ "main": { "mismatch_action": "allow", "match_action": { "errno": 24 }, "filter": [{ "syscall": "inotify_init1" }] } }"#;
/// No free inotify watch: `inotify_add_watch` fails with ENOSPC.
const NO_INOTIFY_WATCH: &str = r#"{ "main": { "mismatch_action": "allow", "match_action": { "errno": 28 }, "filter": [{ "syscall": "inotify_add_watch" }] } }"#;

/// Runs a part of a test in which a system call fails, also in the programs that it starts.
fn with_filter<T: Send>(filter: &str, run: impl FnOnce() -> T + Send) -> T {
    let architecture = std::env::consts::ARCH.try_into().unwrap();
    let filters = compile_from_json(filter.as_bytes(), architecture).unwrap();
    let run = || {
        apply_filter(&filters["main"]).unwrap();
        run()
    };
    thread::scope(|scope| scope.spawn(run).join())
        .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

#[test]
fn a_host_without_ipv6_joins_and_runs() {
    let (voter, _daemon) = Host::first_voter();
    let token = voter.create_token(&["--roles", "dns_processor"]);
    let dns = Host::new();
    let peer_port = free_port();
    let dns_port = free_port();
    let listen = format!("[::]:{peer_port}");
    let address = format!("127.0.0.1:{peer_port}");
    let data_dir = dns.data_dir();
    let dns_listen = format!("dns_processor.listen=127.0.0.1:{dns_port},[::1]:{dns_port}");
    let node_args = [
        "--name",
        "dns1",
        "--listen",
        &listen,
        "--address",
        &address,
        "--http-listen",
        "[::1]:0",
        "--data-dir",
        &data_dir,
    ];
    with_filter(NO_IPV6, || {
        assert!(std::net::UdpSocket::bind("[::]:0").is_err());
        dns.hivemind(
            &[
                &[
                    "join",
                    &token,
                    "--roles",
                    "dns_processor",
                    "--set",
                    &dns_listen,
                ],
                &node_args[..],
            ]
            .concat(),
        )
        .success();
        let doctor = dns.hivemind(&["doctor"]).success();
        assert!(
            doctor.contains("ok    peers") && doctor.contains("ok    http"),
            "{doctor}"
        );
        dns.start_daemon().stop();
    });
}

#[test]
fn without_ipv6_no_ipv6_address_is_local() {
    with_filter(NO_IPV6, || {
        let is_local = |text: &str| hivemind_base::net::is_local_address(text.parse().unwrap());
        assert_eq!(
            ["::1", "fd00::1", "127.0.0.1"].map(is_local),
            [false, false, true]
        );
    });
}

#[test]
fn without_ipv6_a_failed_connection_reports_the_error_of_ipv4() {
    let closed = tokio::net::TcpSocket::new_v4().unwrap();
    closed.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let ipv4 = closed.local_addr().unwrap();
    let ipv6: SocketAddr = format!("[::1]:{}", ipv4.port()).parse().unwrap();
    with_filter(NO_IPV6, || {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .unwrap();
        for addresses in [[ipv4, ipv6], [ipv6, ipv4]] {
            let error = runtime
                .block_on(hivemind_base::net::connect(&addresses))
                .unwrap_err();
            assert_eq!(error.kind(), ErrorKind::ConnectionRefused, "{addresses:?}");
        }
    });
}

#[test]
fn without_ipv6_listeners_for_both_families_do_not_collide() {
    let host = Host::new();
    host.init_with(&["--roles", "host,consul_api"]).success();
    let mut settings = format!("syslog.listen = ['app=[::]:{}']\n", free_port());
    for name in [
        "http.plaintext",
        "http.metrics_listen",
        "roles.consul_api.listen",
    ] {
        let port = free_port();
        settings.push_str(&format!("{name} = ['[::1]:{port}', '127.0.0.1:{port}']\n"));
    }
    std::fs::create_dir_all(host.path("conf.d")).unwrap();
    std::fs::write(host.path("conf.d/listeners.toml"), settings).unwrap();
    with_filter(NO_IPV6, || {
        let _daemon = host.start_daemon();
        host.hivemind(&["kv", "set", "color", "blue"]).success();
        host.poll(&["status"], |status: &Status| status.problems.is_empty());
    });
}

#[test]
fn host_files_are_published_without_inotify_and_the_status_says_so() {
    let (voter, _daemon) = Host::first_voter();
    let token = voter.create_token(&["--uses", "2"]);
    for (name, filter) in [("web1", NO_INOTIFY_INSTANCE), ("web2", NO_INOTIFY_WATCH)] {
        let web = Host::new();
        web.join(&[&token], name).success();
        let _web_daemon = with_filter(filter, || web.start_daemon());
        let file =
            format!("addresses = [\"10.0.0.1\"]\n\n[[service]]\nname = \"{name}\"\nport = 80\n");
        std::fs::write(web.path(&format!("hosts.d/{name}.toml")), file).unwrap();
        voter.poll(&["services"], |services: &Services| {
            services.services.iter().any(|service| service.name == name)
        });
        let status = web.poll(&["status"], |status: &Status| !status.problems.is_empty());
        assert!(
            status.problems[0]
                .message
                .contains("fs.inotify.max_user_instances"),
            "{status:?}"
        );
        let doctor = web.hivemind(&["doctor"]);
        assert!(
            doctor.stdout.contains("fs.inotify.max_user_instances"),
            "{doctor:?}"
        );
    }
}
