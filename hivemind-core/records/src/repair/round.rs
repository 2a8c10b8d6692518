//! One pass over the other voters. Each is asked for its condition, and then for the missing
//! records of each stream.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use hivemind_types::ids::NodeId;
use hivemind_types::time::Time;

use super::pages::wanted_records;
use crate::handlers::repair_requests::{Asked, Question};
use crate::model::{Revision, RevisionExt as _, RevisionSet, RevisionSetExt as _, StreamName};
use crate::stream::map::StreamMap;

/// A voter that does not say how it is within this time is silent.
const CONDITION_TIMEOUT: Duration = Duration::from_secs(2);
/// A page may have a large record, and cross a slow link.
const PAGE_TIMEOUT: Duration = Duration::from_secs(15);

/// The revisions that missing records may have, for each stream that has any.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct MissingRevisions(BTreeMap<StreamName, RevisionSet>);

impl MissingRevisions {
    pub(super) fn of(streams: &StreamMap) -> Self {
        let damaged = streams
            .iter()
            .filter(|(_, stream)| !stream.records.missing.revisions.is_empty());
        MissingRevisions(
            damaged
                .map(|(name, stream)| (name.clone(), stream.records.missing.revisions.clone()))
                .collect(),
        )
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn get(&self, stream: &StreamName) -> Option<&RevisionSet> {
        self.0.get(stream)
    }

    pub(super) fn is_subset(&self, other: &MissingRevisions) -> bool {
        self.0
            .iter()
            .all(|(name, own)| other.get(name).is_some_and(|other| own.is_subset(other)))
    }
}

/// What a round wants from one voter.
pub(super) enum RepairRequest {
    /// Its position in the log, and whether its replica is whole.
    Condition,
    /// One page of the missing records, from a revision on.
    Records { stream: StreamName, from: Revision },
}

/// A request that waits for its response.
pub(super) struct OpenRequest {
    pub(super) voter: NodeId,
    pub(super) request: RepairRequest,
    pub(super) sent_at: Time,
}

impl OpenRequest {
    fn has_timed_out(&self, now: Time) -> bool {
        let timeout = match self.request {
            RepairRequest::Condition => CONDITION_TIMEOUT,
            RepairRequest::Records { .. } => PAGE_TIMEOUT,
        };
        now.since(self.sent_at) >= timeout
    }
}

/// The requests of one pass. At most one is open, so a response needs no id.
pub(super) struct Round {
    /// What was missing at its start. Later damage waits for the next round, because responses are
    /// judged by the position at that start.
    pub(super) missing: MissingRevisions,
    /// The requests that are not sent yet, with their receivers.
    queue: VecDeque<(NodeId, RepairRequest)>,
    pub(super) open: Option<OpenRequest>,
    is_damage_new: bool,
    /// Whether a voter may have records that this round has not brought back.
    pub(super) is_uncertain: bool,
}

impl Round {
    pub(super) fn new(
        missing: MissingRevisions,
        voters: impl Iterator<Item = NodeId>,
        is_damage_new: bool,
    ) -> Self {
        let mut queue = VecDeque::new();
        for voter in voters {
            queue.push_back((voter, RepairRequest::Condition));
            for stream in missing.0.keys() {
                queue.push_back((
                    voter,
                    RepairRequest::Records {
                        stream: stream.clone(),
                        from: Revision(0),
                    },
                ));
            }
        }
        Round {
            missing,
            queue,
            open: None,
            is_damage_new,
            is_uncertain: false,
        }
    }

    /// If the open request has timed out, drops all requests to its voter, and returns that voter.
    pub(super) fn skip_silent_voter(&mut self, now: Time) -> Option<NodeId> {
        let silent = self.open.take_if(|open| open.has_timed_out(now))?.voter;
        self.queue.retain(|(voter, _)| *voter != silent);
        Some(silent)
    }

    /// Opens the next request that is still useful. `None`: the round is over.
    pub(super) fn open_next_request(
        &mut self,
        still_missing: &MissingRevisions,
        max_bytes: u64,
        now: Time,
    ) -> Option<(NodeId, Question)> {
        debug_assert!(self.open.is_none(), "at most one request is open");
        while let Some((voter, request)) = self.queue.pop_front() {
            let asked = match &request {
                RepairRequest::Condition => Asked::Condition {
                    is_damage_new: self.is_damage_new,
                },
                RepairRequest::Records { stream, from } => {
                    let Some(still_missing) = still_missing.get(stream) else {
                        continue;
                    };
                    let wanted = self.missing.0[stream]
                        .within(*from..=Revision::MAX)
                        .intersection(still_missing);
                    if wanted.is_empty() {
                        continue;
                    }
                    Asked::Page {
                        stream: stream.clone(),
                        content: wanted_records(&wanted),
                        max_bytes,
                    }
                }
            };
            self.open = Some(OpenRequest {
                voter,
                request,
                sent_at: now,
            });
            return Some((voter, Question(asked)));
        }
        None
    }

    /// Asks the same voter for its next page, before all other requests.
    pub(super) fn continue_after(&mut self, voter: NodeId, stream: StreamName, through: Revision) {
        debug_assert!(
            self.missing.get(&stream).is_some(),
            "a round asks only for what was missing at its start"
        );
        self.queue.push_front((
            voter,
            RepairRequest::Records {
                stream,
                from: through.next(),
            },
        ));
    }
}
