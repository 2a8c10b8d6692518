//! A real nginx gets configurations, and sends requests to the right instances.
#![allow(clippy::unwrap_used, reason = "a panic is the right failure in a test")]

mod backend;
mod certificates;
mod changes_under_load;
mod route_options;
mod rules;
mod streams;

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use hivemind_nginx::{
    ConfigSettings, Delays, HostRoutes, InstallError, InstallFiles, InstalledBy, Installer,
    Instance, NearRoutes, PrivateNginx, ProgramError, Proxy, ProxyData, ProxyState,
};
use hivemind_sections::{HttpRoute, HttpSection};
use hivemind_test_support::time_limit::TimedCommand as _;
use hivemind_test_support::wait::TIMEOUT;
use hivemind_types::ids::{NodeName, Seq};
use hivemind_types::role::{Apply as _, ProblemReporter, Publisher, RoleContext};
use tempfile::TempDir;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

use backend::{Backend, free_address, get};

struct Fixture {
    folder: TempDir,
    listen: SocketAddr,
    nginx: PrivateNginx,
}

impl Fixture {
    async fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let listen = free_address();
        let nginx = PrivateNginx::start(Path::new("/usr/sbin/nginx"), folder.path(), listen)
            .await
            .unwrap();
        Fixture {
            folder,
            listen,
            nginx,
        }
    }

    fn installer(&self) -> Installer {
        self.nginx.installer(None)
    }

    /// An installer with a template that contains an invalid directive for each path `/bad`.
    fn strict_installer(&self, template: &str) -> Installer {
        let path = self.folder.path().join("template.j2");
        fs::write(&path, template).unwrap();
        self.nginx.installer(Some(path))
    }

    /// The address, as soon as only the last configuration responds there.
    /// For about 100 ms after a reload, the old workers accept connections too.
    fn address(&self) -> SocketAddr {
        let pid = fs::read_to_string(self.folder.path().join("nginx.pid")).unwrap();
        let workers = format!("/proc/{0}/task/{0}/children", pid.trim());
        let end = Instant::now() + Duration::from_secs(60);
        while fs::read_to_string(&workers)
            .unwrap()
            .split_whitespace()
            .count()
            > 2
        {
            assert!(Instant::now() < end, "the old workers do not end");
            std::thread::yield_now();
        }
        self.listen
    }

    fn get(&self, host: &str, path: &str) -> (u16, String) {
        get(self.address(), host, path)
    }
}

fn route(name: &str, path: &str, service: &str) -> HttpRoute {
    let names = vec![name.to_owned()];
    let certificate = None;
    let headers = [].into();
    HttpRoute {
        names,
        path: path.to_owned(),
        service: service.to_owned(),
        certificate,
        headers,
    }
}

fn host(name: &str, joined: u64, routes: &[HttpRoute]) -> Arc<HostRoutes> {
    let section = Arc::new(HttpSection {
        routes: routes.to_vec(),
    });
    Arc::new(HostRoutes {
        host: NodeName::new(name).unwrap(),
        joined,
        section,
        error: None,
    })
}

fn instance(service: &str, address: SocketAddr) -> Instance {
    Instance {
        service: service.into(),
        address,
        weight: 1,
    }
}

