//! `hivemind backup`: saves the state of the cluster to a file.

mod download;
pub(crate) mod encryption;
mod offline;
mod offline_files;
mod partial;
pub(crate) mod reader;
mod series;
pub(crate) mod summary;

use std::io::{self, IsTerminal as _};
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use hivemind_api::model::BackupOptions;
use hivemind_core::RegionBackup;
use hivemind_core::ids::{ClusterId, GroupId};
use hivemind_core::machine::Backup;
use hivemind_core::wire::region::RegionName;
use hivemind_records::GLOBAL;
use hivemind_runtime::backup::BackupFile;
use serde::Serialize;
use serde::de::IgnoredAny;

use self::download::{Source, print_backup};
use self::encryption::EncryptionArgs;
use self::offline::{OfflineArgs, OfflineSource};
use self::partial::PartialBackup;
use self::series::{path_in_series, surplus};
use self::summary::{
    VerifyArgs, missing_regions, regions, report_regions_on_ships, report_unconfirmed, verify,
    warn_of_losses,
};
use crate::cluster::raft_groups::comparison::disputed_groups;
use crate::connection::client::ApiClient;
use crate::connection::server_address::ServerArgs;
use crate::error::CliError;
use crate::terminal::input::read_passphrase;
use crate::terminal::printer::Printer;
use crate::value_parsers::{is_standard_output, parse_copy_id};

#[derive(Clone, Debug, Args)]
pub(crate) struct BackupArgs {
    #[command(subcommand)]
    subcommand: Option<BackupSubcommand>,
    #[command(flatten)]
    create: CreateArgs,
}

#[derive(Clone, Debug, Subcommand)]
enum BackupSubcommand {
    /// Check every byte of a backup, and list its streams
    ///
    /// Works on any machine, without a node, and changes nothing.
    #[command(after_help = "Example:\n  hivemind backup verify cluster.backup")]
    Verify(VerifyArgs),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Args)]
struct CreateArgs {
    /// The file to create, or `-` for standard output
    #[arg(required = true)]
    file: Option<PathBuf>,
    /// Save only this region, also from a ship. On a host of the region, this needs neither the
    /// link nor a majority
    #[arg(long, value_name = "NAME", value_parser = RegionName::new, conflicts_with = "with_ca_key")]
    region: Option<RegionName>,
    /// Include the private key of the CA, encrypted with a passphrase. Without it, a restored
    /// cluster gets a new CA
    #[arg(long)]
    with_ca_key: bool,
    /// File with the passphrase for the CA key, at least 12 characters. Default: ask for it
    #[arg(long, value_name = "FILE", requires = "with_ca_key")]
    passphrase_file: Option<PathBuf>,
    /// Replace the file if it exists
    #[arg(long)]
    force: bool,
    /// Save a copy of the region global that this host has set aside, with the state of the cluster
    /// at that time. With --data-dir: any copy
    #[arg(long, value_name = "ID", value_parser = parse_copy_id)]
    copy: Option<String>,
    /// Create FILE.CLUSTER.TIME, verify it, and then delete older files of that form, so that this
    /// many remain
    #[arg(long, value_name = "NUMBER", value_parser = clap::value_parser!(u16).range(1..), conflicts_with_all = ["force", "copy"])]
    keep: Option<u16>,
    #[command(flatten)]
    encryption: EncryptionArgs,
    #[command(flatten)]
    offline: OfflineArgs,
}

impl CreateArgs {
    fn source(&self, server: &ServerArgs, printer: &Printer) -> Result<Source, CliError> {
        let passphrase = self
            .with_ca_key
            .then(|| read_passphrase(self.passphrase_file.as_deref(), true, printer));
        let options = BackupOptions {
            ca_passphrase: passphrase.transpose()?,
            copy: self.copy.clone(),
            saved_files: Vec::new(),
        };
        if self.offline.is_given() {
            return Ok(Source::Folders(Box::new(OfflineSource::read(
                &self.offline,
                options,
                self.region.as_ref(),
                printer,
            )?)));
        }
        let client = Box::new(ApiClient::new(server, printer)?);
        match &self.region {
            Some(_) if self.copy.is_some() => Err(CliError::Usage(
                "--copy with --region needs --data-dir".to_owned(),
            )),
            Some(name) => Ok(Source::Region(client, name.clone())),
            None => Ok(Source::Node(client, options, Vec::new())),
        }
    }

