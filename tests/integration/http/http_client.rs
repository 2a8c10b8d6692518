//! Tests of the client library over HTTP.

use std::collections::BTreeSet;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex};

use hivemind_api::model::ApiErrorKind;
use hivemind_client::internal::{Requests as _, requests};
use hivemind_core::wire::access::CredentialId;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_node::client::{
    ClientError, Consistency, ConsumerConfig, HttpClient, HttpSettings as ClientSettings,
    NewRecord, Refusal, RegionClient, Revision, Settlement, StreamConfig, StreamName, Subject,
};
use hivemind_node::http::{Anonymous, HttpListener, HttpSettings};
use hivemind_test_support::cluster::{Cluster, loopback};
use hivemind_test_support::wait::within;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

async fn cluster() -> Cluster {
    Cluster::with_credentials(HttpSettings {
        anonymous: Anonymous::Read,
        ..loopback()
    })
    .await
}

fn client(endpoints: &[SocketAddr], credential: &str) -> HttpClient {
    let endpoints = endpoints.iter().map(|at| format!("http://{at}")).collect();
    HttpClient::new(&ClientSettings {
        endpoints,
        ca_file: None,
        credential: Some(credential.to_owned()),
    })
    .unwrap()
}

fn name(text: &str) -> StreamName {
    StreamName::new(text).unwrap()
}

fn record(subject: &str, body: &[u8]) -> NewRecord {
    NewRecord::new(Subject::new(subject).unwrap(), body.to_vec().into())
}

async fn value(region: &RegionClient, key: &str) -> Option<Vec<u8>> {
    within("a read", region.get(key))
        .await
        .unwrap()
        .map(|record| record.body.to_vec())
}