#[tokio::test]
async fn requests_follow_the_routes_and_instances() {
    let fixture = Fixture::new().await;
    let mut installer = fixture.installer();
    let one = Backend::start("one");
    let two = Backend::start("two");
    let routes = [
        route("www.example.org", "/", "web"),
        route("www.example.org", "/two/%7Ea", "two"),
        route("*.example.org", "/", "none"),
    ];
    let mut data = ProxyData {
        hosts: vec![host("web1", 1, &routes)],
        instances: vec![instance("two", two.address), instance("web", one.address)],
        ..ProxyData::default()
    };
    let installed = installer.install(&data).await.unwrap();
    assert!(installed.is_reloaded, "{installed:?}");
    assert!(
        matches!(&installed.problems[..], [problem] if problem.contains("the service `none` has no usable instance")),
        "{installed:?}"
    );
    let (status, body) = fixture.get("www.example.org", "/x?y=1");
    assert_eq!(status, 200);
    for expected in [
        "one GET /x?y=1 HTTP/1.1",
        "\nhost: www.example.org\n",
        "\nx-forwarded-for: 127.0.0.1\n",
        "\nx-forwarded-proto: http\n",
    ] {
        assert!(
            body.to_lowercase().contains(&expected.to_lowercase()),
            "{body}"
        );
    }
    assert!(
        fixture
            .get("www.example.org", "/two/~a/b")
            .1
            .starts_with("two GET /two/~a/b ")
    );
    assert!(
        fixture
            .get("www.example.org:8443", "/")
            .1
            .to_lowercase()
            .contains("\nhost: www.example.org:8443\n"),
        "as the client wrote it"
    );
    assert_eq!(
        (
            fixture.get("a.example.org", "/").0,
            fixture.get("example.com", "/").0
        ),
        (503, 404)
    );

    assert!(
        !installer.install(&data).await.unwrap().is_reloaded,
        "equal data"
    );
    assert!(
        !fixture
            .installer()
            .install(&data)
            .await
            .unwrap()
            .is_reloaded,
        "also after a restart"
    );
    data.instances[1].address = two.address;
    assert!(installer.install(&data).await.unwrap().is_reloaded);
    assert!(fixture.get("www.example.org", "/").1.starts_with("two "));
}

#[tokio::test]
async fn a_near_route_uses_another_site_only_if_its_last_instance_fails() {
    let fixture = Fixture::new().await;
    let backends = ["near", "far"].map(Backend::start);
    let data = ProxyData {
        hosts: vec![host("web1", 1, &[route("a.org", "/", "web")])],
        ..ProxyData::default()
    };
    let mut near = NearRoutes::default();
    near.positions
        .insert(data.hosts[0].host.clone(), [0].into());
    near.backups = vec![instance("web", backends[1].address)];
    for (address, expected) in [(backends[0].address, "near "), (free_address(), "far ")] {
        near.instances = vec![instance("web", address)];
        fixture
            .installer()
            .install_with_near_routes(&data, &near)
            .await
            .unwrap();
        for _ in 0..8 {
            assert!(fixture.get("a.org", "/").1.starts_with(expected));
        }
    }
}

#[tokio::test]
async fn a_request_on_which_instances_fail_is_repeated_once_and_harms_no_other() {
    let fixture = Fixture::new().await;
    let backends = ["one", "two", "three", "four"].map(Backend::start);
    let instances = backends
        .iter()
        .map(|backend| instance("web", backend.address))
        .collect();
    let data = ProxyData {
        hosts: vec![host("web1", 1, &[route("a.org", "/", "web")])],
        instances,
        ..ProxyData::default()
    };
    fixture.installer().install(&data).await.unwrap();
    let crashes = || {
        backends
            .iter()
            .map(|backend| backend.crashes.load(std::sync::atomic::Ordering::Relaxed))
            .sum::<usize>()
    };
    for number in 1..=4 {
        assert_eq!(
            (fixture.get("a.org", "/crash").0, crashes()),
            (502, 2 * number)
        );
        for _ in 0..8 {
            assert_eq!(fixture.get("a.org", "/").0, 200);
        }
    }
}

