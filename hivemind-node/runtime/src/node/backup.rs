//! Creates backups of the cluster on a voter.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use hivemind_core::groups::GroupStatus;
use hivemind_core::ids::GroupId;
use hivemind_core::machine::{Backup, BackupError, BackupSource, Machine};
use hivemind_core::regions::GLOBAL;
use hivemind_core::storage;
use hivemind_pki::node_keys::KeyError;
use thiserror::Error;
use tokio::sync::oneshot;

use crate::backup::{BackupFile, BackupStream, FileSource, SealedText};
use crate::driver::Request;
use crate::enroll::RemoteRegion;
use crate::handle::{NodeHandle, ReadError};

/// Why a node did not create a backup.
#[derive(Debug, Error)]
pub enum NodeBackupError {
    /// The machine cannot copy its data.
    #[error(transparent)]
    Data(#[from] BackupError),
    /// The node cannot confirm that its data is current.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The voter has just been promoted, or an embedding program manages the CA.
    #[error("this node does not have the CA's key; run this on a voter, or create the backup without the key")]
    NoCaKey,
    /// No host has the chosen copy.
    #[error("this host has set aside no such copy of the region global with the state of the cluster; see `hivemind region copies`")]
    NoSuchCopy,
    /// The system gives no random numbers.
    #[error(transparent)]
    Randomness(#[from] KeyError),
}

/// Why [`NodeHandle::start_backup`] failed.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum StartBackupError {
    /// The node does not have the data or the key.
    #[error(transparent)]
    Node(NodeBackupError),
    /// A region is damaged on this node. Unless the copy is set aside, its repair begins by itself.
    #[error("{0}; run the backup again after the repair, or on another voter. `hivemind problems` shows what the repair waits for")]
    Damaged(storage::ReadError),
}

impl<E: Into<NodeBackupError>> From<E> for StartBackupError {
    fn from(error: E) -> Self {
        StartBackupError::Node(error.into())
    }
}

impl NodeHandle {
    /// The content of a backup file with the current state of the cluster, or with the state in a copy of `global` that this node has set
    /// aside. If there is a passphrase, it contains the CA's private key, encrypted with it. It lacks the files of records whose hashes are in
    /// `saved`. It has no removed record, so this reads all files that have one.
    pub async fn start_backup(
        &self,
        passphrase: Option<String>,
        copy: Option<String>,
        mut saved: BTreeSet<String>,
    ) -> Result<BackupStream, StartBackupError> {
        let ca = self.ca_keys.as_ref().and_then(|keys| keys.current());
        let ca_key = match passphrase {
            Some(passphrase) => Some((ca.ok_or(NodeBackupError::NoCaKey)?.to_pem_with_key(), passphrase)),
            None => None,
        };
        let (identity, voter) = (self.identity(), self.status().machine.name);
        let is_current = copy.is_none();
        let (created, source) = match copy {
            Some(id) => self.query(move |machine| machine.backup_of_copy(&id)).await?.ok_or(NodeBackupError::NoSuchCopy)?,
            None => (self.clock.now().wall, self.current_backup().await?),
        };
        let encoded = tokio::task::spawn_blocking(|| source.try_encode_with_files()).await.expect("encoding neither panics nor is aborted");
        let (mut backup, own) = encoded.map_err(StartBackupError::Damaged)?;
        let mut files = VecDeque::new();
        if is_current {
            backup = self.add_other_regions(backup, &mut files).await;
        }
        // Other voters wait only for some minutes, so their files come first.
        files.extend(own.into_iter().map(FileSource::Own));
        files.retain(|file| saved.insert(file.id().to_string()));
        // A region can have used a feature that was enabled in the meantime.
        let has_enabled_feature = self.query(Machine::has_enabled_feature).await?;
        let encode = move || {
            let ca_key = ca_key.map(|(pem, passphrase)| SealedText::seal(&pem, &passphrase)).transpose()?;
            let head = BackupFile { created, voter, trusted_cas: identity.roots().to_vec(), ca_key, backup }.encode(has_enabled_feature);
            Ok(BackupStream::new(head.into(), files))
        };
        tokio::task::spawn_blocking(encode).await.expect("encoding neither panics nor is aborted")
    }

    /// Like [`NodeHandle::start_backup`].
    #[deprecated(since = "0.1.2", note = "it reports any damage as an unavailable region `global`; use `start_backup`")]
    pub async fn create_backup(
        &self,
        passphrase: Option<String>,
        copy: Option<String>,
        saved: BTreeSet<String>,
    ) -> Result<BackupStream, NodeBackupError> {
        self.start_backup(passphrase, copy, saved).await.map_err(|error| match error {
            StartBackupError::Node(error) => error,
            StartBackupError::Damaged(_) => BackupError::GroupUnavailable(GLOBAL).into(),
        })
    }

    async fn current_backup(&self) -> Result<BackupSource, NodeBackupError> {
        // A node that is not a voter says so, also without a majority.
        self.query(|machine| machine.backup().map(drop)).await??;
        self.read().await?;
        // Other nodes have the data of regions in which this one does not take part.
        let has_copy = |status: &GroupStatus| status.applied.is_some() || !status.group.is_created_region();
        let groups = self.query(move |machine| machine.groups().filter(has_copy).map(|status| status.group).collect::<Vec<GroupId>>());
        let mut confirmed = Vec::new();
        for group in groups.await? {
            let (response, received) = oneshot::channel();
            let sent = self.requests.send(Request::ReadGroup { group, response }).await;
            sent.map_err(|_| ReadError::Stopped)?;
            // A region without a majority does not prevent the backup of the rest.
            if received.await.map_err(|_| ReadError::Stopped)? {
                confirmed.push(group);
            } else if !group.is_created_region() {
                return Err(ReadError::Unavailable.into());
            }
        }
        let mut source = self.query(Machine::backup).await??;
        // Other copies may lack acknowledged records.
        source.retain(|group| !group.is_created_region() || confirmed.contains(&group));
        Ok(source)
    }

    /// Adds the regions of which this node has no current copy. A region is left out if it has no majority, or if none of its voters sends it.
    async fn add_other_regions(&self, mut backup: Backup, files: &mut VecDeque<FileSource>) -> Backup {
        let Some(view) = self.view() else { return backup };
        let identity = self.identity();
        for (&group, region) in view.cluster_state.regions() {
            let mut voters: Vec<_> = region.voters.iter().filter_map(|node| view.member(*node)).collect();
            voters.retain(|voter| view.cluster_state.can_connect(view.node, voter.node));
            // A new voter may still lack records.
            voters.sort_by_key(|voter| (!view.is_reachable(voter.node), !region.reported.contains(&voter.node)));
            for voter in voters {
                if backup.snapshots.contains_key(&group) {
                    break;
                }
                let Some((bytes, remote)) = RemoteRegion::fetch(&identity, voter, group).await else { continue };
                let add = move || {
                    let known = backup.files();
                    // The next voter may have valid data.
                    let _ = backup.add_region(group, bytes.into());
                    (&backup.files() - &known, backup)
                };
                let (added, remote) =
                    (tokio::task::spawn_blocking(add).await.expect("decoding neither panics nor is aborted"), Arc::new(remote));
                files.extend(added.0.into_iter().map(|id| FileSource::Remote(Arc::clone(&remote), id)));
                backup = added.1;
            }
        }
        backup
    }
}
