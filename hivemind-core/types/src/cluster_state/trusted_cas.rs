//! The trusted certificate authorities (CAs), as they follow from the events.

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::ClusterState;
use crate::ids::{Digest256, NodeId};
use crate::wire::certificate_authority::{CaChange, CertificateBytes, NextCa};
use crate::wire::event::VotingStatus;
use crate::wire::imbl_serde;

/// The CAs of a cluster, in every scope, since every node verifies its own connections.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrustedCas {
    current: Option<CertificateBytes>,
    cross_certificate: Option<CertificateBytes>,
    former: Option<CertificateBytes>,
    next: Option<Announced>,
    /// The CA whose key each voter or learner reported last.
    #[serde(with = "imbl_serde::map")]
    key_holders: OrdMap<NodeId, Digest256>,
}

/// An announced CA, with the one that it replaces.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Announced {
    /// The current CA according to the voter that made the announcement.
    present: CertificateBytes,
    next: NextCa,
}

impl TrustedCas {
    /// The CA that issues certificates. `None` for the first CA of the cluster, until it is
    /// replaced.
    pub fn current(&self) -> Option<&CertificateBytes> {
        self.current.as_ref()
    }

    /// The certificate of the CA that issues certificates, if any event contained it. For the first
    /// CA, this is only the announcement of the next one.
    pub fn present(&self) -> Option<&CertificateBytes> {
        self.current()
            .or(self.next.as_ref().map(|announced| &announced.present))
    }

    /// A certificate for the current CA's key, signed by the former CA.
    pub fn cross_certificate(&self) -> Option<&CertificateBytes> {
        self.cross_certificate.as_ref()
    }

    /// The former CA, while it is still trusted.
    pub fn former(&self) -> Option<&CertificateBytes> {
        self.former.as_ref()
    }

    /// The announced next CA.
    pub fn next(&self) -> Option<&NextCa> {
        self.next.as_ref().map(|announced| &announced.next)
    }

    /// The last CA whose private key the voter or learner reported to hold.
    pub fn ca_key_held_by(&self, node: NodeId) -> Option<Digest256> {
        self.key_holders.get(&node).copied()
    }

    /// Whether a node that holds the key of this CA can issue certificates. A node with the key of
    /// the next CA has both keys.
    fn can_issue(&self, held: &Digest256) -> bool {
        let is = |one: &CertificateBytes| one.digest() == *held;
        self.current.is_none()
            || self.current().is_some_and(is)
            || self.next().is_some_and(|next| is(&next.certificate))
    }

    /// Whether the CAs differ from each other, and all key holders are voters or learners.
    pub(super) fn is_valid(&self, voters: &OrdMap<NodeId, VotingStatus>) -> bool {
        let follows = self.current.is_some() == self.cross_certificate.is_some()
            && (self.former.is_none() || self.current.is_some());
        let apart = self.former.is_none() || (self.former != self.current && self.next.is_none());
        let fits = |announced: &Announced| {
            announced.next.certificate != announced.present
                && self
                    .current
                    .as_ref()
                    .is_none_or(|current| *current == announced.present)
        };
        let held = self
            .key_holders
            .keys()
            .all(|node| voters.contains_key(node));
        follows && apart && self.next.as_ref().is_none_or(fits) && held
    }
}

impl ClusterState {
    /// The trusted CAs of the cluster.
    pub fn trusted_cas(&self) -> &TrustedCas {
        &self.trust
    }

    /// Whether a majority of the voters reported to hold the key of the current CA.
    pub fn majority_holds_ca_key(&self) -> bool {
        self.majority_holds(|held| self.trust.can_issue(held))
    }

    /// Whether only this voter or learner reported to hold the key of the current CA. The key could
    /// be lost with it. Returns false if no voter reports keys, which is the case if an application
    /// manages the CA.
    pub fn is_last_ca_key_holder(&self, node: NodeId) -> bool {
        let keeps = |node: &NodeId| {
            self.trust
                .key_holders
                .get(node)
                .is_some_and(|held| self.trust.can_issue(held))
        };
        keeps(&node)
            && !self
                .trust
                .key_holders
                .keys()
                .any(|other| *other != node && keeps(other))
    }

    fn majority_holds(&self, counts: impl Fn(&Digest256) -> bool) -> bool {
        let holds = |node: &NodeId| self.trust.key_holders.get(node).is_some_and(&counts);
        self.voters().filter(holds).count() * 2 > self.voters().count()
    }

    pub(super) fn ca_changed(&mut self, change: &CaChange) -> Option<()> {
        match change {
            CaChange::Announced { present, next } => {
                let trust = &mut self.trust;
                let fits = trust.former.is_none()
                    && trust
                        .current
                        .as_ref()
                        .is_none_or(|current| current == present);
                if !fits || next.certificate == *present {
                    return None;
                }
                trust.next = Some(Announced {
                    present: present.clone(),
                    next: next.clone(),
                });
            }
            CaChange::KeyHeld { node, authority } => {
                if !self.raft_members.contains_key(node) {
                    return None;
                }
                self.trust.key_holders.insert(*node, *authority);
                self.activate_next_ca();
            }
            CaChange::Retired => {
                self.trust.former.take()?;
            }
        }
        Some(())
    }

    /// Forgets the keys of a node that is no longer a voter or learner.
    pub(super) fn forget_ca_key(&mut self, node: NodeId) {
        self.trust.key_holders.remove(&node);
        self.activate_next_ca();
    }

    /// Makes the announced CA current if a majority of the voters hold its key. Then the key cannot
    /// be lost with one voter.
    pub(super) fn activate_next_ca(&mut self) {
        let Some(Announced { present, next }) = self.trust.next.clone() else {
            return;
        };
        let wanted = next.certificate.digest();
        if self.majority_holds(|held| *held == wanted) {
            let trust = &mut self.trust;
            trust.former = Some(present);
            trust.current = Some(next.certificate);
            trust.cross_certificate = Some(next.cross_certificate);
            trust.next = None;
        }
    }
}
