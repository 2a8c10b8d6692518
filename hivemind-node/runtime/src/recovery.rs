//! Recovers a cluster that lost the majority of its voters. See [`hivemind_core::wire::recovery`].

use std::fmt;
use std::str::FromStr;

use data_encoding::BASE64URL_NOPAD;
use hivemind_core::continues_outvoted_copy;
use hivemind_core::ids::PublicKey;
use hivemind_core::keys::Keys as _;
use hivemind_core::machine::{InputAnswer, Machine, MachineInput, Phase, RecoveryError};
use hivemind_core::wire::certificate_authority::CertificateBytes;
use hivemind_core::wire::codec;
use hivemind_core::wire::recovery::SignedRecovery;
use hivemind_pki::node_keys::Ed25519Keys;
use hivemind_pki::random_bytes;
use thiserror::Error;

use crate::NodeHandle;
use crate::driver::Request;
use crate::enroll::ClusterStatus;

/// Prefix of a recovery key, so that secret scanners recognize a leaked one.
const KEY_PREFIX: &str = "hmr1-";
/// Prefix of a recovery statement.
const STATEMENT_PREFIX: &str = "hmg1-";
/// The maximum size of an encoded statement. It contains a few addresses.
const MAX_STATEMENT: usize = 4096;

/// Why a text is not a recovery key or statement.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum RecoveryTextError {
    /// Not a recovery key.
    #[error("not a recovery key; `hivemind init` printed it, and it starts with `hmr1-`")]
    Key,
    /// Not a recovery statement.
    #[error("not a recovery statement; `hivemind recover` prints it, and it starts with `hmg1-`")]
    Statement,
}

/// The private half of a cluster's recovery key. `Debug` hides it; use [`RecoveryKey::line`] to
/// show it.
#[derive(Clone, PartialEq, Eq)]
pub struct RecoveryKey([u8; 32]);

impl RecoveryKey {
    /// Generates a key.
    pub fn generate() -> Self {
        RecoveryKey(random_bytes())
    }

    /// The key as text. Never log it.
    pub fn line(&self) -> String {
        format!("{KEY_PREFIX}{}", BASE64URL_NOPAD.encode(&self.0))
    }

    /// The public key, which all nodes know.
    pub fn public(&self) -> PublicKey {
        self.keys().public()
    }

    pub(crate) fn keys(&self) -> Ed25519Keys {
        Ed25519Keys::from_seed(&self.0)
    }

    /// Signs a statement, so that all members follow it.
    pub fn sign(&self, statement: RecoveryStatement) -> RecoveryStatement {
        RecoveryStatement(SignedRecovery::sign(statement.0.recovery, &self.keys()))
    }
}

impl FromStr for RecoveryKey {
    type Err = RecoveryTextError;

    /// Finds the key in a text. It may contain the rest of what `hivemind init` printed.
    fn from_str(text: &str) -> Result<Self, RecoveryTextError> {
        let key = text
            .split_whitespace()
            .find_map(|word| word.strip_prefix(KEY_PREFIX));
        let bytes = key.and_then(|text| BASE64URL_NOPAD.decode(text.as_bytes()).ok());
        bytes
            .and_then(|bytes| bytes.try_into().ok())
            .map(RecoveryKey)
            .ok_or(RecoveryTextError::Key)
    }
}

impl fmt::Debug for RecoveryKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("RecoveryKey")
    }
}

/// Says that one voter continues the cluster alone. It is not secret.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecoveryStatement(pub SignedRecovery);

impl fmt::Display for RecoveryStatement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{STATEMENT_PREFIX}{}",
            BASE64URL_NOPAD.encode(&codec::encode(&self.0))
        )
    }
}

impl FromStr for RecoveryStatement {
    type Err = RecoveryTextError;

    fn from_str(text: &str) -> Result<Self, RecoveryTextError> {
        let bytes = text
            .trim()
            .strip_prefix(STATEMENT_PREFIX)
            .and_then(|text| BASE64URL_NOPAD.decode(text.as_bytes()).ok());
        let signed =
            bytes.and_then(|bytes| codec::decode::<SignedRecovery, MAX_STATEMENT>(&bytes).ok());
        signed
            .map(RecoveryStatement)
            .ok_or(RecoveryTextError::Statement)
    }
}

