//! The limits of requests that do not depend on the data of a region.

use super::runs::RunError;

use super::{Operation, Refusal};
use crate::model::{
    ConsumerConfig, Entry, MAX_BODY_BYTES, MAX_VERSIONS, RUNS_STREAM, ReaderSecret, Settlement,
    StreamConfig,
};

/// The maximum length of the name of an author or reader in bytes.
pub(crate) const MAX_AUTHOR_BYTES: usize = 256;
/// The maximum number of records that are written or settled at once, so that a command never takes
/// long.
pub(crate) const MAX_BATCH: usize = 1_000;
/// The maximum time before a failed record is delivered again: one hour.
const MAX_RETRY_MS: u64 = 3_600_000;
/// The maximum number of records that the readers of a consumer can have.
const MAX_PENDING: u32 = 10_000;

/// The author in the name of a reader, which is `AUTHOR#ID`.
pub(crate) fn author_of_reader(reader: &str) -> &str {
    reader.rsplit_once('#').map_or(reader, |(author, _)| author)
}

impl Operation {
    /// Checks the size of each part. The region checks the rest.
    pub(crate) fn check_limits(&self) -> Result<(), Refusal> {
        let at_most = Refusal::at_most;
        match self {
            Operation::Write { stream, .. }
            | Operation::ConfigureStream {
                stream,
                config: StreamConfig { is_table: true, .. },
                ..
            } if stream.as_str() == RUNS_STREAM => Err(RunError::ReservedStream.into()),
            Operation::Write {
                records, author, ..
            } => {
                at_most(
                    "bytes in the name of an author",
                    author.len(),
                    MAX_AUTHOR_BYTES,
                )?;
                at_most("records in one batch", records.len(), MAX_BATCH)
            }
            Operation::Fetch {
                reader, settled, ..
            } => {
                at_most(
                    "bytes in the name of a reader",
                    reader.len(),
                    MAX_AUTHOR_BYTES,
                )?;
                at_most("settled records at once", settled.len(), MAX_BATCH)?;
                settled
                    .iter()
                    .try_for_each(|(_, settlement)| match settlement {
                        Settlement::Failed { retry_after_ms } if *retry_after_ms > MAX_RETRY_MS => {
                            Err(Refusal::TooLarge {
                                what: "milliseconds before the next attempt".into(),
                                size: *retry_after_ms,
                                limit: MAX_RETRY_MS,
                            })
                        }
                        _ => Ok(()),
                    })
            }
            Operation::ConfigureConsumer {
                config:
                    ConsumerConfig {
                        secret: Some(secret),
                        ..
                    },
                ..
            } if secret.as_str().len() > ReaderSecret::MAX_LEN => at_most(
                "bytes in a secret",
                secret.as_str().len(),
                ReaderSecret::MAX_LEN,
            ),
            Operation::ConfigureConsumer { config, .. }
                if !(1..=MAX_PENDING).contains(&config.max_pending) =>
            {
                Err(Refusal::TooLarge {
                    what: "pending records, at least 1,".into(),
                    size: config.max_pending.into(),
                    limit: MAX_PENDING.into(),
                })
            }
            Operation::KeepVersions { versions, .. } => at_most(
                "versions of each key",
                *versions as usize,
                MAX_VERSIONS as usize,
            ),
            Operation::Purge { author, .. } => at_most(
                "bytes in the name of an author",
                author.len(),
                MAX_AUTHOR_BYTES,
            ),
            Operation::RestoreLost { entries, .. } => {
                entries.iter().try_for_each(|Entry { record, .. }| {
                    at_most(
                        "bytes in the name of an author",
                        record.author.len(),
                        MAX_AUTHOR_BYTES,
                    )?;
                    at_most("bytes in a body", record.body.len(), MAX_BODY_BYTES)
                })
            }
            _ => Ok(()),
        }
    }
}