#[tokio::test]
async fn conditions_deletions_and_batches_give_the_same_results_as_on_a_node() {
    let cluster = cluster().await;
    let over_http = client(&[cluster.at], "writer").region("global");
    let on_node = cluster.voter.handle().region("global");
    for region in [over_http, on_node] {
        let binary = [0, 159, 146, 150, b'"'];
        let first = within("a write", region.put("settings/%C3%A4?&", binary.to_vec()))
            .await
            .unwrap();
        assert_eq!(
            value(&region, "settings/%C3%A4?&").await.as_deref(),
            Some(&binary[..])
        );
        let new = NewRecord {
            expected: Some(Revision(0)),
            ..record("settings/%C3%A4?&", b"2")
        };
        let conflict = Refusal::Conflict {
            subject: new.subject.clone(),
            found: first,
        };
        assert_eq!(
            region.write(&name("kv"), vec![new.clone()]).await,
            Err(conflict.clone().into())
        );
        assert_eq!(
            region
                .write(&name("kv"), vec![record("other", b""), new])
                .await,
            Err(conflict.into())
        );

        let batch = vec![
            record("a", &binary),
            record("b", b"2"),
            NewRecord::deletion(Subject::new("missing").unwrap()),
        ];
        let written = within("a batch", region.write(&name("kv"), batch))
            .await
            .unwrap();
        assert_eq!(
            (written.count, written.last()),
            (2, Some(Revision(written.first.0 + 1)))
        );
        let found = within("a read", region.get("a")).await.unwrap().unwrap();
        assert_eq!((found.revision, &*found.body), (written.first, &binary[..]));
        assert!(within("a deletion", region.delete("a")).await.unwrap());
        assert!(!within("a deletion", region.delete("a")).await.unwrap());
        assert_eq!(value(&region, "a").await, None);
        assert!(
            within("a deletion", region.delete("settings/%C3%A4?&"))
                .await
                .unwrap()
        );

        let create = requests::ConfigureStream {
            stream: name("jobs"),
            config: StreamConfig::log(None),
            is_new: true,
        };
        within("a stream", region.propose(create.clone()))
            .await
            .unwrap();
        assert_eq!(
            region.propose(create.clone()).await,
            Err(Refusal::StreamExists {
                stream: name("jobs")
            }
            .into())
        );
        let streams = region
            .read(requests::Streams {}, Consistency::Latest)
            .await
            .unwrap();
        assert!(
            streams
                .iter()
                .any(|stream| stream.name == name("jobs")
                    && stream.config == StreamConfig::log(None)),
            "{streams:?}"
        );
        cluster
            .voter
            .handle()
            .region("global")
            .propose(requests::DeleteStream {
                stream: name("jobs"),
            })
            .await
            .unwrap();
    }
    let reader = client(&[cluster.at], "reader").region("global");
    match reader.put("a", "1").await {
        Err(ClientError::Rejected(problem)) => {
            assert_eq!(problem.error_kind(), Some(ApiErrorKind::Forbidden))
        }
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn a_watcher_and_a_consumer_continue_at_another_node() {
    let cluster = cluster().await;
    let second = HttpListener::bind(loopback()).unwrap();
    let other = second.local_addr();
    let _second = second.serve(cluster.voter.handle().clone());
    let region = client(&[cluster.at, other], "writer").region("global");

    let config = StreamConfig::log(None);
    within(
        "a stream",
        region.propose(requests::ConfigureStream {
            stream: name("jobs"),
            config,
            is_new: true,
        }),
    )
    .await
    .unwrap();
    let stream = name("jobs");
    let consumer = name("workers");
    let config = ConsumerConfig::default();
    within(
        "a consumer",
        region.propose(requests::ConfigureConsumer {
            stream,
            consumer,
            config,
            start: None,
        }),
    )
    .await
    .unwrap();

    let mut watcher = region.watch("jobs", ">").unwrap();
    let mut reader = region.consumer(name("jobs"), name("workers"));
    let mut watched = Vec::new();
    let mut processed = BTreeSet::new();
    let mut first_server = Some(cluster.http);
    for number in 0..20 {
        if let Some(server) = first_server.take_if(|_| number == 10) {
            within("the first server stops", server.stop()).await;
        }
        let written = within(
            "a write",
            region.write(
                &name("jobs"),
                vec![record("job", format!("{number}").as_bytes())],
            ),
        )
        .await
        .unwrap();
        watched.extend(
            within("the record", watcher.next())
                .await
                .unwrap()
                .records
                .iter()
                .map(|record| record.revision),
        );
        assert_eq!(watched.last(), Some(&written.first));
        for (delivery, record) in within("a job", reader.next(5)).await.unwrap() {
            assert!(processed.insert(record.body.clone()), "twice: {record:?}");
            reader.settle(delivery.revision, Settlement::Done);
        }
    }
    within("the last acknowledgement", reader.flush())
        .await
        .unwrap();
    assert_eq!((watched.len(), processed.len()), (20, 20));
}

#[tokio::test]
async fn a_wrong_address_or_certificate_is_an_error_that_says_what_to_do() {
    let new = |endpoint: &str, credential: Option<&str>| {
        let endpoints = vec![endpoint.to_owned()];
        HttpClient::new(&ClientSettings {
            endpoints,
            credential: credential.map(str::to_owned),
            ca_file: None,
        })
    };
    for (endpoint, credential, expected) in [
        ("eu1:6553", None, "is not a valid endpoint"),
        ("https://eu1:6553", None, "set `ca_file`"),
        ("http://192.0.2.1:6553", Some("secret"), "is not encrypted"),
        (
            "http://127.0.0.1:1",
            Some("a\nb"),
            "hivemind credential create",
        ),
    ] {
        let error = new(endpoint, credential)
            .err()
            .unwrap_or_else(|| panic!("{endpoint} is accepted"));
        assert!(error.to_string().contains(expected), "{error}");
    }
    assert!(
        new("http://172.17.0.1:6553", None).is_ok(),
        "nodes can serve plain HTTP to containers"
    );

    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let closed = listener.local_addr().unwrap();
    drop(listener);
    let region = new(&format!("http://{closed}"), None)
        .unwrap()
        .region("global");
    let error = within("no answer", region.get("a")).await.unwrap_err();
    assert!(
        matches!(&error, ClientError::Unreachable { node, .. } if node.ends_with(&closed.to_string())),
        "{error:?}"
    );
    let mut watcher = region.watch("kv", ">").unwrap();
    assert_eq!(
        within("no answer", watcher.next()).await,
        Err(error),
        "a watcher that never had an answer does not hide the error"
    );
}

/// Forwards connections to a server. Returns its own address, and all that clients have sent.
async fn recording_proxy(server: SocketAddr) -> (SocketAddr, Arc<Mutex<String>>) {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let sent = Arc::new(Mutex::new(String::new()));
    let at = listener.local_addr().unwrap();
    let recorded = Arc::clone(&sent);
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            let (mut requests, mut to_client) = client.into_split();
            let (mut responses, mut to_server) =
                TcpStream::connect(server).await.unwrap().into_split();
            let sent = Arc::clone(&sent);
            let mut buffer = [0; 4096];
            tokio::spawn(async move { tokio::io::copy(&mut responses, &mut to_client).await });
            tokio::spawn(async move {
                while let Ok(length @ 1..) = requests.read(&mut buffer).await {
                    sent.lock()
                        .unwrap()
                        .push_str(&String::from_utf8_lossy(&buffer[..length]));
                    to_server.write_all(&buffer[..length]).await.unwrap();
                }
            });
        }
    });
    (at, recorded)
}

