//! Tests of key-value data, streams and consumers.

use hivemind_api::model::{
    ApiErrorBody, ApiErrorKind, ConsumerDetail, Fetched, Gap, KeyPage, Record, RecordPage, Stream,
    Streams, SyncCompleted, Written,
};
use hivemind_node::client::{ReadStart, Revision, StreamName, SubjectFilter};
use hivemind_node::http::HttpListener;
use hivemind_test_support::cluster::{Cluster, loopback};
use hivemind_test_support::http::{
    EventStream, HttpResponse, JSON, StreamEvent, get, get_until, send_request,
};
use hivemind_test_support::wait::within;

async fn put(cluster: &Cluster, path: &str, body: &str) -> u64 {
    send_request(cluster.at, "PUT", path, &[], body)
        .await
        .json::<Written>()
        .revision
}

async fn post(cluster: &Cluster, path: &str, body: &str) -> HttpResponse {
    send_request(cluster.at, "POST", path, &[JSON], body).await
}

async fn next(stream: &mut EventStream) -> StreamEvent {
    stream.next().await.expect("the stream goes on")
}

/// The name of an event, and the subject and text of its record.
fn summary(event: &StreamEvent) -> (String, String, Option<String>) {
    let record: Record = event.json();
    (event.name.clone(), record.subject, record.text)
}

fn record(name: &str, subject: &str, text: Option<&str>) -> (String, String, Option<String>) {
    (name.to_owned(), subject.to_owned(), text.map(str::to_owned))
}

#[tokio::test]
async fn a_key_has_a_revision_that_conditions_compare() {
    let cluster = Cluster::open_for_writes().await;
    let at = cluster.at;
    let path = "/api/v1/kv/settings/colour";
    assert_eq!(get(at, path).await.problem(), ApiErrorKind::NotFound);
    let writer = [("Authorization", "Bearer writer"), ("If-None-Match", "*")];
    let first: Written = send_request(at, "PUT", path, &writer, "blue").await.json();
    let response = get(at, path).await;
    let tag = format!("\"{}\"", first.revision);
    assert_eq!(
        (
            response.status,
            response.body.as_str(),
            response.header("etag")
        ),
        (200, "blue", Some(tag.as_str()))
    );
    let record: Record = send_request(at, "GET", path, &[("Accept", "application/json")], "")
        .await
        .json();
    assert_eq!(
        (
            record.text.as_deref(),
            record.author.as_str(),
            record.revision
        ),
        (Some("blue"), "writer", first.revision)
    );

    let again = send_request(at, "PUT", path, &[("If-None-Match", "*")], "red").await;
    assert_eq!(again.problem(), ApiErrorKind::Changed);
    assert_eq!(
        serde_json::from_str::<ApiErrorBody>(&again.body)
            .unwrap()
            .revision,
        Some(first.revision)
    );
    let second: Written = send_request(at, "PUT", path, &[("If-Match", &tag)], "red")
        .await
        .json();
    assert_eq!(
        send_request(at, "DELETE", path, &[("If-Match", &tag)], "")
            .await
            .problem(),
        ApiErrorKind::Changed
    );
    let key = [("Idempotency-Key", "a")];
    let third: Written = send_request(at, "PUT", path, &key, "green").await.json();
    let repeated: Written = send_request(at, "PUT", path, &key, "green").await.json();
    assert!(
        third.revision > second.revision && repeated == third,
        "a repeated request has no further effect"
    );

    let list: KeyPage = get(at, "/api/v1/kv?prefix=settings/col").await.json();
    assert_eq!(
        (
            list.records.len(),
            list.records[0].author.as_str(),
            list.next
        ),
        (1, "anonymous on voter1", None)
    );
    assert_eq!(send_request(at, "DELETE", path, &[], "").await.status, 200);
    assert_eq!(
        send_request(at, "DELETE", path, &[], "").await.problem(),
        ApiErrorKind::NotFound
    );
}

