//! `hivemind backup FILE --data-dir DIR`: creates the backup from the data directories of stopped
//! nodes, and changes nothing there.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use clap::Args;
use hivemind_api::model::BackupOptions;
use hivemind_api::rfc3339;
use hivemind_core::cluster_state::ClusterState;
use hivemind_core::wire::region::RegionName;
use hivemind_core::{CONTROL_PLANE_NAME, OfflineBackup, OfflineChoice, SavedGroup};
use hivemind_pki::node_keys::Ed25519Keys;
use hivemind_runtime::backup::{BackupFile, BackupStream, SealedText};
use hivemind_runtime::{MIN_PASSPHRASE, backup_stream, sealed_ca_key, stored_trusted_cas};
use hivemind_storage::{StoppedFolder, read_cache};
use tempfile::TempDir;

use super::offline_files::OfflineFiles;
use crate::error::CliError;
use crate::terminal::printer::Printer;

#[derive(Clone, Debug, Default, PartialEq, Eq, Args)]
pub(super) struct OfflineArgs {
    /// Read this data directory of a stopped node, with what is damaged or set aside. Repeat it for
    /// the directories of further hosts
    #[arg(long, value_name = "DIR", conflicts_with = "keep")]
    data_dir: Vec<PathBuf>,
    /// Leave out this entry of a region's log, and all later ones; repeatable
    #[arg(long, value_name = "REGION:ENTRY", requires = "data_dir", value_parser = parse_stop)]
    stop_before: Vec<(String, u64)>,
}

fn parse_stop(text: &str) -> Result<(String, u64), &'static str> {
    let is_name = |name| name == CONTROL_PLANE_NAME || RegionName::new(name).is_ok();
    match text
        .split_once(':')
        .map(|(name, entry)| (name, entry.parse()))
    {
        Some((name, Ok(entry))) if is_name(name) => Ok((name.to_owned(), entry)),
        _ => Err("expected a region and the number of an entry, such as global:57"),
    }
}

impl OfflineArgs {
    pub(super) fn is_given(&self) -> bool {
        !self.data_dir.is_empty()
    }

    /// Refuses a new file within one of the directories.
    pub(super) fn check_target(&self, file: &Path) -> Result<(), CliError> {
        let Some(parent) = std::path::absolute(file)
            .ok()
            .and_then(|file| file.parent()?.canonicalize().ok())
        else {
            return Ok(());
        };
        match self.data_dir.iter().find(|folder| {
            folder
                .canonicalize()
                .is_ok_and(|folder| parent.starts_with(folder))
        }) {
            Some(folder) => Err(CliError::Usage(format!(
                "{} must stay as it is; choose a file outside of it",
                folder.display()
            ))),
            None => Ok(()),
        }
    }

    fn choice(&self, copy: Option<String>) -> Result<OfflineChoice, CliError> {
        let choice = OfflineChoice {
            stop_before: self.stop_before.iter().cloned().collect(),
            copy,
        };
        if choice.stop_before.len() < self.stop_before.len() {
            return Err(CliError::Usage(
                "--stop-before names a region twice; pass only its earlier entry".to_owned(),
            ));
        }
        Ok(choice)
    }
}

/// A backup that is ready to be written.
pub(super) struct OfflineSource {
    pub(super) stream: BackupStream,
    /// What is damaged or left out.
    pub(super) warnings: Vec<String>,
    /// Whether the cluster should have the region `global`. Version 96024b3 had no regions.
    pub(super) needs_global: bool,
    _locked: Folders,
}

impl OfflineSource {
    /// Reads the directories, and tells the user what the backup has and lacks.
    pub(super) fn read(
        args: &OfflineArgs,
        options: BackupOptions,
        region: Option<&RegionName>,
        printer: &Printer,
    ) -> Result<Self, CliError> {
        let choice = args.choice(options.copy)?;
        let progress = printer.progress("reading the data directory".to_owned());
        let folders = Folders::read(&args.data_dir)?;
        let ca_key = options
            .ca_passphrase
            .map(|passphrase| folders.ca_key(&passphrase))
            .transpose()?;
        let logs: Vec<_> = folders
            .all
            .iter()
            .flat_map(|folder| folder.logs.clone())
            .collect();
        let files = folders
            .all
            .iter()
            .flat_map(|folder| folder.record_files.clone());
        let files = Arc::new(OfflineFiles::new(files, std::env::temp_dir())?);
        // Applying an entry only verifies signatures, so any key will do.
        let keys = Ed25519Keys::generate().map_err(CliError::refused)?;
        let mut offline = OfflineBackup::new(&logs, choice);
        for path in folders
            .all
            .iter()
            .flat_map(|folder| ["cache", "cache.spare"].map(|name| folder.path.join(name)))
        {
            offline.add_cache(
                path.display().to_string(),
                &read_cache(&path).unwrap_or_default(),
            );
        }
        let assembled = match region {
            Some(name) => offline.assemble_region(name, &(Arc::clone(&files) as _), &keys),
            None => offline.assemble(&(Arc::clone(&files) as _), &keys),
        };
        drop(progress);
        files.check_replacements()?;

        // They can also explain an error.
        let warnings: Vec<String> = folders
            .all
            .iter()
            .flat_map(|folder| &folder.damage)
            .chain(&offline.missing)
            .cloned()
            .collect();
        for warning in &warnings {
            printer.note(&format!("warning: {warning}"));
        }
        let cluster = assembled.map_err(CliError::refused)?;
        note_sources(&offline, printer);
        let head = BackupFile {
            ca_key,
            ..folders.head(&offline, &cluster)?
        };
        let stream = backup_stream(&head, offline.files);
        Ok(OfflineSource {
            stream,
            warnings,
            needs_global: folders.converted.is_empty(),
            _locked: folders,
        })
    }
}

