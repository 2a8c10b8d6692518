//! Simulated clients of the region `global`: writers, watchers, a client that holds a lease, and
//! readers that share a consumer. They use any node, and go on at another one if it fails.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use hivemind_core::ids::RequestId;
use hivemind_core::regions::{
    ConsumerConfig, DEFAULT_TABLE, Delivery, NewRecord, ReadStart, Revision, Settlement,
    StreamConfig, StreamName, Subject, SubjectFilter,
};
use hivemind_core::rng::Rng;
use hivemind_core::time::Time;
use hivemind_records::{Fetched, Operation, Query, Refusal, Reply, Wanted, Written};

use crate::checkers::{RegionReply, RegionRequest, Violation};
use crate::network::Slot;
use crate::queue_waiter::QueueWaiter;
use crate::world::World;

/// The log that clients use besides the table [`DEFAULT_TABLE`].
pub const LOG: &str = "orders";
/// A log that is deleted and created again.
const TEMPORARY_LOG: &str = "temporary";
/// The consumer of the log.
pub const CONSUMER: &str = "billing";
const KEYS: [&str; 4] = ["settings/colour", "settings/size", "owner", "leader"];
const TOPICS: [&str; 3] = ["eu.created", "eu.paid", "us.created"];
const WRITERS: usize = 4;
const READERS: u64 = 3;
/// Longest pause between two requests of a client.
const MAX_PAUSE: Duration = Duration::from_millis(300);
/// How long a reader of the consumer may work on a record.
const ACK_TIMEOUT: Duration = Duration::from_secs(3);
/// A key with a TTL, which one client renews.
const LEASE: &str = "lock";
const LEASE_TIME: Duration = Duration::from_secs(4);
/// The clocks of nodes may run too fast by less than this part of the time: one in 50.
const CLOCK_ERROR: u32 = 50;
const MAX_ATTEMPTS: u32 = 5;
/// The position of the consumer is checked after one in this many steps.
const CHECK_ONE_IN: u64 = 8;
/// The log keeps this many records, so that slow readers find gaps.
const LOG_RECORDS: u64 = 150;
/// The same for the temporary log.
const TEMPORARY_RECORDS: u64 = 10;

fn stream(text: &str) -> StreamName {
    StreamName::new(text).expect("a valid name")
}

fn filter(text: &str) -> SubjectFilter {
    SubjectFilter::new(text).expect("a valid filter")
}

/// The bugs that clients can have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ClientBug {
    EarlySettlement,
    SharedReaderName,
    RenumberedBatch,
    UnconfirmedPieceCounts,
    TransferStartsOver,
}

impl ClientBug {
    #[cfg(feature = "injected-bugs")]
    pub(crate) fn is_injected(self, world: &World) -> bool {
        use hivemind_core::injected_bug::InjectedBug;
        world.settings().has_bug(match self {
            ClientBug::EarlySettlement => InjectedBug::EarlySettlement,
            ClientBug::SharedReaderName => InjectedBug::SharedReaderName,
            ClientBug::RenumberedBatch => InjectedBug::RenumberedBatch,
            ClientBug::UnconfirmedPieceCounts => InjectedBug::UnconfirmedPieceCounts,
            ClientBug::TransferStartsOver => InjectedBug::TransferStartsOver,
        })
    }

    #[cfg(not(feature = "injected-bugs"))]
    pub(crate) fn is_injected(self, _: &World) -> bool {
        false
    }
}

/// A query for the value of a key.
fn newest(key: &str) -> Query {
    Query::Newest {
        stream: stream(DEFAULT_TABLE),
        filter: filter(key),
        prefix: String::new(),
        after: None,
        limit: 10,
    }
}

/// A command that writes one record.
fn write(name: &str, record: NewRecord) -> RegionRequest {
    RegionRequest::Change(Operation::Write {
        stream: stream(name),
        records: [record].into(),
        author: "simulated".into(),
        batch: None,
    })
}

/// Creates bodies, each of which is used once.
#[derive(Debug)]
struct Bodies {
    last: u64,
}

impl Bodies {
    fn next(&mut self) -> Bytes {
        self.last += 1;
        format!("body {:020}", self.last).into_bytes().into()
    }
}

/// Sends one request at a time.
#[derive(Debug, Default)]
pub struct Connection {
    /// The node that it uses. `None`: the next request chooses one.
    slot: Option<Slot>,
    pending: Option<(RequestId, RegionRequest)>,
    pub(crate) next_request_at: Time,
}

