//! The role `nginx` with a real nginx: a request reaches the service that a host file names.

use std::fs::{self, Permissions};
use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use hivemind_api::model::{Problems, Services};
use hivemind_daemon::settings_file::NodeSettings;
use hivemind_nginx::PrivateNginx;
use hivemind_test_support::host::{Host, free_port, instance, send};
use hivemind_test_support::wait;
use hivemind_test_support::wait::TIMEOUT;
use serde_json::Value;

/// Responds to each connection with a fixed text. Returns the port.
fn start_backend(address: &str, body: &'static str) -> u16 {
    let listener = TcpListener::bind(address).unwrap();
    let port = listener.local_addr().unwrap().port();
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            let mut stream = stream.unwrap();
            let _ = stream.read(&mut [0; 4096]);
            let _ = write!(
                stream,
                "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{body}",
                body.len()
            );
        }
    });
    port
}

/// Sends a request. Empty if nginx does not listen yet.
fn get(address: SocketAddr, host: &str) -> String {
    let mut response = String::new();
    if let Ok(mut stream) = TcpStream::connect(address) {
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        let _ = write!(stream, "GET / HTTP/1.0\r\nHost: {host}\r\n\r\n");
        let _ = stream.read_to_string(&mut response);
    }
    response
}

fn host_file(address: &str, port: u16) -> String {
    let service =
        format!("addresses = [\"{address}\"]\n[[service]]\nname = \"web\"\nport = {port}\n");
    format!("{service}[[http]]\nnames = [\"www.example.org\"]\nservice = \"web\"\n")
}

/// A voter with the role `nginx`, and its own nginx.
struct Proxy {
    voter: Host,
    address: SocketAddr,
    runtime: tokio::runtime::Runtime,
    nginx: Option<PrivateNginx>,
}

impl Proxy {
    /// `roles` and `settings` are added to those of the proxy.
    fn new(roles: &str, settings: &[String]) -> Self {
        let address: SocketAddr = format!("127.0.0.1:{}", free_port()).parse().unwrap();
        let mut proxy = Proxy {
            voter: Host::new(),
            address,
            runtime: tokio::runtime::Runtime::new().unwrap(),
            nginx: None,
        };
        proxy.start_nginx();
        let settings = [
            proxy.nginx.as_ref().unwrap().role_settings().as_slice(),
            settings,
        ]
        .concat();
        let listen = format!("127.0.0.1:{}", free_port());
        let data_dir = proxy.voter.data_dir();
        let mut init = vec![
            "init",
            "--name",
            "eu1",
            "--listen",
            &listen,
            "--http-listen",
            "127.0.0.1:0",
            "--data-dir",
            &data_dir,
        ];
        let roles = format!("observer,host,nginx{roles}");
        init.extend(["--roles", &roles]);
        init.extend(settings.iter().flat_map(|setting| ["--set", setting]));
        proxy.voter.hivemind(&init).success();
        proxy
    }

    fn start_nginx(&mut self) {
        let folder = self.voter.path("nginx");
        let started = self.runtime.block_on(PrivateNginx::start(
            Path::new("/usr/sbin/nginx"),
            &folder,
            self.address,
        ));
        self.nginx = Some(started.unwrap());
    }

    fn publish(&self, address: &str, port: u16) {
        fs::write(
            self.voter.path("hosts.d/eu1.toml"),
            host_file(address, port),
        )
        .unwrap();
    }

    fn wait_for(&self, expected: &str) {
        let has_body = || {
            get(self.address, "www.example.org")
                .ends_with(&format!("\r\n\r\n{expected}"))
                .then_some(())
        };
        wait::until(|| format!("nginx responds with {expected}"), has_body);
    }
}