#[tokio::test]
async fn only_the_routes_that_nginx_refuses_are_left_out() {
    let fixture = Fixture::new().await;
    let marked = hivemind_nginx::DEFAULT_TEMPLATE.replace(
        "{{ route_headers(location) -}}",
        "{% if location.path == '/bad' %}\n        nonsense;\n{% endif %}\n{{ route_headers(location) -}}",
    );
    // With another name in front, only a search finds the server.
    let unmarked = marked.replace(
        "server_name \"{{ name }}\"",
        "server_name x.{{ name or 'unknown' }} \"{{ name }}\"",
    );
    assert!(unmarked != marked && marked != hivemind_nginx::DEFAULT_TEMPLATE);
    let one = Backend::start("one");
    let path = |number: u64| if number % 4 == 1 { "/bad" } else { "/" };
    let routes = |number: u64| {
        [
            route(&format!("{number}.org"), path(number), "web"),
            route(&format!("{number}.net"), "/", "web"),
        ]
    };
    let hosts = (0..9).map(|number| host(&format!("h{number}"), number, &routes(number)));
    let mut data = ProxyData {
        hosts: hosts.collect(),
        instances: vec![instance("web", one.address)],
        ..ProxyData::default()
    };
    for template in [marked, unmarked] {
        let mut installer = fixture.strict_installer(&template);
        let problems = installer.install(&data).await.unwrap().problems;
        assert_eq!(problems.len(), 2, "{problems:?}");
        for (problem, host) in problems
            .iter()
            .zip(["`1.org` of host h1", "`5.org` of host h5"])
        {
            assert!(
                problem.contains(host) && problem.contains("unknown directive \"nonsense\""),
                "{problem}"
            );
        }
        assert_eq!(
            (
                fixture.get("0.org", "/").0,
                fixture.get("1.org", "/bad").0,
                fixture.get("1.net", "/").0
            ),
            (200, 404, 200)
        );
        // A corrected route goes live.
        let corrected = ProxyData {
            hosts: data.hosts.clone(),
            ..data.clone()
        };
        data.hosts[1] = host("h1", 1, &[route("1.org", "/", "web")]);
        assert_eq!(installer.install(&data).await.unwrap().problems.len(), 1);
        assert_eq!(fixture.get("1.org", "/").0, 200);
        data = corrected;
    }
}

#[tokio::test]
async fn a_name_that_nginx_refuses_does_not_fall_to_a_wildcard() {
    let fixture = Fixture::new().await;
    let one = Backend::start("one");
    let template = hivemind_nginx::DEFAULT_TEMPLATE.replace(
        "absolute_redirect off;",
        "{{ 'nonsense;' if 'pay' in name }}",
    );
    let routes = ["*.a.org", "pay.a.org", "*.pay.a.org"].map(|name| route(name, "/", "web"));
    let data = ProxyData {
        hosts: vec![host("web1", 1, &routes)],
        instances: vec![instance("web", one.address)],
        ..ProxyData::default()
    };
    assert_eq!(
        fixture
            .strict_installer(&template)
            .install(&data)
            .await
            .unwrap()
            .problems
            .len(),
        2
    );
    assert_eq!(
        ["repay.a.org", "PAY.a.org.", "x.pay.a.org"].map(|name| fixture.get(name, "/").0),
        [200, 503, 503]
    );
}

#[tokio::test]
async fn a_path_that_nginx_refuses_keeps_its_name_and_harms_no_other_path() {
    let fixture = Fixture::new().await;
    let one = Backend::start("one");
    let template = hivemind_nginx::DEFAULT_TEMPLATE.replace(
        "{{ module }}_next_upstream_tries {{ target.tries }};",
        "{{ 'nonsense;' if location.path == '/bad' }}\n",
    );
    let routes = [route("a.org", "/bad", "web"), route("a.org", "/", "web")];
    let data = ProxyData {
        hosts: vec![host("web1", 1, &routes)],
        instances: vec![instance("web", one.address)],
        ..ProxyData::default()
    };
    let problems = fixture
        .strict_installer(&template)
        .install(&data)
        .await
        .unwrap()
        .problems;
    assert!(
        matches!(&problems[..], [problem] if problem.contains("`a.org/bad` of host web1")),
        "{problems:?}"
    );
    assert_eq!(
        (fixture.get("a.org", "/").0, fixture.get("a.org", "/bad").0),
        (200, 503)
    );
}

