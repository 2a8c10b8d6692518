//! Finds out which node responds at an address, and what it knows about the cluster.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use hivemind_core::ids::{ClusterId, PublicKey};
use hivemind_pki::{CertificateAuthority, NodeIdentity};
use rustls::pki_types::CertificateDer;
use tokio::task::JoinSet;

use super::client::{ExpectedCa, RpcClient};
use super::enroll_error::EnrollError;
use super::protocol::{ClusterStatus, EnrollmentRequest, EnrollmentResponse};
use super::server_failure::ServerFailure;

/// The start of a node waits this long for members that may know another process with its key.
const OWN_ADDRESSES_TIMEOUT: Duration = Duration::from_millis(500);

/// Checks that a member of this cluster responds at an address, with a TLS handshake.
///
/// # Errors
/// A description of the failure that continues "the address …".
pub async fn check_reachable(
    identity: &NodeIdentity,
    address: SocketAddr,
) -> Result<Option<PublicKey>, &'static str> {
    let client =
        RpcClient::member(identity).map_err(|_| "cannot be contacted with this certificate")?;
    client
        .check_reachable(address)
        .await
        .map_err(ServerFailure::description)
}

/// The first of these addresses at which a node responds that is not in the cluster of `authority`.
pub(crate) async fn find_other_cluster(
    authority: &CertificateAuthority,
    addresses: Vec<SocketAddr>,
) -> Option<SocketAddr> {
    let client = RpcClient::anonymous(ExpectedCa::Fingerprint(authority.fingerprint())).ok()?;
    let check = |client: Arc<RpcClient>, address: SocketAddr| async move {
        let result = client.check_reachable(address).await;
        matches!(result, Err(ServerFailure::OtherCluster)).then_some(address)
    };
    first_result(call_each(client.for_short_waits(), addresses, check)).await
}

/// Starts one call for each address. Dropping the set ends them.
fn call_each<T: Send + 'static, F: Future<Output = T> + Send + 'static>(
    client: RpcClient,
    addresses: impl IntoIterator<Item = SocketAddr>,
    call: impl Fn(Arc<RpcClient>, SocketAddr) -> F,
) -> JoinSet<T> {
    let client = Arc::new(client);
    let start = |address| call(Arc::clone(&client), address);
    addresses.into_iter().map(start).collect()
}

async fn first_result<T: 'static>(mut calls: JoinSet<Option<T>>) -> Option<T> {
    loop {
        if let Ok(Some(result)) = calls.join_next().await? {
            return Some(result);
        }
    }
}

/// Whether the member with this key responds at an address. The timeout grows with `round_trip`.
pub(crate) async fn answers_at(
    identity: &NodeIdentity,
    address: SocketAddr,
    key: PublicKey,
    round_trip: Duration,
) -> bool {
    let Ok(mut client) = RpcClient::member(identity) else {
        return false;
    };
    client.round_trip = round_trip;
    client
        .connect_to_member(address, key)
        .await
        .inspect_err(|cause| tracing::debug!(%address, %cause, "cannot connect to a member"))
        .is_ok()
}

/// Asks members for the addresses at which the cluster reaches this node. Returns the first
/// response. Empty if none responds soon.
pub async fn own_addresses(identity: &NodeIdentity, members: Vec<SocketAddr>) -> Vec<SocketAddr> {
    let Ok(client) = RpcClient::member(identity) else {
        return Vec::new();
    };
    ask_for_own_addresses(client.for_short_waits(), members).await
}

/// Like [`own_addresses`], with one member and no early retransmissions. All hosts of a ship may
/// start together, and would fill its link.
pub(crate) async fn own_addresses_aboard(
    identity: &NodeIdentity,
    mut members: Vec<SocketAddr>,
) -> Vec<SocketAddr> {
    let Ok(client) = RpcClient::member(identity) else {
        return Vec::new();
    };
    members.truncate(1);
    ask_for_own_addresses(client, members).await
}

async fn ask_for_own_addresses(client: RpcClient, members: Vec<SocketAddr>) -> Vec<SocketAddr> {
    let ask = |client: Arc<RpcClient>, member: SocketAddr| async move {
        match client.ask(member, &EnrollmentRequest::OwnAddresses).await? {
            EnrollmentResponse::OwnAddresses(addresses) => Some(addresses),
            _ => None,
        }
    };
    let first = first_result(call_each(client, members, ask));
    let found = tokio::time::timeout(OWN_ADDRESSES_TIMEOUT, first).await;
    found.ok().flatten().unwrap_or_default()
}

/// Asks the members at these addresses, all at once, whether the cluster works. `roots` are the CAs
/// that the cluster trusted. Returns the responses.
pub async fn ask_members(
    roots: &[CertificateDer<'static>],
    addresses: impl IntoIterator<Item = SocketAddr>,
) -> Result<Vec<(SocketAddr, ClusterStatus)>, EnrollError> {
    let status = |(address, response)| match response {
        EnrollmentResponse::Status(status) => Some((address, status)),
        _ => None,
    };
    let client = RpcClient::anonymous(ExpectedCa::Roots(roots.to_vec()))?;
    Ok(ask_all(client, addresses, EnrollmentRequest::Status)
        .await
        .into_iter()
        .filter_map(status)
        .collect())
}

pub(super) async fn ask_all(
    client: RpcClient,
    addresses: impl IntoIterator<Item = SocketAddr>,
    request: EnrollmentRequest,
) -> Vec<(SocketAddr, EnrollmentResponse)> {
    let requests = call_each(client, addresses, |client, address| {
        let request = request.clone();
        async move { Some((address, client.ask(address, &request).await?)) }
    });
    requests.join_all().await.into_iter().flatten().collect()
}

/// The first of these addresses at which a node of this cluster hears a leader. Any CA is accepted,
/// so use the response only to refuse.
///
/// # Errors
/// [`EnrollError`] if a socket cannot be opened.
pub async fn find_working_member(
    cluster: ClusterId,
    addresses: BTreeSet<SocketAddr>,
) -> Result<Option<SocketAddr>, EnrollError> {
    let client = RpcClient::anonymous(ExpectedCa::Any)?;
    let requests = call_each(client, addresses, |client, address| async move {
        let answer = client.call(address, |_| EnrollmentRequest::Status).await;
        let Ok((EnrollmentResponse::Status(status), server)) = answer else {
            return None;
        };
        (server.cluster == cluster && status.has_leader).then_some(address)
    });
    Ok(requests.join_all().await.into_iter().flatten().next())
}
