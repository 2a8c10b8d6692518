//! A client that writes a table with many keys, so that all kinds of indexes get files. It also
//! limits the histories.

use std::time::Duration;

use hivemind_core::regions::{DEFAULT_TABLE, NewRecord, StreamConfig, StreamName, Subject};
use hivemind_core::rng::Rng;
use hivemind_records::{Operation, Reply};

use crate::checkers::{RegionReply, RegionRequest, Violation};
use crate::region_clients::Connection;
use crate::world::World;

const TABLE: &str = "archive";
const KEYS: u64 = 80;
const MAX_PAUSE: Duration = Duration::from_millis(400);
const MAX_LIFETIME_MS: u64 = 40_000;
/// The checkers must see each record before the limits remove it.
const MIN_HISTORY: u64 = 40;

fn stream(name: &str) -> StreamName {
    StreamName::new(name).expect("a valid name")
}

pub(super) struct ArchiveWriter {
    rng: Rng,
    connection: Connection,
    /// The tables that have no limits yet.
    unprepared: Vec<&'static str>,
}

impl ArchiveWriter {
    pub(super) fn new(rng: Rng) -> Self {
        ArchiveWriter {
            rng,
            connection: Connection::default(),
            unprepared: vec![TABLE, DEFAULT_TABLE],
        }
    }

    pub(super) fn act(&mut self, world: &mut World) -> Result<(), Violation> {
        if self.connection.take_reply(world, &mut self.rng)
            == Some(RegionReply::Accepted(Reply::Done))
        {
            self.unprepared.pop();
        }
        if !self.connection.is_free(world) {
            return Ok(());
        }
        let request = match (self.unprepared.last(), self.rng.below(40)) {
            (Some(name), _) => self.draw_limits(name),
            (None, 0) => self.draw_limits(TABLE),
            (None, 1) => RegionRequest::Change(Operation::KeepVersions {
                stream: stream(TABLE),
                versions: self.rng.below(3) as u32,
            }),
            (None, _) => {
                let first = self.rng.below(KEYS);
                let records = (first..=first + self.rng.below(4))
                    .map(|key| self.draw_record(key))
                    .collect();
                RegionRequest::Change(Operation::Write {
                    stream: stream(TABLE),
                    records,
                    author: "simulated".into(),
                    batch: None,
                })
            }
        };
        self.connection.next_request_at = world.now() + self.rng.duration_below(MAX_PAUSE);
        self.connection.send(request, world, &mut self.rng)
    }

    fn draw_limits(&mut self, name: &str) -> RegionRequest {
        let max_records = Some(MIN_HISTORY << self.rng.below(3));
        let age_ms = MAX_LIFETIME_MS >> self.rng.below(3);
        let max_age_ms = if name == TABLE { Some(age_ms) } else { None };
        let config = StreamConfig {
            max_records,
            max_age_ms,
            ..StreamConfig::table()
        };
        RegionRequest::Change(Operation::ConfigureStream {
            stream: stream(name),
            config,
            is_new: false,
        })
    }

    fn draw_record(&mut self, key: u64) -> NewRecord {
        let subject = Subject::new(&format!("key/{key}")).expect("a valid key");
        // A long body has a checksum of its own.
        let body = format!("<{:016x}>", self.rng.next())
            .repeat(1 + self.rng.below(3) as usize)
            .into();
        match self.rng.below(8) {
            0 => NewRecord::deletion(subject),
            1..4 => NewRecord {
                lifetime_ms: Some(1 + self.rng.below(MAX_LIFETIME_MS)),
                ..NewRecord::new(subject, body)
            },
            _ => NewRecord::new(subject, body),
        }
    }
}
