//! Certificates that expire, are renewed, or are damaged.

use std::fs;
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::Path;
use std::process::Command;
use std::time::{Duration, SystemTime};

use hivemind_nginx::{Installed, Installer, ProxyData};
use hivemind_sections::HttpRoute;
use hivemind_test_support::time_limit::TimedCommand as _;
use hivemind_test_support::wait;
use rcgen::{CertificateParams, KeyPair};

use crate::backend::Backend;
use crate::{Fixture, host, instance, route};

const DAY: Duration = Duration::from_hours(24);

/// An nginx for `a.org`, with a certificate.
struct Site {
    fixture: Fixture,
    installer: Installer,
    data: ProxyData,
    _backend: Backend,
}

impl Site {
    async fn new() -> Self {
        let fixture = Fixture::new().await;
        fs::create_dir(&fixture.nginx.files().certificates).unwrap();
        let backend = Backend::start("one");
        let secure = HttpRoute {
            certificate: Some("a".to_owned()),
            ..route("a.org", "/", "web")
        };
        let hosts = vec![host("web1", 1, &[secure, route("plain.org", "/", "web")])];
        let data = ProxyData {
            hosts,
            instances: vec![instance("web", backend.address)],
            ..ProxyData::default()
        };
        Site {
            installer: fixture.installer(),
            fixture,
            data,
            _backend: backend,
        }
    }

    /// Writes a certificate that is valid from 90 days ago until this time after now, or before now
    /// if `has_expired`.
    #[expect(clippy::disallowed_methods, reason = "a certificate has dates")]
    fn write_certificate(&self, rest: Duration, has_expired: bool) {
        let now = SystemTime::now();
        let mut params = CertificateParams::new(vec!["a.org".to_owned()]).unwrap();
        params.not_before = (now - 90 * DAY).into();
        params.not_after = if has_expired { now - rest } else { now + rest }.into();
        let key = KeyPair::generate().unwrap();
        self.write("pem", &params.self_signed(&key).unwrap().pem());
        self.write("key", &key.serialize_pem());
    }

    fn write(&self, ending: &str, text: &str) {
        fs::write(self.file(ending), text).unwrap();
    }

    fn file(&self, ending: &str) -> std::path::PathBuf {
        self.fixture
            .nginx
            .files()
            .certificates
            .join(format!("a.{ending}"))
    }

    async fn install(&mut self) -> Installed {
        self.installer.install(&self.data).await.unwrap()
    }

    fn listen_tls(&self) -> SocketAddr {
        let settings = self.fixture.nginx.role_settings();
        settings
            .iter()
            .find_map(|setting| setting.strip_prefix("nginx.listen_tls="))
            .unwrap()
            .parse()
            .unwrap()
    }

    /// The serial number of the certificate that clients get, if they get a response from the
    /// service.
    fn served(&self) -> Option<String> {
        assert_eq!(self.fixture.get("plain.org", "/").0, 200);
        let listen = self.listen_tls();
        let url = format!("https://a.org:{}/", listen.port());
        let resolve = format!("a.org:{}:{}", listen.port(), listen.ip());
        let output = Command::new("curl")
            .args([
                "--silent",
                "--insecure",
                "--write-out",
                "%{certs}",
                "--resolve",
                &resolve,
                &url,
            ])
            .timed_output();
        let text = String::from_utf8(output.unwrap().stdout).unwrap();
        if !text.starts_with("one ") {
            return None;
        }
        text.lines()
            .find_map(|line| line.strip_prefix("Serial Number:"))
            .map(str::to_owned)
    }

    /// The copies, each with its extension.
    fn copy_files(&self) -> Vec<(std::path::PathBuf, String)> {
        let copies = fs::read_dir(
            self.fixture
                .nginx
                .files()
                .config
                .with_extension("certificates"),
        )
        .unwrap();
        copies
            .map(|copy| copy.unwrap().path())
            .map(|path| {
                (
                    path.clone(),
                    path.extension().unwrap().to_str().unwrap().to_owned(),
                )
            })
            .collect()
    }

    fn copies(&self) -> usize {
        fs::read_dir(
            self.fixture
                .nginx
                .files()
                .config
                .with_extension("certificates"),
        )
        .unwrap()
        .count()
    }
}

fn contains(installed: &Installed, texts: &[&str]) -> bool {
    matches!(&installed.problems[..], [problem] if texts.iter().all(|text| problem.contains(text)))
}

#[tokio::test]
async fn the_end_of_a_certificate_is_a_problem_a_week_before_and_a_renewal_solves_it() {
    let mut site = Site::new().await;
    let file = site.file("pem").display().to_string();
    site.write_certificate(8 * DAY, false);
    assert_eq!(site.install().await.problems, Vec::<String>::new());
    let first = site.served().expect("the site works");
    for (has_expired, verb) in [(false, " expires on 2"), (true, " has expired on 2")] {
        site.write_certificate(6 * DAY, has_expired);
        let installed = site.install().await;
        assert!(
            contains(&installed, &["`a.org`", &file, verb]),
            "{installed:?}"
        );
    }
    site.write_certificate(30 * DAY, false);
    let installed = site.install().await;
    assert!(
        installed.is_reloaded && installed.problems.is_empty(),
        "{installed:?}"
    );
    assert_ne!(site.served().expect("the site works"), first);
    assert_eq!(site.copies(), 2, "only the last certificate and its key");
}

