//! The enrollment protocol, with the ALPN name `hivemind-enroll/1`: one stream with one request and
//! one response.

use std::net::SocketAddr;
use std::time::Duration;

use hivemind_core::bootstrap::SeedStatus;
use hivemind_core::groups::RegionCopy;
use hivemind_core::ids::{Digest256, GroupId, Index, PublicKey};
use hivemind_core::keys::Signature;
use hivemind_core::machine::{CopyInfo, HostCopies};
use hivemind_core::wire::access::SignedEnrollment;
use hivemind_core::wire::codec;
use hivemind_core::wire::command::Refusal;
use hivemind_core::wire::region::RegionName;
use hivemind_core::wire::target_tree::TargetProof;
use hivemind_sections::{Guard, RouteUse};
use quinn::{Connection, RecvStream, SendStream, WriteError};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::error::Cause;

pub(crate) const MAX_MESSAGE_LENGTH: usize = 16 << 10;
/// Maximum number of certificates in a response: the node's own, and the cross certificate of the
/// CA.
pub(crate) const MAX_CERTIFICATES: usize = 2;
pub(crate) const MAX_VOTERS: usize = 16;
/// A voter that a backup has restored has a replica of each region.
const MAX_RESPONSE_LENGTH: usize = 64 << 10;
/// The maximum number of replicas of regions in a response to
/// [`EnrollmentRequest::DetailedCopies`].
pub(crate) const MAX_COPIES: usize = 400;
/// The maximum time to transfer the snapshot of a region, or a chunk of one of its files.
pub(crate) const BACKUP_TIMEOUT: Duration = Duration::from_mins(5);

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum EnrollmentRequest {
    /// Enroll a key with a join token and issue its first certificate.
    Enroll {
        /// Enrollment with the signatures of the token's key and the node's key, bound to this
        /// connection.
        enrollment: Box<SignedEnrollment>,
        /// Certificate request (PKCS#10), signed by the node's key.
        request: Vec<u8>,
    },
    /// Issue a new certificate for an enrolled key.
    Renew {
        /// Certificate request (PKCS#10), signed by the node's key.
        request: Vec<u8>,
    },
    /// Send the private key of a CA. Only for voters and learners, which prove their identity in
    /// the TLS handshake.
    CaKey {
        /// SHA-256 of the CA certificate. `None`: the current CA.
        ca: Option<Digest256>,
    },
    /// Say whether the cluster works. An operator asks this before continuing it with one voter or
    /// from a backup.
    Status,
    /// Send the addresses of the member with the client's key. Another process may run on a copy of
    /// its data directory.
    OwnAddresses,
    /// Send the data of a region, for a backup. Only for voters of the cluster. The response is the
    /// encoded data, not an [`EnrollmentResponse`].
    RegionBackup(GroupId),
    /// Not in use. This and the next variant keep their numbers.
    RegionCopy {
        group: GroupId,
        generation: u16,
    },
    RegionCopies {
        known: Vec<RegionName>,
    },
    /// Use this stream, and the further ones of the connection, as tunnels. Only for members. The
    /// client does not end the stream.
    Tunnel,
    /// List this node's replicas of regions.
    DetailedCopies {
        /// The regions that the client knows. A client that is not a member does not learn other
        /// names.
        known: Vec<RegionName>,
    },
    /// Send a chunk of the file of a run. Only for its targets. It has a response of its own.
    RunFile(PieceRequest),
    /// Note that the host with this key does not trust the CA of the server.
    Distrust {
        key: PublicKey,
        signature: Signature,
    },
    /// Record that the client, a proxy, uses these HTTP routes of this host. A proxy sends it only to
    /// a host whose config says that it keeps such records.
    RouteUses(Vec<RouteUse>),
    /// Keep these records of the client, a proxy. Only for a host that supports `v0-2-0`.
    RouteGuards(Vec<Guard>),
    /// End the guard with this key on this proxy. Only voters send it.
    ReleaseGuard(String),
    /// Say how far this machine is with founding a cluster. Only between holders of one bootstrap
    /// token.
    SeedStatus,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct PieceRequest {
    /// The nonce of the run.
    pub(crate) nonce: u128,
    /// Proves that the client is a target.
    pub(crate) proof: TargetProof,
    pub(crate) offset: u64,
}

/// What a member knows about the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterStatus {
    /// The generation that the member follows.
    pub generation: u16,
    /// Whether it hears a leader, so a majority of the voters works.
    pub has_leader: bool,
    /// Whether the node that responds is a voter.
    pub is_voter: bool,
    /// How much it knows: the last event, and the number of changes in the other Raft groups. Of
    /// two voters, the one with the higher value has the newer data.
    pub progress: (Index, u64),
    /// The recovery key that it accepts.
    pub recovery_key: Option<PublicKey>,
    /// The CAs that it trusts, as
    /// [`CertificateBytes::digest`](hivemind_core::wire::certificate_authority::CertificateBytes::digest).
    pub trusted_cas: Vec<Digest256>,
}

/// The response to [`EnrollmentRequest::RegionCopy`], which is not in use.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum CopyAnswer {
    NoCopy,

    Withheld,
    Copy(RegionCopy),
}

