//! A check looks behind a redirect to HTTPS.

use std::time::Duration;

use hivemind_sections::catalog::{Change, ChangeRequest, Target};
use hivemind_sections::{Health, HealthStatus};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use crate::published_services::{Host, folder};

/// Forces HTTPS and a trailing slash, as Django does. Its health page responds with `status`.
/// Its redirect goes to `site`, and other sites get a server error.
async fn serve(listener: TcpListener, site: String, status: watch::Receiver<&str>) {
    let redirect = format!("301 X\r\nlocation: https://{site}/up");
    while let Ok((mut stream, _)) = listener.accept().await {
        let mut request = [0; 4096];
        let length = stream.read(&mut request).await.unwrap_or(0);
        let request = String::from_utf8_lossy(&request[..length]).to_lowercase();
        let headers = [
            "\nhost: shop.test\r",
            "\nx-forwarded-host: shop.test\r",
            "\nx-forwarded-for: 127.0.0.1\r",
        ];
        let head = if !request.contains("\nx-forwarded-proto: https\r") {
            &redirect
        } else if !headers.iter().all(|header| request.contains(header)) {
            "500 X"
        } else if request.starts_with("get /up ") {
            "301 X\r\nlocation: /up/"
        } else {
            *status.borrow()
        };
        // Fails if the host has given the probe up.
        drop(
            stream
                .write_all(format!("HTTP/1.0 {head}\r\n\r\n").as_bytes())
                .await,
        );
    }
}

/// The first result that is not pending.
async fn result(host: &Host) -> HealthStatus {
    loop {
        let response = host
            .registry
            .change(ChangeRequest::default())
            .await
            .expect("a read");
        let entry = &response.services.entries[0];
        if !entry.awaits_check {
            return Health::worst(entry.checks.values())
                .expect("a check")
                .status;
        }
        sleep(Duration::from_millis(10)).await;
    }
}

async fn change(host: &Host, change: Change) {
    host.registry
        .change(ChangeRequest::new(vec![change]))
        .await
        .expect("the service exists");
}

/// Where the application's server name can be found.
enum NameIn {
    Redirect,
    Route,
    CheckHeaders,
}

async fn deploy_releases(name_in: NameIn) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = listener.local_addr().expect("it is bound");
    let (site, settings) = match name_in {
        NameIn::Redirect => ("shop.test".to_owned(), ""),
        NameIn::Route => (
            address.to_string(),
            "[[http]]\nnames = ['api.test']\nservice = 'api'\n\
             [[http]]\nnames = ['*.shop.test', 'shop.test']\nservice = 'web'",
        ),
        NameIn::CheckHeaders => (
            address.to_string(),
            "check_headers = { Host = 'shop.test' }\n\
             [[http]]\nnames = ['other.test']\nservice = 'web'",
        ),
    };
    let file = format!(
        "[[service]]\nname = 'web'\nport = 80\ncheck = 'http://{address}/up'\n\
         check_interval = 3600\ncheck_timeout = 60\n{settings}"
    );
    let (release, status) = watch::channel("500 X");
    tokio::spawn(serve(listener, site, status));
    let root = folder(&[("web.toml", &file)]);
    let host = Host::start(root.path()).await;
    let recheck = Change::Recheck(Target::Named("web".parse().expect("a name")));
    for (status, expected) in [
        ("500 X", HealthStatus::Failing),
        ("200 X", HealthStatus::Passing),
        ("not HTTP", HealthStatus::Failing),
        ("403 X", HealthStatus::Passing),
        (
            "301 X\r\nlocation: https://shop.test/up/",
            HealthStatus::Passing,
        ),
        ("503 X", HealthStatus::Failing),
    ] {
        release.send_replace(status);
        change(&host, recheck.clone()).await;
        assert_eq!(result(&host).await, expected, "{status}");
    }
    // A release that has warmed up needs no recheck.
    release.send_replace("200 X");
    while result(&host).await != HealthStatus::Passing {
        sleep(Duration::from_millis(10)).await;
    }
}

#[tokio::test]
async fn a_check_sees_a_server_error_behind_a_redirect() {
    let all = async {
        tokio::join!(
            deploy_releases(NameIn::Redirect),
            deploy_releases(NameIn::Route),
            deploy_releases(NameIn::CheckHeaders),
        )
    };
    timeout(Duration::from_secs(60), all)
        .await
        .expect("each result arrives");
}