#[tokio::test]
async fn a_blocking_read_returns_when_the_key_changes() {
    let cluster = Cluster::open_for_writes().await;
    let at = cluster.at;
    let wait = async |after: u64| get(at, &format!("/api/v1/kv/job?after={after}&wait=1m")).await;
    let (created, first) = tokio::join!(wait(0), put(&cluster, "/api/v1/kv/job", "1"));
    assert_eq!(created.body, "1", "it waits for a key that does not exist");
    let other = put(&cluster, "/api/v1/kv/other", "x").await;
    let (changed, second) = tokio::join!(wait(first), put(&cluster, "/api/v1/kv/job?ttl=2s", "2"));
    assert!(changed.body == "2" && second > other, "{changed:?}");
    assert_eq!(
        wait(second).await.problem(),
        ApiErrorKind::NotFound,
        "the lifetime of the key ends"
    );
    let unchanged = get(at, &format!("/api/v1/kv/other?after={other}&wait=1ms")).await;
    assert_eq!(
        unchanged.header("etag"),
        Some(format!("\"{other}\"").as_str()),
        "the time is over"
    );
}

#[tokio::test]
async fn a_stream_of_keys_resumes_with_the_changes_that_the_client_missed() {
    let cluster = Cluster::open_for_writes().await;
    let at = cluster.at;
    put(&cluster, "/api/v1/kv/settings/a", "1").await;
    put(&cluster, "/api/v1/kv/other/a", "1").await;
    let path = "/api/v1/kv?prefix=settings/";
    let mut stream = EventStream::open(at, path, &[]).await.unwrap();
    assert_eq!(
        summary(&next(&mut stream).await),
        record("record", "settings/a", Some("1"))
    );
    let synced = next(&mut stream).await;
    assert_eq!(
        (synced.name.as_str(), synced.json::<SyncCompleted>().count),
        ("synced", 1)
    );
    put(&cluster, "/api/v1/kv/settings/b", "2").await;
    let last = next(&mut stream).await;
    assert_eq!(summary(&last), record("record", "settings/b", Some("2")));
    drop(stream);

    send_request(at, "DELETE", "/api/v1/kv/settings/a", &[], "").await;
    let mut resumed = EventStream::open(at, path, &[("Last-Event-ID", &last.id)])
        .await
        .unwrap();
    assert_eq!(
        summary(&next(&mut resumed).await),
        record("removed", "settings/a", None)
    );
    // The id of another cluster, or of an event in the first list.
    for unknown in ["999999", "0"] {
        let mut restarted = EventStream::open(at, path, &[("Last-Event-ID", unknown)])
            .await
            .unwrap();
        assert_eq!(
            next(&mut restarted).await.json::<Gap>().after.as_deref(),
            Some(unknown)
        );
        assert_eq!(
            summary(&next(&mut restarted).await),
            record("record", "settings/b", Some("2"))
        );
        assert_eq!(next(&mut restarted).await.name, "synced");
    }
    let invalid = EventStream::open(at, path, &[("Last-Event-ID", "1.0-7")])
        .await
        .err()
        .unwrap();
    assert_eq!(invalid.problem(), ApiErrorKind::BadRequest);
}

#[tokio::test]
async fn a_stream_says_when_no_voter_answers_any_more() {
    let cluster = Cluster::open_for_writes().await;
    put(&cluster, "/api/v1/kv/a", "1").await;
    let host = cluster.host("web1", 80).await;
    let server = HttpListener::bind(loopback())
        .unwrap()
        .serve(host.handle().clone());
    let mut stream = EventStream::open(server.local_addr(), "/api/v1/kv", &[])
        .await
        .unwrap();
    assert_eq!(
        summary(&next(&mut stream).await),
        record("record", "a", Some("1"))
    );
    let synced = next(&mut stream).await;
    cluster.voter.kill().await;
    let stale = next(&mut stream).await;
    assert_eq!((stale.name.as_str(), &stale.id), ("stale", &synced.id));
    assert!(stale.json::<serde_json::Value>()["since"].is_string());
}

