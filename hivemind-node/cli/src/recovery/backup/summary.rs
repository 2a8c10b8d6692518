//! `hivemind backup verify`: checks a backup, and prints what it contains. It needs neither a node
//! nor its settings.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use clap::Args;
use hivemind_api::rfc3339;
use hivemind_api::text_table::table;
use hivemind_core::cluster_state::ClusterState;
use hivemind_core::ids::{ClusterId, GroupId};
use hivemind_core::machine::Backup;
use hivemind_core::wire::region::{RegionInfo, RegionName};
use hivemind_core::{RegionBackup, SavedRegion, SavedStateMachine, size_text};
use hivemind_records::store::{FileBacked as _, Files};
use hivemind_records::{GLOBAL, RegionState, assume_intact_files, keys_with_wrong_values};
use serde::Serialize;

use super::encryption::DecryptionArgs;
use super::reader::{CheckedBackup, read_backup, unusable};
use crate::error::CliError;
use crate::terminal::printer::{Printer, counted};

/// The maximum number of keys that an error lists.
const MAX_LISTED_KEYS: usize = 20;

#[derive(Clone, Debug, Args)]
pub(super) struct VerifyArgs {
    /// The file that `hivemind backup` created, or `-` for standard input
    file: PathBuf,
    #[command(flatten)]
    keys: DecryptionArgs,
}

/// The output of `hivemind backup verify`.
#[derive(Serialize)]
struct BackupSummary {
    file: String,
    cluster: String,
    generation: u16,
    created: String,
    voter: String,
    members: u64,
    /// Set if the backup has only this region, and no members.
    #[serde(skip_serializing_if = "Option::is_none")]
    region: Option<String>,
    has_ca_key: bool,
    encrypted: bool,
    streams: Vec<StreamSummary>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    state_machines: Vec<StateMachineSummary>,
    missing_regions: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    regions_on_ships: Vec<String>,
}

#[derive(Serialize)]
struct StreamSummary {
    region: String,
    name: String,
    table: bool,
    records: u64,
    subjects: u64,
    bytes: u64,
    revision: u64,
    consumers: u64,
    lost_records: u64,
}

#[derive(Serialize)]
struct StateMachineSummary {
    /// A backup has it only with the feature `v0-1-3`.
    name: Option<String>,
    bytes: u64,
    position: u64,
    last_command: String,
}

/// What a backup says about its cluster.
pub(crate) struct Origin {
    pub(crate) cluster: ClusterId,
    generation: u16,
    /// The regions of either content.
    pub(crate) names: BTreeMap<GroupId, String>,
    /// `None` in the backup of one region.
    state: Option<ClusterState>,
}

impl Origin {
    pub(crate) fn of(backup: &Backup, path: &Path) -> Result<Self, CliError> {
        if let Some(RegionBackup { region, .. }) = RegionBackup::only_region_of(backup) {
            let names = BTreeMap::from([(region.group, region.name.to_string())]);
            return Ok(Origin {
                cluster: region.cluster,
                generation: region.generation,
                names,
                state: None,
            });
        }
        let state = backup
            .clone()
            .decode()
            .map_err(|error| unusable(path, error))?
            .cluster_state()
            .clone();
        let mut names = BTreeMap::from([(GLOBAL, RegionName::GLOBAL.to_owned())]);
        names.extend(
            state
                .regions()
                .iter()
                .map(|(group, region)| (*group, region.name.to_string())),
        );
        Ok(Origin {
            cluster: state.cluster(),
            generation: state.epoch().generation,
            names,
            state: Some(state),
        })
    }
}

