//! The server side of enrollment. Voters that have the CA key issue certificates. Other nodes
//! redirect clients to the voters.

use std::net::IpAddr;
use std::sync::Arc;

use hivemind_core::ids::{Digest256, NodeName, PublicKey};
use hivemind_core::view::View;
use hivemind_core::wire::access::SignedEnrollment;
use hivemind_core::wire::command::{Outcome, Refusal};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_pki::node_keys::Ed25519Keys;
use hivemind_pki::{CertificateAuthority, certificate_key, verify_certificate_request};
use hivemind_transport::{peer_certificate, peer_public_key};
use quinn::Connection;

use super::ca_key_store::CaKeyStore;
use super::certificate_addresses::certificate_addresses;
use super::certificate_renewal::{is_clock_ahead, is_clock_behind};
use crate::NodeHandle;
use crate::rpc::client::voter_addresses;
use crate::rpc::protocol::{EnrollmentResponse, MAX_VOTERS, channel_binding};

/// Handles the requests that need the CA key.
pub(crate) struct Issuer<'a> {
    pub(crate) handle: &'a NodeHandle,
    pub(crate) ca_keys: &'a CaKeyStore,
    pub(crate) keys: &'a Ed25519Keys,
}

impl Issuer<'_> {
    /// A former voter also sends the key, until the other voters have it.
    pub(crate) fn handle_ca_key(
        &self,
        digest: Option<Digest256>,
        view: &View,
        connection: &Connection,
    ) -> EnrollmentResponse {
        let ca = match digest {
            Some(digest) => self.ca_keys.find(digest),
            None => self.ca_keys.current(),
        };
        match ca {
            Some(ca) => ca_key_response(view, &ca, peer_public_key(connection)),
            None => redirect_to_voters(view),
        }
    }

    pub(crate) async fn handle_enroll(
        &self,
        signed: Box<SignedEnrollment>,
        request: &[u8],
        view: &View,
        connection: &Connection,
    ) -> EnrollmentResponse {
        let Some(ca) = self.issuing_ca(view) else {
            return redirect_to_voters(view);
        };
        // A replayed enrollment was made for another connection.
        if Some(signed.enrollment.channel) != channel_binding(connection) {
            return EnrollmentResponse::Refused(Refusal::BadProof);
        }
        let enrollment = &signed.enrollment;
        let (key, request_key) = match verify_certificate_request(request) {
            Ok(verified) => verified,
            Err(error) => return invalid_request(error),
        };
        // Check the signatures before the request reaches the Raft group.
        if key != enrollment.key || !signed.has_valid_signatures(self.keys) {
            return EnrollmentResponse::Refused(Refusal::BadProof);
        }
        let name = enrollment.name.clone();
        match self.handle.propose(ControlOperation::Enroll(signed)).await {
            // The node advertises its addresses when it joins. Its next certificate contains them.
            Outcome::Committed { .. } => self.issue(&ca, &request_key, &name, &[]),
            // This node just lost its vote, or there is no leader.
            Outcome::Refused(Refusal::Degraded | Refusal::Busy | Refusal::NotAVoter)
            | Outcome::OutcomeUnknown => EnrollmentResponse::RetryLater,
            Outcome::Refused(refusal) => EnrollmentResponse::Refused(refusal),
        }
    }

    pub(crate) async fn handle_renew(
        &self,
        request: &[u8],
        view: &View,
        connection: &Connection,
    ) -> EnrollmentResponse {
        let Some(ca) = self.issuing_ca(view) else {
            return redirect_to_voters(view);
        };
        let (key, request_key) = match verify_certificate_request(request) {
            Ok(verified) => verified,
            Err(error) => return invalid_request(error),
        };
        let Some(name) = self.handle.admitted_name(key).await else {
            return EnrollmentResponse::Refused(Refusal::NotEnrolled);
        };
        let current_certificate = peer_certificate(connection)
            .filter(|certificate| certificate_key(certificate) == Some(key));
        let addresses = self
            .handle
            .view()
            .map(|view| certificate_addresses(&view, &key, current_certificate.as_ref()))
            .unwrap_or_default();
        self.issue(&ca, &request_key, &name, &addresses)
    }

    /// Returns the CA that this voter issues certificates with. Returns `None` if this node is not
    /// a voter, does not have the key of the current CA, or has a clock that is far from the dates
    /// of its own certificate.
    fn issuing_ca(&self, view: &View) -> Option<Arc<CertificateAuthority>> {
        if !view.cluster_state.is_voter(view.node) {
            return None;
        }
        let ca = self.ca_keys.current()?;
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

fn invalid_request(error: impl std::fmt::Display) -> EnrollmentResponse {
    EnrollmentResponse::Refused(Refusal::Invalid {
        reason: error.to_string(),
    })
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
