//! Each documented rule holds on each path through the template: with the oldest nginx that can be
//! installed, Debian's, and the newest.

use std::fs;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::Command;

use hivemind_nginx::{ClientSettings, ConfigSettings, Installer, PrivateNginx, ProxyData};
use hivemind_sections::HttpRoute;
use hivemind_test_support::time_limit::TimedCommand as _;

use crate::backend::{Backend, free_address, start_dns_server};
use crate::{host, instance, route};

/// What a request passes through.
#[derive(Clone, Copy, Debug)]
struct Branch {
    trusts_client: bool,
    is_tls: bool,
}

pub(crate) fn programs() -> [PathBuf; 3] {
    let installed = |name| {
        Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../../target/tools/bin/nginx-{name}"))
    };
    [
        installed("oldest"),
        "/usr/sbin/nginx".into(),
        installed("newest"),
    ]
}

#[tokio::test]
async fn each_rule_holds_in_each_branch_with_each_version() {
    let backend = Backend::start("one");
    let issued = rcgen::generate_simple_self_signed(["tls.org".to_owned()]).unwrap();
    let routes = |name: &str, certificate: Option<&str>| {
        let headers = [("Cache-Control", "route"), ("Set-Cookie", "route=1")]
            .map(|(name, value)| (name.to_owned(), value.to_owned()));
        let with = |route| HttpRoute {
            certificate: certificate.map(str::to_owned),
            headers: headers.clone().into(),
            ..route
        };
        let only = format!("only.{name}");
        [
            route(name, "/", "web"),
            route(name, "/api/", "web"),
            route(name, "/gone/", "none"),
            route(&only, "/api/", "web"),
        ]
        .map(with)
    };
    let hosts = vec![host(
        "web1",
        1,
        &[
            routes("plain.org", None),
            routes("tls.org", Some("a")),
            routes("lost.org", Some("lost")),
        ]
        .concat(),
    )];
    let data = ProxyData {
        hosts,
        instances: vec![instance("web", backend.address)],
        ..ProxyData::default()
    };
    for program in programs() {
        for (uses_dns, trusts_client) in
            [(false, false), (false, true), (true, false), (true, true)]
        {
            let folder = tempfile::tempdir().unwrap();
            let listen = free_address();
            let listen_tls = free_address();
            let nginx = PrivateNginx::start(&program, folder.path(), listen)
                .await
                .expect("./test full installs it");
            let certificates = &nginx.files().certificates;
            fs::create_dir(certificates).unwrap();
            fs::write(certificates.join("a.pem"), issued.cert.pem()).unwrap();
            fs::write(
                certificates.join("a.key"),
                issued.signing_key.serialize_pem(),
            )
            .unwrap();
            let resolvers = uses_dns
                .then(|| start_dns_server(Ipv4Addr::LOCALHOST))
                .into_iter()
                .collect();
            let content = ConfigSettings {
                resolvers,
                max_upload: 2,
                ..ConfigSettings::new(vec![listen], vec![listen_tls])
            };
            let mut clients = ClientSettings::default();
            clients.trusted_proxies.extend(
                trusts_client.then(|| "127.0.0.0/8".parse::<hivemind_nginx::Network>().unwrap()),
            );
            let installed = Installer::new(nginx.files().clone(), content)
                .with_client_settings(clients)
                .install(&data)
                .await
                .unwrap();
            assert!(
                installed
                    .problems
                    .iter()
                    .all(|problem| problem.contains("`none`") || problem.contains("`lost`")),
                "{program:?}: {installed:?}"
            );
            for (is_tls, at) in [(false, listen), (true, listen_tls)] {
                check_rules(
                    Branch {
                        trusts_client,
                        is_tls,
                    },
                    at,
                    folder.path(),
                    &format!("{program:?}, DNS: {uses_dns}"),
                );
            }
        }
    }
}

