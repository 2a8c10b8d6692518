//! Responses to a join request that this node cannot verify: a refusal, an expired grant, or a
//! redirect to other members.
//!
//! A malicious member can send false ones. Each member therefore counts only once, however often it
//! responds.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_types::ids::PublicKey;
use hivemind_types::time::Time;

/// This many members must refuse a join before the process stops, if that many can be asked.
const REQUIRED_REFUSALS: usize = 2;
/// The number of redirects that are followed per attempt.
const MAX_REDIRECTS: usize = 8;

#[derive(Debug, Default)]
pub(super) struct JoinResponses {
    refused: BTreeMap<PublicKey, Time>,
    /// All responses since then were refusals.
    only_refused_since: Option<Time>,
    grant_expired: BTreeMap<PublicKey, Time>,
    /// The members whose redirect was followed since the last attempt.
    redirected: BTreeSet<PublicKey>,
}

impl JoinResponses {
    /// `peer` refuses the request. Returns whether to accept the refusal: if enough of the
    /// `reachable` members refuse, or if no other response arrives within `timeout`, in which a
    /// correct member responds.
    pub(super) fn on_refused(
        &mut self,
        peer: PublicKey,
        reachable: usize,
        now: Time,
        timeout: Duration,
    ) -> bool {
        self.refused.retain(|_, last| now.since(*last) < timeout);
        self.refused.insert(peer, now);
        let since = *self.only_refused_since.get_or_insert(now);
        self.refused.len() >= REQUIRED_REFUSALS.min(reachable).max(1) || now.since(since) >= timeout
    }

    /// `peer` reports that the request cannot be decided now. Refusals of other members may then be
    /// false, unless `peer` has refused too.
    pub(super) fn on_retry_later(&mut self, peer: &PublicKey) {
        if !self.refused.contains_key(peer) {
            self.only_refused_since = None;
        }
    }

    /// `peer` reports that the grant has expired. Returns whether to accept that: only once per
    /// `timeout`, because a new request invalidates the grant of the old one.
    pub(super) fn on_grant_expired(
        &mut self,
        peer: PublicKey,
        now: Time,
        timeout: Duration,
    ) -> bool {
        self.grant_expired
            .retain(|_, last| now.since(*last) < timeout);
        let is_first = !self.grant_expired.contains_key(&peer);
        if is_first {
            self.grant_expired.insert(peer, now);
        }
        is_first
    }

    /// `peer` names other members to ask. Returns whether to ask them.
    pub(super) fn on_redirect(&mut self, peer: PublicKey) -> bool {
        self.redirected.len() < MAX_REDIRECTS && self.redirected.insert(peer)
    }

    pub(super) fn on_retry(&mut self) {
        self.redirected.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(10);
    const FIRST: PublicKey = PublicKey([1; 32]);
    const SECOND: PublicKey = PublicKey([2; 32]);

    fn at(seconds: u64) -> Time {
        Time::from_origin(Duration::from_secs(seconds))
    }

    #[test]
    fn repeated_refusals_of_one_member_count_once() {
        let mut responses = JoinResponses::default();
        assert!((0..100).all(|_| !responses.on_refused(FIRST, 3, at(1), TIMEOUT)));
        assert!(
            responses.on_refused(SECOND, 3, at(1), TIMEOUT),
            "two refusals suffice"
        );
    }

    #[test]
    fn one_refusal_suffices_if_no_other_member_can_be_asked_or_responds() {
        assert!(JoinResponses::default().on_refused(SECOND, 1, at(1), TIMEOUT));
        let mut responses = JoinResponses::default();
        assert!((1..11).all(|second| !responses.on_refused(SECOND, 2, at(second), TIMEOUT)));
        assert!(responses.on_refused(SECOND, 2, at(11), TIMEOUT));
    }

    #[test]
    fn one_refusal_does_not_suffice_while_another_member_asks_to_retry() {
        let mut responses = JoinResponses::default();
        for second in 1..60 {
            assert!(!responses.on_refused(FIRST, 2, at(second), TIMEOUT));
            responses.on_retry_later(if second % 5 == 0 { &SECOND } else { &FIRST });
        }
    }

    #[test]
    fn expired_grants_and_redirects_of_one_member_are_accepted_only_once_in_a_while() {
        let mut responses = JoinResponses::default();
        assert!(responses.on_grant_expired(FIRST, at(1), TIMEOUT));
        assert!(
            !responses.on_grant_expired(FIRST, at(2), TIMEOUT)
                && responses.on_grant_expired(SECOND, at(2), TIMEOUT)
        );
        assert!(responses.on_grant_expired(FIRST, at(11), TIMEOUT));
        assert!(
            responses.on_redirect(FIRST)
                && !responses.on_redirect(FIRST)
                && responses.on_redirect(SECOND)
        );
        responses.on_retry();
        assert!(responses.on_redirect(FIRST));
    }
}
