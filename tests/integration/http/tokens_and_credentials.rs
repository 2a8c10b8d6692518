//! Tests of join tokens, credentials and the Unix socket.

use hivemind_api::model::{
    ActionOutcome, ApiErrorKind, Credentials, DryRunResult, NewCredential, NewToken, RevokeResult,
    Right, Status, Tokens,
};
use hivemind_core::view::View;
use hivemind_node::http::HttpListener;
use hivemind_runtime::enroll::JoinToken;
use hivemind_test_support::cluster::{Cluster, loopback};
use hivemind_test_support::http::{ADMIN, HttpResponse, JSON, request_text, send_request};
use hivemind_test_support::wait::within;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::UnixStream;

async fn get_with(cluster: &Cluster, path: &str, secret: &str) -> HttpResponse {
    send_request(
        cluster.at,
        "GET",
        path,
        &[("Authorization", &format!("Bearer {secret}"))],
        "",
    )
    .await
}

#[tokio::test]
async fn a_join_token_is_shown_once_listed_and_revoked() {
    let cluster = Cluster::with_credentials(loopback()).await;
    let created = cluster
        .post(
            "/api/v1/tokens",
            r#"{"label":"rack 7","roles":["host"],"ttl_s":3600,"uses":2}"#,
        )
        .await;
    assert_eq!(created.header("cache-control"), Some("no-store"));
    let created: NewToken = created.json();
    assert_eq!(
        JoinToken::parse(&created.token).unwrap().id().to_string(),
        created.id
    );

    let listed = get_with(&cluster, "/api/v1/tokens?consistency=linearizable", "admin").await;
    assert!(
        !listed.body.contains(&created.token),
        "the list must not contain the secret"
    );
    let [token] = listed.json::<Tokens>().tokens.try_into().unwrap();
    assert_eq!(
        (
            &token.id,
            token.label.as_str(),
            token.uses_left,
            token.voter
        ),
        (&created.id, "rack 7", 2, false)
    );
    assert_eq!(token.roles, ["host"]);

    let path = format!("/api/v1/tokens/{}/revoke", created.id);
    assert_eq!(
        cluster.post(&path, "").await.json::<RevokeResult>().id,
        created.id
    );
    assert_eq!(
        cluster.post(&path, "").await.problem(),
        ApiErrorKind::NotFound,
        "it is already revoked"
    );
    let listed = get_with(&cluster, "/api/v1/tokens?consistency=linearizable", "admin").await;
    assert!(listed.json::<Tokens>().tokens.is_empty());
}

