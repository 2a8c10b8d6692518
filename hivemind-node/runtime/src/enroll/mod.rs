//! Enrollment: how a node gets its first certificate with a join token, and later renews it.
//!
//! The node generates its own key, and the private key never leaves the node. It sends a
//! certificate request to a voter, over the port for peers but with a separate ALPN protocol. The
//! voter proposes the enrollment to the Raft group, and then signs the certificate.
//!
//! The join token contains the fingerprint of the CA, by which the node verifies the voter. The
//! node proves that it has the token with a signature of the token's key. This signature is bound
//! to the connection, so an eavesdropper cannot use it.

pub(crate) mod bootstrap;
pub(crate) mod ca_key_store;
mod ca_key_sync;
mod certificate_addresses;
mod certificate_file;
mod certificate_renewal;
pub(crate) mod distrust;
mod issuer;
mod join_token;
mod token_request;
mod trusted_roots;

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use hivemind_core::ids::{NodeName, PublicKey};
use hivemind_core::keys::Keys;
use hivemind_core::storage::RecoveredState;
use hivemind_core::wire::access::{Enrollment, SignedEnrollment};
use hivemind_core::wire::member_info::RoleSpec;
use hivemind_pki::node_keys::Ed25519Keys;
use hivemind_pki::{CertificateFileError, NodeIdentity, certificate_request, parse_spiffe_cluster};
use hivemind_storage::Storage;
use rustls::pki_types::CertificateDer;

use crate::rpc::client::{RpcClient, VerifiedServer};
pub use crate::rpc::enroll_error::EnrollError;
pub use crate::rpc::member_checks::{ask_members, check_reachable, own_addresses};
pub use crate::rpc::protocol::ClusterStatus;
use crate::rpc::protocol::{EnrollmentRequest, EnrollmentResponse, MAX_CERTIFICATES, MAX_VOTERS};
pub use crate::rpc::region_copies::{ask_for_copies, likely_hosts_of_copies};
pub use bootstrap::take_part_in_founding;
pub(crate) use ca_key_sync::CaKeySync;
pub use certificate_addresses::certifiable_addresses;
use certificate_file::save_ephemeral;
pub(crate) use certificate_file::{
    FILE as CERTIFICATE_FILE, load_token_site, remove_certificate, save_token_site,
};
pub use certificate_file::{
    FirstVoters, first_voter_addresses, has_certificate, is_ephemeral, load_certificate,
    save_certificate,
};
pub(crate) use certificate_renewal::CertificateRenewal;
pub(crate) use issuer::Issuer;
pub use join_token::{
    JoinToken, MAX_FOUNDERS, MAX_TOKEN_ADDRESSES, OtherSiteError, TokenError, TokenFileError,
};
pub use token_request::{JoinTokenRequest, role_permissions};
pub use trusted_roots::{ca_certificate, is_issued_by};

/// Enrolls a new host with a join token.
///
/// Creates the data directory and a key if they are missing, requests a certificate for `name` and
/// `roles`, and saves it in the directory. To join the cluster, start a node with this directory.
///
/// `voter` requests that the node may become a voter. Retrying the call after a failure does not
/// consume another use of the token.
///
/// # Errors
/// [`EnrollError`].
pub async fn enroll(
    folder: &Path,
    token: &JoinToken,
    name: &NodeName,
    roles: &[RoleSpec],
    voter: bool,
) -> Result<NodeIdentity, EnrollError> {
    let (storage, recovered, keys) = open_folder(folder).await?;
    let (identity, first_voters) = enroll_with_token(token, keys, name, roles, voter).await?;
    // The node could not start with this certificate, and may still work with its current one.
    let is_foreign = recovered
        .identity
        .is_some_and(|stored| Some(stored.cluster) != identity.cluster());
    if is_foreign
        && has_certificate(folder)
        && let Some(&address) = first_voters.addresses.first()
    {
        return Err(EnrollError::OtherCa { address });
    }
    save_enrollment(folder, token, &identity, &first_voters)?;
    drop(storage);
    Ok(identity)
}

