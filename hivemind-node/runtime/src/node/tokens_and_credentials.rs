//! Creates join tokens and API credentials. The secret is generated here and shown once; the
//! cluster only stores its hash or public key.

use std::fmt;
use std::time::Duration;

use data_encoding::{BASE64URL_NOPAD, HEXLOWER};
use hivemind_core::ids::{Digest256, Position};
use hivemind_core::keys::hash;
use hivemind_core::wire::access::{Credential, CredentialId, Label, Right};
use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::grants::Grants;
use hivemind_core::wire::site::SiteName;
use hivemind_pki::Fingerprint;
use hivemind_pki::random_bytes;
use thiserror::Error;
use tokio::time::timeout;

use crate::NodeHandle;
use crate::enroll::{JoinToken, JoinTokenRequest, MAX_TOKEN_ADDRESSES};
use crate::rpc::client::voter_addresses;

/// Prefix of every credential secret, so that secret scanners recognize a leaked one.
const PREFIX: &str = "hmc1-";
/// The time to wait until the view has a committed change.
const VIEW_TIMEOUT: Duration = Duration::from_secs(2);

/// Why no token or credential was created.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum SecretCreationError {
    /// The node is not a member yet. Nothing changed.
    #[error("this node is not a member yet; try again when it is")]
    NotAMember,
    /// The command was refused, or its outcome is unknown. In the second case, create another one
    /// and revoke the unused one.
    #[error("{}", describe(.0))]
    NotCommitted(Outcome),
}

fn describe(outcome: &Outcome) -> String {
    match outcome {
        Outcome::Refused(refusal) => refusal.to_string(),
        Outcome::Committed { .. } | Outcome::OutcomeUnknown => {
            "it is unknown whether it was created; list the existing ones, revoke the unused one, and try again".to_owned()
        }
    }
}

/// The secret of an API credential. `Debug` hides it; use [`CredentialSecret::line`] to show it.
#[derive(Clone, PartialEq, Eq)]
pub struct CredentialSecret(String);

impl CredentialSecret {
    /// A random secret, which no credential has yet.
    pub fn generate() -> Self {
        let secret: [u8; 32] = random_bytes();
        CredentialSecret(format!("{PREFIX}{}", BASE64URL_NOPAD.encode(&secret)))
    }

    /// The secret as text. Never log it.
    pub fn line(&self) -> &str {
        &self.0
    }

    /// The hash by which nodes recognize a secret.
    pub fn hash_of(secret: &str) -> Digest256 {
        hash(&[secret.as_bytes()])
    }

    /// A short text with which the owner of a secret can tell whether the credential with this id
    /// has it.
    pub fn fingerprint(id: &str, secret_hash: &Digest256) -> String {
        HEXLOWER.encode(&hash(&[id.as_bytes(), &secret_hash.0[..]]).0[..4])
    }
}

impl fmt::Debug for CredentialSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("CredentialSecret")
    }
}

/// A new credential with its secret.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewCredential {
    /// The id under which it is listed and revoked.
    pub id: CredentialId,
    /// The secret. It is not stored anywhere and cannot be shown again.
    pub secret: CredentialSecret,
}

impl NewCredential {
    fn generate(adopted: Option<&str>) -> Self {
        let secret = match adopted {
            Some(secret) => CredentialSecret(secret.to_owned()),
            None => CredentialSecret::generate(),
        };
        NewCredential {
            id: CredentialId(u64::from_be_bytes(random_bytes())),
            secret,
        }
    }

    fn hash(&self) -> Digest256 {
        CredentialSecret::hash_of(self.secret.line())
    }
}

