//! `hivemind region salvage`: lists the records that no voter can read, and takes them from a
//! backup or gives them up.

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use hivemind_api::model::{GiveUpBody, Losses, SalvageBody, Salvaged, StreamLoss};
use hivemind_api::text_table::table;
use hivemind_client::internal::stream_for_salvage;
use hivemind_core::wire::codec;
use hivemind_core::wire::region::RegionName;
use hivemind_records::store::FileBacked as _;
use hivemind_records::{Entry, RegionState, StreamName};
use serde::Serialize;
use tokio::time::{Instant, sleep};

use super::backup::encryption::DecryptionArgs;
use super::backup::reader::{CheckedBackup, read_backup, unusable};
use super::backup::summary::Origin;
use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::terminal::input::confirm;
use crate::terminal::printer::{Printer, counted};

/// In Base64, this still fits in a request. In bytes.
const MAX_PAGE_BYTES: usize = 700 << 10;
/// How long to wait until the leader has noticed that a stream is whole.
const SETTLE_TIME: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

const CONSEQUENCES: &str = "Giving them up cannot be undone:
  - A key whose value is lost is deleted, with its older versions.
  - Locks, keys with a TTL and protection marks stay, with an empty value.
  - Readers of logs and consumers get a gap.";

#[derive(Clone, Debug, Args)]
pub(crate) struct SalvageArgs {
    /// Region
    #[arg(value_parser = RegionName::new)]
    name: RegionName,
    /// Take the lost records from this backup. All other records stay as they are
    #[arg(long, value_name = "BACKUP")]
    from: Option<PathBuf>,
    #[command(flatten)]
    keys: DecryptionArgs,
    /// Continue without the lost records
    #[arg(long, conflicts_with = "from")]
    give_up: bool,
    /// Only this stream or table. Default: all
    #[arg(long, value_name = "NAME", value_parser = stream_for_salvage)]
    stream: Option<StreamName>,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
}

pub(crate) async fn run(
    client: &ApiClient,
    args: &SalvageArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    let mut salvage = Salvage {
        client,
        args,
        printer,
        count: 0,
    };
    let losses = salvage.losses().await?;
    if args.from.is_none() && !args.give_up {
        return salvage.list(&losses);
    }
    if losses.streams.is_empty() {
        return Err(CliError::Refused(salvage.nothing_lost()));
    }
    let result = match &args.from {
        Some(path) => salvage.restore(path, &losses).await,
        None => salvage.give_up(&losses).await,
    };
    let done = format!(
        "{} {}",
        if args.give_up { "gave up" } else { "restored" },
        counted(salvage.count, "record")
    );
    match result {
        Ok(()) => printer.result(
            &Salvaged {
                count: salvage.count,
            },
            |_| format!("{done} of the region {}\n", args.name),
        ),
        Err(error) if salvage.count > 0 => Err(error.after(&format!("this command {done}"))),
        Err(error) => Err(error),
    }
}

struct Salvage<'a> {
    client: &'a ApiClient,
    args: &'a SalvageArgs,
    printer: &'a Printer,
    /// The records that were restored or given up so far.
    count: u64,
}