#[test]
fn a_change_of_a_host_file_travels_to_the_clients_of_nginx() {
    let mut proxy = Proxy::new("", &[]);
    proxy.publish("127.0.0.1", start_backend("127.0.0.1:0", "first"));
    let _daemon = proxy.voter.start_daemon();
    proxy.wait_for("first");
    proxy.publish("127.0.0.1", start_backend("127.0.0.1:0", "second"));
    proxy.wait_for("second");
    let doctor = proxy.voter.hivemind(&["doctor"]);
    assert!(
        doctor.stdout.contains("includes the file of hivemind"),
        "{doctor:?}"
    );

    let proxy_step_is = |status: &'static str| {
        move |found: &Value| {
            found["steps"][2]["step"] == "proxy" && found["steps"][2]["status"] == status
        }
    };
    proxy
        .voter
        .poll(&["explain", "www.example.org"], proxy_step_is("ok"));

    // Without nginx, the problem says what to do, until nginx is back.
    proxy.nginx = None;
    proxy
        .voter
        .poll(&["explain", "www.example.org"], proxy_step_is("fail"));
    proxy.publish("127.0.0.1", start_backend("127.0.0.1:0", "third"));
    let has_problem = |list: &Problems| {
        list.problems
            .iter()
            .any(|problem| problem.problem.message.contains("nginx is not running"))
    };
    proxy.voter.poll(&["problems"], has_problem);
    proxy.start_nginx();
    proxy.wait_for("third");
    proxy
        .voter
        .poll(&["problems"], |list: &Problems| !has_problem(list));
}

#[test]
fn with_a_resolver_nginx_learns_new_addresses_without_a_reload() {
    let dns = format!("127.0.0.1:{}", free_port());
    let proxy = Proxy::new(
        ",dns_processor",
        &[
            format!("dns_processor.listen={dns}"),
            format!("nginx.resolver={dns}"),
        ],
    );
    let port = start_backend("127.0.0.1:0", "first");
    start_backend(&format!("127.0.0.2:{port}"), "second");
    proxy.publish("127.0.0.1", port);
    let daemon = proxy.voter.start_daemon();
    proxy.wait_for("first");
    let config = &proxy.nginx.as_ref().unwrap().files().config;
    let written = || std::fs::metadata(config).unwrap().modified().unwrap();
    let before = written();
    proxy.publish("127.0.0.2", port);
    proxy.wait_for("second");
    assert_eq!(written(), before);

    // Its only DNS server stops with the daemon, but not before nginx has the addresses.
    std::thread::scope(|scope| {
        scope.spawn(|| {
            wait::until(
                || "the DNS server stops".to_owned(),
                || TcpStream::connect_timeout(&dns.parse().unwrap(), wait::TIMEOUT).err(),
            );
            assert!(
                !std::fs::read_to_string(config)
                    .unwrap()
                    .contains("web.service.hive")
            );
        });
        daemon.stop();
    });
    proxy.wait_for("second");
}

#[test]
fn a_registered_service_gets_requests_until_it_is_deleted() {
    let proxy = Proxy::new("", &[]);
    let port = start_backend("127.0.0.1:0", "published");
    let other = start_backend("127.0.0.1:0", "registered");
    let _daemon = proxy.voter.start_daemon();
    send(
        &proxy.voter,
        "PUT",
        "/srv/web/host1",
        &instance("host1", &format!("http://localhost:{other}/")),
    );
    fs::write(
        proxy.voter.path("hosts.d/eu1.toml"),
        "[[http]]\nnames = [\"www.example.org\"]\nservice = \"web\"\n",
    )
    .unwrap();
    proxy.wait_for("registered");
    proxy.publish("127.0.0.1", port);
    proxy.wait_for("published");
    send(&proxy.voter, "DELETE", "/srv/web/host1", "");
    let services: Services = proxy
        .voter
        .poll(&["services"], |list: &Services| list.services.len() == 1);
    assert_eq!(services.services[0].registered, None);
    proxy.wait_for("published");
}