#[tokio::test]
async fn invalid_tokens_and_credentials_are_rejected() {
    let cluster = Cluster::with_credentials(loopback()).await;
    for bad in [
        "",
        "{}",
        r#"{"label":"","ttl_s":1,"uses":1}"#,
        r#"{"label":"a","ttl_s":1,"uses":1,"x":1}"#,
        r#"{"label":"a","ttl_s":-1,"uses":1}"#,
        r#"{"label":"a","roles":["host","host"],"ttl_s":1,"uses":1}"#,
    ] {
        assert_eq!(
            cluster.post("/api/v1/tokens", bad).await.problem(),
            ApiErrorKind::BadBody,
            "{bad}"
        );
    }
    let expired = cluster
        .post("/api/v1/tokens", r#"{"label":"a","ttl_s":0,"uses":1}"#)
        .await;
    assert_eq!(expired.problem(), ApiErrorKind::Conflict);
    assert_eq!(
        cluster
            .post("/api/v1/tokens/abc/revoke", "")
            .await
            .problem(),
        ApiErrorKind::NotFound
    );
    assert_eq!(
        cluster
            .post("/api/v1/credentials", r#"{"label":"a","right":"root"}"#)
            .await
            .problem(),
        ApiErrorKind::BadBody
    );
    assert_eq!(
        cluster
            .post("/api/v1/credentials/1/revoke", "")
            .await
            .problem(),
        ApiErrorKind::NotFound
    );
    for secret in ["reader", "writer"] {
        assert_eq!(
            get_with(&cluster, "/api/v1/tokens", secret).await.problem(),
            ApiErrorKind::Forbidden
        );
        assert_eq!(
            get_with(&cluster, "/api/v1/credentials", secret)
                .await
                .problem(),
            ApiErrorKind::Forbidden
        );
    }
}

#[tokio::test]
async fn a_dry_run_creates_and_revokes_nothing() {
    let cluster = Cluster::with_credentials(loopback()).await;
    let post_dry_run = async |path: &str, body: &str| {
        let headers = [("Authorization", "Bearer writer"), JSON];
        send_request(
            cluster.at,
            "POST",
            &format!("{path}?dry_run=true"),
            &headers,
            body,
        )
        .await
    };
    let created: NewToken = cluster
        .post("/api/v1/tokens", r#"{"label":"a","ttl_s":60,"uses":1}"#)
        .await
        .json();
    let before = cluster
        .voter
        .handle()
        .view()
        .unwrap()
        .cluster_state
        .position();

    let dry_run: DryRunResult =
        post_dry_run("/api/v1/tokens", r#"{"label":"b","ttl_s":60,"uses":1}"#)
            .await
            .json();
    assert_eq!(dry_run.outcome, ActionOutcome::DryRun);
    assert_eq!(
        post_dry_run("/api/v1/tokens", r#"{"label":"b","ttl_s":60,"uses":0}"#)
            .await
            .problem(),
        ApiErrorKind::Conflict
    );
    let dry_run: RevokeResult = post_dry_run(&format!("/api/v1/tokens/{}/revoke", created.id), "")
        .await
        .json();
    assert_eq!(
        (dry_run.id, dry_run.outcome),
        (created.id.clone(), ActionOutcome::DryRun)
    );
    assert_eq!(
        post_dry_run(&format!("/api/v1/tokens/{}/revoke", "0".repeat(64)), "")
            .await
            .problem(),
        ApiErrorKind::NotFound
    );
    let dry_run: DryRunResult =
        post_dry_run("/api/v1/credentials", r#"{"label":"b","right":"admin"}"#)
            .await
            .json();
    assert_eq!(dry_run.outcome, ActionOutcome::DryRun);
    let known = cluster.voter.handle().view().unwrap();
    let id = known
        .cluster_state
        .credentials()
        .keys()
        .next()
        .unwrap()
        .to_string();
    assert_eq!(
        post_dry_run(&format!("/api/v1/credentials/{id}/revoke"), "")
            .await
            .json::<RevokeResult>()
            .outcome,
        ActionOutcome::DryRun
    );
    assert_eq!(
        post_dry_run("/api/v1/credentials/0000000000000000/revoke", "")
            .await
            .problem(),
        ApiErrorKind::NotFound
    );

    let listed = get_with(&cluster, "/api/v1/tokens?consistency=linearizable", "admin")
        .await
        .json::<Tokens>();
    assert_eq!(listed.tokens.len(), 1);
    assert_eq!(
        cluster
            .voter
            .handle()
            .view()
            .unwrap()
            .cluster_state
            .position(),
        before
    );
}

#[tokio::test]
async fn a_node_that_is_not_a_voter_passes_a_request_with_a_credential_on() {
    let cluster = Cluster::with_credentials(loopback()).await;
    let host = cluster.host("web1", 80).await;
    let listener = HttpListener::bind(loopback()).unwrap();
    let at = listener.local_addr();
    let server = listener.serve(host.handle().clone());
    let known = |view: &View| view.cluster_state.credentials().len() == 3;
    within(
        "the host knows the credentials",
        host.handle().wait_for_view(known),
    )
    .await
    .unwrap();
    let response = send_request(at, "GET", "/api/v1/tokens", &[ADMIN], "").await;
    assert_eq!(
        (response.status, response.body.as_str()),
        (200, r#"{"tokens":[]}"#)
    );
    assert_eq!(
        send_request(at, "GET", "/api/v1/tokens", &[], "")
            .await
            .status,
        401
    );
    let headers = [ADMIN, JSON];
    let dry_run = send_request(
        at,
        "POST",
        "/api/v1/credentials?dry_run=true",
        &headers,
        r#"{"label":"b","right":"admin"}"#,
    )
    .await;
    assert_eq!(dry_run.status, 200, "{dry_run:?}");
    assert_eq!(
        cluster
            .voter
            .handle()
            .view()
            .unwrap()
            .cluster_state
            .credentials()
            .len(),
        3,
        "a dry run changes nothing"
    );
    server.stop().await;
}

#[tokio::test]
async fn a_credential_works_until_it_is_revoked() {
    let cluster = Cluster::with_credentials(loopback()).await;
    let created: NewCredential = cluster
        .post("/api/v1/credentials", r#"{"label":"ci","right":"admin"}"#)
        .await
        .json();
    let knows = |view: &View| view.cluster_state.credentials().len() == 4;
    within(
        "the credential is known",
        cluster.voter.handle().wait_for_view(knows),
    )
    .await
    .unwrap();
    let listed = get_with(&cluster, "/api/v1/credentials", &created.secret).await;
    assert!(
        !listed.body.contains(&created.secret),
        "the list must not contain the secret"
    );
    let found = listed
        .json::<Credentials>()
        .credentials
        .into_iter()
        .find(|credential| credential.credential.id == created.id)
        .unwrap();
    assert_eq!(
        (found.credential.label.as_str(), found.credential.right),
        ("ci", Some(Right::Admin))
    );

    cluster
        .post(&format!("/api/v1/credentials/{}/revoke", created.id), "")
        .await
        .json::<RevokeResult>();
    let gone = |view: &View| view.cluster_state.credentials().len() == 3;
    within(
        "the credential is revoked",
        cluster.voter.handle().wait_for_view(gone),
    )
    .await
    .unwrap();
    assert_eq!(
        get_with(&cluster, "/api/v1/status", &created.secret)
            .await
            .problem(),
        ApiErrorKind::Unauthorized
    );
}

#[tokio::test]
async fn clients_of_the_unix_socket_have_all_rights() {
    use std::os::unix::fs::PermissionsExt as _;

    let cluster = Cluster::bootstrap(loopback()).await;
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("hivemind.sock");
    // The socket file of a process that has ended.
    drop(std::os::unix::net::UnixListener::bind(&path).unwrap());
    let server = HttpListener::bind(loopback())
        .unwrap()
        .with_socket(&path)
        .unwrap()
        .serve(cluster.voter.handle().clone());
    assert_eq!(
        std::fs::metadata(&path).unwrap().permissions().mode() & 0o777,
        0o660
    );
    for (method, target) in [
        ("GET", "/api/v1/status"),
        ("GET", "/api/v1/tokens"),
        ("GET", "/api/v1/credentials"),
    ] {
        let mut stream = UnixStream::connect(&path).await.unwrap();
        stream
            .write_all(request_text(method, target, &[], "").as_bytes())
            .await
            .unwrap();
        let mut received = String::new();
        within("an answer", stream.read_to_string(&mut received))
            .await
            .unwrap();
        assert!(received.starts_with("HTTP/1.1 200 "), "{received}");
    }
    let status: Status = send_request(server.local_addr(), "GET", "/api/v1/status", &[], "")
        .await
        .json();
    assert_eq!(status.name, "voter1", "the TCP address is served too");
    server.stop().await;
    assert!(!path.exists());
}
