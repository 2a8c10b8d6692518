//! Tests of the grants of credentials on records.

use hivemind_api::model::{
    ApiErrorBody, ApiErrorKind, ChangedCredential, Credentials, GrantsSetting, NewCredential,
    RecordPage, RevokeResult, Stream, Streams, SwitchedGrants, Written,
};
use hivemind_node::http::HttpListener;
use hivemind_test_support::cluster::{Cluster, loopback};
use hivemind_test_support::http::{
    ADMIN, EventStream, HttpResponse, JSON, get_until, send_request,
};
use hivemind_test_support::wait::within;

const ORDERS: &str = "/api/v1/streams/orders/records";

/// A cluster with the streams `orders` and `invoices`, and a credential with grants.
async fn cluster_with(body: &str) -> (Cluster, NewCredential) {
    let cluster = Cluster::with_credentials(loopback()).await;
    for stream in ["orders", "invoices"] {
        send_request(
            cluster.at,
            "PUT",
            &format!("/api/v1/streams/{stream}"),
            &[ADMIN],
            "",
        )
        .await
        .json::<Stream>();
    }
    let created: NewCredential = send_request(
        cluster.at,
        "POST",
        "/api/v1/credentials",
        &[ADMIN, JSON],
        body,
    )
    .await
    .json();
    assert!(created.unconfirmed.is_empty(), "{created:?}");
    (cluster, created)
}

async fn with(
    cluster: &Cluster,
    credential: &NewCredential,
    method: &str,
    path: &str,
    body: &str,
) -> HttpResponse {
    send_request(
        cluster.at,
        method,
        path,
        &[("Authorization", &format!("Bearer {}", credential.secret))],
        body,
    )
    .await
}

async fn change(cluster: &Cluster, credential: &NewCredential, body: &str) -> HttpResponse {
    let path = format!("/api/v1/credentials/{}/permissions", credential.id);
    send_request(cluster.at, "POST", &path, &[ADMIN, JSON], body).await
}