#[tokio::test]
async fn a_server_name_of_another_site_is_the_only_one_that_is_left_out() {
    let fixture = Fixture::new().await;
    let one = Backend::start("one");
    let site = format!(
        "server {{ listen {}; server_name a.org; return 200 own; }}",
        fixture.listen
    );
    fs::write(
        fixture.nginx.files().config.with_file_name("site.conf"),
        site,
    )
    .unwrap();
    let mut routes = [route("a.org", "/", "web"), route("b.org", "/api", "web")];
    routes[1]
        .headers
        .insert("Alt-Svc".to_owned(), "h3=\":443\"".to_owned());
    let hosts = (1..=3)
        .map(|number| host(&format!("web{number}"), number, &routes))
        .collect();
    let data = ProxyData {
        hosts,
        instances: vec![instance("web", one.address)],
        ..ProxyData::default()
    };
    let problems = fixture.installer().install(&data).await.unwrap().problems;
    assert!(
        matches!(&problems[..], [problem] if problem.contains("`a.org`") && problem.contains("another site")),
        "{problems:?}"
    );
    assert_eq!(
        (fixture.get("a.org", "/"), fixture.get("b.org", "/api").0),
        ((200, "own".to_owned()), 200)
    );
    assert_eq!(
        fixture.get("b.org", "/").0,
        404,
        "nginx does not answer with its own files"
    );
}

#[tokio::test]
async fn large_requests_and_a_resolver_of_the_operator_are_accepted() {
    let fixture = Fixture::new().await;
    let one = Backend::start("one");
    let files = fixture.nginx.files();
    let main_text = fs::read_to_string(&files.main_file).unwrap();
    fs::write(
        &files.main_file,
        main_text.replace("http {", "http {\nresolver 127.0.0.1;\n"),
    )
    .unwrap();
    let data = ProxyData {
        hosts: vec![host(
            "web1",
            1,
            &[route("a.org", "/", "web"), route("b.org", "/", "dns")],
        )],
        instances: vec![
            instance("dns", "10.0.0.1:80".parse().unwrap()),
            instance("web", one.address),
        ],
        ..ProxyData::default()
    };
    let resolvers = vec!["127.0.0.1:1".parse().unwrap(), "[::1]:1".parse().unwrap()];
    let content = ConfigSettings {
        resolvers,
        ..ConfigSettings::new(vec![fixture.listen], vec![fixture.listen])
    };
    let problems = Installer::new(files.clone(), content)
        .install(&data)
        .await
        .unwrap()
        .problems;
    assert_eq!(problems, Vec::<String>::new());
    fixture.installer().install(&data).await.unwrap();
    let mut stream = TcpStream::connect(fixture.address()).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    write!(
        stream,
        "POST / HTTP/1.0\r\nHost: a.org\r\nContent-Length: 2000000\r\n\r\n{}",
        "x".repeat(2_000_000)
    )
    .unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).unwrap();
    assert!(response.starts_with("HTTP/1.1 200 "), "{response}");
}

#[tokio::test]
async fn a_missing_or_invalid_certificate_only_concerns_its_routes() {
    let fixture = Fixture::new().await;
    let one = Backend::start("one");
    let with_certificate = |name: &str| HttpRoute {
        certificate: Some(name.to_owned()),
        ..route(&format!("{name}.org"), "/", "web")
    };
    let routes = [
        with_certificate("missing"),
        with_certificate("invalid"),
        route("plain.org", "/", "web"),
    ];
    // Both names stay those of the first host.
    let others = [route("missing.org", "/", "web"), route("*.org", "/", "web")];
    let hosts = vec![host("web1", 1, &routes), host("web2", 2, &others)];
    let data = ProxyData {
        hosts,
        instances: vec![instance("web", one.address)],
        ..ProxyData::default()
    };
    let folder = &fixture.nginx.files().certificates;
    fs::create_dir(folder).unwrap();
    for ending in ["pem", "key"] {
        fs::write(folder.join(format!("invalid.{ending}")), "nonsense").unwrap();
    }
    let problems = fixture.installer().install(&data).await.unwrap().problems;
    let has = |text: &str| problems.iter().any(|problem| problem.contains(text));
    assert!(
        problems.len() == 3
            && has("missing.pem")
            && has("`invalid`")
            && has("different routes for `missing.org/`"),
        "{problems:?}"
    );
    let status = |name: &str| fixture.get(name, "/").0;
    assert_eq!(
        (
            status("plain.org"),
            status("missing.org"),
            status("invalid.org"),
            status("other.org")
        ),
        (200, 503, 503, 200)
    );
}

