//! The connections between the holders of a bootstrap token, on the port that their nodes use later.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use hivemind_core::bootstrap::SeedStatus;
use hivemind_pki::NodeIdentity;
use hivemind_transport::{Transport, peer_public_key};
use quinn::{Connection, VarInt};
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::enroll::{EnrollError, JoinToken};
use crate::rpc::client::RpcClient;
use crate::rpc::error::{Cause, within};
use crate::rpc::protocol::{EnrollmentRequest, EnrollmentResponse, receive_request, send_message};

/// The time for a handshake, a request and its response.
const EXCHANGE_TIMEOUT: Duration = Duration::from_secs(2);
/// The number of requests that a machine handles at a time. Further clients ask again.
const MAX_REQUESTS: usize = 64;

/// What the seeds have said in one round.
pub(super) enum Round {
    /// The cluster of the token runs at this address.
    Founded(SocketAddr),
    NotFounded {
        statuses: BTreeMap<SocketAddr, SeedStatus>,
        /// A seed with another token, or in another cluster.
        stranger: Option<SocketAddr>,
    },
}

pub(super) struct SeedClient {
    /// For holders of the token.
    holder: RpcClient,
    /// For members of its cluster.
    newcomer: RpcClient,
}

impl SeedClient {
    /// `identity` is from the temporary CA of the token.
    pub(super) fn new(token: &JoinToken, identity: &NodeIdentity) -> Result<Self, EnrollError> {
        Ok(SeedClient {
            holder: RpcClient::member(identity)?.for_short_waits(),
            newcomer: RpcClient::anonymous(token.expected_ca())?,
        })
    }

    pub(super) async fn ask_all(self: &Arc<Self>, seeds: &BTreeSet<SocketAddr>) -> Round {
        let mut requests = JoinSet::new();
        for &address in seeds {
            let client = Arc::clone(self);
            // Not supervised: it ends with this function.
            requests.spawn(async move {
                let exchange = client
                    .holder
                    .call(address, |_| EnrollmentRequest::SeedStatus);
                (address, within(EXCHANGE_TIMEOUT, exchange).await)
            });
        }
        let mut statuses = BTreeMap::new();
        let mut strangers = BTreeSet::new();
        while let Some(ended) = requests.join_next().await {
            match ended.expect("a request neither panics nor is aborted") {
                (address, Ok((EnrollmentResponse::SeedStatus(status), _))) => {
                    statuses.insert(address, status);
                }
                // One at a time, because members limit the connections from one address.
                (address, Err(Cause::OtherCa)) => {
                    if self.newcomer.check_reachable(address).await.is_ok() {
                        return Round::Founded(address);
                    }
                    strangers.insert(address);
                }
                _ => {}
            }
        }
        Round::NotFounded {
            statuses,
            stranger: strangers.pop_first(),
        }
    }
}

/// Tells the other holders of the token this machine's status.
pub(super) async fn serve(
    transport: &Transport,
    status: watch::Receiver<SeedStatus>,
) -> Infallible {
    let mut connections = transport.accept_enrollments(MAX_REQUESTS);
    let mut requests = JoinSet::new();
    while let Some(connection) = connections.recv().await {
        while requests.try_join_next().is_some() {}
        // Only a holder of the token has a certificate of the temporary CA.
        if peer_public_key(&connection).is_some() && requests.len() < MAX_REQUESTS {
            let status = status.borrow().clone();
            // Not supervised: one request, which the client retries.
            requests.spawn(async move {
                if let Err(cause) = within(EXCHANGE_TIMEOUT, respond(&connection, status)).await {
                    tracing::debug!(%cause, "cannot respond to a seed");
                }
            });
        }
    }
    // The other seeds, and this one itself, report it as silent.
    std::future::pending().await
}

async fn respond(connection: &Connection, status: SeedStatus) -> Result<(), Cause> {
    connection.set_max_concurrent_bi_streams(VarInt::from_u32(1));
    let (mut send, mut receive) = connection.accept_bi().await?;
    let response = match receive_request(&mut receive).await? {
        EnrollmentRequest::SeedStatus => EnrollmentResponse::SeedStatus(status),
        _ => EnrollmentResponse::RetryLater,
    };
    send_message(&mut send, &response).await?;
    // Closing the connection now would discard the response. The client closes it.
    connection.closed().await;
    Ok(())
}
