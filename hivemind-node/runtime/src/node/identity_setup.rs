//! Opens a node's storage and prepares its key and certificate before it starts.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use hivemind_core::ids::{ClusterId, NodeName};
use hivemind_core::keys::Keys;
use hivemind_core::storage::RecoveredState;
use hivemind_core::wire::member_info::RoleSpec;
use hivemind_core::wire::site::SiteName;
use hivemind_pki::node_keys::Ed25519Keys;
use hivemind_pki::{CertificateAuthority, NodeIdentity};
use hivemind_storage::{NodeKey, Storage};
use tokio::time::Instant;

use super::error::NodeStartError;
use crate::enroll::bootstrap::{Candidate, Promise};
use crate::enroll::ca_key_store::CaKeyStore;
use crate::enroll::{self, EnrollError, FirstVoters, JoinToken};
use crate::seeds::{Seed, resolve_all};

/// A start with a bootstrap token waits this long for the other seeds.
const FOUNDING_TIMEOUT: Duration = Duration::from_mins(2);

/// Where a node stores its data.
pub(super) enum StorageLocation {
    Folder(PathBuf),
    Memory,
}

pub(super) type OpenedStorage = (Storage, RecoveredState, NodeKey);

/// Where a node's key and certificate come from.
pub(super) enum IdentitySource {
    Identity(NodeIdentity),
    CertificateAuthority(Arc<CertificateAuthority>),
    /// The data directory. If it has no certificate yet, the node gets one from this source.
    DataFolder(FirstCertificate),
}

/// Where a node gets its first certificate from.
pub(super) enum FirstCertificate {
    None,
    Token(JoinToken),
    TokenFile(PathBuf),
    /// The node creates a cluster with this CA, and keeps the CA in its data directory.
    NewCluster(Arc<CertificateAuthority>),
}

/// The site that the join token gives a node, now or at an earlier start. A new node must not have
/// another one as its `own`.
pub(super) fn site_of_token(
    source: &IdentitySource,
    location: &StorageLocation,
    own: Option<&SiteName>,
) -> Result<Option<SiteName>, NodeStartError> {
    if let StorageLocation::Folder(folder) = location
        && enroll::has_certificate(folder)
    {
        return Ok(enroll::load_token_site(folder));
    }
    let token = match source {
        IdentitySource::DataFolder(FirstCertificate::Token(token)) => Some(token.clone()),
        // The enrollment reports a bad file, after any error of the data directory.
        IdentitySource::DataFolder(FirstCertificate::TokenFile(path)) => JoinToken::read(path).ok(),
        _ => None,
    };
    let Some(token) = token else { return Ok(None) };
    token.check_site(own)?;
    Ok(token.site().cloned())
}

/// Opens the storage on a blocking thread. A new data directory gets the key of `identity`, or a
/// new one.
pub(super) async fn open_storage(
    location: StorageLocation,
    identity: &IdentitySource,
) -> Result<OpenedStorage, NodeStartError> {
    let new = match identity {
        IdentitySource::Identity(identity) => identity.keys().clone(),
        IdentitySource::CertificateAuthority(_) | IdentitySource::DataFolder(_) => {
            Arc::new(Ed25519Keys::generate()?)
        }
    };
    let open = move || {
        let new_key = || new.pkcs8().to_vec();
        match location {
            StorageLocation::Folder(folder) => hivemind_storage::refuse_newer_data(&folder)
                .and_then(|()| Storage::open(&folder, &new_key)),
            StorageLocation::Memory => Ok(Storage::in_memory(&new_key)),
        }
    };
    Ok(tokio::task::spawn_blocking(open)
        .await
        .expect("opening the storage does not panic and is not aborted")?)
}

/// The node's key and certificate, and the CA's keys if the node may issue certificates.
pub(super) struct PreparedIdentity {
    pub(super) identity: NodeIdentity,
    pub(super) ca_keys: Option<Arc<CaKeyStore>>,
    /// The voters at the time of the enrollment. Empty if they are unknown.
    pub(super) first_voters: FirstVoters,
    pub(super) is_ephemeral: bool,
}

impl PreparedIdentity {
    /// For a node that has its certificate without a join token.
    fn not_enrolled(identity: NodeIdentity, ca_keys: Option<Arc<CaKeyStore>>) -> Self {
        PreparedIdentity {
            identity,
            ca_keys,
            first_voters: FirstVoters::default(),
            is_ephemeral: false,
        }
    }
}

/// What a node asks for with its join token.
pub(super) struct Applicant<'a> {
    pub(super) name: &'a NodeName,
    pub(super) folder: Option<&'a PathBuf>,
    /// Whether it has never been a member.
    pub(super) is_new: bool,
    pub(super) roles: &'a [RoleSpec],
    pub(super) voter: bool,
    pub(super) listen: SocketAddr,
    pub(super) seeds: &'a [Seed],
}

