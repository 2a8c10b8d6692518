//! Creates a backup of the cluster on a voter.
//!
//! The control plane and each region are separate Raft groups, and a voter need not have a replica
//! of each. So it collects the backup in three steps:
//!
//! 1. It confirms with a quorum that its own replicas are current, and takes their snapshots.
//! 2. It fetches the snapshot of each other region from one of that region's hosts.
//! 3. It streams the files that the snapshots name. Remote files come first, because their hosts
//!    keep them only while the connection lasts.
//!
//! The groups are not saved at one common instant. Without a quorum of the control plane or of
//! `global`, the backup fails. Any other region that cannot be fetched is left out, so that it does
//! not prevent the backup of the rest. The saved cluster state still lists it, so a reader of the
//! file notices the gap.

use std::collections::{BTreeSet, VecDeque};
use std::fmt::Display;
use std::sync::Arc;

use hivemind_core::ids::{GroupId, NodeId};
use hivemind_core::machine::{Backup, BackupError, BackupSource, Machine};
use hivemind_core::view::View;
use hivemind_core::{region_of_fixed_group, storage};
use hivemind_types::SmallMap;
use thiserror::Error;

use super::region_fetch::describe_host;
use super::remote_region::RemoteRegion;
use super::{BackupFile, BackupStream, FileSource, SealedText};
use crate::NodeHandle;
use crate::handle::ReadError;
use crate::rpc::region_copies::ask_for_copies;

/// Why a host that the view no longer lists is not called at all.
const MARKED_DOWN: &str =
    "it is marked as down, because its probes timed out (it has stopped, or a firewall blocks it)";

/// Why a node did not create a backup.
#[derive(Debug, Error)]
pub enum NodeBackupError {
    /// The machine cannot copy its data.
    #[error(transparent)]
    Data(#[from] BackupError),
    /// The node cannot confirm that its data is current.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The voter has just been promoted, or an embedding application manages the CA.
    #[error(
        "this node does not have the CA's key; run this on a voter, or create the backup without the key"
    )]
    NoCaKey,
    /// No host has the chosen replica.
    #[error(
        "this host has set aside no such copy of the region global with the state of the cluster; see `hivemind region copies`"
    )]
    NoSuchCopy,
}

/// Why [`start_backup`] failed.
#[derive(Debug, Error)]
pub enum StartBackupError {
    /// The node does not have the data or the key.
    #[error(transparent)]
    Node(NodeBackupError),
    /// A region is damaged on this node. Unless the replica is set aside, its repair begins
    /// automatically.
    #[error(
        "{0}; run the backup again after the repair, or on another voter. `hivemind problems` shows what the repair waits for"
    )]
    Damaged(storage::ReadError),
}

impl<E: Into<NodeBackupError>> From<E> for StartBackupError {
    fn from(error: E) -> Self {
        StartBackupError::Node(error.into())
    }
}

/// What a backup gets from the hosts of other regions, besides their snapshots.
#[derive(Default)]
struct Fetched {
    files: VecDeque<FileSource>,
    failures: SmallMap<GroupId, Vec<String>>,
}

impl Fetched {
    /// Logs a failure, and keeps it for the user. `error` begins with the name of the host.
    fn report_failure(&mut self, view: &View, group: GroupId, error: &dyn Display) {
        let region = match view.cluster_state.regions().get(&group) {
            Some(region) => region.name.to_string(),
            None => group.to_string(),
        };
        tracing::warn!(%region, "cannot fetch a region for a backup from {error}");
        let failure = format!("cannot fetch the region {region} from {error}");
        self.failures.entry(group).or_default().push(failure);
    }
}

