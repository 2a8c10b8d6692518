//! Founds a cluster with a bootstrap token, by the rule in [`hivemind_core::bootstrap`].
//!
//! One seed creates the CA and the cluster, whose first state admits the keys of the other seeds.
//! So these need only a certificate. All other holders of the token enroll like any new host.

mod record;
mod seed_link;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use hivemind_base::supervisor::Backoff;
use hivemind_core::bootstrap::{Obstacle, SeedStatus, Step, next_step};
use hivemind_core::ids::{ClusterId, NodeName, PublicKey};
use hivemind_core::keys::Keys as _;
use hivemind_core::wire::access::{FirstAdmissions, TokenTerms};
use hivemind_core::wire::command::Refusal;
use hivemind_pki::node_keys::Ed25519Keys;
use hivemind_pki::{CertificateAuthority, NodeIdentity, certificate_request, random_bytes};
use hivemind_transport::{Transport, TransportSettings};
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

pub(crate) use self::record::Promise;
use self::seed_link::{Round, SeedClient};
use super::ca_key_store::CaKeyStore;
use super::{EnrollError, FirstVoters, JoinToken, has_certificate, save_certificate};
use crate::rpc::client::RpcClient;
use crate::rpc::protocol::EnrollmentRequest;
use crate::seeds::{Seed, resolve_all};

/// After this time, an attempt ends, so that the caller can report what is missing.
const ATTEMPT_TIME: Duration = Duration::from_secs(5);
/// The pauses between two rounds of requests.
const PAUSES: Backoff = Backoff::new(Duration::from_millis(50), Duration::from_secs(1));

/// Makes one attempt, of some seconds, to found the cluster of a bootstrap token. Returns whether
/// this host is a founder, and has its certificate. Otherwise, it must [enroll](super::enroll).
///
/// # Errors
/// [`EnrollError::NotFounded`] says what is missing. Call this again soon, because the other seeds
/// reach this one only meanwhile.
pub async fn take_part_in_founding(
    folder: &Path,
    token: &JoinToken,
    name: &NodeName,
    listen: SocketAddr,
    seeds: &[Seed],
) -> Result<bool, EnrollError> {
    let (_storage, recovered, keys) = super::open_folder(folder).await?;
    if recovered.identity.is_some() {
        return Ok(false);
    }
    let candidate = Candidate {
        folder,
        token,
        keys: &keys,
        name,
        listen,
        seeds,
    };
    candidate.attempt().await
}

/// A machine with a bootstrap token that has never been a member. Its directory is locked.
pub(crate) struct Candidate<'a> {
    pub(crate) folder: &'a Path,
    pub(crate) token: &'a JoinToken,
    pub(crate) keys: &'a Arc<Ed25519Keys>,
    pub(crate) name: &'a NodeName,
    pub(crate) listen: SocketAddr,
    pub(crate) seeds: &'a [Seed],
}

enum Decision {
    /// This machine creates the cluster, with these other founders.
    Create(BTreeMap<PublicKey, NodeName>),
    /// The cluster runs at this address.
    Join(SocketAddr),
}