pub(super) fn verify(args: &VerifyArgs, printer: &Printer) -> Result<(), CliError> {
    let path = &args.file;
    let CheckedBackup {
        head,
        records,
        is_encrypted,
    } = read_backup(path, &args.keys, printer)?;
    let can_read_values = !records.is_pipe || records.offsets.is_empty();
    if !can_read_values {
        printer.note("the values are not compared with their indexes, because a pipe can be read only once; pass a file or `-` for that");
    }
    let files = records.into_files();
    let Origin {
        cluster,
        generation,
        names,
        state,
    } = Origin::of(&head.backup, path)?;
    let only = RegionBackup::only_region_of(&head.backup);
    if let Some(only) = &only {
        report_unconfirmed(&only.region, printer);
    }
    let mut streams = Vec::new();
    for (&group, name) in names
        .iter()
        .filter(|(group, _)| group.has_records() && head.backup.snapshots.contains_key(group))
    {
        let Some(region) = head.backup.region(group) else {
            return Err(unusable(
                path,
                format!("the records of the region {name} cannot be decoded; use another backup"),
            ));
        };
        warn_of_losses(&region, name, printer);
        streams.extend(streams_of(&region, name));
        if can_read_values {
            let _progress = printer.progress(format!("checking the values of the region {name}"));
            check_values(region, name, &files, path)?;
        }
    }
    let summary = BackupSummary {
        file: path.display().to_string(),
        cluster: cluster.to_string(),
        generation,
        created: rfc3339(head.created),
        voter: head.voter.to_string(),
        members: state
            .as_ref()
            .map_or(0, |state| state.members().len() as u64),
        region: only.map(|only| only.region.name.to_string()),
        has_ca_key: head.ca_key.is_some(),
        encrypted: is_encrypted,
        streams,
        state_machines: state_machines_of(&head.backup, &names, path)?,
        missing_regions: state
            .as_ref()
            .map(|state| missing_regions(&head.backup, state))
            .unwrap_or_default(),
        regions_on_ships: state
            .as_ref()
            .map(|state| report_regions_on_ships(&head.backup, state, printer))
            .unwrap_or_default(),
    };
    printer.data(&summary, describe)?;
    if summary.missing_regions.is_empty() {
        return Ok(());
    }
    Err(CliError::Refused(format!(
        "{} lacks the regions {}. It can restore everything else; keep a backup that has them",
        summary.file,
        summary.missing_regions.join(", ")
    )))
}

/// Finds the values that were wrong on the voter already.
fn check_values(
    mut region: RegionState,
    name: &str,
    files: &Arc<dyn Files>,
    path: &Path,
) -> Result<(), CliError> {
    region.open(files);
    assume_intact_files(&region);
    let wrong = keys_with_wrong_values(&region).map_err(|error| unusable(path, error))?;
    if wrong.is_empty() {
        return Ok(());
    }
    let rows = wrong
        .iter()
        .take(MAX_LISTED_KEYS)
        .map(|(table, key)| vec![table.to_string(), key.to_string()]);
    Err(CliError::Refused(format!(
        "{} has {} in the region {name}, from a fault of the voter's disk. Create a backup on another voter, or write these keys \
         again:\n{}",
        path.display(),
        counted(wrong.len() as u64, "wrong value"),
        table(&["TABLE", "KEY"], rows).trim_end()
    )))
}

fn state_machines_of(
    backup: &Backup,
    names: &BTreeMap<GroupId, String>,
    path: &Path,
) -> Result<Vec<StateMachineSummary>, CliError> {
    let mut summaries = Vec::new();
    for (group, snapshot) in backup
        .snapshots
        .iter()
        .filter(|(group, _)| group.is_state_machine())
    {
        let undecodable = |error| {
            unusable(
                path,
                format!("a state machine cannot be decoded: {error}; use another backup"),
            )
        };
        let saved = SavedStateMachine::decode(snapshot).map_err(undecodable)?;
        summaries.push(StateMachineSummary {
            name: names.get(group).cloned(),
            bytes: snapshot.len() as u64,
            position: saved.position,
            last_command: rfc3339(saved.time),
        });
    }
    Ok(summaries)
}

/// The Raft group and the name of each region of records.
pub(super) fn regions(state: &ClusterState) -> impl Iterator<Item = (GroupId, &str)> {
    let created = state
        .record_regions()
        .map(|(group, region)| (*group, region.name.as_str()));
    std::iter::once((GLOBAL, RegionName::GLOBAL)).chain(created)
}

/// The regions that may have data, and are not in a backup.
fn unsaved_regions<'a>(
    backup: &'a Backup,
    state: &'a ClusterState,
) -> impl Iterator<Item = &'a RegionInfo> {
    let may_have_data = |region: &RegionInfo| region.has_started || region.recovered_from.is_some();
    let unsaved = state.regions().iter().filter(move |(group, region)| {
        may_have_data(region) && !backup.snapshots.contains_key(group)
    });
    unsaved.map(|(_, region)| region)
}

