//! Makes the copy of a region whole again, with the help of other voters.
//!
//! The files of two voters differ, but a record is the same everywhere, and the indexes follow from the records. So voters ask each other for
//! records by their revisions:
//!
//! - [`Repair`] fetches the records of a damaged file from any voter. If none has them, they are a [`Loss`].
//! - [`CatchUp`] turns the own state into that of the leader's snapshot, and fetches only what is new.
//!
//! Neither sends anything itself. Their owner passes each [`Question`] to [`RegionState::answer_voter`] on another node, and returns the
//! [`Answer`].

mod catch_up;
mod losses;
mod rounds;

use serde::{Deserialize, Serialize};

pub use self::catch_up::{CatchUp, CatchUpStep, Plan};
pub use self::losses::Damage;
pub use self::rounds::{Repair, Situation};
pub use crate::file_jobs::Verifier;
pub use crate::later::Loss;
use crate::store::{ReadError, Sizes};
use crate::stream::{EndPage, RecordPage, RemovalPage, Stream};
use crate::{RegionState, Revision, RevisionSet, StreamName};

/// Pages start with this size, so that they also pass a slow link in time. In bytes.
const FIRST_PAGE_BYTES: u64 = 16 << 10;
const MAX_PAGE_BYTES: u64 = 1 << 20;
/// A node asks for no more records while it has this many times the usual amount in memory, or less room than that on the disk.
const MEMORY_FACTOR: u64 = 3;
/// The maximum number of ranges of revisions in a question.
const MAX_RANGES: usize = 1_024;

/// What one voter asks another.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Question(Asked);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Asked {
    /// If the sender has found new damage, the receiver verifies its own files, because it may have the last copies.
    Condition {
        is_damage_new: bool,
    },
    Page {
        stream: StreamName,
        content: Content,
        max_bytes: u64,
    },
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Content {
    Records(RevisionSet),
    Removals { first: Revision, last: Revision, count: u64 },
    LastEnds { after: Revision, last: Revision },
    Lifetimes { after: Revision },
}

/// The answer to a [`Question`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Answer(Answered);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Answered {
    Condition {
        is_whole: bool,
    },
    Records(RecordPage),
    Removals(RemovalPage),
    Ends(EndPage),
    /// The sender does not have the stream.
    Nothing,
}

impl Answer {
    /// The answer of a node without a copy of the region.
    pub const NOTHING: Answer = Answer(Answered::Nothing);

    /// Whether its sender has met damage that it has not examined yet.
    pub fn is_uncertain(&self) -> bool {
        matches!(&self.0, Answered::Records(page) if page.is_uncertain)
    }

    /// The size of its records in bytes.
    fn record_bytes(&self) -> u64 {
        let Answered::Records(page) = &self.0 else { return 0 };
        page.records.iter().map(|(record, _)| record.size()).sum()
    }
}

fn wanted_records(revisions: &RevisionSet) -> Content {
    Content::Records(revisions.ranges().take(MAX_RANGES).collect())
}

impl RegionState {
    /// Answers another voter of the region. No rights apply.
    ///
    /// # Errors
    /// [`ReadError`]: this copy is damaged too. A question for records gets those that can be read instead.
    pub fn answer_voter(&mut self, question: &Question) -> Result<Answer, ReadError> {
        let (stream, content, max_bytes) = match &question.0 {
            Asked::Page { stream, content, max_bytes } => (stream, content, *max_bytes),
            Asked::Condition { is_damage_new } => {
                if let Some(jobs) = self.jobs.as_mut().filter(|_| *is_damage_new) {
                    jobs.verifier.check_all();
                }
                return Ok(Answer(Answered::Condition { is_whole: !self.is_damaged() }));
            }
        };
        let Some(stream) = self.streams.get(stream) else { return Ok(Answer::NOTHING) };
        let max_bytes = max_bytes.clamp(1, MAX_PAGE_BYTES.min(4 * self.sizes().memory_bytes));
        Ok(Answer(match *content {
            Content::Records(ref wanted) => {
                let mut page = stream.record_page(wanted, self.revision, max_bytes);
                page.is_uncertain |= self.awaits_disk(stream);
                Answered::Records(page)
            }
            Content::Removals { first, last, count } => Answered::Removals(stream.removal_page(first, last, count, max_bytes)?),
            Content::LastEnds { after, last } => Answered::Ends(stream.last_end_page(after, last, max_bytes)?),
            Content::Lifetimes { after } => Answered::Ends(stream.lifetime_page(after, max_bytes)?),
        }))
    }

    /// Lets this node replace damaged files of records, because the cluster has the feature `records-3`.
    pub fn allow_repairs(&mut self) {
        if let Some(jobs) = &mut self.jobs {
            // The format that lists missing records builds on that of the sessions.
            jobs.mender.may_miss_records = self.sessions.is_some();
        }
    }

    /// Whether the missing records of a stream may return by themselves. A loss changes the results of commands, so it must wait for that.
    fn awaits_disk(&self, stream: &Stream) -> bool {
        stream.records.missing.may_return() && self.jobs.as_ref().is_some_and(|jobs| !jobs.is_fault_lasting)
    }

    /// Whether fetched records must wait until more of the memory is in files.
    fn has_flush_backlog(&self) -> bool {
        self.memory() > MAX_PAGE_BYTES + MEMORY_FACTOR * self.sizes().memory_bytes
    }

    fn sizes(&self) -> Sizes {
        self.jobs.as_ref().map_or(Sizes::DEFAULT, |jobs| jobs.files.sizes())
    }
}