#[tokio::test]
async fn a_certificate_serves_a_name_over_https() {
    let fixture = Fixture::new().await;
    let one = Backend::start("one");
    let issued = rcgen::generate_simple_self_signed(["a.org".to_owned()]).unwrap();
    let folder = fixture.nginx.files().certificates.join("a");
    fs::create_dir_all(&folder).unwrap();
    fs::write(folder.join("fullchain.pem"), issued.cert.pem()).unwrap();
    fs::write(
        folder.join("privkey.pem"),
        issued.signing_key.serialize_pem(),
    )
    .unwrap();
    let names = vec!["a.org".to_owned(), "*.a.org".to_owned()];
    let secure = HttpRoute {
        names,
        certificate: Some("a".to_owned()),
        ..route("a.org", "/", "web")
    };
    let hosts = vec![
        host("web1", 1, &[secure]),
        host("web2", 2, &[route("plain.a.org", "/", "web")]),
    ];
    let data = ProxyData {
        hosts,
        instances: vec![instance("web", one.address)],
        ..ProxyData::default()
    };
    let installed = fixture.installer().install(&data).await.unwrap();
    assert_eq!(installed.problems, Vec::<String>::new());
    assert_eq!(fixture.get("a.org", "/x").0, 308);
    let settings = fixture.nginx.role_settings();
    let (ip, port) = settings
        .iter()
        .find_map(|setting| setting.strip_prefix("nginx.listen_tls=")?.split_once(':'))
        .unwrap();
    let resolve = format!("a.org:{port}:{ip}");
    let arguments = [
        "--silent",
        "--cacert",
        &folder.join("fullchain.pem").display().to_string(),
        "--resolve",
        &resolve,
        "--http1.1",
    ];
    let upgrade = [
        "--header",
        "Connection: Upgrade",
        "--header",
        "Upgrade: websocket",
    ];
    let output = std::process::Command::new("curl")
        .args(arguments)
        .args(upgrade)
        .arg(format!("https://a.org:{port}/x"))
        .timed_output()
        .unwrap();
    let body = String::from_utf8(output.stdout).unwrap().to_lowercase();
    for expected in [
        "one get /x ",
        "\nx-forwarded-proto: https\n",
        "\nconnection: upgrade\n",
        "\nupgrade: websocket\n",
    ] {
        assert!(body.contains(expected), "{body}");
    }
    // A name without a certificate does not reach the service of the wildcard.
    let status = |name: &str| {
        let resolve = format!("{name}:{port}:{ip}");
        let arguments = [
            "--silent",
            "--insecure",
            "--resolve",
            &resolve,
            "--output",
            "/dev/null",
            "--write-out",
            "%{http_code}",
        ];
        let output = std::process::Command::new("curl")
            .args(arguments)
            .arg(format!("https://{name}:{port}/"))
            .timed_output()
            .unwrap();
        String::from_utf8(output.stdout).unwrap()
    };
    assert_eq!([status("b.a.org"), status("plain.a.org")], ["200", "503"]);
    // nginx cannot continue with any other protocol.
    let upgrade = [
        "--header",
        "Connection: Upgrade, HTTP2-Settings",
        "--header",
        "Upgrade: h2c",
        "--header",
        "HTTP2-Settings: AAMAAABk",
    ];
    let output = std::process::Command::new("curl")
        .args(arguments)
        .args(upgrade)
        .arg(format!("https://a.org:{port}/x"))
        .timed_output()
        .unwrap();
    let body = String::from_utf8(output.stdout).unwrap().to_lowercase();
    assert!(
        body.contains("one get /x ")
            && !body.contains("upgrade: ")
            && !body.contains("connection: upgrade"),
        "{body}"
    );
}