impl Connection {
    /// Whether the next request may be sent now.
    pub fn is_free(&self, world: &World) -> bool {
        self.pending.is_none() && self.next_request_at <= world.now()
    }

    /// Takes the reply, if there is one. After a failure, the next request goes to another node.
    pub fn take_reply(&mut self, world: &mut World, rng: &mut Rng) -> Option<RegionReply> {
        let (id, request) = self.pending.as_ref()?;
        let reply = match world.take_reply(*id) {
            Some(reply) => RegionReply::of(request, &reply),
            None if world.is_pending(*id) => return None,
            None => RegionReply::Unknown,
        };
        self.pending = None;
        if matches!(reply, RegionReply::Failed | RegionReply::Unknown) || rng.below(16) == 0 {
            self.slot = None;
            self.next_request_at = world.now() + rng.duration_below(MAX_PAUSE);
        }
        Some(reply)
    }

    /// Sends a request, unless no node runs.
    ///
    /// # Errors
    /// A violation that a checker found.
    pub fn send(
        &mut self,
        request: RegionRequest,
        world: &mut World,
        rng: &mut Rng,
    ) -> Result<(), Violation> {
        let is_running = |slot: &Slot| world.node(*slot).process.is_some();
        if self.slot.is_none_or(|slot| !is_running(&slot)) {
            let running: Vec<Slot> = world
                .nodes()
                .iter()
                .map(|node| node.slot)
                .filter(is_running)
                .collect();
            self.slot = rng.sample(&running, 1).pop();
        }
        let Some(slot) = self.slot else { return Ok(()) };
        let id = world.send_region_request(slot, request.clone())?;
        self.pending = id.map(|id| (id, request));
        if self.pending.is_none() {
            self.slot = None;
        }
        Ok(())
    }
}

/// Puts, deletes, compares and sets, reads, and appends.
#[derive(Debug, Default)]
struct Writer {
    connection: Connection,
    /// A batch with an unknown outcome, to be sent again.
    repeated: Option<Operation>,
    last: Option<RegionRequest>,
}

/// Follows a stream.
#[derive(Debug)]
struct Watcher {
    connection: Connection,
    stream: StreamName,
    filter: SubjectFilter,
    position: ReadStart,
}

impl Watcher {
    fn new(name: &str, selected: &str) -> Watcher {
        Watcher {
            connection: Connection::default(),
            stream: stream(name),
            filter: filter(selected),
            position: ReadStart::After(Revision(0)),
        }
    }

    fn act(&mut self, world: &mut World, rng: &mut Rng) -> Result<(), Violation> {
        match self.connection.take_reply(world, rng) {
            Some(RegionReply::Accepted(Reply::Page(page))) => {
                self.position = ReadStart::After(page.through)
            }
            // The stream does not exist now.
            Some(RegionReply::Accepted(_) | RegionReply::Refused(_)) => {
                self.connection.next_request_at = world.now() + MAX_PAUSE
            }
            _ => {}
        }
        if !self.connection.is_free(world) {
            return Ok(());
        }
        let stream = self.stream.clone();
        let filter = self.filter.clone();
        let limit = 1 + rng.below(20) as u32;
        let query = Query::Records {
            stream,
            filter,
            from: self.position,
            limit,
            wait: true,
        };
        self.connection.send(
            RegionRequest::Ask {
                query,
                is_linearizable: false,
            },
            world,
            rng,
        )
    }

    /// Whether it has seen all records.
    fn is_current(&self, world: &World) -> bool {
        let ReadStart::After(position) = self.position else {
            return false;
        };
        world
            .region_records()
            .records_after(&self.stream, position)
            .next()
            .is_none()
    }
}

/// Keeps a key with a TTL, like an application of which only one instance may work.
#[derive(Debug, Default)]
struct LeaseHolder {
    connection: Connection,
    /// The revision of the key.
    lease: Option<Revision>,
}

