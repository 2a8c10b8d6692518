//! Fills a region far beyond what a voter keeps in memory, and checks its content and its files.

use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use hivemind_client::internal::{ConsumerStatus, FailedRecord, Query};
use hivemind_client::internal::{Requests as _, requests};
use hivemind_node::client::{
    Consistency, ConsumerConfig, ConsumerReader, HttpClient, HttpSettings, NewRecord, ReadStart,
    Record, RegionClient, Revision, Settlement, StreamConfig, StreamName, Subject, SubjectFilter,
};
use hivemind_test_support::daemon_host::Host;

use super::{REGION, TIMEOUT, wait_until};

/// The size of the records: five times what a voter keeps in memory.
const BYTES: usize = 40 << 20;
/// Binaries that are not optimized get fewer small records, and more large ones.
const SMALL_RECORDS: usize = if cfg!(debug_assertions) {
    2_000
} else {
    100_000
};
const SMALL_BYTES: usize = 256;
const LARGE_BYTES: usize = 256 << 10;
const BATCH: usize = 500;
const TABLE: &str = "large-table";
const LOG: &str = "large-log";
const CONSUMER: &str = "reader";
/// The number of records that the consumer delivers before the upgrade. The first one fails, the
/// second one is done, and the others stay with the reader.
const DELIVERED: usize = 10;
const DAY_MS: u64 = 86_400_000;

/// All that a reader can learn about the two streams.
#[derive(PartialEq)]
pub(crate) struct Content {
    keys: Vec<Record>,
    /// With former values and deletions.
    table: Vec<Record>,
    log: Vec<Record>,
    consumer: (Vec<ConsumerStatus>, Vec<FailedRecord>),
}

fn block_on<T>(work: impl Future<Output = Result<T>>) -> Result<T> {
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?
        .block_on(work)
}

fn client_of(host: &Host) -> Result<RegionClient> {
    Ok(HttpClient::new(&HttpSettings {
        endpoints: vec![host.socket().display().to_string()],
        ..HttpSettings::default()
    })?
    .region(REGION))
}

fn reader_of(client: RegionClient) -> Result<ConsumerReader> {
    Ok(ConsumerReader::new(
        client,
        StreamName::new(LOG)?,
        StreamName::new(CONSUMER)?,
        "one",
    ))
}

/// Each body is different. It is text, which the API sends faster.
fn record(subject: &str, number: usize, bytes: usize) -> Result<NewRecord> {
    Ok(NewRecord::new(
        Subject::new(subject)?,
        format!("{number:15} ").repeat(bytes / 16).into(),
    ))
}

/// Writes a table, a log and a consumer. Returns what the host reads afterwards.
pub(crate) fn fill(host: &Host) -> Result<Content> {
    block_on(async {
        let client = client_of(host)?;
        let table = StreamName::new(TABLE)?;
        let log = StreamName::new(LOG)?;
        for (stream, is_table) in [(table.clone(), true), (log.clone(), false)] {
            let config = StreamConfig {
                is_table,
                ..StreamConfig::log(None)
            };
            client
                .propose(requests::ConfigureStream {
                    stream,
                    config,
                    is_new: true,
                })
                .await?;
        }
        let streams = [&table, &log];
        for (batch, stream) in (0..SMALL_RECORDS / BATCH).zip(streams.iter().cycle()) {
            // A fifth of the records replaces a key.
            let small = |number| {
                record(
                    &format!("small{}", number - number % 5 / 4),
                    number,
                    SMALL_BYTES,
                )
            };
            client
                .write(
                    stream,
                    (batch * BATCH..)
                        .take(BATCH)
                        .map(small)
                        .collect::<Result<_>>()?,
                )
                .await?;
        }
        for (number, stream) in (0..(BYTES - SMALL_RECORDS * SMALL_BYTES).div_ceil(LARGE_BYTES))
            .zip(streams.iter().cycle())
        {
            client
                .write(
                    stream,
                    vec![record(&format!("large{number}"), number, LARGE_BYTES)?],
                )
                .await?;
        }
        let leased = NewRecord {
            lifetime_ms: Some(DAY_MS),
            ..record("leased", 0, SMALL_BYTES)?
        };
        client
            .write(
                &table,
                vec![leased, NewRecord::deletion(Subject::new("small0")?)],
            )
            .await?;

        let config = ConsumerConfig {
            ack_timeout_ms: 3_600_000,
            max_attempts: 1,
            ..ConsumerConfig::default()
        };
        client
            .propose(requests::ConfigureConsumer {
                stream: log,
                consumer: StreamName::new(CONSUMER)?,
                config,
                start: None,
            })
            .await?;
        let mut reader = reader_of(client.clone())?;
        let delivered = reader.fetch(DELIVERED as u16).await?;
        ensure!(
            delivered.len() == DELIVERED,
            "the consumer delivers {} records",
            delivered.len()
        );
        reader.settle(
            delivered[0].0.revision,
            Settlement::Failed { retry_after_ms: 0 },
        );
        reader.settle(delivered[1].0.revision, Settlement::Done);
        reader.flush().await?;

        let content = Content::read(&client).await?;
        let bytes: usize = content
            .table
            .iter()
            .chain(&content.log)
            .map(|record| record.body.len())
            .sum();
        ensure!(
            bytes >= BYTES && content.keys.len() > SMALL_RECORDS / 3,
            "the region has {bytes} bytes and {} keys",
            content.keys.len()
        );
        Ok(content)
    })
}

/// The expiry of a TTL moves with each election.
fn comparable(record: Arc<Record>) -> Record {
    Record {
        expires: record.expires.map(|_| record.time),
        ..Arc::unwrap_or_clone(record)
    }
}

