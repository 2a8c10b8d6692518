//! What only the Rust client has, through a node and over HTTP. `tests/system/libraries` has the
//! stories that it shares with Python.

use std::time::Duration;

use hivemind_client::internal::{Requests as _, requests};
use hivemind_node::client::{
    ApiErrorKind, ClientError, ConsumerConfig, HttpClient, HttpSettings, Lost, NewRecord,
    RegionClient, Revision, StreamConfig, StreamName, Subject,
};
use hivemind_node::http::{HttpListener, HttpServer};
use hivemind_node::runs::{
    Commands, End, HostSelector, MethodName, RunClient, RunSpec, SigningKey,
};
use hivemind_node::{Grants, Label, Node, Right, Service, Services};
use hivemind_test_support::cluster::loopback;
use hivemind_test_support::wait::within;
use tempfile::TempDir;

struct Site {
    node: Node,
    http: HttpClient,
    key: SigningKey,
    _server: HttpServer,
    _folder: TempDir,
}

impl Site {
    async fn start() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let key = SigningKey::generate();
        let commands = Commands::default()
            .allow(format!("greet={}", key.public()).parse().unwrap())
            .method("greet", "", async |call| {
                call.print("hello".to_owned()).await;
                3
            });
        let builder = Node::create("eu1", folder.path())
            .listen("127.0.0.1:0".parse().unwrap())
            .commands(commands);
        let builder = builder
            .offers(Service::new("web", 80))
            .offers(Service::new("web-2", 81));
        let node = builder
            .role(Services::new(|_| std::io::Result::Ok(())))
            .start()
            .await
            .unwrap();
        node.joined().await.unwrap();
        let credential = node
            .create_credential(
                Label::new("test").unwrap(),
                Some(Right::Read),
                Grants::everything(),
            )
            .await
            .unwrap();
        let server = HttpListener::bind(loopback())
            .unwrap()
            .serve(node.handle().clone());
        let endpoints = vec![format!("http://{}", server.local_addr())];
        let http = HttpClient::new(&HttpSettings {
            endpoints,
            ca_file: None,
            credential: Some(credential.secret.line().into()),
        })
        .unwrap();
        Site {
            node,
            http,
            key,
            _server: server,
            _folder: folder,
        }
    }

    fn clients(&self) -> [RegionClient; 2] {
        [self.node.region("global"), self.http.region("global")]
    }
}

fn name(text: &str) -> StreamName {
    StreamName::new(text).unwrap()
}

async fn until(what: &str, is_met: impl AsyncFn() -> bool) {
    let mut checks = tokio::time::interval(Duration::from_millis(50));
    within(what, async {
        while !is_met().await {
            checks.tick().await;
        }
    })
    .await;
}

#[tokio::test]
async fn typed_values_and_renewals_work_in_any_table() {
    let site = Site::start().await;
    for (client, is_first) in site.clients().into_iter().zip([true, false]) {
        assert_eq!(
            client.create_stream("own", StreamConfig::table()).await,
            Ok(is_first)
        );
        let own = client.clone().with_table(name("own"));
        let revision = own.put_json("ports", &[80, 443]).await.unwrap();
        let found = own.get_json::<Vec<u16>>("ports").await.unwrap().unwrap();
        assert_eq!((found.value, found.revision), (vec![80, 443], revision));
        assert!(matches!(
            own.get_json::<String>("ports").await,
            Err(ClientError::Invalid { .. })
        ));
        assert_eq!(client.get("ports").await, Ok(None));

        let subject = Subject::new("brief").unwrap();
        let brief = NewRecord {
            lifetime_ms: Some(60_000),
            ..NewRecord::new(subject.clone(), "1".into())
        };
        let revision = own.write(&name("own"), vec![brief]).await.unwrap().first;
        let renew = |revision| requests::Renew {
            stream: name("own"),
            subject: subject.clone(),
            revision,
            lifetime_ms: 3_600_000,
        };
        own.propose(renew(revision)).await.unwrap();
        let renewed = own.get("brief").await.unwrap().unwrap();
        assert!(
            renewed.revision == revision
                && renewed.expires.unwrap().0 >= renewed.time.0 + 3_600_000
        );
        assert_eq!(
            own.propose(renew(Revision(1))).await.unwrap_err().kind(),
            ApiErrorKind::Changed
        );
    }
}

