//! What the voters of a Raft group exchange to compare their replicas. All of it needs the feature
//! `v0-1-3`.

use std::collections::BTreeSet;
use std::sync::Arc;

use hivemind_types::ids::{GroupId, NodeId};
use hivemind_types::time::Timestamp;
use hivemind_types::{ContentDigest, Difference};
use serde::{Deserialize, Serialize};

use crate::Environment;

/// `index` names a round: it is the index of its marker in the Raft log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum ComparisonMessage {
    /// To the leader: the effects of some entries on the sender.
    Effects(EffectSpan),
    /// From the leader: it needs no further effects up to this entry.
    EffectsChecked { through: u64 },
    /// To the leader: the sender waits for the verdict of a round with at least this index.
    VerdictWanted { index: u64 },
    /// From the leader, until it has a digest.
    DigestWanted { index: u64 },
    /// The digest is not ready. The sender has read `done` of about `total` bytes.
    Progress { index: u64, done: u64, total: u64 },
    /// `None`: the sender cannot take part in this round.
    Digest {
        index: u64,
        digest: Option<Arc<CopyDigest>>,
    },
    /// From the leader, to each voter that has taken part. `difference` is set if the receiver must
    /// replace its replica.
    Verdict {
        verdict: Arc<Verdict>,
        difference: Option<Box<Difference>>,
    },
    /// From a voter of the group or of the cluster: an operator wants a round now. Without a
    /// majority, the replica of `trusted` counts.
    Request { trusted: Option<CopyChoice> },
    /// From any member: the request of its survey with this number.
    StatusWanted { survey: u64 },
    Status {
        survey: u64,
        status: Box<ComparisonStatus>,
    },
    /// To all voters and learners of a state machine: the application of the sender supports a
    /// later version than the log has.
    Supports { version: u32 },
}

impl ComparisonMessage {
    /// Sends it to the same group on another node.
    pub fn send<M>(self, group: GroupId, to: NodeId, ctx: &mut impl Environment<M>) {
        ctx.send_comparison(group, to, self);
    }
}

/// The replica that an operator has chosen. The choice is void if a later round has found something
/// else than the operator has seen.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopyChoice {
    /// The voter that has the replica.
    pub voter: NodeId,
    /// The index of the last verdict that the operator has seen, or 0.
    pub seen: u64,
}

/// The sum of the effects of consecutive entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EffectSpan {
    /// The version of the hash. Only spans of the same version are compared.
    pub version: u8,
    /// The entry before the first one.
    pub after: u64,
    /// The last entry.
    pub through: u64,
    /// The wrapping sum.
    pub sum: u64,
}

/// The digest of a whole replica at one index.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopyDigest {
    /// The version of the hash. Only digests of the same version are compared.
    pub version: u8,
    /// The hash of all that `records` does not cover.
    pub rest: u64,
    /// Only a region has this.
    pub records: Option<ContentDigest>,
}

/// What a round has found.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ComparisonFinding {
    /// The replicas of all voters are equal.
    Equal,
    /// The group has one voter, which can read its replica.
    Alone,
    /// No replicas differ, but some could not be compared.
    Incomplete,
    /// Some replicas differ from a majority that agrees, or from the replica that an operator has
    /// chosen.
    Outvoted,
    /// Replicas differ, and no majority agrees.
    Undecided,
}

/// The result of a round. Each voter is in one of its three sets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Verdict {
    /// The entry of the Raft log at which the replicas were compared.
    pub index: u64,
    /// The start of the round, by the wall clock of the leader.
    pub time: Timestamp,
    /// What the sets amount to.
    pub finding: ComparisonFinding,
    /// The voters whose replicas count as correct.
    pub agreeing: BTreeSet<NodeId>,
    /// The voters that are outvoted. Without a majority: all whose replica differs from another
    /// one.
    pub differing: BTreeSet<NodeId>,
    /// The voters that gave no digest, or none that could be compared.
    pub unchecked: BTreeSet<NodeId>,
    /// The voter whose replica an operator has chosen for this round, unless that choice was void.
    pub trusted: Option<NodeId>,
    /// What differs, in words. Empty if nothing does, or if the group is not a region.
    #[serde(deserialize_with = "hivemind_types::wire::codec::printable")]
    pub parts: String,
}

impl Verdict {
    /// Whether the other voters with a correct replica are a majority.
    pub fn has_majority_without(&self, node: NodeId) -> bool {
        let voters = self.agreeing.len() + self.differing.len() + self.unchecked.len();
        self.agreeing.iter().filter(|voter| **voter != node).count() * 2 > voters
    }

    /// Whether both say the same about each voter. The parts that differ can grow with each write.
    pub fn is_like(&self, other: &Verdict) -> bool {
        self.finding == other.finding
            && self.agreeing == other.agreeing
            && self.differing == other.differing
    }
}

/// The version of an application's state machine, as one of its voters sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VersionStatus {
    /// The version that the log has fixed.
    pub current: u32,
    /// The highest version that a voter or learner supports.
    pub newest: u32,
    /// If that is a later one: the voters and learners that support no later version, or do not
    /// respond.
    pub held_back_by: BTreeSet<NodeId>,
}

/// What a node knows about the comparison of a group's replicas.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ComparisonStatus {
    /// The last entry that the node has applied. A round that begins later has a higher index.
    pub applied: u64,
    /// On the leader: whether a round is running, or an operator has requested one.
    pub is_pending: bool,
    /// On the leader: how far the slowest voter is with the running round.
    pub percent: Option<u8>,
    /// The last verdict since the start of the node.
    pub last: Option<Arc<Verdict>>,
    /// The index of the last of these verdicts that was not like the one before it.
    pub changed_at: u64,
    /// The time of the last of these verdicts that found all replicas equal.
    pub equal_at: Option<Timestamp>,
    /// On the leader: the voters on which commands had other effects, until a round has followed.
    pub drifting: BTreeSet<NodeId>,
    /// Whether the node waits for a replacement of its replica.
    pub has_diverged: bool,
    /// Whether the node has repeatedly failed to read all of its replica, although no repair is
    /// going on.
    pub is_unreadable: bool,
    /// Whether the node is checking its files for damage. In a survey, that includes its logs.
    pub is_checking: bool,
    /// Whether the node knows of damage that it has not repaired yet. In a survey, that includes
    /// its logs.
    pub is_damaged: bool,
    /// Only the state machine of an application has one.
    pub version: Option<VersionStatus>,
    /// Whether the replica of such a state machine has other results than this node has given as
    /// the leader.
    pub has_rewritten: bool,
    /// The text of a panic that has ended the comparisons on this node.
    #[serde(skip)]
    pub failure: Option<String>,
}

impl ComparisonStatus {
    /// Whether effects or contents differ, as far as the node knows.
    pub fn has_difference(&self) -> bool {
        !self.drifting.is_empty()
            || self
                .last
                .as_ref()
                .is_some_and(|verdict| !verdict.differing.is_empty())
    }
}

#[cfg(test)]
mod tests {
    use hivemind_types::EffectHash;
    use hivemind_types::testing::Format;

    #[test]
    fn the_encoding_of_effects_is_as_released() {
        let mut sum = 0;
        EffectHash::new(1)
            .bytes(b"a short value")
            .bytes(&[7; 200])
            .add_to(&mut sum);
        Format::new("effects", EffectHash::VERSION)
            .with_bytes("sum", sum.to_be_bytes())
            .assert_unchanged();
    }
}
