//! Clients whose history `stateright` checks for linearizability. Unlike the checker of S7, it
//! knows nothing about revisions, and searches for an order. That takes exponential time, so the
//! clients use a new key after a few operations.

use hivemind_core::regions::{
    DEFAULT_TABLE, NewRecord, Revision, StreamName, Subject, SubjectFilter,
};
use hivemind_core::rng::Rng;
use hivemind_records::{Query, Refusal, Reply};
use hivemind_sim::checkers::{Invariant, RegionReply, RegionRequest, Violation};
use hivemind_sim::region_clients::Connection;
use hivemind_sim::world::World;
use stateright::semantics::{ConsistencyTester as _, LinearizabilityTester};

use super::key_model::{Key, Operation, Response};

const CLIENTS: usize = 3;
/// The number of operations of all clients on one key.
const OPERATIONS: usize = 10;

#[derive(Debug, Default)]
struct Client {
    connection: Connection,
    /// The operation that waits for its reply, and its number.
    pending: Option<(u64, Operation)>,
    /// The last known value of the key, with its revision.
    known: Option<(u64, Revision)>,
}

#[derive(Clone, Copy, Debug)]
enum Step {
    Start(Operation),
    End(Response),
}

/// All clients. Call [`KeyClients::act`] regularly.
#[derive(Debug)]
pub(crate) struct KeyClients {
    rng: Rng,
    /// Whether reads ask for the latest data. Otherwise the history is not linearizable.
    are_reads_linearizable: bool,
    clients: [Client; CLIENTS],
    /// The operations on the current key by their numbers, in the order of time. One with an
    /// unknown outcome has no end.
    history: Vec<(u64, Step)>,
    /// The number of all operations. It is also the value that the last one writes.
    started: u64,
    /// The number of keys whose history was checked.
    pub(crate) checked_keys: u64,
}

impl KeyClients {
    pub(crate) fn new(rng: Rng, are_reads_linearizable: bool) -> Self {
        KeyClients {
            rng,
            are_reads_linearizable,
            clients: Default::default(),
            history: Vec::new(),
            started: 0,
            checked_keys: 0,
        }
    }

    /// Takes replies that have arrived, and sends new requests. Checks the history of a key after
    /// its last operation.
    pub(crate) fn act(&mut self, world: &mut World) -> Result<(), Violation> {
        for index in 0..CLIENTS {
            self.take_reply(index, world);
            if !self.is_key_used_up() && self.clients[index].connection.is_free(world) {
                self.send_request(index, world)?;
            }
        }
        if self.is_key_used_up() && self.clients.iter().all(|client| client.pending.is_none()) {
            self.check(world)
        } else {
            Ok(())
        }
    }

    fn is_key_used_up(&self) -> bool {
        self.history
            .iter()
            .filter(|(_, step)| matches!(step, Step::Start(_)))
            .count()
            >= OPERATIONS
    }

    fn send_request(&mut self, index: usize, world: &mut World) -> Result<(), Violation> {
        self.started += 1;
        let client = &mut self.clients[index];
        let value = self.started;
        let key = format!("checked/{}", self.checked_keys);
        let stream = StreamName::new(DEFAULT_TABLE).expect("a valid name");
        let subject = Subject::new(&key).expect("a valid key");
        let put = NewRecord::new(subject.clone(), value.to_string().into());
        let (operation, record) = match self.rng.below(6) {
            0 => (Operation::Put(value), Some(put)),
            1 | 2 => {
                let (expected, revision) = client.known.unzip();
                (
                    Operation::Replace { expected, value },
                    Some(NewRecord {
                        expected: Some(revision.unwrap_or_default()),
                        ..put
                    }),
                )
            }
            3 => (Operation::Delete, Some(NewRecord::deletion(subject))),
            _ => (Operation::Get, None),
        };
        let request = match record {
            Some(record) => RegionRequest::Change(hivemind_records::Operation::Write {
                stream,
                records: [record].into(),
                author: "simulated".into(),
                batch: None,
            }),
            None => {
                let filter = SubjectFilter::new(&key).expect("a valid filter");
                let query = Query::Newest {
                    stream,
                    filter,
                    prefix: String::new(),
                    after: None,
                    limit: 1,
                };
                RegionRequest::Ask {
                    query,
                    is_linearizable: self.are_reads_linearizable,
                }
            }
        };
        client.connection.send(request, world, &mut self.rng)?;
        // It is still free if no node runs.
        if !client.connection.is_free(world) {
            client.pending = Some((value, operation));
            self.history.push((value, Step::Start(operation)));
        }
        Ok(())
    }

    fn take_reply(&mut self, index: usize, world: &mut World) {
        let client = &mut self.clients[index];
        let Some(reply) = client.connection.take_reply(world, &mut self.rng) else {
            return;
        };
        let (number, operation) = client.pending.take().expect("a reply has a request");
        let response = match reply {
            RegionReply::Accepted(Reply::Written(written)) if operation == Operation::Delete => {
                client.known = None;
                Response::Deleted {
                    existed: written.count > 0,
                }
            }
            RegionReply::Accepted(Reply::Written(written)) => {
                client.known = Some((number, written.first));
                Response::Written
            }
            RegionReply::Refused(Refusal::Conflict { .. }) => Response::Conflict,
            RegionReply::Accepted(Reply::Page(page)) => {
                client.known = page.records.first().map(|record| {
                    (
                        String::from_utf8_lossy(&record.body)
                            .parse()
                            .expect("a number"),
                        record.revision,
                    )
                });
                Response::Found(client.known.map(|(value, _)| value))
            }
            RegionReply::Unknown if operation != Operation::Get => return,
            // It had no effect.
            _ => return self.history.retain(|(other, _)| *other != number),
        };
        self.history.push((number, Step::End(response)));
    }

    fn check(&mut self, world: &World) -> Result<(), Violation> {
        let history = std::mem::take(&mut self.history);
        let mut tester = LinearizabilityTester::new(Key::default());
        for &(number, step) in &history {
            let added = match step {
                Step::Start(operation) => tester.on_invoke(number, operation),
                Step::End(response) => tester.on_return(number, response),
            };
            added.expect("each operation starts once, before its end");
        }
        self.checked_keys += 1;
        self.clients
            .iter_mut()
            .for_each(|client| client.known = None);
        let violation = || {
            world.context(world.last_active()).violation(
                Invariant::S7,
                format!("stateright finds no order of {history:?}"),
            )
        };
        tester.is_consistent().then_some(()).ok_or_else(violation)
    }
}