#[doc(hidden)]
impl NodeHandle {
    /// The statement with which this voter would continue the cluster alone, after
    /// `last_generation` or its own. `None` if the node has stopped.
    pub async fn plan_recovery(
        &self,
        last_generation: u16,
    ) -> Option<Result<RecoveryStatement, RecoveryError>> {
        // Seconds, so that members follow the later one of two recovered voters.
        let number = (self.wall_time().0 / 1000) as u32;
        match self
            .answer_to(MachineInput::PlanRecovery {
                last_generation,
                number,
            })
            .await
            .ok()?
        {
            InputAnswer::RecoveryPlan(plan) => Some(plan.map(|recovery| {
                RecoveryStatement(SignedRecovery {
                    recovery,
                    signature: None,
                })
            })),
            other => unreachable!("the answer to another input: {other:?}"),
        }
    }

    /// What this node knows about the cluster, for an operator who wants to recover it. `None` if
    /// the node has stopped, or never was a member.
    pub async fn cluster_status(&self) -> Option<ClusterStatus> {
        let view = self.view()?;
        let status = self.status().machine;
        let changes = |machine: &Machine| {
            machine
                .groups()
                .filter_map(|group| group.applied)
                .map(|applied| applied.0)
                .sum()
        };
        let state = &view.cluster_state;
        let identity = self.identity();
        let roots = identity
            .roots()
            .iter()
            .filter_map(|root| CertificateBytes::new(root).ok());
        Some(ClusterStatus {
            generation: state.epoch().generation,
            // After its start, a node is not degraded for some seconds, even without any leader.
            has_leader: status.phase == Phase::Member
                && !status.condition.degraded
                && (status.leader.is_some() || self.time_since_leader_contact().is_some()),
            // A former voter that follows a new generation still has its old view, but no Raft log.
            is_voter: status.phase == Phase::Member && state.is_voter(view.node),
            progress: (state.position().index, self.query(changes).await.ok()?),
            recovery_key: state.recovery_key(),
            trusted_cas: roots.map(|root| root.digest()).collect(),
        })
    }

    /// Continues the cluster with this voter, or follows another voter that does. `None` if the
    /// node has stopped.
    ///
    /// A node that hears its leader does not follow: [`RecoveryError::HearsLeader`]. A voter does
    /// not continue with a replica that has differed from the others: [`RecoveryError::Outvoted`].
    pub async fn recover(&self, statement: RecoveryStatement) -> Option<Result<(), RecoveryError>> {
        let recovery = statement.0.recovery.clone();
        let find_obstacle = move |machine: &Machine| {
            if machine.would_leave_working_cluster(&recovery) {
                return Some(RecoveryError::HearsLeader);
            }
            continues_outvoted_copy(machine, &recovery).then_some(RecoveryError::Outvoted)
        };
        match self.query(find_obstacle).await.ok()? {
            Some(obstacle) => Some(Err(obstacle)),
            None => self.force_recovery(statement).await,
        }
    }

    /// Like [`recover`](Self::recover), without these two checks. The cluster that the node leaves
    /// may lose its majority.
    pub async fn force_recovery(
        &self,
        statement: RecoveryStatement,
    ) -> Option<Result<(), RecoveryError>> {
        let recovery = Box::new(statement.0);
        let request = |response| Request::Recover { recovery, response };
        self.ask(request).await.ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_of_recovery_statements_is_as_released() {
        let format = hivemind_types::testing::Format::new("recovery-statement", 1_u8)
            .with::<SignedRecovery>("Statement");
        format
            .with_bytes("prefixes", [KEY_PREFIX, STATEMENT_PREFIX].concat())
            .assert_unchanged();
    }

    #[test]
    fn a_key_is_read_as_it_was_printed() {
        let key = RecoveryKey::generate();
        assert_eq!(
            format!("hmc1-AAAA\n {}\n", key.line()).parse(),
            Ok(key.clone())
        );
        for wrong in [
            "",
            "hmr1-",
            "hmc1-AAAA",
            &key.line()[..20],
            &format!("{}AAAA", key.line()),
        ] {
            assert_eq!(
                wrong.parse::<RecoveryKey>(),
                Err(RecoveryTextError::Key),
                "{wrong}"
            );
            assert_eq!(
                wrong.parse::<RecoveryStatement>(),
                Err(RecoveryTextError::Statement),
                "{wrong}"
            );
        }
    }
}
