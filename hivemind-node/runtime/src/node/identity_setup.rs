//! Opens a node's storage and prepares its key and certificate before it starts.

use std::path::PathBuf;
use std::sync::Arc;

use hivemind_core::ids::{ClusterId, NodeName};
use hivemind_core::keys::Keys;
use hivemind_core::storage::RecoveredState;
use hivemind_core::wire::member_info::RoleSpec;
use hivemind_core::wire::site::SiteName;
use hivemind_pki::node_keys::Ed25519Keys;
use hivemind_pki::{CertificateAuthority, NodeIdentity};
use hivemind_storage::{NodeKey, Storage};

use super::error::NodeStartError;
use crate::enroll::ca_key_store::CaKeyStore;
use crate::enroll::{self, FirstVoters, JoinToken};
use crate::seeds::{Seed, resolve_all};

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

pub(super) async fn prepare_identity(
    source: IdentitySource,
    key: &NodeKey,
    name: &NodeName,
    folder: Option<&PathBuf>,
    roles: &[RoleSpec],
    voter: bool,
    seeds: &[Seed],
) -> Result<PreparedIdentity, NodeStartError> {
    let keys = Arc::new(Ed25519Keys::from_pkcs8(key.as_pkcs8())?);
    match source {
        IdentitySource::Identity(identity) if identity.public() == keys.public() => {
            Ok(PreparedIdentity {
                identity,
                ca_keys: None,
                first_voters: FirstVoters::default(),
                is_ephemeral: false,
            })
        }
        IdentitySource::Identity(_) => Err(NodeStartError::OtherKey(name.clone())),
        IdentitySource::CertificateAuthority(authority) => {
            let identity = authority.issue(keys, name)?;
            let ca_keys = Some(Arc::new(CaKeyStore::external(authority)));
            Ok(PreparedIdentity {
                identity,
                ca_keys,
                first_voters: FirstVoters::default(),
                is_ephemeral: false,
            })
        }
        IdentitySource::DataFolder(first) => {
            load_or_obtain_certificate(first, keys, name, folder, roles, voter, seeds).await
        }
    }
}

async fn load_or_obtain_certificate(
    first: FirstCertificate,
    keys: Arc<Ed25519Keys>,
    name: &NodeName,
    folder: Option<&PathBuf>,
    roles: &[RoleSpec],
    voter: bool,
    seeds: &[Seed],
) -> Result<PreparedIdentity, NodeStartError> {
    let ca_keys = Arc::new(CaKeyStore::open(folder)?);
    if let Some(folder) = folder
        && let Some(identity) = enroll::load_certificate(folder, &keys)?
    {
        return Ok(PreparedIdentity {
            identity,
            ca_keys: Some(ca_keys),
            first_voters: FirstVoters::load(folder),
            is_ephemeral: enroll::is_ephemeral(folder),
        });
    }
    let token = match first {
        FirstCertificate::None => return Err(NodeStartError::NoCertificate(name.clone())),
        FirstCertificate::NewCluster(authority) => {
            let identity = authority.issue(keys, name)?;
            ca_keys.set_current(authority)?;
            if let Some(folder) = folder {
                enroll::save_certificate(folder, &identity)?;
            }
            return Ok(PreparedIdentity {
                identity,
                ca_keys: Some(ca_keys),
                first_voters: FirstVoters::default(),
                is_ephemeral: false,
            });
        }
        FirstCertificate::Token(token) => token,
        FirstCertificate::TokenFile(path) => JoinToken::read(&path)?,
    };
    let token = token.with_seeds(resolve_all(seeds).await);
    let (identity, first_voters) =
        enroll::enroll_with_token(&token, keys, name, roles, voter).await?;
    if let Some(folder) = folder {
        first_voters.save(folder)?;
        enroll::save_ephemeral(folder, token.is_ephemeral())?;
        enroll::save_token_site(folder, token.site())?;
        enroll::save_certificate(folder, &identity)?;
    }
    Ok(PreparedIdentity {
        identity,
        ca_keys: Some(ca_keys),
        first_voters,
        is_ephemeral: token.is_ephemeral(),
    })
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