    /// What the backup has, for messages.
    fn subject(&self) -> String {
        self.region.as_ref().map_or_else(
            || "the state of the cluster".to_owned(),
            |name| format!("the region {name}"),
        )
    }
}

/// What a new backup has, and what it lacks.
struct Findings {
    cluster: ClusterId,
    has_losses: bool,
    regions_on_ships: Vec<String>,
    /// The regions that it should have, but does not.
    missing: Vec<String>,
    /// What was damaged in data directories, or left out.
    warnings: Vec<String>,
}

impl Findings {
    /// Also tells the user about lost records and ships.
    fn report(file: &BackupFile, source: &Source, printer: &Printer) -> Result<Self, CliError> {
        let backup = &file.backup;
        debug_assert!(backup.snapshots.contains_key(&GroupId::CONTROL));
        if let Some(RegionBackup { region, .. }) = RegionBackup::only_region_of(backup) {
            let mut warnings = Vec::from_iter(report_unconfirmed(&region, printer));
            if let Source::Folders(folders) = source {
                warnings.extend_from_slice(&folders.warnings);
            }
            let has_losses = report_losses(backup, [(region.group, region.name.as_str())], printer);
            return Ok(Findings {
                cluster: region.cluster,
                has_losses,
                regions_on_ships: Vec::new(),
                missing: Vec::new(),
                warnings,
            });
        }
        let decoded = backup
            .clone()
            .decode()
            .map_err(|error| CliError::NoAnswer(format!("the new backup is unusable: {error}")))?;
        let state = decoded.cluster_state();
        let mut missing = missing_regions(backup, state);
        let mut warnings = Vec::new();
        match source {
            // A replica of `global` is set aside without the other regions.
            Source::Node(_, options, _) if options.copy.is_some() => missing.clear(),
            Source::Node(..) | Source::Region(..) => {}
            Source::Folders(folders) => {
                warnings.clone_from(&folders.warnings);
                if folders.needs_global && !backup.snapshots.contains_key(&GLOBAL) {
                    missing.insert(0, RegionName::GLOBAL.to_owned());
                }
            }
        }
        Ok(Findings {
            cluster: state.cluster(),
            has_losses: report_losses(backup, regions(state), printer),
            regions_on_ships: report_regions_on_ships(backup, state, printer),
            missing,
            warnings,
        })
    }
}

/// The output of `hivemind backup`.
#[derive(Serialize)]
struct SavedBackup {
    file: String,
    bytes: u64,
    voter: String,
    has_ca_key: bool,
    encrypted: bool,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    regions_on_ships: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
}

pub(crate) async fn run(
    server: &ServerArgs,
    args: &BackupArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    match &args.subcommand {
        None => create(server, &args.create, printer).await,
        Some(BackupSubcommand::Verify(verified)) if args.create == CreateArgs::default() => {
            verify(verified, printer)
        }
        Some(BackupSubcommand::Verify(_)) => Err(CliError::Usage(
            "the arguments before `verify` are for a new backup; run `hivemind backup verify FILE`"
                .to_owned(),
        )),
    }
}