impl LeaseHolder {
    fn act(
        &mut self,
        world: &mut World,
        rng: &mut Rng,
        bodies: &mut Bodies,
    ) -> Result<(), Violation> {
        match self.connection.take_reply(world, rng) {
            Some(RegionReply::Failed | RegionReply::Unknown) => {
                self.connection.next_request_at = world.now()
            }
            Some(reply) => {
                self.connection.next_request_at = world.now() + LEASE_TIME / 4;
                match reply {
                    RegionReply::Accepted(Reply::Written(Written { first, .. })) => {
                        self.lease = Some(first)
                    }
                    // Its TTL has ended, or a write with an unknown outcome has succeeded.
                    RegionReply::Refused(Refusal::Conflict { found, .. }) => {
                        self.lease = Some(found).filter(|found| *found > Revision(0))
                    }
                    _ => {}
                }
            }
            None => {}
        }
        if !self.connection.is_free(world) {
            return Ok(());
        }
        let subject = Subject::new(LEASE).expect("a valid key");
        let lifetime_ms = u64::try_from(LEASE_TIME.as_millis()).expect("seconds");
        let request = match self.lease {
            Some(revision) => RegionRequest::Change(Operation::Renew {
                stream: stream(DEFAULT_TABLE),
                subject,
                revision,
                lifetime_ms,
            }),
            None => {
                let expected = Some(Revision(0));
                let lifetime_ms = Some(lifetime_ms);
                write(
                    DEFAULT_TABLE,
                    NewRecord {
                        expected,
                        lifetime_ms,
                        ..NewRecord::new(subject, bodies.next())
                    },
                )
            }
        };
        self.connection.send(request, world, rng)
    }
}

/// Creates a log, appends to it, and deletes it, again and again.
#[derive(Debug, Default)]
struct TemporaryLog {
    connection: Connection,
    exists: bool,
    /// Whether the pending command creates or deletes it.
    next_exists: Option<bool>,
}

impl TemporaryLog {
    fn act(
        &mut self,
        world: &mut World,
        rng: &mut Rng,
        bodies: &mut Bodies,
    ) -> Result<(), Violation> {
        if let Some(reply) = self.connection.take_reply(world, rng) {
            let next_exists = self.next_exists.take();
            match reply {
                RegionReply::Accepted(Reply::Done) => {
                    self.exists = next_exists.unwrap_or(self.exists)
                }
                RegionReply::Refused(Refusal::NoSuchStream { .. }) => self.exists = false,
                _ => {}
            }
            self.connection.next_request_at = world.now() + rng.duration_below(MAX_PAUSE);
        }
        if !self.connection.is_free(world) {
            return Ok(());
        }
        let name = stream(TEMPORARY_LOG);
        let request = if !self.exists {
            self.next_exists = Some(true);
            let config = StreamConfig {
                max_records: Some(TEMPORARY_RECORDS),
                ..StreamConfig::log(None)
            };
            RegionRequest::Change(Operation::ConfigureStream {
                stream: name,
                config,
                is_new: false,
            })
        } else if rng.below(16) == 0 {
            self.next_exists = Some(false);
            RegionRequest::Change(Operation::DeleteStream { stream: name })
        } else {
            write(
                TEMPORARY_LOG,
                NewRecord::new(
                    Subject::new("event").expect("a valid subject"),
                    bodies.next(),
                ),
            )
        };
        self.connection.send(request, world, rng)
    }
}

/// Processes records of the consumer.
#[derive(Debug)]
struct Reader {
    connection: Connection,
    number: u64,
    asked_at: Time,
    /// The records that it works on, and when it has finished.
    work: Option<(Vec<(Revision, Subject)>, Time)>,
    /// What became of records, for the next request.
    settled: Vec<(Revision, Settlement)>,
    /// Set after a fetch without records.
    waiter: Option<QueueWaiter>,
}

/// All clients. Call [`RegionClients::act`] regularly.
#[derive(Debug)]
pub struct RegionClients {
    rng: Rng,
    /// The commands that prepare the streams. They are retried until they have succeeded.
    preparation: Connection,
    prepared: usize,
    writers: Vec<Writer>,
    lease_holder: LeaseHolder,
    temporary_log: TemporaryLog,
    watchers: Vec<Watcher>,
    readers: Vec<Reader>,
    last_reader: u64,
    bodies: Bodies,
    /// The last known revision of each key.
    known: [Revision; KEYS.len()],
    /// Whether writers write, and readers of the consumer may fail or be too slow.
    is_writing: bool,
}