#[tokio::test]
async fn no_list_or_watcher_of_a_table_is_partial_unless_the_client_allows_it() {
    let site = Site::start().await;
    let admin = site.http.region("global");
    let grants = Grants::new(["read global/kv".parse().unwrap()]).unwrap();
    let label = Label::new("reader").unwrap();
    let reader = site.node.create_credential(label, None, grants);
    let secret = reader.await.unwrap().secret;
    for (number, client) in site.clients().into_iter().enumerate() {
        let client = client.with_credential(secret.line());
        let prefix = format!("app{number}/");
        let filter = format!("{prefix}>");
        admin.put(&format!("{prefix}open"), "1").await.unwrap();
        let mut running = client.watch_keys(&prefix);
        let mut unaffected = client.watch_keys(&format!("{prefix}o"));
        running.next().await.unwrap();
        unaffected.next().await.unwrap();
        let mark = format!(".protected//{prefix}secret");
        admin.put(&mark, "").await.unwrap();

        let errors = [
            within("a refusal", running.next()).await.err(),
            client.watch("kv", &filter).unwrap().next().await.err(),
            client.list(&prefix).await.err(),
            client.list_allowing_stale(&prefix).await.err(),
        ];
        let kinds = errors.map(|error| error.map(|error| error.kind()));
        assert_eq!(kinds, [Some(ApiErrorKind::Forbidden); 4]);
        let partial = client.allow_partial();
        let open = partial.list(&prefix).await.unwrap();
        assert_eq!(open.len(), 1);
        let mut watcher = partial.watch("kv", &filter).unwrap();
        assert_eq!(watcher.next().await.unwrap().records, open);

        // The watcher of the other keys lists them again, and passes its next check.
        assert_eq!(unaffected.next().await.unwrap().records, open);
        let is_idle = tokio::time::timeout(Duration::from_millis(1_100), unaffected.next());
        assert!(is_idle.await.is_err());
        admin.put(&format!("{prefix}open"), "2").await.unwrap();
        assert_eq!(unaffected.next().await.unwrap().records[0].body, "2");
    }
}

#[tokio::test]
async fn a_session_holds_its_keys_until_it_is_dropped_or_ended() {
    let site = Site::start().await;
    for client in site.clients() {
        let first = client.session("first").deleting_keys().await.unwrap();
        let second = client
            .session("second")
            .ttl(Duration::from_secs(9))
            .await
            .unwrap();
        client
            .transaction()
            .acquire("held", "1", &first)
            .check_holder("held", &first)
            .commit()
            .await
            .unwrap();
        let refused = client
            .transaction()
            .put("other", "")
            .acquire("held", "2", &second)
            .commit()
            .await;
        assert!(
            matches!(&refused, Err(ClientError::StepFailed { key, .. }) if key == "held"),
            "{refused:?}"
        );
        drop(first);
        until("the key is deleted", async || {
            client.get("held").await == Ok(None)
        })
        .await;
        let steps = client
            .transaction()
            .acquire("held", "2", &second)
            .release("held", "3", &second)
            .list("he")
            .delete_all("he");
        assert_eq!(steps.commit().await.unwrap()[2].body, "3");

        site.http
            .call::<serde_json::Value>(
                &hivemind_client::internal::routes::session(second.id()).delete(),
            )
            .await
            .unwrap();
        assert!(
            matches!(within("the loss", second.lost()).await, Lost::Refused(error) if error.kind() == ApiErrorKind::NotFound)
        );
        assert_eq!(second.end().await, Ok(()));
    }
}