impl NodeHandle {
    /// Creates a join token for ephemeral hosts, which cannot vote. The cluster forgets a host that
    /// has been down for `forget_after`: 1 s to 30 days. The uses of the token are the number of
    /// hosts that it admits at a time. Only voters can do this.
    ///
    /// # Errors
    /// [`SecretCreationError`].
    pub async fn create_ephemeral_token(
        &self,
        request: JoinTokenRequest,
        forget_after: Duration,
    ) -> Result<JoinToken, SecretCreationError> {
        let token = self.generate_token()?.into_ephemeral();
        self.propose_creation(ControlOperation::CreateEphemeralToken {
            id: token.id(),
            label: request.label,
            permissions: request.permissions,
            ttl: request.ttl,
            uses: request.uses,
            forget_after,
        })
        .await?;
        Ok(token)
    }

    /// Creates a join token whose hosts are all in this site. With `forget_after`, they are
    /// [ephemeral](Self::create_ephemeral_token). Only voters can do this.
    ///
    /// # Errors
    /// [`SecretCreationError`].
    pub async fn create_token_for_site(
        &self,
        request: JoinTokenRequest,
        site: SiteName,
        forget_after: Option<Duration>,
    ) -> Result<JoinToken, SecretCreationError> {
        let token = match forget_after {
            Some(forget_after) => self.create_ephemeral_token(request, forget_after).await?,
            None => self.create_token(request).await?,
        };
        // Only this function has the secret until the site is fixed, so no host can join without
        // it.
        match self
            .propose_creation(ControlOperation::FixTokenSite {
                id: token.id(),
                site: site.clone(),
            })
            .await
        {
            Ok(()) => Ok(token.with_site(site)),
            // A refusal would say that nothing was created.
            Err(_) => Err(SecretCreationError::NotCommitted(Outcome::OutcomeUnknown)),
        }
    }

    /// Creates a join token. Only voters can do this, and the cluster does not store its secret.
    /// [`Node::create`](crate::Node::create) has an example.
    ///
    /// # Errors
    /// [`SecretCreationError`].
    pub async fn create_token(
        &self,
        request: JoinTokenRequest,
    ) -> Result<JoinToken, SecretCreationError> {
        let token = self.generate_token()?;
        self.propose_creation(ControlOperation::CreateToken {
            id: token.id(),
            label: request.label,
            permissions: request.permissions,
            ttl: request.ttl,
            uses: request.uses,
        })
        .await
        .map(|()| token)
    }

    fn generate_token(&self) -> Result<JoinToken, SecretCreationError> {
        let authority = self
            .identity()
            .roots()
            .first()
            .and_then(Fingerprint::of_certificate);
        let (Some(view), Some(authority)) = (self.view(), authority) else {
            return Err(SecretCreationError::NotAMember);
        };
        let state = &view.cluster_state;
        let own = state
            .member(view.node)
            .filter(|own| state.is_voter(own.node));
        let own = own.and_then(|own| own.addresses.first().copied());
        let addresses: Vec<_> = own
            .into_iter()
            .chain(voter_addresses(&view))
            .take(MAX_TOKEN_ADDRESSES)
            .collect();
        Ok(JoinToken::generate(authority, &addresses))
    }

    /// Creates an API credential. Show its secret once; the cluster stores only its hash.
    ///
    /// # Errors
    /// [`SecretCreationError`].
    pub async fn create_credential(
        &self,
        label: Label,
        right: Option<Right>,
        grants: Grants,
    ) -> Result<NewCredential, SecretCreationError> {
        self.issue_credential(label, right, grants, None, None)
            .await
    }