#[tokio::test]
async fn readers_of_a_stream_learn_which_records_are_missing() {
    let cluster = Cluster::open_for_writes().await;
    let at = cluster.at;
    let created: Stream = send_request(
        at,
        "PUT",
        "/api/v1/streams/orders",
        &[JSON],
        r#"{"max_records":2}"#,
    )
    .await
    .json();
    assert_eq!(
        (created.max_records, created.table, created.records),
        (Some(2), false, 0)
    );
    let path = "/api/v1/streams/orders/records";
    put(&cluster, "/api/v1/kv/other", "x").await;
    let empty: RecordPage = get(at, path).await.json();
    let batch = r#"{"records":[{"subject":"eu.created","text":"1"},{"subject":"us.created","base64":"/w=="},{"subject":"eu.paid"}]}"#;
    let written: Written = post(&cluster, path, batch).await.json();
    let page: RecordPage = get(at, &format!("{path}?from={}", empty.next)).await.json();
    let contents: Vec<_> = page
        .records
        .iter()
        .map(|one| {
            (
                one.subject.as_str(),
                one.text.as_deref(),
                one.base64.as_deref(),
            )
        })
        .collect();
    assert_eq!(
        contents,
        [
            ("us.created", None, Some("/w==")),
            ("eu.paid", Some(""), None)
        ]
    );
    let gap = page.gap.unwrap();
    assert_eq!(
        (gap.after, gap.until),
        (
            Some(empty.next.to_string()),
            (written.revision - 2).to_string()
        )
    );
    assert_eq!((page.next, page.more), (written.revision, false));
    let filtered: RecordPage = get(at, &format!("{path}?filter=eu.*")).await.json();
    assert!(
        filtered.records.len() == 1 && filtered.gap.is_none(),
        "{filtered:?}"
    );

    let mut stream = EventStream::open(at, path, &[("Last-Event-ID", &empty.next.to_string())])
        .await
        .unwrap();
    assert_eq!(next(&mut stream).await.name, "gap");
    assert_eq!(summary(&next(&mut stream).await).1, "us.created");
    assert_eq!(summary(&next(&mut stream).await).1, "eu.paid");
    let waiting = format!("{path}?from=new&wait=1s");
    let subject = format!("{path}/eu.shipped");
    let (page, appended) = tokio::join!(get(at, &waiting), post(&cluster, &subject, "{}"));
    let appended: Written = appended.json();
    // The request may have arrived after the record.
    assert!(
        page.json::<RecordPage>()
            .records
            .iter()
            .all(|one| one.revision == appended.revision)
    );
    assert_eq!(next(&mut stream).await.id, appended.revision.to_string());

    let streams: Streams = get(at, "/api/v1/streams").await.json();
    assert_eq!(
        streams
            .streams
            .iter()
            .map(|stream| stream.name.as_str())
            .collect::<Vec<_>>(),
        ["kv", "orders"]
    );
    assert_eq!(
        send_request(at, "DELETE", "/api/v1/streams/orders", &[], "")
            .await
            .problem(),
        ApiErrorKind::Unauthorized
    );
    let admin = [("Authorization", "Bearer admin")];
    assert_eq!(
        send_request(at, "DELETE", "/api/v1/streams/kv", &admin, "")
            .await
            .problem(),
        ApiErrorKind::Conflict
    );
    assert_eq!(
        send_request(at, "DELETE", "/api/v1/streams/orders", &admin, "")
            .await
            .json::<Stream>()
            .records,
        2
    );
    assert_eq!(stream.next().await, None, "the stream was deleted");
    assert_eq!(get(at, path).await.problem(), ApiErrorKind::NotFound);
}