/// Saves what a host has got for its token. The certificate comes last, because it marks the end.
pub(crate) fn save_enrollment(
    folder: &Path,
    token: &JoinToken,
    identity: &NodeIdentity,
    first_voters: &FirstVoters,
) -> Result<(), CertificateFileError> {
    bootstrap::Promise::remove(folder)?;
    first_voters.save(folder)?;
    save_ephemeral(folder, token.is_ephemeral())?;
    save_token_site(folder, token.site())?;
    save_certificate(folder, identity)
}

/// Creates the data directory and a key if they are missing. The storage keeps the directory locked.
async fn open_folder(
    folder: &Path,
) -> Result<(Storage, RecoveredState, Arc<Ed25519Keys>), EnrollError> {
    let generated_key = Ed25519Keys::generate()?;
    let data_folder = folder.to_owned();
    let open = move || {
        let new_key = || generated_key.pkcs8().to_vec();
        hivemind_storage::refuse_newer_data(&data_folder)?;
        Storage::open(&data_folder, &new_key)
    };
    let (storage, recovered, key) = tokio::task::spawn_blocking(open)
        .await
        .expect("opening a folder neither panics nor is aborted")?;
    let keys = Arc::new(Ed25519Keys::from_pkcs8(key.as_pkcs8())?);
    Ok((storage, recovered, keys))
}

/// Enrolls a key with a join token. Returns the identity with its first certificate, and the
/// voters.
pub(crate) async fn enroll_with_token(
    token: &JoinToken,
    keys: Arc<Ed25519Keys>,
    name: &NodeName,
    roles: &[RoleSpec],
    voter: bool,
) -> Result<(NodeIdentity, FirstVoters), EnrollError> {
    if token.addresses().is_empty() && token.other_members.is_empty() {
        return Err(EnrollError::NoSeeds);
    }
    let secret = token.keys();
    let request = certificate_request(&keys, name)?;
    let create_request = |peer: &VerifiedServer| {
        let enrollment = Enrollment {
            cluster: peer.cluster,
            token: secret.public(),
            key: keys.public(),
            name: name.clone(),
            roles: roles.to_vec(),
            voter,
            channel: peer.channel,
        };
        EnrollmentRequest::Enroll {
            enrollment: SignedEnrollment::new(enrollment, &secret, &*keys).into(),
            request: request.clone(),
        }
    };
    let client = RpcClient::anonymous(token.expected_ca())?;
    let (response, peer) = client
        .request_from_either(token.addresses(), &token.other_members, create_request)
        .await?;
    let mut addresses = token.addresses().to_vec();
    if !addresses.contains(&peer.address) {
        addresses.insert(0, peer.address);
    }
    let (identity, keys) = check_response(response, peer, keys, name)?;
    Ok((identity, FirstVoters { keys, addresses }))
}

/// Requests a new certificate for an enrolled key from the voters at `addresses`.
pub async fn renew_certificate(
    identity: &NodeIdentity,
    name: &NodeName,
    addresses: &[SocketAddr],
) -> Result<NodeIdentity, EnrollError> {
    let request = certificate_request(identity.keys(), name)?;
    let client = RpcClient::member_or_anonymous(identity)?;
    let (response, peer) = client
        .request(addresses, |_| EnrollmentRequest::Renew {
            request: request.clone(),
        })
        .await?;
    Ok(check_response(response, peer, identity.keys().clone(), name)?.0)
}