    /// Creates a credential with an optional TTL. With `adopted`, it has this secret instead of a
    /// new one.
    ///
    /// # Errors
    /// [`SecretCreationError`]. It is refused if another credential has the secret.
    pub async fn issue_credential(
        &self,
        label: Label,
        right: Option<Right>,
        grants: Grants,
        ttl: Option<Duration>,
        adopted: Option<&str>,
    ) -> Result<NewCredential, SecretCreationError> {
        let created = NewCredential::generate(adopted);
        let id = created.id;
        let credential_with = |grants| Credential {
            label: label.clone(),
            hash: created.hash(),
            right,
            grants,
        };
        if ttl.is_none() {
            let credential = credential_with(grants);
            let create = ControlOperation::CreateCredential { id, credential };
            return self.propose_creation(create).await.map(|()| created);
        }
        let issue = |grants| ControlOperation::IssueCredential {
            id,
            credential: credential_with(grants),
            ttl,
            is_for_monitoring: false,
        };
        let whole = issue(grants.clone());
        if hivemind_types::check_encoding(&whole).is_ok() {
            return self.propose_creation(whole).await.map(|()| created);
        }
        // These grants do not fit into the operation. They come second, so the credential never
        // exists without its TTL.
        self.propose_creation(issue(Grants::default())).await?;
        match self
            .propose_creation(ControlOperation::ChangeCredential { id, right, grants })
            .await
        {
            Ok(()) => Ok(created),
            // A refusal would say that nothing was created.
            Err(_) => Err(SecretCreationError::NotCommitted(Outcome::OutcomeUnknown)),
        }
    }

    /// Creates a credential that reads only metrics and lists of targets. Without `ttl`, it does
    /// not expire.
    ///
    /// # Errors
    /// [`SecretCreationError`].
    pub async fn create_monitoring_credential(
        &self,
        label: Label,
        ttl: Option<Duration>,
    ) -> Result<NewCredential, SecretCreationError> {
        let issue = |id, hash| {
            let credential = Credential {
                label,
                hash,
                right: None,
                grants: Grants::default(),
            };
            ControlOperation::IssueCredential {
                id,
                credential,
                ttl,
                is_for_monitoring: true,
            }
        };
        issue_credential_by(self, None, issue).await
    }

    /// Gives a credential a new secret. See [`ControlOperation::RotateCredential`].
    ///
    /// # Errors
    /// [`SecretCreationError`]. If the outcome is unknown, rotate it again.
    pub async fn rotate_credential(
        &self,
        id: CredentialId,
        overlap: Duration,
    ) -> Result<NewCredential, SecretCreationError> {
        let rotated = NewCredential {
            id,
            secret: CredentialSecret::generate(),
        };
        self.propose_creation(ControlOperation::RotateCredential {
            id,
            hash: rotated.hash(),
            overlap,
        })
        .await?;
        Ok(rotated)
    }

    /// Looks up a secret in this node's view, and returns what it permits except for records.
    /// `None`: it is unknown, or has ended.
    pub fn right_of(&self, secret: &str) -> Option<(CredentialId, Option<Right>)> {
        let view = self.view()?;
        let known = view
            .cluster_state
            .credential_table()
            .find_valid(&CredentialSecret::hash_of(secret), self.wall_time())?;
        Some((known.id, known.credential.right))
    }

    /// Waits for a moment until the view has a committed change. The outcome of a proposal can
    /// arrive before that.
    pub async fn wait_until_visible(&self, position: Position) {
        // The change stays committed if this node is partitioned or stops.
        let _ = timeout(
            VIEW_TIMEOUT,
            self.wait_for_view(|view| view.cluster_state.position().index >= position.index),
        )
        .await;
    }

    async fn propose_creation(&self, command: ControlOperation) -> Result<(), SecretCreationError> {
        match self.propose(command).await {
            Outcome::Committed { position } => {
                self.wait_until_visible(position).await;
                Ok(())
            }
            outcome @ (Outcome::Refused(_) | Outcome::OutcomeUnknown) => {
                Err(SecretCreationError::NotCommitted(outcome))
            }
        }
    }
}

/// Creates a credential by the operation that `issue` returns for its id and the hash of its
/// secret.
///
/// # Errors
/// [`SecretCreationError`].
pub async fn issue_credential_by(
    node: &NodeHandle,
    adopted: Option<&str>,
    issue: impl FnOnce(CredentialId, Digest256) -> ControlOperation,
) -> Result<NewCredential, SecretCreationError> {
    let created = NewCredential::generate(adopted);
    node.propose_creation(issue(created.id, created.hash()))
        .await?;
    Ok(created)
}