#[tokio::test]
async fn a_leader_that_loses_its_lock_stops_its_work_and_leads_again() {
    let site = Site::start().await;
    for client in site.clients() {
        assert_eq!(client.leader("boss").await, Ok(None));
        let (terms, mut tokens) = tokio::sync::mpsc::channel(16);
        // The receiver of the end is dropped with the work.
        let leader = tokio::spawn(
            client
                .lock("boss")
                .holder("me")
                .ttl(Duration::from_secs(9))
                .lead(move |token| {
                    let (end, work) = tokio::sync::oneshot::channel::<u8>();
                    terms.try_send((token, end)).unwrap();
                    work
                }),
        );
        let (first, first_end) = within("the first term", tokens.recv()).await.unwrap();
        assert_eq!(client.leader("boss").await, Ok(Some("me".to_owned())));
        client
            .clone()
            .with_table(name("registry"))
            .delete("srv/boss/leader")
            .await
            .unwrap();
        let (second, end) = within("the second term", tokens.recv()).await.unwrap();
        assert!(second > first && first_end.is_closed());
        end.send(7).unwrap();
        assert_eq!(within("the result", leader).await.unwrap(), Ok(Ok(7)));
    }
    for client in [site.node.region("misspelt"), site.http.region("misspelt")] {
        assert_eq!(
            client.leader("boss").await.unwrap_err().kind(),
            ApiErrorKind::NotFound
        );
        assert_eq!(
            client.lock("boss").await.unwrap_err().kind(),
            ApiErrorKind::NotFound
        );
    }
}

#[tokio::test]
async fn a_registered_instance_is_found_beside_those_of_hosts() {
    let site = Site::start().await;
    for client in site.clients() {
        let has = async |expected: &[&str]| {
            client.instances("web").await.is_ok_and(|found| {
                found
                    .iter()
                    .map(|one| one.address.to_string())
                    .eq(expected.iter().copied())
            })
        };
        let registration = client
            .register("web", "outside", "http://192.0.2.7:8080")
            .await
            .unwrap();
        until("both are served", async || {
            has(&["127.0.0.1:80", "192.0.2.7:8080"]).await
        })
        .await;
        drop(registration);
        until("one is left", async || has(&["127.0.0.1:80"]).await).await;
        assert_eq!(
            client
                .register("web", "bad", "no port")
                .await
                .unwrap_err()
                .kind(),
            ApiErrorKind::BadBody
        );
    }
}

#[tokio::test]
async fn a_worker_keeps_its_record_beyond_the_timeout() {
    let site = Site::start().await;
    let story = async |client: RegionClient, stream: &'static str| {
        client
            .create_stream(stream, StreamConfig::log(None))
            .await
            .unwrap();
        for (consumer, ack_timeout_ms) in [("slow", 4_000), ("clock", 6_000)] {
            let config = ConsumerConfig {
                ack_timeout_ms,
                ..ConsumerConfig::default()
            };
            client
                .propose(requests::ConfigureConsumer {
                    stream: name(stream),
                    consumer: name(consumer),
                    config,
                    start: None,
                })
                .await
                .unwrap();
        }
        client.append(stream, "job", "").await.unwrap();
        let (jobs, mut started) = tokio::sync::mpsc::channel(16);
        let work = move |job| {
            jobs.try_send(job).unwrap();
            std::future::pending::<std::io::Result<()>>()
        };
        let worker = client.clone();
        tokio::spawn(async move { worker.consume(stream, "slow", work).await });
        within("the job", started.recv()).await.unwrap();
        let mut clock = client.consumer(name(stream), name("clock"));
        for _ in 0..2 {
            within("the longer timeout", clock.next(1)).await.unwrap();
        }
        assert_eq!(
            client.consumer(name(stream), name("slow")).fetch(1).await,
            Ok(Vec::new())
        );
    };
    let [node, http] = site.clients();
    tokio::join!(story(node, "first"), story(http, "second"));
}

#[tokio::test]
async fn a_dropped_worker_returns_its_record_and_only_a_panic_costs_an_attempt() {
    let site = Site::start().await;
    for (client, stream) in site.clients().into_iter().zip(["first", "second"]) {
        client
            .create_stream(stream, StreamConfig::log(None))
            .await
            .unwrap();
        let config = ConsumerConfig {
            ack_timeout_ms: 3_600_000,
            ..ConsumerConfig::default()
        };
        client
            .propose(requests::ConfigureConsumer {
                stream: name(stream),
                consumer: name("all"),
                config,
                start: None,
            })
            .await
            .unwrap();
        client.append(stream, "job", "").await.unwrap();
        for (panics, attempt) in [(false, 1), (true, 1), (false, 2)] {
            let (jobs, mut started) = tokio::sync::mpsc::channel(16);
            let work = move |job| {
                jobs.try_send(job).unwrap();
                assert!(!panics, "the test wants this panic");
                std::future::pending::<std::io::Result<()>>()
            };
            let client = client.clone();
            let worker = tokio::spawn(async move { client.consume(stream, "all", work).await });
            assert_eq!(
                within("the job", started.recv()).await.unwrap().attempt,
                attempt
            );
            worker.abort();
        }
    }
}