impl NodeHandle {
    async fn current_backup(&self) -> Result<BackupSource, NodeBackupError> {
        // A node that is not a voter says so, also without a majority.
        self.query(|machine| machine.backup().map(drop)).await??;
        self.read().await?;
        // Other nodes have the data of regions in which this one does not take part.
        let with_copy = |machine: &Machine| -> Vec<GroupId> {
            machine
                .groups()
                .filter(|status| status.applied.is_some())
                .map(|status| status.group)
                .collect()
        };
        let mut confirmed = Vec::new();
        for group in self.query(with_copy).await? {
            // A region without a majority does not prevent the backup of the rest.
            if self.confirm_copy(group).await? {
                confirmed.push(group);
            } else if !group.is_created_region() {
                return Err(ReadError::Unavailable.into());
            }
        }
        let mut source = self.query(Machine::backup).await??;
        // Other replicas may lack acknowledged records.
        source.retain(|group| {
            confirmed.contains(&group) || !(group.is_created_region() || group.is_state_machine())
        });
        Ok(source)
    }

    /// Adds the regions of which this node has no current replica. A region is left out if it has
    /// no majority, or if none of its voters sends it.
    async fn add_other_regions(
        &self,
        mut backup: Backup,
        fetched: &mut Fetched,
    ) -> Result<Backup, NodeBackupError> {
        let Some(view) = self.view() else {
            return Ok(backup);
        };
        for (&group, region) in view.cluster_state.regions() {
            let mut hosts: Vec<NodeId> = region.voters.iter().copied().collect();
            // A new voter may still lack records.
            hosts.sort_by_cached_key(|voter| {
                (!view.is_reachable(*voter), !region.reported.contains(voter))
            });
            // Until a restored state machine starts, a host without a vote holds it.
            if !region.has_started {
                hosts.extend(&region.leaving);
            }
            backup = self.add_from(&hosts, group, backup, fetched, &view).await;
        }
        for (group, hosts) in self.hosts_of_fixed_groups(&view).await? {
            backup = self.add_from(&hosts, group, backup, fetched, &view).await;
            // No reader of the file could tell that it is missing.
            if !backup.snapshots.contains_key(&group) {
                return Err(BackupError::GroupUnavailable(group).into());
            }
        }
        Ok(backup)
    }

    /// The state machines that are not regions yet. The cluster state does not list them, so this
    /// asks the voters.
    async fn hosts_of_fixed_groups(
        &self,
        view: &View,
    ) -> Result<SmallMap<GroupId, Vec<NodeId>>, ReadError> {
        let state = &view.cluster_state;
        let mut addresses = Vec::new();
        for voter in state
            .voters()
            .filter(|voter| *voter != view.node && view.is_reachable(*voter))
            .filter_map(|voter| state.member(voter))
        {
            addresses.extend(voter.addresses.iter().copied());
        }
        let identity = self.identity();
        let mut answers = vec![self.query(Machine::region_copies).await?];
        answers.extend(
            ask_for_copies(Ok(&identity), addresses, state)
                .await
                .unwrap_or_default(),
        );
        let mut hosts: SmallMap<GroupId, Vec<NodeId>> = SmallMap::new();
        // The log on a host without the application is the last choice, because it may be old.
        for is_in_use in [true, false] {
            for answer in &answers {
                for copy in answer
                    .copies
                    .iter()
                    .filter(|copy| copy.is_replica && copy.is_in_use == is_in_use)
                {
                    hosts.entry(copy.group).or_default().push(answer.node);
                }
            }
        }
        hosts.retain(|group, _| {
            group.is_fixed_group() && region_of_fixed_group(state, *group).is_none()
        });
        Ok(hosts)
    }