impl Salvage<'_> {
    /// The losses of the selected streams.
    async fn losses(&self) -> Result<Losses, CliError> {
        let mut losses: Losses = self
            .client
            .get(&format!("/api/v1/losses?region={}", self.args.name))
            .await?;
        losses.streams.retain(|loss| {
            self.args
                .stream
                .as_ref()
                .is_none_or(|stream| stream.as_str() == loss.stream)
        });
        Ok(losses)
    }

    fn nothing_lost(&self) -> String {
        let stream = self
            .args
            .stream
            .as_ref()
            .map(|stream| format!("the stream {stream} in "))
            .unwrap_or_default();
        format!(
            "no records of {stream}the region {} count as lost. Damaged ones do once every voter has answered or is evicted; \
             `hivemind problems` shows them",
            self.args.name
        )
    }

    fn list(&self, losses: &Losses) -> Result<(), CliError> {
        if losses.streams.is_empty() {
            return self.printer.data(losses, |_| self.nothing_lost() + "\n");
        }
        self.printer.data(losses, loss_table)?;
        let stream = self
            .args
            .stream
            .as_ref()
            .map(|stream| format!(" --stream {stream}"))
            .unwrap_or_default();
        let selected = format!("{}{stream}", self.args.name);
        let restore = format!(
            "\n  hivemind region salvage {selected} --from BACKUP  # takes them from a backup"
        );
        let give_up = format!(
            "\n  hivemind region salvage {selected} --give-up      # continues without them"
        );
        self.printer.note(&format!(
            "no voter can read these records:{restore}{give_up}"
        ));
        Ok(())
    }

    async fn send(
        &mut self,
        stream: &str,
        action: &str,
        body: &impl Serialize,
    ) -> Result<(), CliError> {
        let salvaged: Salvaged = self
            .client
            .post(
                &format!("/api/v1/losses/{stream}/{action}?region={}", self.args.name),
                body,
            )
            .await?;
        self.count += salvaged.count;
        Ok(())
    }

    async fn give_up(&mut self, losses: &Losses) -> Result<(), CliError> {
        self.printer.note(&format!(
            "no voter can read these records:\n{}{CONSEQUENCES}",
            loss_table(losses)
        ));
        confirm(self.args.yes, self.printer)?;
        for loss in &losses.streams {
            let mut body = GiveUpBody::default();
            body.revisions.clone_from(&loss.revisions);
            self.send(&loss.stream, "give-up", &body).await?;
        }
        Ok(())
    }

    async fn restore(&mut self, path: &Path, losses: &Losses) -> Result<(), CliError> {
        let checked = read_backup(path, &self.args.keys, self.printer)?;
        let backup = open_region(checked, path, &losses.cluster_id, &self.args.name)?;
        let progress = self
            .printer
            .progress(format!("taking the records from {}", path.display()));
        for loss in &losses.streams {
            let stream = stream_for_salvage(&loss.stream).map_err(CliError::refused)?;
            let mut wanted = loss.revision_set();
            while !wanted.is_empty() {
                let entries = backup
                    .entries_for_salvage(&stream, &mut wanted)
                    .map_err(|error| unusable(path, error))?;
                for body in bodies(&entries) {
                    self.send(&loss.stream, "restore", &body).await?;
                }
            }
        }
        let left = self.settled_losses().await?;
        drop(progress);
        if left.streams.is_empty() {
            return Ok(());
        }
        self.list(&left)?;
        let lacking = counted(
            left.streams.iter().map(|loss| loss.records).sum(),
            "lost record",
        );
        Err(CliError::Refused(format!(
            "{} lacks {lacking}; use a backup from between the write and the damage",
            path.display()
        )))
    }

    /// A stream that has all records again stays in the list for a moment, because the ranges can
    /// have other revisions too.
    async fn settled_losses(&self) -> Result<Losses, CliError> {
        let until = Instant::now() + SETTLE_TIME;
        let mut losses = self.losses().await?;
        while losses.streams.iter().any(|loss| loss.records == 0) && Instant::now() < until {
            sleep(POLL_INTERVAL).await;
            losses = self.losses().await?;
        }
        losses.streams.retain(|loss| loss.records > 0);
        Ok(losses)
    }
}

fn loss_table(losses: &Losses) -> String {
    let row = |loss: &StreamLoss| {
        vec![
            loss.stream.clone(),
            loss.records.to_string(),
            loss.revision_set().to_string(),
        ]
    };
    table(
        &["STREAM", "LOST RECORDS", "REVISIONS"],
        losses.streams.iter().map(row),
    )
}

/// The records that a backup has of a region.
fn open_region(
    backup: CheckedBackup,
    path: &Path,
    cluster_id: &str,
    name: &RegionName,
) -> Result<RegionState, CliError> {
    let CheckedBackup { head, records, .. } = backup;
    let origin = Origin::of(&head.backup, path)?;
    if origin.cluster.to_string() != cluster_id {
        return Err(unusable(path, "it is a backup of another cluster"));
    }
    // A recovery gives a region another group, so only the name identifies it. A deleted region of
    // this name had lower revisions.
    let group = origin
        .names
        .iter()
        .find(|(_, saved)| saved.as_str() == name.as_str())
        .map(|(group, _)| *group);
    let Some(mut region) = group.and_then(|group| head.backup.region(group)) else {
        return Err(unusable(
            path,
            format!("it does not have the region {name}; use another backup"),
        ));
    };
    region.open(&records.into_files());
    Ok(region)
}

/// As many requests as these records need.
fn bodies(entries: &[Entry]) -> Vec<SalvageBody> {
    if entries.is_empty() {
        return Vec::new();
    }
    let encoded = codec::encode(entries);
    if encoded.len() > MAX_PAGE_BYTES && entries.len() > 1 {
        return entries
            .chunks(entries.len().div_ceil(2))
            .flat_map(bodies)
            .collect();
    }
    let body = SalvageBody {
        entries: data_encoding::BASE64.encode(&encoded),
    };
    vec![body]
}
