//! Decides from the digests of one round which replicas are wrong.
//!
//! A replica is the *reference* if a majority of all voters agrees with it wherever another replica
//! differs from it. Two majorities overlap, so two references cannot differ from each other.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use hivemind_types::SmallMap;
use hivemind_types::ids::NodeId;
use hivemind_types::time::Timestamp;
use hivemind_types::{Agreement, ContentDigest, Difference};

use crate::{ComparisonFinding, CopyDigest, Verdict};

impl CopyDigest {
    fn compare(&self, other: &CopyDigest) -> Agreement {
        if self.version != other.version {
            return Agreement::Unknown;
        }
        if self.rest != other.rest {
            return Agreement::Different(Difference::everything());
        }
        match (&self.records, &other.records) {
            (Some(own), Some(other)) => own.compare(other),
            (None, None) => Agreement::Equal,
            _ => Agreement::Unknown,
        }
    }

    fn agrees_on(&self, other: &CopyDigest, difference: &Difference) -> bool {
        if self.version != other.version || self.rest != other.rest {
            return false;
        }
        match (&self.records, &other.records) {
            (Some(own), Some(other)) => own.agrees_on(other, difference),
            (own, other) => own == other,
        }
    }

    pub(super) fn is_complete(&self) -> bool {
        self.records.as_ref().is_none_or(ContentDigest::is_complete)
    }
}

/// What a round has collected.
pub(super) struct Evidence {
    pub(super) index: u64,
    pub(super) time: Timestamp,
    /// All voters, also those without a digest.
    pub(super) voters: BTreeSet<NodeId>,
    pub(super) digests: SmallMap<NodeId, Arc<CopyDigest>>,
    /// The operator's choice. In a region, it counts only if there is no reference.
    pub(super) trusted: Option<NodeId>,
    /// The voters that the last round has not compared. The operator has not chosen against their
    /// replicas.
    pub(super) unseen: BTreeSet<NodeId>,
}

pub(super) struct Judgment {
    pub(super) verdict: Arc<Verdict>,
    /// The voters that gave a digest, each with what it must replace.
    pub(super) participants: BTreeMap<NodeId, Option<Difference>>,
}

impl Evidence {
    pub(super) fn judge(&self) -> Judgment {
        self.judge_by(
            self.digests
                .values()
                .find(|digest| self.is_reference(digest))
                .or(self.chosen()),
        )
    }

    /// Half way through an upgrade, the majority can have the wrong results. So only an operator
    /// decides about the state of an application.
    pub(super) fn judge_program(&self) -> Judgment {
        match self.chosen() {
            Some(chosen) => self.judge_by(Some(chosen)),
            None => Judgment {
                participants: self.digests.keys().map(|node| (*node, None)).collect(),
                ..self.judge()
            },
        }
    }

    /// The digest of the operator's choice, if that is valid.
    pub(super) fn chosen(&self) -> Option<&Arc<CopyDigest>> {
        let digest = self.digests.get(&self.trusted?)?;
        self.differences_from(digest)
            .keys()
            .all(|voter| !self.unseen.contains(voter))
            .then_some(digest)
    }

    fn judge_by(&self, reference: Option<&Arc<CopyDigest>>) -> Judgment {
        let disputed = self.voters_with(|digest| !self.differences_from(digest).is_empty());
        let mut outvoted = reference
            .map(|reference| self.differences_from(reference))
            .unwrap_or_default();

        let verdict = match reference {
            Some(reference) if !outvoted.is_empty() => {
                let agreeing = self.voters_with(|digest| {
                    digest == &**reference || is_source(digest, reference, &outvoted)
                });
                self.verdict(
                    ComparisonFinding::Outvoted,
                    agreeing,
                    outvoted.keys().copied().collect(),
                )
            }
            _ if disputed.is_empty() => self.verdict_without_difference(),
            _ => self.verdict(ComparisonFinding::Undecided, BTreeSet::new(), disputed),
        };
        let participants = self
            .digests
            .keys()
            .map(|node| (*node, outvoted.remove(node)))
            .collect();
        Judgment {
            verdict: Arc::new(verdict),
            participants,
        }
    }

    fn voters_with(&self, matches: impl Fn(&CopyDigest) -> bool) -> BTreeSet<NodeId> {
        self.digests
            .iter()
            .filter(|(_, digest)| matches(digest))
            .map(|(node, _)| *node)
            .collect()
    }

    fn differences_from(&self, reference: &CopyDigest) -> BTreeMap<NodeId, Difference> {
        let mut differences = BTreeMap::new();
        for (node, digest) in &self.digests {
            if let Agreement::Different(difference) = digest.compare(reference) {
                differences.insert(*node, difference);
            }
        }
        differences
    }

    fn is_reference(&self, candidate: &CopyDigest) -> bool {
        let has_majority = |difference| {
            self.voters_with(|digest| digest.agrees_on(candidate, difference))
                .len()
                * 2
                > self.voters.len()
        };
        let differences = self.differences_from(candidate);
        // A replica that cannot read the disputed range differs from none, and proves nothing.
        !differences.is_empty() && differences.values().all(has_majority)
    }

