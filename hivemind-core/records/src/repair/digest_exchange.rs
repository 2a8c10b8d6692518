//! At the end of a catch-up, both voters take a digest: the leader of its snapshot, and the
//! follower of what it has built.

use super::digester::Digester;
use crate::handlers::repair_requests::{Answer, Answered, Asked, Question};
use crate::region::state::RegionState;
use crate::state::digest::ContentDigest;
use crate::storage::ReadError;

/// The leader's side: responds to the requests of a catch-up about one snapshot.
pub struct SnapshotSource {
    region: RegionState,
    digester: Digester,
}

impl SnapshotSource {
    /// The files of the region must be open.
    pub fn new(region: RegionState) -> Self {
        SnapshotSource {
            digester: Digester::new(&region),
            region,
        }
    }

    /// Like [`RegionState::answer_voter`]. Each request for the digest advances it.
    ///
    /// # Errors
    /// [`ReadError`]: a file of the snapshot is damaged.
    pub fn answer(&mut self, question: &Question) -> Result<Answer, ReadError> {
        if question.0 != Asked::Digest {
            return self.region.answer_voter(question);
        }
        match self.digester.poll() {
            Some(digest) if digest.is_usable() && !digest.is_complete() => Err(ReadError::Missing),
            digest => Ok(Answer(Answered::Digest(digest.cloned()))),
        }
    }
}

/// The follower's side.
#[derive(Default)]
pub(super) struct DigestExchange {
    own: Option<Digester>,
    of_leader: Option<ContentDigest>,
    /// The leader is not ready. The next request waits for a tick, which sets the pace of both.
    must_pause: bool,
}

pub(super) enum ExchangeStep {
    Wait,
    Ask(Question),
    Finished {
        own: ContentDigest,
        of_leader: ContentDigest,
    },
}

impl DigestExchange {
    pub(super) fn is_running(&self) -> bool {
        self.own.is_some()
    }

    /// Begins a digest of the own state. The leader's digest stays valid.
    pub(super) fn begin(&mut self, own: &RegionState) {
        self.own = Some(Digester::new(own));
    }

    pub(super) fn poll(&mut self) -> ExchangeStep {
        if std::mem::take(&mut self.must_pause) {
            return ExchangeStep::Wait;
        }
        let own = self.own.as_mut().and_then(Digester::poll);
        let Some(of_leader) = &self.of_leader else {
            return ExchangeStep::Ask(Question(Asked::Digest));
        };
        let Some(own) = own.cloned() else {
            return ExchangeStep::Wait;
        };
        self.own = None;
        ExchangeStep::Finished {
            own,
            of_leader: of_leader.clone(),
        }
    }

    pub(super) fn take(&mut self, answer: Answer) {
        match answer.0 {
            Answered::Digest(Some(digest)) => self.of_leader = Some(digest),
            _ => self.must_pause = true,
        }
    }
}
