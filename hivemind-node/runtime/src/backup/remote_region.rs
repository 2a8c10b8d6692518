//! Gets the data of a region from one of its voters, for a backup.
//!
//! The first stream of the connection has the snapshot. On each further one, the client names a
//! file of that snapshot, and gets its content.

use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use hivemind_core::ids::{GroupId, NodeName};
use hivemind_core::storage::{File, FileError, FileId, FileReader};
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_pki::NodeIdentity;
use quinn::{Connection, RecvStream, SendStream, VarInt, WriteError};

use crate::rpc::client::RpcClient;
use crate::rpc::error::{Cause, RpcError, within};
use crate::rpc::protocol::{BACKUP_TIMEOUT, EnrollmentRequest, receive_message, send_message};

/// The maximum size of the snapshot of a region.
const MAX_SNAPSHOT_BYTES: usize = 1 << 30;

/// The connection to a voter that has sent a snapshot. It keeps the files until this is dropped.
pub(crate) struct RemoteRegion {
    peer: NodeName,
    connection: Connection,
    _client: RpcClient,
}

/// A file that arrives.
pub(crate) struct RemoteFile {
    region: Arc<RemoteRegion>,
    receive: RecvStream,
    missing: u64,
}

impl RemoteRegion {
    /// Fetches the snapshot of a region from the first address of a voter that sends it.
    pub(crate) async fn fetch(
        identity: &NodeIdentity,
        voter: &MemberInfo,
        group: GroupId,
    ) -> Result<(Vec<u8>, Self), RpcError> {
        let mut error = RpcError::new(&voter.name);
        for &address in &voter.addresses {
            match within(
                BACKUP_TIMEOUT,
                Self::fetch_at(identity, voter, address, group),
            )
            .await
            {
                Ok(fetched) => return Ok(fetched),
                Err(cause) => error.add(address, cause),
            }
        }
        Err(error)
    }

    async fn fetch_at(
        identity: &NodeIdentity,
        voter: &MemberInfo,
        address: SocketAddr,
        group: GroupId,
    ) -> Result<(Vec<u8>, Self), Cause> {
        // The voter reads all files with removed records before it sends the first byte.
        let client = RpcClient::member(identity)?.with_keep_alive();
        let region = RemoteRegion {
            peer: voter.name.clone(),
            connection: client.connect_to_member(address, voter.key).await?,
            _client: client,
        };
        let mut receive = region
            .request(&EnrollmentRequest::RegionBackup(group))
            .await?;
        let snapshot = receive.read_to_end(MAX_SNAPSHOT_BYTES).await?;
        if snapshot.is_empty() {
            return Err(Cause::Closed);
        }
        Ok((snapshot, region))
    }

    async fn request(&self, request: &impl serde::Serialize) -> Result<RecvStream, Cause> {
        let (mut send, receive) = self.connection.open_bi().await?;
        send_message(&mut send, request).await?;
        Ok(receive)
    }

    fn file_error(&self, cause: Cause) -> FileError {
        let error = RpcError::at(&self.peer, self.connection.remote_address(), cause);
        FileError::Failed(format!("cannot fetch it from {error}"))
    }

    pub(crate) async fn file(self: Arc<Self>, id: FileId) -> Result<RemoteFile, FileError> {
        let receive = within(BACKUP_TIMEOUT, self.request(&id))
            .await
            .map_err(|cause| self.file_error(cause))?;
        Ok(RemoteFile {
            region: self,
            receive,
            missing: id.bytes,
        })
    }
}

impl Drop for RemoteRegion {
    fn drop(&mut self) {
        self.connection.close(VarInt::from_u32(0), b"");
    }
}

impl RemoteFile {
    /// `None` at the end.
    pub(crate) async fn next_chunk(&mut self) -> Result<Option<Bytes>, FileError> {
        let mut chunk = vec![0; self.missing.min(FileReader::CHUNK_BYTES as u64) as usize];
        let read = within(BACKUP_TIMEOUT, self.receive.read_exact(&mut chunk)).await;
        read.map_err(|cause| self.region.file_error(cause))?;
        self.missing -= chunk.len() as u64;
        Ok(Some(Bytes::from(chunk)).filter(|chunk| !chunk.is_empty()))
    }
}

/// Sends a snapshot, and then each of its files that the client asks for. Returns when the client
/// has closed the connection, or is too slow.
pub(crate) async fn send_region(
    connection: &Connection,
    mut send: SendStream,
    snapshot: Bytes,
    files: &[Arc<dyn File>],
) -> Result<(), Cause> {
    within(BACKUP_TIMEOUT, send.write_chunk(snapshot)).await?;
    loop {
        send.finish().map_err(WriteError::from)?;
        let (next, mut receive) = within(BACKUP_TIMEOUT, connection.accept_bi()).await?;
        let id: FileId = within(BACKUP_TIMEOUT, receive_message(&mut receive)).await?;
        let mut reader = Box::new(FileReader::new(Arc::clone(
            files
                .iter()
                .find(|file| file.id() == id)
                .ok_or(Cause::InvalidMessage)?,
        )));
        send = next;
        loop {
            let read = tokio::task::spawn_blocking(move || (reader.next_chunk(), reader)).await;
            let (chunk, returned) = read.map_err(|error| Cause::Local(error.to_string()))?;
            let chunk = chunk.map_err(|error| {
                tracing::error!("cannot send a region for a backup: {error}");
                Cause::Local(error.to_string())
            })?;
            let Some(chunk) = chunk else { break };
            within(BACKUP_TIMEOUT, send.write_chunk(chunk)).await?;
            reader = returned;
        }
    }
}

#[cfg(test)]
mod tests {
    use hivemind_core::ids::ClusterId;
    use hivemind_pki::CertificateAuthority;

    use super::*;
    use crate::Node;

    #[tokio::test]
    async fn only_a_voter_of_the_cluster_gets_the_data_of_a_region() {
        use hivemind_core::wire::control_operation::ControlOperation;
        use hivemind_core::wire::region::RegionName;

        let authority = std::sync::Arc::new(CertificateAuthority::new(ClusterId(5)).unwrap());
        let builder = |name: &str| {
            let builder = Node::builder(NodeName::new(name).unwrap())
                .in_memory()
                .listen("127.0.0.1:0".parse().unwrap());
            builder.certificate_authority(authority.clone())
        };
        let voter = builder("v1")
            .bootstrap()
            .region(RegionName::new("eu").unwrap())
            .start()
            .await
            .unwrap();
        voter
            .handle()
            .wait_for_status(|status| status.machine.leader.is_some())
            .await
            .unwrap();
        let host = builder("web1")
            .seeds([voter.local_addr()])
            .start()
            .await
            .unwrap();
        host.joined().await.unwrap();
        voter
            .handle()
            .propose(ControlOperation::CreateRegion {
                name: RegionName::new("eu").unwrap(),
                voters: 1,
            })
            .await;
        let has_started = |view: &hivemind_core::view::View| {
            view.cluster_state
                .regions()
                .values()
                .any(|region| region.has_started)
        };
        let view = voter.handle().wait_for_view(has_started).await.unwrap();
        let group = *view.cluster_state.regions().keys().next().unwrap();
        let member = view.member(view.node).unwrap();
        assert!(
            RemoteRegion::fetch(&voter.handle().identity(), member, group)
                .await
                .is_ok()
        );
        assert!(
            RemoteRegion::fetch(&host.handle().identity(), member, group)
                .await
                .is_err()
        );
    }
}
