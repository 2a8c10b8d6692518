//! Passes the file of a run between its targets on one ship. Each stream of the connection has one
//! request and its [`Share`].

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use hivemind_core::ids::PublicKey;
use hivemind_core::wire::codec;
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_records::Piece;
use quinn::{Connection, SendStream};
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use super::local_files::LocalFile;
use crate::NodeHandle;
use crate::rpc::client::RpcClient;
use crate::rpc::error::{Cause, within};
use crate::rpc::protocol::{EnrollmentRequest, PieceRequest, receive_message, send_message};

/// The maximum time for one chunk within a site.
const CHUNK_TIMEOUT: Duration = Duration::from_secs(5);
const MAX_SHARE_BYTES: usize = 2 * Piece::MAX_BYTES as usize;

/// What another host has of a file, from an offset on.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Share {
    Nothing,
    /// It fetches these bytes from the voters.
    Coming,
    Piece(Bytes),
}

/// The connections of one download to the other hosts of its ship.
#[derive(Default)]
pub(crate) struct FilePeers {
    connections: BTreeMap<PublicKey, Connection>,
    /// The last host with a useful response. It is asked first.
    source: Option<PublicKey>,
}

impl FilePeers {
    /// Returns the first response that is not [`Share::Nothing`]. A host ashore has no peers.
    pub(crate) async fn ask(&mut self, node: &NodeHandle, file: &LocalFile, offset: u64) -> Share {
        let Some(view) = node
            .view()
            .filter(|view| view.cluster_state.is_aboard(view.node))
        else {
            return Share::Nothing;
        };
        let mut peers: Vec<&MemberInfo> = view.known_members().collect();
        peers.retain(|peer| {
            peer.site() == view.site() && peer.node != view.node && view.is_reachable(peer.node)
        });
        peers.sort_by_cached_key(|peer| Some(peer.key) != self.source);
        let request = EnrollmentRequest::RunFile(PieceRequest {
            nonce: file.nonce(),
            proof: file.offer.proof.clone(),
            offset,
        });
        for peer in peers {
            match timeout(CHUNK_TIMEOUT, self.ask_one(node, peer, &request)).await {
                Ok(Ok(Share::Nothing)) => {}
                Ok(Ok(share)) => {
                    self.source = Some(peer.key);
                    return share;
                }
                Ok(Err(cause)) => {
                    tracing::debug!(peer = %peer.name, %cause, "cannot fetch a chunk of a file");
                }
                Err(_elapsed) => {
                    tracing::debug!(peer = %peer.name, "the request for a chunk timed out");
                }
            }
        }
        Share::Nothing
    }

    async fn ask_one(
        &mut self,
        node: &NodeHandle,
        peer: &MemberInfo,
        request: &EnrollmentRequest,
    ) -> Result<Share, Cause> {
        // Only a connection that responds is put back.
        let connection = match self.connections.remove(&peer.key) {
            Some(connection) if connection.close_reason().is_none() => connection,
            _ => connect(node, peer).await?,
        };
        let (mut send, mut receive) = connection.open_bi().await?;
        send_message(&mut send, request).await?;
        let bytes = receive.read_to_end(MAX_SHARE_BYTES).await?;
        self.connections.insert(peer.key, connection);
        codec::decode::<Share, MAX_SHARE_BYTES>(&bytes).map_err(|_| Cause::InvalidMessage)
    }
}

/// If all addresses fail, returns the cause for the last one.
async fn connect(node: &NodeHandle, peer: &MemberInfo) -> Result<Connection, Cause> {
    let client = RpcClient::member(&node.identity())?;
    let mut last = Cause::Local("the peer has no address".to_owned());
    for address in &peer.addresses {
        match client.connect_to_member(*address, peer.key).await {
            Ok(connection) => return Ok(connection),
            Err(cause) => last = cause,
        }
    }
    Err(last)
}

/// Responds to the member with this key, until it closes the connection or is not a member any
/// more.
pub(crate) async fn share_files(
    node: &NodeHandle,
    key: PublicKey,
    connection: &Connection,
    mut request: PieceRequest,
    mut send: SendStream,
) -> Result<(), Cause> {
    loop {
        let name = node
            .view()
            .and_then(|view| Some(view.cluster_state.member_by_key(&key)?.name.clone()));
        let Some(requester) = name else {
            return Ok(());
        };
        let share = match node.run_files.get(request.nonce) {
            Some(file)
                if request
                    .proof
                    .proves(&requester, &file.offer.run.request.targets) =>
            {
                // In the other order, the last chunk could arrive and end the turn between the two
                // reads.
                let has_turn = file.has_turn.load(Ordering::SeqCst);
                match file.read(request.offset).await {
                    Ok(bytes) if !bytes.is_empty() => Share::Piece(bytes),
                    Ok(_) if has_turn => Share::Coming,
                    Ok(_) => Share::Nothing,
                    Err(error) => {
                        tracing::debug!(%error, "cannot read the file of a run for a peer");
                        Share::Nothing
                    }
                }
            }
            _ => Share::Nothing,
        };
        within(CHUNK_TIMEOUT, send_message(&mut send, &share)).await?;

        let (next_send, mut receive) = connection.accept_bi().await?;
        let next: EnrollmentRequest = within(CHUNK_TIMEOUT, receive_message(&mut receive)).await?;
        let EnrollmentRequest::RunFile(next) = next else {
            return Err(Cause::InvalidMessage);
        };
        request = next;
        send = next_send;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_of_shares_is_as_released() {
        hivemind_types::testing::Format::new("file-share", 1_u8)
            .with::<Share>("Share")
            .assert_unchanged();
    }
}