    fn verdict_without_difference(&self) -> Verdict {
        let complete = self.digests.values().filter(|digest| digest.is_complete());
        let equal_sets = complete
            .map(|one| self.voters_with(|other| matches!(one.compare(other), Agreement::Equal)));
        let agreeing = equal_sets.max_by_key(BTreeSet::len).unwrap_or_default();
        let finding = match agreeing.len() {
            count if count < self.voters.len() => ComparisonFinding::Incomplete,
            1 => ComparisonFinding::Alone,
            _ => ComparisonFinding::Equal,
        };
        self.verdict(finding, agreeing, BTreeSet::new())
    }

    fn verdict(
        &self,
        finding: ComparisonFinding,
        agreeing: BTreeSet<NodeId>,
        differing: BTreeSet<NodeId>,
    ) -> Verdict {
        debug_assert!(
            agreeing.is_disjoint(&differing),
            "no copy is both right and wrong"
        );
        let unchecked = &(&self.voters - &agreeing) - &differing;
        let parts = self.describe_difference(&differing).unwrap_or_default();
        let trusted = self.chosen().and(self.trusted);
        Verdict {
            index: self.index,
            time: self.time,
            finding,
            agreeing,
            differing,
            unchecked,
            trusted,
            parts,
        }
    }

    /// Where the records of the first of these voters differ from another replica.
    fn describe_difference(&self, differing: &BTreeSet<NodeId>) -> Option<String> {
        let first = self.digests.get(differing.first()?)?.records.as_ref()?;
        self.digests
            .values()
            .find_map(|other| match first.compare(other.records.as_ref()?) {
                Agreement::Different(difference) => Some(difference.to_string()),
                Agreement::Equal | Agreement::Unknown => None,
            })
    }
}

/// Whether the outvoted voters can take all that they need from this replica.
fn is_source(
    digest: &CopyDigest,
    reference: &CopyDigest,
    outvoted: &BTreeMap<NodeId, Difference>,
) -> bool {
    outvoted
        .values()
        .all(|difference| digest.agrees_on(reference, difference))
}

#[cfg(test)]
mod tests {
    use super::ComparisonFinding::{Alone, Equal, Incomplete, Outvoted, Undecided};
    use super::*;

    /// Each letter is the content of a voter's replica. A capital has another version, `-` gives no
    /// digest, and the last round has not seen `u`. Returns the finding, and the positions of the
    /// voters that must replace their replicas.
    fn judge(copies: &str, trusted: Option<u64>) -> (ComparisonFinding, Vec<u64>) {
        let trusted = trusted.map(NodeId::from_u64);
        let mut evidence = Evidence {
            index: 9,
            time: Timestamp(1),
            voters: BTreeSet::new(),
            digests: SmallMap::new(),
            trusted,
            unseen: BTreeSet::new(),
        };
        for (node, letter) in (1..).map(NodeId::from_u64).zip(copies.bytes()) {
            evidence.voters.insert(node);
            if letter == b'u' {
                evidence.unseen.insert(node);
            }
            if letter != b'-' {
                let digest = CopyDigest {
                    version: letter.is_ascii_uppercase().into(),
                    rest: letter.into(),
                    records: None,
                };
                evidence.digests.insert(node, Arc::new(digest));
            }
        }
        let Judgment {
            verdict,
            participants,
        } = evidence.judge();
        (
            verdict.finding,
            participants
                .iter()
                .filter(|(_, difference)| difference.is_some())
                .map(|(node, _)| node.as_u64())
                .collect(),
        )
    }

    #[test]
    fn only_a_majority_of_all_voters_outvotes_a_copy() {
        assert_eq!(judge("baa", None), (Outvoted, vec![1]));
        assert_eq!(judge("abaca", None), (Outvoted, vec![2, 4]));
        assert_eq!(judge("Xbaaa", None), (Outvoted, vec![2]));
        for copies in ["ab", "abc", "ab-", "abX", "aabb", "aab--"] {
            assert_eq!(judge(copies, None), (Undecided, vec![]), "{copies}");
        }
    }

    #[test]
    fn a_missing_digest_or_another_version_is_neither_equal_nor_different() {
        for (copies, finding) in [
            ("aaa", Equal),
            ("a", Alone),
            ("aa-", Incomplete),
            ("aaX", Incomplete),
            ("a--", Incomplete),
            ("-", Incomplete),
        ] {
            assert_eq!(judge(copies, None), (finding, vec![]), "{copies}");
        }
    }

    #[test]
    fn the_choice_of_an_operator_counts_only_without_a_majority() {
        assert_eq!(judge("abc", Some(2)), (Outvoted, vec![1, 3]));
        assert_eq!(judge("aba", Some(2)), (Outvoted, vec![2]));
        assert_eq!(judge("a-c", Some(2)), (Undecided, vec![]));
        assert_eq!(judge("aaa", Some(2)), (Equal, vec![]));
    }

    #[test]
    fn a_choice_replaces_no_copy_that_the_operator_has_not_seen() {
        assert_eq!(judge("abu", Some(2)), (Undecided, vec![]));
        assert_eq!(judge("abu", Some(3)), (Outvoted, vec![1, 2]));
    }
}
