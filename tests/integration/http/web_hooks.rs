//! Tests of webhooks with real receivers.

use hivemind_api::model::ApiErrorKind;
use hivemind_client::internal::{Requests as _, requests};
use hivemind_node::client::{ClientError, ConsumerConfig, Refusal, StreamName};
use hivemind_node::http::{Anonymous, HttpSettings};
use hivemind_test_support::cluster::{Cluster, loopback};
use hivemind_test_support::http::{get, get_until, send_request};
use hivemind_test_support::wait::within;
use hivemind_test_support::web_hook_receiver::{Receiver, put_app, read_request};
use serde_json::Value;
use tokio::io::AsyncWriteExt as _;
use tokio::net::TcpListener;
use tokio::task::JoinSet;

const OK: &str = "HTTP/1.1 204 No Content\r\n\r\n";

#[tokio::test]
async fn a_web_hook_gets_every_change_until_it_is_deleted() {
    let cluster = Cluster::open_for_writes().await;
    let mut receiver = Receiver::start(|_| Some(OK.to_owned())).await;
    put_app(&cluster, "dm", 0).await;
    let created = receiver
        .register(&cluster, "/app/dm/web-hooks", "dm-host1")
        .await;
    assert_eq!(
        created.body.parse::<Value>().unwrap(),
        serde_json::json!({ "endpoint": format!("http://{}/hook", receiver.at), "name": "dm-host1" })
    );
    let path = created
        .header("location")
        .unwrap()
        .strip_prefix("http://localhost")
        .unwrap()
        .to_owned();
    put_app(&cluster, "other", 1).await;
    let first = put_app(&cluster, "dm", 1).await;
    let notification = receiver.next().await;
    assert_eq!(
        notification.body,
        serde_json::json!({ "name": "dm-host1", "uri": "http://localhost/app/dm" })
    );
    assert_eq!(
        (notification.revision(), notification.header("content-type")),
        (first, "application/json")
    );
    assert!(notification.headers.starts_with("POST /hook HTTP/1.1\r\n"));

    // An application registers again at each start. That repeats a change which is not settled yet,
    // and changes nothing else.
    get_until(
        cluster.at,
        "/api/v1/streams/registry/consumers",
        |response| {
            let consumer = &response.json::<Value>()["consumers"][0];
            consumer["lag"] == 0 && consumer["pending"] == 0
        },
    )
    .await;
    assert_eq!(
        receiver
            .register(&cluster, "/app/dm/web-hooks", "dm-host1")
            .await
            .header("location"),
        created.header("location")
    );
    let second = put_app(&cluster, "dm", 2).await;
    assert_eq!(
        send_request(cluster.at, "DELETE", "/app/dm", &[], "")
            .await
            .status,
        200
    );
    assert_eq!(receiver.next().await.revision(), second);
    assert_eq!(
        receiver.next().await.uri(),
        "http://localhost/app/dm",
        "the deletion"
    );

    assert_eq!(get(cluster.at, &path).await.status, 200);
    assert_eq!(
        get(cluster.at, "/app/dm/web-hooks")
            .await
            .json::<serde_json::Map<String, Value>>()
            .len(),
        1
    );
    assert_eq!(
        send_request(cluster.at, "DELETE", &path, &[], "")
            .await
            .status,
        200
    );
    assert_eq!(
        get(cluster.at, &path).await.problem(),
        ApiErrorKind::NotFound
    );
    let consumers = cluster.voter.handle().region("global");
    let streams = consumers
        .read(requests::Streams {}, Default::default())
        .await
        .unwrap();
    let registry = streams
        .iter()
        .find(|stream| stream.name == StreamName::new("registry").unwrap())
        .unwrap();
    assert_eq!(registry.consumers, 0, "its consumer is deleted too");
}