/// The regions that a backup should have, and lacks.
pub(super) fn missing_regions(backup: &Backup, state: &ClusterState) -> Vec<String> {
    let missing =
        unsaved_regions(backup, state).filter(|region| state.ship_of_region(region).is_none());
    missing.map(|region| region.name.to_string()).collect()
}

/// Names the regions that a backup of the cluster leaves out, because they are on ships. Returns
/// them.
pub(super) fn report_regions_on_ships(
    backup: &Backup,
    state: &ClusterState,
    printer: &Printer,
) -> Vec<String> {
    let on_ships =
        unsaved_regions(backup, state).filter(|region| state.ship_of_region(region).is_some());
    let names: Vec<String> = on_ships.map(|region| region.name.to_string()).collect();
    if !names.is_empty() {
        printer.note(&format!(
            "the backup lacks the regions {}, whose voters are behind NAT. Save each while its link is up, with \
             `hivemind backup FILE --region NAME`",
            names.join(", ")
        ));
    }
    names
}

/// Warns if the backup of a region may be behind. Returns the warning.
pub(crate) fn report_unconfirmed(region: &SavedRegion, printer: &Printer) -> Option<String> {
    if region.is_confirmed {
        return None;
    }
    let warning = format!(
        "no majority of the region {} has confirmed this copy, so it lacks any writes that only other hosts have",
        region.name
    );
    printer.note(&format!("warning: {warning}"));
    Some(warning)
}

/// Names the records that a backup lacks because no voter could read them.
pub(super) fn warn_of_losses(region: &RegionState, name: &str, printer: &Printer) {
    for loss in region.losses() {
        printer.note(&format!(
            "warning: the backup lacks the lost records of the stream {} with the revisions {}. Keep your earlier backups for \
             `hivemind region salvage {name}`",
            loss.stream, loss.revisions
        ));
    }
}

fn streams_of(region: &RegionState, name: &str) -> impl Iterator<Item = StreamSummary> {
    region.streams().map(move |stream| StreamSummary {
        region: name.to_owned(),
        name: stream.name.to_string(),
        table: stream.config.is_table,
        records: stream.records,
        subjects: stream.subjects,
        bytes: stream.bytes,
        revision: stream.last.0,
        consumers: stream.consumers,
        lost_records: region
            .losses()
            .find(|loss| loss.stream == stream.name)
            .map_or(0, |loss| loss.records),
    })
}

fn describe(summary: &BackupSummary) -> String {
    let BackupSummary {
        file,
        cluster,
        generation,
        created,
        voter,
        ..
    } = summary;
    let encrypted = if summary.encrypted {
        "encrypted"
    } else {
        "not encrypted"
    };
    let ca_key = if summary.has_ca_key {
        "with"
    } else {
        "without"
    };
    let content = summary.region.as_ref().map_or_else(
        || counted(summary.members, "member"),
        |name| format!("only the region {name}"),
    );
    let row = |stream: &StreamSummary| {
        vec![
            stream.region.clone(),
            stream.name.clone(),
            if stream.table { "table" } else { "log" }.to_owned(),
            stream.records.to_string(),
            size_text::format(stream.bytes),
            stream.revision.to_string(),
            stream.consumers.to_string(),
        ]
    };
    let streams = table(
        &[
            "STORE",
            "STREAM",
            "KIND",
            "RECORDS",
            "SIZE",
            "LAST REVISION",
            "CONSUMERS",
        ],
        summary.streams.iter().map(row),
    );
    let state_machines = describe_state_machines(&summary.state_machines);
    format!(
        "{file} is intact, and {encrypted}\n\
         {voter} created it at {created}, {ca_key} the CA key\n\
         cluster {cluster}, generation {generation}, {content}\n\n{streams}{state_machines}"
    )
}

fn describe_state_machines(all: &[StateMachineSummary]) -> String {
    if all.is_empty() {
        return String::new();
    }
    let row = |saved: &StateMachineSummary| {
        let name = saved
            .name
            .clone()
            .unwrap_or_else(|| "(name not saved)".to_owned());
        vec![
            name,
            size_text::format(saved.bytes),
            saved.position.to_string(),
            saved.last_command.clone(),
        ]
    };
    format!(
        "\n{}",
        table(
            &["STATE MACHINE", "SIZE", "POSITION", "LAST COMMAND"],
            all.iter().map(row)
        )
    )
}
