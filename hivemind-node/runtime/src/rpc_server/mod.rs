//! Accepts [RPC connections](crate::rpc), and passes each request to the module that handles it.

mod limiter;

use std::sync::Arc;
use std::time::Duration;

use hivemind_base::net::FairSlotPool;
use hivemind_base::supervisor::TaskTracker;
use hivemind_core::ids::{GroupId, PublicKey};
use hivemind_core::keys::Keys as _;
use hivemind_core::machine::{HostCopies, MachineInput};
use hivemind_core::wire::region::RegionName;
use hivemind_pki::node_keys::Ed25519Keys;
use hivemind_transport::{extended_timeout, peer_public_key, round_trip};
use quinn::{Connection, SendStream, VarInt};
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout};

pub(crate) use self::limiter::MAX_CONCURRENT_CONNECTIONS;
use self::limiter::{ConnectionLimiter, ConnectionPermit, ConnectionSource};
use crate::backup::remote_region;
use crate::enroll::ca_key_store::CaKeyStore;
use crate::enroll::{Issuer, distrust};
use crate::rpc::error::{Cause, within};
use crate::rpc::protocol::{
    BACKUP_TIMEOUT, CopyDetails, EnrollmentRequest, EnrollmentResponse, MAX_COPIES,
    channel_binding, receive_request, send_message,
};
use crate::rpc::tunnel::accept_tunnels;
#[cfg(feature = "commands")]
use crate::runs::file_sharing::share_files;
use crate::{NodeHandle, route_uses};

/// Maximum time for a client to send its request, and to read the response.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(2);
/// Maximum time to handle a request. The Raft group gives up a proposal after 5 s.
const DECISION_TIMEOUT: Duration = Duration::from_secs(8);
const RECEIVE_WINDOW: u32 = 64 << 10;
/// The number of connections with tunnels: of all members, and of one.
const TUNNEL_CONNECTIONS: (usize, usize) = (10_000, 16);

pub(crate) struct RpcServer {
    pub(crate) handle: NodeHandle,
    pub(crate) ca_keys: Arc<CaKeyStore>,
    pub(crate) keys: Arc<Ed25519Keys>,
}