#[derive(Serialize, Deserialize)]
pub(crate) enum EnrollmentResponse {
    Issued {
        /// The certificate, followed by the cross certificate if there is one. At most
        /// [`MAX_CERTIFICATES`].
        chain: Vec<Vec<u8>>,
        /// The public keys of the voters, at most [`MAX_VOTERS`]. Only they can prove the state of
        /// the cluster to a new node.
        voters: Vec<PublicKey>,
    },
    /// The request is refused. A retry does not help.
    Refused(Refusal),
    /// This node does not issue certificates. The client should ask these voters.
    Redirect {
        /// Addresses of voters. At most [`MAX_VOTERS`].
        voters: Vec<SocketAddr>,
    },
    /// The request cannot be decided now. The client should retry.
    RetryLater,
    CaKey {
        /// The CA certificate, its cross certificate if there is one, and its private key, as PEM.
        pem: String,
    },
    Status(ClusterStatus),
    /// Empty if the client is not a member.
    OwnAddresses(Vec<SocketAddr>),
    RegionCopy(CopyAnswer),

    RegionCopies(HostCopies),
    /// The details are in the order of the replicas.
    DetailedCopies(HostCopies, Vec<CopyDetails>),
    SeedStatus(SeedStatus),
}

/// The fields of a [`CopyInfo`] that its encoding lacks.
#[derive(Serialize, Deserialize)]
pub(crate) struct CopyDetails {
    differs: bool,
}

impl CopyDetails {
    pub(crate) fn of(copy: &CopyInfo) -> Self {
        CopyDetails {
            differs: copy.differs,
        }
    }

    pub(crate) fn add_to(self, copy: &mut CopyInfo) {
        copy.differs = self.differs;
    }
}

/// Returns the TLS channel binding of a connection (RFC 9266). It is the same on both sides.
pub(crate) fn channel_binding(connection: &Connection) -> Option<Digest256> {
    let mut binding = [0; 32];
    connection
        .export_keying_material(&mut binding, b"EXPORTER-Channel-Binding", b"")
        .ok()?;
    Some(Digest256(binding))
}

pub(crate) async fn send_message<T: Serialize>(
    stream: &mut SendStream,
    message: &T,
) -> Result<(), Cause> {
    stream.write_all(&codec::encode(message)).await?;
    Ok(stream.finish().map_err(WriteError::from)?)
}

/// Receives the only message of a stream.
pub(crate) async fn receive_message<T: DeserializeOwned>(
    stream: &mut RecvStream,
) -> Result<T, Cause> {
    let bytes = stream.read_to_end(MAX_RESPONSE_LENGTH).await?;
    codec::decode::<T, MAX_RESPONSE_LENGTH>(&bytes).map_err(|_| Cause::InvalidMessage)
}

/// Receives the first message of a connection. It ends with its stream, unless it begins a tunnel.
pub(crate) async fn receive_request(stream: &mut RecvStream) -> Result<EnrollmentRequest, Cause> {
    let tunnel = codec::encode(&EnrollmentRequest::Tunnel);
    let mut bytes = vec![0; tunnel.len()];
    stream.read_exact(&mut bytes).await?;
    if bytes != tunnel {
        bytes.extend(stream.read_to_end(MAX_MESSAGE_LENGTH).await?);
    }
    codec::decode::<_, MAX_MESSAGE_LENGTH>(&bytes).map_err(|_| Cause::InvalidMessage)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_of_enrollment_messages_is_as_released() {
        let number: u8 = str::from_utf8(hivemind_transport::ENROLL_ALPN)
            .unwrap()
            .rsplit('/')
            .next()
            .unwrap()
            .parse()
            .unwrap();
        hivemind_types::testing::Format::new("enrollment", number)
            .with::<EnrollmentRequest>("Request")
            .with::<EnrollmentResponse>("Response")
            .with_added_variant(
                "EnrollmentRequest::RegionCopies",
                "an older node closes the connection",
            )
            .with_added_variant(
                "EnrollmentRequest::Tunnel",
                "an older node closes the connection",
            )
            .with_added_variant(
                "EnrollmentResponse::RegionCopies",
                "it answers only that request",
            )
            .with_added_variant(
                "EnrollmentRequest::DetailedCopies",
                "it needs the feature v0-1-3",
            )
            .with_added_variant(
                "EnrollmentResponse::DetailedCopies",
                "it answers only that request",
            )
            .with_added_variant("EnrollmentRequest::RunFile", "it needs the feature v0-1-3")
            .with_added_variant(
                "EnrollmentRequest::Distrust",
                "an older node closes the connection",
            )
            .with_added_variant(
                "EnrollmentRequest::RouteUses",
                "an older node closes the connection",
            )
            .with_added_variant(
                "EnrollmentRequest::RouteGuards",
                "only for hosts that support v0-2-0",
            )
            .with_added_variant(
                "EnrollmentRequest::ReleaseGuard",
                "only for proxies that list guards",
            )
            .with_added_variant(
                "EnrollmentRequest::SeedStatus",
                "only for holders of a bootstrap token",
            )
            .with_added_variant(
                "EnrollmentResponse::SeedStatus",
                "it answers only that request",
            )
            .assert_unchanged();
    }
}
