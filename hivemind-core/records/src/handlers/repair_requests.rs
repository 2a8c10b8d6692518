//! The requests that voters send each other during a [repair](crate::repair), and their responses.

use serde::{Deserialize, Serialize};

use crate::file_jobs::FileJobs;
use crate::model::{Revision, RevisionSet, StreamName};
use crate::state::digest::ContentDigest;
use crate::state::streams::Streams;
use crate::storage::{ReadError, Sizes};
use crate::stream::{EndPage, RecordPage, RemovalPage};

/// The size above which a page gets no further records, in bytes.
pub(crate) const MAX_PAGE_BYTES: u64 = 1 << 20;

/// What one voter asks another.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[doc(alias = "request")]
pub struct Question(pub(crate) Asked);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Asked {
    /// If the sender has found new damage, the receiver verifies its own files, because it may have
    /// the last copies.
    Condition { is_damage_new: bool },
    Page {
        stream: StreamName,
        content: Content,
        max_bytes: u64,
    },
    /// The digest of a snapshot. It needs the feature of version 0.1.3.
    Digest,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Content {
    Records(RevisionSet),
    Removals {
        first: Revision,
        last: Revision,
        count: u64,
    },
    LastEnds {
        after: Revision,
        last: Revision,
    },
    Lifetimes {
        after: Revision,
    },
}

/// The response to a [`Question`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Answer(pub(crate) Answered);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Answered {
    Condition {
        is_whole: bool,
    },
    Records(RecordPage),
    Removals(RemovalPage),
    Ends(EndPage),
    /// The sender does not have the stream.
    Nothing,
    /// `None`: the sender is still reading.
    Digest(Option<ContentDigest>),
}

impl Answer {
    /// The response of a node without a replica of the region.
    pub const NOTHING: Answer = Answer(Answered::Nothing);

    /// Whether its sender has met damage that it has not examined yet.
    pub fn is_uncertain(&self) -> bool {
        matches!(&self.0, Answered::Records(page) if page.is_uncertain)
    }

    /// The size of its records in bytes.
    pub(crate) fn record_bytes(&self) -> u64 {
        let Answered::Records(page) = &self.0 else {
            return 0;
        };
        page.records.iter().map(|(record, _)| record.size()).sum()
    }
}

/// Responds to another voter. No permissions apply.
pub(crate) fn answer_voter(
    streams: &Streams,
    jobs: Option<&mut FileJobs>,
    question: &Question,
) -> Result<Answer, ReadError> {
    let (stream, content, max_bytes) = match &question.0 {
        Asked::Page {
            stream,
            content,
            max_bytes,
        } => (stream, content, *max_bytes),
        // Only a snapshot keeps still for long enough.
        Asked::Digest => return Ok(Answer::NOTHING),
        Asked::Condition { is_damage_new } => {
            if *is_damage_new && let Some(jobs) = jobs {
                jobs.scrubber.check_all();
            }
            return Ok(Answer(Answered::Condition {
                is_whole: !streams.is_damaged(),
            }));
        }
    };
    let Some(stream) = streams.get(stream) else {
        return Ok(Answer::NOTHING);
    };
    let sizes = jobs
        .as_ref()
        .map_or(Sizes::DEFAULT, |jobs| jobs.files.sizes());
    let max_bytes = max_bytes.clamp(1, MAX_PAGE_BYTES.min(4 * sizes.memory_bytes));
    Ok(Answer(match *content {
        Content::Records(ref wanted) => {
            let mut page = stream.record_page(wanted, streams.revision(), max_bytes);
            page.is_uncertain |= jobs.is_some_and(|jobs| jobs.awaits_disk(stream));
            Answered::Records(page)
        }
        Content::Removals { first, last, count } => {
            Answered::Removals(stream.removal_page(first, last, count, max_bytes)?)
        }
        Content::LastEnds { after, last } => {
            Answered::Ends(stream.last_end_page(after, last, max_bytes)?)
        }
        Content::Lifetimes { after } => Answered::Ends(stream.lifetime_page(after, max_bytes)?),
    }))
}