pub(super) async fn prepare_identity(
    source: IdentitySource,
    key: &NodeKey,
    applicant: &Applicant<'_>,
) -> Result<PreparedIdentity, NodeStartError> {
    let name = applicant.name;
    let keys = Arc::new(Ed25519Keys::from_pkcs8(key.as_pkcs8())?);
    match source {
        IdentitySource::Identity(identity) if identity.public() == keys.public() => {
            Ok(PreparedIdentity::not_enrolled(identity, None))
        }
        IdentitySource::Identity(_) => Err(NodeStartError::OtherKey(name.clone())),
        IdentitySource::CertificateAuthority(authority) => {
            let identity = authority.issue(keys, name)?;
            let ca_keys = Some(Arc::new(CaKeyStore::external(authority)));
            Ok(PreparedIdentity::not_enrolled(identity, ca_keys))
        }
        IdentitySource::DataFolder(first) => {
            load_or_obtain_certificate(first, keys, applicant).await
        }
    }
}

async fn load_or_obtain_certificate(
    first: FirstCertificate,
    keys: Arc<Ed25519Keys>,
    applicant: &Applicant<'_>,
) -> Result<PreparedIdentity, NodeStartError> {
    let Applicant { name, folder, .. } = *applicant;
    if let Some(stored) = load_identity(folder, &keys)? {
        return Ok(stored);
    }
    let token = match first {
        FirstCertificate::None => return Err(NodeStartError::NoCertificate(name.clone())),
        FirstCertificate::NewCluster(authority) => {
            let identity = authority.issue(keys, name)?;
            let ca_keys = Arc::new(CaKeyStore::open(folder)?);
            ca_keys.set_current(authority)?;
            if let Some(folder) = folder {
                Promise::remove(folder)?;
                enroll::save_certificate(folder, &identity)?;
            }
            return Ok(PreparedIdentity::not_enrolled(identity, Some(ca_keys)));
        }
        FirstCertificate::Token(token) => token,
        FirstCertificate::TokenFile(path) => JoinToken::read(&path)?,
    };
    wait_until_founded(&token, &keys, applicant).await?;
    if let Some(founder) = load_identity(folder, &keys)? {
        return Ok(founder);
    }
    let token = token.with_seeds(resolve_all(applicant.seeds).await);
    let voter = applicant.voter && !token.is_bootstrap();
    let ca_keys = Arc::new(CaKeyStore::open(folder)?);
    let (identity, first_voters) =
        enroll::enroll_with_token(&token, keys, name, applicant.roles, voter).await?;
    if let Some(folder) = folder {
        enroll::save_enrollment(folder, &token, &identity, &first_voters)?;
    }
    Ok(PreparedIdentity {
        identity,
        ca_keys: Some(ca_keys),
        first_voters,
        is_ephemeral: token.is_ephemeral(),
    })
}

/// `None` if there is no data directory with a certificate.
fn load_identity(
    folder: Option<&PathBuf>,
    keys: &Arc<Ed25519Keys>,
) -> Result<Option<PreparedIdentity>, NodeStartError> {
    let Some(folder) = folder else {
        return Ok(None);
    };
    let Some(identity) = enroll::load_certificate(folder, keys)? else {
        return Ok(None);
    };
    Ok(Some(PreparedIdentity {
        identity,
        ca_keys: Some(Arc::new(CaKeyStore::open(Some(folder))?)),
        first_voters: FirstVoters::load(folder),
        is_ephemeral: enroll::is_ephemeral(folder),
    }))
}

/// Returns at once unless this is a bootstrap token. Afterwards, a founder has its certificate.
async fn wait_until_founded(
    token: &JoinToken,
    keys: &Arc<Ed25519Keys>,
    applicant: &Applicant<'_>,
) -> Result<(), EnrollError> {
    // Without a disk, a node could not keep its promise.
    let (Some(folder), true) = (applicant.folder, applicant.is_new) else {
        return Ok(());
    };
    if token.is_bootstrap() && applicant.seeds.is_empty() {
        return Err(EnrollError::NoSeeds);
    }
    let candidate = Candidate {
        folder,
        token,
        keys,
        name: applicant.name,
        listen: applicant.listen,
        seeds: applicant.seeds,
    };
    let deadline = Instant::now() + FOUNDING_TIMEOUT;
    let mut logged = String::new();
    loop {
        match candidate.attempt().await {
            Err(EnrollError::NotFounded(reason)) if Instant::now() < deadline => {
                if reason != logged {
                    tracing::warn!(node = %applicant.name, "waiting for the cluster: {reason}");
                    logged = reason;
                }
            }
            result => return result.map(drop),
        }
    }
}

/// Checks that the certificate and the stored data belong to the same cluster. Returns the cluster.
pub(super) fn check_cluster(
    identity: &NodeIdentity,
    recovered: &RecoveredState,
) -> Result<ClusterId, NodeStartError> {
    let expected = identity.cluster().ok_or(NodeStartError::NoAuthority)?;
    match recovered.identity.as_ref().map(|identity| identity.cluster) {
        Some(found) if found != expected => Err(NodeStartError::OtherCluster { found, expected }),
        Some(_) | None => Ok(expected),
    }
}