    /// Adds a group from the first of these hosts that sends it, unless the backup has it.
    async fn add_from(
        &self,
        hosts: &[NodeId],
        group: GroupId,
        mut backup: Backup,
        fetched: &mut Fetched,
        view: &View,
    ) -> Backup {
        let identity = self.identity();
        for &node in hosts {
            if backup.snapshots.contains_key(&group) {
                break;
            }
            if node == view.node {
                let Some((snapshot, own)) = self.region_backup(group).await else {
                    continue;
                };
                backup.snapshots.insert(group, snapshot);
                fetched.files.extend(own.into_iter().map(FileSource::Own));
                break;
            }
            // A backup of the cluster is expected to lack the regions on ships.
            if !view.cluster_state.can_connect(view.node, node) {
                continue;
            }
            let Some(host) = view.member(node) else {
                let error = format!("{}: {MARKED_DOWN}", describe_host(view, node));
                fetched.report_failure(view, group, &error);
                continue;
            };
            let (bytes, remote) = match RemoteRegion::fetch(&identity, host, group).await {
                Ok(region) => region,
                Err(error) => {
                    fetched.report_failure(view, group, &error);
                    continue;
                }
            };
            let add = move || {
                let known = backup.files();
                let result = backup.add_region(group, bytes.into());
                (result.map(|()| &backup.files() - &known), backup)
            };
            let (added, extended) = tokio::task::spawn_blocking(add)
                .await
                .expect("decoding neither panics nor is aborted");
            backup = extended;
            let added = match added {
                Ok(added) => added,
                // The next host may have valid data.
                Err(error) => {
                    let error = format!("{}: invalid snapshot: {error}", host.name);
                    fetched.report_failure(view, group, &error);
                    continue;
                }
            };
            let remote = Arc::new(remote);
            fetched.files.extend(
                added
                    .into_iter()
                    .map(|id| FileSource::Remote(Arc::clone(&remote), id)),
            );
        }
        backup
    }
}

/// The content of a backup file with the current state of the cluster, or with the state in a
/// replica of `global` that this node has set aside. If there is a passphrase, it contains the
/// CA's private key, encrypted with it. It lacks the files of records whose hashes are in
/// `saved`. It has no removed record, so this reads all files that have one.
pub async fn start_backup(
    node: &NodeHandle,
    passphrase: Option<String>,
    copy: Option<String>,
    mut saved: BTreeSet<String>,
) -> Result<BackupStream, StartBackupError> {
    let ca = node.ca_keys.as_ref().and_then(|keys| keys.current());
    let ca_key = match passphrase {
        Some(passphrase) => Some((
            ca.ok_or(NodeBackupError::NoCaKey)?.to_pem_with_key(),
            passphrase,
        )),
        None => None,
    };
    let identity = node.identity();
    let voter = node.status().machine.name;
    let is_current = copy.is_none();
    let (created, source) = match copy {
        Some(id) => node
            .query(move |machine| machine.backup_of_copy(&id))
            .await?
            .ok_or(NodeBackupError::NoSuchCopy)?,
        None => (node.clock.now().wall, node.current_backup().await?),
    };
    let encoded = tokio::task::spawn_blocking(|| source.encode_with_files())
        .await
        .expect("encoding neither panics nor is aborted");
    let (mut backup, own) = encoded.map_err(StartBackupError::Damaged)?;
    let mut fetched = Fetched::default();
    if is_current {
        backup = node.add_other_regions(backup, &mut fetched).await?;
    }
    let Fetched {
        mut files,
        mut failures,
    } = fetched;
    failures.retain(|group, _| !backup.snapshots.contains_key(group));
    // Other voters wait only for some minutes, so their files come first.
    files.extend(own.into_iter().map(FileSource::Own));
    files.retain(|file| saved.insert(file.id().to_string()));
    let encode = move || {
        let ca_key = ca_key.map(|(pem, passphrase)| SealedText::seal(&pem, &passphrase));
        let head = BackupFile {
            created,
            voter,
            trusted_cas: identity.roots().to_vec(),
            ca_key,
            backup,
        }
        .encode();
        let mut stream = BackupStream::new(head.into(), files);
        stream.failures = failures.into_values().flatten().collect();
        Ok(stream)
    };
    tokio::task::spawn_blocking(encode)
        .await
        .expect("encoding neither panics nor is aborted")
}