#[tokio::test]
async fn waiting_readers_write_only_to_take_a_record() {
    let site = Site::start().await;
    let writes = async || {
        let applied = site.node.handle().query(|machine| {
            machine
                .groups()
                .find(|status| status.name == "global")?
                .applied
        });
        applied.await.unwrap().unwrap().0
    };
    for (client, stream) in site.clients().into_iter().zip(["first", "second"]) {
        client
            .create_stream(stream, StreamConfig::log(None))
            .await
            .unwrap();
        let config = ConsumerConfig::default();
        client
            .propose(requests::ConfigureConsumer {
                stream: name(stream),
                consumer: name("all"),
                config,
                start: None,
            })
            .await
            .unwrap();
        let mut readers = tokio::task::JoinSet::new();
        for _ in 0..30 {
            let mut reader = client.consumer(name(stream), name("all"));
            readers.spawn(async move { reader.next(1).await });
        }
        let mut counts = Vec::new();
        for number in 0..30 {
            let before = writes().await;
            client
                .append(stream, &format!("job{number}"), "")
                .await
                .unwrap();
            within("a reader gets the record", readers.join_next())
                .await
                .unwrap()
                .unwrap()
                .unwrap();
            counts.push(writes().await - before);
        }
        // A disk that stalls lets one record call further readers, so the median counts.
        counts.sort_unstable();
        assert!(counts[counts.len() / 2] <= 4, "{counts:?}");
    }
}

#[tokio::test]
async fn a_stop_during_the_request_for_a_lock_leaves_it_free() {
    let site = Site::start().await;
    for client in site.clients() {
        // The first request takes the lock, or joins its line.
        for wait in [Duration::ZERO, Duration::MAX] {
            let request = client
                .lock("jobs/import")
                .ttl(Duration::from_hours(1))
                .wait(wait);
            assert_eq!(
                request
                    .lead_until(tokio::task::yield_now(), async |_| ())
                    .await,
                Ok(None)
            );
            assert_eq!(client.leader("jobs/import").await, Ok(None));
        }
    }
}

#[tokio::test]
async fn a_lost_lock_fails_reads_and_writes_before_any_condition() {
    let site = Site::start().await;
    for client in site.clients() {
        let lock = client.lock("user:42 / *").await.unwrap();
        let fenced = client.transaction().check_lock("user:42 / *", lock.token());
        let write = fenced.clone().put("a", "1").get("a");
        let read = fenced.clone().get("a");
        let conflict = fenced.check("a", Revision(0)).put("a", "2");
        assert_eq!(write.clone().commit().await.unwrap()[1].body, "1");
        assert_eq!(read.clone().commit().await.unwrap()[0].body, "1");
        assert!(
            matches!(conflict.clone().commit().await, Err(ClientError::StepFailed { key, .. }) if key == "a")
        );
        lock.release().await.unwrap();
        for transaction in [write, read, conflict] {
            let result = transaction.commit().await;
            assert!(
                matches!(result, Err(ClientError::LockLost { .. })),
                "{result:?}"
            );
        }
    }
}

#[tokio::test]
async fn a_run_has_the_same_result_over_http() {
    let site = Site::start().await;
    for runs in [site.node.runs(), RunClient::over_http(&site.http)] {
        let targets = runs
            .select(HostSelector::named(["eu*"]))
            .await
            .unwrap()
            .names;
        let id = runs
            .start(
                RunSpec::new(MethodName::new("greet").unwrap(), ["a"]),
                targets.clone(),
                &site.key,
            )
            .await
            .unwrap();
        let results = within("the run", runs.wait(id)).await.unwrap();
        assert_eq!(results[&targets[0]].end, End::Done(3));
        assert_eq!(results, site.node.runs().wait(id).await.unwrap());
        assert_eq!(
            runs.output(id, targets[0].clone(), 1).await.unwrap().bytes,
            "ello"
        );
        assert_eq!(runs.unreachable(id).await, Ok(Vec::new()));
        assert_eq!(runs.cancel(id, false).await, Ok(()));
    }
}
