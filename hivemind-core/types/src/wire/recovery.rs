//! The start of a new generation of the cluster, after it lost the majority of its voters.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};

use super::certificate_authority::CertificateBytes;
use super::codec;
use crate::ids::{ClusterId, Epoch, GroupId, Index, PublicKey};
use crate::keys::{Keys, Purpose, Signature};
use crate::time::Timestamp;

/// Says that one voter continues the cluster alone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recovery {
    /// The cluster that continues.
    pub cluster: ClusterId,
    /// The epoch that begins. Its generation is above the former one.
    pub epoch: Epoch,
    /// The last event of the former generation that is kept.
    pub last: Index,
    /// The time of the last change that is kept in each Raft group, by the clock of its log.
    /// Members that follow report later ones as discarded.
    pub kept_until: BTreeMap<GroupId, Timestamp>,
    /// The key of the voter.
    pub voter: PublicKey,
    /// The addresses at which it listens for peers.
    pub addresses: Vec<SocketAddr>,
    /// The keys of the lost voters, and where they listened. The new generation tells them that it
    /// began, in case they were only partitioned.
    pub lost_voters: Vec<(PublicKey, SocketAddr)>,
    /// The certificate of a new CA, if the key of the former one was lost.
    pub new_ca: Option<CertificateBytes>,
}

/// A [`Recovery`] with the operator's signature.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedRecovery {
    /// What the operator signed.
    pub recovery: Recovery,
    /// The signature with the cluster's recovery key. Without it, other members follow only if an
    /// operator tells them to.
    pub signature: Option<Signature>,
}

impl SignedRecovery {
    /// Signs a statement with the recovery key.
    pub fn sign(recovery: Recovery, recovery_key: &dyn Keys) -> SignedRecovery {
        let signature = Some(recovery_key.sign(&digest(&recovery)));
        SignedRecovery {
            recovery,
            signature,
        }
    }

    /// Whether the private half of `key` signed the statement.
    pub fn is_signed_by(&self, key: &PublicKey, keys: &dyn Keys) -> bool {
        self.signature
            .as_ref()
            .is_some_and(|signature| keys.verify(key, &digest(&self.recovery), signature))
    }
}

fn digest(recovery: &Recovery) -> crate::ids::Digest256 {
    Purpose::Recovery.digest(&codec::encode(recovery))
}
