//! The server side of enrollment. Voters that have the CA key issue certificates. Other nodes
//! redirect clients to the voters.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use hivemind_core::ids::{GroupId, NodeName, PublicKey};
use hivemind_core::keys::Keys as _;
use hivemind_core::machine::{HostCopies, MachineInput};
use hivemind_core::view::View;
use hivemind_core::wire::access::SignedEnrollment;
use hivemind_core::wire::command::{Outcome, Refusal};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::region::RegionName;
use hivemind_net::FairSlotPool;
use hivemind_pki::node_keys::Ed25519Keys;
use hivemind_pki::{CertificateAuthority, certificate_key, verify_certificate_request};
use hivemind_supervisor::TaskTracker;
use hivemind_transport::{extended_timeout, peer_certificate, peer_public_key, round_trip};
use quinn::{Connection, SendStream, VarInt};
use rustls::pki_types::CertificateDer;
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout};

use super::certificate_addresses::certificate_addresses;
use super::certificate_renewal::{is_clock_ahead, is_clock_behind};
use super::distrust;
use super::enrollment_client::voter_addresses;
use super::enrollment_limiter::{EnrollmentLimiter, EnrollmentPermit, EnrollmentSource};
use super::file_sharing::share_files;
use super::protocol::{
    BACKUP_TIMEOUT, CopyAnswer, CopyDetails, EnrollmentRequest, EnrollmentResponse, MAX_COPIES,
    MAX_DETAILED_COPIES, MAX_VOTERS, channel_binding, receive_request, send_message,
};
use super::tunnel::accept_tunnels;
use crate::ca_key_store::CaKeyStore;
use crate::handle::NodeHandle;

/// Maximum time for a client to send its request, and to read the response.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(2);
/// Maximum time to handle a request. The Raft group gives up a proposal after 5 s.
const DECISION_TIMEOUT: Duration = Duration::from_secs(8);
const RECEIVE_WINDOW: u32 = 64 << 10;
/// The number of connections with tunnels: of all members, and of one.
const TUNNEL_CONNECTIONS: (usize, usize) = (10_000, 16);

pub(crate) struct EnrollmentServer {
    pub(crate) handle: NodeHandle,
    pub(crate) ca_keys: Arc<CaKeyStore>,
    pub(crate) keys: Arc<Ed25519Keys>,
}

impl EnrollmentServer {
    pub(crate) async fn serve(
        self: &Arc<Self>,
        connections: &mut mpsc::Receiver<Connection>,
        tasks: &TaskTracker,
    ) {
        let limiter = EnrollmentLimiter::default();
        let tunnels = FairSlotPool::new(TUNNEL_CONNECTIONS.0, TUNNEL_CONNECTIONS.1);
        while let Some(connection) = connections.recv().await {
            // Do not wait for a free slot, because that would block all other clients. The client
            // retries.
            let Some(permit) =
                limiter.try_acquire(self.connection_source(&connection), Instant::now())
            else {
                connection.close(VarInt::from_u32(0), b"");
                continue;
            };
            let server = Arc::clone(self);
            let tunnels = tunnels.clone();
            // Not supervised: one request, which the client repeats.
            tasks.spawn(async move {
                server
                    .handle_connection(&connection, permit, &tunnels)
                    .await;
                connection.close(VarInt::from_u32(0), b"");
            });
        }
    }

    /// Returns the member or the network of the client. A certificate does not prove membership: an
    /// evicted node still has one.
    fn connection_source(&self, connection: &Connection) -> EnrollmentSource {
        let key = peer_public_key(connection);
        let member = key.filter(|key| {
            self.handle
                .view()
                .is_some_and(|view| view.cluster_state.member_by_key(key).is_some())
        });
        member.map_or_else(
            || EnrollmentSource::Network(connection.remote_address().ip()),
            EnrollmentSource::Member,
        )
    }

