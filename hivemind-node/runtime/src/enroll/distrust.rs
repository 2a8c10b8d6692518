//! Lets the shore know that a ship does not trust its CA. The ship ends each handshake before it
//! has shown its own certificate.
//!
//! So it connects once without verifying the server, and sends only its key and a signature for
//! this connection. It ignores the response.

use std::net::SocketAddr;

use hivemind_core::ids::Digest256;
use hivemind_core::keys::{Keys, hash};
use hivemind_pki::NodeIdentity;

use crate::rpc::client::{ExpectedCa, RpcClient, VerifiedServer};
use crate::rpc::enroll_error::EnrollError;
use crate::rpc::protocol::EnrollmentRequest;
use crate::rpc::server_failure::ServerFailure;

/// What a host signs. The signature is of no use on another connection.
pub(crate) fn digest(channel: &Digest256) -> Digest256 {
    hash(&[b"hivemind distrust 1\0", &channel.0])
}

/// A server whose CA has made a renewal fail.
pub(super) fn distrusted_server(error: &EnrollError) -> Option<SocketAddr> {
    match error {
        EnrollError::OtherCa { address } => Some(*address),
        // This variant has only the description of each failure.
        EnrollError::NoDecision(results) => results
            .iter()
            .find(|(_, why)| *why == ServerFailure::OtherCluster.description())
            .map(|(address, _)| *address),
        _ => None,
    }
}

/// Tells a server that this node does not trust its CA. If that fails, the next attempt to renew
/// retries it.
pub(super) async fn report(identity: &NodeIdentity, address: SocketAddr) {
    let Ok(client) = RpcClient::anonymous(ExpectedCa::Any) else {
        return;
    };
    let request = |server: &VerifiedServer| EnrollmentRequest::Distrust {
        key: identity.public(),
        signature: identity.keys().sign(&digest(&server.channel)),
    };
    let _result = client.call(address, request).await;
}