#[tokio::test]
async fn the_first_attempt_does_not_wait_for_a_write_to_the_consumer() {
    let cluster = Cluster::open_for_writes().await;
    let mut receiver = Receiver::start(|_| None).await;
    receiver.register(&cluster, "/app/dm/web-hooks", "a").await;
    let region = cluster.voter.handle().region("global");
    let query = requests::Consumers {
        stream: StreamName::new("registry").unwrap(),
    };
    // A new region takes up its features a moment after its start. An earlier consumer then needs
    // one fetch, which could take the change.
    get_until(
        cluster.at,
        "/api/v1/streams/registry/consumers",
        |response| response.json::<Value>()["consumers"][0]["lag"] == 0,
    )
    .await;
    let revision = put_app(&cluster, "dm", 0).await;
    assert_eq!(receiver.next().await.revision(), revision);
    // The attempt lasts until the receiver responds.
    let consumers = region.read(query, Default::default()).await.unwrap();
    assert_eq!(
        (consumers[0].pending, consumers[0].lag > 0),
        (0, true),
        "the change is not fetched yet"
    );
}

#[tokio::test]
async fn a_hook_of_a_service_reports_its_hosts() {
    let cluster = Cluster::open_for_writes().await;
    let mut receiver = Receiver::start(|_| Some(OK.to_owned())).await;
    receiver.register(&cluster, "/srv/dm/web-hooks", "a").await;
    let host = r#"{"name":"host1","endpoints":{"http":"http://localhost:5432/"}}"#;
    assert_eq!(
        send_request(cluster.at, "PUT", "/srv/dm/host1?ttl=1ms", &[], host)
            .await
            .status,
        201
    );
    assert_eq!(receiver.next().await.uri(), "http://localhost/srv/dm/host1");
    assert_eq!(
        receiver.next().await.uri(),
        "http://localhost/srv/dm/host1",
        "the end of its lifetime"
    );
}

#[tokio::test]
async fn changes_stay_in_order_while_a_receiver_fails_and_do_not_wait_for_others() {
    let cluster = Cluster::open_for_writes().await;
    let failures = [
        "HTTP/1.1 500 Internal Server Error\r\n\r\n",
        "HTTP/1.1 302 Found\r\nLocation: http://127.0.0.1:1/\r\n\r\n",
        "no HTTP\r\n\r\n",
    ];
    let mut failing =
        Receiver::start(move |number| Some(failures.get(number).copied().unwrap_or(OK).to_owned()))
            .await;
    let mut silent = Receiver::start(|_| None).await;
    let mut healthy = Receiver::start(|_| {
        Some(format!(
            "HTTP/1.1 200 OK\r\nContent-Length: 99999999999\r\n\r\n{}",
            "x".repeat(1 << 20)
        ))
    })
    .await;
    for (receiver, name) in [
        (&silent, "silent"),
        (&failing, "failing"),
        (&healthy, "healthy"),
    ] {
        receiver.register(&cluster, "/app/dm/web-hooks", name).await;
    }
    let mut revisions = Vec::new();
    for value in 0..5 {
        revisions.push(put_app(&cluster, "dm", value).await);
    }
    for revision in &revisions {
        assert_eq!(
            healthy.next().await.revision(),
            *revision,
            "although it answers with gigabytes"
        );
    }
    let mut received = Vec::new();
    let mut ids = Vec::new();
    while received.len() < revisions.len() + failures.len() {
        let notification = failing.next().await;
        ids.push(notification.header("webhook-id").to_owned());
        received.push(notification.revision());
    }
    assert_eq!(
        received[..4],
        [revisions[0]; 4],
        "it is repeated until the receiver accepts it"
    );
    assert!(ids[..4].iter().all(|id| *id == ids[0]) && ids[4] != ids[0]);
    assert_eq!(received[3..], revisions);
    assert_eq!(silent.next().await.revision(), revisions[0]);
    let metrics = get(cluster.at, "/metrics").await.body;
    assert!(
        metrics.contains("hivemind_web_hooks 3\n")
            && metrics.contains("hivemind_web_hook_attempts_total{result=\"failed\"} 3\n"),
        "{metrics}"
    );
}