    async fn handle_connection(
        &self,
        connection: &Connection,
        permit: EnrollmentPermit,
        tunnels: &FairSlotPool<PublicKey>,
    ) {
        connection.set_receive_window(VarInt::from_u32(RECEIVE_WINDOW));
        connection.set_max_concurrent_bi_streams(VarInt::from_u32(1));
        let client_timeout = extended_timeout(CLIENT_TIMEOUT, round_trip(connection));
        let first = async {
            let (send, mut receive) = connection.accept_bi().await.ok()?;
            Some((receive_request(&mut receive).await.ok()?, send, receive))
        };
        let Ok(Some((request, mut send, receive))) = timeout(client_timeout, first).await else {
            return;
        };
        if matches!(
            request,
            EnrollmentRequest::Tunnel | EnrollmentRequest::RunFile(_)
        ) {
            // These last long, so they must not keep members from renewing their certificates.
            drop(permit);
            let Some((key, _slot)) =
                peer_public_key(connection).and_then(|key| Some((key, tunnels.try_acquire(key)?)))
            else {
                return;
            };
            if let EnrollmentRequest::RunFile(first) = request {
                share_files(&self.handle, key, connection, first, send).await;
                return;
            }
            return accept_tunnels(&self.handle, key, connection, (send, receive)).await;
        }
        if let EnrollmentRequest::RegionBackup(group) = request {
            // The client reports the failure.
            let _ = self.send_region(group, send, connection).await;
            return;
        }
        let Ok(response) =
            timeout(DECISION_TIMEOUT, self.handle_request(request, connection)).await
        else {
            return;
        };
        let send_response = async {
            if send_message(&mut send, &response).await.is_ok() {
                // Closing the connection now would discard the response. The client closes it.
                connection.closed().await;
            }
        };
        // If the client does not read the response in time, close the connection.
        let _ = timeout(client_timeout, send_response).await;
    }

    /// Sends the data of a region to a voter of the cluster, which may read all records anyway.
    /// Sends nothing to others.
    async fn send_region(
        &self,
        group: GroupId,
        send: SendStream,
        connection: &Connection,
    ) -> Option<()> {
        let state = self.handle.view()?.cluster_state.clone();
        let key = peer_public_key(connection)?;
        state
            .member_by_key(&key)
            .filter(|member| state.is_voter(member.node))?;
        let (snapshot, files) = timeout(BACKUP_TIMEOUT, self.handle.region_backup(group))
            .await
            .ok()??;
        super::region_backup::send_region(connection, send, snapshot, &files).await
    }

    async fn handle_request(
        &self,
        request: EnrollmentRequest,
        connection: &Connection,
    ) -> EnrollmentResponse {
        let Some(view) = self.handle.view() else {
            return EnrollmentResponse::RetryLater;
        };
        match request {
            // A former voter also sends the key, until the other voters have it.
            EnrollmentRequest::CaKey { ca: digest } => {
                let ca = digest.map_or_else(
                    || self.ca_keys.current(),
                    |digest| self.ca_keys.find(digest),
                );
                ca.map_or_else(
                    || redirect_to_voters(&view),
                    |ca| ca_key_response(&view, &ca, peer_public_key(connection)),
                )
            }
            EnrollmentRequest::Enroll {
                enrollment,
                request,
            } => match self.issuing_ca(&view) {
                // A replayed enrollment was made for another connection.
                Some(_) if Some(enrollment.enrollment.channel) != channel_binding(connection) => {
                    EnrollmentResponse::Refused(Refusal::BadProof)
                }
                Some(ca) => self.enroll(&ca, enrollment, &request).await,
                None => redirect_to_voters(&view),
            },
            EnrollmentRequest::Status => match self.handle.cluster_status().await {
                Some(status) => EnrollmentResponse::Status(status),
                None => EnrollmentResponse::RetryLater,
            },
            EnrollmentRequest::OwnAddresses => {
                let member = peer_public_key(connection)
                    .and_then(|key| view.cluster_state.member_by_key(&key));
                EnrollmentResponse::OwnAddresses(
                    member
                        .map(|member| member.addresses.clone())
                        .unwrap_or_default(),
                )
            }
            EnrollmentRequest::RegionCopy { group, generation } => match self
                .handle
                .query(move |machine| machine.region_copy(group))
                .await
            {
                Ok(None) => EnrollmentResponse::RegionCopy(CopyAnswer::NoCopy),
                Ok(Some(copy)) => {
                    let state = &view.cluster_state;
                    let is_member = peer_public_key(connection)
                        .is_some_and(|key| state.member_by_key(&key).is_some());
                    let may_know = is_member && generation == state.epoch().generation;
                    EnrollmentResponse::RegionCopy(if may_know {
                        CopyAnswer::Copy(copy)
                    } else {
                        CopyAnswer::Withheld
                    })
                }
                Err(_) => EnrollmentResponse::RetryLater,
            },
            EnrollmentRequest::RegionCopies { known } => self
                .own_copies(&known, MAX_COPIES, &view, connection)
                .await
                .map_or(
                    EnrollmentResponse::RetryLater,
                    EnrollmentResponse::RegionCopies,
                ),
            EnrollmentRequest::DetailedCopies { known } => {
                let Some(own) = self
                    .own_copies(&known, MAX_DETAILED_COPIES, &view, connection)
                    .await
                else {
                    return EnrollmentResponse::RetryLater;
                };
                let details = own.copies.iter().map(CopyDetails::of).collect();
                EnrollmentResponse::DetailedCopies(own, details)
            }
            EnrollmentRequest::RegionBackup(_)
            | EnrollmentRequest::RunFile(_)
            | EnrollmentRequest::Tunnel => EnrollmentResponse::RetryLater,
            EnrollmentRequest::Distrust { key, signature } => {
                if channel_binding(connection).is_some_and(|channel| {
                    self.keys
                        .verify(&key, &distrust::digest(&channel), &signature)
                }) {
                    self.handle
                        .send_input(MachineInput::Distrusted { peer: key })
                        .await;
                }
                EnrollmentResponse::RetryLater
            }
            EnrollmentRequest::Renew { request } => match self.issuing_ca(&view) {
                Some(ca) => {
                    self.renew(&ca, &request, peer_certificate(connection))
                        .await
                }
                None => redirect_to_voters(&view),
            },
        }
    }

