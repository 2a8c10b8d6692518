//! A client that fills a table and a log with records of one size. So the blocks of one file fit
//! into the others.
//!
//! Each text that it writes is a unique *mark*, which a fault can find on a disk or in a frame.
//! Other clients do not use its streams.

use std::time::Duration;

use hivemind_core::regions::{
    ConsumerConfig, NewRecord, ReadStart, Revision, StreamConfig, StreamName, Subject,
    SubjectFilter,
};
use hivemind_core::rng::Rng;
use hivemind_core::time::Time;
use hivemind_records::{Operation, Query, Session, SessionCommand, SessionId};

use crate::checkers::{RegionRequest, Violation};
use crate::network::Slot;
use crate::world::World;

/// Each mark begins with this.
pub const MARK_PREFIX: &str = "mark-";
/// The size of a mark. A body of this size has its own block and checksum.
pub const MARK_BYTES: usize = 40;
const TABLE: &str = "accounts";
const LOG: &str = "bookings";
const KEYS: u64 = 24;
const MAX_RECORDS: u64 = 60;
const WRITE_INTERVAL: Duration = Duration::from_millis(100);

/// The part of a command that has the mark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MarkedPart {
    /// The value of a key.
    Value,
    /// The name of a key.
    Key,
    /// The author of a record.
    Author,
    /// The body of a record in a log.
    Event,
    /// The name of a consumer.
    Consumer,
    /// The name of a session.
    Session,
    /// The name of a stream.
    Stream,
}

impl MarkedPart {
    /// All parts.
    pub const ALL: [Self; 7] = [
        Self::Value,
        Self::Key,
        Self::Author,
        Self::Event,
        Self::Consumer,
        Self::Session,
        Self::Stream,
    ];
}

/// The client. Call [`Ledger::act`] regularly.
#[derive(Debug)]
pub struct Ledger {
    rng: Rng,
    marks: u64,
    next_write: Time,
    /// Whether it writes automatically.
    pub is_busy: bool,
}

impl Ledger {
    /// Creates a busy client.
    pub fn new(rng: Rng) -> Self {
        Ledger {
            rng,
            marks: 0,
            next_write: Time::ZERO,
            is_busy: true,
        }
    }

    /// Sends the next write, if it is due.
    ///
    /// # Errors
    /// A violation that a checker found.
    pub fn act(&mut self, world: &mut World) -> Result<(), Violation> {
        if !self.is_busy || world.now() < self.next_write {
            return Ok(());
        }
        self.next_write = world.now() + WRITE_INTERVAL;
        let Some(leader) = world.region_leader() else {
            return Ok(());
        };
        for (name, config) in [
            (TABLE, StreamConfig::table()),
            (LOG, StreamConfig::log(None)),
        ] {
            if world
                .region_records()
                .records_after(&stream(name), Revision(0))
                .next()
                .is_none()
            {
                world.send_unchecked_request(leader, configure(name, config))?;
            }
        }
        let part = if self.rng.below(2) == 0 {
            MarkedPart::Value
        } else {
            MarkedPart::Event
        };
        self.write(part, world).map(drop)
    }

    /// Sends a command with a new mark to the leader, and returns the mark.
    ///
    /// # Errors
    /// A violation that a checker found.
    pub fn write(&mut self, part: MarkedPart, world: &mut World) -> Result<String, Violation> {
        let digits = MARK_BYTES - MARK_PREFIX.len() - 1;
        let mark = format!("{MARK_PREFIX}{:0digits$}a", self.marks);
        self.marks += 1;
        if let Some(leader) = world.region_leader() {
            world.send_unchecked_request(leader, self.command(part, &mark))?;
        }
        Ok(mark)
    }

    fn command(&mut self, part: MarkedPart, mark: &str) -> RegionRequest {
        let key = format!("account{:02}", self.rng.below(KEYS));
        match part {
            MarkedPart::Value => put(TABLE, &key, mark, "ledger"),
            MarkedPart::Key => put(TABLE, mark, "", "ledger"),
            MarkedPart::Author => put(TABLE, &key, "", mark),
            MarkedPart::Event => put(LOG, &key, mark, "ledger"),
            MarkedPart::Consumer => {
                let config = ConsumerConfig::default();
                RegionRequest::Change(Operation::ConfigureConsumer {
                    stream: stream(LOG),
                    consumer: stream(mark),
                    config,
                    start: None,
                })
            }
            MarkedPart::Session => {
                let id = SessionId(u128::from(self.rng.next()).to_be_bytes());
                let session = Session {
                    name: mark.to_owned(),
                    lifetime_ms: Some(3_600_000),
                    ..Session::default()
                };
                RegionRequest::Change(Operation::Session {
                    command: SessionCommand::Create(id, session, None),
                    author: "ledger".into(),
                    owner: None,
                })
            }
            MarkedPart::Stream => configure(mark, StreamConfig::log(None)),
        }
    }

    /// Reads both streams at a node. Only the checkers get the responses.
    ///
    /// # Errors
    /// A violation that a checker found.
    pub fn read_at(slot: Slot, world: &mut World) -> Result<(), Violation> {
        let filter = SubjectFilter::all();
        let from = ReadStart::After(Revision(0));
        let keys = Query::Newest {
            stream: stream(TABLE),
            filter: filter.clone(),
            prefix: String::new(),
            after: None,
            limit: u32::MAX,
        };
        let events = Query::Records {
            stream: stream(LOG),
            filter,
            from,
            limit: u32::MAX,
            wait: false,
        };
        for query in [keys, events] {
            world.send_region_request(
                slot,
                RegionRequest::Ask {
                    query,
                    is_linearizable: true,
                },
            )?;
        }
        Ok(())
    }
}

fn stream(name: &str) -> StreamName {
    StreamName::new(name).expect("a valid name")
}

fn configure(name: &str, config: StreamConfig) -> RegionRequest {
    let config = StreamConfig {
        max_records: Some(MAX_RECORDS),
        ..config
    };
    RegionRequest::Change(Operation::ConfigureStream {
        stream: stream(name),
        config,
        is_new: false,
    })
}

fn put(name: &str, key: &str, body: &str, author: &str) -> RegionRequest {
    let record = NewRecord::new(
        Subject::new(key).expect("a valid key"),
        body.to_owned().into(),
    );
    RegionRequest::Change(Operation::Write {
        stream: stream(name),
        records: [record].into(),
        author: author.into(),
        batch: None,
    })
}
