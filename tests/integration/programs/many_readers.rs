//! Many clients read at once. Equal reads share a response, large ones take turns, and small ones
//! pass them.

use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use hivemind_client::internal::{ReadKey, SharedReads};
use hivemind_client::{ClientError, Consistency, HttpClient, HttpSettings};
use hivemind_test_support::blocking_http;
use hivemind_test_support::host::{Host, free_port};
use hivemind_test_support::wait::{TIMEOUT, until, within};
use tokio::sync::Semaphore;
use tokio::task::JoinHandle;

const LARGE: usize = 1 << 20;

/// The number of the read that has produced a response.
type Reader = JoinHandle<Result<usize, ClientError>>;

/// A region that responds to small reads at once, and large ones when the test allows it.
struct Region {
    /// A response has its size, and the number of its read.
    reads: SharedReads<(usize, usize)>,
    started: AtomicUsize,
    /// Closed if there is no quorum.
    large_answers: Semaphore,
}

impl Region {
    fn new() -> Arc<Self> {
        Arc::new(Region {
            reads: SharedReads::new(|(bytes, _)| *bytes),
            started: AtomicUsize::new(0),
            large_answers: Semaphore::new(0),
        })
    }

    /// Starts a read, and lets it run until it waits.
    async fn list(self: &Arc<Self>, prefix: usize, secret: &str, bytes: usize) -> Reader {
        let region = Arc::clone(self);
        // This client sends nothing.
        let client = HttpClient::new(&HttpSettings::default())
            .unwrap()
            .region("global")
            .with_credential(secret);
        let key = ReadKey::new(&client, &prefix, Consistency::Latest, true);
        let reader =
            tokio::spawn(
                async move { Ok(region.reads.read(key, || region.answer(bytes)).await?.1) },
            );
        settle().await;
        reader
    }

    async fn answer(&self, bytes: usize) -> Result<(usize, usize), ClientError> {
        let number = self.started.fetch_add(1, Ordering::Relaxed);
        if bytes == LARGE {
            self.large_answers
                .acquire()
                .await
                .map_err(|_| ClientError::Unavailable)?
                .forget();
        }
        Ok((bytes, number))
    }

    async fn large_lists(
        self: &Arc<Self>,
        prefixes: impl IntoIterator<Item = usize>,
    ) -> Vec<Reader> {
        let mut readers = Vec::new();
        for prefix in prefixes {
            readers.push(self.list(prefix, "anna", LARGE).await);
        }
        readers
    }
}

/// The paused clock advances only when all tasks wait.
async fn settle() {
    tokio::time::sleep(Duration::from_millis(1)).await;
}

async fn results(readers: Vec<Reader>) -> Vec<Result<usize, ClientError>> {
    let mut results = Vec::new();
    for reader in readers {
        results.push(within("an answer", reader).await.unwrap());
    }
    results
}

#[tokio::test(start_paused = true)]
async fn a_reader_shares_only_a_read_with_its_rights_that_starts_after_its_call() {
    let region = Region::new();
    let mut readers = region.large_lists([7; 5]).await;
    readers.push(region.list(7, "bert", LARGE).await);
    // This one would have read for the others.
    readers.remove(1).abort();
    region.large_answers.add_permits(3);
    assert_eq!(results(readers).await, [0, 2, 2, 2, 1].map(Ok));
}

#[tokio::test(start_paused = true)]
async fn large_reads_take_turns_and_small_ones_pass_them() {
    let region = Region::new();
    region.list(0, "anna", 1).await.await.unwrap().unwrap();
    // In the second pass, the sizes are known. Then a small list passes that was never read before.
    for (turns, small_prefix) in [(16, 0), (4, 1)] {
        region.started.store(0, Ordering::Relaxed);
        let readers = region.large_lists(100..200).await;
        assert_eq!(
            results(vec![region.list(small_prefix, "anna", 1).await]).await,
            [Ok(turns)]
        );
        region.large_answers.add_permits(readers.len());
        assert!(results(readers).await.iter().all(Result::is_ok));
    }
}

#[tokio::test(start_paused = true)]
async fn reads_that_wait_for_a_turn_learn_of_a_lost_quorum_without_asking() {
    let region = Region::new();
    let readers = region.large_lists(0..100).await;
    let started = region.started.load(Ordering::Relaxed);
    region.large_answers.close();
    assert_eq!(
        results(readers).await,
        vec![Err(ClientError::Unavailable); 100]
    );
    assert_eq!(region.started.load(Ordering::Relaxed), started);
}

#[test]
fn consul_watchers_of_a_large_prefix_share_the_memory_of_their_response() {
    const WATCHERS: usize = 40;
    let host = Host::new();
    let [http, consul] = [(); 2].map(|()| SocketAddr::from(([127, 0, 0, 1], free_port())));
    let init =
        format!("init --http-listen {http} --roles consul_api --set consul_api.listen={consul}");
    host.set_up(&init.split(' ').collect::<Vec<_>>()).success();
    let _daemon = host.start_daemon();
    for number in 0..3 {
        host.hivemind_with_input(
            &["kv", "put", &format!("tree/{number}"), "-"],
            "x".repeat(500_000),
        )
        .success();
    }
    let number_after = |text: String, name: &str| {
        text.lines()
            .find_map(|line| line.strip_prefix(name)?.parse::<usize>().ok())
    };
    let index = until(
        || "an index".to_owned(),
        || {
            number_after(
                blocking_http::get(consul, "/v1/kv/tree?keys")?,
                "x-consul-index: ",
            )
        },
    );
    let used = || {
        number_after(
            blocking_http::get(http, "/metrics").unwrap(),
            "hivemind_http_response_bytes ",
        )
        .unwrap()
    };
    let watchers = [(); WATCHERS].map(|()| {
        let mut stream = TcpStream::connect(consul).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        write!(
            stream,
            "GET /v1/kv/tree?recurse&index={index} HTTP/1.0\r\nHost: localhost\r\n\r\n"
        )
        .unwrap();
        stream
    });
    host.hivemind(&["kv", "put", "tree/new", "1"]).success();
    for watcher in &watchers {
        watcher.peek(&mut [0]).unwrap();
    }
    assert!(
        (1..WATCHERS * 2_000_000 / 4).contains(&used()),
        "{}",
        used()
    );
    for mut watcher in watchers {
        let mut response = String::new();
        watcher.read_to_string(&mut response).unwrap();
        assert!(response.starts_with("HTTP/1.0 200") && response[2_000_000..].contains("tree/new"));
    }
    until(
        || "all memory is free".to_owned(),
        || (used() == 0).then_some(()),
    );
}
