//! Finds a cluster that still works, although a backup knows none of its present CAs.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;

use hivemind_core::ids::ClusterId;

use super::enrollment_client::{EnrollmentClient, ExpectedCa};
use super::error::EnrollError;

/// The first of these addresses at which a node of this cluster hears a leader. Any CA is accepted,
/// so use the answer only to refuse.
///
/// # Errors
/// [`EnrollError`] if a socket cannot be opened.
pub async fn find_working_member(
    cluster: ClusterId,
    addresses: BTreeSet<SocketAddr>,
) -> Result<Option<SocketAddr>, EnrollError> {
    let client = Arc::new(EnrollmentClient::anonymous(ExpectedCa::Any)?);
    let mut requests = tokio::task::JoinSet::new();
    for address in addresses {
        let client = Arc::clone(&client);
        // Not supervised: this function waits for the result.
        requests.spawn(async move {
            client
                .hears_leader(address, cluster)
                .await
                .then_some(address)
        });
    }
    Ok(requests.join_all().await.into_iter().flatten().next())
}