#[tokio::test]
async fn a_credential_reaches_only_the_streams_of_its_grants() {
    let (cluster, shop) =
        cluster_with(r#"{"label":"shop","grants":["write global/orders","read */kv"]}"#).await;
    let send = async |method, path, body| with(&cluster, &shop, method, path, body).await;
    send("POST", "/api/v1/streams/orders/records/eu.created", "1")
        .await
        .json::<Written>();
    assert_eq!(
        send("GET", ORDERS, "").await.json::<RecordPage>().records[0].author,
        "shop"
    );
    let streams: Streams = send("GET", "/api/v1/streams", "").await.json();
    assert_eq!(
        streams
            .streams
            .iter()
            .map(|stream| stream.name.as_str())
            .collect::<Vec<_>>(),
        ["kv", "orders"]
    );

    let refused = send("GET", "/api/v1/streams/invoices/records", "").await;
    let problem: ApiErrorBody = serde_json::from_str(&refused.body).unwrap();
    assert_eq!(refused.problem(), ApiErrorKind::Forbidden);
    let advice = format!(
        "hivemind credential set {} --grant 'read global/invoices'",
        shop.id
    );
    assert!(problem.detail.contains(&advice), "{}", problem.detail);
    for (method, path) in [
        ("PUT", "/api/v1/kv/a"),
        ("DELETE", "/api/v1/kv/a"),
        ("DELETE", "/api/v1/streams/orders"),
        ("PUT", "/api/v1/streams/new"),
        ("POST", "/api/v1/streams/invoices/records/a"),
        ("POST", "/api/v1/streams/invoices/consumers/a/fetch"),
        ("GET", "/api/v1/streams/invoices/consumers"),
        // No grant gives these.
        ("GET", "/api/v1/status"),
        ("GET", "/api/v1/members"),
        ("GET", "/api/v1/credentials"),
        ("GET", "/metrics"),
    ] {
        assert_eq!(
            send(method, path, "").await.problem(),
            ApiErrorKind::Forbidden,
            "{method} {path}"
        );
    }
}

#[tokio::test]
async fn changed_and_revoked_grants_take_effect_on_open_streams() {
    let (cluster, reader) = cluster_with(r#"{"label":"reader","grants":["read */*"]}"#).await;
    let authorization = format!("Bearer {}", reader.secret);
    let open = async || {
        EventStream::open(cluster.at, ORDERS, &[("Authorization", &authorization)])
            .await
            .unwrap()
    };
    let mut stream = open().await;
    let path = format!("{ORDERS}/a");
    let write = async || with(&cluster, &reader, "POST", &path, "1").await;
    assert_eq!(write().await.problem(), ApiErrorKind::Forbidden);
    let changed: ChangedCredential =
        change(&cluster, &reader, r#"{"grants":["write global/orders"]}"#)
            .await
            .json();
    assert_eq!(
        (changed.credential.grants, changed.unconfirmed),
        (vec!["write global/orders".to_owned()], vec![])
    );
    let first: Written = write().await.json();
    assert_eq!(
        stream.next().await.unwrap().id,
        first.revision.to_string(),
        "the stream goes on"
    );

    change(&cluster, &reader, r#"{"grants":["read global/invoices"]}"#)
        .await
        .json::<ChangedCredential>();
    send_request(cluster.at, "POST", &path, &[ADMIN], "2")
        .await
        .json::<Written>();
    assert_eq!(
        stream.next().await,
        None,
        "the stream ends without the new record"
    );

    change(&cluster, &reader, r#"{"grants":["read */*"]}"#)
        .await
        .json::<ChangedCredential>();
    let mut stream = open().await;
    let revoke = format!("/api/v1/credentials/{}/revoke", reader.id);
    assert!(
        send_request(cluster.at, "POST", &revoke, &[ADMIN], "")
            .await
            .json::<RevokeResult>()
            .unconfirmed
            .is_empty()
    );
    assert_eq!(write().await.problem(), ApiErrorKind::Unauthorized);
    send_request(cluster.at, "POST", &path, &[ADMIN], "3")
        .await
        .json::<Written>();
    assert_eq!(
        stream.next().await,
        None,
        "the stream ends without the new record"
    );
}

#[tokio::test]
async fn switching_grants_off_opens_only_records_and_switching_them_on_ends_open_streams() {
    const GRANTS: &str = "/api/v1/grants";
    const OFF: &str = r#"{"enabled":false}"#;
    let (cluster, shop) =
        cluster_with(r#"{"label":"shop","right":"write","grants":["read global/kv"]}"#).await;
    let switch = async |path: &str, body: &str| {
        send_request(cluster.at, "POST", path, &[ADMIN, JSON], body).await
    };
    let is_enabled = async || {
        with(&cluster, &shop, "GET", GRANTS, "")
            .await
            .json::<GrantsSetting>()
            .enabled
    };
    for invalid in [
        "{}",
        r#"{"enabled":"no"}"#,
        r#"{"enabled":false,"region":"eu"}"#,
    ] {
        assert_eq!(
            switch(GRANTS, invalid).await.problem(),
            ApiErrorKind::BadBody,
            "{invalid}"
        );
    }
    assert_eq!(
        with(&cluster, &shop, "POST", GRANTS, OFF).await.problem(),
        ApiErrorKind::Forbidden
    );
    switch("/api/v1/grants?dry_run=true", OFF)
        .await
        .json::<SwitchedGrants>();
    assert!(is_enabled().await);

    assert!(
        switch(GRANTS, OFF)
            .await
            .json::<SwitchedGrants>()
            .unconfirmed
            .is_empty()
    );
    assert!(!is_enabled().await);
    let authorization = format!("Bearer {}", shop.secret);
    let mut stream = EventStream::open(cluster.at, ORDERS, &[("Authorization", &authorization)])
        .await
        .unwrap();
    let path = format!("{ORDERS}/a");
    let write = async || with(&cluster, &shop, "POST", &path, "1").await;
    let first: Written = write().await.json();
    assert_eq!(stream.next().await.unwrap().id, first.revision.to_string());
    assert_eq!(
        with(&cluster, &shop, "DELETE", "/api/v1/streams/invoices", "")
            .await
            .status
            / 100,
        2
    );
    assert_eq!(
        with(&cluster, &shop, "GET", "/api/v1/credentials", "")
            .await
            .problem(),
        ApiErrorKind::Forbidden
    );
    for headers in [&[][..], &[("Authorization", "Bearer unknown")]] {
        assert_eq!(
            send_request(cluster.at, "POST", &path, headers, "1")
                .await
                .problem(),
            ApiErrorKind::Unauthorized,
            "{headers:?}"
        );
    }

    switch(GRANTS, r#"{"enabled":true}"#)
        .await
        .json::<SwitchedGrants>();
    assert_eq!(write().await.problem(), ApiErrorKind::Forbidden);
    send_request(cluster.at, "POST", &path, &[ADMIN], "2")
        .await
        .json::<Written>();
    assert_eq!(
        stream.next().await,
        None,
        "the stream ends without the new record"
    );
}

#[tokio::test]
async fn a_revocation_names_the_voters_that_have_not_confirmed_it() {
    let (cluster, shop) = cluster_with(r#"{"label":"shop","grants":["write */*"]}"#).await;
    let [second, third] = cluster.add_two_voters().await;
    let has_three_voters = |response: &HttpResponse| {
        response
            .body
            .lines()
            .any(|line| line == "hivemind_region_voters{region=\"global\"} 3")
    };
    get_until(cluster.at, "/metrics", has_three_voters).await;
    // The secret works on every node, and the region itself refuses it.
    let listener = HttpListener::bind(loopback()).unwrap();
    let at = listener.local_addr();
    let server = listener.serve(second.handle().clone());
    let authorization = format!("Bearer {}", shop.secret);
    let headers = [("Authorization", authorization.as_str())];
    send_request(at, "PUT", "/api/v1/kv/a", &headers, "1")
        .await
        .json::<Written>();
    drop(third);
    let revoke = format!("/api/v1/credentials/{}/revoke", shop.id);
    let result: RevokeResult = send_request(cluster.at, "POST", &revoke, &[ADMIN], "")
        .await
        .json();
    assert_eq!(result.unconfirmed, ["voter3"]);
    assert_eq!(
        send_request(at, "PUT", "/api/v1/kv/a", &headers, "2")
            .await
            .problem(),
        ApiErrorKind::Unauthorized
    );
    within("the server stops", server.stop()).await;
}

#[tokio::test]
async fn invalid_grants_are_refused() {
    let cluster = Cluster::with_credentials(loopback()).await;
    let create = async |body: &str| {
        send_request(
            cluster.at,
            "POST",
            "/api/v1/credentials",
            &[ADMIN, JSON],
            body,
        )
        .await
    };
    for grants in [
        r#"["own */*"]"#,
        r#"["read orders"]"#,
        r#"["read */* "]"#,
        r#"[1]"#,
        "{}",
        "null,\"right\":null",
    ] {
        assert_eq!(
            create(&format!(r#"{{"label":"a","grants":{grants}}}"#))
                .await
                .problem(),
            ApiErrorKind::BadBody,
            "{grants}"
        );
    }
    let many: Vec<String> = (0..65)
        .map(|number| format!("\"read */s{number}\""))
        .collect();
    assert_eq!(
        create(&format!(r#"{{"label":"a","grants":[{}]}}"#, many.join(",")))
            .await
            .problem(),
        ApiErrorKind::BadBody
    );
    // A permission without grants applies to all records.
    let created: NewCredential = create(r#"{"label":"a","right":"write"}"#).await.json();
    let listed: Credentials = send_request(cluster.at, "GET", "/api/v1/credentials", &[ADMIN], "")
        .await
        .json();
    let credential = listed
        .credentials
        .into_iter()
        .find(|credential| credential.credential.id == created.id)
        .unwrap();
    assert_eq!(credential.credential.grants, ["write */*"]);
    let unknown = send_request(
        cluster.at,
        "POST",
        "/api/v1/credentials/0000000000000000/permissions",
        &[ADMIN, JSON],
        "{}",
    )
    .await;
    assert_eq!(unknown.problem(), ApiErrorKind::NotFound);
}

#[tokio::test]
async fn a_demoted_credential_loses_the_grant_that_came_with_its_permission() {
    let (cluster, anna) = cluster_with(r#"{"label":"anna","right":"admin"}"#).await;
    for (body, grants, may_write) in [
        ("{}", &["admin */*"][..], true),
        (r#"{"right":"write"}"#, &["write */*"], true),
        (r#"{"right":"read"}"#, &["read */*"], false),
        (r#"{"no_right":true}"#, &[], false),
        (
            r#"{"right":"read","grants":["write */*"]}"#,
            &["write */*"],
            true,
        ),
    ] {
        let changed: hivemind_api::model::ChangedCredential =
            change(&cluster, &anna, body).await.json();
        assert_eq!(changed.credential.grants, grants, "{body}");
        let written = with(&cluster, &anna, "PUT", "/api/v1/kv/a", "1").await;
        assert_eq!(written.status != 403, may_write, "{body}");
    }
}