#[tokio::test]
async fn a_damaged_or_missing_certificate_does_not_stop_its_site() {
    let mut site = Site::new().await;
    site.write_certificate(30 * DAY, false);
    site.install().await;
    let first = site.served();
    assert!(first.is_some());
    let file = site.file("pem").display().to_string();
    let damages: [fn(&Site); 4] = [
        |site| site.write("pem", "-----BEGIN CERTIFICATE-----\nMIIB"),
        |site| {
            site.write_certificate(60 * DAY, false);
            site.write("key", &KeyPair::generate().unwrap().serialize_pem());
        },
        |site| {
            site.write_certificate(60 * DAY, false);
            site.write("key", "");
        },
        |site| fs::remove_file(site.file("pem")).unwrap(),
    ];
    for damage in damages {
        damage(&site);
        // A service that runs for each change has no memory.
        for mut installer in [site.fixture.installer(), site.fixture.installer()] {
            let installed = installer.install(&site.data).await.unwrap();
            assert!(
                contains(&installed, &["`a.org`", &file, "is valid until 2"])
                    && !installed.is_reloaded,
                "{installed:?}"
            );
            assert_eq!(site.served(), first);
        }
    }
    site.write_certificate(60 * DAY, false);
    let installed = site.install().await;
    assert!(
        installed.is_reloaded && installed.problems.is_empty(),
        "{installed:?}"
    );
    assert!(site.served().is_some_and(|served| Some(served) != first));
}

#[tokio::test]
async fn only_the_owner_can_read_the_copy_of_a_key() {
    use std::os::unix::fs::PermissionsExt as _;
    let mut site = Site::new().await;
    site.write_certificate(30 * DAY, false);
    site.install().await;
    let mode = |path: &Path| fs::metadata(path).unwrap().permissions().mode() & 0o777;
    let copies = site
        .fixture
        .nginx
        .files()
        .config
        .with_extension("certificates");
    assert_eq!(mode(&copies), 0o700);
    assert!(
        fs::read_dir(copies)
            .unwrap()
            .all(|copy| mode(&copy.unwrap().path()) == 0o600)
    );
}

#[tokio::test]
async fn an_empty_or_damaged_copy_is_written_again() {
    let mut site = Site::new().await;
    site.write_certificate(30 * DAY, false);
    site.install().await;
    let first = site.served();
    for (copy, ending) in site.copy_files() {
        for damage in ["", "-----BEGIN"] {
            fs::write(&copy, damage).unwrap();
            assert_eq!(site.install().await.problems, Vec::<String>::new());
            assert_eq!(
                fs::read(&copy).unwrap(),
                fs::read(site.file(&ending)).unwrap()
            );
        }
    }
    assert!(first.is_some() && site.served() == first);
}

#[tokio::test]
async fn a_damaged_copy_does_not_count_as_the_last_valid_one() {
    let mut site = Site::new().await;
    site.write_certificate(30 * DAY, false);
    site.install().await;
    let (key, _) = site
        .copy_files()
        .into_iter()
        .find(|(_, ending)| ending == "key")
        .unwrap();
    fs::write(&key, "").unwrap();
    fs::remove_file(site.file("pem")).unwrap();
    let installed = site.install().await;
    assert!(
        installed.is_reloaded
            && installed
                .problems
                .iter()
                .all(|problem| !problem.contains("last valid")),
        "{installed:?}"
    );
    let config = fs::read_to_string(&site.fixture.nginx.files().config).unwrap();
    assert!(
        !config.contains(key.to_str().unwrap()),
        "nginx could not start with this key"
    );
}

#[tokio::test]
async fn a_taken_port_for_https_stops_only_the_routes_with_certificates() {
    let mut site = Site::new().await;
    site.write_certificate(60 * DAY, false);
    let other_program = TcpListener::bind(site.listen_tls()).unwrap();
    let problems = site.install().await.problems;
    assert!(
        matches!(&problems[..], [problem] if problem.contains("roles.nginx.listen_tls")),
        "{problems:?}"
    );
    assert_eq!(site.fixture.get("a.org", "/").0, 503);

    // The service has a new installer for each change.
    site.installer = site.fixture.installer();
    let second = Backend::start("two");
    let first = std::mem::replace(
        &mut site.data.instances,
        vec![instance("web", second.address)],
    );
    assert_eq!(site.install().await.problems, problems);
    assert!(site.fixture.get("plain.org", "/").1.starts_with("two "));

    drop(other_program);
    // A child process of another test has a copy of the socket until it starts its program.
    wait::until(
        || "the port is free".to_owned(),
        || TcpStream::connect(site.listen_tls()).err(),
    );
    site.data.instances = first;
    assert!(site.install().await.problems.is_empty());
    assert!(site.served().is_some());
}