impl RegionClients {
    /// Creates clients that draw their requests from `rng`.
    pub fn new(mut rng: Rng) -> Self {
        let bodies = Bodies {
            last: rng.next() >> 32 << 32,
        };
        let mut clients = RegionClients {
            rng,
            preparation: Connection::default(),
            prepared: 0,
            writers: (0..WRITERS).map(|_| Writer::default()).collect(),
            lease_holder: LeaseHolder::default(),
            temporary_log: TemporaryLog::default(),
            watchers: vec![
                Watcher::new(DEFAULT_TABLE, ">"),
                Watcher::new(DEFAULT_TABLE, "settings/>"),
                Watcher::new(LOG, ">"),
                Watcher::new(LOG, "eu.>"),
                Watcher::new(TEMPORARY_LOG, ">"),
            ],
            readers: Vec::new(),
            last_reader: 0,
            bodies,
            known: Default::default(),
            is_writing: true,
        };
        clients.readers = (0..READERS).map(|_| clients.new_reader()).collect();
        clients
    }

    /// Creates one writer and many watchers of the table.
    pub fn with_watchers(rng: Rng, watchers: usize) -> Self {
        let mut clients = RegionClients::new(rng);
        clients.writers.truncate(1);
        clients.readers.clear();
        clients.watchers = (0..watchers)
            .map(|number| {
                Watcher::new(
                    DEFAULT_TABLE,
                    if number % 2 == 0 { ">" } else { "settings/>" },
                )
            })
            .collect();
        clients
    }

    fn new_reader(&mut self) -> Reader {
        self.last_reader += 1;
        let number = self.last_reader;
        Reader {
            connection: Connection::default(),
            number,
            asked_at: Time::ZERO,
            work: None,
            settled: Vec::new(),
            waiter: None,
        }
    }

    /// Takes replies that have arrived, and sends new requests.
    ///
    /// # Errors
    /// A violation that a checker found.
    pub fn act(&mut self, world: &mut World) -> Result<(), Violation> {
        self.prepare(world)?;
        for index in 0..self.writers.len() {
            self.act_as_writer(index, world)?;
        }
        if self.is_writing {
            self.lease_holder
                .act(world, &mut self.rng, &mut self.bodies)?;
            self.temporary_log
                .act(world, &mut self.rng, &mut self.bodies)?;
        }
        for watcher in &mut self.watchers {
            watcher.act(world, &mut self.rng)?;
        }
        for index in 0..self.readers.len() {
            self.act_as_reader(index, world)?;
        }
        if self.rng.below(CHECK_ONE_IN) > 0 {
            return Ok(());
        }
        world.check_consumer(&stream(LOG), &stream(CONSUMER))
    }

    /// Sends a linearizable read to this node now. Only the checkers get the response.
    ///
    /// # Errors
    /// A violation that a checker found.
    pub fn read_at(&self, slot: Slot, world: &mut World) -> Result<(), Violation> {
        world
            .send_region_request(
                slot,
                RegionRequest::Ask {
                    query: newest(KEYS[0]),
                    is_linearizable: true,
                },
            )
            .map(drop)
    }

    /// Lets writers write and readers fail, or neither.
    pub fn set_writing(&mut self, is_writing: bool) {
        self.is_writing = is_writing;
    }

    /// Returns a watcher that has not seen all records, or the consumer if it has not finished with
    /// them.
    pub fn find_late_reader(&self, world: &World) -> Option<String> {
        if let Some(watcher) = self
            .watchers
            .iter()
            .find(|watcher| !watcher.is_current(world))
        {
            return Some(format!("a watcher has not seen all records: {watcher:?}"));
        }
        if self.readers.is_empty() {
            return None;
        }
        let status = world.consumer_status(&stream(LOG), &stream(CONSUMER));
        let floor = status.as_ref().map_or(Revision(0), |status| status.floor);
        let mut unfinished = world.region_records().records_after(&stream(LOG), floor);
        unfinished
            .next()
            .map(|record| format!("record {} is not processed: {status:?}", record.revision))
    }

    /// After this time without faults and writes, [`RegionClients::find_late_reader`] must find
    /// none.
    pub fn catch_up_time(world: &World) -> Duration {
        world.settings().raft.proposal_timeout * 4 + ACK_TIMEOUT * 2 * MAX_ATTEMPTS
    }

