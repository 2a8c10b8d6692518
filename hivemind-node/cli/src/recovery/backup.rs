//! `hivemind backup`: saves the state of the cluster to a file.

use std::path::{Path, PathBuf};

use clap::Args;
use hivemind_api::model::BackupOptions;
use hivemind_core::cluster_state::ClusterState;
use hivemind_core::ids::GroupId;
use hivemind_core::machine::Backup;
use hivemind_core::regions::GLOBAL;
use hivemind_core::wire::feature::RECORDS_3;
use hivemind_core::wire::region::RegionName;
use serde::Serialize;

use super::partial_backup::PartialBackup;
use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::terminal::input::read_passphrase;
use crate::terminal::printer::Printer;
use crate::value_parsers::parse_copy_id;

/// Arguments of `hivemind backup`.
#[derive(Clone, Debug, Args)]
pub struct BackupArgs {
    /// The file to create
    pub file: PathBuf,
    /// Include the private key of the CA, encrypted with a passphrase. Without it, a restored cluster gets a new CA
    #[arg(long)]
    pub with_ca_key: bool,
    /// File with the passphrase for the CA key, at least 12 characters. Default: ask for it
    #[arg(long, value_name = "FILE", requires = "with_ca_key")]
    pub passphrase_file: Option<PathBuf>,
    /// Replace the file if it exists
    #[arg(long)]
    pub force: bool,
    /// Save a copy of the region global that this host has set aside, with the state of the cluster at that time
    #[arg(long, value_name = "ID", value_parser = parse_copy_id)]
    pub copy: Option<String>,
}

/// The output of `hivemind backup`.
#[derive(Serialize)]
struct SavedBackup {
    file: String,
    bytes: u64,
    voter: String,
    has_ca_key: bool,
}

pub(crate) async fn backup(client: &ApiClient, args: &BackupArgs, printer: &Printer) -> Result<(), CliError> {
    let path = &args.file;
    check_missing(path, args.force)?;
    let passphrase = args.with_ca_key.then(|| read_passphrase(args.passphrase_file.as_deref(), true, printer));
    let options = BackupOptions { ca_passphrase: passphrase.transpose()?, copy: args.copy.clone(), saved_files: Vec::new() };
    let mut partial = PartialBackup::open(path, printer)?;
    let backup = partial.download(client, options).await?;
    debug_assert!(backup.backup.snapshots.contains_key(&GroupId::CONTROL));
    let decoded =
        backup.backup.clone().decode().map_err(|error| CliError::NoAnswer(format!("{client} sent an unusable backup: {error}")))?;
    let has_losses = warn_of_losses(&backup.backup, decoded.cluster_state(), printer);
    let regions = decoded.cluster_state().regions().iter();
    let missing = regions.filter(|(group, region)| region.has_started && !backup.backup.snapshots.contains_key(group));
    let missing: Vec<&str> = missing.map(|(_, region)| region.name.as_str()).collect();
    if !missing.is_empty() && args.copy.is_none() {
        // An earlier backup may have the last copy of these regions.
        let incomplete = path.with_added_extension("incomplete");
        partial.save_as(&incomplete)?;
        return Err(CliError::Refused(format!(
            "the regions {} have no majority, or their voters do not answer or are repairing their copies; see \
             `hivemind region show NAME`, and run this command again. Everything else is in {}",
            missing.join(", "),
            incomplete.display()
        )));
    }
    check_missing(path, args.force)?;
    if has_losses {
        keep_former(path, printer)?;
    }
    let bytes = partial.save_as(path)?;
    let saved =
        SavedBackup { file: path.display().to_string(), bytes, voter: backup.voter.to_string(), has_ca_key: backup.ca_key.is_some() };
    printer.result(&saved, |saved| format!("saved the state of the cluster to {}\n", saved.file))?;
    let ca_key = if saved.has_ca_key { "the passphrase and " } else { "" };
    printer.note(&format!(
        "it contains key-value data and streams. Keep it on no host of the cluster. `hivemind restore` also needs {ca_key}the recovery key"
    ));
    Ok(())
}

/// Names the records that a backup lacks because no voter can read them. Returns whether there are any.
fn warn_of_losses(backup: &Backup, state: &ClusterState, printer: &Printer) -> bool {
    // Without the feature, nothing counts as lost, and decoding a region may take much memory.
    if !state.has_feature(RECORDS_3) {
        return false;
    }
    let mut has_losses = false;
    let created = state.regions().iter().map(|(group, region)| (*group, region.name.as_str()));
    for (group, name) in created.chain([(GLOBAL, RegionName::GLOBAL)]) {
        let Some(region) = backup.region(group) else { continue };
        for loss in region.losses() {
            has_losses = true;
            printer.note(&format!(
                "warning: the backup lacks the lost records of the stream {} with the revisions {}. Keep your earlier backups for \
                 `hivemind region salvage {name}`",
                loss.stream, loss.revisions
            ));
        }
    }
    has_losses
}

/// A nightly backup with `--force` must not replace the last file that has the lost records.
fn keep_former(path: &Path, printer: &Printer) -> Result<(), CliError> {
    let kept = path.with_added_extension("before-loss");
    if path.is_file() && !kept.exists() {
        std::fs::rename(path, &kept).map_err(|error| CliError::Refused(format!("cannot create {}: {error}", kept.display())))?;
        printer.note(&format!("the former backup is now {}; delete it after the salvage", kept.display()));
    }
    Ok(())
}

fn check_missing(path: &Path, force: bool) -> Result<(), CliError> {
    if force || std::fs::symlink_metadata(path).is_err() {
        return Ok(());
    }
    Err(CliError::Refused(format!("{} exists; choose another file, or pass --force to replace it", path.display())))
}