impl RpcServer {
    pub(crate) async fn serve(
        self: &Arc<Self>,
        connections: &mut mpsc::Receiver<Connection>,
        tasks: &TaskTracker,
    ) {
        let limiter = ConnectionLimiter::default();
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
            // Not supervised: one request, which the client retries.
            tasks.spawn(async move {
                if let Err(cause) = server
                    .handle_connection(&connection, permit, &tunnels)
                    .await
                {
                    let peer = connection.remote_address();
                    tracing::debug!(%peer, %cause, "an incoming call has ended");
                }
                connection.close(VarInt::from_u32(0), b"");
            });
        }
    }

    /// Returns the member or the network of the client. A certificate does not prove membership: an
    /// evicted node still has one.
    fn connection_source(&self, connection: &Connection) -> ConnectionSource {
        let key = peer_public_key(connection);
        let member = key.filter(|key| {
            self.handle
                .view()
                .is_some_and(|view| view.cluster_state.member_by_key(key).is_some())
        });
        member.map_or_else(
            || ConnectionSource::Network(connection.remote_address().ip()),
            ConnectionSource::Member,
        )
    }

    async fn handle_connection(
        &self,
        connection: &Connection,
        permit: ConnectionPermit,
        tunnels: &FairSlotPool<PublicKey>,
    ) -> Result<(), Cause> {
        connection.set_receive_window(VarInt::from_u32(RECEIVE_WINDOW));
        connection.set_max_concurrent_bi_streams(VarInt::from_u32(1));
        let client_timeout = extended_timeout(CLIENT_TIMEOUT, round_trip(connection));
        let first = async {
            let (send, mut receive) = connection.accept_bi().await?;
            Ok::<_, Cause>((receive_request(&mut receive).await?, send, receive))
        };
        let (request, mut send, receive) = within(client_timeout, first).await?;
        if matches!(
            request,
            EnrollmentRequest::Tunnel | EnrollmentRequest::RunFile(_)
        ) {
            // These last long, so they must not keep members from renewing their certificates.
            drop(permit);
            let Some((key, _slot)) =
                peer_public_key(connection).and_then(|key| Some((key, tunnels.try_acquire(key)?)))
            else {
                return Err(declined(
                    "the peer is anonymous, or the connection limit is reached",
                ));
            };
            match request {
                #[cfg(feature = "commands")]
                EnrollmentRequest::RunFile(first) => {
                    share_files(&self.handle, key, connection, first, send).await?;
                }
                EnrollmentRequest::Tunnel => {
                    accept_tunnels(&self.handle, key, connection, (send, receive)).await;
                }
                _ => return Err(declined("this node keeps no files of runs")),
            }
            return Ok(());
        }
        if let EnrollmentRequest::RegionBackup(group) = request {
            return self.send_region(group, send, connection).await;
        }
        let response = timeout(DECISION_TIMEOUT, self.handle_request(request, connection))
            .await
            .map_err(|_elapsed| declined("the request was not decided in time"))?;
        let send_response = async {
            send_message(&mut send, &response).await?;
            // Closing the connection now would discard the response. The client closes it.
            connection.closed().await;
            Ok::<_, Cause>(())
        };
        // If the client does not read the response in time, close the connection.
        within(client_timeout, send_response).await
    }

    /// Sends the data of a region to a voter of the cluster, which may read all records anyway.
    /// Sends nothing to others.
    async fn send_region(
        &self,
        group: GroupId,
        send: SendStream,
        connection: &Connection,
    ) -> Result<(), Cause> {
        let is_voter = self.handle.view().is_some_and(|view| {
            let state = &view.cluster_state;
            peer_public_key(connection)
                .and_then(|key| state.member_by_key(&key))
                .is_some_and(|member| state.is_voter(member.node))
        });
        if !is_voter {
            return Err(declined("only voters may fetch a region"));
        }
        let (snapshot, files) = timeout(BACKUP_TIMEOUT, self.handle.region_backup(group))
            .await
            .map_err(|_elapsed| declined("the snapshot was not ready in time"))?
            .ok_or_else(|| declined("the region has no quorum, or no readable replica here"))?;
        remote_region::send_region(connection, send, snapshot, &files).await
    }

    async fn handle_request(
        &self,
        request: EnrollmentRequest,
        connection: &Connection,
    ) -> EnrollmentResponse {
        let Some(view) = self.handle.view() else {
            return EnrollmentResponse::RetryLater;
        };
        let member =
            peer_public_key(connection).and_then(|key| view.cluster_state.member_by_key(&key));
        let issuer = Issuer {
            handle: &self.handle,
            ca_keys: &self.ca_keys,
            keys: &self.keys,
        };
        match request {
            EnrollmentRequest::CaKey { ca } => issuer.handle_ca_key(ca, &view, connection),
            EnrollmentRequest::Enroll {
                enrollment,
                request,
            } => {
                issuer
                    .handle_enroll(enrollment, &request, &view, connection)
                    .await
            }
            EnrollmentRequest::Renew { request } => {
                issuer.handle_renew(&request, &view, connection).await
            }
            EnrollmentRequest::Status => match self.handle.cluster_status().await {
                Some(status) => EnrollmentResponse::Status(status),
                None => EnrollmentResponse::RetryLater,
            },
            EnrollmentRequest::OwnAddresses => {
                let addresses = member.map(|member| member.addresses.clone());
                EnrollmentResponse::OwnAddresses(addresses.unwrap_or_default())
            }
            EnrollmentRequest::DetailedCopies { known } => {
                let Some(own) = self.own_copies(&known, member.is_some()).await else {
                    return EnrollmentResponse::RetryLater;
                };
                let details = own.copies.iter().map(CopyDetails::of).collect();
                EnrollmentResponse::DetailedCopies(own, details)
            }
            EnrollmentRequest::RegionBackup(_)
            | EnrollmentRequest::RegionCopy { .. }
            | EnrollmentRequest::RegionCopies { .. }
            | EnrollmentRequest::RunFile(_)
            | EnrollmentRequest::SeedStatus
            | EnrollmentRequest::Tunnel => EnrollmentResponse::RetryLater,
            request @ (EnrollmentRequest::RouteUses(_)
            | EnrollmentRequest::RouteGuards(_)
            | EnrollmentRequest::ReleaseGuard(_)) => {
                if let Some(member) = member {
                    route_uses::receive(&self.handle, &view, member, request).await;
                }
                // The client learns the result from this host's config or from its proxy.
                EnrollmentResponse::RetryLater
            }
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
        }
    }

    /// A client that is not a member learns only the names in `known`. `None` if the node has
    /// stopped.
    async fn own_copies(&self, known: &[RegionName], is_member: bool) -> Option<HostCopies> {
        let mut own = self
            .handle
            .query(|machine| machine.region_copies())
            .await
            .ok()?;
        own.copies.truncate(MAX_COPIES);
        if !is_member {
            for copy in &mut own.copies {
                copy.region.take_if(|name| !known.contains(name));
            }
        }
        Some(own)
    }
}

fn declined(reason: &str) -> Cause {
    Cause::Local(reason.to_owned())
}