impl Content {
    /// A voter responds from its own replica.
    async fn read(client: &RegionClient) -> Result<Self> {
        let records_of = async |stream: &str| {
            let mut records = Vec::new();
            let mut from = ReadStart::Oldest;
            loop {
                let query = Query::Records {
                    stream: StreamName::new(stream)?,
                    filter: SubjectFilter::all(),
                    from,
                    limit: 1_000,
                    wait: false,
                };
                let page = client.page(&query, Consistency::Latest).await?;
                records.extend(page.records.into_iter().map(comparable));
                from = ReadStart::After(page.through);
                if !page.has_more {
                    return anyhow::Ok(records);
                }
            }
        };
        let mut keys = Vec::<Record>::new();
        let mut has_more = true;
        while has_more {
            let stream = StreamName::new(TABLE)?;
            let after = keys.last().map(|record| record.subject.clone());
            let query = Query::Newest {
                stream,
                filter: SubjectFilter::all(),
                prefix: String::new(),
                after,
                limit: 1_000,
            };
            let page = client.page(&query, Consistency::Latest).await?;
            keys.extend(page.records.into_iter().map(comparable));
            has_more = page.has_more;
        }
        let stream = StreamName::new(LOG)?;
        let status = client
            .read(
                requests::Consumers {
                    stream: stream.clone(),
                },
                Consistency::Latest,
            )
            .await?;
        let failed = client
            .read(
                requests::FailedRecords {
                    stream,
                    consumer: StreamName::new(CONSUMER)?,
                },
                Consistency::Latest,
            )
            .await?;
        Ok(Content {
            keys,
            table: records_of(TABLE).await?,
            log: records_of(LOG).await?,
            consumer: (status, failed),
        })
    }

    /// Checks that a voter has all of it, and has not fetched a new replica from another one.
    pub(crate) fn check_on(&self, host: &Host) -> Result<()> {
        wait_until("the voter reads", || {
            block_on(async { Ok(client_of(host)?.get("probe").await?.is_some()) })
        })?;
        let found = block_on(Content::read(&client_of(host)?))?;
        for (what, expected, found) in [
            ("keys", &self.keys, &found.keys),
            ("table", &self.table, &found.table),
            ("log", &self.log, &found.log),
        ] {
            let different = expected
                .iter()
                .zip(found)
                .find(|(expected, found)| expected != found)
                .map(|(record, _)| record.revision);
            ensure!(
                expected == found,
                "{what}: {} records of {}; first difference: {different:?}",
                found.len(),
                expected.len()
            );
        }
        ensure!(
            self.consumer == found.consumer,
            "the consumer was {:?}, and is {:?}",
            self.consumer,
            found.consumer
        );
        ensure!(
            !host.path("data/damaged").exists(),
            "the voter has found damage: {}",
            host.log()
        );
        Ok(())
    }

    /// Checks that the reader can settle what it got before the upgrade, and then gets the next
    /// records.
    pub(crate) fn check_that_the_consumer_continues(&self, host: &Host) -> Result<()> {
        let mut reader = reader_of(client_of(host)?)?;
        self.log[2..DELIVERED]
            .iter()
            .for_each(|record| reader.settle(record.revision, Settlement::Done));
        let next = block_on(async { Ok(reader.fetch(DELIVERED as u16).await?) })?;
        let revisions: Vec<Revision> = next.iter().map(|(delivery, _)| delivery.revision).collect();
        ensure!(
            next.iter()
                .map(|(_, record)| &**record)
                .eq(&self.log[DELIVERED..2 * DELIVERED]),
            "the consumer delivers {revisions:?}"
        );
        Ok(())
    }
}

/// The names and sizes of the files in a directory.
fn files_in(folder: &Path) -> Vec<(String, u64)> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    entries
        .filter_map(|entry| {
            Some((
                entry.file_name().into_string().ok()?,
                entry.metadata().ok()?.len(),
            ))
        })
        .collect()
}

/// A moment in the conversion.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Moment {
    /// The voter has begun to write a file.
    FileBegun,
    /// A file is complete. The snapshot that names it follows up to a second later.
    FileComplete,
}

/// Kills a voter with SIGKILL at a moment of its conversion, or just after it.
pub(crate) fn kill_at(moment: Moment, host: &mut Host) -> Result<()> {
    let folder = host.path("data/records");
    let start = Instant::now();
    while !files_in(&folder)
        .iter()
        .any(|(name, _)| matches!(moment, Moment::FileBegun) || !name.ends_with(".tmp"))
    {
        ensure!(
            start.elapsed() < TIMEOUT,
            "the conversion does not reach {moment:?}: {}",
            host.log()
        );
        std::thread::sleep(Duration::from_millis(2));
    }
    host.kill()?;
    println!(
        "killed a voter at {moment:?}, {} its first manifest",
        if is_in_files(host) { "after" } else { "before" }
    );
    Ok(())
}

/// Whether the records are in files, and not in the snapshot from which the voter would start. The
/// one before it stays until the log is cut.
pub(crate) fn is_in_files(host: &Host) -> bool {
    let groups = host.path("data/groups");
    let newest_in = |folder: &str| {
        files_in(&groups.join(folder))
            .into_iter()
            .filter(|(name, _)| name.ends_with(".snapshot"))
            .max()
    };
    let snapshots = files_in(&groups)
        .into_iter()
        .filter_map(|(folder, _)| newest_in(&folder))
        .collect();
    let bytes_of = |files: Vec<(String, u64)>| {
        files
            .iter()
            .map(|(_, bytes)| *bytes as usize)
            .sum::<usize>()
    };
    bytes_of(files_in(&host.path("data/records"))) > BYTES * 3 / 4
        && bytes_of(snapshots) < BYTES / 4
}