/// Checks that the response has a certificate from a trusted CA for this key and name. The server
/// can be any member, so the response is not trusted. Only a voter can issue a certificate for this
/// key, so its list of voters is trusted too.
fn check_response(
    response: EnrollmentResponse,
    peer: VerifiedServer,
    keys: Arc<Ed25519Keys>,
    name: &NodeName,
) -> Result<(NodeIdentity, Vec<PublicKey>), EnrollError> {
    let VerifiedServer { cluster, roots, .. } = peer;
    let (chain, voters): (Vec<_>, _) = match response {
        EnrollmentResponse::Issued { chain, voters }
            if chain.len() <= MAX_CERTIFICATES && voters.len() <= MAX_VOTERS =>
        {
            (
                chain.into_iter().map(CertificateDer::from).collect(),
                voters,
            )
        }
        EnrollmentResponse::Refused(refusal) => return Err(EnrollError::Refused(refusal)),
        _ => return Err(EnrollError::UnexpectedResponse),
    };
    let uri_names = chain
        .first()
        .map(certificate_file::uri_names)
        .unwrap_or_default();
    let has_name = uri_names.iter().any(|id| {
        parse_spiffe_cluster(id) == Some(cluster) && id.ends_with(&format!("/node/{name}"))
    });
    let has_key = chain.first().and_then(hivemind_pki::certificate_key) == Some(keys.public());
    let identity = NodeIdentity::from_parts(keys, chain, roots);
    if has_key && has_name && identity.validity().is_some() {
        Ok((identity, voters))
    } else {
        Err(EnrollError::UnexpectedResponse)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use hivemind_core::ids::{ClusterId, Digest256};
    use hivemind_core::wire::access::{Label, NodePermissions};
    use hivemind_core::wire::command::Refusal;

    use super::*;
    use crate::node::Node;
    use hivemind_pki::CertificateAuthority;

    /// The first server may be any member, and could replay the enrollment at another one.
    #[tokio::test]
    async fn a_replayed_enrollment_is_rejected_on_another_connection() {
        let cluster = ClusterId(5);
        let first_voter = Node::builder(NodeName::new("v1").unwrap())
            .in_memory()
            .listen("127.0.0.1:0".parse().unwrap());
        let first_voter = first_voter
            .new_cluster(CertificateAuthority::new(cluster).unwrap())
            .start()
            .await
            .unwrap();
        first_voter
            .handle()
            .wait_for_status(|status| status.machine.leader.is_some())
            .await
            .unwrap();
        first_voter.handle().wait_for_view(|_| true).await.unwrap();
        let token_request = JoinTokenRequest {
            label: Label::new("t").unwrap(),
            permissions: NodePermissions::default(),
            ttl: Duration::from_secs(60),
            uses: 1,
        };
        let token = first_voter
            .handle()
            .create_token(token_request)
            .await
            .unwrap();

        let secret = token.keys();
        let keys = Ed25519Keys::generate().unwrap();
        let name = NodeName::new("web1").unwrap();
        let request = certificate_request(&keys, &name).unwrap();
        let enrollment = |channel| Enrollment {
            cluster,
            token: secret.public(),
            key: keys.public(),
            name: name.clone(),
            roles: Vec::new(),
            voter: false,
            channel,
        };
        let signed = |channel| Box::new(SignedEnrollment::new(enrollment(channel), &secret, &keys));
        let client = RpcClient::anonymous(token.expected_ca()).unwrap();
        let replayed = |_: &VerifiedServer| EnrollmentRequest::Enroll {
            enrollment: signed(Digest256([7; 32])),
            request: request.clone(),
        };
        let (response, _) = client.request(token.addresses(), replayed).await.unwrap();
        assert!(matches!(
            response,
            EnrollmentResponse::Refused(Refusal::BadProof)
        ));
        let fresh = |peer: &VerifiedServer| EnrollmentRequest::Enroll {
            enrollment: signed(peer.channel),
            request: request.clone(),
        };
        let (response, _) = client.request(token.addresses(), fresh).await.unwrap();
        assert!(matches!(response, EnrollmentResponse::Issued { .. }));
        first_voter.stop().await;
    }
}