fn note_sources(offline: &OfflineBackup, printer: &Printer) {
    for SavedGroup {
        name,
        place,
        last_entry,
        time,
        ..
    } in &offline.saved
    {
        printer.note(&format!(
            "{name}: up to entry {last_entry} of {}, from {place}",
            rfc3339(*time)
        ));
    }
    for (id, place) in &offline.unused {
        printer.note(&format!(
            "the backup does not use the copy in {place}; `--copy {id}` selects it"
        ));
    }
    printer.note("other voters may have later entries. To include these, add their data directories with --data-dir");
}

/// The data directories of one cluster.
#[derive(Default)]
struct Folders {
    all: Vec<StoppedFolder>,
    /// The copies of the directories that needed a conversion.
    converted: Vec<TempDir>,
}

impl Folders {
    fn read(paths: &[PathBuf]) -> Result<Self, CliError> {
        let mut folders = Folders::default();
        for path in paths {
            let mut folder = StoppedFolder::lock(path).map_err(CliError::refused)?;
            if folder.needs_conversion() {
                let copy = tempfile::Builder::new()
                    .permissions(Permissions::from_mode(0o700))
                    .tempdir();
                let copy = copy.map_err(|error| {
                    CliError::Refused(format!(
                        "{error}; set TMPDIR to a directory with enough disk space"
                    ))
                })?;
                folder
                    .convert_into(copy.path())
                    .map_err(CliError::refused)?;
                folders.converted.push(copy);
            }
            folder.read().map_err(CliError::refused)?;
            let cluster = folders.all.iter().find_map(|earlier| earlier.cluster);
            if cluster
                .zip(folder.cluster)
                .is_some_and(|(earlier, own)| earlier != own)
            {
                return Err(CliError::Refused(format!(
                    "{} belongs to another cluster than the first directory; omit it",
                    path.display()
                )));
            }
            folders.all.push(folder);
        }
        Ok(folders)
    }

    fn ca_key(&self, passphrase: &str) -> Result<SealedText, CliError> {
        if passphrase.chars().count() < MIN_PASSPHRASE {
            return Err(CliError::Usage(format!(
                "the passphrase must have at least {MIN_PASSPHRASE} characters"
            )));
        }
        let sealed = self
            .all
            .iter()
            .find_map(|folder| sealed_ca_key(&folder.path, passphrase));
        sealed.ok_or_else(|| {
            CliError::refused("no readable key of the CA was found; omit --with-ca-key")
        })
    }

    /// The head of the backup, without the key of the CA.
    fn head(
        &self,
        offline: &OfflineBackup,
        cluster: &ClusterState,
    ) -> Result<BackupFile, CliError> {
        let lacks = |what| {
            CliError::Refused(format!(
                "no readable {what} was found; add the data directory of any other host with \
                 --data-dir"
            ))
        };
        let first_voter = || Some(cluster.member(cluster.voters().next()?)?.name.clone());
        let voter = self
            .all
            .iter()
            .find_map(|folder| folder.name.clone())
            .or_else(first_voter);
        let trusted_cas = self
            .all
            .iter()
            .find_map(|folder| stored_trusted_cas(&folder.path));
        Ok(BackupFile {
            created: offline
                .saved
                .iter()
                .map(|group| group.time)
                .max()
                .unwrap_or_default(),
            voter: voter.ok_or_else(|| lacks("identity"))?,
            trusted_cas: trusted_cas.ok_or_else(|| lacks("certificate of the CA"))?,
            ca_key: None,
            backup: offline.backup.clone(),
        })
    }
}