#[tokio::test]
async fn a_fetch_is_one_request_that_acknowledges_and_returns_the_bodies() {
    let cluster = cluster().await;
    let region = cluster.voter.handle().region("global");
    let config = StreamConfig::log(None);
    within(
        "a stream",
        region.propose(requests::ConfigureStream {
            stream: name("jobs"),
            config,
            is_new: true,
        }),
    )
    .await
    .unwrap();
    let stream = name("jobs");
    let consumer = name("workers");
    let config = ConsumerConfig::default();
    within(
        "a consumer",
        region.propose(requests::ConfigureConsumer {
            stream,
            consumer,
            config,
            start: None,
        }),
    )
    .await
    .unwrap();
    within(
        "a write",
        region.write(
            &name("jobs"),
            (0..3).map(|number| record("job", &[number])).collect(),
        ),
    )
    .await
    .unwrap();

    let (proxy, sent) = recording_proxy(cluster.at).await;
    let mut reader = client(&[proxy], "writer")
        .region("global")
        .consumer(name("jobs"), name("workers"));
    // A job is only delivered after the acknowledgement of the one before, because they have the
    // same subject.
    for number in 0..3 {
        let [(delivery, record)] = &within("a job", reader.next(1)).await.unwrap()[..] else {
            panic!("not one record")
        };
        assert_eq!(record.body, [number][..]);
        reader.settle(delivery.revision, Settlement::Done);
        assert_eq!(
            std::mem::take(&mut *sent.lock().unwrap())
                .matches(" HTTP/1.1\r\n")
                .count(),
            1
        );
    }
}

#[tokio::test]
async fn each_request_of_a_connection_has_its_own_credential_and_region() {
    let cluster = cluster().await;
    // Its requests follow each other, so they share one connection.
    let http = client(&[cluster.at], "writer");
    let writer = http.region("global");
    let is_refused = |result: Result<Revision, ClientError>, status| matches!(result, Err(ClientError::Rejected(problem)) if problem.status == status);
    within("a write", writer.put("a", "1")).await.unwrap();
    assert!(is_refused(
        writer.clone().with_credential("reader").put("a", "2").await,
        403
    ));
    assert!(is_refused(http.region("other").put("a", "2").await, 404));
    within("a write", writer.put("a", "3")).await.unwrap();

    cluster
        .voter
        .handle()
        .propose(ControlOperation::RevokeCredential {
            id: CredentialId(2),
        })
        .await;
    assert!(is_refused(writer.put("a", "4").await, 401));
    assert_eq!(
        value(&writer.with_credential("reader"), "a").await.unwrap(),
        b"3"
    );
}
