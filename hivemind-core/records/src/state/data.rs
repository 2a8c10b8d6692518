//! Lists the subjects of a region, and passes on the few changes that concern several of them.

use std::sync::Arc;

use hivemind_types::time::Timestamp;

use super::batches::Batches;
use super::host_queues::HostQueues;
use super::idempotency::Receipts;
use super::protected_logs::ProtectedLogs;
use super::run_table::RunTable;
use super::sessions::Sessions;
use super::streams::Streams;
use crate::model::{Revision, StreamName};
use crate::request::Rules;
use crate::request::error::Fault;
use crate::stream::Stream;

/// All that a snapshot of a region restores. No subject sees this type.
#[derive(Clone, Debug)]
pub(crate) struct RegionData {
    pub(crate) streams: Streams,
    pub(crate) sessions: Sessions,
    pub(crate) protected_logs: ProtectedLogs,
    pub(crate) runs: RunTable,
    pub(crate) batches: Batches,
    pub(crate) receipts: Receipts,
    pub(crate) queues: HostQueues,
    pub(crate) last_author: LastAuthor,
    /// The time of the last command.
    pub(crate) last_time: Timestamp,
}

impl RegionData {
    /// A region that has only this empty stream.
    pub(crate) fn with_stream(name: StreamName, stream: Stream) -> Self {
        RegionData {
            streams: Streams::only(name, stream),
            sessions: Sessions::default(),
            protected_logs: ProtectedLogs::default(),
            runs: RunTable::default(),
            batches: Batches::default(),
            receipts: Receipts::default(),
            queues: HostQueues::default(),
            last_author: LastAuthor::default(),
            last_time: Timestamp(0),
        }
    }

    /// A stream has new records up to this revision.
    pub(crate) fn finish_writes(&mut self, name: &StreamName, last: Revision) -> Result<(), Fault> {
        self.sessions
            .finish_writes(&mut self.streams, name, last, self.last_time)
    }

    /// Does nothing unless the rules are newer.
    pub(crate) fn begin_rules(&mut self, rules: Rules) {
        if rules > self.streams.rules() {
            self.streams.begin_rules(rules);
            // Snapshots did not have these so far, so the voters may differ in them.
            self.receipts = Receipts::default();
        }
    }

    /// Moves the ends of all TTLs and timeouts, because the region had no leader for this time, or
    /// its clock has jumped.
    pub(crate) fn postpone(&mut self, pause_ms: u64) {
        self.streams.postpone(pause_ms);
        self.receipts.postpone(pause_ms);
        self.runs.postpone(pause_ms);
    }
}

/// The author of the last record. The next record of the same author shares its memory.
#[derive(Clone, Debug, Default)]
pub(crate) struct LastAuthor(Arc<str>);

impl LastAuthor {
    pub(crate) fn share(&mut self, author: &str) -> Arc<str> {
        if *author != *self.0 {
            self.0 = author.into();
        }
        Arc::clone(&self.0)
    }
}
