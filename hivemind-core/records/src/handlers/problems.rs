//! What a node tells operators about a region: its problems, the damage to its replica, and its
//! last changes.

use std::sync::Arc;

use hivemind_types::Symptom;
use hivemind_types::problem::ProblemKind;
use hivemind_types::time::Timestamp;

use super::capacity::Capacity;
use crate::file_jobs::{BlockReason, FileJobs};
use crate::model::{Record, RevisionSetExt as _, StreamName};
use crate::request::reply_parts::Loss;
use crate::state::data::RegionData;
use crate::state::streams::MAX_CONSUMER_BYTES;
use crate::stream::Stream;
use crate::stream::consumer::Trouble;
use crate::stream::map::StreamMap;

/// The maximum number of problems of single consumers. One further problem stands for the others.
const MAX_REPORTED_CONSUMERS: usize = 4;
/// The maximum number of streams that have a problem of their own.
const MAX_REPORTED_STREAMS: usize = 4;

/// What is wrong with the replica of one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Damage {
    /// The number of damaged files that the node has not replaced yet.
    pub files: u64,
    /// The number of records that it must get from other voters.
    pub missing_records: u64,
    /// What the repair waits for, and what an operator can do. `None` if only a salvage is left.
    pub problem: Option<String>,
}

impl Damage {
    /// `None` if this node knows of no damage. `region` is the name of the region.
    pub(crate) fn of(streams: &StreamMap, jobs: Option<&FileJobs>, region: &str) -> Option<Damage> {
        if !streams.is_damaged() {
            return None;
        }
        let problem = streams
            .iter()
            .find(|(_, stream)| is_in_repair(stream))
            .map(|(name, _)| {
                let next = advice(jobs.and_then(|jobs| jobs.local_repair.block_reason(name)));
                format!("a file of the stream {name} in the region {region} is damaged, missing or unreadable on this host; {next}")
            });
        Some(Damage {
            files: streams.values().flat_map(Stream::suspect_files).count() as u64,
            missing_records: streams
                .values()
                .map(|stream| stream.records.missing.count)
                .sum(),
            problem,
        })
    }
}

/// Whether a stream has damage that does not wait for a salvage.
fn is_in_repair(stream: &Stream) -> bool {
    let missing = &stream.records.missing;
    stream.suspect_files().next().is_some()
        || (missing.count > 0 && !missing.revisions.is_subset(&stream.records.lost))
}

fn advice(block_reason: Option<&BlockReason>) -> String {
    match block_reason {
        None => "the host repairs that by itself, from any voter that has the records. Check its disk".to_owned(),
        Some(BlockReason::Disk(error)) => {
            format!("its repair waits, because {error}. Check the disk and its free space")
        }
        Some(BlockReason::NeedsFeature) => {
            "its repair waits for the upgrade of the cluster: `hivemind features list` shows why".to_owned()
        }
        Some(BlockReason::NotDerivable) => {
            "an index is damaged too, so the host needs a voter with an intact copy. If there is none, see `hivemind restore --help`".to_owned()
        }
    }
}

/// The lasting problems of the region `name`.
pub(crate) fn list(data: &RegionData, capacity: &Capacity<'_>, name: &str) -> Vec<Symptom> {
    let mut problems = Vec::from_iter(
        capacity
            .problem(name)
            .map(|message| Symptom::new(ProblemKind::Region, "full", message)),
    );
    problems.extend(loss_problems(&data.streams, name));
    if data.receipts.is_full() {
        let message = format!(
            "the region {name} has got more writes with an idempotency key in a minute than it can remember, so further ones must \
             wait; write several records in each request"
        );
        problems.push(Symptom::new(
            ProblemKind::Region,
            "idempotency-keys",
            message,
        ));
    }
    if data.streams.are_consumers_full() {
        let message = format!(
            "the consumers of the region {name} have reached their limit of {} MiB, so each gets only a few records at a time; delete those \
             with many pending records: `hivemind stream list --region {name}` shows which streams have consumers",
            MAX_CONSUMER_BYTES >> 20
        );
        problems.push(Symptom::new(ProblemKind::Region, "consumers-full", message));
    }
    problems.extend(consumer_problems(&data.streams, name));
    problems
}

fn consumer_problems(streams: &StreamMap, region: &str) -> Vec<Symptom> {
    let mut troubles = streams.iter().flat_map(|(stream, found)| {
        let troubles = found.consumer_troubles();
        troubles.map(move |(consumer, trouble)| (stream, consumer, trouble))
    });
    let mut problems = Vec::new();
    for (stream, consumer, trouble) in troubles.by_ref().take(MAX_REPORTED_CONSUMERS) {
        let names = format!("{stream} {consumer} --region {region}");
        let (name, detail) = match trouble {
            Trouble::Failed { is_full: false } => (
                "failed-records",
                format!("could not process some records; `hivemind consumer show {names}` lists them"),
            ),
            Trouble::Failed { is_full: true } => (
                "failed-records",
                format!(
                    "has too many failed records, and takes no new ones; run `hivemind consumer retry {names}`"
                ),
            ),
            Trouble::Stuck(revision) => (
                "stuck-records",
                format!(
                    "fails again and again at record {revision}, and keeps trying; check its workers. To list \
                     such records as failed, run `hivemind consumer set {stream} {consumer} --region {region} --max-attempts 10`"
                ),
            ),
            Trouble::Missed => (
                "missed-records",
                "misses records, because the limits of the stream remove them before they are done; start \
                 its workers, raise the limits, or delete the consumer"
                    .to_owned(),
            ),
        };
        problems.push(Symptom::new(
            ProblemKind::Region,
            &format!("{name}/{stream}/{consumer}"),
            format!("the consumer {consumer} of {stream} {detail}"),
        ));
    }
    if troubles.next().is_some() {
        let message = format!(
            "further consumers of the region {region} have unfinished records; `hivemind consumer list --region {region}` shows them"
        );
        problems.push(Symptom::new(
            ProblemKind::Region,
            "further-consumers",
            message,
        ));
    }
    problems
}

fn loss_problems(streams: &StreamMap, region: &str) -> impl Iterator<Item = Symptom> {
    streams.losses().take(MAX_REPORTED_STREAMS).map(
        move |Loss {
                  stream, revisions, ..
              }| {
            let message = format!("no voter can read the records of the stream {stream} with the revisions {revisions}, because files are damaged; \
             `hivemind region salvage {region}` shows how to take them from a backup, or to give them up");
            Symptom::new(
                ProblemKind::Region,
                &format!("lost-records/{stream}"),
                message,
            )
        },
    )
}

/// Describes at most `max` records that were written after a time.
pub(crate) fn changes_after(streams: &StreamMap, time: Timestamp, max: usize) -> Vec<String> {
    let written = streams
        .iter()
        .flat_map(|(name, stream)| stream.written_after(time).map(move |record| (name, record)));
    let describe = |(stream, record): (&StreamName, Arc<Record>)| {
        let change = if record.is_deletion {
            "deleted"
        } else {
            "written"
        };
        format!("{} in {stream} was {change}", record.subject)
    };
    written.take(max).map(describe).collect()
}
