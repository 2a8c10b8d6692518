//! Gets the data of a region from one of its voters, for a backup.
//!
//! The first stream of the connection has the snapshot. On each further one, the client names a
//! file of that snapshot, and gets its content.

use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use hivemind_core::ids::{GroupId, PublicKey};
use hivemind_core::storage::{File, FileError, FileId, FileReader};
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_pki::NodeIdentity;
use quinn::{Connection, RecvStream, SendStream, VarInt};
use tokio::time::timeout;

use crate::rpc::client::RpcClient;
use crate::rpc::protocol::{BACKUP_TIMEOUT, EnrollmentRequest, receive_message, send_message};

/// The maximum size of the snapshot of a region.
const MAX_SNAPSHOT_BYTES: usize = 1 << 30;

/// The connection to a voter that has sent a snapshot. It keeps the files until this is dropped.
pub(crate) struct RemoteRegion {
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
    /// The snapshot of a region. `None` if the voter does not send it.
    pub(crate) async fn fetch(
        identity: &NodeIdentity,
        voter: &MemberInfo,
        group: GroupId,
    ) -> Option<(Vec<u8>, Self)> {
        for &address in &voter.addresses {
            if let Ok(Some(found)) = timeout(
                BACKUP_TIMEOUT,
                Self::fetch_at(identity, (address, voter.key), group),
            )
            .await
            {
                return Some(found);
            }
        }
        None
    }

    async fn fetch_at(
        identity: &NodeIdentity,
        (address, key): (SocketAddr, PublicKey),
        group: GroupId,
    ) -> Option<(Vec<u8>, Self)> {
        // The voter reads all files with removed records before it sends the first byte.
        let client = RpcClient::member(identity).ok()?.with_keep_alive();
        let region = RemoteRegion {
            connection: client.connect_to_member(address, key).await?,
            _client: client,
        };
        let mut receive = region.ask(&EnrollmentRequest::RegionBackup(group)).await?;
        Some((
            receive
                .read_to_end(MAX_SNAPSHOT_BYTES)
                .await
                .ok()
                .filter(|bytes| !bytes.is_empty())?,
            region,
        ))
    }

    async fn ask(&self, request: &impl serde::Serialize) -> Option<RecvStream> {
        let (mut send, receive) = self.connection.open_bi().await.ok()?;
        send_message(&mut send, request)
            .await
            .ok()
            .map(|()| receive)
    }

    fn silence(&self) -> FileError {
        FileError::Failed(format!(
            "the voter at {} does not send it",
            self.connection.remote_address()
        ))
    }

    pub(crate) async fn file(self: Arc<Self>, id: FileId) -> Result<RemoteFile, FileError> {
        let receive = timeout(BACKUP_TIMEOUT, self.ask(&id))
            .await
            .ok()
            .flatten()
            .ok_or_else(|| self.silence())?;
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
        let read = timeout(BACKUP_TIMEOUT, self.receive.read_exact(&mut chunk)).await;
        read.ok()
            .and_then(Result::ok)
            .ok_or_else(|| self.region.silence())?;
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
) -> Option<()> {
    timeout(BACKUP_TIMEOUT, send.write_chunk(snapshot))
        .await
        .ok()?
        .ok()?;
    loop {
        send.finish().ok()?;
        let (next, mut receive) = timeout(BACKUP_TIMEOUT, connection.accept_bi())
            .await
            .ok()?
            .ok()?;
        let id: FileId = timeout(BACKUP_TIMEOUT, receive_message(&mut receive))
            .await
            .ok()?
            .ok()?;
        let mut reader = Box::new(FileReader::new(Arc::clone(
            files.iter().find(|file| file.id() == id)?,
        )));
        send = next;
        loop {
            let read = tokio::task::spawn_blocking(move || (reader.next_chunk(), reader))
                .await
                .ok()?;
            let chunk = read
                .0
                .inspect_err(|error| tracing::error!("cannot send a region for a backup: {error}"))
                .ok()?;
            let Some(chunk) = chunk else { break };
            timeout(BACKUP_TIMEOUT, send.write_chunk(chunk))
                .await
                .ok()?
                .ok()?;
            reader = read.1;
        }
    }
}

#[cfg(test)]
mod tests {
    use hivemind_core::ids::{ClusterId, NodeName};
    use hivemind_pki::CertificateAuthority;

    use super::*;
    use crate::Node;

    #[tokio::test]
    async fn only_a_voter_of_the_cluster_gets_the_data_of_a_region() {
        use hivemind_core::wire::command::Command;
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
            .propose(Command::CreateRegion {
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
                .is_some()
        );
        assert!(
            RemoteRegion::fetch(&host.handle().identity(), member, group)
                .await
                .is_none()
        );
    }
}
