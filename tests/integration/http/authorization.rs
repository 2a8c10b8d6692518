//! Tests of permissions: credentials, anonymous access and proxies.

use hivemind_api::model::ApiErrorKind;
use hivemind_node::http::{Anonymous, HttpSettings};
use hivemind_test_support::cluster::{Cluster, loopback};
use hivemind_test_support::http::send_request;

const READ: (&str, &str) = ("GET", "/api/v1/members");
const DRY_RUN: (&str, &str) = ("POST", "/api/v1/members/voter1/drain?dry_run=true");
const CHANGE: (&str, &str) = ("POST", "/api/v1/members/nobody/evict");
const PUBLIC: (&str, &str) = ("GET", "/readyz");

/// The problems of a public request, a read, a dry run and a change.
async fn problems(cluster: &Cluster, credential: Option<&str>) -> Vec<Option<ApiErrorKind>> {
    let mut problems = Vec::new();
    for (method, path) in [PUBLIC, READ, DRY_RUN, CHANGE] {
        let header = credential.map(|secret| ("Authorization", secret));
        let response = send_request(cluster.at, method, path, header.as_slice(), "").await;
        if response.status == 401 {
            assert!(
                response
                    .header("www-authenticate")
                    .is_some_and(|scheme| scheme.starts_with("Bearer "))
            );
        }
        problems.push((response.status != 200).then(|| response.problem()));
    }
    problems
}

#[tokio::test]
async fn anonymous_access_follows_the_settings() {
    let unauthorized = Some(ApiErrorKind::Unauthorized);
    let not_found = Some(ApiErrorKind::NotFound);
    for (anonymous, expected) in [
        (
            Anonymous::None,
            [None, unauthorized, unauthorized, unauthorized],
        ),
        (Anonymous::Read, [None, None, unauthorized, unauthorized]),
        (Anonymous::Write, [None, None, None, unauthorized]),
    ] {
        let cluster = Cluster::with_credentials(HttpSettings {
            anonymous,
            ..loopback()
        })
        .await;
        assert_eq!(problems(&cluster, None).await, expected, "{anonymous:?}");
        assert_eq!(
            problems(&cluster, Some("Bearer admin")).await,
            [None, None, None, not_found],
            "{anonymous:?}"
        );
    }
}

#[tokio::test]
async fn a_credential_allows_its_right_and_an_invalid_one_nothing() {
    let cluster = Cluster::with_credentials(HttpSettings {
        anonymous: Anonymous::Write,
        ..loopback()
    })
    .await;
    let unauthorized = Some(ApiErrorKind::Unauthorized);
    let forbidden = Some(ApiErrorKind::Forbidden);
    assert_eq!(
        problems(&cluster, Some("Bearer reader")).await,
        [None, None, forbidden, forbidden]
    );
    assert_eq!(
        problems(&cluster, Some("Bearer writer")).await,
        [None, None, None, forbidden]
    );
    for wrong in [
        "Bearer Admin",
        "Bearer ",
        "Basic admin",
        "admin",
        "Bearer admin admin",
    ] {
        assert_eq!(
            problems(&cluster, Some(wrong)).await,
            [None, unauthorized, unauthorized, unauthorized],
            "{wrong}"
        );
    }
}

#[tokio::test]
async fn forwarded_requests_need_a_credential() {
    let cluster = Cluster::with_credentials(HttpSettings {
        anonymous: Anonymous::Write,
        ..loopback()
    })
    .await;
    for forwarding_header in [
        ("Forwarded", "for=192.0.2.1"),
        ("X-Forwarded-For", "192.0.2.1"),
        ("Via", "1.1 proxy"),
        ("via", ""),
    ] {
        for (method, path) in [READ, DRY_RUN] {
            let response = send_request(cluster.at, method, path, &[forwarding_header], "").await;
            assert_eq!(
                response.problem(),
                ApiErrorKind::Unauthorized,
                "{forwarding_header:?} {path}"
            );
        }
        let response = send_request(
            cluster.at,
            READ.0,
            READ.1,
            &[forwarding_header, ("Authorization", "Bearer reader")],
            "",
        )
        .await;
        assert_eq!(response.status, 200, "{forwarding_header:?}");
        assert_eq!(
            send_request(cluster.at, PUBLIC.0, PUBLIC.1, &[forwarding_header], "")
                .await
                .status,
            200
        );
    }
}