#[tokio::test]
async fn a_receiver_that_was_off_for_too_long_learns_that_it_must_read_the_entry_again() {
    let cluster = Cluster::open_for_writes().await;
    let mut receiver = Receiver::start(|number| {
        Some(
            if number == 0 {
                "HTTP/1.1 503 Service Unavailable\r\n\r\n"
            } else {
                OK
            }
            .to_owned(),
        )
    })
    .await;
    receiver.register(&cluster, "/srv/dm/web-hooks", "a").await;
    // The table keeps only the last replaced value or deletion.
    let limits = [("Content-Type", "application/json")];
    let response = send_request(
        cluster.at,
        "PUT",
        "/api/v1/streams/registry",
        &limits,
        r#"{"table":true,"max_records":1}"#,
    )
    .await;
    assert_eq!(response.status, 200, "{response:?}");
    for name in ["host1", "host2", "host3"] {
        let path = format!("/srv/dm/{name}");
        let body = format!(r#"{{"name":"{name}","endpoints":{{}}}}"#);
        assert_eq!(
            send_request(cluster.at, "PUT", &path, &[], &body)
                .await
                .status,
            201
        );
        assert_eq!(
            send_request(cluster.at, "DELETE", &path, &[], "")
                .await
                .status,
            200
        );
    }
    while receiver.next().await.uri() != "http://localhost/srv/dm" {}
}

#[tokio::test]
async fn a_receiver_that_is_gone_parks_the_hook_until_it_is_resumed() {
    let cluster = Cluster::with_credentials(HttpSettings {
        anonymous: Anonymous::Write,
        ..loopback()
    })
    .await;
    let mut receiver = Receiver::start(|number| {
        Some(
            if number == 0 {
                "HTTP/1.1 410 Gone\r\n\r\n"
            } else {
                OK
            }
            .to_owned(),
        )
    })
    .await;
    let created = receiver.register(&cluster, "/app/dm/web-hooks", "a").await;
    let path = created
        .header("location")
        .unwrap()
        .strip_prefix("http://localhost")
        .unwrap()
        .to_owned();
    let revision = put_app(&cluster, "dm", 0).await;
    assert_eq!(receiver.next().await.revision(), revision);
    let parked: Value = get_until(cluster.at, &path, |response| {
        response.body.contains("parked")
    })
    .await
    .json();
    assert!(parked["parked"].as_str().unwrap().contains("410"));
    // The CLI sends it back to resume it.
    assert_eq!(
        send_request(cluster.at, "PUT", &path, &[], &parked.to_string())
            .await
            .status,
        200
    );
    assert_eq!(
        receiver.next().await.revision(),
        revision,
        "nothing is lost"
    );
}

#[tokio::test]
async fn a_hook_does_not_continue_without_its_lost_secret() {
    let cluster = Cluster::open_for_writes().await;
    let body = r#"{"name":"a","endpoint":"http://localhost:4322/","secret":"whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"}"#;
    let created = send_request(cluster.at, "POST", "/app/dm/web-hooks", &[], body).await;
    let path = created
        .header("location")
        .unwrap()
        .strip_prefix("http://localhost")
        .unwrap();
    let resume = async || send_request(cluster.at, "PUT", path, &[], &created.body).await;
    assert_eq!(resume().await.status, 200);
    let consumers: Value = get(cluster.at, "/api/v1/streams/registry/consumers")
        .await
        .json();
    let stream = StreamName::new("registry").unwrap();
    let consumer = StreamName::new(consumers["consumers"][0]["name"].as_str().unwrap()).unwrap();
    for (method, end) in [("DELETE", ""), ("PUT", ""), ("POST", "/fetch")] {
        let refused = send_request(
            cluster.at,
            method,
            &format!("/api/v1/streams/registry/consumers/{consumer}{end}"),
            &[],
            "",
        )
        .await;
        assert_eq!(refused.problem(), ApiErrorKind::Conflict, "{method}");
    }
    // An application with the client library can replace it.
    let region = cluster.voter.handle().region("global");
    region
        .propose(requests::DeleteConsumer {
            stream: stream.clone(),
            consumer: consumer.clone(),
        })
        .await
        .unwrap();
    region
        .propose(requests::ConfigureConsumer {
            stream,
            consumer,
            config: ConsumerConfig::default(),
            start: None,
        })
        .await
        .unwrap();
    get_until(cluster.at, path, |hook| hook.body.contains("parked")).await;
    assert_eq!(resume().await.problem(), ApiErrorKind::BadBody);
    assert_eq!(
        send_request(cluster.at, "POST", "/app/dm/web-hooks", &[], body)
            .await
            .status,
        200
    );
}

#[tokio::test]
async fn a_hook_cannot_write_through_the_api_of_another_node() {
    let cluster = Cluster::open_for_writes().await;
    let other = Cluster::bootstrap(HttpSettings {
        anonymous: Anonymous::Write,
        ..loopback()
    })
    .await;
    let body = format!(
        r#"{{"name":"a","endpoint":"http://{}/api/v1/streams/kv/records/written"}}"#,
        other.at
    );
    assert_eq!(
        send_request(cluster.at, "POST", "/app/dm/web-hooks", &[], &body)
            .await
            .status,
        201
    );
    put_app(&cluster, "dm", 0).await;
    let has_attempt =
        |line: &str| line.starts_with("hivemind_web_hook_attempts_total") && !line.ends_with(" 0");
    get_until(cluster.at, "/metrics", |metrics| {
        metrics.body.lines().any(has_attempt)
    })
    .await;
    assert_eq!(
        get(other.at, "/api/v1/kv/written").await.problem(),
        ApiErrorKind::NotFound
    );
}

#[tokio::test]
async fn receivers_that_never_answer_do_not_delay_another_one() {
    let cluster = Cluster::open_for_writes().await;
    let mut silent = Receiver::start(|_| None).await;
    let mut working = Receiver::start(|_| Some(OK.to_owned())).await;
    // More than a node has connections for receivers that respond at once.
    const SILENT: usize = 140;
    for number in 0..SILENT {
        silent
            .register(&cluster, "/app/slow/web-hooks", &format!("slow{number}"))
            .await;
    }
    working.register(&cluster, "/app/dm/web-hooks", "a").await;
    put_app(&cluster, "slow", 0).await;
    for _ in 0..SILENT {
        silent.next().await;
    }
    let revision = put_app(&cluster, "dm", 0).await;
    assert_eq!(working.next().await.revision(), revision);
    let still_waiting = silent.still_waiting();
    assert!(
        still_waiting[..128].iter().filter(|waits| **waits).count() > 100,
        "it had to wait for timeouts: {still_waiting:?}"
    );
}

#[tokio::test]
async fn a_hook_cannot_reach_what_its_client_cannot() {
    // Each address leads to a socket of this test, in case a rule fails. The unit tests of the
    // rules have the other special addresses.
    let listeners = [(); 2].map(|()| std::net::TcpListener::bind("127.0.0.1:0").unwrap());
    let [of_daemon, other] = listeners
        .each_ref()
        .map(|listener| listener.local_addr().unwrap().port());
    let cluster = Cluster::with_credentials(HttpSettings {
        anonymous: Anonymous::Write,
        other_ports: vec![of_daemon],
        ..loopback()
    })
    .await;
    let post = async |headers: &[(&str, &str)], endpoint: &str| {
        let body = format!(r#"{{"name":"a","endpoint":"{endpoint}"}}"#);
        send_request(cluster.at, "POST", "/app/dm/web-hooks", headers, &body).await
    };
    let url = |host: &str, port: u16| format!("{host}:{port}/app/dm");
    let own = url("http://localhost", cluster.at.port());
    for endpoint in [
        &url("http://0.0.0.0", other),
        &url("ftp://localhost", other),
        "x",
        &own,
        &url("http://localhost", of_daemon),
    ] {
        assert_eq!(
            post(&[], endpoint).await.problem(),
            ApiErrorKind::BadBody,
            "{endpoint}"
        );
    }
    // A proxy forwards the request of another machine.
    let forwarded = [
        ("Forwarded", "for=192.0.2.1"),
        ("Authorization", "Bearer writer"),
    ];
    assert_eq!(
        post(&forwarded, &url("http://localhost", other))
            .await
            .problem(),
        ApiErrorKind::BadBody
    );
    assert_eq!(
        send_request(cluster.at, "POST", "/app/dm/web-hooks", &[], "[]")
            .await
            .problem(),
        ApiErrorKind::BadBody
    );
    assert_eq!(
        get(cluster.at, "/app/dm/web-hooks/0123456789abcdef")
            .await
            .problem(),
        ApiErrorKind::NotFound
    );
}

#[tokio::test]
async fn a_hook_above_the_limit_of_consumers_is_refused_and_leaves_nothing() {
    let cluster = Cluster::open_for_writes().await;
    let receiver = Receiver::start(|_| Some(OK.to_owned())).await;
    let first = receiver
        .register(&cluster, "/app/dm/web-hooks", "first")
        .await;
    // Each hook is a consumer of the registry. Plain consumers take the other places faster.
    let create_consumer = |number: usize| {
        let region = cluster.voter.handle().region("global");
        let stream = StreamName::new("registry").unwrap();
        let consumer = StreamName::new(&format!("c{number}")).unwrap();
        let command = requests::ConfigureConsumer {
            stream,
            consumer,
            config: ConsumerConfig::default(),
            start: None,
        };
        async move { region.propose(command).await }
    };
    for numbers in Vec::from_iter(1..10_000).chunks(100) {
        let created: JoinSet<_> = numbers.iter().copied().map(create_consumer).collect();
        for result in within("the consumers are created", created.join_all()).await {
            result.unwrap();
        }
    }
    let refused = create_consumer(10_000).await;
    assert!(
        matches!(
            refused,
            Err(ClientError::Refused(Refusal::TooMany { limit: 10_000, .. }))
        ),
        "{refused:?}"
    );
    let body = format!(
        r#"{{"name":"second","endpoint":"http://{}/hook"}}"#,
        receiver.at
    );
    let refused = send_request(cluster.at, "POST", "/app/dm/web-hooks", &[], &body).await;
    assert!(
        refused.problem() == ApiErrorKind::Conflict
            && refused.body.contains("web-hooks on this stream"),
        "{refused:?}"
    );
    assert_eq!(
        get(cluster.at, "/app/dm/web-hooks")
            .await
            .json::<serde_json::Map<String, Value>>()
            .len(),
        1
    );
    assert_eq!(
        get(cluster.at, "/api/v1/streams/registry")
            .await
            .json::<Value>()["consumers"],
        10_000
    );

    assert_eq!(
        receiver
            .register(&cluster, "/app/dm/web-hooks", "first")
            .await
            .header("location"),
        first.header("location")
    );
    let path = first
        .header("location")
        .unwrap()
        .strip_prefix("http://localhost")
        .unwrap();
    assert_eq!(
        send_request(cluster.at, "DELETE", path, &[], "")
            .await
            .status,
        200
    );
    assert_eq!(
        receiver
            .register(&cluster, "/app/dm/web-hooks", "second")
            .await
            .status,
        201
    );
}

#[tokio::test]
async fn a_connection_serves_several_notifications_and_a_receiver_gets_the_pause_that_it_asks_for()
{
    let cluster = Cluster::open_for_writes().await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let body = format!(
        r#"{{"name":"a","endpoint":"http://{}/"}}"#,
        listener.local_addr().unwrap()
    );
    assert_eq!(
        send_request(cluster.at, "POST", "/app/dm/web-hooks", &[], &body)
            .await
            .status,
        201
    );
    let revisions = [
        put_app(&cluster, "dm", 0).await,
        put_app(&cluster, "dm", 1).await,
    ];
    let (mut stream, _) = within("a connection", listener.accept()).await.unwrap();
    let mut refused_at = 0;
    for (revision, answer) in revisions.into_iter().zip([
        OK,
        "HTTP/1.1 429 Too Many Requests\r\nRetry-After: 3\r\nContent-Length: 0\r\n\r\n",
    ]) {
        let received = within("a notification", read_request(&mut stream)).await;
        assert_eq!(received.revision(), revision);
        refused_at = received.header("webhook-timestamp").parse::<u64>().unwrap();
        stream.write_all(answer.as_bytes()).await.unwrap();
    }
    let again = read_request(
        &mut within("another attempt", listener.accept())
            .await
            .unwrap()
            .0,
    )
    .await;
    assert!(
        again.header("webhook-timestamp").parse::<u64>().unwrap() >= refused_at + 3,
        "{again:?}"
    );
}