    /// A client that is not a member learns only the names in `known`. `None` if the node has
    /// stopped.
    async fn own_copies(
        &self,
        known: &[RegionName],
        max: usize,
        view: &View,
        connection: &Connection,
    ) -> Option<HostCopies> {
        let mut own = self
            .handle
            .query(|machine| machine.region_copies())
            .await
            .ok()?;
        own.copies.truncate(max);
        if peer_public_key(connection)
            .is_none_or(|key| view.cluster_state.member_by_key(&key).is_none())
        {
            for copy in &mut own.copies {
                copy.region.take_if(|name| !known.contains(name));
            }
        }
        Some(own)
    }

    /// Returns the CA that this voter issues certificates with. Returns `None` if this node is not
    /// a voter, does not have the key of the current CA, or has a clock that is far from the dates
    /// of its own certificate.
    fn issuing_ca(&self, view: &View) -> Option<Arc<CertificateAuthority>> {
        let ca = self
            .ca_keys
            .current()
            .filter(|_| view.cluster_state.is_voter(view.node))?;
        let is_current = view
            .cluster_state
            .trusted_cas()
            .current()
            .is_none_or(|current| current.digest() == ca.digest());
        let is_trusted = self.handle.identity().roots().contains(ca.certificate());
        let validity = self.handle.certificate();
        (is_current && is_trusted && !is_clock_behind(validity) && !is_clock_ahead(validity))
            .then_some(ca)
    }

    async fn enroll(
        &self,
        ca: &CertificateAuthority,
        signed: Box<SignedEnrollment>,
        request: &[u8],
    ) -> EnrollmentResponse {
        let enrollment = &signed.enrollment;
        let (key, request_key) = match verify_certificate_request(request) {
            Ok(verified) => verified,
            Err(error) => {
                return EnrollmentResponse::Refused(Refusal::Invalid {
                    reason: error.to_string(),
                });
            }
        };
        // Check the signatures before the request reaches the Raft group.
        if key != enrollment.key || !signed.has_valid_signatures(&*self.keys) {
            return EnrollmentResponse::Refused(Refusal::BadProof);
        }
        let name = enrollment.name.clone();
        match self
            .handle
            .propose_operation(ControlOperation::Enroll(signed))
            .await
        {
            // The node advertises its addresses when it joins. Its next certificate contains them.
            Outcome::Committed { .. } => self.issue(ca, &request_key, &name, &[]),
            // This node just lost its vote, or there is no leader.
            Outcome::Refused(Refusal::Degraded | Refusal::Busy | Refusal::NotAVoter)
            | Outcome::OutcomeUnknown => EnrollmentResponse::RetryLater,
            Outcome::Refused(refusal) => EnrollmentResponse::Refused(refusal),
        }
    }