#[tokio::test]
async fn long_server_names_work_if_the_operator_has_set_the_size_of_their_hash_table() {
    let fixture = Fixture::new().await;
    let one = Backend::start("one");
    let name = format!("{}.example.org", "a".repeat(50));
    let routes = [route(&name, "/", "web")];
    let data = ProxyData {
        hosts: vec![host("web1", 1, &routes)],
        instances: vec![instance("web", one.address)],
        ..ProxyData::default()
    };
    let files = fixture.nginx.files();
    let main_text = fs::read_to_string(&files.main_file).unwrap();
    let setting = "server_names_hash_bucket_size 256;";
    let other_file = files.config.with_file_name("a.conf");
    for (main, other) in [
        (
            main_text.replace("http {", &format!("http {{\n{setting}")),
            "",
        ),
        (main_text.clone(), setting),
        (main_text.clone(), ""),
    ] {
        fs::write(&files.main_file, main).unwrap();
        fs::write(&other_file, other).unwrap();
        assert_eq!(
            fixture.installer().install(&data).await.unwrap().problems,
            Vec::<String>::new()
        );
        assert_eq!(fixture.get(&name, "/").0, 200);
    }
}

#[tokio::test]
async fn certbot_can_prove_every_name_over_http() {
    let fixture = Fixture::new().await;
    let one = Backend::start("one");
    let folder = fixture
        .nginx
        .files()
        .webroot
        .join(".well-known/acme-challenge");
    fs::create_dir_all(&folder).unwrap();
    fs::write(folder.join("token"), "proof").unwrap();
    let own = "/.well-known/acme-challenge/";
    let routes = [
        route("a.org", "/", "web"),
        route("own.org", own, "web"),
        route("own2.org", own.trim_end_matches('/'), "web"),
    ];
    let data = ProxyData {
        hosts: vec![host("web1", 1, &routes)],
        instances: vec![instance("web", one.address)],
        ..ProxyData::default()
    };
    assert_eq!(
        fixture.installer().install(&data).await.unwrap().problems,
        Vec::<String>::new()
    );
    let path = format!("{own}token");
    for name in ["a.org", "new.org"] {
        assert_eq!(
            fixture.get(name, &path),
            (200, "proof".to_owned()),
            "{name}"
        );
    }
    assert_eq!(
        (fixture.get("a.org", "/").0, fixture.get("new.org", "/").0),
        (200, 404)
    );
    for name in ["own.org", "own2.org"] {
        assert!(
            fixture.get(name, &path).1.starts_with("one "),
            "{name} has a route for this path"
        );
    }
}

/// Starts the role for a cluster without routes, which never changes. Also returns the problems
/// that it reports.
async fn start_role(installer: Installer) -> (Proxy, watch::Receiver<Option<Vec<String>>>) {
    let delays = Delays {
        quiet: Duration::ZERO,
        longest: Duration::ZERO,
        check: Duration::from_millis(10),
    };
    let mut proxy = Proxy::new(InstalledBy::Daemon(Box::new(installer)), delays);
    let (sender, problems) = watch::channel(None);
    let context = RoleContext {
        name: NodeName::new("eu1").unwrap(),
        data_dir: None,
        addresses: Vec::new(),
        publisher: Publisher::new(|_| async { Ok(Seq(1)) }),
        problems: ProblemReporter::new(move |problems| drop(sender.send_replace(Some(problems)))),
    };
    proxy.start(context).await.unwrap();
    let mut state = ProxyState::default();
    state.is_complete = true;
    proxy.apply(Arc::new(state)).await.unwrap();
    (proxy, problems)
}