#[test]
fn reloaded_publishers_take_effect_and_explain_follows_the_proxy() {
    let dns = format!("dns_processor.listen=127.0.0.1:{}", free_port());
    let proxy = Proxy::new(",dns_processor", &[dns]);
    proxy.publish("127.0.0.1", start_backend("127.0.0.1:0", "first"));
    fs::write(
        proxy.voter.path("hosts.d/dns.toml"),
        "[[dns]]\nname = 'mail.hive.'\ntype = 'A'\ndata = '192.0.2.1'\n",
    )
    .unwrap();
    let _daemon = proxy.voter.start_daemon();
    proxy.wait_for("first");
    std::fs::create_dir_all(proxy.voter.path("conf.d")).unwrap();
    for (hosts, is_allowed) in [("us*", false), ("e?1", true)] {
        let settings = format!(
            "roles.nginx.publishers = ['example.org {hosts}']\nroles.dns_processor.publishers = ['mail.hive {hosts}']\n"
        );
        fs::write(proxy.voter.path("conf.d/publishers.toml"), settings).unwrap();
        proxy.voter.hivemind(&["reload"]).success();
        proxy.voter.poll(
            &["explain", "--offline", "www.example.org"],
            |found: &Value| found["published"][0]["left_out"].is_null() == is_allowed,
        );
        wait::until(
            || "nginx agrees".to_owned(),
            || {
                (get(proxy.address, "www.example.org").ends_with("first") == is_allowed)
                    .then_some(())
            },
        );
        proxy
            .voter
            .poll(&["explain", "--offline", "mail.hive"], |found: &Value| {
                found["problems"][0].is_null() == is_allowed
            });
    }
}

#[test]
fn the_settings_in_the_manual_are_valid() {
    let manual = concat!(
        include_str!("../../../docs/guides/nginx.md"),
        include_str!("../../../docs/reference/nginx.md")
    );
    let blocks = manual
        .split("```toml\n")
        .skip(1)
        .filter_map(|rest| rest.split("```").next());
    let settings: Vec<&str> = blocks.filter(|block| block.starts_with("[roles")).collect();
    assert!(settings.len() >= 5);
    for block in settings {
        let text = format!("name = \"eu1\"\nlisten = \"192.0.2.1\"\n{block}");
        assert!(
            NodeSettings::parse(&text).is_ok(),
            "{block}: {:?}",
            NodeSettings::parse(&text)
        );
    }
}

#[test]
fn requests_are_counted_and_the_access_log_of_the_operator_stays_as_it_is() {
    // The directive in the block `http`, that in an include, and the number of lines in each log.
    let cases = [
        ("access_log FOLDER/http.log;", "", [3, 0]),
        ("access_log off;", "", [0, 0]),
        ("access_log FOLDER/http.log;", "access_log off;", [0, 0]),
        (
            "access_log FOLDER/http.log;",
            "access_log FOLDER/include.log;",
            [0, 3],
        ),
    ];
    for (in_http, in_include, expected) in cases {
        let proxy = Proxy::new("", &[]);
        let folder = proxy.voter.path("nginx");
        let with_folder = |text: &str| text.replace("FOLDER", &folder.display().to_string());
        // The workers of nginx are not root.
        fs::set_permissions(proxy.voter.path(""), Permissions::from_mode(0o755)).unwrap();
        let nginx = proxy.nginx.as_ref().unwrap();
        let main_file = &nginx.files().main_file;
        let text = fs::read_to_string(main_file).unwrap();
        fs::write(
            main_file,
            text.replace("access_log off;", &with_folder(in_http)),
        )
        .unwrap();
        let includes = main_file.with_file_name("includes");
        fs::create_dir_all(&includes).unwrap();
        fs::write(
            includes.join("own.conf"),
            with_folder(in_include) + "\nexpires 1h;",
        )
        .unwrap();
        let file = host_file("127.0.0.1", start_backend("127.0.0.1:0", "hello"));
        fs::write(
            proxy.voter.path("hosts.d/eu1.toml"),
            file + "include = \"own\"\n",
        )
        .unwrap();
        let _daemon = proxy.voter.start_daemon();
        proxy.voter.poll(&["routes"], |list: &Value| {
            list["routes"][0]["proxies"][0]["served"] == true
        });
        for _ in 0..3 {
            assert!(get(proxy.address, "www.example.org").ends_with("hello"));
        }
        proxy.voter.poll(&["services", "web"], |list: &Value| {
            list["requests"]["instances"][0]["steps"][0]["requests"] == 3
        });
        let lines = ["http.log", "include.log"].map(|name| {
            let log = fs::read_to_string(folder.join(name)).unwrap_or_default();
            log.lines().count()
        });
        assert_eq!(lines, expected, "{in_http} {in_include}");
        let errors = fs::read_to_string(nginx.error_log()).unwrap();
        assert!(!errors.contains("syslog"), "{errors}");
    }
}