    /// Creates the log and its consumer.
    fn prepare(&mut self, world: &mut World) -> Result<(), Violation> {
        let is_done = matches!(
            self.preparation.take_reply(world, &mut self.rng),
            Some(RegionReply::Accepted(Reply::Done))
        );
        self.prepared += usize::from(is_done);
        let config = ConsumerConfig {
            ack_timeout_ms: u64::try_from(ACK_TIMEOUT.as_millis()).expect("seconds"),
            max_attempts: MAX_ATTEMPTS,
            max_pending: 10,
            ..ConsumerConfig::default()
        };
        let command = match self.prepared {
            0 => {
                let config = StreamConfig {
                    max_records: Some(LOG_RECORDS),
                    ..StreamConfig::log(None)
                };
                Operation::ConfigureStream {
                    stream: stream(LOG),
                    config,
                    is_new: false,
                }
            }
            1 => Operation::ConfigureConsumer {
                stream: stream(LOG),
                consumer: stream(CONSUMER),
                config,
                start: None,
            },
            _ => return Ok(()),
        };
        if self.preparation.is_free(world) {
            self.preparation
                .send(RegionRequest::Change(command), world, &mut self.rng)?;
        }
        Ok(())
    }

    fn act_as_writer(&mut self, index: usize, world: &mut World) -> Result<(), Violation> {
        let writer = &mut self.writers[index];
        if let Some(reply) = writer.connection.take_reply(world, &mut self.rng) {
            writer.connection.next_request_at = world.now() + self.rng.duration_below(MAX_PAUSE);
            if let Some(request) = writer.last.take() {
                self.learn(index, request, &reply);
            }
        }
        if !self.is_writing || self.prepared == 0 || !self.writers[index].connection.is_free(world)
        {
            return Ok(());
        }
        let request = match self.writers[index].repeated.take() {
            Some(Operation::Write {
                stream,
                records,
                author,
                ..
            }) if ClientBug::RenumberedBatch.is_injected(world) => {
                RegionRequest::Change(Operation::Write {
                    stream,
                    records,
                    author,
                    batch: Some(u128::from(self.rng.next())),
                })
            }
            Some(command) => RegionRequest::Change(command),
            None => self.draw_request(),
        };
        let writer = &mut self.writers[index];
        writer.last = Some(request.clone());
        writer.connection.send(request, world, &mut self.rng)
    }

    /// Remembers the revisions of keys, and batches that must be sent again.
    fn learn(&mut self, index: usize, request: RegionRequest, reply: &RegionReply) {
        match (request, reply) {
            (
                RegionRequest::Change(command @ Operation::Write { batch: Some(_), .. }),
                RegionReply::Unknown | RegionReply::Failed,
            ) => {
                self.writers[index].repeated = Some(command);
            }
            (RegionRequest::Change(Operation::Write { records, .. }), _) => {
                let (first, count) = match reply {
                    RegionReply::Accepted(Reply::Written(written)) => {
                        (written.first, written.count)
                    }
                    RegionReply::Refused(Refusal::Conflict { found, .. }) => (*found, 1),
                    // A recovery has undone the creation of the stream.
                    RegionReply::Refused(Refusal::NoSuchStream { .. }) => {
                        return self.prepared = 0;
                    }
                    _ => return,
                };
                let [record] = &records[..] else { return };
                if let Some(key) = KEYS.iter().position(|key| *key == record.subject.as_str()) {
                    self.known[key] = if record.is_deletion || count == 0 {
                        Revision(0)
                    } else {
                        first
                    };
                }
            }
            _ => {}
        }
    }

    fn draw_request(&mut self) -> RegionRequest {
        let choice = self.rng.below(16);
        let key = self.rng.below(KEYS.len() as u64) as usize;
        let subject = Subject::new(KEYS[key]).expect("a valid key");
        if choice < 6 {
            return RegionRequest::Ask {
                query: newest(KEYS[key]),
                is_linearizable: choice < 5,
            };
        }
        if choice < 10 {
            let count = 1 + self.rng.below(4);
            let records = (0..count).map(|_| {
                let topic = TOPICS[self.rng.below(TOPICS.len() as u64) as usize];
                NewRecord::new(
                    Subject::new(topic).expect("a valid subject"),
                    self.bodies.next(),
                )
            });
            let records = records.collect();
            let batch = Some(u128::from(self.rng.next()));
            return RegionRequest::Change(Operation::Write {
                stream: stream(LOG),
                records,
                author: "simulated".into(),
                batch,
            });
        }
        let body = self.bodies.next();
        let record = match choice {
            10 | 11 => NewRecord::new(subject, body),
            12 => NewRecord {
                lifetime_ms: Some(1 + self.rng.below(3_000)),
                ..NewRecord::new(subject, body)
            },
            13 => NewRecord {
                expected: Some(self.known[key]),
                ..NewRecord::new(subject, body)
            },
            14 => NewRecord {
                expected: Some(Revision(0)),
                ..NewRecord::new(subject, body)
            },
            _ => NewRecord::deletion(subject),
        };
        write(DEFAULT_TABLE, record)
    }

