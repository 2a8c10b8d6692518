//! Clients read and change the same keys through all nodes, while voters crash and are partitioned.
//! The history must be linearizable.

#[path = "../../sim/tests/injected_bugs/key_model.rs"]
mod key_model;

use std::sync::{Arc, Mutex};
use std::time::Duration;

use hivemind_node::client::{
    ClientError, Consistency, NewRecord, Refusal, RegionClient, Revision, StreamName, Subject,
};
use hivemind_node::testing::TestClusterOptions;
use hivemind_node::{Grants, JoinTokenRequest};
use stateright::semantics::{ConsistencyTester, LinearizabilityTester};
use tokio::sync::watch;
use tokio::time::interval;

use key_model::{Key, Operation, Response};

const TIMEOUT: Duration = Duration::from_secs(120);
const KEYS: [&str; 2] = ["settings/colour", "settings/size"];
/// The number of operations of a client in one round. The tester searches for an order of all of
/// them.
const OPERATIONS: u64 = 12;
/// A client starts an operation once per this time.
const INTERVAL: Duration = Duration::from_millis(40);
/// A voter fails after this many operations of a round, and returns after this many.
const FAULT: (u64, u64) = (8, 28);

type History = Arc<[Mutex<LinearizabilityTester<u64, Key>>; KEYS.len()]>;

struct Client {
    region: RegionClient,
    history: History,
    /// Each round has keys of its own.
    round: usize,
    /// Identifies the client in the history.
    number: u64,
    /// The last known value of each key, with its revision.
    known: [Option<(u64, Revision)>; KEYS.len()],
}

fn table() -> StreamName {
    StreamName::new("kv").unwrap()
}

fn value_of(body: &[u8]) -> u64 {
    std::str::from_utf8(body).unwrap().parse().unwrap()
}

impl Client {
    fn new(region: RegionClient, history: &History, round: usize, number: u64) -> Self {
        Client {
            region,
            history: Arc::clone(history),
            round,
            number,
            known: Default::default(),
        }
    }

    fn subject(&self, key: usize) -> Subject {
        Subject::new(&format!("{}/{}", KEYS[key], self.round)).unwrap()
    }

    async fn write(&mut self, key: usize, record: NewRecord) -> Result<Response, ClientError> {
        let new_value = (!record.is_deletion).then(|| value_of(&record.body));
        match self.region.write(&table(), vec![record]).await {
            Ok(written) => {
                self.known[key] = new_value.map(|value| (value, written.first));
                Ok(new_value.map_or(
                    Response::Deleted {
                        existed: written.count > 0,
                    },
                    |_| Response::Written,
                ))
            }
            Err(ClientError::Refused(Refusal::Conflict { subject, .. })) => {
                assert_eq!(subject, self.subject(key));
                Ok(Response::Conflict)
            }
            Err(error) => Err(error),
        }
    }

    /// Runs one operation. Returns whether its outcome is known.
    async fn run(&mut self, key: usize, operation: Operation) -> bool {
        self.history[key]
            .lock()
            .unwrap()
            .on_invoke(self.number, operation)
            .unwrap();
        let subject = self.subject(key);
        let record = |value: u64| NewRecord::new(subject.clone(), value.to_string().into());
        let response = match operation {
            Operation::Put(value) => self.write(key, record(value)).await,
            Operation::Replace { value, .. } => {
                let expected = Some(self.known[key].map_or(Revision(0), |(_, revision)| revision));
                self.write(
                    key,
                    NewRecord {
                        expected,
                        ..record(value)
                    },
                )
                .await
            }
            Operation::Delete => self.write(key, NewRecord::deletion(subject)).await,
            Operation::Get => {
                let found = self
                    .region
                    .newest(&table(), subject.as_str(), Consistency::Latest)
                    .await;
                found.map(|found| {
                    self.known[key] = found.map(|record| (value_of(&record.body), record.revision));
                    Response::Found(self.known[key].map(|(value, _)| value))
                })
            }
        };
        // Without a response, the operation stays in the history: it may have taken effect, or may
        // still do so.
        response.is_ok_and(|response| {
            self.history[key]
                .lock()
                .unwrap()
                .on_return(self.number, response)
                .is_ok()
        })
    }