async fn create(server: &ServerArgs, args: &CreateArgs, printer: &Printer) -> Result<(), CliError> {
    let path = args
        .file
        .as_deref()
        .expect("the parser requires a file or a subcommand");
    if is_standard_output(path) {
        return print(server, args, printer).await;
    }
    args.offline.check_target(path)?;
    if args.keep.is_none() {
        check_missing(path, args.force)?;
    } else if path.is_dir() || path.as_os_str().as_encoded_bytes().ends_with(b"/") {
        return Err(CliError::Usage(format!(
            "{} is a directory; pass a name such as {}",
            path.display(),
            path.join("cluster.backup").display()
        )));
    }
    if path == Path::new("verify") {
        printer.note("this creates a backup with the name verify. To check one, run `hivemind backup verify FILE`");
    }
    let encryptor = args.encryption.encryptor(printer)?;
    let encrypted = encryptor.is_some();
    let mut source = args.source(server, printer)?;
    let mut partial = PartialBackup::open(path)?;
    let backup = match encryptor {
        Some(encryptor) => partial.download_encrypted(&mut source, encryptor).await?,
        None => partial.download(&mut source, printer).await?,
    };
    let Findings {
        cluster,
        has_losses,
        regions_on_ships,
        missing,
        mut warnings,
    } = Findings::report(&backup, &source, printer)?;
    if !missing.is_empty() {
        // An earlier backup may have the last copy of these regions.
        let incomplete = path.with_added_extension("incomplete");
        partial.save_as(&incomplete)?;
        return Err(lacks_regions(
            &source,
            &missing,
            &incomplete.display().to_string(),
        ));
    }
    if args.force || args.keep.is_some() {
        warnings.extend(report_disputes(&source, printer).await);
    }
    // Each region has a series of its own, so that its backups displace no others.
    let series = path.with_added_extension(args.region.as_ref().map_or("", RegionName::as_str));
    let in_series = args
        .keep
        .map(|_| path_in_series(&series, cluster, backup.created));
    let path = in_series.as_deref().unwrap_or(path);
    if in_series.is_some() {
        partial.verify()?;
    }
    check_missing(path, args.force)?;
    if has_losses || !warnings.is_empty() {
        keep_former(path, printer)?;
    }
    let bytes = partial.save_as(path)?;
    confirm_saved(&source, printer).await;
    let saved = SavedBackup {
        file: path.display().to_string(),
        bytes,
        voter: backup.voter.to_string(),
        has_ca_key: backup.ca_key.is_some(),
        encrypted,
        regions_on_ships,
        warnings,
    };
    printer.result(&saved, |saved| {
        format!("saved {} to {}\n", args.subject(), saved.file)
    })?;
    note_safekeeping(args, saved.has_ca_key, encrypted, printer);
    match args.keep {
        Some(_) if has_losses => printer.note(
            "all older backups stay until the salvage, because only they have the lost records",
        ),
        Some(_) if !saved.warnings.is_empty() => {
            printer.note("all older backups stay, because this one may lack some of their writes")
        }
        Some(keep) => delete_older(path, keep, printer)
            .map_err(|error| error.after("the new backup is complete"))?,
        None => {}
    }
    Ok(())
}

/// Writes the backup to standard output, which then has nothing else.
async fn print(server: &ServerArgs, args: &CreateArgs, printer: &Printer) -> Result<(), CliError> {
    if args.keep.is_some() || printer.json {
        return Err(CliError::Usage(
            "--keep and --json need a file; pass its name in place of standard output".to_owned(),
        ));
    }
    if io::stdout().is_terminal() {
        return Err(CliError::Usage(
            "a backup is not text; pass a file, or send standard output to a file or a program"
                .to_owned(),
        ));
    }
    let encryptor = args.encryption.encryptor(printer)?;
    let encrypted = encryptor.is_some();
    if !encrypted {
        crate::terminal::private_output::make_stdout_private()?;
    }
    let mut source = args.source(server, printer)?;
    let backup = print_backup(&mut source, encryptor).await?;
    let Findings { missing, .. } = Findings::report(&backup, &source, printer)?;
    if !missing.is_empty() {
        return Err(lacks_regions(&source, &missing, "the output"));
    }
    confirm_saved(&source, printer).await;
    printer.note(&format!("wrote {} to standard output", args.subject()));
    note_safekeeping(args, backup.ca_key.is_some(), encrypted, printer);
    Ok(())
}

fn lacks_regions(source: &Source, missing: &[String], location: &str) -> CliError {
    if matches!(source, Source::Folders(_)) {
        return CliError::Refused(format!(
            "no readable replica of the regions {} was found; add the data directory of one of \
             their voters with --data-dir. Everything else is in {location}, which you can \
             restore",
            missing.join(", ")
        ));
    }
    let mut causes = String::new();
    if let Source::Node(_, _, failures) = source {
        for failure in failures {
            causes += &format!("\n  {failure}");
        }
    }
    CliError::Refused(format!(
        "the regions {} have no majority, or their voters do not answer or are repairing their \
         replicas; see `hivemind region show NAME`, and run this command again. If `hivemind \
         problems` names an entry that panics, stop these voters, and read their data \
         directories with --data-dir. Everything else is in {location}{causes}",
        missing.join(", ")
    ))
}