    fn act_as_reader(&mut self, index: usize, world: &mut World) -> Result<(), Violation> {
        let reader = &mut self.readers[index];
        match reader.connection.take_reply(world, &mut self.rng) {
            Some(RegionReply::Accepted(Reply::Fetched(Fetched {
                mut deliveries,
                timeout_ms,
                ..
            }))) => {
                reader.settled.clear();
                if deliveries.is_empty() {
                    let wanted = Wanted::Records {
                        stream: stream(LOG),
                        consumer: stream(CONSUMER),
                    };
                    reader.waiter = reader
                        .connection
                        .slot
                        .map(|slot| QueueWaiter::new(slot, wanted, reader.number.into()));
                }
                if Delivery::is_too_late(world.now().since(reader.asked_at), timeout_ms) {
                    reader.settled.extend(
                        deliveries
                            .drain(..)
                            .map(|delivery| (delivery.revision, Settlement::Returned)),
                    );
                }
                if ClientBug::EarlySettlement.is_injected(world) {
                    reader.settled.extend(
                        deliveries
                            .iter()
                            .map(|delivery| (delivery.revision, Settlement::Done)),
                    );
                }
                let mut records = Vec::new();
                for delivery in deliveries {
                    let timeout = ACK_TIMEOUT - ACK_TIMEOUT / CLOCK_ERROR;
                    let subject = world.check_delivery(
                        reader.number,
                        &stream(LOG),
                        delivery.revision,
                        reader.asked_at,
                        timeout,
                    )?;
                    records.push((delivery.revision, subject));
                }
                // Sometimes it is too slow.
                let max = if self.is_writing && self.rng.below(8) == 0 {
                    ACK_TIMEOUT * 2
                } else {
                    ACK_TIMEOUT / 8
                };
                reader.work = Some((records, world.now() + self.rng.duration_below(max)))
                    .filter(|(records, _)| !records.is_empty());
            }
            Some(RegionReply::Refused(_)) => {
                self.prepared = self.prepared.min(1);
                reader.connection.next_request_at = world.now() + MAX_PAUSE;
            }
            _ => {}
        }
        if let Some((records, _)) = reader.work.take_if(|(_, done_at)| *done_at <= world.now()) {
            self.finish_work(index, records, world);
        }
        let reader = &mut self.readers[index];
        if reader.work.is_some() || self.prepared < 2 || !reader.connection.is_free(world) {
            return Ok(());
        }
        if let Some(waiter) = &mut reader.waiter
            && waiter.act(world)?
        {
            return Ok(());
        }
        reader.waiter = None;
        reader.asked_at = world.now();
        let name = if ClientBug::SharedReaderName.is_injected(world) {
            0
        } else {
            reader.number
        };
        let command = Operation::Fetch {
            stream: stream(LOG),
            consumer: stream(CONSUMER),
            reader: Arc::from(format!("reader{name}")),
            settled: reader.settled.clone(),
            max: 1 + self.rng.below(4) as u16,
            with_records: false,
        };
        // A reader whose wait fails must not fetch in a loop.
        reader.connection.next_request_at = world.now() + MAX_PAUSE;
        reader
            .connection
            .send(RegionRequest::Change(command), world, &mut self.rng)
    }

    /// A reader has processed its records, or failed with the first one, or crashes.
    fn finish_work(&mut self, index: usize, records: Vec<(Revision, Subject)>, world: &mut World) {
        let reader = &mut self.readers[index];
        let number = reader.number;
        let outcome = if self.is_writing {
            self.rng.below(10)
        } else {
            u64::MAX
        };
        if outcome == 0 {
            if !ClientBug::EarlySettlement.is_injected(world) {
                self.readers[index] = self.new_reader();
            }
            return;
        }
        let mut failed: Option<&Subject> = None;
        for (revision, subject) in &records {
            let settlement = match failed {
                Some(failed) if failed == subject => Settlement::Returned,
                None if outcome == 1 => {
                    failed = Some(subject);
                    Settlement::Failed {
                        retry_after_ms: self.rng.below(1_000),
                    }
                }
                _ => {
                    world.consumer_checker().record_processed(*revision);
                    Settlement::Done
                }
            };
            world.consumer_checker().record_released(number, *revision);
            reader.settled.push((*revision, settlement));
        }
    }
}
