//! On the leader: which followers to ask for the confirmation of a read, and which reads a quorum
//! has confirmed.
//!
//! Each read starts a *round* with a higher number. A follower that responds to a round confirms
//! its read and all earlier ones. A voter that sends a read of its own is the *witness* of that
//! read alone: its request may have been on its way while other reads began.
//!
//! The leader asks only as many followers as a quorum needs. Times decide which ones, but never
//! whether a read is confirmed.

use std::collections::VecDeque;
use std::time::Duration;

use hivemind_types::SmallMap;
use hivemind_types::ids::{NodeId, ProposalId};
use hivemind_types::time::Time;

use crate::raft_node::response_time::ResponseTime;

/// The leader asks all voters if the quickest ones take longer than this, or did so the last time.
pub(crate) const CONFIRMATION_TIMEOUT: Duration = Duration::from_millis(3);
/// One in this many rounds goes to all voters, so that the leader notices if another is quicker
/// now.
const ROUNDS_PER_MEASUREMENT: u64 = 64;

#[derive(Debug)]
pub(crate) struct UnconfirmedRead {
    pub(crate) id: ProposalId,
    pub(crate) round: u64,
    /// The entry that must be applied before the response.
    pub(crate) raft_index: u64,
}

#[derive(Debug, Default)]
struct Follower {
    /// The last round that it has responded to.
    answered: u64,
    /// A slow follower is rarely asked, so one quick response must be enough to choose it again.
    delay: ResponseTime<1>,
}

/// It lasts for one term. Each `is_quorum` says whether these followers and the leader are a
/// quorum.
#[derive(Debug, Default)]
pub(crate) struct ReadQuorum {
    term: u64,
    /// By their witness, and then in the order of their rounds. No queue is empty.
    reads: SmallMap<Option<NodeId>, VecDeque<UnconfirmedRead>>,
    followers: SmallMap<NodeId, Follower>,
    last_round: u64,
    sent_rounds: u64,
    /// When to ask all voters, unless the reads are confirmed by then.
    pub(crate) late_at: Option<Time>,
}

impl ReadQuorum {
    /// Forgets the reads of an earlier term. Another leader may have committed entries that their
    /// indexes do not cover.
    pub(crate) fn of_term(&mut self, term: u64) -> &mut Self {
        if self.term != term {
            *self = ReadQuorum {
                term,
                ..ReadQuorum::default()
            };
        }
        self
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.reads.is_empty()
    }

    pub(crate) fn add(&mut self, read: UnconfirmedRead, witness: Option<NodeId>) {
        debug_assert!(
            read.round > self.last_round,
            "no round that left before a read may confirm it"
        );
        self.last_round = read.round;
        self.reads.entry(witness).or_default().push_back(read);
    }

    pub(crate) fn last_round(&self) -> u64 {
        self.last_round
    }

    /// Chooses which of the other voters get the round of a new read.
    pub(crate) fn choose(
        &self,
        voters: &[NodeId],
        witness: Option<NodeId>,
        is_quorum: impl Fn(&[NodeId]) -> bool,
        now: Time,
    ) -> Vec<NodeId> {
        if is_quorum(witness.as_slice()) {
            return Vec::new();
        }
        let delay = |voter: NodeId| {
            self.followers
                .get(&voter)
                .map_or(Duration::ZERO, |follower| follower.delay.expected(now))
        };
        let mut chosen = voters.to_vec();
        chosen.sort_unstable_by_key(|voter| (Some(*voter) != witness, delay(*voter), *voter));
        let is_measurement = self.sent_rounds.is_multiple_of(ROUNDS_PER_MEASUREMENT);
        if !is_measurement
            && let Some(needed) = (1..chosen.len()).find(|count| is_quorum(&chosen[..*count]))
            && delay(chosen[needed - 1]) < CONFIRMATION_TIMEOUT
        {
            chosen.truncate(needed);
        }
        chosen.retain(|voter| Some(*voter) != witness);
        chosen
    }

    /// The last round has left for `asked`, which are some of the other voters.
    pub(crate) fn on_sent(&mut self, asked: &[NodeId], voters: &[NodeId], now: Time) {
        self.sent_rounds += 1;
        self.followers
            .retain(|follower, _| voters.contains(follower));
        for voter in asked {
            self.followers
                .entry(*voter)
                .or_default()
                .delay
                .on_sent(self.last_round, now);
        }
    }

    pub(crate) fn on_answer(&mut self, from: NodeId, round: u64, now: Time) {
        let Some(follower) = self.followers.get_mut(&from) else {
            return;
        };
        // This process has not sent that round.
        if round > self.last_round {
            return;
        }
        follower.answered = follower.answered.max(round);
        follower.delay.on_answer(round, now);
    }

    pub(crate) fn take_confirmed(
        &mut self,
        is_quorum: impl Fn(&[NodeId]) -> bool,
    ) -> Vec<UnconfirmedRead> {
        let mut confirmed = Vec::new();
        self.reads.retain(|witness, reads| {
            let has_quorum = |round: u64| {
                let answered = self
                    .followers
                    .iter()
                    .filter(|(_, follower)| follower.answered >= round);
                let nodes: Vec<NodeId> = answered.map(|(node, _)| *node).chain(*witness).collect();
                is_quorum(&nodes)
            };
            while let Some(read) = reads.pop_front_if(|read| has_quorum(read.round)) {
                confirmed.push(read);
            }
            !reads.is_empty()
        });
        confirmed
    }
}