impl Candidate<'_> {
    /// See [`take_part_in_founding`].
    pub(crate) async fn attempt(&self) -> Result<bool, EnrollError> {
        let Some((voters, terms)) = self.token.bootstrap_terms() else {
            return Ok(false);
        };
        if has_certificate(self.folder) {
            return Ok(self.promise()?.is_some());
        }
        let identity = CertificateAuthority::of_bootstrap_token(&self.token.keys())?
            .issue(Arc::clone(self.keys), self.name)?;
        let status = watch::Sender::new(SeedStatus {
            key: self.keys.public(),
            name: self.name.clone(),
            seeds: resolve_all(self.seeds).await.into_iter().collect(),
            promise: self.promise()?,
        });
        let (transport, inbox) =
            Transport::bind(self.listen, &identity, TransportSettings::default())?;
        let decision = tokio::select! {
            biased;
            never = seed_link::serve(&transport, status.subscribe()) => match never {},
            decision = self.decide(voters, &identity, &status) => decision,
        };
        drop(inbox);
        transport.close().await;
        match decision? {
            Decision::Create(founders) => self.create_ca(founders, terms).map(|()| true),
            Decision::Join(member) if self.promise()?.is_some() => {
                self.fetch_certificate(member).await
            }
            Decision::Join(_) => Ok(false),
        }
    }

    /// The key of the founder to which this machine has agreed.
    fn promise(&self) -> Result<Option<PublicKey>, EnrollError> {
        let promise = Promise::load(self.folder)?.filter(|stored| stored.token == self.token.id());
        Ok(promise.map(|promise| promise.founder))
    }

    async fn decide(
        &self,
        voters: u8,
        identity: &NodeIdentity,
        status: &watch::Sender<SeedStatus>,
    ) -> Result<Decision, EnrollError> {
        let client = Arc::new(SeedClient::new(self.token, identity)?);
        let deadline = Instant::now() + ATTEMPT_TIME;
        let mut pauses = PAUSES;
        loop {
            let own = status.borrow().clone();
            let (statuses, stranger) = match client.ask_all(&own.seeds).await {
                Round::Founded(member) => return Ok(Decision::Join(member)),
                Round::NotFounded { statuses, stranger } => (statuses, stranger),
            };
            match next_step(voters.into(), &own, &statuses) {
                Ok(Step::Found(founders)) => return Ok(Decision::Create(founders)),
                Ok(Step::Promise(founder)) => {
                    let promise = Promise {
                        token: self.token.id(),
                        founder,
                        admissions: None,
                    };
                    promise.save(self.folder)?;
                    status.send_modify(|status| status.promise = Some(founder));
                    pauses.reset();
                }
                Err(obstacle) if Instant::now() >= deadline => {
                    return Err(EnrollError::NotFounded(describe(&obstacle, stranger)));
                }
                Err(_) => sleep(pauses.next_delay()).await,
            }
        }
    }

    /// The certificate is saved last. Until then, a restart repeats the decision.
    fn create_ca(
        &self,
        founders: BTreeMap<PublicKey, NodeName>,
        terms: &TokenTerms,
    ) -> Result<(), EnrollError> {
        let promise = Promise {
            token: self.token.id(),
            founder: self.keys.public(),
            admissions: Some(FirstAdmissions {
                founders,
                token: self.token.id(),
                terms: terms.clone(),
            }),
        };
        promise.save(self.folder)?;
        let authority = CertificateAuthority::new(ClusterId(u64::from_be_bytes(random_bytes())))?
            .cross_signed_by_bootstrap_token(&self.token.keys())?;
        let identity = authority.issue(Arc::clone(self.keys), self.name)?;
        CaKeyStore::open(Some(&self.folder.to_owned()))?.set_current(authority.into())?;
        Ok(save_certificate(self.folder, &identity)?)
    }

    /// Returns false if the cluster does not know this key: the seed had another one when the
    /// founder asked it.
    async fn fetch_certificate(&self, member: SocketAddr) -> Result<bool, EnrollError> {
        let request = certificate_request(self.keys, self.name)?;
        let renew = |_: &_| EnrollmentRequest::Renew {
            request: request.clone(),
        };
        let client = RpcClient::anonymous(self.token.expected_ca())?;
        let (response, server) = client.request(&[member], renew).await?;
        let addresses = vec![server.address];
        match super::check_response(response, server, Arc::clone(self.keys), self.name) {
            Ok((identity, keys)) => {
                FirstVoters { keys, addresses }.save(self.folder)?;
                save_certificate(self.folder, &identity)?;
                Ok(true)
            }
            Err(EnrollError::Refused(Refusal::NotEnrolled)) => Ok(false),
            Err(error) => Err(error),
        }
    }
}

fn describe(obstacle: &Obstacle, stranger: Option<SocketAddr>) -> String {
    match (obstacle, stranger) {
        (Obstacle::Silent(_), Some(address)) => format!(
            "the seed {address} has another token, or is in a cluster that does not know this one; give all machines the same token, and check their clocks"
        ),
        _ => obstacle.to_string(),
    }
}