    async fn renew(
        &self,
        ca: &CertificateAuthority,
        request: &[u8],
        client_certificate: Option<CertificateDer<'static>>,
    ) -> EnrollmentResponse {
        let (key, request_key) = match verify_certificate_request(request) {
            Ok(verified) => verified,
            Err(error) => {
                return EnrollmentResponse::Refused(Refusal::Invalid {
                    reason: error.to_string(),
                });
            }
        };
        match self.handle.admitted_name(key).await {
            Some(name) => {
                let current_certificate = client_certificate
                    .filter(|client_certificate| certificate_key(client_certificate) == Some(key));
                let addresses = self
                    .handle
                    .view()
                    .map(|view| certificate_addresses(&view, &key, current_certificate.as_ref()))
                    .unwrap_or_default();
                self.issue(ca, &request_key, &name, &addresses)
            }
            None => EnrollmentResponse::Refused(Refusal::NotEnrolled),
        }
    }

    fn issue(
        &self,
        ca: &CertificateAuthority,
        key: &rcgen::PublicKey,
        name: &NodeName,
        addresses: &[IpAddr],
    ) -> EnrollmentResponse {
        match ca.issue_for_request(key, name, addresses) {
            Ok(chain) => EnrollmentResponse::Issued {
                chain: chain
                    .iter()
                    .map(|certificate| certificate.to_vec())
                    .collect(),
                voters: self
                    .handle
                    .view()
                    .map(|view| voter_keys(&view))
                    .unwrap_or_default(),
            },
            Err(error) => {
                tracing::error!(node = %name, "cannot issue a certificate: {error}");
                EnrollmentResponse::RetryLater
            }
        }
    }
}

fn voter_keys(view: &View) -> Vec<PublicKey> {
    let voters = view
        .cluster_state
        .members()
        .values()
        .filter(|member| view.cluster_state.is_voter(member.node));
    voters.map(|member| member.key).take(MAX_VOTERS).collect()
}

/// Sends the CA key only to voters and learners, which prove their identity with their
/// certificates.
fn ca_key_response(
    view: &View,
    ca: &CertificateAuthority,
    peer: Option<PublicKey>,
) -> EnrollmentResponse {
    let member = peer.and_then(|peer| view.cluster_state.member_by_key(&peer));
    match member.filter(|member| view.cluster_state.raft_members().contains_key(&member.node)) {
        Some(voter) => {
            tracing::info!(node = %voter.name, "sending the CA key to another voter");
            EnrollmentResponse::CaKey {
                pem: ca.to_pem_with_key(),
            }
        }
        None => EnrollmentResponse::Refused(Refusal::VoterNotAdmitted),
    }
}

fn redirect_to_voters(view: &View) -> EnrollmentResponse {
    EnrollmentResponse::Redirect {
        voters: voter_addresses(view).into_iter().take(MAX_VOTERS).collect(),
    }
}

#[cfg(test)]
mod tests {
    use hivemind_core::ids::ClusterId;
    use hivemind_types::testing::fixture::{FakeKeys, named_member, view_of};

    use super::*;

    #[test]
    fn only_voters_get_the_ca_key() {
        let view = view_of([named_member(1, "v1"), named_member(2, "web1")]);
        let ca = CertificateAuthority::new(ClusterId(7)).unwrap();
        let gets_key = |peer| {
            matches!(
                ca_key_response(&view, &ca, peer),
                EnrollmentResponse::CaKey { .. }
            )
        };
        assert!(gets_key(Some(FakeKeys::of(1).0)));
        assert!(
            !gets_key(Some(FakeKeys::of(2).0)),
            "a member that is not a voter"
        );
        assert!(!gets_key(Some(FakeKeys::of(9).0)), "not a member");
        assert!(!gets_key(None), "no certificate");
    }
}