#[tokio::test]
async fn a_record_that_is_never_settled_fails_after_its_last_attempt() {
    let cluster = Cluster::open_for_writes().await;
    let at = cluster.at;
    send_request(at, "PUT", "/api/v1/streams/orders", &[], "")
        .await
        .json::<Stream>();
    let path = "/api/v1/streams/orders/consumers/billing";
    let settings = r#"{"ack_timeout_s":1,"max_attempts":2,"filter":"eu.>"}"#;
    send_request(at, "PUT", path, &[JSON], settings)
        .await
        .json::<ConsumerDetail>();
    let fetch = async |body: &str| {
        post(&cluster, &format!("{path}/fetch?wait=1m"), body)
            .await
            .json::<Fetched>()
            .records
    };
    let batch = r#"{"records":[{"subject":"eu.a","text":"1"},{"subject":"us.a"},{"subject":"eu.b","text":"2"}]}"#;
    let (first, written) = tokio::join!(
        fetch("{}"),
        post(&cluster, "/api/v1/streams/orders/records", batch)
    );
    let last = written.json::<Written>().revision;
    assert_eq!(
        (
            first[0].record.subject.as_str(),
            first[0].attempt,
            first.len()
        ),
        ("eu.a", 1, 1)
    );
    let second = fetch(&format!(
        r#"{{"returned":[{}],"max":10}}"#,
        first[0].record.revision
    ))
    .await;
    assert_eq!(
        second
            .iter()
            .map(|one| (one.record.revision, one.attempt))
            .collect::<Vec<_>>(),
        [(last - 2, 1), (last, 1)]
    );
    // The reader settles only one of them.
    let third = fetch(&format!(r#"{{"done":[{last}]}}"#)).await;
    assert_eq!((third[0].record.revision, third[0].attempt), (last - 2, 2));
    let failed = async {
        loop {
            let consumer: ConsumerDetail = get(at, path).await.json();
            if let [failed] = &consumer.failed_records[..] {
                return (
                    failed.revision,
                    failed.attempts,
                    consumer.consumer.failed,
                    consumer.consumer.lag,
                );
            }
        }
    };
    assert_eq!(
        within("the record fails", failed).await,
        (last - 2, 2, 1, 0)
    );
    let metrics = get(at, "/metrics").await.body;
    let line = "hivemind_consumer_failed_records{region=\"global\",stream=\"orders\",consumer=\"billing\"} 1";
    assert!(metrics.lines().any(|found| found == line), "{metrics}");
    assert_eq!(send_request(at, "DELETE", path, &[], "").await.status, 200);
    assert_eq!(get(at, path).await.problem(), ApiErrorKind::NotFound);
}

#[tokio::test]
async fn a_reader_settles_only_its_own_records_and_learns_of_a_gap() {
    let cluster = Cluster::open_for_writes().await;
    send_request(
        cluster.at,
        "PUT",
        "/api/v1/streams/orders",
        &[JSON],
        r#"{"max_records":2}"#,
    )
    .await
    .json::<Stream>();
    let path = "/api/v1/streams/orders/consumers/billing";
    send_request(
        cluster.at,
        "PUT",
        path,
        &[JSON],
        r#"{"ack_timeout_s":3600}"#,
    )
    .await
    .json::<ConsumerDetail>();
    post(
        &cluster,
        "/api/v1/streams/orders/records",
        r#"{"records":[{"subject":"a"},{"subject":"a"},{"subject":"a"}]}"#,
    )
    .await;
    let fetch = async |reader: &str, done: &[u64]| {
        post(
            &cluster,
            &format!("{path}/fetch"),
            &format!(r#"{{"reader":"{reader}","done":{done:?}}}"#),
        )
        .await
        .json::<Fetched>()
    };
    let first = fetch("one", &[]).await;
    assert!(first.gap, "the limit has removed the first record");
    let revision = first.records[0].record.revision;
    assert!(
        fetch("two", &[revision]).await.records.is_empty(),
        "the other reader still has this subject"
    );
    let second = fetch("one", &[revision]).await;
    assert_eq!(
        (second.records[0].record.revision, second.gap),
        (revision + 1, false)
    );
}

#[tokio::test]
async fn invalid_records_are_rejected_with_the_reason() {
    let cluster = Cluster::open_for_writes().await;
    let at = cluster.at;
    send_request(at, "PUT", "/api/v1/streams/orders", &[], "")
        .await
        .json::<Stream>();
    for key in [
        "/a",
        "a//b",
        "a/",
        "a%20b",
        "a%00",
        "*",
        "a/%3E",
        &"x".repeat(4_097),
        &vec!["a"; 2_049].join("/"),
    ] {
        let written = send_request(at, "PUT", &format!("/api/v1/kv/{key}"), &[], "x").await;
        assert_eq!(written.problem(), ApiErrorKind::BadRequest, "{key}");
    }
    assert_eq!(
        send_request(at, "PUT", "/api/v1/kv/%ff", &[], "x")
            .await
            .problem(),
        ApiErrorKind::NotFound
    );
    assert_eq!(
        get(at, "/api/v1/kv/*").await.problem(),
        ApiErrorKind::NotFound,
        "a wildcard is not a key"
    );
    let large = "x".repeat(512 << 10);
    put(&cluster, "/api/v1/kv/large", &large).await;
    assert_eq!(get(at, "/api/v1/kv/large").await.body.len(), large.len());
    assert_eq!(
        send_request(at, "PUT", "/api/v1/kv/large", &[], &(large + "x"))
            .await
            .problem(),
        ApiErrorKind::TooLarge
    );

    let path = "/api/v1/streams/orders/records";
    let deep = format!(
        r#"{{"records":{}{}}}"#,
        "[".repeat(30_000),
        "]".repeat(30_000)
    );
    let both = r#"{"records":[{"subject":"a","text":"1","base64":"MQ=="}]}"#;
    let bodies = [
        "",
        "[]",
        "{",
        &deep,
        both,
        r#"{"records":[]}"#,
        r#"{"records":[{"subject":"a","base64":"?"}]}"#,
        r#"{"records":[{}]}"#,
    ];
    for body in bodies {
        assert_eq!(
            post(&cluster, path, body).await.problem(),
            ApiErrorKind::BadBody,
            "{}",
            &body[..body.len().min(60)]
        );
    }
    // All records or none.
    let half = post(
        &cluster,
        path,
        r#"{"records":[{"subject":"a"},{"subject":"a..b"}]}"#,
    )
    .await;
    assert_eq!(half.problem(), ApiErrorKind::BadRequest);
    assert_eq!(
        post(
            &cluster,
            path,
            r#"{"records":[{"subject":"a","deleted":true}]}"#
        )
        .await
        .problem(),
        ApiErrorKind::Conflict
    );
    assert!(get(at, path).await.json::<RecordPage>().records.is_empty());
    assert_eq!(
        post(&cluster, "/api/v1/streams/nothing/records/a", "x")
            .await
            .problem(),
        ApiErrorKind::NotFound
    );
    assert_eq!(
        get(at, "/api/v1/streams/Orders").await.problem(),
        ApiErrorKind::BadRequest
    );
    for query in [
        "from=x",
        "from=-1",
        "filter=a%20%20b",
        "wait=1",
        "wait=-1s",
        "ttl=1s",
    ] {
        assert_eq!(
            get(at, &format!("{path}?{query}")).await.problem(),
            ApiErrorKind::BadQuery,
            "{query}"
        );
    }
    assert_eq!(
        get(at, &format!("{path}?filter=%3E.a")).await.problem(),
        ApiErrorKind::BadRequest
    );
    let table = send_request(
        at,
        "PUT",
        "/api/v1/streams/orders",
        &[JSON],
        r#"{"table":true}"#,
    )
    .await;
    assert_eq!(
        table.problem(),
        ApiErrorKind::Conflict,
        "a log cannot become a table"
    );
}

#[tokio::test]
async fn without_a_majority_local_reads_still_work() {
    let cluster = Cluster::open_for_writes().await;
    let others = cluster.add_two_voters().await;
    let has_three_voters = |response: &HttpResponse| {
        response
            .body
            .lines()
            .any(|line| line == "hivemind_region_voters{region=\"global\"} 3")
    };
    get_until(cluster.at, "/metrics", has_three_voters).await;
    put(&cluster, "/api/v1/kv/a", "1").await;
    let metrics = get(cluster.at, "/metrics").await.body;
    let term = metrics
        .lines()
        .find_map(|line| line.strip_prefix("hivemind_region_term{region=\"global\"} "));
    assert!(
        term.unwrap().parse::<u64>().unwrap() >= 2,
        "the region has had its first election"
    );
    drop(others);
    assert_eq!(
        get(cluster.at, "/api/v1/kv/a?consistency=local").await.body,
        "1"
    );
    assert_eq!(
        get(cluster.at, "/api/v1/kv/a").await.problem(),
        ApiErrorKind::NoQuorum
    );
    let written = send_request(cluster.at, "PUT", "/api/v1/kv/a", &[], "2")
        .await
        .problem();
    assert!(
        matches!(
            written,
            ApiErrorKind::NoQuorum | ApiErrorKind::OutcomeUnknown
        ),
        "{written:?}"
    );
}

#[tokio::test]
async fn a_table_keeps_its_versions_if_a_limit_is_raised() {
    let cluster = Cluster::open_for_writes().await;
    get_until(cluster.at, "/api/v1/streams/kv/versions", |response| {
        response.body.contains("10")
    })
    .await;
    for (table, limit, versions) in [
        ("longer", r#""keep_s":7200"#, 10),
        ("larger", r#""max_bytes":50000000"#, 10),
        ("shorter", r#""keep_s":60"#, 0),
    ] {
        let path = format!("/api/v1/streams/{table}");
        for body in [
            r#"{"table":true}"#.to_owned(),
            format!(r#"{{"table":true,{limit}}}"#),
        ] {
            let headers = [("Content-Type", "application/json")];
            assert_eq!(
                send_request(cluster.at, "PUT", &path, &headers, &body)
                    .await
                    .status,
                200,
                "{body}"
            );
        }
        let kept: serde_json::Value = get(cluster.at, &format!("{path}/versions")).await.json();
        assert_eq!(kept["versions"], versions, "{table}");
    }
}

#[tokio::test]
async fn all_pages_of_a_list_can_have_the_revision_of_the_first() {
    let cluster = Cluster::open_for_writes().await;
    get_until(cluster.at, "/api/v1/streams/kv/versions", |response| {
        response.body.contains("10")
    })
    .await;
    for key in ["a", "b", "c", "e"] {
        put(&cluster, &format!("/api/v1/kv/{key}"), "old").await;
    }
    let first: KeyPage = get(cluster.at, "/api/v1/kv?limit=1").await.json();
    for (method, key) in [("PUT", "b"), ("DELETE", "c"), ("PUT", "d")] {
        assert_eq!(
            send_request(cluster.at, method, &format!("/api/v1/kv/{key}"), &[], "")
                .await
                .status,
            200
        );
    }
    let rest: KeyPage = get(
        cluster.at,
        &format!("/api/v1/kv?after=a&revision={}", first.revision),
    )
    .await
    .json();
    let found: Vec<_> = rest
        .records
        .iter()
        .map(|record| (record.subject.as_str(), record.text.as_deref().unwrap()))
        .collect();
    assert_eq!(
        (found, rest.revision),
        (
            vec![("b", "old"), ("c", "old"), ("e", "old")],
            first.revision
        )
    );
    assert_eq!(
        get(cluster.at, "/api/v1/kv?revision=999").await.problem(),
        ApiErrorKind::Conflict
    );
}

#[tokio::test]
async fn pages_waits_and_streams_of_keys_agree_about_their_parameters() {
    let cluster = Cluster::open_for_writes().await;
    for key in ["a/1", "a/2", "b/1"] {
        put(&cluster, &format!("/api/v1/kv/{key}"), "old").await;
    }
    for query in [
        "filter=a/*",
        "filter=*/1&prefix=b",
        "after=a/1",
        "prefix=/a",
        "prefix=*/",
    ] {
        let page: KeyPage = get(cluster.at, &format!("/api/v1/kv?{query}")).await.json();
        let mut stream = EventStream::open(cluster.at, &format!("/api/v1/kv?{query}"), &[])
            .await
            .unwrap();
        for expected in page.records {
            assert_eq!(
                next(&mut stream).await.json::<Record>(),
                expected,
                "{query}"
            );
        }
        assert_eq!(next(&mut stream).await.name, "synced", "{query}");
    }
    // The wait is longer than the time that a test may take.
    assert_eq!(
        within(
            "an answer for a foreign revision",
            get(cluster.at, "/api/v1/kv/a/1?after=999&wait=1min")
        )
        .await
        .body,
        "old"
    );
}

#[tokio::test]
async fn a_watcher_with_a_filter_has_no_gap_if_only_other_records_are_removed() {
    let cluster = Cluster::open_for_writes().await;
    send_request(
        cluster.at,
        "PUT",
        "/api/v1/streams/orders",
        &[JSON],
        r#"{"max_records": 2, "max_bytes": 1000}"#,
    )
    .await
    .json::<Stream>();
    post(&cluster, "/api/v1/streams/orders/records/eu.first", "")
        .await
        .json::<Written>();
    let mut stream = EventStream::open(
        cluster.at,
        "/api/v1/streams/orders/records?filter=eu.*&from=start",
        &[],
    )
    .await
    .unwrap();
    assert_eq!(summary(&next(&mut stream).await).1, "eu.first");
    for subject in ["us.a"; 10].into_iter().chain(["eu.last"]) {
        post(
            &cluster,
            &format!("/api/v1/streams/orders/records/{subject}"),
            "",
        )
        .await
        .json::<Written>();
    }
    assert_eq!(
        summary(&next(&mut stream).await),
        record("record", "eu.last", Some(""))
    );

    assert_eq!(
        post(
            &cluster,
            "/api/v1/streams/orders/records/large",
            &"x".repeat(1_000)
        )
        .await
        .problem(),
        ApiErrorKind::TooLarge
    );
    assert_eq!(
        send_request(cluster.at, "PUT", "/api/v1/kv/a?table=orders", &[], "")
            .await
            .problem(),
        ApiErrorKind::Conflict
    );
    assert_eq!(
        post(&cluster, "/srv/job/leader?ttl=366d", r#"{"name": "a"}"#)
            .await
            .problem(),
        ApiErrorKind::BadQuery
    );
}

#[tokio::test]
async fn a_stream_can_be_read_from_a_time() {
    let cluster = Cluster::open_for_writes().await;
    send_request(cluster.at, "PUT", "/api/v1/streams/orders", &[], "")
        .await
        .json::<Stream>();
    for _ in 0..12 {
        post(&cluster, "/api/v1/streams/orders/records/a", "")
            .await
            .json::<Written>();
        put(&cluster, "/api/v1/kv/between", "").await;
    }
    let read = async |from: &str| {
        get(
            cluster.at,
            &format!("/api/v1/streams/orders/records?from={from}"),
        )
        .await
        .json::<RecordPage>()
    };
    let all = read("1h").await.records;
    assert_eq!(
        (
            all.len(),
            read("2020-01-01").await.records.len(),
            read("2999-01-01T00:00%2B01:00").await.records.len()
        ),
        (12, 12, 0)
    );
    let client = cluster.voter.handle().region("global");
    for time in all
        .iter()
        .flat_map(|record| [record.time_ms, record.time_ms + 1])
    {
        let start = client
            .position_at(
                &hivemind_node::client::StreamName::new("orders").unwrap(),
                hivemind_core::time::Timestamp(time),
                Default::default(),
            )
            .await;
        let from = if let hivemind_node::client::ReadStart::After(revision) = start.unwrap() {
            revision.0
        } else {
            0
        };
        assert_eq!(
            read(&from.to_string()).await.records,
            all.iter()
                .filter(|record| record.time_ms >= time)
                .cloned()
                .collect::<Vec<_>>()
        );
    }
    let consumer = send_request(
        cluster.at,
        "PUT",
        "/api/v1/streams/orders/consumers/c",
        &[JSON],
        r#"{"from": "2999-01-01"}"#,
    )
    .await;
    assert_eq!(consumer.json::<ConsumerDetail>().consumer.lag, 0);
}

#[tokio::test]
async fn an_embedded_watcher_reports_a_gap_after_a_position_that_the_region_has_never_reached() {
    let cluster = Cluster::open_for_writes().await;
    assert_eq!(
        send_request(cluster.at, "PUT", "/api/v1/streams/log", &[], "")
            .await
            .status,
        200
    );
    for stream in ["kv", "log"] {
        assert_eq!(
            send_request(
                cluster.at,
                "POST",
                &format!("/api/v1/streams/{stream}/records/a"),
                &[],
                "1"
            )
            .await
            .status,
            200
        );
        let region = cluster.voter.handle().region("global");
        let mut watcher = region.watch_from(
            StreamName::new(stream).unwrap(),
            SubjectFilter::all(),
            ReadStart::After(Revision(5_000)),
        );
        let first = within("the records", watcher.next()).await.unwrap();
        assert!(first.has_gap && first.records.len() == 1, "{first:?}");
    }
}