/// A backup has the replica of one voter. While replicas differ, it must not displace the last
/// backup that is known to be correct.
async fn report_disputes(source: &Source, printer: &Printer) -> Option<String> {
    let disputed = match source {
        Source::Node(client, ..) => disputed_groups(client, None).await,
        Source::Region(client, name) => disputed_groups(client, Some(name)).await,
        Source::Folders(_) => return None,
    };
    let warning = match disputed {
        Ok(groups) if groups.is_empty() => return None,
        Ok(groups) => format!(
            "the replicas of {} differ, and this backup may have a wrong one; see `hivemind \
             problems`",
            groups.join(", ")
        ),
        Err(error) => format!(
            "cannot tell whether the replicas of the voters are equal: {}",
            error.message().unwrap_or_default()
        ),
    };
    printer.note(&format!("warning: {warning}"));
    Some(warning)
}

/// Lets the metrics show the time of the backup.
async fn confirm_saved(source: &Source, printer: &Printer) {
    if let Source::Node(client, BackupOptions { copy: None, .. }, _) = source
        && let Err(error) = client.post::<IgnoredAny>("/api/v1/backup/saved", &()).await
    {
        printer.note(&format!(
            "the backup is complete, but the metrics may not show it: {}",
            error.message().unwrap_or_default()
        ));
    }
}

fn note_safekeeping(args: &CreateArgs, has_ca_key: bool, is_encrypted: bool, printer: &Printer) {
    if let Some(name) = &args.region {
        return printer.note(&format!(
            "if the region is lost, `hivemind region recover {name} --from BACKUP` continues it"
        ));
    }
    let ca_key = if has_ca_key {
        "the passphrase and "
    } else {
        ""
    };
    let age_key = if is_encrypted {
        "the secret that decrypts the file, and "
    } else {
        ""
    };
    printer.note(&format!(
        "it contains keys, streams and state machines. Keep it on no host of the cluster. `hivemind restore` also needs {age_key}{ca_key}the recovery key"
    ));
}

fn delete_older(new: &Path, keep: u16, printer: &Printer) -> Result<(), CliError> {
    for path in surplus(new, keep)
        .map_err(|error| CliError::Refused(format!("cannot list the older backups: {error}")))?
    {
        std::fs::remove_file(&path).map_err(|error| {
            CliError::Refused(format!("cannot delete {}: {error}", path.display()))
        })?;
        printer.note(&format!("deleted {}", path.display()));
    }
    Ok(())
}

/// Names the records that a backup lacks because no voter can read them. Returns whether there are
/// any.
fn report_losses<'a>(
    backup: &Backup,
    regions: impl IntoIterator<Item = (GroupId, &'a str)>,
    printer: &Printer,
) -> bool {
    let mut has_losses = false;
    for (group, name) in regions {
        let Some(region) = backup.region(group) else {
            continue;
        };
        warn_of_losses(&region, name, printer);
        has_losses |= region.losses().next().is_some();
    }
    has_losses
}

/// A nightly backup with `--force` must not replace the last file that has the lost records.
fn keep_former(path: &Path, printer: &Printer) -> Result<(), CliError> {
    let kept = path.with_added_extension("before-loss");
    if path.is_file() && !kept.exists() {
        std::fs::rename(path, &kept).map_err(|error| {
            CliError::Refused(format!("cannot create {}: {error}", kept.display()))
        })?;
        printer.note(&format!(
            "the former backup is now {}; delete it after the repair",
            kept.display()
        ));
    }
    Ok(())
}

fn check_missing(path: &Path, force: bool) -> Result<(), CliError> {
    // The new file would replace a device or a pipe.
    if std::fs::metadata(path).is_ok_and(|found| !found.is_file() && !found.is_dir()) {
        return Err(CliError::Refused(format!(
            "{} is not a regular file; pass `-`, and send standard output there",
            path.display()
        )));
    }
    if force || std::fs::symlink_metadata(path).is_err() {
        return Ok(());
    }
    Err(CliError::Refused(format!(
        "{} exists; choose another file, or pass --force to replace it",
        path.display()
    )))
}