/// Waits until there is only this problem, or none if `expected` is empty.
async fn wait_for_problem(problems: &mut watch::Receiver<Option<Vec<String>>>, expected: &str) {
    let is_expected = |problems: &Option<Vec<String>>| match problems.as_deref() {
        Some([]) => expected.is_empty(),
        Some([problem]) => !expected.is_empty() && problem.contains(expected),
        _ => false,
    };
    timeout(Duration::from_secs(60), problems.wait_for(is_expected))
        .await
        .expect("the problem changes")
        .unwrap();
}

#[tokio::test]
async fn a_stopped_nginx_is_a_problem_until_it_runs_again() {
    let Fixture {
        folder,
        listen,
        nginx,
    } = Fixture::new().await;
    let (mut proxy, mut problems) = start_role(nginx.installer(None)).await;
    wait_for_problem(&mut problems, "").await;
    drop(nginx);
    wait_for_problem(&mut problems, "nginx is not running").await;
    let _nginx = PrivateNginx::start(Path::new("/usr/sbin/nginx"), folder.path(), listen)
        .await
        .unwrap();
    wait_for_problem(&mut problems, "").await;
    assert_eq!(get(listen, "a.org", "/").0, 404);
    proxy.stop().await;
}

#[tokio::test]
async fn an_edited_template_is_used_without_a_change_of_the_cluster() {
    let fixture = Fixture::new().await;
    let template = hivemind_nginx::DEFAULT_TEMPLATE;
    let (mut proxy, mut problems) = start_role(fixture.strict_installer(template)).await;
    wait_for_problem(&mut problems, "").await;
    assert_eq!(fixture.get("a.org", "/").0, 404);
    fixture.strict_installer("{{ nonsense }}");
    wait_for_problem(&mut problems, "unknown variable").await;
    fixture.strict_installer(&template.replace("return 404;", "return 410;"));
    wait_for_problem(&mut problems, "").await;
    assert_eq!(fixture.get("a.org", "/").0, 410);
    proxy.stop().await;
}

#[tokio::test]
async fn a_failure_keeps_the_last_configuration_and_says_what_to_do() {
    let fixture = Fixture::new().await;
    let one = Backend::start("one");
    let mut data = ProxyData {
        hosts: vec![host("web1", 1, &[route("a.org", "/", "web")])],
        instances: vec![instance("web", one.address)],
        ..ProxyData::default()
    };
    fixture.installer().install(&data).await.unwrap();
    data.instances.clear();
    let files = fixture.nginx.files().clone();
    let content = ConfigSettings::new(vec![fixture.listen], vec![fixture.listen]);
    let fails = async |files: InstallFiles| {
        Installer::new(files, content.clone())
            .install(&data)
            .await
            .unwrap_err()
    };
    let missing = fails(InstallFiles {
        program: "/nonexistent".into(),
        ..files.clone()
    })
    .await;
    assert!(
        matches!(missing, InstallError::Program(ProgramError::Missing { .. })),
        "{missing}"
    );
    let other = fails(InstallFiles {
        config: fixture.folder.path().join("x.conf"),
        ..files.clone()
    })
    .await;
    assert!(matches!(other, InstallError::NotIncluded { .. }), "{other}");
    let template = fixture
        .strict_installer("{{ nonsense }}")
        .install(&data)
        .await
        .unwrap_err();
    assert!(matches!(template, InstallError::Render(_)), "{template}");
    let refused = fixture
        .strict_installer("nonsense;")
        .install(&data)
        .await
        .unwrap_err();
    assert!(matches!(refused, InstallError::Refused(_)), "{refused}");
    assert_eq!(fixture.get("a.org", "/").0, 200);
    let left: Vec<_> = fs::read_dir(files.config.parent().unwrap())
        .unwrap()
        .map(|entry| entry.unwrap().file_name())
        .collect();
    assert_eq!(left, ["hivemind.conf"]);
    drop(fixture.nginx);
    let stopped = fails(files).await;
    assert!(
        matches!(
            stopped,
            InstallError::Program(ProgramError::NotRunning { .. })
        ),
        "{stopped}"
    );
}