    /// Runs the operations of one round, and counts them in `progress`. Ends after one whose
    /// outcome is unknown, because the tester must try each of these at every place of the order.
    async fn run_round(mut self, progress: Arc<watch::Sender<u64>>) {
        let mut interval = interval(INTERVAL);
        for step in 0..OPERATIONS {
            interval.tick().await;
            let key = (step / 2 % 2) as usize;
            let value = self.number << 32 | step;
            let operation = match step % 6 {
                0 | 4 => Operation::Get,
                1 | 5 => Operation::Replace {
                    expected: self.known[key].map(|(value, _)| value),
                    value,
                },
                2 => Operation::Put(value),
                _ if self.number.is_multiple_of(2) => Operation::Delete,
                _ => Operation::Get,
            };
            if !self.run(key, operation).await {
                progress.send_modify(|count| *count += OPERATIONS - step);
                return;
            }
            progress.send_modify(|count| *count += 1);
        }
    }
}

async fn wait_for(count: &mut watch::Receiver<u64>, operations: u64) {
    let reached = count.wait_for(|count| *count >= operations);
    tokio::time::timeout(TIMEOUT, reached)
        .await
        .expect("the clients continue")
        .unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn operations_are_linearizable_while_voters_crash_and_are_cut_off() {
    let writers = JoinTokenRequest::for_hosts(1).with_grants(Grants::everything());
    let mut cluster = TestClusterOptions::new(4)
        .token(writers)
        .start()
        .await
        .unwrap();
    for (round, voter) in ["node1", "node2", "node3"].into_iter().enumerate() {
        let history: History = Arc::new(std::array::from_fn(|_| {
            Mutex::new(LinearizabilityTester::new(Key::default()))
        }));
        let progress = Arc::new(watch::Sender::new(0));
        let mut count = progress.subscribe();
        let regions = cluster
            .names()
            .map(|name| cluster.node(name.as_str()).unwrap().region("global"))
            .collect::<Vec<_>>();
        let clients = (1..).zip(regions).map(|(number, region)| {
            Client::new(region, &history, round, number).run_round(Arc::clone(&progress))
        });
        let running: Vec<_> = clients.map(tokio::spawn).collect();
        wait_for(&mut count, FAULT.0).await;
        if round % 2 == 0 {
            cluster.kill(voter).await.unwrap();
            wait_for(&mut count, FAULT.1).await;
            cluster.restart(voter).await.unwrap();
        } else {
            cluster.isolate(&[voter]).unwrap();
            wait_for(&mut count, FAULT.1).await;
            cluster.heal();
        }
        for client in running {
            tokio::time::timeout(TIMEOUT, client)
                .await
                .expect("each request ends")
                .unwrap();
        }
        let last = Client::new(
            cluster.node("node4").unwrap().region("global"),
            &history,
            round,
            u64::MAX,
        );
        for (key, history) in history.iter().enumerate() {
            let read = async {
                loop {
                    if let Ok(found) = last
                        .region
                        .newest(&table(), last.subject(key).as_str(), Consistency::Latest)
                        .await
                    {
                        return found.map(|record| value_of(&record.body));
                    }
                }
            };
            let found = tokio::time::timeout(TIMEOUT, read)
                .await
                .expect("a read after all faults");
            let mut tester = history.lock().unwrap();
            tester
                .on_invoke(last.number, Operation::Get)
                .unwrap()
                .on_return(last.number, Response::Found(found))
                .unwrap();
            assert!(
                tester.len() > 8,
                "only {} operations on {}",
                tester.len(),
                KEYS[key]
            );
            assert!(
                tester.is_consistent(),
                "no order explains the responses: {tester:#?}"
            );
        }
    }
    cluster.stop().await;
}
