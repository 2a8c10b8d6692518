//! Lets the shore know that a ship does not trust its CA. The ship ends each handshake before it
//! has shown its own certificate.
//!
//! So it connects once without verifying the server, and sends only its key and a signature for
//! this connection. It ignores the response.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use hivemind_core::ids::Digest256;
use hivemind_core::keys::{Keys, hash};
use hivemind_core::view::View;
use hivemind_core::wire::feature::V0_1_3;
use hivemind_pki::NodeIdentity;
use tokio::time::Instant;

use crate::rpc::client::{ExpectedCa, RpcClient, VerifiedServer};
use crate::rpc::enroll_error::EnrollError;
use crate::rpc::protocol::EnrollmentRequest;
use crate::rpc::server_failure::ServerFailure;

/// A host that has missed only one rotation renews its certificate within this time.
const RENEWAL_TIME: Duration = Duration::from_secs(30);
/// Failed handshakes belong together unless they are this far apart.
const MAX_PAUSE: Duration = Duration::from_secs(60);
/// The maximum number of ships that a problem names.
const MAX_NAMED: usize = 5;

/// What a host signs. The signature is of no use on another connection.
pub(crate) fn digest(channel: &Digest256) -> Digest256 {
    hash(&[b"hivemind distrust 1\0", &channel.0])
}

/// A server whose CA has made a renewal fail.
pub(super) fn distrusted_server(error: &EnrollError) -> Option<SocketAddr> {
    match error {
        EnrollError::OtherCa { address } => Some(*address),
        // This exported variant is frozen, and has only the description of each failure.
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
    client.tell(address, request).await;
}

/// Version 0.1.2 reports nothing. A voter sees only that handshakes keep failing while such ships
/// are away.
#[derive(Debug, Default)]
pub(super) struct FailedHandshakes {
    count: u64,
    /// When the first and the last one of the current series were noticed.
    series: Option<(Instant, Instant)>,
}

impl FailedHandshakes {
    /// `count` is the total number of handshakes that have failed because of a CA.
    pub(super) fn problem(&mut self, count: u64, view: &View, now: Instant) -> Option<String> {
        self.series
            .take_if(|(_, last)| now.duration_since(*last) > MAX_PAUSE);
        if count > std::mem::replace(&mut self.count, count) {
            self.series = Some((self.series.map_or(now, |(first, _)| first), now));
        }
        let (first, last) = self.series?;
        let state = &view.cluster_state;
        if last.duration_since(first) < RENEWAL_TIME
            || !state.is_voter(view.node)
            || state.trusted_cas().current().is_none()
        {
            return None;
        }
        let away = view
            .members()
            .filter(|member| member.is_aboard() && state.has_failed(member.node));
        let old = away.filter(|member| {
            member
                .features
                .iter()
                .all(|feature| feature.as_str() != V0_1_3)
        });
        let ships: BTreeSet<&str> = old.filter_map(|member| member.site()).collect();
        if ships.is_empty() {
            return None;
        }
        let ships = Vec::from_iter(ships.into_iter().take(MAX_NAMED)).join(", ");
        Some(format!(
            "a host cannot connect because of the CA. A ship that is away ({ships}) has probably \
             missed two rotations. Create a token with its roles and grants. On each of its \
             hosts, stop the daemon, delete only certificate.pem from the data directory, and \
             run `hivemind join TOKEN`. Its queued events stay"
        ))
    }
}
