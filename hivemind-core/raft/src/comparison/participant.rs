//! What each voter does in a round, the leader included: it asks for one, gives its digest, and
//! takes the verdict.

use std::time::Duration;

use hivemind_types::ids::NodeId;
use hivemind_types::time::Time;

use super::scan::Scan;
use crate::{ComparisonMessage, StateMachine};

/// A clone keeps files and memory. It is dropped if no leader has asked for its digest for this
/// time.
const SAMPLE_LIFETIME: Duration = Duration::from_secs(10);
/// A digest can be large, so it is not sent again for each request.
const RESEND_DELAY: Duration = Duration::from_secs(5);
/// After this many incomplete digests in a row, the voter asks for no further round, and reports a
/// problem.
const MAX_INCOMPLETE: u32 = 3;

/// The state at the last marker.
struct Sample<S: StateMachine> {
    index: u64,
    scan: Scan<S>,
    /// When it was taken, or last asked for.
    needed_at: Time,
    sent_at: Option<Time>,
}

pub(super) struct Participant<S: StateMachine> {
    /// The voter needs the verdict of a round with at least this index.
    pub(super) wanted: Option<u64>,
    sample: Option<Sample<S>>,
    /// The leader that has asked last, and its round. The request can arrive before the marker is
    /// applied.
    asked: Option<(NodeId, u64)>,
    /// The number of incomplete digests since the last complete one.
    incomplete: u32,
}

impl<S: StateMachine> Participant<S> {
    /// A voter whose replica only a round after the entry `last_index` can confirm.
    pub(super) fn unconfirmed(last_index: u64) -> Self {
        Participant {
            wanted: Some(last_index + 1),
            sample: None,
            asked: None,
            incomplete: 0,
        }
    }

    /// The voter has applied a marker. If that round ends without this voter, it asks for another
    /// one.
    pub(super) fn on_marker(&mut self, index: u64, state: &S, now: Time) {
        self.wanted = self.wanted.max(Some(index));
        self.sample = Some(Sample {
            index,
            scan: Scan::new(state),
            needed_at: now,
            sent_at: None,
        });
    }

    /// Responds to the request of a leader. The voter has applied its log up to `applied`.
    pub(super) fn answer(
        &mut self,
        leader: NodeId,
        index: u64,
        applied: u64,
        now: Time,
    ) -> ComparisonMessage {
        self.asked = Some((leader, index));
        match self.sample.as_mut().filter(|sample| sample.index == index) {
            Some(sample) => {
                sample.needed_at = now;
                sample
                    .sent_at
                    .take_if(|sent_at| now.since(*sent_at) >= RESEND_DELAY);
                let (done, total) = sample.scan.progress();
                ComparisonMessage::Progress { index, done, total }
            }
            None if applied < index => ComparisonMessage::Progress {
                index,
                done: 0,
                total: 0,
            },
            None => ComparisonMessage::Digest {
                index,
                digest: None,
            },
        }
    }

    /// Continues the digest that a leader has asked for. Returns it, with its receiver, when it
    /// must be sent.
    pub(super) fn tick(&mut self, now: Time) -> Option<(NodeId, ComparisonMessage)> {
        self.sample.take_if(|sample| {
            sample.scan.digest().is_none() && now.since(sample.needed_at) >= SAMPLE_LIFETIME
        });
        let (leader, index) = self.asked?;
        let sample = self
            .sample
            .as_mut()
            .filter(|sample| sample.index == index && sample.sent_at.is_none())?;
        sample.scan.step();
        let digest = sample.scan.digest()?.clone();
        sample.sent_at = Some(now);
        Some((
            leader,
            ComparisonMessage::Digest {
                index,
                digest: Some(digest),
            },
        ))
    }

    /// Ends a round. Returns false if the verdict is not about a digest that this voter has given
    /// of its present replica.
    pub(super) fn accept_verdict(&mut self, from: NodeId, index: u64) -> bool {
        let sample = self.sample.as_ref().filter(|sample| sample.index == index);
        let Some(digest) = sample.and_then(|sample| sample.scan.digest()) else {
            return false;
        };
        if self.asked.is_none_or(|(leader, _)| leader != from) {
            return false;
        }
        self.incomplete = if digest.is_complete() {
            0
        } else {
            self.incomplete.saturating_add(1)
        };
        self.sample = None;
        self.wanted.take_if(|wanted| *wanted <= index);
        // The clone may have had a damaged file that the state no longer uses. No repair follows
        // then.
        if (1..MAX_INCOMPLETE).contains(&self.incomplete) {
            self.wanted = self.wanted.max(Some(index + 1));
        }
        true
    }

    pub(super) fn is_unreadable(&self) -> bool {
        self.incomplete >= MAX_INCOMPLETE
    }
}