fn check_rules(branch: Branch, at: SocketAddr, folder: &Path, nginx: &str) {
    let (scheme, name, version) = if branch.is_tls {
        ("https", "tls.org", "http/2")
    } else {
        ("http", "plain.org", "http/1.1")
    };
    let check = |target: &str, options: &[&str], expected: &[&str]| {
        let mut curl = Command::new("curl");
        curl.args([
            "--silent",
            "--include",
            "--insecure",
            "--noproxy",
            "*",
            "--header",
            "Expect:",
            "--connect-to",
            &format!("::{at}"),
        ]);
        let output = curl
            .args(options)
            .arg(format!("{scheme}://{}", target.replace("NAME", name)))
            .current_dir(folder)
            .timed_output()
            .unwrap();
        let response = String::from_utf8_lossy(&output.stdout)
            .to_lowercase()
            .replace('\r', "");
        for expected in expected {
            let (text, is_wanted) = expected
                .strip_prefix('!')
                .map_or((*expected, true), |text| (text, false));
            assert_eq!(
                response.contains(text),
                is_wanted,
                "{nginx} {branch:?} {target} {options:?}: {expected}\n{response}"
            );
        }
    };
    for (file, size) in [("large", 1_500_000), ("too-large", 3_000_000)] {
        fs::write(folder.join(file), vec![b'x'; size]).unwrap();
    }
    let own_headers = [
        "\ncache-control: route\n",
        "!cache-control: instance",
        "\nset-cookie: route=1\n",
        "\nset-cookie: instance=1\n",
    ];
    let forwarded = match branch.trusts_client {
        true => [
            "\nx-forwarded-for: 192.0.2.7\n".to_owned(),
            "\nx-forwarded-proto: https\n".to_owned(),
        ],
        false => [
            "\nx-forwarded-for: 127.0.0.1\n".to_owned(),
            format!("\nx-forwarded-proto: {scheme}\n"),
        ],
    };
    // `/api` belongs to the route `/`, although nginx would redirect it to `/api/`.
    for path in ["/", "/api", "/api/x?y=%2F", "/gone"] {
        let target = format!("NAME{path}");
        let line = format!("one post {} http/1.1\n", path.to_lowercase());
        let connection = "\nconnection: close\n";
        check(
            &target,
            &["--data-binary", "@large"],
            &[
                &format!("{version} 200"),
                &line,
                &format!("\nhost: {name}\n"),
                connection,
            ],
        );
        check(
            &target,
            &["--data-binary", "@too-large"],
            &[&format!("{version} 413")],
        );
        check(
            &target,
            &["--header", &format!("Cookie: {}", "x".repeat(16_000))],
            &own_headers,
        );
        check(
            &target,
            &[
                "--header",
                "X-Forwarded-For: 192.0.2.7",
                "--header",
                "X-Forwarded-Proto: https",
            ],
            &[&forwarded[0], &forwarded[1]],
        );
        check(
            &target,
            &[
                "--http1.1",
                "--header",
                "Connection: Upgrade",
                "--header",
                "Upgrade: websocket",
            ],
            &["\nupgrade: websocket\n"],
        );
    }
    check(
        "only.NAME/api?a=b",
        &["--data-binary", "@large"],
        &[&format!("{version} 308"), "\nlocation: /api/?a=b\n"],
    );
    check(
        "only.NAME/other",
        &["--data-binary", "@large"],
        &[&format!("{version} 404")],
    );
    check(
        "NAME/gone/",
        &["--data-binary", "@large"],
        &[&format!("{version} 50"), own_headers[0]],
    );
    check("lost.org/", &[], &[&format!("{version} 503")]);
    if !branch.is_tls {
        for path in ["/", "/api", "/api/"] {
            check(
                &format!("tls.org{path}"),
                &["--data-binary", "@large"],
                &[
                    "http/1.1 308",
                    "\nlocation: https://tls.org",
                    own_headers[0],
                ],
            );
            let status = if branch.trusts_client {
                "http/1.1 200"
            } else {
                "http/1.1 421"
            };
            check(
                &format!("tls.org{path}"),
                &["--header", "X-Forwarded-Proto: https"],
                &[status],
            );
        }
    }
    // An instance may close its connection without a header that says so. nginx must not send a
    // further request over it.
    (0..4).for_each(|_| {
        check(
            "NAME/",
            &["--data", "x"],
            &[&format!("{version} 200"), "\nrequest: 1\n"],
        )
    });
}
